"""A browser for a program in PHP, which runs as CGI: pages, cookies, redirects and forms."""

import html.parser
import os
import pathlib
import re
import subprocess
import urllib.parse


class Forms(html.parser.HTMLParser):
    """Each form of a page, as its action and the values that it would send."""

    def __init__(self, page: str) -> None:
        super().__init__()
        self.forms: list[tuple[str, dict[str, str]]] = [("", {})]
        self._select = self._text = self._option = ""
        self.feed(page)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        given = {name: value or "" for name, value in attrs}
        name, kind, values = given.get("name", ""), given.get("type", "text"), self.forms[-1][1]
        self._option = ""
        if tag == "form":
            self.forms.append((given.get("action", ""), {}))
        elif tag == "select":
            self._select = name
        elif tag == "option" and ("selected" in given or self._select not in values):
            values[self._select] = given.get("value", "")
            self._option = "" if "value" in given else self._select
        elif tag == "textarea":
            self._text, values[name] = name, ""
        elif tag == "input" and name and kind not in ("submit", "button", "image", "file", "reset"):
            if kind not in ("checkbox", "radio") or "checked" in given:
                values[name] = given.get("value", "on" if kind == "checkbox" else "")

    def handle_endtag(self, tag: str) -> None:
        self._text = self._option = ""

    def handle_data(self, data: str) -> None:
        if self._text:
            self.forms[-1][1][self._text] += data
        elif self._option:
            self.forms[-1][1][self._option], self._option = data.strip(), ""


class Browser:
    """Fails at a page that has one of the texts `errors`."""

    def __init__(self, script: pathlib.Path, errors: list[str]) -> None:
        self._script, self._errors = script.resolve(), errors
        self._cookies: dict[str, str] = {}
        self._query = self.page = ""

    def visit(self, query: str, form: dict[str, str] | None = None) -> str:
        body = urllib.parse.urlencode(form or {})
        variables = {"REDIRECT_STATUS": "200", "SCRIPT_FILENAME": str(self._script), "SCRIPT_NAME": "/index.php",
                     "REQUEST_URI": f"/index.php?{query}", "QUERY_STRING": query, "HTTP_HOST": "localhost",
                     "REQUEST_METHOD": "GET" if form is None else "POST", "CONTENT_LENGTH": str(len(body)),
                     "CONTENT_TYPE": "application/x-www-form-urlencoded", "REMOTE_ADDR": "127.0.0.1",
                     "HTTP_COOKIE": "; ".join(self._cookies.values()),
                     "TMPDIR": str(self._script.parent)}
        output = subprocess.run(["php-cgi", "-d", f"session.save_path={self._script.parent}"], input=body, text=True,
                                stdout=subprocess.PIPE, env={**os.environ, **variables}, check=True).stdout
        head, _, self.page = re.sub(r"(?s)<(noscript|script)\b.*?</\1>", "", output).partition("\n\n")
        self._query = query
        headers = [line.partition(": ")[::2] for line in head.splitlines()]
        for name, value in headers:
            if name == "Set-Cookie":
                self._cookies[value.partition("=")[0]] = value.partition(";")[0]
        if location := dict(headers).get("Location"):
            return self.visit(urllib.parse.urlsplit(location).query)
        assert dict(headers).get("Status", "200").startswith("200"), f"{query}: {head}\n{self.page[-2000:]}"
        for error in self._errors:
            assert error not in self.page, f"{query}: {self.page[self.page.index(error):][:2000]}"
        return self.page

    def submit(self, field: str, changes: dict[str, str]) -> str:
        """Sends the form that has this field."""
        action, values = next(form for form in Forms(self.page).forms if field in form[1])
        return self.visit(urllib.parse.urlsplit(action).query or self._query, {**values, **changes})
