"""The statement firewall: what it learns, what it refuses, and that no other statement leads around it.

    tests/wire/test_statement_firewall.py PROGRAM
"""
import concurrent.futures
import subprocess
import sys

import tap
import web
import protocols
from protocols import sqlstate
from server import Server

STATEMENTS_MAX = 5000


def administer(sql):
    return web.query(server, sql, user="admin").rows


def learner(name):
    administer(f"create user {name} in role pg_developer; alter role {name} set statement_firewall = learn")
    return server.connect(name)


def enforced(name):
    administer(f"alter role {name} set statement_firewall = enforce")
    return server.connect(name)


def learnt(name):
    return [text for [text] in administer(
        f"select statement from rustdb_allowed_statements where role = '{name}' order by learnt_at")]


def what_one_protocol_learns_holds_on_all():
    learner("app")
    assert web.query(server, "select v from t where id = $1", [1], user="app").status == 200
    enforced("app")
    for name in protocols.NAMES:
        with protocols.client(server, name, "app") as run:
            for key in range(3):  # the third time a text comes from the session's cache
                assert run(f"SELECT v /* c */ from T where id = {key};") == "", name
                assert run(f"select v from t where id = {key} or true") == "42501", name
            assert run("select * from missing") == run("delete from t") == "42501", name
    assert learnt("app") == ["select v from t where id = $1"]
    assert administer("select count(*) > 0 from rustdb_audit where role = 'app' and class = 'denied'") == [[True]]


def it_holds_for_the_extended_protocol():
    def pgbench(sql, mode):
        return subprocess.run(["pgbench", "-h", server.folder, "-p", str(server.port), "-U",
                               "bench", "-n", "-t", "3", "-M", mode, "-D", "key=1", "-f", "-", "postgres"],
                              input=sql + ";\n", capture_output=True, text=True, check=False)
    tap.need_pgbench()
    learner("bench")
    assert pgbench("select v from t where id = :key", "prepared").returncode == 0
    enforced("bench")
    for mode in ("simple", "extended", "prepared"):
        assert pgbench("select v from t where id = :key", mode).returncode == 0, mode
        assert "statement firewall" in pgbench("select v from t where id > :key", mode).stderr, mode


def it_learns_in_any_transaction_and_survives_a_crash():
    c = learner("rolled")
    c.query("begin read only; select count(*) from t where v = 'secret'; rollback")
    c.query("begin isolation level serializable; insert into t values (9, 'x')")
    assert sqlstate(c, "select 1 / 0") == "22012"
    server.kill()
    server.start()
    assert learnt("rolled") == ["select count(*) from t where v = $1", "insert into t values ($1, $2)",
                                "select $1 / $2"]
    c = enforced("rolled")
    c.query("begin; savepoint any_name; insert into t values (8, 'y'); release any_name")
    assert sqlstate(c, "truncate t") == "42501"
    c.query("rollback")


def no_statement_leads_around_it():
    wrappers = ["prepare p as {}", "explain {}", "explain analyze {}", "copy ({}) to stdout",
                "declare c cursor with hold for {}", "create temp table made as {}",
                "do $$ begin create temp table done as {}; end $$", "do 'begin create temp table done2 as {}; end'"]
    good, bad = "select id from t", "select v from t"
    c = learner("wrapped")
    for wrapper in wrappers:
        c.query(wrapper.format(good))
    executions = ["execute p", "explain analyze execute p",
                  "create temp table executed as execute p; drop table executed"]
    c.query(";".join(executions) + f"; {good}")
    c = enforced("wrapped")
    for wrapper in wrappers:
        assert sqlstate(c, wrapper.format(bad)) == "42501", wrapper
        assert sqlstate(c, wrapper.format(good)) == "", wrapper
    c.query(";".join(executions) + "; fetch 1 from c; close c")
    assert sqlstate(c, f"{good}; {bad}") == "42501"
    administer("select rustdb_forget_statement(role, fingerprint) from rustdb_allowed_statements "
               "where statement like 'prepare p%'")
    for sql in executions:
        assert sqlstate(c, sql) == "42501", sql


