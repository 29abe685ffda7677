#!/usr/bin/env python3
"""A login that has ended opens no copy of its database. `withdrawn_access_test.py PROGRAMS [CLASS...]`."""

import unittest

from harness import ClusterTest


class WithdrawnAccess(ClusterTest):
    def setUp(self):
        super().setUp()
        self.backups = str(self.root / "backups")

    def add(self, name, role, by=""):
        return self.sextant("user", "add", name, "--role", role, SEXTANT_LOGIN=by).strip()

    def admitted(self, database, *logins):
        """The names of those who can read it."""
        return [login.split(":")[0] for login in logins
                if self.attempt("sql", "--database", database, "-e", "SELECT count(*) FROM sqlite_schema",
                                SEXTANT_LOGIN=login).returncode == 0]

    def restore_after_a_removal(self, *flags):
        self.sextant("cluster", "up", "--readers", "0", *flags)
        ann = self.add("ann", "admin")
        bob = self.add("bob", "writer", ann)
        self.sextant("backup", "run", "--to", self.backups, SEXTANT_LOGIN=ann)
        self.sextant("user", "remove", "bob", SEXTANT_LOGIN=ann)
        eve = self.add("eve", "reader", ann)
        restore = ("backup", "restore", "--from", self.backups, "--into")
        self.assertIn("SEXTANT_LOGIN", self.attempt(*restore, "copy").stderr)
        (self.root / "login").write_text(ann)
        self.sextant(*restore, "copy", SEXTANT_LOGIN_FILE=str(self.root / "login"))
        self.assertIn("copy/", self.sextant("backup", "run", "--to", self.backups + "-later", SEXTANT_LOGIN=ann))
        self.assertEqual(self.admitted("copy", ann, bob, eve, ""), ["ann", "eve"])
        return restore, ann, bob, eve

    def test_a_restore_takes_the_present_users_or_lists_its_own(self):
        restore, ann, bob, eve = self.restore_after_a_removal()
        self.sextant("cluster", "kill", "writer")
        self.assertIn("ann (admin), bob (writer)", self.attempt(*restore, "own").stderr)
        self.assertEqual(self.admitted("own", ann, bob, eve), ["ann", "bob"])

    def test_a_raw_volume_does_too(self):
        self.restore_after_a_removal("--engine", "raw")

    def test_branches_follow_their_parent(self):
        self.sextant("cluster", "up", "--readers", "0")
        ann = self.add("ann", "admin")
        bob = self.add("bob", "writer", ann)
        lsn = self.json("database", "list", SEXTANT_LOGIN=ann)["databases"][0]["writer"]["vdl"]
        self.sextant("branch", "create", "trial", SEXTANT_LOGIN=ann)
        self.sextant("branch", "create", "second", "--database", "trial", SEXTANT_LOGIN=ann)

        self.sextant("cluster", "kill", "writer", "--database", "second")
        refused = self.attempt("user", "renew", "bob", SEXTANT_LOGIN=ann)
        self.assertEqual(refused.returncode, 3, refused.stderr)
        self.assertIn("the branch second", refused.stderr)
        self.assertEqual(self.admitted("main", bob), ["bob"])
        self.sextant("cluster", "up", SEXTANT_LOGIN=ann)
        renewed = self.sextant("user", "renew", "bob", SEXTANT_LOGIN=ann).strip()
        self.sextant("branch", "create", "earlier", "--as-of", str(lsn), SEXTANT_LOGIN=ann)
        for branch in ("trial", "second", "earlier"):
            self.assertEqual((self.admitted(branch, bob), self.admitted(branch, renewed)), ([], ["bob"]), branch)

        # The branches have never heard of the admin who removes their only one.
        eve = self.add("eve", "admin", ann)
        self.sextant("user", "remove", "ann", SEXTANT_LOGIN=eve)
        for branch in ("trial", "second", "earlier"):
            self.assertEqual(self.admitted(branch, ann, renewed, eve, ""), ["bob", "eve"], branch)


if __name__ == "__main__":
    unittest.main()
