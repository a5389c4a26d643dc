"""One role cannot use up the memory that all share, nor run a loop that does not answer to cancel.

    tests/failures/test_shared.py PROGRAM
"""
import os
import sys

import server
import tap
from pgwire import PgError

PROGRAM = os.path.abspath(sys.argv[1])
ANSWER_SECONDS = 20  # each loop below takes longer than that if it does not poll


def small_server():
    return server.Server(PROGRAM, "--set", "buffer_pool_size=16MB", "--set", "memory_limit=64MB")


def plain_role(s, **more):
    s.connect().query("create role plain login; grant create on schema public to plain")
    return s.connect(user="plain", **more)


def error_of(c, sql):
    try:
        c.query(sql)
    except PgError as e:
        return e
    raise AssertionError(f"no error: {sql}")


def others_can_work(s):
    c = s.connect()
    c.query("select pg_advisory_lock(-1), pg_notify('other', 'x'), 'a' ~ 'a+'")
    c.query("create temp table t as select md5(g::text) as v from generate_series(1, 20000) g; create index on t (v)")
    assert c.query("select count(distinct v) from t")[0].rows == [[b"20000"]]
    c.close()


def time_zone_rules_are_not_kept():
    with small_server() as s:
        rows = plain_role(s).query("""select count(now() at time zone (translate(g::text, '0123456789', 'cdefghijkl')
                                      || '3B')) from generate_series(1, 30000) g""")[0].rows
        assert rows == [[b"30000"]]
        others_can_work(s)


def advisory_locks_leave_room():
    with small_server() as s:
        c = plain_role(s)
        e = error_of(c, "select count(pg_try_advisory_lock(a * 10000 + b)) "
                        "from generate_series(1, 1000) a, generate_series(1, 1000) b")
        assert (e.sqlstate, e.fields["M"]) == ("53200", "out of memory for advisory locks"), e
        others_can_work(s)  # while it still holds them


def pending_notifications_leave_room():
    with small_server() as s:
        c = plain_role(s)
        c.query("begin; select count(pg_notify('c', g || repeat('x', 500))) from generate_series(1, 200000) g")
        others_can_work(s)


def large_definitions_leave_the_cache():
    with small_server() as s:
        c = plain_role(s)
        for i in range(150):  # more than memory_limit together
            c.query(f"create table t{i} (a text default '{'x' * 400000}')")
            c.query(f"select from t{i}")
        others_can_work(s)


def regular_expressions_count_as_memory():
    """Each call keeps what its largest match needed, here some megabytes."""
    with small_server() as s:
        calls = ", ".join(f"v ~ '^(a|b{i})*$'" for i in range(100))
        e = error_of(plain_role(s), f"select {calls} from repeat('a', 500000) v")
        assert e.sqlstate == "53200", e
        others_can_work(s)


def long_loops_answer_to_cancel():
    with server.Server(PROGRAM) as s:
        c = plain_role(s, timeout=ANSWER_SECONDS)
        for function in ("normalize({})", "{} is normalized"):
            marks = r"'a' || repeat(U&'\0315\0301', 200000)"
            assert error_of(c, "select " + function.format(f"({marks})")).sqlstate == "54000"
        c.query("""create table t as select repeat(' ', 30000000) || '2000' as blanks,
                   (repeat('[', 2000) || repeat('1,', 3000000) || '1' || repeat(']', 2000))::json as nested""")
        c.query("set statement_timeout = 500")
        for sql in ("select nested #> array_fill('0'::text, array[2000]) from t",
                    "select to_date((select blanks from t), left('YYYY', g + 4)) from generate_series(1, 2048) g",
                    r"select length(normalize(repeat('a' || repeat(U&'\0315\0301', 1000), 5000)))"):
            assert error_of(c, sql).sqlstate == "57014", sql


tap.run(time_zone_rules_are_not_kept, advisory_locks_leave_room, pending_notifications_leave_room,
        large_definitions_leave_the_cache, regular_expressions_count_as_memory, long_loops_answer_to_cancel)
