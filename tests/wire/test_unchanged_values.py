"""The change of an UPDATE has each unchanged value that PostgreSQL's has, in each output plugin.

    tests/wire/test_unchanged_values.py PROGRAM
"""
import json
import sys

import oracle
import server
import tap
from answers import cells, value
from pgwire import Connection
from streams import UNCHANGED, Pgoutput

MIB = 1 << 20
NOISE = "(select string_agg(md5(i::text), '') from generate_series(1, {}) i)"
ITEMS = "(select json_agg(json_build_object('sku', 'A-' || i, 'n', i % 5)) from generate_series(1, {}) i)"
NUMBERS = "(select json_agg(i * 1.1) from generate_series(1, 20000) i)"
VALUES = {
    "text": [*map(NOISE.format, (45, 63, 120, 250, 500, 3000)), f"repeat({NOISE.format(60)}, 150)",
             f"repeat('a', 70000) || {NOISE.format(2000)}",
             *(f"repeat('x', {n})" for n in (1500, 170_000, 500_000, 700_000, 1_200_000, 2_000_000, 2_200_000))],
    "bytea": [f"decode({NOISE.format(500)}, 'hex')", "decode(repeat('00', 300000), 'hex')"],
    "json": [*map(ITEMS.format, (100, 1500))],
    "jsonb": [*map(ITEMS.format, (100, 700)), NUMBERS, "to_json(array_fill(1, '{20000}'))",
              f"to_json({NOISE.format(900)})"],
    "text[]": ["array_fill('same'::text, '{30000}')"],
    "pair": ["row(1, repeat('ab', 9000))"],
}
# The column's options and the table's. Only the last two let PostgreSQL keep more than 1 MB in a row.
STORAGES = [("set storage extended", 2032), ("set storage main", 2032), ("set storage external", 8160),
            ("set compression lz4", 2032), ("set compression lz4, alter v set storage main", 2032),
            ("set compression lz4", 8160)]
CASES = [(kind, sql, storage) for storage in STORAGES for kind, list_ in VALUES.items() for sql in list_]


def load(c: Connection, plugins: list[str]) -> Connection:
    """Each case is a row whose id is its number."""
    c.query("create type pair as (n int, t text); create publication p for all tables")
    tables: dict[object, str] = {}
    for number, (kind, sql, (options, target)) in enumerate(CASES):
        if (kind, options, target) not in tables:
            tables[kind, options, target] = f"t{number}"
            parameters = "" if target == 2032 else f"with (toast_tuple_target = {target})"
            c.query(f"create table t{number} (id int primary key, n int, v {kind}) {parameters};"
                    f"alter table t{number} alter v {options}")
        c.query(f"insert into {tables[kind, options, target]} values ({number}, 0, {sql}::{kind})")
    for plugin in plugins:
        c.query(f"select pg_create_logical_replication_slot('{plugin}', '{plugin}')")
    for table in tables.values():
        c.query(f"update {table} set n = 1")
    return c


def updates(c: Connection) -> list[tuple[object, ...]]:
    decoder = Pgoutput()
    sql = """select encode(data, 'hex') from pg_logical_slot_get_binary_changes(
             'pgoutput', null, null, 'proto_version', '1', 'publication_names', 'p')"""
    return [m for m in (decoder.decode(bytes.fromhex(data or "")) for data, in cells(c, sql)) if m[0] == "U"]


def sent_values(c: Connection) -> dict[int, bytes]:
    new_rows = [m[-1] for m in updates(c)]
    assert len(new_rows) == len(CASES)
    return {int(number): v for number, _, v in new_rows if v != UNCHANGED}


def pgoutput_sends_what_postgresql_does() -> None:
    assert max(map(len, theirs.values())) > MIB
    assert not [CASES[number] for number, v in theirs.items() if sent.get(number) != v]


def values_that_fit_no_row_are_left_out() -> None:
    too_large = [NOISE.format(3000), f"repeat('a', 70000) || {NOISE.format(2000)}", NUMBERS,
                 f"to_json({NOISE.format(900)})"]
    assert not [CASES[number] for number in sent if CASES[number][1] in too_large]
    assert not [CASES[number] for number, v in sent.items() if len(v) > MIB and number not in theirs]


def the_other_plugins_send_the_same() -> None:
    lines = cells(here, """select substring(left(data, 99), 'id.integer.:(\\d+)')
        from pg_logical_slot_get_changes('test_decoding', null, null)
        where left(data, 99) ~ 'UPDATE(?!.*unchanged-toast)'""")
    assert {int(number or "") for number, in lines} == sent.keys()
    lines = cells(here, "select data from pg_logical_slot_get_changes('wal2json', null, null, 'format-version', '2')")
    changes = [json.loads(line or "").get("columns", []) for line, in lines]
    assert {columns[0]["value"] for columns in changes if len(columns) == 3} == sent.keys()


def each_way_of_updating_has_them() -> None:
    here.query("""create table w (id int primary key, n int, v text) partition by range (id);
                  create table low partition of w for values from (0) to (10); create table high partition of w default;
                  insert into w values (1, 0, repeat('ab', 9000))""")
    ways = ["update w set n = 1", "update w set v = v", "update w set id = 2",
            "insert into w values (2) on conflict (id) do update set n = 2",
            "merge into w using (select 2 k) s on id = k when matched then update set n = 3",
            "vacuum freeze w", "update w set n = 4", "alter table low replica identity using index low_pkey",
            "begin; update w set n = 5; savepoint s; update w set v = 'x'; rollback to s; update w set n = 6; commit"]
    for sql in ways:
        here.query(sql)
    assert [m[-1][2] for m in updates(here)] == 8 * [b"ab" * 9000]


def replaced_and_deleted_values_are_not_stored() -> None:
    def stored_by(sql: str) -> int:
        before = value(here, "select pg_current_wal_insert_lsn()")
        here.query(sql)
        return int(value(here, f"select pg_current_wal_insert_lsn() - '{before}'"))
    here.query(f"create table r as select i as id, {NOISE.format(250)} v from generate_series(1, 20) i;"
               "alter table r add primary key (id)")
    kept = stored_by("update r set id = -id where id <= 10")
    assert stored_by("update r set v = null where id < 0") < kept / 2 > stored_by("delete from r where id > 0")


with server.Server(sys.argv[1]) as ours:
    here = load(ours.connect(), ["pgoutput", "test_decoding", "wal2json"])
    theirs, sent = sent_values(load(oracle.connect(), ["pgoutput"])), sent_values(here)
    tap.run(pgoutput_sends_what_postgresql_does, values_that_fit_no_row_are_left_out, the_other_plugins_send_the_same,
            each_way_of_updating_has_them, replaced_and_deleted_values_are_not_stored)
