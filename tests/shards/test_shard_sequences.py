"""Sequences, sizes and statistics over three groups.

    tests/shards/test_shard_sequences.py PROGRAM
"""
import concurrent.futures
import os
import sys

import tap
from answers import expect, fails, one, rows, wait_until
from pgwire import Connection
from shards import Shards

PROGRAM = os.path.abspath(sys.argv[1])

# A row trigger runs in the group of its row.
NUMBERED = """
create table t (k int, n bigint, id serial) with (distributed_by = k);
create sequence s owned by t.n;
create function number() returns trigger language plpgsql as
    $$ begin execute 'select ' || current_setting('test.number') into new.n; return new; end $$;
create trigger number before insert on t for each row execute function number()"""


def connect(schema: str) -> Connection:
    c = SERVER.connect()
    c.query(f"set search_path = {schema}; set test.number = 'nextval(''s'')'")
    return c


def fresh(schema: str) -> Connection:
    c = connect(schema)
    c.query(f"create schema {schema}; {NUMBERED}")
    return c


def insert(n: int) -> str:
    return f"insert into t (k) select generate_series(1, {n}) returning n"


def numbers(c: Connection, n: int = 30) -> list[int]:
    return sorted(int(value) for value in rows(c, insert(n)))


def no_number_is_given_twice() -> None:
    c = fresh("once")
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda _: numbers(connect("once"), 500), range(3)))
    expect(c, "select count(distinct n), max(n) < nextval('s') from t", "1500|t")
    SERVER.restart(kill=True)
    c = connect("once")
    numbers(c, 300)
    expect(c, "select count(distinct n), count(distinct id) from t", "1800|1800")


def setting_and_restarting_void_the_ranges() -> None:
    c = fresh("void")
    numbers(c)
    c.query("select setval('s', 5000)")
    assert numbers(c)[0] == 5001
    c.query("alter sequence s restart 9000")
    assert numbers(c)[0] == 9000
    c.query("alter sequence s minvalue 9000 start 9000 increment 1000")
    got = numbers(c)
    assert all(b - a >= 1000 for a, b in zip(got, got[1:])), got
    c.query("begin; alter sequence s restart; rollback")
    assert not set(numbers(c)) & set(got)
    c.query("truncate t restart identity")
    assert numbers(c)[0] == 9000
    c.query("set test.number = 'setval(''s'', 700000000)'")
    numbers(c)
    c.query("set test.number = 'nextval(''s'')'")
    assert numbers(c)[0] == 700001000


def a_short_sequence_loses_no_number() -> None:
    c = fresh("short")
    c.query("alter sequence s maxvalue 30")
    assert numbers(c) == list(range(1, 31))
    fails(c, insert(30), "2200H", "reached maximum value")


def other_groups_read_home_or_refuse() -> None:
    c = fresh("reads")
    c.query("select setval('s', 77); set test.number = 'last_value from s'")
    assert set(numbers(c)) == {77}
    c.query("set test.number = 'nextval(''s'') - currval(''s'')'")
    assert set(numbers(c)) == {0}
    c.query("set test.number = 'currval(''t_id_seq'')'")
    fails(c, insert(30), "0A000", "currval")
    c.query("set test.number = 'nextval(''s'')'")
    fails(c, "alter sequence s restart; " + insert(30), "0A000", "the same transaction")
    assert numbers(c)[0] > 77


def sizes_are_sums_over_the_groups() -> None:
    c = connect("public")
    before = int(one(c, "select pg_database_size(current_database())"))
    c.query("begin")
    for table, options in ("spread", "distributed_by = k"), ("copied", "reference"), ("plain", "fillfactor = 100"):
        c.query(f"create table {table} (k int primary key, v text) with ({options});"
                f"insert into {table} select i, md5(i::text) || md5((-i)::text) from generate_series(1, 6000) i")
    for function in "relation_size", "table_size", "total_relation_size":
        spread, copied, plain = (int(one(c, f"select pg_{function}('{t}')")) for t in ("spread", "copied", "plain"))
        assert 6000 * 68 <= spread <= 2 * plain, (function, spread, plain)
        assert 2.7 * plain <= copied <= 3.3 * plain, (function, copied, plain)
    expect(c, "select pg_indexes_size('spread') = pg_relation_size('spread_pkey'),"
              " pg_indexes_size('copied') > 2 * pg_indexes_size('plain')", "t|t")
    c.query("commit")
    expect(c, f"select pg_database_size(current_database()) - {before} >= sum(pg_total_relation_size(t::regclass))"
              " from unnest('{spread, copied, plain}'::text[]) t", "t")
    expect(c, "select count(distinct pg_relation_size('spread') + k - k) from spread where k % 300 = 0", "1")


def each_group_analyses_its_own_rows() -> None:
    c = fresh("analysed")
    numbers(c, 900)
    c.query("set test.number = 'reltuples from pg_class where oid = ''t''::regclass'")

    def estimates() -> set[int]:
        c.query("begin")
        found = set(numbers(c))
        c.query("rollback")
        return found

    wait_until(lambda: min(estimates()) > 0, "the automatic ANALYZE")
    assert all(600 < n < 1200 for n in estimates())  # each scales its count by its share of the shards


with Shards(PROGRAM, "--set", "freeze_after=-1", "--set", "autovacuum_naptime=1s") as SERVER:
    tap.run(no_number_is_given_twice, setting_and_restarting_void_the_ranges, a_short_sequence_loses_no_number,
            other_groups_read_home_or_refuse, sizes_are_sums_over_the_groups, each_group_analyses_its_own_rows)
