"""`rustdb migrate` destroys nothing that the sender cannot replace, and starts nothing that cannot work.

    tests/wire/test_migrate_losses.py PROGRAM
"""
import contextlib
import pathlib
import select
import socket
import threading

import oracle
import tap
from answers import cells, value, wait_until
from moves import RULES, TRUST, Direction, Move, both_directions, dump, findings, migrate, ours


def refuses(x, name, *options, step="start"):
    error = x.run(step, "--wait", "300", *options, ok=False)[-1]["error"]
    assert f"{name} of the" in error and "cannot replace it" in error, error


def count(c, table):
    return int(value(c, f"select count(*) from {table}"))


def a_refused_replacement_drops_nothing():
    x = Direction("""create table t (id int primary key); insert into t values (1);
        create function fits(int) returns bool language sql as 'select true'""", True)
    before = dump(x.move.source)
    for change, undo, refused in (
            ("alter table t set (history = '1 day')", "alter table t reset (history)", ["TABLE public.t"]),
            ("alter table t add n int; create table new (a int) with (history = '1 day')", "drop table new",
             ["TABLE public.new"]),
            ("create view late as select from rustdb_subscriptions", "drop view late", ["VIEW public.late"])):
        x.sender.query(change)
        assert list(findings(x.start(ok=False))) == refused and dump(x.move.source) == before, change
        x.sender.query(undo)
    x.receiver.query("create or replace function fits(int) returns bool language sql as 'select false'")
    x.sender.query("alter table t add check (fits(id))")
    assert "violates check" in x.start(ok=False)[-1]["error"] and count(x.receiver, "t") == 1
    x.run("abort", "--wait", "1")

    x = Direction("create table t (id int primary key); insert into t values (1)", False)
    x.sender.query("alter table t add g gtsvector")
    assert list(findings(x.start("--skip-refused", ok=False))) == ["TABLE public.t"] and count(x.receiver, "t") == 1
    x.run("abort")


def rows_that_the_receiver_refuses_replace_none():
    for x in both_directions("create table t (a int); insert into t values (0);"
                             "alter table t add check (a > 0) not valid"):
        assert "violates check" in x.start("--copy-again", "t", ok=False)[-1]["error"]
        assert count(x.receiver, "t") == 1
        x.run("abort", "--wait", "1")


def accepted_rows_stay():
    for x in both_directions("create table t (id int primary key);"
                             "create table other (a int); insert into other values (1)"):
        x.receiver.query("insert into t values (1)")
        x.run("verify", "--wait", "300", "--accept", "ROW (1) of public.t")
        x.sender.query("grant select (id) on t to public; alter table other add b int")
        refuses(x, "TABLE public.t")
        refuses(x, "TABLE public.t", "--accept", "ROWS of public.t", "--copy-again", "t")
        assert count(x.receiver, "other") == 1
        x.start("--accept", "ROWS of public.t")
        x.sender.query("insert into t values (2)")
        wait_until(lambda x=x: count(x.receiver, "t") == 2, "the table is still followed")
        x.sender.query("alter table t add n int")
        refuses(x, "TABLE public.t")
        x.start("--copy-again", "t")
        x.run(x.last_step, "--wait", "300")


def an_own_column_keeps_its_values():
    for x in both_directions("""create table t (id int primary key) partition by list (id);
            create table part partition of t default; insert into t values (1)"""):
        x.receiver.query("alter table t add mine int; update t set mine = 7")
        for c in x.receiver, x.sender:
            c.query("alter table t add phone text")
        accepts = "--accept=TABLE public.t", "--accept=TABLE public.part"
        refuses(x, "TABLE public.part", *accepts)
        refuses(x, "TABLE public.part", *accepts, "--copy-again", "t")
        x.run("verify", "--wait", "300", *accepts)
        x.start(*accepts)
        x.sender.query("drop table part")
        refuses(x, "TABLE public.part", accepts[0])
        assert value(x.receiver, "select mine from t") == "7"
        x.run("abort", "--wait", "1")


def a_column_whose_name_the_sender_takes_keeps_its_values():
    for x in both_directions("create table t (id int primary key); insert into t values (1)"):
        x.receiver.query("alter table t add note text; update t set note = 'mine'")
        for change in "add note text", "alter note type varchar using 'theirs'":
            x.sender.query(f"alter table t {change}")
            refuses(x, "TABLE public.t")
        assert value(x.receiver, "select note from t") == "mine"
        x.start("--copy-again", "t")
        for c in x.receiver, x.sender:
            c.query("alter table t add n int, add at timestamptz default now(); update t set n = 1")
        x.run(x.last_step, "--wait", "300")


