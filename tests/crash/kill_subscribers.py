#!/usr/bin/python3
"""Kills a server with kill -9 under load, and proves that subscribers who reconnect lose and repeat no event.

    tests/crash/kill_subscribers.py PROGRAM [--rounds 4] [--seed N]

Writers move money between accounts and note each transfer in a ledger. Some commit asynchronously, so a crash takes
commits back, and some roll a part back. On each transport a feed keeps a copy of both tables, and a live query folds
its deltas. All of them also drop their connections at random, in the middle of a transaction too.

Checked: each change fits the copy, and each commit leaves the sum of the accounts at zero. After the last restart, each
copy and each live result equals the tables. A subscriber that saw a commit which the crash took back fails that.
Speaks TAP.
"""
import argparse
import http.client
import json
import random
import threading
import time
import traceback
from typing import Any

import subscribers
import web
from server import Server
from pgwire import PgError

ACCOUNTS, WRITERS, LEDGER_ROWS = 20, 3, 200
TABLES = ("account", "ledger")
QUERY = "select id % 4 as branch, count(*) as accounts, sum(balance) as balance from account group by 1"
OUTAGE = (OSError, http.client.HTTPException, web.Refused, IndexError)  # the last: no answer to a handshake


class Worker(threading.Thread):
    """Runs session() again whenever its connection has ended."""

    def __init__(self, server: Server, name: str, seed: int) -> None:
        super().__init__(name=name, daemon=True)
        self.server, self.random = server, random.Random(f"{name} {seed}")
        self.problem, self.commits, self.stops = "", 0, False

    def session(self) -> None:
        raise NotImplementedError

    def run(self) -> None:
        while not self.stops:
            try:
                self.session()
            except OUTAGE:
                pass
            except Exception as error:
                if not isinstance(error, PgError) or error.sqlstate[:2] not in ("57", "08"):
                    self.problem = traceback.format_exc()
                    return
            time.sleep(0.02)


class Writer(Worker):
    def session(self) -> None:
        c = self.server.connect()
        c.query(f"set synchronous_commit = {self.random.choice(('on', 'off'))}")
        while not self.stops:
            low, high = sorted(self.random.sample(range(ACCOUNTS), 2))
            amount = self.random.randint(1, 100)
            c.query(f"""begin; update account set balance = balance - {amount} where id = {low};
                savepoint s; insert into ledger values (-{low} - 1, 0); rollback to s;
                update account set balance = balance + {amount} where id = {high};
                insert into ledger values (nextval('serial'), {amount});
                {self.random.choice(('commit',) * 9 + ('rollback',))}""")
            if self.name == "writer 0":
                c.query(f"delete from ledger where id < (select max(id) from ledger) - {LEDGER_ROWS}")
            self.commits += 1
            time.sleep(0.002)  # the subscribers share one interpreter, and must keep up
        c.close()


class Follower(Worker):
    def __init__(self, server: Server, transport: str, seed: int, cursor: str) -> None:
        super().__init__(server, f"{type(self).__name__} over {transport}", seed)
        self.transport, self.cursor = transport, cursor
        self.state: Any = None  # after the last whole event

    def follows(self, event: subscribers.Event) -> bool:
        if event["event"] == "error":
            assert event["code"] in ("57P03", "57P01"), event
        return event["event"] not in ("error", "end") and self.random.random() > 0.002

    def move_to(self, cursor: str) -> None:
        def position(text: str) -> list[int]:
            return [int(half, 16) for half in text.split("@")[0].split("/")]
        assert position(cursor) >= position(self.cursor), (cursor, self.cursor)
        self.cursor = cursor


