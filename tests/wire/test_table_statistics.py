"""The counts of tables, indexes and databases, and the rows that EXPLAIN ANALYZE shows as removed.

    tests/wire/test_table_statistics.py PROGRAM
"""
import json
import pathlib
import socket
import sys
import time

import tap
from answers import wait_for_value
from cluster import Cluster
from server import Server
from shards import Shards
from pgwire import PgError

READS = "seq_scan, seq_tup_read, idx_scan, idx_tup_fetch"
WRITES = "n_tup_ins, n_tup_upd, n_tup_hot_upd, n_tup_del, n_live_tup"


def numbers(sql, connection=None):
    return tuple(v and int(v) for v in (connection or admin).query(sql)[-1].rows[0])


def table(name, columns=READS, view="pg_stat_user_tables", connection=None):
    return numbers(f"select {columns} from {view} where relid = '{name}'::regclass", connection)


def index(name, columns="idx_scan, idx_tup_read, idx_tup_fetch", view="pg_stat_user_indexes"):
    return numbers(f"select {columns} from {view} where indexrelname = '{name}'")


def count(*statements):
    """Runs them after a reset, in a session that then stays idle."""
    admin.query("select pg_stat_reset()")
    for sql in statements:
        worker.query(sql)


def sqlstate(connection, sql):
    try:
        connection.query(sql)
    except PgError as e:
        return e.sqlstate
    return ""


def removed(sql):
    def walk(node):
        yield from ((key[len("Rows Removed by "):], n) for key, n in node.items() if key.startswith("Rows Removed"))
        for child in node.get("Plans", []):
            yield from walk(child)
    settings, _, query = sql.rpartition(";")
    plan = admin.query(f"begin; {settings}; explain (analyze, format json) {query}")[-1].rows[0][0]
    admin.query("rollback")
    return list(walk(json.loads(plan)[0]["Plan"]))


def scans_and_lookups_are_counted():
    count("select * from item where b = 7", "select * from item where id = 7", "select * from item where id = -1",
          "select * from item where id in (1, 2, 3)", "select * from item where ctid = '(0,1)'")
    assert table("item") == (1, 5000, 5, 4) and index("item_pkey") == (5, 4, 4) and index("item_a") == (0, 0, 0)
    count("select * from item where id = 7 or a = 8")
    assert table("item") == (0, 0, 2, 2) and index("item_pkey") == index("item_a") == (1, 1, 0)


def each_run_of_a_prepared_statement_counts():
    worker.query("prepare find(int) as select * from item where id = $1")
    count(*(f"execute find({n})" for n in range(1, 21)), *(f"select b from item where a = {n}" for n in range(1, 21)))
    assert index("item_pkey") == index("item_a") == (20, 20, 20)


def every_index_method_counts():
    admin.query("create table kinds (n int, tags int[], spot point, word text); "
                "insert into kinds select i, array[i], point(i, i), i from generate_series(1, 300) i")
    for method, column, condition in (("hash", "n", "n = 5"), ("brin", "n", "n = 5"), ("gin", "tags", "tags @> '{5}'"),
                                      ("gist", "spot", "spot <@ box '(4.5,4.5),(5.5,5.5)'"),
                                      ("spgist", "word", "word = '5'")):
        admin.query(f"create index by_{method} on kinds using {method} ({column})")
        count(f"set enable_seqscan = off; select * from kinds where {condition}; reset enable_seqscan")
        scans, entries, _ = index(f"by_{method}")
        assert scans == 1 and entries >= 1 and table("kinds") == (0, 0, 1, entries), method
        assert index(f"by_{method}", "idx_blks_hit", "pg_statio_user_indexes") > (0,)
        admin.query(f"drop index by_{method}")


def frozen_rows_and_parallel_workers_count_as_others():
    admin.query("create table cold as select i as n, repeat('x', 200) as pad from generate_series(1, 30000) i")
    admin.query("vacuum freeze cold")
    for mode in "off", "on":
        for sql in ("select count(*) from cold", "select min(n), max(n) from cold",
                    "select * from cold where n = 20000", "select sum(n) from cold where n % 2 = 0"):
            count(f"set force_parallel_mode = {mode}", sql, "reset force_parallel_mode")
            assert table("cold") == (1, 30000, None, None), (mode, sql, table("cold"))
        assert removed(f"set force_parallel_mode = {mode}; select * from cold where n = 20000") == [("Filter", 29999)]


