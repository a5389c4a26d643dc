"""A cluster for the benchmarks of shards."""
import contextlib
import pathlib
import time

from replicas import Node, value

RESTING_LOAD, REST_SECONDS_MAX = 0.3, 10  # the load is in processors


class Growing(contextlib.ExitStack):
    """A cluster that begins with one node, which leads home."""

    def __init__(self, build: pathlib.Path) -> None:
        super().__init__()
        self.build = build
        self.nodes = [self.enter_context(self.new_node())]
        self.first = self.nodes[0]

    def new_node(self) -> Node:
        return Node(self.build, buffer_pool_size="2GB", memory_limit="1GB")

    def distribute(self, keys: dict[str, str | None], shards: int = 32) -> None:
        for table, key in keys.items():
            self.first.do(f"select rustdb_distribute('{table}', '{key}', {shards})" if key
                          else f"select rustdb_replicate_table('{table}')")

    def grow_to(self, size: int) -> None:
        invited = [self.new_node().invited_by(self.first) for _ in range(size - len(self.nodes))]
        self.nodes += [self.enter_context(node) for node in invited]
        value(self.first, "select rustdb_cluster_wait()")

    def key_of(self, node: Node) -> str:
        """An account in the group that the node leads."""
        return value(node, f"""select min(aid) from generate_series(1, 1000) aid, rustdb_shards
                               join rustdb_replicas r using (group_id) join rustdb_nodes n on id = r.node
                               where role = 'leader' and n.address = '{node.address}'
                               and shard = rustdb_shard_of('pgbench_accounts', aid)""")

    def rest(self) -> None:
        """After moves, the old owners purge the rows that have left, and the new ones analyze theirs."""
        self.first.settle()
        for _ in range(REST_SECONDS_MAX):
            before = sum(node.cpu_seconds() for node in self.nodes)
            time.sleep(1)
            if sum(node.cpu_seconds() for node in self.nodes) - before < RESTING_LOAD:
                return
