#!/usr/bin/env python3
"""The first hour with each framework: the programs in frameworks/, each on a new cluster with its preset.

Three of them run at the writer. With FRAMEWORKS=all, all do, and then again through an edge, where the writer is killed
at their step "failover". Active Record also runs on three shards.
"""

import json
import os
import shlex
import shutil
import unittest

import harness
import mysql_servers
from harness import outside

ALL = os.environ.get("FRAMEWORKS") == "all"
not_in_ci = unittest.skipUnless(ALL, "runs in `make test-frameworks`")
# Debian's packages are for this one.
PYTHON = "/usr/bin/python3"


class AtTheWriterTest(unittest.TestCase):
    def setUp(self):
        self.sandbox = harness.Sandbox(self.addCleanup)
        # Some programs write migrations beside themselves.
        self.folder = shutil.copytree(outside.COMPAT / "frameworks", self.sandbox.folder / "frameworks")

    def start(self, preset):
        """The addresses by protocol, and the shell command of the step "failover"."""
        if not mysql_servers.AGAINST_MYSQL:
            return self.sandbox.cluster("--readers", 0, "--preset", preset).node("writer"), "true"
        if preset != "innodb":
            self.skipTest("MySQL has no such protocol")
        return {"mysql": mysql_servers.mysql(self.sandbox)}, "true"

    def hour(self, *command, preset="innodb", folder="."):
        addresses, failover = self.start(preset)
        url = f"mysql://root@{addresses['mysql']}/main" if preset == "innodb" else f"http://{addresses['http']}"
        harness.run("env", "--chdir", self.folder / folder, *command, env={"DATABASE_URL": url, "FAILOVER": failover})

    def node_hour(self, script, preset="innodb"):
        (self.folder / "node_modules").symlink_to(outside.npm_packages(outside.COMPAT / "frameworks"))
        self.hour("node", "--test-reporter=spec", script, preset=preset)

    def jdbc_hour(self, *options):
        self.hour(outside.debian("java"), "-cp", "/usr/share/java/mariadb-java-client.jar", "JdbcHour.java", *options)

    def test_django(self):
        self.hour(PYTHON, "hour.py", folder="django_site")

    def test_rails(self):
        self.hour(outside.debian("ruby"), "rails_hour.rb")

    def test_sqlalchemy(self):
        self.hour(PYTHON, "sqlalchemy_hour.py")

    @not_in_ci
    def test_laravel(self):
        self.hour(outside.debian("php"), "laravel_hour.php")

    @not_in_ci
    def test_wordpress(self):
        self.hour(outside.debian("php"), "wordpress_hour.php", outside.unpacked("wordpress") / "usr/share/wordpress")

    @not_in_ci
    def test_phpmyadmin(self):
        self.hour(PYTHON, "admin_hour.py", "PhpMyAdmin")

    @not_in_ci
    def test_adminer(self):
        self.hour(PYTHON, "admin_hour.py", "Adminer")

    @not_in_ci
    def test_sequelize(self):
        self.node_hour("sequelize_hour.js")

    @not_in_ci
    def test_typeorm(self):
        self.node_hour("typeorm_hour.js")

    @not_in_ci
    def test_knex(self):
        self.node_hour("knex_hour.js")

    @not_in_ci
    def test_drizzle(self):
        self.node_hour("drizzle_hour.js")

    @not_in_ci
    def test_drizzle_with_libsql(self):
        self.node_hour("drizzle_hour.js", preset="libsql")

    @not_in_ci
    def test_jdbc(self):
        self.jdbc_hour()

    @not_in_ci
    def test_jdbc_with_prepared_statements(self):
        self.jdbc_hour("useServerPrepStmts=true")


@unittest.skipIf(mysql_servers.AGAINST_MYSQL, "MySQL has no branches")
class OnABranchTest(unittest.TestCase):
    def test_the_migration_of_the_guide_leaves_the_parent_alone(self):
        sandbox = harness.Sandbox(self.addCleanup)
        site = shutil.copytree(outside.COMPAT / "frameworks/django_site", sandbox.folder / "site")
        (site / "manage.py").write_text("from django.core import management\nmanagement.execute_from_command_line()\n")
        cluster = sandbox.cluster("--readers", 0, "--preset", "innodb", "--edge")
        edge = json.loads((cluster.folder / "cluster.json").read_text())["edge"]["mysql"]
        env = {"DATABASE_URL": f"mysql://root@{edge}/main", "DJANGO_SETTINGS_MODULE": "settings",
               "SEXTANT_DIR": str(cluster.folder), "PATH": f"{harness.BIN}:/usr/bin:/bin"}

        def shell(script, **more):
            return harness.run("bash", "-ec", script, env=env | more, cwd=site).stdout

        shell("python3 manage.py makemigrations shop; python3 manage.py migrate", FIRST_SCHEMA="1")
        cluster.sql("INSERT INTO shop_tag(name) VALUES('new')")
        shell("python3 manage.py makemigrations shop --noinput --name second")
        schema = cluster.sql("SELECT sql FROM sqlite_schema")
        guide = (harness.ROOT / "docs/guides/branches.md").read_text().split("## Try a migration")[1].split("\n## ")[0]
        commands = "\n".join(line for line in guide.splitlines() if line.startswith("    "))
        self.assertRegex(shell(commands.replace("127.0.0.1:3306", edge)), r"OK\n[^$]*shop\W+0002_second")
        self.assertEqual(cluster.sql("SELECT sql FROM sqlite_schema"), schema)


@not_in_ci
@unittest.skipIf(mysql_servers.AGAINST_MYSQL, "MySQL has no edge")
class ThroughAnEdgeTest(AtTheWriterTest):
    def start(self, preset):
        cluster = self.sandbox.cluster("--readers", 1, "--preset", preset)
        nodes = ",".join(cluster.node(name)["listen"] for name in ("writer", "reader-1"))
        edge = {protocol: harness.free_address() for protocol in ("mysql", "http")}
        self.sandbox.server(harness.BIN / "sextant-edge-node", "--mysql-listen", edge["mysql"], "--http-listen",
                            edge["http"], "--region", f"here={nodes}", address=edge["mysql"])
        kill = [harness.BIN / "sextant", "cluster", "kill", "writer", "--dir", cluster.folder]
        return edge, shlex.join(map(str, kill))


@unittest.skipIf(mysql_servers.AGAINST_MYSQL, "MySQL has no shards")
class OnShardsTest(unittest.TestCase):
    def test_rails_through_an_edge(self):
        sandbox = harness.Sandbox(self.addCleanup)
        cluster = sandbox.cluster("--shards", 3, "--readers", 1, "--preset", "innodb", "--edge")
        edge = json.loads((cluster.folder / "cluster.json").read_text())["edge"]
        kill = [harness.BIN / "sextant", "cluster", "kill", "writer", "--dir", cluster.folder]
        harness.run(outside.debian("ruby"), outside.COMPAT / "frameworks" / "rails_shards.rb",
                    env={"DATABASE_URL": f"mysql://root@{edge['mysql']}/main", "FAILOVER": shlex.join(map(str, kill))})


if __name__ == "__main__":
    harness.main()
