"""Work that knows its pages reads them together, and a start warms the pool.

    tests/wire/test_read_ahead.py PROGRAM

The cases count reads, of which a batch of pages is one.
"""
import contextlib
import os
import pathlib
import re
import sys
import time
import urllib.request

import tap
from server import Server

PROGRAM = sys.argv[1]
ROWS, KEYS = 24000, 300
CODE = "md5({0}::text) || repeat('c', 200)"
LOOPS = "SET enable_hashjoin = off; SET enable_mergejoin = off; SET enable_seqscan = off;"
WANTED = [1 + g * 7919 % ROWS for g in range(1, KEYS + 1)]


def options(**settings):
    settings = {"freeze_after": -1, "autovacuum": "off", "max_parallel_workers_per_gather": 0} | settings
    return [word for name, value in settings.items() for word in ("--set", f"{name}={value}")]


def value(server, *statements):
    with contextlib.closing(server.connect(timeout=600)) as c:
        rows = [c.query(sql) for sql in statements][-1][-1].rows
    return rows[0][0].decode() if rows else None


def counters(server):
    """Pages from disk, and reads."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{server.host}:{server.port}/metrics") as response:
        text = response.read().decode()
    return [float(re.search(rf"^rustdb_buffer_{name} (\S+)", text, re.M)[1])
            for name in ("read_pages_total", "reads_total")]


def cost(server, action):
    before = counters(server)
    result = action()
    return result, *(now - then for then, now in zip(before, counters(server)))


def restart(server):
    assert server.stop() == 0, server.log()
    server.start()


def load(server):
    value(server, f"""CREATE TABLE item AS SELECT g AS id, {CODE.format('g')} AS code, repeat('n', 900) AS note
                      FROM generate_series(1, {ROWS}) g""",
          "ALTER TABLE item ADD PRIMARY KEY (code)", "CREATE TABLE line (code text REFERENCES item)",
          f"CREATE TABLE cart AS SELECT {CODE.format('g')} AS code FROM unnest(array{WANTED}) g",
          "CREATE TABLE doc (body text)", "ALTER TABLE doc ALTER body SET STORAGE EXTERNAL",
          "INSERT INTO doc VALUES (repeat('long value', 800000))",
          "CREATE TABLE page (id int PRIMARY KEY, LIKE doc INCLUDING STORAGE)",
          f"INSERT INTO page SELECT g, repeat(md5(g::text), 400) FROM unnest(array{WANTED}) g",
          f"""CREATE TABLE cold AS SELECT g AS id, md5(g::text) || repeat(md5((-g)::text), 24) AS note
              FROM generate_series(1, {ROWS}) g""",
          "CREATE INDEX ON cold (id)", "VACUUM FREEZE cold", "ANALYZE item, cart, cold")


STATEMENTS = {
    "a scan": ("SELECT sum(length(note)) FROM item", 900 * ROWS),
    "a list": (f"{LOOPS} SELECT sum(id) FROM item WHERE code = ANY (array(SELECT code FROM cart))", sum(WANTED)),
    "a list, backward": (f"""{LOOPS} SELECT sum(id) FROM (SELECT id FROM item
        WHERE code = ANY (array(SELECT code FROM cart)) ORDER BY code DESC OFFSET 0) x""", sum(WANTED)),
    "a join": (f"{LOOPS} SELECT sum(id) FROM cart LEFT JOIN item USING (code)", sum(WANTED)),
    "two ranges": (f"{LOOPS} SELECT count(note) > 0 FROM item WHERE code < '03' OR code > 'fd'", "t"),
    "leaves": (f"{LOOPS} SELECT count(*) FROM item WHERE code > ''", ROWS),
    "foreign keys": ("BEGIN; INSERT INTO line SELECT code FROM cart; ROLLBACK", None),
    "new entries": (f"BEGIN; INSERT INTO item SELECT g, {CODE.format('g')} FROM generate_series(-500, -1) g", None),
    "an update": ("BEGIN; UPDATE item SET id = id WHERE id % 50 = 0", None),
    "an upsert": ("BEGIN; INSERT INTO item SELECT 0, code FROM cart ON CONFLICT (code) DO UPDATE SET id = 0", None),
    "an upsert of new rows": (f"""BEGIN; INSERT INTO item SELECT g, {CODE.format('g')}
        FROM generate_series(-1000, -501) g ON CONFLICT DO NOTHING""", None),
    "new unique keys": ("BEGIN; UPDATE item SET code = md5(code) WHERE code < '03'", None),
    "MERGE": (f"""{LOOPS} BEGIN; MERGE INTO item USING cart ON item.code = cart.code
        WHEN MATCHED THEN UPDATE SET code = md5(cart.code)""", None),
    "long values of a range": (f"""{LOOPS} SELECT count(md5(body))
        FROM (SELECT body FROM page ORDER BY id DESC OFFSET 0) x""", KEYS),
    "long values of a list": (f"{LOOPS} SELECT count(md5(body)) FROM page WHERE id = ANY (array{WANTED})", KEYS),
    "a long value": ("SELECT body = repeat('long value', 800000) FROM doc", "t"),
    "ANALYZE": ("ANALYZE item", None),
    "a frozen scan": ("SELECT sum(length(note)) FROM cold", 800 * ROWS),
    "a frozen list": (f"{LOOPS} SELECT sum(length(note)) FROM cold WHERE id = ANY (array{WANTED})", 800 * KEYS),
}
FILL_POOL = "SELECT count(*) FROM filler WHERE n LIKE '%x%'"


def check_batched(name, pages, reads, least=5):
    print(f"# {name}: {pages:.0f} pages by {reads:.0f} reads")
    return [] if pages >= 100 and reads <= pages / least else [f"{name}: {pages:.0f} pages by {reads:.0f} reads"]


def known_pages_are_read_together():
    problems = []
    with Server(PROGRAM, *options(buffer_pool_size="32MB")) as s:
        load(s)
        value(s, "CREATE TABLE filler AS SELECT repeat('f', 900) AS n FROM generate_series(1, 38000)")
        for number, (name, (sql, expected)) in enumerate(STATEMENTS.items()):
            s.options = options(buffer_pool_size="32MB", io_uring=("on", "off")[number % 2])
            restart(s)
            value(s, FILL_POOL, "EXPLAIN SELECT sum(length(body)) FROM item NATURAL JOIN cart, line, doc, cold",
                  "EXPLAIN TABLE page")
            found, pages, reads = cost(s, lambda sql=sql: value(s, sql))
            assert found == (None if expected is None else str(expected)), (name, found)
            problems += check_batched(name, pages, reads)
    assert not problems, problems


def rollback_and_purge_read_together():
    """The bounds are loose: while the page writer is behind, the few clean frames are reused early."""
    with Server(PROGRAM, *options(buffer_pool_size="8MB")) as s:
        load(s)
        writer, old = s.connect(timeout=600), s.connect()
        writer.query("BEGIN; UPDATE item SET id = -id WHERE id % 13 = 0")
        problems = check_batched("rollback", *cost(s, lambda: writer.query("ROLLBACK"))[1:], least=1.5)
        old.query("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        writer.query("DELETE FROM item WHERE id % 13 = 0")
        _, pages, reads = cost(s, lambda: (old.query("COMMIT"), writer.query("VACUUM cart")))
        problems += check_batched("purge", pages, reads, least=1.5)
        assert value(s, f"{LOOPS} SELECT count(*) FROM item WHERE code > ''") == str(ROWS - ROWS // 13)
        assert value(s, "SELECT min(id) FROM item") == "1"
    assert not problems, problems


def a_wide_count_beyond_the_pool_reads_only_the_index():
    with Server(PROGRAM, *options(buffer_pool_size="8MB")) as s:
        value(s, "CREATE TABLE t AS SELECT hashint4(g) AS k, repeat('n', 300) FROM generate_series(1, 100000) g",
              "CREATE INDEX ON t (k)", "VACUUM ANALYZE t")
        _, pages, _ = cost(s, lambda: value(s, "SELECT count(*) FROM t WHERE k > 800000000"))
        assert pages < 500, pages


def a_start_reads_the_pages_of_the_last_run():
    with Server(PROGRAM, *options(buffer_pool_size="128MB")) as s:
        listed = pathlib.Path(s.data, "pool_pages")
        value(s, "CREATE TABLE filler AS SELECT repeat('f', 900) AS n FROM generate_series(1, 80000)")
        for starts, garbage in enumerate((None, os.urandom(8003) + bytes(64)), 1):
            assert s.stop() == 0 and listed.exists()
            if garbage:
                listed.write_bytes(garbage + b"".join(n.to_bytes(8, "little") for n in (1, 2, 1 << 30, 1 << 39)))
            s.start()
            deadline = time.monotonic() + 300
            while s.log().count("prewarming has ended") < starts:
                assert time.monotonic() < deadline, s.log()
                time.sleep(0.05)
            found, pages, _ = cost(s, lambda: value(s, FILL_POOL))
            assert found == "0" and (pages > 4000 if garbage else pages < 100), pages
        assert not s.has_warned(), s.log()


tap.run(known_pages_are_read_together, rollback_and_purge_read_together,
        a_wide_count_beyond_the_pool_reads_only_the_index, a_start_reads_the_pages_of_the_last_run)
