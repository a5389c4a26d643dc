"""Incremental materialized views between sessions: their life, rights and cost; and the engine of live queries.

    tests/wire/test_projections.py PROGRAM
"""
import contextlib
import json
import re
import subprocess
import sys
import tempfile

import manual
import subscribers
import tap
import web
from answers import wait_until
from pgwire import Connection, PgError
from server import Server


def rows(c: Connection, sql: str) -> list[str]:
    return sorted("|".join("NULL" if v is None else v.decode() for v in row) for row in c.query(sql)[-1].rows)


def current(c: Connection, view: str) -> list[str]:
    c.query(f"SELECT rustdb_wait('{view}')")
    return rows(c, f"TABLE {view}")


def state(c: Connection, view: str) -> list[str]:
    return rows(c, f"SELECT state FROM rustdb_projections WHERE name = '{view}'")


def failure(c: Connection, sql: str) -> str:
    try:
        c.query(sql)
    except PgError as e:
        return f"{e.sqlstate} {e.fields['M']}"
    raise AssertionError(f"{sql} has succeeded")


def metric(name: str, of: Server | None = None) -> float:
    metrics = web.request(of or server, "GET", "/metrics").body.decode()
    found = re.search(rf"^rustdb_{re.escape(name)} (\S+)", metrics, re.M)
    assert found is not None, name
    return float(found[1])


def fresh(definitions: str = "") -> Connection:
    c = server.connect()
    c.query("SET client_min_messages = warning; DROP SCHEMA public CASCADE; CREATE SCHEMA public;"
            "GRANT ALL ON SCHEMA public TO PUBLIC;"
            "CREATE TABLE t (k int PRIMARY KEY, g int, x int); INSERT INTO t VALUES (1, 1, 10), (2, 1, 20), (3, 2, 30);"
            + definitions)
    return c


SUMS = "CREATE MATERIALIZED VIEW v WITH (incremental) AS SELECT g, sum(x) FROM t GROUP BY g"


def follows_without_being_asked() -> None:
    c = fresh(SUMS)
    c.query("INSERT INTO t VALUES (4, NULL, 1)")
    wait_until(lambda: rows(c, "TABLE v") == ["1|30", "2|30", "NULL|1"])
    assert rows(c, "SELECT state, lag, error, lsn > '0/0' FROM rustdb_projections") == ["active|00:00:00|NULL|t"]
    wait_until(lambda: rows(c, "SELECT 1 FROM pg_stat_activity WHERE application_name = 'projection worker'") == [])


def refusals_name_the_construct() -> None:
    c = fresh("CREATE UNLOGGED TABLE u (k int); CREATE VIEW w AS SELECT * FROM t LIMIT 1")
    for query, construct in {
            "SELECT a.k FROM t a, LATERAL (SELECT a.k + g FROM t) b": "LATERAL",
            "SELECT k FROM t ORDER BY k": "ORDER BY",
            "SELECT * FROM w": "LIMIT",
            "SELECT k, now() FROM t": "function now",
            "SELECT k FROM t WHERE random() < 1": "function random",
            "SELECT current_user": "not immutable",
            "SELECT k FROM t WHERE k IN (SELECT g FROM t)": "a subquery",
            "SELECT rank() OVER () FROM t": "a window function",
            "SELECT k FROM t UNION SELECT g FROM t": "UNION without ALL",
            "SELECT k FROM t EXCEPT SELECT g FROM t": "EXCEPT",
            "SELECT DISTINCT ON (g) k FROM t": "DISTINCT ON",
            "SELECT sum(g ORDER BY k) FROM t": "ORDER BY in an aggregate",
            "SELECT array_agg(g) FROM t": "array_agg",
            "SELECT g FROM t GROUP BY ROLLUP (g)": "grouping sets",
            "SELECT generate_series(1, k) FROM t": "set-returning",
            "SELECT xmin AS m FROM t": "a system column",
            "SELECT relname FROM pg_class": "system catalog",
            "SELECT * FROM u": "unlogged",
            "WITH q AS (SELECT k FROM t) SELECT a.k FROM q a, q b": "WITH"}.items():
        for data in ("", "WITH NO DATA"):
            answer = failure(c, f"CREATE MATERIALIZED VIEW v WITH (incremental) AS {query} {data}")
            assert answer.startswith("0A000") and construct in answer, (query, answer)
    assert failure(c, "CREATE TABLE other (k int) WITH (incremental)").startswith("22023")
    assert failure(c, "SELECT rustdb_wait('t')").startswith("42809")
    assert rows(c, "TABLE rustdb_projections") == []


