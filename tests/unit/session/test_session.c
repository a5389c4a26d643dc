/*
 * What a session answers to texts: results, tags, errors, transaction blocks, settings.
 */
#include "sql_fixture.h"

#include "storage/storage_int.h"

static Sql fixture;

static int setup(void **state)
{
    sql_open(&fixture);
    SQL(&fixture, "CREATE TABLE t (a int PRIMARY KEY, b text)", "CREATE TABLE\n");
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    sql_close(*state);
    return 0;
}

static int empty_table(void **state)
{
    SQL(*state, "DELETE FROM t WHERE false", "DELETE 0\n");
    (void)sql_answer(*state, "ROLLBACK");
    (void)sql_answer(*state, "DELETE FROM t");
    return 0;
}

static void texts(void **state)
{
    Sql *q = *state;
    SQL(q, "SELECT 1 AS a, 'x', NULL", "1|x|~\nSELECT 1\n");
    SQL(q, "", "");
    SQL(q, ";; -- nothing", "");
    SQL(q, "SELECT 1; SELECT 2;", "1\nSELECT 1\n2\nSELECT 1\n");
    SQL(q, "SELEC 1", "ERROR 42601: syntax error at or near \"SELEC\" at 1\n");
    SQL(q, "SELECT 'é', nosuch", "ERROR 42703: column \"nosuch\" does not exist at 13\n");
    SQL(q, "SELECT 1/0", "ERROR 22012: division by zero\n");
    SQL(q, "SELECT * FROM nosuch.t", "ERROR 42P01: relation \"nosuch.t\" does not exist at 15\n");
    SQL(q, "CALL x()", "ERROR 42883: procedure x() does not exist at 6\n");
    /* What asyncpg sends before it reuses a connection. */
    SQL(q, "CLOSE ALL; UNLISTEN *; RESET ALL;", "CLOSE CURSOR ALL\nUNLISTEN\nRESET\n");
}

static void one_implicit_transaction(void **state)
{
    Sql *q = *state;
    SQL(q, "INSERT INTO t VALUES (1); SELECT 1/0; INSERT INTO t VALUES (2)",
        "INSERT 0 1\nERROR 22012: division by zero\n");
    SQL(q, "SELECT a FROM t", "SELECT 0\n");
    SQL(q, "INSERT INTO t VALUES (1); COMMIT; INSERT INTO t VALUES (2); SELECT 1/0",
        "INSERT 0 1\nWARNING 25P01: there is no transaction in progress\nCOMMIT\nINSERT 0 1\nERROR 22012: division by "
        "zero\n");
    SQL(q, "SELECT a FROM t", "1\nSELECT 1\n");
    /* BEGIN takes over what ran before it. */
    SQL(q, "INSERT INTO t VALUES (3); BEGIN; SELECT 1/0", "INSERT 0 1\nBEGIN\nERROR 22012: division by zero\n");
    assert_int_equal(session_status(q->session), 'E');
    SQL(q, "ROLLBACK", "ROLLBACK\n");
    SQL(q, "SELECT a FROM t", "1\nSELECT 1\n");
    SQL(q, "INSERT INTO t VALUES (4); SAVEPOINT s",
        "INSERT 0 1\nERROR 25P01: SAVEPOINT can only be used in transaction blocks\n");
    SQL(q, "SELECT 1; VACUUM", "1\nSELECT 1\nERROR 25001: VACUUM cannot run inside a transaction block\n");
}

/* Nor does any other commit follow that would take them along. */
static void commits_that_nobody_waits_for(void **state)
{
    Sql *q = *state;
    Store *store = engine_store(q->engine);
    SQL(q, "SET synchronous_commit = off", "SET\n");
    Lsn before = wal_end(store);
    SQL(q, "INSERT INTO t VALUES (1)", "INSERT 0 1\n");
    mutex_lock(&store->wal->wait_mutex);
    while (lsn_le(wal_durable(store), before)) {
        cond_wait(&store->wal->durable_cond, &store->wal->wait_mutex);
    }
    mutex_unlock(&store->wal->wait_mutex);
    SQL(q, "RESET synchronous_commit", "RESET\n");
}

