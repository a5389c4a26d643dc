"""kill -9 while clients draw numbers in every way: no client ever sees a number that another has seen.

    tests/crash/kill_sequences.py PROGRAM [ROUNDS]      (4)
"""
import concurrent.futures
import random
import sys

import tap
from server import Server
from pgwire import PgError

ROUNDS = int(sys.argv[2]) if len(sys.argv) > 2 else 4
DRAW = "SELECT max(nextval('s')) FROM generate_series(1, 20)"
WAYS = [DRAW, f"BEGIN; {DRAW}; ROLLBACK", f"SELECT ('#' || ({DRAW}) || '#')::int",
        f"SET LOCAL synchronous_commit = off; INSERT INTO t {DRAW} RETURNING k"] * 20 + ["ALTER SEQUENCE s CACHE 10", "CHECKPOINT"]


def numbers_of(c, sql):
    try:
        return [int(row[0]) for result in c.query(sql) for row in result.rows]
    except PgError as e:
        assert e.sqlstate == "22P02", e
        return [int(e.fields["M"].split("#")[1])]


def draw_and_kill(server, c, rng):
    seen = []
    try:
        for _ in range(rng.randrange(50, 300)):
            seen += numbers_of(c, rng.choice(WAYS))
        server.kill()
    except OSError:
        pass  # another client was first
    return seen


def no_number_is_seen_twice():
    highest = 0
    with Server(sys.argv[1]) as server, concurrent.futures.ThreadPoolExecutor(4) as pool:
        server.connect().query("CREATE SEQUENCE s; CREATE TABLE t (k bigint PRIMARY KEY)")
        for number in range(ROUNDS):
            clients = [server.connect() for _ in range(4)]
            jobs = [pool.submit(draw_and_kill, server, c, random.Random(4 * number + i)) for i, c in enumerate(clients)]
            seen = [n for job in jobs for n in job.result()]
            assert len(set(seen)) == len(seen) and min(seen) > highest
            highest = numbers_of(server.start().connect(), "SELECT nextval('s')")[0]
            assert highest > max(seen)


tap.run(no_number_is_seen_twice)
