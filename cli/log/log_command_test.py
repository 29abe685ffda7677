#!/usr/bin/python3
"""`sextant log` as a user runs it, on real clusters."""

import base64
import contextlib
import http.client
import json
import os
import pty
import signal
import subprocess
import threading
import unittest

import harness

LIMIT = 1 << 20


def numbered(count, first=0):
    return b"".join(b"line %d\n" % number for number in range(first, first + count))


class LogCase(unittest.TestCase):
    @classmethod
    def start(cls, *options):
        cls.sandbox = harness.Sandbox(cls.addClassCleanup)
        cls.cluster = cls.sandbox.cluster(*options)
        cls.cluster.sextant("database", "create", "events", "--engine", "raw", *cls.DATABASE)
        cls.env = {"SEXTANT_DIR": str(cls.cluster.folder), "SEXTANT_DATABASE": "events"}

    def setUp(self):
        self.name = self._testMethodName

    def spawn(self, *words, env=None, **streams):
        streams = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **streams}
        process = subprocess.Popen([harness.BIN / "sextant", "log", *map(str, words)], bufsize=0,
                                   env=harness.environment(env or self.env),
                                   preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL), **streams)
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        return process

    def finish(self, process, code=0, stdin=None):
        """Returns the output and the errors."""
        out, errors = process.communicate(stdin, timeout=harness.DEADLINE_SECONDS)
        self.assertEqual(process.returncode, code, errors)
        return out, (errors or b"").decode()

    def log(self, *words, stdin=b"", **options):
        return self.finish(self.spawn(*words, **options), stdin=stdin)[0]

    def refusal(self, code, *words, stdin=b"", **options):
        return self.finish(self.spawn(*words, **options), code, stdin)[1]

    def facts(self):
        logs = json.loads(self.log("list", "--output", "json"))["logs"]
        return next((log for log in logs if log["name"] == self.name), {"end": None, "cursors": []})

    def cursors(self):
        return {cursor["name"]: cursor["position"] for cursor in self.facts()["cursors"]}

    def await_end(self, end):
        harness.wait_until(lambda: self.facts()["end"] == end, f"{end} records")

    def file(self, content):
        path = self.sandbox.folder / "lines.txt"
        path.write_bytes(content)
        return path