def partitions_count_their_own():
    admin.query("create table whole (k int primary key, v int) partition by range (k); "
                "create table low partition of whole for values from (0) to (1000); "
                "create table high partition of whole for values from (1000) to (2000)")
    count("insert into whole select i, i from generate_series(0, 1999) i", "update whole set k = 1999 where k = -1",
          "delete from whole where k = 1999", "update whole set k = 1999 where k = 5")
    assert table("low", WRITES) == (1000, 0, 0, 1, 999) and table("high", WRITES) == (1001, 0, 0, 1, 1000)
    assert table("whole", WRITES) == (0, 0, 0, 0, 0)
    admin.query("analyze whole")
    assert table("whole", "n_live_tup, analyze_count") == (0, 1)
    for mode in "off", "on":
        count(f"set force_parallel_mode = {mode}", "select sum(v) from whole", "select * from whole where k = 7",
              "reset force_parallel_mode")
        assert table("low") == (1, 999, 1, 1) and table("high") == (1, 1000, 0, 0), mode


def constraints_use_indexes():
    admin.query("create table child (parent int references item, n int unique, during int4range, "
                "constraint apart exclude using gist (during with &&)); create index child_parent on child (parent)")
    count("insert into child values (1, 1, '[1,2)'), (2, 2, '[2,3)')")
    assert index("item_pkey") == (2, 2, 2) and index("child_n_key")[0] == 0 and index("apart")[0] == 2
    count("insert into child values (1, 1) on conflict (n) do nothing",
          "begin; delete from item where id = 9; rollback")
    assert index("child_n_key")[0] == 1 and index("child_parent")[0] == 1
    admin.query("drop table child")


def live_rows_follow_commits():
    def live():
        return table("live", "n_live_tup")[0]
    admin.query("create table live (k int primary key, v int)")
    count("insert into live select i, 0 from generate_series(1, 10) i", "update live set v = 1 where k <= 3",
          "update live set k = 11 where k = 10", "delete from live where k = 9",
          "insert into live values (1, 0), (12, 0) on conflict (k) do update set v = 2",
          "merge into live using (values (2), (13)) s(k) on live.k = s.k "
          "when matched then delete when not matched then insert values (s.k)")
    assert table("live", WRITES) == (12, 5, 4, 2, 10)
    worker.query("begin; insert into live values (20); savepoint a; delete from live; savepoint b; truncate live; "
                 "release b; rollback to a; savepoint c; insert into live values (21); release c")
    assert live() == 10
    worker.query("commit; begin; delete from live; rollback")
    assert live() == 12
    worker.query("do $$ begin for i in 30..39 loop begin insert into live values (i); perform 1 / (i % 2); "
                 "exception when division_by_zero then null; end; end loop; end $$")
    assert live() == 17
    worker.query("begin; insert into live values (40); analyze live; commit")
    inserted = table("live", "n_tup_ins")
    worker.query("alter table live alter v type bigint using v + 0")
    assert live() == 18 and table("live", "n_tup_ins") == inserted
    worker.query("insert into live values (41)")
    admin.query("begin; truncate live; insert into live values (1), (2); prepare transaction 'p'")
    admin.query("commit prepared 'p'")
    assert live() == 2
    admin.query("vacuum live")
    admin.query("insert into live values (3); select pg_stat_reset_single_table_counters('item'::regclass)")
    assert table("live", "vacuum_count, n_ins_since_vacuum, (last_vacuum <= now())::int") == (1, 1, 1)


def a_transaction_sees_its_own_counts():
    def own():
        return table("item", READS + ", n_tup_upd", "pg_stat_xact_user_tables", worker)
    worker.query("select * from item where id = 1")
    worker.query("begin")
    assert own() == (0, 0, 0, 0, 0)
    admin.query("select count(*) from item")
    worker.query("select count(*) from item; update item set b = b where id = 2")
    assert own() == (1, 5000, 1, 1, 1)
    worker.query("commit")
    assert own() == (0, 0, 0, 0, 0)


def many_tables_in_one_session_lose_nothing():
    worker.query("".join(f"create temp table many{n} ();" for n in range(600)))
    count("select * from item where id = 1", "".join(f"table many{n};" for n in range(600)),
          "select * from item where id = 1")
    assert index("item_pkey")[0] == 2
    assert numbers("select sum(seq_scan) from pg_stat_user_tables where relname ~ '^many'") == (600,)
    worker.query("discard temp")


