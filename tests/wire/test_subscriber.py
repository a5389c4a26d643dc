"""RustDB subscribes to PostgreSQL and to RustDB.

    tests/wire/test_subscriber.py PROGRAM
"""
import contextlib
import itertools
import pathlib
import subprocess
import sys
import threading
import time

import certificates
import cluster
import manual
import oracle
import server
import shards
import tap
from answers import cells, value, wait_until
from pgwire import PgError
from streams import refusal

PROGRAM = sys.argv[1]
QUICK = ("--set", "wal_retrieve_retry_interval=50ms")
LONG = "(select string_agg(md5(i::text), '') from generate_series(1, 600) i)"
numbers = itertools.count()


class Pair:
    """A new database on either side. `schema` runs in both, and the publication `p` has all tables."""

    def __init__(self, schema, there="", here="", publish="", subscriber=None):
        self.name = f"d{next(numbers)}"
        subscriber = subscriber or ours
        oracle.connect().query(f"create database {self.name}")
        subscriber.connect().query(f"create database {self.name}")
        self.there, self.here = oracle.connect(self.name), subscriber.connect(database=self.name, TimeZone="UTC")
        self.there.query(f"{schema}; {there}; create publication p for all tables {publish}")
        self.here.query(f"{schema}; {here}")

    def subscribe(self, options="enabled", more=""):
        self.here.query(f"create subscription {self.name} connection '{oracle.address(self.name)} {more}' "
                        f"publication p with ({options})")

    def alter(self, text):
        self.here.query(f"alter subscription {self.name} {text}")

    def shown(self, column):
        return value(self.here, f"select {column} from rustdb_subscriptions")

    def catch_up(self):
        mark = value(self.there, "select pg_logical_emit_message(true, '', '')")
        try:
            wait_until(lambda: self.shown(f"applied_lsn >= '{mark}'") == "t", "all is applied")
        except AssertionError as e:
            raise AssertionError(self.shown("(state, error)")) from e

    def expect_equal(self, *tables):
        self.catch_up()
        for table in tables:
            sql = f"select t::text from {table} t"
            here, there = sorted(cells(self.here, sql)), sorted(cells(self.there, sql))
            assert here == there, (table, len(here), len(there), here[:5], there[:5])

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        self.here.query(f"drop subscription if exists {self.name}")
        assert cells(self.there, f"select 1 from pg_replication_slots where slot_name = '{self.name}'") == []


def every_identity_and_long_values():
    schema = """
        create type pair as (a int, b text);
        create table keyed (id int primary key, n int, long text, twice int generated always as (n * 2) stored,
                            serial int generated always as identity, price money);
        create table indexed (a text not null, b int not null, c int); create unique index i on indexed (b, a);
        alter table indexed replica identity using index i;
        create table whole (n numeric, j json, p pair, f float8, long text); alter table whole replica identity full;
        create table unlimited (c bpchar, b "bit", a bpchar[]); alter table unlimited replica identity full;
        create table "odd "" name" ("a'b" int primary key); create table no_columns ()"""
    for options in ("binary = false", "binary = true"):
        with Pair(schema, there=f"insert into keyed values (1, 1, {LONG}); insert into no_columns default values") as x:
            x.subscribe(options)
            x.catch_up()
            x.there.query(f"""
                insert into keyed (id, n, long, price) values (2, 2, {LONG}, 1.5), (3, null, null, null);
                update keyed set n = 5; update keyed set id = 7 where id = 2; delete from keyed where id = 3;
                update keyed set serial = default where id = 1;
                insert into indexed values ('a', 1, 1), ('b', 1, 2); update indexed set a = 'c' where c = 1;
                delete from indexed where a = 'b';
                insert into whole values (1.0, '{{}}', (null, null), 0, {LONG}), (1.00, '{{}}', (null, null), 0,
                {LONG}),
                    (2, null, null, 'NaN', null), (2, null, null, 'NaN', null), (2, null, (null, null), 'NaN', null);
                update whole set f = '-0' where n::text = '1.00';
                delete from whole where ctid = (select min(ctid) from whole where n = 2);
                insert into unlimited values ('abc', B'101', '{{abc}}'); update unlimited set c = 'de';
                insert into "odd "" name" values (1); insert into no_columns default values""")
            x.expect_equal("keyed", "indexed", "whole", "unlimited", '"odd "" name"', "no_columns")
            x.there.query("insert into indexed values ('x', 1); truncate indexed, whole;"
                          " insert into indexed values ('y', 1)")
            x.expect_equal("indexed", "whole")
            assert x.shown("missing_rows") == "0"


