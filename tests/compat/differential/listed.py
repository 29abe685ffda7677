"""The differences from MySQL that docs/reference/mysql.md lists, by their words there, and how to recognise each."""

import re
from collections.abc import Callable

from differential.expressions import Expression
from differential.prepared import Outcome

NUMBERS = {"boolean", "integer", "decimal", "double", "year"}
DATES = {"date", "datetime"}
TEMPORAL = DATES | {"time"}
STRINGS = {"text", "bytes", "enum", "set"}
COMPARISON = re.compile(r"\{a\} (=|<>|<|<=|>|>=|<=>|IN|NOT IN|BETWEEN) |CASE \{a\}|NULLIF|FIELD")
IN_LIST = re.compile(r"\{a\} (IN|NOT IN|BETWEEN) |CASE \{a\}|NULLIF|FIELD")
BITS = re.compile(r"\{c\} [&|^<>]|CAST\(\{c\} AS UNSIGNED")


def _branches(one: Expression) -> tuple[Expression, ...]:
    """The operands that can be the value of a choice or a UNION."""
    if one.form.startswith("NULLIF"):
        return one.operands[:1]
    if one.form.startswith("CASE {a}"):
        return one.operands[2:]
    skips_condition = one.form.startswith(("IF({a}", "CASE WHEN {a}"))
    return one.operands[skips_condition:] if one.kind in ("choice", "union") else ()


def _kinds(*some: Expression) -> set[str]:
    kinds: set[str] = set()
    for one in some:
        kinds |= _kinds(*_branches(one)) if one.kind == "choice" else {one.kind}
        # A sum of a text and an interval is a text.
        if one.kind in TEMPORAL and re.search("INTERVAL|SUBDATE|ADD|SUBTIME", one.form):
            kinds |= {"text", "time"} if _kinds(*one.operands) - DATES else set()
        if one.form.startswith("CASE id") or (one.kind == "choice" and len(kinds - NUMBERS - {"null"}) > 0
                                              and len(kinds - {"null"}) > 1):
            kinds.add("text")
        if one.kind == "text" and "bytes" in _kinds(*one.operands):
            kinds.add("bytes")
    return kinds - {"null"}


def _compared(one: Expression) -> tuple[Expression, ...]:
    if not COMPARISON.match(one.form):
        return ()
    return one.operands[:2] if one.form.startswith("CASE") else one.operands


def _compares(one: Expression, some: set[str], others: set[str]) -> bool:
    operands = _compared(one)
    return any(_kinds(a) & some and _kinds(b) & others
               for i, a in enumerate(operands) for k, b in enumerate(operands) if i != k)


def _has_in(one: Expression, places: str, kinds: set[str]) -> bool:
    return any(place in places and _kinds(operand) & kinds for place, operand in one.places())


def _is_open(one: Expression) -> bool:
    return one.form == "parameter" or (one.kind == "choice" and any(map(_is_open, _branches(one))))


def _fits(value: object, kinds: set[str]) -> bool:
    """Whether MySQL gives a parameter with this value the type of its surroundings."""
    if value is None or not kinds:
        return True
    if kinds <= NUMBERS - {"year"}:
        return isinstance(value, int) or value in ("7", "10", "0")
    if kinds <= DATES:
        return value == "2024-03-05" or (value == "2024-03-05 10:00:00" and "date" not in kinds)
    return value == "09:30:00" if kinds == {"time"} else kinds == {"text"} and isinstance(value, str)


def _has_misfit(one: Expression) -> bool:
    meant = {"n": {"integer"}, "c": {"integer"}, "s": {"text"}, "d": {"datetime"}, "t": {"time"}, "j": {"text"}}
    for place, operand in one.places():
        others = [other for other in one.operands if other is not operand]
        for value in operand.values if _is_open(operand) else ():
            around = meant.get(place) or _kinds(*others)
            if not _fits(value, around) or "INTERVAL" in one.form or (place in "nc" and _kinds(*others) - NUMBERS) or (
                    place == "a" and not others and (not isinstance(value, str) or "SIGNED" in one.form)):
                return True
    return False


def _mixes_extreme(one: Expression) -> bool:
    kinds = _kinds(*one.operands)
    is_date = [_kinds(each) <= TEMPORAL or re.fullmatch(r"'2024-03-05[ :0-9]*'", each.sql) for each in one.operands]
    return one.form.startswith(("GREATEST", "LEAST")) and bool(
        (kinds & TEMPORAL and not all(is_date)) or "json" in kinds or "JSON_" in one.sql or "UNHEX" in one.sql
        or (kinds >= {"time", "text"}))


