"""Flight SQL: when statements run, transactions, parameters, and who owns a handle for how long.

    tests/wire/test_flight.py PROGRAM

Arrow's own clients are in tests/clients. Here the parameters of a statement are the result of another query.
"""
import concurrent.futures
import contextlib
import itertools
import queue
import sys
import time

import grpc

import manual
import tap
import web
from answers import wait_until
from flight_client import SERVICE, Flight, descriptor, first_column, flight, sealed, state_of
from server import Server

COMMIT, ROLLBACK = 1, 2


def value(sql):
    return admin.query(sql)[0].rows[0][0].decode()


def fresh_table():
    admin.query("DROP TABLE IF EXISTS t; CREATE TABLE t (a int PRIMARY KEY, b text)")


def keys():
    return [int(row[0]) for row in admin.query("SELECT a FROM t ORDER BY a")[0].rows]


def open_transactions():
    return int(value("SELECT count(*) FROM pg_stat_activity WHERE xact_start IS NOT NULL AND pid <> pg_backend_pid()"))


def a_statement_runs_once_whether_or_not_it_is_fetched():
    fresh_table()
    admin.query("CREATE SEQUENCE s")
    without_rows, with_rows = c.info("INSERT INTO t VALUES (1)"), c.info("INSERT INTO t VALUES (2) RETURNING a")
    c.call(SERVICE + "GetSchema", descriptor("CommandStatementQuery", query="INSERT INTO t VALUES (3) RETURNING a"))
    c.prepare("INSERT INTO t VALUES (4)")
    assert keys() == [1, 2] and with_rows.total_records == 1
    assert first_column(c.get(without_rows)) == [] and first_column(c.get(with_rows)) == [2]
    reading = c.info("SELECT nextval('s')::int")
    assert first_column(c.get(reading)) == [1]
    assert state_of(c.get, reading) == state_of(c.get, with_rows) == "34000"
    assert value("SELECT nextval('s')") == "2" and keys() == [1, 2]


def large_results_arrive_whole_in_small_messages():
    sql = "SELECT g, repeat('x', 100) FROM generate_series(1, 50000) g"
    transaction = c.begin()
    for info in (c.info(sql), c.info(sql, transaction)):
        messages = c.get(info)
        assert first_column(messages) == list(range(1, 50001))
        assert max(len(m.data_body) for m in messages) < 1 << 20
    c.update("SET LOCAL temp_file_limit = '8MB'", transaction)
    kept = c.info(sql, transaction)
    assert state_of(c.info, sql, transaction) == "53400"
    c.end(transaction, ROLLBACK)
    assert len(first_column(c.get(kept))) == 50000


def a_result_that_cannot_be_written_takes_its_change_back():
    fresh_table()
    assert state_of(c.info, "INSERT INTO t VALUES (1) RETURNING 'infinity'::date") == "22008"
    assert state_of(c.column, "SELECT 1 / (70000 - g) FROM generate_series(1, 70000) g") == "22012"
    assert keys() == []


def transactions_commit_and_roll_back():
    fresh_table()
    first, second = c.begin(), c.begin()
    assert open_transactions() == 0
    assert c.update("INSERT INTO t VALUES (1), (2)", first) == 2 and c.update("INSERT INTO t VALUES (3)", second) == 1
    assert c.column("SELECT a FROM t ORDER BY a", first) == [1, 2] and c.column("SELECT a FROM t") == []
    inside = c.prepare("INSERT INTO t VALUES (4)", first)
    assert c.update_prepared(inside) == 1
    c.end(first, COMMIT)
    c.end(second, ROLLBACK)
    assert keys() == [1, 2, 4] and open_transactions() == 0
    assert state_of(c.end, first, COMMIT) == state_of(c.update, "DELETE FROM t", first) == "25P01"
    assert state_of(c.update, "BEGIN; DELETE FROM t") == "25001" and keys() == [1, 2, 4]


