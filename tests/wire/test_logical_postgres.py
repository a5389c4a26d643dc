"""The same changes give the same messages as in PostgreSQL 15, whose programs work with publications and slots.

    tools/oracle.sh tests/wire/test_logical_postgres.py PROGRAM
"""
import difflib
import os
import pathlib
import subprocess
import sys
from typing import Any

import server
import tap
from answers import cells, value
from pgwire import Connection
from streams import Pgoutput

BIN = pathlib.Path("/usr/lib/postgresql/15/bin")
LONG = "(select string_agg(md5(i::text), '') from generate_series(1, 2000) i)"

SCHEMA = """
create type mood as enum ('sad', 'fine');
create domain positive as int check (value > 0);
create schema "Odd one";
create table kinds (id serial primary key, b bool, n numeric(8, 2), f float8, t varchar(20), c char(3), bits varbit,
    bytes bytea, at timestamptz, span interval, j jsonb, a int[], u uuid, feel mood, p positive, r int4range,
    twice int generated always as (id * 2) stored);
create table "Odd one"."Na me" ("select" text primary key, gone int, x int);
alter table "Odd one"."Na me" drop gone;
create table whole (a int, b text);
alter table whole replica identity full;
create table indexed (a int not null, b int not null, c text);
create unique index on indexed (b);
alter table indexed replica identity using index indexed_b_idx;
create table keyless (a int);
create table long (id int primary key, n int, body text);
create table root (k int primary key, v text) partition by range (k);
create table low partition of root for values from (0) to (10);
create table high (v text, k int not null);
alter table root attach partition high for values from (10) to (20);
create unlogged table unlogged (a int);
create publication most for table kinds, whole, indexed, long, root, tables in schema "Odd one";
create publication inserts for all tables with (publish = 'insert');
create publication few for table kinds (id, t, feel) where (id % 2 = 1), whole where (upper(b) like 'A%');
create publication others for table kinds (id, t, feel) where (id = 2) with (publish = 'insert');
create publication top for table root where (k <> 3) with (publish_via_partition_root);
"""

CHANGES = f"""
insert into kinds values (default, true, 1.5, 1e100, 'it''s \\ é', 'a', '101', '\\x00ff', \
    '2027-01-05 10:00+01', '1 day', \
    '{{"a": [1]}}', '{{1,null}}', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', 'sad', 7, '[1,5)')
insert into kinds (f) values ('nan'), ('-inf'), (null)
update kinds set t = 'x' where id < 3
update kinds set id = 11 where id = 2; update kinds set id = 12 where id = 3; update kinds set id = 13 where id = 1
delete from kinds where id in (4, 11)
insert into kinds (id) values (13) on conflict (id) do update set b = false
merge into kinds k using (values (12), (15)) s (id) on k.id = s.id when matched then delete \
    when not matched then insert (id) values (s.id)
insert into "Odd one"."Na me" values ('k', 1); update "Odd one"."Na me" set "select" = 'l'
delete from "Odd one"."Na me"
insert into whole values (1, 'apple'), (2, null); update whole set b = 'avocado' where a = 2
update whole set b = 'pear' where a = 1; delete from whole where a = 2
insert into indexed values (1, 1, 'c'); update indexed set a = 2; update indexed set b = 2; delete from indexed
insert into keyless values (1); update keyless set a = 2; delete from keyless
insert into long values (1, 1, {LONG}); update long set n = 2; update long set body = 'short'; delete from long
insert into root values (1, 'a'), (3, 'b'), (11, 'c')
update root set v = 'd' where k = 11; update root set k = 12 where k = 1; delete from root where k = 3
insert into unlogged values (1)
begin; insert into keyless values (3); savepoint s; insert into keyless values (4); rollback to s; commit
begin; insert into keyless values (5); rollback
begin; insert into keyless values (6); select pg_logical_emit_message(true, 'inside', 'text'); commit
begin; select pg_logical_emit_message(false, 'outside', 'bytes'::bytea), \
    pg_logical_emit_message(true, 'no', ''); rollback
alter table indexed add d int default 5
insert into indexed values (1, 1)
alter table indexed rename to renamed
update renamed set a = 3
truncate renamed, kinds, keyless restart identity
truncate low
truncate root cascade
"""


def connect(**more: Any) -> list[Connection]:
    theirs = Connection(host=os.environ["PGHOST"], port=int(os.environ["PGPORT"]), TimeZone="UTC", **more)
    return [theirs, ours.connect(TimeZone="UTC", **more)]


def assert_same(what: str, theirs: list[Any], here: list[Any]) -> None:
    lines = [[str(item)[:600] for item in side] for side in (theirs, here)]
    difference = difflib.unified_diff(lines[0], lines[1], "PostgreSQL", "here", lineterm="", n=1)
    assert theirs and theirs == here, "\n".join([what, *difference])


def text(c: Connection, options: str) -> list[Any]:
    return cells(c, f"select data from pg_logical_slot_peek_changes('text', null, null, 'include-xids', '0'{options})")


def test_decoding_writes_the_same_lines() -> None:
    for options in ("", ", 'skip-empty-xacts', 'on', 'only-local', 'on'"):
        assert_same(options, *(text(c, options) for c in both))


def messages(c: Connection, options: str) -> list[Any]:
    """Each change with what the client then knows of its table. When Relation is repeated is up to the server."""
    sql = f"select encode(data, 'hex') from pg_logical_slot_peek_binary_changes('bytes', null, null, {options})"
    decoder, relations, result = Pgoutput(), {}, []
    for data, in cells(c, sql):
        message = decoder.decode(bytes.fromhex(data or ""))
        if message[0] == "R":
            relations[message[1]] = message
        elif message[0] != "Y":
            result += [message, *([relations[message[1]]] if message[0] in "IUD" else [])]
    return result


