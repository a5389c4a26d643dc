"""What the server allows: connections, time, memory.

    tests/wire/test_limits.py PROGRAM [IDLE_CONNECTIONS]      (1000; 10000 take 20 s)
"""
import os
import pathlib
import resource
import socket
import struct
import sys
import tempfile
import threading
import time

import server
import tap
from pgwire import PgError

PROGRAM = os.path.abspath(sys.argv[1])
SANITIZED = b"__asan_init" in pathlib.Path(PROGRAM).read_bytes() or b"__tsan_init" in pathlib.Path(PROGRAM).read_bytes()
IDLE = int(sys.argv[2]) if len(sys.argv) > 2 else 1000


def state(call):
    try:
        call()
        return ""
    except PgError as e:
        return e.sqlstate


def expect_state(wanted, call):
    got = state(call)
    assert got == wanted, f"expected {wanted!r}, got {got!r}"


def memory(s, which="VmRSS"):
    text = pathlib.Path(f"/proc/{s.process.pid}/status").read_text(encoding="ascii")
    return int(text.split(which + ":")[1].split()[0]) * 1024


def packet(body):
    return struct.pack("!i", len(body) + 4) + body


def until_ready(sock):
    got = b""
    while not got.endswith(b"Z\0\0\0\5I"):
        piece = sock.recv(65536)
        assert piece, got
        got += piece


def many_idle_connections():
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(256, hard), hard))  # the server raises it for itself
    try:
        s = server.Server(PROGRAM, "--set", f"max_connections={IDLE + 10}")
        s.start()
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with_each = []
    try:
        time.sleep(1)
        before = memory(s)
        login = packet(struct.pack("!i", 196608) + b"user\0postgres\0database\0postgres\0\0")
        for first in range(0, IDLE, 100):
            batch = []
            for i in range(first, min(first + 100, IDLE)):
                c = socket.socket()
                c.bind((f"127.0.1.{1 + i % 8}", 0))  # one address has ports for some 28,000
                c.connect((s.host, s.port))
                c.sendall(login)
                batch.append(c)
            for c in batch:
                until_ready(c)
                c.sendall(b"Q" + packet(b"select 1\0"))
            for c in batch:
                until_ready(c)
            with_each += batch
        time.sleep(6)  # they give back what they can
        each = (memory(s) - before) / IDLE
        print(f"# {IDLE} idle connections, {each / 1024:.1f} KiB each, {len(os.listdir(f'/proc/{s.process.pid}/task'))} threads")
        assert SANITIZED or each < 32 * 1024, each
        busy, begin = with_each[:1000], time.monotonic()
        for _ in range(5):
            for c in busy:
                c.sendall(b"Q" + packet(b"select count(*) from pg_class\0"))
            for c in busy:
                until_ready(c)
        print(f"# {5 * len(busy) / (time.monotonic() - begin):.0f} statements a second over {len(busy)} of them at once")
    finally:
        for c in with_each:
            c.close()
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
        s.__exit__(None, None, None)


def descriptors_run_out():
    """Who cannot be taken for want of a descriptor waits, and is taken when there is one again."""
    rules = tempfile.NamedTemporaryFile("w", encoding="ascii")  # Without them, a login needs a descriptor of its own.
    print("host all all 127.0.0.1/32 trust", file=rules, flush=True)
    with rules, server.Server(PROGRAM, "--set", f"hba_file={rules.name}") as s:
        first = s.connect()
        first.query("create table t (a int); select * from t")
        pid, crowd = s.process.pid, []
        limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        highest = max(int(name) for name in os.listdir(f"/proc/{pid}/fd"))
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (highest + 4, limits[1]))
        login = packet(struct.pack("!i", 196608) + b"user\0postgres\0database\0postgres\0\0")
        for _ in range(highest + 8):
            crowd.append(socket.create_connection((s.host, s.port), 60))
            crowd[-1].sendall(login)
        while "no file descriptor left" not in s.log():
            time.sleep(0.02)
        first.query("select 1")
        for c in crowd:  # in the order they came: each makes room for another
            until_ready(c)
            c.close()
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
        s.connect().close()


