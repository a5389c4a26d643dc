"""The memory bound, spilling when memory runs short, the reserve for small statements, and long values.

    tests/wire/test_memory.py PROGRAM
"""
import concurrent.futures
import hashlib
import os
import pathlib
import struct
import sys
import time

import server
import tap
from answers import value
from pgwire import PgError

PROGRAM = os.path.abspath(sys.argv[1])
SANITIZED = any(name in pathlib.Path(PROGRAM).read_bytes() for name in (b"__asan_init", b"__tsan_init"))
MIB = 1 << 20
POOL = 16


def small_server(limit_mib, *more):
    return server.Server(PROGRAM, "--set", f"buffer_pool_size={POOL}MB", "--set", f"memory_limit={limit_mib}MB", *more)


def status_mib(s, name):
    text = pathlib.Path(f"/proc/{s.process.pid}/status").read_text(encoding="ascii")
    return int(text.split(name + ":")[1].split()[0]) / 1024


def error_of(c, sql):
    try:
        c.query(sql)
    except PgError as e:
        return e
    return None


ROWS = 60000  # of 500 bytes: more than the smallest memory_limit leaves to statements
COLLECTING = {
    "select count(*) from (select * from t order by v offset 0) x": ROWS,
    "select count(*) from t a join t b using (v)": ROWS,
    "select count(*) from (select v, count(*) from t group by v) x": ROWS,
    "select count(*) from (select distinct v from t) x": ROWS,
    "select count(distinct v) from t": ROWS,
    "select count(*) from (select v from t intersect select v from t) x": ROWS,
    "select count(m) from (select max(v) over () m, v from t) x where v <= m": ROWS,
    "with w as materialized (select v from t) select count(v) + (select count(v) from w) from w": 2 * ROWS,
    "select count(*) from t where i <= 100 and v not in (select v from t where i > 10)": 10,
    "begin; declare c cursor with hold for select v from t; commit; move 59999 c; fetch c": None,
}


def operators_spill_and_the_bound_holds():
    limit = 80
    with small_server(limit, "--set", "work_mem=1GB") as s:
        c = s.connect()
        c.query(f"create table t as select i, repeat(md5(i::text), 16) v from generate_series(1, {ROWS}) i; analyze t")
        last = value(c, f"select v from t where i = {ROWS}")
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            answers = list(pool.map(lambda sql: value(s.connect(), sql), COLLECTING))
        assert answers == [str(n or last) for n in COLLECTING.values()], answers
        peak = status_mib(s, "VmHWM") - status_mib(s, "RssFile")
        print(f"# at most {peak:.0f} MiB resident beside the program")
        assert SANITIZED or peak <= POOL * 1.03 + limit + 8, peak


def lists_of_many_groups_exceed_the_memory() -> None:
    """All groups begin in the first rows, so making no further groups does not help."""
    lists = {"string_agg(v, '')": "l", "array_agg(v)": "array_to_string(l, '')", "string_agg(v, '' order by i)": "l"}
    with small_server(80) as s:
        c = s.connect()
        for call, text in lists.items():
            assert value(c, f"""
                select count(*) from (
                    select g, {text} t from (
                        select i % 500 g, {call} l from (
                            select i, (10000 + i) || repeat('.', 1995) v from generate_series(0, 29999) i) x
                        group by 1) x) x
                where octet_length(t) = 120000 and starts_with(t, (10000 + g)::text)
                    and (g % 50 > 0 or right(t, 2000) like (39500 + g) || '%')""") == "500", call


def spilled_lists_keep_the_order_of_their_rows() -> None:
    """The sorts have too many runs for one merge. Lists of one group must match, also where sort keys are equal."""
    with small_server(80) as s:
        c = s.connect()
        c.query("set work_mem = '64kB'; set enable_sort = off")
        for order in ("", "order by i < 0"):
            assert value(c, f"""
                select count(*) from (
                    select i % 50 g, array_agg(i {order}) a, array_agg(i || repeat(' ', 100) {order}) b
                    from generate_series(0, 39999) i group by 1) x
                where a = b::int[] and a = array(select generate_series(g, 39999, 50))""") == "50", order


def a_greedy_session_leaves_room_for_others():
    with small_server(64) as s:
        other, greedy = s.connect(), s.connect()
        other.query("create table t (a int primary key, b text)")
        greedy.query("begin")
        cursors = 0
        for size in (4 * MIB, 256 * 1024, 16 * 1024, 1024):  # each cursor keeps its value until the transaction ends
            while True:
                cursors += 1
                error = error_of(greedy, "savepoint s") or error_of(
                    greedy, f"declare c{cursors} cursor for select repeat('x', {size} + g) "
                    f"from generate_series(1, 2) g; move c{cursors}")
                if error:
                    break
            assert error.sqlstate == "53200", error
            greedy.query("rollback to s")
        other.query("insert into t select g, 'row' from generate_series(1, 1000) g; update t set b = 'new'; checkpoint")
        assert value(s.connect(), "select count(*) from t where b = 'new'") == "1000"
        greedy.query("rollback")
        assert value(greedy, f"select length(repeat('x', {8 * MIB}))") == str(8 * MIB)