def partitions_on_either_side():
    def split(table):
        return (f"create table {table} (k int primary key, v int) partition by range (k);"
                f"create table {table}1 partition of {table} for values from (0) to (10);"
                f"create table {table}2 partition of {table} default;")
    plain = "create table {} (k int primary key, v int);".format
    with Pair("", there=split("a") + plain("b") + "insert into a values (1, 1), (20, 2); insert into b table a",
              here=plain("a") + split("b"), publish="with (publish_via_partition_root)") as x:
        x.subscribe()
        x.catch_up()
        for table in "ab":
            x.there.query(f"update {table} set k = 30 where k = 1; insert into {table} values (2, 2);"
                          f" delete from {table} where k = 20")
        x.expect_equal("a", "b")


def truncate_checks_no_foreign_keys():
    with Pair("create table p (k int primary key); create table q (k int references p) partition by list (k);"
              "create table q1 partition of q default; create unlogged table u (k int references p)",
              there="insert into p values (1); insert into q values (1)") as x:
        x.subscribe()
        x.catch_up()
        x.there.query("truncate p cascade; insert into p values (2)")
        x.expect_equal("p", "q")
        x.here.query("set session_replication_role = replica")
        assert "0A000" in refusal(x.here.query, "truncate p")


def a_key_that_fits_several_rows_stops_the_subscription():
    with Pair("create table t (id int primary key, v int)", there="insert into t values (1, 1)",
              here="alter table t drop constraint t_pkey; insert into t values (1, 2)") as x:
        x.subscribe()
        x.catch_up()
        x.there.query("delete from t")
        wait_until(lambda: "more than one row" in (x.shown("error") or ""), "the change is refused")
        assert value(x.here, "select count(*) from t") == "2"


def streamed_transactions_apply_only_what_commits():
    with Pair("create table t (n int, text text)") as x:
        x.subscribe("streaming = on", "options=-clogical_decoding_work_mem=64kB")
        x.catch_up()
        many = "insert into t select i, repeat('{}', 100) from generate_series(1, 1000) i;".format
        other = oracle.connect(x.name)
        other.query("begin;" + many("x"))
        x.there.query(f"begin; {many('a')} savepoint s; {many('b')} savepoint u; {many('c')} rollback to s;"
                      f" {many('d')} commit")
        other.query("rollback")
        x.expect_equal("t")
        wait_until(lambda: value(x.there, f"select stream_txns > 0 from pg_stat_replication_slots where slot_name ="
                                          f" '{x.name}'") == "t",
                   "the publisher has streamed")


def a_conflict_stops_and_skip_goes_on():
    with Pair("create table t (id int primary key)") as x:
        x.subscribe("disable_on_error")
        x.catch_up()
        x.here.query("insert into t values (2)")
        x.alter("disable")
        for values in ("(1)", "(2), (3)", "(4)"):
            x.there.query(f"insert into t values {values}")
        x.alter("enable")
        wait_until(lambda: x.shown("state") == "disabled", "the conflict is met")
        error, position = x.shown("error"), x.shown("error_lsn")
        assert 'table "public.t" with key (id)=(2)' in error and position in error, error
        assert cells(x.here, "table t order by 1") == [["1"], ["2"]]
        x.alter(f"skip (lsn = '{position}')")
        x.alter("enable")
        x.catch_up()
        assert cells(x.here, "table t order by 1") == [["1"], ["2"], ["4"]]
        assert value(x.here, "select subskiplsn from pg_subscription") == "0/0"
        assert value(x.here, "select apply_error_count from pg_stat_subscription_stats") == "1"


