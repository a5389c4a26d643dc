"""COPY FROM and CREATE INDEX on several threads give the rows, errors and notices of one thread.

    tests/wire/test_parallel_load.py PROGRAM
"""
import contextlib
import sys
from typing import Any

import server
import tap
from pgwire import PgError

ALONE, FORCED = "set max_parallel_workers_per_gather = 0", "set force_parallel_mode = on"
SMALL = "set debug_execution = small_vectors"  # blocks of two lines, so that a short input has many rounds
COLUMNS = """id int primary key check (id > 0), price numeric(8, 2), day date, note varchar(40), code char(3),
             tags int[], doc jsonb"""


def outcome(settings: list[str], columns: str, options: str, data: bytes, more: str) -> dict[str, Any]:
    """All that a client sees of a COPY into a new table."""
    notices: list[dict[str, str]] = []
    error: dict[str, str] = {}
    with contextlib.closing(db.connect()) as c:
        c.query(";".join([*settings, f"create temporary table t ({columns})", more]))
        c.on_notice = notices.append
        try:
            c.query(f"copy t from stdin ({options})", data)
        except PgError as e:
            error = {key: value for key, value in e.fields.items() if key != "s"}  # the session's temporary schema
        c.query("reset all")
        rows = c.query("select count(*), md5(string_agg(t::text, '')) from t")[0].rows[0]
    return {"error": error, "notices": notices, "count": int(rows[0]), "digest": rows[1]}


def load(options: str, lines: list[bytes], *settings: str, columns: str = COLUMNS, more: str = "") -> dict[str, Any]:
    alone, shared = (outcome([mode, *settings], columns, options, b"".join(lines), more) for mode in (ALONE, FORCED))
    assert alone == shared, (alone, shared)
    return shared


def text_lines(count: int) -> list[bytes]:
    notes = ["\\N", "tab\\there", "rösti", "a note that is longer than a view", ""]
    return [f"{i}\t{i / 4}\t2024-02-{i % 29 + 1:02}\t{notes[i % 5]}\tx\t{{{i},2}}\t[{i}]\n".encode()
            for i in range(1, count + 1)]


def csv_lines(count: int) -> list[bytes]:
    notes = ["", '""', '"two\r\nlines"', '"say ""hi"""', "plain"]
    return [f"{i},{i / 4},2024-02-01,{notes[i % 5]},,,\r\n".encode() for i in range(1, count + 1)]


def replaced(lines: list[bytes], changes: dict[int, bytes]) -> list[bytes]:
    return [changes.get(number, line) for number, line in enumerate(lines, 1)]


def rows_are_the_same_and_in_order() -> None:
    assert load("format text", text_lines(2048 * 5 + 100))["count"] == 2048 * 5 + 100
    for count in (3, 10, 11, 18, 37):
        assert load("format text", [*text_lines(count), b"\\.\nignored"], SMALL)["count"] == count
    options = "format csv, header, force_null (note), force_not_null (code)"
    assert load(options, [b"a,b,c,d,e,f,g\r\n", *csv_lines(50)], SMALL)["count"] == 50


def long_lines_keep_their_place() -> None:
    sizes = [5] * 6 + [300_000] * 12 + [1_100_000] + [5] * 12
    lines = [f"{i}\t{'x' * size}\n".encode() for i, size in enumerate(sizes)]
    assert load("format text", lines, SMALL, columns="i int, s text")["count"] == len(sizes)


def an_error_names_the_first_bad_line() -> None:
    rest = b"\t\\N" * 6 + b"\n"
    faults = [b"x" + rest, b"1" + rest, b"-1" + rest, b"99\n", b"99\t1" + rest, b"\xff" + rest,
              b"9\\xff" + rest, b"99\r" + rest, b"\\.x\n"]
    for i, fault in enumerate(faults):
        for number, later in ((7 + i, 21), (31, 33)):
            done = load("format text", replaced(text_lines(34), {number: fault, later: faults[i - 2]}), SMALL)
            assert done["count"] == 0 and f"line {number}" in done["error"]["W"], done
    done = load("format text, encoding 'WIN1252'", replaced(text_lines(30), {12: faults[0], 16: b"\x81" + rest}), SMALL)
    assert "line 12" in done["error"]["W"], done


def notices_keep_their_order() -> None:
    bad = {number: b"x,,,,,,\r\n" for number in (4, 9, 10, 23, 40)}
    bad |= {14: b'14,,,3" pipe,,,\r\n', 15: b'15,,,4" pipe,,,\r\n'}
    done = load("format csv, on_error ignore, log_verbosity verbose", replaced(csv_lines(40), bad), SMALL)
    assert done["count"] == 34 and len(done["notices"]) == 7, done


def a_trigger_may_change_how_values_are_read() -> None:
    trigger = """create function pg_temp.move() returns trigger language plpgsql
                     as $$ begin set timezone = 'UTC-9'; return new; end $$;
                 create trigger move before insert on t for each row when (new.i = 14)
                     execute function pg_temp.move()"""
    lines = [f"{i}\t2024-01-01 12:00\n".encode() for i in range(1, 50)]
    moved = load("format text", lines, SMALL, columns="i int, at timestamptz", more=trigger)
    stayed = load("format text", lines, SMALL, columns="i int, at timestamptz")
    assert moved["count"] == 49 and moved["digest"] != stayed["digest"]


def an_index_has_all_rows_in_order() -> None:
    with contextlib.closing(db.connect()) as c:
        c.query("""create table keyed as select i, nullif(i * 7919 % 3000 - 1500, 7)::bigint as n,
                       repeat('k', i % 14) || i % 50 as s from generate_series(1, 6000) i;
                   set enable_sort = off; set enable_seqscan = off;""" + FORCED)
        c.query("vacuum freeze keyed")
        for key, settings in (("n", "reset work_mem"), ("s desc, n", "set work_mem = '64kB'")):
            query = f"select {key.replace(' desc', '')} from keyed order by {key}"
            c.query(f"begin; delete from keyed where i % 100 = 0; insert into keyed values (0, 0, ''); {settings}")
            expected = c.query(query)[0].rows
            c.query(f"create index on keyed ({key})")
            assert b"Index Scan" in c.query("explain " + query)[0].rows[0][0]
            assert c.query(query)[0].rows == expected
            c.query("rollback")
        try:
            c.query("create unique index on keyed (n)")
            raise AssertionError("duplicates were accepted")
        except PgError as e:
            assert e.fields["D"] == "Key (n)=(-1500) is duplicated.", e.fields


with server.Server(sys.argv[1], "--set", "autovacuum=off") as db:
    tap.run(rows_are_the_same_and_in_order, long_lines_keep_their_place, an_error_names_the_first_bad_line,
            notices_keep_their_order, a_trigger_may_change_how_values_are_read, an_index_has_all_rows_in_order)