def explain_shows_removed_rows():
    assert removed("select * from item where b = 7") == [("Filter", 4999)]
    assert removed("select * from item where b < 100 and b % 2 = 0") == [("Filter", 4951)]
    assert removed("select * from item where id <= 10 and b > 3") == [("Filter", 3)]
    assert removed("update item set b = 7 where id = 1; update item set b = 0 where id = 7; "
                   "select * from item where b = 7") == [("Filter", 4999)]
    pairs = "select * from generate_series(1, 10) x join generate_series(1, 10) y on "
    assert removed(pairs + "x < y") == [("Join Filter", 55)]
    for off in "nestloop = off; set enable_mergejoin", "nestloop = off; set enable_hashjoin":
        assert removed(f"set enable_{off} = off; {pairs} x % 2 = y % 2 and x < y") == [("Join Filter", 30)]
    assert removed("create extension pg_trgm; create table words as select unnest('{abcd,bcd abc,abcde}'::text[]) w; "
                   "create index on words using gin (w gin_trgm_ops); set enable_seqscan = off; "
                   "select * from words where w like '%abcd%' and length(w) = 4") == [
                       ("Index Recheck", 1), ("Filter", 1)]


def dead_rows_are_counted_until_they_are_purged():
    admin.query("create table dead (id serial primary key, n int)")
    assert table("dead", "n_dead_tup, pg_relation_size(relid), sign(pg_indexes_size(relid))") == (0, 0, 1)
    admin.query("insert into dead (n) select generate_series(1, 1000)")
    worker.query("begin isolation level repeatable read; select from dead")
    admin.query("delete from dead where id <= 300; update dead set id = -id where id > 980")
    admin.query("begin; delete from dead; rollback")
    assert table("dead", "n_live_tup, n_dead_tup") == (700, 320)
    worker.query("commit")
    wait_for_value(lambda: table("dead", "n_dead_tup"), (0,))
    assert table("dead_id_seq", "blks_read, blks_hit", "pg_statio_user_sequences") == (0, 0)
    assert numbers("select count(*) - count(checksum_failures) from pg_stat_database") == (0,)


def resets_are_for_administrators():
    admin.query("create role plain login")
    plain = server.connect("plain")
    for call in "()", "_shared('wal')", "_single_table_counters(1)", "_slru(null)":
        assert sqlstate(plain, f"select pg_stat_reset{call}") == "42501"
    assert sqlstate(admin, "select pg_stat_reset_shared('nothing')") == "22023"
    count("select * from item where id = 1 and b = 1", "select count(*) from item")
    admin.query("select pg_stat_reset_single_table_counters('item_pkey'::regclass)")
    assert table("item") == (1, 5000, 0, 0) and table("item", "n_live_tup") == (5000,)
    admin.query("checkpoint; select pg_stat_reset_shared('bgwriter'), pg_stat_reset_shared('wal'), pg_stat_reset()")
    is_reset = "(stats_reset > pg_postmaster_start_time())::int"
    assert numbers(f"select checkpoints_req, {is_reset} from pg_stat_bgwriter") == (0, 1)
    assert numbers(f"select tup_inserted, {is_reset} from pg_stat_database where datname = 'postgres'") == (0, 1)


def sessions_are_timed_and_their_ends_counted():
    def figures(columns):
        return numbers(f"select {columns} from pg_stat_database where datname = 'timed'")
    admin.query("create database timed")
    lost, killed, idle = (server.connect(database="timed") for _ in range(3))
    lost.query("begin; select pg_sleep(0.05)")
    time.sleep(0.05)
    lost.query("commit")
    assert min(figures("session_time::int, active_time::int, idle_in_transaction_time::int")) >= 50
    lost.sock.shutdown(socket.SHUT_RDWR)
    admin.query(f"select pg_terminate_backend({numbers('select pg_backend_pid()', killed)[0]})")
    idle.query("set idle_session_timeout = 1")
    wait_for_value(lambda: figures("sessions_abandoned, sessions_killed, sessions_fatal"), (1, 1, 1))


def a_new_session_is_in_no_transaction():
    admin.query("create database fresh")
    session = server.connect(database="fresh")
    assert numbers("select count(*), count(xact_start) from pg_stat_activity where datname = 'fresh'") == (1, 0)
    session.close()


def move_rows(c, options=""):
    """Returns how many rows of the new table `moving` have changed their page, by their ctids."""
    def pages():
        return c.query("select (ctid::text::point)[0] from moving order by k")[0].rows
    c.query(f"set postgres_version = 16; create table moving (k int, v int, w int) {options}; "
            "create index on moving (w); insert into moving select generate_series(1, 20), 0, 0")
    c.query("update moving set v = 1; update moving set w = 1")
    assert table("moving", "n_tup_upd, n_tup_newpage_upd", connection=c) == (40, 0)
    c.query("insert into moving select generate_series(21, 9000), 0, 0")
    before = pages()
    c.query("begin; update moving set w = 2")
    moved = sum(a != b for a, b in zip(before, pages()))
    assert moved > 0 and table("moving", "n_tup_newpage_upd", "pg_stat_xact_user_tables", c) == (moved,)
    c.query("commit")
    return moved