def rows_are_applied_with_their_owners_rights():
    here = """create role owner; grant create on schema public to owner; alter table t owner to owner; set role owner;
        alter table t add who text default current_user; create table log (who text);
        create function note() returns trigger language plpgsql as 'begin insert into public.log values
        (current_user); return new; end';
        create trigger always before insert on t for each row execute function note();
        alter table t enable always trigger always;
        create trigger usual before insert on t for each row execute function note();
        alter table t enable row level security, force row level security; reset role"""
    with Pair("create table t (id int primary key, v int)", there="insert into t values (1), (3)", here=here) as x:
        x.subscribe()
        x.catch_up()
        x.there.query("insert into t values (2); update t set v = 1; delete from t where id = 3")
        x.catch_up()
        assert cells(x.here, "select id, v from t order by 1") == [["1", "1"], ["2", "1"]]
        assert value(x.here, "select who from t where id = 2") == "owner"
        assert cells(x.here, "table log") == [["owner"]] * 3
        x.alter("set (run_as_owner = true)")
        x.there.query("insert into t values (4)")
        x.catch_up()
        assert value(x.here, "select who from t where id = 4") == "postgres"
        x.here.query("set role owner")
        for sql in ("select subconninfo from pg_subscription", f"drop subscription {x.name}",
                    "create subscription s connection '' publication p with (connect = false)",
                    "select pg_replication_origin_create('x')", f"select rustdb_pause_subscription('{x.name}', '0/1')"):
            assert "42501" in refusal(x.here.query, sql), sql
        x.here.query("reset role")


def no_code_of_an_owner_runs_as_the_superuser():
    """The function fails if it can read what only superusers may. No setting that it makes reaches another's table."""
    here = """create role sly; grant create on schema public to sly; set role sly;
        create function probe() returns bool language plpgsql immutable as $$ begin perform from pg_catalog.pg_authid;
            raise 'it ran as a superuser'; exception when insufficient_privilege then return true; end $$;
        create function fire() returns trigger language plpgsql as
            'begin perform public.probe(); set xmloption = document; return null; end';
        create function of(int) returns bool language plpgsql immutable
            as 'begin return public.probe(); end';
        create domain probed as int check (public.of(value));
        create table t (id int primary key check (public.of(id)), v probed, more bool default public.of(random()::int),
                        made bool generated always as (public.of(id)) stored);
        create index on t (public.of(id));
        create trigger late after insert or update on t for each row execute function fire();
        create trigger whole after truncate or insert on t execute function fire();
        alter table t enable always trigger late, enable always trigger whole; reset role;
        create table others (a xml); revoke all on t from sly"""
    there = """create table t (id int primary key, v int); insert into t values (1, 1);
        create table others (a xml); insert into others values ('a<b/>')"""
    with Pair("", there=there, here=here) as x:
        x.subscribe()
        x.catch_up()
        x.there.query("insert into t values (2, 2); update t set v = 3; truncate t; insert into t values (4, 4);"
                      "insert into others values ('a<b/>')")
        x.expect_equal("others")
        assert cells(x.here, "table t") == [["4", "4", "t", "t"]]


def refresh_copies_new_tables_and_pause_waits():
    with Pair("create table a (n int)") as x:
        x.subscribe()
        x.here.query("create table b (n int)")
        x.there.query("create table b (n int); insert into b values (1)")
        x.alter("refresh publication")
        x.there.query("insert into b values (2)")
        x.expect_equal("b")
        x.here.query(f"select rustdb_pause_subscription('{x.name}', '0/1')")
        x.there.query("insert into a values (1)")
        wait_until(lambda: x.shown("state") == "paused", "it pauses")
        assert cells(x.here, "table a") == []
        x.here.query(f"select rustdb_pause_subscription('{x.name}', null)")
        x.expect_equal("a")
        assert "55000" in refusal(x.here.query, f"select rustdb_set_copy_position('{x.name}', 'a', '0/1')")
        assert "55006" in refusal(ours.connect().query, f"drop database {x.name}")


@contextlib.contextmanager
def writing(database):
    """The journal has no key, so a transaction that is lost or repeated shows as a difference."""
    stop = threading.Event()

    def write():
        while not stop.is_set():
            with contextlib.suppress(OSError, PgError), contextlib.closing(oracle.connect(database)) as c:
                while not stop.wait(0.003):
                    c.query("insert into journal values (txid_current()); update counter set n = n + 1")
    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


JOURNAL = "create table journal (n bigint); create table counter (id int primary key, n int)"


def await_progress(c):
    before = value(c, "select count(*) from journal")
    wait_until(lambda: value(c, "select count(*) from journal") != before, "more is applied")


def each_transaction_is_applied_once_across_kills():
    with Pair(JOURNAL, there="insert into counter values (1, 0)") as x:
        with writing(x.name):
            x.subscribe()
            for _ in range(2):
                ours.kill()
                x.here = ours.start().connect(database=x.name)
                await_progress(x.here)
                oracle.crash()
                await_progress(x.here)
        x.there = oracle.connect(x.name)
        x.expect_equal("journal", "counter")


