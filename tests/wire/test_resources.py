"""ALTER SYSTEM, sizes that change while the server runs, automatic sizes, and the limits of a role.

    tests/wire/test_resources.py PROGRAM [CASE ...]
"""
import contextlib
import os
import pathlib
import random
import re
import resource
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

import manual
import server
import tap
import web
from answers import value, wait_until
from pgwire import PgError

PROGRAM = os.path.abspath(sys.argv[1])
MB = 1 << 20
SANITIZED = re.search(rb"__[at]san_init", pathlib.Path(PROGRAM).read_bytes()) is not None


def serve(*settings):
    return server.Server(PROGRAM, *(word for setting in ("autovacuum=off", *settings) for word in ("--set", setting)))


def fails(sqlstate, call, *arguments):
    try:
        call(*arguments)
    except PgError as e:
        assert e.sqlstate == sqlstate, e
        return e
    raise AssertionError(f"no error, expected {sqlstate}")


def usage(c, name):
    """used, current_limit and ceiling."""
    rows = c.query(f"select used, current_limit, ceiling from rustdb_resources where name = '{name}'")[0].rows
    return [int(value) for value in rows[0]]


def await_limit(c, name, limit):
    wait_until(lambda: usage(c, name)[1] == limit)


def alter(c, name, value, limit=None):
    c.query(f"alter system set {name} = '{value}'")
    c.query("select pg_reload_conf()")
    if limit is not None:
        await_limit(c, name, limit)


def counter(c, column):
    return int(value(c, f"select sum({column}) from pg_stat_database"))


def fill(c, table, megabytes):
    c.query(f"create table {table} as select i, repeat('x', 1000) as pad from generate_series(1, {megabytes * 1000}) i")


def sort_of(megabytes):
    rows = f"select repeat('x', 1000) || i from generate_series(1, {megabytes * 1000}) i"
    return f"select count(*) from ({rows} order by 1 offset 0) s"


def holding(name, size):
    """A cursor that keeps a value of this size."""
    return f"declare {name} cursor for select repeat('x', {size} + i) from generate_series(1, 1) i; move {name}"


# ---- ALTER SYSTEM ----

def alter_system_stands_above_the_file():
    shown = "select setting, source, pending_restart from pg_settings where name = '{}'"
    with serve("lock_timeout=9s") as s:
        c = s.connect()
        with open(f"{s.data}/rustdb.conf", "a", encoding="utf-8") as conf:
            conf.write("statement_timeout = 2min\n")
        assert c.query("alter system set statement_timeout = '3min'")[0].tag == "ALTER SYSTEM"
        assert value(c, "show statement_timeout") == "0"
        alter(c, "undo_memory", "32MB")
        assert c.query(shown.format("statement_timeout"))[0].rows == [[b"180000", b"configuration file", b"f"]]
        assert c.query(shown.format("undo_memory"))[0].rows == [[b"65536", b"default", b"t"]]
        alter(c, "lock_timeout", "1s")
        assert value(c, "show lock_timeout") == "9s"
        s.kill()
        c = s.start().connect()
        assert c.query(shown.format("undo_memory"))[0].rows == [[b"32768", b"configuration file", b"f"]]
        c.query("alter system reset statement_timeout")
        c.query("select pg_reload_conf()")
        assert (value(c, "show statement_timeout"), value(c, "show undo_memory")) == ("2min", "32MB")
        c.query("alter system reset all")
        c.query("select pg_reload_conf()")
        assert c.query(shown.format("undo_memory"))[0].rows == [[b"32768", b"configuration file", b"t"]]


