"""After an I/O error in any background writer a server either ends or recovers. It never stays up unable to work.

    tests/wire/test_failed_engine.py PROGRAM FAILING_DISK LIBRARY     (the second is made of failing_disk.c)

No client is connected when an error is met: scheduled jobs make the work.
"""
import concurrent.futures
import contextlib
import os
import pathlib
import signal
import subprocess
import sys
import tempfile

import cluster
import tap
import web
from pgwire import PgError
from server import Server

PROGRAM, FAILING_DISK, LIBRARY = (os.path.abspath(p) for p in sys.argv[1:4])
PATIENCE_SECONDS = 120
SMALL = "insert into t values ('row')"
LARGE = "insert into t select repeat('x', 400) from generate_series(1, 10000)"
CHECKPOINTS = [SMALL, "checkpoint"]
WRITES_BEHIND = ["buffer_write_strategy=write_behind"]


class FailingServer(Server):
    def __init__(self, *settings):
        settings = ("io_uring=off", *settings)  # the library sees no ring
        super().__init__(PROGRAM, *(word for setting in settings for word in ("--set", setting)))
        self.order, self.report = pathlib.Path(self.folder, "fail"), pathlib.Path(self.folder, "failed")
        self.environment = {"LD_PRELOAD": FAILING_DISK, "FAIL_WHILE": str(self.order), "FAIL_REPORT": str(self.report)}

    def run(self, sql):
        with contextlib.closing(self.connect()) as c:
            return c.query(sql)[-1].rows

    def schedule(self, jobs):
        self.run("create extension pg_cron; create table t (a text); insert into t values ('acknowledged')")
        for job in jobs:
            self.run(f"select cron.schedule('1 seconds', $job${job}$job$)")

    def fail(self, order):
        """Returns when the error has been met."""
        self.report.unlink(missing_ok=True)
        self.order.write_text(order, encoding="ascii")
        cluster.wait_until(self.report.exists, f"a failure of '{order}'", PATIENCE_SECONDS)

    def has_ended_with_failure(self):
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(PATIENCE_SECONDS)
        assert self.process.returncode == 1 and self.log().count("PANIC") == 1, (self.process.returncode, self.log())
        return True


def for_writes_and_syncs(check, writers):
    """A writer is the part of a path and the name of a thread, with the jobs and settings that make it write."""
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        runs = [pool.submit(check, f"{call} {where}", jobs, settings)
                for calls, where, jobs, settings in writers for call in calls.split()]
    failures = [run.exception() for run in runs if run.exception()]
    assert not failures, failures


def ends(order, jobs, settings):
    with FailingServer(*settings) as s:
        s.schedule(jobs)
        s.fail(order)
        assert s.has_ended_with_failure() and "Input/output error" in s.log(), (order, s.log())
        s.order.unlink()
        assert s.start().run("select count(*) from t where a = 'acknowledged'") == [[b"1"]], order


def goes_on(order, jobs, settings):
    with FailingServer(*settings) as s:
        s.schedule(jobs)
        s.fail(order)
        assert web.request(s, "GET", "/health").status == 200, (order, s.log())
        s.order.unlink()
        s.run(LARGE)
        s.run("checkpoint")
        assert s.stop() == 0 and "PANIC" not in s.log(), (order, s.log())


def an_error_of_the_wal_or_the_data_file_ends_the_server():
    for_writes_and_syncs(ends, [
        ("write sync", "/wal/ wal-flusher", [SMALL], []),
        ("write", "/wal/ wal-flusher", ["set synchronous_commit = off; " + SMALL], []),
        ("write sync", "/doublewrite page-writer", [SMALL], WRITES_BEHIND),
        ("write sync", "/doublewrite checkpointer", CHECKPOINTS, []),
        ("write", "/data/data", [SMALL], WRITES_BEHIND),  # any of several threads writes the pages
        ("sync", "/data/data page-writer", [SMALL], WRITES_BEHIND),
        ("sync", "/data/data checkpointer", CHECKPOINTS, []),
        ("sync", "/data/data cron job", [LARGE], []),  # as the file grows
    ])


def a_wal_segment_that_cannot_be_prepared_ends_the_server_when_it_is_needed():
    """No flush is pending then, so the flusher never meets the error."""
    for_writes_and_syncs(ends, [("write sync", "0002.wal", [LARGE], [])])


def other_writers_try_again():
    for_writes_and_syncs(goes_on, [
        ("write sync", "/wal/ page-writer", [LARGE.replace("10000", "2500")], []),  # it prepares segments ahead of need
        ("write sync", "/control checkpointer", CHECKPOINTS, []),
        ("write sync", "/archive/ archiver", [SMALL], ["archive_directory=../archive", "archive_timeout=1"]),
        ("write sync", "/archive.state archiver", [SMALL], ["archive_directory=../archive", "archive_timeout=1"]),
        ("write sync", "/backups/ backups", [SMALL], ["backup_directory=../backups", "backup_schedule=1 seconds"]),
        ("write sync", "/samples/ sampler", [SMALL], ["metrics_history_interval=1s"]),
        ("sync", "/audit/ audit", [SMALL], []),
        ("write", "/audit/ cron job", [SMALL], []),
    ])


def an_error_during_the_last_checkpoint_gives_status_1():
    for order in "write /wal/", "sync /data/data":
        with FailingServer() as s:
            s.run("create table t as select 1")
            s.order.write_text(order, encoding="ascii")
            s.process.send_signal(signal.SIGTERM)
            assert s.has_ended_with_failure()


