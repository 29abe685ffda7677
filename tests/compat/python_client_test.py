#!/usr/bin/python3
"""The Python package, as pip installs it, against real clusters."""

import contextlib
import importlib
import os
import pathlib
import shutil
import signal
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import harness
from harness import releases

sextant = None


def setUpModule():
    global sextant
    folder = harness.Sandbox(unittest.addModuleCleanup).folder
    for part in ("client/python", "proto"):  # pip builds in the folder of the sources
        shutil.copytree(harness.ROOT / part, folder / part, ignore=shutil.ignore_patterns("build", "*.egg-info"))
    shutil.copy(harness.ROOT / "CMakeLists.txt", folder)
    harness.run(sys.executable, "-m", "pip", "install", "--no-index", "--no-deps", "--no-build-isolation",
                "--target", folder / "site", folder / "client/python")
    sys.path.insert(0, str(folder / "site"))
    sextant = importlib.import_module("sextant")
    unittest.enterModuleContext(mock.patch.dict(os.environ, harness.environment(None), clear=True))


def data(records):
    return [record.data for record in records]


@contextlib.contextmanager
def stopped(cluster, *names):
    pids = [cluster.node(name)["pid"] for name in names]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        # The other threads run on until one of them gets a processor and takes the signal.
        harness.wait_until(lambda: all("State:\tT" in pathlib.Path(f"/proc/{pid}/status").read_text() for pid in pids),
                           "the nodes to stop")
        yield
    finally:
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)


def without_quorum(cluster):
    return stopped(cluster, "az1-a", "az1-b", "az2-a")


class SearchTest(unittest.TestCase):
    def test_takes_a_blocked_writer_unless_a_higher_epoch_answers(self):
        shown = {"a:1": {"role": "writer", "phase": "blocked", "epoch": 1}, "b:1": {"role": "reader"}}

        def ask(address, answers):
            call = mock.Mock()
            call.code.return_value = sextant.nodes.grpc.StatusCode.OK
            call.result.return_value = sextant.nodes.compute_pb2.ComputeStatus(clock={}, **shown[address])
            answers.put((sextant.nodes.Node(address, None), call))
            return call

        nodes = sextant.nodes.Nodes(shown, "", None, ())
        nodes._ask = ask
        self.assertEqual(nodes.writer().address, "a:1")
        shown["b:1"] = {"role": "writer", "phase": "open", "epoch": 2}
        nodes.forget(nodes.writer())
        self.assertEqual(nodes.writer().address, "b:1")

        named = sextant.nodes.Nodes(["m:2/shop"], "", None, ())
        named._ask = ask

        def move_to(address, volume):
            shown["m:2/shop"] = {"database": "shop", "compute_nodes": [{"address": address}]}
            shown[address] = {"database": "shop", "role": "writer", "phase": "open", "volume": volume}

        for address in ("c:1", "d:1"):
            move_to(address, 7)
            self.assertEqual(named.writer().address, address)
            named.forget(named.writer())
            shown[address] = shown["b:1"]  # Another database takes the port.
        move_to("e:1", 8)
        self.assertRaisesRegex(sextant.Unavailable, "another volume", named.writer)


class ReleaseTest(unittest.TestCase):
    def test_refuses_a_node_before_the_previous_release(self):
        def ask(address, answers):
            call = mock.Mock()
            call.code.return_value = sextant.nodes.grpc.StatusCode.OK
            call.result.return_value = sextant.nodes.compute_pb2.ComputeStatus(role="writer", phase="open")
            answers.put((sextant.nodes.Node(address, None), call))
            return call

        nodes = sextant.nodes.Nodes(["a:1"], "", None, ())
        nodes._ask = ask
        previous = releases.VERSIONS[releases.PREVIOUS]
        self.assertRaisesRegex(sextant.InvalidArgument, f"a:1 has a release before {previous}", nodes.writer)


class CallsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = harness.Sandbox(cls.addClassCleanup).cluster("--engine", "raw", "--readers", 1,
                                                                   env=harness.NO_FAILOVER)
        cls.reader = cls.cluster.node("reader-1")["listen"]  # it names the writer
        cls.logs = cls.enterClassContext(sextant.RecordLogs([cls.reader]))
        cls.volume = cls.enterClassContext(sextant.Volume(cls.reader))

    def test_the_manuals_program(self):
        manual = (harness.ROOT / "docs/reference/client.md").read_text()
        program = manual.split("```python\n")[1].split("```")[0]
        result = harness.run(sys.executable, "-c", program,
                             env={"PYTHONPATH": sys.path[0], "SEXTANT_ENDPOINTS": self.reader})
        self.assertEqual(result.stdout, "0 b'one'\n1 b'two'\n2 b'three'\n")

    def test_records_cursors_trim_and_delete(self):
        logs, records = self.logs, [b"", b"a\nb", bytes(range(256)) * 4096, b"last"]
        with logs.open("basic") as writer:
            self.assertEqual([writer.append(records[:3]), writer.append(records[3:]), writer.end], [0, 3, 4])
        self.assertRaises(sextant.Closed, writer.append, [b"late"])
        self.assertEqual(list(logs.read("basic")), list(enumerate(records)))
        self.assertEqual(self.cluster.sextant("log", "read", "basic", "--from", 1, "--limit", 1).stdout, "a\\nb\n")
        logs.set_cursor("basic", "c", 0)
        self.assertRaises(sextant.Conflict, logs.trim, "basic", 2)
        logs.trim("basic", 2, force=True)
        self.assertRaises(sextant.OutOfRange, list, logs.read("basic", 0))
        logs.set_cursor("basic", "c", 3)
        self.assertEqual(data(logs.read("basic", cursor="c")), [b"last"])
        facts = logs.describe("basic")
        self.assertEqual((facts.term, facts.start, facts.end, facts.cursors), (writer.term, 2, 4, {"c": 3}))
        self.assertIn(facts, logs.list())
        logs.remove_cursor("basic", "c")
        self.assertEqual(logs.describe("basic").cursors, {})
        logs.delete("basic")
        self.assertRaises(sextant.NotFound, list, logs.read("basic"))

    def test_a_refused_call_takes_no_position(self):
        self.assertRaisesRegex(sextant.InvalidArgument, "name of a log", self.logs.open, "a b")
        self.assertRaisesRegex(sextant.InvalidArgument, "HOST:PORT", sextant.RecordLogs, "http://host:1")
        self.assertRaisesRegex(sextant.InvalidArgument, "serves the database main",
                               sextant.RecordLogs(self.reader, database="other").list)
        self.assertRaises(sextant.Unavailable, sextant.RecordLogs(harness.free_address(), patience=0.1).list)
        with self.logs.open("refused") as writer:
            self.assertRaises(TypeError, writer.append, b"bytes")
            self.assertRaises(TypeError, writer.append, ["text"])
            self.assertRaises(sextant.InvalidArgument, writer.append, [bytes((1 << 20) + 1)])
            self.assertRaises(sextant.InvalidArgument, writer.append, [bytes(1 << 20)] * 16)
            self.assertRaises(sextant.InvalidArgument, writer.append, [], trim_before=1)
            self.assertEqual(writer.append([bytes(1 << 20)] * 14), 0)

    def test_a_fenced_writer(self):
        old = self.logs.open("fenced")
        old.append([b"old"])
        with self.logs.open("fenced") as new:
            late = old.append_async([b"late"])
            self.assertRaises(sextant.Fenced, late.result)
            self.assertRaises(sextant.Fenced, old.append, [])
            self.assertRaises(sextant.Fenced, old.close)
            self.assertRaises(sextant.Fenced, self.logs.open, "fenced", replaces=old.term)
            self.assertEqual(new.append([b"new"]), 1)
        self.assertEqual(data(self.logs.read("fenced")), [b"old", b"new"])
        self.logs.open("fenced", replaces=new.term).close()

    def test_producers_share_a_log(self):
        with self.logs.join("shared") as first, self.logs.join("shared") as second:
            self.assertEqual([first.append([b"a"]), second.append([b"b"]), first.append([b"c"])], [0, 0, 1])
        self.assertEqual(data(self.logs.read("shared")), [b"a", b"b", b"c"])
        self.assertTrue(self.logs.describe("shared").is_shared)
        self.assertRaisesRegex(sextant.Error, "is shared", self.logs.open, "shared")

    def test_times_and_retention(self):
        with self.logs.open("timed") as writer:
            for record in (b"0", b"1", b"2"):
                writer.append([record])
        second = next(self.logs.read("timed", 1)).time
        self.assertEqual(data(self.logs.read("timed", since=second)), [b"1", b"2"])
        self.assertEqual(data(self.logs.read("timed", last=1, timeout=0.02)), [b"2"])
        self.logs.set_cursor("timed", "slow", 1)
        self.logs.set_retention("timed", sextant.Retention(max_age=0.001))
        harness.wait_until(lambda: self.logs.describe("timed").start == 1, "the trim to the cursor")
        harness.wait_until(lambda: self.logs.describe("timed").held_by == "slow", "the cursor to hold the log")
        self.assertEqual(self.logs.describe("timed").retention, (0.001, 0, False))

    def test_cursors_with_a_condition_or_a_history(self):
        with self.logs.open("history") as writer:
            writer.append([b"old"])
        old = next(self.logs.read("history"))
        self.logs.set_cursor("history", "c", 1, history=old.history, expected=0)
        self.assertRaises(sextant.Conflict, self.logs.set_cursor, "history", "c", 0, expected=0)
        self.logs.delete("history")
        self.logs.open("history").close()
        self.assertRaises(sextant.Diverged, self.logs.set_cursor, "history", "c", 1, history=old.history)
        with self.assertRaises(sextant.Diverged) as raised:
            next(self.logs.read("history", 1, history=old.history))
        self.assertEqual(raised.exception.position, 0)

    def test_pages_alone_and_with_records(self):
        volume, edit = self.volume, sextant.PageEdit
        size = volume.facts().page_bytes
        first = volume.append([edit(0, image=b"a" * size), edit(900, ranges=[(1, b"b")], base_lsn=0)])
        self.assertRaises(sextant.Conflict, volume.append, [edit(900, image=b"", base_lsn=0)])
        with self.logs.open("pages") as writer:
            writer.append([b"one"])
            writer.append([b"two"], edits=[edit(0, image=b"", base_lsn=volume.read_page(0).lsn)], trim_before=1)
            with without_quorum(self.cluster):
                writer.append_async([b"three"])
                conflict = writer.append_async([b"conflict"], edits=[edit(900, image=b"", base_lsn=0)])
                behind = writer.append_async([b"behind"])
            self.assertRaises(sextant.Conflict, conflict.result)
            self.assertRaises(sextant.Conflict, behind.result)
            self.assertRaises(sextant.Conflict, writer.flush)
        self.assertEqual(data(self.logs.read("pages")), [b"two", b"three"])
        self.assertEqual([(page.number, page.data[:3]) for page in volume.scan()], [(900, b"\0b\0")])
        self.assertEqual([volume.read_page(0).data, volume.read_page(0, first).data], [bytes(size), b"a" * size])

    def test_closing_the_client_ends_a_follower(self):
        with sextant.RecordLogs(self.reader) as logs, logs.open("followed") as writer:
            writer.append([b"one"])
            records = logs.read("followed", follow=True)
            self.assertEqual(next(records), (0, b"one"))
            writer.append([b"two"])
            self.assertEqual(next(records), (1, b"two"))
            waiting = self.enterContext(ThreadPoolExecutor()).submit(next, records)
        self.assertRaises(sextant.Closed, waiting.result, harness.DEADLINE_SECONDS)


