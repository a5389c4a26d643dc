"""Empty tables, indexes and sequences take no page of their own, and behave like any others.

    tests/wire/test_empty_tables.py PROGRAM
"""
import concurrent.futures
import contextlib
import os
import struct
import subprocess
import sys

import tap
from damage import OBJECT_SLOTS, PAGE, TABLE, Directory
from pgwire import PgError

PROGRAM = sys.argv[1]
EXTENT = 64 * PAGE
BY_INDEX = "SET enable_seqscan = off"


def create(count):
    return ";".join(f"CREATE TABLE t{n} (id serial PRIMARY KEY, name text)" for n in range(count))


def stop_and_check(d):
    d.stop()
    status, output = d.command("check")
    assert status == 0, output


def sqlstate_of(connection, *statements):
    try:
        for sql in statements:
            connection.query(sql)
    except PgError as error:
        return error.sqlstate
    return None


def a_table_with_its_key_and_sequence_takes_less_than_a_page():
    with Directory(PROGRAM) as d:
        d.start().stop()
        before = len(list(d.pages()))
        d.start().run(create(500), "SELECT nextval('t7_id_seq')", "TRUNCATE t8", "REINDEX TABLE t9",
                      "CREATE INDEX CONCURRENTLY ON t10 (name)")
        stop_and_check(d)
        assert len(list(d.pages())) - before < 500, len(list(d.pages())) - before


def catalog_indexes_that_begin_with_an_oid_stay_dense():
    with Directory(PROGRAM) as d:
        d.start().run("CREATE EXTENSION pgstattuple", create(1000))
        density = d.value("SELECT avg_leaf_density FROM pgstatindex('pg_attribute_relid_attnum_index')")
        assert float(density) > 70, density


def the_first_rows_of_many_sessions_meet_in_one_root_and_outlive_a_crash():
    def insert(d):
        with contextlib.closing(d.connect()) as c:
            return sum(sqlstate_of(c, f"INSERT INTO t{n} VALUES (0)") is None for n in range(40))

    with Directory(PROGRAM) as d:
        d.start().run(create(41))
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            assert sum(pool.map(insert, [d] * 4)) == 40
        unfinished = d.connect()
        unfinished.query("BEGIN; INSERT INTO t40 VALUES (0); CREATE TABLE never (k serial PRIMARY KEY);"
                         "INSERT INTO never DEFAULT VALUES")
        d.run("INSERT INTO t0 DEFAULT VALUES")
        d.kill()
        counts = " + ".join(f"(SELECT count(*) FROM t{n} WHERE id = 0)" for n in range(41))
        assert d.start().value(BY_INDEX, f"SELECT {counts}") == "40"
        assert int(d.value("SELECT nextval('t0_id_seq')")) > 1
        stop_and_check(d)


def serializable_reads_of_an_index_without_a_root_are_remembered():
    def read_and_write(d, read, written):
        c = d.connect()
        c.query(f"{BY_INDEX}; BEGIN ISOLATION LEVEL SERIALIZABLE")
        c.query(f"SELECT FROM {read}; INSERT INTO {written}")
        return c

    with Directory(PROGRAM, "--set", "max_prepared_transactions=2") as d:
        d.start().run(create(7))
        first = read_and_write(d, "t0 WHERE id = 1", "t1 VALUES (1)")
        assert sqlstate_of(read_and_write(d, "t1 WHERE id = 1", "t0 VALUES (1)"), "COMMIT") is None
        assert sqlstate_of(first, "COMMIT") == "40001"
        other_index = read_and_write(d, "t2 WHERE id = 1", "t3 VALUES (1)")
        assert sqlstate_of(read_and_write(d, "t3 WHERE id = 2", "t4 VALUES (1)"), "COMMIT") is None
        assert sqlstate_of(other_index, "COMMIT") is None
        read_and_write(d, "t5 WHERE id = 1", "t6 VALUES (1)").query("PREPARE TRANSACTION 'reader'")
        d.kill()
        assert sqlstate_of(read_and_write(d.start(), "t6 WHERE id = 1", "t5 VALUES (1)"), "COMMIT") == "40001"


