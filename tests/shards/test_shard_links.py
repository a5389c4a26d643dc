"""Remote sessions under debug_groups: savepoints, snapshots, imitation, cancelling, and groups that are lost.

    tests/shards/test_shard_links.py PROGRAM
"""
import concurrent.futures
import os
import re
import struct
import sys
import urllib.request

import tap
from answers import tuples, value, wait_for_value
from shards import Shards
from pgwire import Connection, PgError

# A row trigger runs in the group of its row. That of `probe` stores there what the query in `v` gives.
SCHEMA = """
CREATE TABLE t (k int PRIMARY KEY, n int NOT NULL DEFAULT 0) WITH (distributed_by = 'k');
CREATE TABLE child (k int REFERENCES t DEFERRABLE INITIALLY DEFERRED) WITH (distributed_by = 'k');
CREATE TABLE probe (k int, v text) WITH (distributed_by = 'k');
CREATE FUNCTION evaluate() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF NEW.v LIKE 'SELECT %' THEN EXECUTE NEW.v INTO NEW.v; ELSE EXECUTE NEW.v; END IF;
    RETURN NEW;
END $$;
CREATE TRIGGER evaluate BEFORE INSERT ON probe FOR EACH ROW EXECUTE FUNCTION evaluate();
CREATE ROLE alice LOGIN CONNECTION LIMIT 1;
GRANT ALL ON t, probe TO alice;
INSERT INTO t SELECT generate_series(1, 60);
INSERT INTO probe SELECT k, 'SELECT current_setting(''data_directory'')' FROM t"""


def connect(**options):
    return server.connect(timeout=60, **options)


def error(c, sql):
    try:
        c.query(sql)
    except PgError as e:
        return e
    raise AssertionError(f"{sql} has not failed")


def state(c, sql):
    return error(c, sql).sqlstate


def inserting(group, sql):
    quoted = sql.replace("'", "''")
    return f"INSERT INTO probe VALUES ({key[group]}, '{quoted}') RETURNING v"


def there(c, group, sql):
    return value(c, inserting(group, sql))


def await_there(group, sql, wanted):
    wait_for_value(lambda: there(admin, group, sql), wanted)


def await_waiters(group, n):
    await_there(group, "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'", str(n))


def add(group, n=1):
    return f"UPDATE t SET n = n + {n} WHERE k = {key[group]}"


def counts(c):
    return [int(value(c, f"SELECT n FROM t WHERE k = {key[group]}")) for group in (1, 2, 3)]


def fresh():
    admin.query("UPDATE t SET n = 0")
    return connect()


def savepoints_reach_the_groups_that_were_used_since():
    c = fresh()
    c.query(f"BEGIN; {add(2)}; SAVEPOINT a; SAVEPOINT b; {add(2, 10)}; {add(3, 10)}; RELEASE b")
    c.query(f"SAVEPOINT c; {add(3, 100)}; ROLLBACK TO c")
    assert counts(c) == [0, 11, 10]
    assert state(c, f"UPDATE t SET n = NULL WHERE k = {key[3]}") == "23502"
    c.query("ROLLBACK TO a")
    assert value(admin, f"SELECT n FROM t WHERE k = {key[3]} FOR UPDATE NOWAIT") == "0"
    c.query(f"""DO $$ BEGIN FOR i IN 1..20 LOOP BEGIN
                    {add(1)}; {add(3)}; UPDATE t SET n = n + 1 / (i % 2) WHERE k = {key[2]};
                EXCEPTION WHEN division_by_zero THEN END; END LOOP; END $$; COMMIT""")
    assert counts(admin) == [10, 11, 10]


def no_condition_hides_the_error_of_a_call_that_has_written_elsewhere():
    c = fresh()
    c.query("""CREATE FUNCTION add_and_fail(i int) RETURNS int LANGUAGE plpgsql AS
                   'BEGIN UPDATE t SET n = 1 WHERE k = i; RETURN 1 / 0; END';
               CREATE FUNCTION stable_add(i int) RETURNS int STABLE LANGUAGE plpgsql AS
                   'BEGIN RETURN add_and_fail(i); END';
               CREATE FUNCTION is_large(i int) RETURNS bool STABLE LANGUAGE plpgsql AS 'BEGIN RETURN i > 9; END'""")
    for k in key.values():
        for call in f"stable_add({k})", f"(SELECT add_and_fail({k}))", f"(SELECT add_and_fail(k) FROM t WHERE k = {k})":
            assert state(c, f"SELECT FROM generate_series(1, 9) i WHERE i + 0 = {call} AND is_large(i)") == "22012"
        for other in key.values():  # The call runs in the group of the row, and writes through the coordinator.
            sql = f"UPDATE t SET n = n WHERE k = {other} AND stable_add({k} + n) > 0 AND is_large(n + 0 + 0 + 0)"
            assert state(c, sql) == "22012", sql
    assert counts(c) == [0, 0, 0]