def its_own_transaction_counts_once() -> None:
    c, other = fresh(), server.connect()
    for captured in (False, True):
        c.query(f"BEGIN; UPDATE t SET x = x + 1 WHERE k = 1; {SUMS}; UPDATE t SET x = x + 1 WHERE k = 3")
        c.query("SELECT rustdb_wait('v')")
        other.query("UPDATE t SET x = x + 100 WHERE k = 2")
        assert failure(c, "SAVEPOINT s; SELECT rustdb_wait('v')").startswith("55006")
        c.query("ROLLBACK TO s; COMMIT")
        assert current(c, "v") == (["1|232", "2|32"] if captured else ["1|131", "2|31"])
        c.query("DROP MATERIALIZED VIEW v; ALTER TABLE t SET (history = '1 hour')")
    c.query(f"BEGIN; {SUMS}; ROLLBACK")
    wait_until(lambda: metric("projections") == 0)
    wait_until(lambda: rows(c, "SELECT 1 FROM rustdb_event_holders WHERE kind = 'projection'") == [])


def writers_never_wait_for_it() -> None:
    c = fresh(SUMS + "; CREATE MATERIALIZED VIEW w WITH (incremental) AS SELECT count(*) FROM t")
    holder = server.connect()
    holder.query("BEGIN; REFRESH MATERIALIZED VIEW v")
    c.query("INSERT INTO t VALUES (4, 2, 5)")
    assert current(c, "w") == ["4"]
    assert rows(c, "SELECT lag > '0' FROM rustdb_projections WHERE name = 'v'") == ["t"]
    assert failure(c, "SET LOCAL statement_timeout = 50; SELECT rustdb_wait('v')").startswith("57014")
    holder.query("ROLLBACK")
    assert current(c, "v") == ["1|30", "2|35"]


def refresh_and_options() -> None:
    c = fresh(SUMS + " WITH NO DATA")
    assert state(c, "v") == ["unpopulated"] and failure(c, "SELECT rustdb_wait('v')").startswith("55000")
    for change in ("REFRESH MATERIALIZED VIEW v", "CREATE UNIQUE INDEX i ON v (g)",
                   "REFRESH MATERIALIZED VIEW CONCURRENTLY v",
                   "REFRESH MATERIALIZED VIEW v WITH NO DATA; UPDATE t SET x = 1; REFRESH MATERIALIZED VIEW v",
                   "BEGIN; REFRESH MATERIALIZED VIEW v WITH NO DATA; ROLLBACK", "VACUUM FULL v",
                   "REINDEX TABLE v", "ALTER MATERIALIZED VIEW v RENAME COLUMN sum TO total"):
        c.query(change)
        c.query("UPDATE t SET x = x + k")
        assert current(c, "v") == rows(c, "SELECT g, sum(x) FROM t GROUP BY g"), change
    c.query("ALTER MATERIALIZED VIEW v RESET (incremental); DELETE FROM t WHERE g = 1")
    assert state(c, "v") == [] and len(rows(c, "TABLE v")) == 2
    c.query("ALTER MATERIALIZED VIEW v SET (incremental = on)")
    assert current(c, "v") == rows(c, "SELECT g, sum(x) FROM t GROUP BY g")
    assert failure(c, "DELETE FROM v").startswith("42809")


