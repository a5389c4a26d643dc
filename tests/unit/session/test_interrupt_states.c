/*
 * Each kind of interrupt in each state of a statement, and when exactly the timeouts run.
 *
 * Everything runs under the deterministic scheduler, whose clock stands still while anybody computes. So a statement times out where a hook on
 * a sync point sleeps, and nowhere else. What needs a socket is in tests/wire/test_interrupts.py.
 */
#include "os/sim/sched.h"
#include "os/thread.h"
#include "sql_fixture.h"

#define CANCELED "ERROR 57014: canceling statement due to user request\n"
#define STATEMENT_TIMEOUT "ERROR 57014: canceling statement due to statement timeout\n"
#define TRANSACTION_TIMEOUT "ERROR 25P04: terminating connection due to transaction timeout\n"
#define LOCK_TIMEOUT "ERROR 55P03: canceling statement due to lock timeout\n"
#define SLEPT "\nSELECT 1\n"

enum { TIMEOUT_US = 500 * 1000, PROMPT_US = 50 * 1000 };

static Sql q;
static SyncHooks *hooks;

static void run(Session *s, const char *text)
{
    if (strstr(sql_answer_of(&q, s, text), "ERROR") != NULL) {
        fail_msg("%s: %s", text, q.answer.p);
    }
}

static int setup(void **state)
{
    (void)state;
    sql_open(&q);
    run(q.session,
        "CREATE TABLE t AS SELECT i AS a, repeat('x', 20) || i * 7919 % 5003 AS b FROM generate_series(1, 5000) i;"
        "CREATE TABLE parent (a int PRIMARY KEY); INSERT INTO parent VALUES (1), (2);"
        "CREATE TABLE child (a int REFERENCES parent INITIALLY DEFERRED); CREATE TABLE written (a text);"
        "CREATE TABLE keyed (a int UNIQUE INITIALLY DEFERRED)");
    hooks = sync_hooks_new();
    sync_hooks_enter(hooks); /* after the engine's threads have started: they meet no hook */
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sync_hooks_enter(NULL);
    sync_hooks_free(hooks);
    sql_close(&q);
    return 0;
}

typedef struct Kind {
    const char *setting;
    uint32_t bit; /* 0: the time runs out */
    const char *error;
} Kind;

static const Kind kinds[] = {
    {"", INTR_CANCEL, CANCELED},
    {"", INTR_TERMINATE, "ERROR 57P01: terminating connection due to administrator command\n"},
    {"SET compatibility_level = '0.4'; SET statement_timeout = 500", 0, STATEMENT_TIMEOUT}, /* also for COMMIT */
    {"SET transaction_timeout = 500", 0, TRANSACTION_TIMEOUT},
};

typedef struct State {
    const char *point;  /* the interrupt comes when this is reached first; it must not be reached again, */
    const char *beyond; /* nor this, if any */
    const char *before; /* in the same transaction */
    const char *text;
    const char *held; /* by another transaction meanwhile */
    bool slow_disk;
} State;

#define SMALL_MEMORY "SET LOCAL work_mem = 64"
#define INSERT_KEY "INSERT INTO keyed VALUES (1)"

static const State states[] = {
    {"lock.before_park", .text = "LOCK parent", .held = "LOCK parent"},
    {"lock.before_park", .text = "SELECT FROM parent FOR UPDATE", .held = "DELETE FROM parent"},
    {"lock.before_park", .text = "INSERT INTO parent VALUES (3)", .held = "INSERT INTO parent VALUES (3)"},
    {"lock.before_park", .before = INSERT_KEY, .text = "COMMIT", .held = INSERT_KEY},
    {"checkpoint.wait", .text = "CHECKPOINT", .slow_disk = true},
    {"plan.join_order", .text =
                            "EXPLAIN SELECT FROM t NATURAL JOIN t b NATURAL JOIN t c NATURAL JOIN t d NATURAL JOIN t e "
                            "NATURAL JOIN t f NATURAL JOIN t g NATURAL JOIN t h NATURAL JOIN t i"},
    {"scan.page", .text = "SELECT FROM t WHERE b LIKE '%y%'"},
    {"scan.page", .before = "DECLARE c CURSOR WITH HOLD FOR SELECT * FROM t", .text = "COMMIT"},
    {"join.index", "join.indexed", .text = "SELECT count(*) FROM t JOIN t u USING (b)"},
    {"groups.grow", .text = "SELECT count(*) FROM t GROUP BY b"},
    {"sort.begin", .text = "SELECT a FROM t ORDER BY b"},
    {"sort.begin", .text = "SELECT mode() WITHIN GROUP (ORDER BY b) FROM t"},
    {"spill.write", .before = SMALL_MEMORY, .text = "SELECT a FROM t ORDER BY b"},
    {"spill.read", .before = SMALL_MEMORY, .text = "SELECT a FROM t ORDER BY b"},
    {"spill.write", .before = SMALL_MEMORY, .text = "SELECT count(*) FROM t JOIN t u USING (b)"},
    {"spill.read", .before = SMALL_MEMORY, .text = "SELECT max(b) OVER () FROM t OFFSET 5000"},
    {"btree.build", .text = "CREATE INDEX ON t (a)"},
    {"analyze.sort", "analyze.sorted", .text = "ANALYZE t"},
    {"op.no_room", .text = "INSERT INTO written SELECT repeat('x', 1280) FROM generate_series(1, 100000)",
     .slow_disk = true},
};