def a_role_cannot_lift_it_even_with_learnt_statements():
    attempts = ["set statement_firewall = off", "reset statement_firewall", "select set_config('statement_firewall', "
                "'off', false)", "alter role current_user reset statement_firewall"]
    harmless = ["reset all", "discard all", "alter role current_user reset all", "set role pg_regular"]
    c = learner("lifter")
    assert [sqlstate(c, sql) for sql in attempts + harmless] == ["42501"] * 4 + [""] * 4
    c = enforced("lifter")
    assert [sqlstate(c, sql) for sql in attempts + harmless] == ["42501"] * 4 + [""] * 4
    assert sqlstate(c, "select 1") == sqlstate(server.connect("lifter"), "select 1") == "42501"


def forgetting_is_transactional_and_reaches_open_sessions():
    learner("forgetful").query("select 1; select 1, 2")
    c, admin = enforced("forgetful"), server.connect("admin")
    assert sqlstate(server.connect("plain"), "select rustdb_forget_statements('forgetful')") == "42501"
    assert web.query(server, "select * from rustdb_allowed_statements", user="plain").rows == []
    admin.query("begin; select rustdb_forget_statements('forgetful')")
    assert sqlstate(c, "select 1") == ""
    admin.query("rollback")
    assert sqlstate(c, "select 1") == sqlstate(c, "select 1") == ""
    assert administer("select rustdb_forget_statements('forgetful'), rustdb_forget_statement('forgetful', 1)") == \
        [[2, False]]
    assert sqlstate(c, "select 1") == "42501"


def sessions_learn_side_by_side_up_to_the_limit():
    def send(first):
        c, warnings = server.connect("many"), []
        c.on_notice = warnings.append
        c.query("select 0;" + ";".join(f"select 1 as c{i}" for i in range(first, STATEMENTS_MAX + 7, 8)))
        return len(warnings)
    c = learner("many")
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        assert sum(pool.map(send, range(8))) == 8
    assert len(learnt("many")) == STATEMENTS_MAX
    administer("select rustdb_forget_statements('many')")
    c.query("select " + ", ".join(f'1 as "é{i}"' for i in range(500)))
    assert [len(text.encode()) <= 2048 for text in learnt("many")] == [True]


def a_superuser_can_always_turn_it_off():
    c = server.connect(statement_firewall="enforce")
    assert sqlstate(c, "select 1") == "42501"
    c.query("set statement_firewall = off; select 1")


def it_holds_for_replication_commands():
    server.connect().query("create user copier replication; alter role copier set statement_firewall = learn")
    c = server.connect("copier", replication="database")
    c.query("IDENTIFY_SYSTEM")
    c.query("CREATE_REPLICATION_SLOT first TEMPORARY LOGICAL pgoutput")
    c.close()
    assert learnt("copier") == ["IDENTIFY_SYSTEM", "CREATE_REPLICATION_SLOT LOGICAL"]
    server.connect().query("alter role copier set statement_firewall = enforce")
    c = server.connect("copier", replication="database")
    assert sqlstate(c, "CREATE_REPLICATION_SLOT second TEMPORARY LOGICAL pgoutput") == ""
    assert sqlstate(c, "START_REPLICATION SLOT second LOGICAL 0/0") == "42501"
    c.close()
    c = server.connect("copier", replication="true")
    assert sqlstate(c, "IDENTIFY_SYSTEM") == "" and sqlstate(c, "BASE_BACKUP") == "42501"


with Server(sys.argv[1]) as server:
    server.connect().query("create user admin in role pg_administrator; create user plain;"
                           "create table t (id int, v text); insert into t values (1, 'a')")
    tap.run(what_one_protocol_learns_holds_on_all, it_holds_for_the_extended_protocol,
            it_learns_in_any_transaction_and_survives_a_crash,
            no_statement_leads_around_it, a_role_cannot_lift_it_even_with_learnt_statements,
            forgetting_is_transactional_and_reaches_open_sessions, sessions_learn_side_by_side_up_to_the_limit,
            a_superuser_can_always_turn_it_off, it_holds_for_replication_commands)
