"""Moving databases between real nodes: under load, with a failover while the switch is prepared, and with kills.

    tests/cluster/test_database_move_nodes.py PROGRAM [all]

`all` kills each party in each stage, and prints the pause under pgbench. A build without slow checks skips the cases
that need planted code.
"""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import select
import signal
import subprocess
import sys
import tempfile
import threading

import tap
from answers import expect, fails, one, rows, wait_until
from database_moves import (CAUGHT_UP, SCHEMA, STAGES, SWITCHING, Writer, await_job, await_stage, job_of, move, order,
                            stopping_at)
from pgwire import PgError
from placement import spread_cluster

PROGRAM = os.path.abspath(sys.argv[1])
IS_LONG = sys.argv[2:] == ["all"]
HAS_PLANTS = b"move_stages" in pathlib.Path(PROGRAM).read_bytes()


def session(database="postgres", node=None):
    def connect():
        return (node or cluster.leader()).connect(database=database)
    return contextlib.closing(wait_until(connect, f"a login to {database}", ignoring=(OSError, PgError)))


def create(name, group, schema=SCHEMA):
    with session() as admin:
        admin.query(f"create database {name}")
        move(admin, name, group)
    with session(name) as c:
        c.query(schema)


def leader_of(group):
    query = f"""select address from rustdb_replicas r join rustdb_nodes n on n.id = r.node
                where group_id = {group} and r.role = 'leader'"""

    def find():
        return next((node for node in cluster.running() if [(node.address,)] == cluster.leader().rows(query)), None)
    return wait_until(find, f"a leader of group {group}", ignoring=(OSError, PgError))


def no_transaction_fails_under_load():
    def write(writer, node):
        with session("shop", node) as c:
            c.query("set application_name = 'kept'; prepare kept as select count(*) >= 0 from keyed")
            while not stop.is_set():
                writer.transact(c, 3)
            expect(c, "execute kept", "t")
            expect(c, "show application_name", "kept")

    create("shop", 1)
    writers, stop = [Writer(number) for number in range(3)], threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool, session() as admin:
        running = [pool.submit(write, writer, node) for writer, node in zip(writers, cluster.nodes)]
        try:
            for group in (2, 3, 1):
                move(admin, "shop", group)
                for writer, future in zip(writers, running):
                    wait_until(lambda w=writer, f=future, n=writer.commits: f.done() or w.commits > n + 3, "commits")
        finally:
            stop.set()
        for future in running:
            future.result()
    with session("shop") as c:
        for writer in writers:
            writer.check(c)


def follower_of(group):
    return next(node for node in cluster.running() if node is not leader_of(group))


def a_long_reader_on_a_follower_delays_the_switch_only():
    def has_copied_and_waits():
        return job_of(admin, job, "rows_copied > 0 and detail ~ 'waiting for long transactions'") == "t"

    create("report", 2, SCHEMA + "; insert into keyed values (1, 1)")
    with contextlib.closing(follower_of(2).local(database="report")) as reader, session() as admin:
        expect(reader, "begin; select v, pg_is_in_recovery() from keyed", "1|t")
        job = order(admin, "report", 3)
        wait_until(lambda: job_of(admin, job) != "running" or has_copied_and_waits(), "the wait for the reader")
        with session("report") as writer:
            writer.query("update keyed set v = 2")
        expect(reader, "select v from keyed", "2")
        reader.query("commit")
        await_job(admin, job)


def no_reader_on_a_follower_fails():
    """The transactions overlap, so no moment is free of readers. Each of their statements needs replay."""
    def read():
        with contextlib.closing(cluster.leader().connect(database="busy", cluster_route="replica")) as c:
            while not stop.is_set():
                for statement in "begin", *["select count(*), pg_sleep(0.02) from keyed"] * 3, "commit":
                    c.query(statement)

    create("busy", 2)
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool, session() as admin:
        running = [pool.submit(read) for _ in range(4)]
        try:
            move(admin, "busy", 3, 1, 2)
        finally:
            stop.set()
        for future in running:
            future.result()


