"""Backups, restores and dumps of a cluster whose databases are spread over its groups.

    tests/cluster/test_database_backups.py PROGRAM [all]

`all` also restores to each stage of a move, and group by group into a new cluster.
"""
import contextlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import tap
from cluster import Cluster, wait_until
from commit_steps import Steps
from damage import Directory
from database_moves import STAGES, SWITCHING, await_stage, stopping_at
from placement import SPREAD, create_databases, spread_cluster
from restoring import Archiving, restored, rustdb

PROGRAM, ALL = os.path.abspath(sys.argv[1]), sys.argv[2:] == ["all"]
OPTIONS = "--set", "max_prepared_transactions=1"
DATABASES = {"shop": 2, "mail": 3, "wiki": 1}  # and their groups
SCHEMA = """CREATE TABLE notes (id serial PRIMARY KEY, body text);
            INSERT INTO notes (body) SELECT current_database() FROM generate_series(1, 100)"""
STATE = "SELECT count(*), max(id), min(body) FROM notes"
WAIT = "SELECT rustdb_cluster_wait()"
INSERTS = "SELECT new FROM rustdb_changes('{kept}') WHERE op = 'insert'"


def ask(server, sql, database="postgres", **more):
    with contextlib.closing(server.connect(database=database, **more)) as connection:
        return [tuple(v and v.decode() for v in row) for row in connection.query(sql)[-1].rows]


def sql(text, database="postgres"):
    return ask(c.leader(), text, database)


def login():
    return "--host", c.leader().host, "--port", c.leader().port, "-U", "postgres"


def back_up(name):
    rustdb(PROGRAM, "backup", *login(), "--to", FOLDER / name)
    return FOLDER / name


def state_of(server):
    names = ask(server, "SELECT datname FROM pg_database WHERE oid >= 16384 ORDER BY 1")
    return [(name, ask(server, STATE, name)) for name, in names]


def now():
    return sql("SELECT clock_timestamp()")[0][0]


def write_everywhere():
    """Returns the state afterwards, and a time at which it held."""
    for name in DATABASES:
        sql("INSERT INTO notes (body) VALUES ('zzz')", name)
    return state_of(c.leader()), now()


def archived():
    sql("SELECT pg_switch_wal()")
    return "--archive", FOLDER / "archive"


def move(name, group):
    sql(f"SELECT rustdb_move_database('{name}', {group})")
    c.settle()


def burn_up_to(xid, database):
    sql(f"DO $$ BEGIN WHILE txid_current() < {xid} - 1 LOOP COMMIT; END LOOP; END $$", database)


def highest_xid():
    return max(int(sql("SELECT txid_current()", name)[0][0]) for name in DATABASES)


def expect_restore(state, backup, *words):
    with restored(PROGRAM, backup, *words) as copy:
        assert not copy.path("groups").exists()
        assert state_of(copy) == state
        for name in DATABASES:
            ask(copy, "INSERT INTO notes DEFAULT VALUES; CREATE TABLE more ()", name)


def refusal(*words, status=1):
    with Archiving(PROGRAM) as copy:
        return copy.refuses(FIRST, *words, status=status)


def a_restore_brings_every_database_home():
    sql("CREATE TABLE kept (n int) WITH (history = '1 day'); INSERT INTO kept VALUES (1)", "mail")
    sql("SELECT pg_create_logical_replication_slot('reader', 'pgoutput')", "mail")
    state, _ = write_everywhere()
    with Archiving(PROGRAM, "--set", "archive_directory=") as copy:
        told = copy.restore(FIRST, *archived())
        assert 'The history of table public.kept in database "mail" is not restored' in told
        assert state_of(copy.start()) == state and not copy.path("groups").exists()
        assert ask(copy, "BEGIN; INSERT INTO kept VALUES (2); COMMIT;" + INSERTS, "mail") == [('{"n": 2}',)]
        copy.stop_and_check()
    sql("SELECT pg_drop_replication_slot('reader'); DROP TABLE kept", "mail")


def a_transaction_is_found_by_its_database():
    """An earlier transaction of another group has the same number."""
    def delete(database):
        (xid,), = sql("DELETE FROM notes WHERE id = (SELECT min(id) FROM notes) RETURNING txid_current()", database)
        return int(xid)

    xid = max(delete(name) for name in DATABASES) + 500
    burn_up_to(xid, "mail")
    sql("DO $$ BEGIN FOR i IN 1..100 LOOP UPDATE notes SET body = body WHERE id = 50; COMMIT; END LOOP; END $$", "mail")
    burn_up_to(xid, "shop")
    state, _ = write_everywhere()
    xid = delete("shop")
    target = *archived(), "--before-xid", xid
    expect_restore(state, FIRST, *target, "--database", "shop")
    rustdb(PROGRAM, "restore", "--backup", FIRST, *target, "--table", "notes", "--database", "shop", *login())
    assert sql(STATE + "_restored", "shop") == dict(state)["shop"] != sql(STATE, "shop")
    assert 'does not commit in database "nothing"' in refusal(*target, "--database", "nothing")
    at_home = delete("wiki")
    assert "needs --database" in refusal(*archived(), "--before-xid", at_home)
    assert "goes with" in refusal("--database", "shop", status=2)
    assert "Use --to-time or --before-xid" in refusal(*archived(), "--to-lsn", "0/1")