def alter_system_checks_what_it_writes():
    with serve() as s:
        c = s.connect()
        for text in ("it's", "ends in \\", "\\'", "a' # b", " <b>é</b>\t", "", "x' \r port = '1"):
            alter(c, "dynamic_library_path", text.replace("'", "''"))
            assert value(c, "show dynamic_library_path") == text
        written = pathlib.Path(s.data, "rustdb.auto.conf").read_bytes()
        for sqlstate, rest in (
                ("42704", "set nonsense = 1"), ("42704", "reset nonsense"), ("22023", "set work_mem = 'much'"),
                ("22023", "set work_mem = -1"), ("22023", "set timezone = 'Mars/Olympus'"),
                ("22023", "set cluster_name = E'a\\nport = 1'"), ("22023", "set buffer_pool_size = '500TB'"),
                ("22023", "set firewall_allow = 'nowhere'"), ("0A000", "set array_nulls = off"),
                ("55P02", "set block_size = 1"), ("55P02", "set data_directory = '/'"),
                ("55P02", "set transaction_read_only = on"), ("54000", f"set cluster_name = '{'x' * MB}'"),
                ("25001", "set port = 1; select 1")):
            fails(sqlstate, c.query, f"alter system {rest}")
        c.query("create role plain login; create role boss login in role pg_administrator")
        fails("42501", s.connect("plain").query, "alter system set work_mem = '1MB'")
        boss = s.connect("boss")
        for rest in ("set log_file = 'x'", "set audit = ''", "set debug_machine_root = 'x'", "reset hba_file",
                     "reset all"):
            fails("42501", boss.query, f"alter system {rest}")
        assert pathlib.Path(s.data, "rustdb.auto.conf").read_bytes() == written
        alter(boss, "max_connections", 77, 77)
        assert value(c, "select class from rustdb_audit where role = 'boss' and object = 'max_connections'") == "admin"


# ---- sizes that change ----

def resident_bytes(s):
    status = pathlib.Path(f"/proc/{s.process.pid}/status").read_text(encoding="ascii")
    return int(re.search(r"RssAnon:\s*(\d+)", status)[1]) * 1024


def sizes_change_under_load():
    accounts = 24000

    def transfer(s, stop):
        c, done = s.connect(), 0
        while not stop:
            amount = random.randint(1, 100)
            c.query(f"begin; update accounts set balance = balance + {amount} where id = {random.randint(1, accounts)};"
                    f"update branch set balance = balance + {amount}; insert into history values ({amount}); commit")
            done += 1
        return done

    with serve() as s, ThreadPoolExecutor(4) as pool:
        c = s.connect()
        c.query("create table accounts (id int primary key, balance int, pad text); create table history (amount int);"
                f"insert into accounts select i, 0, repeat('x', 1000) from generate_series(1, {accounts}) i;"
                "create table branch as select 0 as balance")
        stop = []
        clients = [pool.submit(transfer, s, stop) for _ in range(4)]
        try:
            for step, size in enumerate((32, 16, 8, 2, 4, 16, 8, 512, 2, 16)):
                alter(c, "buffer_pool_size", f"{size}MB", size * MB)
                alter(c, "run_tokens", 1 + step * 2 % 5, 1 + step * 2 % 5)
                alter(c, "memory_limit", f"{128 << step % 2}MB", 128 * MB << step % 2)
                assert value(c, "select (select sum(balance) from accounts) = (select balance from branch)") == "t"
        finally:
            stop.append(True)
        done = sum(client.result() for client in clients)
        assert "buffer_pool_size changed from 512MB to 2MB" in s.log() and not s.has_warned(), s.log()
        s.kill()
        c = s.start().connect()
        assert value(c, "select count(*) from history") == str(done)
        assert value(c, "select (select sum(balance) from accounts) = (select sum(amount) from history)") == "t"


def a_smaller_pool_gives_memory_back():
    with serve() as s:
        c = s.connect()
        fill(c, "t", 64)
        before = resident_bytes(s)
        alter(c, "buffer_pool_size", "4MB", 4 * MB)
        wait_until(lambda: resident_bytes(s) < before - 40 * MB)
        assert value(c, "select count(*) from t where length(pad) = 1000") == "64000"


def requests_queue_for_a_connection():
    with serve("superuser_reserved_connections=0") as s, ThreadPoolExecutor(1) as pool:
        c = s.connect()
        alter(c, "connection_queue_timeout", "50ms")
        alter(c, "max_connections", 1, 1)
        fails("53300", s.connect)
        assert web.query(s, "select 1").sqlstate == "53300"
        alter(c, "connection_queue_timeout", "10min")
        queued = pool.submit(web.query, s, "select 7")
        time.sleep(0.3)
        assert not queued.done()
        alter(c, "max_connections", 2, 2)
        assert queued.result(60).rows == [[7]]


