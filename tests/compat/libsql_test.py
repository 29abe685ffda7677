#!/usr/bin/env python3
"""libSQL's clients for Node.js against a compute node."""

import unittest

import outside
import support


class LibsqlTest(unittest.TestCase):
    def test_the_typescript_client_commits_and_rolls_back(self):
        client = outside.node("libsql_client.js")
        cluster = support.Sandbox(self.addCleanup).cluster("--readers", 0)
        support.run(*client, f"http://{cluster.node('writer')['http']}")
        self.assertEqual(cluster.sql("SELECT text FROM notes"), "commit")


if __name__ == "__main__":
    support.main()