def a_prepared_statement_follows_its_client_from_transaction_to_transaction():
    fresh_table()
    with Flight(server) as own:
        first = own.begin()
        insert = own.prepare("INSERT INTO t SELECT count(*) + 1 FROM t", first)
        count, closed = own.prepare("SELECT count(*)::int FROM t", first), own.prepare("SELECT 1", first)
        own.act("ClosePreparedStatement", prepared_statement_handle=closed)
        own.update_prepared(insert)
        own.end(first, COMMIT)
        second, unrelated = own.begin(), own.begin()
        assert own.update_prepared(insert) == 1 and own.query_prepared(count) == [2] and keys() == [1]
        own.end(unrelated, COMMIT)
        own.end(second, ROLLBACK)
        assert own.update_prepared(insert) == 1 and keys() == [1, 2]

        c.end(c.begin(), ROLLBACK)  # the same role on another connection
        assert state_of(own.update_prepared, insert) == "25P01"
        lost = own.begin()
        admin.query(f"SELECT pg_terminate_backend({own.column('SELECT pg_backend_pid()', lost)[0]}, 60000)")
        assert state_of(own.update_prepared, insert) == state_of(own.end, lost, COMMIT) == "25P01"
        assert state_of(own.update_prepared, insert) == "25P01"
        last = own.begin()
        own.update_prepared(insert)
        assert keys() == [1, 2]
        own.end(last, COMMIT)
        assert keys() == [1, 2, 3]


def the_statement_firewall_holds():
    fresh_table()
    row = c.data("SELECT 1")
    admin.query("CREATE USER walled IN ROLE pg_regular; ALTER ROLE walled SET statement_firewall = learn")
    with Flight(server, user="walled") as walled:
        def known():
            transaction = walled.begin()
            walled.update("DELETE FROM t WHERE a = 1", transaction)
            walled.update_prepared(walled.prepare("INSERT INTO t VALUES ($1)", transaction), row)
            walled.end(transaction, COMMIT)
            assert walled.column("SELECT a FROM t WHERE a = 1") == [1]

        known()
        prepared, ticket = walled.prepare("TABLE t"), walled.info("TABLE t")
        admin.query("SELECT rustdb_forget_statement(role, fingerprint) FROM rustdb_allowed_statements "
                    "WHERE statement = 'TABLE t'; ALTER ROLE walled SET statement_firewall = enforce")
        known()
        assert state_of(walled.query_prepared, prepared) == state_of(walled.get, ticket) == "42501"
        for run in (walled.info, walled.update, walled.prepare):
            assert state_of(run, "DELETE FROM t") == "42501"


def a_kept_result_ends_with_its_token():
    token = c.handshake()
    with Flight(server, token=token) as owner:
        info = owner.info("SELECT repeat('x', 1000) FROM generate_series(1, 60000)", owner.begin())
        call = owner.start(SERVICE + "DoGet", info.endpoint[0].ticket)
        assert next(call).data_header
        assert web.request(server, "POST", "/logout", token=token).status == 204
        with contextlib.suppress(grpc.RpcError):
            list(call)
        assert call.code() == grpc.StatusCode.UNAUTHENTICATED
    wait_until(lambda: open_transactions() == 0)


def a_failed_transaction_does_not_commit():
    fresh_table()
    two_columns = c.data("SELECT 5, 'x'")
    for fails in (lambda t: c.update("INSERT INTO t VALUES (1)", t), lambda t: c.info("SELEC", t),
                  lambda t: c.update_prepared(c.prepare("INSERT INTO t VALUES ($1, $2)", t),
                                              [*two_columns, flight("FlightData", data_header=b"junk")])):
        transaction = c.begin()
        c.update("INSERT INTO t VALUES (1)", transaction)
        assert state_of(fails, transaction) in ("23505", "42601", "22P03")
        assert state_of(c.column, "SELECT 1", transaction) == state_of(c.end, transaction, COMMIT) == "25P02"
        assert keys() == []
    for run in (c.update, c.info):
        for ending, states in (("COMMIT", ("25P02", "25P01")), ("ROLLBACK", ("", ""))):
            transaction = c.begin()
            assert state_of(c.update, "INSERT INTO t VALUES (1); SELECT 1 / 0", transaction) == "22012"
            assert (state_of(run, ending, transaction), state_of(c.end, transaction, COMMIT)) == states
    assert keys() == []


