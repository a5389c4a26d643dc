#!/usr/bin/python3
"""Backups and the archive in a bucket of SeaweedFS, with cut connections, outages and kills. All is on 127.0.0.1.

    tests/clients/object_storage.py BUILD

BUILD has the program and tests/s3_test_service. SeaweedFS is installed there on first use.
"""
import contextlib
import itertools
import json
import os
import pathlib
import random
import select
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
from unittest import mock

import manual
import seaweed
import tap
from answers import wait_until as until
from certificates import openssl
from cluster import Cluster, wait_until
from restoring import Archiving, listed, restored, rustdb

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(sys.argv[1]).resolve()
PROGRAM = str(BUILD / "rustdb")
ROWS = "select count(*), sum(i) from t"
BUSY = b"HTTP/1.1 503 Slow Down\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"


class Relay:
    """Stands before the service. `fault(bytes)` sees what passes, and may answer "cut", "busy" or "stall"."""

    def __init__(self, fault=lambda data: None, tls=None):
        self.fault, self.tls, self.faults = fault, tls, 0
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.endpoint = f"http{'s' * bool(tls)}://127.0.0.1:{self.listener.getsockname()[1]}"
        self.environment = mock.patch.dict(os.environ, AWS_ENDPOINT_URL=self.endpoint)

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=self.listener.accept()[:1], daemon=True).start()

    def serve(self, client):
        with contextlib.suppress(OSError), self.tls.wrap_socket(client, True) if self.tls else client as near, \
                socket.create_connection(("127.0.0.1", service.port)) as far:
            while data := (source := select.select([near, far], [], [])[0][0]).recv(1 << 18):
                if fault := self.fault(data):
                    self.faults += 1
                    near.sendall(BUSY if fault == "busy" else b"")
                    while fault == "stall" and near.recv(1 << 18):
                        pass
                    return
                (far if source is near else near).sendall(data)

    def __enter__(self):
        threading.Thread(target=self.accept, daemon=True).start()
        self.environment.start()
        return self

    def __exit__(self, *_):
        self.environment.stop()
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def places(name):
    return f"s3://vault/{name}/backups", f"s3://vault/{name}/archive/"


def the_client_lists_reads_and_writes():
    done = subprocess.run(BUILD / "tests/s3_test_service", env=os.environ | {"RDB_S3_ENDPOINT": service.endpoint},
                          capture_output=True, text=True, check=False)
    assert done.returncode == 0 and "SKIPPED" not in done.stdout, done.stdout + done.stderr


def the_manual_brings_a_lost_machine_back():
    with Archiving(PROGRAM) as s:
        s.environment = {"AWS_SECRET_ACCESS_KEY": "the settings stand above this"}
        s.start()
        lose = f"kill -9 {s.process.pid}; rm -r {s.data} credentials"
        manual.run("SCHEDULED_BACKUPS.md", s, before={"rustdb restore --backup": lose})
        assert not os.path.exists(s.data) and not s.has_warned(), s.log()


def cut_connections_and_lost_answers_are_repeated():
    requests, completions, passed = itertools.count(), itertools.count(), [0]

    def fault(data):
        passed[0] += len(data)
        if passed[0] > 11 << 20 or (b"<CompleteMultipartUploadResult" in data and next(completions) == 0):
            passed[0] = 0
            return "cut"
        is_due = data.startswith((b"HTTP/1.1 2", b"HTTP/1.1 4")) and next(requests) % 5 == 0
        return random.choice(["cut", "busy"]) if is_due else None

    backups, archive = places("cut & ü+%41")
    with Relay(fault) as relay, Archiving(PROGRAM).start() as s:
        s.configure(archive_directory=archive)
        s.encrypt()  # sealed pages do not shrink, so the backup has several parts
        s.run("create table t as select generate_series(1, 20000) as i", "vacuum freeze t")
        rustdb(PROGRAM, "backup", *s.login(), "--to", f"{backups}/full")
        s.run("delete from t where i % 100 = 0")
        rustdb(PROGRAM, "backup", *s.login(), "--to", f"{backups}/next", "--incremental", f"{backups}/full/")
        for i in range(5):
            s.run(f"insert into t values ({i})")
            s.flush()
        assert listed(PROGRAM, backups) == [("full", "full"), ("next", "incremental")]
        assert "removed" in rustdb(PROGRAM, "archive", "prune", archive, "--backup", f"{backups}/next")
        assert "is intact" in rustdb(PROGRAM, "archive", "verify", archive)
        with restored(PROGRAM, backups, "--archive", archive) as copy:
            assert copy.run(ROWS) == s.run(ROWS)
        assert relay.faults > 10 and next(completions) > 0