def more_connections_can_all_have_a_transaction():
    with serve("max_prepared_transactions=0") as s:
        alter(s.connect(), "max_connections", 5)
        s.stop()
        c = s.start().connect()
        alter(c, "max_connections", 320, 320)
        others = [s.connect() for _ in range(300)]
        for other in others:
            other.query("begin; select 1")
        assert usage(c, "max_connections")[0] > 300
        alter(c, "max_connections", 5, 5)
        assert value(others[-1], "select 2") == "2"
        fails("53300", s.connect)


def it_starts_with_few_addresses():
    if SANITIZED:
        raise tap.Skip("sanitizers need terabytes of addresses")
    # RLIMIT_DATA counts what strict overcommit counts: private memory that can be written.
    for flag, limit in (("-v", resource.RLIMIT_AS), ("-d", resource.RLIMIT_DATA)):
        with tempfile.TemporaryDirectory() as folder:
            wrapper = pathlib.Path(folder, "limited")
            wrapper.write_text(f'#!/bin/sh\nulimit {flag} {1500 * 1024}\nexec "{PROGRAM}" "$@"\n', encoding="utf-8")
            wrapper.chmod(0o700)
            with server.Server(wrapper) as s:
                assert resource.prlimit(s.process.pid, limit)[0] == 1500 * MB
                c = s.connect()
                alter(c, "buffer_pool_size", "1450MB")
                wait_until(lambda: re.search("WARNING.*(no more addresses|resizing the buffer pool)", s.log()))
                alter(c, "buffer_pool_size", "300MB", 300 * MB)
                assert value(c, sort_of(1)) == "1000"


# ---- auto ----

@contextlib.contextmanager
def in_cgroup(limit_mb, *settings):
    """A server that takes plain files for its cgroup, and a function that writes one of them."""
    with tempfile.TemporaryDirectory() as root:
        def write(name, text):
            path = pathlib.Path(root, name if "/" in name else f"cg/db/{name}")
            path.parent.mkdir(parents=True, exist_ok=True)
            path.with_name("new").write_text(f"{text}\n", encoding="ascii")
            path.with_name("new").replace(path)

        write("proc/meminfo", "MemTotal: 67108864 kB\nMemAvailable: 60000000 kB")
        write("proc/self/cgroup", "0::/db")
        write("proc/self/mountinfo", "30 20 0:26 / /cg rw - cgroup2 cgroup2 rw")
        write("memory.max", limit_mb * MB)
        with serve(f"debug_machine_root={root}", *settings) as s:
            yield s, write


def the_pool_follows_its_cgroup():
    with in_cgroup(2048) as (s, write):
        c = s.connect()
        assert usage(c, "buffer_pool_size")[1:] == [256 * MB, 1024 * MB]
        assert usage(c, "memory_limit")[1:] == [512 * MB, 512 * MB]
        shown = [value(c, f"show {name}") for name in ("buffer_pool_size", "memory_limit", "work_mem")]
        assert shown == ["256MB", "512MB", "128MB"]
        assert value(c, "select setting::bigint from pg_settings where name = 'buffer_pool_size'") == "262144"
        fill(c, "t", 40)
        alter(c, "buffer_pool_size", "8MB", 8 * MB)
        c.query("alter system reset buffer_pool_size")
        c.query("select pg_reload_conf()")

        def scan_misses():
            before = counter(c, "blks_read")
            assert value(c, "select count(*) from t where i > 0") == "40000"
            return counter(c, "blks_read") - before

        wait_until(lambda: scan_misses() == 0)
        assert usage(c, "buffer_pool_size")[1] == 64 * MB
        assert "buffer_pool_size changed from 8MB to 16MB: over 80% was in use" in s.log()
        alter(c, "buffer_pool_size", "128MB", 128 * MB)
        alter(c, "buffer_pool_size", "auto")
        write("memory.current", 2000 * MB)
        write("cpu.max", "50000 100000")
        await_limit(c, "buffer_pool_size", 64 * MB)
        await_limit(c, "run_tokens", 1)
        wait_until(lambda: "buffer_pool_size changed from 128MB to 64MB: the machine is short of memory" in s.log())
        assert "memory_limit changed from 512MB to 256MB: the machine is short of memory" in s.log()
        write("memory.current", 0)
        write("memory.max", 64 * MB)
        write("cpu.max", "max 100000")
        await_limit(c, "buffer_pool_size", 32 * MB)
        await_limit(c, "run_tokens", len(os.sched_getaffinity(0)))
        assert scan_misses() > 0 and not s.has_warned()


