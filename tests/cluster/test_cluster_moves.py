"""Sessions follow a switchover of home with their state, unless they are pinned or have lost their rights.

    tests/cluster/test_cluster_moves.py PROGRAM

test_shard_leads.py has the sessions of further groups.
"""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import socket
import struct
import sys
import tempfile
import threading
import time
import unittest.mock

import psycopg2

import tap
import web
from answers import one, sqlstate
from cluster import PATIENCE_SECONDS, Cluster, prolong_hold, wait_until

PROGRAM = sys.argv[1]
SETTINGS = ("buffer_pool_size=16MB", "cluster_election_timeout=5s", "cluster_drain_timeout=1min")
OPTIONS = [word for setting in SETTINGS for word in ("--set", setting)]
RULES = "host all proved all scram-sha-256\nhost all all all trust\n"


def message(kind, body=b""):
    return kind + struct.pack("!i", len(body) + 4) + body


def parse(session, name, text):
    session.sock.sendall(message(b"P", f"{name}\0{text}\0\0\0".encode()) + message(b"S"))
    session.read_results()


def execute(session, name, value):
    """The columns that Describe gives for the statement, and its rows."""
    bind = f"\0{name}\0".encode() + struct.pack("!hhi", 0, 1, len(value)) + value + b"\0\0"
    session.sock.sendall(message(b"D", f"S{name}\0".encode()) + message(b"B", bind) + message(b"E", bytes(5))
                         + message(b"S"))
    (result,) = session.read_results()
    return result.columns, result.rows


def front_of(cluster):
    return cluster.followers()[0]


def connect(node, **more):
    return stack.enter_context(contextlib.closing(node.connect(timeout=PATIENCE_SECONDS, **more)))


def begin_switch(cluster, front):
    """To the follower that is not `front`, which is returned."""
    (target,) = (node for node in cluster.followers() if node is not front)
    wait_until(lambda: front.rows(f"select rustdb_switchover({target.node_id()})"), "a job")
    return target


def await_switch(cluster, target):
    wait_until(lambda: [node for node in cluster.nodes if node.role() == "leader"] == [target], "the switchover")
    cluster.settle()


def switch(cluster, front):
    await_switch(cluster, begin_switch(cluster, front))


@contextlib.contextmanager
def held_by(call, line="handing the lead to"):
    """The leader of `c` holds new transactions back for this call, and hands over after the block."""
    old = c.leader()
    obstacle, handed = connect(old, cluster_route="leader"), old.log().count(line)
    prolong_hold(obstacle)
    wait_until(lambda: old.rows(f"select {call}"), "a job")
    wait_until(lambda: old.log().count(line) > handed, "the hold")
    yield
    obstacle.close()


def the_state_follows_three_moves():
    front = front_of(c)
    front.rows("""create role clerk; create role ada login in role clerk connection limit 1;
                  alter role ada set work_mem = '5MB'; create sequence s; grant all on s to clerk;
                  create type mood as enum ('low'); create table gone (a int); create table widened (a int);
                  grant all on gone, widened to clerk""")
    s = connect(front, user="ada", application_name="till", client_encoding="LATIN1")
    s.query("""set role clerk; set work_mem = '7MB'; set app.tenant = 42; set app.unset = 1; reset app.unset;
               set datestyle = 'german'; set random_page_cost = 1.23456789; set application_name = other;
               select nextval('s'), nextval('s'); prepare twice(int) as select 2 * $1;
               prepare of_gone as table gone; prepare of_widened as table widened; select setseed(0.5)""")
    first_random = one(s, "select random()")
    s.query("select setseed(0.5); set local role none; set local app.tenant = 0")
    parse(s, "named", "select $1::int + 1 as n, 'low'::mood, chr(228)")
    parse(s, "empty", "")
    parse(s, "long", f"select $1::int + length('{'x' * 300000}')")
    state = """select row(current_user, session_user, currval('s'), lastval(), current_setting('app.tenant'),
                          current_setting('app.unset'), inet_client_port(), pg_backend_pid(),
                          array(select row(name, setting, source, reset_val) from pg_settings
                                where source in ('session', 'user', 'client')),
                          array(select row(name, md5(statement), prepare_time, parameter_types, from_sql)
                                from pg_prepared_statements order by name))"""
    before = one(s, state), execute(s, "named", b"1"), dict(s.parameters)
    front.rows("drop table gone; alter table widened add b int; alter role ada set work_mem = '1MB'")
    for stays_follower in (front, front, None):
        parse(s, "", "select $1::text")
        switch(c, stays_follower or next(node for node in c.followers() if node is not front))
        assert execute(s, "", b"unnamed")[1] == [[b"unnamed"]]
        after = one(s, state), execute(s, "named", b"1"), s.parameters
        assert after == before, (before, after)
        assert one(s, "select rustdb_node_id()") == str(c.leader().node_id())
    assert c.leader() is front
    assert (one(s, "execute twice(4)"), one(s, "select random()")) == ("8", first_random)
    assert execute(s, "long", b"1")[1] == [[b"300001"]]
    assert (sqlstate(s.query, "execute of_gone"), sqlstate(s.query, "execute of_widened")) == ("42P01", "0A000")
    s.query("discard all")
    assert one(s, "select current_user || current_setting('work_mem')") == "ada5MB"