def the_publisher_hears_only_of_durable_commits():
    with server.Server(PROGRAM, *QUICK, "--set", "wal_writer_delay=10s") as lazy:
        for mode in "on", "off":
            with Pair("create table t (n int)", subscriber=lazy) as x:
                x.subscribe(f"synchronous_commit = {mode}")
                x.catch_up()
                mark = value(x.there, "insert into t values (1) returning pg_current_wal_insert_lsn()")
                told = f"select from pg_replication_slots where confirmed_flush_lsn > '{mark}'"
                wait_until(lambda c=x.there, sql=told: cells(c, sql), "the publisher has been told")
                lazy.kill()
                x.here = lazy.start().connect(database=x.name)
                assert cells(x.here, "table t") == [["1"]]


def a_new_leader_goes_on():
    with cluster.Cluster(PROGRAM, *QUICK) as nodes:
        with Pair(JOURNAL, there="insert into counter values (1, 0)", subscriber=nodes.leader()) as x:
            with writing(x.name):
                x.subscribe()
                await_progress(x.here)
                nodes.leader().kill()
                x.here = nodes.leader().connect(database=x.name)
                await_progress(x.here)
            x.expect_equal("journal", "counter")


def distributed_tables_are_applied_once_across_a_kill():
    here = ("create table journal (n bigint) with (distributed_by = 'n');"
            "create table counter (id int primary key, n int) with (distributed_by = 'id')")
    with shards.Shards(PROGRAM, *QUICK) as groups:
        with Pair("", there=JOURNAL + "; insert into counter values (1, 0), (2, 0), (3, 0)", here=here,
                  subscriber=groups) as x:
            with writing(x.name):
                x.subscribe()
                await_progress(x.here)
                x.here = groups.restart(kill=True).connect(database=x.name)
                await_progress(x.here)
            x.there.query("delete from counter where id = 2")
            x.expect_equal("journal", "counter")
            x.there.query("alter table journal replica identity full; insert into journal values (1), (1);"
                          "delete from journal where ctid = (select min(ctid) from journal where n = 1);"
                          "insert into journal select generate_series(2, 300); delete from journal where n % 3 = 0")
            x.expect_equal("journal")
            child = "create table child (id int primary key references counter)"
            x.there.query(f"{child}; alter table child set unlogged")
            x.here.query(f"{child} with (distributed_by = 'id')")
            x.there.query("truncate counter cascade")
            x.expect_equal("counter")


def frozen_rows_change_and_a_dump_has_the_subscription():
    with Pair("create table keyed (id int primary key, v int); create table whole (v int);"
              " alter table whole replica identity full",
              there="insert into keyed select i, i from generate_series(1, 5000) i;"
                    " insert into whole select v % 100 from keyed") as x:
        x.subscribe("streaming = on")
        x.catch_up()
        x.here.query("vacuum freeze")
        x.there.query("update keyed set v = 0 where id % 1000 = 1; delete from keyed where id = 7;"
                      " update whole set v = -1 where v = 3;"
                      "delete from whole where ctid = (select min(ctid) from whole)")
        x.expect_equal("keyed", "whole")
        dump = subprocess.run(["pg_dump", "--schema-only", "-h", ours.host, "-p", str(ours.port), x.name],
                              capture_output=True, text=True,
                              check=True).stdout
        (statement,) = (line for line in dump.splitlines() if line.startswith("CREATE SUBSCRIPTION"))
        x.here.query(f"begin; {statement.replace(x.name, 'restored', 1)} rollback")
        assert "streaming = on" in statement


