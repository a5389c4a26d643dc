"""A ctid counts pages from its table's start, so tools can copy a table by ranges."""
import json
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests"), str(ROOT / "tests/unit/build")]
import tap  # noqa: E402
from pgwire import PgError  # noqa: E402
from server import Server  # noqa: E402

ROWS = "select i, repeat('x', 900) from generate_series(1, 4000) i"
PAGES = "select pg_relation_size('t') / current_setting('block_size')::int"


def column(sql):
    return [row[0].decode() for row in c.query(sql)[-1].rows]


def number(sql):
    return int(column(sql)[0])


def assert_ranges_hold_all_rows():
    pages, whole = number(PAGES), column("select ctid from t")
    places = [tuple(map(int, ctid[1:-1].split(","))) for ctid in whole]
    assert places[0] == (0, 1) and places == sorted(set(places))
    assert whole == [ctid for part in range(7) for ctid in column(
        f"select ctid from t where ctid >= '({part * pages // 7},0)' and ctid < '({(part + 1) * pages // 7},0)'")]
    assert column(f"select ctid from t where ctid > '{whole[999]}' and '{whole[2000]}' >= ctid") == whole[1000:2001]
    assert column(f"select ctid from t where ctid = '{whole[-1]}'") == whole[-1:]
    assert number("analyze t; select relpages from pg_class where relname = 't'") == pages


def ctids_ascend_in_pages_that_are_used_again():
    c.query(f"create table old as {ROWS}; create table t as {ROWS}")
    for sql in "drop table old", "vacuum", "checkpoint", f"insert into t {ROWS}", f"insert into t {ROWS}":
        c.query(sql)
    assert_ranges_hold_all_rows()


def frozen_pages_count():
    before, size = column("select ctid from t"), number("select pg_table_size('t')")
    c.query("vacuum freeze t")
    assert number("select pg_table_size('t')") < size / 2 and column("select ctid from t") == before
    c.query(f"insert into t {ROWS}")
    assert_ranges_hold_all_rows()
    assert "rows=16000 " in column("explain table t")[0]


def a_range_reads_only_its_pages():
    c.query("set plan_cache_mode = force_generic_plan; prepare part as select i from t where ctid >= $1 and ctid < $2")
    for bounds in "'(3,0)', '(9,0)'", "'(100,0)', '(101,0)'", "'(9,0)', '(3,0)'", "null, '(3,0)'", "'(0,0)', '(0,0)'":
        plan = json.loads(column(f"explain (analyze, format json) execute part({bounds})")[0])[0]["Plan"]
        assert plan["Node Type"] == "Tid Range Scan" and not plan.get("Rows Removed by Filter"), plan
    assert len(column("execute part('(0,0)', '(4294967295,65535)')")) == 16000
    assert number(f"""select sum((select count(*) from t where i % 2 = odd and ctid >= format('(%s,0)', page)::tid
                                                            and ctid < format('(%s,0)', page + 50)::tid))
                      from generate_series(0, ({PAGES}), 50) page, generate_series(0, 1) odd""") == 16000


def each_partition_counts_its_own_pages():
    c.query("""create table p (k int) partition by list (k);
               create table p1 partition of p for values in (1); create table p2 partition of p default""")
    assert column("insert into p values (1), (2), (2) returning ctid") == ["(0,1)", "(0,1)", "(0,2)"]
    assert column("select k from p where ctid < '(0,2)'") == ["1", "2"]


def batches_by_ctid_tell_partitions_apart():
    c.query("""create table q (k int, n int) partition by list (k);
               create table q1 partition of q for values in (1); create table q2 partition of q default;
               insert into q select k, n from generate_series(1, 2) k, generate_series(1, 20) n""")
    batch = "select ctid from q where k = 2 order by n limit 1"
    c.query(f"prepare batch as delete from q where ctid in ({batch}) returning k")
    for sql in (*["execute batch"] * 7, f"delete from q where ctid = any (array({batch})) returning k",
                f"with b as ({batch} for update skip locked) delete from q using b where q.ctid = b.ctid returning k",
                f"update q set n = -n where ctid = ({batch}) returning k",
                "delete from q where ctid in (select unnest((array_agg(ctid))[2:2]) from q where k = 2) returning k",
                "delete from q where ctid in (select ctid from q2 limit 1) returning k"):
        assert column(sql) == ["2"], sql
    chosen = column(batch)
    assert column(f"delete from q where ctid in ({batch}) returning ctid") == chosen


def no_change_goes_by_a_ctid_that_repeats():
    c.query("""create table r (k int, n int) partition by list (k);
               create table r1 partition of r for values in (1); create table r2 partition of r default;
               insert into r values (1, 0), (2, 0); create table saved as select ctid as place from r where k = 2;
               create table up (k int); create table down () inherits (up)""")
    for sql in ("delete from r where ctid = '(0,1)'", "delete from up where ctid = '(0,1)' and k = 1",
                "update r set n = 1 where ctid::text = '(0,1)' and k > 0", "delete from r where ctid in (table saved)",
                "merge into r using saved on r.ctid = place when matched then delete",
                "delete from r where ctid <= '(0,1)'",
                "insert into up select k from r where ctid = any ('{\"(0,1)\"}')",
                "delete from r using r other where r.ctid = other.ctid returning r.ctid = other.ctid"):
        try:
            c.query(sql)
        except PgError as e:
            assert e.sqlstate == "0A000", sql
        else:
            raise AssertionError(sql)
    for condition in "k = 2", "tableoid = 'r2'::regclass":
        assert column(f"update r set n = 1 where ctid in (table saved) and {condition} returning k") == ["2"]
    assert sorted(column("insert into up select distinct on (ctid) k from r returning k")) == ["1", "2"]


with Server(sys.argv[1], "--set", "freeze_after=-1") as server:
    c = server.connect()
    tap.run(ctids_ascend_in_pages_that_are_used_again, frozen_pages_count, a_range_reads_only_its_pages,
            each_partition_counts_its_own_pages, batches_by_ctid_tell_partitions_apart,
            no_change_goes_by_a_ctid_that_repeats)
