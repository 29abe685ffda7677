#!/usr/bin/env python3
"""Makes, uses and drops branches, as an operator does. `branches_test.py PROGRAMS [CLASS...]`."""

import json
import shlex
import sys
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from harness import BIN, ClusterTest, Sandbox, Server, attempt, free_address, mariadb
from harness.agents import AgentsTest

# The nodes that a command starts with this variable never copy a page.
STALLED = {"SEXTANT_FAILPOINT": "branch-copy=error"}
FILL = ("CREATE TABLE t(k INTEGER PRIMARY KEY, v); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
        "WHERE i < 300) INSERT INTO t SELECT i, printf('%.*c', 9000, 'a') FROM n")
TOTAL = "SELECT count(*) || '/' || sum(length(v)) FROM t"
WHOLE = "300/2700000"
# A `branch create` that is killed after its first write leaves a consumer with such a name.
LEFT_HOLD = "branch/killed/7"


class Local(ClusterTest):
    def sql(self, text, database="main", **variables):
        return self.sextant("sql", "--mode", "list", "--database", database, "-e", text, **variables).strip()

    def refusal(self, *arguments, **variables):
        done = self.attempt(*arguments, **variables)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return done.stderr

    def states(self, **variables):
        listed = self.json("branch", "list", **variables)["branches"]
        return {each["name"]: each["branch"]["state"] for each in listed}

    def consumers(self):
        return [each["name"] for each in self.json("consumer", "list")["consumers"]]

    def changes(self, database, *flags):
        lines = self.sextant("changes", "--database", database, "--no-follow", *flags).splitlines()
        return [op for line in lines if (op := json.loads(line)["op"]) not in ("position", "commit")]

    def restart(self, database, **variables):
        self.sextant("cluster", "kill", "all", "--database", database)
        self.sextant("cluster", "start", "all", "--database", database, **variables)

    def test_a_branch_needs_its_parent_until_it_is_copied(self):
        self.sextant("cluster", "up", "--readers", "0", SEXTANT_RETAIN_S="1", SEXTANT_COLLECT_LOG="64KiB")
        self.sextant("database", "create", "shop", SEXTANT_RETAIN_S="1")
        self.sql(FILL, "shop")
        self.sextant("database", "set", "--database", "shop", "foreign_keys=on")
        point = self.json("branch", "create", "trial", "--database", "shop", "--readers", "1", **STALLED)
        lsn = point["branches"][0]["branch"]["lsn"]
        self.sql("UPDATE t SET v = 'parent'; VACUUM", "shop")
        self.assertEqual(self.sql("PRAGMA foreign_keys", "trial"), "1")
        self.assertEqual(self.changes("trial", "--copy").count("insert"), 300)
        self.sql("UPDATE t SET v = zeroblob(9000) WHERE k <= 10; DELETE FROM t WHERE k > 290", "trial")
        self.assertIn(f"of shop at LSN {lsn}  copying", self.sextant("cluster", "status", "--database", "trial"))
        self.assertIn(f"log kept for branch/trial/{lsn}", self.sextant("cluster", "status", "--database", "shop"))
        self.assertIsNone(self.json("branch", "list")["branches"][0]["max_held_bytes"], "only the disks limit it")
        self.assertIn("may still need shop", self.refusal("database", "drop", "shop", "--yes"))

        self.sextant("cluster", "down")
        self.sextant("cluster", "up", "--no-wait")
        self.restart("shop", SEXTANT_RETAIN_S="1")
        self.restart("trial", **STALLED)
        self.sextant("promote", "reader-1", "--database", "trial")
        self.assertEqual(self.sql(TOTAL, "trial"), "290/2610000")
        self.assertEqual(self.sql(TOTAL, "shop"), "300/1800")

    def test_the_time_limit_ends_the_wait_for_a_parent_that_keeps_working(self):
        self.sextant("cluster", "up", "--readers", "0")
        self.sql("CREATE TABLE t(a)")
        endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) INSERT INTO t SELECT max(i) FROM n"
        holder = Server([BIN / "sextant", "sql", "--dir", self.folder, "-e", endless], self.root / "log")
        self.addCleanup(holder.stop)
        probe = ("sql", "--timeout-ms", "500", "-e", "DELETE FROM t")
        holder.wait_until(lambda: "write lock" in self.attempt(*probe).stderr, "a held write lock")
        self.assertIn("write lock", self.refusal("branch", "create", "trial", "--timeout-ms", "2000"))
        self.assertEqual(self.states(), {})

    def test_a_branch_stays_although_the_edge_does_not_serve_it(self):
        self.sextant("cluster", "up", "--readers", "0", "--edge")
        # This is the status of an edge that was started without --databases.
        state, address = json.loads((self.folder / "cluster.json").read_text()), free_address()
        status = json.load(urllib.request.urlopen(f"http://{state['edge']['metrics']}/status"))
        del status["databases"]
        (self.root / "status").write_text(json.dumps(status))
        Sandbox(self.addCleanup).server(sys.executable, "-m", "http.server", "-d", self.root, "-b", *address.split(":"),
                                        address=address)
        state["edge"]["metrics"] = address
        (self.folder / "cluster.json").write_text(json.dumps(state))
        self.assertIn("was created, but the edge", self.refusal("branch", "create", "trial"))
        self.assertEqual(self.sql("SELECT 1", "trial"), "1")

    def test_an_archive_and_a_second_branch_wait_for_the_copy(self):
        self.sextant("cluster", "up", "--readers", "0")
        self.sextant("database", "create", "shop")
        self.sql(FILL, "shop")
        self.sextant("branch", "create", "trial", "--database", "shop", **STALLED)
        self.sql("DELETE FROM t WHERE k > 100; VACUUM", "trial")
        self.sextant("backup", "run", "--database", "trial", "--to", str(self.root / "full"))
        for command in (["backup", "start", "--to", self.root / "archive"], ["branch", "create", "second"]):
            waiting = Server([BIN / "sextant", *command, "--dir", self.folder, "--database", "trial"],
                             self.root / "log")
            waiting.wait_until(lambda: "waits until the copy" in waiting.log.read_text(), "a word about the wait")
            waiting.stop()
            waiting.log.unlink()
        self.restart("trial", SEXTANT_RETAIN_S="1")
        self.sextant("branch", "create", "second", "--database", "trial")
        self.sextant("backup", "start", "--database", "trial", "--to", str(self.root / "archive"))
        self.until(lambda: self.json("consumer", "list", "--database", "shop")["consumers"], [])
        self.sextant("database", "drop", "shop", "--yes")
        # The database grows again over the pages that the VACUUM has cut off.
        self.restart("trial")
        self.sql("INSERT INTO t SELECT k + 100, v FROM t; INSERT INTO t SELECT k + 200, v FROM t WHERE k <= 100",
                 "trial")
        self.assertEqual(self.sql(f"{TOTAL}; PRAGMA integrity_check", "trial"), f"{WHOLE}\nok")
        self.assertEqual(self.sql(TOTAL, "second"), "100/900000")
        self.until(lambda: self.states()["second"], "copied")
        (self.root / "archive").rename(self.root / "unmounted")
        (self.root / "archive").touch()
        self.sql("DELETE FROM t WHERE k = 1", "trial")
        dropped = self.attempt("database", "drop", "trial", "--yes")
        self.assertIn("warning: the archive of trial may not reach the last commit", dropped.stderr)

    def test_a_branch_that_has_lost_its_parent_gives_an_error(self):
        self.sextant("cluster", "up", "--readers", "0", SEXTANT_RETAIN_S="1", SEXTANT_READER_HOLD_S="1")
        self.sql(FILL)
        self.sextant("branch", "create", "trial", "--max-log", "64KiB", **STALLED)
        self.sql("UPDATE t SET v = randomblob(9000)")
        self.until(lambda: self.json("consumer", "list")["consumers"][0]["lost"], True)
        self.assertIn("no longer has", self.refusal("sql", "--database", "trial", "-e", TOTAL))
        self.assertIn("backup restore --from TARGET --as-of 1 --into old", self.refusal("branch", "create", "old",
                                                                                        "--as-of", "1"))
        self.sextant("database", "drop", "trial", "--yes")
        self.assertEqual(self.json("consumer", "list")["consumers"], [])

        for name in (LEFT_HOLD, "branch/office"):
            self.sextant("consumer", "add", name)
        self.until(lambda: (self.states(), self.consumers()), ({}, ["branch/office"]))
        self.sextant("cluster", "kill", "az2-a")
        self.assertIn("two storage nodes in each zone", self.refusal("branch", "create", "refused"))
        self.until(self.consumers, ["branch/office"])

    def test_a_branch_of_an_earlier_point_has_users_and_expires(self):
        self.sextant("cluster", "up", "--readers", "0", "--edge")
        login = self.sextant("user", "add", "ann", "--role", "admin").strip()
        admin = {"SEXTANT_LOGIN": login}
        self.sql(FILL, **admin)
        lsn = self.json("database", "list", **admin)["databases"][0]["writer"]["vdl"]
        self.sql("DELETE FROM t", **admin)
        (self.root / "login").write_text(login)
        self.sextant("branch", "create", "trial", "--as-of", str(lsn), SEXTANT_LOGIN_FILE=str(self.root / "login"))
        self.assertIn("login", self.refusal("sql", "--database", "trial", "-e", TOTAL))
        edge = json.loads((self.folder / "cluster.json").read_text())["edge"]["mysql"]
        asked = mariadb(edge, "SELECT count(*) FROM t", "-u", "ann", "-p" + login.split(":")[1], database="trial")
        self.assertEqual(asked.stdout, "300\n", asked.stderr)
        taken = self.refusal("branch", "create", "trial", **admin)
        self.assertIn("already has", taken)
        self.sextant("branch", "create", "brief", "--expires", "1s", **admin)
        self.until(lambda: self.states(**admin), {"trial": "copied"})
        self.sextant(*shlex.split(taken.split("`")[1])[1:], **admin)
        self.until_in("frees a dropped database database=trial", (self.folder / "logs/edge.log").read_text)

    def run_advice(self, done):
        self.assertEqual(done.returncode, 0, done.stderr)
        command = done.stderr.split("To resume it, run `")[1].split("`")[0]
        resumed = attempt("sh", "-c", f"{BIN}/{command}", SEXTANT_DATABASE="main")
        self.assertEqual(resumed.returncode, 0, resumed.stderr)

    def test_the_copy_is_no_row_change(self):
        self.sextant("cluster", "up", "--readers", "0")
        self.sql(FILL)
        self.sextant("branch", "create", "trial")
        self.sql("UPDATE t SET v = 'b' WHERE k = 299", "trial")
        self.until(self.states, {"trial": "copied"})
        self.assertEqual(self.changes("trial", "--from", "0"), ["update"])
        self.assertIn("in the future", self.refusal("branch", "create", "later", "--as-of", "2999-01-01T00:00:00Z"))
        position = json.loads(self.sextant("changes", "--no-follow").splitlines()[-1])["position"]
        self.assertIn("is of volume", self.refusal("changes", "--database", "trial", "--no-follow", "--from", position))

        self.sextant("consumer", "add", "ann's replica", "--max-size", "3MiB")
        created = self.attempt("branch", "create", "second")
        self.assertEqual(self.json("consumer", "list", "--database", "second")["consumers"], [])
        self.run_advice(created)
        for database in ("main", "second"):
            self.assertRegex(self.sextant("consumer", "list", "--database", database), "ann's replica .* 3MiB")

    def test_a_raw_branch_has_the_pages_and_the_logs(self):
        self.sextant("cluster", "up", "--readers", "0", "--engine", "raw")
        (self.root / "lines").write_text("one\ntwo\n")

        def append(database):
            done = attempt("sh", "-c", f"{BIN}/sextant log append orders --database {database} <{self.root}/lines",
                           SEXTANT_DIR=str(self.folder))
            self.assertEqual(done.returncode, 0, done.stderr)

        def engine(database, *words):
            listed = {each["name"]: each for each in self.json("database", "list")["databases"]}
            done = attempt(BIN.parent / "test-bin/example_engine", listed[database]["endpoints"][0], *words)
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stdout.strip()

        append("main")
        engine("main", "put", "colour", "red")
        self.sextant("branch", "create", "trial", **STALLED)
        engine("main", "put", "colour", "blue")
        engine("trial", "put", "size", "small")
        append("trial")
        self.restart("trial")
        self.until(self.states, {"trial": "copied"})
        self.assertEqual([engine(name, "get", "colour") for name in ("main", "trial")], ["blue", "red"])
        self.assertEqual(self.sextant("log", "read", "orders", "--database", "trial"), "one\ntwo\n" * 2)
        self.assertEqual(self.sextant("log", "read", "orders"), "one\ntwo\n")

        limits = self.json("log", "retention", "orders", "--max-age", "90m", "--max-size", "2MiB", "--past-cursors")
        self.sextant("backup", "run", "--to", str(self.root / "full"))
        restored = self.attempt("backup", "restore", "--from", str(self.root / "full"), "--into", "old")
        self.assertIn("(dormant)", self.sextant("log", "list", "--database", "old"))
        self.run_advice(restored)
        self.assertEqual(self.json("log", "list", "orders", "--database", "old"), limits)