def a_transaction_is_found_after_a_move():
    move("shop", 3)
    state, _ = write_everywhere()
    (xid,), = sql("DELETE FROM notes WHERE id = 60 RETURNING txid_current()", "shop")
    move("shop", 2)
    expect_restore(state, FIRST, *archived(), "--before-xid", xid, "--database", "shop")


def a_transaction_of_another_database_in_the_group_is_not_taken():
    highest = highest_xid()
    move("mail", 2)
    burn_up_to(highest + 500, "mail")  # No other group has the numbers that follow.
    state, _ = write_everywhere()
    (deleted,), = sql("DELETE FROM notes WHERE id = 65 RETURNING txid_current()", "mail")
    (defined,), = sql("CREATE TABLE brief (); INSERT INTO brief SELECT RETURNING txid_current()", "mail")
    (shared,), = sql("CREATE ROLE nobody; SELECT txid_current()", "mail")
    sql("DROP TABLE brief; DROP ROLE nobody", "mail")
    move("mail", 3)
    for xid in deleted, defined:
        assert 'does not commit in database "shop"' in refusal(*archived(), "--before-xid", xid, "--database", "shop")
    expect_restore(state, FIRST, *archived(), "--before-xid", deleted, "--database", "mail")
    with restored(PROGRAM, FIRST, *archived(), "--before-xid", shared, "--database", "mail") as copy:
        assert ask(copy, "SELECT to_regclass('brief'), to_regrole('nobody')", "mail") == [("brief", None)]


def a_dump_has_each_database_once():
    dump = subprocess.run(["pg_dumpall", *map(str, login())], capture_output=True, text=True, check=True).stdout
    assert sorted(re.findall(r"^CREATE DATABASE (\w+)", dump, re.MULTILINE)) == sorted(DATABASES)
    with Archiving(PROGRAM).start() as copy:
        subprocess.run(["psql", "-Xq", *copy.login()], input=dump, capture_output=True, text=True, check=True)
        assert state_of(copy) == state_of(c.leader())


def each_stage_of_a_move_is_restored():
    if b"move_stages" not in pathlib.Path(PROGRAM).read_bytes():
        raise tap.Skip("only a build with slow checks stops a move")
    for stage, goal in zip(STAGES, (3, 1, 2) * len(STAGES)):
        with contextlib.closing(c.leader().connect()) as admin, stopping_at(admin, stage):
            state, moment = write_everywhere()
            sql(f"SELECT rustdb_move_database('shop', {goal})")
            await_stage(admin, stage)
            state, moment = (state, now()) if stage == SWITCHING else write_everywhere()
            backup = back_up(f"stage-{stage}")
        c.settle()
        write_everywhere()
        expect_restore(state, backup)
        expect_restore(state, FIRST, *archived(), "--to-time", moment)
    move("shop", 2)


def a_backup_within_the_change_of_owner_has_the_database_once():
    if b"move_stages" not in pathlib.Path(PROGRAM).read_bytes():
        raise tap.Skip("only a build with slow checks stops a commit")
    with Archiving(PROGRAM, *SPREAD, "--set", "debug_groups=3") as s:
        steps = Steps(s, skew_ms=0)
        create_databases(s.start(), *DATABASES)
        s.run(SCHEMA, database="wiki")
        for step, group in ("prepared", 1), ("durable", 1), ("finish", 2):
            with contextlib.closing(s.connect()) as admin, contextlib.ExitStack() as holding:
                with stopping_at(admin, SWITCHING):
                    s.run("SELECT rustdb_move_database('wiki', 2)")
                    await_stage(admin, SWITCHING)
                    holding.enter_context(steps.doing("hold", (step, group)))
                steps.await_held(step, group)
                backup = s.backup(step)
            s.run(WAIT, "SELECT rustdb_move_database('wiki', 1)", WAIT)
            with restored(PROGRAM, backup) as copy:
                assert copy.run(STATE, database="wiki") == s.run(STATE, database="wiki")
            rustdb(PROGRAM, "restore", "--backup", backup, "--table", "notes", "--as", step, "-d", "wiki", *s.login())
            assert s.run(f'SELECT count(*) FROM "{step}"', database="wiki") == [("100",)]