typedef struct Strike {
    Session *s;
    const Kind *kind;
    int reached;
    int64_t at_us;
} Strike;

static void strike(void *arg)
{
    Strike *k = arg;
    if (k->reached++ > 0) {
        return;
    }
    if (k->kind->bit != 0) {
        session_interrupt(k->s, k->kind->bit);
    } else {
        os_sleep_us(TIMEOUT_US + PROMPT_US);
    }
    k->at_us = os_monotonic_us();
}

/* The answer to the state's text; `k` tells what happened. */
static const char *struck(const State *state, Strike *k)
{
    const char *beyond = state->beyond != NULL ? state->beyond : state->point;
    sync_hooks_set(hooks, state->point, strike, k);
    sync_hooks_set(hooks, beyond, strike, k);
    simdisk_set_latency(q.disk, 0, 0, state->slow_disk ? 100 * 1000 : 0);
    const char *answer = sql_answer_of(&q, k->s, state->text);
    simdisk_set_latency(q.disk, 0, 0, 0);
    sync_hooks_set(hooks, state->point, NULL, NULL);
    sync_hooks_set(hooks, beyond, NULL, NULL);
    return answer;
}

static void nothing_is_left(Session *s)
{
    char text[128];
    snprintf(text, sizeof text, "SELECT FROM pg_locks WHERE pid = %d UNION ALL SELECT FROM written", session_pid(s));
    SQL(&q, text, "SELECT 0\n");
    session_rest(s);
    assert_in_range(budget_used(session_ctx(s)->budget), 0, 64 * 1024);
}

static void interrupt_in(const State *state, const Kind *kind)
{
    Strike k = {.s = sql_session(&q), .kind = kind};
    run(q.session, "BEGIN");
    run(q.session, state->held != NULL ? state->held : "");
    run(k.s, kind->setting);
    run(k.s, "BEGIN; INSERT INTO written VALUES ('')");
    run(k.s, state->before != NULL ? state->before : "");
    const char *answer = struck(state, &k);
    /* The rollback has to wait for a slow disk too. */
    bool prompt = state->slow_disk ? k.reached > 0 : k.reached == 1 && os_monotonic_us() - k.at_us < PROMPT_US;
    if (!prompt || strcmp(answer, kind->error) != 0) {
        fail_msg("%s: %s was reached %d times: %.100s", state->text, state->point, k.reached, answer);
    }
    run(q.session, "ROLLBACK");
    nothing_is_left(k.s);
    if (kind->bit == INTR_TERMINATE) {
        SQL_AS(&q, k.s, "ROLLBACK", kind->error);
    } else {
        run(k.s, "ROLLBACK; SELECT FROM parent");
    }
    session_close(k.s); /* its budget asserts that it is empty; spill files are charged to it */
}

static void each_interrupt_in_each_state(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(states); i++) {
        for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
            interrupt_in(&states[i], &kinds[k]);
        }
    }
}

