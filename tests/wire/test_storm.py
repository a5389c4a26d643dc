#!/usr/bin/python3
"""Many sessions at odds: definitions, changes, cancels, terminations and clients that hang up, all at random.

    tests/wire/test_storm.py PROGRAM [SECONDS]

What must hold: the server lives, no statement fails for a reason of its own (XX...), nobody waits once all the others have ended, and the
verifier finds every index in step with its table. Speaks TAP.
"""
import random
import subprocess
import sys
import threading
import time

import server
from pgwire import PgError

CLIENTS, TABLES, PATIENCE_S = 16, 4, 90
STATEMENTS = [
    "create table if not exists {t} (a int, b text, c numeric)", "drop table if exists {t}", "truncate {t}", "vacuum {t}", "analyze {t}",
    "insert into {t} select g, g::text, g from generate_series(1, {n}) g", "update {t} set b = b || 1, a = a + 1 where a < {n}",
    "delete from {t} where a % 7 = {n} % 7", "create index if not exists i{n}_{t} on {t} (a, b)", "drop index if exists i{n}_{t}",
    "alter table {t} add column d int default 5", "alter table {t} drop column d", "select count(*), sum(a) from {t}",
    "select * from {t} x join t0 y using (a) order by 1 limit 10", "select * from {t} where a = {n} for update",
    "begin", "begin isolation level repeatable read", "commit", "rollback", "savepoint s", "rollback to s",
    "select pg_cancel_backend(pid) from pg_stat_activity order by random() limit 1",
    "select pg_terminate_backend(pid) from pg_stat_activity where pid <> pg_backend_pid() order by random() limit 1",
]


class Client(threading.Thread):
    def __init__(self, srv, number, until):
        super().__init__(daemon=True)
        self.server, self.until, self.random = srv, until, random.Random(number)
        self.connection, self.done, self.problems, self.doing = None, 0, [], None

    def statement(self):
        r = self.random
        return r.choice(STATEMENTS).format(t=f"t{r.randrange(TABLES)}", n=r.randrange(1, 50))

    def hang_up(self):
        """In the middle of a long answer."""
        self.connection.send_query("select i from generate_series(1, 1000000) i")
        self.connection.drop()
        self.connection = None

    def run(self):
        while time.monotonic() < self.until:
            try:
                if self.connection is None:
                    self.connection = self.server.connect()
                if self.random.randrange(60) == 0:
                    self.hang_up()
                    continue
                self.doing = self.statement()
                self.connection.query(self.doing)
                self.done += 1
            except PgError as e:
                if e.sqlstate.startswith("XX"):
                    self.problems.append(f"{self.doing}: {e}")
                if e.fields.get("S") == "FATAL":
                    self.connection = None
            except (OSError, ConnectionError):
                self.connection = None
        if self.connection is not None:  # gives back what others wait for
            self.connection.drop()
        self.doing = None


def main():
    seconds = float(sys.argv[2]) if len(sys.argv) > 2 else 8
    problems = []
    with server.Server(sys.argv[1]) as s:
        clients = [Client(s, n, time.monotonic() + seconds) for n in range(CLIENTS)]
        for c in clients:
            c.start()
        for c in clients:
            c.join(seconds + PATIENCE_S)
            problems += c.problems + ([f"still waits: {c.doing}"] if c.is_alive() else [])
        done = sum(c.done for c in clients)
        if s.process.poll() is not None or s.stop() != 0:
            problems.append("the server ended badly:\n" + s.log()[-2000:])
        check = subprocess.run([s.program, "check", s.data], capture_output=True, text=True, check=False)
        if check.returncode != 0:
            problems.append(check.stdout + check.stderr)
    print("1..1")
    print("".join(f"# {line}\n" for p in problems for line in p.splitlines()), end="")
    print(f"# {done} statements\n{'not ok' if problems or done == 0 else 'ok'} 1 - sessions at odds leave a sound engine")
    return bool(problems)


if __name__ == "__main__":
    sys.exit(main())
