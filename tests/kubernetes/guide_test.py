#!/usr/bin/env python3
"""Runs the commands of docs/guides/kubernetes.md in a real Kubernetes, under a checked load.

It drains that cluster's hosts and turns them off, so it runs only where KUBE_CONTEXT names one.
"""

import json
import os
import sys

from harness import Case, Sandbox, main, wait_until
from installation import SETTINGS, Installation
from load import NAMESPACE, Load


class GuideTest(Case):
    def setUp(self):
        self.cluster = Installation(Sandbox(self.addCleanup).folder)
        self.assertFalse({"sextant", NAMESPACE} & set(self.cluster.get("namespaces")), "the cluster is in use")
        self.addCleanup(self.cluster.shell, f"kubectl delete namespace sextant {NAMESPACE} --ignore-not-found")
        self.cluster.check_out()

    def identities(self, kind):
        return {name: found["metadata"]["uid"] for name, found in self.cluster.get(kind).items()}

    def authority(self):
        return self.cluster.get("secrets")["sextant-admin"]["data"]["ca-key.pem"]

    def machines(self):
        return json.loads(self.cluster.admin("node list --output json").stdout)["machines"]

    def test_a_cluster_of_the_release_is_upgraded_and_downgraded(self):
        cluster = self.cluster
        cluster.check_out_release()
        cluster.shell("sextant token create --folder release/tls; kubectl apply -k release")
        cluster.shell("deploy/kubernetes/task.sh wait")
        cluster.admin("cluster init --join sextant --folder /tls")
        cluster.admin("token revoke")  # The token of a real installation has expired.
        load = Load(cluster, "release/tls")
        claims, authority = self.identities("pvc"), self.authority()
        with load.watched():
            cluster.guide("From release 0.6.0")
            cluster.guide("Restart and upgrade")
        cluster.await_ready()
        self.assertEqual({pod["spec"]["containers"][0]["image"] for pod in cluster.get("pods").values()},
                         {os.environ["KUBE_IMAGE"]})
        self.assertIn("can change to version 0.6.0", cluster.guide("Downgrade"))
        with load.watched():
            cluster.shell("""rm -r release/tls; deploy/kubernetes/task.sh save-authority release/tls
                kubectl apply -k release; deploy/kubernetes/task.sh restart""")
        self.assertEqual({each["version"] for each in self.machines() if "edge" not in each["name"]}, {"0.6.0"})
        self.assertLessEqual(claims.items(), self.identities("pvc").items())
        self.assertEqual((self.authority(), load.lost()), (authority, set()))

    def test_a_new_cluster_survives_every_task(self):
        cluster = self.cluster
        cluster.guide("Install")
        self.load = Load(cluster, "deploy/kubernetes/tls")
        for step in (self.install_again, self.refuse_eviction, self.drain_every_host, self.lose_every_zone,
                     self.scale, self.rotate, self.archive, self.enlarge_disks, self.delete_and_apply):
            cluster.await_ready()
            step()
            self.assertEqual(self.load.lost(), set(), step.__name__)
        self.assertIn("storage node serves", cluster.guide("Logs and metrics"))
        cluster.guide("Remove the cluster", 1)
        self.assertEqual(cluster.get("pvc"), {})

    def install_again(self):
        authority = self.authority()
        self.cluster.check_out()
        with self.assertRaisesRegex(AssertionError, "has another authority"):
            self.cluster.guide("Install")
        self.assertEqual(self.authority(), authority)

    def refuse_eviction(self):
        eviction = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "az2-0"}})
        evict = "kubectl create --raw '/api/v1/namespaces/sextant/pods/az2-0/eviction?dryRun=All' -f -"
        self.until(lambda: self.cluster.shell(evict, False, eviction).returncode, 0)
        self.cluster.admin("node stop az1-0-a")
        self.cluster.await_ready(agents=0)
        self.until_in("disruption budget", lambda: self.cluster.shell(evict, False, eviction).stderr)
        self.load.await_commits()
        self.cluster.admin("node start az1-0-a")

    def drain_every_host(self):
        with self.load.watched():
            for host in self.cluster.zones():  # Only the budget paces these drains.
                self.cluster.guide("Drain a host", HOST=host)
            self.cluster.await_ready()
        self.assertLess(self.load.pause, 15)
        self.cluster.shell("deploy/kubernetes/task.sh wait")

    def zone_of(self, pod):
        return self.cluster.zones()[self.cluster.get("pods")[pod]["spec"]["nodeName"]]

    def zone_of_writer(self):
        return self.zone_of(wait_until(lambda: next((
            machine["name"] for machine in self.machines() for node in machine["nodes"]
            if (node.get("database"), node.get("role")) == ("main", "writer")), None), "a writer"))

    def lose_every_zone(self):
        zones = self.cluster.zones()
        # The writer's zone comes last, so that both cases occur.
        for zone in sorted(set(zones.values()), key=self.zone_of_writer().__eq__):
            hosts = [host for host in zones if zones[host] == zone]
            has_writer, has_admin = self.zone_of_writer() == zone, self.zone_of("admin-0") == zone
            print(f"--- {zone} is lost, {'with' if has_writer else 'without'} the writer", flush=True)
            with self.load.watched(without=hosts):
                self.cluster.power("stop", hosts)
                try:
                    self.load.await_commits(hosts, seconds=20)
                    self.until(lambda: self.cluster.get("pdb")["sextant"]["status"]["disruptionsAllowed"], 0)
                    if has_admin:
                        self.cluster.shell("kubectl cordon " + " ".join(hosts))
                        self.cluster.guide("A lost host or zone", HOST=hosts[0])
                        self.cluster.shell("deploy/kubernetes/task.sh renew-token")
                finally:
                    self.cluster.power("start", hosts)
                    self.cluster.shell("kubectl uncordon " + " ".join(hosts))
            self.assertLess(self.load.pause, 15 if has_writer else 10)
            self.cluster.await_ready()

    def scale(self):
        self.cluster.guide("Add and remove machines")
        self.cluster.await_ready(agents=4)
        self.cluster.guide("Add and remove machines", 1)

    def rotate(self):
        authority = self.authority()
        self.cluster.guide("Replace the authority")
        self.load.start("deploy/kubernetes/tls-both")
        with self.load.watched():
            self.cluster.guide("Replace the authority", 1)
        self.load.start("deploy/kubernetes/tls-new")
        self.assertNotEqual(self.authority(), authority)

    def archive(self):
        self.assertIn("does not see what", self.cluster.admin("backup start --to /data/archive", False).stderr)
        self.cluster.shell("kubectl -n sextant create -f -", stdin=json.dumps({
            "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "archive"},
            "spec": {"accessModes": ["ReadWriteMany"], "storageClassName": os.environ["KUBE_SHARED_CLASS"],
                     "resources": {"requests": {"storage": "1Gi"}}}}))
        self.cluster.check_out(archive="archive")
        with self.load.watched():
            self.cluster.guide("Restart and upgrade")
        self.assertIn("the cluster is archived", self.cluster.guide("Archive"))

    def enlarge_disks(self):
        pods = self.identities("pods")
        self.cluster.check_out(disk="200Gi", archive="archive")
        self.cluster.guide("Enlarge the disks")
        self.assertEqual(self.cluster.get("pvc")["data-az3-0"]["spec"]["resources"]["requests"]["storage"], "200Gi")
        self.assertEqual(self.identities("pods"), pods)

    def delete_and_apply(self):
        kept = self.identities("pvc,secrets -l owner!=helm")
        for apply in (lambda: self.cluster.shell("kubectl apply -k deploy/kubernetes"),
                      lambda: self.cluster.guide("With Helm")):
            self.cluster.guide("Remove the cluster")
            self.until(lambda: list(self.cluster.get("pods")), [])
            apply()
            self.cluster.await_ready()
        self.assertEqual(self.identities("pvc,secrets -l owner!=helm"), kept)


if __name__ == "__main__":
    if missing := [name for name in SETTINGS if not os.environ.get(name)]:
        sys.exit(f"test-kubernetes: set {', '.join(missing)} for a cluster that may be disrupted "
                 '(docs/design/testing.md, "Kubernetes")')
    main()
