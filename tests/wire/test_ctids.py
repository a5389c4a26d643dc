"""A ctid counts pages from its table's start, so tools can copy a table by ranges."""
import itertools
import json
import sys

import tap
from protocols import sqlstate
from server import Server
from pgwire import PgError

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
    before, size = column("select ctid from t"), number("select rustdb_disk_size('t')")
    c.query("vacuum freeze t")
    assert number("select rustdb_disk_size('t')") < size / 2 and column("select ctid from t") == before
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


def serializable_notices_a_row_at_a_ctid_that_was_free():
    c.query("create table watched (id int primary key, v int); insert into watched values (1, 0)")
    other = server.connect()
    other.query("begin isolation level serializable; select v from watched where id = 1")
    assert column("begin isolation level serializable; select id from watched where ctid = '(0,2)'") == []
    other.query("insert into watched values (2, 0); commit")
    assert column("select id from watched where ctid = '(0,2)'") == []
    assert "40001" in (sqlstate(c, "update watched set v = 1 where id = 1"), sqlstate(c, "commit"))
    assert column("select id from watched where ctid = '(0,2)'") == ["2"]


def each_partition_counts_its_own_pages():
    c.query("""create table p (k int) partition by list (k);
               create table p1 partition of p for values in (1); create table p2 partition of p default""")
    c.query("insert into p values (1), (2), (2)")
    assert column("select ctid from p1 union all select ctid from p2") == ["(0,1)", "(0,1)", "(0,2)"]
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


def undone(sql):
    """The sorted first column of a statement that is rolled back, or its SQLSTATE."""
    c.query("begin")
    try:
        return sorted(column(sql))
    except PgError as e:
        return e.sqlstate
    finally:
        c.query("rollback")


def a_ctid_from_a_parent_names_one_row():
    c.query("""create table r (k int, n int) partition by list (k);
               create table r1 partition of r for values in (1); create table r2 partition of r default;
               create table up (k int, n int); create table down () inherits (up);
               insert into r values (1, 0); insert into down values (1, 0); create table saved (place tid)""")
    for parent, own, other in ("r", "r2", "r1"), ("up", "only up", "down"):
        (ctid,) = column(f"insert into {parent} values (2, 0) returning ctid")
        assert column(f"truncate saved; insert into saved select ctid from {parent} where k = 2 returning *") == [ctid]
        for table, found in (parent, ["2"]), (own, ["2"]), (other, []):
            for condition in (f"ctid = '{ctid}'", f"ctid in ('{ctid}', null)", "ctid in (table saved)",
                              "ctid = any (array(table saved))", "not ctid is distinct from (table saved)",
                              f"ctid::text = '{ctid}'", f"ctid::text in ('{ctid}', '', '(0,01)', repeat('x', 99))",
                              f"case ctid when '{ctid}' then true end", f"(select x.ctid) = '{ctid}'",
                              f"'{ctid}' = any (array(select x.ctid))",
                              "exists (select from saved where place = x.ctid)"):
                for setting in "on", "off":
                    sql = f"set enable_tidscan = {setting}; delete from {table} x where {condition} returning k"
                    assert undone(sql) == found, sql
            assert undone(f"select k from {table} where ctid between '{ctid}' and '{ctid}'") == found
            c.query(f"deallocate all; prepare one as update {table} set n = 1 where ctid = $1 returning k")
            assert undone(f"execute one('{ctid}')") == found
            assert "Tid Scan" in str(column(f"explain execute one('{ctid}')"))


def a_plain_ctid_changes_no_row_of_another_partition():
    c.query("truncate saved; insert into saved select ctid from r2")
    assert undone("select k from r where ctid = '(0,1)'") == ["1", "2"]
    for sql in ("delete from r where ctid = '(0,1)'", "delete from up where ctid = '(0,1)' and k = 1",
                "delete from r where ctid in (table saved)", "select k from r where (ctid, k) < ('(0,2)', 0)",
                "merge into r using saved on r.ctid = place when matched then delete"):
        assert undone(sql) == "0A000", sql
    for condition in "k = 2", "tableoid = 'r2'::regclass":
        assert undone(f"delete from r where ctid = '(0,1)' and {condition} returning k") == ["2"]