def the_leaders_own_clients_stay_connected():
    old = c.leader()
    sessions, pinned = [connect(old) for _ in range(20)], connect(old)
    pinned.query("listen news")
    for number, s in enumerate(sessions):
        s.query(f"set app.tenant = {number}; prepare tenant as select current_setting('app.tenant')")
    sessions[0].query(f"select rustdb_switchover({(target := front_of(c)).node_id()})")
    await_switch(c, target)
    assert [one(s, "execute tenant") for s in sessions] == [str(number) for number in range(20)]
    assert {one(s, "select rustdb_node_id()") for s in sessions} == {str(target.node_id())}
    assert sqlstate(pinned.read_results) == "57P01"


def a_login_at_the_leader_waits_for_the_next_one():
    old, target = c.leader(), front_of(c)
    with concurrent.futures.ThreadPoolExecutor() as threads, held_by(f"rustdb_switchover({target.node_id()})"):
        login = threads.submit(old.rows, "select rustdb_node_id()")
        assert not concurrent.futures.wait([login], timeout=3).done
    await_switch(c, target)
    assert login.result() == [(str(target.node_id()),)]


def libpq(wanted):
    """A connection by the route `direct` to the first host that has the wanted role."""
    connection = psycopg2.connect(
        host=",".join(node.host for node in c.nodes), port=",".join(str(node.port) for node in c.nodes),
        user="postgres", dbname="postgres", options="-ccluster_route=direct", target_session_attrs=wanted)
    return stack.enter_context(contextlib.closing(connection))


def handshakes(node):
    metrics = web.request(node, "GET", "/metrics").body
    return int(re.findall(rb"\nrustdb_cluster_relay_handshakes_total (\d+)", metrics)[0])


def direct_sessions_need_no_relay_and_follow_the_leader():
    def write():
        while not stop.is_set():
            with writer, writer.cursor() as cursor:
                cursor.execute("insert into written values (rustdb_node_id())")
            commits.append(1)

    def place_of(connection):
        with connection, connection.cursor() as cursor:
            cursor.execute("select rustdb_node_id(), pg_is_in_recovery()")
            return cursor.fetchone()

    old, stop, commits = c.leader(), threading.Event(), []
    old.rows("create table written (node bigint)")
    before = [handshakes(node) for node in c.nodes]
    writer, reader = libpq("primary"), libpq("standby")
    (target,) = (node for node in c.followers() if node.port == reader.info.port)
    assert writer.info.port == old.port and [handshakes(node) for node in c.nodes] == before
    assert sqlstate(connect(target, cluster_route="direct").query, "insert into written values (0)") == "25006"
    answer = web.request(target, "POST", "/query", "insert into written values (0)", {"rustdb-cluster-route": "direct"})
    assert answer.status == 200, answer.body
    with concurrent.futures.ThreadPoolExecutor() as threads:
        writing = threads.submit(write)
        try:
            for leader in target, old:  # The reader moves too, because its node has led in between.
                wait_until(lambda leader=leader: old.rows(f"select rustdb_switchover({leader.node_id()})"), "a job")
                await_switch(c, leader)
                assert place_of(reader) == (leader.node_id(), False)
                wait_until(lambda goal=len(commits) + 2: writing.done() or len(commits) >= goal, "more commits")
        finally:
            stop.set()
        writing.result()
    assert old.rows("select count(*), count(distinct node) from written where node <> 0") == [(str(len(commits)), "2")]


