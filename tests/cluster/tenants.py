"""The tenants of growth_soak.py: one database each, with a ledger, migrations and an application."""
import contextlib
import dataclasses
import itertools
import math
import random
import subprocess
import threading
import time

from pgwire import PgError

ACCOUNTS = 5000
LEDGER = """CREATE TABLE ledger (id bigserial PRIMARY KEY, n int NOT NULL, is_migration bool NOT NULL);
            CREATE SCHEMA migrated"""
BALANCES = f"""INSERT INTO pgbench_branches VALUES (1, 0);
               INSERT INTO pgbench_tellers SELECT generate_series(1, 10), 1, 0;
               INSERT INTO pgbench_accounts SELECT generate_series(1, {ACCOUNTS}), 1, 0"""
# This is pgbench's TPC-B, with fewer accounts.
TRANSFER = f"""\\set aid random(1, {ACCOUNTS})
\\set tid random(1, 10)
\\set delta random(-5000, 5000)
BEGIN;
UPDATE pgbench_accounts SET abalance = abalance + :delta WHERE aid = :aid;
SELECT abalance FROM pgbench_accounts WHERE aid = :aid;
UPDATE pgbench_tellers SET tbalance = tbalance + :delta WHERE tid = :tid;
UPDATE pgbench_branches SET bbalance = bbalance + :delta WHERE bid = 1;
INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES (:tid, 1, :aid, :delta, CURRENT_TIMESTAMP);
END;
"""
MIGRATION = """DROP SCHEMA migrated CASCADE; CREATE SCHEMA migrated;
               CREATE TABLE migrated.step_{0} (id serial PRIMARY KEY); ALTER TABLE migrated.step_{0} ADD note text;"""
SUMS = """SELECT (SELECT sum(abalance) FROM pgbench_accounts), (SELECT sum(tbalance) FROM pgbench_tellers),
                 (SELECT sum(bbalance) FROM pgbench_branches), (SELECT coalesce(sum(delta), 0) FROM pgbench_history)"""
EXCUSED = "08", "40", "57"  # the classes of SQLSTATE that crashes and cut links explain
LATENESS_SECONDS = 1  # After a failover, commits can have timestamps up to half a second ahead.


@dataclasses.dataclass
class Entry:
    sent: float
    acknowledged: float = math.inf
    is_refused: bool = False


def say(text):
    print(f"# {time.strftime('%T')} {text}", flush=True)


def has_success_since(entries, moment):
    later = itertools.takewhile(lambda e: moment < e.sent, reversed(list(entries.values())))
    return any(e.acknowledged < math.inf for e in later)


def bounds(entries, moment):
    """The keys of the entries that a database must have at this moment, and of those that it may have."""
    moment, entries = moment or time.time() + LATENESS_SECONDS, dict(entries)
    return ({n for n, e in entries.items() if e.acknowledged < moment - LATENESS_SECONDS},
            {n for n, e in entries.items() if e.sent < moment and not e.is_refused})


class Tenant:
    """It keeps the ledger. A subclass adds `_set_up`, `_run_application` and `_check_application`."""
    entry_seconds, migration_seconds = 0.3, 60  # between two of them in the ledger

    def __init__(self, soak, name):
        self.soak, self.cluster, self.name = soak, soak.cluster, name
        self.entries = {}
        self.ended = threading.Event()
        self.threads = [threading.Thread(target=f, daemon=True) for f in (self._keep_ledger, self._run_application)]

    def create(self):
        self.cluster.leader().rows(f"CREATE DATABASE {self.name}")
        self._set_up()
        self.cluster.leader().rows(LEDGER, database=self.name)

    def start(self):
        for thread in self.threads:
            thread.start()

    def join(self):
        for thread in filter(threading.Thread.is_alive, self.threads):
            thread.join()

    def _commit(self, connection, n):
        is_migration = random.random() < self.entry_seconds / self.migration_seconds
        entry = self.entries[n] = Entry(time.time())
        try:
            connection.query((MIGRATION.format(n) if is_migration else "") +
                             f"INSERT INTO ledger (n, is_migration) VALUES ({n}, {is_migration})")
        except PgError as error:
            entry.is_refused = error.sqlstate != "08007" and error.fields.get("S") == "ERROR"
            raise
        entry.acknowledged = time.time()

    def _keep_ledger(self):
        numbers = itertools.count()
        while not self.ended.wait(self.entry_seconds):
            node = random.choice(self.cluster.running())
            try:
                with contextlib.closing(node.connect(database=self.name, timeout=30)) as connection:
                    while not self.ended.wait(self.entry_seconds):
                        self._commit(connection, next(numbers))
            except PgError as error:
                if not error.sqlstate.startswith(EXCUSED):
                    self.soak.report(f"{self.name}: {error}")
            except OSError:
                pass

    def has_served_since(self, moment):
        return has_success_since(self.entries, moment)

    def check(self, connection, moment=None):
        """The database must be as it was at this moment, or else as it is after all clients have ended.

        Returns the numbers of the ledger's entries and of the application's changes that it had to have."""
        def rows(sql):
            return connection.query(sql)[-1].rows

        ledger = [int(n) for n, in rows("SELECT n FROM ledger")]
        found, (promised, possible) = set(ledger), bounds(self.entries, moment)
        assert promised <= found, f"{self.name} has lost {sorted(promised - found)}"
        assert found <= possible, f"{self.name} has refused or later commits: {sorted(found - possible)}"
        assert len(found) == len(ledger), f"{self.name} has a commit twice"
        assert rows("SELECT tablename FROM pg_tables WHERE schemaname = 'migrated'") == rows(
            "SELECT 'step_' || n FROM ledger WHERE is_migration ORDER BY id DESC LIMIT 1"), self.name
        assert rows("SELECT nextval('ledger_id_seq') > max(id) FROM ledger") == [[b"t"]], self.name
        return len(promised), self._check_application(rows, moment)


class PgbenchTenant(Tenant):
    def _pgbench(self, *words):
        node = random.choice(self.cluster.running())
        return ["pgbench", "-h", node.host, "-p", str(node.port), "-U", "postgres", *words, self.name]

    def _set_up(self):
        subprocess.run(self._pgbench("-i", "-I", "dtp"), capture_output=True, check=True)
        self.cluster.leader().rows(BALANCES, database=self.name)

    def _run_application(self):
        """A fault ends pgbench, so it is started again and again."""
        while not self.ended.wait(1):
            with subprocess.Popen(self._pgbench("-n", "-M", "prepared", "-R", "2", "-T", "600", "-f", "-"), text=True,
                                  stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as p:
                p.stdin.write(TRANSFER)
                p.stdin.close()
                while p.poll() is None and not self.ended.wait(0.5):
                    pass
                p.kill()

    def _check_application(self, rows, moment):
        assert len(set(rows(SUMS)[0])) == 1, f"the balances of {self.name} differ: {rows(SUMS)}"
        assert int(rows("SELECT count(*) FROM pgbench_accounts")[0][0]) == ACCOUNTS, self.name
        transfers = int(rows("SELECT count(*) FROM pgbench_history")[0][0])
        assert moment or transfers, f"pgbench has not run in {self.name}"
        return transfers