def _converts(one: Expression, is_it: Callable[[Expression], object]) -> bool:
    """Whether it takes such an operand for a number, a date or a truth value, or compares it."""
    keeps = re.match(r"SELECT (?!id FROM t WHERE)|CONCAT|UPDATE t SET label", one.form)
    return any(is_it(operand) and (place in "ncdt" or (place == "a" and not keeps and (
        _compared(one) or not any(operand is branch for branch in _branches(one)))))
        for place, operand in one.places())


def _is_mixed(one: Expression) -> bool:
    kinds = _kinds(*one.operands) | _kinds(one)
    is_choice = one.kind == "choice" or one.form.startswith("ELT")
    is_sum = re.search("INTERVAL|SUBDATE|ADD|SUBTIME", one.form)
    mixes_text = len(kinds) > 1 and (kinds & TEMPORAL or (kinds & {"decimal", "double"} and kinds & STRINGS))
    return bool((is_choice and (kinds & {"enum", "set", "json"} or mixes_text or any(map(_is_mixed, one.operands))))
                or (is_sum and "text" in _kinds(one)) or one.form.startswith("DAYNAME"))


def _is_read_as_time(one: Expression, kinds: set[str]) -> bool:
    casts = re.search(r"AS (DATE|TIME)|SET (day|moment|clock)", one.form)
    return _has_in(one, "dta" if casts else "dt", kinds)


def _has_own_zeros(one: Expression) -> bool:
    kinds = _kinds(*_branches(one))
    reads_text = re.match("TIME|UNIX_TIME|ADDTIME|SUBTIME|CONVERT_TZ|SEC_TO|FROM_UNIX", one.form) and any(
        _kinds(operand) - TEMPORAL - {"integer"} or not _kinds(operand) for operand in one.operands)
    averages_text = re.match("SELECT (AVG|SUM)", one.form) and (one.operands[0].operands or one.values)
    return bool(("decimal" in kinds and len(_branches(one)) > 1 and kinds <= NUMBERS and one.kind == "choice")
                or (re.match("ROUND|TRUNC|FORMAT", one.form) and (
                    _kinds(*one.operands) & TEMPORAL or one.operands[0].form.startswith(("ROUND", "TRUNC"))))
                or reads_text or (averages_text and _kinds(*one.operands) & TEMPORAL))


def _is_inexact(one: Expression) -> bool:
    return bool(one.operands) and (one.kind == "double" or re.match(r"\{n\} [/%]|MOD", one.form) is not None or (
        one.kind == "decimal" and bool(_kinds(*one.operands) - {"integer", "decimal", "boolean"} or one.values)))


def _has_within(one: Expression, is_it: Callable[[Expression], object]) -> bool:
    return any(is_it(part) for operand in one.operands for part in operand.parts())


def _may_be_zero_date(one: Expression) -> bool:
    return one.sql == "d" or (not one.operands and one.kind in NUMBERS) or one.form.startswith("STR_TO_DATE")


def _orders(one: Expression) -> bool:
    return bool(re.search(r"ORDER BY (\{a\}|k)|MIN\(\{|MAX|GREATEST|LEAST|[<>]=? \{a|BETWEEN", one.form))


