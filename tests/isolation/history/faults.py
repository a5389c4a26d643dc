"""What happens to the nodes of a cluster while run_cluster.py records a history. Each fault ends by itself."""
import collections
import contextlib
import itertools
import os
import pathlib
import random
import struct
import time

from cluster import Cluster, wait_until
from commit_steps import OF_COORDINATORS, OF_PARTICIPANTS, SKEWS_MS, Steps
from pgwire import PgError

NO_NEW_BLOCKS, NO_WRITES = 1, 2  # as in machine_faults.c
JOB_SECONDS, LULL_AFTER_SECONDS = 300, 15
MOMENT_SECONDS = 40  # for which a fault waits for its moment
MOVE_STAGES = range(1, 8)  # as in src/distributed/move/move.c
SECTOR, BLOCK_MAGIC = 4096, (b"BKWR", b"SLWR")


def in_turns(values):
    return itertools.cycle(random.sample(values, len(values)))


class FaultyCluster(Cluster):
    """Three voters behind proxies, on machines whose clocks and disks the test controls."""

    def __init__(self, program, *options, preload, election_seconds, shards=False):
        timeout = f"cluster_election_timeout={round(election_seconds * 1000)}"
        super().__init__(program, *options, "--set", timeout, proxied=True)
        self.preload, self.election_seconds, self.removed = preload, election_seconds, []
        self.shards, self.settling_since = shards, None
        self.steps, self.stages = in_turns(OF_COORDINATORS + OF_PARTICIPANTS), in_turns(MOVE_STAGES)
        self.kills_at_steps, self.faults_at_stages = collections.Counter(), collections.Counter()

    def new_node(self, *options, data=None):
        node = super().new_node(*options, data=data)
        node.machine = pathlib.Path(node.folder, "machine")
        node.machine.write_bytes(bytes(24))
        if self.preload:
            node.environment = {"LD_PRELOAD": str(self.preload), "MACHINE_FAULTS": str(node.machine)}
        node.steps = Steps(node, random.choice(SKEWS_MS)) if self.shards else None
        if self.shards:
            node.environment["RDB_PLANT"] = os.environ.get("RDB_PLANT", "move_stages")
        return node

    def members(self):
        return [node for node in self.nodes if node.process and node not in self.removed]

    def settle(self, seconds=JOB_SECONDS):
        self.settling_since = time.monotonic()
        try:
            super().settle(seconds)
        finally:
            self.settling_since = None

    def lull_seconds(self):
        """A move needs a moment at which all transactions are short. On a busy machine the clients must make room."""
        since = self.settling_since
        return 0 if since is None else max(0, time.monotonic() - since - LULL_AFTER_SECONDS) / 4

    def recover(self):
        """Waits until all members are up, and three of them vote."""
        def is_whole():
            for node in self.members():
                node.check_alive()
                node.role()
            return self.leader().rows(
                "SELECT (SELECT count(*) FILTER (WHERE status = 'up') || ' of ' || count(*) FROM rustdb_nodes), "
                "(SELECT count(*) FROM rustdb_replicas WHERE role IN ('leader', 'follower')) "
                "/ (SELECT count(DISTINCT group_id) FROM rustdb_replicas)::float") == [("3 of 3", "3")]
        wait_until(is_whole, "three voters in each group")


def set_machine(node, clock_offset=None, disk=None):
    with node.machine.open("r+b") as file:
        for offset, value in ((0, clock_offset), (8, disk)):
            if value is not None:
                os.pwrite(file.fileno(), struct.pack("q", value), offset)


