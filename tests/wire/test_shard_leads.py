"""A move that nobody asked for gives no client an error: it waits for the sessions of the group.

    tests/wire/test_shard_leads.py PROGRAM
"""
import concurrent.futures
import contextlib
import pathlib
import re
import sys
import threading

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests"), str(ROOT / "tests/unit/build")]
import tap  # noqa: E402
import web  # noqa: E402
from answers import one  # noqa: E402
from cluster import PATIENCE_SECONDS, Cluster, wait_until  # noqa: E402
from pgwire import PgError  # noqa: E402

PROGRAM = sys.argv[1]
SETTINGS = ("buffer_pool_size=16MB", "cluster_election_timeout=5s", "cluster_drain_timeout=1min")


@contextlib.contextmanager
def distributed(size):
    with Cluster(PROGRAM, *(word for setting in SETTINGS for word in ("--set", setting)), size=size) as c:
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

    def __init__(self, c):
        super().__init__()
        keys = c.leader().rows("""select min(k) from generate_series(1, 100) k join rustdb_shards
                                  on shard = rustdb_shard_of('t', k) where group_id > 1 group by group_id""")
        options = [{"cluster_route": "any"}, *({"cluster_key": f"t:{key}"} for key, in keys)]
        self.places = [(node, option) for node in c.running() for option in options]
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
        the_operator_forces_a_move, the_group_of_a_replaced_node_waits_to_retire)
