"""Feeds, slots, projections and live queries over distributed tables, and followers that read shards.

    tests/shards/test_shard_changes.py PROGRAM [all | CASE...]

`all` adds failovers, the order of commits on real nodes, and the planted bugs.
"""
import collections
import concurrent.futures
import contextlib
import json
import os
import random
import sys
import threading
from unittest import mock

import subscribers
import tap
from answers import cells, value
from cluster import Cluster, wait_until
from commit_steps import Steps
from pgwire import PgError
from server import Server
from shards import Shards
from streams import Pgoutput, lsn, refusal

PROGRAM, CHOSEN = sys.argv[1], sys.argv[2:]
HOME, ACCOUNTS = 1, 30
SPREAD, HISTORY = "distributed_by = k", "history = '1 hour'"
LONG = "(select string_agg(md5(i::text), '') from generate_series(1, 900) i)"
BANK = f"""create table account (k int primary key, n int) with ({HISTORY}); create table total as select 0 n;
           alter table total replica identity full; insert into account select generate_series(1, {ACCOUNTS}), 0"""
PAIRS = "select a.k % 3 g, count(*), sum(a.n * b.n), max(b.n) from account a join account b on b.k = a.k + 1 group by 1"


def connect(server=None, **more):
    return contextlib.closing((server or DB).connect(timeout=120, **more))


@contextlib.contextmanager
def fresh(sql, server=None):
    with connect(server) as c:
        c.query("drop publication if exists p; drop schema public cascade; create schema public")
        c.query(sql)
        yield c


def key_in(c, table, group):
    return value(c, f"select min(k) from generate_series(1, {ACCOUNTS}) k, rustdb_shards where group_id = {group} "
                    f"and table_name = '{table}'::regclass and shard = rustdb_shard_of('{table}', k)")


def move(c, table, key, group):
    c.query(f"select rustdb_move_shard(rustdb_shard_of('{table}', {key}), {group})")
    c.query("select rustdb_cluster_wait()")


def await_wait(c, condition):
    wait_until(lambda: cells(c, f"select from pg_stat_activity where {condition}"), condition)


def changes_by_key(c, table):
    """For each transaction, the changes of each key in their order, with the events of the whole table between them."""
    found = collections.defaultdict(lambda: [collections.defaultdict(list)])
    for position, op, old, new in cells(c, f"select lsn, op, old, new from rustdb_changes('{{{table}}}')"):
        if op == "truncate":
            found[position].append(collections.defaultdict(list))
        elif op != "schema":
            found[position][-1][json.loads(old or new)["k"]].append((op, old, new))
    return list(found.values())


def changes_equal_those_of_a_plain_table():
    with fresh("create type mood as enum ('sad', 'glad'); create table r (id int primary key) with (reference)") as c:
        for table, options in ("plain", HISTORY), ("spread", f"{HISTORY}, {SPREAD}"):
            for sql in (
                "create table @ (k int primary key, gone int, v text, m mood, x numeric, f float8, "
                f"r int references r on delete cascade) with ({options}); alter table @ drop gone",
                "insert into r values (1); insert into @ select g, g, 'sad', 'NaN', '-0' from generate_series(1, 20) g",
                *(f"update @ set v = {LONG}, r = 1 where k = {k}" for k in range(1, 7)),
                *(f"update @ set m = 'glad' where k = {k}" for k in range(1, 7)),
                "insert into @ select generate_series(15, 25) on conflict (k) do update set v = ''",
                "begin; update @ set x = 1; savepoint s; delete from @; rollback to s; update @ set x = 2; commit",
                "begin; update @ set x = 3; savepoint s; alter table @ add y int; update @ set y = 1; "
                "rollback to s; commit",
                "update @ set x = 4; alter table @ alter x type int, add z serial; alter table @ drop z; "
                "update @ set x = 5",
                "begin; delete from @; rollback",
                """create procedure @_bump(t int) language plpgsql as $$ begin
                       update @ set x = x + 1 where k = t; update @ set x = x + 1 where k = t;
                       begin delete from @ where k = t; raise 'no'; exception when raise_exception then end; end $$""",
                *(f"call @_bump({k})" for k in range(1, 13)),
                """create function @_late() returns trigger language plpgsql as
                       'begin update @ set v = ''late'' where k = new.k + 1; return null; end';
                   create constraint trigger late after update of f on @ initially deferred for each row
                       execute function @_late()""",
                *(f"update @ set f = 1 where k = {k}" for k in range(7, 13)),
                "vacuum freeze @", "vacuum full @", "delete from r",
                "update @ set x = 0; truncate @; insert into @ select generate_series(1, 9)",
                f"set local work_mem = '64kB'; insert into @ select g, {LONG} from generate_series(101, 250) g",
            ):
                c.query(sql.replace("@", table))
            c.query(f"copy {table} (k) from stdin", b"31\n32\n33\n34\n35\n")
        assert len(changes_by_key(c, "plain")) > 35 and changes_by_key(c, "spread") == changes_by_key(c, "plain")