def a_block_without_a_transaction_keeps_its_database():
    def is_delayed():
        return job_of(admin, job, "state <> 'running' or detail ~ 'waiting for long transactions'") == "t"

    create("chained", 2)
    with session("chained") as c, session() as admin:
        c.query("begin; commit and chain")
        job = order(admin, "chained", 3)
        wait_until(is_delayed, "the wait for the chained block")
        c.query("insert into keyed values (1, 1); commit")
        await_job(admin, job)
        fails(c, "begin; select 1 / 0", "22012")
        job = order(admin, "chained", 2)
        wait_until(is_delayed, "the wait for the failed block")
        expect(c, "rollback; select v from keyed", "1")
        await_job(admin, job)


def a_paused_session_can_be_terminated():
    create("paused", 2)
    with session("paused") as c, session() as admin:
        pid = one(c, "select pg_backend_pid()")
        with stopping_at(admin, SWITCHING):
            job = order(admin, "paused", 3)
            await_stage(admin, SWITCHING)
            expect(admin, f"select pg_terminate_backend({pid}, 60000)", "t")
        await_job(admin, job)


def cancel_until_answered(c):
    """A cancel request that overtakes its statement is forgotten, so it is repeated."""
    def is_answered():
        c.cancel()
        return select.select([c.sock], [], [], 0.05)[0]
    wait_until(is_answered, "the answer to a cancelled request")


def message(kind, body=b""):
    return kind + (len(body) + 4).to_bytes(4) + body


def a_paused_request_can_be_cancelled():
    """It runs before any node is killed: the later handover of a lead moves sessions, which then ignore a cancel."""
    insert = b"insert into keyed values (1, 1)\0"
    extended = message(b"P", b"\0" + insert + bytes(2)) + message(b"B", bytes(8)) + message(b"E", bytes(5))
    create("impatient", 2)
    with contextlib.ExitStack() as stack:
        admin, pipelining, waiting = (stack.enter_context(session(d)) for d in ("postgres", "impatient", "impatient"))
        clients = [stack.enter_context(session("impatient", node)) for node in cluster.running()]
        with stopping_at(admin, SWITCHING):
            job = order(admin, "impatient", 3)
            await_stage(admin, SWITCHING)
            pipelining.sock.sendall(message(b"Q", b"begin\0") + message(b"Q", insert))
            waiting.cancel()
            waiting.send_query("select 1")
            for c in clients:
                for start, rest in ((b"", message(b"Q", insert)), (extended, message(b"S"))):
                    c.sock.sendall(start)
                    c.cancel()  # It finds no whole request, and makes the rest arrive later.
                    c.sock.sendall(rest)
                    cancel_until_answered(c)
                    assert sqlstate_of_answer(c) == "57014"
            pipelining.cancel()
        await_job(admin, job)
        assert [sqlstate_of_answer(c) for c in (waiting, pipelining, pipelining)] == [None] * 3
        pipelining.query("rollback")
        for c in clients:
            expect(c, "select count(*) from keyed", "0")


def sqlstate_of_answer(c):
    try:
        c.read_results()
    except PgError as error:
        return error.sqlstate
    return None


def a_session_with_a_paused_request_is_not_idle():
    create("awake", 2)
    with session() as admin, session("awake") as waiting, session("awake") as idle:
        with stopping_at(admin, SWITCHING):
            with stopping_at(admin, CAUGHT_UP):
                job = order(admin, "awake", 3)
                await_stage(admin, CAUGHT_UP)
                waiting.query("set idle_session_timeout = '4s'")
                idle.query("set idle_session_timeout = '5s'")
            await_stage(admin, SWITCHING)
            waiting.send_query("reset idle_session_timeout")
            wait_until(lambda: select.select([idle.sock], [], [], 0)[0], "the end of the idle session")
        await_job(admin, job)
        assert sqlstate_of_answer(waiting) is None