REJECTED = "that MySQL rejects for the type of an argument"
# Each of these tells whether an expression or a statement has the difference.
OF_EXPRESSIONS: dict[str, Callable[[Expression], object]] = {
    "Bit operators give signed integers": lambda one: BITS.match(one.form),
    "A `YEAR` is a plain integer": lambda one: "year" in _kinds(*one.operands) and (
        _kinds(*one.operands) - NUMBERS or re.search(" ([-+*]|DIV) ", one.form) or _compared(one)
        or _is_read_as_time(one, {"year"})),
    "with `DIV`, a parameter or a function is signed": lambda one: (
        re.match(r"\{n\} ([-+*]|DIV) ", one.form)
        and _has_within(one, lambda part: part.sql == "u" or re.search(r"UNSIGNED|CRC32|\{c\} [&|^<>]", part.form))
        and ("DIV" in one.form or one.values or any(operand.operands for operand in one.operands))),
    "at most 15 significant digits": lambda one: (
        _has_in(one, "nc", {"datetime"}) or one.form.startswith("TIME_TO_SEC")) and _has_within(
        one, lambda part: part.sql == "fine"),
    "the collations of both their arguments": lambda one: re.match("LOCATE|INSTR", one.form) and _has_within(
        one, lambda part: part.sql == "cased" or part.kind in ("bytes", "json")),
    "is a text also where a number or a date is needed": lambda one: _converts(one, _is_mixed),
    "whose value has another type than its surroundings": _has_misfit,
    "`GREATEST` and `LEAST` of a date": _mixes_extreme,
    "A `TIME` is compared with a text as a `TIME`": lambda one: _compares(one, {"time"}, STRINGS | NUMBERS) or (
        _compares(one, {"time"}, DATES) and any(map(_is_constant, one.operands))),
    "and a `DATE` with a text as a `DATETIME`": lambda one: _compares(one, DATES, STRINGS) and any(
        operand.operands and _kinds(operand) & STRINGS for operand in one.operands),
    "A binary literal makes bytes": lambda one: any(
        part.sql.startswith("_binary") or (part.kind == "bytes" and _is_constant(part)) for part in one.parts()) and (
        _kinds(*one.operands) & (STRINGS | {"json"}) - {"bytes"} or one.values) and not _compared(one),
    "A `DOUBLE` that overflows": lambda one: _converts(one, lambda part: _has_within(
        one, lambda inner: inner.form.startswith(("HEX", "MD5", "SHA")))),
    "A `TIME` that is negative": lambda one: _orders(one) and _has_within(
        one, lambda part: part.kind == "time" and part.operands),
    "compare each pair of values separately": lambda one: IN_LIST.match(one.form) and (
        len({"number" if kind in NUMBERS else kind for kind in _kinds(*_compared(one))}) > 1),
    "is read as a date or a time by its text": lambda one: (
        _is_read_as_time(one, {"json", "enum", "set", "decimal", "double"})
        or (_is_read_as_time(one, {"text"})
            and any(each.operands and _kinds(*each.operands) & NUMBERS for each in one.operands))
        or (one.values and re.search("AS TIME|SET clock", one.form)) or (
            re.match(r"ADDTIME|SUBTIME|TIMEDIFF|TIMESTAMP\(", one.form) and _has_in(one, "t", DATES))),
    "JSON is sorted and compared by its text": lambda one: (
        (_orders(one) and "json" in _kinds(*one.operands) and _has_within(
            one, lambda part: part.kind == "json" and part.sql != "j"))
        or ("DIV" in one.form and "json" in _kinds(*one.operands))
        or _compares(one, {"json"}, TEMPORAL | {"bytes", "enum", "set"})),
    "A column converts a JSON value": lambda one: _compares(one, {"json"}, STRINGS | NUMBERS) and any(
        operand.form == "column" and operand.kind != "json" for operand in one.operands),
    "is case-sensitive, also within a choice": lambda one: any(
        each.form.startswith("JSON_") and each.kind == "text" for each in _branches(one)) and len(_branches(one)) > 1,
    "`FIND_IN_SET` counts": lambda one: one.form.startswith("FIND_IN") and one.operands[1].kind == "set",
    "The functions that fail a write for a zero date": lambda one: (
        one.form.startswith(("UPDATE", "DELETE")) and _has_within(one, lambda part: re.search(
            "TO_DAYS|LAST_DAY|WEEK|DAYOF|NAME|UNIX_TIME|DIFF|CONVERT_TZ|INTERVAL|SUBDATE|PADD", part.form))
        and _has_within(one, _may_be_zero_date)),
    "keeps its text and the order of its keys": lambda one: one.form.startswith("JSON_SET"),
    "zeros behind the point": _has_own_zeros,
    "has the type and digits of its value": lambda one: "SELECT GROUP_CONCAT({a}" in one.form and (
        _is_open(one.operands[0]) and "decimal" in _kinds(*one.operands)),
    "the last digits of a quotient or a `DOUBLE`": lambda one: "FROM t ORDER BY id" not in one.form and (
        _has_within(one, _is_inexact)),
    "`LN(0)`": lambda one: one.form.startswith(("UPDATE", "DELETE")) and _has_within(
        one, lambda part: part.form.startswith(("LN", "LOG"))),
    "cuts a value without an error": lambda one: one.form.startswith(("UPDATE", "DELETE")) and _has_within(
        one, lambda part: re.search(r"CHAR\(3|SEC_TO_TIME|TIMEDIFF|ADDTIME|SUBTIME", part.form)),
    "`REPLACE(s, '', NULL)`": lambda one: one.form.startswith("REPLACE") and re.search(
        r"''|\b(word|m)\b|\?|\(", one.operands[1].sql),
    REJECTED: lambda one: (
        one.form.startswith("JSON_VALID") and _kinds(*one.operands) - {"json", "text"})
    or (_compares(one, DATES, NUMBERS) and any(map(_is_constant, one.operands)))
    or (one.form.startswith("UPDATE t SET clock") and "date" in _kinds(*one.operands))
    or (_converts(one, lambda part: part.form.startswith("BIN")))
    or (one.form.startswith("JSON_VALID") and one.values)
    or (re.match("UPDATE t SET (?!label)", one.form) and one.operands[0].kind == "choice"
        and _kinds(*one.operands) & TEMPORAL)
    or (one.form.startswith(("BIN", "CONV(")) and _kinds(*one.operands) - NUMBERS)
    or (one.form.startswith("STRCMP") and _kinds(*one.operands) & TEMPORAL),
}
# MySQL's errors for the type of an argument.
REJECTIONS = {1267, 1270, 1271, 3064, 3144, 3146, 3513, 3995}
STRICTER = "fails for every computed text"
PARTIAL_DATE = "a date such as `2026-00-10` cannot be stored"
ALL = [*OF_EXPRESSIONS, STRICTER, PARTIAL_DATE]


