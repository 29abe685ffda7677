#!/usr/bin/env python3
"""Holds check.py against small trees: one that obeys, and for each rule one that does not."""

import os
import tempfile
import unittest

import check

CLEAN = {
    "common/README.md": "# log\n",
    "common/log/CMakeLists.txt": "sextant_core_library(x SOURCES a.cc)\n",
    "common/log/a.h": "// A thing: what it is for, in one line. Core.\n#pragma once\n",
    "common/log/a.cc": "// A thing: how it does it, in one line. Core.\n#include \"common/log/a.h\"\n",
}
HEADER = "// A thing: what it is for, in one line.\n#pragma once\n"
TABLE = "| machine | folder | input |\n|---|---|---|\n| `log::Thing` | common/log | ticks |\n"


def findings(changes, base=CLEAN):
    with tempfile.TemporaryDirectory() as root:
        for path, text in {**base, **changes}.items():
            os.makedirs(os.path.join(root, os.path.dirname(path)), exist_ok=True)
            with open(os.path.join(root, path), "w", encoding="utf-8") as f:
                f.write(text)
        tree = check.Tree(root)
        return sorted({rule.__name__ for rule in check.RULES for _ in rule(tree)})


def spread_class(files):
    """A class with one method of 100 lines in each file."""
    method = "// A part of a large class. Core.\nabsl::Status Big::F(int a,\n    int b) {\n" + "  x();\n" * 97 + "}\n"
    names = [f"big{number}.cc" for number in range(files)]
    return {"common/log/CMakeLists.txt": " ".join(["a.cc", *names]), **{"common/log/" + name: method for name in names}}


