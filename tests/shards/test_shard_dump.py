"""pg_dump of several groups, restored into several groups and into a single server.

    tests/shards/test_shard_dump.py PROGRAM [all]

With `all` the groups are on three real nodes, and every format goes to both.
"""
import contextlib
import pathlib
import random
import subprocess
import sys
import tempfile
import threading

import tap
from answers import expect, fails, one, rows
from cluster import Cluster
from server import Server
from shards import Shards

PROGRAM, ALL = sys.argv[1], sys.argv[2:] == ["all"]
SCHEMA = """
create type mood as enum ('calm', 'angry');
create table country (code text primary key, name text) with (reference);
create table city (id serial primary key, country text references country) with (reference);
create table customer (id bigint generated always as identity primary key, city int references city, mood mood,
                       balance int check (balance > -1000000), twice int generated always as (2 * balance) stored)
  with (distributed_by = 'id', shards = 6);
create table purchase (customer bigint references customer on delete cascade, number serial, note text,
                       primary key (customer, number)) with (distributed_by = 'customer', shards = 6);
create table "Visit" (gone int, "Page" text, at date);
alter table "Visit" drop gone;
create table fee (country text references country, amount int);
create index on purchase (left(note, 8));
insert into country values ('de', 'Germany'), ('fr', 'France');
insert into city (country) values ('de'), ('fr');
insert into customer (city, mood, balance) select 1 + g % 2, 'calm', 100 from generate_series(1, 60) g;
insert into purchase (customer, note) select 1 + g % 60, repeat(md5(g::text), case g when 7 then 3000 else 1 end)
  from generate_series(1, 200) g;
insert into "Visit" select nullif(g % 9, 0), date '2027-01-01' + g from generate_series(1, 50) g;
insert into fee values ('de', 0);
select rustdb_distribute('"Visit"', 'Page', 4);
create function shout() returns trigger language plpgsql as 'begin new.note = upper(new.note); return new; end';
create trigger shout before insert on purchase for each row execute function shout();
create view buyer as select id, count(*) from customer join purchase on customer = id group by id;
create materialized view best as select max(count) from buyer;
alter table purchase enable row level security;
create policy small on purchase using (number < 10);
comment on table customer is 'who buys';
select lo_from_bytea(4711, 'large')"""
# These do not change under the transfers.
FACTS = ("select count(*), sum(balance) + (select amount from fee), bool_and(twice = 2 * balance) from customer",
         "select md5(string_agg(p::text, '' order by number)) from purchase p",
         'select * from "Visit" order by at', "select * from city join country on code = country order by id",
         "select * from buyer order by id", "table best", "select lo_get(4711)",
         "select table_name::text, distributed_by, count(shard) from rustdb_shards group by 1, 2 order by 1")
SOURCE = SINGLE = FOLDER = None


def run(server, program, *words):
    done = subprocess.run([program, "-h", server.host, "-p", str(server.port), "-U", "postgres", *map(str, words)],
                          capture_output=True, text=True, timeout=400, check=False)
    assert done.returncode == 0 and done.stderr == "", (program, words, done.stderr)
    return done.stdout


def schema_of(server, database):
    return [line for line in run(server, "pg_dump", "-s", database).splitlines() if "restrict " not in line]


@contextlib.contextmanager
def transfers():
    """From the shards to a table in home, so that a dump without one snapshot loses or gains money."""
    def work():
        while not done.is_set():
            c.query(f"update customer set balance = balance - 1 where id = {random.randint(1, 60)};"
                    "update fee set amount = amount + 1")

    c, done = SOURCE.connect(), threading.Event()
    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield
        assert thread.is_alive()
    finally:
        done.set()
        thread.join()


def dump(name, *options):
    with transfers():
        run(SOURCE, "pg_dump", *options, "-f", FOLDER / name, "postgres")
    return FOLDER / name


def restore(server, database, program, *words):
    source = SOURCE.connect()
    run(server, "createdb", database)
    run(server, program, "-d", database, *words)
    c = server.connect(database=database)
    for query in FACTS:
        expect(c, query, *rows(source, query))
    expect(c, "select count(distinct group_id) from rustdb_shards where shard is not null",
           "3" if server is SOURCE else "1")
    assert schema_of(server, database) == schema_of(SOURCE, "postgres")
    new = one(c, "insert into customer (balance) values (0) returning id")
    expect(c, f"insert into purchase (customer, note) values ({new}, 'new') returning customer, number, note",
           "61|201|NEW")
    fails(c, "insert into purchase (customer) values (99)", "23503")


def a_plain_dump_restores():
    file = dump("plain")
    for server in (SINGLE, SOURCE) if ALL else (SINGLE,):
        restore(server, "plain", "psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", file)


def a_custom_dump_restores_in_parallel():
    file = dump("custom", "-Fc")
    for server in (SINGLE, SOURCE) if ALL else (SOURCE,):
        restore(server, "custom", "pg_restore", "-j", 4, file)


def a_parallel_dump_restores_in_one_transaction():
    file = dump("directory", "-Fd", "-j", 3)
    for server in SINGLE, SOURCE:
        restore(server, "directory", "pg_restore", "--single-transaction", file)


def a_dump_replaces_the_tables_that_are_there():
    file = dump("inserts", "-Fc", "--rows-per-insert=50")
    restore(SOURCE, "twice", "pg_restore", file)
    run(SOURCE, "pg_restore", "-d", "twice", "--clean", "-j", 3, file)
    for query in FACTS:
        expect(SOURCE.connect(database="twice"), query, *rows(SOURCE.connect(), query))


with contextlib.ExitStack() as stack:
    FOLDER = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
    SINGLE = stack.enter_context(Server(PROGRAM))
    SOURCE = (stack.enter_context(Cluster(PROGRAM, "--set", "cluster_election_timeout=5s")).leader() if ALL
              else stack.enter_context(Shards(PROGRAM)))
    SOURCE.connect(timeout=400).query(SCHEMA)
    SOURCE.connect(timeout=400).query("select rustdb_cluster_wait()")
    LONG = (a_parallel_dump_restores_in_one_transaction, a_dump_replaces_the_tables_that_are_there)
    tap.run(a_plain_dump_restores, a_custom_dump_restores_in_parallel, *(LONG if ALL else ()))
