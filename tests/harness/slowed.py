"""What makes an operation on little data last as long as one on much: slow links, a slow bucket and a slow sink."""

import http.server
import mmap
import pathlib
import re
import struct
import threading
import urllib.parse
from typing import IO

FAST, STOPPED = -1, 0


class SlowLink:
    """The rate at which one program receives, if it is started with `env`. `library` is built from slow_link.c."""

    def __init__(self, library: pathlib.Path, folder: pathlib.Path, program: str) -> None:
        folder.mkdir()
        with (folder / program).open("w+b") as file:
            file.truncate(8)
            self._rate = mmap.mmap(file.fileno(), 8)
        self.env = {"LD_PRELOAD": str(library), "SLOW_LINKS": str(folder)}
        self.set(FAST)

    def set(self, bytes_per_second: int) -> None:
        self._rate[:] = struct.pack("q", bytes_per_second)


class Pace:
    """The rate of something that the test itself serves. It has the methods of a SlowLink."""

    def __init__(self) -> None:
        self._rate = FAST
        self._changed = threading.Condition()

    def set(self, bytes_per_second: int) -> None:
        with self._changed:
            self._rate = bytes_per_second
            self._changed.notify_all()

    def take(self, size: int) -> None:
        with self._changed:
            if self._rate > 0:
                self._changed.wait(size / self._rate)
            self._changed.wait_for(lambda: self._rate != STOPPED)

    def drain(self, source: IO[bytes]) -> None:
        with source:
            while part := source.read(1 << 17):
                self.take(len(part))


class Bucket(http.server.ThreadingHTTPServer):
    """An S3 service on loopback, which takes the pages of snapshots at `pace`. Programs reach it by `env`."""

    def __init__(self, pace: Pace) -> None:
        super().__init__(("127.0.0.1", 0), _BucketRequest)
        self.pace = pace
        self.objects: dict[str, bytes] = {}
        self.env = {"AWS_ENDPOINT_URL_S3": f"http://127.0.0.1:{self.server_port}", "AWS_ACCESS_KEY_ID": "test",
                    "AWS_SECRET_ACCESS_KEY": "test"}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def stop(self) -> None:
        self.pace.set(FAST)
        self.shutdown()
        self.server_close()

    def handle_error(self, request: object, client_address: object) -> None:
        """A node that is killed leaves its request unfinished."""


class _BucketRequest(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Bucket

    def log_message(self, format: str, *args: object) -> None:
        pass

    def _key(self) -> str:
        return urllib.parse.unquote(self.path.split("?")[0]).split("/", 2)[2]

    def _answer(self, code: int, body: bytes = b"") -> None:
        self.send_response(code)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_PUT(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if re.search(r"/\d{8}$", self._key()):
            self.server.pace.take(len(body))
        if self.headers["If-None-Match"] and self._key() in self.server.objects:
            return self._answer(412)
        self.server.objects[self._key()] = body
        self._answer(200)

    def do_DELETE(self) -> None:
        self.server.objects.pop(self._key(), None)
        self._answer(200)

    def do_GET(self) -> None:
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
        objects = self.server.objects.copy()
        if "list-type" in query:
            rows = "".join(f"<Contents><Key>{urllib.parse.quote(key)}</Key><Size>{len(body)}</Size></Contents>"
                           for key, body in sorted(objects.items())
                           if key.startswith(query.get("prefix", "")) and key > query.get("start-after", ""))
            self._answer(200, f"<ListBucketResult><IsTruncated>false</IsTruncated>{rows}</ListBucketResult>".encode())
        elif self._key() in objects:
            self._answer(200, objects[self._key()])
        else:
            self._answer(404, b"<Error><Code>NoSuchKey</Code></Error>")