def _is_constant(one: Expression) -> bool:
    return all(part.form != "column" and "id" not in part.form for part in one.parts())


def is_fault_of_mysql(one: Expression) -> bool:
    """MySQL 8.0.33 contradicts itself here: its answer changes from row to row, or with the place of a value."""
    takes_null_for_zero = re.search(r"COUNT\(DISTINCT|GROUP_CONCAT", one.form) and (
        _is_constant(one.operands[0]) or None in one.values or "ORDER BY {a}" in one.form and one.operands[0].operands)
    loses_time = one.kind == "union" and "time" in (kinds := _kinds(*one.operands)) and kinds & DATES
    converts_first_row = one.form.startswith(("CONV(", "BIN")) and _kinds(*one.operands) & TEMPORAL
    garbles_time = (
        any(operand.sql.startswith("TIME'") for operand in one.operands) and _is_constant(one)
        or one.form.startswith("SUBSTRING") and one.operands[0].sql.startswith("TIME")
        or one.kind == "choice" and len(one.operands) > 2 and any(each.sql.startswith("TIME") for each in one.operands)
        and any(each.kind == "text" and each.operands for each in one.operands)
        or _converts(one, lambda part: part.form.startswith("NULLIF") and _kinds(part) & TEMPORAL))
    garbles_json = one.form.startswith("JSON_") and re.search(r"QUOTE\(NULL|SEC_TO_TIME|BIN\(", one.sql)
    counts_from_zero = re.match(r"(YEAR)?WEEK|TIMESTAMP\(|ADDTIME|SUBTIME", one.form) and _has_within(
        one, lambda part: part.sql == "d" or part.form.startswith("STR_TO_DATE"))
    garbles_literal = (one.kind != "result" and _has_within(one, lambda part: "text" in _kinds(part) and any(
        branch.form == "literal" and branch.kind in TEMPORAL | {"double"} for branch in _branches(part))))
    cuts_side = one.kind == "union" and _has_within(one, lambda part: part.form.startswith(("ASCII", "UNHEX")) or (
        part.form.startswith("NULLIF") and _kinds(part) & TEMPORAL))
    hides_text = _compares(one, {"json"}, {"text"}) and any(
        operand.kind == "text" and _kinds(*operand.operands) - STRINGS for operand in one.operands)
    return bool(takes_null_for_zero or loses_time or converts_first_row or garbles_time or counts_from_zero
                or garbles_json or garbles_literal or cuts_side or hides_text)


def is_refusal(outcome: Outcome) -> bool:
    return outcome.error == 1235 or any(words in outcome.message for words in ("15 significant", "malformed JSON"))


def difference_in(statement: Expression, got: Outcome, right: Outcome) -> str:
    """The words of a listed difference that can explain another outcome than MySQL's, or an empty text."""
    if right.error in REJECTIONS:
        return REJECTED
    if got.error == 1292 and any(re.search(r"^(?!0000-00-00)\d{4}-(00|\d\d-00)", row[0] or "") for row in right.rows):
        return PARTIAL_DATE
    is_computed = _has_within(statement, lambda part: part.operands and (
        _kinds(part) & {"text", "bytes"} or re.search(" (AND|X?OR|IN|BETWEEN|DIV) ", part.form)
        or "NULL" in part.sql or None in part.values))
    if got.error in (1292, 1365) and not right.error and is_computed:
        return STRICTER
    if any(map(is_fault_of_mysql, statement.parts())):
        return "a fault of MySQL"
    return next((words for words, has_it in OF_EXPRESSIONS.items() if any(map(has_it, statement.parts()))), "")
