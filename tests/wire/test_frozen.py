"""Cold rows are encoded by column: they take less room, and nothing else shows."""
import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import urllib.request

import server
import tap
from cluster import Cluster, wait_until
from pgwire import Connection, PgError

PROGRAM = sys.argv[1]
PAGE_BYTES, GROUP_PAGE, TYPE_AT, FLAGS_AT = 16384, 11, 44, 46
NEVER = ("--set", "freeze_after=-1")
TABLE = """
create table t (id int primary key, few int, price numeric(9, 2), day date, kind text, note text, absent uuid);
insert into t select i, nullif(i % 7, 3), i % 1000 / 8.0, date '2020-01-01' + i / 100, 'kind ' || i % 5,
  'a note of some length about row ' || i || repeat('.', i % 40) from generate_series(1, 60000) i"""
DIGEST = "select count(*), md5(string_agg(ctid || t::text, '')) from t"
QUERIES = [
    DIGEST,
    "select count(*), min(xmin::text) from t",
    "select count(*), sum(price) from t where day between '2020-03-01' and '2020-05-01' and few <> 2",
    "select count(*) from t where few is null and kind in ('kind 1', 'kind 4') and absent is null",
    "select id, note from t where note like '%row 4321%'",
    "select id, few from t order by few desc, id desc limit 5",
    "select * from t where id in (1, 20000, 59999)",
]


def rows(s, sql):
    with contextlib.closing(s.connect()) as c:
        return c.query(sql)[-1].rows


def size(s):
    return int(rows(s, "select rustdb_disk_size('t')")[0][0])


def blocks(s):
    return os.stat(f"{s.data}/data").st_blocks * 512


def freeze(s):
    """A follower's snapshot may keep versions for a moment."""
    def has_shrunk():
        rows(s, "vacuum freeze t")
        return size(s) < before / 2
    before = size(s)
    wait_until(has_shrunk, "the table to shrink")


def run(*arguments):
    return subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, check=False)


def assert_sound(s):
    s.stop()
    checked = run("check", s.data)
    assert checked.returncode == 0, checked.stdout + checked.stderr


def cold_rows_shrink_by_themselves_and_stay_the_same():
    with server.Server(PROGRAM) as s:
        rows(s, "alter system set freeze_after = -1")
        rows(s, "select pg_reload_conf()")
        wait_until(lambda: rows(s, "show freeze_after") == [[b"-1"]], "the reload")
        rows(s, TABLE)
        expected, plain, plain_blocks = [rows(s, q) for q in QUERIES], size(s), blocks(s)
        rows(s, "alter system set freeze_after = '20ms'")
        rows(s, "select pg_reload_conf()")
        wait_until(lambda: size(s) < plain / 2 and blocks(s) < plain_blocks - plain / 3, "the file to shrink")
        assert [rows(s, q) for q in QUERIES] == expected
        s.kill()
        s.start()
        assert [rows(s, q) for q in QUERIES] == expected
        assert_sound(s)


def old_rows_do_not_depend_on_the_log():
    with server.Server(PROGRAM, *NEVER) as s:
        rows(s, TABLE)
        s.stop()
        s.start()
        expected, plain, plain_blocks = rows(s, "select count(*), sum(few) from t"), size(s), blocks(s)
        freeze(s)
        wait_until(lambda: blocks(s) < plain_blocks - plain / 3, "the file to shrink")
        s.kill()
        for segment in pathlib.Path(s.data, "wal").glob("*.wal"):
            segment.unlink()
        assert run("repair", "--yes", s.data).returncode == 0
        assert rows(s.start(), "select count(*), sum(few) from t") == expected


def deletes_take_no_disk_and_outlast_the_loss_of_the_log():
    total = "select count(*), sum(few), max(id) from t"
    with server.Server(PROGRAM, *NEVER) as s:
        rows(s, TABLE)
        freeze(s)
        expected, frozen_size = rows(s, f"{total} where id % 100 <> 0"), size(s)
        rows(s, "delete from t where id % 100 = 0")
        assert rows(s, total) == expected and size(s) < 1.1 * frozen_size
        s.stop()
        for segment in pathlib.Path(s.data, "wal").glob("*.wal"):
            segment.unlink()
        assert run("repair", "--yes", s.data).returncode == 0
        assert rows(s.start(), total) == expected
        assert_sound(s)