def repair_rebuilds_damaged_pages_of_slots():
    """Objects that have a page lose nothing. The others have had no row, so only sequences lose something."""
    with Directory(PROGRAM) as d:
        d.start().run(create(3), "INSERT INTO t1 (name) SELECT 'row' FROM generate_series(1, 2000)")
        d.stop()
        d.break_pages(lambda page: page.kind == OBJECT_SLOTS)
        assert "is corrupted" in d.refusal()
        report = d.repair()
        assert '"public.t1_id_seq" in database "postgres" has lost its position' in report, report
        assert '"public.t1"' not in report, report
        assert d.value(BY_INDEX, "SELECT count(*) FROM t1 WHERE id > 1000") == "1000"
        assert d.value("SELECT setval('t0_id_seq', 5)", "INSERT INTO t0 DEFAULT VALUES RETURNING id") == "6"
        stop_and_check(d)


def pages_changed_by(d, *statements):
    """What the statements would write. The directory stays as it is."""
    before = set(d.pages())
    with Directory(PROGRAM, like=d) as later:
        later.start().run(*statements)
        later.stop()
        return [page for page in later.pages() if page not in before]


def lose_the_log_after(d, written):
    for page in written:
        d.overwrite("data", page.offset, page.content)
    d.overwrite("doublewrite", 0, bytes(512))
    for name in d.segments():
        d.path(name).unlink()


def repair_gives_out_no_id_that_only_the_catalog_has_seen():
    with Directory(PROGRAM) as d:
        d.start().run("CREATE TABLE kept AS SELECT 1 AS n")
        d.stop()
        lose_the_log_after(d, [page for page in pages_changed_by(d, create(60)) if page.kind == TABLE])
        d.repair()
        assert d.value("SELECT n FROM kept") == "1"


def repair_keeps_two_tables_that_had_one_slot_in_turn():
    """The lost log has dropped one and given its slot to the other. One page of the catalog was not written."""
    with Directory(PROGRAM) as d:
        d.start().run("CREATE TABLE dropped AS SELECT 1 AS n", create(100), "CREATE TABLE emptied ()")
        d.stop()
        changed = pages_changed_by(d, "DROP TABLE dropped", "VACUUM", "TRUNCATE emptied")
        list_of_storage, = struct.unpack_from("<Q", d.path("catalog.root").read_bytes(), 16)
        unwritten = min((page for page in changed if page.kind == TABLE and page.object == list_of_storage),
                        key=lambda page: page.ordinal)
        lose_the_log_after(d, [page for page in changed if page is not unwritten])
        d.repair()
        assert d.value("INSERT INTO emptied DEFAULT VALUES", "SELECT count(*) FROM emptied") == "1"


def repair_keeps_a_table_whose_slot_is_beyond_the_end_of_the_file():
    with Directory(PROGRAM) as d:
        d.start().run("CREATE SCHEMA filler", *(f"CREATE TABLE filler.t{n} AS SELECT 1 AS n" for n in range(200)))
        d.stop()
        d.start().run("CREATE TABLE late (n int)", "DROP SCHEMA filler CASCADE", "VACUUM", "CHECKPOINT",
                      "INSERT INTO late VALUES (1)")
        d.stop()
        slots = max(page.offset for page in d.pages() if page.kind == OBJECT_SLOTS)
        os.truncate(d.path("data"), slots // EXTENT * EXTENT)
        d.overwrite("doublewrite", 0, bytes(512))
        d.repair()
        assert d.value("SELECT n FROM late") == "1"


def a_backup_refuses_a_page_of_slots_that_is_all_zeros():
    with Directory(PROGRAM) as d:
        d.start().run(create(200))
        d.stop()
        last = max(page.offset for page in d.pages() if page.kind == OBJECT_SLOTS)
        d.overwrite("data", last, bytes(PAGE))
        d.overwrite("doublewrite", 0, bytes(512))
        assert d.command("check")[0] == 1
        d.start()
        done = subprocess.run(["pg_basebackup", "-h", d.host, "-p", str(d.port), "-U", "postgres", "-X", "fetch",
                               "-D", f"{d.folder}/backup"], capture_output=True, text=True, check=False)
        assert done.returncode != 0 and "cannot be backed up" in d.log(), done.stderr + d.log()


tap.run(a_table_with_its_key_and_sequence_takes_less_than_a_page, catalog_indexes_that_begin_with_an_oid_stay_dense,
        the_first_rows_of_many_sessions_meet_in_one_root_and_outlive_a_crash,
        serializable_reads_of_an_index_without_a_root_are_remembered, repair_rebuilds_damaged_pages_of_slots,
        repair_gives_out_no_id_that_only_the_catalog_has_seen, repair_keeps_two_tables_that_had_one_slot_in_turn,
        repair_keeps_a_table_whose_slot_is_beyond_the_end_of_the_file,
        a_backup_refuses_a_page_of_slots_that_is_all_zeros)