static void blocks(void **state)
{
    Sql *q = *state;
    SQL(q, "BEGIN", "BEGIN\n");
    assert_int_equal(session_status(q->session), 'T');
    SQL(q, "BEGIN", "WARNING 25001: there is already a transaction in progress\nBEGIN\n");
    SQL(q, "INSERT INTO t VALUES (1)", "INSERT 0 1\n");
    SQL(q, "SELECT nosuch", "ERROR 42703: column \"nosuch\" does not exist at 8\n");
    assert_int_equal(session_status(q->session), 'E');
    SQL(q, "SELECT 1",
        "ERROR 25P02: current transaction is aborted, commands ignored until end of transaction block\n");
    SQL(q, "COMMIT", "ROLLBACK\n");
    assert_int_equal(session_status(q->session), 'I');
    SQL(q, "SELECT a FROM t", "SELECT 0\n");
    SQL(q, "COMMIT", "WARNING 25P01: there is no transaction in progress\nCOMMIT\n");
    SQL(q, "ROLLBACK AND CHAIN", "ERROR 25P01: ROLLBACK AND CHAIN can only be used in transaction blocks\n");
    SQL(q, "BEGIN READ ONLY", "BEGIN\n");
    SQL(q, "COMMIT AND CHAIN", "COMMIT\n");
    SQL(q, "INSERT INTO t VALUES (1)", "ERROR 25006: cannot execute INSERT in a read-only transaction\n");
    SQL(q, "ROLLBACK", "ROLLBACK\n");
    SQL(q, "START TRANSACTION ISOLATION LEVEL REPEATABLE READ", "START TRANSACTION\n");
    SQL(q, "SHOW transaction_isolation", "repeatable read\nSHOW\n");
    SQL(q, "SELECT 1", "1\nSELECT 1\n");
    SQL(q, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED",
        "ERROR 25001: SET TRANSACTION ISOLATION LEVEL must be called before any query\n");
    SQL(q, "ROLLBACK", "ROLLBACK\n");
    SQL(q, "BEGIN ISOLATION LEVEL SERIALIZABLE; COMMIT", "BEGIN\nCOMMIT\n");
    assert_int_equal(session_status(q->session), 'I');
}

static void savepoints(void **state)
{
    Sql *q = *state;
    SQL(q, "BEGIN; INSERT INTO t VALUES (1); SAVEPOINT s; INSERT INTO t VALUES (2)",
        "BEGIN\nINSERT 0 1\nSAVEPOINT\nINSERT 0 1\n");
    SQL(q, "INSERT INTO t VALUES (1)", "ERROR 23505: duplicate key value violates unique constraint \"t_pkey\"\n");
    SQL(q, "RELEASE s",
        "ERROR 25P02: current transaction is aborted, commands ignored until end of transaction block\n");
    SQL(q, "ROLLBACK TO s", "ROLLBACK\n");
    assert_int_equal(session_status(q->session), 'T');
    SQL(q, "SELECT a FROM t", "1\nSELECT 1\n");
    SQL(q, "INSERT INTO t VALUES (3); SAVEPOINT s; INSERT INTO t VALUES (4); ROLLBACK TO s; RELEASE s; ROLLBACK TO s",
        "INSERT 0 1\nSAVEPOINT\nINSERT 0 1\nROLLBACK\nRELEASE\nROLLBACK\n");
    SQL(q, "SELECT a FROM t", "1\nSELECT 1\n");
    SQL(q, "ROLLBACK TO x", "ERROR 3B001: savepoint \"x\" does not exist\n");
    SQL(q, "ROLLBACK TO s; COMMIT; SELECT a FROM t", "ROLLBACK\nCOMMIT\n1\nSELECT 1\n");
}

