/*
 * Two sessions at once; cancelling, terminating and timing out what runs or waits.
 */
#include "os/thread.h"
#include "sql_fixture.h"

enum { PATIENCE_MS = 120 * 1000 };

static Sql fixture;

static int setup(void **state)
{
    sql_open(&fixture);
    SQL(&fixture, "CREATE TABLE t (a int PRIMARY KEY, b int); INSERT INTO t VALUES (1, 0), (2, 0)",
        "CREATE TABLE\nINSERT 0 2\n");
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    sql_close(*state);
    return 0;
}

/* A text that runs on a thread of its own, and has to wait for a lock of the fixture's session. */
typedef struct Other {
    Session *s;
    const char *text;
    StrBuf out;
    OsThread *thread;
} Other;

static void other_main(void *arg)
{
    Other *o = arg;
    (void)!sql_run(o->s, o->text, &o->out);
}

/* Returns when the text waits. */
static void start(Sql *q, Other *o, Session *s, const char *text)
{
    *o = (Other){.s = s, .text = text};
    strbuf_init(&o->out, &q->disk_budget);
    assert_int_equal(os_thread_start("other", other_main, o, &q->err, &o->thread), ST_OK);
    char is_blocked[64];
    (void)snprintf(is_blocked, sizeof is_blocked, "SELECT pg_blocking_pids(%d) <> '{}'", (int)session_pid(s));
    for (int i = 0; strcmp(sql_answer(q, is_blocked), "t\nSELECT 1\n") != 0; i++) {
        assert_true(i < PATIENCE_MS);
        os_sleep_us(1000);
    }
}

static void ended(Other *o, const char *expected)
{
    os_thread_join(o->thread);
    assert_string_equal(o->out.p, expected);
    strbuf_done(&o->out);
}

static void writers_wait(void **state)
{
    Sql *q = *state;
    Other o;
    Session *s = sql_session(q);
    SQL(q, "BEGIN; UPDATE t SET b = b + 1 WHERE a = 1", "BEGIN\nUPDATE 1\n");
    SQL_AS(q, s, "SELECT b FROM t WHERE a = 1", "0\nSELECT 1\n");
    start(q, &o, s, "UPDATE t SET b = b + 10 WHERE a = 1 RETURNING b");
    SQL(q, "COMMIT", "COMMIT\n");
    ended(&o, "11\nUPDATE 1\n");
    session_close(s);
}

static void waits_are_interrupted(void **state)
{
    Sql *q = *state;
    Other o;
    Session *s = sql_session(q);
    SQL(q, "BEGIN; UPDATE t SET b = 0 WHERE a = 1", "BEGIN\nUPDATE 1\n");
    start(q, &o, s, "UPDATE t SET b = 1 WHERE a = 1");
    assert_true(engine_interrupt(q->engine, session_pid(s), INTR_CANCEL));
    ended(&o, "ERROR 57014: canceling statement due to user request\n");
    SQL_AS(q, s, "SET lock_timeout = 20; UPDATE t SET b = 1 WHERE a = 1",
           "SET\nERROR 55P03: canceling statement due to lock timeout\n");
    /* The timeout is local, so that it cannot hit any statement but the one that waits. */
    SQL_AS(q, s, "SET lock_timeout = 0; BEGIN; SET LOCAL statement_timeout = 30", "SET\nBEGIN\nSET\n");
    SQL_AS(q, s, "UPDATE t SET b = 1 WHERE a = 1", "ERROR 57014: canceling statement due to statement timeout\n");
    SQL_AS(q, s, "ROLLBACK; BEGIN; SET LOCAL statement_timeout = 30", "ROLLBACK\nBEGIN\nSET\n");
    SQL_AS(q, s, "LOCK TABLE t", "ERROR 57014: canceling statement due to statement timeout\n");
    SQL_AS(q, s, "COMMIT", "ROLLBACK\n");
    start(q, &o, s, "UPDATE t SET b = 1 WHERE a = 1");
    assert_true(engine_interrupt(q->engine, session_pid(s), INTR_TERMINATE));
    ended(&o, "ERROR 57P01: terminating connection due to administrator command\n");
    session_close(s);
    assert_false(engine_interrupt(q->engine, 12345, INTR_CANCEL));
    SQL(q, "ROLLBACK", "ROLLBACK\n");
}

static void a_resting_session_keeps_its_locks(void **state)
{
    Sql *q = *state;
    Session *s = sql_session(q);
    SQL_AS(q, s, "SELECT pg_try_advisory_lock(1)", "t\nSELECT 1\n");
    session_rest(s);
    SQL(q, "SELECT pg_try_advisory_xact_lock(1)", "f\nSELECT 1\n");
    session_close(s);
    SQL(q, "SELECT pg_try_advisory_xact_lock(1)", "t\nSELECT 1\n");
}

