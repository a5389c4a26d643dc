"""The history of metrics and top statements, and the plans of statements.

    tests/wire/test_metrics_history.py PROGRAM [MACHINE_FAULTS.so] [--week]

The library adds the cases with a faulty clock and disk. --week only fills more files than a server keeps.
"""
import contextlib
import json
import os
import pathlib
import re
import struct
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import tap
from answers import rows
from cluster import Cluster, wait_until
from server import Server
from pgwire import Connection, PgError

PROGRAM = sys.argv[1]
OFTEN = ("--set", "metrics_history_interval=50ms")
ONLY_AT_STOPS = ("--set", "metrics_history_interval=1h")
FILE_BYTES_MAX, FILES_MAX = 512 * 1024, 169


def failure(c: Connection, sql: str) -> str:
    try:
        c.query(sql)
    except PgError as error:
        return str(error.sqlstate)
    return ""


def calls(c: Connection, name: str) -> int:
    return int(rows(c, "select coalesce(sum(calls), 0) from rustdb_statement_history() "
                       f"where left(query, 99) ~ 'as {name}\\M'")[0])


def leave_mark(c: Connection, name: str) -> None:
    c.query(f"select 1 as {name}")
    wait_until(lambda: calls(c, name) == 1, f"a sample has {name}")


def await_new_sample(c: Connection) -> None:
    """A sample keeps the 20 most costly statements. After this, earlier ones take none of those places."""
    since = rows(c, "select now()")[0]
    wait_until(lambda: rows(c, f"select from rustdb_metric_history() where start_time > '{since}'"), "a new sample")


def restart(s: Server) -> Connection:
    assert s.stop() == 0
    return s.start().connect()


def files(s: Server) -> dict[str, bytes]:
    found = {}
    for path in pathlib.Path(s.data).glob("samples/*"):
        with contextlib.suppress(FileNotFoundError):
            found[path.name] = path.read_bytes()
    return found