static void settings(void **state)
{
    Sql *q = *state;
    SQL(q, "SHOW work_mem", "4MB\nSHOW\n");
    SQL(q, "BEGIN; SET work_mem = '8MB'; SAVEPOINT s; SET LOCAL work_mem = '9MB'; SHOW work_mem",
        "BEGIN\nSET\nSAVEPOINT\nSET\n9MB\nSHOW\n");
    SQL(q, "ROLLBACK TO s; SHOW work_mem; COMMIT; SHOW work_mem", "ROLLBACK\n8MB\nSHOW\nCOMMIT\n8MB\nSHOW\n");
    SQL(q, "BEGIN; SET work_mem = '1MB'; ROLLBACK; SHOW work_mem", "BEGIN\nSET\nROLLBACK\n8MB\nSHOW\n");
    SQL(q, "SET work_mem = '1MB'; SELECT 1/0", "SET\nERROR 22012: division by zero\n");
    SQL(q, "RESET work_mem; SHOW work_mem", "RESET\n4MB\nSHOW\n");
    SQL(q, "SET LOCAL work_mem = '1MB'", "WARNING 25P01: SET LOCAL can only be used in transaction blocks\nSET\n");
    SQL(q, "SET nosuch = 1", "ERROR 42704: unrecognized configuration parameter \"nosuch\"\n");
    SQL(q, "SET TIME ZONE INTERVAL '5' HOUR; SHOW timezone", "SET\n<+05>-05\nSHOW\n");
    SQL(q, "SET TIME ZONE INTERVAL '+01:30' HOUR TO MINUTE; SHOW timezone", "SET\n<+01:30>-01:30\nSHOW\n");
    SQL(q, "SELECT '2024-01-01 12:00+00'::timestamptz", "2024-01-01 13:30:00+01:30\nSELECT 1\n");
    SQL(q, "SET TIME ZONE 'Nowhere'", "ERROR 22023: invalid value for parameter \"TimeZone\": \"Nowhere\"\n");
    SQL(q, "SET TIME ZONE 'utc'; SELECT '2024-01-01 12:00+00'::timestamptz", "SET\n2024-01-01 12:00:00+00\nSELECT 1\n");
    SQL(q, "SET search_path = 'a b', public; SHOW search_path; RESET search_path",
        "SET\n\"a b\", public\nSHOW\nRESET\n");
    SQL(q, "DISCARD ALL", "DISCARD ALL\n");
    SQL(q, "BEGIN; DISCARD ALL", "BEGIN\nERROR 25001: DISCARD ALL cannot run inside a transaction block\n");
    SQL(q, "ROLLBACK", "ROLLBACK\n");
}

static void roles(void **state)
{
    Sql *q = *state;
    SQL(q, "CREATE ROLE ann LOGIN; CREATE ROLE bob", "CREATE ROLE\nCREATE ROLE\n");
    SQL(q, "SET ROLE ann; SELECT current_user, session_user; SHOW is_superuser",
        "SET\nann|postgres\nSELECT 1\noff\nSHOW\n");
    SQL(q, "DROP TABLE t", "ERROR 42501: must be owner of table t\n");
    SQL(q, "SET ROLE nosuch", "ERROR 22023: role \"nosuch\" does not exist\n");
    SQL(q, "BEGIN; SET ROLE bob; ROLLBACK; SELECT current_user", "BEGIN\nSET\nROLLBACK\nann\nSELECT 1\n");
    SQL(q, "RESET ROLE; SELECT current_user", "RESET\npostgres\nSELECT 1\n");
    SQL(q, "SET SESSION AUTHORIZATION ann; SELECT current_user, session_user", "SET\nann|ann\nSELECT 1\n");
    SQL(q, "SET ROLE bob", "ERROR 42501: permission denied to set role \"bob\"\n");
    SQL(q, "RESET SESSION AUTHORIZATION; SELECT current_user, session_user", "RESET\npostgres|postgres\nSELECT 1\n");
    Session *ann = sql_session_as(q, "ann", "postgres");
    SQL_AS(q, ann, "SET SESSION AUTHORIZATION postgres",
           "ERROR 42501: permission denied to set session authorization\n");
    SQL_AS(q, ann, "SET log_statement = 'all'", "ERROR 42501: permission denied to set parameter \"log_statement\"\n");
    session_close(ann);
    SQL(q, "DROP ROLE ann; DROP ROLE bob", "DROP ROLE\nDROP ROLE\n");
}

static void prepared(void **state)
{
    Sql *q = *state;
    SQL(q, "PREPARE p (int, text) AS INSERT INTO t VALUES ($1, $2 || '!') RETURNING *", "PREPARE\n");
    SQL(q, "EXECUTE p (1 + 1, 'x')", "2|x!\nINSERT 0 1\n");
    SQL(q, "EXECUTE p (1)", "ERROR 42601: wrong number of parameters for prepared statement \"p\"\n");
    SQL(q, "PREPARE p AS SELECT 1", "ERROR 42P05: prepared statement \"p\" already exists\n");
    SQL(q, "DEALLOCATE p; EXECUTE p (1, 'x')", "DEALLOCATE\nERROR 26000: prepared statement \"p\" does not exist\n");
    SQL(q, "PREPARE p AS SELECT * FROM t; EXECUTE p", "PREPARE\n2|x!\nSELECT 1\n");
    SQL(q, "ALTER TABLE t ADD c int", "ALTER TABLE\n");
    SQL(q, "EXECUTE p", "ERROR 0A000: cached plan must not change result type\n");
    SQL(q, "ALTER TABLE t DROP c", "ALTER TABLE\n");
    SQL(q, "EXECUTE p; DEALLOCATE ALL", "2|x!\nSELECT 1\nDEALLOCATE ALL\n");
}

