#!/usr/bin/python3
"""kill -9 while writers and a concurrent build work on all index methods and an exclusion constraint. Speaks TAP.

    tests/crash/kill_indexes.py build/rustdb [SEED]

After each kill `rustdb check` must pass, the indexes must answer as the table does, and no two bookings may overlap.
"""
import concurrent.futures
import itertools
import random
import subprocess
import sys
import threading
from typing import Callable

from server import Server
from pgwire import Connection, PgError

ROUNDS, WRITERS, COMMITS = 3, 3, 150
EXPECTED_ERRORS = {"23P01", "40P01"}
SCHEMA = """
    CREATE TABLE t (n int, tags int[], doc jsonb, words tsvector, during int4range,
                    EXCLUDE USING gist (during WITH &&));
    CREATE INDEX ON t USING gin (tags, words);
    CREATE INDEX documents ON t USING gin (doc);
    CREATE INDEX ON t USING hash (n)"""
CONDITIONS = ["tags @> '{1}'", "tags && '{3,30,90}'", "doc ? 'k2'", "doc @> '{\"n\": 4}'",
              "words @@ 'w1:* & !w1'", "n = 5",
              "during && '[100,400)'"]


def random_change(rng: random.Random) -> str:
    n, start = rng.randrange(20), rng.randrange(1500)
    tags = [rng.randrange(rng.choice([5, 100])) for _ in range(rng.randrange(1, 40))]
    row = (f"({n}, ARRAY{tags}, '{{\"n\": {n}, \"k{tags[0]}\": {tags}}}', '{' '.join(f'w{tag}' for tag in tags)}', "
           f"'[{start},{start + rng.randrange(1, 9)})')")
    near = f"during && '[{start},{start + 10})'"
    return rng.choice([f"INSERT INTO t VALUES {row}", f"INSERT INTO t VALUES {row} ON CONFLICT DO NOTHING",
                       f"INSERT INTO t VALUES {row} ON CONFLICT DO NOTHING", f"DELETE FROM t WHERE {near}",
                       f"UPDATE t SET tags = ARRAY{tags}, "
                       f"during = int4range(lower(during) + 1, upper(during) + 1) WHERE {near}"])


def write(connection: Connection, rng: random.Random, committed: Callable[[], None]) -> None:
    connection.query("SET deadlock_timeout = '20ms'")
    while True:
        end = rng.choice(["COMMIT", "COMMIT", "ROLLBACK"])
        try:
            connection.query(f"BEGIN; {random_change(rng)}; {random_change(rng)}; {end}")
            committed()
        except PgError as e:
            if e.sqlstate not in EXPECTED_ERRORS:
                raise
            connection.query("ROLLBACK")


def rebuild(connection: Connection) -> None:
    while True:
        connection.query("REINDEX INDEX CONCURRENTLY documents")


def work_until_killed(server: Server, seed: int) -> list[str]:
    """Returns the errors that the sessions met before the kill."""
    counter, enough = itertools.count(), threading.Event()

    def committed() -> None:
        if next(counter) >= COMMITS:
            enough.set()

    with concurrent.futures.ThreadPoolExecutor(WRITERS + 1) as pool:
        jobs = [pool.submit(write, server.connect(), random.Random(seed * WRITERS + i), committed)
                for i in range(WRITERS)]
        jobs.append(pool.submit(rebuild, server.connect()))
        for job in jobs:
            job.add_done_callback(lambda _: enough.set())
        enough.wait()
        errors = [repr(job.exception()) for job in jobs if job.done()]
        server.kill()
    return errors


def wrong_answers(connection: Connection) -> list[str]:
    connection.query("SET enable_seqscan = off")
    checks = [f"SELECT (SELECT count(*) FROM t WHERE {c}) = (SELECT count(*) FILTER (WHERE {c}) FROM t)"
              for c in CONDITIONS]
    checks.append("SELECT count(*) > 0 AND NOT bool_or(upper(before) > lower(during)) "
                  "FROM (SELECT during, lag(during) OVER (ORDER BY during) AS before FROM t) pairs")
    return [check for check in checks if connection.query(check)[-1].rows[0][0] != b"t"]


def main() -> None:
    seed = int(sys.argv[2]) if len(sys.argv) > 2 else 1
    print(f"1..{ROUNDS}")
    with Server(sys.argv[1]) as server:
        server.connect().query(SCHEMA)
        for number in range(ROUNDS):
            problems = work_until_killed(server, seed * ROUNDS + number)
            subprocess.run([server.program, "check", server.data], check=True, stdout=sys.stderr)
            problems += wrong_answers(server.start().connect())
            print(f"{'not ok' if problems else 'ok'} {number + 1} - seed {seed} {'; '.join(problems)}")


if __name__ == "__main__":
    main()