class Staged(ClusterTest):
    def test_a_branch_from_inside_a_staged_commit_has_the_old_rows_and_stages_its_own(self):
        def sql(text, database="main"):
            return self.sextant("sql", "--database", database, "-e", text).split()

        settings = {"SEXTANT_SQL_SPILL_BYTES": "65536", "SEXTANT_MAX_MTR": "2MiB", "SEXTANT_RETAIN_S": "3600"}
        self.sextant("cluster", "up", "--readers", "0", **settings)
        sql(FILL)
        done = self.attempt("sql", "--show-lsn", "-e", "UPDATE t SET v = upper(v) || 'b'")
        self.assertEqual(done.returncode, 0, done.stderr)
        switch = int(done.stderr.split("-- lsn ")[1].split()[0])
        self.sextant("branch", "create", "trial", "--as-of", str(switch - 1), **settings, **STALLED)
        self.assertGreater(int(sql("PRAGMA freelist_count", "trial")[0]), 100)
        state = f"{TOTAL}; PRAGMA integrity_check"
        self.assertEqual(sql(state, "trial"), [WHOLE, "ok"])
        self.assertEqual(sql(f"UPDATE t SET v = upper(v) || 'cc'; {state}", "trial"), ["300/2700600", "ok"])
        self.assertEqual(sql(state), ["300/2700300", "ok"])


