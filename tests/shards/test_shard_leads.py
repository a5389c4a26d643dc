"""A move that nobody asked for gives no client an error: sessions follow it, and it waits for those that cannot.

    tests/shards/test_shard_leads.py PROGRAM
"""
import concurrent.futures
import contextlib
import re
import select
import sys
import threading

import tap
import web
from answers import one, sqlstate
from cluster import PATIENCE_SECONDS, Cluster, wait_until
from pgwire import PgError

PROGRAM = sys.argv[1]
SETTINGS = ("buffer_pool_size=16MB", "cluster_election_timeout=5s", "cluster_drain_timeout=1min",
            "cluster_session_wait=-1")


@contextlib.contextmanager
def distributed(size, *more):
    with Cluster(PROGRAM, *(word for setting in SETTINGS + more for word in ("--set", setting)), size=size) as c:
        c.leader().rows("""create table t (k int primary key, v int) with (distributed_by = 'k', shards = 12);
                           insert into t select generate_series(1, 100), 0""")
        c.settle()
        wait_until(lambda: is_even(c), "even leads")
        yield c


def is_even(c):
    """Each running node leads one group, and there is no other."""
    (counts,) = c.leader().rows("""select count(distinct group_id), count(distinct node) filter (where role = 'leader')
                                   from rustdb_replicas""")
    return counts == (str(len(c.running())),) * 2


def awaited(c):
    text = web.request(c.leader(), "GET", "/metrics", user=None).body.decode()
    return sum(map(int, re.findall(r"^rustdb_group_awaited_sessions\S* (\d+)", text, re.M)))


def configure(node, setting):
    node.rows(f"alter system {setting}")
    node.rows("select pg_reload_conf()")


class Pool(contextlib.ExitStack):
    """At each running node, a session with cluster_route = any and one with a key of each further group."""

    def __init__(self, c, moves="off"):
        super().__init__()
        keys = c.leader().rows("""select min(k) from generate_series(1, 100) k join rustdb_shards
                                  on shard = rustdb_shard_of('t', k) where group_id > 1 group by group_id""")
        options = [{"cluster_route": "any"}, *({"cluster_key": f"t:{key}"} for key, in keys)]
        self.places = [(node, option | {"cluster_move_sessions": moves}) for node in c.running() for option in options]
        self.sessions = [self.connect(place) for place in self.places]
        self.callback(lambda: [session.close() for session in self.sessions])
        self.use()

    @staticmethod
    def connect(place):
        node, option = place
        return node.connect(timeout=PATIENCE_SECONDS, **option)

    def use(self):
        """Returns True, and raises no PgError, which wait_until would pass over."""
        for session in self.sessions:
            try:
                assert one(session, "select count(*) from t") == "100"
            except (OSError, PgError) as e:
                raise AssertionError(f"a session has ended: {e!r}") from e
        return True

    def recycle(self):
        """Each new session comes before the old one goes, so no group is empty by chance."""
        for i, place in enumerate(self.places):
            old, self.sessions[i] = self.sessions[i], self.connect(place)
            old.close()


def stop_a_voter(c):
    """One that does not lead home. Another node then leads two groups, and all know that."""
    (address,), *_ = c.leader().rows("""select address from rustdb_nodes join rustdb_replicas on node = id
                                        where group_id = 1 and role = 'follower'""")
    node = next(node for node in c.nodes if node.address == address)
    assert node.stop() == 0
    leaders = f"""select count(*) = {c.size} from rustdb_replicas join rustdb_nodes on node = id
                  where role = 'leader' and address <> '{address}'"""
    wait_until(lambda: all(other.rows(leaders, cluster_route="local") == [("t",)] for other in c.running()), "leaders")
    return node


def await_waiting(c, pool):
    wait_until(lambda: pool.use() and awaited(c) > 0, "a move that waits")
    assert not is_even(c)
    wait_until(lambda: any("a move waits for the group's sessions" in node.log() for node in c.running()), "the log")


def a_lead_waits_until_the_pool_has_recycled_its_sessions():
    with distributed(3) as c:
        node = stop_a_voter(c)
        with Pool(c) as pool:
            node.start()
            await_waiting(c, pool)
            c.leader().rows("select rustdb_rebalance()")
            c.settle()
            pool.use()
            wait_until(lambda: pool.use() and (is_even(c) or pool.recycle()), "even leads")
            pool.use()
        wait_until(lambda: awaited(c) == 0, "the metric")


def clients_that_come_and_go_meet_no_error():
    def visit(place, key, done):
        count = 0
        while not done.is_set():
            with contextlib.closing(Pool.connect(place)) as session:
                session.query(f"begin; update t set v = v + 1 where k = {key}")
                session.query("commit")
            count += 1
        return count

    with distributed(3) as c:
        node, done = stop_a_voter(c), threading.Event()
        with Pool(c) as pool:
            places = pool.places
        with concurrent.futures.ThreadPoolExecutor(len(places)) as threads:
            visits = [threads.submit(visit, place, key, done) for key, place in enumerate(places, 1)]
            try:
                node.start()
                wait_until(lambda: is_even(c), "even leads")
            finally:
                done.set()
        assert c.leader().rows("select sum(v) from t") == [(str(sum(v.result() for v in visits)),)]


