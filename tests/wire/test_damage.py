#!/usr/bin/python3
"""What an operator sees of damage, and what `rustdb repair` makes of it. Speaks TAP.

    tests/wire/test_damage.py build/rustdb [PART OF A TEST'S NAME]
"""
import contextlib
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import time
import traceback

from damage import EXTENT_MAP, INDEX, OBJECT_HEADER, OVERFLOW, TABLE, Directory
from pgwire import PgError

ROWS = 3000
COUNT = "SELECT count(*) FROM item"


def populate(directory):
    directory.start().run(
        "CREATE TABLE item (id serial PRIMARY KEY, item_label text UNIQUE, stock int DEFAULT 10, note text)",
        "ALTER TABLE item ALTER note SET STORAGE EXTERNAL",
        f"INSERT INTO item (item_label) SELECT 'label number ' || i || '.' FROM generate_series(1, {ROWS}) i",
        "UPDATE item SET note = repeat('a long note ', 3000) WHERE id = 7",
        "CREATE TABLE other AS SELECT generate_series(1, 100) AS n")
    directory.stop()


def error_of(directory, *statements):
    try:
        directory.run(*statements)
    except PgError as error:
        assert error.sqlstate == "XX001", error
        return str(error)
    raise AssertionError(f"no error from {statements}")


def break_row(directory, text=b"label number 1500."):
    directory.break_pages(lambda page: page.kind == TABLE and text in page.content)


def digest(directory):
    files = sorted(path for path in pathlib.Path(directory.data).rglob("*") if path.is_file())
    return {path: hashlib.md5(path.read_bytes()).digest() for path in files if path.name != "rustdb.lock"}


def damaged_log_stops_the_start_until_it_is_cut(d):
    d.start().run(*(f"INSERT INTO item (item_label) VALUES ('commit {n:02} of thirty')" for n in range(30)))
    d.kill()
    name, offset = d.find_in_log(b"commit 20 of thirty")
    d.overwrite(name, offset, b"C")
    assert f'"{name}" at offset {offset // 4096 * 4096}:' in d.refusal()
    assert d.command("check")[0] == 1
    assert "Transactions that committed after 20" in d.repair()
    assert int(d.value(COUNT)) == ROWS + 20


def check_changes_nothing(d):
    """Returns the exit status."""
    def state():
        return digest(d), {path: path.stat().st_ctime_ns for path in [d.path(""), *d.path("").rglob("*")]}
    before = state()
    status = d.command("check")[0]
    assert state() == before
    return status


def a_check_never_writes(d):
    assert check_changes_nothing(d) == 0
    d.start().run("DELETE FROM item WHERE id < 100", "DROP TABLE other")
    open_transaction = d.connect()
    open_transaction.query("CREATE TEMP TABLE leftover (a int); COMMIT; BEGIN; UPDATE item SET stock = 0")
    d.run("CHECKPOINT", "CREATE TABLE later AS SELECT 1")
    d.kill()
    assert check_changes_nothing(d) == 0
    break_row(d)
    assert check_changes_nothing(d) == 1


def no_background_worker_commits_during_a_check(d):
    d.start().run("ALTER TABLE item SET (history = '1 day')", "UPDATE item SET stock = 0")
    d.kill()
    threads = set()
    with subprocess.Popen([d.program, "check", d.data], stdout=subprocess.DEVNULL) as check:
        while check.poll() is None:
            with contextlib.suppress(OSError):
                threads |= {path.read_text().strip() for path in pathlib.Path(f"/proc/{check.pid}").glob("task/*/comm")}
            time.sleep(.002)
    assert check.returncode == 0
    assert not threads & {"events", "analyze", "freeze", "timers"}, threads


