"""file_fdw, on files that the test writes.

    tests/wire/test_file_fdw.py PROGRAM
"""
import os
import pathlib
import sys
import tempfile

import tap
from answers import expect, fails, rows
from server import Server


def define(c, name, columns, content, options=""):
    path = FOLDER / name
    path.write_bytes(content)
    c.query(f"create foreign table {name} ({columns}) server files options (filename '{path}' {options})")
    return path


def each_scan_reads_the_file_anew():
    c = SERVER.connect()
    path = define(c, "plain", "a int, gone int, b text", b"1\tx\\ty\n2\t\\N")
    c.query("alter foreign table plain drop gone; prepare q as select b, a, a from plain")
    expect(c, "execute q", "x\ty|1|1", "|2|2")
    assert f"  Foreign File: {path}" in rows(c, "explain (costs off) table plain")
    path.write_bytes(b"")
    expect(c, "execute q")
    path.unlink()
    fails(c, "execute q", "58P01")


def a_file_is_read_to_its_end_whatever_its_size():
    c = SERVER.connect()
    c.query("create foreign table load (line text) server files options (filename '/proc/loadavg');"
            " create table copied (line text); copy copied from '/proc/loadavg'")
    expect(c, "select (select count(*) from load), count(*) from copied", "1|1")


def a_skipped_line_is_skipped_for_all_columns():
    c = SERVER.connect()
    define(c, "skipping", "a int, b int", b"1\t2\n3\tx\n", ", on_error 'ignore'")
    expect(c, "select count(*), sum(a) from skipping", "1|1")


def a_pipe_is_refused():
    c = SERVER.connect()
    path = define(c, "piped", "a int", b"")
    path.unlink()
    os.mkfifo(path)
    with path.open("r+b", buffering=0) as pipe:
        pipe.write(b"1\n")
        fails(c, "table piped", "42809", "not a regular file")
        fails(c, f"create temp table loaded (a int); copy loaded from '{path}'", "42809", "not a regular file")
    c.query("create temp table emptied (a int); copy emptied from '/dev/null'")


def the_options_are_those_of_copy():
    c = SERVER.connect()
    define(c, "csv", "a text options (force_not_null 'true'), b text options (force_null 'true'), c text",
           'a;b;c\n-;"-";"é\n;"\n'.encode("latin1"),
           ", format 'csv', header 'match', delimiter ';', null '-', encoding 'latin1'")
    expect(c, "select a, b is null, c from csv", "-|t|é\n;")
    c.query(f"copy (select 7, 'x') to '{FOLDER}/dump' (format binary)")
    define(c, "packed", "a int, b text", (FOLDER / "dump").read_bytes(), ", format 'binary'")
    expect(c, "select b from packed", "x")
    fails(c, "alter foreign table csv options (set delimiter 'ab')", "0A000")
    fails(c, "alter foreign table csv options (drop filename)", "HV002")
    fails(c, "alter foreign table csv options (freeze 'true')", "HV00D")
    fails(c, "alter foreign table csv options (program 'true')", "0A000")


def only_the_wanted_fields_must_be_valid():
    c = SERVER.connect()
    c.query("create domain positive as int check (value > 0)")
    define(c, "signed", "a positive, b positive", b"1\t-1\n")
    expect(c, "select a, pg_relation_is_updatable('signed', false) from signed", "1|0")
    fails(c, "select b from signed", "23514")
    define(c, "faulty", "a int, b int", b"1\t1\n2\tx\n3\t3\n")
    expect(c, "select sum(a) from faulty", "6")
    fails(c, "table faulty", "22P02")
    c.query("alter foreign table faulty options (on_error 'ignore')")
    expect(c, "table faulty", "1|1", "3|3")
    define(c, "short", "a int, b int", b"1\n")
    fails(c, "select count(*) from short", "22P04")


def a_long_file_is_read_in_pieces():
    c = SERVER.connect()
    lines = "".join(f"{i}\t{'v' * (200000 if i == 5000 else i % 40)}\n" for i in range(1, 30001))
    define(c, "long", "n int, v text", lines.encode())
    expect(c, "select count(*), sum(n), max(length(v)), count(distinct v) from long", "30000|450015000|200000|41")
    expect(c, "select (select n from long where n > i limit 1) from generate_series(1, 3) i", "2", "3", "4")
    expect(c, "analyze long; select reltuples from pg_class where relname = 'long'", "30000")


def a_file_is_a_partition_that_cannot_change():
    c = SERVER.connect()
    define(c, "old", "k int, v text", b"1\ta\n")
    c.query("""create table p (k int, v text) partition by list (k); create table new partition of p default;
               alter table p attach partition old for values in (1); insert into p values (2, 'b')""")
    expect(c, "select tableoid::regclass, * from p order by k", "old|1|a", "new|2|b")
    for statement in "insert into p values (1)", "update old set v = ''", "delete from old", "truncate old":
        fails(c, statement, "0A000")
    fails(c, "import foreign schema s from server files into public", "HV00P")


def naming_a_file_takes_a_privilege():
    c = SERVER.connect()
    path = define(c, "lent", "a int", b"1\n")
    c.query("""create role ann; grant usage on foreign server files to ann; grant create on schema public to ann;
               alter table lent owner to ann; set role ann""")
    expect(c, "table lent", "1")
    own = f"create foreign table own (a int) server files options (filename '{path}')"
    fails(c, own, "42501")
    fails(c, f"alter foreign table lent options (set filename '{path}')", "42501")
    fails(c, "alter foreign table lent options (format 'csv')", "42501")
    expect(c, f"reset role; grant pg_read_server_files to ann; set role ann; {own}; table own", "1")


if __name__ == "__main__":
    with Server(sys.argv[1]) as SERVER, tempfile.TemporaryDirectory(prefix="rustdb-file-fdw-") as folder:
        FOLDER = pathlib.Path(folder)
        SERVER.connect().query("create extension file_fdw; create server files foreign data wrapper file_fdw")
        tap.run(each_scan_reads_the_file_anew, the_options_are_those_of_copy, only_the_wanted_fields_must_be_valid,
                a_long_file_is_read_in_pieces, a_file_is_a_partition_that_cannot_change,
                naming_a_file_takes_a_privilege, a_pipe_is_refused, a_file_is_read_to_its_end_whatever_its_size,
                a_skipped_line_is_skipped_for_all_columns)