def memory_doubles_before_it_refuses():
    with in_cgroup(2048) as (s, _):
        c = s.connect()
        alter(c, "memory_limit", "64MB", 64 * MB)
        large = "select length(repeat('x', 80000000 + (random() * 0)::int))"
        fails("53200", c.query, large)
        alter(c, "memory_limit", "auto")
        assert value(c, large) == "80000000"
        c.query(f"begin; declare held cursor for {sort_of(50).replace('count(*)', '*')}; fetch held")
        used, limit, ceiling = usage(c, "memory_limit")
        assert 64 * MB < used < limit <= ceiling == 512 * MB, (used, limit, ceiling)
        assert "memory_limit changed from 64MB to" in s.log()


def one_query_gets_much_memory_and_many_spill():
    with serve("memory_limit=256MB") as s, ThreadPoolExecutor(12) as pool:
        c = s.connect()
        assert value(c, sort_of(24)) == "24000" and counter(c, "temp_bytes") == 0
        others = [s.connect() for _ in range(12)]
        held = f"begin; declare held cursor for {sort_of(24).replace('count(*)', '*')}; fetch held"
        assert all(len(answer[-1].rows) == 1 for answer in pool.map(lambda other: other.query(held), others))
        assert counter(c, "temp_bytes") > 0 and usage(c, "memory_limit")[0] < 192 * MB


# ---- small containers ----

def length_of(megabytes):
    return f"select length(repeat('x', {megabytes * MB} + (random() * 0)::int))"


def statements_borrow_from_a_full_pool():
    with in_cgroup(256, "freeze_after=-1") as (s, _):
        c = s.connect()
        fill(c, "t", 130)
        fails("53200", c.query, length_of(300))
        assert usage(c, "buffer_pool_size")[1] > 100 * MB
        assert value(c, length_of(120)) == str(120 * MB)
        c.query("insert into t values " + ", ".join(f"(-{i}, 'name {i}')" for i in range(60000)))
        status = pathlib.Path(f"/proc/{s.process.pid}/status").read_text(encoding="ascii")
        assert SANITIZED or int(re.search(r"VmHWM:\s*(\d+)", status)[1]) * 1024 < 256 * MB, status
        await_limit(c, "memory_limit", 64 * MB)
        wait_until(lambda: value(c, "select count(pad) from t") == "190000" and
                   usage(c, "buffer_pool_size")[1] == 128 * MB)
        alter(c, "buffer_pool_size", "128MB")
        fails("53200", c.query, length_of(120))
        assert not s.has_warned(), s.log()


def create_large_plans(c, count):
    """A plan of the view takes over 200 kB, and the function has `count` of them."""
    c.query(f"""create view v as select '{'x' * 200_000}' || i as pad from generate_series(1, 1) i;
        create procedure add(inout n int) language plpgsql as
            $$ begin {'select n + sign(length(pad)) into n from v;' * count} end $$;
        create function f(n int) returns int language plpgsql as $$ begin call add(n); return n; end $$""")


def busy_sessions_drop_plans():
    with serve("memory_limit=64MB") as s:
        c = s.connect()
        create_large_plans(c, 250)
        c.query("begin; declare held cursor for select f(i) from generate_series(1, 1) i")
        for i in range(250):
            c.query(f"prepare p{i} as select length(pad) + {i} from v")
        assert value(c, "fetch held") == "251"
        assert [value(c, f"execute p{i}") for i in (0, 249)] == ["200001", "200250"]
        c.query("drop view v; create view v as select 'y' as pad")
        assert value(c, "execute p1") == "2"