def a_newer_page_outlives_a_check_and_a_server_that_reads_it(d):
    with Directory(d.program, like=d) as later:
        later.start().run("INSERT INTO other SELECT generate_series(1, 20000)",
                          "UPDATE item SET stock = 1 WHERE id = 1500")
        later.stop()
        page, = (page for page in later.pages() if page.kind == TABLE and b"label number 1500." in page.content)
    d.overwrite("data", page.offset, page.content)
    assert check_changes_nothing(d) == 1
    assert "newer than the log" in error_of(d.start(), "SELECT sum(stock) FROM item")
    d.run("INSERT INTO other SELECT generate_series(1, 60000)")
    d.stop()
    assert 'Table "public.item" in database "postgres" has 1 pages with changes from after' in d.repair()
    assert d.run("SELECT count(*), min(stock) FROM item") == [(str(ROWS), "1")]


def a_page_of_another_long_value_is_damage(d):
    def chain_pages(text):
        """By their offset, and their place in the chain."""
        return {(page.offset, page.content[52]): page for page in d.pages() if page.content.count(text) > 1300}

    older = chain_pages(b"a long note ")
    d.start().run("UPDATE item SET note = repeat('x', 3000) WHERE id = 7", "VACUUM item")
    d.stop()
    d.start().run("UPDATE item SET note = repeat('another one ', 3000) WHERE id = 8")
    d.stop()
    assert len(older) == 2 and chain_pages(b"another one ").keys() == older.keys()
    for page in older.values():
        with Directory(d.program, like=d) as mixed:
            mixed.overwrite("data", page.offset, page.content)
            assert "overflow page" in error_of(mixed.start(), "SELECT md5(note) FROM item")
    d.overwrite("data", page.offset, page.content)
    assert 'Table "public.item"' in d.repair().partition("Lost, or to be looked at")[2]
    assert d.run("SELECT count(*), count(*) FILTER (WHERE id = 8) FROM item") == [(str(ROWS - 1), "0")]


def a_repair_begins_the_history_anew(d):
    d.start().run("ALTER TABLE item SET (history = '1 day')", "INSERT INTO item (item_label) VALUES ('one')")
    position = d.value("SELECT last_lsn FROM rustdb_event_store")
    d.run(*(f"INSERT INTO item (item_label) VALUES ('commit {n:02} of ten')" for n in range(10)))
    d.kill()
    d.overwrite(*d.find_in_log(b"commit 05 of ten"), b"C")
    assert "history of all tables begins anew" in d.repair()
    d.run("INSERT INTO item (item_label) VALUES ('afterwards')")
    assert int(d.value("SELECT count(*) FROM rustdb_changes('{item}')")) == 1
    try:
        d.run(f"SELECT * FROM rustdb_changes('{{item}}', '{position}')")
        raise AssertionError("a position from before the repair is accepted")
    except PgError as error:
        assert error.sqlstate == "72000", error


def a_repair_that_changes_no_row_keeps_histories_and_slots(d):
    d.start().run("CREATE TABLE small (k text PRIMARY KEY)", "INSERT INTO small VALUES ('an indexed key')",
                  "ALTER TABLE item SET (history = '1 day')",
                  "SELECT pg_create_logical_replication_slot('s', 'test_decoding')",
                  "INSERT INTO item (item_label) VALUES ('one')")
    d.stop()
    d.break_pages(lambda page: page.kind == INDEX and b"an indexed key" in page.content)
    d.start().run("INSERT INTO item (item_label) VALUES ('two')")
    d.kill()
    d.path("catalog.root").unlink()
    assert "Nothing is lost" in d.repair()
    d.run("DELETE FROM item WHERE id = 1")
    assert d.value("SELECT string_agg(op, ' ') FROM rustdb_changes('{item}')") == "schema insert insert delete"
    assert d.value("SELECT count(*) FROM pg_logical_slot_get_changes('s', NULL, NULL) WHERE data ~ '^table'") == "3"
    d.stop()
    break_row(d)
    assert "history of all tables begins anew" in d.repair()
    assert d.run("SELECT kind, lost FROM rustdb_event_holders ORDER BY 1") == [("history", "t"), ("slot", "t")]