def an_outage_delays_and_shows_and_loses_nothing():
    backups, archive = places("outage")
    with Archiving(PROGRAM).start() as s:
        s.configure(archive_directory=archive, archive_timeout=1)
        s.run("create table t (i int)")
        rustdb(PROGRAM, "backup", *s.login(), "--to", f"{backups}/before")
        s.flush()
        service.kill()
        try:
            s.configure(backup_directory=backups, backup_schedule="@daily")
            s.run("insert into t select generate_series(1, 1000)", "checkpoint")
            until(lambda: s.metric("rustdb_backup_schedule_failing") == 1)
            assert s.metric("rustdb_archive_failures_total") > 0 and s.metric("rustdb_archive_lag_seconds") > 3
            s.kill()
            s.start().run("insert into t values (1)")
        finally:
            service.start()
        s.flush()
        until(lambda: s.metric("rustdb_backups_stored") == 1 and s.metric("rustdb_backup_schedule_failing") == 0)
        with restored(PROGRAM, f"{backups}/before", "--archive", archive) as copy:
            assert copy.run(ROWS) == s.run(ROWS)


def an_upload_that_hangs_or_is_killed_leaves_no_backup():
    def uploads():
        return service.request("GET", "/vault?prefix=killed&uploads=").count(b"<UploadId>")

    def kinds_with_objects():
        """SeaweedFS lists an emptied folder for a while."""
        keys = service.request("GET", "/vault?list-type=2&prefix=killed").decode()
        return [kind for name, kind in listed(PROGRAM, backups) if name in keys]

    backups, _ = places("killed")
    with Relay(lambda data: b"?partNumber=" in data[:300] and "stall") as relay, Archiving(PROGRAM).start() as s:
        s.encrypt()
        with subprocess.Popen([PROGRAM, "backup", *s.login(), "--to", "s3://vault/killed/by-hand"],
                              stderr=subprocess.DEVNULL) as command:
            until(lambda: relay.faults == 1)
            command.send_signal(signal.SIGINT)
            assert command.wait(20) == 130
        assert uploads() == 0
        assert "nothing in" in rustdb(PROGRAM, "backup", "list", "s3://vault/killed/by-hand", status=1)
        s.configure(backup_directory=backups, backup_schedule="@daily")
        until(lambda: relay.faults == 2)
        assert s.stop(20) == 0 and uploads() == 0
        s.start()
        until(lambda: relay.faults == 3)
        s.kill()
        assert uploads() == 1 and {kind for _, kind in listed(PROGRAM, backups)} == {"unfinished"}
        with Archiving(PROGRAM) as copy:
            assert "no complete backup" in copy.refuses(backups)
        relay.fault = lambda data: None
        s.start()
        until(lambda: kinds_with_objects() == ["full"])
        assert uploads() == 0


def a_writer_whose_folder_was_taken_leaves_it_alone():
    def take_folder(data):
        if data.startswith(b"HEAD /vault/taken/unfinished"):
            for name in "unfinished", "blocks.0":
                service.request("PUT", f"/vault/taken/{name}", b"of another writer")

    with Relay(take_folder), Archiving(PROGRAM).start() as s:
        assert "another backup" in rustdb(PROGRAM, "backup", *s.login(), "--to", "s3://vault/taken", status=1)
        assert service.request("GET", "/vault/taken/blocks.0") == b"of another writer"


def refusals_name_their_cause_and_no_secret():
    with Archiving(PROGRAM).start() as s:
        def refusal(to, **variables):
            with mock.patch.dict(os.environ, **variables):
                return rustdb(PROGRAM, "backup", *s.login(), "--to", to, status=1)

        assert "NoSuchBucket" in refusal("s3://missing/b") and "not empty" in refusal("s3://vault")
        assert "SignatureDoesNotMatch" in refusal("s3://vault/b", AWS_SECRET_ACCESS_KEY="wrong")
        assert "Set AWS_" in refusal("s3://vault/b", AWS_ACCESS_KEY_ID="", AWS_SECRET_ACCESS_KEY="", HOME=s.folder)
        text = f"aws_access_key_id = {seaweed.KEY_ID}\naws_secret_access_key = {seaweed.SECRET}"
        s.path("key").write_text(text + "-old")
        backups, archive = places("refused")
        s.configure(s3_credentials_file="key", archive_directory=archive, backup_directory=backups,
                    backup_schedule="@daily")
        until(lambda: s.run("select from rustdb_backups where error like '%SignatureDoesNotMatch%'"))
        s.path("key").write_text(text)
        s.flush()
        shown = s.log() + str([s.run(f"table {view}") for view in ("pg_settings", "rustdb_backups", "rustdb_audit")])
        assert seaweed.SECRET not in shown and seaweed.KEY_ID not in shown and not (s.backup("b") / "key").exists()


def the_certificate_is_verified():
    with tempfile.TemporaryDirectory() as folder:
        openssl("req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=test", "-keyout", f"{folder}/key",
                "-addext", "subjectAltName=IP:127.0.0.1", "-out", f"{folder}/crt")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f"{folder}/crt", f"{folder}/key")
        with Relay(tls=context), Archiving(PROGRAM).start() as s:
            assert "certificate" in rustdb(PROGRAM, "archive", "list", "s3://vault/tls", status=1)
            s.configure(s3_ca_file=f"{folder}/crt", archive_directory="s3://vault/tls")
            s.flush()
            os.environ["AWS_CA_BUNDLE"] = f"{folder}/crt"
            assert "complete up to" in rustdb(PROGRAM, "archive", "list", "s3://vault/tls")


