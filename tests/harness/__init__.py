"""What the Python tests share: one way to run programs, one wait loop, and local clusters.

A script finds this package through the symbolic link `harness` in its folder. tests/README.md lists the modules.
"""

from harness.cluster import SMALL, Cluster, ClusterTest, Sandbox
from harness.programs import (BIN, ENVIRONMENT, HOST, NO_FAILOVER, ROOT, SHIPPED_FAILOVER, Environment, Result, Server,
                              attempt, environment, free_address, free_port, is_open, main, mariadb, run, sextant)
from harness.waiting import DEADLINE_SECONDS, Case, eventually, poll, wait_until

__all__ = ["BIN", "DEADLINE_SECONDS", "ENVIRONMENT", "HOST", "NO_FAILOVER", "ROOT", "SHIPPED_FAILOVER", "SMALL", "Case",
           "Cluster", "ClusterTest", "Environment", "Result", "Sandbox", "Server", "attempt", "environment",
           "eventually", "free_address", "free_port", "is_open", "main", "mariadb", "poll", "run", "sextant",
           "wait_until"]