def lose_a_write_of_the_index(d, *statements):
    """Runs the statements on a table whose index has one page, and then puts that page back as it was."""
    d.start().run("CREATE TABLE small (k text PRIMARY KEY)", "INSERT INTO small VALUES ('the first key')")
    d.stop()
    leaf, = (page for page in d.pages() if page.kind == INDEX and b"the first key" in page.content)
    d.start().run(*statements)
    d.stop()
    d.start().stop()  # the next recovery begins after the changes of prepared transactions
    assert d.command("check")[0] == 0
    d.overwrite("data", leaf.offset, leaf.content)
    return d.command("check")


def amcheck_finds_damage_in_a_running_server(d):
    lose_a_write_of_the_index(d, "CREATE EXTENSION amcheck", "INSERT INTO small VALUES ('the second key')")
    break_row(d)
    d.break_pages(lambda page: page.kind == INDEX and b"label number" in page.content)
    d.start().run("SELECT bt_index_check('small_pkey'), bt_index_parent_check('item_pkey')")
    assert 'has no entry in index "small_pkey"' in error_of(d, "SELECT bt_index_check('small_pkey', true)")
    error_of(d, "SELECT bt_index_check('item_item_label_key')")
    (block,), = d.run("SELECT blkno FROM verify_heapam('item', check_toast => true)")
    assert d.run(f"SELECT msg FROM verify_heapam('item', startblock => {block} + 1)") == []


def rows_of_prepared_transactions_are_checked(d):
    d.options += ("--set", "max_prepared_transactions=2")
    status, output = lose_a_write_of_the_index(
        d, "BEGIN; ALTER TABLE item DROP CONSTRAINT item_pkey, ADD more int; INSERT INTO item (more) VALUES (1)",
        "PREPARE TRANSACTION 'altered'", "BEGIN; INSERT INTO small VALUES ('a'), ('b'), ('c')",
        "UPDATE small SET k = 'd' WHERE k = 'a'; DELETE FROM small WHERE k = 'b'", "PREPARE TRANSACTION 'plain'")
    assert status == 1 and output.count('has no entry in index "small_pkey"') == 2, output


def purge_removes_an_entry_that_has_another_key(d):
    assert lose_a_write_of_the_index(d, "DELETE FROM small", "VACUUM FREEZE small", "VACUUM FREEZE small",
                                     "INSERT INTO small VALUES ('the second key')")[0] == 1
    d.start().run("DELETE FROM small", "VACUUM FREEZE small")
    d.stop()
    status, output = d.command("check")
    assert status == 0, output


def a_copy_with_holes_gets_its_blocks_back(d):
    before = d.path("data").stat().st_blocks * 512
    extents = {page.offset >> 20 for page in d.pages() if page.kind == TABLE}
    d.start().stop()
    assert d.path("data").stat().st_blocks * 512 >= max(before + 1, len(extents) << 20)


def all_groups_of_a_single_server_are_checked(d):
    with Directory(d.program, "--set", "debug_groups=2") as whole, Directory(d.program) as member:
        whole.start().run("CREATE TABLE t (k int PRIMARY KEY, v text) WITH (distributed_by = 'k')",
                          "INSERT INTO t SELECT i, 'spread' || 'value' FROM generate_series(1, 100) i")
        whole.stop()
        assert check_changes_nothing(whole) == 0
        member.data = str(whole.path("groups/2"))
        member.break_pages(lambda page: page.kind == TABLE and b"spreadvalue" in page.content)
        status, output = whole.command("check")
        assert status == 1 and "group 2: " in output and "all is well" not in output, output


def a_keyring_that_may_be_half_replaced_is_written_again(d):
    keys, old, new = pathlib.Path(d.folder, "keys"), "5a" * 32, "c3" * 32
    keys.touch(0o600)
    keys.write_text(f"{old}\n")
    d.options += ("--set", f"encryption_key_file={keys}")
    d.start().run("SELECT rustdb_encrypt('aes-256-gcm')")
    while d.value("SELECT state FROM rustdb_encryption") != "on":
        time.sleep(0.05)
    d.path("keyring.new").mkdir()
    keys.write_text(f"{new}\n{old}\n")
    d.run("SELECT pg_reload_conf()")
    assert "keep both until a reload succeeds" in d.log()
    while "host rules were read again" not in d.log():  # the server's own reload follows, and reads the keys too
        time.sleep(0.05)
    d.path("keyring.new").rmdir()
    d.path("keyring").write_bytes(b"what the failed write may have left")
    keys.write_text(f"{old}\n")
    d.run("SELECT pg_reload_conf()")
    d.kill()
    assert int(d.start().value(COUNT)) == ROWS