def a_statement_sees_earlier_commands_and_not_its_own():
    c = fresh()
    c.query("""BEGIN; CREATE FUNCTION total() RETURNS bigint STABLE LANGUAGE plpgsql
               AS 'BEGIN RETURN (SELECT sum(n) FROM t); END';
               INSERT INTO t SELECT k + 60 FROM t""")
    assert value(c, "SELECT count(*) FROM t") == "120"
    c.query(f"DO $$ BEGIN FOR i IN 1..3 LOOP {add(2)}; ASSERT total() = i; END LOOP; END $$")
    c.query("ROLLBACK")


def cursors_keep_their_snapshots_and_share_a_stream():
    c = fresh()
    wide = "SELECT k, n, repeat('x', 200) || i FROM t, generate_series(1, 100) i"
    c.query(f"BEGIN; DECLARE a CURSOR FOR {wide}; FETCH 1 FROM a; UPDATE t SET n = 1")
    c.query(f"DECLARE b CURSOR FOR {wide}; FETCH 1 FROM b; UPDATE t SET n = 2")
    for name, n in (("a", "0"), ("b", "1")):
        rest = tuples(c, f"FETCH ALL FROM {name}")
        assert len(rest) == 5999 and {row[1] for row in rest} == {n}
    c.query(f"DECLARE unread CURSOR FOR {wide}; FETCH 1 FROM unread; COMMIT")
    assert counts(admin) == [2, 2, 2]


def fragments_keep_their_meaning_when_slots_run_out():
    c = fresh()
    for i in range(140):
        c.query(f"PREPARE p{i} AS SELECT max(n + {i}) FROM t")
    for i in *range(140), *reversed(range(140)):
        assert value(c, f"EXECUTE p{i}") == str(i)


def large_rows_travel_in_pieces():
    c = connect()
    c.query("CREATE TABLE long (k int, v text) WITH (distributed_by = 'k')")
    c.query(f"INSERT INTO long VALUES ({key[2]}, repeat('ab', 2500000))")
    assert value(c, "SELECT v FROM long") == "ab" * 2500000