def roles_have_limits():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query("create role a login connection limit 1; create role b login connection limit 0; create role c")
        first = s.connect(user="a")
        expect_state("53300", lambda: s.connect(user="a"))
        expect_state("53300", lambda: s.connect(user="b"))
        expect_state("28000", lambda: s.connect(user="c"))
        first.close()
        for _ in range(100):
            if state(lambda: s.connect(user="a")) == "":
                break
            time.sleep(0.02)
        else:
            raise AssertionError("its place was not given back")
        c.query("alter role a connection limit -1")
        expect_state("", lambda: s.connect(user="a"))


def time_runs_out():
    with server.Server(PROGRAM, "--set", "authentication_timeout=1") as s:
        silent = socket.create_connection((s.host, s.port))
        begin = time.monotonic()
        assert silent.recv(100) == b"" and 0.9 < time.monotonic() - begin < 5
        c, d = s.connect(), s.connect()
        c.query("create table t (a int primary key); insert into t values (1)")
        c.query("set statement_timeout = 100")
        expect_state("57014", lambda: c.query("select pg_sleep(30)"))
        expect_state("57014", lambda: c.query("select count(*) from generate_series(1, 1000000000)"))
        c.query("set statement_timeout = 0; set lock_timeout = 100")
        d.query("set idle_in_transaction_session_timeout = '1s'; begin; update t set a = 1")
        expect_state("55P03", lambda: c.query("update t set a = 1"))
        c.query("set lock_timeout = 0; update t set a = 1")  # d has been ended meanwhile
        expect_state("25P03", lambda: d.query("select 1"))
        c.query("set idle_session_timeout = 100")
        time.sleep(0.5)
        expect_state("57P05", lambda: c.query("select 1"))


def long_values_hold_up_nobody():
    """Statements that compute for minutes in single values, one processor: others are served, and cancel and SIGTERM reach them."""
    heavy = ["select sum(repeat('9', 130000)::numeric / (repeat('7', 65000)::numeric + x)) from generate_series(1, 1000000) x",
             "select repeat('a', 100000000) ~ '(a*)*b'",
             "select regexp_replace(repeat('a', 100000000), 'a', 'bb', 'g')",
             "select a @> a from (select array_agg(x) a from generate_series(1, 500000) x) q"]
    with server.Server(PROGRAM, "--set", "run_tokens=1", "--set", "shutdown_timeout=0") as s:
        ends = {}

        def run(c, sql):
            ends[sql] = state(lambda: c.query(sql))

        for sort in ("57014", "57P01"):
            sessions = [s.connect() for _ in heavy]
            threads = [threading.Thread(target=run, args=pair) for pair in zip(sessions, heavy)]
            for t in threads:
                t.start()
            other = s.connect()
            while other.query("select count(*) from pg_stat_activity where state = 'active'")[0].rows != [[str(len(heavy) + 1).encode()]]:
                time.sleep(0.01)
            assert other.query("select 1")[0].rows == [[b"1"]] and all(t.is_alive() for t in threads)
            if sort == "57014":
                other.query("select pg_cancel_backend(pid) from pg_stat_activity where pid <> pg_backend_pid()")
            else:
                assert s.stop() == 0  # 1: it left without them
            for t in threads:
                t.join()
            assert ends == {sql: sort for sql in heavy}, ends


def an_old_snapshot_does_not_fill_memory():
    with server.Server(PROGRAM, "--set", "buffer_pool_size=16MB", "--set", "memory_limit=64MB") as s:
        c, old = s.connect(), s.connect()
        c.query("create table t (a int primary key, b int, c text); insert into t select g, 0, repeat('x', 600) from generate_series(1, 30000) g")
        old.query("begin isolation level repeatable read; select 1 from t limit 1")
        for _ in range(3):
            c.query("update t set b = b + 1, c = c || 'y'")
        assert old.query("select sum(b), max(length(c)) from t")[0].rows == [[b"0", b"600"]]


def a_long_script_keeps_no_plans():
    with server.Server(PROGRAM, "--set", "buffer_pool_size=16MB", "--set", "memory_limit=64MB") as s:
        c, n = s.connect(), 6000
        c.query("create table t (b int); insert into t values (0)")
        c.query("update t set b = b + 1;" * n)
        assert c.query("select sum(b) from t")[0].rows == [[b"%d" % n]]