def a_row_group_that_is_partly_written_costs_no_rows():
    """As after a kill in the middle of the page writer's work, if the log is lost too."""
    with server.Server(PROGRAM, *NEVER) as s:
        rows(s, TABLE)
        expected = rows(s, "select count(*), sum(few) from t")
        s.stop()
        data = pathlib.Path(s.data, "data")
        plain = data.read_bytes()
        freeze(s.start())
        s.stop()
        frozen = data.read_bytes()
        heads = [at for at in range(0, len(frozen), PAGE_BYTES)
                 if frozen[at + TYPE_AT] == GROUP_PAGE and frozen[at + FLAGS_AT] == 1]
        assert heads
        cut = bytearray(plain.ljust(len(frozen), b"\0"))
        for at in heads:
            cut[at:at + PAGE_BYTES] = frozen[at:at + PAGE_BYTES]
        data.write_bytes(cut)
        for path in [*pathlib.Path(s.data, "wal").glob("*.wal"), pathlib.Path(s.data, "control")]:
            path.unlink()
        assert run("repair", "--yes", s.data).returncode == 0
        assert rows(s.start(), "select count(*), sum(few) from t") == expected


def frozen_rows_change_as_others_do():
    changes = """update t set note = note || ' and more', few = 9 where id % 997 = 0;
        delete from t where id between 20000 and 29000; insert into t values (0, 1);
        alter table t add later int default 4, drop kind; update t set later = 5 where id = 50000"""
    digest = "select md5(string_agg(t::text, '' order by id)), sum(later) filter (where later = 4) from t"
    with server.Server(PROGRAM, *NEVER) as s, contextlib.closing(s.connect()) as c:
        rows(s, TABLE)
        c.query(f"begin; {changes}")
        expected = c.query(digest)[0].rows
        c.query("rollback")
        freeze(s)
        s.stop()
        s.start()
        rows(s, changes)
        assert rows(s, digest) == expected
        rows(s, "vacuum freeze t")
        s.kill()
        s.start()
        assert rows(s, digest) == expected
        assert_sound(s)


def log_bytes(s, sql):
    before = rows(s, "select pg_current_wal_insert_lsn()")[0][0].decode()
    rows(s, sql)
    return int(rows(s, f"select pg_current_wal_insert_lsn() - '{before}'")[0][0])


def freezing_again_thaws_nothing_and_outlasts_the_loss_of_the_log():
    total = "select count(*), sum(few) from t"
    with server.Server(PROGRAM, *NEVER) as s:
        rows(s, TABLE)
        first = log_bytes(s, "vacuum freeze t")
        frozen_size = size(s)
        rows(s, "update t set few = 50 where id % 300 = 0")
        expected, thawed_size = rows(s, total), size(s)
        s.stop()
        data = pathlib.Path(s.data, "data")
        before = data.read_bytes()
        assert log_bytes(s.start(), "vacuum freeze t") < 1.1 * first
        assert size(s) < (frozen_size + thawed_size) / 2 and rows(s, total) == expected
        assert_sound(s)

        # Of the new row groups, only first pages have reached the disk, in places that were unused.
        after = data.read_bytes()
        cut = bytearray(before.ljust(len(after), b"\0"))
        heads = [at for at in range(0, len(after), PAGE_BYTES)
                 if after[at + TYPE_AT] == GROUP_PAGE and after[at + FLAGS_AT] == 1 and cut[at + TYPE_AT] == 0]
        assert heads
        for at in heads:
            cut[at:at + PAGE_BYTES] = after[at:at + PAGE_BYTES]
        data.write_bytes(cut)
        for path in [*pathlib.Path(s.data, "wal").glob("*.wal"), pathlib.Path(s.data, "control")]:
            path.unlink()
        assert run("repair", "--yes", s.data).returncode == 0
        assert rows(s.start(), total) == expected
        assert_sound(s)


def freezing_again_notices_each_changed_column():
    queries = [*QUERIES, "select min(few), max(few), count(few), max(price) from t", "select id from t where few > 6"]
    with server.Server(PROGRAM, *NEVER) as s:
        rows(s, TABLE)
        freeze(s)
        for change in "few = nullif(few, 0)", "few = 99, note = upper(note)":
            rows(s, f"update t set price = price where id % 300 = 0; update t set {change} where id = 28007")
            expected = [rows(s, q) for q in queries]
            rows(s, "vacuum freeze t")
            s.stop()
            s.start()
            assert [rows(s, q) for q in queries] == expected


