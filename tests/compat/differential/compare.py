"""Runs statements on the server under test and on MariaDB, and describes each answer that is not as expected."""

import contextlib
from collections.abc import Iterator

from differential import cases, comparisons, random_sql
from differential.answers import Answer, Session

STATEMENTS_PER_SEED = 60


def _mismatch(sql: str, answer: Answer, expected: object) -> str:
    return f"{sql}\n  got      {answer}\n  expected {expected}"


def _first_difference(query: comparisons.Query, rows: list[list[str]], expected: list[list[str]]) -> str:
    for row, right in zip(rows, expected):
        for condition, result, right_result in zip(query.conditions, row[-1], right[-1]):
            if result != right_result:
                where = f"{condition} {query.sql.rpartition(') FROM')[2]}, for the ids {', '.join(row[:-1])}"
                return _mismatch(where, Answer(result), right_result)
    return _mismatch(query.sql, Answer(str(rows)), expected)


class Comparison:
    """`is_mysql`: the server under test is a real MySQL, which neither refuses nor differs."""

    def __init__(self, tested: str, mariadb: str, is_mysql: bool) -> None:
        self._addresses = tested, mariadb
        self._is_mysql = is_mysql
        self.refusals: list[str] = []

    @contextlib.contextmanager
    def _sessions(self) -> Iterator[tuple[Session, Session]]:
        with contextlib.ExitStack() as stack:
            tested, mariadb = (stack.enter_context(contextlib.closing(Session(each))) for each in self._addresses)
            tested.drop_everything()
            mariadb.drop_everything()
            yield tested, mariadb

    def of_case(self, statements: list[cases.Statement]) -> Iterator[str]:
        with self._sessions() as (tested, mariadb):
            for statement in statements:
                sql, instead = statement.sql, {} if self._is_mysql else statement.instead
                if self._is_mysql and "refused" in statement.instead:
                    continue
                answer = tested.ask(sql)
                if "refused" in instead:
                    if not answer.is_refusal() or instead["refused"] not in answer.error_message:
                        yield _mismatch(sql, answer, f"a refusal that names {instead['refused']}")
                    continue
                expected = mariadb.ask(sql)
                if "MySQL" in statement.instead:
                    expected = Answer(statement.instead["MySQL"])
                if instead.get("Sextant") == expected.line:
                    yield _mismatch(sql, answer, "a difference")
                elif answer.line != instead.get("Sextant", expected.line):
                    yield _mismatch(sql, answer, instead.get("Sextant", expected))

    def of_seed(self, seed: int) -> Iterator[str]:
        """Ends at the first write that differs, because the tables may differ from then on."""
        with self._sessions() as (tested, mariadb):
            for sql in random_sql.Generator(seed).statements(STATEMENTS_PER_SEED):
                answer = tested.ask(sql)
                if answer.is_refusal():
                    self.refusals.append(f"{sql}\n  {answer}")
                    continue
                expected = mariadb.ask(sql)
                is_query = sql.startswith("SELECT")
                if answer.line == expected.line and not is_query:
                    answer, expected = (self._contents(session, sql) for session in (tested, mariadb))
                if answer.line != expected.line:
                    yield _mismatch(sql, answer, expected)
                    if not is_query:
                        return

    def of_comparisons(self) -> Iterator[str]:
        with self._sessions() as (tested, mariadb):
            # With indexes or cached subqueries, the real servers round and fold where their operators do not.
            mariadb.rows("SET optimizer_switch = 'subquery_cache=off,materialization=off'")
            for session in (tested, mariadb):
                for sql in comparisons.tables(has_indexes=session is tested and not self._is_mysql):
                    session.rows(sql)
            for query in comparisons.queries():
                rows, expected = (sorted(session.rows(query.sql)) for session in (tested, mariadb))
                if rows != expected:
                    yield _first_difference(query, rows, expected)

    @staticmethod
    def _contents(session: Session, after: str) -> Answer:
        if "INTO t" in after:  # The servers leave different gaps.
            session.rows("ALTER TABLE t AUTO_INCREMENT = 1")
        return Answer(" and ".join(session.ask(f"SELECT * FROM {table}").line for table in "tu"))
