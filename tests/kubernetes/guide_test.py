#!/usr/bin/env python3
"""Runs the commands of docs/guides/kubernetes.md in a real Kubernetes, under a checked load.

It drains that cluster's hosts and turns them off, so it runs only where KUBE_CONTEXT names one.
"""

import json
import os
import sys

from harness import Case, Sandbox, main, releases, wait_until
from installation import SETTINGS, Installation, commands
from load import NAMESPACE, Load

APPLY = "kubectl apply -k deploy/kubernetes"
HELM = commands("With Helm").strip()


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

    def test_a_cluster_of_the_previous_release_is_upgraded_and_downgraded(self):
        cluster, version = self.cluster, releases.VERSIONS[releases.PREVIOUS]
        cluster.check_out(is_previous=True)
        cluster.guide("Install")
        cluster.shell("kubectl -n sextant scale statefulset az1 --replicas 2")
        wait_until(lambda: cluster.ready("agent") == 4, "the added pod", timeout=300)
        cluster.admin("token revoke")  # The token of a real installation has expired.
        load = Load(cluster, "deploy/kubernetes/tls")
        claims, authority = self.identities("pvc"), self.authority()
        cluster.check_out()
        with load.watched():
            cluster.guide("Restart and upgrade")
        cluster.await_ready()
        self.assertEqual({pod["spec"]["containers"][0]["image"] for pod in cluster.get("pods").values()},
                         {os.environ["KUBE_IMAGE"]})
        self.assertIn(f"can change to version {version}", cluster.guide("Downgrade"))
        cluster.check_out(is_previous=True)
        with load.watched():
            cluster.guide("Restart and upgrade")
        self.assertEqual({each["version"] for each in self.machines()}, {version})
        self.assertEqual(cluster.replicas()["az1"], 2)
        self.assertLessEqual(claims.items(), self.identities("pvc").items())
        self.assertEqual((self.authority(), load.lost()), (authority, set()))

    def test_a_new_cluster_survives_every_task(self):
        cluster = self.cluster
        cluster.guide("Install")
        self.load = Load(cluster, "deploy/kubernetes/tls")
        self.add_machines()
        replicas = cluster.replicas()
        for step in (self.install_again, self.refuse_eviction, self.drain_every_host, self.lose_every_zone,
                     self.move_admin, self.lose_a_disk, self.rotate, self.let_a_locked_out_pod_in, self.archive,
                     self.enlarge_disks, self.delete_and_apply, self.enlarge_disks_with_helm):
            cluster.await_ready()
            step()
            self.assertEqual((cluster.replicas(), self.load.lost()), (replicas, set()), step.__name__)
        self.remove_machines()
        self.assertEqual(self.load.lost(), set())
        self.assertIn("storage node serves", cluster.guide("Logs and metrics"))
        cluster.guide("Remove the cluster", 2)
        self.assertEqual(cluster.get("pvc"), {})

    def add_machines(self):
        """It takes the zone with the most hosts, because the only host of two pods cannot be drained."""
        zones = list(self.cluster.zones().values())
        self.scaled = max(("az1", "az2", "az3"), key=lambda name: zones.count(self.zone_of(name + "-0")))
        for name in self.scaled, self.scaled + "-edge":
            self.cluster.guide("Add and remove machines", instead={"az1": name})
        self.cluster.shell("deploy/kubernetes/task.sh wait")
        pods = self.cluster.get("pods")
        self.assertEqual([pods[self.scaled + end]["status"]["phase"] for end in ("-1", "-edge-1")], ["Running"] * 2)

    def remove_machines(self):
        edge = self.scaled + "-edge"
        for name in self.scaled, edge:
            self.cluster.await_ready()
            self.cluster.guide("Add and remove machines", 1, {"az1": name})
        # A zone may also have no edge.
        self.cluster.guide("Add and remove machines", 1,
                           {"az1-1": edge + "-0", "az1 --replicas 1": edge + " --replicas 0"})
        self.cluster.shell("deploy/kubernetes/task.sh wait")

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
        wait_until(lambda: self.cluster.ready("agent") == 0, "unready pods", timeout=300)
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

    def move_admin(self):
        claim = self.identities("pvc")["data-admin-0"]
        self.cluster.shell("kubectl -n sextant scale statefulset admin --replicas 2")
        self.cluster.interrupt("move-admin", "delete pvc")
        self.cluster.shell("deploy/kubernetes/task.sh move-admin")
        self.assertNotEqual(self.identities("pvc")["data-admin-0"], claim)
        self.assertEqual(self.cluster.replicas()["admin"], 2)
        self.cluster.shell("kubectl -n sextant scale statefulset admin --replicas 1")

    def lose_a_disk(self):
        claim = self.identities("pvc")["data-az1-0"]
        self.cluster.guide("A lost host or zone", 1)
        self.cluster.await_ready()
        self.assertNotEqual(self.identities("pvc")["data-az1-0"], claim)
        self.cluster.shell(commands("Install").splitlines()[-1])

    def rotate(self):
        authority = self.authority()
        self.cluster.guide("Replace the authority")
        self.load.start("deploy/kubernetes/tls-both")
        with self.load.watched():
            self.cluster.guide("Replace the authority", 1)
        self.load.start("deploy/kubernetes/tls-new")
        self.assertNotEqual(self.authority(), authority)

    def let_a_locked_out_pod_in(self):
        """Makes the state in which the secrets and one pod have a dropped authority."""
        cluster, authority = self.cluster, self.authority()
        edge, admin = "kubectl -n sextant exec az1-edge-0 --", "kubectl -n sextant exec admin-0 --"
        cluster.shell(f"""deploy/kubernetes/task.sh rotate; deploy/kubernetes/task.sh save-authority tls-both
            {edge} cp -a /data/agent/tls /data/old; {admin} cp -a /data/rotation/next /data/next""")
        self.load.start("tls-both")
        cluster.interrupt("rotate --finish", "certificate rotate")
        self.assertEqual(self.authority(), authority)
        self.assertIn("az1-edge-0", [machine["name"] for machine in self.machines()])
        cluster.shell(f"""{admin} mv /data/next /data/rotation/next
            {edge} cp /data/old/machine.pem /data/old/ca.pem /data/agent/tls
            kubectl -n sextant delete pod az1-edge-0; deploy/kubernetes/task.sh wait""")

        failed = cluster.shell("deploy/kubernetes/task.sh rotate --finish", False)
        print(failed.stderr, flush=True)
        self.assertEqual(failed.returncode, 1)
        self.assertIn("az1-edge-0", failed.stderr)
        self.assertNotEqual(self.authority(), authority)
        cluster.admin("sql -e 'SELECT count(*) FROM load_rows'")
        cluster.guide("A pod that is locked out")
        cluster.shell("deploy/kubernetes/task.sh rotate --finish")
        cluster.await_ready()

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

    def enlarge_disks(self, size="200Gi", apply=APPLY):
        cluster, pods = self.cluster, self.identities("pods")
        cluster.shell(f"kubectl -n sextant annotate statefulset az1 note={size} --overwrite")
        cluster.check_out(disk=size, archive="archive")
        for words in "annotate --overwrite", "delete statefulset", "create", f"delete statefulset {self.scaled}":
            cluster.interrupt("grow-disks " + size, words)
        cluster.guide("Enlarge the disks", instead={"200Gi": size, APPLY: apply})
        sets = cluster.get("statefulsets -l component=agent")
        claims = [*cluster.get("pvc -l component=agent").values(),
                  *(found["spec"]["volumeClaimTemplates"][0] for found in sets.values())]
        self.assertEqual([claim["spec"]["resources"]["requests"]["storage"] for claim in claims], [size] * 7)
        self.assertEqual(sets["az1"]["metadata"]["annotations"]["note"], size)
        self.until(lambda: [found["status"].get("readyReplicas") == found["spec"]["replicas"]
                            for found in cluster.get("statefulsets -l component=agent").values()], [True] * 3)
        self.assertEqual(self.identities("pods"), pods)

    def enlarge_disks_with_helm(self):
        self.enlarge_disks("300Gi", HELM)

    def delete_and_apply(self):
        kept = self.identities("pvc,secrets -l owner!=helm")
        for apply in APPLY, HELM:
            self.cluster.guide("Remove the cluster")
            self.until(lambda: list(self.cluster.get("pods")), [])
            self.cluster.guide("Remove the cluster", 1, {APPLY: apply})
            self.cluster.await_ready()
        self.assertEqual(self.identities("pvc,secrets -l owner!=helm"), kept)


if __name__ == "__main__":
    if missing := [name for name in SETTINGS if not os.environ.get(name)]:
        sys.exit(f"test-kubernetes: set {', '.join(missing)} for a cluster that may be disrupted "
                 '(docs/design/testing.md, "Kubernetes")')
    main()