def leave(session):
    """Ends the session, and returns when its node has closed the connection."""
    session.sock.sendall(message(b"X"))
    assert session.sock.recv(1) == b""


def relayed_logins_share_one_handshake_and_nothing_else():
    front = front_of(c)
    front.rows("create role visitor login")
    state = """select row(current_user, inet_client_port(), current_setting('app.secret', true), to_regclass('mine'),
                          (select count(*) from pg_prepared_statements), (select count(*) from pg_listening_channels()),
                          (select count(*) from pg_locks where locktype = 'advisory'))"""
    leave(connect(front))
    before, pids = handshakes(front), set()
    for user in ("postgres", "visitor") * 10:
        s = connect(front, user=user)
        assert one(s, state) == f"({user},{s.sock.getsockname()[1]},,,0,0,0)"
        pids.add(one(s, "select pg_backend_pid()"))
        s.query("""set app.secret = 1; create temp table mine (); prepare p as select; listen news; commit;
                   select pg_advisory_lock(94); begin""")
        leave(s)
    assert len(pids) == 20 and handshakes(front) == before
    assert sqlstate(lambda: connect(front, user="proved", password="wrong")) == "28P01"


def bytes_behind_a_terminate_reach_no_other_client():
    front = front_of(c)
    for rest in b"\0", bytes(18), message(b"Q", b"create table smuggled ()\0"):
        for is_sent_apart in False, True:
            s = connect(front)
            s.sock.sendall(message(b"X") + (b"" if is_sent_apart else rest))
            with contextlib.suppress(ConnectionError):
                s.sock.sendall(rest)
                assert s.sock.recv(1) == b""
            assert front.rows("select to_regclass('smuggled')") == [(None,)]


def dials_to(node):
    """The local ends of the connections to its port for peers, each with whether it is still established."""
    host, port = node.address.split(":")
    remote = f"{socket.inet_aton(host)[::-1].hex()}:{int(port):04x}".upper()
    lines = map(str.split, pathlib.Path("/proc/net/tcp").read_text(encoding="ascii").splitlines())
    return {fields[1]: fields[3] == "01" for fields in lines if fields[2] == remote}


def a_waiting_pool_dials_in_turns():
    """Without turns, a slow machine would have many dials at once, and a fast one many in all."""
    old, (front, target) = c.leader(), c.followers()
    pool = [connect(front) for _ in range(90)]
    began, before, looks = time.monotonic(), dials_to(old), []
    with held_by(f"rustdb_switchover({target.node_id()})"):
        for _ in range(10):
            time.sleep(0.2)
            looks.append({end: is_open for end, is_open in dials_to(old).items() if end not in before})
        allowed = 30 + 20 * (time.monotonic() - began)  # the first ones, and then one every 50 ms
    await_switch(c, target)
    at_once, in_all = max(sum(look.values()) for look in looks), len(set().union(*looks))
    assert at_once <= 30 and in_all <= allowed, (at_once, in_all, allowed)
    for s in pool:
        assert one(s, "select 1") == "1"
        s.close()


def a_running_cron_job_ends_and_is_recorded():
    gate, target = connect(c.leader()), front_of(c)
    gate.query("""create extension pg_cron;
                  select cron.schedule('once', '1 seconds', $$select pg_advisory_lock(7), cron.unschedule('once')$$),
                         pg_advisory_lock(7)""")
    wait_until(lambda: target.rows("select from pg_locks where locktype = 'advisory' and not granted"), "the run")
    with held_by(f"rustdb_switchover({target.node_id()})", "handing the lead"):
        gate.close()
    await_switch(c, target)
    assert target.rows("select status from cron.job_run_details") == [("succeeded",)]