def await_sleep(s: Server) -> None:
    """Until the sampler has not run for ten intervals."""
    def switches() -> list[str]:
        for task in pathlib.Path(f"/proc/{s.process.pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if re.match(r"(?s)Name:\t\S*sampler\n.*State:\tS", status := (task / "status").read_text()):
                    return re.findall(r"ctxt_switches:.*", status)
        return []

    def is_still() -> bool:
        before = switches(), files(s)
        time.sleep(0.5)
        return before[0] != [] and before == (switches(), files(s))
    wait_until(is_still, "the sampler sleeps")


def samples_are_exact_through_resets_and_restarts() -> None:
    with Server(PROGRAM, *ONLY_AT_STOPS, "--set", "pg_stat_statements.save=on") as s:
        c = s.connect()
        c.query("create table t (a int); insert into t select generate_series(1, 70); select 1 as twice")
        c.query("select pg_stat_statements_reset(), pg_stat_reset(), pg_stat_reset_shared('wal')")
        c.query("select 2 as twice; delete from t where a <= 5")
        assert failure(c, "select 1 / 0") == "22012"
        restart(s).query("select 1")
        c = restart(s)
        assert calls(c, "twice") == 2
        found = rows(c, "select statements, errors, rows_inserted >= 70, rows_deleted from rustdb_metric_history() "
                        "order by start_time")
        assert found == ["7|1|t|5", "1|0|f|0"], found
        stopped = "(select min(end_time) from rustdb_metric_history())"
        assert rows(c, f"select statements from rustdb_metric_history(until => {stopped})") == ["7"]
        assert rows(c, f"select query from rustdb_statement_history({stopped})") == ["select $1"]


def the_most_costly_are_kept_also_if_evicted_but_not_the_consoles_polling() -> None:
    with Server(PROGRAM, *ONLY_AT_STOPS, "--set", "pg_stat_statements.max=100") as s:
        c = s.connect()
        c.query("with console as (select) select pg_sleep(1) as disguised")
        c.query(";".join(f"select 1 as a{n}; select 1 as a{n}" for n in range(150)))
        assert rows(c, "select from pg_stat_statements where query ~ 'disguised'") == []
        c = restart(s)
        assert rows(c, "select count(*) from rustdb_statement_history()") == ["20"] and calls(c, "disguised") == 1
        c.query("/* search_path: pg_catalog */ with console as (select) select 1 as polled")
        assert calls(restart(s), "polled") == 0


def long_texts_are_cut_when_a_file_is_full() -> None:
    c = shared.connect()
    await_new_sample(c)
    for batch in range(7):
        c.query(";".join(f"select 1 as long{batch}, 1 as n{n}" + f', 1 as "{"é" * 30}"' * 110 for n in range(15)))
        wait_until(lambda name=f"long{batch}": calls(c, name) == 15, "all are sampled")
    assert max(map(len, files(shared).values())) <= FILE_BYTES_MAX
    assert rows(c, "select min(octet_length(query)) <= 100, max(octet_length(query)) > 7000 "
                   "from rustdb_statement_history() where query ~ 'as long'") == ["t|t"]


def an_idle_server_neither_wakes_nor_writes() -> None:
    c = shared.connect()
    since = rows(c, "select now()")[0]
    await_sleep(shared)
    leave_mark(c, "awake")
    assert rows(c, f"select statements, p99_ms, sessions from rustdb_metric_history('{since}') "
                   "where idle and end_time - start_time >= '0.5 s'")[:1] == ["0||"]


def an_open_transaction_is_sampled_without_further_requests() -> None:
    c = shared.connect()
    c.query("begin")
    for _ in range(8):
        before = files(shared)
        wait_until(lambda before=before: files(shared) != before, "another sample")
    assert rows(c, "select from rustdb_metric_history(now()) where statements = 0 and idle_in_transaction = 1")
    c.query("rollback")


def the_rights_are_those_of_the_metrics_and_of_pg_stat_statements() -> None:
    admin = shared.connect()
    admin.query("create user ann; create user watcher in role pg_monitor")
    ann, watcher = shared.connect("ann"), shared.connect("watcher")
    leave_mark(admin, "secret")
    leave_mark(ann, "hers")
    assert rows(ann, "select distinct queryid, query from rustdb_statement_history() "
                     "where userid <> 'ann'::regrole") == ["|<insufficient privilege>"]
    assert calls(watcher, "secret") == 1 and rows(watcher, "select from rustdb_metric_history() limit 1")
    assert failure(ann, "select rustdb_metric_history()") == "42501"
    assert failure(ann, "select rustdb_statement_plan('postgres'::regrole, 1)") == "42501"


def a_plan_runs_nothing_and_is_made_as_the_statements_role() -> None:
    shared.connect().query("create user bob")
    shared.connect().query("create database shop owner bob")
    admin, bob = shared.connect(database="shop"), shared.connect("bob", "shop")
    admin.query("""create table t (a int primary key, b int); insert into t select n, n from generate_series(1, 3000) n;
        analyze t; grant all on t to bob; alter table t enable row level security;
        create policy p on t using (b <> 77)""")
    function = "create or replace function f() returns int immutable language plpgsql as 'begin {}; end'"
    bob.query(function.format("return 1"))
    await_new_sample(admin)
    bob.query("""select b as keyed from t where a = 5 and now() > date '2000-01-01'; select f() as folded;
        select 1 + 2 as "numérals" from generate_series(1, 3) where now() > current_date - 7;
        select date_trunc('day', to_timestamp(a)) as daily, b / 9, count(*) from t
            group by date_trunc('day', to_timestamp(a)), b / 9, extract(year from now()) order by 1;
        select distinct substr(b::text, 1, 2) as prefix from t order by substr(b::text, 1, 2) limit 3;
        update t as changed set b = -b; prepare q (int) as select b as prepared from t where a = $1; execute q (1)""")
    bob.query(function.format("raise division_by_zero"))
    wait_until(lambda: calls(admin, "prepared") == 1, "they are sampled")

    def plan(name: str, form: str = "text") -> str:
        return (f"select rustdb_statement_plan(userid, queryid, '{form}') from "
                f"(select * from rustdb_statement_history() where query ~ '{name}' limit 1) s")
    for _ in ("from pg_stat_statements", "from the history"):
        assert re.search(r"Index Scan using t_pkey.*a = \$1.*b <> 77", " ".join(rows(admin, plan("keyed"))))
        assert "t_pkey" in rows(admin, plan("as prepared"))[0]
        assert "generate_series" in " ".join(rows(admin, plan("numérals")))
        assert all(" on t" in " ".join(rows(admin, plan(name))) for name in ("daily", "prefix"))
        assert "Result" in rows(admin, plan("folded"))[0]
        assert json.loads(rows(admin, plan("changed", "json"))[0])[0]["Plan"]["Operation"] == "Update"
        assert rows(admin, "select b from t where a = 1") == ["-1"]
        admin.query("select pg_stat_statements_reset()")
    assert failure(shared.connect(), plan("keyed")) == "42704"
    assert failure(admin, plan("keyed", "xml")) == "22023" and failure(admin, plan("^analyze")) == "0A000"
    pathlib.Path(shared.folder, "f.csv").write_text("a\n1\n")
    admin.query(f"create view f as select * from read_csv('{shared.folder}/f.csv')")
    await_new_sample(admin)
    admin.query("select from f as filed")
    wait_until(lambda: calls(admin, "filed") == 1, "it is sampled")
    assert failure(admin, plan("as filed")) == "0A000"
    admin.query("revoke all on t from bob")
    assert failure(admin, plan("keyed")) == "42501"


def a_crash_keeps_the_history_and_damage_loses_only_its_file() -> None:
    with Server(PROGRAM, *OFTEN) as s:
        leave_mark(s.connect(), "before")
        s.kill()
        whole = files(s)["0"]
        damaged = {"50": b"", "51": whole[:-9], "52": whole, "53": bytes(FILE_BYTES_MAX + 1)}
        for name, content in (damaged | {"0.new": whole[:40]}).items():
            pathlib.Path(s.data, "samples", name).write_bytes(content)
        c = s.start().connect()
        leave_mark(c, "after")
        assert calls(c, "before") == 1 and not damaged.keys() & files(s).keys()
        s.stop()
        pathlib.Path(s.data, "samples/0").write_bytes(whole[:60] + bytes([whole[60] ^ 1]) + whole[61:])
        before = files(s)
        subprocess.run([PROGRAM, "check", s.data], check=True, capture_output=True)
        shell = subprocess.run([PROGRAM, "shell", "--data", s.data, "-c", "select rustdb_metric_history()"],
                               check=True, capture_output=True, text=True)
        assert '"samples/0" is damaged' in shell.stderr and files(s) == before
        leave_mark(s.start().connect(), "again")


def conversions_seal_the_files_also_while_sampling_is_off() -> None:
    key = ("--set", f"encryption_key_command=echo {os.urandom(32).hex()}")
    with Server(PROGRAM, *ONLY_AT_STOPS) as s:
        if rows(s.connect(), "select state as planted from rustdb_encryption") != ["off"]:
            key = ()  # RDB_ENCRYPTION
        s.options = (*key, "--set", "metrics_history_interval=0")
        c = restart(s)
        pathlib.Path(s.data, "samples/7.new").write_bytes(b"planted")
        for _ in ("the first key", "a rotation"):
            before = files(s)["0"]
            c.query("select rustdb_encrypt()")
            wait_until(lambda: rows(c, "select state from rustdb_encryption") == ["on"], "it is converted")
            assert files(s)["0"] != before and b"planted" not in b"".join(files(s).values())
        s.options = (*key, *OFTEN)
        c = restart(s)
        leave_mark(c, "planted_later")
        assert calls(c, "planted") == 1 and b"planted" not in b"".join(files(s).values())


def each_node_keeps_its_own() -> None:
    with Cluster(PROGRAM, *OFTEN) as cluster:
        leader, follower = cluster.leader(), cluster.followers()[0]
        leave_mark(leader.local(), "led")
        leave_mark(follower.local(), "followed")
        await_sleep(leader)
        await_sleep(follower)
        leader.rows(f"select rustdb_switchover({follower.node_id()})")
        wait_until(lambda: cluster.leader() is follower and leader.is_ready(), "the switchover has ended")
        leave_mark(follower.local(), "promoted")
        assert [calls(n.local(), name) for n in (leader, follower) for name in ("led", "followed")] == [1, 0, 0, 1]


def set_faults(s: Server, clock_offset_s: int = 0, disk: int = 0, sync_delay_us: int = 0) -> None:
    with open(f"{s.folder}/machine", "r+b") as file:
        file.write(struct.pack("5q", clock_offset_s, disk, sync_delay_us, 0, 0))


@contextlib.contextmanager
def faulty_server() -> Iterator[Server]:
    s = Server(PROGRAM, *OFTEN, "--set", "audit=none")
    s.environment = {"LD_PRELOAD": os.path.abspath(sys.argv[2]), "MACHINE_FAULTS": f"{s.folder}/machine"}
    pathlib.Path(s.folder, "machine").write_bytes(bytes(40))
    with s:
        yield s


def a_jump_of_the_clock_changes_no_duration_and_removes_nothing() -> None:
    with ThreadPoolExecutor() as pool, faulty_server() as s:
        c = s.connect()
        leave_mark(c, "before")
        c.query("select pg_advisory_lock(1)")
        waiter = pool.submit(s.connect().query, "select pg_advisory_lock(1) as across")
        wait_until(lambda: rows(c, "select from rustdb_metric_history() where waiting_sessions = 1"), "it waits")
        set_faults(s, clock_offset_s=30 * 86400)
        c.query("select pg_advisory_unlock(1)")
        waiter.result()
        leave_mark(c, "ahead")
        set_faults(s)
        leave_mark(c, "back")
        assert calls(c, "before") == calls(c, "across") == calls(c, "ahead") == 1
        assert rows(c, "select bool_and(end_time - start_time between '0' and '1 day' and statement_ms < 86400000) "
                       "from rustdb_metric_history()") == ["t"]


def a_full_or_hung_disk_delays_only_the_samples() -> None:
    with faulty_server() as s:
        c = s.connect()
        leave_mark(c, "before")
        set_faults(s, disk=1)
        c.query("select 1 as while_full")
        wait_until(lambda: "saving the metrics history" in s.log(), "a write has failed")
        await_sleep(s)
        assert s.log().count("saving the metrics history") == 1
        set_faults(s, sync_delay_us=10**9)
        c.query("select 1 as while_hung")
        wait_until(lambda: any(name.endswith(".new") for name in files(s)), "a write hangs")
        assert calls(s.connect(), "before") == 1 and calls(c, "while_hung") == 0
        set_faults(s)
        wait_until(lambda: calls(c, "while_full") == calls(c, "while_hung") == 1, "both are saved")


def the_oldest_file_makes_room() -> None:
    with Server(PROGRAM, "--set", "metrics_history_interval=1ms") as s:
        c = s.connect()
        leave_mark(c, "oldest")
        c.query("begin")
        wait_until(pathlib.Path(s.data, f"samples/{FILES_MAX - 1}").exists, "all slots are used", 1200)
        wait_until(lambda: calls(c, "oldest") == 0, "the first is used again")
        leave_mark(c, "newest")
        s.options = ONLY_AT_STOPS
        restart(s)
        c = restart(s)
        assert calls(c, "newest") == 1 and len(files(s)) == FILES_MAX
        assert int(rows(c, "select count(*) from rustdb_metric_history()")[0]) > 7 * 24 * 60


if "--week" in sys.argv:
    tap.run(the_oldest_file_makes_room)
WITH_FAULTS = [a_jump_of_the_clock_changes_no_duration_and_removes_nothing, a_full_or_hung_disk_delays_only_the_samples]
with Server(PROGRAM, *OFTEN) as shared:
    tap.run(
        samples_are_exact_through_resets_and_restarts,
        the_most_costly_are_kept_also_if_evicted_but_not_the_consoles_polling,
        an_idle_server_neither_wakes_nor_writes,
        an_open_transaction_is_sampled_without_further_requests,
        the_rights_are_those_of_the_metrics_and_of_pg_stat_statements,
        a_plan_runs_nothing_and_is_made_as_the_statements_role,
        long_texts_are_cut_when_a_file_is_full,
        a_crash_keeps_the_history_and_damage_loses_only_its_file,
        conversions_seal_the_files_also_while_sampling_is_off,
        each_node_keeps_its_own,
        *(WITH_FAULTS if len(sys.argv) > 2 else []),
    )
