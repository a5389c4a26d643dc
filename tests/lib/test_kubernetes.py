"""The order of events that Kubernetes makes of packages/image/kubernetes.yaml. No Kubernetes runs, and no image.

Each pod is the entry point in network and mount namespaces of its own. Its arguments, variables, user, volume, probes
and name come from the manifest. The cases build on each other, and need root.

    tests/lib/test_kubernetes.py PROGRAM
"""
import contextlib
import http.client
import itertools
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile

import names
import tap
from cluster import wait_until
from pgwire import Connection

ROOT = pathlib.Path(__file__).resolve().parents[2]
try:
    import yaml
except ImportError:
    yaml = None
if not yaml or not names.enter():
    print("1..0 # SKIP it needs PyYAML, ip and the right to make namespaces")
    sys.exit()

IMAGE = ROOT / "packages/image"
DOCKERFILE = (IMAGE / "Dockerfile").read_text()
OBJECTS = {(o["kind"], o["metadata"]["name"]): o["spec"]
           for o in yaml.safe_load_all((IMAGE / "kubernetes.yaml").read_text())}
SET = OBJECTS["StatefulSet", "rustdb"]
SPEC = SET["template"]["spec"]
CONTAINER, = SPEC["containers"]
PORTS = {port["name"]: port["containerPort"] for port in CONTAINER["ports"]}
PASSWORD, NAMESPACE, SUBNET = "it's secret", "shop", "192.0.2"
BUSY_MACHINE = "-c", "cluster_election_timeout=3s", "-c", "buffer_pool_size=32MB"
NUMBERS, KEYS, DNS = itertools.count(2), itertools.count(1), {}


class Pod:
    def __init__(self, ordinal):
        self.name, self.zone = f"rustdb-{ordinal}", f"zone-{ordinal % 3}"
        self.volume, self.output = TOP / self.name, TOP / f"{self.name}.log"
        self.process = self.ip = self.network = None

    def environment(self):
        fields = {"metadata.name": self.name, "metadata.namespace": NAMESPACE,
                  "metadata.labels['topology.kubernetes.io/zone']": self.zone}
        found = dict(pair.split("=") for pair in re.search("^ENV (.*)", DOCKERFILE, re.M)[1].split())
        for variable in CONTAINER["env"]:
            if "value" in variable:
                value = re.sub(r"\$\((\w+)\)", lambda m: found[m[1]], variable["value"])
            elif variable["valueFrom"] == {"secretKeyRef": {"name": "rustdb", "key": "password"}}:
                value = PASSWORD
            else:
                value = fields[variable["valueFrom"]["fieldRef"]["fieldPath"]]
            found[variable["name"]] = value
        return found | {"PATH": f"{TOP}:/usr/sbin:/usr/bin:/bin", "HOME": "/var/lib/postgresql",
                        "PGPORT": str(PORTS["sql"])}

    def start(self):
        """With a new IP address, which its name does not have yet."""
        number, user = next(NUMBERS), SPEC["securityContext"]
        self.ip, self.network = f"{SUBNET}.{number}", f"pod{number}"
        self.volume.mkdir(exist_ok=True)
        os.chown(self.volume, 0, user["fsGroup"])
        self.volume.chmod(0o2775)
        names.run("ip", "netns", "add", self.network)
        names.run("ip", "link", "add", self.network, "up", "master", "pods", "type", "veth",
                  "peer", "name", "eth0", "netns", self.network)
        mount = CONTAINER["volumeMounts"][0]["mountPath"]
        script = f"""ip address add {self.ip}/24 dev eth0; ip link set eth0 up; ip link set lo up
            mount -t tmpfs run /run; mkdir -m 1777 /run/postgresql
            mount -t tmpfs lib /var/lib; mkdir {mount}; mount --bind {self.volume} {mount}
            exec setpriv --reuid {user["runAsUser"]} --regid {user["runAsGroup"]} --clear-groups "$@" """
        command = [re.search(r'^ENTRYPOINT \["(.*)"]', DOCKERFILE, re.M)[1], *CONTAINER["args"], *BUSY_MACHINE]
        with self.output.open("w") as log:
            self.process = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{self.network}", "unshare", "-m", "sh", "-ec", script, "sh", *command],
                env=self.environment(), cwd="/", stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True)
        return self

    def publish(self):
        DNS[f"{self.name}.{SET['serviceName']}.{NAMESPACE}.svc"] = self.ip
        names.publish(DNS)
        return self

    def delete(self):
        self.process.terminate()
        assert self.process.wait(SPEC["terminationGracePeriodSeconds"]) == 0
        names.run("ip", "link", "delete", self.network)

    def kill(self):
        if self.process and self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
            names.run("ip", "link", "delete", self.network)

    def log(self):
        assert self.process.poll() is None, self.output.read_text()
        return self.output.read_text()

    def passes(self, probe):
        self.log()
        get = CONTAINER[probe]["httpGet"]
        with contextlib.closing(http.client.HTTPConnection(self.ip, PORTS[get["port"]], timeout=20)) as connection:
            connection.request("GET", get["path"])
            return connection.getresponse().status == 200

    def rows(self, sql):
        with contextlib.closing(Connection(self.ip, PORTS["sql"], user="postgres", password=PASSWORD)) as connection:
            return [tuple(v and v.decode() for v in row) for row in connection.query(sql)[-1].rows]