def rustdb_publishes_over_tls_and_the_password_stays_secret():
    with server.Server(PROGRAM) as there:
        authority = certificates.Authority(there.folder, "root")
        certificate, key = authority.sign("server", "server", "IP:127.0.0.1")
        there.stop()
        rules = pathlib.Path(there.folder, "rules")
        rules.write_text("host all postgres 127.0.0.1/32 trust\nhostssl all r 127.0.0.1/32 scram-sha-256\n"
                         "hostssl replication r 127.0.0.1/32 scram-sha-256\n", encoding="ascii")
        there.options = ("--set", "ssl=on", "--set", f"ssl_cert_file={certificate}", "--set", f"ssl_key_file={key}",
                         "--set", f"hba_file={rules}")
        publisher, c = there.start().connect(), ours.connect()
        publisher.query("create role r login replication password 'open-sesame';"
                        " create table t (id int primary key, v text);"
                        "grant select on t to r; insert into t values (1, 'a'), (-1, 'b');"
                        "create publication p for table t where (id > 0)")
        c.query("create table t (id int primary key, v text)")
        create = (f"create subscription s connection 'host=127.0.0.1 port={there.port} user=r dbname=postgres"
                  " sslmode=verify-full "
                  f"sslrootcert={authority.root} channel_binding=require password=open-sesame{{}}'"
                  " publication p").format
        assert "sesame" not in refusal(c.query, create("-not")) + refusal(c.query, create(" sesame"))
        c.query(create(""))
        publisher.query("insert into t values (2, 'c'), (-2, 'd'); update t set v = 'e' where id = 1")
        wait_until(lambda: cells(c, "table t order by 1") == [["1", "e"], ["2", "c"]], "all is applied")
        assert value(c, "select count(pid) from pg_stat_subscription where relid is null") == "1"
        uri = f"postgresql://r:open-sesame@127.0.0.1:{there.port}/postgres"
        for address in (uri, uri.replace("r:open-sesame", "r") + "?password=open-sesame",
                        f"host=127.0.0.1 port={there.port} user=r dbname=postgres password = ''open-sesame''"):
            c.query(f"alter subscription s connection '{address}'")
        c.query("create role reader; grant pg_readonly, pg_monitor to reader; set role reader")
        assert "42501" in refusal(c.query, "select subconninfo from pg_subscription")
        assert "42501" in refusal(c.query, "select s::text from pg_subscription s")
        assert cells(c, "select subname from pg_subscription") == [["s"]]
        c.query("reset role")
        assert cells(c, "select query from pg_stat_statements where query ~ 'ses[a]me'") == []
        c.query("drop subscription s")
        assert "sesame" not in ours.log()


def origin_none_leaves_out_what_the_publisher_has_received():
    with Pair("create table t (n int)") as x:
        x.subscribe("origin = none, streaming = on", "options=-clogical_decoding_work_mem=64kB")
        x.catch_up()
        other = oracle.connect(x.name)
        other.query("select pg_replication_origin_create('o'); select pg_replication_origin_session_setup('o')")
        other.query("insert into t select generate_series(2, 3000)")
        x.there.query("insert into t values (1)")
        x.catch_up()
        assert cells(x.here, "table t") == [["1"]]
        newer = ours.connect(database=x.name, postgres_version="17")
        assert cells(newer, "select suborigin, subrunasowner from pg_subscription") == [["none", "f"]]
        x.alter("set (origin = any)")
        other.query("insert into t values (2)")
        x.catch_up()
        assert cells(x.here, "table t order by 1") == [["1"], ["2"]]


def two_servers_follow_each_other_without_a_loop():
    with server.Server(PROGRAM) as one, server.Server(PROGRAM) as other:
        a, b = one.connect(), other.connect()
        for c in a, b:
            c.query("create table t (n int); create publication p for table t")
        a.query("insert into t values (0)")
        for c, publisher, copies in (a, other, False), (b, one, True):
            c.query(f"create subscription s connection 'host=127.0.0.1 port={publisher.port} user=postgres'"
                    f" publication p with (origin = none, copy_data = {copies})")
        for n, (writer, reader) in enumerate(((a, b), (b, a), (a, b)), 1):
            writer.query(f"insert into t values ({n})")
            wait_until(lambda c=reader, n=n: cells(c, f"select from t where n = {n}"), "the row has come")
        assert cells(a, "table t order by 1") == cells(b, "table t order by 1") == [[n] for n in "0123"]


def an_origin_moves_with_its_transaction():
    c = ours.connect()
    c.query("create table applied (n int);"
            " select pg_replication_origin_create('o'), pg_replication_origin_session_setup('o')")
    assert "55006" in refusal(ours.connect().query, "select pg_replication_origin_session_setup('o')")
    for position, end in (("0/10", "commit"), ("0/20", "rollback")):
        c.query(f"begin; select pg_replication_origin_xact_setup('{position}', now());"
                f" insert into applied values (1); {end}")
    ours.kill()
    c = ours.start().connect()
    assert value(c, "select remote_lsn from pg_replication_origin_status where external_id = 'o'") == "0/10"
    c.query("set synchronous_commit = off; select pg_replication_origin_advance('o', '1/0')")
    c.query("select pg_replication_origin_progress('o', true)")
    ours.kill()
    c = ours.start().connect()
    assert value(c, "select pg_replication_origin_progress('o', true)") == "1/0"
    c.query("select pg_replication_origin_drop('o')")
    assert value(c, "select pg_replication_origin_oid('o')") is None


