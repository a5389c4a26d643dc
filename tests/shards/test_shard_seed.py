"""A server with a rich schema gets new groups, which must have its catalogs and reference tables, and no other rows.

    tests/shards/test_shard_seed.py PROGRAM [all]

With `all` it also seeds beside temporary objects, and is killed again and again while it seeds.
"""
import os
import pathlib
import random
import subprocess
import sys
import time

import server
import tap
from answers import expect, one, rows, wait_until
from shards import Shards

PROGRAM = os.path.abspath(sys.argv[1])
IS_LONG = "all" in sys.argv[2:]
del sys.argv[2:]

SCHEMA = """
create extension citext;
create type mood as enum ('sad', 'glad');
create domain positive as int check (value > 0);
create type span as range (subtype = float8);
create table words (id int primary key, word text unique, gone int, tag citext, m mood) with (reference);
insert into words values (1, 'b', 0, 'X', 'sad'), (2, 'A', 0, 'y', 'glad'), (3, 'C', 0, repeat(md5('z'), 2000), null);
alter table words drop gone, add added positive default 7;
create table local (id serial primary key, s span, word text references words (word));
insert into local (word) values ('b');
create table parts (a int) partition by list (a);
create table part1 partition of parts for values in (1);
create function twice(int) returns int immutable language sql return 2 * $1;
create index on local (twice(id));
create materialized view counted as select count(*) from local;
create view sad as select word from words where m = 'sad';
alter table local enable row level security;
create policy p on local to reader using (id > 0);
grant select on words to reader;
grant select on pg_authid to reader;
comment on schema public is 'changed';
select lo_from_bytea(0, 'large');
analyze local"""
TEMPORARY = """
create type pg_temp.e as enum ('a');
create temp table scratch (id serial primary key, e pg_temp.e default 'a' check (e = 'a'));
create function pg_temp.f() returns trigger language plpgsql as 'begin return new; end';
create trigger t before insert on scratch for each row execute function pg_temp.f();
create temp view v as table scratch;
create statistics pg_temp.st on id, e from scratch;
comment on table scratch is 'temporary'"""
CATALOGS = """select relname from pg_class where relnamespace = 'pg_catalog'::regnamespace and relkind = 'r'
              and relname !~ 'largeobject|^pg_statistic$|ext_data' order by 1"""


def catalogs(s: server.Server, database: str) -> dict[str, str]:
    c = s.connect(database=database)
    row = {"pg_class": "(to_jsonb(t) - 'relpages' - 'relallvisible' - 'reltuples')::text"}
    return {name: one(c, f"""select md5(string_agg(r, '' order by r collate "C")) from (
                                 select {row.get(name, "t::text")} r from {name} t) all_rows""")
            for name in rows(c, CATALOGS)}


def fill(s: Shards) -> None:
    c = s.connect()
    c.query("create role reader login password 'secret' in role pg_monitor; alter role reader set work_mem = '5MB'")
    c.query("create database other owner reader")
    c.query("create table letters (word text primary key) with (reference); "
            "insert into letters values ('b'), ('A'), ('C')")
    c.query("create table spread (k int primary key) with (distributed_by = k, shards = 4)")
    s.connect(database="other").query(SCHEMA)


def is_spread(s: Shards) -> bool:
    n = one(s.connect(), "select count(distinct group_id) from rustdb_shards where shard is not null")
    return n == str(s.groups)


def check_groups(s: Shards) -> None:
    """Stops the server, and opens the directory of each group as a server of its own."""
    s.connect().query("select rustdb_cluster_wait()")
    wanted = {database: catalogs(s, database) for database in ("postgres", "other")}
    s.stop()
    for folder in pathlib.Path(s.data, "groups").iterdir():
        checked = subprocess.run([PROGRAM, "check", folder], capture_output=True, text=True, check=False)
        assert checked.returncode == 0, checked.stdout + checked.stderr
        group = server.Server(PROGRAM)
        group.data = str(folder)
        with group:
            for database, tables in wanted.items():
                got = catalogs(group, database)
                assert got == tables, (folder, database, [name for name in tables if got[name] != tables[name]])
            expect(group.connect(),
                   "set enable_seqscan = off; select word from letters where word > 'B' order by 1", "C")
            c = group.connect(database="other")
            expect(c, "set enable_seqscan = off; "
                      "select word, length(tag), m, added from words where word > '' order by word",
                   "A|1|glad|7", "b|1|sad|7", "C|64000||7")
            expect(c, "select pg_relation_size('local') <= 16384, count(*) from pg_largeobject_metadata", "t|0")


def new_groups_get_the_schema_and_the_reference_rows() -> None:
    with Shards(PROGRAM, groups=1, locale="en_US.UTF-8") as s:
        fill(s)
        s.groups, s.locale = 2, []  # the new group is initialised with another locale
        s.stop()
        s.start()
        wait_until(lambda: is_spread(s), "the shards to spread")
        check_groups(s)


def temporary_objects_stay_in_home() -> None:
    with Shards(PROGRAM, groups=1, locale="en_US.UTF-8") as s:
        s.groups = 2
        s.stop()
        s.start()
        c = s.connect()
        c.query(TEMPORARY)
        fill(s)
        wait_until(lambda: is_spread(s), "the shards to spread")
        c.query("discard temp")
        c.close()
        wait_until(lambda: one(s.connect(), "select count(*) from pg_namespace where nspname ~ 'temp'") == "0",
                   "the session to end")
        check_groups(s)


def seeding_survives_kills() -> None:
    seed = random.randrange(1 << 30)
    print(f"# seed {seed}")
    pauses = random.Random(seed)
    with Shards(PROGRAM, groups=1, locale="en_US.UTF-8") as s:
        fill(s)
        s.groups = 4
        for n in range(12):
            s.kill()
            s.start()
            if n % 4 == 3:  # a definition waits for the seeding that is under way
                s.connect(database="other").query(
                    f"drop table if exists r; create table r with (reference) as select {n} n")
            time.sleep(pauses.random() * 0.7)
        wait_until(lambda: is_spread(s), "the shards to spread")
        check_groups(s)


tap.run(new_groups_get_the_schema_and_the_reference_rows,
        *([temporary_objects_stay_in_home, seeding_survives_kills] if IS_LONG else []))