def pages_newer_than_a_cut_log_are_reported(d):
    d.options += ("--set", "buffer_write_strategy=write_through")
    d.start().run("CHECKPOINT", *(f"UPDATE item SET item_label = 'commit {n:02} of ten' WHERE id = {n * 200 + 1}"
                                  for n in range(10)), "CREATE TABLE late AS SELECT 1 AS n")
    d.kill()
    d.overwrite(*d.find_in_log(b"commit 03 of ten"), b"C")
    assert d.refusal()
    assert '"public.item" in database "postgres" has' in d.repair().partition("Lost")[2]
    assert int(d.value(COUNT)) == ROWS


def missing_newest_segment_stops_the_start(d):
    d.start().run(*(f"INSERT INTO item (note) VALUES ('part {n} ' || repeat('x', 4000000))" for n in range(4)))
    d.kill()
    name, _ = d.find_in_log(b"part 3 xxx")
    for later in d.segments()[d.segments().index(name):]:
        d.path(later).unlink()
    assert f'"{name}" at offset 0: the file is missing' in d.refusal()


def either_copy_of_the_control_file_will_do(d):
    for copy in 0, 1:
        d.start().run("CHECKPOINT", "INSERT INTO other SELECT generate_series(1, 100)",
                      *(f"UPDATE item SET note = repeat('{n}', 4000000) WHERE id = 7" for n in range(5)), "CHECKPOINT",
                      "INSERT INTO other VALUES (0)")
        d.kill()
        d.overwrite("control", copy * 4096, b"damage")
        assert int(d.start().value("SELECT count(*) FROM other")) == 100 + 101 * (copy + 1)
        d.stop()


def lost_small_files_are_restored(d):
    for name in "rustdb.version", "control", "catalog.root":
        kept = d.path(name).read_bytes()
        d.path(name).unlink()
        assert "rustdb repair" in d.refusal()
        d.path(name).write_bytes(kept)
    size = d.path("data").stat().st_size
    for name in "control", "rustdb.secret":
        d.path(name).unlink()
    assert "control file" in d.refusal() and d.path("data").stat().st_size == size
    for name in "rustdb.version", "catalog.root":
        d.path(name).unlink()
    assert "Nothing is lost" in d.repair()
    assert int(d.value(COUNT)) == ROWS


def damaged_line_of_the_configuration_is_commented_out(d):
    d.path("rustdb.conf").write_bytes(b"# a \0\0 comment\nwork_mem = 5MB\nport = \xff\n")
    assert "rustdb.conf" in d.refusal()
    assert 'Line 3 of "rustdb.conf"' in d.repair()
    assert d.value("SHOW work_mem") == "5MB"


def damaged_line_of_alter_system_is_commented_out(d):
    d.path("rustdb.auto.conf").write_bytes(b"cluster_name = 'a\\'\nwork_mem = '5\0\0\n")
    assert "rustdb.auto.conf" in d.refusal()
    assert 'Line 2 of "rustdb.auto.conf"' in d.repair()
    assert d.value("SHOW cluster_name") == "a\\"


def lost_log_of_a_stopped_server_is_replaced(d):
    shutil.rmtree(d.path("wal"))
    assert "rustdb repair" in d.refusal()
    assert "no commit is lost" in d.repair()
    assert int(d.value("INSERT INTO item DEFAULT VALUES", COUNT)) == ROWS + 1