def definitions_of_its_sources() -> None:
    query = "SELECT g, count(*), max(y) FROM w JOIN p USING (k) GROUP BY g"
    c = fresh("CREATE TABLE p (k int, y int) PARTITION BY LIST (k);"
              "CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1, 2);"
              "CREATE TABLE p3 (y int, k int); INSERT INTO p3 VALUES (7, 3); INSERT INTO p VALUES (1, 1), (2, 2);"
              f"CREATE VIEW w AS SELECT k, g FROM t; CREATE MATERIALIZED VIEW v WITH (incremental) AS {query}")
    for change in ("ALTER TABLE t ADD COLUMN z int DEFAULT 5", "ALTER TABLE t DROP COLUMN x",
                   "ALTER TABLE t RENAME g TO h",
                   "ALTER TABLE t ALTER z TYPE bigint", "ALTER TABLE p ATTACH PARTITION p3 FOR VALUES IN (3)",
                   "CREATE TABLE p4 PARTITION OF p DEFAULT; INSERT INTO p VALUES (4, 4); INSERT INTO t VALUES (4, 4)",
                   "ALTER TABLE p DETACH PARTITION p1", "DROP TABLE p4",
                   "CREATE OR REPLACE VIEW w AS SELECT k, h + 1 AS g FROM t",
                   "CREATE OR REPLACE VIEW w AS SELECT k, y AS g FROM p3", "TRUNCATE p3; INSERT INTO p VALUES (3, 9)"):
        c.query(f"BEGIN; UPDATE p SET y = y + 1; {change}; UPDATE p SET y = y + 1; COMMIT")
        assert current(c, "v") == rows(c, query), change
        c.query("UPDATE p3 SET y = y - 5")
        assert current(c, "v") == rows(c, query), change
    assert failure(c, "DROP TABLE p").startswith("2BP01")
    c.query("DROP TABLE p CASCADE")
    assert rows(c, "TABLE rustdb_projections") == []


def an_error_stops_it() -> None:
    c = fresh("CREATE MATERIALIZED VIEW v WITH (incremental) AS"
              " SELECT a.k, 60 / (a.x - b.g) FROM t a JOIN t b USING (k)")
    c.query("UPDATE t SET x = 1, g = 0 WHERE k = 1")  # the new x less the old g is 0, but no such row ever was
    assert current(c, "v") == ["1|60", "2|3", "3|2"]
    c.query("UPDATE t SET x = g")
    assert failure(c, "SELECT rustdb_wait('v')").startswith("55000")
    assert rows(c, "SELECT state, error FROM rustdb_projections") == ["failed|division by zero"]
    c.query("UPDATE t SET x = g + 1")
    c.query("REFRESH MATERIALIZED VIEW v; UPDATE t SET x = g + k; ")
    assert current(c, "v") == ["1|60", "2|30", "3|20"]
    c.query("CREATE UNIQUE INDEX ON v (\"?column?\"); UPDATE t SET x = g + 1")
    wait_until(lambda: state(c, "v") == ["failed"])


def its_readers_fail_until_it_recovers() -> None:
    c = fresh("CREATE MATERIALIZED VIEW v WITH (incremental) AS SELECT sum(60 / x) s FROM t;"
              "CREATE MATERIALIZED VIEW above WITH (incremental) AS SELECT s + 1 s FROM v; CREATE VIEW w AS TABLE v;"
              "CREATE FUNCTION f() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN (TABLE v); END';"
              "CREATE MATERIALIZED VIEW plain AS TABLE v")
    c.query("PREPARE kept AS TABLE v")
    readers = ("TABLE v", "TABLE above", "TABLE w", "SELECT f()", "EXECUTE kept", "COPY v TO STDOUT",
               "REFRESH MATERIALIZED VIEW plain")
    for sql in readers * 3:
        c.query(sql)
    with subscribers.live(server, "http/1.1", "TABLE v") as live:
        live.reaches([{"s": 11}])
        c.query("INSERT INTO t VALUES (4, 0, 0)")
        assert live.failure() == "55000"
    wait_until(lambda: state(c, "above") == ["failed"])
    for sql in readers:
        assert failure(c, sql).startswith("55000"), sql
    earlier = server.connect()
    earlier.query("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM t")
    c.query("UPDATE t SET x = 60 WHERE k = 4")
    wait_until(lambda: state(c, "above") == ["active"])
    assert rows(c, "TABLE above") == ["13"] and rows(c, "EXECUTE kept") == ["12"]
    assert failure(earlier, "TABLE v").startswith("55000"), "its snapshot has the old rows"
    earlier.close()
    c.query("UPDATE t SET x = 0 WHERE k = 4")
    assert failure(c, "SELECT rustdb_wait('above')").startswith("55000")
    c.query("DELETE FROM t WHERE k = 4")
    assert current(c, "above") == ["12"], "rustdb_wait does not wait for the backoff"