class Feed(Follower):
    def apply(self, events: list[subscribers.Event]) -> None:
        copy = {name: dict(rows) for name, rows in (self.state or dict.fromkeys(TABLES, {})).items()}
        for event in events:
            rows = copy[event["table_name"]]
            if event["old"] is not None:
                assert rows.pop(event["old"]["id"], None) == event["old"], event
            if event["new"] is not None:
                assert rows.setdefault(event["new"]["id"], event["new"]) is event["new"], event
        assert sum(row["balance"] for row in copy["account"].values()) == 0, events
        self.state = copy
        self.commits += 1

    def session(self) -> None:
        pending = []
        with subscribers.changes(self.server, self.transport, *TABLES, after=self.cursor) as feed:
            while self.follows(event := feed.next()):
                if event["event"] == "change":
                    pending.append(event)
                    continue
                assert (event["event"] == "commit") == bool(pending), event
                if pending:
                    self.apply(pending)
                self.move_to(event["id"])
                pending = []


class LiveQuery(Follower):
    def session(self) -> None:
        with subscribers.live(self.server, self.transport, QUERY, after=self.cursor if self.state else "") as result:
            result.rows.update(self.state or ())
            while self.follows(event := result.next()):
                assert sum(json.loads(row)["balance"] for row in result.result()) == 0, event
                self.state = result.result()
                self.move_to(event["id"])
                self.commits += 1


def rows_of(server: Server, query: str) -> list[Any]:
    return [row for [row] in web.query(server, f"select to_json(q) from ({query}) q").rows]


def wait_for(workers: list[Any], condition: Any) -> None:
    """A subscriber that has fallen behind may take as long as it gets on."""
    deadline, commits = 0.0, -1
    while not all(condition(worker) for worker in workers):
        if commits != (commits := sum(worker.commits for worker in workers if not condition(worker))):
            deadline = time.monotonic() + 120
        for worker in workers:
            assert not worker.problem, f"{worker.name}: {worker.problem}"
            assert condition(worker) or time.monotonic() < deadline, f"{worker.name} does not get there: {vars(worker)}"
        time.sleep(0.01)


def run(server: Server, rounds: int, seed: int) -> int:
    """Returns the number of transactions that each feed has had."""
    c = server.connect()
    c.query("create table account (id int primary key, balance int) with (history = '1 day'); create sequence serial;"
            "create table ledger (id bigint primary key, amount int) with (history = '1 day')")
    with subscribers.changes(server, "http/1.1", *TABLES) as first:
        cursor = first.next()["id"]
    c.query(f"insert into account select i, 0 from generate_series(0, {ACCOUNTS - 1}) i")
    writers = [Writer(server, f"writer {i}", seed) for i in range(WRITERS)]
    followers = [kind(server, t, seed, cursor) for kind in (Feed, LiveQuery) for t in subscribers.TRANSPORTS]
    workers: list[Worker] = [*writers, *followers]
    pause = random.Random(seed)
    for worker in workers:
        worker.start()
    for _ in range(rounds):
        before = {worker: worker.commits for worker in workers}
        wait_for(workers, lambda worker: worker.commits > before[worker])
        time.sleep(pause.uniform(0, 0.4))
        server.kill()
        server.start()
    for writer in writers:
        writer.stops = True
    wait_for(writers, lambda writer: not writer.is_alive() and not writer.problem)
    copy = {name: {row["id"]: row for row in rows_of(server, f"table {name}")} for name in TABLES}
    result = sorted(json.dumps(row) for row in rows_of(server, QUERY))
    wait_for(followers, lambda follower: follower.state == (copy if isinstance(follower, Feed) else result))
    counts = {follower.commits for follower in followers if isinstance(follower, Feed)}
    assert len(counts) == 1, counts
    for follower in followers:
        follower.stops = True
    assert server.stop() == 0 and not server.sanitizer_report(), server.log()[-2000:]
    wait_for(followers, lambda follower: not follower.is_alive())
    return counts.pop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("program")
    parser.add_argument("--rounds", type=int, default=4)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    print("1..1")
    with Server(options.program) as server:
        commits = run(server, options.rounds, options.seed)
    print(f"ok 1 - {options.rounds} kills lose or repeat none of {commits} transactions")


if __name__ == "__main__":
    main()
