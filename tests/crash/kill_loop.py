#!/usr/bin/python3
"""Kills a server with kill -9 under load, again and again, and proves that nothing told to a client is lost.

    tests/crash/kill_loop.py PROGRAM [--rounds 50] [--scale 50] [--clients 32] [--log kill.log]

In every round run side by side:
  pgbench     TPC-B, which logs each transaction that the server acknowledged
  reader      one long REPEATABLE READ transaction: accounts, tellers, branches and history always sum to the same
  movers      updates of indexed columns with savepoints rolled back; each knows what its rows must hold at least
  rivals      inserts of the same keys from two sessions: one wins, and stays
  definer     creates and drops tables and indexes; some of them, and of those that stay, are partial or on expressions
  posters     inserts of consecutive numbers through HTTP's /query, and through gRPC's Execute and Query
Then the server is killed at a random moment and started again. Checked: acknowledged <= rows in pgbench_history <= acknowledged + clients; the four sums are
equal; every mover's, rival's, poster's and definer's last answer holds; `rustdb check` is clean (after a clean stop every tenth round, else on the crashed
files); resident memory stayed below 1.2 x (buffer_pool_size + memory_limit).
Each round has the next of the nine combinations of eviction policy and write strategy, and recovers what the one before left; RDB_EVICTION and
RDB_WRITE_STRATEGY in the environment fix them.
A line a round goes to the log; rounds that stand there count, so a run that was stopped goes on.
"""
import argparse
import http.client
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import threading
import time

import grpc_client
import server
import web
from answers import raw_value
from pgwire import PgError

POOL_MB, MEMORY_MB = 64, 512
MOVER_ROWS = 50


class Problem(Exception):
    pass


class Worker(threading.Thread):
    """Runs step() over and over until the server dies; what it raises besides is a problem."""

    def __init__(self, srv, name):
        super().__init__(name=name, daemon=True)
        self.server, self.problem, self.steps = srv, None, 0
        self.random = random.Random(name)

    def run(self):
        try:
            self.connection = self.connect()
            self.prepare()
            while True:
                self.step()
                self.steps += 1
        except (OSError, ConnectionError):
            pass
        except PgError as e:
            if e.sqlstate[:2] not in ("57", "08"):
                self.problem = f"{self.name}: {e}"
        except Problem as e:
            self.problem = f"{self.name}: {e}"

    def connect(self):
        return self.server.connect()

    def prepare(self):
        pass


class Reader(Worker):
    """All sums are equal, and do not change within the transaction."""
    SQL = """select (select sum(abalance) from pgbench_accounts), (select sum(tbalance) from pgbench_tellers),
                    (select sum(bbalance) from pgbench_branches), (select coalesce(sum(delta), 0) from pgbench_history)"""

    def prepare(self):
        self.connection.query("begin isolation level repeatable read")
        self.first = None

    def step(self):
        sums = self.connection.query(self.SQL)[-1].rows[0]
        if len({int(v) for v in sums}) != 1:
            raise Problem(f"sums differ: {sums}")
        if self.first is None:
            self.first = sums
        if sums != self.first:
            raise Problem(f"sums changed within a transaction: {self.first}, {sums}")


class Mover(Worker):
    """Owns MOVER_ROWS rows; `sure` is what they hold by the last answer, `maybe` what an unanswered commit would leave."""

    def __init__(self, srv, number, sure):
        super().__init__(srv, f"mover{number}")
        self.base, self.sure, self.maybe = number * MOVER_ROWS, sure, None

    def step(self):
        c, now = self.connection, dict(self.sure)
        c.query("begin")
        for _ in range(self.random.randint(1, 4)):
            row = self.base + self.random.randrange(MOVER_ROWS)
            now[row] = self.random.randrange(1 << 30)
            c.query(f"update moved set k = {now[row]}, v = v + 1 where id = {row}")
        c.query(f"savepoint s; update moved set k = -1 where id between {self.base} and {self.base + 5}; rollback to s")
        self.maybe = now
        c.query("commit")
        self.sure, self.maybe = now, None

    def check(self, c):
        rows = c.query(f"select id, k from moved where id >= {self.base} and id < {self.base + MOVER_ROWS}")[-1].rows
        found = {int(i): int(k) for i, k in rows}
        if found not in (self.sure, self.maybe):
            raise Problem(f"{self.name}: rows are neither as acknowledged nor as asked for last")
        self.sure, self.maybe = found, None


