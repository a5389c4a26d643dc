"""Branches have their base's data, change no byte of it, and reach nothing outside.

    tests/wire/test_branches.py PROGRAM
"""
import contextlib
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import time
import zlib

import server
import tap
from pgwire import PgError

PROGRAM = sys.argv[1]


def one(c, sql):
    return b"|".join(value or b"" for value in c.query(sql)[-1].rows[0]).decode()


def error_of(c, sql):
    try:
        c.query(sql)
    except PgError as error:
        return str(error)
    raise AssertionError(f"no error: {sql}")


class Branch(server.Server):
    def __init__(self, base, *options, password=None):
        super().__init__(PROGRAM, "--temporary", "--from", base, *options)
        self.password = password

    def launch(self):
        with open(f"{self.folder}/log", "ab") as log:
            self.process = subprocess.Popen([self.program, "serve", "--port", str(self.port), *self.options],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def connect(self, **more):
        return super().connect(password=self.password, **more)


@contextlib.contextmanager
def unchanged(folder):
    def state():
        return {(path, path.stat().st_ctime_ns, path.is_file() and zlib.crc32(path.read_bytes()))
                for path in (pathlib.Path(folder), *pathlib.Path(folder).rglob("*"))}
    before = state()
    yield
    assert state() == before, state() ^ before


def refusal(*options):
    done = subprocess.run([PROGRAM, "serve", "--port", str(server.free_port()), *options], capture_output=True,
                          text=True, timeout=60, check=False)
    assert done.returncode > 0, done
    return done.stderr


def back_up(db, to, *options):
    subprocess.run([PROGRAM, "backup", "-h", db.host, "-p", str(db.port), "-U", "postgres", "--to", to, *options],
                   check=True, capture_output=True)
    return to


def fill(db):
    db.connect().query("create table t (id int primary key, n int, pad text);"
                       "insert into t select g, 1, repeat(md5(g::text), 12) from generate_series(1, 20000) g")


def branches_share_a_crashed_directory_or_a_backup():
    with server.Server(PROGRAM) as db, tempfile.TemporaryDirectory() as folder:
        fill(db)
        unfinished = db.connect()
        unfinished.query("begin; delete from t where id < 100")
        backup = back_up(db, f"{db.folder}/backup")
        assert "in use" in refusal("--temporary", "--from", db.data)
        db.kill()
        for base in db.data, backup:
            with unchanged(db.folder), Branch(base, "--set", "buffer_pool_size=8MB") as a, Branch(base) as b:
                c = a.connect(work_mem="64kB")
                for sql in "update t set n = 2", "checkpoint", "alter system set work_mem = '7MB'":
                    c.query(sql)
                assert one(c, "select sum(n), count(distinct pad) from t") == "40000|20000"
                assert one(b.connect(), "select sum(n) from t") == "20000"
                assert "running branch" in refusal("--data", base)
                if base == backup:
                    back_up(a, f"{folder}/data")
        with server.Server(PROGRAM, data=folder) as kept:
            assert one(kept.connect(), "select sum(n) from t") == "40000"
        assert one(db.start().connect(), "select sum(n) from t") == "20000"


def a_branch_reaches_nothing_outside():
    with server.Server(PROGRAM) as db:
        c, port = db.connect(), server.free_port()
        for sql in ("create extension pg_cron", "create table ticks ()",
                    f"create subscription s connection 'host=127.0.0.1 port={port}' publication p with (connect = off)",
                    "alter subscription s enable", "select cron.schedule('1 second', 'insert into ticks select')"):
            c.query(sql)
        db.stop()
        pathlib.Path(db.data, "rustdb.auto.conf").write_text(
            f"archive_directory = '{db.folder}/archive'\nbackup_directory = '{db.folder}/backups'\n"
            f"backup_schedule = '* * * * *'\nlog_file = '{db.folder}/log'\nunix_socket_directories = '{db.folder}'\n"
            f"logging_collector = on\nlog_directory = '{db.folder}'\n"
            "listen_addresses = '127.0.0.2'\n", encoding="utf-8")
        with socket.create_server(("127.0.0.1", port)) as publisher, unchanged(db.folder), Branch(db.data) as branch:
            c = branch.connect()
            ticks = one(c, "select count(*) from ticks")
            c.query("select pg_reload_conf()")
            assert "does not connect" in error_of(c, "drop subscription s")
            time.sleep(2.5)
            assert one(c, "select count(*), current_setting('backup_schedule') from ticks") == f"{ticks}|"
            publisher.setblocking(False)
            with contextlib.suppress(BlockingIOError):
                raise AssertionError(publisher.accept())


def an_encrypted_base_needs_its_key_and_takes_a_new_password():
    with tempfile.NamedTemporaryFile("w") as key, tempfile.NamedTemporaryFile("w") as password:
        print(os.urandom(32).hex(), file=key, flush=True)
        print("for the branch", file=password, flush=True)
        with server.Server(PROGRAM, "--key-file", key.name) as db:
            db.connect().query("create table t as select 1 as n; alter role postgres password 'of the base'")
            db.stop()
            options = "--key-file", key.name, "--password-file", password.name
            with unchanged(db.data), Branch(db.data, *options, password="for the branch") as branch:
                assert one(branch.connect(), "update t set n = 2; checkpoint; table t") == "2"
                assert "key" in refusal("--temporary", "--from", db.data)


def what_cannot_be_branched_is_refused():
    with server.Server(PROGRAM) as db, tempfile.TemporaryDirectory() as empty:
        packed = back_up(db, f"{db.folder}/packed", "--compress")
        db.stop()
        with unchanged(db.folder), unchanged(empty):
            assert "needs --temporary" in refusal("--from", db.data)
            for expected, *options in (("rustdb restore", packed), ("not a RustDB data directory", empty),
                                       ("missing", f"{empty}/missing"), ("certificate", db.data, "--tls"),
                                       ("combined", db.data, "--locale", "C"),
                                       ("in a branch", db.data, "--set", f"archive_directory={empty}")):
                assert expected in (said := refusal("--temporary", "--from", *options)), said
        os.makedirs(f"{db.data}/groups/2")
        assert "several groups" in refusal("--temporary", "--from", db.data)


tap.run(branches_share_a_crashed_directory_or_a_backup, a_branch_reaches_nothing_outside,
        an_encrypted_base_needs_its_key_and_takes_a_new_password, what_cannot_be_branched_is_refused)
