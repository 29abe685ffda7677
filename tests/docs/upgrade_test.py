#!/usr/bin/python3
"""Runs the checks and repairs of the upgrade guide as printed, on what earlier releases have left behind.

A test of damage names every block of its section, so it fails when the section gains one. The repair that never ends
needs minutes, and tests/integration/stuck_repair_test.py runs its section. `upgrade_test.py PROGRAMS [CLASS]`.
"""

import concurrent.futures
import itertools
import re
import shutil

import pymysql

import harness
from harness import SMALL, releases, wait_until
from harness.agents import AgentsTest
from harness.manual import Section, Shell
from harness.slowed import STOPPED, Bucket, Pace

RELEASE_020, RELEASE_030, RELEASE_060, RELEASE_070 = "bc3070b", "a761f1c", "ad489f3", "4d73892"


def section(heading):
    return Section("upgrade.md", heading)


def numbers(count):
    return f"(WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count}) SELECT i FROM n) AS n"


class Page(harness.Case):
    def test_every_section_on_damage_has_a_test(self):
        page = (harness.ROOT / "docs/guides/upgrade.md").read_text(encoding="utf-8")
        damage = re.split(r"^## ", page, flags=re.MULTILINE)[1]
        self.assertTrue(damage.startswith("Damage"))
        tests = "".join((harness.ROOT / "tests" / name).read_text(encoding="utf-8")
                        for name in ("docs/upgrade_test.py", "integration/stuck_repair_test.py"))
        for heading in re.findall(r"^### (.*)", damage, re.MULTILINE):
            self.assertTrue(f'"{heading}")' in tests or not section(heading).blocks, f"no test runs '{heading}'")


class LocalCluster(harness.ClusterTest):
    def start(self, release, *options, **settings):
        releases.unpack(release, self.root)
        self.shell = Shell(self.root, {"SEXTANT_DIR": str(self.folder), **settings})
        self.shell.run(" ".join(("sextant cluster up --readers 0", *SMALL, *options)))

    def upgrade(self):
        self.shell.install_new_programs()
        self.shell.run(section("Run the upgrade").blocks[0])

    def sql(self, text):
        return self.shell.run(f'sextant sql --bail -e "{text}"').stdout

    def address(self):
        """The placeholders for the writer's MySQL port."""
        host, port = harness.Cluster(self.folder).node("writer")["mysql"].split(":")
        return {"HOST": host, "PORT": int(port)}

    def connect(self):
        """Returns a function that runs a statement of a new MySQL session, and gives its rows."""
        at = self.address()
        connection = pymysql.connect(host=at["HOST"], port=at["PORT"], user="root", database="main", autocommit=True,
                                     read_timeout=harness.DEADLINE_SECONDS)
        self.addCleanup(connection.close)

        def ask(statement):
            with connection.cursor() as cursor:
                cursor.execute(statement)
                return list(cursor.fetchall())

        return ask


