#!/usr/bin/python3
"""A row that moves keeps its long values, and purge reads little to free its old version. Speaks TAP.

    tests/wire/test_moved_rows.py PROGRAM
"""
import subprocess
import sys
import time

import server
import tap
from answers import raw_value, wait_for_value

PROGRAM = sys.argv[1]
NOISE = "(select string_agg(encode(sha512((i || '/' || g)::bytea), 'base64'), '') from generate_series(1, 300) g)"
DIGEST = "select md5(string_agg(concat(id, body, other), '' order by id)) from t"
HEAD = "create function head(text) returns text language plpgsql immutable as $$begin return left($1, 500); end$$"
MOVE = "update t set state = state + 1"


def create(c, *indexes, kind="", more=""):
    c.query(f"create {kind} table t (id int primary key, state int, body text, other text {more})")
    for index in ("(state)", *indexes):
        c.query(f"create index on t {index}")
    c.query(f"insert into t select i, 0, {NOISE}, 'x' || {NOISE} from generate_series(1, 12) i")
    return raw_value(c, DIGEST)


def wal_bytes(c, sql):
    before = raw_value(c, "select pg_current_wal_insert_lsn()").decode()
    c.query(sql)
    return int(raw_value(c, f"select pg_current_wal_insert_lsn() - '{before}'"))


def purge(c):
    """A value is freed once the purge of its row is durable."""
    for statement in ("vacuum pg_am", "checkpoint", "vacuum pg_am"):
        c.query(statement)


def assert_sound(s):
    s.stop()
    check = subprocess.run([s.program, "check", s.data], capture_output=True, text=True)
    assert check.returncode == 0 and not s.has_warned(), check.stdout + check.stderr + s.log()


def values_are_not_logged_again_even_if_indexes_read_them():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query(HEAD)
        digest = create(c, "(md5(body))", "using hash (other)", "using gin ((array[left(body, 3), right(other, 3)]))",
                        "(id) where body like '%a%'", "(head(body))", more=", exclude using hash (body with =)")
        for step in ("select", "vacuum freeze t", "alter table t add later int default 1", "vacuum full t"):
            c.query(step)
            assert wal_bytes(c, MOVE) < 100_000, step  # the values have 640,000 bytes
            purge(c)
            assert raw_value(c, DIGEST) == digest
        assert_sound(s)


def each_value_has_one_owner():
    wide = "".join(f", n{i} bigint default {i}" for i in range(900))
    with server.Server(PROGRAM) as s:
        c = s.connect()
        for number, (kind, more) in enumerate([("", ""), ("unlogged", ""), ("", wide)]):
            digest = create(c, "(md5(body))", kind=kind, more=more)
            c.query(f"begin; {MOVE}; savepoint s; {MOVE}, body = ''; {MOVE}; delete from t")
            c.query(f"rollback to s; {MOVE}; commit")
            c.query(f"begin; {MOVE}; update t set other = null; rollback")
            c.query(f"{MOVE}, body = other, other = body;" * 2)
            purge(c)
            assert raw_value(c, DIGEST) == digest
            c.query(f"{MOVE}, other = body where id % 2 = 0; alter table t drop body; {MOVE}")
            c.query(f"{MOVE}; delete from t where id % 3 = 0; alter table t rename to t{number}")
        assert_sound(s)


def values_outlast_old_snapshots_prepared_moves_and_a_crash():
    with server.Server(PROGRAM, "--set", "max_prepared_transactions=2") as s:
        c, old = s.connect(), s.connect()
        first = create(c, "(md5(body))", "(id) where other like '%a%'")
        old.query("begin isolation level repeatable read; select")
        for statement in (MOVE, MOVE, "update t set other = 'y' || other where id < 6", "delete from t where id > 9"):
            c.query(statement)
        purge(c)
        assert raw_value(old, DIGEST) == first
        digest = raw_value(c, DIGEST)
        c.query(f"begin; {MOVE} where id = 1; prepare transaction 'kept'")
        s.connect().query(f"begin; {MOVE} where id = 2")
        c.query(f"begin; {MOVE} where id = 3; delete from t where id = 3; prepare transaction 'undone'")
        s.kill()
        assert_sound(s.start())
        c = s.start().connect()
        c.query("commit prepared 'kept'")
        c.query("rollback prepared 'undone'")
        purge(c)
        assert raw_value(c, DIGEST) == digest
        assert_sound(s)


def rows_wait_for_an_index_on_a_function():
    dead = "select n_dead_tup from pg_stat_user_tables"
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query(f"""{HEAD}; create table t as select i as id, 0 as state, repeat(md5(i::text), 16) as body
                    from generate_series(1, 4000) i;
                    create unique index on t (head(body)); create index on t (state)""")
        c.query(f"{MOVE} where id = 1; delete from t where id = 2")
        time.sleep(0.3)
        assert raw_value(c, dead) == b"2"
        c.query("insert into t values (2, 0, repeat(md5('2'), 16))")
        assert raw_value(c, "select count(*) from t where head(body) = head(repeat(md5('2'), 16))") == b"1"
        c.query(f"{MOVE} where id <= 20")
        wait_for_value(lambda: raw_value(c, dead), b"0")
        for statement in ("vacuum t", "reindex table t", "vacuum full t", "drop index t_head_idx"):
            c.query(f"{MOVE} where id = 1")
            time.sleep(0.1)
            c.query(statement)
        assert_sound(s)


tap.run(values_are_not_logged_again_even_if_indexes_read_them, each_value_has_one_owner,
        values_outlast_old_snapshots_prepared_moves_and_a_crash, rows_wait_for_an_index_on_a_function)