static void conflicts(void **state)
{
    Sql *q = *state;
    Other o;
    Session *s = sql_session(q);
    SQL(q, "BEGIN; UPDATE t SET b = 1 WHERE a = 1", "BEGIN\nUPDATE 1\n");
    SQL_AS(q, s, "BEGIN; UPDATE t SET b = 2 WHERE a = 2", "BEGIN\nUPDATE 1\n");
    /* Only the session that closes the cycle looks for a deadlock, so it is the victim. */
    SQL(q, "SET LOCAL deadlock_timeout = 10", "SET\n");
    SQL_AS(q, s, "SET LOCAL deadlock_timeout = '1h'", "SET\n");
    start(q, &o, s, "UPDATE t SET b = 1 WHERE a = 1");
    SQL(q, "UPDATE t SET b = 1 WHERE a = 2", "ERROR 40P01: deadlock detected\n");
    SQL(q, "ROLLBACK", "ROLLBACK\n");
    ended(&o, "UPDATE 1\n");
    SQL_AS(q, s, "COMMIT; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT b FROM t WHERE a = 1",
           "COMMIT\nBEGIN\n1\nSELECT 1\n");
    SQL(q, "UPDATE t SET b = 5 WHERE a = 1", "UPDATE 1\n");
    SQL_AS(q, s, "SELECT b FROM t WHERE a = 1", "1\nSELECT 1\n");
    SQL_AS(q, s, "UPDATE t SET b = 6 WHERE a = 1",
           "ERROR 40001: could not serialize access due to concurrent update\n");
    SQL_AS(q, s, "ROLLBACK; SELECT b FROM t WHERE a = 1", "ROLLBACK\n5\nSELECT 1\n");
    session_close(s);
}

static void reindex_locks_one_schema(void **state)
{
    Sql *q = *state;
    Session *s = sql_session(q);
    SQL(q, "CREATE SCHEMA other; CREATE TABLE other.u (a int PRIMARY KEY)", "CREATE SCHEMA\nCREATE TABLE\n");
    SQL(q, "BEGIN; SELECT count(*) FROM t", "BEGIN\n2\nSELECT 1\n");
    SQL_AS(q, s, "SET lock_timeout = 20", "SET\n");
    SQL_AS(q, s, "REINDEX SCHEMA other", "REINDEX\n");
    SQL_AS(q, s, "REINDEX SCHEMA public", "ERROR 55P03: canceling statement due to lock timeout\n");
    SQL(q, "COMMIT", "COMMIT\n");
    session_close(s);
}

static void late_cancel_is_forgotten(void **state)
{
    Sql *q = *state;
    session_interrupt(q->session, INTR_CANCEL);
    SQL(q, "SELECT count(*) FROM t", "2\nSELECT 1\n");
}

/* Raised at the n-th poll, for every n there is: the statement is gone without a trace, or done. */
typedef struct Raiser {
    Session *s;
    int countdown;
} Raiser;

static void count_down(void *arg)
{
    Raiser *r = arg;
    if (--r->countdown == 0) {
        session_interrupt(r->s, INTR_CANCEL);
    }
}

static void cancel_at_any_poll(void **state)
{
    Sql *q = *state;
    Raiser r = {.countdown = 0};
    const SessionOptions options = {.user = "postgres",
                                    .database = "postgres",
                                    .pid = engine_new_pid(q->engine),
                                    .owner = &r,
                                    .poll_hook = count_down};
    assert_int_equal(session_open(&q->cx, q->engine, &options, &r.s), ST_OK);
    const char *texts[] = {"INSERT INTO t SELECT a + 10, b FROM t; DELETE FROM t WHERE a > 10",
                           "SELECT count(*) FROM pg_class", "CREATE TABLE u (a int UNIQUE); DROP TABLE u"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        for (int n = 1;; n++) {
            r.countdown = n;
            const char *said = sql_answer_of(q, r.s, texts[i]);
            if (r.countdown > 0) {
                assert_null(strstr(said, "ERROR"));
                break;
            }
            assert_int_equal(session_status(r.s), 'I');
            r.countdown = 0;
            SQL_AS(q, r.s, "SELECT count(*) FROM t", "2\nSELECT 1\n");
        }
    }
    session_close(r.s);
}

/* The answer to pg_cancel_backend for another's session. */
static const char *cancels(Sql *q, Session *s, const Session *other)
{
    char text[64];
    snprintf(text, sizeof text, "SELECT pg_cancel_backend(%d)", session_pid(other));
    return sql_answer_of(q, s, text);
}

static void who_may_cancel(void **state)
{
    static const char refused[] =
        "ERROR 42501: must be a member of the role whose query is being canceled or member of "
        "pg_signal_backend\n";
    Sql *q = *state;
    SQL(q, "CREATE ROLE a LOGIN; CREATE ROLE b LOGIN", "CREATE ROLE\nCREATE ROLE\n");
    Session *a = sql_session_as(q, "a", "postgres"), *b = sql_session_as(q, "b", "postgres");
    assert_string_equal(cancels(q, a, b), refused);
    SQL(q, "GRANT pg_signal_backend TO a", "GRANT ROLE\n");
    assert_string_equal(cancels(q, a, b), "t\nSELECT 1\n");
    assert_string_equal(cancels(q, b, a), refused);
    SQL(q, "REVOKE pg_signal_backend FROM a; GRANT b TO a", "REVOKE ROLE\nGRANT ROLE\n");
    assert_string_equal(cancels(q, a, b), "t\nSELECT 1\n");
    SQL(q, "SET ROLE b", "SET\n"); /* a superuser's session all the same */
    assert_string_equal(cancels(q, a, q->session), "ERROR 42501: must be a superuser to cancel superuser query\n");
    SQL(q, "RESET ROLE", "RESET\n");
    session_close(a);
    session_close(b);
    SQL(q, "DROP ROLE a, b", "DROP ROLE\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writers_wait),
        cmocka_unit_test(waits_are_interrupted),
        cmocka_unit_test(a_resting_session_keeps_its_locks),
        cmocka_unit_test(conflicts),
        cmocka_unit_test(reindex_locks_one_schema),
        cmocka_unit_test(late_cancel_is_forgotten),
        cmocka_unit_test(cancel_at_any_poll),
        cmocka_unit_test(who_may_cancel),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