def await_ready(*pods):
    for pod, probe in itertools.product(pods, ("startupProbe", "readinessProbe", "livenessProbe")):
        wait_until(lambda: pod.passes(probe), f"the {probe} of {pod.name}")


def write_and_read(pod):
    rows = 20 * next(KEYS)
    insert = f"INSERT INTO t SELECT generate_series({rows - 19}, {rows}) ON CONFLICT DO NOTHING; SELECT count(*) FROM t"
    assert wait_until(lambda: pod.rows(insert), "a write") == [(str(rows),)]


def await_whole():
    await_ready(*PODS)
    query = """SELECT rustdb_cluster_wait(); SELECT zone, status, count(*) FROM rustdb_nodes NATURAL JOIN rustdb_zones
               LEFT JOIN rustdb_replicas ON node = id AND role <> 'learner' GROUP BY 1, 2 ORDER BY 1"""
    wait_until(lambda: PODS[1].rows(query) == [(pod.zone, "up", "3") for pod in PODS], "all replicas")
    write_and_read(PODS[0])


def the_manifest_asks_for_this_order_of_events():
    headless, budget = OBJECTS["Service", SET["serviceName"]], OBJECTS["PodDisruptionBudget", "rustdb"]
    assert headless["clusterIP"] == "None" and headless["publishNotReadyAddresses"]
    assert SET["podManagementPolicy"] == "Parallel" and budget["maxUnavailable"] == 1
    assert (SET["template"]["metadata"]["labels"] == SET["selector"]["matchLabels"] == headless["selector"] ==
            budget["selector"]["matchLabels"] == OBJECTS["Service", "rustdb"]["selector"])


def pods_that_start_before_their_names_form_one_cluster():
    for pod in PODS:
        pod.start()
    for pod in PODS[1:]:
        pod.publish()
    wait_until(lambda: "to resolve to this machine" in PODS[0].log(), "the first node")
    assert PODS[0].passes("livenessProbe") and not PODS[0].passes("readinessProbe")
    PODS[0].publish()
    await_ready(*PODS)
    PODS[2].rows("CREATE TABLE t (k int PRIMARY KEY) WITH (distributed_by = k, shards = 3)")
    await_whole()


def a_rolling_update_gives_each_pod_a_new_address():
    for i, pod in reversed(list(enumerate(PODS))):
        pod.delete()
        write_and_read(PODS[i - 1])
        pod.start()
        wait_until(lambda: "to resolve to this machine" in pod.log(), "the stale name")
        await_ready(pod.publish())
    await_whole()


def the_first_pod_loses_its_volume_while_all_are_down():
    shards = "SELECT shard, group_id FROM rustdb_shards ORDER BY 1"
    before = PODS[0].rows(shards)
    for pod in PODS:
        pod.kill()
    shutil.rmtree(PODS[0].volume)
    PODS[0].start().publish()
    wait_until(lambda: PODS[0].log().count(":7433 - no response") > 1, "two rounds of questions")
    assert not list(PODS[0].volume.iterdir())
    for pod in PODS[1:]:
        pod.start().publish()
    await_whole()
    assert PODS[0].rows(shards) == before


with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder, contextlib.ExitStack() as stack:
    TOP = pathlib.Path(folder)  # The pods' user may be unable to enter the checkout.
    TOP.chmod(0o755)
    for source in *IMAGE.glob("*.sh"), *pathlib.Path(sys.argv[1]).parent.glob("rustdb-raft.so"):
        shutil.copy(source, TOP)
    shutil.copy(sys.argv[1], TOP / "rustdb")
    names.run("ip", "link", "add", "pods", "up", "address", "02:00:00:00:00:01", "type", "bridge")
    names.run("ip", "address", "add", f"{SUBNET}.1/24", "dev", "pods")
    PODS = [Pod(ordinal) for ordinal in range(SET["replicas"])]
    for each in PODS:
        stack.callback(each.kill)
    try:
        tap.run(the_manifest_asks_for_this_order_of_events, pods_that_start_before_their_names_form_one_cluster,
                a_rolling_update_gives_each_pod_a_new_address, the_first_pod_loses_its_volume_while_all_are_down)
    except SystemExit as end:
        for output in TOP.glob("*.log") if end.code else ():
            print(*(f"# {output.stem}: {line}" for line in output.read_text().splitlines()[-25:]), sep="\n")
        raise