def published(c, slot="s"):
    decoder = Pgoutput()
    found = cells(c, f"select data from pg_logical_slot_get_binary_changes('{slot}', null, null, "
                     "'proto_version', '1', 'publication_names', 'p')")
    messages = (decoder.decode(bytes.fromhex(data[2:])) for data, in found)
    return sorted((m[0], m[1], int(m[-1][0])) for m in messages if m[0] in "IUD")


def publications_work_in_both_orders():
    schema = "create table t (k int primary key) partition by range (k); create table t1 partition of t default"
    for what, name, keys in (("all tables", "t1", range(1, 20)), ("tables in schema public", "t1", range(1, 20)),
                             ("table t where (k > 9) with (publish_via_partition_root)", "t", range(10, 20))):
        steps = ["select rustdb_distribute('t', 'k')", f"create publication p for {what}",
                 "select pg_create_logical_replication_slot('s', 'pgoutput', true)"]
        for order in steps, steps[::-1], steps[2:] + steps[:2]:
            with fresh(schema + "; insert into t select generate_series(51, 60)") as c:
                for sql in order:
                    c.query(sql)
                    c.query("begin; insert into t select generate_series(1, 19); rollback")
                c.query("insert into t select generate_series(1, 19)")
                c.query("select rustdb_undistribute('t')")
                assert published(c) == [("I", f"public.{name}", k) for k in keys], order
                c.query("select pg_drop_replication_slot('s')")


def only_wanted_tables_involve_home():
    def writes_in_home():
        before = value(c, "select last_lsn from rustdb_event_store")
        c.query(f"insert into t values ({key_in(c, 't', 2)})")
        return value(c, "select last_lsn from rustdb_event_store") != before

    with fresh(f"create table t (k int) with ({SPREAD}); create publication p") as c:
        c.query("select pg_create_logical_replication_slot('s', 'pgoutput', true)")
        assert not writes_in_home()
        c.query("select pg_create_logical_replication_slot('all', 'test_decoding', true)")
        assert writes_in_home()
        c.query(f"insert into t select {key_in(c, 't', 3)} from generate_series(1, 5000)")
        found = cells(c, "select lsn from pg_logical_slot_get_changes('all', null, null) where data !~ '^BEGIN'")
        positions = [lsn(position) for position, in found]
        assert len(positions) == 5003 and positions == sorted(set(positions))
        c.query("select pg_drop_replication_slot('all'), pg_drop_replication_slot('s')")
        wait_until(lambda: not writes_in_home(), "the end of forwarding")


def a_new_consumer_reaches_all_groups(server=None):
    with fresh(f"create table t (k int) with ({SPREAD})", server) as c:
        c.query("insert into t select generate_series(1, 20)")
        c.query("insert into t values (1), (2), (3); create materialized view m with (incremental) as "
                "select count(*) from t; insert into t select generate_series(1, 7)")
        c.query("insert into t select generate_series(1, 20)")
        c.query("select rustdb_wait('m')")
        assert value(c, "table m") == "50"


def a_slots_snapshot_meets_its_stream():
    with fresh(f"create table t (k int) with ({SPREAD}); create publication p for table t") as c, \
            connect(replication="database") as sender:
        c.query("insert into t select generate_series(1, 10)")
        name = cells(sender, "CREATE_REPLICATION_SLOT s LOGICAL pgoutput (SNAPSHOT 'export')")[0][2]
        c.query("insert into t select generate_series(11, 20)")
        c.query(f"begin isolation level repeatable read; set transaction snapshot '{name}'")
        assert cells(c, "select count(*), max(k) from t") == [["10", "10"]]
        c.query("commit")
        assert published(c) == [("I", "public.t", k) for k in range(11, 21)]
        c.query("select pg_drop_replication_slot('s')")