class Fts5(LocalCluster):
    TABLES = {"t": "", "external": ", content=article, content_rowid=id", "words": ", content=''"}

    def damage(self, table):
        """Inserts rows until one finds all its pages in the cache, except that of the totals."""
        writer, other, ids = self.connect(), self.connect(), itertools.count(100)

        def insert():
            # While this session keeps its SQLite connection, the other one evicts the table from the node's cache.
            writer("BEGIN")
            writer("SELECT 1")
            other("UPDATE ballast SET bytes = randomblob(3000) WHERE rowid % 2 = 0")
            other("SELECT sum(length(hex(bytes))) FROM ballast")
            writer("COMMIT")
            for shadow in f"{table}_idx", f"{table}_docsize", "t_content":
                writer(f"SELECT count(*) FROM {shadow}")
            writer(f"INSERT INTO {table}(rowid, body) VALUES ({next(ids)}, 'pear')")
            (totals, rows), = writer(f"SELECT hex(block), (SELECT count(*) FROM {table}_docsize) FROM {table}_data "
                                     "WHERE id = 1")
            return bytes.fromhex(totals)[0] < min(rows, 128)  # The totals begin with the number of rows, as a varint.

        wait_until(insert, f"wrong totals in {table}")

    def ranks(self, table):
        return self.sql(f"SELECT rowid, rank FROM {table}('red') ORDER BY rowid")

    def test_each_kind_of_table_gets_its_ranks_back(self):
        guide = section("A malformed FTS5 table")
        list_tables, check, rebuild, load_again = guide.blocks
        malformed = guide.quoted("database disk image")
        self.start(RELEASE_060, "--preset mysql", SEXTANT_PAGE_CACHE="1MiB")
        self.sql("CREATE TABLE article(id INTEGER PRIMARY KEY, body TEXT);"
                 f"INSERT INTO article SELECT i, iif(i % 5, 'green apple', 'red wine ' || i) FROM {numbers(12)}")
        for table, options in self.TABLES.items():
            self.sql(f"CREATE VIRTUAL TABLE {table} USING fts5(body{options});"
                     f"INSERT INTO {table}(rowid, body) SELECT * FROM article")
        # It comes last, because a scan reads ahead into the pages that follow its table.
        self.sql(f"CREATE TABLE ballast AS SELECT randomblob(3000) AS bytes FROM {numbers(1000)}")
        right = self.ranks("t")
        for table in self.TABLES:
            self.assertEqual(self.shell.run(check, t=table).stdout, "")
            self.damage(table)
        # The content must have the new rows too, so that only the totals can fail the check.
        self.sql("INSERT INTO article SELECT id, 'pear' FROM external_docsize WHERE id >= 100")
        self.upgrade()

        self.assertEqual(re.findall(r"TABLE (\w+)", self.shell.run(list_tables).stdout), list(self.TABLES))
        self.assertIn(malformed, self.shell.run("sextant sql -e 'DELETE FROM t'", check=False).stderr)
        for table in "t", "external":
            self.assertIn(malformed, self.shell.run(check, check=False, t=table).stderr)
            self.shell.run(rebuild, t=table)
            self.assertEqual(self.shell.run(check, t=table).stdout, "")
        self.sql("DELETE FROM t WHERE rowid >= 100; DELETE FROM external WHERE rowid >= 100;"
                 "DELETE FROM article WHERE id >= 100")
        self.shell.run(check, t="words")
        self.assertIn("contentless", self.shell.run(rebuild, check=False, t="words").stderr)
        self.shell.run(load_again)
        self.assertEqual([self.ranks(table) for table in self.TABLES], [right] * 3)