def each_group_is_restored_on_a_node_of_its_own():
    sql("CREATE TABLE kept (n int) WITH (history = '1 day'); INSERT INTO kept VALUES (1)", "mail")
    burn_up_to(highest_xid() + 100, "mail")  # A number that the database had in its earlier group would be ambiguous.
    state, _ = write_everywhere()
    (xid,), = sql("DELETE FROM notes WHERE id = 70 RETURNING txid_current()", "mail")
    source = "restore", "--backup", FIRST, *archived()
    with contextlib.ExitStack() as stack:
        new = stack.push(Cluster(PROGRAM, "--set", "buffer_pool_size=16MB", "--set", "archive_directory=", size=0))
        home = new.new_node()
        told = rustdb(PROGRAM, *source, "--data", home.data, "--group", 1, "--before-xid", xid, "--database", "mail")
        home.start()
        for group, moment in re.findall(r"--group (\d+) --moment (\S+)", told):
            node = new.invite()
            rustdb(PROGRAM, *source, "--data", node.data, "--group", group, "--moment", moment)
            node.start()
        new.settle()
        assert wait_until(lambda: state_of(new.leader()), "the databases") == state
        assert ask(new.leader(), INSERTS, "mail") == [('{"n": 1}',)]
    sql("DROP TABLE kept", "mail")


def a_prepared_transaction_keeps_its_database_until_it_ends():
    state, _ = write_everywhere()
    sql("BEGIN; CREATE TABLE promised (); PREPARE TRANSACTION 'open'", "shop")
    with Archiving(PROGRAM, "--set", "archive_directory=") as copy:
        assert "have not moved" in copy.restore(FIRST, *archived())
        sql("ROLLBACK PREPARED 'open'", "shop")
        assert copy.start().run("SELECT gid, database FROM pg_prepared_xacts") == [("open", "shop")]
        copy.run("COMMIT PREPARED 'open'")
        assert wait_until(lambda: state_of(copy), "the move") == state
        assert copy.run("TABLE promised", database="shop") == []


def a_restore_ends_although_a_move_fails_again_and_again():
    function = "CREATE OR REPLACE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN {}; END'"
    sql(f"{function.format('$1')}; CREATE INDEX ON notes (f(id)); {function.format('$1 / 0')}", "shop")
    backup = back_up("failing")
    sql("DROP FUNCTION f CASCADE", "shop")
    with Archiving(PROGRAM, "--set", "archive_directory=") as copy:
        told = copy.restore(backup)
        assert "division by zero" in told and "have not moved" in told
        assert ask(copy.start(), STATE, "mail") == sql(STATE, "mail")


def an_encrypted_backup_is_searched():
    key = FOLDER / "key"
    key.write_text(os.urandom(32).hex() + "\n", encoding="utf-8")
    key.chmod(0o600)
    for node in c.nodes:
        ask(node, f"ALTER SYSTEM SET encryption_key_file = '{key}'", cluster_route="local")
        ask(node, "SELECT pg_reload_conf()", cluster_route="local")
    sql("SELECT rustdb_encrypt()")
    wait_until(lambda: sql("SELECT pages_left FROM rustdb_encryption", "shop") == [("0",)], "the encryption")
    backup = back_up("encrypted")
    state, _ = write_everywhere()
    (xid,), = sql("DELETE FROM notes WHERE id = 80 RETURNING txid_current()", "shop")
    expect_restore(state, backup, *archived(), "--before-xid", xid, "--database", "shop", "--key-file", key)


def a_node_is_checked_with_all_its_groups():
    node = c.followers()[0]
    assert node.stop() == 0
    rustdb(PROGRAM, "check", node.data)
    node.start()


def the_groups_of_one_server_are_checked_and_repaired():
    with Archiving(PROGRAM, *SPREAD, "--set", "debug_groups=3").start() as s:
        create_databases(s, *DATABASES)
        s.run("CREATE TABLE hit AS SELECT 'needle'", "CHECKPOINT", database="wiki")
        s.stop_and_check()
        s.break_pages(lambda page: b"needle" in page.content)
        assert s.command("check")[0] == 1
        s.repair()
        assert s.value("SELECT count(*) FROM pg_database WHERE oid >= 16384") == "3"
        assert s.stop() == 0
        with Directory(PROGRAM) as second:
            second.data = s.path("groups/2")
            second.break_pages(lambda page: b"pg_description" in page.content)
            assert second.command("check")[0] == 1
            assert second.command("repair", "--yes")[0] == 0


SHORT = a_restore_brings_every_database_home, a_transaction_is_found_by_its_database, a_dump_has_each_database_once
LONG = (a_transaction_is_found_after_a_move, a_transaction_of_another_database_in_the_group_is_not_taken,
        each_stage_of_a_move_is_restored,
        a_backup_within_the_change_of_owner_has_the_database_once,
        each_group_is_restored_on_a_node_of_its_own, a_node_is_checked_with_all_its_groups,
        a_prepared_transaction_keeps_its_database_until_it_ends, the_groups_of_one_server_are_checked_and_repaired,
        a_restore_ends_although_a_move_fails_again_and_again, an_encrypted_backup_is_searched)
os.environ["RDB_PLANT"] = "move_stages"
with (tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder,
      spread_cluster(PROGRAM, *OPTIONS, "--set", f"archive_directory={folder}/archive") as c):
    FOLDER = pathlib.Path(folder)
    create_databases(c.leader(), *DATABASES)
    for database in DATABASES:
        sql(SCHEMA, database)
    FIRST = back_up("first")
    tap.run(*SHORT, *(LONG if ALL else ()))
