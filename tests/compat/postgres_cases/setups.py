"""Logins, tablespaces, TLS and configuration files of the servers that `sextant postgres` protects."""

import shutil
import subprocess

import harness
import postgres_servers
from postgres_cases.base import SecureCase


class Setups(SecureCase):
    def test_a_login_that_may_only_read_leaves_no_slot(self) -> None:
        server = self.copy_of(self.template).start()
        login = self.sandbox.folder / "reader"
        login.touch(0o600)
        login.write_text(self.cluster.sextant("user", "add", "rea", "--role", "reader", "--database", "wal").stdout)
        volume = [login if word == self.volume[3] else word for word in self.volume]
        refused = subprocess.run([harness.BIN / "sextant", "postgres", "attach", "--name", self.name, *volume,
                                  server.address], capture_output=True, text=True, timeout=120)
        self.assertIn("requires the role writer", refused.stderr)
        self.assertEqual(server.sql("SELECT count(*) FROM pg_replication_slots"), "0")

    def test_a_tablespace_is_refused_and_no_replay_writes_to_it(self) -> None:
        server, attach = self.protected("--backup-wal-size", "2MiB")
        space = server.home / "space"
        space.mkdir()
        postgres_servers.give(space)
        server.sql(f"CREATE TABLESPACE space LOCATION '{space}'", "ALTER TABLE t SET TABLESPACE space")
        self.write_segments(server, 2)
        refusal = f"tablespaces are not supported, and the server has one in {space}"
        attach.await_line(f"not protected: {refusal}")
        self.insert(server, "a")

        copy = self.server()
        self.command("restore", copy.data, "--copy")
        self.assertRaisesRegex(AssertionError, "could not create symbolic link", copy.start)

        self.name += "_again"
        self.assertIn(refusal, self.attach(server).await_failure())
        refused = self.command("restore", self.sandbox.folder / "none", check=False)
        self.assertIn("no complete base backup", refused.stderr)

        server.destroy()
        shutil.rmtree(next(space.iterdir()))
        (copy.data / "pg_tblspc").chmod(0o700)
        self.assert_words(copy.start(), "a")

    def test_a_server_with_tls_a_password_and_its_configuration_elsewhere(self) -> None:
        server = self.copy_of(self.template)
        server.config = server.home
        for name in ("postgresql.conf", "pg_hba.conf", "pg_ident.conf"):
            shutil.move(server.data / name, server.home)
        (server.home / "pg_hba.conf").write_text("local all all trust\n"
                                                 "hostssl replication,postgres ann 127.0.0.0/8 scram-sha-256\n")
        with (server.home / "postgresql.conf").open("a") as settings:
            settings.write("include 'site.conf'\n")
        (server.home / "site.conf").write_text("shared_preload_libraries = pg_stat_statements\n"
                                               "shop.name = 'Ann''s'\n")
        harness.sextant("certificate", "make", "pg", "--host", harness.HOST, "--folder", self.sandbox.folder / "tls")
        pem = shutil.copy(self.sandbox.folder / "tls" / "pg.pem", server.home)
        postgres_servers.give(pem)
        server.start(f"data_directory={server.data}", f"listen_addresses={harness.HOST}", "ssl=on",
                     f"ssl_cert_file={pem}", f"ssl_key_file={pem}", "max_prepared_transactions=1")
        server.sql("CREATE ROLE ann LOGIN REPLICATION PASSWORD 'right-secret'")
        server.set("synchronous_standby_names", self.standby)

        at = f"{harness.HOST}:{server.port}"
        for address, words in ((f"postgresql://ann:wrong-secret@{at}", "authentication failed"),
                               (f"postgresql://ann:a@secret@{at}", "not valid"),
                               (f"postgresql://ann:secret/a@{at}", "not valid"),
                               (f"postgresql://ann:secret%zz@{at}", "not valid"),
                               ("password=a secret", "not valid")):
            refused = self.command("attach", *address.split(), check=False)
            self.assertIn(words, refused.stderr)
            self.assertNotIn("secret", refused.stdout + refused.stderr)
        passwords = self.sandbox.folder / "pgpass"
        passwords.touch(0o600)
        passwords.write_text(f"{at}:replication:ann:right-secret\n")
        attach = self.attach(server, address=f"postgresql://ann@{at}?sslmode=require",
                             env={"PGPASSFILE": str(passwords)})
        attach.await_line("the backup lacks some of the configuration").await_protection()
        guide = (harness.ROOT / "docs" / "guides" / "postgres.md").read_text().replace("replicator", "ann")
        server.sql(*(line for line in guide.splitlines() if line.startswith("    GRANT ")))
        self.command("backup")
        self.insert(server, "a")
        server.sql("BEGIN", "INSERT INTO t VALUES ('b')", "PREPARE TRANSACTION 'b'")

        self.assertIn("not an empty folder", self.command("restore", server.data, check=False).stderr)
        self.assertEqual(self.command("restore", server.home / "none", "--as-of", "17", check=False).returncode, 2)
        self.assertIsNone(self.status()["awaited_timeline"])
        new = self.restore("--unprotected")
        new.sql("COMMIT PREPARED 'b'")
        self.assert_words(new, "ab")
        self.assertEqual(new.sql("SHOW shared_preload_libraries", "SHOW shop.name"), "pg_stat_statements\nAnn's")
        self.assertEqual((new.data / "pg_hba.conf").read_text(), (server.home / "pg_hba.conf").read_text())
        self.assertNotIn("secret", attach.await_failure())
