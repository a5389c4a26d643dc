"""One large result needs at most three times its size, and the statement that takes the memory is the one that fails.

    tests/wire/test_large_results.py PROGRAM
"""
import concurrent.futures
import json
import os
import pathlib
import sys

import server
import tap
import web
from answers import fails, one, raw_value, sqlstate, start_blocked
from pgwire import Connection

PROGRAM = os.path.abspath(sys.argv[1])
# A sanitizer's blocks are not mapped, so one that grows exists twice.
SANITIZED = any(name in pathlib.Path(PROGRAM).read_bytes() for name in (b"__asan_init", b"__tsan_init"))
MIB = 1 << 20
LIMIT_MIB = 160 if SANITIZED else 80
WIDTH = 4000


def serve() -> server.Server:
    settings = ("buffer_pool_size=16MB", f"memory_limit={LIMIT_MIB}MB", "autovacuum=off")
    return server.Server(PROGRAM, *(word for setting in settings for word in ("--set", setting)))


def create_rows(c: Connection) -> list[str]:
    """Creates the view t, whose texts together take two sevenths of the free memory, and returns them."""
    used = int(one(c, "select used from rustdb_resources where name = 'memory_limit'"))
    n = (80 * MIB * 15 // 16 - used) * 2 // 7 // WIDTH
    c.query(f"create table numbers as select generate_series(1, {n}) i; analyze numbers")
    c.query(f"create view t as select i, lpad(i::text, {WIDTH}, 'x') v from numbers")
    c.query("set max_parallel_workers_per_gather = 0; set work_mem = '1MB'")
    return [str(i).rjust(WIDTH, "x") for i in range(1, n + 1)]


def aggregates_fit_three_times_their_size() -> None:
    with serve() as s:
        c = s.connect()
        texts = create_rows(c)
        as_array = "{" + ",".join(texts) + "}"
        for query, expected in {
                "select string_agg(v, '') from t": "".join(texts),
                "select string_agg(v, '' order by -i) from t": "".join(reversed(texts)),
                "select string_agg(v, '') over () from t limit 1": "".join(texts),
                "select array_agg(v) from t": as_array,
                "select array(select v from t)": as_array,
                "select array_to_string(array_agg(v), '') from t": "".join(texts),
                "select jsonb_agg(v) from t": json.dumps(texts),
                "select jsonb_object_agg(i, v) from t": json.dumps(dict(enumerate(texts, 1))),
                "select json_agg(v)::jsonb from t": json.dumps(texts)}.items():
            assert one(c, query) == expected, query


def wrapped_results_are_not_copied() -> None:
    with serve() as s:
        c = s.connect()
        texts = create_rows(c)
        inner = "(select json_agg(v) from t)"
        c.query(f"create function in_sql() returns json language sql as 'select {inner}';"
                f"create function in_plpgsql() returns json language plpgsql as 'begin return {inner}; end'")
        for query in ("select coalesce(json_agg(v), '[]')::text from t", "select in_sql()",
                      "select * from in_plpgsql()", f"with w as materialized (select {inner} j) select j from w"):
            assert json.loads(raw_value(c, query)) == texts, query
        assert json.loads(raw_value(c, f"select json_build_object('a', {inner})::text")) == {"a": texts}
        assert json.loads(raw_value(c, f"copy {inner} to stdout")) == texts
        assert web.query(s, f"select {inner}").rows == [[texts]]


def large_containers_are_read_as_small_ones() -> None:
    """Beyond 64 kB the reader of jsonb packs the members. Keys come in descending order, and each comes twice."""
    pairs = [(f"k{i // 2}", [i, {"b": str(i), "a": None}]) for i in range(20000, 0, -1)]
    text = "{" + ",".join(f"{json.dumps(key)}: {json.dumps(value)}" for key, value in pairs) + "}"
    with serve() as s:
        c = s.connect()
        read = json.loads(one(c, f"select '[1, {text}, {text}]'::jsonb"))
        assert read == [1, dict(pairs), dict(pairs)]
        assert list(read[1]) == sorted(dict(pairs), key=lambda key: (len(key), key))
        assert one(c, f"select jsonb_object_agg(key, value) = '{text}' from json_each('{text}')") == "t"
        for element in ("nullif(g, 7)", "nullif(g, 7) || '\"'", "g * 1.50", "row(g, array[g])", "to_jsonb(g)"):
            same = f"to_jsonb(array_agg({element}))::text = json_agg({element})::jsonb::text"
            assert one(c, f"select {same} from generate_series(1, 20000) g") == "t", element


def a_result_outlives_its_statement_and_plan() -> None:
    """The output queue holds the value itself, and so does the plan that has it as a constant."""
    query = f"select repeat('x', {2 * MIB})"
    with serve() as s:
        for _ in range(3):
            c = s.connect()
            assert all(one(c, query) == "x" * 2 * MIB for _ in range(3))
            c.send_query(f"select repeat('x', {8 * MIB})")
            c.drop()
        assert one(s.connect(), "select 1") == "1"


# Takes all the memory that a session can get, and then waits for a lock.
HOLD_ALL = f"""
    do $$
    declare c refcursor; i int := 0;
    begin
        perform pg_advisory_xact_lock(0);
        begin
            loop
                begin
                    c := 'c' || i;
                    open c for select repeat('x', {MIB // 2} + g) from generate_series(1, 2) g;
                    move c;
                    i := i + 1;
                exception when out_of_memory then exit;
                end;
            end loop;
            c := 'c0';
            close c;
            perform pg_advisory_xact_lock(1);
        exception when others then null;
        end;
    end $$"""


def length_of(size: int) -> str:
    return f"select length(repeat('x', {size} + (random() * 0)::int))"


def the_largest_statement_gives_way_to_a_small_one() -> None:
    with serve() as s, concurrent.futures.ThreadPoolExecutor(1) as pool:
        holder, greedy = s.connect(), s.connect()
        holder.query("create table t (a int primary key); select pg_advisory_lock(1)")
        try:
            waiting = start_blocked(pool, greedy, HOLD_ALL, holder)
            other = s.connect()
            other.query("insert into t select generate_series(1, 100)")  # The reserve is enough for this.
            fails(other, length_of(20 * MIB), "53200")  # This is no small statement.
            assert not waiting.done()
            assert one(other, length_of(6 * MIB)) == str(6 * MIB)
        finally:
            holder.query("select pg_advisory_unlock(1)")
        assert sqlstate(waiting.result) == "53200"
        assert f"canceling the statement of process {greedy.pid}" in s.log()
        assert one(greedy, length_of(20 * MIB)) == str(20 * MIB)


tap.run(aggregates_fit_three_times_their_size, wrapped_results_are_not_copied, large_containers_are_read_as_small_ones,
        a_result_outlives_its_statement_and_plan, the_largest_statement_gives_way_to_a_small_one)