class Rival(Worker):
    """Inserts keys that another session inserts too."""

    def __init__(self, srv, number, won):
        super().__init__(srv, f"rival{number}")
        self.number, self.won = number, won

    def step(self):
        key = self.random.randrange(1 << 30) if self.steps % 2 else self.steps + len(self.won) * 7
        try:
            self.connection.query(f"insert into rivals values ({key}, {self.number})")
            self.won.add(key)
        except PgError as e:
            if e.sqlstate != "23505":
                raise


class Definer(Worker):
    def __init__(self, srv):
        super().__init__(srv, "definer")
        self.sure, self.maybe = None, None  # does table "made" exist?

    def prepare(self):
        self.connection.query("drop table if exists made; drop index if exists moved_v")
        self.sure = False

    def step(self):
        c = self.connection
        c.query("begin; create table undone (a int primary key); insert into undone values (1); rollback")
        self.maybe = True
        c.query("begin; create table made (a int primary key, b text); insert into made select i, 'x' from generate_series(1, 500) i;"
                "create index on made (b, a); commit")
        self.sure, self.maybe = True, None
        c.query(f"create index moved_v on moved {('(v)', '((v * 2 + k)) where k > 0')[self.steps % 2]}")
        c.query("drop index moved_v")
        self.maybe = False
        c.query("drop table made")
        self.sure, self.maybe = False, None

    def check(self, c):
        exists = int(raw_value(c, "select count(*) from pg_class where relname = 'made'")) == 1
        if exists not in (self.sure, self.maybe) and self.sure is not None:
            raise Problem("definer: table is there or not against the last answer")
        if exists and int(raw_value(c, "select count(*) from made where b = 'x'")) != 500:
            raise Problem("definer: table is not whole")
        if int(raw_value(c, "select count(*) from pg_class where relname = 'undone'")) != 0:
            raise Problem("definer: a rolled back table exists")


class Poster(Worker):
    """Inserts the numbers after `sure`, which is the last one that was acknowledged."""
    SQL = "insert into posted values ($1, $2) returning n"

    def __init__(self, srv, name, sure):
        super().__init__(srv, name)
        self.sure = sure

    def step(self):
        rows = self.post([self.name, self.sure + 1])
        if [int(n) for n, in rows] != [self.sure + 1]:
            raise Problem(f"inserting {self.sure + 1} gives {rows}")
        self.sure += 1

    def check(self, c):
        self.connection.close()
        count, last = map(int, c.query(f"select count(*), coalesce(max(n), 0) from posted where who = '{self.name}'")[-1].rows[0])
        if count != last or last not in (self.sure, self.sure + 1):
            raise Problem(f"{self.name}: {self.sure} numbers were acknowledged, {count} up to {last} are there")
        self.sure = last


class HttpPoster(Poster):
    def connect(self):
        return web.connect(self.server)

    def post(self, params):
        try:
            answer = web.query(self.server, self.SQL, params, connection=self.connection)
        except http.client.HTTPException as e:
            raise ConnectionError from e
        if answer.status != 200:
            raise Problem(repr(answer))
        return answer.rows


class GrpcPoster(Poster):
    def connect(self):
        return grpc_client.Client(self.server)

    def post(self, params):
        try:
            return (self.connection.query if self.sure % 2 else self.connection.execute)(self.SQL, params).rows
        except grpc_client.Failure as e:
            raise (ConnectionError if e.sqlstate is None else Problem)(str(e)) from e


POSTERS = {"http": HttpPoster, "grpc": GrpcPoster}


