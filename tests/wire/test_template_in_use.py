"""CREATE DATABASE copies the rows and indexes that one snapshot sees, while the template is in use.

    tests/wire/test_template_in_use.py PROGRAM
"""
import concurrent.futures
import contextlib
import itertools
import subprocess
import sys
import threading
import time

import server
import tap
from pgwire import PgError

PROGRAM = sys.argv[1]


def one(c, sql):
    return b"|".join(value or b"" for value in c.query(sql)[-1].rows[0]).decode()


def error_of(c, sql):
    try:
        c.query(sql)
    except PgError as error:
        return str(error)
    raise AssertionError(f"no error: {sql}")


@contextlib.contextmanager
def checked_server(*options):
    """The check compares each index with its table, walks all long values and looks for leaks."""
    with server.Server(PROGRAM, *options) as db:
        yield db
        db.stop()
        done = subprocess.run([PROGRAM, "check", db.data], capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr


def digests(c, tables):
    return [one(c, f"select count(*), sum(hashtext(t::text)) from {table} t") for table in tables]


def every_form_of_page_is_rolled_back_to_the_snapshot():
    tables = "plain", "long", "sparse", "packed", "frozen", "parted"
    with checked_server("--set", "max_prepared_transactions=1") as db:
        c, old, writer = db.connect(), db.connect(), db.connect()
        c.query(f"""
            create function noise(n int) returns text
                return (select string_agg(md5(n || '.' || g), '') from generate_series(1, n) g);
            create table plain (id serial primary key, s text, a int[], p point, n int);
            insert into plain (s, a, p, n) select noise(g % 4), array[g % 3, g], point(g, 1), g
                from generate_series(1, 1500) g;
            create index on plain using gin (a); create index on plain using gist (p);
            create index on plain using spgist (p); create index on plain using hash (id);
            create index on plain using brin (id); create index on plain ((id % 5)) include (a) where id > 9;
            alter table plain alter n type bigint, add late text default 'a default that is not short';
            create table long (id int primary key, s text, gone text, raw text);
            alter table long alter raw set storage external;
            insert into long select g, noise(g * 60), noise(100), repeat('x', g * 999) from generate_series(1, 30) g;
            alter table long drop gone;
            create table sparse (id int primary key, s text, {",".join(f"c{n} text" for n in range(80))});
            insert into sparse (id, s, c70) select g, case when g % 9 = 0 then 'some' end,
                case when g % 50 = 0 then noise(200) end from generate_series(1, 1500) g;
            create table packed (id int primary key, s text, {",".join(f"c{n} int8 default {n}" for n in range(1200))});
            insert into packed select g, noise(g * 20) from generate_series(1, 12) g;
            create table frozen (id int primary key, s text);
            insert into frozen select g, repeat('frozen', 60) || g % 7 from generate_series(1, 9000) g;
            create table parted (id int primary key, s text) partition by range (id);
            create table part partition of parted default; insert into parted select id, s from plain""")
        c.query("vacuum freeze frozen")
        old.query("begin isolation level repeatable read; select from plain")
        for t in tables:
            c.query(f"delete from {t} where id % 11 = 0; update {t} set s = 'seen' where id in (5, 6)")
        expected = digests(c, tables)
        c.query("begin; insert into plain (s) values ('prepared'); prepare transaction 'p'")
        writer.query("create temp table mine (id serial primary key); create temp view v as table plain")
        writer.query("begin; insert into mine default values; create table unborn (id serial primary key)")
        for t in tables:
            writer.query(f"update {t} set s = null where id % 3 = 0 and id < 900; delete from {t} where id % 7 = 0;"
                         f"update {t} set s = noise(id % 90) where id % 2 = 0 and id < 200;"
                         f"update {t} set id = -id where id % 5 = 0 and id < 900; insert into {t} values (0, 'new')")
        c.query("create database copy template postgres")
        assert one(writer, "select count(*) from mine") == "1"
        c.query("commit prepared 'p'")
        copy = db.connect(database="copy")
        assert digests(copy, tables) == expected
        assert one(copy, "select count(*) from pg_class where relpersistence = 't' or relname = 'unborn'") == "0"
        assert int(one(copy, "select nextval('plain_id_seq')")) > 1500
        db.kill()
        copy = db.start().connect(database="copy")
        assert digests(copy, tables) == expected
        for t in tables:
            copy.query(f"alter table {t} add more int default 1; update {t} set s = 'x', more = 2 where id < 20;"
                       f"delete from {t} where id % 2 = 0; insert into {t} values (0, 'new')")


def copies_are_consistent_beside_writers_and_ddl():
    work = ("update account set n = n + 1, note = repeat('x', {0} * 37 % 300) where id = {0} % 200;"
            "insert into entry (v) select array[random(), random()] from generate_series(1, 20)",
            "create table t{0} as select 1 as a, 2 as b|alter table t{0} drop b|create index i{0} on account (n)"
            "|reindex index account_pkey|truncate t{0}|drop index i{0}|drop table t{0}")
    stop = threading.Event()

    def repeat(script):
        c = db.connect()
        for n in itertools.takewhile(lambda _: not stop.wait(0.005), itertools.count()):
            for sql in script.format(n).split("|"):
                c.query(sql)

    def copy_twice(name):
        for n in range(2):
            db.connect().query(f"create database {name}{n} template postgres")
            copy = db.connect(database=f"{name}{n}")
            assert one(copy, "select count(*), sum(n) * 20 - (select count(*) from entry) from account") == "200|0"
            copy.query("insert into entry default values")

    with checked_server() as db, concurrent.futures.ThreadPoolExecutor(4) as pool:
        db.connect().query("create extension vector; create table account (id int primary key, n int, note text);"
                           "insert into account select generate_series(0, 199), 0;"
                           "create table entry (id serial primary key, v vector(2));"
                           "create index on entry using hnsw (v vector_l2_ops)")
        writers = pool.map(repeat, work)
        try:
            list(pool.map(copy_twice, "ab"))
        finally:
            stop.set()
        list(writers)


def a_copy_waits_for_ddl_and_lets_sessions_in():
    with checked_server() as db:
        c, copier = db.connect(), db.connect()
        c.query("create table t as select 1 as a, 2 as b; create table gone (); create role r")
        c.query("begin; alter table t drop a; drop table gone")
        copier.send_query("create database copy template postgres")
        while one(c, "select count(*) from pg_locks where not granted") == "0":
            time.sleep(0.01)
        assert "lock timeout" in error_of(db.connect(lock_timeout="50ms"), "drop role r")
        c.query("commit")
        copier.read_results()
        assert one(db.connect(database="copy"), "select *, to_regclass('gone') from t") == "2|"


def a_long_run_of_one_key_is_copied_in_little_memory():
    """The later rows lie in the pages of a dropped table, so the copy has them in another order."""
    with checked_server("--set", "memory_limit=64MB") as db:
        db.connect().query("create table room as select generate_series(1, 600000);"
                           "create table t as select 1 as k from generate_series(1, 800000); drop table room")
        db.stop()  # frees the pages
        c = db.start().connect()
        c.query("insert into t table t; create index on t (k)")
        c.query("create database copy template postgres")
        assert one(db.connect(database="copy", enable_seqscan="off"), "select count(*) from t where k = 1") == "1600000"


def whole_leaves_alternate_with_thinned_and_emptied_ones():
    with checked_server() as db:
        c, writer = db.connect(), db.connect()
        c.query("create table t (id int primary key, s text unique, pair int); create index on t (pair) include (s);"
                "insert into t select g, lpad(g::text, 5) || repeat('x', g % 300), g % 4000"
                " from generate_series(1, 9000) g")
        writer.query("begin isolation level repeatable read; insert into t select generate_series(9001, 12000)")
        c.query("delete from t where id < 1500 or id between 4000 and 5000 or id = 7000 or id > 8800")
        c.query("create database copy template postgres")
        copy = db.connect(database="copy", enable_seqscan="off")
        assert one(copy, "select min(id), max(id) from t") == "1500|8800"
        assert one(copy, "insert into t select generate_series(1, 12000) on conflict do nothing;"
                         "select count(*), count(s) from t") == "12000|6299"


def truncate_leaves_an_unused_table_alone():
    with checked_server() as db:
        c, file = db.connect(), "select relfilenode from pg_class where relname = 't'"
        before = one(c, f"create table t (id serial primary key); select nextval('t_id_seq'); {file}")
        assert one(c, f"truncate t restart identity; {file}") == before
        assert one(c, "begin; truncate t; insert into t default values returning id") == "1"
        assert one(c, "rollback; select count(*) from t") == "0"
        assert one(c, "insert into t default values; truncate t; select count(*) from t") == "0"
        assert one(c, file) != before


tap.run(every_form_of_page_is_rolled_back_to_the_snapshot, copies_are_consistent_beside_writers_and_ddl,
        a_copy_waits_for_ddl_and_lets_sessions_in, a_long_run_of_one_key_is_copied_in_little_memory,
        whole_leaves_alternate_with_thinned_and_emptied_ones, truncate_leaves_an_unused_table_alone)