def damaged_page_is_named_and_can_be_skipped(d):
    break_row(d)
    d.start()
    assert 'of table "item"' in error_of(d, COUNT)
    connection = d.connect()
    saved = int(connection.query("SET zero_damaged_pages = on;" + COUNT)[-1].rows[0][0])
    assert ROWS - 500 < saved < ROWS
    assert connection.query("SELECT stock FROM item WHERE id = 1500")[-1].rows == []
    assert 'of table "item"' in error_of(d, "SET ignore_checksum_failure = on;" + COUNT)
    connection.close()
    assert 'of table "item"' in error_of(d, "INSERT INTO item DEFAULT VALUES", COUNT)
    d.stop()
    assert f"{saved + 1} of about {ROWS + 1} rows are kept" in d.repair()


def rollback_at_start_passes_over_damaged_pages(d):
    unfinished = d.start().connect()
    unfinished.query("BEGIN; UPDATE item SET stock = 0;"
                     "INSERT INTO item (item_label, note) VALUES ('zz uncommitted', repeat('unfinished ', 4000))")
    d.run("CHECKPOINT")
    d.kill()
    broken = d.break_pages(lambda page: (page.kind == TABLE and b"label number 1500." in page.content)
                           or (page.kind == INDEX and b"zz uncommitted" in page.content)
                           or (page.kind == OVERFLOW and b"unfinished " in page.content))
    d.start().run("BEGIN; LOCK item; COMMIT")  # waits for the rollback
    assert d.value("INSERT INTO other VALUES (0)", "SELECT count(*) FROM other") == "101"
    d.kill()
    for page in broken:  # the damage passes, and the uncommitted changes must not come back with the pages
        d.overwrite("data", page.offset, page.content)
    assert "set aside" in error_of(d.start(), COUNT)
    assert d.value("SET zero_damaged_pages = on", COUNT + " WHERE stock = 0") == "0"
    d.stop()
    d.repair()
    assert d.value(COUNT + " WHERE stock = 0 OR item_label LIKE 'zz%'") == "0"


