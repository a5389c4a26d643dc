"""Several groups on real nodes: founding, placing and deleting their replicas, failures, keys and the offline tools.

    tests/cluster/test_cluster_groups.py PROGRAM [all | PART OF THE NAMES OF CASES]

Without an argument it runs the first case. tests/unit/cluster/test_layout.c has the decisions one by one.
"""
import collections
import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import socket
import struct
import subprocess
import sys
import tempfile

import tap
import web
from cluster import PATIENCE_SECONDS, Cluster, wait_until
from pgwire import PgError

PROGRAM = os.path.abspath(sys.argv[1])
SMALL = ("--set", "buffer_pool_size=16MB")
ROWS = 300
MARK = "a row in the clear"


def layout(c, among=None):
    """{group: {node: role}}"""
    groups = collections.defaultdict(dict)
    for group, node, role in c.leader(among).rows("SELECT group_id, node, role FROM rustdb_replicas"):
        groups[int(group)][node and int(node)] = role
    return groups


def leader_of(replicas):
    return next((node for node, role in replicas.items() if role == "leader"), None)


def directories(node):
    folder = pathlib.Path(node.data, "groups")
    return sorted(os.listdir(folder)) if folder.exists() else []


def evens_out(c, nodes):
    """Waits until each of the nodes leads one group, and has an even share of voters and no other directory."""
    def is_even():
        ids = {node.node_id(): node for node in nodes}
        groups = layout(c)
        further = {group: replicas for group, replicas in groups.items() if group != 1}
        shares = {n: sorted(str(group) for group, replicas in further.items() if n in replicas) for n in ids}
        sizes = [len(share) for share in shares.values()]
        return (sorted(leader_of(replicas) or 0 for replicas in groups.values()) == sorted(ids)
                and all(len(r) == min(3, len(ids)) and "learner" not in r.values() for r in further.values())
                and sum(sizes) == sum(map(len, further.values())) and max(sizes) - min(sizes) <= 1
                and all(directories(ids[n]) == share for n, share in shares.items()) and groups)
    try:
        return wait_until(is_even, "even groups")
    except TimeoutError as e:
        raise AssertionError(f"{dict(layout(c))}; jobs: {c.leader().rows('TABLE rustdb_cluster_jobs')}") from e


def repeat(c, sql, among=None, **more):
    """For what may be repeated, since a lead may move at any time."""
    return wait_until(lambda: [c.leader(among).rows(sql, **more)], sql)[0]


def distribute(c):
    repeat(c, "CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY, n int, note text)")
    repeat(c, f"INSERT INTO t SELECT k, 0, '{MARK}' FROM generate_series(1, {ROWS}) k ON CONFLICT DO NOTHING")
    repeat(c, "SELECT rustdb_distribute('t', 'k', 10) WHERE NOT EXISTS (TABLE rustdb_shards)")
    c.settle()


def serves_all_rows(c, among=None):
    """Writes each row, and reads them all."""
    c.round = getattr(c, "round", 0) + 1
    repeat(c, f"UPDATE t SET n = {c.round}", among)
    assert repeat(c, "SELECT count(*), min(n), max(n) FROM t", among) == [(str(ROWS), str(c.round), str(c.round))]


def order(c, sql):
    repeat(c, sql)
    c.settle()


def other_leader(c):
    """A node that leads a further group, and that group."""
    groups = evens_out(c, c.running())
    return next(node for node in c.running() if node.node_id() == leader_of(groups[max(groups)])), max(groups)


def metrics(node):
    return web.request(node, "GET", "/metrics", user=None).body.decode()


def tool(*arguments):
    done = subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, check=False, timeout=PATIENCE_SECONDS)
    return done.returncode, done.stdout + done.stderr


def three_nodes_lead_three_groups_and_outlast_a_kill():
    with Cluster(PROGRAM, *SMALL) as c:
        distribute(c)
        victim, group = other_leader(c)
        assert f"group {group}: leading in term" in victim.log()
        serves_all_rows(c)
        count = "SELECT count(*) FROM t"
        wait_until(lambda: c.followers()[0].rows(count, cluster_route="local") == c.leader().rows(count), "a follower")
        victim.kill()
        serves_all_rows(c)
        at_risk = f'rustdb_group_failure_tolerance{{group="{group}"}} 0\n'
        wait_until(lambda: at_risk in metrics(c.leader()), "the metrics")
        victim.start()
        evens_out(c, c.nodes)
        serves_all_rows(c)