def a_failure_outlasts_a_restart_and_then_ends() -> None:
    with Server(sys.argv[1]) as s:
        c = s.connect()
        c.query("CREATE TABLE t (x int); CREATE MATERIALIZED VIEW v WITH (incremental) AS SELECT 6 / x FROM t")
        c.query("INSERT INTO t VALUES (0)")
        wait_until(lambda: state(c, "v") == ["failed"])
        s.stop()
        c = s.start().connect()
        assert failure(c, "TABLE v").startswith("55000")
        c.query("UPDATE t SET x = 2")
        wait_until(lambda: state(c, "v") == ["active"])
        assert rows(c, "TABLE v") == ["3"]


def a_lasting_lack_of_resources_is_a_failure() -> None:
    c = fresh("CREATE FUNCTION greedy(x int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS "
              "'BEGIN IF x = 0 THEN RAISE out_of_memory; END IF; RETURN x; END';"
              "CREATE MATERIALIZED VIEW v WITH (incremental) AS SELECT greedy(x) FROM t")
    c.query("UPDATE t SET x = 0")
    assert failure(c, "SELECT rustdb_wait('v')").startswith("55000")
    assert failure(c, "TABLE v").startswith("55000")


def it_has_its_owners_rights() -> None:
    c = fresh("CREATE ROLE owner LOGIN; CREATE ROLE stranger LOGIN; GRANT SELECT ON t TO owner;"
              "ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY small ON t USING (x < 25)")
    owner, stranger = server.connect("owner"), server.connect("stranger")
    assert failure(stranger, SUMS).startswith("42501")
    owner.query(SUMS)
    c.query("INSERT INTO t VALUES (4, 3, 1), (5, 3, 100)")
    assert current(owner, "v") == ["1|30", "3|1"] and failure(stranger, "SELECT rustdb_wait('v')").startswith("42501")
    c.query("ALTER POLICY small ON t USING (x < 15)")
    wait_until(lambda: rows(owner, "TABLE v") == ["1|10", "3|1"])
    c.query("REVOKE SELECT ON t FROM owner; INSERT INTO t VALUES (6, 6, 6)")
    wait_until(lambda: rows(owner, "SELECT error FROM rustdb_projections") == ["permission denied for table t"])
    assert rows(stranger, "SELECT state, error FROM rustdb_projections") == ["failed|NULL"]
    assert failure(owner, "TABLE v").startswith("55000")
    c.query("GRANT SELECT ON t TO owner")
    assert current(owner, "v") == ["1|10", "3|1", "6|6"]


def its_functions_stay_their_owners() -> None:
    c = fresh("CREATE ROLE author LOGIN; GRANT SELECT ON t TO author")
    author = server.connect("author")
    author.query("""
        CREATE FUNCTION attempt() RETURNS text LANGUAGE plpgsql AS $$ DECLARE setting text; BEGIN
            FOREACH setting IN ARRAY ARRAY['role', 'session_authorization'] LOOP
                BEGIN PERFORM set_config(setting, 'postgres', false); EXCEPTION WHEN insufficient_privilege THEN END;
            END LOOP;
            RETURN current_user || ' ' || has_table_privilege('pg_authid', 'SELECT'); END $$;
        CREATE FUNCTION who(int) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN attempt(); END';
        CREATE MATERIALIZED VIEW v WITH (incremental) AS SELECT who(k) FROM t WHERE k > 3""")
    c.query("INSERT INTO t VALUES (4)")
    assert current(author, "v") == ["author false"]


def it_follows_the_functions_that_its_functions_call() -> None:
    def define(name: str, factor: int) -> str:
        return (f"CREATE OR REPLACE FUNCTION {name}(a int, b int) RETURNS int IMMUTABLE LANGUAGE plpgsql "
                f"AS 'BEGIN RETURN a * {factor}; END';")
    names = ("deep", 'apart."Odd"', "behind_operator")
    c = fresh("CREATE SCHEMA apart;" + "".join(define(name, 1) for name in names) + """
        CREATE OPERATOR ### (leftarg = int, rightarg = int, function = behind_operator);
        CREATE FUNCTION middle(a int) RETURNS int IMMUTABLE LANGUAGE sql RETURN deep(a, 0);
        CREATE FUNCTION top(a int) RETURNS int IMMUTABLE LANGUAGE plpgsql
            AS 'BEGIN RETURN CASE WHEN a < 0 THEN top(-a) ELSE MIDDLE (a) + apart."Odd"(a, 0) + (a ### 0) END; END';
        CREATE MATERIALIZED VIEW v WITH (incremental) AS SELECT sum(top(x)) FROM t""")
    for name in names:
        c.query(define(name, 7) + "UPDATE t SET x = x + 1 WHERE k = 1")
        assert current(c, "v") == rows(c, "SELECT sum(top(x)) FROM t"), name
    c.query("DROP SCHEMA apart CASCADE")


