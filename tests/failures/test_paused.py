"""Background work that was running at two crashes in a row is paused, and safe mode starts without any.

    tests/failures/test_paused.py PROGRAM      (see planted.py)
"""
import contextlib
import pathlib
import re
import signal
import time

from answers import wait_until
from planted import FaultyServer
import tap
import web
from pgwire import PgError

FAULT = "fault: null pointer"
TABLE = """
create table t (id int primary key, note text);
create function day_of(text) returns date immutable language plpgsql as 'begin return $1::date; end'"""
PROJECTIONS = """
create materialized view days with (incremental) as select id, day_of(note) from t;
create materialized view total with (incremental) as select count(*) from t"""
SLEEPER = "create extension pg_cron; select cron.schedule('@reboot', 'select pg_sleep(600)')"


def dies_of(s: FaultyServer, sql: str) -> None:
    with contextlib.suppress(OSError):
        s.sql(sql)
    assert s.process.wait(60) != 0


def dies_again(s: FaultyServer) -> None:
    s.launch()
    assert s.process.wait(60) != 0


def metrics(s: FaultyServer) -> str:
    return str(web.request(s, "GET", "/metrics").body.decode())


def paused(s: FaultyServer) -> list[str]:
    """The view, with which the metric and the log must agree."""
    rows = s.sql("select kind, name from rustdb_paused_work where now() - crashed_at between '0' and '1 hour'")
    counts = re.findall(r'^rustdb_paused_work{kind="(\w+)"} (\d+)', metrics(s), re.MULTILINE)
    kinds = [kind for kind, n in counts for _ in range(int(n))]
    assert kinds == [row.split("|")[0] for row in rows], (counts, rows)
    assert all(re.search(f"WARNING.* {kind} .* is paused", s.log()) for kind in kinds), s.log()
    return rows


def sqlstate(s: FaultyServer, sql: str, user: str = "postgres") -> str:
    try:
        s.sql(sql, user)
    except PgError as error:
        return str(error.sqlstate)
    return "00000"


def start_with_sleeper(s: FaultyServer) -> None:
    s.start()
    wait_until(lambda: s.sql("select 1 from pg_stat_activity where wait_event = 'PgSleep'"))


def a_projection() -> None:
    with FaultyServer() as s:
        s.sql(f"{TABLE}; {PROJECTIONS}; create role plain login")
        dies_of(s, f"insert into t values (1, '{FAULT}')")
        dies_again(s)
        assert s.start().stop() == 0
        assert paused(s.start()) == ["projection|days"]
        assert s.sql("select name, state from rustdb_projections order by 1") == ["days|paused", "total|active"]
        assert s.sql("select rustdb_wait('total'); table total") == ["1"]
        assert sqlstate(s, "select rustdb_wait('days')") == sqlstate(s, "table days") == "55000"
        record = pathlib.Path(s.data, "rustdb.crashes")
        assert not re.search("[a-z]", record.read_text())

        assert s.sql("table rustdb_paused_work", "plain") == []
        assert sqlstate(s, "select rustdb_resume_work()", "plain") == "42501"
        assert sqlstate(s, "select rustdb_resume_work('view')") == "22023"
        for others in ("'job'", "id => 1", "database => 'template1'"):
            assert s.sql(f"select rustdb_resume_work({others})") == ["0"]
        s.sql("update t set note = '2020-02-02'")
        s.sql("refresh materialized view days")
        s.sql("insert into t values (2, '2020-03-03')")
        assert s.sql("select rustdb_resume_work(kind, id, database) from rustdb_paused_work") == ["1"]
        wait_until(lambda: s.sql("table days order by 1") == ["1|2020-02-02", "2|2020-03-03"])
        s.kill()
        assert paused(s.start()) == [] and s.stop() == 0 and not record.exists()


def a_dropped_projection_leaves_the_list() -> None:
    with FaultyServer() as s:
        s.sql(f"{TABLE}; {PROJECTIONS}")
        dies_of(s, "insert into t values (1, 'fault: stack overflow')")
        with pathlib.Path(s.data, "rustdb.crashes").open("ab") as record:
            record.write(b"\xff\0\nB 1 99 1 1 1\nB 17")
        dies_again(s)
        assert paused(s.start()) == ["projection|days"]
        s.sql("drop materialized view days")
        assert paused(s) == []
        wait_until(lambda: "\nrustdb_projections 1\n" in metrics(s))


def a_job_but_not_the_one_beside_it() -> None:
    with FaultyServer() as s:
        s.sql(f"{SLEEPER}; select cron.schedule('@reboot', $$select pg_sleep(0.3); select 'fault: abort'::date$$)")
        s.stop()
        dies_again(s)
        dies_again(s)
        start_with_sleeper(s)
        assert paused(s) == ["job|"] and s.sql("select id from rustdb_paused_work") == ["2"]
        s.sql("select cron.unschedule(2)")
        wait_until(lambda: s.sql("table rustdb_paused_work") == [])