class LinesTest(LogCase):
    DATABASE = ("--readers", 0)

    @classmethod
    def setUpClass(cls):
        cls.start("--readers", 0)

    def test_positions_limits_trim_and_delete(self):
        self.assertIn(b"3 records", self.log("append", self.name, stdin=numbered(3)))
        appended = json.loads(self.log("append", self.name, self.file(numbered(99997, 3)), "--output", "json"))
        self.assertEqual((appended["position"], appended["records"]), (3, 99997))
        self.assertEqual(self.log("read", self.name), numbered(100000))
        self.assertEqual(self.log("read", self.name, "--from", "010", "--limit", 2), numbered(2, 10))
        self.assertIn("not a whole number", self.refusal(2, "read", self.name, "--from", -1))
        self.log("cursor", self.name, "slow", "--set", 5)
        self.assertIn("--force", self.refusal(1, "trim", self.name, "--before", 7))
        self.log("trim", self.name, "--before", 7, "--force")
        self.assertRegex(self.log("list", self.name).decode(), r"slow +5 +99995 \(2 trimmed\)")
        self.assertIn("--set", self.refusal(1, "read", self.name, "--cursor", "slow"))
        self.assertEqual(self.log("read", self.name, "--limit", 1), numbered(1, 7))
        self.log("cursor", self.name, "slow", "--remove")
        self.assertIn("no cursor slow", self.refusal(1, "cursor", self.name, "slow", "--remove"))
        self.assertIn("99993 records", self.refusal(2, "delete", self.name))
        self.log("delete", self.name, "--yes")
        self.assertIn("there is no log", self.refusal(1, "read", self.name))
        self.assertIn("--engine raw", self.refusal(2, "list", "--database", "main"))

    def test_files_as_people_save_them(self):
        text, windows = "één\n\n\t𝄞 \n", "één\r\n\r\n\t𝄞 \r\n"
        files = [text.encode(), text[:-1].encode(), windows.encode(), windows.encode("utf-8-sig"),
                 windows.encode("utf-16"), b"\xfe\xff" + text.encode("utf-16-be")]
        for content in files + [b"", b"\xef\xbb\xbf"]:
            self.log("append", self.name, self.file(content))
        self.log("append", self.name, self.file(b"x" * LIMIT + b"\r\ny"))
        self.assertEqual(self.log("read", self.name), text.encode() * len(files) + b"x" * LIMIT + b"\ny\n")

    def test_a_bad_file_names_its_line_and_appends_nothing(self):
        for content, cause in [(b"a\n" + b"x" * (LIMIT + 1) + b"\n", "line 2 .* longer than 1048576"),
                               (numbered(20000) + b"caf\xe9\n", "line 20001 .* not valid UTF-8"),
                               (b"a\nb\0\n", "line 2 .* NUL"), (b"a\rb\r", "line 1 .* carriage return"),
                               ("a\nb".encode("utf-16")[:-1], "line 2 .* cut off"),
                               ("a\nb\n".encode("utf-16-le"), "UTF-16 without a byte order mark")]:
            self.assertRegex(self.refusal(2, "append", self.name, self.file(content)), cause)
        self.assertIn("No such file", self.refusal(2, "append", self.name, self.sandbox.folder / "missing"))
        self.assertIn("Is a directory", self.refusal(2, "append", self.name, self.sandbox.folder))
        self.assertIsNone(self.facts()["end"])
        self.assertIn("2 lines are durable; continue with line 3",
                      self.refusal(1, "append", self.name, stdin=b"a\nb\nc\0\nd\n"))
        self.assertEqual(self.log("read", self.name), b"a\nb\n")
        self.assertIn("longer than", self.finish(self.spawn("append", self.name, "/dev/zero", "--binary"), 2)[1])

    def test_records_that_are_not_text(self):
        records = [b"\x1b[2J\r", b"\xff\0", "\u009b".encode(), b"\\x1b"]
        lines = b"\n".join(records) + b"\n"
        self.log("append", self.name, "--binary", stdin=lines)
        self.assertEqual(self.log("read", self.name, "--binary"), lines)
        out, errors = self.finish(self.spawn("read", self.name))
        self.assertEqual(out.splitlines(), [rb"\x1b[2J\r", rb"\xff\x00", rb"\u009b", rb"\x1b"])
        self.assertIn("record 0 is not a line of text", errors)
        out = self.log("read", self.name, "--output", "json")
        self.assertTrue(out.isascii())
        self.assertEqual([line["text"].encode() if "text" in line else base64.b64decode(line["base64"])
                          for line in map(json.loads, out.splitlines())], records)
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        self.log("read", self.name, "--binary", "--limit", 1, stdout=terminal)
        self.assertTrue(os.read(screen, 1).startswith(b"\\"))

    def test_a_slow_pipe_and_ctrl_c(self):
        appending = self.spawn("append", self.name)
        appending.stdin.write(b"one\ntw")
        self.await_end(1)
        following = self.spawn("read", self.name, "--cursor", "c", "--follow")
        self.assertEqual(following.stdout.readline(), b"one\n")
        appending.stdin.write(b"o\nhalf a li")
        self.assertEqual(following.stdout.readline(), b"two\n")
        harness.wait_until(lambda: self.cursors() == {"c": 2}, "the cursor to move")
        for process in (appending, following):
            process.send_signal(signal.SIGINT)
        self.assertIn("2 lines are durable", self.finish(appending, 130)[1])
        self.assertEqual(self.finish(following, 130), (b"", ""))
        self.assertEqual(self.facts()["end"], 2)

    def test_a_second_writer_ends_the_first(self):
        first = self.spawn("append", self.name)
        first.stdin.write(b"first\n")
        self.await_end(1)
        self.log("append", self.name, stdin=b"second\n")
        first.stdin.write(b"late\n")
        first.wait(harness.DEADLINE_SECONDS)
        self.assertRegex(self.finish(first, 1)[1], "fenced.*\n.*1 line is durable")
        self.assertIn("another writer", self.refusal(1, "append", self.name, "--replaces", 5, stdin=b"stale\n"))
        self.log("append", self.name, "--replaces", self.facts()["term"], stdin=b"third\n")
        self.assertEqual(self.log("read", self.name), b"first\nsecond\nthird\n")
        self.log("cursor", self.name, "c", "--set", 2, "--expect", 0)
        self.assertIn("is at position 2", self.refusal(1, "cursor", self.name, "c", "--set", 1, "--expect", 0))

    def test_reads_from_a_time_and_from_the_end(self):
        for number in range(3):
            self.log("append", self.name, stdin=numbered(1, number))
        second = json.loads(self.log("read", self.name, "--output", "json").splitlines()[1])["time"]
        self.assertEqual(self.log("read", self.name, "--since", second), numbered(2, 1))
        self.assertEqual(self.log("read", self.name, "--since", "-24h"), numbered(3))
        self.assertEqual(self.log("read", self.name, "--last", 1, "--timeout-ms", 20), numbered(1, 2))
        self.assertIn("is not a time", self.refusal(2, "read", self.name, "--since", 5))

    def test_retention_trims_up_to_a_cursor_and_names_it(self):
        self.log("append", self.name, stdin=(b"x" * 997 + b"\n") * 3000)
        self.log("cursor", self.name, "slow", "--set", 100)
        self.assertIn("less than 1MiB", self.refusal(2, "retention", self.name, "--max-size", 10))
        self.assertIn("--remove", self.refusal(2, "retention", self.name))
        self.assertRegex(self.log("retention", self.name, "--max-size", "1MiB", "--max-age", "7d").decode(),
                         r"168h +1MiB +no +cursor slow")
        harness.wait_until(lambda: self.facts()["start"] == 100, "the trim to the cursor")
        self.log("retention", self.name, "--max-size", "1MiB", "--past-cursors")
        harness.wait_until(lambda: self.facts()["start"] > 100, "the trim past the cursor")
        self.assertIn(self.facts()["bytes"], range(LIMIT, LIMIT + (256 << 10)))
        self.log("retention", self.name, "--remove")
        self.assertIsNone(self.facts()["retention"])

    def test_three_pipes_share_a_log(self):
        self.assertIn(b"0 records", self.log("append", self.name, "--shared"))
        producers = [self.spawn("append", self.name) for _ in range(3)]
        for turn in range(6):
            producers[turn % 3].stdin.write(numbered(1, turn))
            self.await_end(turn + 1)
        for producer in producers:
            self.assertEqual(self.finish(producer)[0].decode(), f"Appended 2 records to {self.name}.\n")
        self.assertEqual(self.log("read", self.name), numbered(6))
        self.assertIn(b"shared", self.log("list", self.name))
        self.log("append", self.name + "-led")
        self.assertIn("not created as a shared log", self.refusal(1, "append", self.name + "-led", "--shared"))

    def test_an_unknown_producer_joins_again_unless_its_lines_are_lost(self):
        quiet = self.spawn("append", self.name, "--shared")
        self.await_end(0)
        loser = self.spawn("append", self.name)
        loser.stdin.write(b"first\n")
        self.await_end(1)
        self.log("delete", self.name, "--yes")
        self.log("append", self.name, "--shared")
        self.assertIn(b"earlier records were lost", loser.communicate(b"second\n", timeout=120)[1])
        self.assertNotEqual(loser.returncode, 0)
        out, errors = self.finish(quiet, stdin=numbered(30000))
        self.assertIn(b"30000 records", out)
        self.assertEqual(errors.count("joined again"), 1)
        self.assertEqual(self.log("read", self.name), numbered(30000))

    def test_a_cursor_passes_only_what_was_written(self):
        self.log("append", self.name, stdin=numbered(100000))
        read = ("read", self.name, "--cursor", "c")
        with open("/dev/full", "wb") as full:
            self.assertIn("No space left", self.refusal(1, *read, stdout=full))
        self.assertEqual(self.cursors(), {"c": 0})
        out = self.log(*read, "--limit", 3)
        self.assertEqual(self.cursors(), {"c": 3})
        interrupted = self.spawn(*read)
        out += interrupted.stdout.readline()
        interrupted.send_signal(signal.SIGTERM)
        out += self.finish(interrupted, 143)[0]
        self.assertEqual(out, numbered(self.cursors()["c"]))
        closed = self.spawn(*read)
        closed.stdout.close()
        self.assertEqual((closed.wait(harness.DEADLINE_SECONDS), closed.stderr.read()), (0, b""))
        self.assertEqual(out + self.log(*read), numbered(100000))
        self.assertEqual(self.log(*read), b"")

    def test_a_closed_pipe_ends_an_idle_follower(self):
        self.log("append", self.name, stdin=b"one\n")
        following = self.spawn("read", self.name, "--follow")
        following.stdout.readline()
        following.stdout.close()
        self.assertEqual(following.wait(harness.DEADLINE_SECONDS), 0)


