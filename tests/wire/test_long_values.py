#!/usr/bin/python3
"""Long values are compressed and share pages, and their space is used again. Speaks TAP.

    tests/wire/test_long_values.py PROGRAM
"""
import subprocess
import sys

import server
import tap
from answers import raw_value

PROGRAM = sys.argv[1]
DIGEST = "select md5(string_agg(md5(v), '' order by id)) from t"


def noise(size, salt):
    """SQL for about so many bytes that cannot be compressed."""
    return f"(select string_agg(sha512(({salt} || '/' || g)::bytea), '') from generate_series(1, {size} / 64) g)"


def share(c):
    """The table's size beside that of its values."""
    return float(raw_value(c, "select pg_relation_size('t')::float8 / sum(length(v)) from t"))


def assert_sound(s):
    s.stop()
    check = subprocess.run([s.program, "check", s.data], capture_output=True, text=True)
    assert check.returncode == 0 and not s.has_warned(), check.stdout + check.stderr + s.log()


def values_are_compressed_unless_storage_is_external():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        fill = "insert into t select i, repeat(md5(i::text), 100) from generate_series(1, 5000) i"
        c.query("create table t (dropped int, id int, v text); alter table t drop dropped")
        c.query(fill)
        digest = raw_value(c, DIGEST)
        assert share(c) < 0.1
        c.query("truncate t; alter table t alter v set storage external")
        c.query(fill)
        assert 1 < share(c) < 1.15 and raw_value(c, DIGEST) == digest
        c.query("truncate t; alter table t alter v set storage extended")
        c.query(fill)
        assert share(c) < 0.1 and raw_value(c, DIGEST) == digest


def shorter_values_are_compressed_if_they_shrink_to_half():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query("create table t as select i as id, repeat(md5(i::text), 45) as v from generate_series(1, 10000) i")
        c.query("update t set v = repeat(md5(id::text), 60)")
        assert share(c) < 0.2, share(c)
        assert raw_value(c, "select count(*) from t where v like '%' || repeat(md5(id::text), 60)") == b"10000"
        assert_sound(s)


def prose_shrinks_more_than_by_its_repeats():
    """LZ4 alone leaves more than half of these texts. The second size has several blocks and a chain."""
    word = "left(md5(floor(power(5000, (hashtext(g::text) & 65535) / 65536.0::float8))::text), 6)"
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query(f"create table book as select string_agg({word}, ' ')::bytea as b from generate_series(1, 30000) g")
        for rows, size in (2000, 6000), (80, 150000):
            texts = f"select i as id, substr(b, i * 20, {size}) as v from book, generate_series(1, {rows}) i"
            c.query(f"drop table if exists t; create table t as {texts}")
            assert share(c) < 0.55, share(c)
            assert raw_value(c, DIGEST) == raw_value(c, f"with t as ({texts}) {DIGEST}")
        assert_sound(s)


def values_and_tails_share_pages():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        for size in 2200, 17000:
            c.query(f"create table t as select i as id, {noise(size, 'i')} as v "
                    f"from generate_series(1, 12000000 / {size}) i")
            assert share(c) < 1.15, (size, share(c))
            c.query("drop table t")


def holes_are_filled_also_after_a_crash():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query(f"create table t as select i as id, {noise(2200, 'i')} as v from generate_series(1, 4000) i")
        for turn in range(6):
            c.query(f"update t set v = {noise(2200, f'id + {turn}')} where hashtext(id || '/{turn}') % 5 = 0")
            c.query("vacuum t")
            if turn == 3:
                s.kill()
                c = s.start().connect()
                c.query("vacuum t")
        assert share(c) < 1.45, share(c)
        assert_sound(s)


def unfinished_changes_leave_nothing():
    with server.Server(PROGRAM, "--set", "max_prepared_transactions=2") as s:
        c = s.connect()
        mixed = f"repeat('x', i * 3000)::bytea || {noise('i * 3000', 'i')}"
        c.query(f"create table t as select i as id, {mixed} as v from generate_series(1, 30) i")
        digest = raw_value(c, DIGEST)
        change = "begin; update t set v = v || v where id % 3 = {}; insert into t select -id, v from t where id % 5 = 0"
        c.query(change.format(0) + "; rollback")
        c.query(change.format(1) + "; prepare transaction 'p'")
        s.connect().query(change.format(2))
        c.query("create table durable ()")
        s.kill()
        s.start()
        assert_sound(s)
        c = s.start().connect()
        c.query("rollback prepared 'p'")
        assert raw_value(c, DIGEST) == digest
        assert_sound(s)


tap.run(values_are_compressed_unless_storage_is_external, shorter_values_are_compressed_if_they_shrink_to_half,
        prose_shrinks_more_than_by_its_repeats, values_and_tails_share_pages, holes_are_filled_also_after_a_crash,
        unfinished_changes_leave_nothing)
