#!/usr/bin/env python3
"""The build after changes of the system: upgraded headers, an unrelated package, a held package, and no Debian.

It also checks the number of jobs, and the warnings that are errors.

`build_test.py COMPILER` builds a tiny project with the modules in cmake/. Its system headers, its compiler cache and
dpkg's database are folders of the test.
"""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COMPILER = sys.argv.pop(1) if __name__ == "__main__" else "c++"
PROJECT = """cmake_minimum_required(VERSION 4.4)
project(tiny CXX)
list(APPEND CMAKE_MODULE_PATH {modules})
add_library(spdlog::spdlog INTERFACE IMPORTED)
add_library(sextant_proto_headers INTERFACE)
include(SextantTargets)
include(SextantHeaders)
sextant_precompile(tiny HEADERS precompiled.h)
add_subdirectory(app)
"""
SOURCES = {
    "app/CMakeLists.txt": "add_executable(app main.cc)\nadd_library(plain plain.cc)\n"
                          "target_link_libraries(app PRIVATE sextant_options plain)\nsextant_reads_headers(app tiny)\n",
    "app/main.cc": "#include <precompiled.h>\nint Plain();\nint main() { return 10 * kPrecompiled + Plain(); }\n",
    "app/plain.cc": "#include <plain.h>\nint Plain() { return kPlain; }\n",
}


def write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")


class FolderTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.folder)

    def attempt(self, *command: object, **variables: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([str(word) for word in command], env={**os.environ, **variables}, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)


class SystemHeadersTest(FolderTest):
    def setUp(self) -> None:
        super().setUp()
        self.source, self.system = self.folder / "source", self.folder / "system"
        self.output = self.source / "build"
        self.packaged_at = 1_000_000_000
        for name, text in {"CMakeLists.txt": PROJECT.format(modules=ROOT / "cmake"), **SOURCES}.items():
            write(self.source / name, text)
            os.utime(self.source / name, (self.packaged_at, self.packaged_at))  # ccache passes over new files
        # No source includes inner.h itself, so it is read only when the header is precompiled.
        write(self.system / "precompiled.h", "#pragma once\n#include <inner.h>\n")
        self.install("inner.h", "kPrecompiled", 1)
        self.install("plain.h", "kPlain", 1)
        self.assertEqual(self.build(), 11)

    def install(self, header: str, name: str, value: int) -> None:
        """As dpkg does: the file has the time at which it was packaged."""
        self.packaged_at += 60
        write(self.system / header, f"#pragma once\nconstexpr int {name} = {value};\n")
        os.utime(self.system / header, (self.packaged_at, self.packaged_at))

    def must(self, *command: object) -> None:
        done = self.attempt(*command, CCACHE_DIR=str(self.folder / "cache"))
        self.assertEqual(done.returncode, 0, done.stdout)

    def build(self) -> int:
        """The program's exit code, whose two digits come from the two headers."""
        if not self.output.exists():
            self.must("cmake", "-G", "Ninja", "-S", self.source, "-B", self.output, f"-DCMAKE_CXX_COMPILER={COMPILER}",
                      f"-DCMAKE_CXX_FLAGS=-isystem {self.system}")
        self.must("ninja", "-C", self.output, "app")
        return self.attempt(self.output / "app" / "app").returncode

    def built_files(self) -> dict[Path, int]:
        return {path: path.stat().st_mtime_ns for path in self.output.rglob("*")
                if path.suffix in (".o", ".a", ".pch", ".gch") or path == self.output / "app" / "app"}

    def test_upgraded_headers_are_compiled_again(self) -> None:
        self.install("inner.h", "kPrecompiled", 2)
        self.assertEqual(self.build(), 21)
        self.install("plain.h", "kPlain", 3)
        self.assertEqual(self.build(), 23)

    def test_the_cache_keeps_no_object_of_a_stale_precompiled_header(self) -> None:
        self.install("inner.h", "kPrecompiled", 2)
        (self.output / "app/CMakeFiles/app.dir/main.cc.o").unlink()
        self.assertEqual(self.build(), 21)
        shutil.rmtree(self.output)
        self.assertEqual(self.build(), 21)

    def test_a_header_with_only_a_new_time_does_not_stop_the_build(self) -> None:
        self.install("inner.h", "kPrecompiled", 1)
        write(self.source / "app/main.cc", SOURCES["app/main.cc"].replace("10 *", "20 *"))
        self.assertEqual(self.build(), 21)

    def test_an_unrelated_package_rebuilds_nothing(self) -> None:
        before = self.built_files()
        self.install("other/other.h", "kOther", 1)
        self.assertEqual(self.build(), 11)
        self.assertEqual(self.built_files(), before)


class WarningsTest(FolderTest):
    def compile(self, body: str) -> subprocess.CompletedProcess[str]:
        write(self.folder / "CMakeLists.txt",
              f"cmake_minimum_required(VERSION 4.4)\nproject(tiny CXX)\nlist(APPEND CMAKE_MODULE_PATH {ROOT}/cmake)\n"
              "set(CMAKE_CXX_STANDARD 23)\ninclude(SextantTargets)\nadd_library(tiny tiny.cc)\n"
              "target_link_libraries(tiny PRIVATE sextant_options)\n")
        write(self.folder / "tiny.cc", '#include "absl/status/statusor.h"\nabsl::Status Sync();\n'
                                       f"absl::StatusOr<int> Read();\nvoid Commit() {{ {body} }}\n")
        self.attempt("cmake", "-G", "Ninja", "-S", self.folder, "-B", self.folder / "build",
                     f"-DCMAKE_CXX_COMPILER={COMPILER}")
        return self.attempt("ninja", "-C", self.folder / "build", CCACHE_DISABLE="1")

    def test_a_dropped_status_is_an_error(self) -> None:
        done = self.compile("Sync(); Read();")
        self.assertNotEqual(done.returncode, 0)
        self.assertEqual(done.stdout.count("error: ignoring return"), 2, done.stdout)

    def test_another_warning_does_not_stop_the_build(self) -> None:
        done = self.compile("int unused; Sync().IgnoreError();")
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertIn("warning: unused variable", done.stdout)


class JobsTest(FolderTest):
    def jobs(self, gib: int, groups: str = "0::/", limits: dict[str, object] | None = None, given: str = "") -> int:
        """On a machine with eight processors, and this much available memory."""
        write(self.folder / "proc/meminfo", f"MemTotal: {2 * gib << 20} kB\nMemAvailable: {gib << 20} kB\n")
        write(self.folder / "proc/self/cgroup", groups + "\n")
        for name, limit in (limits or {}).items():
            write(self.folder / "sys/fs/cgroup" / name, f"{limit}\n")
        return int(self.attempt(ROOT / "deploy/build-jobs.sh", TEST_SEXTANT_ROOT=str(self.folder), JOBS=given,
                                OMP_NUM_THREADS="8").stdout)

    def test_processors_and_memory_limit_them(self) -> None:
        self.assertEqual([self.jobs(gib) for gib in (64, 8, 1)], [8, 4, 1])

    def test_so_does_the_limit_of_a_container(self) -> None:
        self.assertEqual(self.jobs(64, limits={"memory.max": "max"}), 8)
        self.assertEqual(self.jobs(64, limits={"memory.max": 4 << 30}), 2)

    def test_so_does_that_of_an_outer_group(self) -> None:
        self.assertEqual(self.jobs(64, "0::/a/b", {"a/b/memory.max": "max", "a/memory.max": 6 << 30}), 3)

    def test_so_does_that_of_version_1_whose_group_is_mounted_as_the_top(self) -> None:
        self.assertEqual(self.jobs(64, "5:cpu:/\n4:memory:/docker/a", {"memory/memory.limit_in_bytes": 4 << 30}), 2)

    def test_a_given_number_holds(self) -> None:
        self.assertEqual(self.jobs(1, given="5"), 5)


class InstallDepsTest(FolderTest):
    SCRIPT = ROOT / "deploy/install-deps.sh"

    def run_with_mold(self, status: str) -> str:
        """The script's output if all other packages are installed. Its apt-get refuses everything."""
        packages = set(self.attempt(self.SCRIPT, "--list").stdout.split())
        write(self.folder / "dpkg/status", "".join(
            f"Package: {name}\nStatus: {status if name == 'mold' else 'install ok installed'}\nVersion: 1\n"
            "Architecture: all\nMaintainer: none\nDescription: none\n\n" for name in packages))
        for program in ("apt-get", "sudo"):
            write(self.folder / "bin" / program, "#!/bin/sh\nexit 1\n")
            (self.folder / "bin" / program).chmod(0o755)
        return self.attempt(self.SCRIPT, DPKG_ADMINDIR=str(self.folder / "dpkg"),
                            PATH=f"{self.folder / 'bin'}:{os.environ['PATH']}").stdout

    def test_a_held_package_is_installed(self) -> None:
        self.assertIn("packages are installed", self.run_with_mold("hold ok installed"))

    def test_a_removed_or_unconfigured_package_is_missing(self) -> None:
        for status in ("deinstall ok config-files", "hold ok config-files", "install ok unpacked"):
            self.assertIn("installing 1 packages: mold", self.run_with_mold(status), status)


class OtherSystemTest(FolderTest):
    """`make build` with the real Makefile, presets and installer, and only a few programs on the PATH."""

    def setUp(self) -> None:
        super().setUp()
        self.source, self.programs = self.folder / "source", self.folder / "bin"
        write(self.source / "CMakeLists.txt",
              "cmake_minimum_required(VERSION 4.4)\nproject(tiny CXX)\nadd_executable(sextant main.cc)\n")
        write(self.source / "main.cc", "int main() { return 7; }\n")
        for name in ("Makefile", "CMakePresets.json", "cmake", "deploy"):
            (self.source / name).symlink_to(ROOT / name)
        for name in ("as", "bash", "cmake", "env", "grep", "ld", "make", "ninja", "nproc", "sed", "uname"):
            self.provide(name, name)
        self.provide("c++", COMPILER)

    def provide(self, name: str, program: str) -> None:
        write(self.programs / name, f'#!/bin/sh\nexec "{shutil.which(program)}" "$@"\n')
        (self.programs / name).chmod(0o755)

    def make(self, codename: str) -> subprocess.CompletedProcess[str]:
        write(self.folder / "os-release", f"VERSION_CODENAME={codename}\n")
        return self.attempt("env", "-i", f"PATH={self.programs}", f"TEST_SEXTANT_OS_RELEASE={self.folder}/os-release",
                            "make", "-C", self.source, "build", "TARGETS=sextant")

    def assert_builds_with(self, compiler: str) -> None:
        done = self.make("other")
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertIn("librocksdb-dev", done.stdout)
        self.assertIn(f"CXX compiler: {self.programs / compiler} ", done.stdout)
        self.assertEqual(self.attempt(self.source / "build/sextant").returncode, 7)

    def test_the_build_names_its_needs_and_takes_the_compiler_that_it_finds(self) -> None:
        self.assert_builds_with("c++")

    def test_an_installed_clang_does_not_replace_that_compiler(self) -> None:
        for name in ("clang-19", "clang++-19", "clang-22", "clang++-22"):
            self.provide(name, COMPILER)
        self.assert_builds_with("c++")

    def test_a_failure_of_apt_stops_the_build_only_on_debian(self) -> None:
        for name in ("dpkg-query", "apt-get", "sudo"):
            self.provide(name, "false")
        done = self.make("bookworm")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("apt-get update failed", done.stdout)
        self.assert_builds_with("c++")


if __name__ == "__main__":
    unittest.main(verbosity=2)