def a_projection_begins_between_two_commits(server=None, waits="wait_event = 'CommitDecision'"):
    """The fill meets a commit that has its shared timestamp, and has not arrived in home."""
    server = server or DB
    with fresh(f"create table t (k int) with ({SPREAD}); "
               "create materialized view m with (incremental) as select count(*) from t", server) as c, \
            connect(server) as writer, connect(server) as filler:
        with server.steps.doing("fail", ("marked", HOME)), contextlib.suppress(PgError):
            writer.query("insert into t select generate_series(1, 20)")
            raise tap.Skip("needs a build with slow checks")
        c.query("select rustdb_wait('m')")
        with server.steps.doing("hold", ("raised", HOME)):
            writer.send_query("insert into t select generate_series(1, 20)")
            server.steps.await_held("raised", HOME)
            filler.send_query("refresh materialized view m")
            await_wait(c, f"query ~ '^refresh' and {waits}")
        writer.read_results()
        filler.read_results()
        c.query("select rustdb_wait('m')")
        assert value(c, "table m") == "20"


class Transfers:
    """Clients that keep the sum of all accounts equal to `total`."""

    def __init__(self, *dialers):
        self.commits, self.stop = 0, threading.Event()
        self.pool = concurrent.futures.ThreadPoolExecutor(len(dialers))
        self.clients = [self.pool.submit(self.run, dial, random.Random(i)) for i, dial in enumerate(dialers)]

    def run(self, dial, chance):
        while not self.stop.wait(0.05):
            try:
                with dial() as c:
                    while not self.stop.wait(0.01):
                        a, b = sorted(chance.sample(range(1, ACCOUNTS + 1), 2))
                        other = chance.choice((f"account set n = n - 1 where k = {b}", "total set n = n + 1"))
                        c.query(f"update account set n = n + 1 where k = {a}; update {other}")
                        self.commits += 1
            except PgError as e:
                assert e.sqlstate[:2] in ("08", "40", "57"), e
            except OSError:
                pass

    def go_on(self, commits=15):
        goal = self.commits + commits
        wait_until(lambda: self.commits >= goal or any(client.done() for client in self.clients), "more transfers")

    def close(self):
        self.stop.set()
        for client in self.clients:
            client.result()


def replay_feed(server, last):
    """The accounts by the HTTP feed, up to the row `last`. Each change must continue the one before."""
    copy = {}
    with subscribers.changes(server, "http/1.1", "account", after="oldest") as feed:
        while last not in copy:
            event = feed.next()
            assert event["event"] in ("change", "commit", "position"), event
            if event.get("op") == "truncate":
                copy.clear()
            elif event.get("op") in ("insert", "update"):
                assert copy.get(event["new"]["k"]) == event["old"], (copy, event)
                copy[event["new"]["k"]] = event["new"]
    return [[str(k), str(row["n"])] for k, row in sorted(copy.items())]


def subscribe(subscriber, *servers):
    hosts, ports = (",".join(str(getattr(s, part)) for s in servers) for part in ("host", "port"))
    with connect(subscriber) as c:
        c.query(BANK + "; truncate account, total")
        c.query(f"create subscription s connection 'host={hosts} port={ports} user=postgres dbname=postgres' "
                "publication p")


def check_consumers(server, subscriber):
    with connect(server) as c, connect(subscriber) as copy:
        c.query("insert into account values (99, 0)")
        accounts = cells(c, "table account order by k")
        assert replay_feed(server, 99) == accounts
        c.query("select rustdb_wait('m')")
        assert cells(c, "table m order by 1") == cells(c, PAIRS + " order by 1")
        wait_until(lambda: cells(copy, "table account order by k") == accounts, "the subscriber")
        assert replay_feed(subscriber, 99) == accounts
        copy.query("drop subscription s")


def consumers_follow_transfers_and_moves():
    with fresh(f"{BANK}; create publication p for all tables; "
               f"create materialized view m with (incremental) as {PAIRS}") as c, Server(PROGRAM) as subscriber, \
            subscribers.live(DB, "http/1.1", PAIRS) as joined, \
            subscribers.live(DB, "http/1.1", "select k, rank() over (order by n) from account") as ranked:
        with contextlib.closing(Transfers(connect, connect)) as load:
            load.go_on()
            c.query("select rustdb_distribute('account', 'k')")
            subscribe(subscriber, DB)
            for source, target in (2, HOME), (HOME, 3), (3, 2):
                load.go_on()
                move(c, "account", key_in(c, "account", source), target)
            load.go_on()
        check_consumers(DB, subscriber)
        for live, sql in (joined, PAIRS), (ranked, "select k, rank() over (order by n) from account"):
            while sorted(cells(c, sql)) != sorted([*map(str, json.loads(row).values())]
                                                  for row in live.rows.elements()):
                assert (event := live.next())["event"] not in ("error", "end"), event


