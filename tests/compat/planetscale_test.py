#!/usr/bin/env python3
"""PlanetScale's client for Node.js against a compute node."""

import unittest

import harness
from harness import outside


class PlanetscaleTest(unittest.TestCase):
    def test_dates_compare_as_the_reference_says(self):
        client = outside.node("planetscale_dates.js")
        cluster = harness.Sandbox(self.addCleanup).cluster("--readers", 0)
        harness.run(*client, f"http://{cluster.node('writer')['http']}")


if __name__ == "__main__":
    harness.main()