class Shards(LocalCluster):
    def store_an_id_twice(self):
        """A transaction draws an id, and waits for a row. Meanwhile an INSERT draws ids for the other shard."""
        admin, holder, waiter = self.connect(), self.connect(), self.connect()
        for statement in ("CREATE TABLE customer(id INT NOT NULL PRIMARY KEY, total INT)",
                          "CREATE TABLE sale(id BIGINT AUTO_INCREMENT PRIMARY KEY, customer INT NOT NULL, amount INT)",
                          "CREATE TABLE payment(customer INT NOT NULL PRIMARY KEY, sale BIGINT)",
                          "PRAGMA shard_key('customer.id, sale.customer, payment.customer')",
                          "INSERT INTO customer VALUES (1, 0), (3, 0)"):
            admin(statement)
        update = "UPDATE customer SET total = total + 1 WHERE id = 1"
        holder("BEGIN")
        holder(update)
        waiter("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
        waiter("BEGIN")
        waiter("INSERT INTO sale(customer, amount) VALUES (1, 10)")
        with concurrent.futures.ThreadPoolExecutor() as threads:
            waiting = threads.submit(waiter, update)
            admin("INSERT INTO sale(customer, amount) VALUES " + ", ".join(["(3, 30)"] * 20))
            holder("COMMIT")
            waiting.result()
        waiter("COMMIT")
        admin("INSERT INTO payment VALUES (1, 1), (3, 1)")

    def test_one_row_of_the_pair_gets_a_new_id(self):
        guide = section("Ids that shards have stored twice")
        check, repair = guide.blocks
        self.start(RELEASE_070, "--preset innodb --shards 2")
        self.store_an_id_twice()
        self.assertEqual(self.shell.run(check).stdout, "ok\n")
        self.upgrade()

        self.assertIn(guide.quoted("sale stores"), self.shell.run(check, check=False).stderr)
        self.shell.run(repair, **self.address())
        self.assertEqual(self.shell.run(check).stdout, "ok\n")
        self.assertEqual(self.sql("SELECT count(*), count(DISTINCT id) FROM sale"), "21|21\n")
        self.assertEqual(self.sql("SELECT payment.customer, amount FROM payment JOIN sale ON sale.id = payment.sale "
                                  "ORDER BY 1"), "1|10\n3|30\n")


class Archive(LocalCluster):
    def test_the_upgrade_brings_the_first_snapshot(self):
        guide = section("An archive without a new snapshot")
        check, = guide.blocks
        pace = Pace()
        bucket = Bucket(pace)
        self.addCleanup(bucket.stop)
        self.start(RELEASE_070, SEXTANT_MAX_SNAPSHOT_AGE_S="4", SEXTANT_RETAIN_S="1", **bucket.env)
        self.sql(f"CREATE TABLE big AS SELECT randomblob(4000) FROM {numbers(10000)}; CREATE TABLE busy(a)")
        restore = "sextant backup restore --from s3://bucket/archive --to restored.db"
        error, empty = guide.quoted("snapshot too old"), guide.quoted("nothing to")

        def write_and_check():
            self.sql("INSERT INTO busy VALUES (1)")
            return self.shell.run(check, check=False).stdout

        pace.set(1 << 20)
        with concurrent.futures.ThreadPoolExecutor() as threads:
            # With so low a limit, the command is still waiting when the snapshot fails, and may report that.
            threads.submit(self.shell.run, "sextant backup start --to s3://bucket/archive", check=False)
            self.until_in(error, write_and_check)
        pace.set(STOPPED)  # The writes pause now, so that another attempt of the old writer could succeed.
        self.assertIn(empty, self.shell.run(check).stdout)
        self.assertNotEqual(self.shell.run(restore, check=False).returncode, 0)
        self.upgrade()

        pace.set(4 << 20)  # The snapshot still lasts more than twice as long as the limit.
        wait_until(lambda: (seen := write_and_check()) and error not in seen and empty not in seen, "a snapshot")
        self.shell.run(restore)
        self.assertEqual(self.shell.run("sqlite3 restored.db 'SELECT count(*) FROM big'").stdout, "10000\n")


class LockedOut(AgentsTest):
    def run_on_m3(self, shell, command):
        """Stands for ssh and systemd. The machine's folder, addresses and zone replace those of the example."""
        if command == "systemctl stop sextant":
            self.agents["m3"].terminate()
            self.agents["m3"].wait(harness.DEADLINE_SECONDS)
        elif "--service" in command:
            example = "start --service --join m1,m2,m3 --zone a"
            self.assertIn(example, command)
            own = " ".join(self.start_command("m3", "c"))
            self.launch("m3", "bash", "-c", f"exec {command.replace(example, own)}", env={**self.env, **shell.env})
            self.until(lambda: self.machines()["m3"]["state"], "up")
        else:
            shell.run(command.replace("/var/lib/sextant", "m3"))

    def test_the_machine_with_a_certificate_of_the_dropped_authority_is_found_and_let_in(self):
        guide = section("A machine is locked out")
        check, = guide.blocks
        _, remedy = Section("security.md", "A machine is locked out").blocks
        self.programs = releases.unpack(RELEASE_070, self.root)
        shell = Shell(self.root, timeout=600)
        shell.run("sextant token create")
        self.start_three()
        shell.run(f"sextant cluster init --join {self.join} --readers 0 {' '.join(SMALL)}; sextant certificate rotate")
        # The release locks a machine out only if it loses a race. The test therefore gives m3 the files that such a
        # machine has: both authorities, the old certificate, and no key of an authority.
        tls = self.root / "m3/tls"
        shutil.copytree(tls, self.root / "before", ignore=shutil.ignore_patterns("signer*"))
        shutil.copytree(self.root / "tls/next", self.root / "unfinished")
        shell.run("sextant certificate rotate --finish")
        shutil.move(self.root / "unfinished", self.root / "tls/next")  # The command keeps this when it fails.
        self.power_off("m3")
        shutil.rmtree(tls)
        shutil.move(self.root / "before", tls)
        self.start("m3", "c")

        self.assertEqual(shell.run(check, HOST=self.host("m1")).stdout.strip(), guide.quoted("stdin"))
        self.until_in(guide.quoted("verification"), lambda: shell.run(check, check=False, HOST=self.host("m3")).stderr)
        self.until(lambda: self.machines()["m3"]["state"], "silent")

        for line in remedy.splitlines():
            if (command := line.removeprefix("ssh m4 sudo ")) != line:
                self.run_on_m3(shell, command)
            else:
                shell.run(line)
        self.assertEqual(shell.run(check, HOST=self.host("m3")).stdout.strip(), guide.quoted("stdin"))


class Steps(LocalCluster):
    def test_a_database_of_0_3_0_gets_the_present_settings_and_collations(self):
        self.start(RELEASE_030, "--preset mysql")
        ask = self.connect()
        ask("CREATE TABLE t(name VARCHAR(9))")
        ask("INSERT INTO t VALUES ('é')")
        self.upgrade()
        ask = self.connect()
        self.assertEqual(ask("SELECT name = 'É' FROM t"), [(0,)])
        self.assertEqual(self.sql("SELECT name FROM sqlite_schema WHERE name = 'sqlite_stat1'"), "")

        for block in *section("From 0.7.0 or earlier").blocks, *section("SQL").blocks:
            self.shell.run(block, **self.address())
        self.assertEqual(self.sql("SELECT name FROM sqlite_schema WHERE name = 'sqlite_stat1'"), "sqlite_stat1\n")
        ask("CREATE TABLE u(name VARCHAR(9))")
        ask("INSERT INTO u VALUES ('é')")
        self.assertEqual(ask("SELECT t.name = 'É', u.name = 'É' FROM t, u"), [(1, 1)])

    def test_a_backup_of_0_2_0_is_closed_to_other_accounts(self):
        close, = section("Backups and archives").blocks
        self.start(RELEASE_020)
        self.sql("CREATE TABLE t AS SELECT 7")
        self.shell.run("umask 022; sextant backup run --to backups")
        open_files = "find backups -perm /go=rwx"
        self.assertNotEqual(self.shell.run(open_files).stdout, "")
        self.shell.install_new_programs()

        self.shell.run(close, FOLDER="backups")
        self.assertEqual(self.shell.run(open_files).stdout, "")
        self.shell.run("sextant backup restore --from backups --to restored.db")
        self.assertEqual(self.shell.run("sqlite3 restored.db 'SELECT * FROM t'").stdout, "7\n")

    def package(self, release):
        """Has the programs where the real package has them."""
        tree = self.root / "package"
        (tree / "DEBIAN").mkdir(parents=True, mode=0o755)
        (tree / "DEBIAN/control").write_text("Package: sextant\nVersion: 0\nArchitecture: all\n")
        releases.unpack(release, tree / "usr")
        harness.run("dpkg-deb", "--build", "-Znone", tree)
        return tree.with_suffix(".deb")

    def test_the_downgrade_check_passes_after_the_steps_for_tables(self):
        steps, check = section("Downgrade").blocks
        package = self.package(RELEASE_030)
        self.start(RELEASE_070, "--preset mysql", SEXTANT_SQL_SMALL_TABLE="0")
        ask = self.connect()
        ask("CREATE TABLE t(id INT PRIMARY KEY, name VARCHAR(9))")
        ask("INSERT INTO t VALUES (1, 'a')")
        ask("ALTER TABLE t ADD COLUMN n INT NOT NULL")
        self.shell.install_new_programs()
        self.shell.run("SEXTANT_SQL_SMALL_TABLE= sextant cluster upgrade")

        refusal = self.shell.run(check, check=False, PACKAGE=package)
        self.assertEqual(refusal.returncode, 1)
        self.assertRegex(refusal.stderr, "required-columns: .* with a MySQL client")
        self.assertIn("unicode-collations", refusal.stderr)
        rebuild, convert = steps.splitlines()
        self.shell.run(rebuild, **self.address())
        self.assertNotIn("required-columns", self.shell.run(check, check=False, PACKAGE=package).stderr)
        self.shell.run(convert, **self.address())
        self.shell.run(check, PACKAGE=package)
        self.assertEqual(self.sql("SELECT * FROM t"), "1|a|0\n")


if __name__ == "__main__":
    harness.main()