static void a_commit_cannot_be_taken_back(void **state)
{
    (void)state;
    const State commits[] = {
        {"txn.before_commit_point", .before = "BEGIN; INSERT INTO child VALUES (2)", .text = "COMMIT"},
        {"txn.before_commit_point", .before = "", .text = "INSERT INTO child VALUES (2)"},
        {"catalog.committed", .before = "",
         .text = "INSERT INTO child VALUES (2); CREATE TABLE made (); DROP TABLE made"}};
    for (size_t i = 0; i < ARRAY_LEN(commits) * ARRAY_LEN(kinds); i++) {
        const State *commit = &commits[i / ARRAY_LEN(kinds)];
        Strike k = {.s = sql_session(&q), .kind = &kinds[i % ARRAY_LEN(kinds)]};
        run(k.s, k.kind->setting);
        run(k.s, commit->before);
        assert_null(strstr(struck(commit, &k), "ERROR"));
        assert_int_equal(k.reached, 1);
        SQL(&q, "DELETE FROM child", "DELETE 1\n");
        SQL_AS(&q, k.s, "SELECT 1", k.kind->bit == INTR_TERMINATE ? k.kind->error : "1\nSELECT 1\n");
        session_close(k.s);
    }
}

static void a_cancel_between_statements_is_not_lost(void **state)
{
    (void)state;
    Strike k = {.s = q.session, .kind = &kinds[0]};
    const State text = {"txn.before_commit_point", .text = "BEGIN; INSERT INTO child VALUES (2); COMMIT; RESET ALL"};
    assert_string_equal(struck(&text, &k), "BEGIN\nINSERT 0 1\nCOMMIT\n" CANCELED);
    SQL(&q, "DELETE FROM child", "DELETE 1\n");
}

static void fails_after(Session *s, const char *text, const char *answer, int64_t ms)
{
    int64_t begin_us = os_monotonic_us();
    SQL_AS(&q, s, text, answer);
    assert_in_range((uint64_t)(os_monotonic_us() - begin_us), (uint64_t)ms * 1000, (uint64_t)ms * 1000 + PROMPT_US);
}

static void lock_timeout_is_for_locks(void **state)
{
    (void)state;
    Session *s = sql_session(&q);
    run(s, "SET lock_timeout = 100; SELECT pg_sleep(0.3)");
    for (const State *wait = states; wait->held != NULL; wait++) {
        run(q.session, "BEGIN");
        run(q.session, wait->held);
        run(s, "BEGIN");
        run(s, wait->before != NULL ? wait->before : "");
        fails_after(s, wait->text, LOCK_TIMEOUT, 100);
        nothing_is_left(s);
        run(s, "ROLLBACK");
        run(q.session, "ROLLBACK");
    }
    session_close(s);
}

static const char *execute(Session *s, const char *portal)
{
    Portal *p;
    assert_int_equal(session_execute(s, portal, &p), ST_OK);
    strbuf_reset(&q.answer);
    (void)!sql_run_portal(s, p, 1, &q.answer);
    session_awaits_request(s);
    return q.answer.p;
}

static void statement_timeout_is_for_each_statement_and_run(void **state)
{
    (void)state;
    Portal *p;
    Session *s = sql_session(&q);
    run(s, "SET statement_timeout = 300; SELECT pg_sleep(0.2); SELECT pg_sleep(0.2)");
    fails_after(s, "SELECT pg_sleep(9)", STATEMENT_TIMEOUT, 300);
    const char text[] = "SELECT pg_sleep(0.2) UNION ALL SELECT pg_sleep(0.2) UNION ALL SELECT pg_sleep(9)";
    assert_int_equal(session_parse(s, "", text, strlen(text), NULL, 0), ST_OK);
    assert_int_equal(session_bind(s, "", "", NULL, 0, &p), ST_OK);
    session_awaits_request(s);
    for (int i = 0; i < 2; i++) { /* neither time nor a cancel request counts between the messages */
        os_sleep_us(TIMEOUT_US);
        session_interrupt(s, INTR_CANCEL);
        assert_string_equal(execute(s, ""), "\n(more)\n");
    }
    assert_string_equal(execute(s, ""), STATEMENT_TIMEOUT);
    session_close(s);
}

