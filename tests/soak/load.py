"""The clients: the application behind the balancer, a writer at each node, and reports on a follower."""
import collections
import contextlib
import itertools
import json
import os
import pathlib
import random
import subprocess
import threading
import time
import uuid
from collections.abc import Iterator

from cluster import Node, wait_until
from deployment import Deployment, running
from ledger import Ledger, violations
from pgwire import Connection, PgError

# Payments and beats have no key, so that a repeated request would show.
SCHEMA = """CREATE FUNCTION notes_of(id int) RETURNS text IMMUTABLE RETURN repeat(md5(id::text), 15);
            CREATE TABLE accounts (id int PRIMARY KEY, balance bigint, notes text);
            CREATE TABLE payments (id uuid, job uuid, account int REFERENCES accounts, amount int);
            CREATE TABLE beats (id uuid);
            CREATE TABLE rates (rate int)"""
BATCH_ROWS, BEAT_SECONDS, REPORT_SECONDS = 10_000, 0.15, 15


class Load:
    def __init__(self, cluster: Deployment) -> None:
        self.cluster, self.ended, self.accounts = cluster, threading.Event(), 0
        self.pool, self.direct = Ledger("sent", "fetched", "paid"), Ledger("beat")
        self.reports: collections.Counter[str] = collections.Counter()

    def fill(self, data_mb: int) -> None:
        with contextlib.closing(self.cluster.leader().connect()) as db:
            db.query(SCHEMA)
            while int(db.query("SELECT pg_total_relation_size('accounts')")[-1].rows[0][0]) >> 20 < data_mb:
                db.query(f"""INSERT INTO accounts SELECT id, 0, notes_of(id)
                             FROM generate_series({self.accounts + 1}, {self.accounts + BATCH_ROWS}) id""")
                self.accounts += BATCH_ROWS
            db.query("ANALYZE accounts; CHECKPOINT")

    def beat(self, db: Connection) -> None:
        key = str(uuid.uuid4())
        try:
            db.query(f"INSERT INTO beats VALUES ('{key}')")
        except (OSError, PgError) as error:
            is_refusal = isinstance(error, PgError) and error.sqlstate != "08007"
            self.direct.note(time.monotonic(), "beat", key, "refused" if is_refusal else "unknown", str(error))
            raise
        self.direct.note(time.monotonic(), "beat", key, "committed", "")

    def write_at(self, node: Node) -> None:
        """Together these writers show the cluster's own pause, without the time that the balancer takes to notice."""
        while not self.ended.wait(0.05):
            with contextlib.suppress(OSError, PgError), contextlib.closing(node.connect(timeout=30)) as db:
                while not self.ended.wait(BEAT_SECONDS * random.uniform(0.5, 1.5)):
                    self.beat(db)

    def report(self, db: Connection) -> str:
        """Reads all data under one snapshot, which it keeps for a while."""
        (paid, is_follower), = db.query("""BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;
            SELECT coalesce(sum(amount), 0), pg_is_in_recovery() FROM payments""")[-1].rows
        self.ended.wait(REPORT_SECONDS)
        (balance, accounts), = db.query("SELECT sum(balance), count(*) FROM accounts; COMMIT")[0].rows
        if (balance, int(accounts)) != (paid, self.accounts):
            return "wrong"
        return "on a follower" if is_follower == b"t" else "on the leader"

    def run_reports(self) -> None:
        nodes = itertools.cycle(self.cluster.nodes)
        while not self.ended.wait(2):
            try:
                with contextlib.closing(next(nodes).connect(cluster_route="replica", timeout=120)) as db:
                    self.reports[self.report(db)] += 1
            except (OSError, PgError) as error:
                self.reports[f"failed with {getattr(error, 'sqlstate', type(error).__name__)}"] += 1

    def record(self, lines: Iterator[bytes]) -> None:
        for line in lines:
            self.pool.note(*json.loads(line))

    @contextlib.contextmanager
    def started(self, modules: pathlib.Path, port: int, rate: int) -> Iterator[None]:
        with running("node", pathlib.Path(__file__).with_name("application.js"), str(port), str(self.accounts),
                     str(rate), env={"PATH": os.environ["PATH"], "NODE_PATH": str(modules)},
                     stdin=subprocess.PIPE, stdout=subprocess.PIPE) as application:
            assert application.stdin
            threads = [threading.Thread(target=self.record, args=[application.stdout]),
                       threading.Thread(target=self.run_reports),
                       *(threading.Thread(target=self.write_at, args=[node]) for node in self.cluster.nodes)]
            for thread in threads:
                thread.start()
            try:
                wait_until(lambda: self.pool.commit_times, "the application's first commit")
                yield
            finally:
                self.ended.set()
                application.stdin.close()
                with contextlib.suppress(subprocess.TimeoutExpired):
                    application.wait(60)
                application.kill()
                for thread in threads:
                    thread.join()

    def compare(self, db: Connection) -> list[str]:
        with contextlib.closing(db):
            return [*self.pool.differences(db), *self.direct.differences(db), *violations(db, self.accounts)]