def refusal(session, sql):
    try:
        session.query(sql)
    except PgError as e:
        return e.sqlstate
    return None


def cancel_at(node, session):
    with socket.create_connection((node.host, node.port)) as other:
        other.sendall(struct.pack("!ii", 8 + len(session.cancel_key), 80877102) + session.cancel_key)
        other.recv(1)


def check_logins(c, node, group, rules):
    repeat(c, "ALTER ROLE app PASSWORD 'second'")
    rules.write_text("host all app all scram-sha-256\n" + rules.read_text())
    node.rows("SELECT pg_reload_conf()", cluster_route="local")
    wait_until(lambda: f"group {group}: host rules were read again" in node.log(), "the reload")
    assert node.rows("SELECT count(*) FROM t", user="app", password="second", cluster_route="any") == [(str(ROWS),)]
    try:
        node.connect(user="app", password="first", cluster_route="any")
        raise AssertionError("the old password is accepted")
    except PgError as e:
        assert e.sqlstate == "28P01", e
    assert web.query(node, "SELECT 1", headers={"rustdb-cluster-route": "any"}).sqlstate == "0A000"


def clients_coordinate_in_the_group_of_their_node():
    with contextlib.ExitStack() as stack:
        rules = pathlib.Path(stack.enter_context(tempfile.NamedTemporaryFile()).name)
        rules.write_text("host all all all trust\n")
        beside_the_nodes = f"hba_file=../../{rules.name}"
        c = stack.enter_context(Cluster(PROGRAM, *SMALL, "--set", "cluster_election_timeout=5s",
                                        "--set", "cluster_drain_clients=off", "--set", beside_the_nodes))

        def is_served_by_home(node):
            return node.rows("SELECT rustdb_node_id()", cluster_route="any") == [(str(c.leader().node_id()),)]
        repeat(c, "CREATE ROLE app SUPERUSER LOGIN PASSWORD 'first'; CREATE TABLE plain (k serial, note text)")
        assert is_served_by_home(c.followers()[0])
        distribute(c)
        node, group = other_leader(c)
        here = [(str(node.node_id()), "f")]
        wait_until(lambda: node.rows("SELECT rustdb_node_id(), pg_is_in_recovery()", cluster_route="any") == here,
                   "a session in the node's group")
        with contextlib.closing(node.connect(cluster_route="any", timeout=PATIENCE_SECONDS)) as session:
            for sql in ("CREATE TABLE u (k int)", "CREATE TEMP TABLE u (k int)",
                        "ALTER SYSTEM SET work_mem = '8MB'", "TABLE rustdb_nodes"):
                assert refusal(session, sql) == "0A000", sql
            for door in (node, c.leader()):
                with concurrent.futures.ThreadPoolExecutor() as pool:
                    sleep = pool.submit(refusal, session, "SELECT pg_sleep(80)")
                    wait_until(lambda: cancel_at(door, session) or sleep.done(), "the cancel request")
                    assert sleep.result() == "57014"
            check_logins(c, node, group, rules)
            session.query("BEGIN; UPDATE t SET n = 7; INSERT INTO plain (note) VALUES ('from a group'); COMMIT")
            assert repeat(c, "SELECT sum(n), (SELECT note FROM plain) FROM t") == [(str(7 * ROWS), "from a group")]
            order(c, f"SELECT rustdb_drain_node({node.node_id()})")
            wait_until(lambda: str(group) not in directories(node), "the end of the group")
            assert session.query("TABLE rustdb_nodes")[0].rows  # the session has moved to home
        assert is_served_by_home(node)
        kept = wait_until(lambda: list(pathlib.Path(node.data, "group-audit").glob(f"{group}-*/audit")), "its audit")
        assert tool("audit", "verify", kept[0].parent)[0] == 0
        serves_all_rows(c)


