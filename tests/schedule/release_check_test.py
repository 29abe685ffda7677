"""The check of a release counts only the passes that its rule allows, omits no target, and leaves no server."""

import os
import re
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from release_check import PARTS, ROOT, ReleaseCheck

MAKEFILE = ("a b build-all:\n"
            "\t@echo $@ >>build/runs; echo output of $@; if test -e build/$@.sh; then sh build/$@.sh; fi\n")


class CheckoutTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "Makefile").write_text(MAKEFILE)
        (self.root / ".gitignore").write_text("build\n")
        self.commit()
        (self.root / "build").mkdir()

    def commit(self):
        subprocess.run("git init -q && git add . && git -c user.name=test -c user.email=test@localhost "
                       "-c commit.gpgsign=false commit -q --allow-empty -m next", shell=True, cwd=self.root, check=True)
        return subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=self.root, text=True).strip()


class RecordsTest(CheckoutTest):
    parts = {"a": "a", "b": "b"}

    def run_check(self, *chosen, a="", last_feature="HEAD"):
        """`a`: what the target a does. Returns the verdict, and the targets that have run."""
        (self.root / "build/a.sh").write_text(a)
        (self.root / "build/runs").write_text("")
        passed = ReleaseCheck(self.root, self.parts, last_feature).run(chosen)
        return passed, "".join((self.root / "build/runs").read_text().split())

    def test_a_run_continues_until_the_next_commit(self):
        self.assertEqual(self.run_check(a="exit 1"), (False, "ab"))
        self.assertEqual(self.run_check(), (True, "a"))
        self.assertEqual(self.run_check(), (True, ""))
        self.assertEqual((self.root / "build/test-release/b.log").read_text(), "output of b\n")
        self.commit()
        self.assertEqual(self.run_check(), (True, "ab"))

    def test_a_failed_repetition_withdraws_the_pass(self):
        self.run_check()
        self.assertEqual(self.run_check("a", a="exit 1"), (False, "a"))
        self.assertEqual(self.run_check(), (True, "a"))

    def test_a_fix_repeats_only_build_lint_and_short(self):
        for name in ("build", "lint", "short"):
            self.parts = {name: "a", "tsan": "b"}
            feature = self.commit()
            self.assertEqual(self.run_check(last_feature=feature), (True, "ab"))
            self.commit()
            self.assertEqual(self.run_check(last_feature=feature), (True, "a"))

    def test_a_part_that_fails_after_a_fix_is_due(self):
        feature = self.commit()
        self.run_check()
        self.commit()
        self.assertEqual(self.run_check("a", a="exit 1", last_feature=feature), (False, "a"))
        self.assertEqual(self.run_check(last_feature=feature), (True, "a"))

    def test_a_pass_before_the_last_feature_does_not_count(self):
        self.run_check()
        feature = self.commit()
        self.run_check("a")
        self.commit()
        self.assertEqual(self.run_check(last_feature=feature), (True, "b"))

    def test_a_commit_of_another_history_does_not_count(self):
        feature, given_up = self.commit(), self.commit()
        self.run_check()
        subprocess.run(["git", "reset", "-q", "--hard", feature], cwd=self.root, check=True)
        self.assertEqual(self.run_check(last_feature=feature), (True, "ab"))
        for wrong in (given_up, "unknown"):
            self.assertRaisesRegex(SystemExit, "not in the history", self.run_check, last_feature=wrong)

    def test_a_name_stands_for_its_split_parts(self):
        self.parts = {"tsan-1": "a", "tsan-2": "b", "mutants-build": "a", "mutants": "b"}
        self.assertEqual(self.run_check("tsan"), (True, "ab"))
        self.assertEqual(self.run_check("mutants"), (True, "b"))
        self.assertRaisesRegex(SystemExit, "no part 'ts'", self.run_check, "ts")

    def test_a_skip_is_no_pass(self):
        for line in ("a: skipped, no Docker", "left out, in whole or in part: some_test (needs root)"):
            self.assertEqual(self.run_check("a", a=f"echo '{line}'"), (False, "a"))

    def test_a_changed_checkout_is_not_recorded(self):
        self.assertEqual(self.run_check(a="touch new"), (False, "ab"))
        self.assertRaisesRegex(SystemExit, "Commit them", self.run_check)
        (self.root / "new").unlink()
        self.assertEqual(self.run_check(), (True, "ab"))