def a_follower_that_misses_the_switch_ends_its_readers():
    create("missed", 2)
    busy = leader_of(1), leader_of(2)
    follower = next(node for node in cluster.running() if node not in busy)
    with session() as admin, contextlib.ExitStack() as stack:
        readers = [stack.enter_context(contextlib.closing(follower.local(database="missed"))) for _ in range(3)]
        readers[0].query("begin")
        readers[1].query("begin; select from keyed")
        fails(readers[2], "begin; select 1 / 0", "22012")
        follower.pause()
        try:
            move(admin, "missed", 1)
        finally:
            follower.resume()
        for reader in readers:
            assert select.select([reader.sock], [], [], 60)[0], "the reader still blocks replay"
    cluster.settle()


def a_move_is_ordered_from_the_database_itself():
    create("own", 2)
    with session("own") as c, session() as admin:
        await_job(admin, order(c, "own", 3))
        expect(c, "select rustdb_node_id(), rustdb_cancel_move('own')", f"{leader_of(3).node_id()}|f")


def scheduled_jobs_and_projections_go_on():
    create("timed", 2, """create extension pg_cron; create table ticks ();
                          create materialized view tally with (incremental) as select count(*) from ticks;
                          select cron.schedule('1 seconds', 'insert into ticks select')""")
    with session("timed") as c, session() as admin:
        for group in (3, 1):
            move(admin, "timed", group)
            counted = f"select from tally where count > {one(c, 'select count(*) from ticks')}"
            wait_until(lambda query=counted: rows(c, query), f"a run in group {group}")
        c.query("select cron.unschedule(jobid) from cron.job")


def the_source_fails_over_while_its_part_is_prepared():
    def insert():
        with session("doubt") as c:
            c.query("insert into keyed values (1, 1)")

    create("doubt", 2)
    hold, source = pathlib.Path(FAULTS, "raised.1.hold"), leader_of(2)
    with concurrent.futures.ThreadPoolExecutor() as pool, session() as admin:
        with stopping_at(admin, SWITCHING):
            job = order(admin, "doubt", 3)
            await_stage(admin, SWITCHING)
            hold.touch()
        try:
            wait_until(hold.with_suffix(".held").exists, "the prepared parts")
            source.kill()
            leader_of(2)
            inserting = pool.submit(insert)
            assert not concurrent.futures.wait([inserting], 3).done, "the new leader has admitted a writer"
        finally:
            hold.unlink()
        inserting.result()
        await_job(admin, job)
    source.start()
    cluster.settle()
    with session("doubt") as c:
        expect(c, "select id, rustdb_node_id() from keyed", f"1|{leader_of(3).node_id()}")


def the_source_serves_no_old_row_once_the_target_has_committed():
    def read(c):
        with contextlib.suppress(OSError, PgError):
            return one(c, "select v from keyed")
        return None  # The session has ended.

    def update():
        with session("fresh", leader_of(3)) as c:
            c.query("update keyed set v = 2")

    create("fresh", 2, SCHEMA + "; insert into keyed values (1, 1)")
    hold = pathlib.Path(FAULTS, "finish.2.hold")
    with concurrent.futures.ThreadPoolExecutor() as pool, session() as admin, contextlib.ExitStack() as stack:
        readers = [stack.enter_context(contextlib.closing(node.local(database="fresh"))) for node in cluster.nodes]
        assert [read(c) for c in readers] == ["1"] * 3
        with stopping_at(admin, SWITCHING):
            job = order(admin, "fresh", 3)
            await_stage(admin, SWITCHING)
            hold.touch()
        try:
            wait_until(hold.with_suffix(".held").exists, "the source's commit")
            pool.submit(update).result(60)
            reads = [pool.submit(read, c) for c in readers]
            concurrent.futures.wait(reads, 2)
        finally:
            hold.unlink()
        assert "1" not in [future.result() for future in reads]
        await_job(admin, job)