class FailureTest(unittest.TestCase):
    def start(self, *options):
        self.sandbox = harness.Sandbox(self.addCleanup)
        self.cluster = self.sandbox.cluster("--engine", "raw", *options)

    def test_pipelined_appends_and_readers_survive_a_killed_writer(self):
        self.start("--readers", 1, "--secure")
        login = self.cluster.sextant("user", "add", "app", "--role", "admin").stdout
        endpoint, tls = self.cluster.node("writer")["listen"], self.cluster.folder / "tls"
        self.assertRaises(sextant.PermissionDenied, sextant.RecordLogs(endpoint, tls_ca=tls / "ca.pem").list)
        self.assertRaisesRegex(sextant.Unavailable, "TLS", sextant.RecordLogs(endpoint, patience=0).list)
        self.assertEqual(sextant.RecordLogs(endpoint, tls_ca=tls / "ca.pem", tls_cert=tls / "operator.pem").list(), [])
        (self.sandbox.folder / "login").write_text(login)
        self.enterContext(mock.patch.dict(os.environ, SEXTANT_ENDPOINTS=endpoint, SEXTANT_TLS_CA=str(tls / "ca.pem"),
                                          SEXTANT_LOGIN_FILE=str(self.sandbox.folder / "login")))
        pool = self.enterContext(ThreadPoolExecutor())
        logs, volume = self.enterContext(sextant.RecordLogs()), self.enterContext(sextant.Volume())
        volume.facts()
        records = [b"%04d" % number * 2000 for number in range(6000)]
        writer = logs.open("log")
        followed, bounded = logs.read("log", follow=True), logs.read("log")
        futures = [writer.append_async([record]) for record in records[:4000]]
        writer.flush()
        seen, read = [next(followed)], [next(bounded)]
        with without_quorum(self.cluster):  # so these have no answer, although some storage nodes have them
            futures += [writer.append_async([record]) for record in records[4000:5000]]
            self.assertFalse(futures[4000].done())
            os.kill(self.cluster.node("writer")["pid"], signal.SIGKILL)
        following = pool.submit(lambda: [next(followed) for _ in records[1:]])
        futures += [writer.append_async([record]) for record in records[5000:]]
        writer.close()
        self.assertEqual([future.result() for future in futures], list(range(6000)))
        self.assertTrue(seen + following.result(harness.DEADLINE_SECONDS) == list(enumerate(records)))
        self.assertTrue(data(read + list(bounded)) == records[:4000])
        self.assertEqual(logs.describe("log").end, 6000)
        volume.append([sextant.PageEdit(1, ranges=[(0, b"on the new writer")])])

    def test_without_a_quorum_appends_wait_and_their_outcome_is_unknown(self):
        self.start("--readers", 0)
        options = {"endpoints": self.cluster.node("writer")["listen"], "append_timeout": 0.5, "patience": 2}
        logs, volume = self.enterContext(sextant.RecordLogs(**options)), self.enterContext(sextant.Volume(**options))
        writer = logs.open("log")
        volume.facts()
        with mock.patch("sextant.volume.QUIET_SECONDS", float("inf")), without_quorum(self.cluster):
            self.assertRaises(sextant.OutcomeUnknown, volume.append, [sextant.PageEdit(1, ranges=[(0, b"x")])])
            futures = []
            with self.assertRaises(sextant.Error):
                while len(futures) < 100:
                    futures.append(writer.append_async([bytes(1 << 20)]))
            self.assertLessEqual(len(futures), 32)
            self.assertIsInstance(futures[0].exception(), sextant.OutcomeUnknown)
            self.assertRaises(sextant.OutcomeUnknown, writer.close)
        unknown = sum(isinstance(future.exception(), sextant.OutcomeUnknown) for future in futures)
        with sextant.RecordLogs(options["endpoints"]) as patient, patient.open("log") as again:
            self.assertLessEqual(again.end, unknown)
            self.check_fenced_while_in_doubt(patient, again)

    def check_fenced_while_in_doubt(self, logs, writer):
        """The answers are lost with their stream, and a rival opens the log before the appends are repeated."""
        def lose_answers(pipeline, count):
            patch.stop()
            logs.open("log").close()
            pipeline._call.cancel()
            raise pipeline._call

        patch = mock.patch("sextant.pipeline.Pipeline._succeed", lose_answers)
        patch.start()
        with writer._pipeline._changed:  # so they leave in one message
            check, append = writer.append_async([]), writer.append_async([b"in doubt"])
        self.assertIs(type(check.exception()), sextant.Fenced)
        self.assertIs(type(append.exception()), sextant.FencedOutcomeUnknown)
        self.assertRaises(sextant.FencedOutcomeUnknown, writer.flush)


if __name__ == "__main__":
    harness.main()