class Faults:
    def __init__(self, cluster, generator):
        self.cluster, self.random, self.network = cluster, generator, cluster.network

    def hold(self):
        """Sometimes too short for an election, and mostly long enough."""
        time.sleep(self.cluster.election_seconds * self.random.uniform(0.3, 5))

    def victim(self):
        """The leader twice as often as all others."""
        leader = self.cluster.leader()
        return leader if self.random.random() < 2 / 3 else self.random.choice(self.others(leader))

    def others(self, node):
        return [other for other in self.cluster.members() if other is not node]

    def kill_for_a_while(self, nodes):
        for node in nodes:
            node.check_alive()
            node.kill()
        self.hold()
        for node in self.random.sample(nodes, len(nodes)):
            node.launch()

    def kill(self):
        self.kill_for_a_while([self.victim()])

    def kill_majority(self):
        self.kill_for_a_while(self.random.sample(self.cluster.members(), self.random.choice((2, 3))))

    def pause(self):
        node = self.victim()
        node.pause()
        self.hold()
        node.resume()

    def partition(self):
        node = self.victim()
        self.network.separate([node], self.others(node))
        self.hold()
        if self.random.random() < 0.5:
            self.network.reset()
        self.network.heal()

    def one_way_partition(self):
        node, is_deaf = self.victim(), self.random.random() < 0.5
        for other in self.random.sample(self.others(node), self.random.choice((1, 2))):
            self.network.cut(*((other, node) if is_deaf else (node, other)))
        self.hold()
        self.network.heal()

    def lagging_survivor(self):
        """The leader dies, and only one of the other two has its last commits."""
        leader = self.cluster.leader()
        lagging = self.random.choice(self.others(leader))
        self.network.separate([lagging], self.others(lagging))
        self.hold()
        leader.kill()
        self.network.reset()
        self.network.heal()
        self.hold()
        leader.launch()

    def call(self, function, node):
        """The caller's own connection may end, and the manager may refuse for the moment."""
        with contextlib.suppress(PgError, ConnectionError):
            self.cluster.leader().rows(f"SELECT {function}({node.node_id()})")

    def switchover(self):
        self.call("rustdb_switchover", self.random.choice(self.others(self.cluster.leader())))
        self.hold()

    def replace_member(self):
        """A fourth node joins, perhaps while the leader dies, and another one is removed."""
        old = self.victim()
        self.cluster.invite().launch()
        if self.random.random() < 0.5:
            self.kill_for_a_while([old])
        self.cluster.settle()
        self.remove(old)

    def remove(self, old):
        self.cluster.removed.append(old)

        def is_gone():
            self.call("rustdb_remove_node", old)
            return not self.cluster.leader(self.cluster.members() + [old]).rows(
                f"SELECT 1 FROM rustdb_nodes WHERE address = '{old.address}'")
        wait_until(is_gone, f"the removal of {old}", JOB_SECONDS)
        old.kill()

    def await_deaths(self, step, seconds):
        """The first node that comes to the step dies there, and perhaps others at the same moment."""
        nodes = [node for node in self.cluster.members() if node.is_running()]
        with contextlib.ExitStack() as stack, contextlib.suppress(TimeoutError):
            for node in nodes:
                stack.enter_context(node.steps.killing_at(step))
            wait_until(lambda: not all(node.is_running() for node in nodes), step, seconds)
        dead = [node for node in nodes if node.steps.has_killed]
        self.cluster.kills_at_steps[step] += len(dead)
        for node in dead:
            node.kill()
            node.steps.skew_at_random(self.random)
        return dead

    def kill_at_step(self):
        """At the next step of a distributed commit. Sometimes another node dies when it ends a part in doubt."""
        dead = self.await_deaths(next(self.cluster.steps), MOMENT_SECONDS)
        if self.random.random() < 0.3:
            dead += self.await_deaths("resolve", 6 * self.cluster.election_seconds)
        self.hold()
        for node in dead:
            node.launch()

    def disturb_move(self, start_job):
        """Stops the job's first move at the next stage, and lets a fault happen there."""
        stage = next(self.cluster.stages)
        with contextlib.closing(wait_until(lambda: self.hold_stage(stage), "a session")) as holder:
            start_job()
            waits = "SELECT FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"
            deadline, is_there = time.monotonic() + MOMENT_SECONDS, False
            with contextlib.suppress(PgError, OSError):
                while not is_there and time.monotonic() < deadline:
                    time.sleep(0.05)
                    is_there = bool(holder.query(waits)[0].rows)
            self.cluster.faults_at_stages[stage] += is_there
            self.random.choice((self.kill, self.kill, self.pause, self.partition))()
        self.hold()
        self.random.choice((self.kill_at_step, self.hold))()
        self.cluster.settle()

    def hold_stage(self, stage):
        holder = self.cluster.leader().connect()
        holder.query(f"SELECT pg_advisory_lock({stage})")
        return holder

    def move_shard(self):
        def order():
            shard, group = self.random.choice(self.cluster.leader().rows(
                "SELECT DISTINCT a.shard, b.group_id FROM rustdb_shards a, rustdb_shards b "
                "WHERE a.group_id <> b.group_id AND a.table_name = 'items'::regclass ORDER BY 1, 2"))
            return self.cluster.leader().rows(f"SELECT rustdb_move_shard({shard}, {group})")
        self.disturb_move(lambda: wait_until(order, "the order to move a shard"))

    def await_groups(self, count):
        owners = "SELECT count(DISTINCT group_id) FROM rustdb_shards"
        wait_until(lambda: self.cluster.leader().rows(owners) == [(str(count),)], f"shards in {count} groups",
                   JOB_SECONDS)

    def grow_and_shrink(self):
        """Three nodes become five and then three again. Shards move meanwhile, and each job meets another fault."""
        for count in (4, 5):
            self.disturb_move(lambda: self.cluster.invite().start())
            self.await_groups(count)
        for count in (4, 3):
            old = self.random.choice(self.cluster.members())
            self.disturb_move(lambda old=old: self.call("rustdb_drain_node", old))
            self.remove(old)
            self.await_groups(count)

    def clock_jump(self):
        """It stays until the next one."""
        set_machine(self.victim(), clock_offset=self.random.choice((0, -90, 90, -1200, 1200)))
        self.random.choice((self.kill, self.pause, self.switchover))()

    def full_disk(self):
        """A node may stop over it, and is then started again."""
        node = self.victim()
        set_machine(node, disk=self.random.choice((NO_NEW_BLOCKS, NO_WRITES)))
        with contextlib.suppress(PgError, ConnectionError):
            self.cluster.leader().rows("CREATE TABLE IF NOT EXISTS ballast (v text); TRUNCATE ballast; "
                                       "INSERT INTO ballast SELECT repeat(md5(i::text), 30) "
                                       "FROM generate_series(1, 20000) i")
        self.hold()
        set_machine(node, disk=0)
        wait_until(lambda: node.role() if node.is_running() else node.launch(), f"the return of {node}")

    def damaged_file(self):
        node = self.victim()
        node.kill()
        data = pathlib.Path(node.data)
        self.random.choice((self.damage_log, self.damage_small_file))(data)
        node.launch()

    def damage_log(self, data):
        """Overwrites one of the last blocks, which the node has acknowledged."""
        blocks = []
        for path in sorted((data / "wal").glob("*.wal")):
            content = path.read_bytes()
            blocks += [(path, at) for at in range(0, len(content), SECTOR) if content[at:at + 4] in BLOCK_MAGIC]
        path, at = self.random.choice(blocks[-50:])
        with path.open("r+b") as file:
            os.pwrite(file.fileno(), self.random.randbytes(SECTOR), at)

    def damage_small_file(self, data):
        path = data / self.random.choice(("control", "raft"))
        path.write_bytes(self.random.randbytes(path.stat().st_size))


NAMES = ("kill", "partition", "pause", "switchover", "one_way_partition", "lagging_survivor", "kill_majority",
         "replace_member", "damaged_file", "clock_jump", "full_disk")
NAMES_WITH_SHARDS = ("kill", "kill_at_step", "partition", "pause", "kill_at_step", "switchover", "one_way_partition",
                     "lagging_survivor", "kill_at_step", "move_shard", "kill_at_step", "kill_majority", "clock_jump",
                     "kill_at_step", "grow_and_shrink")
NEED_SHARDS = ("kill_at_step", "move_shard", "grow_and_shrink")
NEED_PRELOAD = ("clock_jump", "full_disk")