class RefusalsTest(LogCase):
    DATABASE = ("--readers", 0)

    @classmethod
    def setUpClass(cls):
        cls.start("--readers", 0, "--edge")
        cls.admin = cls.add_user("ada", "admin", cls.env)

    @classmethod
    def add_user(cls, name, role, env):
        login = harness.sextant("user", "add", name, "--role", role, env=env).stdout.strip()
        return {**cls.env, "SEXTANT_LOGIN": login}

    def errors(self, *words, env):
        result = harness.sextant(*words, env=env, check=False)
        self.assertEqual(result.returncode, 1, result.stderr)
        return result.stderr

    def test_a_follower_is_told_that_its_user_was_removed(self):
        self.log("append", self.name, stdin=numbered(1), env=self.admin)
        following = self.spawn("read", self.name, "--follow", env=self.add_user("rita", "reader", self.admin))
        as_tom = harness.environment(self.add_user("tom", "admin", self.admin))
        tail = subprocess.Popen([harness.BIN / "sextant", "volume", "tail"], stdout=subprocess.PIPE, bufsize=0,
                                stderr=subprocess.PIPE, env=as_tom)
        self.addCleanup(tail.kill)
        for user, process in (("rita", following), ("tom", tail)):
            process.stdout.readline()
            harness.sextant("user", "remove", user, env=self.admin)
            self.assertIn(f"the user {user} was removed", self.finish(process, 1)[1])

    def test_a_writer_is_told_what_a_backup_needs(self):
        errors = self.errors("backup", "run", "--to", self.sandbox.folder / "backups",
                             env=self.add_user("wes", "writer", self.admin))
        self.assertIn("as a backup or an export does: that requires the role admin", errors)

    def keep_logging_in_wrongly(self):
        """The node forgets a wrong login each second, and a slow machine starts fewer commands than that."""
        address = harness.Cluster(self.cluster.folder / "databases" / "events").node("writer")["http"]
        login = {"Authorization": "Basic " + base64.b64encode(b"ada:wrong").decode()}
        is_over = threading.Event()

        def log_in():
            while not is_over.wait(0.02):
                with contextlib.closing(http.client.HTTPConnection(address, timeout=harness.DEADLINE_SECONDS)) as node:
                    node.request("POST", "/v2/pipeline", '{"requests": []}', login)
                    node.getresponse().read()

        thread = threading.Thread(target=log_in)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(is_over.set)

    def test_many_wrong_logins_are_not_taken_for_back_pressure(self):
        self.keep_logging_in_wrongly()
        wrong = {**self.env, "SEXTANT_LOGIN": "ada:wrong"}
        for words in (("log", "list"), ("volume", "tail")):
            harness.wait_until(lambda: "too many failed logins" in self.errors(*words, env=wrong), "many logins")

    def test_an_edge_is_not_a_compute_node(self):
        edge = json.loads((self.cluster.folder / "cluster.json").read_text())["edge"]["listen"]
        for words in (("volume", "tail"), ("cluster", "status")):
            self.assertIn("such as an edge", self.errors(*words, "--endpoints", edge, env={}))