def pages_of(c: Connection, sql: str) -> int:
    plan = json.loads(c.query(f"explain (analyze, buffers, format json) {sql}")[0].rows[0][0])[0]["Plan"]
    return int(plan["Shared Hit Blocks"] + plan["Shared Read Blocks"])


def scattered_rows_beyond_the_pool_need_no_rebuilt_pages():
    queries = ["select ctid, * from t where price between 3 and 5 order by id",
               "select count(*) from t where price = 7", "select note from t where price = 9 or id = 77777 order by id"]
    with (server.Server(PROGRAM, *NEVER, "--set", "buffer_pool_size=8MB", "--set", "enable_seqscan=off") as s,
          contextlib.closing(s.connect()) as c):
        rows(s, TABLE.replace("60000", "150000") + """; create index on t (price); delete from t where id % 11 = 0;
            alter table t add later text default 'short', drop day""")
        expected = [rows(s, q) for q in queries]
        freeze(s)
        assert [rows(s, q) for q in queries] == expected
        assert pages_of(c, "select count(*) from t where price = 60") < 100
        assert pages_of(c, "select sum(few) from t where price = 90") < 3 * 150

        # The cursor has read index entries whose rows are then purged, and their pages frozen.
        rows(s, "insert into t select i, 1, 500 from generate_series(150001, 190000) i "
                "order by hashtext(i::text)")
        with contextlib.closing(s.connect()) as old:
            old.query("begin isolation level repeatable read; select from t limit 1")
            rows(s, "delete from t where id > 150000 and id % 5 = 0")
            c.query("begin; declare k cursor for select 1 from t where id > 150000")
            found = len(c.query("fetch 1000 from k")[0].rows)
            old.query("commit")
        rows(s, "vacuum freeze t")
        rows(s, "select max(xmin::text) from t where id < 150000")
        assert found + len(c.query("fetch all from k")[0].rows) == 32000


def policies_skip_row_groups() -> None:
    def pages(condition: str) -> int:
        c.query(f"reset role; alter policy p on t using ({condition}); set role app")
        assert c.query("select count(note), min(id) from t")[0].rows == expected, condition
        return pages_of(c, "table t")
    with server.Server(PROGRAM, *NEVER) as s, contextlib.closing(s.connect()) as c:
        c.query(TABLE.replace(" primary key", "") + """; create role app; grant select on t to app;
            alter table t enable row level security; create policy p on t using (true);
            set app.day = '2020-01-03'; set max_parallel_workers_per_gather = 0""")
        freeze(s)
        expected = rows(s, "select 100, 200")
        day = "current_setting('app.day')::date"
        assert pages(f"day + id * 0 = {day}") > (least := pages("day = '2020-01-03'")) + 10
        for condition in (f"day = {day}", f"day = (select {day})",
                          f"day = {day} or current_setting('app.day') = 'all'",
                          f"day = {day} and (id % 1 = 0 or id = (select current_setting('app.unset')::int))"):
            assert (n := pages(condition)) <= least + 5, (condition, n, least)
        c.query("reset role; set plan_cache_mode = force_generic_plan; prepare q as select * from t where day = $1")
        assert pages_of(c, "execute q('2020-01-03')") <= least + 5


def analyze_reads_only_the_sampled_columns() -> None:
    def pages_read(sql: str) -> int:
        rows(s, sql)
        metrics = opener.open(f"http://{s.host}:{s.port}/metrics").read().decode()
        return int(re.findall(r"(?m)^rustdb_buffer_read_pages_total (\d+)", metrics)[0])
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with server.Server(PROGRAM, *NEVER, "--set", "buffer_pool_size=4MB", "--set", "autovacuum=off") as s:
        rows(s, "create table t as select i % 3 few, repeat(i % 1000 || ' words', 20) from generate_series(1, 60000) i")
        rows(s, "".join(f"create statistics s{i} on (few + {i}) from t;" for i in range(12)))  # a pass for each
        freeze(s)
        start = pages_read("create table fills_the_pool as select repeat('x', 1000) from generate_series(1, 6000)")
        scanned = pages_read("select count(xmin) from t")  # rebuilds each page once
        analyzed = pages_read("set default_statistics_target = 4; analyze t")
        assert analyzed - scanned < 6 * (scanned - start), (start, scanned, analyzed)
        assert rows(s, "select n_distinct from pg_stats where attname = 'few'") == rows(s, "select 3")


def nodes_of(c, sql):
    nodes = [json.loads(c.query(f"explain (analyze, buffers, format json) {sql}")[0].rows[0][0])[0]["Plan"]]
    for node in nodes:
        nodes += node.get("Plans", [])
    return nodes


