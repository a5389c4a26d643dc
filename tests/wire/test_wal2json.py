"""The output plugin wal2json, beside the real one where that is installed.

    tests/wire/test_wal2json.py PROGRAM
"""
import json
import os
import re
import subprocess
import sys

import oracle
import server
import tap
from answers import cells, value
from pgwire import Connection
from streams import refusal

SCHEMA = """
    create schema "a.b"; create type "Mo od" as enum ('low'); create domain code as numeric(5, 1);
    create table t (gone int, id int primary key, tags varchar(4)[], m "Mo od", c code, b bytea, f float8, ok bool,
                    j jsonb, long text, twice int not null generated always as (2 * id) stored);
    alter table t drop gone, alter long set storage external;
    create table keyless (n int); create table "a.b"."*" (a int, b int, c text, primary key (b, a));
    alter table "a.b"."*" replica identity full; create user reader replication; grant select on keyless to reader"""
CHANGES = [
    """insert into t values (1, '{a}', 'low', 1.5, '\\x01', 'NaN', true, '{"é": "\\n"}', repeat('x', 1100000));
       insert into t (id, f, long) values (2, -1e100, ''); insert into keyless values (1)""",
    "update t set ok = false where id = 1; update t set id = 3 where id = 2",
    """insert into "a.b"."*" values (1, 2); update "a.b"."*" set c = e'\\t\\1'; delete from "a.b"."*" """,
    "delete from t where id = 1; select pg_logical_emit_message(true, 'p', 'text'); truncate t, keyless",
]
OPTIONS = [
    "", "include-xids=1 include-timestamp=1 include-lsn=1 include-pk=1", "include-type-oids=1 include-pk=1",
    "include-typmod=0", "include-types=0 include-schemas=0 include-transaction=0 include-pk=1",
    "include-not-null=1 include-column-positions=1", "include-domain-data-type=1 include-type-oids=1",
    "write-in-chunks=1", "pretty-print=1 include-pk=1", "actions=delete,truncate", "add-tables=",
    r"add-tables=*.t,a\.b.\*", "add-tables=public.* filter-tables=*.t", "add-msg-prefixes=q", "filter-msg-prefixes=q,p",
]


def load(c: Connection) -> Connection:
    for sql in SCHEMA, "select pg_create_logical_replication_slot('s', 'wal2json')", *CHANGES:
        c.query(sql)
    return c


def peek(c: Connection, options: str) -> list[str]:
    more = "".join(f", '{word}'" for option in options.split() for word in option.split("="))
    return [str(row[0]) for row in cells(c, f"select data from pg_logical_slot_peek_changes('s', null, null{more})")]


def streamed(c: Connection, host: str, port: int) -> list[str]:
    command = ["pg_recvlogical", "-d", f"host={host} port={port} user=postgres", "-S", "s", "--start", "-n", "-f", "-",
               "-o", "format-version=2", "-o", "include-pk", "-E", value(c, "select pg_current_wal_lsn()")]
    return subprocess.check_output(command, encoding="utf-8", timeout=120).splitlines()


def assert_same(got: list[str], wanted: list[str], options: str) -> None:
    """Positions, times, transaction IDs and the OIDs of users' types differ."""
    varying = re.compile(r'"\w+/\w+"|"20\d\d-[^"]*"|(?<="xid":)\d+|\d{5,}|x{1100000}')
    for a, b in zip(got, wanted, strict=True):
        assert varying.sub("?", a) == varying.sub("?", b), (options, varying.sub("?", a), varying.sub("?", b))


def changes_are_json() -> None:
    assert "".join(json.loads(line)["action"] for line in peek(here, "format-version=2")) == "BIIICBUUCBIUDCBDMTTC"
    whole = peek(here, "")
    assert json.loads(whole[0])["change"][0]["columnvalues"][:7] == [1, "{a}", "low", "1.5", "01", None, True]
    assert "".join(peek(here, "write-in-chunks=1")) == "".join(whole)
    assert '"NaN"' in peek(here, "numeric-data-types-as-string=1")[0]


def the_timestamp_is_iso_in_any_date_style() -> None:
    c = ours.connect(DateStyle="German", TimeZone="Asia/Kolkata")
    for version in 1, 2:
        first = json.loads(peek(c, f"format-version={version} include-timestamp=1")[0])
        assert re.fullmatch(r"\d{4}-\d\d-\d\d [\d:.]+\+05:30", first["timestamp"]), first


def other_options_are_refused() -> None:
    for sqlstate, options in {"0A000": "include-default=1 include-origin=1 filter-origins=1 format-version=3",
                              "22023": "colour=1 include-pk=perhaps",
                              "42602": "add-tables=t add-tables=a.b, actions=upsert"}.items():
        for option in options.split():
            assert sqlstate in refusal(peek, here, option), option


def only_the_chosen_tables_need_select() -> None:
    reader = ours.connect("reader")
    assert "42501" in refusal(peek, reader, "")
    assert "keyless" in peek(reader, "add-tables=*.keyless")[0]


def the_real_plugin_writes_the_same() -> None:
    if not os.path.exists(f"{oracle.BIN}/../lib/wal2json.so"):
        raise tap.Skip("wal2json is missing")
    os.environ["PGOPTIONS"] = "-c output_plugin_libraries=wal2json"
    there = load(oracle.connect(output_plugin_libraries="wal2json"))
    for options in (f"format-version={version} {more}" for version in (1, 2) for more in OPTIONS):
        assert_same(peek(here, options), peek(there, options), options)
    assert_same(streamed(here, ours.host, ours.port), streamed(there, oracle.HOST, oracle.PORT), "pg_recvlogical")


with server.Server(sys.argv[1]) as ours:
    here = load(ours.connect())
    tap.run(changes_are_json, other_options_are_refused, only_the_chosen_tables_need_select,
            the_timestamp_is_iso_in_any_date_style, the_real_plugin_writes_the_same)