static void transaction_timeout_follows_its_setting(void **state)
{
    (void)state;
    Session *s = sql_session(&q);
    run(s, "BEGIN; SET LOCAL transaction_timeout = 100; SET LOCAL transaction_timeout = 0; SELECT pg_sleep(0.3)");
    run(s, "SET LOCAL transaction_timeout = 200; SET LOCAL transaction_timeout = 5000; INSERT INTO written VALUES "
           "(''); SAVEPOINT a");
    fails_after(s, "SELECT pg_sleep(9)", TRANSACTION_TIMEOUT, 200);
    nothing_is_left(s);
    run(s, "ROLLBACK; SET transaction_timeout = 300");
    run(s, "BEGIN; SELECT pg_sleep(0.2); COMMIT AND CHAIN; SELECT pg_sleep(0.2); COMMIT; SET statement_timeout = 300");
    fails_after(s, "SELECT pg_sleep(0.2); SELECT pg_sleep(0.2)", SLEPT TRANSACTION_TIMEOUT, 300);
    fails_after(s, "DO $$ BEGIN PERFORM pg_sleep(9); EXCEPTION WHEN OTHERS THEN NULL; END $$", TRANSACTION_TIMEOUT,
                300);
    session_close(s);
}

/* The interrupt of a transaction's timeout goes with the transaction: its successor has a time of its own. */
static void late_timeout_is_forgotten(void **state)
{
    (void)state;
    Session *s = sql_session(&q);
    run(s, "SET transaction_timeout = 20");
    run(s, "BEGIN");
    os_sleep_us(60000);
    SQL_AS(&q, s, "ROLLBACK", TRANSACTION_TIMEOUT);
    SQL_AS(&q, s, "ROLLBACK; DELETE FROM child", "ROLLBACK\nDELETE 0\n");
    session_close(s);
}

static void the_error_can_come_before_the_undo(void **state)
{
    (void)state;
    Session *s;
    const SessionOptions o = {
        .user = "postgres", .database = "postgres", .pid = engine_new_pid(q.engine), .reports_before_undo = true};
    assert_int_equal(session_open(&q.cx, q.engine, &o, &s), ST_OK);
    run(s, "BEGIN; INSERT INTO written VALUES ('')");
    assert_int_equal(session_submit(s, "SELECT", 6), ST_OK);
    session_interrupt(s, INTR_CANCEL);
    assert_int_equal(session_poll(s), ST_QUERY_CANCELED);
    assert_true(session_undo_is_due(s));
    SQL(&q, "SELECT relation::regclass FROM pg_locks WHERE mode = 'RowExclusiveLock'", "written\nSELECT 1\n");
    session_undo_failed(s);
    assert_int_equal(session_status(s), 'E');
    nothing_is_left(s);
    session_close(s);
}

/* A session in this process ends only when its owner closes it. */
static void waiting_for_a_termination_has_a_limit(void **state)
{
    (void)state;
    char text[64], answer[128];
    Session *s = sql_session(&q);
    snprintf(text, sizeof text, "SELECT pg_terminate_backend(%d, 200)", session_pid(s));
    snprintf(answer, sizeof answer,
             "WARNING 01000: backend with PID %d did not terminate within 200 milliseconds\nf\nSELECT 1\n",
             session_pid(s));
    fails_after(q.session, text, answer, 200);
    run(q.session, "BEGIN; SET LOCAL statement_timeout = 50");
    fails_after(q.session, text, STATEMENT_TIMEOUT, 50);
    run(q.session, "ROLLBACK");
    session_close(s);
}

static void run_all(void *out_failures)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_commit_cannot_be_taken_back),
        cmocka_unit_test(a_cancel_between_statements_is_not_lost),
        cmocka_unit_test(lock_timeout_is_for_locks),
        cmocka_unit_test(statement_timeout_is_for_each_statement_and_run),
        cmocka_unit_test(transaction_timeout_follows_its_setting),
        cmocka_unit_test(late_timeout_is_forgotten),
        cmocka_unit_test(the_error_can_come_before_the_undo),
        cmocka_unit_test(waiting_for_a_termination_has_a_limit),
        cmocka_unit_test(each_interrupt_in_each_state),
    };
    *(int *)out_failures = cmocka_run_group_tests(tests, setup, teardown);
}

int main(void)
{
    Error err;
    SchedStats stats;
    int failures = 0;
    err_clear(&err);
    setenv("CMOCKA_TEST_ABORT", "1", 1); /* the next test would wait for ever for the locks of one that failed */
    return sched_run(1, 1000, run_all, &failures, &err, &stats) == ST_OK ? failures : 1;
}