# Each counts the rows of {t} that are in `saved`, of which there is one. The flag says that it is never refused.
MEETINGS = (("select ctid from {t} intersect table saved", True),
            ("table saved intersect all select ctid from {t}", True),
            ("select ctid::text from {t} intersect select place::text from saved", True),
            ("select where not exists (select ctid from {t} except table saved)", True),
            ("select from saved where place = any ((select array_agg(ctid) from {t})::tid[])", True),
            ("select from {t} x, saved where coalesce(x.ctid, null) = place", True),
            ("select from (select first_value(ctid) over () c from {t}) x, saved where c = place", True),
            ("select from unnest(array(select ctid from {t})) c, saved where c = place", True),
            ("select from {t} x, lateral (values (x.ctid)) v (c), saved where c = place", True),
            ("select from (select ctid c from {t} union select ctid from {t}) x, saved where c = place", False),
            ("select where not exists (table saved except select ctid from {t})", False),
            ("select ctid from {t} union table saved", False),
            ("with recursive w as (select ctid from {t} union select place from saved, w) table w", False),
            ("select distinct * from (select ctid from {t} union all table saved) x", False),
            ("select from (select ctid from {t} union all table saved) x group by ctid", False),
            ("select from (select ctid from {t} union all table saved) x having count(distinct ctid) = 1", False),
            ("select from (select ctid c, 1 n from {t} union all select *, 2 from saved) x, saved "
             "where c = place and n = 1", False),
            ("select from {t} x, saved where tideq(x.ctid, place)", False),
            ("select from {t} x, saved where nullif(x.ctid, place) is null", False),
            ("select from {t} x, saved where coalesce(x.ctid, place) = place", False),
            ("select from {t} x, saved where array[x.ctid] && array[place]", False),
            ("select from {t} x, saved where array_remove(array[place], x.ctid) = '{{}}'", False),
            ("select from {t} x, saved where array_position(('[3:3]={{\"' || place || '\"}}')::tid[], x.ctid) = 3",
             False))


def the_two_forms_of_a_ctid_never_differ_silently():
    c.query("""create table m (k int) partition by list (k); create table m1 partition of m default;
               create table alone (k int); insert into m values (1); insert into alone values (1)""")
    failures = []
    for table, source in itertools.product(("m", "m1"), repeat=2):
        c.query(f"truncate saved; insert into saved select ctid from {source}")
        for form, is_answered in MEETINGS:
            sql = form.format(t=table)
            found = undone(f"select count(*) from ({sql}) z")
            if found != ["1"] and (found != "0A000" or is_answered or table == source):
                failures.append((source, sql, found))
        assert len(undone(f"select ctid from {table} union all table saved")) == 2
        assert undone(f"select distinct c from {table} x, saved, lateral (values (x.ctid), (place)) v (c)") == "0A000"
        assert len(undone(f"select tableoid, ctid from {table} union select tableoid, ctid from alone "
                          "union select tableoid, ctid from alone")) == 2
    assert not failures, (len(failures), failures)


def ctids_of_a_parent_and_of_another_table_may_stand_together():
    c.query("""create view both_tables as select ctid c, 1 n from m union all select ctid, 2 from alone;
               create view both_texts as select ctid::text c, 1 n from m union all select ctid::text, 2 from alone""")
    for view in ("both_tables", "both_texts"):
        for n in "12":
            place, = column(f"select c from {view} where n = {n}")
            assert undone(f"select n from {view} where c = '{place}'") == [n]
        assert undone(f"select count(*) from {view} x join {view} y using (c)") == ["2"]
        assert undone(f"select count(distinct c) from {view}") == ["2"]
    assert undone("select count(distinct coalesce(x.ctid, y.ctid)) from m x full join alone y on x.k = -y.k") == ["2"]
    place, = column("select ctid from m")
    plain = "select ctid from m1 union all select ctid from alone"
    assert undone(f"select from ({plain}) x where ctid = '{place}'") == "0A000"


