"""The extensions isn, lo, intagg and tsm_system_time, and the versions of all, beside PostgreSQL.

    tests/wire/test_small_extensions.py PROGRAM

RDB_ROUNDS sizes the random comparison of product numbers.
"""
import os
import random
import subprocess
import sys

import oracle
import server
import tap
from answers import cells, fails, value
from pgwire import PgError

ROUNDS = int(os.environ.get("RDB_ROUNDS", "400"))
TYPES = "ean13 isbn13 ismn13 issn13 isbn ismn issn upc".split()


def answer(c, sql):
    try:
        return cells(c, sql)
    except PgError as e:
        return e.sqlstate, e.fields["M"]


def same(*statements):
    for sql in statements:
        answers = [answer(c, sql) for c in (here, there)]
        assert answers[0] == answers[1], (sql, answers)


def product_number(rng):
    prefix, length = rng.choice([("978", 12), ("9789", 12), ("97899", 12), ("979", 12), ("9790", 12), ("97910", 12),
                                 ("977", 12), ("0", 12), ("", 12), ("", 11), ("", 9), ("M", 9), ("", 7), ("", 5)])
    digits = prefix + "".join(rng.choices("0123456789", k=length - len(prefix)))
    at = rng.randrange(len(digits))
    check = rng.choice(["?", "?", "?", "?!", rng.choice("0123456789"), rng.choice("0123456789") + "!"])
    return digits[:at] + rng.choice(["", "-", " "]) + digits[at:] + ("X" if at == 0 and length in (7, 9) else check)


def product_numbers_are_read_and_written_alike():
    rng = random.Random(1)
    for weak in ("true", "false"):
        same(f"select isn_weak({weak})", "select isn_weak()", "select '2222222222221'::ean13")
        for _ in range(ROUNDS):
            number, first, second = product_number(rng), rng.choice(TYPES), rng.choice(TYPES[1:])
            same(f"select n, is_valid(n), make_valid(n), n::ean13 from cast('{number}' as {first}) n",
                 f"select '{number}'::ean13::{second}")
    same("select '12345678901281'::ean13", "select 'postgres'::isbn", "select ''::upc",
         """select md5(string_agg((lpad(n::text, 12, '0') || '?')::ean13::text, '' order by n)) from (
            select generate_series(0, 999999999999, 499999999) union all
            select generate_series(978000000000, 979999999999, 99991)) numbers (n)""")


def product_numbers_serve_as_keys():
    same("""create table book (id isbn primary key, code ean13, issue issn);
            create index on book using hash (code); create table loan (book isbn references book);
            insert into book select (978000000000 + n * 999983 || '?')::isbn, (978000000000 + n * 1999966 || '?')::ean13
            from generate_series(1, 500) n; insert into book values ('123456789X'), ('123456789X!');
            update book set issue = '9771234567898';
            create view twice as select a.id from book a join book b on a.id = b.code; set enable_seqscan = off""",
         "insert into book values ('978-1-234-56789-7')", "insert into loan values ('0-12-345678-9')",
         "select id from book where id >= '0-49-000000-?' order by id desc", "select count(*) from twice",
         "select id from book where code = '978-000199996-6?'", "select array_agg(distinct issue::issn13) from book",
         "select '123456789X'::isbn = '123456789X'::isbn13, '12345679'::issn < '9780123456786'::ean13",
         "reset enable_seqscan")
    copied = b"".join(row[0] for row in here.query("copy book to stdout (format binary)")[-1].rows)
    here.query("create table again (like book); copy again from stdin (format binary)", copied)
    assert cells(here, "select issue::issn13, count(*) from (table again intersect table book) b group by 1") == [
        ["977-1234-567-89-8", "502"]]


def lo_manage_removes_what_rows_let_go():
    objects = "select array_agg(oid order by oid) from pg_largeobject_metadata"
    same("""create table image (n int, data lo); create trigger managed before update or delete on image for each row
            execute function lo_manage(data); select lo_create(n) from generate_series(5001, 5004) n;
            insert into image values (1, 5001), (2, 5002), (3, null), (4, 5003)""",
         "update image set n = n + 1", objects, "update image set data = 5004 where n = 2", objects,
         "update image set data = null where n = 3", objects, "select lo_oid(data) from image order by n",
         "grant all on image to clerk; set role clerk", "delete from image where n = 5",
         "reset role", "delete from image", objects,
         "insert into image values (1, 99)", "delete from image",
         "create trigger a before insert on image for each row execute function lo_manage(nothing)",
         "insert into image default values", "truncate image; drop trigger a on image")