def a_cancelled_call_rolls_its_transaction_back():
    fresh_table()
    transaction = c.begin()
    c.update("INSERT INTO t VALUES (1)", transaction)
    call = c.start(SERVICE + "GetFlightInfo",
                   descriptor("CommandStatementQuery", query="SELECT pg_sleep(600)", transaction_id=transaction))
    wait_until(lambda: value("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == "1")
    call.cancel()
    assert state_of(c.end, transaction, COMMIT) == "25P01" and keys() == []
    wait_until(lambda: open_transactions() == 0)


def a_fetch_that_is_given_up_leaves_its_transaction_alone():
    fresh_table()
    transaction = c.begin()
    c.update("INSERT INTO t VALUES (1)", transaction)
    for info in (c.info("SELECT generate_series(1, 1000000000)"),
                 c.info("SELECT repeat('x', 1000) FROM generate_series(1, 20000)", transaction)):
        call = c.start(SERVICE + "DoGet", info.endpoint[0].ticket)
        assert next(call).data_header and next(call).data_body
        call.cancel()
    c.end(transaction, COMMIT)
    assert keys() == [1]
    wait_until(lambda: open_transactions() == 0)


def calls_of_one_transaction_take_turns():
    fresh_table()
    transaction = c.begin()
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        counts = pool.map(lambda i: c.update(f"INSERT INTO t SELECT {i} FROM pg_sleep(0.01)", transaction), range(24))
        assert list(counts) == [1] * 24
    c.end(transaction, COMMIT)
    assert keys() == list(range(24))


def many_rows_of_parameters_are_one_transaction():
    fresh_table()
    insert = c.prepare("INSERT INTO t VALUES ($1, $2)")
    assert c.update_prepared(insert, c.data("SELECT g, repeat('''', 2000) FROM generate_series(1, 600) g")) == 600
    assert value("SELECT count(*) FROM t WHERE b = repeat('''', 2000)") == "600"
    assert state_of(c.update_prepared, insert, c.data("SELECT g, NULL FROM generate_series(700, 600, -1) g")) == "23505"
    assert c.update_prepared(insert, c.data("SELECT 1, 2 WHERE false")) == 0
    assert state_of(c.update_prepared, insert, c.data("SELECT 1")) == state_of(c.update_prepared, insert) == "08P01"
    assert state_of(c.update_prepared, insert, c.data("SELECT 'one', 'x'")) == "22P02"

    more = queue.Queue()
    command = descriptor("CommandPreparedStatementUpdate", prepared_statement_handle=insert)
    call = c.start(SERVICE + "DoPut", itertools.chain([flight("FlightData", flight_descriptor=command)],
                                                      c.data("SELECT 601, 'x'"), iter(more.get, None)))
    wait_until(lambda: open_transactions() == 1)
    call.cancel()
    wait_until(lambda: open_transactions() == 0)
    more.put(None)
    assert len(keys()) == 600


def a_query_runs_for_each_row_that_is_bound():
    query = c.prepare("SELECT generate_series($1::int, $2::int)")
    assert state_of(c.query_prepared, query) == "42P02"
    assert c.query_prepared(query, c.data("VALUES (1, 2), (NULL, 9), (7, 8)")) == [1, 2, 7, 8]
    assert c.query_prepared(query) == [1, 2, 7, 8]
    broken = [*c.data("SELECT 3, 4"), flight("FlightData", data_header=b"x")]
    assert state_of(c.query_prepared, query, broken) == "22P03"
    assert state_of(c.query_prepared, query) == "42P02"
    c.act("ClosePreparedStatement", prepared_statement_handle=query)
    assert state_of(c.query_prepared, query) == "26000"


def text_of_parameters_must_be_utf8():
    query = c.prepare("SELECT length($1)")
    for bad in (b"\xff", b"\0"):
        data = c.data("SELECT 'a?'")
        data[1].data_body = data[1].data_body.replace(b"?", bad)
        assert state_of(c.query_prepared, query, data) == "22021"


def handles_belong_to_their_token():
    fresh_table()
    admin.query("CREATE ROLE ann LOGIN")
    admin.query("CREATE DATABASE other")
    token = c.handshake()
    with Flight(server, token=token) as owner, Flight(server, token=c.handshake()) as twin, \
            Flight(server, user="ann") as ann, Flight(server, token=token, database="other") as elsewhere:
        assert owner.handshake() == token
        transaction, statement, info = owner.begin(), owner.prepare("SELECT 1"), owner.info("SELECT 2")
        owner.update("INSERT INTO t VALUES (1)", transaction)
        for other in (c, twin, ann, elsewhere):
            assert state_of(other.column, "SELECT 1", transaction) == "25P01"
            assert state_of(other.end, transaction, COMMIT) == "25P01"
            assert (state_of(other.query_prepared, statement), state_of(other.get, info)) == ("26000", "34000")
            other.end(transaction, ROLLBACK)
            other.act("ClosePreparedStatement", prepared_statement_handle=statement)
        assert state_of(ann.query_prepared, c.prepare("SELECT 1")) == "26000"
        assert state_of(ann.column, "SELECT a FROM t") == "42501"
        assert state_of(owner.query_prepared, transaction) == "26000"
        assert owner.query_prepared(statement) == [1] and first_column(owner.get(info)) == [2]
        assert owner.column("SELECT a FROM t", transaction) == [1]
        assert web.request(server, "POST", "/logout", token=token).status == 204
        wait_until(lambda: open_transactions() == 0)
        assert state_of(owner.end, transaction, COMMIT).startswith("28") and keys() == []
    with Flight(server, user=None) as nobody:
        assert state_of(nobody.begin).startswith("28")


def the_token_of_a_handshake_lasts_while_it_is_used():
    with Server(sys.argv[1], "--set", "token_lifetime=4s") as own, Flight(own) as first:
        fixed = web.request(own, "POST", "/login").json()["token"]
        idle, token = first.handshake(), first.handshake()
        with Flight(own, token=token) as busy, Flight(own, token=fixed) as other:
            transaction, end = busy.begin(), time.monotonic() + 5
            while time.monotonic() < end:
                assert busy.column("SELECT 1", transaction) == [1]
                state_of(other.column, "SELECT 1")
                time.sleep(0.1)
            assert [web.query(own, "SELECT 1", token=t).status for t in (token, idle, fixed)] == [200, 401, 401]
            busy.call(SERVICE + "DoAction", flight("Action", type="CloseSession"))
            assert state_of(busy.column, "SELECT 1") == "28000"
    token = web.request(server, "POST", "/login").json()["token"]
    with Flight(server, token=token) as other:
        other.call(SERVICE + "DoAction", flight("Action", type="CloseSession"))
        assert other.column("SELECT 1") == [1]


def closing_the_session_ends_the_handles_of_its_connection():
    fresh_table()
    with Flight(server) as leaving:
        theirs, ours = leaving.begin(), c.begin()
        leaving.update("INSERT INTO t VALUES (1)", theirs)
        c.update("INSERT INTO t VALUES (2)", ours)
        leaving.call(SERVICE + "DoAction", flight("Action", type="CloseSession"))
    assert open_transactions() == 1
    c.end(ours, COMMIT)
    assert keys() == [2]


def an_idle_or_terminated_transaction_gives_up_its_locks():
    fresh_table()
    idle, terminated = c.begin(), c.begin()
    c.update("INSERT INTO t VALUES (1); SET idle_in_transaction_session_timeout = 100", idle)
    c.update("INSERT INTO t VALUES (2)", terminated)
    admin.query(f"SELECT pg_terminate_backend({c.column('SELECT pg_backend_pid()', terminated)[0]})")
    admin.query("INSERT INTO t VALUES (1), (2)")
    assert state_of(c.end, idle, COMMIT) == state_of(c.end, terminated, COMMIT) == "25P01"
    c.end(idle, ROLLBACK)


def handles_are_bounded_and_expire():
    with Server(sys.argv[1], "--set", "token_lifetime=2", "--set", "authentication_timeout=2") as brief, \
            Flight(brief) as client:
        statement, transaction, info = client.prepare("SELECT 1"), client.begin(), client.info("SELECT 1")
        witness = client.begin()  # it expires last, and asking for it would keep it alive
        client.update("SET idle_in_transaction_session_timeout = 2000; SELECT pg_advisory_xact_lock(1)", witness)
        brief.connect().query("SELECT pg_advisory_xact_lock(1)")
        assert state_of(client.get, info) == "34000" and state_of(client.query_prepared, statement) == "26000"
        assert state_of(client.end, transaction, COMMIT) == "25P01"
    admin.query("CREATE ROLE greedy LOGIN")
    with Flight(server, user="greedy") as greedy:
        begin = flight("Action", type="BeginTransaction", body=sealed("ActionBeginTransactionRequest"))
        call = greedy.channel.unary_unary("/arrow.flight.protocol.FlightService/DoAction")
        for _ in range(4095):
            call(begin.SerializeToString(), 120, greedy.metadata)
        last = greedy.begin()
        assert state_of(greedy.begin) == state_of(greedy.info, "SELECT 1") == "53400" and c.column("SELECT 1") == [1]
        greedy.end(last, ROLLBACK)
        assert greedy.column("SELECT 1") == [1]


def what_is_not_flight_sql_is_refused():
    info, put = SERVICE + "GetFlightInfo", SERVICE + "DoPut"
    ingest = flight("sql.Envelope", type_url="x/arrow.flight.protocol.sql.CommandStatementIngest").SerializeToString()
    assert state_of(c.call, info, flight("FlightDescriptor", type="PATH")) == "08P01"
    assert state_of(c.call, info, flight("FlightDescriptor", type="CMD", cmd=b"select 1")) == "08P01"
    assert state_of(c.call, info, descriptor("CommandStatementUpdate", query="SELECT 1")) == "08P01"
    assert state_of(c.call, SERVICE + "DoGet", flight("Ticket", ticket=sealed("CommandStatementQuery"))) == "08P01"
    assert state_of(c.call, put, iter([])) == state_of(c.call, put, iter([flight("FlightData")])) == "08P01"
    assert state_of(c.put, flight("FlightDescriptor", type="CMD", cmd=ingest)) == "0A000"
    assert state_of(c.call, SERVICE + "DoAction", flight("Action", type="BeginSavepoint")) == "0A000"
    assert state_of(c.end, c.begin(), 0) == "08P01"
    assert state_of(c.info, "SELECT 1; SELECT 2") == "42601" and state_of(c.info, "SELECT $1") == "42P02"
    assert state_of(c.info, "COPY t TO STDOUT") == state_of(c.update, "COPY t FROM STDIN") == "0A000"
    assert c.column("") == []


def the_catalog_commands_give_rows():
    admin.query("CREATE TABLE parent (a int PRIMARY KEY); CREATE TABLE child (a int REFERENCES parent)")
    for name, fields, expected in (("Catalogs", {}, b"postgres"), ("DbSchemas", {}, b"public"),
                                   ("TableTypes", {}, b"VIEW"), ("XdbcTypeInfo", {"data_type": 4}, b"integer"),
                                   ("Tables", {"table_name_filter_pattern": "chi%"}, b"child"),
                                   ("Tables", {"table_types": ["TABLE"], "include_schema": True}, b"integer"),
                                   ("PrimaryKeys", {"table": "parent"}, b"parent_pkey"),
                                   ("ImportedKeys", {"table": "child"}, b"child_a_fkey"),
                                   ("ExportedKeys", {"table": "parent"}, b"child_a_fkey"),
                                   ("CrossReference", {"pk_table": "parent", "fk_table": "child"}, b"child_a_fkey"),
                                   ("SqlInfo", {"info": [0]}, b"RustDB")):
        messages = c.get(c.call(SERVICE + "GetFlightInfo", descriptor("CommandGet" + name, **fields))[0])
        assert expected in messages[1].data_body, name


def the_examples_of_the_manual_run():
    manual.run("ARROW.md", server)


def the_server_stops_with_handles_open():
    fresh_table()
    transaction = c.begin()
    c.update("INSERT INTO t VALUES (1)", transaction)
    c.info("SELECT generate_series(1, 100000)", transaction)
    assert server.stop() == 0
    assert server.start().connect().query("SELECT * FROM t")[0].rows == []


with Server(sys.argv[1]) as server, Flight(server) as c:
    admin = server.connect()
    tap.run(a_statement_runs_once_whether_or_not_it_is_fetched, large_results_arrive_whole_in_small_messages,
            a_result_that_cannot_be_written_takes_its_change_back, transactions_commit_and_roll_back,
            a_prepared_statement_follows_its_client_from_transaction_to_transaction, the_statement_firewall_holds,
            a_kept_result_ends_with_its_token, a_failed_transaction_does_not_commit,
            a_cancelled_call_rolls_its_transaction_back,
            a_fetch_that_is_given_up_leaves_its_transaction_alone,
            calls_of_one_transaction_take_turns, many_rows_of_parameters_are_one_transaction,
            a_query_runs_for_each_row_that_is_bound, text_of_parameters_must_be_utf8, handles_belong_to_their_token,
            the_token_of_a_handshake_lasts_while_it_is_used, closing_the_session_ends_the_handles_of_its_connection,
            an_idle_or_terminated_transaction_gives_up_its_locks, handles_are_bounded_and_expire,
            what_is_not_flight_sql_is_refused, the_catalog_commands_give_rows, the_examples_of_the_manual_run,
            the_server_stops_with_handles_open)
