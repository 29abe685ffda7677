#!/usr/bin/env python3
"""The shipped files need no more of GCC's libraries than Debian 12 has, and name no folder of the toolchain.

    shipped_files_test.py COMPILER BUILD FILE...

GCC does not promise that its headers work with an older libstdc++. If this test names a symbol, avoid what needs it,
or define it in common/base/older_libstdcxx.cc.
"""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

COMPILER, BUILD, *FILES = sys.argv[1:]
# The newest versions of symbols in Debian 12's libstdc++ and libgcc_s.
DEBIAN_12 = {"GLIBCXX": (3, 4, 30), "CXXABI": (1, 3, 13), "GCC": (12, 0, 0)}


def output(*command):
    return subprocess.check_output(command, text=True)


def compilers_file(name):
    return os.path.realpath(output(COMPILER, f"-print-file-name={name}").strip())


def newer_symbols(listing):
    """The names in a listing of nm whose version Debian 12 lacks."""
    found = re.findall(rf" (\S+?)@@?({'|'.join(DEBIAN_12)})_([\d.]+)$", listing, re.MULTILINE)
    return {name for name, library, version in found if tuple(map(int, version.split("."))) > DEBIAN_12[library]}


def missing_symbols(file):
    if not file.endswith(".a"):
        return newer_symbols(output("nm", "--dynamic", "--undefined-only", file))
    # The symbols of an archive get their versions only when a program links it.
    needed, defined = (set(output("nm", "--just-symbols", which, file).split())
                       for which in ("--undefined-only", "--defined-only"))
    return (needed - defined) & newer_symbols(output("nm", "--dynamic", compilers_file("libstdc++.so")))


def foreign_run_path(file):
    """Its entries that are the compiler's, or depend on the working directory. The rest may be a chosen prefix."""
    paths = re.findall(r"R(?:UN)?PATH.*\[(.*)\]", output("readelf", "--dynamic", file))
    toolchain = Path(compilers_file("libgcc.a"))
    return [entry for path in paths for entry in path.split(":")
            if not entry.startswith("/") or toolchain.is_relative_to(os.path.realpath(entry))]


class ShippedFilesTest(unittest.TestCase):
    def test_they_need_no_newer_symbol(self):
        self.assertEqual({file: missing for file in FILES if (missing := missing_symbols(file))}, {})

    def test_nor_do_the_tests_and_benchmarks_which_run_where_they_are_built(self):
        programs = [str(path) for path in Path(BUILD).glob("*bin/*") if path.is_file()]
        self.assertEqual({file: missing for file in programs if (missing := missing_symbols(file))}, {})

    def test_they_look_for_no_library_in_the_toolchain(self):
        self.assertEqual({file: path for file in FILES if (path := foreign_run_path(file))}, {})

    def test_both_checks_find_their_faults(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        source, code, archive, library = (str(folder / name) for name in ("a.cc", "a.o", "a.a", "a.so"))
        Path(source).write_text("#include <iostream>\n")
        toolchain = os.path.dirname(compilers_file("libgcc.a"))
        output(COMPILER, "-c", "-fPIC", source, "-o", code)
        output("ar", "rc", archive, code)
        output(COMPILER, "-shared", code, "-o", library, f"-Wl,-rpath,{toolchain}")
        for file in (archive, library):
            self.assertEqual(missing_symbols(file), {"_ZSt21ios_base_library_initv"})
        self.assertIn(toolchain, foreign_run_path(library))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
