"""Every index method goes through rollback, purge, a crash, a database copy, `rustdb check` and `rustdb repair`.

The steps share one data directory. After each, searches by the index must give the rows that a scan gives.
"""
import os
import sys
from typing import NamedTuple

import tap
from answers import rows
from damage import INDEX, OVERFLOW, Directory, Page


class Sample(NamedTuple):
    type: str
    key: str  # of the index on the column v
    value: str  # of the integer i; it is a long value at least if 5 divides i
    searches: tuple[str, ...]  # each follows FROM; {} is a value


TEXT = "repeat(md5(i::text), case when i % 5 = 0 then 80 else 1 end)"
ARRAY = "array(select generate_series(i, i + case when i % 5 = 0 then 600 else 2 end) % 40)"
VECTOR = "(array[i, sqrt(i)] || array_fill(0::float8, '{598}'))::vector"
# A radius is exact. The highest effort makes the other search exact too, on so few rows.
NEAR = ("where v <-> {} < 1.5", "order by v <-> {} limit 5", "order by -(v <-> {}) desc, id limit 40")
SAMPLES = {
    "btree": Sample("text", "v", TEXT, ("where v = {}", "where v > {}", "where v is null")),
    "hash": Sample("text", "v", TEXT, ("where v = {}",)),
    "gist": Sample("text", "v gist_trgm_ops", TEXT, ("where v % {}", "order by v <-> {}, id limit 2")),
    "gin": Sample("int[]", "v", ARRAY, ("where v @> {}", "where v && {}")),
    "brin": Sample("text", "v", TEXT, ("where v = {}", "where v < {}")),
    "spgist": Sample("text", "v", TEXT, ("where v = {}", "where v ^@ left({}, 1)")),
    "bloom": Sample("text", "v", TEXT, ("where v = {}",)),
    "hnsw": Sample("vector(600)", "v vector_l2_ops", VECTOR, NEAR),
    "ivfflat": Sample("vector(600)", "v", VECTOR, NEAR),
}
OPTIONS = ("--set", "enable_seqscan=off", "--set", "hnsw.ef_search=1000", "--set", "ivfflat.probes=99")
catalog_objects: set[int] = set()  # in the data file, before the tables are created


def for_all(sql: str) -> str:
    """Each method has a table and an index, named after it."""
    return ";".join(sql.format(method=method, **sample._asdict()) for method, sample in SAMPLES.items())


def insert(first: int, last: int) -> str:
    return for_all("insert into {method} select i, case when i % 7 > 0 then {value} end "
                   f"from generate_series({first}, {last}) i")


def changes(first: int) -> str:
    """Adds 20 rows in a batch and one alone, changes 10 of the first 100 rows, and deletes 10."""
    old = first // 10
    return ";".join([
        insert(first, first + 19), insert(first + 20, first + 20),
        for_all("update {method} set v = (select {value} from (select id + 1000) s (i)) "
                f"where id between {old} and {old + 9}"),
        for_all(f"delete from {{method}} where id between {old + 50} and {old + 59}")])


def assert_searches(*numbers: int, database: str = "postgres") -> None:
    """Searches for the values of these numbers, and for a long one that never changes."""
    c = d.connect(database=database)
    for method, sample in SAMPLES.items():
        values = rows(c, f"select quote_literal({sample.value}) from unnest(array{[5, *numbers]}) i")
        for search in sample.searches:
            n_found = 0
            for value in values:
                indexed = f"select id from {method} {search.format(value)}"
                scanned = f"with t as materialized (table {method}) select id from t {search.format(value)}"
                uses_index = [f"{method}_index" in str(rows(c, f"explain {query}")) for query in (indexed, scanned)]
                assert uses_index == [True, False], (method, search)
                found, expected = sorted(rows(c, indexed)), sorted(rows(c, scanned))
                assert found == expected, (method, search, found, expected)
                n_found += len(found)
            assert n_found > 0, (method, search)
    c.close()


def assert_check_passes() -> None:
    status, output = d.command("check")
    assert status == 0, output


def pages_of(kind: int) -> list[Page]:
    return [page for page in d.pages() if page.kind == kind and page.object not in catalog_objects]


def every_method_has_a_sample() -> None:
    c = d.start().connect()
    c.query("begin")
    for name in rows(c, "select name from pg_available_extensions"):
        c.query(f'create extension if not exists "{name}" cascade')
    assert set(rows(c, "select amname from pg_am where amtype = 'i'")) == set(SAMPLES)
    c.query("drop extension intarray; commit")  # its operators would hide those of arrays
    c.close()


def a_build_takes_the_rows_of_the_table() -> None:
    d.run("checkpoint")
    catalog_objects.update(page.object for page in d.pages())
    d.run(for_all("create table {method} (id int, v {type}); alter table {method} alter v set storage external"),
          insert(1, 99), for_all("create index {method}_index on {method} using {method} ({key})"), "checkpoint")
    assert len({page.object for page in pages_of(OVERFLOW)}) == len(SAMPLES), "a table has no long value"
    assert_searches(99)


def rollback_and_purge_leave_the_committed_rows() -> None:
    d.run(f"begin; {changes(100)}; rollback")
    assert_searches(11, 61, 100)
    d.run(f"begin; {changes(200)}; savepoint s; {changes(100)}; rollback to s; commit",
          f"vacuum {', '.join(SAMPLES)}")
    assert_searches(11, 21, 201, 1020)


def a_crash_leaves_the_committed_rows() -> None:
    unfinished = d.connect()
    unfinished.query(f"begin; {changes(100)}")
    d.run("checkpoint", changes(300))
    d.kill()
    assert_check_passes()
    d.start()
    assert_searches(11, 101, 1031)


def a_copy_of_the_database_has_its_own_indexes() -> None:
    d.run("create database copied template postgres", database="template1")
    d.run(changes(400), database="copied")
    assert_searches(302, 401, database="copied")
    d.stop()
    assert_check_passes()
    d.start().run("drop database copied")


def check_finds_a_lost_write_and_repair_rebuilds_the_index() -> None:
    """The older pages have valid checksums, so only a comparison with the table shows that a row is missing."""
    d.stop()
    older = pages_of(INDEX)
    d.start().run(insert(501, 501))
    d.stop()
    for page in older:
        d.overwrite("data", page.offset, page.content)
    d.overwrite("doublewrite", 0, bytes(512))
    status, output = d.command("check")
    assert status == 1 and all(f'index "{method}_index" does not agree' in output for method in SAMPLES), output
    d.repair()
    assert_searches(501)


def repair_of_a_table_rebuilds_its_index() -> None:
    """Each table loses the row of one long value. Its other rows get new addresses."""
    d.stop()
    before = set(pages_of(OVERFLOW))
    d.start().run(insert(600, 600))
    d.stop()
    added = set(pages_of(OVERFLOW)) - before
    d.break_pages(lambda page: page in added)
    assert d.command("check")[0] == 1
    d.repair()
    for method in SAMPLES:
        assert d.value(f"select count(*) from {method} where id = 600") == "0", method
    assert_searches(501, 600)


os.environ["RDB_ENCRYPTION"] = "off"  # the test reads the headers of pages
with Directory(sys.argv[1], *OPTIONS) as d:
    tap.run(every_method_has_a_sample, a_build_takes_the_rows_of_the_table, rollback_and_purge_leave_the_committed_rows,
            a_crash_leaves_the_committed_rows, a_copy_of_the_database_has_its_own_indexes,
            check_finds_a_lost_write_and_repair_rebuilds_the_index, repair_of_a_table_rebuilds_its_index)