@contextlib.contextmanager
def stuck_server():
    """A statement hangs in a write, so the teardown cannot end. The WAL has not failed yet."""
    with FailingServer("shutdown_timeout=1h") as s:
        s.schedule([SMALL])
        c = s.connect()
        c.send_query("set work_mem = '64kB'; set max_parallel_workers_per_gather = 0; "
                     "select generate_series(1, 10000000000) n order by n")
        s.fail("hang /temp/ net worker")
        yield s


def probes_report_the_failure_until_the_deadline():
    with stuck_server() as s:
        s.fail("sync /wal/ wal-flusher")
        cluster.wait_until(lambda: "PANIC" in s.log(), "the failure")
        answers = set()
        while s.process.poll() is None:
            for path in "/health", "/ready":
                with contextlib.suppress(OSError):
                    answers.add((path, web.request(s, "GET", path).status))
            probe = subprocess.run(["pg_isready", "-q", "-h", s.host, "-p", str(s.port), "-U", "postgres"], check=False)
            answers |= {("pg_isready", probe.returncode)} - {("pg_isready", 2)}  # no response, once it has ended
        assert answers == {("/health", 503), ("/ready", 503), ("pg_isready", 1)}, answers
        assert s.has_ended_with_failure() and "has not ended in time" in s.log()


def sigterm_shortens_the_teardown():
    with stuck_server() as s:
        s.fail("write /wal/ wal-flusher")
        cluster.wait_until(lambda: "PANIC" in s.log(), "the failure")
        cluster.wait_until(lambda: s.process.send_signal(signal.SIGTERM) or "within a second" in s.log(), "its effect")
        assert s.has_ended_with_failure()


def a_failure_shortens_a_stop():
    with stuck_server() as s:
        writer = s.connect()
        writer.send_query(f"do $$ begin loop {SMALL}; commit; perform pg_sleep(0.01); end loop; end $$")
        runs = f"select from pg_stat_activity where pid = {writer.pid} and state = 'active'"
        cluster.wait_until(lambda: s.run(runs), "the loop")
        s.process.send_signal(signal.SIGTERM)
        cluster.wait_until(lambda: "told to stop" in s.log(), "the stop")
        s.fail("write /wal/")
        assert s.has_ended_with_failure()


def a_node_of_a_cluster_opens_its_files_again():
    node = cluster.Node(PROGRAM, "--set", "io_uring=off", peer_host="127.0.0.1")
    order, report = pathlib.Path(node.folder, "fail"), pathlib.Path(node.folder, "failed")
    node.environment |= {"LD_PRELOAD": FAILING_DISK, "FAIL_WHILE": str(order), "FAIL_REPORT": str(report)}

    def can_write():
        with contextlib.suppress(OSError, PgError):
            return node.rows("insert into t values ('later') returning 1")

    with node:
        node.confirm()
        node.rows("create extension pg_cron; create table t (a text)")
        for job in CHECKPOINTS:
            node.rows(f"select cron.schedule('1 seconds', $job${job}$job$)")
        for failure in "write /wal/", "sync /wal/", "sync /data/data":
            report.unlink(missing_ok=True)
            order.write_text(failure, encoding="ascii")
            cluster.wait_until(report.exists, f"a failure of '{failure}'")
            cluster.wait_until(lambda: not node.is_ready(), f"the report of '{failure}'", PATIENCE_SECONDS)
            order.unlink()
            cluster.wait_until(lambda: node.check_alive() or can_write(), f"the recovery from '{failure}'")


EMBEDDING = """
import ctypes, os, pathlib, sys, time
rdb, order = ctypes.CDLL(sys.argv[1]), pathlib.Path(os.environ["FAIL_WHILE"])
rdb.rdb_open.restype = rdb.rdb_connect.restype = ctypes.c_void_p
rdb.rdb_last_error.restype = ctypes.POINTER(ctypes.c_char * 6)
engine = ctypes.c_void_p(rdb.rdb_open(b"data", None, None))
c = ctypes.c_void_p(rdb.rdb_connect(engine, None, None, None))
def state(sql):
    return "" if rdb.rdb_exec(c, sql) == 0 else rdb.rdb_last_error(c).contents.value.decode()
assert state(b"create table t (a int)") == state(b"set synchronous_commit = off") == ""
order.write_text(sys.argv[2])
state(b"insert into t values (1)")
state(b"checkpoint")
while not (failure := state(b"insert into t values (2)")):
    time.sleep(0.01)
print(failure, state(b"select from t"))
rdb.rdb_disconnect(c)
rdb.rdb_close(engine)
"""


def an_embedding_program_gets_errors_and_goes_on():
    for order, states in ("write /wal/", "57P02 57P02"), ("sync /wal/", "57P02 57P02"), ("sync /data/data", "58030"):
        with tempfile.TemporaryDirectory() as folder:
            done = subprocess.run([sys.executable, "-c", EMBEDDING, LIBRARY, order], cwd=folder, text=True,
                                  env=os.environ | {"LD_PRELOAD": FAILING_DISK, "FAIL_WHILE": f"{folder}/fail"},
                                  capture_output=True, timeout=PATIENCE_SECONDS, check=False)
            assert (done.returncode, done.stdout.strip()) == (0, states), (order, done)


tap.run(an_error_of_the_wal_or_the_data_file_ends_the_server,
        a_wal_segment_that_cannot_be_prepared_ends_the_server_when_it_is_needed, other_writers_try_again,
        an_error_during_the_last_checkpoint_gives_status_1, probes_report_the_failure_until_the_deadline,
        sigterm_shortens_the_teardown, a_failure_shortens_a_stop, a_node_of_a_cluster_opens_its_files_again,
        an_embedding_program_gets_errors_and_goes_on)