def repeated_look_ups_beyond_the_pool_become_one_scan():
    each = "select g, ({}) from generate_series(0, 7999) g order by 1".format
    queries = [each(subquery) for subquery in (
        "select sum(few) from t where spread = g and day >= '2021-01-01' and kind <> 'kind 1'",
        "select string_agg(ctid || kind, '') from (select ctid, kind from t where spread = g and few > 3 "
        "order by id desc limit 2) newest",
        "select max(note) from t where spread between g and g + 1 and note like '%77%' and few is distinct from g % 7")]
    queries.append("select g, t.* from generate_series(0, 7999) g, lateral (select id, few from t where spread = g "
                   "and (few is null or price > 100) order by id offset 1) t")
    with (server.Server(PROGRAM, *NEVER, "--set", "buffer_pool_size=8MB", "--set", "enable_seqscan=off",
                        "--set", "max_parallel_workers_per_gather=0") as s,
          contextlib.closing(s.connect()) as c):
        rows(s, TABLE.replace("60000", "150000").replace("absent uuid", "spread int").replace(
            "i % 40)", "i % 40), abs(hashtext(i::text)) % 40000") + "; create index on t (spread, id); analyze t")
        for is_frozen in False, True:
            if is_frozen:
                freeze(s)
            c.query("begin isolation level repeatable read; delete from t where id between 900 and 1200")
            rows(s, "update t set few = 6 where id between 70000 and 70500; delete from t where id % 20011 = 0")
            for sql in queries:
                scan = next(n for n in nodes_of(c, sql) if n["Node Type"] == "Index Scan")
                assert scan.get("Loops by Hash Lookup", 0) > scan["Actual Loops"] / 2, (sql, scan)
                got = c.query(sql)[0].rows
                c.query("savepoint p; set local work_mem = '64kB'")
                assert not any("Loops by Hash Lookup" in n for n in nodes_of(c, sql)), sql
                assert got == c.query(sql)[0].rows, sql
                c.query("rollback to p")
            c.query("rollback")


def plain_rows_are_counted_from_the_index_alone():
    count = "select count(*) from t where few = 1"

    def check(c):
        assert c.query(count)[0].rows == c.query("select count(id) from t where few + 0 = 1")[0].rows

    def reads_index_alone():
        scan = nodes_of(c, count)[-1]
        return scan["Shared Hit Blocks"] + scan["Shared Read Blocks"] < 20
    with server.Server(PROGRAM, *NEVER, "--set", "enable_seqscan=off") as s:
        rows(s, TABLE.replace("nullif(i % 7, 3)", "i % 400") + "; create index on t (few)")
        c, old, open_one = s.connect(), s.connect(), s.connect()
        wait_until(reads_index_alone, "purge to end")
        old.query("begin isolation level repeatable read; select from t limit 1")
        open_one.query("begin; insert into t values (0, 1); delete from t where id = 401")
        c.query("delete from t where id = 20001; update t set few = 1 where id = 30000; insert into t values (-1, 1)")
        for each in c, old, open_one:
            check(each)
        assert reads_index_alone()
        c.query("delete from t where id % 800 = 1 and id > 1000")
        s.kill()
        s.start()
        c = s.connect()
        wait_until(lambda: check(c) or reads_index_alone(), "the sweep to end")
        check(c)


def rows_scanned(s, sql):
    plan = json.loads(rows(s, f"explain (analyze, format json) {sql}")[0][0])[0]["Plan"]
    while "Plans" in plan:
        plan = plan["Plans"][0]
    return plan["Actual Rows"]


def extremes_and_the_newest_rows_are_found_without_reading_all():
    extremes = "select min(few), max(few), min(day), max(day), max(nothing), min(later) from t"
    newest = "select id, day from t order by day desc, id + 0 desc limit 5"
    others = ["select min(day), max(few) from t where day > '2020-02-01'", "select min(few), max(price) from t",
              "select max(day) from t where id % 2 = 0 and few = 1", "select min(few), count(*) from t",
              "select id from t where note like '%row 1%' order by day desc, id + 0 limit 700"]
    change = "update t set few = -8 where id = 30000; delete from t where id > 50000"

    def answers():
        return [rows(s, f"set force_parallel_mode = {mode}; {q}")
                for q in [extremes, newest, *others] for mode in ("on", "off")]

    with server.Server(PROGRAM, *NEVER) as s:
        rows(s, TABLE + "; alter table t add nothing bigint, add later int2 default -3")
        expected = answers()
        assert expected[2] == rows(s, "select id, day from (select * from t order by id desc offset 0) t limit 5")
        assert expected[-1] == rows(s, others[-1].replace("day desc", "day + 0 desc"))
        changed = rows(s, f"begin; {change}; {extremes}")
        freeze(s)
        assert answers() == expected
        assert rows_scanned(s, extremes) < 20000 and rows_scanned(s, newest) < 45000
        assert rows(s, f"{change}; {extremes}") == changed