def idle_sessions_give_their_plans_to_a_statement():
    with serve("memory_limit=128MB") as s:
        c, idle = s.connect(), s.connect()
        create_large_plans(c, 10)
        size, count = 110 - usage(c, "memory_limit")[0] // MB, 0
        idle.query("begin; select f(0)")
        while usage(c, "memory_limit")[0] // MB + size <= 128:
            idle.query(f"prepare p{count} as select length(pad) from v")
            count += 1
        assert value(c, length_of(size)) == str(size * MB)
        assert (value(idle, "execute p0"), value(idle, "select f(1)")) == ("200001", "11")


# ---- the limits of a role ----

def limited(s, *settings):
    c = s.connect()
    c.query("create role app login; create table t as select 1 as i; grant all on t to app")
    for setting in settings:
        c.query(f"alter role app set {setting}")
    return c


def sessions_of_a_role_share_its_memory():
    with serve() as s:
        admin = limited(s, "role_memory_limit = '32MB'", "temp_file_limit = '48MB'")
        a, b = s.connect("app"), s.connect("app")
        for sql in ("set role_memory_limit = 0", "reset role_max_statements", "alter role app reset role_memory_limit",
                    "set temp_file_limit = -1"):
            fails("42501", a.query, sql)
        a.query("alter role app reset all")
        assert value(s.connect("app"), "show role_memory_limit") == "32MB"
        hold = "begin; " + holding("held", 20000000)
        a.query(hold)
        assert "role_memory_limit" in fails("53200", b.query, hold).fields["H"]
        b.query("rollback")
        assert 20000000 < usage(b, "role_memory_limit")[0] <= 32 * MB
        admin.query(hold)
        fails("53200", lambda: [a.query("savepoint s; " + holding(f"c{i}", 60000)) for i in range(1000)])
        assert value(s.connect("app"), "select 1") == "1"
        a.query("rollback")
        notify = "do $$begin for i in 1..{} loop perform pg_notify('c', repeat('x', 7000) || i); end loop; end$$"
        a.query("begin; savepoint s; " + notify.format(2000))
        assert usage(b, "role_memory_limit")[0] < 8000000, "most of them are in a file"
        fails("53400", a.query, notify.format(60000))
        a.query("rollback to s; " + notify.format(2000) + "; commit")
        b.query(hold + "; commit")
        assert value(b, sort_of(36)) == "36000"
        fails("53400", b.query, sort_of(60))


def other_groups_limit_a_roles_memory():
    with serve("debug_groups=3", "buffer_pool_size=16MB") as s:
        admin = limited(s, "role_max_statements = 1")
        admin.query("""create table d (k int) with (distributed_by = 'k'); insert into d select generate_series(1, 12);
            grant all on d to app; alter database postgres set role_memory_limit = '8MB'""")
        app, exempt = s.connect("app"), s.connect()
        for k in range(1, 13):
            large = f"select length(repeat('x', 10000000 + k)) from d where k = {k}"
            assert "role_memory_limit" in fails("53200", app.query, large).fields["H"]
            assert value(exempt, large) == str(10000000 + k)
        assert value(app, "update d set k = k + 12; select count(*) from d") == "12"


