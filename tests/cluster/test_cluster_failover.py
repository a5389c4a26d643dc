"""The life of real nodes: founding, failover, switchover, restarts, base copies, damage and force.

    tests/cluster/test_cluster_failover.py PROGRAM               the short cases
    tests/cluster/test_cluster_failover.py PROGRAM all           all cases
    tests/cluster/test_cluster_failover.py PROGRAM CASE...
"""
import contextlib
import difflib
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/isolation/history"))
import faults  # noqa: E402
import tap  # noqa: E402
from cluster import Cluster, Node, wait_until  # noqa: E402
from cluster_ledger import Ledger  # noqa: E402
from pgwire import PgError  # noqa: E402
from server import Server  # noqa: E402

PROGRAM = os.path.abspath(sys.argv[1])
POOL_MB = 8
SMALL = ("--set", f"buffer_pool_size={POOL_MB}MB", "--set", "cluster_election_timeout=500ms")
SHORT_LOG = ("--set", "cluster_log_retention=0", "--set", "max_wal_size=32MB")
MARKER = b"a row to be damaged"


def command(*arguments: str) -> tuple[int, str]:
    done = subprocess.run([PROGRAM, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False, timeout=90)
    return done.returncode, done.stdout


def refusal(node: Node, *options: str) -> str:
    """What the node says when it is started with these options in place of its own."""
    status, text = command("serve", "--data", node.data, "--port", str(node.port), *options)
    assert status in (1, 2), (status, text)
    return text


def await_log(node: Node, text: str, times: int = 1) -> None:
    wait_until(lambda: node.log().count(text) >= times or node.check_alive(), f'"{text}" in the log of {node}')


def await_voters(cluster: Cluster, count: int) -> None:
    query = "SELECT count(*), count(*) FILTER (WHERE role <> 'learner') FROM rustdb_replicas"
    wait_until(lambda: cluster.leader().rows(query) == [(str(count), str(count))], f"{count} voters")


def switch_to(cluster: Cluster, node: Node) -> None:
    def has_moved() -> bool:
        cluster.leader().rows(f"SELECT rustdb_switchover({node.node_id()})")
        return cluster.leader() is node
    wait_until(has_moved, f"the lead at {node}")


def fill(node: Node, table: str, megabytes: int) -> None:
    node.rows(f"CREATE TABLE {table} (id int PRIMARY KEY, pad text)")
    for first in range(0, megabytes * 1000, 4000):
        node.rows(f"INSERT INTO {table} SELECT g, repeat(md5(g::text), 32) "
                  f"FROM generate_series({first}, {first + 3999}) g")


def has_same_rows(cluster: Cluster, table: str) -> None:
    query = f"SELECT count(*), sum(hashtext(pad)::int8 * id) FROM {table}"
    answers = [wait_until(lambda n=node: n.rows(query, cluster_route="local"), "a read") for node in cluster.running()]
    assert all(answer == answers[0] for answer in answers), answers


def outrun_log(cluster: Cluster) -> None:
    """Afterwards no running node has the log that a stopped one lacks."""
    leader = cluster.leader()
    fill(leader, "bulk", 40)
    for _ in range(3):
        leader.rows("UPDATE bulk SET pad = reverse(pad) WHERE id < 8000")
        leader.rows("CHECKPOINT")


def overwrite(path: pathlib.Path, text: bytes) -> bool:
    content = path.read_bytes()
    if text in content:
        path.write_bytes(content.replace(text, text.upper()))
    return text in content


# ---- short cases ----

def no_commit_is_lost_by_a_kill_a_switchover_or_a_stop() -> None:
    with Cluster(PROGRAM, *SMALL) as cluster, Ledger(cluster) as ledger:
        first = cluster.leader()
        first.kill()
        ledger.goes_on()
        first.start()
        switch_to(cluster, first)
        ledger.goes_on()
        await_voters(cluster, 3)
        assert first.stop() == 0
        ledger.goes_on()
        assert "PANIC" not in first.log(), first.log()
        status, text = command("check", first.data)
        assert status == 0 and "all is well" in text, text


def wrong_command_lines_are_refused() -> None:
    with Cluster(PROGRAM, *SMALL, size=1) as cluster:
        first, second = cluster.leader(), cluster.invite()
        token = os.path.join(second.folder, "token")
        assert "in use" in command("cluster", "force", first.data)[1]
        assert first.stop() == 0
        assert "--cluster HOST:PORT" in refusal(first)
        assert f"belongs to the node at {first.address}" in refusal(first, "--cluster", second.address)
        assert "--join needs --cluster" in refusal(second, "--join", token)
        assert "no token can be read" in refusal(second, "--cluster", second.address, "--join", token + ".missing")
        assert "token" in refusal(second, "--cluster", second.address, "--join", __file__)
        assert "HOST:PORT" in refusal(second, "--cluster", "nowhere")
        assert command("shell", "--data", second.data, "-c", "CREATE TABLE kept ()")[0] == 0
        assert "cannot join" in refusal(second, "--cluster", second.address, "--join", token)
        assert "not the data directory of a cluster's node" in command("cluster", "force", second.data)[1]
        first.start().rows("SELECT 1")


# ---- founding ----

def a_directory_of_the_last_release_founds_a_cluster() -> None:
    archives = sorted((ROOT.parent / "shared/compat").glob("a8aeede/*.tar.zst"))  # the release without clusters
    if not archives:
        raise tap.Skip("there is no ../shared/compat")
    for archive in archives:
        with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
            subprocess.run(["tar", "--zstd", "--no-same-owner", "-xf", archive, "-C", folder], check=True)
            with Cluster(PROGRAM, first=folder) as cluster:
                second = cluster.nodes[1]
                cluster.nodes[0].kill()
                cluster.leader()
                done = subprocess.run(["psql", "-X", "-q", "-A", "-h", second.host, "-p", str(second.port),
                                       "-U", "postgres", "-f", "-"],
                                      input=archive.with_name("queries.sql").read_bytes(),
                                      stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
                expected = archive.with_name(archive.name.replace(".tar.zst", ".expected")).read_text(encoding="utf-8")
                # The first part shows rustdb.conf, which each node has for itself.
                parts = [text[text.index("== roles"):].splitlines() for text in (expected, done.stdout.decode())]
                differences = list(difflib.unified_diff(parts[0], parts[1], lineterm=""))
                assert not differences, "\n".join(differences[:60])


def an_encrypted_server_founds_a_cluster() -> None:
    key = ("--set", f"encryption_key_command=echo {os.urandom(32).hex()}")
    with Server(PROGRAM, *key) as single:
        single.connect().query(f"CREATE TABLE secret AS SELECT '{MARKER.decode()}' AS text")
        single.kill()
        with Cluster(PROGRAM, *SMALL, *key, first=single.folder) as cluster, Ledger(cluster) as ledger:
            cluster.leader().kill()
            ledger.goes_on()
            assert cluster.leader().rows("TABLE secret") == [(MARKER.decode(),)]
            files = [path for node in cluster.nodes for path in pathlib.Path(node.data).rglob("*") if path.is_file()]
            for path in files:
                with contextlib.suppress(FileNotFoundError):
                    assert MARKER not in path.read_bytes(), path


def founding_survives_kills() -> None:
    with Server(PROGRAM) as single:
        single.connect().query("CREATE TABLE t AS SELECT generate_series(1, 1000) AS n")
        single.kill()
        node = Node(PROGRAM, *SMALL, peer_host="127.0.0.1", data=single.folder)
        with contextlib.ExitStack() as stack:
            stack.push(node)
            for step in range(40):
                node.launch()
                time.sleep(0.01 * 1.2 ** step)
                node.check_alive()
                node.kill()
                if "leading in term" in node.log():
                    break
            assert node.start().rows("SELECT sum(n) FROM t") == [("500500",)]


# ---- restarts and the majority ----

def a_whole_cluster_restarts_in_any_order() -> None:
    with Cluster(PROGRAM, *SMALL) as cluster, Ledger(cluster) as ledger:
        for node in cluster.nodes[1:]:
            os.remove(os.path.join(node.folder, "token"))
        for how, order in ((signal.SIGKILL, (2, 1, 0)), (signal.SIGTERM, (1, 0, 2)), (signal.SIGKILL, (0, 2, 1))):
            for node in cluster.nodes:
                node.process.send_signal(how)
            statuses = [node.process.wait(90) for node in cluster.nodes]
            assert how == signal.SIGKILL or statuses == [0, 0, 0], statuses
            cluster.nodes[order[0]].launch()
            cluster.nodes[order[1]].launch()
            ledger.goes_on()
            cluster.nodes[order[2]].start()


def without_a_majority_clients_get_an_error() -> None:
    with Cluster(PROGRAM, *SMALL) as cluster:
        leader, followers = cluster.leader(), cluster.followers()
        connection = leader.connect(timeout=90)
        connection.query("CREATE TABLE t (n int)")
        for node in followers:
            node.kill()
        for attempt, states in ((lambda: connection.query("INSERT INTO t VALUES (1)"), ("08007", "57P01")),
                                (lambda: leader.connect(timeout=90), ("57P03",))):
            try:
                attempt()
                raise AssertionError("a node without a majority has answered")
            except PgError as error:
                assert error.sqlstate in states, error
        followers[0].start()
        wait_until(lambda: leader.rows("INSERT INTO t VALUES (2) RETURNING n"), "a commit")


def a_paused_leader_returns_as_a_follower() -> None:
    with Cluster(PROGRAM, *SMALL) as cluster, Ledger(cluster) as ledger:
        old, others = cluster.leader(), cluster.followers()
        old.pause()
        cluster.leader(among=others)
        ledger.goes_on()
        old.resume()
        wait_until(lambda: old.role() == "follower", "the demotion")


def a_stopping_leader_hands_over() -> None:
    with Cluster(PROGRAM, "--set", "cluster_election_timeout=60s") as cluster, Ledger(cluster) as ledger:
        first = cluster.leader()
        assert first.stop() == 0
        assert "handing the lead to" in first.log(), first.log()
        ledger.goes_on()


def a_reload_reaches_the_node_and_its_next_engine() -> None:
    with Cluster(PROGRAM, *SMALL) as cluster:
        first = cluster.leader()
        with open(os.path.join(first.data, "rustdb.conf"), "a", encoding="utf-8") as conf:
            conf.write("work_mem = 1234kB\n")
        first.process.send_signal(signal.SIGHUP)
        wait_until(lambda: first.rows("SHOW work_mem", cluster_route="local") == [("1234kB",)], "the reload")
        switch_to(cluster, cluster.followers()[0])
        shown = wait_until(lambda: first.rows("SHOW work_mem", cluster_route="local"), "the next engine")
        assert shown == [("1234kB",)], shown


def a_node_that_waits_can_be_stopped() -> None:
    user = ("--run-as", "nobody") if os.geteuid() == 0 else ()
    with Cluster(PROGRAM, *SMALL, size=1) as cluster:
        first, second = cluster.leader(), cluster.invite(*user)
        os.chmod(second.folder, 0o777)
        first.kill()
        second.launch()
        wait_until(lambda: second.check_alive() or pathlib.Path(second.data, "rustdb.node").exists(), "the key")
        assert second.stop() == 0
        assert "has begun to join" in refusal(second, "--cluster", second.address)
        first.start()
        second.start()
        await_voters(cluster, 2)
        first.kill()
        second.kill()
        second.launch()
        await_log(second, "there is no leader")
        assert second.stop() == 0 and "not ended in time" not in second.log(), second.log()


# ---- base copies ----

def a_node_joins_under_load_while_either_side_is_killed() -> None:
    with Cluster(PROGRAM, *SMALL) as cluster:
        fill(cluster.leader(), "bulk", 10 * POOL_MB)
        with Ledger(cluster) as ledger:
            new = cluster.invite()
            for victims in ([new], cluster.nodes[:3]):
                copies = new.log().count("copying") if new.process else 0
                new.launch()
                await_log(new, "copying", copies + 1)
                for victim in victims:
                    victim.kill()
            for node in cluster.nodes[:3]:
                node.launch()
            wait_until(new.role, "the new node")
            ledger.goes_on()
            cluster.settle()
        has_same_rows(cluster, "bulk")


def a_lagging_voter_returns_while_the_third_is_dead() -> None:
    with Cluster(PROGRAM, *SMALL, *SHORT_LOG) as cluster:
        leader, (lagging, third) = cluster.leader(), cluster.followers()
        with Ledger(cluster) as ledger:
            lagging.kill()
            outrun_log(cluster)
            third.kill()
            await_log(leader, "no longer leading")
            lagging.start()
            assert "copying the data again" in lagging.log(), lagging.log()
            ledger.goes_on()
        has_same_rows(cluster, "bulk")


# ---- damage ----

def returns_under_a_new_id(damage: Callable[[pathlib.Path], object], is_leader: bool = False) -> None:
    with Cluster(PROGRAM, *SMALL) as cluster:
        leader = cluster.leader()
        victim = leader if is_leader else cluster.followers()[0]
        former = victim.node_id()
        with Ledger(cluster) as ledger:
            leader.rows(f"CREATE TABLE marked AS SELECT '{MARKER.decode()}' AS text")
            for _ in range(2):
                leader.rows("CHECKPOINT")
                ledger.goes_on()
            leader.rows(f"CREATE TABLE late AS SELECT 'late: {MARKER.decode()}' AS text")
            ledger.goes_on()
            ledger.check(victim)
            victim.kill()
            assert damage(pathlib.Path(victim.data)) is not False, "nothing was damaged"
            victim.launch()
            rows = wait_until(lambda: victim.check_alive() or victim.rows("TABLE marked", cluster_route="local"),
                              "a sound page")
            assert rows == [(MARKER.decode(),)], rows
            wait_until(lambda: victim.node_id() > former, "the new id")
            await_voters(cluster, 3)
            next(node for node in cluster.nodes if node is not victim).kill()
            ledger.goes_on()


def a_damaged_log_is_replaced() -> None:
    returns_under_a_new_id(lambda data: any([overwrite(path, b"late: " + MARKER) for path in (data / "wal").iterdir()]))


def a_lost_vote_is_replaced() -> None:
    returns_under_a_new_id(lambda data: (data / "raft").unlink(), is_leader=True)


def a_damaged_vote_is_replaced() -> None:
    returns_under_a_new_id(lambda data: (data / "raft").write_bytes(b"x" * (data / "raft").stat().st_size))


def a_damaged_data_file_is_replaced() -> None:
    returns_under_a_new_id(lambda data: overwrite(max(data.iterdir(), key=lambda path: path.stat().st_size), MARKER))


def a_missing_file_of_the_configuration_is_no_damage() -> None:
    with Cluster(PROGRAM, *SMALL) as cluster:
        node = cluster.followers()[0]
        number = node.node_id()
        node.kill()
        for setting in ("hba_file", "encryption_key_file"):
            assert "missing.txt" in refusal(node, *node.options, "--set", f"{setting}=missing.txt")
        assert node.start().node_id() == number


def the_only_node_keeps_its_data_when_its_vote_is_lost() -> None:
    with Cluster(PROGRAM, *SMALL, size=1) as cluster:
        node = cluster.leader()
        node.rows("CREATE TABLE kept AS SELECT 1 AS n")
        node.kill()
        pathlib.Path(node.data, "raft").unlink()
        assert "rustdb cluster force" in refusal(node, *node.options)
        status, text = command("cluster", "force", node.data)
        assert status == 0, text
        assert node.start().rows("TABLE kept") == [("1",)]


def a_leader_with_a_full_disk_hands_over() -> None:
    with tempfile.TemporaryDirectory(prefix="rustdb-full-") as folder:
        mount = ["mount", "-t", "tmpfs", "-o", "size=250m", "tmpfs", folder]
        if subprocess.run(mount, capture_output=True, check=False).returncode != 0:
            raise tap.Skip("no file system can be mounted here")
        try:
            with Cluster(PROGRAM, *SMALL, first=folder) as cluster, Ledger(cluster) as ledger:
                first = cluster.leader()
                with open(f"{folder}/ballast", "wb", buffering=0) as ballast, contextlib.suppress(OSError):
                    while True:
                        ballast.write(bytes(1 << 20))
                with contextlib.suppress(OSError, PgError):
                    fill(first, "refused", 100)
                fill(cluster.leader(among=cluster.nodes[1:]), "bulk", 20)
                ledger.goes_on()
                os.remove(f"{folder}/ballast")
                has_same_rows(cluster, "bulk")
        finally:
            subprocess.run(["umount", folder], check=False)


def a_leader_that_cannot_audit_logins_hands_over() -> None:
    """Nobody writes, so the log does not notice the disk."""
    preload = pathlib.Path(PROGRAM).resolve().parent / "tests/isolation/machine_faults.so"
    if not preload.exists():
        raise tap.Skip(f"{preload} is not built")
    with faults.FaultyCluster(PROGRAM, *SMALL, preload=preload, election_seconds=1) as cluster:
        first = cluster.leader()
        faults.set_machine(first, disk=faults.NO_WRITES)
        assert cluster.leader() is not first


# ---- leaving ----

def a_removed_node_stops_and_stays_away() -> None:
    with Cluster(PROGRAM, *SMALL, size=4) as cluster:
        leader, (running, stopped, _) = cluster.leader(), cluster.followers()
        for node in (running, stopped):
            number = node.node_id()
            if node is stopped:
                node.kill()
            leader.rows(f"SELECT rustdb_remove_node({number})")
            cluster.settle()
            if node is stopped:
                node.launch()
            assert node.process.wait(90) == 0 and "was removed from the cluster" in node.log(), node.log()
            assert "was removed from the cluster" in refusal(node, *node.options)


def force_makes_a_cluster_of_the_survivor() -> None:
    with Cluster(PROGRAM, *SMALL) as cluster:
        former, survivor = cluster.leader(), cluster.followers()[0]
        with Ledger(cluster) as ledger:
            pass
        for node in cluster.nodes:
            node.kill()
        for _ in range(2):
            status, text = command("cluster", "force", survivor.data)
            assert status == 0, text
        ledger.check(survivor.start())
        wait_until(lambda: survivor.rows("SELECT address FROM rustdb_nodes") == [(survivor.address,)], "the new roster")
        former.launch()
        await_log(former, "there is no leader")
        former.kill()
        cluster.add_node()
        ledger.check(cluster.nodes[-1])
        await_voters(cluster, 2)


SHORT = (no_commit_is_lost_by_a_kill_a_switchover_or_a_stop, wrong_command_lines_are_refused)
LONG = (
    a_directory_of_the_last_release_founds_a_cluster,
    an_encrypted_server_founds_a_cluster,
    founding_survives_kills,
    a_whole_cluster_restarts_in_any_order,
    without_a_majority_clients_get_an_error,
    a_paused_leader_returns_as_a_follower,
    a_stopping_leader_hands_over,
    a_reload_reaches_the_node_and_its_next_engine,
    a_node_joins_under_load_while_either_side_is_killed,
    a_lagging_voter_returns_while_the_third_is_dead,
    a_damaged_log_is_replaced,
    a_lost_vote_is_replaced,
    a_damaged_vote_is_replaced,
    a_damaged_data_file_is_replaced,
    a_node_that_waits_can_be_stopped,
    the_only_node_keeps_its_data_when_its_vote_is_lost,
    a_leader_with_a_full_disk_hands_over,
    a_leader_that_cannot_audit_logins_hands_over,
    a_removed_node_stops_and_stays_away,
    force_makes_a_cluster_of_the_survivor,
    a_missing_file_of_the_configuration_is_no_damage,
)

if __name__ == "__main__":
    CASES = {case.__name__: case for case in SHORT + LONG}
    tap.run(*(SHORT + LONG if sys.argv[2:] == ["all"] else [CASES[name] for name in sys.argv[2:]] or SHORT))