def updates_onto_another_page_are_counted():
    with Server(sys.argv[1]) as s:
        moved = move_rows(s.connect())
        s.stop()
        c = s.start().connect()
        c.query("set postgres_version = 16")
        assert table("moving", "n_tup_newpage_upd, n_live_tup", connection=c) == (moved, 9000)


def a_database_tells_of_its_login_triggers():
    def flagged():
        return admin.query("set local postgres_version = 17; "
                           "select datname from pg_database where dathasloginevt")[-1].rows
    admin.query("create database greeting")
    c = server.connect(database="greeting")
    c.query("create function f() returns event_trigger language plpgsql as 'begin end'; "
            "create event trigger other on sql_drop execute function f()")
    assert flagged() == []
    c.query("create event trigger hello on login execute function f()")
    assert flagged() == [[b"greeting"]]
    c.query("drop event trigger hello")
    assert flagged() == []
    admin.query("drop database greeting with (force)")


def routines_are_counted_as_track_functions_says():
    def calls(view="pg_stat_user_functions", connection=admin):
        rows = connection.query(f"select funcname, calls from {view}")[0].rows
        return {name.decode(): int(n) for name, n in rows}
    admin.query("""
        create function nap(n int) returns int language plpgsql as
            $$ begin perform pg_sleep(0.02); return case when n > 1 then nap(n - 1) else 1 / n end; end $$;
        create function in_sql() returns int language sql as 'select 0; select nap(3)';
        create procedure commits() language plpgsql as $$ begin perform nap(1); commit; perform nap(1); end $$""")
    count("select in_sql()")
    assert calls() == {}
    count("set track_functions = pl", "select in_sql()", "call commits()")
    assert sqlstate(worker, "select nap(0)") == "22012" and calls() == {"nap": 5, "commits": 1}
    count("set track_functions = 'all'", "select nap(1)", "begin", "select in_sql()")
    assert calls("pg_stat_xact_user_functions", worker) == {"nap": 3, "in_sql": 1}
    count("commit", "select in_sql()", "reset track_functions")
    assert admin.query("""
        select nap.total_time = nap.self_time, nap.self_time >= 60, caller.total_time >= nap.total_time,
               abs(caller.total_time - caller.self_time - nap.total_time) < 0.01
        from pg_stat_user_functions nap, pg_stat_user_functions caller
        where nap.funcname = 'nap' and caller.funcname = 'in_sql'""")[0].rows == [[b"t"] * 4]
    admin.query("select pg_stat_reset_single_function_counters('nap'::regproc); table item")
    assert calls() == {"in_sql": 1} and numbers("select pg_stat_get_function_calls('item'::regclass)") == (None,)


def a_clean_stop_keeps_the_counts():
    def figures(c):
        return table("t", "seq_scan, idx_scan, n_live_tup", connection=c)
    since = "select stats_reset from pg_stat_database where datname = 'postgres'"
    with Server(sys.argv[1], "--set", "autovacuum=off") as s:
        c = s.connect()
        c.query("create table t (k int primary key); insert into t select generate_series(1, 5000); analyze t; "
                "select pg_stat_reset(); insert into t values (0); select * from t where k = 1")
        began = c.query(since)[0].rows
        s.stop()
        saved = pathlib.Path(s.data, "rustdb.counts").read_bytes()
        c = s.start().connect()
        assert figures(c) == (0, 1, 5001) and c.query(since)[0].rows == began
        c.query("select pg_stat_reset(); select xmin from t where k = 1; select xmin from t where k = 1")
        pages = table("t", "heap_blks_read, heap_blks_hit, idx_blks_read, idx_blks_hit", "pg_statio_user_tables", c)
        assert pages[:2] == (1, 1) and pages[2] > 0 and sum(pages[2:]) == 4, pages
        c.query("create table p (k int) partition by list (k); create table p1 partition of p default; "
                "insert into p values (1); analyze p")
        s.kill()
        c = s.start().connect()
        assert figures(c) == (0, 0, 5000) and table("p", "n_live_tup", connection=c) == (0,)
        s.stop()
        pathlib.Path(s.data, "rustdb.counts").write_bytes(saved[:-9] + b"x" + saved[-8:])
        assert figures(s.start().connect()) == (0, 0, 5000) and "ignoring invalid data" in s.log()