/* The same text again and again is answered from a kept plan, which must not outlive what it was made from. */
static void kept_texts(void **state)
{
    Sql *q = *state;
    SQL(q, "INSERT INTO t VALUES (1, 'x')", "INSERT 0 1\n");
    for (int i = 0; i < 4; i++) {
        SQL(q, "SELECT * FROM t", "1|x\nSELECT 1\n");
    }
    SQL(q, "ALTER TABLE t ADD c int DEFAULT 5", "ALTER TABLE\n");
    for (int i = 0; i < 4; i++) {
        SQL(q, "SELECT * FROM t", "1|x|5\nSELECT 1\n");
    }
    SQL(q, "CREATE SCHEMA s; CREATE TABLE s.t (z int)", "CREATE SCHEMA\nCREATE TABLE\n");
    SQL(q, "SET search_path = s, public", "SET\n");
    SQL(q, "SELECT * FROM t", "SELECT 0\n");
    SQL(q, "BEGIN; DROP TABLE s.t", "BEGIN\nDROP TABLE\n");
    SQL(q, "SELECT * FROM t", "1|x|5\nSELECT 1\n");
    SQL(q, "ROLLBACK", "ROLLBACK\n");
    SQL(q, "SELECT * FROM t", "SELECT 0\n");
    SQL(q, "RESET search_path; DROP SCHEMA s CASCADE; ALTER TABLE t DROP c",
        "RESET\nNOTICE 00000: drop cascades to table s.t\nDROP SCHEMA\nALTER TABLE\n");
    for (int i = 0; i < 3; i++) {
        SQL(q, "SELECT '2024-01-02'::timestamptz", "2024-01-02 00:00:00+00\nSELECT 1\n");
    }
    SQL(q, "SET TIME ZONE 1", "SET\n");
    SQL(q, "SELECT '2024-01-02'::timestamptz", "2024-01-02 00:00:00+01\nSELECT 1\n");
    SQL(q, "RESET TIME ZONE", "RESET\n");
}

static void now_stands_still(void **state)
{
    Sql *q = *state;
    SQL(q, "BEGIN", "BEGIN\n");
    char first[64];
    (void)snprintf(first, sizeof first, "%s", sql_answer(q, "SELECT now()"));
    SQL(q, "SELECT now()", first);
    SQL(q, "SELECT now() <= statement_timestamp(), now() < clock_timestamp()", "t|t\nSELECT 1\n");
    SQL(q, "COMMIT", "COMMIT\n");
    assert_string_not_equal(sql_answer(q, "SELECT now()"), first);
}

static void tables_of_queries(void **state)
{
    Sql *q = *state;
    SQL(q, "INSERT INTO t VALUES (1, 'x'), (2, 'y')", "INSERT 0 2\n");
    SQL(q, "CREATE TABLE u (p) AS SELECT a, b::varchar(3) FROM t WHERE a > 1; SELECT p, b FROM u",
        "SELECT 1\n2|y\nSELECT 1\n");
    SQL(q, "INSERT INTO u VALUES (1, 'long')", "ERROR 22001: value too long for type character varying(3)\n");
    SQL(q, "CREATE TABLE u AS SELECT 1", "ERROR 42P07: relation \"u\" already exists\n");
    SQL(q, "CREATE TABLE IF NOT EXISTS u AS SELECT 1",
        "NOTICE 42P07: relation \"u\" already exists, skipping\nCREATE TABLE AS\n");
    SQL(q, "SELECT count(*) AS n INTO v FROM t; SELECT n FROM v", "SELECT 1\n2\nSELECT 1\n");
    SQL(q, "BEGIN READ ONLY; SELECT * FROM t FOR UPDATE",
        "BEGIN\nERROR 25006: cannot execute SELECT FOR UPDATE in a read-only transaction\n");
    SQL(q, "ROLLBACK; DROP TABLE u, v", "ROLLBACK\nDROP TABLE\n");
}

