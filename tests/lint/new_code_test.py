#!/usr/bin/env python3
"""Clang checks the formats in every source, and clang-tidy reports only the new ones."""

import tempfile
import unittest
from pathlib import Path

import new_code
from clean_sources import CleanSources

SOURCE = """#include "absl/strings/str_format.h"
std::string Describe(int lsn, int unused) { return absl::StrFormat("FORMAT", lsn); }
"""


class FormatsTest(unittest.TestCase):
    def findings(self, text, is_new):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        source = Path(folder, "source.cc")
        source.write_text(SOURCE.replace("FORMAT", text))
        return new_code.tidy(CleanSources(new_code.ROOT, folder), "target", ["-std=c++23"], [str(source)],
                             {str(source)} if is_new else set(), folder)

    def test_a_wrong_format_is_an_error_in_an_older_source(self):
        self.assertIn("Format specified does not match the arguments", self.findings("lsn %s", is_new=False))

    def test_only_a_new_source_has_other_findings(self):
        self.assertEqual(self.findings("lsn %d", is_new=False), "")
        self.assertIn("misc-unused-parameters", self.findings("lsn %d", is_new=True))


if __name__ == "__main__":
    unittest.main()
