"""Real nodes under pgbench: a loaded server grows to five nodes and shrinks, and nodes die during moves.

    tests/shards/test_shard_growth.py PROGRAM [PART OF THE NAMES OF CASES]

It takes minutes, so only `make shard-tests` runs it. tests/shards/test_shard_moves.py has the moves themselves.
"""
import contextlib
import os
import pathlib
import re
import subprocess
import sys
import threading
from typing import Iterator

import tap
import web
from cluster import Cluster, Node, wait_until

PROGRAM = os.path.abspath(sys.argv[1])
HAS_PLANTS = b"move_stages" in pathlib.Path(PROGRAM).read_bytes()
OPTIONS = "--set", "buffer_pool_size=32MB", "--set", "cluster_election_timeout=3s"
KEYS = {"accounts": "aid", "tellers": "tid", "branches": "bid", "history": "aid"}
BALANCES = """select (select count(*) from pgbench_accounts), (select count(*) from pgbench_history),
                     (select coalesce(sum(delta), 0) from pgbench_history) = all (array[
                         (select sum(abalance) from pgbench_accounts), (select sum(tbalance) from pgbench_tellers),
                         (select sum(bbalance) from pgbench_branches)])"""
WAITS = "select from pg_locks where locktype = 'advisory' and not granted"
SPREAD = """select count(*) from rustdb_shards where table_name = 'pgbench_accounts'::regclass
            group by group_id order by 1"""


def ask(cluster: Cluster, sql: str) -> list[tuple[str, ...]]:
    rows: list[tuple[str, ...]] = wait_until(lambda: cluster.leader().rows(sql), sql)
    return rows


def pgbench(node: Node, *arguments: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run(["pgbench", "-h", node.host, "-p", str(node.port), "-U", "postgres", *arguments, "postgres"],
                          capture_output=True, text=True, check=False)


@contextlib.contextmanager
def load(cluster: Cluster) -> Iterator[list["subprocess.CompletedProcess[str]"]]:
    """Runs pgbench again and again, and gives the runs that have ended."""
    def run() -> None:
        while not done.is_set():
            runs.append(pgbench(cluster.leader(), "-n", "-c", "3", "-T", "2", "-R", "100"))

    done, runs = threading.Event(), []
    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield runs
    finally:
        done.set()
        thread.join()


def check_rows(cluster: Cluster, runs: list["subprocess.CompletedProcess[str]"]) -> None:
    """Each client of a run that was cut off may have committed once more than it knows."""
    counts = [re.search(r"actually processed: (\d+)", run.stdout) for run in runs]
    known, n_cut = sum(int(count[1]) for count in counts if count), sum(run.returncode != 0 for run in runs)
    [(accounts, history, is_balanced)] = ask(cluster, BALANCES)
    print(f"# {known} transactions in {len(runs)} runs, of which {n_cut} were cut off")
    assert (accounts, is_balanced) == ("100000", "t"), (accounts, is_balanced)
    assert 0 < known <= int(history) <= known + 3 * n_cut, history
    assert ask(cluster, "select count(*) from rustdb_event_holders") == [("0",)]


def check_spread(cluster: Cluster, *wanted: int) -> None:
    cluster.settle()
    assert [int(n) for n, in ask(cluster, SPREAD)] == list(wanted), ask(cluster, "table rustdb_cluster_jobs")
    [(n_leaders,)] = ask(cluster, "select count(distinct node) from rustdb_shards")
    metrics = web.request(cluster.leader(), "GET", "/metrics", user=None).body.decode()
    print(f"# {len(wanted)} groups led by {n_leaders} nodes;",
          *re.findall(r"^rustdb_shards_(?:longest|moved|retries).*", metrics, re.MULTILINE))


def fill_and_distribute(cluster: Cluster) -> None:
    tap.need_pgbench()
    done = pgbench(cluster.leader(), "-i", "-I", "dtGp")
    assert done.returncode == 0, done.stderr
    calls = (f"select rustdb_distribute('pgbench_{table}', '{key}')" for table, key in KEYS.items())
    cluster.leader().rows("; ".join(calls))


def one_node_grows_to_five_and_shrinks_to_three() -> None:
    with Cluster(PROGRAM, *OPTIONS, size=1) as cluster:
        fill_and_distribute(cluster)
        with load(cluster) as runs:
            for spread in ((16, 16), (10, 11, 11)):
                cluster.add_node()
                check_spread(cluster, *spread)
            assert all(run.returncode == 0 for run in runs), [run.stderr for run in runs]
            for node in [cluster.invite(), cluster.invite()]:
                node.start()
            check_spread(cluster, 6, 6, 6, 7, 7)
            assert ask(cluster, "select distinct state from rustdb_cluster_jobs") == [("done",)]
            ask(cluster, "select rustdb_drain_node(5)")
            check_spread(cluster, 8, 8, 8, 8)
            ask(cluster, "select count(rustdb_remove_node(id)) from rustdb_nodes where id > 3")
            check_spread(cluster, 10, 11, 11)
        check_rows(cluster, runs)


def moves_outlast_the_death_of_each_party() -> None:
    """The stages take turns at killing the leader of home, of the source and of the target."""
    os.environ["RDB_PLANT"] = "move_stages"
    with Cluster(PROGRAM, *OPTIONS) as cluster:
        fill_and_distribute(cluster)
        check_spread(cluster, 10, 11, 11)
        [(shard, source), *_] = ask(cluster, "select shard, group_id from rustdb_shards where group_id <> 1")
        [(target,)] = ask(cluster, f"select min(group_id) from rustdb_shards where group_id not in (1, {source})")
        with load(cluster) as runs:
            for stage in range(1, 8):
                with contextlib.closing(cluster.leader().connect()) as c:
                    c.query(f"select pg_advisory_lock({stage}); select rustdb_move_shard({shard}, {target})")
                    wait_until(lambda: c.query(WAITS)[0].rows, f"stage {stage}")
                    group = (1, source, target)[stage % 3]
                    [(address,)] = ask(cluster, f"""select address from rustdb_nodes join rustdb_replicas on node = id
                                                    where role = 'leader' and group_id = {group}""")
                    [victim] = [node for node in cluster.nodes if node.address == address]
                    victim.kill()
                cluster.settle()
                assert ask(cluster, f"select distinct group_id from rustdb_shards where shard = {shard}") == [(target,)]
                victim.start()
                source, target = target, source
        check_rows(cluster, runs)


CASES = [one_node_grows_to_five_and_shrinks_to_three] + [moves_outlast_the_death_of_each_party] * HAS_PLANTS
tap.run(*(case for case in CASES if "".join(sys.argv[2:]) in case.__name__))