class SteppedCluster(Cluster):
    def new_node(self, *options, data=None):
        node = super().new_node(*options, data=data)
        node.steps = Steps(node, skew_ms=3)
        return node


@contextlib.contextmanager
def bank_on_nodes(election_timeout="20s"):
    """The consumers are older than the further groups."""
    settings = "--set", "buffer_pool_size=16MB", "--set", f"cluster_election_timeout={election_timeout}"
    with SteppedCluster(PROGRAM, *settings) as cluster:
        cluster.leader().rows(f"{BANK}; create publication p for all tables; "
                              f"create materialized view m with (incremental) as {PAIRS}")
        cluster.leader().rows("select rustdb_distribute('account', 'k')")
        cluster.settle()
        yield cluster


def dialers(cluster):
    return (lambda node=node: connect(node, cluster_route="any") for node in cluster.nodes)


def consumers_survive_failovers():
    with bank_on_nodes("4s") as cluster, Server(PROGRAM) as subscriber:
        with contextlib.closing(Transfers(*dialers(cluster))) as load:
            subscribe(subscriber, cluster.nodes[1])
            for choose in cluster.leader, lambda: cluster.followers()[-1]:
                load.go_on(60)
                victim = choose()
                victim.kill()
                load.go_on(30)
                victim.start()
                cluster.settle()
        check_consumers(cluster.leader(), subscriber)


def a_commit_does_not_overtake_a_part():
    with bank_on_nodes() as cluster, connect(home := cluster.leader()) as c, connect(home) as second, \
            connect(home, cluster_key=f"account:{(key := key_in(c, 'account', 2))}") as first:
        add = f"update account set n = n + 1 where k = {key}"
        first.query(f"begin isolation level serializable; {add}")
        c.query("update total set n = 1")
        first.query("commit")
        c.query("update account set n = 0")
        for call in "rustdb_wait('m')", "pg_create_logical_replication_slot('s', 'pgoutput')":
            assert "outside the home group" in refusal(first.query, f"select {call}")
        with home.steps.doing("fail", ("finish", HOME), ("resolve", HOME)):
            first.query(add)
            second.send_query(add)
            await_wait(c, f"application_name <> 'group participant' and query = '{add}' and wait_event = "
                          f"'CommitDecision' or exists (select from account where k = {key} and n = 2)")
        second.read_results()
        wait_until(lambda: not cells(c, "table rustdb_distributed_transactions"), "the end of the parts")
        c.query("insert into account values (99, 0)")
        assert replay_feed(home, 99) == cells(c, "table account order by k")


def followers_read_one_snapshot_of_all_groups():
    def read(sql):
        try:
            return [result.rows[0][0] for result in reader.query(sql) if result.rows]
        except PgError as e:
            assert e.sqlstate == "40001", e
            reader.query("rollback")
            return read(sql)

    with bank_on_nodes() as cluster, connect(cluster.leader()) as c, \
            connect(cluster.followers()[0], cluster_route="local") as reader:
        c.query("create function held() returns bigint stable language plpgsql as "
                "'begin return (select sum(n) from account); end'")
        assert value(reader, "select pg_is_in_recovery()") == "t"
        with contextlib.closing(Transfers(*dialers(cluster))) as load:
            for i in range(30):
                if i % 10 == 5:
                    c.query(f"select rustdb_move_shard(rustdb_shard_of('account', {i}), {i // 10 + 1})")
                load.go_on(1)
                assert read("select (select sum(n) from account) - n from total") == [b"0"]
                assert read("select held() - n from total") == [b"0"]
                first, second = read("begin isolation level repeatable read; table total; select held(); commit")
                assert first == second
        cluster.settle()
        for k in range(1, 9):
            c.query(f"update account set n = 1000 where k = {k}")
            assert read(f"select n from account where k = {k}") == [b"1000"]
        for sql in "delete from account", "table account for update":
            assert "read-only" in refusal(reader.query, sql)
        c.query("alter table account add note text default 'new'")
        assert read("select count(note) from account") == [b"%d" % ACCOUNTS]