def frozen_rows_are_counted_with_changed_ones():
    conditions = ["true", "id > 20000", "few = 1 and kind <> 'kind 2'", "few is null", "id % 3 = 0", "id < 0",
                  "later = -3"]
    change = "delete from t where id % 9000 = 1; insert into t (id) values (0)"

    def check(c):
        for condition in conditions:
            expected = c.query(f"select count(id + 0), count(id + 0) from t where {condition}")[0].rows
            for mode in "on", "off":
                assert c.query(f"set force_parallel_mode = {mode}; "
                               f"select count(*), count(*) from t where {condition}")[-1].rows == expected, condition
        assert c.query("execute above(2)")[0].rows == c.query("select count(id + 0) from t where few > 2")[0].rows

    with server.Server(PROGRAM, *NEVER) as s, contextlib.closing(s.connect()) as c:
        rows(s, TABLE + "; alter table t add later int2 default -3")
        freeze(s)
        c.query("set plan_cache_mode = force_generic_plan; prepare above(int) as select count(*) from t where few > $1")
        check(c)
        assert rows_scanned(s, "select count(*) from t") == 60000
        assert rows(s, "select count(*) from t group by grouping sets ((), ())") == [[b"60000"]] * 2
        assert rows(s, "select count(*) filter (where few = 1), count(*) from t") == [[b"8572", b"60000"]]
        c.query("begin isolation level repeatable read; select 1")
        rows(s, change)
        assert c.query("select count(*) from t")[0].rows == [[b"60000"]]
        check(c)
        assert c.query("commit; select count(*) from t")[-1].rows == [[b"59994"]]
        check(c)


def a_cursor_outlives_its_row_groups():
    with server.Server(PROGRAM, *NEVER) as s, contextlib.closing(s.connect()) as c:
        rows(s, TABLE)
        expected = rows(s, "select id, few from t where kind = 'kind 1'")
        freeze(s)
        c.query("begin; declare k cursor for select id, few from t where kind = 'kind 1'")
        found = c.query("fetch 3000 from k")[0].rows
        rows(s, "update t set few = 0 where id % 20 = 1")
        rows(s, "vacuum freeze t")
        assert found + c.query("fetch all from k")[0].rows == expected


def a_backup_has_the_frozen_rows():
    with server.Server(PROGRAM, *NEVER) as s, tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        rows(s, TABLE)
        freeze(s)
        done = run("backup", "--host", s.host, "--port", str(s.port), "-U", "postgres", "--to", f"{folder}/data")
        assert done.returncode == 0, done.stderr
        with server.Server(PROGRAM, data=folder) as copy:
            assert rows(copy, DIGEST) == rows(s, DIGEST)
            assert_sound(copy)


def damage(s, is_wanted):
    with open(f"{s.data}/data", "r+b") as f:
        while page := f.read(PAGE_BYTES):
            if is_wanted(page):
                f.seek(100 - PAGE_BYTES, os.SEEK_CUR)
                f.write(b"damage")
                return
    raise AssertionError("there is no such page")


def repair_keeps_frozen_rows():
    with server.Server(PROGRAM, *NEVER) as s:
        rows(s, TABLE)
        freeze(s)
        rows(s, "update t set few = 99 where id = 30000")
        expected = rows(s, DIGEST)
        rows(s, "begin; select from t where id % 50 = 0 for share; prepare transaction 'locks'")
        s.stop()
        damage(s, lambda page: True)  # the first extent map
        assert run("repair", "--yes", s.data).returncode == 0
        s.start()
        assert rows(s, DIGEST) == expected
        assert_sound(s)

        damage(s, lambda page: page[TYPE_AT] == GROUP_PAGE and page[FLAGS_AT] == 1)
        assert 'of table "t" is corrupted' in error_of(s.start(), DIGEST)
        s.stop()
        assert run("check", s.data).returncode != 0
        assert run("repair", "--yes", s.data).returncode == 0
        s.start()
        assert 50000 < int(rows(s, "select count(*) from t")[0][0]) < 60000
        assert_sound(s)


