"""Connections and temporary files under a low limit of open files, and the limits on temporary files.

    tests/wire/test_descriptors.py PROGRAM
"""
import contextlib
import os
import pathlib
import resource
import socket
import sys
import tempfile

import server
import tap
from answers import value, wait_until
from pgwire import PgError

PROGRAM = os.path.abspath(sys.argv[1])
FILES = 128
SORT = "select sum(g) from (select g from generate_series(1, 20000) g order by -g offset 0) s"


def sqlstate(call):
    try:
        call()
    except PgError as e:
        return e.sqlstate
    return None


@contextlib.contextmanager
def limited_server():
    with tempfile.TemporaryDirectory() as folder:
        wrapper = pathlib.Path(folder, "limited")
        wrapper.write_text(f'#!/bin/sh\nexec prlimit --nofile=32:{FILES} "{PROGRAM}" "$@"\n', encoding="utf-8")
        wrapper.chmod(0o700)
        with server.Server(wrapper, "--set", "work_mem=64kB") as s:
            assert resource.prlimit(s.process.pid, resource.RLIMIT_NOFILE) == (FILES, FILES)
            yield s


def engine_has_descriptors(c):
    """Fills more than a log segment, spills, and reads a time zone."""
    c.query("create table big (v text); alter table big alter v set storage external")
    c.query("insert into big select repeat(g::text, 100000) from generate_series(10, 99) g")
    c.query("checkpoint")
    assert value(c, SORT) == "200010000"
    assert value(c, "select timestamptz '2020-01-01 00:00+0' at time zone 'Asia/Tokyo'") == "2020-01-01 09:00:00"


def hold_cursors(c, count):
    c.query(";".join(f"declare c{i} cursor with hold for select repeat('{i % 10}', 60) || g"
                     " from generate_series(1, 3000) g" for i in range(count)))


def open_temporary_files(s):
    return sum("/temp/" in os.readlink(link) for link in pathlib.Path(f"/proc/{s.process.pid}/fd").iterdir())


def clients_cannot_take_the_last_descriptor():
    with limited_server() as s:
        admin = s.connect()
        admin.query("create role plain login")
        assert "instead of max_connections" in s.log()
        greedy = s.connect(user="plain")
        hold_cursors(greedy, FILES + 20)
        assert len(os.listdir(f"{s.data}/temp")) > FILES
        sessions = []
        while (refused := sqlstate(lambda: sessions.append(s.connect(user="plain")))) is None:
            pass
        assert refused == "53300" and len(sessions) > FILES / 3, (refused, len(sessions))
        s.connect().close()  # a superuser still has a place
        silent = [socket.create_connection((s.host, s.port)) for _ in range(FILES)]
        wait_until(lambda: "no file descriptor left" in s.log())
        engine_has_descriptors(admin)
        assert value(sessions[0], SORT) == "200010000"
        for i in (0, FILES + 19):
            rows = greedy.query(f"fetch all c{i}")[0].rows
            assert rows == [[f"{str(i % 10) * 60}{g}".encode()] for g in range(1, 3001)]
        greedy.query("close all")
        assert os.listdir(f"{s.data}/temp") == []
        for sock in silent:
            sock.close()
        s.connect().close()
        assert s.stop() == 0


def max_files_per_process_bounds_open_temporary_files():
    with server.Server(PROGRAM, "--set", "work_mem=64kB", "--set", "max_files_per_process=64") as s:
        c = s.connect()
        hold_cursors(c, 80)
        assert open_temporary_files(s) == min(64, resource.getrlimit(resource.RLIMIT_NOFILE)[1] // 16)
        s.kill()
        assert os.listdir(f"{s.data}/temp") != []
        s.start()
        assert os.listdir(f"{s.data}/temp") == []


def temp_file_limit_bounds_a_session():
    with server.Server(PROGRAM, "--set", "work_mem=64kB", "--set", "temp_file_limit=1MB") as s:
        c, other = s.connect(), s.connect()
        assert sqlstate(lambda: hold_cursors(c, 40)) == "53400"
        for _ in range(20):  # closing returns the space
            hold_cursors(c, 2)
            c.query("close all")
        other.query("create table parent (a int primary key); insert into parent values (1);"
                    "create table child (a int references parent deferrable initially deferred)")
        checks = "insert into child select 2 from generate_series(1, 5000)"
        other.query("set temp_file_limit = 0")
        assert sqlstate(lambda: other.query(checks)) == "53400"
        other.query("set temp_file_limit = -1")
        assert sqlstate(lambda: other.query(checks)) == "23503"


def a_session_does_not_run_without_its_time_zone():
    noon = "select '2012-06-01 12:00'::timestamptz"
    with server.Server(PROGRAM) as s:
        s.connect().query("alter role postgres set timezone = 'Asia/Tokyo'")
        s.stop()
        s.launch()  # start would log in, and so load the zone
        wait_until(lambda: s.log().count("ready to accept") == 2, "the start")
        usual = resource.prlimit(s.process.pid, resource.RLIMIT_NOFILE)
        taken = {int(name) for name in os.listdir(f"/proc/{s.process.pid}/fd")}
        free = sorted(set(range(max(taken) + 10)) - taken)
        resource.prlimit(s.process.pid, resource.RLIMIT_NOFILE, (free[2], usual[1]))
        try:
            answer = value(s.connect(), noon)
        except PgError as error:
            answer = str(error)
        resource.prlimit(s.process.pid, resource.RLIMIT_NOFILE, usual)
        assert "could not read a time zone" in answer, answer
        assert value(s.connect(), noon) == "2012-06-01 12:00:00+09"


tap.run(a_session_does_not_run_without_its_time_zone, clients_cannot_take_the_last_descriptor,
        max_files_per_process_bounds_open_temporary_files, temp_file_limit_bounds_a_session)