def groups_follow_the_nodes_to_five_and_back():
    with Cluster(PROGRAM, *SMALL) as c:
        distribute(c)
        for node in [c.invite(), c.invite()]:
            node.start()
        wait_until(lambda: len(layout(c)) > 3, "a new group")
        c.leader().kill()
        next(node for node in c.nodes if not node.is_running()).start()
        c.settle()
        evens_out(c, c.nodes)
        serves_all_rows(c)

        for node in c.nodes:
            node.kill()
        for node in c.nodes:
            node.launch()
        evens_out(c, c.nodes)
        serves_all_rows(c)

        # The node that is away misses the end of a group, and the removal of some of its replicas.
        *staying, away, leaving = c.nodes
        away.kill()
        repeat(c, f"SELECT rustdb_drain_node({leaving.node_id()})")
        wait_until(lambda: len(layout(c)) == 4, "the end of a group")
        away.start()
        c.settle()
        evens_out(c, [*staying, away])
        wait_until(lambda: not directories(leaving), "the deletion of the drained node's replicas")
        for node in (leaving, away):
            order(c, f"SELECT rustdb_remove_node(id) FROM rustdb_nodes WHERE address = '{node.address}'")
            assert node.process.wait(PATIENCE_SECONDS) == 0
        evens_out(c, staying)
        serves_all_rows(c)
        assert [node.stop() for node in staying] == [0, 0, 0]


def a_dead_node_is_replaced():
    with Cluster(PROGRAM, *SMALL, size=4) as c:
        distribute(c)
        groups = evens_out(c, c.nodes)
        dead = next(node for node in c.followers() if groups[1][node.node_id()] == "follower")
        dead.kill()
        for node in c.running():
            wait_until(lambda: [node.rows("ALTER SYSTEM SET cluster_replace_after = 5", cluster_route="local"),
                                node.rows("SELECT pg_reload_conf()", cluster_route="local")], "a reload")
        wait_until(lambda: len(c.leader().rows("TABLE rustdb_nodes")) == 3, "the end of the dead node's job")
        evens_out(c, c.running())
        serves_all_rows(c)


def a_silent_node_breaks_its_streams():
    with Cluster(PROGRAM, *SMALL, proxied=True) as c:
        distribute(c)
        for is_paused in (True, False):
            victim, _ = other_leader(c)
            others = [node for node in c.nodes if node is not victim]
            with contextlib.closing(c.leader().connect(timeout=PATIENCE_SECONDS)) as session:
                session.query("BEGIN; UPDATE t SET n = -1")
                if is_paused:
                    victim.pause()
                else:
                    c.network.separate([victim], others)
                try:
                    session.query("UPDATE t SET n = -2")
                    raise AssertionError("a silent node has answered")
                except PgError as e:
                    assert e.sqlstate.startswith("08"), e
            serves_all_rows(c, others)
            victim.resume()
            c.network.heal()
        evens_out(c, c.nodes)
        serves_all_rows(c)


def damage_costs_only_the_damaged_replica():
    with Cluster(PROGRAM, *SMALL) as c:
        distribute(c)
        victim, _ = other_leader(c)
        first, second = (pathlib.Path(victim.data, "groups", name) for name in directories(victim))

        def ids():
            return [(folder / "rustdb.member").read_text().split()[0] for folder in (first, second)]
        old_id, kept = victim.node_id(), ids()
        victim.kill()
        pathlib.Path(victim.data, "raft").unlink()
        victim.start()
        c.settle()
        evens_out(c, c.nodes)
        new_id = victim.node_id()
        assert new_id != old_id and ids() == kept

        for harm in (lambda: (first / "raft").unlink(), lambda: (first / "rustdb.node").write_text("damage"),
                     lambda: shutil.rmtree(first)):
            victim.kill()
            before = ids()
            harm()
            victim.start()
            wait_until(lambda: ids()[0] not in ("0", before[0]), "a new replica")
            evens_out(c, c.nodes)
            assert ids()[1] == kept[1] and victim.node_id() == new_id
        serves_all_rows(c)


def is_in_the_clear(folder):
    return any(MARK.encode() in path.read_bytes() for path in pathlib.Path(folder).rglob("*") if path.is_file())