def an_own_table_keeps_its_rows():
    for x in both_directions(""):
        x.receiver.query("create table notes as select 1 as a; create unlogged table cache as select 1 as a")
        x.sender.query("create table notes (a int); create unlogged table cache (a int)")
        refuses(x, "TABLE public.notes")
        x.sender.query("alter table notes rename to other")
        refuses(x, "TABLE public.notes")
        x.receiver.query("alter table notes rename to mine")
        x.start()
        refuses(x, "TABLE public.cache", "--accept", "TABLE public.mine", step=x.last_step)
        assert count(x.receiver, "mine") == count(x.receiver, "cache") == 1
        x.start("--copy-again", "cache")
        x.run(x.last_step, "--wait", "300", "--accept", "TABLE public.mine")
        assert count(x.receiver, "cache") == 0


def own_large_objects_and_accepted_values_stay():
    for x in both_directions("select lo_from_bytea(5000, 'a'), lo_from_bytea(5001, 'a'); create sequence s"):
        x.receiver.query("select lo_put(5000, 0, 'b'), lo_from_bytea(5002, 'c'), setval('s', 9)")
        x.sender.query("select lo_put(5001, 0, 'd'), setval('s', 3)")
        accepts = ["--accept", "VALUE of public.s"]
        for name in "LARGE OBJECT 5000", "LARGE OBJECT 5002":
            refuses(x, name, *accepts, step=x.last_step)
            accepts += ["--accept", name]
        x.run(x.last_step, "--wait", "300", *accepts)
        assert cells(x.receiver, "select encode(lo_get(5000) || lo_get(5001) || lo_get(5002), 'escape'),"
                                 " nextval('s')") == [["bdc", "10"]]


def a_record_of_release_0_6_knows_its_copies():
    x = Move("create table t as select 1 as a")
    x.run("start", "--offline")
    x.here().query("drop table rustdb_migrate.delivered, rustdb_migrate.spared")
    x.there.query("alter table t alter a type int using 2")
    x.run("finish")
    assert x.is_equal("table t")


def the_way_back_first_checks_the_login():
    x = Move("create table t (a int); insert into t values (1)")
    x.run("start")
    here, role = x.here(), f"linked_{x.name}"
    here.query(f"create role {role} superuser login password 'right'")
    RULES.write_text(f"host all {role} all scram-sha-256\n{TRUST}", encoding="utf-8")
    here.query("select pg_reload_conf()")
    x.there.query("create table later (a int)")
    before = dump(x.source), dump(x.target)
    link = f"host=127.0.0.1 port={ours.port} dbname=new_{x.name} user={role} password="
    result = x.run("finish", "--way-back", "--link", link + "wrong", ok=False)[-1]
    assert "password" in result["advice"] and "trust" in result["advice"], result
    assert (dump(x.source), dump(x.target)) == before
    x.run("finish", "--way-back", "--link", link + "right")
    here.query(f"alter role {role} password 'new'; alter table t add b int")
    assert "cannot log in" in x.run("start", ok=False)[-1]["advice"] and count(x.there, "t") == 1
    x.run("abort", "--wait", "1")


@contextlib.contextmanager
def as_version_19():
    """Yields a folder with a socket that leads to the oracle, and that changes the version which it reports."""
    def relay(client):
        with client, socket.socket(socket.AF_UNIX) as real, contextlib.suppress(OSError):
            real.connect(f"{oracle.HOST}/.s.PGSQL.{oracle.PORT}")
            while data := (ready := select.select([client, real], [], [])[0][0]).recv(65536):
                head, name, tail = data.partition(b"server_version\0")
                (client if ready is real else real).sendall(head + name + b"19" + tail[2:] if name else data)

    def serve():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=relay, args=(listener.accept()[0],), daemon=True).start()
    with socket.socket(socket.AF_UNIX) as listener:
        pathlib.Path(ours.folder, "newer").mkdir()
        listener.bind(f"{ours.folder}/newer/.s.PGSQL.{oracle.PORT}")
        listener.listen()
        threading.Thread(target=serve, daemon=True).start()
        yield f"{ours.folder}/newer"


def a_newer_source_is_refused():
    x = Move("create table t as select 1 as a")
    with as_version_19() as folder:
        x.source += f" host={folder}"
        for step in "check", "start":
            result = x.run(step, ok=False)[-1]
            assert "PostgreSQL 19" in result["error"] and "--accept 'VERSION 19'" in result["advice"], result
        assert cells(ours.connect(), f"select from pg_database where datname = 'new_{x.name}'") == []
        events = x.run("start", "--offline", "--accept", "VERSION 19", "--pg-dump", "false", ok=False)
        assert "VERSION 19" in findings(events, "warning") and "pg_dump" in events[-1]["error"], "it has gone on"
        migrate("abort", "--from", x.source)


oracle.connect().query("alter system set wal_retrieve_retry_interval = '200ms'")
oracle.connect().query("select pg_reload_conf()")
with ours:
    tap.run(a_refused_replacement_drops_nothing, rows_that_the_receiver_refuses_replace_none, accepted_rows_stay,
            an_own_column_keeps_its_values, a_column_whose_name_the_sender_takes_keeps_its_values,
            an_own_table_keeps_its_rows, own_large_objects_and_accepted_values_stay,
            a_record_of_release_0_6_knows_its_copies, the_way_back_first_checks_the_login, a_newer_source_is_refused)
