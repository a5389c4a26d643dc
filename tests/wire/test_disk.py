"""Disks that are full or fail, under the real program.

    tests/wire/test_disk.py PROGRAM FAILING_DISK     (the library made of failing_disk.c)

The full disk is a small tmpfs; where none can be mounted, even in a namespace of its own, its case is passed over.
"""
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import threading

import server
import tap
from answers import wait_until
from pgwire import PgError

PROGRAM, FAILING_DISK = (os.path.abspath(p) for p in sys.argv[1:3])


def state(c, query):
    """'' or the SQLSTATE."""
    try:
        c.query(query)
        return ""
    except PgError as e:
        return e.sqlstate


def is_refused_by_the_log(c, query):
    try:
        c.query(query)
        return False
    except PgError as e:
        assert e.sqlstate == "53100", e
        return ".wal" in str(e)


def check(s):
    done = subprocess.run([PROGRAM, "check", s.data], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done


def dump_all(s):
    return subprocess.check_output(["pg_dumpall", "-h", s.host, "-p", str(s.port), "-U", "postgres"], text=True)


def fill(folder, leave):
    step = 1 << 20  # little at a time: the server writes meanwhile
    with open(f"{folder}/ballast", "ab", buffering=0) as f:
        while os.statvfs(folder).f_bavail * os.statvfs(folder).f_bsize >= leave + step:
            f.write(bytes(step))


def fill_up(folder):
    with open(f"{folder}/ballast", "ab", buffering=0) as f, contextlib.suppress(OSError):
        while True:
            f.write(bytes(4096))


def wait_for_the_logs_headroom(s, c):
    """The page writer allocates the first segment ahead of its use, but only in its next round."""
    headroom = 5632 << 10  # The log needs 4 MB to admit any write, and aims at 2 MB more.
    used = int(c.query("select pg_current_wal_insert_lsn() - '0/0'")[0].rows[0][0])
    wait_until(lambda: os.stat(f"{s.data}/wal/0000000000000001.wal").st_blocks * 512 >= used + headroom)


def mount(size):
    """The folder, or None."""
    folder = tempfile.mkdtemp(prefix="rustdb-full-")
    if subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", folder], capture_output=True, check=False).returncode != 0:
        os.rmdir(folder)
        print("# no file system can be mounted here: passed over")
        return None
    return folder


def a_new_directory_is_small_and_outlasts_a_full_disk():
    if not (folder := mount("64m")):
        return
    try:
        with server.Server(PROGRAM, data=folder) as s:
            c, other = s.connect(), s.connect()
            c.query("create table t as select generate_series(1, 4000) a; create table unwanted (); checkpoint")
            assert shutil.disk_usage(folder).used < 36 << 20
            other.query("begin; update t set a = 0")
            wait_for_the_logs_headroom(s, c)
            fill_up(folder)
            assert "COPY public.t " in dump_all(s)
            s.connect().query("drop table unwanted")
            s.kill()
            c = s.start().connect()
            assert c.query("select min(a), count(*) from t")[0].rows == [[b"1", b"4000"]]
            assert "unfinished transactions can be used" not in s.log(), "clients could take the rollback's space"
            assert "COPY public.t " in dump_all(s)
            os.remove(f"{folder}/ballast")
        check(s)
    finally:
        subprocess.run(["umount", folder], check=False)
        shutil.rmtree(folder, ignore_errors=True)


def a_log_that_cannot_grow_leaves_the_audit_log_its_reserve():
    if not (folder := mount("64m")):
        return
    try:
        with server.Server(PROGRAM, data=folder) as s:
            c = s.connect()
            c.query("create table t as select repeat('x', 1000) a")
            fill_up(folder)
            while not is_refused_by_the_log(c, "update t set a = a"):  # the data file may be full first, for a while
                pass
            for _ in range(os.path.getsize(f"{s.data}/audit/reserve") // 700):  # a round logs about 570 bytes
                s.connect().close()
                assert state(c, "update t set a = a") == "53100"
            assert os.path.getsize(f"{s.data}/audit/reserve") > 0
    finally:
        subprocess.run(["umount", folder], check=False)
        shutil.rmtree(folder, ignore_errors=True)


def a_full_disk():
    if not (folder := mount("250m")):
        return
    try:
        with server.Server(PROGRAM, "--set", "max_wal_size=64MB", "--set", "buffer_pool_size=32MB", data=folder) as s:
            c, other = s.connect(), s.connect()
            c.query("create table t (a int primary key, b text); insert into t select g, repeat('x', 500) from generate_series(1, 60000) g")
            c.query("create table unwanted as select * from t limit 1000")
            fill(folder, 8 << 20)
            # temporary files
            other.query("set work_mem = '64kB'")
            assert state(other, "select count(*) from (select a, b from t order by b, a offset 10) x") == "53100"
            assert os.listdir(f"{s.data}/temp") == []
            # tables, with a transaction open that was begun before
            other.query("begin; update t set b = 'open' where a = 1")
            n = 60000
            while state(c, f"insert into t select g, repeat('y', 500) from generate_series({n + 1}, {n + 2000}) g") == "":
                n += 2000
            assert state(c, f"insert into t select g, repeat('y', 500) from generate_series({n + 1}, {n + 2000}) g") == "53100"
            other.query("rollback")
            assert c.query("select count(*), max(a), count(*) filter (where b = 'open') from t")[0].rows == [[b"%d" % n, b"%d" % n, b"0"]]
            s.connect().close()
            # the log: a transaction that needs more of it than there is room
            c.query("begin")
            for _ in range(60):
                if state(c, "update t set b = b || 'z'") != "":
                    break
            assert c.status == "E" and state(other, "select count(*) from t") == ""
            c.query("rollback")
            # not a byte is left, and the audit log still records whoever comes to make room
            fill_up(folder)
            for _ in range(100):
                s.connect().close()
            assert state(s.connect(), "drop table unwanted") == ""
            os.remove(f"{folder}/ballast")
            wait_until(lambda: state(c, f"insert into t values ({n + 1}, 'space')") == "", "writes to succeed again")
            assert state(c, "update t set b = b || 'w' where a < 10000") == ""
            assert s.process.poll() is None
        check(s)
    finally:
        subprocess.run(["umount", folder], check=False)
        shutil.rmtree(folder, ignore_errors=True)


def exit_status(s, seconds):
    """Of a server that is to end by itself. If it does not, the failure shows its log and where its threads wait."""
    with contextlib.suppress(subprocess.TimeoutExpired):
        return s.process.wait(seconds)
    threads = [f"{(task / 'comm').read_text().strip()} in {(task / 'wchan').read_text()}"
               for task in pathlib.Path(f"/proc/{s.process.pid}/task").iterdir()]
    raise AssertionError("\n".join(["the server has not ended", *s.log().splitlines()[-4:], ", ".join(threads)]))


def a_log_that_cannot(what):
    """The outcome of commits under way is unknown: no reply. What was acknowledged is there after the restart."""
    s = server.Server(PROGRAM)
    flag = pathlib.Path(s.folder, "fail")
    ours = {"LD_PRELOAD": FAILING_DISK, "FAIL_WHILE": str(flag)}
    os.environ.update(ours)
    try:
        s.start()
    finally:
        for name in ours:
            del os.environ[name]
    with_error, acknowledged = [], []

    def work(c, first):
        try:
            for n in range(first, first + 1000000):
                c.query(f"insert into t values ({n})")
                acknowledged.append(n)
        except PgError as e:
            with_error.append(e)
        except OSError:
            pass  # closed, without a reply

    try:
        s.connect().query("create table t (a int primary key)")
        threads = [threading.Thread(target=work, args=(s.connect(), i * 1000000)) for i in range(4)]
        for t in threads:
            t.start()
        wait_until(lambda: len(acknowledged) >= 100, "commits")
        flag.write_text(f"{what} /wal/", encoding="ascii")
        for t in threads:
            t.join(30)
        assert not with_error and acknowledged, with_error
        assert exit_status(s, 30) == 1
        assert s.log().count("PANIC") == 1 and f"could not {what} file" in s.log() and ".wal" in s.log(), s.log()
        flag.unlink()
        s.start()
        found = {int(row[0]) for row in s.connect().query("select a from t")[0].rows}
        assert found.issuperset(acknowledged)
        assert s.stop() == 0
        check(s)
    finally:
        s.__exit__(None, None, None)


def a_log_that_cannot_be_synced():
    a_log_that_cannot("sync")


def a_log_that_cannot_be_written():
    a_log_that_cannot("write")


if os.getuid() != 0 and "RUSTDB_IN_NAMESPACE" not in os.environ and subprocess.run(["unshare", "-rm", "true"], capture_output=True, check=False).returncode == 0:
    os.environ["RUSTDB_IN_NAMESPACE"] = "1"
    os.execvp("unshare", ["unshare", "-rm", sys.executable, *sys.argv])
tap.run(a_new_directory_is_small_and_outlasts_a_full_disk, a_log_that_cannot_grow_leaves_the_audit_log_its_reserve,
        a_full_disk, a_log_that_cannot_be_synced, a_log_that_cannot_be_written)
