"""Buckets that lock, freeze, lose or unpack their objects, against a mock. A real service: clients/object_storage.py.

    tests/wire/test_buckets.py PROGRAM
"""
import concurrent.futures
import gzip
import os
import pathlib
import sys
import threading
import time

import tap
from answers import fails, wait_until
from restoring import RARELY, Archiving, listed, rustdb
from s3_mock import Service, xml

PROGRAM = os.path.abspath(sys.argv[1])
BACKUPS, ARCHIVE = "s3://vault/backups", "s3://vault/archive"
SCHEDULE = {"backup_directory": BACKUPS, "archive_directory": ARCHIVE, "backup_schedule": RARELY}


def restores_the_present(s):
    moment = s.value("create table t ()", "drop table t", "select clock_timestamp()")
    s.flush()
    rustdb(PROGRAM, "restore", "--check", "--backup", BACKUPS, "--archive", ARCHIVE, "--to-time", moment)


def expect_together(service, method, n):
    """The next `n` such requests for objects fail unless all are open at once."""
    barrier, tickets = threading.Barrier(n, timeout=20), iter(range(n))

    def wait(r):
        try:
            if r.method == method and r.key and next(tickets, None) is not None:
                barrier.wait()
        except threading.BrokenBarrierError:
            return 400, xml("Error", Code="SentAlone")

    service.override = wait


def locked_objects_expire_later():
    def lock(r):
        if r.method in ("PUT", "DELETE") and r.key in service.objects and r.key not in released:
            return 403, xml("Error", Code="ObjectLockedByBucketPolicy")

    service, released = Service().use(), set()
    service.override = lock
    with Archiving(PROGRAM).start() as s:
        s.checked(**SCHEDULE, backup_full_interval=0)
        oldest = service.keys("^backups/2")
        for _ in range(3):
            assert s.back_up_by_schedule(backup_retention="1s")["state"] == "ok"
        assert "still locked" in s.log() and s.metric("rustdb_backup_schedule_failing") == 0
        released.update(oldest, service.keys("wal$"))
        s.configure()
        wait_until(lambda: not any(key in service.objects for key in oldest))
        assert s.checked()["state"] == "ok" and s.metric("rustdb_archive_failures_total") == 0
        restores_the_present(s)


def a_cold_base_makes_the_next_backup_full():
    service, cold = Service().use(), set()
    service.override = lambda r: r.method == "GET" and r.key in cold and (403, xml("Error", Code="InvalidObjectState"))
    with Archiving(PROGRAM).start() as s:
        start = s.checked(**SCHEDULE)["restorable_from"]
        first = service.keys("^backups/2")
        cold.update(service.keys("blocks"))  # small objects may stay where they are
        check = s.back_up_by_schedule()
        assert check["state"] == "ok" and check["restorable_from"] > start, check
        cold.update(first)
        assert [kind for _, kind in listed(PROGRAM, BACKUPS)[:2]] == ["cold", "full"]
        assert s.stop() == 0
        restores_the_present(s.start())
        s.configure(backup_schedule="1 second", backup_retention="1s")
        wait_until(lambda: not cold & set(service.objects))


def the_archive_begins_again_when_it_is_gone():
    def confirm(bucket):
        wait_until(lambda: s.run("select pg_switch_wal()") and s.metric("rustdb_archive_failing") == 1)
        assert not bucket.keys("^archive.*(wal|history)$")
        bucket.objects["archive/.rustdb-archive"] = b""
        s.flush()

    service = Service().use()
    with Archiving(PROGRAM).start() as s:
        s.encrypt()
        start = s.checked(**SCHEDULE)["restorable_from"]
        for name in "history$", "keyring$":
            del service.objects[service.keys(name)[0]]
            s.flush()
            assert service.keys(name)
        s.run("create table lost ()")
        s.flush()
        service.objects = {key: service.objects[key] for key in service.keys("^backups")}
        confirm(service)
        start = s.await_check(f"restorable_from > '{start}'")["restorable_from"]
        restores_the_present(s)
        other = Service().use()
        s.configure(s3_endpoint=other.endpoint)
        confirm(other)
        s.await_check(f"restorable_from > '{start}' and state = 'ok'")
        restores_the_present(s)


def pruning_reads_few_files_and_removes_many_at_once():
    service = Service().use()
    with Archiving(PROGRAM).start() as s:
        s.configure(archive_directory=ARCHIVE)
        for i in range(50):
            s.run(f"create table t{i} ()", "select pg_switch_wal()")
        rustdb(PROGRAM, "backup", *s.login(), "--checkpoint", "new", "--to", BACKUPS)
        assert s.stop() == 0
    service.seen.clear()
    expect_together(service, "DELETE", 16)
    rustdb(PROGRAM, "archive", "prune", ARCHIVE, "--backup", BACKUPS)
    assert len(service.keys("wal$")) < 9 and sum(r.method == "GET" and ".wal" in r.key for r in service.seen) < 9
    rustdb(PROGRAM, "restore", "--check", "--backup", BACKUPS, "--archive", ARCHIVE)