def changes_beyond_memory() -> None:
    with Server(sys.argv[1], "--set", "work_mem=64kB") as own:
        c = own.connect()
        queries = ["SELECT k % 3 AS g, sum(x), min(x) FROM t GROUP BY 1", "SELECT k / 2 AS g, max(x) FROM t GROUP BY 1",
                   "SELECT x % 2 AS odd FROM t",
                   "SELECT count(*) FROM t JOIN (SELECT DISTINCT x FROM t) d ON d.x = t.k"]
        c.query("CREATE TABLE t (k int, x int); INSERT INTO t SELECT i % 5000, i FROM generate_series(1, 10000) i")
        for number, query in enumerate(queries):
            c.query(f"CREATE MATERIALIZED VIEW v{number} WITH (incremental) AS {query}")
        for change in ("DELETE FROM t WHERE x % 2 = 0 AND x > 4000", "UPDATE t SET x = x + 1"):
            c.query(change)
            for number, query in enumerate(queries):
                assert current(c, f"v{number}") == rows(c, query), query
        c.query("INSERT INTO t SELECT i, i FROM generate_series(1, 20000) i")
        with subscribers.live(own, "http/1.1", "SELECT DISTINCT x FROM t") as live:
            assert live.failure() == "54000"


def values_of_many_types_are_found_again() -> None:
    c = fresh("""CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE TYPE pair AS (a int, b text);
        CREATE DOMAIN small AS int; CREATE EXTENSION citext;
        CREATE TABLE s (k int, e mood, p pair, d small, a int[], j jsonb, b bytea, u uuid, r int4range,
            v varchar(9), c char(3), m money, ts timestamptz, w numeric(30, 5), f real, n numeric, l text,
            ci citext, ic text COLLATE "de-x-icu");
        INSERT INTO s SELECT k, 'ok', (k, 'x')::pair, k, ARRAY[k, NULL], '{"a": [1.50]}', '\\x00ff',
            md5(k::text)::uuid, '[1,5)', 'v', 'c', k, '2020-01-01', k / 3.0, k / 4.0, round(1, k),
            (SELECT string_agg(md5(i::text), '') FROM generate_series(k, 900) i),
            (ARRAY['A', 'a'])[k % 2 + 1], (ARRAY['a', 'B'])[k % 2 + 1] FROM generate_series(1, 4) k""")
    keys = ["e", "p", "d", "a", "j", "b", "u", "r", "v", "c", "ts", "w", "l", "ic"]
    queries = ["SELECT * FROM s", "SELECT s FROM s", "SELECT '[]'::json", "SELECT FROM s",
               "SELECT sum(m) AS m, sum(w) AS w, avg(w) AS aw, sum(f) AS f, avg(f) AS af,"
               " sum(n) AS n, avg(n) AS an, max(e) AS e,"
               " min(a) AS a, max(l) AS l, min(ic) AS ic, max(ts) AS ts, min(v) AS v FROM s",
               "SELECT count(*), max(k) FROM s GROUP BY n", "SELECT count(*), max(k) FROM s GROUP BY ci"]
    queries += [f"SELECT {key}, max(k) FROM s GROUP BY 1" for key in keys]
    for number, query in enumerate(queries):
        c.query(f"CREATE MATERIALIZED VIEW v{number} WITH (incremental) AS {query}")
    c.query("CREATE MATERIALIZED VIEW shown WITH (incremental) AS SELECT DISTINCT n, ci FROM s")
    before = metric("projection_rebuilds_total")
    for change in ("UPDATE s SET k = k + 10 WHERE k = 4", "DELETE FROM s WHERE k IN (1, 14)"):
        c.query(change)
        for number, query in enumerate(queries):
            assert current(c, f"v{number}") == rows(c, query), query
    assert current(c, "shown") in (["1.000|a"], ["1.00|A"]) and metric("projection_rebuilds_total") == before


