#!/usr/bin/env python3
"""The console at the edges of a cluster of agents: who may see and change what, and what a lost node does to it.

    edge_console_test.py BIN      the folder of the programs
"""

import http.client
import json
import re
import ssl
import unittest
from typing import Any, NamedTuple, Optional

from harness import BIN, DEADLINE_SECONDS, eventually
from harness.agents import Agents

ZONES = {"m1": "z1", "m2": "z2", "m3": "z3"}


class Reply(NamedTuple):
    status: int
    headers: dict[str, str]
    body: str

    def json(self) -> Any:
        return json.loads(self.body)


class ConsoleCase(unittest.TestCase):
    IS_SECURE = False
    agents: Agents

    @classmethod
    def setUpClass(cls) -> None:
        cls.agents = Agents(cls.addClassCleanup, ZONES, cls.IS_SECURE)
        cls.agents.set_up_cluster()

    def ask(self, path: str, headers: Optional[dict[str, str]] = None, body: Optional[str] = None,
            port: int = 8080) -> Reply:
        edge = http.client.HTTPConnection(self.agents.host("m1"), port, timeout=DEADLINE_SECONDS)
        if self.IS_SECURE:
            tls = ssl.create_default_context(cafile=self.agents.root / "tls/ca.pem")
            edge = http.client.HTTPSConnection(self.agents.host("m1"), port, timeout=DEADLINE_SECONDS, context=tls)
        self.addCleanup(edge.close)
        edge.request("GET" if body is None else "POST", path, body, headers or {})
        answer = edge.getresponse()
        return Reply(answer.status, dict(answer.getheaders()), answer.read().decode())

    def cluster(self, headers: Optional[dict[str, str]] = None) -> Any:
        """As the console shows it, once it has a writer and two readers that answer."""
        def look() -> Any:
            cluster = self.ask("/console/status", headers).json().get("cluster", {})
            return cluster.get("writer") and [node["answers"] for node in cluster["readers"]] == [True] * 2 and cluster
        return eventually(look)

    def start_edge(self, port: int, *flags: str) -> None:
        """One more, with a static list."""
        host = self.agents.host("m1")
        self.agents.launch(f"edge-{port}", BIN / "sextant-edge-node", f"--http-listen={host}:{port}", *flags,
                           "--region=local=" + ",".join(f"{self.agents.host(name)}:7200" for name in ZONES))
        eventually(lambda: self.ask("/health/reader", port=port).status == 200)


class WithoutUsersTest(ConsoleCase):
    def test_the_page_is_that_of_a_node_and_names_no_host(self) -> None:
        self.cluster()
        for path in ("/", "/console", "/console/main.js", "/console/console.css"):
            direct, passed = self.ask(path, port=7202), self.ask(path)
            self.assertEqual((passed.status, passed.body), (200, direct.body))
            policy = passed.headers.pop("Content-Security-Policy")
            self.assertIn(self.agents.host("m2"), direct.headers.pop("Content-Security-Policy"))
            self.assertRegex(policy, "^default-src 'none'; .* connect-src 'self'; .* frame-ancestors 'none'$")
            self.assertEqual(passed.headers, direct.headers)

    def test_other_sites_and_unknown_names_get_nothing(self) -> None:
        self.assertEqual(len(self.cluster()["nodes"]), 6)
        for headers, status in (({"Host": "localhost:1", "Origin": "http://localhost:1"}, 200),
                                ({"Origin": "http://other.example"}, 403), ({"Origin": ""}, 403),
                                ({"Host": "other.example", "Origin": "http://other.example"}, 403)):
            self.assertEqual(self.ask("/console/status", headers).status, status, headers)

    def test_the_fleet_is_shown(self) -> None:
        def look() -> Any:
            fleet = self.ask("/console/status").json().get("fleet")
            return fleet and fleet["groups_by_copies"][6] == 2 and fleet  # of main and the catalog
        fleet = eventually(look)
        self.assertEqual([(zone["name"], zone["nodes"]) for zone in fleet["zones"]],
                         [(name, {"up": 2}) for name in ("z1", "z2", "z3")])
        eventually(lambda: "2 with 6 copies" in self.agents.sextant("cluster", "status"))

    def test_the_machines_databases_and_events_are_shown(self) -> None:
        self.agents.sextant("sql", "-e", "CREATE TABLE gives_main_a_size(x)")

        def look() -> Any:
            overview = self.ask("/console/status").json().get("overview")
            return (overview and all(each["writer"] and each["bytes"] for each in overview["databases"])
                    and any("is the writer of main" in event["text"] for event in overview["events"]) and overview)
        overview = eventually(look)
        self.assertEqual([machine["zone"] for machine in overview["machines"]], ["z1", "z2", "z3"])
        self.assertEqual([database["name"] for database in overview["databases"]], ["_catalog", "main"])
        self.assertIn("is the writer of main", self.agents.sextant("cluster", "events", "--since", "1h"))

    def test_nothing_can_be_changed_and_only_the_console_is_passed_on(self) -> None:
        body = json.dumps({"node": self.cluster()["readers"][0]["name"]})
        self.assertIn("read-only", self.ask("/console/promote", {"X-Sextant-Console": "1"}, body).body)
        self.assertEqual(self.ask("/console/promote", body="x" * 2000).status, 413)
        self.assertEqual(self.ask("/console/../v2/pipeline", body='{"requests":[]}').status, 405)
        self.assertEqual(self.ask("/console/../health").status, 404)
        self.assertEqual(self.ask("/v2/pipeline", body='{"requests":[]}').status, 200)

    def test_the_flags_of_the_edge_hold(self) -> None:
        self.start_edge(8081, "--no-console")
        self.assertEqual(self.ask("/console", port=8081).status, 404)
        self.start_edge(8082, "--require-login")
        self.assertEqual(self.ask("/console/status", port=8082).status, 401)
        self.assertFalse(self.ask("/console/access", port=8082).json()["logged_in"])