def moves_outlast_the_death_of_each_party():
    create("hardy", 2)
    writer, owner = Writer(1), 2
    for stage in STAGES:
        for party in ("source", "target", "manager"):
            target = 5 - owner
            with session("hardy") as c:
                writer.transact(c, 12)
            with session() as admin:
                admin.query(f"select pg_advisory_lock({stage})")
                job = order(admin, "hardy", target)
                await_stage(admin, stage)
                victim = leader_of({"source": owner, "target": target, "manager": 1}[party])
                victim.kill()
            victim.start()
            cluster.settle(300)
            with session() as admin, session("hardy") as c:
                await_job(admin, job)
                writer.check(c)
            owner = target


def pgbench(*arguments):
    node = cluster.leader()
    return ["pgbench", "-h", node.host, "-p", str(node.port), "-U", "postgres", *arguments, "bench"]


def longest_latency_during(action):
    """In ms, of pgbench at 50 transactions a second, none of which may fail."""
    def await_commits():
        count = "select count(*) from pgbench_history"
        before = int(one(c, count))
        wait_until(lambda: load.poll() is not None or int(one(c, count)) > before + 100)

    command = pgbench("-n", "-c", "4", "-M", "prepared", "-R", "50", "-T", "3600", "-l")
    with tempfile.TemporaryDirectory() as folder, session("bench") as c:
        with subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as load:
            try:
                await_commits()
                action()
                await_commits()
            finally:
                load.send_signal(signal.SIGALRM)  # This ends pgbench as its time limit does.
            assert load.wait() == 0, load.stderr.read()
        expect(c, "select (select sum(abalance) from pgbench_accounts) = (select sum(delta) from pgbench_history)", "t")
        log = next(pathlib.Path(folder).iterdir()).read_text(encoding="ascii")
        return max(int(line.split()[2]) for line in log.splitlines()) // 1000


def the_pause_under_pgbench():
    """MOVE_SCALE is pgbench's scale. The longest latency has the pause, and the move of the sessions."""
    def switch_over():
        cluster.leader().rows(f"select rustdb_switchover({cluster.followers()[0].node_id()})")
        cluster.settle()

    tap.need_pgbench()
    create("bench", 2, "select")
    subprocess.run(pgbench("-i", "-s", os.environ.get("MOVE_SCALE", "1")), check=True, capture_output=True)
    with session() as admin:
        for group in (3, 1):
            longest = longest_latency_during(lambda to=group: move(admin, "bench", to))
            print(f"# move to group {group}: {longest} ms;", re.findall("pause of .*", cluster.leader().log())[-1])
    print(f"# switchover: {longest_latency_during(switch_over)} ms")


CASES = [no_transaction_fails_under_load, a_long_reader_on_a_follower_delays_the_switch_only,
         no_reader_on_a_follower_fails, a_block_without_a_transaction_keeps_its_database,
         a_move_is_ordered_from_the_database_itself]
if HAS_PLANTS:
    CASES += [a_paused_session_can_be_terminated, a_paused_request_can_be_cancelled,
              the_source_serves_no_old_row_once_the_target_has_committed,
              the_source_fails_over_while_its_part_is_prepared]
if IS_LONG:
    CASES += [scheduled_jobs_and_projections_go_on, a_follower_that_misses_the_switch_ends_its_readers,
              the_pause_under_pgbench]
if IS_LONG and HAS_PLANTS:
    CASES = [a_session_with_a_paused_request_is_not_idle, *CASES, moves_outlast_the_death_of_each_party]
with tempfile.TemporaryDirectory() as FAULTS:
    os.environ |= {"RDB_PLANT": "move_stages", "RDB_COMMIT_FAULTS": FAULTS}
    with spread_cluster(PROGRAM, "--set", "cluster_election_timeout=2s") as cluster:
        tap.run(*CASES)