def deep_statements_give_their_stack_back():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        assert error_of(c, "select " + "+".join(["1"] * 200000)).sqlstate == "54001"
        c.query("select 1")
        deadline = time.monotonic() + 60  # the worker gives it back after it has sent the answer
        while not SANITIZED:
            maps = pathlib.Path(f"/proc/{s.process.pid}/smaps").read_text(encoding="ascii").split("\nSize:")[1:]
            stacks = [int(m.split("\nAnonymous:")[1].split()[0]) for m in maps if 8000 < int(m.split()[0]) <= 8192]
            if max(stacks) < 2048:
                break
            assert time.monotonic() < deadline, stacks
            time.sleep(0.05)


def execute_with(c, sql, parameter, binary):
    c._send(b"P", b"\0" + sql.encode() + b"\0\0\0")
    c._send(b"B", b"\0\0" + struct.pack("!hhhi", 1, binary, 1, len(parameter)) + parameter + b"\0\0")
    c._send(b"E", b"\0\0\0\0\0")
    c._send(b"S", b"")
    return c.read_results()


def long_values_go_in_and_out():
    """A tenth of memory_limit is a value of 100 MB at the default; 32 MiB of the limit are the log's buffer."""
    size = 10 * MIB
    data = bytes(range(256)) * (size // 256)
    hexadecimal, digest = b"\\x" + data.hex().encode(), hashlib.md5(data).hexdigest()
    with small_server(32 + 100) as s:
        c = s.connect()
        c.query("create table t (v bytea)")
        c.query(b"insert into t values ('" + hexadecimal + b"'::bytea)")
        c.query(b"insert into t values (E'\\" + hexadecimal + b"')")
        execute_with(c, "insert into t values ($1)", hexadecimal, False)
        execute_with(c, "insert into t values ($1)", data, True)
        execute_with(c, "insert into t values ('" + hexadecimal.decode() + "'::bytea || $1)", b"", True)
        c.query("copy t from stdin", b"\\" + hexadecimal + b"\n")
        assert c.query("select md5(v), count(*) from t group by 1")[0].rows == [[digest.encode(), b"6"]]
        assert c.query("select v from t")[0].rows == [[hexadecimal]] * 6
        dumped = b"".join(row[0] for row in c.query("copy t to stdout")[0].rows)
        assert dumped == (b"\\" + hexadecimal + b"\n") * 6
        c.query("truncate t")
        c.query("copy t from stdin", dumped[:len(dumped) // 3])
        assert value(c, "select sum(length(v)) from t") == str(2 * size)
        assert error_of(c, "copy (select v, v, v, v, v, v from t) to stdout").sqlstate == "53200"
        assert value(c, "select count(*) from t") == "2"


def long_literals_mean_what_short_ones_do():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        forms = (("'", "é''\\n$", "'"), ("E'", "é\\\\\\'''\\n\\t\\q", "'"), ("e'", "\\x41\\101", "'"),
                 ("$a$", "é'$$\\", "$a$"), ("$$", "x", "$$"), ("U&'", "\\0041", "'"))
        for opening, piece, closing in forms:
            short = value(c, f"select {opening}{piece}{closing}")
            long = f"{opening}{piece * 70000}{closing}"
            first, second = c.query(f"select {long}, 1, {long}; select 2, {long}")
            assert first.rows + second.rows == [[(short * 70000).encode(), b"1", (short * 70000).encode()],
                                                [b"2", (short * 70000).encode()]], opening
        long = "'" + "é" * 70000 + "'"
        for before, after, state in ((f"select {long}, {long}, ", "nothing", "42703"),
                                     (f"select {long} ", "1", "42601"),
                                     (f"select {long}; select 1 ", long, "42601"), (f"select {long} +", "", "42601")):
            error = error_of(c, before + after)
            assert (error.sqlstate, int(error.fields["P"])) == (state, len(before) + 1), error
            assert "\ufffd" not in str(error), error
        c.query(f"create table t (); comment on table t is {long}; prepare p as select {long}")
        assert value(c, "select obj_description('t'::regclass)") == long[1:-1]
        assert value(c, "execute p") == long[1:-1]


tap.run(lists_of_many_groups_exceed_the_memory, spilled_lists_keep_the_order_of_their_rows,
        operators_spill_and_the_bound_holds, a_greedy_session_leaves_room_for_others,
        deep_statements_give_their_stack_back, long_values_go_in_and_out, long_literals_mean_what_short_ones_do)