class CheckTest(unittest.TestCase):
    def test_clean_tree(self):
        self.assertEqual(findings({}), [])

    def test_each_rule_bites(self):
        head = "// A thing: what it is for, in one line. Core.\n"
        cases = {
            "core_is_pure": {"common/log/a.cc": head + "#include <thread>\n"},
            "guides_name_no_release": {"docs/guides/a.md": "It is new in 0.8.0.\n"},
            "state_machines_are_core": {check.ARCHITECTURE: TABLE},
            "includes_run_downwards": {"cli/README.md": "# cli\n",
                                       "cli/b.h": head + '#pragma once\n#include "edge-node/router/router.h"\n'},
            "the_log_knows_no_sql": {"compute-node/README.md": "# compute-node\n",
                                     "compute-node/volume/b.h": head + '#pragma once\n#include "sql/text/lexer.h"\n'},
            "files_say_what_they_are_for": {"common/log/a.cc": "#include <string>\n"},
            "folders_have_readmes": {"cli/CMakeLists.txt": "b.cc", "cli/b.cc": head},
            "files_are_small": {"common/log/a.cc": head + "\n" * 700},
            "functions_are_short": {"common/log/a.cc": head + "void F() {\n" + "  x();\n" * 130 + "}\n"},
            "classes_are_small": spread_class(check.CLASS_LINES_MAX // 100 + 1),
            "nothing_is_left_to_do": {"common/log/a.cc": head + "// TO" + "DO later\n"},
            "json_is_written_in_one_place": {"common/log/a.cc": head + "std::string s = json.dump(2);\n"},
            "grpc_codes_stay_in_rpc": {"common/log/a.cc": head + "int x = grpc::StatusCode::OK;\n"},
            "sources_are_built": {"common/log/b.cc": head},
            "tests_have_a_target": {"common/log/a_test.py": ""},
            "tests_do_not_sleep": {"common/log/CMakeLists.txt": "a.cc a_test.cc",
                                   "common/log/a_test.cc": head + "usleep(1);\n"},
            "markdown_links_resolve": {"common/README.md": "[x](gone.md)\n"},
            "cited_paths_exist": {"common/log/a.cc": head + "int x;  // see gone/a.h\n"},
            "no_machine_paths": {"common/README.md": "see /wo" + "rk/x\n"},
            "a_clone_stands_alone": {"common/README.md": "see ../sha" + "red\n"},
        }
        self.assertEqual(sorted(cases), sorted(rule.__name__ for rule in check.RULES))
        for rule, changes in cases.items():
            with self.subTest(rule):
                self.assertEqual(findings(changes), [rule])

    def test_each_class_of_a_script_needs_a_target(self):
        script = "class A:\n    def test_a(self): pass\nclass B:\n    def test_b(self): pass\n"
        loop = "foreach(name {})\n  test(SCRIPT a_test.py ${{name}} -v)\nendforeach()\n"
        for cmake, found in ((loop.format("A B"), []), ("test(SCRIPT a_test.py -v)\n", []),
                             (loop.format("A"), ["tests_have_a_target"]),
                             ("# a_test.py\ntest(SCRIPT data_test.py)\n", ["tests_have_a_target"])):
            with self.subTest(cmake):
                self.assertEqual(findings({"tests/a_test.py": script, "tests/CMakeLists.txt": cmake}), found)

    def test_core_may_not_include_a_shell(self):
        shell = "// Includes what it may not, one line. Core.\n#include \"common/rpc/server.h\"\n"
        self.assertEqual(findings({"common/log/a.cc": shell}), ["core_is_pure"])

    def test_the_build_says_which_sources_are_core(self):
        for call, expected in (("sextant_core_library(y SOURCES b.cc)", ["core_is_pure"]),
                               ("sextant_core_library(y\n  # ALONE (for mutants)\n  ALONE b.cc)", ["core_is_pure"]),
                               ("sextant_core_library(y)\nsextant_library(z SOURCES b.cc)", [])):
            with self.subTest(call):
                self.assertEqual(findings({"common/new/CMakeLists.txt": call,
                                           "common/new/b.cc": "// Starts a thread.\n#include <thread>\n"}), expected)

    def test_headers_that_the_core_reaches_are_core(self):
        chain = {"common/log/a.h": HEADER + '#include "common/x/b.h"\n',
                 "common/x/b.h": HEADER + '#include "common/x/c.h"\n', "common/x/c.h": HEADER}
        self.assertEqual(findings({**chain, "common/x/unreached.h": HEADER + "#include <mutex>\n"}), [])
        self.assertEqual(findings({**chain, "common/x/c.h": HEADER + "#include <mutex>\n"}), ["core_is_pure"])
        driver = {"common/x/CMakeLists.txt": "sextant_library(y SOURCES c.cc)", "common/x/c.cc": "// Reads files.\n"}
        self.assertEqual(findings({**chain, **driver}), ["core_is_pure"])

    def test_all_headers_of_a_folder_without_drivers_are_core(self):
        header = {"common/log/b.h": HEADER + "#include <mutex>\n"}
        self.assertEqual(findings(header), ["core_is_pure"])
        calls = CLEAN["common/log/CMakeLists.txt"] + "sextant_library(y SOURCES b.cc)\n"
        driver = {"common/log/CMakeLists.txt": calls, "common/log/b.cc": "// Takes a lock.\n"}
        self.assertEqual(findings({**header, **driver}), [])

    def test_protobuf_allows_messages_and_nothing_else(self):
        declared = {"common/log/CMakeLists.txt": "sextant_core_library(x PROTOBUF SOURCES a.cc)"}
        messages = {"common/log/a.h": HEADER + '#include "sextant/v1/fleet.pb.h"\n#include <google/protobuf/map.h>\n'}
        self.assertEqual(findings({**declared, **messages}), [])
        self.assertEqual(findings(messages), ["core_is_pure"])
        for include in ('"sextant/v1/fleet.grpc.pb.h"', "<grpcpp/grpcpp.h>", "<google/protobuf/io/printer.h>",
                        "<thread>", "<chrono>", '"absl/time/clock.h"', "<random>", "<fstream>"):
            with self.subTest(include):
                self.assertEqual(findings({**declared, "common/log/a.h": f"{HEADER}#include {include}\n"}),
                                 ["core_is_pure"])
        other = {"common/x/CMakeLists.txt": "sextant_core_library(y SOURCES b.cc)",
                 "common/x/b.cc": '// Has no PROTOBUF.\n#include "common/log/a.h"\n'}
        self.assertEqual(findings({**declared, **messages, **other}), ["core_is_pure"])

    def test_an_excerpt_has_the_core_libraries_of_this_checkout(self):
        text = "// Starts a thread.\n#include <thread>\n"
        self.assertIn("core_is_pure", findings({"compute-node/writer/writer.cc": text}, base={}))
        self.assertNotIn("core_is_pure", findings({"common/run/worker_pool.cc": text}, base={}))

    def test_a_machine_of_the_architecture_must_be_in_a_core_library(self):
        machine = {check.ARCHITECTURE: TABLE, "common/log/a.h": HEADER + "class Thing {\n};\n"}
        self.assertEqual(findings(machine), [])
        self.assertEqual(findings({**machine, "common/log/CMakeLists.txt": "sextant_library(x SOURCES a.cc)"}),
                         ["state_machines_are_core"])

    def test_rules_for_parts_of_folders(self):
        for path, included, allowed in (("agent/a.h", "cli/b.h", False), ("cli/a.h", "agent/server/b.h", True),
                                        ("edge-node/a.h", "shards/router/b.h", True),
                                        ("edge-node/a.h", "shards/split/b.h", False),
                                        ("binlog-mode/a.h", "compute-node/sql/b.h", True),
                                        ("binlog-mode/a.h", "compute-node/writer/b.h", False),
                                        ("bench/generators/a.h", "tests/support/b.h", False),
                                        ("bench/micro/a.h", "tests/support/b.h", True),
                                        ("examples/engine/store/a.h", "sql/b.h", False),
                                        ("unknown/a.h", "common/log/a.h", False)):
            with self.subTest(path=path, included=included):
                changes = {path.split("/")[0] + "/README.md": "# x\n", path: f'{HEADER}#include "{included}"\n'}
                self.assertEqual(findings(changes), [] if allowed else ["includes_run_downwards"])

    def test_no_product_folder_may_include_the_command(self):
        self.assertEqual([folder for folder, allowed in check.MAY_INCLUDE.items()
                          if any(other.startswith("cli/") for other in allowed)], [])

    def test_only_tests_include_test_support(self):
        text = '// Includes test support, in one line.\n#include "tests/support/await.h"\n'
        folder = {"cli/README.md": "# cli\n", "cli/CMakeLists.txt": "b.cc b_test.cc"}
        self.assertEqual(findings({**folder, "cli/b_test.cc": text}), [])
        self.assertEqual(findings({**folder, "cli/b.cc": text}), ["includes_run_downwards"])

    def test_comments_may_cite_the_end_of_a_path(self):
        text = '// As in a.h, log/a.h and common/log/a.cc, not <other/b.h> or x.pb.h.\nauto s = "//gone.h";\n'
        self.assertEqual(findings({"common/log/a.cc": text}), [])

    def test_a_class_may_have_several_files(self):
        self.assertEqual(findings(spread_class(check.CLASS_LINES_MAX // 100)), [])

    def test_only_ci_knows_the_folder_beside_the_checkout(self):
        for form in ('"$checkout"/../../{}', 'ROOT.parent / "{}"', 'here.parents[3] / "{}/x"',
                     'above / "{}" / "releases"', 'glob("{}/data/*.sql")'):
            with self.subTest(form):
                text = form.format("shared")
                self.assertEqual(findings({"tests/a.py": text}), ["a_clone_stands_alone"])
                self.assertEqual(findings({".ci/run": text}), [])
        self.assertEqual(findings({"tests/a.py": 'logs.join("shared"), folder / "shared"'}), [])

    def test_addresses_and_design_pages_name_no_release(self):
        pages = {"docs/guides/a.md": "10.1.0.0/16, 0.0.0.0, 8.0.0, development version 0.8.0\n",
                 "docs/design/a.md": "0.8.0\n"}
        self.assertEqual(findings(pages), [])

    def test_anchors(self):
        good = {"docs/x.md": "# A b, c\n[x](#a-b-c) [y](../common/README.md#log)\n"}
        self.assertEqual(findings(good), [])
        self.assertEqual(findings({"docs/x.md": "[y](../common/README.md#no)\n"}), ["markdown_links_resolve"])


if __name__ == "__main__":
    unittest.main()
