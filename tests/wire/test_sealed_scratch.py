"""The temporary files of an encrypted directory hold no clear byte, also those that were open when it was converted.

    tests/wire/test_sealed_scratch.py PROGRAM
"""
import os
import pathlib
import sys
import tempfile

import server
import tap
from answers import expect, one, wait_until
from pgwire import Connection

PROGRAM = os.path.abspath(sys.argv[1])
MARKER = "planted-marker"
ROWS = 4000


def scratch_files(s: server.Server) -> list[tuple[str, bool]]:
    """Each that has bytes, and whether the marker is among them. Most have no name, so the descriptors are read."""
    found = []
    for descriptor in pathlib.Path(f"/proc/{s.process.pid}/fd").iterdir():
        try:
            name = os.path.relpath(os.readlink(descriptor), os.path.realpath(s.data)).split("/")[0]
            content = descriptor.read_bytes() if name in ("temp", "undo", "versions") else b""
        except FileNotFoundError:  # closed meanwhile
            continue
        found += [(name, MARKER.encode() in content)] if content else []
    return found


def fill_scratch_files(c: Connection, table: str) -> None:
    """Leaves a held cursor, and in an open transaction a sort, a queue of deferred checks and undo records."""
    c.query(f"""set work_mem = '64kB'; create table {table}_keys (k text primary key);
                create table {table} (k text references {table}_keys initially deferred, v text);
                insert into {table} select null, '{MARKER}' || repeat(md5(i::text), 8) from generate_series(1,
                    {ROWS}) i""")
    c.query(f"declare held cursor with hold for select v from {table}")
    c.query("begin;" + f"update {table} set v = left(v, -1);" * 4)
    c.query(f"""update {table} set k = '{MARKER}' || repeat('k', 100);
                declare sorted cursor for select k from {table} order by k; move 1 sorted""")


def use_scratch_files(c: Connection, table: str) -> None:
    assert [row[0][:len(MARKER)] for row in c.query("fetch all sorted")[0].rows] == [MARKER.encode()] * (ROWS - 1)
    c.query(f"insert into {table}_keys select distinct k from {table}; set constraints all immediate; rollback")
    held = sorted(row[0] for row in c.query("fetch all held")[0].rows)
    assert len(held) == ROWS and held == sorted(row[0] for row in c.query(f"select v from {table}")[0].rows)
    c.query("close held")


def no_marker_is_left_once_encryption_is_on() -> None:
    with tempfile.TemporaryDirectory() as folder, server.Server(PROGRAM, "--set", "undo_memory=4MB") as s:
        key = pathlib.Path(folder, "master")
        key.touch(0o600)
        key.write_text("11" * 32 + "\n")
        c, admin = s.connect(), s.connect()
        fill_scratch_files(c, "older")
        clear = scratch_files(s)
        assert clear.count(("temp", True)) >= 3 and ("undo", True) in clear, clear
        admin.query(f"alter system set encryption_key_file = '{key}'")
        admin.query("select pg_reload_conf()")
        wait_until(lambda: one(admin, "show encryption_key_file") != "", "the reload")
        # An open transaction holds the old log until twice the size of its undo has been logged.
        admin.query("create table filler as select repeat(md5(i::text), 8) from generate_series(1, 8000) i")
        admin.query("select rustdb_encrypt('aes-256-gcm')")
        wait_until(lambda: one(admin, "select state from rustdb_encryption") == "on", "the conversion")
        for table in ("older", "newer", "restarted"):
            if table == "restarted":
                admin.query(f"comment on table older is '{MARKER}'")  # pg_stat_statements has this text
                s.stop()
                assert not [file for file in pathlib.Path(s.data).glob("*stat*")
                            if MARKER.encode() in file.read_bytes()]
                c = s.start().connect()
            if table != "older":
                fill_scratch_files(c, table)
            sealed = scratch_files(s)
            assert sealed.count(("temp", False)) >= 3 and ("undo", False) in sealed, (table, sealed)
            assert not any(marked for _, marked in sealed), (table, sealed)
            use_scratch_files(c, table)
            expect(c, f"select count(k) from {table}", "0")


tap.run(no_marker_is_left_once_encryption_is_on)