def a_cluster_with_shards_goes_on_after_a_failover():
    def configure(**settings):
        for node in cluster.running():
            for name, value in settings.items():
                node.rows(f"alter system set {name} = '{value}'", cluster_route="local")
            node.rows("select pg_reload_conf()", cluster_route="local")

    def await_backup(label):
        query = f"select from rustdb_backups where state = 'done' and label like '%{label}'"
        wait_until(lambda: cluster.leader().rows(query), f"a {label} backup", 300)

    def is_archived():
        with contextlib.closing(cluster.leader().connect(timeout=100)) as c:
            c.on_notice = (warnings := []).append
            return c.query("select pg_switch_wal()") and not warnings

    backups, archive = places("cluster")
    with Cluster(PROGRAM, "--set", "buffer_pool_size=16MB", "--set", "cluster_election_timeout=5s") as cluster:
        configure(archive_directory=archive, backup_directory=backups, backup_schedule="0 0 29 2 *")
        await_backup("full")
        cluster.leader().rows("create table t (i int primary key) with (distributed_by = 'i', shards = 6)")
        cluster.settle(400)
        assert cluster.leader().rows("select count(distinct group_id) from rustdb_shards") == [("3",)]
        await_backup("incremental")  # for the new groups
        first = [name for name, kind in listed(PROGRAM, backups) if kind == "incremental"][0]
        cluster.leader().rows("insert into t select generate_series(1, 100)")
        follower = cluster.followers()[0]
        rustdb(PROGRAM, "backup", "-h", follower.host, "-p", follower.port, "-U", "postgres",
               "-i", f"{backups}/{first}", "--to", "s3://vault/cluster/by-hand")
        with restored(PROGRAM, "s3://vault/cluster/by-hand") as copy:
            assert copy.run(ROWS) == [("100", "5050")]
        (before_failover,), = cluster.leader().rows("select clock_timestamp()")
        cluster.leader().kill()
        configure(backup_schedule="5 seconds")
        await_backup("incremental")
        has_span = "select from rustdb_backup_check where state = 'ok' and restorable_from < '%s'"
        wait_until(lambda: cluster.leader().rows(has_span % before_failover), "a span across the failover", 300)
        configure(backup_full_interval=0, backup_retention="1s")
        wait_until(lambda: f'"{first}" has expired' in cluster.leader().log(), "the retention", 300)
        configure(backup_schedule="", backup_retention=0)
        home = cluster.leader()
        home.rows("insert into t select generate_series(101, 200)")
        (moment,), = home.rows("select clock_timestamp()")
        home.rows("delete from t")
        wait_until(is_archived, "the archives of all groups")
        target = "--archive", archive, "--to-time", moment
        rustdb(PROGRAM, "restore", "--backup", backups, *target, "-t", "t", "-h", home.host, "-p", home.port)
        assert home.rows(ROWS + "_restored") == [("200", "20100")]
    with restored(PROGRAM, backups, *target) as copy:
        assert copy.run(ROWS) == [("200", "20100")]


def what_the_last_release_has_stored_works_from_a_bucket():
    release = ROOT.parent / "shared/compat/2bcce3b2"
    if not release.exists():
        raise tap.Skip("there is no ../shared/compat")
    with Archiving(PROGRAM).start() as s:
        old = pathlib.Path(s.folder, "old")
        old.mkdir()
        subprocess.run(["tar", "-I", "zstd --long=30", "-xf", release / "stored.tar.zst", "-C", old, "backup",
                        "archive"], check=True)
        for file in filter(pathlib.Path.is_file, old.rglob("*")):
            assert service.request("PUT", f"/vault/old/{file.relative_to(old)}", file.read_bytes()) is not None
        shutil.rmtree(old)
        moment = json.loads((release / "facts.json").read_text())["time"]
        source = "s3://vault/old/backup", "--archive", "s3://vault/old/archive", "--to-time", moment
        assert "with 1000 rows" in rustdb(PROGRAM, "restore", "--backup", *source, "-t", "ledger", *s.login())
        with restored(PROGRAM, s.backup("on top", "--incremental", source[0])) as copy:
            assert copy.value("select count(*) from ledger_restored") == "1000"


with seaweed.Service(seaweed.program(BUILD / "seaweedfs")) as service:
    service.use()
    tap.run(the_client_lists_reads_and_writes, the_manual_brings_a_lost_machine_back,
            cut_connections_and_lost_answers_are_repeated, an_outage_delays_and_shows_and_loses_nothing,
            an_upload_that_hangs_or_is_killed_leaves_no_backup, refusals_name_their_cause_and_no_secret,
            a_writer_whose_folder_was_taken_leaves_it_alone, the_certificate_is_verified,
            a_cluster_with_shards_goes_on_after_a_failover, what_the_last_release_has_stored_works_from_a_bucket)