static void cursors(void **state)
{
    Sql *q = *state;
    SQL(q, "INSERT INTO t VALUES (1), (2), (3), (4), (5)", "INSERT 0 5\n");
    SQL(q, "DECLARE c CURSOR FOR SELECT 1", "ERROR 25P01: DECLARE CURSOR can only be used in transaction blocks\n");
    SQL(q, "BEGIN; DECLARE c CURSOR FOR SELECT a FROM t; INSERT INTO t VALUES (6)",
        "BEGIN\nDECLARE CURSOR\nINSERT 0 1\n");
    SQL(q, "FETCH 2 FROM c; MOVE c; FETCH ALL FROM c", "1\n2\nFETCH 2\nMOVE 1\n4\n5\nFETCH 2\n");
    SQL(q, "CLOSE c; FETCH c", "CLOSE CURSOR\nERROR 34000: cursor \"c\" does not exist\n");
    SQL(q, "ROLLBACK; BEGIN; DECLARE c SCROLL CURSOR WITH HOLD FOR SELECT a FROM t ORDER BY a",
        "ROLLBACK\nBEGIN\nDECLARE CURSOR\n");
    SQL(q, "FETCH LAST FROM c; FETCH c; FETCH BACKWARD 2 FROM c", "5\nFETCH 1\nFETCH 0\n5\n4\nFETCH 2\n");
    SQL(q, "FETCH ABSOLUTE 2 FROM c; FETCH RELATIVE 1 FROM c; FETCH 0 FROM c", "2\nFETCH 1\n3\nFETCH 1\n3\nFETCH 1\n");
    SQL(q, "COMMIT; DELETE FROM t; FETCH ALL FROM c; CLOSE ALL", "COMMIT\nDELETE 5\n4\n5\nFETCH 2\nCLOSE CURSOR ALL\n");
}

/* 100,000 rows of a cursor need 6 MiB and more. */
static void long_cursors(void **state)
{
    Sql *q = *state;
    SQL(q, "SET work_mem = '256kB'", "SET\n");
    budget_set_limit(&q->root, budget_used(&q->root) + 4 * 1024 * 1024);
    SQL(q,
        "BEGIN; DECLARE c SCROLL CURSOR WITH HOLD FOR SELECT i, 'text of row ' || i FROM generate_series(1, 100000) i",
        "BEGIN\nDECLARE CURSOR\n");
    SQL(q, "FETCH LAST FROM c; FETCH ABSOLUTE 5000 FROM c; FETCH BACKWARD 2 FROM c",
        "100000|text of row 100000\nFETCH 1\n5000|text of row 5000\nFETCH 1\n4999|text of row 4999\n4998|text of row "
        "4998\nFETCH 2\n");
    SQL(q,
        "DECLARE d CURSOR WITH HOLD FOR SELECT i, 'text of row ' || i FROM generate_series(1, 100000) i; MOVE 7 FROM d",
        "DECLARE CURSOR\nMOVE 7\n");
    SQL(q, "COMMIT; FETCH ABSOLUTE -2 FROM c; FETCH d; MOVE ALL FROM d; FETCH d",
        "COMMIT\n99999|text of row 99999\nFETCH 1\n8|text of row 8\nFETCH 1\nMOVE 99992\nFETCH 0\n");
    SQL(q, "CLOSE ALL; RESET work_mem", "CLOSE CURSOR ALL\nRESET\n");
    budget_set_limit(&q->root, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(texts, empty_table),
        cmocka_unit_test_setup(one_implicit_transaction, empty_table),
        cmocka_unit_test_setup(commits_that_nobody_waits_for, empty_table),
        cmocka_unit_test_setup(blocks, empty_table),
        cmocka_unit_test_setup(savepoints, empty_table),
        cmocka_unit_test_setup(settings, empty_table),
        cmocka_unit_test_setup(roles, empty_table),
        cmocka_unit_test_setup(prepared, empty_table),
        cmocka_unit_test_setup(kept_texts, empty_table),
        cmocka_unit_test_setup(now_stands_still, empty_table),
        cmocka_unit_test_setup(tables_of_queries, empty_table),
        cmocka_unit_test_setup(cursors, empty_table),
        cmocka_unit_test_setup(long_cursors, empty_table),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