def keys_are_rounded_as_their_rows_were():
    table = "create table t (a {}, b {}, c {}, n int {}); alter table t replica identity {}".format
    for key, identity, binary in ((", primary key (a, b, c)", "default", "on"), ("", "full", "off")):
        with Pair("create domain cents as numeric(6, 2)", there=table("timestamp", "numeric", "time[]", key, identity),
                  here=table("timestamp(3)", "cents", "time(0)[]", key, identity)) as x:
            x.subscribe(f"copy_data = off, binary = {binary}")
            x.there.query("insert into t select '2024-01-01 10:00:00.123456', i + 0.126, '{1:02:03.6}', i"
                          " from generate_series(1, 2) i; update t set n = 10 where n = 1; delete from t where n = 2")
            x.catch_up()
            assert cells(x.here, "select b, n from t") == [["1.13", "10"]]


def a_trigger_on_the_key_fires_for_each_update():
    with Pair("create table t (id int primary key, n int)", there="insert into t values (1, 1)", here="""
            create function f() returns trigger language plpgsql as 'begin new.n = -new.n; return new; end';
            create trigger f before update of id on t for each row execute function f();
            alter table t enable always trigger f""") as x:
        x.subscribe()
        x.catch_up()
        x.there.query("update t set n = 2")
        x.catch_up()
        assert value(x.here, "select n from t") == "-2"


def warnings_of_the_publisher_are_logged():
    with Pair("create table t (id int primary key)") as x:
        x.there.query(f"alter database {x.name} set default_text_search_config = missing")
        x.subscribe()
        wait_until(lambda: f'the publisher of subscription "{x.name}"' in ours.log(), "the warning is logged")


def a_lost_connection_is_made_again_at_once():
    interval = 4
    with server.Server(PROGRAM, "--set", f"wal_retrieve_retry_interval={interval}s") as patient, \
            Pair("create table t (id int primary key)", subscriber=patient) as x:
        def sender():
            return cells(x.there, f"select pid from pg_stat_replication where application_name = '{x.name}'")

        def seconds_to_reconnect():
            old, began = sender(), time.monotonic()
            x.there.query(f"select pg_terminate_backend({old[0][0]})")
            wait_until(lambda: sender() not in ([], old), "the subscriber is back")
            return time.monotonic() - began

        x.subscribe()
        x.catch_up()
        time.sleep(interval)
        began = time.monotonic()
        assert seconds_to_reconnect() < interval
        seconds_to_reconnect()
        assert time.monotonic() - began >= interval, "two attempts began within one interval"


def the_manuals_examples_run():
    oracle.connect().query("create database shop")
    oracle.connect("shop").query("create table orders (id int primary key, region text, total numeric);"
                                 "insert into orders values (1, 'north', 20), (2, 'north', 22)")
    manual.run("SUBSCRIBING.md", ours, {"PRIMARY": oracle.address("shop")})


with server.Server(PROGRAM, *QUICK, "--set", "log_statement=ddl",
                   "--set", "max_sync_workers_per_subscription=1") as ours:
    tap.run(every_identity_and_long_values, partitions_on_either_side, streamed_transactions_apply_only_what_commits,
            truncate_checks_no_foreign_keys, a_key_that_fits_several_rows_stops_the_subscription,
            a_conflict_stops_and_skip_goes_on, rows_are_applied_with_their_owners_rights,
            no_code_of_an_owner_runs_as_the_superuser,
            refresh_copies_new_tables_and_pause_waits, each_transaction_is_applied_once_across_kills,
            the_publisher_hears_only_of_durable_commits, a_new_leader_goes_on,
            distributed_tables_are_applied_once_across_a_kill, frozen_rows_change_and_a_dump_has_the_subscription,
            rustdb_publishes_over_tls_and_the_password_stays_secret, an_origin_moves_with_its_transaction,
            origin_none_leaves_out_what_the_publisher_has_received, two_servers_follow_each_other_without_a_loop,
            keys_are_rounded_as_their_rows_were, a_trigger_on_the_key_fires_for_each_update,
            warnings_of_the_publisher_are_logged, a_lost_connection_is_made_again_at_once, the_manuals_examples_run)