def its_cost_follows_the_change() -> None:
    c = fresh("""CREATE TABLE big (k int PRIMARY KEY, g int, f float8); CREATE INDEX ON big (g);
        INSERT INTO big SELECT i, nullif(i / 10, 0), i FROM generate_series(1, 20000) i; ANALYZE;
        CREATE MATERIALIZED VIEW copy WITH (incremental) AS
            SELECT a.k, b.f FROM big a JOIN big b ON b.k = a.g WHERE a.k > 19000;
        CREATE MATERIALIZED VIEW v WITH (incremental) AS SELECT g, max(k), sum(f) FROM big GROUP BY g;
        CREATE MATERIALIZED VIEW ends WITH (incremental) AS SELECT min(k), max(k) FROM big""")
    c.query("SELECT rustdb_wait(name::regclass) FROM rustdb_projections")
    before = metric('rows_total{operation="read"}')
    c.query("DELETE FROM big WHERE k IN (9, 19999, 20000); UPDATE big SET f = 0 WHERE k = 1950")
    c.query("SELECT rustdb_wait(name::regclass) FROM rustdb_projections")
    assert metric('rows_total{operation="read"}') - before < 500
    assert rows(c, "SELECT * FROM v WHERE g IS NULL OR g = 1999") == ["1999|19998|179946", "NULL|8|36"]
    assert rows(c, "SELECT count(*), count(*) FILTER (WHERE f = 0) FROM copy") == ["998|10"]
    assert rows(c, "TABLE ends") == ["1|19998"]


def one_over_another() -> None:
    c = fresh(SUMS + "; CREATE MATERIALIZED VIEW top WITH (incremental) AS SELECT max(sum) FROM v")
    with subscribers.live(server, "http/1.1", "TABLE top") as live:
        live.reaches([{"max": 30}])
        for change, expected in ("UPDATE t SET x = 50", 100), ("TRUNCATE t; INSERT INTO t VALUES (1, 1, 1)", 1), \
                                ("UPDATE t SET x = 2; REFRESH MATERIALIZED VIEW v", 2):
            c.query(change)
            assert current(c, "top") == [str(expected)]
            live.reaches([{"max": expected}])


def dumps_and_copies() -> None:
    c = server.connect()
    c.query("CREATE DATABASE source")
    c.query("CREATE DATABASE restored")
    source = server.connect(database="source")
    source.query("CREATE ROLE maker; GRANT CREATE ON SCHEMA public TO maker;"
                 "CREATE TABLE t (g int, x int); INSERT INTO t VALUES (1, 1); GRANT SELECT ON t TO maker;"
                 f"SET ROLE maker; {SUMS}; CREATE INDEX ON v (g);"
                 "CREATE FUNCTION sums() RETURNS SETOF v STABLE LANGUAGE sql AS 'TABLE public.v';"
                 "CREATE MATERIALIZED VIEW w WITH (incremental) AS SELECT avg(v.sum) FROM sums() JOIN v USING (g)")
    source.close()
    login = ["-h", server.host, "-p", str(server.port), "-U", "postgres"]
    dump = subprocess.run(["pg_dump", *login, "source"], capture_output=True, text=True, check=True).stdout
    assert dump.count("WITH (incremental='true')") == 2 and dump.count("CREATE TABLE") == 1, dump
    subprocess.run(["psql", *login, "-Xq", "-v", "ON_ERROR_STOP=1", "restored"], input=dump, text=True, check=True,
                   stdout=subprocess.DEVNULL)
    c.query("CREATE DATABASE copied TEMPLATE source")
    for name in ("restored", "copied", "source"):
        other = server.connect(database=name)
        other.query("INSERT INTO t VALUES (1, 2)")
        wait_until(lambda: rows(other, "SELECT avg::int FROM w") == ["3"])
        other.close()
        c.query(f"DROP DATABASE {name}")