def pgoutput_sends_the_same_messages() -> None:
    for version, names, more in ((1, "most", ""), (2, "inserts", ", 'messages', 'true', 'streaming', 'on'"),
                                 (3, "most", ", 'binary', 'true'"), (1, "few", ""), (1, 'FEW, "others"', ""),
                                 (1, "top", ""), (1, "top,most", "")):
        options = f"'proto_version', '{version}', 'publication_names', '{names}'{more}"
        assert_same(options, *(messages(c, options) for c in both))


def tables_are_described_again_around_a_truncate() -> None:
    kinds = []
    for c in both:
        c.query("create table emptied (n int); create table other (n int)")
        c.query("create publication e for table emptied, other")
        c.query("select pg_create_logical_replication_slot('again', 'pgoutput', true)")
        for sql in 2 * ["insert into emptied values (1)", "insert into emptied values (2)", "truncate emptied, other",
                        "insert into other values (1); truncate other; insert into other values (2)"]:
            c.query(sql)
        kinds += [cells(c, """select chr(get_byte(data, 0)) from pg_logical_slot_get_binary_changes('again', null, null,
                             'proto_version', '1', 'publication_names', 'e')""")]
        c.query("select pg_drop_replication_slot('again'); drop publication e; drop table emptied, other")
    assert_same("kinds of messages", *kinds)


def users_types_are_sent_in_binary() -> None:
    for c in both:
        c.query("create type pair as (n int8, feel text); create type span as range (subtype = float8)")
        c.query("create table typed (one pair, many pair[], moods mood[], wide span, feel mood)")
        c.query("create publication typed for table typed")
        c.query("select pg_create_logical_replication_slot('typed', 'pgoutput', true)")
        c.query("insert into typed values ((1, 'é'), array[(2, null)::pair], '{sad,null}', '[1.5,)', 'fine')")
        expected = cells(c, """select encode(record_send(one), 'hex'), encode(array_send(many), 'hex'),
            encode(array_send(moods), 'hex'), '1200000008' || encode(float8send(1.5), 'hex'), encode('fine', 'hex')
            from typed""")
        sent = cells(c, """select encode(data, 'hex') from pg_logical_slot_get_binary_changes('typed', null, null,
            'proto_version', '1', 'publication_names', 'typed', 'binary', 'on') where get_byte(data, 0) = ascii('I')""")
        marked = "".join(f"{ord('b'):02x}{len(form or '') // 2:08x}{form}" for form in expected[0])
        assert (sent[0][0] or "").endswith(marked), (sent, marked)
        c.query("select pg_drop_replication_slot('typed'); drop publication typed; drop table typed")
        c.query("drop type pair, span")


def program(name: str, side: int, *arguments: str, given: str | None = None) -> str:
    address = [] if side == 0 else ["--host", ours.host, "--port", str(ours.port)]
    done = subprocess.run([BIN / name, *address, *arguments], input=given, capture_output=True, text=True,
                          timeout=120, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def psql_and_pg_dump_show_publications() -> None:
    commands = "\\dRp\n\\dRp+\n\\d kinds\n\\d low\n\\dn \"Odd one\"\n"
    shown = [program("psql", side, "-X", given=commands) for side in (0, 1)]
    assert_same("psql", *(text.splitlines() for text in shown))
    dumps = [program("pg_dump", side, "--schema-only", "postgres") for side in (0, 1)]
    both[1].query("create database restored")
    program("psql", 1, "-X", "-v", "ON_ERROR_STOP=1", "restored", given=dumps[1])
    for dump in (dumps[1], program("pg_dump", 1, "--schema-only", "restored")):
        assert_same("pg_dump", *([line for line in d.splitlines() if "PUBLICATION" in line] for d in (dumps[0], dump)))


def pg_recvlogical_follows_a_slot() -> None:
    c, common = both[1], ("--dbname", "postgres", "--slot", "received")
    program("pg_recvlogical", 1, *common, "--create-slot")
    program("pg_recvlogical", 1, *common, "--create-slot", "--if-not-exists")
    for n in (1, 2):
        c.query(f"insert into keyless values ({n})")
        end = value(c, "select pg_current_wal_lsn()")
        lines = program("pg_recvlogical", 1, *common, "--start", "--endpos", end, "--no-loop",
                        "-o", "include-xids=0", "-f", "-")
        assert lines.splitlines() == ["BEGIN", f"table public.keyless: INSERT: a[integer]:{n}", "COMMIT"], lines
    program("pg_recvlogical", 1, *common, "--drop-slot")
    assert value(c, "select count(*) from pg_replication_slots") == "2"


with server.Server(sys.argv[1]) as ours:
    both = connect()
    for connection in both:
        connection.query(SCHEMA)
        connection.query("select pg_create_logical_replication_slot('text', 'test_decoding'), "
                         "pg_create_logical_replication_slot('bytes', 'pgoutput')")
        for line in CHANGES.strip().splitlines():
            connection.query(line)
    tap.run(test_decoding_writes_the_same_lines, pgoutput_sends_the_same_messages, psql_and_pg_dump_show_publications,
            pg_recvlogical_follows_a_slot, tables_are_described_again_around_a_truncate, users_types_are_sent_in_binary)