def intagg_collects_and_enumerates():
    same("select n % 3, int_array_aggregate(nullif(n, 4) order by n) from generate_series(1, 9) n"
         " group by 1 order by 1",
         "select int_array_aggregate(n) over (order by n) from int_array_enum('{3,1,null}') n",
         "select int_array_aggregate(1) where false", "select int_array_enum('{{1,2},{3,4}}'), int_array_enum('{}')",
         "select cardinality(int_array_aggregate(n)) from generate_series(1, 200000) n")


def system_time_stops_the_scan():
    same("""create table many as select generate_series(1, 20000) as n;
            create view sampled as select n from many tablesample system_time (1e9)""",
         "select count(*) from sampled where n > 5", "select n from sampled order by n desc limit 2",
         "select t, count(n) from unnest('{0,1e9,0}'::float8[]) t left join lateral"
         " (select n from many tablesample system_time (t)) s on true group by t order by t",
         *(f"select count(*) from many tablesample system_time {rest}"
           for rest in ("(0)", "('infinity')", "(-1)", "('nan')", "(null)", "(1, 2)", "(1) repeatable (1)")))
    slow = "select count(*) from many tablesample system_time (50) where n <> 1 or pg_sleep(0.06) is not null"
    assert int(value(here, slow)) < 20000
    fails(here, "drop extension tsm_system_time", "2BP01")


def system_time_reads_in_random_order():
    here.query("""create table parted (n int) partition by range (n); create table low partition of parted
        for values from (0) to (60000); create table high partition of parted default;
        insert into parted select generate_series(1, 90000)""")
    for change in ("delete from parted where n between 1000 and 40000", "vacuum freeze parted"):
        here.query(change)
        for table in ("low", "parted"):
            totals = f"select count(*), sum(n), min(n), max(n) from {table}"
            assert cells(here, totals + " tablesample system_time (1e9)") == cells(here, totals)
        firsts = {int(value(here, "select n from parted tablesample system_time (1e9) limit 1")) for _ in range(60)}
        assert len(firsts) > 2 and min(firsts) < 60000 <= max(firsts)


def a_dump_restores_into_postgres():
    script = subprocess.run(["pg_dump", f"host=127.0.0.1 port={ours.port} user=postgres"], capture_output=True,
                            check=True).stdout
    there.query("create database restored")
    subprocess.run(["psql", "-Xq", "-vON_ERROR_STOP=1", oracle.address("restored")], input=script,
                   stdout=subprocess.DEVNULL, check=True)
    sql = "select count(*) from pg_extension union all select count(*) from pg_views where schemaname = 'public'"
    assert cells(oracle.connect("restored"), sql) == cells(here, sql)


def the_versions_of_postgres_give_the_built_in_one():
    here.query("create database versions")
    c = ours.connect(database="versions")
    notices = []
    c.on_notice = notices.append
    built_in = dict(cells(c, "select name, default_version from pg_available_extensions"))
    for name, version in cells(there, "select name, version from pg_available_extension_versions order by 1, 2"):
        if name in built_in and version.startswith("1.") and name != "pg_cron":
            c.query(f"""create extension if not exists "{name}" version '{version}' cascade""")
            notices.clear()
            c.query(f"""alter extension "{name}" update to '{version}'""")
            assert ["is built in" in notice["M"] for notice in notices] == [version != built_in[name]], name
            assert value(c, f"select extversion from pg_extension where extname = '{name}'") == built_in[name]
    c.query("drop extension citext; create extension citext version '1.8'")
    fails(c, "alter extension citext update to '1.9'", "22023")


with server.Server(sys.argv[1]) as ours:
    here, there = ours.connect(), oracle.connect()
    same("create role clerk", *(f"create extension {name}" for name in ("isn", "lo", "intagg", "tsm_system_time")))
    tap.run(product_numbers_are_read_and_written_alike, product_numbers_serve_as_keys,
            lo_manage_removes_what_rows_let_go, intagg_collects_and_enumerates, system_time_stops_the_scan,
            system_time_reads_in_random_order, a_dump_restores_into_postgres,
            the_versions_of_postgres_give_the_built_in_one)