def an_array_collects_ctids_of_both_forms():
    for call in ("array_append('{\"(0,1)\"}', ctid)", "array_cat('{\"(0,1)\"}', array_agg(ctid))"):
        assert undone(f"select cardinality({call}) from m") == ["2"]


def ranges_on_a_parent_count_the_pages_of_each_partition():
    c.query(f"""create table h (i int, v text) partition by range (i); create table h2 partition of h default;
                create table h1 partition of h for values from (0) to (1500); insert into h {ROWS}""")
    part = "where ctid between '(3,2)' and '(8,65535)'"
    expected = undone(f"select i from h1 {part} union all select i from h2 {part}")
    assert len(expected) > 100 and str(column(f"explain select from h {part}")).count("Tid Range Scan") == 2
    for sql in f"delete from h {part} returning i", f"select i from (select ctid, i from h offset 0) s {part}":
        assert undone(sql) == expected, sql
    seen = ["(0,0)"]
    for _ in range(5):
        seen += column(f"select ctid from h where ctid > '{seen[-1]}' order by ctid limit 999")
    assert len(set(seen)) == len(seen) == 4001


def no_total_is_smaller_than_its_parts():
    c.query(f"create table cold as {ROWS}; create index on cold (i)")
    c.query("vacuum freeze cold")
    c.query("create table warm as select i, md5(i::text) from generate_series(1, 15000) i; create index on warm (md5)")
    disk, indexes = number("select rustdb_disk_size('cold')"), number("select pg_indexes_size('cold')")
    for level, counts_disk in ("0.3", [1, 1, 1]), ("0.4", [0, 1, 1]), ("0.5", [0, 0, 0]):
        c.query(f"set compatibility_level = '{level}'")
        main, table, total = (number(f"select pg_{part}_size('cold')")
                              for part in ("relation", "table", "total_relation"))
        frozen = number("select pg_database_size('postgres') - rustdb_database_disk_size('postgres')")
        assert [main == disk, table == disk, frozen == 0] == counts_disk, level
        assert total == main + indexes >= table + indexes
        assert number("select pg_total_relation_size('warm') - pg_table_size('warm') - pg_indexes_size('warm')") == 0


def ranges_from_the_pages_of_a_parent_hold_each_row_once():
    whole = column("select ctid from h order by 1")
    pages = column("select distinct (ctid::text::point)[0]::int from h order by 1")
    for bounds in ">= '({0},0)' and ctid < '({1},0)'", "between '({0},1)' and '({0},2048)'", \
            "between '({0},0)' and '({0},65535)'":
        found = [ctid for page in pages[:9] for ctid in column(
            f"select ctid from h where ctid {bounds.format(page, int(page) + 1)} order by 1")]
        assert found == [ctid for ctid in whole if ctid[1:].split(",")[0] in pages[:9]], bounds
    page, offset = whole[5][1:-1].split(",")
    assert column(f"select ctid from h where ctid = '({int(page) - 2 ** 30},{offset})'") == [whole[5]], "as of 0.4"
    for end in 999999999, 2 ** 31 - 1, 2 ** 32 - 1:
        assert number(f"select count(*) from h where ctid > '(0,0)' and ctid < '({end},0)'") == len(whole)
    assert sqlstate(c, f"select from h where ctid >= '({2 ** 30 - 9},0)' and ctid < '({page},0)'") == "0A000"


with Server(sys.argv[1], "--set", "freeze_after=-1") as server:
    c = server.connect()
    tap.run(ctids_ascend_in_pages_that_are_used_again, frozen_pages_count, a_range_reads_only_its_pages,
            serializable_notices_a_row_at_a_ctid_that_was_free, each_partition_counts_its_own_pages,
            batches_by_ctid_tell_partitions_apart, a_ctid_from_a_parent_names_one_row,
            a_plain_ctid_changes_no_row_of_another_partition, the_two_forms_of_a_ctid_never_differ_silently,
            ctids_of_a_parent_and_of_another_table_may_stand_together, an_array_collects_ctids_of_both_forms,
            ranges_on_a_parent_count_the_pages_of_each_partition, no_total_is_smaller_than_its_parts,
            ranges_from_the_pages_of_a_parent_hold_each_row_once)