def a_follower_reads_home_beside_a_transaction_in_doubt():
    with bank_on_nodes() as cluster, connect(home := cluster.leader()) as c, \
            connect(home, cluster_key=f"account:{(key := key_in(c, 'account', 2))}") as writer, \
            connect(cluster.followers()[0], cluster_route="local", cluster_max_staleness="1h") as reader:
        c.query("create function held() returns int stable language plpgsql as 'begin return (table total); end'")
        wait_until(lambda: cells(reader, "select held()"), "the replay")
        reader.query("set statement_timeout = '20s'; set default_transaction_isolation = 'repeatable read'")
        with home.steps.doing("fail", ("finish", HOME), ("resolve", HOME)):
            writer.query(f"update account set n = 1 where k = {key}")
            assert value(reader, "table total") == value(reader, "begin; table total") == "0"
            if not cells(c, "table rustdb_distributed_transactions"):
                raise tap.Skip("needs a build with slow checks")
            assert "08006" in refusal(reader.query, f"select from account where k = {key}")
            reader.query("rollback; begin isolation level read committed")
            assert value(reader, "select held()") == "0"
            reader.query("commit; set cluster_single_group = on")
            assert value(reader, f"select n from account where k = {key}") == "1"


def a_failed_projection_fails_the_sessions_of_all_groups():
    with bank_on_nodes() as cluster, connect(cluster.leader()) as c, \
            connect(cluster.leader(), cluster_key=f"account:{key_in(c, 'account', 2)}") as placed:
        c.query("create table divisor (n int primary key); insert into divisor values (1);"
                "create materialized view quotient with (incremental) as select 6 / n from divisor")
        assert value(placed, "table quotient") == "6"
        c.query("update divisor set n = 0")
        wait_until(lambda: cells(c, "select name from rustdb_projections where state = 'failed'") == [["quotient"]],
                   "the failure")
        assert "55000" in refusal(placed.query, "table quotient")
        c.query("update divisor set n = 2")
        c.query("select rustdb_wait('quotient')")
        assert value(placed, "table quotient") == "3"


def analyze_reaches_the_sessions_of_all_groups():
    def is_described(session, n):
        return cells(session, """select s.n_distinct, e.n_distinct from pg_stats s join pg_stats_ext e using (tablename)
                                where tablename = 'wide' and attname = 'k'""") == [[str(n), f'{{"1, -1": {n}}}']]

    with bank_on_nodes() as cluster, connect(cluster.leader()) as c, \
            connect(cluster.leader(), cluster_key=f"account:{key_in(c, 'account', 2)}") as placed:
        c.query(f"create table wide (k int) with ({SPREAD}); create statistics pairs on k, (k % 2) from wide; "
                "insert into wide select g % 50 from generate_series(1, 2000) g; analyze wide")
        assert is_described(c, 50) and is_described(placed, 50)
        placed.query("insert into wide select g % 70 from generate_series(1, 2000) g; analyze wide")
        assert is_described(c, 70) and is_described(placed, 70)
        c.query("alter system set autovacuum_naptime = '1s'")
        c.query("select pg_reload_conf(); insert into wide select g % 90 from generate_series(1, 2000) g")
        wait_until(lambda: is_described(c, 90), "the automatic ANALYZE")


def is_found(case, *arguments):
    try:
        case(*arguments)
    except AssertionError:
        return True
    return False


def shards():
    server = Shards(PROGRAM)
    server.steps = Steps(server)
    return server


def planted_bugs_are_found():
    with mock.patch.dict(os.environ, RDB_PLANT="consumer_starts_in_home_alone"), shards() as planted:
        assert is_found(a_new_consumer_reaches_all_groups, planted)
    with mock.patch.dict(os.environ, RDB_PLANT="no_alignment"), shards() as planted:
        # Its participants wait at the marks, which the view does not show.
        assert is_found(a_projection_begins_between_two_commits, planted, "now() - query_start > '2 s'")
    with mock.patch.dict(os.environ, RDB_PLANT="events_overtake_parts"):
        assert is_found(a_commit_does_not_overtake_a_part)


CASES = [changes_equal_those_of_a_plain_table, publications_work_in_both_orders, only_wanted_tables_involve_home,
         a_new_consumer_reaches_all_groups, a_slots_snapshot_meets_its_stream, a_projection_begins_between_two_commits,
         consumers_follow_transfers_and_moves, followers_read_one_snapshot_of_all_groups]
if CHOSEN:
    CASES += [a_commit_does_not_overtake_a_part, a_follower_reads_home_beside_a_transaction_in_doubt,
              analyze_reaches_the_sessions_of_all_groups, a_failed_projection_fails_the_sessions_of_all_groups,
              consumers_survive_failovers, planted_bugs_are_found]
with shards() as DB:
    tap.run(*(case for case in CASES if CHOSEN in ([], ["all"]) or case.__name__ in CHOSEN))