def a_frozen_table_beyond_the_pool_is_scanned_sooner():
    def plan(s, keys):
        return str(rows(s, f"explain select note from t join generate_series(1, {keys}) i on id = i * 100"))
    with server.Server(PROGRAM, *NEVER, "--set", "buffer_pool_size=8MB") as s:
        rows(s, TABLE.replace("60000", "200000"))
        rows(s, "analyze t")
        assert "t_pkey" in plan(s, 300)
        freeze(s)
        assert "Seq Scan on t" in plan(s, 301) and "t_pkey" in plan(s, 3)
        assert "t_pkey" in str(rows(s, "explain delete from t using generate_series(1, 300) i where id = i * 100"))


def error_of(s, sql):
    try:
        rows(s, sql)
    except PgError as e:
        return str(e)
    raise AssertionError("no error")


def followers_freeze_and_thaw_with_the_leader():
    with Cluster(PROGRAM, *NEVER) as c:
        leader, follower = c.leader(), c.followers()[0]
        rows(leader, TABLE)
        freeze(leader)
        rows(leader, "update t set few = 98 where id % 300 = 0")
        thawed = size(leader)
        wait_until(lambda: not rows(leader, "vacuum freeze t") and size(leader) < 0.8 * thawed, "freezing again")
        rows(leader, "begin; delete from t where id % 170 = 2; rollback; delete from t where id % 190 = 2")
        rows(leader, "update t set few = 99 where id % 5000 = 0")
        expected = leader.rows(DIGEST)
        assert follower.rows(DIGEST, cluster_route="local") == expected
        assert follower.rows("select rustdb_disk_size('t')", cluster_route="local") == [(str(size(leader)),)]
        leader.kill()
        wait_until(lambda: not c.leader().rows("create table if not exists later ()"), "a write")
        assert c.leader().rows(DIGEST) == expected
        assert c.leader().rows("update t set few = few where id % 7000 = 1 returning 1")


def a_frozen_row_takes_one_round_of_reads():
    def rounds():
        metrics = opener.open(f"http://{s.host}:{s.port}/metrics").read().decode()
        return int(re.search(r"(?m)^rustdb_buffer_reads_total (\d+)", metrics)[1])
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    values = "i, nullif(i % 4, 0) || repeat(md5(i::text), 1 + i % 5), repeat(md5((-i)::text), 3), md5(i || 'x')::uuid"
    with server.Server(PROGRAM, *NEVER, "--set", "buffer_pool_size=4MB") as s:
        rows(s, f"create table t (id, a, b, c) as select {values} from generate_series(1, 30000) i")
        rows(s, "create index on t (id)")
        rows(s, "vacuum (freeze, analyze) t")
        rows(s, "create table other as select repeat('x', 1000) from generate_series(1, 6000)")  # fills the pool
        counts = []
        for key in range(4000, 24000, 4000):
            rows(s, f"select id + 0 from t where id = {key} and c is null")  # the leaf, and the row group's first page
            before = rounds()
            found = rows(s, f"select * from t where id = {key + 1}")
            assert found == rows(s, f"select {values} from int4({key + 1}) i")
            counts.append(rounds() - before)
        assert sorted(counts)[len(counts) // 2] == 1, counts


tap.run(cold_rows_shrink_by_themselves_and_stay_the_same, old_rows_do_not_depend_on_the_log,
        a_row_group_that_is_partly_written_costs_no_rows, deletes_take_no_disk_and_outlast_the_loss_of_the_log,
        freezing_again_thaws_nothing_and_outlasts_the_loss_of_the_log, freezing_again_notices_each_changed_column,
        scattered_rows_beyond_the_pool_need_no_rebuilt_pages, repeated_look_ups_beyond_the_pool_become_one_scan,
        plain_rows_are_counted_from_the_index_alone, frozen_rows_change_as_others_do,
        extremes_and_the_newest_rows_are_found_without_reading_all, frozen_rows_are_counted_with_changed_ones,
        a_cursor_outlives_its_row_groups, a_backup_has_the_frozen_rows, repair_keeps_frozen_rows,
        a_frozen_table_beyond_the_pool_is_scanned_sooner, followers_freeze_and_thaw_with_the_leader,
        a_frozen_row_takes_one_round_of_reads, policies_skip_row_groups, analyze_reads_only_the_sampled_columns)