def the_cancel_key_works_at_every_node():
    front = front_of(c)
    s = connect(front)
    switch(c, front)
    sleeps = "select from pg_stat_activity where wait_event = 'PgSleep'"
    for node in c.nodes:
        s.send_query("select pg_sleep(600)")
        for key in (s.cancel_key[:-1] + bytes([s.cancel_key[-1] ^ 1]), s.cancel_key):
            wait_until(lambda: front.rows(sleeps), "the statement")
            with socket.create_connection((node.host, node.port)) as other:
                other.sendall(struct.pack("!ii", 16, 80877102) + key)
                assert other.recv(1) == b""
        assert sqlstate(s.read_results) == "57014"


def a_saved_pid_names_no_other_session():
    old, front = c.leader(), front_of(c)
    moved, ended = connect(front), connect(front)
    ended.close()
    switch(c, front)
    switch(c, front)
    assert c.leader() is old
    assert not 0 <= ended.pid - connect(front).pid < 1000, "the node gives the same pids again"
    arrived = f"select 1 from pg_stat_activity where pid = {moved.pid}"
    wait_until(lambda: front.rows(arrived), "the moved session's arrival at the new leader")
    assert front.rows(f"select pg_terminate_backend({moved.pid})") == [("t",)]
    assert sqlstate(moved.read_results) == "57P01"


def each_request_of_a_pipeline_runs_once():
    def write(session, client):
        count = 0
        while not done.is_set():
            texts = [f"insert into piped values ({client}, {count + i}) /* {'>' * 9000 * client} */" for i in range(20)]
            session.sock.sendall(b"".join(message(b"Q", text.encode() + b"\0") for text in texts))
            count += sum(session.read_results()[0].tag == "INSERT 0 1" for _ in texts)
        return count

    front, done = front_of(c), threading.Event()
    front.rows("create table piped (client int, n int, primary key (client, n))")
    halved, request = connect(front), message(b"Q", b"select 7\0")
    halved.sock.sendall(request[:7])
    with concurrent.futures.ThreadPoolExecutor() as threads:
        writers = [threads.submit(write, connect(node), client)
                   for client, node in enumerate((front, c.leader()) * 2)]
        try:
            switch(c, front)
        finally:
            done.set()
    assert front.rows("select count(*) from piped") == [(str(sum(w.result() for w in writers)),)]
    halved.sock.sendall(request[7:])
    assert halved.read_results()[0].rows == [[b"7"]]


def a_transaction_that_has_only_begun_ends_first():
    front, leader = front_of(c), c.leader()
    s, handed = connect(front), leader.log().count("handing the lead")
    s.query("begin")
    target = begin_switch(c, front)
    wait_until(lambda: leader.log().count("handing the lead") > handed, "the hold")
    s.query("create table late as select 1")
    s.query("commit")
    assert one(s, "table late") == "1"
    await_switch(c, target)


def the_data_of_a_failed_copy_end_first():
    front, target = c.followers()
    s, data = connect(front), message(b"d", bytes(100))
    s.sock.sendall(message(b"Q", b"copy missing from stdin\0") + data[:50])
    assert sqlstate(s.read_results) == "42P01"
    with held_by(f"rustdb_switchover({target.node_id()})"):
        pass
    time.sleep(1)  # The switchover would be over if it did not wait.
    s.sock.sendall(data[50:] + message(b"c"))
    await_switch(c, target)
    assert one(s, "select 1") == "1"


def pinned_sessions_and_those_without_rights_end():
    front, expected = front_of(c), {}
    for pin in ("create temp table t ()", "declare c cursor with hold for select 1", "select pg_advisory_lock(1)",
                "listen news", "set cluster_move_sessions = off"):
        expected[s := connect(front)] = "57P01"
        s.query(pin)
    unpinned = connect(front)
    unpinned.query("listen news; select pg_advisory_lock(2)")
    unpinned.query("discard all")
    front.rows("create role boss; create user demoted in role boss; create user barred; create user twin")
    expected[s := connect(front, user="demoted")] = "42501"
    s.query("set role boss")
    expected[connect(front, user="barred")] = expected[connect(front, user="twin")] = "28000"
    front.rows("revoke boss from demoted; alter role barred nologin; drop role twin; create role twin login superuser")
    switch(c, front)
    assert [sqlstate(s.read_results) for s in expected] == list(expected.values())
    assert one(unpinned, "select 1") == "1"