def deleted_rows_of_a_damaged_page_are_not_counted_by_their_entries(d):
    old = d.start().connect()
    old.query("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
    d.run("DELETE FROM item WHERE id = 1501", "CHECKPOINT")
    d.kill()
    break_row(d)
    for _ in range(2):
        d.start().run("VACUUM other")
        error_of(d, "SET enable_seqscan = off", COUNT + " WHERE id BETWEEN 1495 AND 1505")
        d.stop()
    d.repair()


def nor_are_those_of_a_page_that_a_rollback_has_set_aside(d):
    old, writer = d.start().connect(), d.connect()
    old.query("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
    d.run("DELETE FROM item WHERE id = 1501")
    writer.query("BEGIN; UPDATE item SET stock = 0 WHERE id = 1500")
    d.run("CREATE TABLE evicts AS SELECT i, repeat('x', 500) FROM generate_series(1, 100000) i",
          "UPDATE evicts SET i = -i", "CHECKPOINT")
    break_row(d)
    writer.query("ROLLBACK")
    assert "set aside" in error_of(d, "UPDATE item SET stock = 1 WHERE id = 1500")
    d.run("CHECKPOINT")
    d.kill()
    d.start().run("VACUUM other")
    error_of(d, "SET enable_seqscan = off", COUNT + " WHERE id BETWEEN 1495 AND 1505")


def prepared_transactions_outlive_damage_elsewhere(d):
    d.start().run("BEGIN; UPDATE item SET stock = 0; PREPARE TRANSACTION 'on item'",
                  "BEGIN; DELETE FROM other; PREPARE TRANSACTION 'on other'")
    d.stop()
    break_row(d)
    assert d.start().value("SELECT count(*) FROM pg_prepared_xacts") == "2"
    d.stop()
    assert '"on item" is rolled back' in d.repair()
    assert d.value(COUNT + " WHERE stock = 0") == "0"
    assert d.value("COMMIT PREPARED 'on other'", "SELECT count(*) FROM other") == "0"


def damaged_index_stops_neither_purge_nor_reindex(d):
    owner = next(page.object for page in d.pages() if page.kind == INDEX and b"label number" in page.content)
    d.break_pages(lambda page: page.kind == INDEX and page.object == owner)
    d.start()
    assert 'of index "item_item_label_key"' in error_of(d, "SELECT id FROM item WHERE item_label = 'label number 9.'")
    assert int(d.value("DELETE FROM item WHERE id <= 100", "VACUUM other", COUNT)) == ROWS - 100
    assert d.value("REINDEX TABLE item", "SELECT id FROM item WHERE item_label = 'label number 900.'") == "900"
    d.stop()
    assert "No damage" in d.repair()


def maps_and_indexes_are_rebuilt_without_loss(d):
    table = next(page.object for page in d.pages() if page.kind == TABLE and b"label number" in page.content)
    d.break_pages(lambda page: page.kind == EXTENT_MAP or (page.kind == OBJECT_HEADER and page.object == table))
    assert d.start().value("SELECT count(*) FROM other") == "100"
    d.stop()
    assert "Nothing is lost" in d.repair()
    assert d.run("SELECT count(*), max(length(note)) FROM item WHERE id > 0") == [(str(ROWS), "36000")]


def an_index_that_calls_a_function_is_left_to_reindex(d):
    valid = "SELECT indisvalid FROM pg_index WHERE indexrelid = 'loud'::regclass"
    d.start().run("CREATE FUNCTION shout(s text) RETURNS text IMMUTABLE RETURN upper(s)",
                  "CREATE UNIQUE INDEX loud ON item (shout(item_label))", "DELETE FROM item WHERE id <= 100")
    d.stop()
    assert "No damage" in d.repair()
    d.stop()
    d.break_pages(lambda page: page.kind == INDEX and b"LABEL NUMBER" in page.content)
    assert "invalid until REINDEX" in d.repair()
    assert (int(d.value(COUNT)), d.value(valid)) == (ROWS - 100, "f")
    assert d.value("REINDEX TABLE item", valid) == "t"


def rows_lost_with_the_map_of_a_catalog_table_are_reported(d):
    d.start().run("COMMENT ON TABLE item IS 'a remark of the owner'")
    d.stop()
    comments = next(page.object for page in d.pages()
                    if page.kind == TABLE and b"a remark of the owner" in page.content)
    d.break_pages(lambda page: page.kind == OBJECT_HEADER and page.object == comments)
    with Directory(d.program, like=d) as only_the_map:
        assert "Nothing is lost" in only_the_map.repair()
        assert only_the_map.value("SELECT obj_description('item'::regclass)") == "a remark of the owner"
    for page in list(d.pages()):
        if page.kind == TABLE and b"a remark of the owner" in page.content:
            d.overwrite("data", page.offset, bytes(len(page.content)))
    assert '"pg_description" of database "postgres" has lost its page map' in d.repair().partition("Lost")[2]
    assert d.value("SELECT obj_description('item'::regclass)") is None


def packed_rows_survive_a_rebuild(d):
    columns = ", ".join(f"c{n} text" for n in range(600))
    values = ", ".join(f"'v{n}'" for n in range(599))
    d.start().run(f"CREATE TABLE wide (label text PRIMARY KEY, {columns})",
                  f"INSERT INTO wide SELECT 'wide key ' || i, {values}, repeat('z', 50000) "
                  "FROM generate_series(1, 20) i", "ALTER TABLE wide DROP COLUMN c5")
    rows = "SELECT md5(string_agg(wide::text, '' ORDER BY label)) FROM wide"
    before = d.value(rows)
    d.stop()
    d.break_pages(lambda page: page.kind == INDEX and b"wide key" in page.content)
    assert "Nothing is lost" in d.repair()
    assert d.value(rows) == before


def rows_outlive_their_catalog_rows(d):
    d.break_pages(lambda page: page.kind == TABLE and b"item_label" in page.content)
    report = d.repair()
    name = d.value("SELECT relname FROM pg_class WHERE relname LIKE 'recovered%' AND relnatts = 4")
    assert name in report and int(d.value(f"SELECT count(*) FROM {name}")) == ROWS
    assert d.value("CREATE TABLE fresh (n int)", "SELECT count(*) > 300 FROM pg_class") == "t"


def list_of_storage_is_rebuilt_from_its_indexes(d):
    root = int.from_bytes(d.path("catalog.root").read_bytes()[16:24], "little")
    d.break_pages(lambda page: page.kind == TABLE and page.object == root)
    assert "rdb_storage" in d.refusal()
    d.repair()
    assert int(d.value("INSERT INTO item DEFAULT VALUES", COUNT)) == ROWS + 1


def repair_asks_keeps_the_originals_and_can_be_resumed(d):
    break_row(d)
    before = digest(d)
    for words, answer in (["--dry-run"], "yes\n"), ([], "no\n"):
        status, output = d.command("repair", *words, answer=answer)
        assert status == 1 and "rows are lost" in output and digest(d) == before, output
    assert d.command("repair", answer="yes\n")[0] == 0
    originals = d.path("before-repair-1")
    assert hashlib.md5((originals / "data").read_bytes()).digest() == before[d.path("data")]
    # As after an interruption between moving the old data file away and the new one in.
    originals.rename(d.path("repair.ready"))
    os.mkdir(d.path("repair.ready/new"))
    for name in "data", "wal":
        d.path(name).rename(d.path("repair.ready/new") / name)
    d.path("repair.ready/wal").rename(d.path("wal"))
    assert "not finished" in d.refusal()
    assert "interrupted" in d.repair() and (originals / "wal").is_dir()
    assert "in use" in d.command("repair", "--yes")[1]
    assert ROWS - 500 < int(d.value(COUNT)) < ROWS


TESTS = [
    damaged_log_stops_the_start_until_it_is_cut,
    a_check_never_writes,
    no_background_worker_commits_during_a_check,
    a_newer_page_outlives_a_check_and_a_server_that_reads_it,
    a_page_of_another_long_value_is_damage,
    a_repair_begins_the_history_anew,
    a_repair_that_changes_no_row_keeps_histories_and_slots,
    amcheck_finds_damage_in_a_running_server,
    rows_of_prepared_transactions_are_checked,
    purge_removes_an_entry_that_has_another_key,
    a_copy_with_holes_gets_its_blocks_back,
    all_groups_of_a_single_server_are_checked,
    a_keyring_that_may_be_half_replaced_is_written_again,
    pages_newer_than_a_cut_log_are_reported,
    missing_newest_segment_stops_the_start,
    either_copy_of_the_control_file_will_do,
    lost_small_files_are_restored,
    damaged_line_of_the_configuration_is_commented_out,
    damaged_line_of_alter_system_is_commented_out,
    lost_log_of_a_stopped_server_is_replaced,
    damaged_page_is_named_and_can_be_skipped,
    rollback_at_start_passes_over_damaged_pages,
    deleted_rows_of_a_damaged_page_are_not_counted_by_their_entries,
    nor_are_those_of_a_page_that_a_rollback_has_set_aside,
    prepared_transactions_outlive_damage_elsewhere,
    damaged_index_stops_neither_purge_nor_reindex,
    maps_and_indexes_are_rebuilt_without_loss,
    an_index_that_calls_a_function_is_left_to_reindex,
    rows_lost_with_the_map_of_a_catalog_table_are_reported,
    packed_rows_survive_a_rebuild,
    rows_outlive_their_catalog_rows,
    list_of_storage_is_rebuilt_from_its_indexes,
    repair_asks_keeps_the_originals_and_can_be_resumed,
]


def main():
    tests = [test for test in TESTS if len(sys.argv) < 3 or any(part in test.__name__ for part in sys.argv[2:])]
    print(f"1..{len(tests)}")
    with Directory(sys.argv[1]) as source:
        populate(source)
        for number, test in enumerate(tests, 1):
            title = f"{number} - {test.__name__.replace('_', ' ')}"
            try:
                with Directory(sys.argv[1], like=source) as directory:
                    test(directory)
                print("ok", title, flush=True)
            except Exception:
                print("not ok " + title, *traceback.format_exc().splitlines(), sep="\n# ", flush=True)


if __name__ == "__main__":
    main()