def counts_of_tables_that_never_were_are_swept():
    with Server(sys.argv[1], "--set", "autovacuum=off", "--set", "autovacuum_naptime=1") as s:
        c = s.connect()
        c.query("create table kept (); table kept")
        never, = numbers("begin; create table never (); table never; select 'never'::regclass::oid", c)
        c.query("rollback")
        assert numbers(f"select pg_stat_get_numscans({never})", c) == (1,)
        for n in range(4):  # over a thousand relations with counts
            c.query(f"create database d{n}")
            s.connect(database=f"d{n}").query("select pg_stat_reset_single_table_counters(oid) from pg_class")
        wait_for_value(lambda: numbers(f"select pg_stat_get_numscans({never})", c), (0,))
        assert table("kept", "seq_scan", connection=c) == (1,)


def a_follower_counts_its_own_reads():
    with Cluster(sys.argv[1], "--set", "autovacuum=off", size=2) as cluster:
        leader, follower = cluster.leader().local(), cluster.followers()[0].local()
        leader.query("create table t as select i as k, i as v from generate_series(1, 9000) i; create index on t (k); "
                     "analyze t; select pg_stat_reset()")
        wait_for_value(lambda: numbers("select count(*) from pg_indexes where tablename = 't'", follower), (1,))
        follower.query("select * from t where k = 1; select * from t where v = 1")
        assert table("t", READS + ", n_live_tup", connection=follower) == (1, 9000, 1, 1, 9000)
        assert table("t", connection=leader) == (0, 0, 0, 0)
        advice = "select kind from rustdb_index_advice"
        assert follower.query(advice)[0].rows == [[b"missing"]] and leader.query(advice)[0].rows == [[b"unused"]]
        follower.query("select pg_stat_reset()")
        assert table("t", connection=follower) == (0, 0, 0, 0)


def a_group_counts_its_own_scans_and_the_rows_of_all():
    with Shards(sys.argv[1], "--set", "autovacuum=off") as shards:
        c = shards.connect()
        c.query("create table t (k int, v int, w int) with (distributed_by = 'k'); create index on t (w)")
        c.query("insert into t select i, i, i from generate_series(1, 40000) i")
        inserted, live = table("t", "n_tup_ins, n_live_tup", connection=c)
        c.query("analyze t; select pg_stat_reset(), pg_stat_statements_reset()")
        c.query("select * from t where v = 1")
        scans, read, analyzed = table("t", "seq_scan, seq_tup_read, n_live_tup", connection=c)
        assert inserted == live == analyzed == 40000 and scans == 1 and 0 < read < inserted
        assert c.query("select command from rustdb_index_advice")[0].rows == [[b"CREATE INDEX ON public.t (v)"]]
        c.query("create table later as select k from t where k <= 300")
        c.query("select rustdb_distribute('later', 'k')")
        before = table("later", "n_live_tup", connection=c)
        c.query("analyze later")
        assert before == table("later", "n_live_tup", connection=c) == (300,), before
        move_rows(c, "with (distributed_by = 'k', shards = 3)")


with Server(sys.argv[1], "--set", "autovacuum=off", "--set", "max_prepared_transactions=2") as server:
    admin, worker = server.connect(), server.connect()
    admin.query("create table item (id int primary key, a int, b int); create index item_a on item (a); "
                "insert into item select i, i, i from generate_series(1, 5000) i; analyze item")
    tap.run(
        scans_and_lookups_are_counted,
        each_run_of_a_prepared_statement_counts,
        every_index_method_counts,
        frozen_rows_and_parallel_workers_count_as_others,
        partitions_count_their_own,
        constraints_use_indexes,
        live_rows_follow_commits,
        a_transaction_sees_its_own_counts,
        many_tables_in_one_session_lose_nothing,
        explain_shows_removed_rows,
        dead_rows_are_counted_until_they_are_purged,
        resets_are_for_administrators,
        sessions_are_timed_and_their_ends_counted,
        a_new_session_is_in_no_transaction,
        updates_onto_another_page_are_counted,
        a_database_tells_of_its_login_triggers,
        routines_are_counted_as_track_functions_says,
        a_clean_stop_keeps_the_counts,
        counts_of_tables_that_never_were_are_swept,
        a_follower_counts_its_own_reads,
        a_group_counts_its_own_scans_and_the_rows_of_all,
    )