def is_in_place(c, session, place):
    node, option = place
    key = option.get("cluster_key", "")[2:]
    wanted = f"rustdb_node_of('t', {key})" if key else f"':{node.port}'"
    number, address = one(session, f"select rustdb_node_id() || ' ' || coalesce({wanted}, '')").split(" ")
    return address.endswith(f":{c.nodes[int(number) - 1].port}")


@contextlib.contextmanager
def working(c, pool):
    """All sessions run transactions meanwhile. Yields a function that tells whether each is in its place."""
    def work(key, session, place):
        count = 0
        session.query(f"prepare bump as update t set v = v + 1 where k = {key}")
        while not done.wait(0.05):
            for text in ("begin", "execute bump", "commit"):
                session.query(text)
            count += 1
            placed[key - 1] = is_in_place(c, session, place)
        return count

    done, placed = threading.Event(), [False] * len(pool.sessions)
    with concurrent.futures.ThreadPoolExecutor(len(placed)) as threads:
        workers = [threads.submit(work, key, *pair) for key, pair in enumerate(zip(pool.sessions, pool.places), 1)]
        try:
            yield lambda: all(placed) or any(worker.done() for worker in workers)
        finally:
            done.set()
    assert c.leader().rows("select sum(v) from t") == [(str(sum(worker.result() for worker in workers)),)]


def sessions_follow_through_a_restart_and_a_drain():
    with distributed(3) as c, Pool(c, moves="on") as pool:
        node = c.followers()[0]
        kept = [pair for pair in zip(pool.sessions, pool.places) if pair[1][0] is not node]
        pool.sessions, pool.places = zip(*kept)
        with working(c, pool) as are_in_place:
            assert node.stop() == 0
            wait_until(are_in_place, "sessions at the next leader")
            node.start()
            wait_until(lambda: is_even(c), "even leads")
        wait_until(lambda: all(is_in_place(c, *pair) for pair in kept), "sessions at their leaders")
        c.leader().rows(f"select rustdb_drain_node({node.node_id()})")
        c.settle()
        pool.use()


def a_session_leaves_home_when_its_node_gets_a_group():
    with Cluster(PROGRAM, "--set", SETTINGS[0], "--set", SETTINGS[1], size=2) as c:
        place = c.nodes[1], {"cluster_route": "any"}
        plain, migration = Pool.connect(place), Pool.connect(place)
        migration.query("create table t (k int) with (distributed_by = 'k', shards = 2)")
        wait_until(lambda: one(migration, "select 1") and is_in_place(c, plain, place), "the move")
        c.settle()
        migration.query("alter table t add v int")


def the_wait_for_pinned_sessions_has_a_bound():
    with distributed(3, "cluster_session_wait=1s") as c:
        node = stop_a_voter(c)
        with Pool(c, moves="on") as pool:
            for number, session in enumerate(pool.sessions):
                session.query("listen news" if number % 2 else f"select pg_advisory_lock({number})")
            node.start()
            wait_until(lambda: is_even(c), "even leads")
            ended = select.select([session.sock for session in pool.sessions], [], [], PATIENCE_SECONDS)[0]
            assert {sqlstate(s.read_results) for s in pool.sessions if s.sock in ended} == {"57P01"}


def the_operator_forces_a_move():
    with distributed(3) as c:
        node = stop_a_voter(c)
        with Pool(c) as pool:
            node.start()
            await_waiting(c, pool)
            configure(c.leader(), "set cluster_keep_sessions = off")
            wait_until(lambda: is_even(c), "even leads")


def the_group_of_a_replaced_node_waits_to_retire():
    with distributed(4) as c:
        stop_a_voter(c)
        with Pool(c) as pool:
            configure(c.leader(), "set cluster_replace_after = 5")
            await_waiting(c, pool)
            says_why = "select from rustdb_cluster_jobs where state = 'running' and detail ~ 'cluster_keep_sessions'"
            wait_until(lambda: pool.use() and c.leader().rows(says_why), "the job's detail")
            pool.recycle()
            wait_until(lambda: pool.use() and is_even(c), "the end of the group")
            c.settle()
            pool.use()


tap.run(a_lead_waits_until_the_pool_has_recycled_its_sessions, clients_that_come_and_go_meet_no_error,
        sessions_follow_through_a_restart_and_a_drain, a_session_leaves_home_when_its_node_gets_a_group,
        the_wait_for_pinned_sessions_has_a_bound,
        the_operator_forces_a_move, the_group_of_a_replaced_node_waits_to_retire)
