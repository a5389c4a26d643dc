#!/usr/bin/python3
"""Index scans that take their values from the entries: which pages they read, and what they see beside writers.

    tests/wire/test_index_only.py PROGRAM
"""
import concurrent.futures
import contextlib
import json
import random
import subprocess
import sys

import server
import tap

ROWS, ACCOUNTS, PAGES_OF_INDEX_MAX = 4000, 40, 30
SUM = "select sum(amount), count(*) from entry where account = 7"


def pages(sql: str) -> int:
    plan = json.loads(c.query(f"explain (analyze, buffers, format json) {sql}")[0].rows[0][0])[0]["Plan"]
    return int(plan["Shared Hit Blocks"] + plan["Shared Read Blocks"])


def leaves_the_table_unread(sql: str) -> None:
    c.query("vacuum entry")
    read, rows = pages(sql), c.query(sql)[0].rows
    c.query("set enable_indexonlyscan = off")
    otherwise, expected = pages(sql), c.query(sql)[0].rows
    c.query("reset enable_indexonlyscan")
    assert rows == expected and read <= PAGES_OF_INDEX_MAX < otherwise, (sql, read, otherwise)


def every_writer_stores_the_included_columns() -> None:
    fill = f"insert into entry select i, i % {ACCOUNTS}, i % 13, repeat('x', 400) from generate_series(1, {ROWS}) i"
    c.query(f"create table entry (id int primary key, account int, amount int, note text); {fill}; analyze entry")
    for sql in ("create index by_account on entry (account) include (amount)", f"truncate entry; {fill}",
                "update entry set amount = -amount", "reindex index by_account",
                "reindex index concurrently by_account", "vacuum full entry",
                "alter table entry alter account type bigint, alter amount type bigint"):
        c.query(sql)
        leaves_the_table_unread(SUM)
    assert "Index Only: true" in str(c.query(f"explain verbose {SUM}")[0].rows)


def keys_are_decoded() -> None:
    c.query("create index by_keys on entry (amount desc, id); set enable_seqscan = off")
    leaves_the_table_unread("select amount, id from entry where amount = -3 order by id")
    c.query("drop index by_keys")


def a_writer_costs_only_its_own_pages() -> None:
    with contextlib.closing(s.connect()) as writer:
        writer.query("begin; update entry set amount = 1000 where id = 7")
        assert pages(SUM) <= PAGES_OF_INDEX_MAX
        writer.query("rollback")


def transfer(own: int) -> None:
    """Moves amounts between the rows whose id ends with one of two digits."""
    dice = random.Random(own)
    with contextlib.closing(s.connect()) as writer:
        for turn in range(150):
            a, b = (dice.randrange(1, ROWS // 5) * 5 + own for _ in range(2))
            writer.query(f"""begin; update entry set amount = amount + {turn} where id = {a};
                with old as (delete from entry where id = {b} returning *)
                insert into entry select id, {turn % ACCOUNTS}, amount - {turn}, note from old""")
            writer.query(dice.choice(["commit", "rollback"]))
            if turn % 10 == 0:
                writer.query("vacuum entry")


def the_total_stays_beside_writers_and_purge() -> None:
    total = "set enable_seqscan = off; select sum(amount), count(*) from entry where account >= 0"
    expected = c.query(total)[-1].rows
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(transfer, own) for own in range(2)]
        while not all(writer.done() for writer in writers):
            assert c.query(total)[-1].rows == expected
    for writer in writers:
        writer.result()


def payloads_outlast_a_crash() -> None:
    expected = c.query(SUM)[0].rows
    c.query("begin; update entry set amount = 5 where id % 2 = 1")
    s.connect().query("checkpoint")
    s.kill()
    s.start()
    assert s.connect().query(SUM)[0].rows == expected
    s.stop()
    subprocess.run([sys.argv[1], "check", s.data], check=True, stdout=subprocess.DEVNULL)
    s.start()


with server.Server(sys.argv[1], "--set", "autovacuum=off") as s:  # The snapshot of an ANALYZE would hold up purge.
    c = s.connect()
    tap.run(every_writer_stores_the_included_columns, keys_are_decoded, a_writer_costs_only_its_own_pages,
            the_total_stays_beside_writers_and_purge, payloads_outlast_a_crash)