def statements_of_a_role_queue():
    with serve("run_tokens=1") as s, ThreadPoolExecutor(3) as pool:
        admin = limited(s, "role_max_statements = 1")
        a, b, c = (s.connect("app") for _ in range(3))

        def await_waits(event, n):
            waiting = f"select count(*) from pg_stat_activity where wait_event ~ '{event}'"
            wait_until(lambda: value(admin, waiting) == str(n))

        c.query("set statement_timeout = '200ms'")
        sleeps = pool.submit(fails, "57014", a.query, "select pg_sleep(600)")
        await_waits("PgSleep", 1)
        assert "timeout" in str(fails("57014", c.query, "select 1"))
        cancelled = pool.submit(fails, "57014", b.query, "select 1")
        await_waits("RoleStatementQueue", 1)
        b.cancel()
        cancelled.result(60)
        queued = pool.submit(value, b, "select 2")
        await_waits("RoleStatementQueue", 1)
        a.cancel()
        sleeps.result(60)
        assert queued.result(60) == "2"

        a.query("begin; update t set i = i + 1")
        blocked = pool.submit(b.query, "update t set i = i * 10")
        await_waits("tuple|transactionid", 1)
        a.query("update t set i = i + 1; commit")
        blocked.result(60)
        assert value(a, "table t") == "30" and usage(a, "role_max_statements") == [1, 1, 1]


def maintenance_frees_the_memory_of_each_table():
    with serve("memory_limit=64MB", "synchronous_commit=off", "default_statistics_target=1000") as s:
        c = s.connect()  # The sample of each table takes 2.4 MB.
        c.query("create table p (id int primary key) partition by list (id); create table parent (id int)")
        for i in range(40):
            c.query(f"create table p{i} partition of p for values in ({i}); insert into p values ({i});"
                    f"create table c{i} () inherits (parent); insert into c{i} values ({i})")
        listed = ", ".join(f"c{i}" for i in range(40))
        for sql in ("analyze", "vacuum analyze", "analyze p", f"analyze {listed}", "set postgres_version = 18",
                    "analyze parent", "reindex table p", "reindex schema public", "vacuum full analyze"):
            c.query(sql)
        assert value(c, "select count(*) from pg_stats where schemaname = 'public' and not inherited") == "80"


def an_open_cursor_holds_no_memory_in_advance():
    with serve("memory_limit=64MB") as s:
        s.connect().query("do $$ declare c refcursor; begin "
                          "for i in 1..2000 loop c := null; open c for select 1; end loop; end $$")


MISSING_NAMES = "select count(to_regclass('job_' || g)) from generate_series(1, 50000) g"
LARGE_VALUE = "select length(repeat('x', 38000000 + (random() * 0)::int))"


def the_catalog_cache_gives_way_to_a_statement():
    with serve("memory_limit=64MB") as s:
        c = s.connect()
        for sql in (LARGE_VALUE, MISSING_NAMES, LARGE_VALUE):
            c.query(sql)


def the_catalog_cache_gives_way_without_a_governor():
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "script.sql").write_text(f"{LARGE_VALUE}; {MISSING_NAMES}; {LARGE_VALUE};")
        shell = [PROGRAM, "shell", "--data", f"{folder}/data", "-At", "-c"]
        subprocess.run([*shell, "alter system set memory_limit = '64MB'"], check=True, capture_output=True)
        done = subprocess.run([*shell, "show memory_limit", "-f", f"{folder}/script.sql"], check=False,
                              capture_output=True, text=True)
        assert done.stdout.split() == ["64MB", "38000000", "0", "38000000"], done


def the_manual_is_right():
    with serve() as s:
        manual.run("RESOURCES.md", s)


CASES = (alter_system_stands_above_the_file, alter_system_checks_what_it_writes, sizes_change_under_load,
         a_smaller_pool_gives_memory_back, requests_queue_for_a_connection, more_connections_can_all_have_a_transaction,
         it_starts_with_few_addresses, the_pool_follows_its_cgroup, memory_doubles_before_it_refuses,
         one_query_gets_much_memory_and_many_spill, sessions_of_a_role_share_its_memory, statements_of_a_role_queue,
         statements_borrow_from_a_full_pool, busy_sessions_drop_plans, idle_sessions_give_their_plans_to_a_statement,
         other_groups_limit_a_roles_memory, maintenance_frees_the_memory_of_each_table,
         an_open_cursor_holds_no_memory_in_advance, the_catalog_cache_gives_way_to_a_statement,
         the_catalog_cache_gives_way_without_a_governor, the_manual_is_right)
tap.run(*(case for case in CASES if case.__name__ in sys.argv[2:] or len(sys.argv) == 2))
