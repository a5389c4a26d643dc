"""A single server with several groups (debug_groups), for tests in which Raft is not the subject."""
import contextlib
import os
import re

import web
from cluster import Cluster
from server import Server


class Shards(Server):
    """with Shards("build/rustdb", groups=3) as s: s.connect().query("TABLE rustdb_shards")

    On a fresh directory all groups are members from the start. After a restart with another `groups`, the partition
    manager adds or retires groups."""

    def __init__(self, program, *options, groups=3, **more):
        super().__init__(program, "--set", "buffer_pool_size=16MB", *options, **more)
        self.groups, self.other_options = groups, self.options

    def launch(self):
        self.options = (*self.other_options, "--set", f"debug_groups={self.groups}")
        super().launch()

    def restart(self, down=(), kill=False):
        """The groups in `down` stay down until the next restart."""
        self.kill() if kill else self.stop()
        folder = os.path.join(self.data, "groups")
        for name in os.listdir(folder) if os.path.isdir(folder) else ():
            group = int(re.match(r"\d+", name)[0])
            new_name = f"{group}.down" if group in down else str(group)
            os.rename(os.path.join(folder, name), os.path.join(folder, new_name))
        return self.start()


def requests_of(server, work):
    """The fewest of three runs, because the server also asks about earlier commits."""
    def count():
        text = web.request(server, "GET", "/metrics", user=None).body.decode()
        return float(re.search(r"^rustdb_shard_messages_total (\S+)", text, re.M)[1])

    def run():
        before = count()
        work()
        return count() - before
    return min(run() for _ in range(3))


@contextlib.contextmanager
def three_groups(program, *options, nodes=False):
    """The server that coordinates three groups: in its own process, or on real nodes."""
    if not nodes:
        with Shards(program, *options) as server:
            yield server
        return
    settings = ("--set", "buffer_pool_size=32MB", "--set", "cluster_election_timeout=20s")
    with Cluster(program, *settings, *options) as cluster:
        cluster.leader().rows("CREATE TABLE founds_groups (k int) WITH (distributed_by = 'k')")
        cluster.settle()
        assert cluster.leader().rows("SELECT count(DISTINCT group_id) FROM rustdb_shards") == [("3",)]
        yield cluster.leader()