# It starts two servers in sessions of their own. One ignores signals, and the other has a child and loses its parent.
TEST_WITH_SERVERS = """
import signal, subprocess, sys
SERVER = "import signal; print(flush=True); signal.pause()"
def start(code):
    server = subprocess.Popen([sys.executable, "-c", code], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                              start_new_session=True)
    return [server.pid, *map(int, server.stdout.readline().split())]
stubborn = start("import signal; [signal.signal(n, signal.SIG_IGN) for n in (1, 2, 15)]; " + SERVER)
orphans = start("import os, signal; os.fork() and os._exit(0); child = os.fork(); "
                "child and print(os.getpid(), child, flush=True); signal.pause()")[1:]
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
print("servers", *stubborn, *orphans, flush=True)
signal.sigwait([signal.SIGINT])
print("cleaned up", flush=True)
"""
# It ends an orphan, and waits as a test waits for the end of a server.
TEST_WITH_ORPHAN = """
orphan=$(setsid tail -f /dev/null >/dev/null 2>&1 & echo $!)
kill -9 "$orphan"
timeout 120 sh -c "while kill -0 $orphan 2>/dev/null; do :; done"
"""


class ProcessesTest(CheckoutTest):
    def start_check(self, script):
        (self.root / "build/build-all.sh").write_text(script)
        code = "import pathlib, sys, release_check; sys.exit(release_check.main(['build'], pathlib.Path(sys.argv[1])))"
        return self.enterContext(subprocess.Popen(
            [sys.executable, "-B", "-c", code, self.root], cwd=Path(__file__).parent, text=True, start_new_session=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_DFL)))

    def test_an_interrupted_run_ends_its_own_servers_only(self):
        (self.root / "build/test.py").write_text(TEST_WITH_SERVERS)
        stranger = self.enterContext(subprocess.Popen(["cat"], stdin=subprocess.PIPE))
        for send, number in ((os.killpg, signal.SIGINT), (os.kill, signal.SIGTERM), (os.killpg, signal.SIGHUP)):
            with self.subTest(number.name):
                check = self.start_check(f"exec {sys.executable} build/test.py")
                servers = next(line for line in check.stdout if line.startswith("servers ")).split()[1:]
                self.assertEqual(len(servers), 3)
                send(check.pid, number)
                output = check.stdout.read()
                self.assertEqual(check.wait(), 1)
                left = [server for server in servers if Path("/proc", server).exists()]
                for server in left:
                    os.kill(int(server), signal.SIGKILL)
                self.assertEqual(left, [])
                self.assertRegex(output, "(?s)cleaned up.*test-release: interrupted")
                self.assertIsNone(stranger.poll())
                self.assertFalse((self.root / "build/test-release/build.json").exists())

    def test_an_orphan_that_ends_leaves_no_zombie(self):
        check = self.start_check(TEST_WITH_ORPHAN)
        output = check.stdout.read()
        self.assertEqual(check.wait(), 0, output)


class PartsTest(unittest.TestCase):
    def test_the_parts_of_tsan_have_all_its_checks(self):
        groups = re.findall(r"^  \[(\w+)\]=", (ROOT / "tests/sanitizers/run.sh").read_text(), re.MULTILINE)
        self.assertEqual([target for part, target in PARTS.items() if part.startswith("tsan")],
                         [f"test-sanitizers SANITIZERS=tsan CHECKS={group}" for group in groups])

    def test_every_target_with_tests_is_a_part(self):
        targets = set(re.findall(r"^([a-z-]*(?:test|lint)[a-z-]*):", (ROOT / "Makefile").read_text(), re.MULTILINE))
        # The other parts have the tests of the first two.
        self.assertEqual(targets - set(" ".join(PARTS.values()).split()), {"test-all", "test-compat", "test-release"})


if __name__ == "__main__":
    # The made-up skips of the parts must not count as skips of this test.
    os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
    unittest.main()