class WithUsersTest(ConsoleCase):
    IS_SECURE = True

    def login(self, name: str, role: str) -> dict[str, str]:
        password = self.agents.sextant("user", "add", name, "--role", role).split()[-1].partition(":")[2]
        headers = {"Authorization": "Bearer " + password}
        eventually(lambda: self.ask("/console/access", headers).json().get("role") == role)
        return headers

    def test_only_users_see_the_cluster(self) -> None:
        self.cluster(self.login("viewer", "reader"))
        self.assertEqual(self.ask("/console").status, 200)
        for headers in (None, {"Authorization": "Bearer wrong"}):
            self.assertEqual(self.ask("/console/status", headers).status, 401)
            passed, direct = (self.ask("/console/access", headers, port=port).json() for port in (8080, 7202))
            self.assertEqual(passed | {"node": ""}, direct | {"node": ""})

    def test_only_an_admin_promotes_and_only_from_the_page(self) -> None:
        admin, writer, mark = self.login("ann", "admin"), self.login("app", "writer"), {"X-Sextant-Console": "1"}
        reader = self.cluster(admin)["readers"][0]["name"]
        body = json.dumps({"node": reader})
        for headers, status in ((mark, 401), (writer | mark, 403), (admin, 403),
                                (admin | mark | {"Origin": "https://other.example"}, 403), (admin | mark, 200)):
            self.assertEqual(self.ask("/console/promote", headers, body).status, status, headers)
        eventually(lambda: self.cluster(admin)["writer"]["name"] == reader)


class LostNodeTest(ConsoleCase):
    def test_another_node_takes_over(self) -> None:
        self.cluster()
        self.start_edge(8081)
        lost = eventually(lambda: self.ask("/console/status", port=8081).json().get("node"))
        machines = json.loads(self.agents.sextant("node", "list", "--output", "json"))["machines"]
        agent, = (process for process, machine in zip(self.agents.agents.values(), machines)
                  if lost in [node["name"] for node in machine["nodes"]])
        agent.terminate()
        agent.wait()
        self.assertNotEqual(eventually(lambda: self.ask("/console/status", port=8081).json().get("node")), lost)
        silent = next(machine["name"] for machine in machines if lost in [node["name"] for node in machine["nodes"]])
        event = re.compile(f"warning +{silent} in zone .* has not answered")
        eventually(lambda: event.search(self.agents.sextant("cluster", "events")))


if __name__ == "__main__":
    unittest.main(verbosity=2)