def a_transaction_has_one_snapshot_and_can_export_it():
    c, importer = fresh(), connect()
    name = value(c, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_export_snapshot()")
    admin.query("UPDATE t SET n = 1")
    importer.query(f"BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '{name}'")
    assert counts(c) == [0, 0, 0]
    assert state(c, add(2)) == "40001"
    assert counts(importer) == [0, 0, 0]
    importer.query("COMMIT")
    c.query(f"ROLLBACK; SET cluster_single_group = on; BEGIN ISOLATION LEVEL REPEATABLE READ; {add(2)}")
    assert value(c, f"SELECT n FROM t WHERE k = {key[2]}") == "2"
    assert state(c, add(3)) == "0A000"


def a_participant_imitates_roles_settings_and_clock():
    c = connect(user="alice")
    facts = ("SELECT concat_ws(' ', current_user, session_user, now(), current_setting('app.tenant'),"
             " current_setting('work_mem'), current_setting('transaction_isolation'),"
             " current_setting('is_superuser'))")
    c.query("SET app.tenant = 'a'; SET TimeZone = 'Asia/Tokyo'; BEGIN ISOLATION LEVEL SERIALIZABLE")
    for change in ("SAVEPOINT a", "SET LOCAL app.tenant = 'b'; SET work_mem = '1MB'", "ROLLBACK TO a"):
        c.query(change)
        assert there(c, 2, facts) == value(c, facts)
    c.query("COMMIT")
    assert state(c, inserting(2, "SELECT count(*) FROM child")) == "42501"
    body = inserting(2, "SELECT current_user")
    admin.query(f"CREATE FUNCTION as_owner() RETURNS text SECURITY DEFINER LANGUAGE sql AS $${body}$$")
    assert value(c, "SELECT as_owner()") == "postgres" and there(c, 2, "SELECT current_user") == "alice"


def a_setting_of_a_trigger_gives_way_to_the_sessions() -> None:
    c = connect()
    for name, first, second, third in (("app.tenant", "a", "b", "c"), ("work_mem", "1MB", "2MB", "3MB")):
        shown = f"SELECT current_setting('{name}')"
        for later in (first, second, third):
            c.query(f"SET {name} = '{first}'; BEGIN")
            there(c, 2, f"SELECT set_config('{name}', '{second}', false)")
            c.query("SET app.other = 'x'")
            assert there(c, 2, shown) == second
            c.query(f"SET {name} = '{later}'")
            assert there(c, 2, shown) == later
            c.query("COMMIT")
            assert there(c, 2, shown) == later
        there(c, 2, f"SELECT set_config('{name}', '{first}', false)")
        assert there(c, 2, shown) == value(c, shown)


def a_participant_refuses_the_names_of_temporary_objects() -> None:
    c = connect()
    c.query("""CREATE TABLE hidden (k int, n int) WITH (reference); INSERT INTO hidden VALUES (1, 1);
               CREATE SEQUENCE hidden_seq; CREATE TYPE mood AS ENUM ('ok');
               CREATE FUNCTION peek() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT n FROM hidden); END';
               CREATE FUNCTION careful() RETURNS int LANGUAGE sql SET search_path = public, pg_temp
               AS 'SELECT peek()'""")
    for definition, uses in (
            ("TABLE pg_temp.hidden (n int PRIMARY KEY)",
             ("peek()", "n FROM hidden", "NULL::hidden", "NULL::_hidden", "to_regclass('hidden_pkey')",
              "to_regclass('pg_temp.hidden')", "pg_my_temp_schema()")),
            ("VIEW pg_temp.hidden AS SELECT 2 n", ("peek()", "n FROM hidden")),
            ("SEQUENCE pg_temp.hidden_seq", ("nextval('hidden_seq')",)),
            ("TYPE pg_temp.mood AS ENUM ('sad')", ("'ok'::mood", "to_regtype('mood')", "to_regtype('_mood')")),
            ("TYPE pg_temp.hidden AS (n int)", ("NULL::hidden", "to_regclass('hidden')")),
            ("FUNCTION pg_temp.f() RETURNS int RETURN 1", ("to_regprocedure('pg_temp.f()')",))):
        for use in uses:
            there(c, 2, f"SELECT {use}")  # which leaves a plan
            c.query(f"BEGIN; CREATE {definition}")
            assert state(c, inserting(2, f"SELECT {use}")) == "0A000", use
            c.query("ROLLBACK")
    c.query("CREATE TEMP TABLE hidden AS SELECT 2 n; CREATE TYPE pg_temp.mood AS ENUM ('sad')")
    for sql, wanted in (("SELECT n FROM public.hidden", "1"), ("SELECT careful()", "1"),
                        ("SELECT count(to_regclass(chr(i) || 'ood')) FROM generate_series(97, 122) i", "0"),
                        ("SELECT 'public.hidden'::regclass || ' ' || 'public.mood'::regtype",
                         "public.hidden public.mood")):
        assert there(c, 1, sql) == there(c, 2, sql) == wanted
    assert there(c, 1, "SELECT peek()") == "2" and state(c, inserting(2, "SELECT peek()")) == "0A000"
    assert state(c, "ALTER TABLE child ADD m mood") == "0A000"
    c.query("DISCARD TEMP")
    assert there(c, 2, "SELECT peek()") == "1"
    c.query("""CREATE TABLE late (k int) WITH (distributed_by = 'k');
               CREATE FUNCTION peek_late() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM peek(); RETURN NULL; END';
               CREATE CONSTRAINT TRIGGER late AFTER INSERT ON late INITIALLY DEFERRED
               FOR EACH ROW EXECUTE FUNCTION peek_late()""")
    c.query(f"BEGIN; INSERT INTO late VALUES ({key[2]}); CREATE TEMP TABLE hidden (n int) ON COMMIT DROP")
    assert state(c, "COMMIT") == "0A000"
    c.query(f"BEGIN; CREATE TEMP TABLE hidden (n int) ON COMMIT DROP; {add(2)}; COMMIT")
    assert there(c, 2, "SELECT peek()") == "1"


def errors_notices_and_notifications_come_back():
    c, heard, notices = connect(), [], []
    c.on_notification, c.on_notice = lambda *what: heard.append(what), notices.append
    c.query("LISTEN news")
    there(c, 2, "DO $$ BEGIN RAISE WARNING 'far' USING HINT = 'away'; NOTIFY news, 'sent'; END $$")
    c.query(f"BEGIN; SAVEPOINT a; {inserting(3, 'NOTIFY news')}; ROLLBACK TO a; COMMIT")
    assert heard == [(c.pid, "news", "sent")]
    assert [(n["S"], n["M"], n["H"]) for n in notices] == [("WARNING", "far", "away")]
    near, far = (error(c, f"INSERT INTO t VALUES ({key[group]})").fields for group in (1, 2))
    assert far == near | {"D": f"Key (k)=({key[2]}) already exists."}
    c.query(f"DELETE FROM t WHERE k = {key[2]}; INSERT INTO t VALUES ({key[2]})")
    try:
        c.query("COPY t (k) FROM STDIN", f"1000\n1001\n{key[2]}\n1002\n".encode())
        raise AssertionError("the key is there")
    except PgError as e:
        assert e.fields["W"] == "COPY t, line 3"
    assert state(c, inserting(2, "DO $$ BEGIN RAISE SQLSTATE 'U0001'; END $$")) == "U0001"
    for sql in ("LISTEN news", "SELECT pg_advisory_lock(1)", "SELECT lo_get(1)", "CREATE TEMP TABLE x ()",
                "EXPLAIN ANALYZE SELECT count(*) FROM t"):
        assert state(c, inserting(2, sql)) == "0A000", sql
    assert state(c, f"BEGIN; {add(2)}; PREPARE TRANSACTION 'x'") == "0A000"
    c.query("BEGIN; INSERT INTO child SELECT generate_series(100, 120)")
    assert state(c, "COMMIT") == "23503" and value(c, "SELECT count(*) FROM child") == "0"


def requests() -> float:
    with urllib.request.urlopen(f"http://127.0.0.1:{server.port}/metrics") as answer:
        return float(re.findall(r"^rustdb_shard_messages_total\S* (\S+)", answer.read().decode(), re.MULTILINE)[0])


def batch(c: Connection, *statements: str) -> str | None:
    """Sends them by the extended protocol in one write, with one Sync. Gives the SQLSTATE, if there is an error."""
    messages = [message for sql in statements
                for message in ((b"P", b"\0" + sql.encode() + bytes(3)), (b"B", bytes(8)), (b"E", bytes(5)))]
    c.sock.sendall(b"".join(kind + struct.pack("!i", len(body) + 4) + body for kind, body in [*messages, (b"S", b"")]))
    try:
        c.read_results()
    except PgError as e:
        return str(e.sqlstate)
    return None


def a_change_commits_with_its_run_if_it_is_all_of_a_batch() -> None:
    c = fresh()
    c.query(add(2))
    before = requests()
    assert [batch(c, add(2)) for _ in range(20)] == [None] * 20
    assert 20 <= requests() - before < 30  # the engine sends a few by itself
    failing = f"UPDATE t SET n = NULL WHERE k = {key[3]}"
    assert batch(c, add(2), failing) == batch(c, add(1), failing) == "23502"
    assert batch(c, "BEGIN", add(2)) is None and batch(c, add(3)) is None and batch(c, "ROLLBACK") is None
    orphan = value(c, f"SELECT min(k) FROM generate_series(2000, 3000) k WHERE rustdb_shard_of('t', k) = "
                      f"rustdb_shard_of('t', {key[2]})")
    assert batch(c, f"INSERT INTO child VALUES ({orphan})") == "23503"
    assert batch(c, add(1), add(3)) is None and counts(admin) == [1, 21, 1]


def interrupts_reach_a_participant_that_waits():
    c, holder = fresh(), connect()
    holder.query(f"BEGIN; {add(2)}")
    c.query(f"BEGIN; UPDATE t SET n = 7 WHERE k = {other_key[2]}; SAVEPOINT a")
    for timeout, sqlstate in (("lock_timeout", "55P03"), ("statement_timeout", "57014")):
        assert state(c, f"SET {timeout} = 50; {add(2)}") == sqlstate
        c.query("ROLLBACK TO a")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(state, c, add(2))
        await_waiters(2, 1)
        c.cancel()
        assert waiting.result() == "57014"
        c.query("ROLLBACK TO a; COMMIT")
        for function, sqlstate in (("pg_cancel_backend", "57014"), ("pg_terminate_backend", "57P01")):
            waiting = pool.submit(state, c, add(2))
            await_waiters(2, 1)
            admin.query(f"SELECT {function}({c.pid})")
            assert waiting.result() == sqlstate
            await_waiters(2, 0)
    holder.query("COMMIT")
    assert counts(admin) == [0, 1, 0] and value(admin, f"SELECT n FROM t WHERE k = {other_key[2]}") == "7"


def a_lost_participant_is_replaced_unless_it_was_used():
    c = fresh()

    def lose():
        there(admin, 2, "SELECT bool_and(pg_terminate_backend(pid, 60000)) FROM pg_stat_activity"
                        " WHERE application_name = 'victim'")

    c.query(f"SET application_name = victim; {add(2)}")
    lose()
    c.query(f"BEGIN; {add(2)}; {add(3)}")
    lose()
    assert state(c, "COMMIT") == "08006"
    assert counts(c) == [0, 1, 0]


def a_new_session_takes_over_a_stream_and_nothing_else() -> None:
    def threads() -> set[str]:
        return set(os.listdir(f"/proc/{server.process.pid}/task"))
    first, seen = threads(), set()
    for _ in range(20):
        c = connect()
        assert there(c, 2, "SELECT current_setting('app.trace', true) IS NULL") == "true"
        there(c, 2, "PREPARE left_behind AS SELECT 1")
        c.query(f"SET app.trace = 'x'; SET application_name = leaving; BEGIN; {add(2, 1000)}")
        seen |= threads()
        c.close()
        await_there(2, "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'leaving'", "0")
    assert len(seen - first) < 10  # each new mux stream has a thread
    assert counts(admin)[1] < 1000


def participants_leave_a_database_that_is_dropped():
    admin.query("CREATE DATABASE doomed")
    c = connect(database="doomed")
    c.query("CREATE TABLE t (k int) WITH (distributed_by = 'k'); INSERT INTO t SELECT generate_series(1, 30)")
    admin.query("DROP DATABASE doomed WITH (FORCE)")
    assert there(admin, 2, "SELECT count(*) FROM pg_database WHERE datname = 'doomed'") == "0"


def a_group_that_is_down_leaves_the_others_usable():
    fresh().query(f"{add(2)}")
    server.restart(down=[3], kill=True)
    c = connect()
    failure = error(c, add(3))
    shard = value(c, f"SELECT rustdb_shard_of('t', {key[3]})")
    message = f'shard {shard} of table "t" in group 3 is not available'
    assert (failure.sqlstate, failure.fields["M"]) == ("08001", message)
    assert state(c, "SELECT count(*) FROM t") == "08001"
    c.query(f"BEGIN ISOLATION LEVEL REPEATABLE READ; {add(1)}; SAVEPOINT a")
    assert state(c, add(3)) == "08001"
    c.query(f"ROLLBACK TO a; {add(2)}; COMMIT")
    assert value(c, f"SELECT sum(n) FROM t WHERE k IN ({key[1]}, {key[2]})") == "3"


with Shards(sys.argv[1], "--set", "max_prepared_transactions=1") as server:
    admin = connect()
    admin.query(SCHEMA)
    placed = [(int(k), int(path[-1]) if "/groups/" in path else 1)
              for k, path in tuples(admin, "SELECT k, v FROM probe ORDER BY k")]
    key, other_key = {group: k for k, group in placed}, {group: k for k, group in reversed(placed)}
    tap.run(fragments_keep_their_meaning_when_slots_run_out,
            savepoints_reach_the_groups_that_were_used_since, a_statement_sees_earlier_commands_and_not_its_own,
            cursors_keep_their_snapshots_and_share_a_stream, large_rows_travel_in_pieces,
            a_transaction_has_one_snapshot_and_can_export_it,
            a_participant_imitates_roles_settings_and_clock, errors_notices_and_notifications_come_back,
            a_setting_of_a_trigger_gives_way_to_the_sessions, a_participant_refuses_the_names_of_temporary_objects,
            a_change_commits_with_its_run_if_it_is_all_of_a_batch,
            no_condition_hides_the_error_of_a_call_that_has_written_elsewhere,
            interrupts_reach_a_participant_that_waits, a_lost_participant_is_replaced_unless_it_was_used,
            a_new_session_takes_over_a_stream_and_nothing_else,
            participants_leave_a_database_that_is_dropped, a_group_that_is_down_leaves_the_others_usable)
