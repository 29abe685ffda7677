"""A source counts as clean until something changes that clang-tidy's answer depends on."""

import os
import subprocess
import tempfile
import unittest

from clean_sources import CleanSources


class CleanSourcesTest(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.TemporaryDirectory()
        self.addCleanup(self.folder.cleanup)

    def checkout(self, name, **changed):
        root = os.path.join(self.folder.name, name)
        files = {".clang-tidy": "Checks: all", "a/one.cc": '#include "a/one.h"\n#include <made.h>\n#include <vector>\n',
                 "a/one.h": '#include "two.h"\n', "a/two.h": "int two;\n", "a/other.h": "",
                 "build/made.h": "int made;\n"}
        for path, text in {**files, **changed.get("files", {})}.items():
            os.makedirs(os.path.dirname(os.path.join(root, path)), exist_ok=True)
            with open(os.path.join(root, path), "w", encoding="utf-8") as file:
                file.write(text)
        sources = CleanSources(root, os.path.join(self.folder.name, "remembered"))
        flags = ["-O1", "-isystem", f"{root}/build", *changed.get("flags", [])]
        return sources, sources.fingerprint(["a/one.cc"], flags)

    def test_what_was_clean_is_so_in_another_checkout(self):
        sources, fingerprint = self.checkout("first")
        self.assertFalse(sources.are_clean(fingerprint))
        sources.remember(fingerprint)
        sources, fingerprint = self.checkout("second", files={"a/other.h": "nobody reads this"})
        self.assertTrue(sources.are_clean(fingerprint))

    def test_a_change_of_anything_that_is_read_counts(self):
        _, before = self.checkout("first")
        for path in (".clang-tidy", "a/one.cc", "a/one.h", "a/two.h", "build/made.h"):
            with self.subTest(path):
                self.assertNotEqual(self.checkout("second", files={path: "int changed;\n"})[1], before)
        self.assertNotEqual(self.checkout("third", flags=["-DMORE"])[1], before)

    def test_a_source_is_affected_by_what_it_reads(self):
        sources, _ = self.checkout("first", files={"a/two.h": '#include "v1/log.pb.h"\n', "build/v1/log.pb.h": ""})
        for path, is_read in {"a/one.cc": True, "a/two.h": True, "proto/v1/log.proto": True, "a/other.h": False,
                              "proto/v1/sql.proto": False}.items():
            affected = sources.affected(["a/one.cc"], [f"-I{sources.root}/build"], {path})
            self.assertEqual(affected, ["a/one.cc"] if is_read else [], path)

    def test_only_what_equals_the_checked_commit_is_left_out(self):
        root = self.checkout("first")[0].root
        subprocess.run("git init -q && git add . && git -c user.name=a -c user.email=a@invalid commit -qm a",
                       shell=True, cwd=root, check=True)

        def unchecked(**variables):
            script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "unchecked_files.sh")
            environment = {"PATH": os.environ["PATH"], "LINT_CHECKED": "HEAD", **variables}
            return set(subprocess.check_output([script, ".clang-tidy"], cwd=root, env=environment, text=True).split())

        self.checkout("first", files={"a/two.h": "int changed;\n", "a/new.h": ""})
        self.assertEqual(unchecked(), {"a/two.h", "a/new.h"})
        self.assertIn("a/other.h", unchecked(LINT_ALL="1"))
        self.assertIn("a/other.h", unchecked(LINT_CHECKED="unknown"))
        self.checkout("first", files={".clang-tidy": "Checks: more"})
        self.assertIn("a/other.h", unchecked())


if __name__ == "__main__":
    unittest.main()