def statements_of_a_script_share_its_text():
    with server.Server(PROGRAM, "--set", "buffer_pool_size=16MB", "--set", "memory_limit=64MB") as s:
        c = s.connect()
        c.query("create table t (a int); insert into t values (7)")
        script = f"/* {'é' * 500000} */ begin;" + "".join(
            f"prepare p{i} as select a from t; declare c{i} cursor for select a from t;" for i in range(100))
        for _ in range(80):  # the text goes with the last that needs it
            c.query("rollback; deallocate all")
            c.query(script)
        assert c.query("fetch c99")[0].rows == c.query("execute p99")[0].rows == [[b"7"]]
        c.query("commit; alter table t rename a to b")
        try:
            c.query("execute p99")
            raise AssertionError("the column is gone")
        except PgError as e:
            assert int(e.fields["P"]) == script.index("a from t; declare c99") + 1, e.fields


def memory_has_a_limit():
    pool, limit = 64 << 20, 256 << 20
    with server.Server(PROGRAM, "--set", "buffer_pool_size=64MB", "--set", "memory_limit=256MB") as s:
        c = s.connect()
        c.query("create table t (a int primary key, b int, c text); insert into t select g, 0, repeat('x', 300) from generate_series(1, 100000) g")
        c.query("create table l (a text)")
        expect_state("53200", lambda: c.query("insert into l values ('" + "x" * (120 << 20) + "')"))
        expect_state("53200", lambda: c.query("select length(repeat('x', 500000000))"))
        old = s.connect()
        old.query("begin isolation level repeatable read; select 1 from t limit 1")
        for _ in range(3):
            c.query("update t set b = b + 1")

        def sort():
            k = s.connect()
            k.query("set work_mem = '1GB'")
            for _ in range(2):
                assert state(lambda: k.query("select c, a from t order by c desc, a limit 1")) in ("", "53200")
        threads = [threading.Thread(target=sort) for _ in range(8)]
        for t in threads:
            t.start()
        for t in threads:
            t.join()
        half = []  # queries that are not complete: buffers
        while len(half) < 300:
            try:
                k = s.connect()
            except PgError as e:
                assert e.sqlstate == "53200", e
                break
            k.sock.sendall(b"Q" + struct.pack("!i", 2 << 20) + b"select '" + b"x" * (1 << 20))
            half.append(k)
        peak = memory(s, "VmHWM")
        for k in half:
            k.close()
        for _ in range(100):
            if state(lambda: s.connect().query("select count(*) from t")) == "":
                break
            time.sleep(0.1)
        else:
            raise AssertionError("memory did not come back")
        assert old.query("select sum(b) from t")[0].rows == [[b"0"]]
        print(f"# at most {peak >> 20} MiB resident; buffer pool and memory_limit: {(pool + limit) >> 20} MiB")
        assert SANITIZED or peak <= 1.2 * (pool + limit), peak


def no_definition_is_too_deep_to_be_read_again():
    deep = "+".join(["a"] * 12000)
    with server.Server(PROGRAM) as s:
        c = s.connect()
        c.query("create table t (a int)")
        for definition in (f"create index concurrently on t (({deep}))", f"alter table t add check ({deep} > 0) not valid",
                           f"create view v as select {deep} from t"):
            expect_state("54001", lambda: c.query(definition))
        c.query("insert into t values (1); drop table t")


def long_numbers_are_compared_at_the_deepest_jsonpath():
    with server.Server(PROGRAM) as s:
        c = s.connect()
        fits, too_deep = 1, 1 << 20
        while too_deep - fits > 1:
            depth = (fits + too_deep) // 2
            sql = f"select repeat('9', 131000)::jsonb @? ('$' || repeat('[*]', {depth}) || '? (@ == $)')::jsonpath"
            got = state(lambda sql=sql: c.query(sql))
            assert got in ("", "54001"), got
            fits, too_deep = (fits, depth) if got else (depth, too_deep)


tap.run(many_idle_connections, descriptors_run_out, roles_have_limits, time_runs_out, long_values_hold_up_nobody,
        an_old_snapshot_does_not_fill_memory, a_long_script_keeps_no_plans, statements_of_a_script_share_its_text,
        memory_has_a_limit, no_definition_is_too_deep_to_be_read_again, long_numbers_are_compared_at_the_deepest_jsonpath)