class SecureFailoverTest(LogCase):
    DATABASE = ("--readers", 1)

    @classmethod
    def setUpClass(cls):
        cls.start("--readers", 1, "--secure")

    def test_a_login_a_killed_writer_and_a_lost_quorum(self):
        state = json.loads(next(self.cluster.folder.glob("*/events/cluster.json")).read_text())
        nodes = {node["name"]: node for node in state["nodes"]}
        env = {"SEXTANT_ENDPOINTS": f"{nodes['writer']['listen']},{nodes['reader-1']['listen']}",
               "SEXTANT_TLS_CA": str(next(self.cluster.folder.rglob("ca.pem")))}
        self.assertIn("login", self.refusal(1, "list", env=env))
        env["SEXTANT_LOGIN"] = self.cluster.sextant("user", "add", "app", "--role", "admin",
                                                    "--database", "events").stdout.strip()
        appending = self.spawn("append", self.name, "--output", "json", env=env)
        appending.stdin.write(numbered(1))
        self.await_end(1)
        following = self.spawn("read", self.name, "--follow", "--limit", 300000, "--cursor", "c", env=env)
        feeder = threading.Thread(target=appending.stdin.write, args=[numbered(299999, 1)])
        feeder.start()
        first = following.stdout.readline() + following.stdout.readline()
        os.kill(nodes["writer"]["pid"], signal.SIGKILL)
        self.assertEqual(first + self.finish(following)[0], numbered(300000))
        feeder.join()
        self.assertEqual(json.loads(self.finish(appending)[0])["records"], 300000)

        # The timeout also limits the opening of the log, which must outlast a stall of the machine.
        appending = self.spawn("append", self.name, "--patience-ms", 8000, env=env)
        appending.stdin.write(b"durable\n")
        self.await_end(300001)
        for name in ("az1", "az2-a"):
            self.cluster.sextant("cluster", "kill", name)
        appending.stdin.write(b"unknown\n")
        self.assertIn("1 line is durable, and up to 1 more may be", self.finish(appending, 4)[1])
        os.kill(nodes["reader-1"]["pid"], signal.SIGKILL)
        self.assertIn("nothing was appended", self.refusal(3, "append", self.name, "--patience-ms", 200, env=env))


if __name__ == "__main__":
    harness.main()