def only_crashes_that_may_be_its_own_count() -> None:
    with FaultyServer() as s:
        s.sql(SLEEPER)
        s.stop()
        kill, abort, by_client = signal.SIGKILL, signal.SIGABRT, None
        for cause in (kill, kill, abort, by_client, by_client, abort, signal.SIGTERM, abort, kill, abort):
            start_with_sleeper(s)
            if cause is None:
                dies_of(s, f"select '{FAULT}'::date")
            else:
                s.process.send_signal(cause)
                s.process.wait(60)
        assert paused(s.start()) == ["job|"]


def subscribe(s: FaultyServer, publisher: FaultyServer) -> None:
    publisher.sql("create table fed (id int primary key, day text); create publication p for table fed")
    publisher.sql("insert into fed values (0, '2020-01-01')")
    s.sql("create table fed (id int primary key, day date)")
    s.sql(f"create subscription sub connection 'host=127.0.0.1 port={publisher.port} user=postgres dbname=postgres' "
          "publication p")
    wait_until(lambda: s.sql("select state from rustdb_subscriptions") == ["following"])


def a_subscription() -> None:
    with FaultyServer("wal_retrieve_retry_interval=100ms") as s, FaultyServer() as publisher:
        subscribe(s, publisher)
        publisher.sql(f"insert into fed values (1, '{FAULT}')")
        assert s.process.wait(60) != 0
        dies_again(s)
        assert paused(s.start()) == ["subscription|sub"]
        assert s.sql("select state from rustdb_subscriptions") == ["paused"]
        s.sql("alter table fed alter day type text")
        s.sql("select rustdb_resume_work('subscription')")
        wait_until(lambda: s.sql("select day from fed where id = 1") == [FAULT])


def automatic_analyze() -> None:
    fill = "insert into {} select i, '" + FAULT + "' from generate_series({}, {} + 99) i"
    with FaultyServer("autovacuum_naptime=1") as s:
        s.sql(f"{TABLE}; create statistics on (day_of(note)) from t; create table sound (like t)")
        for first in (0, 100):
            dies_of(s, fill.format("t", first, first))
            s.start()
        s.sql(fill.format("t", 200, 200) + ";" + fill.format("sound", 0, 0))
        wait_until(lambda: s.sql("select 1 from pg_stats where tablename = 'sound'"))
        assert paused(s) == ["analyze|t"]


def freezing_in_any_group() -> None:
    with FaultyServer("freeze_after=20ms", "debug_groups=2") as s:
        s.sql("create table wide (id int, filler text) with (distributed_by = 'id')")
        s.sql("insert into wide select i, repeat('x', 200) from generate_series(1, 50000) i")
        for _ in range(4):
            s.plant("freeze_extent")
            dies_of(s, "select count(*) from wide")
            s.start()
        assert paused(s) == ["freezing|"] * 2
        s.plant("freeze_extent")
        assert s.sql("select count(*) from wide, pg_sleep(0.2)") == ["50000"] and not s.has_met_fault()
        dies_of(s, "select rustdb_resume_work('freezing')")


def safe_mode() -> None:
    done = """select (select state = 'active' from rustdb_projections), exists (table ticks),
        exists (select from fed where id = 1), exists (select from pg_stats where tablename = 't')"""
    with FaultyServer("autovacuum_naptime=1", "freeze_after=20ms") as s, FaultyServer() as publisher:
        subscribe(s, publisher)
        s.sql(f"{TABLE}; create materialized view total with (incremental) as select count(*) from t")
        s.sql("create table ticks (); create extension pg_cron")
        s.sql("select cron.schedule('@reboot', 'insert into ticks select')")
        s.stop()
        usual, s.options = s.options, (*s.options, "--safe-mode")
        s.plant("freeze_extent")
        s.start().sql("insert into t select i, repeat('x', 200) from generate_series(1, 25000) i")
        publisher.sql("insert into fed values (1, '2020-02-02')")
        time.sleep(1.5)
        assert s.sql(done) == ["f|f|f|f"] and sqlstate(s, "select rustdb_wait('total')") == "55000"
        assert sqlstate(s, "table total") == "55000"
        assert "safe mode" in s.log() and "\nrustdb_safe_mode 1\n" in metrics(s) and s.stop() == 0
        s.plant("freeze_extent", 0)
        s.options = usual
        s.start()
        wait_until(lambda: s.sql(done) == ["t|t|t|t"] and s.sql("table total") == ["25000"])


tap.run(a_projection, a_dropped_projection_leaves_the_list, a_job_but_not_the_one_beside_it,
        only_crashes_that_may_be_its_own_count, a_subscription, automatic_analyze, freezing_in_any_group, safe_mode)
