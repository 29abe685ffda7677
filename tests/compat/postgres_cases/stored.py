"""The logs that earlier releases have stored are restored, and their servers are attached."""

import harness
import postgres_servers
from harness import releases
from postgres_cases.base import Case
from postgres_servers import Postgres


class StoredLogs(Case):
    def open_fixture(self, name: str) -> None:
        folder = self.sandbox.folder
        releases.unpack_fixture(name, folder)
        version = (folder / "PG_VERSION").read_text().strip()
        if f" {version}." not in harness.run(postgres_servers.program("postgres"), "--version").stdout:
            self.enterContext(postgres_servers.from_conda_forge(version, self.sandbox))
        cluster = self.sandbox.cluster("--readers", 0)
        cluster.sextant("volume", "import", folder / "wal.sparse")
        self.volume, self.name = ["--dir", cluster.folder], "old"

    def server(self) -> Postgres:
        """The stored servers have this superuser, whoever runs the test."""
        server = super().server()
        server.address += " user=postgres"
        return server

    def assert_words(self, server: Postgres, words: str) -> None:
        self.assertEqual(server.sql("SELECT string_agg(word, '' ORDER BY word) FROM t"), words)

    def restore_and_write(self) -> None:
        server = self.restore()
        self.attach(server).await_protection()
        server.sql("INSERT INTO t VALUES ('c')")
        self.assert_words(self.restore("--copy"), "abc")

    def test_a_restore_of_the_first_format_is_attached(self) -> None:
        self.open_fixture("0.4.0-postgres")
        self.assert_words(self.restore("--copy"), "a")
        second = self.server()
        (self.sandbox.folder / "second/data").rename(second.data)
        for path in (second.data, *second.data.rglob("*")):
            postgres_servers.give(path)
        # That release has not checked the WAL of its base backup, so another one is taken.
        attach = self.attach(second.start()).await_line("2 is complete").await_protection()
        second.sql("INSERT INTO t VALUES ('b')")
        attach.kill()
        self.restore_and_write()

    def test_both_generations_of_the_second_format_are_restored(self) -> None:
        self.open_fixture("0.5.0-postgres")
        self.assert_words(self.restore("--copy", "--as-of", self.status()["earlier_restorable"][0]["to"]), "a")
        self.restore_and_write()