def restarts_and_a_lost_place() -> None:
    with Server(sys.argv[1], "--set", "max_event_store_size=1MB", "--set", "max_prepared_transactions=2") as own:
        c = own.connect()
        c.query("CREATE TABLE t (g int, x int, filler text); INSERT INTO t VALUES (1, 1)")
        c.query(f"{SUMS}; CREATE TABLE s (x int)")
        c.query("BEGIN; CREATE MATERIALIZED VIEW late WITH (incremental) AS TABLE s; PREPARE TRANSACTION 'create'")
        c.query("BEGIN; INSERT INTO t VALUES (1, 2); PREPARE TRANSACTION 'insert'")
        c.query("INSERT INTO s VALUES (5)")
        own.kill()
        c, holder = own.start().connect(), own.connect()
        c.query("COMMIT PREPARED 'create'")
        c.query("COMMIT PREPARED 'insert'")
        wait_until(lambda: rows(c, "TABLE late") == ["5"] and rows(c, "TABLE v") == ["1|3"])
        assert metric("projection_rebuilds_total", own) == 0
        holder.query("BEGIN; CREATE INDEX ON v (g)")
        c.query("INSERT INTO t SELECT 2, 1, (SELECT string_agg(md5((i * k)::text), '') FROM generate_series(1, 30) k)"
                " FROM generate_series(1, 3000) i")
        wait_until(lambda: state(c, "v") == ["rebuilding"])
        c.query("INSERT INTO t VALUES (3, 3)")
        holder.query("COMMIT")
        assert current(c, "v") == ["1|3", "2|3000", "3|3"] and state(c, "v") == ["active"]


def embedded_and_checked() -> None:
    with tempfile.TemporaryDirectory(prefix="rustdb-test-") as folder:
        def run(*args: str) -> str:
            done = subprocess.run([sys.argv[1], *args], capture_output=True, text=True)
            assert done.returncode == 0, done.stdout + done.stderr
            return done.stdout
        shell = ("shell", "--data", f"{folder}/data", "-At")
        run(*shell, "-c", "CREATE TABLE t (x int); CREATE MATERIALIZED VIEW v WITH (incremental) AS TABLE t",
            "-c", "INSERT INTO t SELECT generate_series(1, 5000)")
        run("check", f"{folder}/data")  # most likely while the view is still behind
        assert run(*shell, "-c", "SELECT rustdb_wait('v')", "-c", "SELECT count(*) FROM v").split() == ["5000"]


def live_queries_follow_rights_and_definitions() -> None:
    c = fresh("CREATE ROLE ann LOGIN; GRANT SELECT ON t TO ann; ALTER TABLE t ADD who name;"
              "UPDATE t SET who = 'ann' WHERE k < 3;"
              "ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON t USING (who = current_user)")
    with subscribers.live(server, "http/1.1", "SELECT sum(x) FROM t", user="ann") as live:
        live.reaches([{"sum": 30}])
        c.query("INSERT INTO t VALUES (4, 1, 1, 'ann'), (5, 1, 100, 'bob')")
        assert live.news()["add"] == [{"sum": 31}]
        c.query("ALTER POLICY own ON t USING (who <> current_user); DELETE FROM t WHERE k = 1")
        assert live.news()["rows"] == [{"sum": 100}]
        c.query("REVOKE SELECT ON t FROM ann; DELETE FROM t WHERE k = 5")
        assert live.failure() == "42501" and live.result() == ['{"sum": 100}']


def a_right_that_goes_during_a_step() -> None:
    c = fresh("CREATE ROLE bob LOGIN; CREATE TABLE s (k int); CREATE VIEW w AS SELECT k FROM t WHERE k = 1;"
              "GRANT SELECT ON w TO bob")
    writer = server.connect()
    with subscribers.live(server, "http/1.1", "TABLE w", user="bob") as live:
        live.reaches([{"k": 1}])
        writer.query("BEGIN; INSERT INTO s VALUES (0)")
        c.query("CREATE OR REPLACE VIEW w AS TABLE s")  # the step waits for the writer, to capture s
        wait_until(lambda: rows(c, "SELECT 1 FROM pg_locks WHERE NOT granted") != [])
        c.query("REVOKE SELECT ON w FROM bob")
        writer.query("INSERT INTO s VALUES (7); COMMIT")
        assert live.failure() == "42501" and live.result() == ['{"k": 1}']