class UnderAgents(AgentsTest):
    def states(self):
        listed = json.loads(self.sextant("branch", "list", "--output", "json"))["branches"]
        return {each["name"]: each["branch"]["state"] for each in listed}

    def test_a_branch_joins_the_archive_and_expires_by_itself(self):
        self.set_up_cluster("--readers", "0")
        self.sql(FILL)
        password = self.sextant("user", "add", "app", "--role", "writer").strip().split(":")[1]
        self.sextant("backup", "start", "--to", "archive")
        # The time of `brief` runs while it is being created, and the command fails if it expires before it serves.
        with ThreadPoolExecutor() as jobs:
            list(jobs.map(lambda words: self.sextant("branch", "create", *words),
                          (["trial"], ["brief", "--expires", "30s"])))
        # The command fails if the controller releases the hold before the command has seen it.
        self.until(lambda: self.attempt("consumer", "add", LEFT_HOLD).returncode, 0)
        asked = mariadb(f"{self.host('m2')}:3306", "DELETE FROM t WHERE k > 7; SELECT count(*) FROM t", "-u", "app",
                        f"-p{password}", "--ssl-ca", str(self.root / "tls/ca.pem"), database="trial")
        self.assertEqual(asked.stdout, "7\n", asked.stderr)
        self.assertEqual(self.sql(TOTAL), WHOLE)
        self.until(self.states, {"trial": "copied"})
        self.assertNotIn("branch/brief", self.sextant("consumer", "list"))
        status = ("cluster", "status", "--database", "trial", "--output", "json")
        self.until(lambda: (json.loads(self.attempt(*status).stdout)["archive"] or {}).get("up_to_date"), True)
        self.assertNotIn("brief", self.sextant("backup", "list", "--from", "archive"))
        self.until(lambda: LEFT_HOLD in self.sextant("consumer", "list"), False)


if __name__ == "__main__":
    unittest.main()