def keys_and_the_archive_reach_all_groups():
    with tempfile.TemporaryDirectory() as folder:
        key, archive = pathlib.Path(folder, "key"), pathlib.Path(folder, "archive")
        key.write_text(os.urandom(32).hex() + "\n")
        with Cluster(PROGRAM, *SMALL, "--set", "checkpoint_timeout=30s") as c:
            def reload(*settings):
                for node in c.nodes:
                    for sql in (*(f"ALTER SYSTEM SET {setting}" for setting in settings), "SELECT pg_reload_conf()"):
                        wait_until(lambda: [node.rows(sql, cluster_route="local")], sql)

            def is_on(key_id):
                return all(node.rows("SELECT state, key_id FROM rustdb_encryption", cluster_route="local") ==
                           [("on", key_id)] for node in c.nodes)
            distribute(c)
            evens_out(c, c.nodes)
            assert all(is_in_the_clear(f"{node.data}/groups") for node in c.nodes)
            reload(f"encryption_key_file = '{key}'")
            (key_id,), = repeat(c, "SELECT rustdb_encrypt('chacha20-poly1305')")
            c.add_node(*("--set", f"encryption_key_file={key}"))
            groups = evens_out(c, c.nodes)
            wait_until(lambda: is_on(key_id), "the end of the conversion", 2 * PATIENCE_SECONDS)
            serves_all_rows(c)
            assert not any(is_in_the_clear(node.data) for node in c.nodes)

            key.write_text(os.urandom(32).hex() + "\n" + key.read_text())
            reload(f"archive_directory = '{archive}'", "archive_timeout = 1")
            for node in c.nodes:
                for group in directories(node):
                    wait_until(lambda: f"group {group}: the keyring is now sealed" in node.log(), "the new master key")
            serves_all_rows(c)
            wait_until(lambda: all(os.listdir(archive / f"group-{group}") for group in groups if group != 1),
                       "an archive of each group")
            key.write_text(key.read_text().splitlines()[0] + "\n")
            for node in c.nodes:
                node.kill()
            for node in c.nodes:
                node.launch()
            serves_all_rows(c)


def the_tools_cover_all_groups():
    with Cluster(PROGRAM, *SMALL, size=4) as c:
        distribute(c)
        groups = evens_out(c, c.nodes)
        serves_all_rows(c)
        wait_until(lambda: c.leader().rows("SELECT count(DISTINCT (group_id, replayed_lsn)) FROM rustdb_replicas") ==
                   [("4",)], "equal replicas")
        survivor = next(node for node in c.nodes if len(directories(node)) < len(groups) - 1)
        missing, = {str(group) for group in groups if group != 1} - set(directories(survivor))
        donor = next(node for node in c.nodes if missing in directories(node))
        assert survivor.stop() == 0
        for node in c.running():
            node.kill()

        status, text = tool("check", survivor.data)
        assert status == 0 and "all is well" in text, text
        replica = f"{survivor.data}/groups/{directories(survivor)[0]}"
        for command in (("cluster", "force", replica), ("serve", "--data", replica), ("repair", replica),
                        ("repair", survivor.data)):
            status, text = tool(*command)
            assert status != 0 and "node" in text, text
        copy = shutil.copytree(survivor.data, f"{survivor.folder}/copy", ignore=shutil.ignore_patterns(".s.*"))
        with open(f"{copy}/groups/{directories(survivor)[0]}/data", "r+b") as data:
            data.seek(2 << 20)
            data.write(b"damage" * 100000)
        status, text = tool("check", copy)
        assert status != 0 and f"group {directories(survivor)[0]}: " in text, text

        status, text = tool("cluster", "force", survivor.data)
        assert status != 0 and f"no replica of group {missing}" in text, text
        shutil.copytree(f"{donor.data}/groups/{missing}", f"{survivor.data}/groups/{missing}")
        status, text = tool("cluster", "force", survivor.data)
        assert status == 0, text
        survivor.start()
        serves_all_rows(c)


CASES = (three_nodes_lead_three_groups_and_outlast_a_kill, clients_coordinate_in_the_group_of_their_node,
         groups_follow_the_nodes_to_five_and_back, a_dead_node_is_replaced, a_silent_node_breaks_its_streams,
         damage_costs_only_the_damaged_replica, keys_and_the_archive_reach_all_groups, the_tools_cover_all_groups)
WANTED = sys.argv[2] if len(sys.argv) > 2 else CASES[0].__name__
tap.run(*(case for case in CASES if WANTED == "all" or WANTED in case.__name__))