def host_rules_are_checked_again():
    front = front_of(c)
    front.rows("create user trusted; create user proved password 'secret'")
    (token,), = front.rows("select rustdb_create_token('proved', '1 hour')", user="proved", password="secret")
    trusted = connect(front, user="trusted")
    proved = [connect(front, user="proved", password="secret"),
              *(web.websocket(front, "proved", password=secret) for secret in ("secret", token))]
    rules.write_text("host all trusted all scram-sha-256\n" + RULES, encoding="ascii")
    for node in c.nodes:
        node.rows("select pg_reload_conf()", cluster_route="local")
        wait_until(lambda n=node: sqlstate(lambda: n.local(user="trusted").close()), "the new rule")
    switch(c, front)
    assert sqlstate(trusted.read_results) == "28000"
    assert [one(s, "select current_user") for s in proved] == ["proved"] * 3


def the_mark_means_nothing_from_a_client():
    s = connect(front_of(c))
    assert one(s, "select repeat('>', 100000)") == ">" * 100000
    s.sock.sendall(message(b">", bytes(100)))
    assert sqlstate(s.read_results) == "08P01"


def role_after_the_stop_of_the_leader(cluster):
    s = connect(front_of(cluster))
    s.query("set role pg_monitor")
    assert cluster.leader().stop() == 0
    return one(s, "select current_user")


def a_session_outlives_the_stop_of_its_leader():
    own = connect(c.leader())
    assert role_after_the_stop_of_the_leader(c) == "pg_monitor"
    assert sqlstate(own.read_results) == "57P01"


def a_removed_leader_ends_its_parked_clients():
    for node in set(c.nodes) - set(c.running()):
        node.start()
    old = c.leader()
    waiting, gone = connect(old, cluster_route="leader"), connect(old)
    with held_by(f"rustdb_remove_node({old.node_id()})"):
        gone.close()
    assert sqlstate(waiting.read_results) == "57P01"
    assert old.process.wait(PATIENCE_SECONDS) == 0


def the_planted_move_forgets_role_is_found():
    if b"move_forgets_role" not in pathlib.Path(PROGRAM).read_bytes():
        raise tap.Skip("the build has no planted bugs")
    with unittest.mock.patch.dict(os.environ, RDB_PLANT="move_forgets_role"), Cluster(PROGRAM, *OPTIONS) as planted:
        assert role_after_the_stop_of_the_leader(planted) == "postgres"


with contextlib.ExitStack() as stack:
    rules = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="rustdb-test-")), "rules")
    rules.write_text(RULES, encoding="ascii")
    c = stack.enter_context(Cluster(PROGRAM, *OPTIONS, "--set", f"hba_file={rules}"))
    tap.run(the_state_follows_three_moves, the_cancel_key_works_at_every_node, each_request_of_a_pipeline_runs_once,
            a_transaction_that_has_only_begun_ends_first, pinned_sessions_and_those_without_rights_end,
            the_leaders_own_clients_stay_connected, host_rules_are_checked_again, the_mark_means_nothing_from_a_client,
            direct_sessions_need_no_relay_and_follow_the_leader, relayed_logins_share_one_handshake_and_nothing_else,
            bytes_behind_a_terminate_reach_no_other_client,
            a_login_at_the_leader_waits_for_the_next_one, a_running_cron_job_ends_and_is_recorded,
            a_waiting_pool_dials_in_turns, a_saved_pid_names_no_other_session, the_data_of_a_failed_copy_end_first,
            a_session_outlives_the_stop_of_its_leader, a_removed_leader_ends_its_parked_clients,
            the_planted_move_forgets_role_is_found)