def pgbench(options, srv, *arguments, **more):
    return subprocess.Popen(["pgbench", "-h", srv.host, "-p", str(srv.port), "-U", "postgres", *arguments, "postgres"],
                            stdin=subprocess.DEVNULL, **more)


def peak_memory_mb(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("VmHWM")) // 1024


def pool_choice(number):
    """(eviction policy, write strategy) of a round. The first three have each of them once."""
    return (os.environ.get("RDB_EVICTION") or ("clock", "sampled_lru", "random")[number % 3],
            os.environ.get("RDB_WRITE_STRATEGY") or ("write_back", "write_behind", "write_through")[(number + number // 3) % 3])


def server_options(number, scale):
    pool_mb = min(POOL_MB, 6 * scale)  # less than the data, so that pages are evicted
    eviction, strategy = pool_choice(number)
    settings = (f"buffer_pool_size={pool_mb}MB", f"memory_limit={MEMORY_MB}MB", f"buffer_eviction={eviction}", f"buffer_write_strategy={strategy}",
                "write_behind_delay=200ms")
    return [word for setting in settings for word in ("--set", setting)]


class Loop:
    def __init__(self, options, first_round):
        self.options = options
        self.folder = tempfile.mkdtemp(prefix="rustdb-kill-")
        self.server = server.Server(options.program, *server_options(first_round, options.scale), data=self.folder)
        self.movers = {n: {n * MOVER_ROWS + i: 0 for i in range(MOVER_ROWS)} for n in range(4)}
        self.won = [set(), set()]
        self.posted = dict.fromkeys(POSTERS, 0)
        self.history = 0

    def load(self):
        self.server.start()
        if pgbench(self.options, self.server, "-i", "-q", "-s", str(self.options.scale), stderr=subprocess.DEVNULL).wait() != 0:
            raise Problem("pgbench -i failed")
        c = self.server.connect()
        c.query("create table moved (id int primary key, k int, v int); create index on moved (k); create unique index on moved (k, id)")
        c.query("create index on moved ((k % 1000), v); create index on moved (v) include (k) where k < 536870912;"
                "create unique index on moved ((k::text || '/' || id::text)) where k % 3 = 1")
        c.query(f"insert into moved select i, 0, 0 from generate_series(0, {len(self.movers) * MOVER_ROWS - 1}) i")
        c.query("create table rivals (key int primary key, who int)")
        c.query("create table posted (who text, n int, primary key (who, n))")
        c.close()

    def round(self, number):
        srv = self.server
        log = os.path.join(self.folder, f"bench{number}")
        bench = pgbench(self.options, srv, "-n", "-c", str(self.options.clients), "-j", "2", "-T", "600", "-l", f"--log-prefix={log}",
                        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        movers = [Mover(srv, n, sure) for n, sure in self.movers.items()]
        rivals = [Rival(srv, n, won) for n, won in enumerate(self.won)]
        definer = Definer(srv)
        posters = [kind(srv, name, self.posted[name]) for name, kind in POSTERS.items()]
        workers = [Reader(srv, "reader"), *movers, *rivals, definer, *posters]
        for w in workers:
            w.start()
        time.sleep(random.uniform(1, self.options.seconds))
        while any(p.is_alive() and p.steps < 2 for p in posters):
            time.sleep(0.05)
        problems = [f"{p.name}: ended before the kill" for p in posters if not p.is_alive()]
        memory = peak_memory_mb(srv.process.pid)
        srv.kill()
        bench.wait()
        for w in workers:
            w.join()
        told = sum(sum(1 for _ in open(p, "rb")) for p in pathlib.Path(self.folder).glob(f"bench{number}*"))
        for p in pathlib.Path(self.folder).glob("bench*"):
            p.unlink()
        problems += [w.problem for w in workers if w.problem]
        if memory > 1.2 * (POOL_MB + MEMORY_MB):
            problems.append(f"resident memory was {memory} MiB")
        if number % 2 == 0:
            self.check_files(problems)
        srv.options = server_options(number + 1, self.options.scale)
        began = time.monotonic()
        srv.start(600)
        recovery = time.monotonic() - began
        try:
            self.verify(told, movers, definer, posters)
        except (Problem, PgError) as e:
            problems.append(str(e))
        if number % 10 == 9 or number == self.options.rounds - 1:
            if srv.stop(120) != 0:
                problems.append("a clean stop ended with an error")
            self.check_files(problems)
            srv.start()
        steps = ", ".join(f"{w.name} {w.steps}" for w in (workers[0], movers[0], rivals[0], definer, *posters))
        return problems, f"{', '.join(pool_choice(number))}, {told} transactions, {steps}, {memory} MiB, recovery {recovery:.1f} s"

    def check_files(self, problems):
        done = subprocess.run([self.server.program, "check", self.server.data], capture_output=True, text=True, check=False)
        if done.returncode != 0:
            problems.append("check: " + (done.stdout + done.stderr)[-500:].replace("\n", " | "))

    def verify(self, told, movers, definer, posters):
        c = self.server.connect()
        history = int(raw_value(c, "select count(*) from pgbench_history"))
        if not told <= history - self.history <= told + self.options.clients:
            raise Problem(f"{told} transactions were acknowledged, {history - self.history} are there")
        self.history = history
        sums = c.query(Reader.SQL)[-1].rows[0]
        if len({int(v) for v in sums}) != 1:
            raise Problem(f"sums differ: {sums}")
        for m in movers:
            m.check(c)
            self.movers[m.base // MOVER_ROWS] = m.sure
        for number, won in enumerate(self.won):
            kept = {int(r[0]) for r in c.query(f"select key from rivals where who = {number}")[-1].rows}
            if not won <= kept or len(kept - won) > 1:
                raise Problem(f"rival{number}: {len(won - kept)} acknowledged keys are gone, {len(kept - won)} came from nowhere")
            self.won[number] = kept
        definer.check(c)
        for p in posters:
            p.check(c)
            self.posted[p.name] = p.sure
        c.close()


def done_rounds(path):
    if not os.path.exists(path):
        return 0
    with open(path, encoding="utf-8") as f:
        return sum(" ok " in line for line in f)


def main():
    p = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    p.add_argument("program")
    p.add_argument("--rounds", type=int, default=50)
    p.add_argument("--scale", type=int, default=50)
    p.add_argument("--clients", type=int, default=32)
    p.add_argument("--seconds", type=float, default=10, help="a server lives at most so long")
    p.add_argument("--log", default="kill.log")
    p.add_argument("--tap", action="store_true", help="speak TAP, keep no log")
    options = p.parse_args()
    if options.tap and subprocess.run("pgbench --version", shell=True, capture_output=True).returncode != 0:
        print("1..1\nok 1 - a crash loses nothing # SKIP pgbench comes with PostgreSQL's server")
        return 0
    done = 0 if options.tap else done_rounds(options.log)
    if done >= options.rounds:
        print(f"{done} rounds stand in {options.log}")
        return 0
    loop = Loop(options, done)
    print(f"1..{options.rounds}" if options.tap else f"loading, folder {loop.folder}", flush=True)
    loop.load()
    for number in range(done, options.rounds):
        problems, text = loop.round(number)
        line = f"{time.strftime('%F %T')} round {number + 1} {'FAILED' if problems else 'ok'} {text} {'; '.join(problems)}"
        if options.tap:
            print(f"# {line}\n{'not ok' if problems else 'ok'} {number + 1} - a crash loses nothing", flush=True)
        else:
            print(line, flush=True)
            with open(options.log, "a", encoding="utf-8") as f:
                f.write(line + "\n")
        if problems:
            print(f"# the files are kept in {loop.folder}")
            return 1
    loop.server.stop()
    subprocess.run(["rm", "-rf", loop.folder], check=False)
    return 0


if __name__ == "__main__":
    sys.exit(main())