def options_reach_the_requests():
    service = Service().use()
    with Archiving(PROGRAM).start() as s:
        for setting in "s3_addressing_style = 'both'", "s3_storage_class = 'GLACIER'", "s3_sse_kms_key_id = 'a b'":
            fails(s.connect(), f"alter system set {setting}", "22023")
        s.encrypt()  # the backup then has several parts
        s.checked(**SCHEDULE, s3_addressing_style="virtual", s3_storage_class="STANDARD_IA", s3_sse_kms_key_id="k",
                  s3_endpoint=f"http://localhost:{service.server_port}")  # libcurl resolves *.localhost itself
    assert any(r.method == "POST" for r in service.seen)
    for r in service.seen:
        creates = (r.method, list(r.query)) in (("PUT", []), ("POST", ["uploads"]))
        is_large = len(service.objects.get(r.key, b"")) >= 128 << 10
        assert r.headers["host"] == f"vault.localhost:{service.server_port}"
        assert r.headers["x-amz-server-side-encryption"] == ("aws:kms" if creates else None), r
        assert r.headers["x-amz-server-side-encryption-aws-kms-key-id"] == ("k" if creates else None), r
        assert r.headers["x-amz-storage-class"] == ("STANDARD_IA" if creates and is_large else None), r
        assert all(name in r.headers["authorization"] for name in r.headers if name.startswith("x-amz-"))


def files_are_described_side_by_side_whatever_their_names():
    service = Service().use()
    with Archiving(PROGRAM).start() as s:
        for kind, options in ("parquet", ""), ("csv", ", header"):
            for i in range(20):
                s.run(f"copy (select {i} as i) to '{s.folder}/file' (format {kind}{options})")
                service.objects[f"{kind}/n={i}/a +%41\x01é.{kind}"] = pathlib.Path(s.folder, "file").read_bytes()
                service.objects[f"{kind}/n={i}_$folder$"] = service.objects[f"{kind}/n={i}/"] = b""
            expect_together(service, "GET", 16)
            assert s.value(f"select sum(i) from read_{kind}('s3://vault/{kind}') where i = n and i > 9") == "145"


def an_object_without_a_length_is_read():
    service, text = Service().use(), b"i\n" + b"1\n" * 500
    service.objects["a.csv"] = gzip.compress(text)
    with Archiving(PROGRAM).start() as s:
        for lacks_length in lambda r: r.key and r.headers["accept-encoding"] != "gzip", lambda r: r.method == "HEAD":
            service.override = lambda r: lacks_length(r) and (200, [text])
            assert s.value("select sum(i) from read_csv('s3://vault/a.csv')") == "500"


def list_after(blanks, silence_s):
    """Starts a command whose first answer is slow. Its future has the number of attempts."""
    def pieces():
        for _ in range(blanks):
            yield b" "
            time.sleep(silence_s)
        yield xml("ListBucketResult")

    def run():
        assert "nothing in" in rustdb(PROGRAM, "backup", "list", BACKUPS, status=1)
        return len(service.seen)

    service = Service().use()
    service.override = lambda r: len(service.seen) == 1 and (200, pieces())
    future = concurrent.futures.ThreadPoolExecutor().submit(run)
    wait_until(lambda: service.seen)
    return future


def only_silence_ends_an_attempt():
    assert [future.result() for future in SLOW] == [1, 2]


def an_emptied_folder_may_stay_listed():
    service = Service().use()
    service.keeps_folders = True
    with Archiving(PROGRAM).start() as s:
        s.checked(**SCHEDULE, backup_full_interval=0)
        while "has expired" not in s.log():
            assert s.back_up_by_schedule(backup_retention="1s")["state"] == "ok"
        assert s.checked()["state"] == "ok"
        restores_the_present(s)


SLOW = list_after(20, 2), list_after(1, 300)  # these wait beside the other cases
tap.run(locked_objects_expire_later, a_cold_base_makes_the_next_backup_full, the_archive_begins_again_when_it_is_gone,
        pruning_reads_few_files_and_removes_many_at_once, options_reach_the_requests,
        files_are_described_side_by_side_whatever_their_names, an_object_without_a_length_is_read,
        only_silence_ends_an_attempt, an_emptied_folder_may_stay_listed)