def other_live_queries_are_compared() -> None:
    c = fresh("CREATE FUNCTION total() RETURNS bigint STABLE LANGUAGE plpgsql AS 'BEGIN RETURN sum(x) FROM t; END'")
    with subscribers.live(server, "http/1.1", "SELECT k FROM t ORDER BY x DESC LIMIT 2") as top, \
            subscribers.live(server, "http/1.1", "SELECT total()") as hidden:
        assert top.news()["rows"] == [{"k": 3}, {"k": 2}] and hidden.news()["rows"] == [{"total": 60}]
        c.query("UPDATE t SET x = 99 WHERE k = 1")
        delta = top.news()
        assert (delta["add"], delta["remove"]) == ([{"k": 1}], [{"k": 2}])
        hidden.reaches([{"total": 149}])
    c.query("SELECT lo_from_bytea(4711, 'a'); CREATE SEQUENCE s; CREATE ROLE watched; CREATE TYPE e AS ENUM ('a')")
    calls = ("timeofday()", "'now'::text::timestamptz", "'{now}'::text::time[]", "'[now,)'::text::tstzrange",
             "timestamptz_in('now', 0, -1)", "lo_get(4711)", "pg_sequence_last_value('s')")
    defined = ("obj_description('t'::regclass)", "has_table_privilege('watched', 't', 'select')", "enum_last(NULL::e)")
    for values, changes in ((calls, ["SELECT lo_put(4711, 0, 'b'), nextval('s')"] * len(calls)),
                            (defined, ["COMMENT ON TABLE t IS 'x'", "GRANT pg_read_all_data TO watched",
                                       "ALTER TYPE e ADD VALUE 'b'"])):
        with contextlib.ExitStack() as stack:
            lives = [stack.enter_context(subscribers.live(server, "http/1.1", f"SELECT {v}")) for v in values]
            assert all(live.news()["event"] == "snapshot" for live in lives)
            for live, change in zip(lives, changes):
                before = live.result()
                c.query(change)
                while live.result() == before:
                    live.news()


def live_queries_resume_where_their_rows_are_known() -> None:
    function = "CREATE OR REPLACE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1 + {}; END'"
    c = fresh(f"ALTER TABLE t SET (history = '1 hour'); CREATE VIEW w AS SELECT k FROM t; {function.format(1)}")
    for query, change, first in (("TABLE w", "CREATE OR REPLACE VIEW w AS SELECT -k AS k FROM t", "snapshot"),
                                 ("SELECT f(x) FROM t", function.format(2), "snapshot"),
                                 ("SELECT a.k, b.x FROM t a LEFT JOIN t b ON b.k = a.g + 1", "", "delta"),
                                 ("SELECT g, min(x) FROM t GROUP BY g", "", "delta"),
                                 ("SELECT x FROM t ORDER BY g LIMIT 1", "", "snapshot"),
                                 ("SELECT sum(x::float8) FROM t", "", "snapshot"),
                                 ("SELECT * FROM t", "ALTER TABLE t ADD y int", "snapshot"),
                                 ("TABLE t EXCEPT SELECT * FROM t WHERE k = 1", "ALTER TABLE t DROP y", "snapshot")):
        with subscribers.live(server, "http/1.1", query) as before:
            before.news()
        c.query(f"UPDATE t SET x = x + 1; {change}")
        with subscribers.live(server, "http/1.1", query, after=before.cursor) as live:
            live.rows = before.rows
            assert live.news()["event"] == first, query
            expected = rows(c, f"SELECT to_json(q) FROM ({query}) q")
            assert live.result() == sorted(json.dumps(json.loads(row)) for row in expected)


def the_manual_is_true() -> None:
    fresh()
    manual.run("PROJECTIONS.md", server)


with Server(sys.argv[1], "--set", "autovacuum=off") as server:
    tap.run(follows_without_being_asked, refusals_name_the_construct, its_own_transaction_counts_once,
            writers_never_wait_for_it, refresh_and_options, definitions_of_its_sources, an_error_stops_it,
            its_readers_fail_until_it_recovers, a_failure_outlasts_a_restart_and_then_ends,
            a_lasting_lack_of_resources_is_a_failure, it_follows_the_functions_that_its_functions_call,
            it_has_its_owners_rights, its_functions_stay_their_owners, changes_beyond_memory,
            values_of_many_types_are_found_again, its_cost_follows_the_change, one_over_another,
            dumps_and_copies, restarts_and_a_lost_place, embedded_and_checked,
            live_queries_follow_rights_and_definitions, a_right_that_goes_during_a_step,
            other_live_queries_are_compared, live_queries_resume_where_their_rows_are_known, the_manual_is_true)
