/*
 * An engine as a follower: what it refuses, what replay keeps right in its caches, who gives way, and promotion.
 */
#include "base/testing/planted.h"
#include "base/rng.h"
#include "replica_fixture.h"
#include "session/engine/engine_int.h"
#include "session/engine/format.h"
#include "txn/replay/replay.h"

#define READ_ONLY(command) "ERROR 25006: cannot execute " command " in a read-only transaction\n"
#define IN_RECOVERY(command) "ERROR 25006: cannot execute " command " during recovery\n"
#define ENDED_BY_CONFLICT "ERROR 40001: terminating connection due to conflict with recovery\n"
#define ROLE "SELECT pg_is_in_recovery(), current_setting('in_hot_standby'), current_setting('transaction_read_only')"

/* ---- a session that notices interrupts, and one that runs on a thread ---- */

static void count_interrupt(void *owner, uint32_t bits)
{
    (void)bits;
    atomic_fetch_add((_Atomic uint32_t *)owner, 1);
}

static Session *watched_session(Group *g, int node, const char *database, _Atomic uint32_t *interrupts)
{
    Engine *e = g->nodes[node].engine;
    Session *s = NULL;
    const SessionOptions o = {.user = "postgres",
                              .database = database,
                              .pid = engine_new_pid(e),
                              .owner = interrupts,
                              .interrupted = count_interrupt};
    atomic_init(interrupts, 0);
    MUST(&g->q.err, session_open(&g->q.cx, e, &o, &s));
    return s;
}

static void await_interrupt(_Atomic uint32_t *interrupts)
{
    const int64_t until_us = os_monotonic_us() + PATIENCE_US;
    while (atomic_load(interrupts) == 0) {
        assert_true(os_monotonic_us() < until_us);
        os_sleep_us(1000);
    }
}

typedef struct Aside {
    Session *session;
    const char *text;
    StrBuf answer;
    OsThread *thread;
} Aside;

static void aside_main(void *arg)
{
    Aside *a = arg;
    (void)!sql_run(a->session, a->text, &a->answer);
}

static void aside_start(Group *g, Aside *a, int node, const char *text)
{
    *a = (Aside){.session = group_session(g, node, "postgres", "postgres"), .text = text};
    strbuf_init(&a->answer, &g->q.disk_budget);
    MUST(&g->q.err, os_thread_start("client", aside_main, a, &g->q.err, &a->thread));
}

static void aside_finish(Aside *a, const char *expected)
{
    os_thread_join(a->thread);
    assert_string_equal(a->answer.p, expected);
    session_close(a->session);
    strbuf_done(&a->answer);
}

static void await_waiter(Group *g, int node, const char *type)
{
    char text[128];
    (void)snprintf(text, sizeof text, "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = '%s'", type);
    group_await(g, g->nodes[node].session, text, "1\nSELECT 1\n");
}

/* ---- a follower ---- */

static void a_follower_only_reads(void **state)
{
    static const char *const refused[][2] = {
        {"INSERT INTO t VALUES (2)", READ_ONLY("INSERT")},
        {"SELECT * FROM t FOR UPDATE", READ_ONLY("SELECT FOR UPDATE")},
        {"SELECT nextval('s')", READ_ONLY("nextval()")},
        {"CREATE TEMP TABLE u (a int)", READ_ONLY("CREATE TABLE")},
        {"SELECT lo_create(0)", READ_ONLY("lo_create()")},
        {"ANALYZE t", IN_RECOVERY("ANALYZE")},
        {"REINDEX TABLE t", IN_RECOVERY("REINDEX")},
        {"LISTEN c", IN_RECOVERY("LISTEN")},
        {"SELECT pg_notify('c', '')", IN_RECOVERY("NOTIFY")},
        {"SELECT pg_current_xact_id()", IN_RECOVERY("pg_current_xact_id()")},
        {"SELECT pg_current_snapshot()", IN_RECOVERY("pg_current_snapshot()")},
        {"COMMIT PREPARED 'p'", IN_RECOVERY("COMMIT PREPARED")},
        {"SELECT 1 LIMIT 0; LOCK t IN SHARE MODE", "SELECT 0\n" IN_RECOVERY("LOCK TABLE")},
        {"SELECT pg_try_advisory_lock(1)", "ERROR 25006: cannot acquire advisory locks during recovery\n"},
        {"SELECT pg_create_logical_replication_slot('s', 'pgoutput')",
         "ERROR 25006: logical decoding cannot be used while in recovery\n"},
        {"SELECT pg_current_wal_lsn()", "ERROR 55000: recovery is in progress\n"},
        {"BEGIN READ WRITE", "ERROR 0A000: cannot set transaction read-write mode during recovery\n"},
    };
    Group g;
    (void)state;
    group_open(&g);
    group_write(&g, "CREATE TABLE t (a int PRIMARY KEY); INSERT INTO t VALUES (1); CREATE SEQUENCE s");
    for (size_t i = 0; i < ARRAY_LEN(refused); i++) {
        ON(&g, 1, refused[i][0], refused[i][1]);
    }
    ON(&g, 0, ROLE, "f|off|off\nSELECT 1\n");
    ON(&g, 1, ROLE, "t|on|on\nSELECT 1\n");
    ON(&g, 0, "SELECT pg_last_wal_replay_lsn()", "~\nSELECT 1\n");
    ON(&g, 1,
       "SELECT pg_last_wal_replay_lsn() <= pg_last_wal_receive_lsn(), "
       "abs(extract(epoch FROM now() - pg_last_xact_replay_timestamp())) < 3600",
       "t|t\nSELECT 1\n");
    ON(&g, 1, "BEGIN ISOLATION LEVEL SERIALIZABLE; LOCK t IN ACCESS SHARE MODE; SELECT * FROM t",
       "BEGIN\nLOCK TABLE\n1\nSELECT 1\n");
    group_write(&g, "UPDATE t SET a = 2");
    ON(&g, 1, "SELECT * FROM t; COMMIT; SELECT * FROM t", "1\nSELECT 1\nCOMMIT\n2\nSELECT 1\n");
    group_close(&g);
}

static void caches_follow_the_leader(void **state)
{
    Group g;
    (void)state;
    group_open(&g);
    group_write(&g,
                "CREATE TABLE t (a int); INSERT INTO t VALUES (1); CREATE TYPE e AS ENUM ('x'); CREATE ROLE ann;"
                "CREATE FUNCTION f() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END'; GRANT SELECT ON t TO ann");
    Session *ann = group_session(&g, 1, "ann", "postgres");
    ON(&g, 1, "PREPARE p AS SELECT t::text, f(), enum_range(NULL::e) FROM t; EXECUTE p",
       "PREPARE\n(1)|1|{x}\nSELECT 1\n");
    ON(&g, 1, "SELECT * FROM u", "ERROR 42P01: relation \"u\" does not exist at 15\n");
    SQL_AS(&g.q, ann, "SELECT a FROM t", "1\nSELECT 1\n");
    group_write(&g, "ALTER TABLE t ADD b int DEFAULT 7; ALTER TYPE e ADD VALUE 'y'; CREATE TABLE u ();"
                    "CREATE OR REPLACE FUNCTION f() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 2; END'");
    ON(&g, 1, "EXECUTE p; SELECT * FROM u", "(1,7)|2|{x,y}\nSELECT 1\nSELECT 0\n");
    group_write(&g, "REVOKE SELECT ON t FROM ann");
    SQL_AS(&g.q, ann, "SELECT a FROM t", "ERROR 42501: permission denied for table t\n");
    group_write(&g, "ALTER ROLE ann SUPERUSER; TRUNCATE t");
    SQL_AS(&g.q, ann, "SELECT a FROM t", "SELECT 0\n");
    session_close(ann);
    group_close(&g);
}

/* Also on a follower that starts from a checkpoint after the lock was taken. */
static void readers_wait_for_ddl(void **state)
{
    Group g;
    Aside readers[2];
    (void)state;
    group_open(&g);
    group_write(&g, "CREATE TABLE t (a int); INSERT INTO t VALUES (1)");
    group_write(&g, "BEGIN; ALTER TABLE t ADD b int; UPDATE t SET b = 2; CHECKPOINT; CHECKPOINT");
    group_restart(&g, 2);
    for (int i = 0; i < 2; i++) {
        aside_start(&g, &readers[i], 1 + i, "SELECT * FROM t");
        await_waiter(&g, 1 + i, "Lock");
    }
    group_write(&g, "COMMIT");
    aside_finish(&readers[0], "1|2\nSELECT 1\n");
    aside_finish(&readers[1], "1|2\nSELECT 1\n");

    group_write(&g, "BEGIN; SAVEPOINT s; LOCK t; ROLLBACK TO s; DROP TABLE t");
    aside_start(&g, &readers[0], 2, "SELECT * FROM t");
    await_waiter(&g, 2, "Lock");
    group_fail_over(&g, 1);
    aside_finish(&readers[0], "1|2\nSELECT 1\n");
    ON(&g, 0, "SELECT * FROM t", "1|2\nSELECT 1\n");
    group_close(&g);
}

static void readers_give_way(void **state)
{
    static const char *const in_need[] = {"ALTER TABLE t ADD b int", "DROP INDEX CONCURRENTLY i"};
    Group g;
    Aside sleeper;
    _Atomic uint32_t interrupts;
    (void)state;
    group_open(&g);
    group_write(&g, "CREATE TABLE t (a int); INSERT INTO t VALUES (1); CREATE INDEX i ON t (a)");
    for (size_t i = 0; i < ARRAY_LEN(in_need); i++) {
        Session *idle = watched_session(&g, 1, "postgres", &interrupts);
        group_run(&g, idle, "BEGIN; SELECT * FROM t");
        aside_start(&g, &sleeper, 2, "SELECT pg_sleep(600) FROM t");
        await_waiter(&g, 2, "Timeout");
        group_run(&g, g.leader->session, in_need[i]);
        (void)group_flush(&g);
        aside_finish(&sleeper, "ERROR 40001: canceling statement due to conflict with recovery\n");
        await_interrupt(&interrupts);
        SQL_AS(&g.q, idle, "SELECT * FROM t", ENDED_BY_CONFLICT);
        session_close(idle);
        group_sync(&g);
    }
    group_write(&g, "CREATE DATABASE d");
    Session *inside = watched_session(&g, 1, "d", &interrupts);
    group_run(&g, g.leader->session, "DROP DATABASE d");
    (void)group_flush(&g);
    await_interrupt(&interrupts);
    assert_int_equal(session_poll(inside), ST_ADMIN_SHUTDOWN);
    session_close(inside);
    group_sync(&g);
    ON(&g, 1, "SELECT datname FROM pg_database WHERE datname = 'd'", "SELECT 0\n");
    group_close(&g);
}

/* The leader has pruned the commits after the followers' oldest snapshot as one interval. Their next oldest lies inside it. */
static void a_floor_moves_into_pruned_commits(void **state)
{
    enum { TS_PER_US = 4096, OLD_US = 1000 * 1000 };
    Group g;
    uint64_t left = 0;
    (void)state;
    group_open(&g);
    TxnSystem *leader = engine_txns(g.leader->engine);
    const Ts first = txn_oldest_snapshot(leader);
    txn_set_follower_floor(leader, first);
    while ((uint64_t)os_wall_us() <= first.v / TS_PER_US + OLD_US) { /* only an old snapshot is pruned around */
        os_sleep_us(10 * 1000);
    }
    Session *validator = group_session(&g, 0, "postgres", "postgres");
    group_run(&g, validator, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT 1"); /* nothing is pruned before it ends */
    group_write(&g, "CREATE TABLE t (a int); INSERT INTO t SELECT generate_series(1, 200)");
    group_write(&g, "DROP TABLE t");
    const Ts after_drop = txn_oldest_snapshot(engine_txns(g.nodes[1].engine));
    group_write(&g, "CREATE TABLE u AS SELECT 0 AS a");
    session_close(validator);
    MUST(&g.q.err, txn_purge(&g.q.cx, leader, &left));
    txn_set_follower_floor(leader, after_drop);
    MUST(&g.q.err, txn_purge(&g.q.cx, leader, &left));
    assert_true(left > 0);
    txn_set_follower_floor(leader, TS_NONE);
    MUST(&g.q.err, txn_purge(&g.q.cx, leader, &left));
    group_sync(&g);
    ON(&g, 1, "SELECT * FROM u", "0\nSELECT 1\n");
    group_close(&g);
}

/* ---- promotion ---- */

static void a_promotion_cleans_up(void **state)
{
    Group g;
    Aside sleeper;
    (void)state;
    group_open(&g);
    group_write(&g, "CREATE TABLE t (a int PRIMARY KEY); CREATE TEMP TABLE left_over (a int)");
    group_write(&g, "SET synchronous_commit = off; INSERT INTO t VALUES (1)");
    pthread_mutex_lock(&g.mutex);
    group_run(&g, g.leader->session, "INSERT INTO t VALUES (2)");
    assert_true(lsn_lt(wal_durable(engine_store(g.leader->engine)), session_gate(g.leader->session)));
    pthread_mutex_unlock(&g.mutex);
    group_write(&g, "BEGIN; INSERT INTO t VALUES (3); CREATE TABLE u (a int)");
    aside_start(&g, &sleeper, 1, "SELECT pg_sleep(600)");
    await_waiter(&g, 1, "Timeout");
    group_fail_over(&g, 1);
    aside_finish(&sleeper, "ERROR 40001: canceling statement due to conflict with recovery\n");
    ON(&g, 1, ROLE, "f|off|off\nSELECT 1\n");
    ON(&g, 0, ROLE, "t|on|on\nSELECT 1\n");
    group_write(&g, "INSERT INTO t VALUES (3); CREATE TABLE u (b int); CREATE TEMP TABLE mine (a int)");
    for (int i = 0; i < REPLICAS; i++) {
        ON(&g, i, "SELECT array_agg(a ORDER BY a) FROM t; SELECT relname FROM pg_class WHERE relpersistence = 't'",
           "{1,2,3}\nSELECT 1\nmine\nSELECT 1\n");
    }
    group_close(&g);
}

/* Is the first number of a new leader above all that were given? It has read the sequence as a follower. */
static bool sequence_goes_on(void)
{
    Group g;
    group_open(&g);
    group_write(&g, "CREATE SEQUENCE s; SELECT nextval('s')");
    group_run(&g, g.nodes[1].session, "SELECT last_value FROM s");
    group_write(&g, "BEGIN; SELECT nextval('s') FROM generate_series(2, 100)");
    group_fail_over(&g, 1);
    const bool goes_on =
        strcmp(sql_answer_of(&g.q, g.nodes[1].session, "SELECT nextval('s') > 100"), "t\nSELECT 1\n") == 0;
    group_close(&g);
    return goes_on;
}

static void sequences_never_repeat(void **state)
{
    (void)state;
    assert_true(sequence_goes_on());
}

static void prepared_transactions_survive(void **state)
{
    Group g;
    Aside reader;
    (void)state;
    group_open(&g);
    group_write(&g, "CREATE TABLE t (a int); INSERT INTO t VALUES (1)");
    ON(&g, 2, "SELECT * FROM t", "1\nSELECT 1\n");
    group_write(&g, "BEGIN; ALTER TABLE t ADD b int; UPDATE t SET b = 2; PREPARE TRANSACTION 'p'");
    ON(&g, 2, "SELECT gid FROM pg_prepared_xacts", "p\nSELECT 1\n");
    aside_start(&g, &reader, 2, "SELECT * FROM t");
    await_waiter(&g, 2, "Lock");
    group_fail_over(&g, 1);
    group_write(&g, "COMMIT PREPARED 'p'");
    aside_finish(&reader, "1|2\nSELECT 1\n");
    for (int i = 0; i < REPLICAS; i++) {
        ON(&g, i, "SELECT * FROM t; SELECT gid FROM pg_prepared_xacts", "1|2\nSELECT 1\nSELECT 0\n");
    }
    group_close(&g);
}

static void what_a_single_server_has_prepared_is_locked(void **state)
{
    Group g;
    Aside reader;
    (void)state;
    sql_open(&g.q);
    group_run(&g, g.q.session, "CREATE TABLE t (a int); INSERT INTO t VALUES (1)");
    group_run(&g, g.q.session, "BEGIN; ALTER TABLE t ADD b int; UPDATE t SET b = 2; PREPARE TRANSACTION 'p'");
    session_close(g.q.session);
    sql_close_engine(&g.q, true);
    group_found(&g);
    aside_start(&g, &reader, 1, "SELECT * FROM t");
    await_waiter(&g, 1, "Lock");
    group_write(&g, "COMMIT PREPARED 'p'");
    aside_finish(&reader, "1|2\nSELECT 1\n");
    group_close(&g);
}

static void a_switchover_drains(void **state)
{
    Group g;
    Aside late;
    (void)state;
    group_open(&g);
    Engine *e = g.leader->engine;
    group_write(&g, "CREATE TABLE t (a int)");
    group_write(&g, "BEGIN; SELECT * FROM t");
    Session *idle = group_session(&g, 0, "postgres", "postgres");
    late = (Aside){.session = idle, .text = "INSERT INTO t VALUES (2)"};
    strbuf_init(&late.answer, &g.q.disk_budget);
    engine_hold_transactions(e);
    MUST(&g.q.err, os_thread_start("client", aside_main, &late, &g.q.err, &late.thread));
    await_waiter(&g, 0, "Timeout");
    assert_false(engine_wait_drained(e, 1000));
    ON(&g, 0, "INSERT INTO t VALUES (1); SELECT * FROM t; COMMIT", "INSERT 0 1\n1\nSELECT 1\nCOMMIT\n");
    assert_true(engine_wait_drained(e, PATIENCE_US));
    engine_resume_transactions(e);
    aside_finish(&late, "INSERT 0 1\n");

    engine_hold_transactions(e);
    engine_depose(e, "another node leads");
    assert_int_not_equal(sql_run(g.leader->session, "INSERT INTO t VALUES (3)", &g.q.answer), ST_OK);
    group_close(&g);
}

/* ---- a program that is newer than the catalog ---- */

static Status remove_login_table(void *arg, Ctx *cx, CatView *v)
{
    const Oid relations[] = {cat_table_defs[CAT_rdb_login].oid, cat_index_defs[rdb_login_role_index].oid};
    Status st = ST_OK;
    (void)arg;
    for (size_t i = 0; st == ST_OK && i < ARRAY_LEN(relations); i++) {
        const HeapValue key[] = {cat_oid(0), cat_oid(relations[i])};
        CatRow row;
        st = cat_find_one(cx, v, rdb_storage_relation_index, key, ARRAY_LEN(key), &row);
        st = st == ST_OK ? cat_delete(cx, v, CAT_rdb_storage, &row) : st;
    }
    return st;
}

/* The format is in catalog/upgrade/root.c. */
static void change_root_digest(Sql *q)
{
    enum { WORDS = 16, DIGEST = 10 };
    uint64_t words[WORDS];
    StrBuf text;
    strbuf_init(&text, &q->root);
    MUST(&q->err, directory_read(q->vfs, "catalog.root", &text, &q->err));
    memcpy(words, text.p, sizeof words);
    strbuf_done(&text);
    words[DIGEST]++;
    words[WORDS - 1] = 0;
    for (unsigned i = 0; i < WORDS - 1; i++) {
        words[WORDS - 1] = mix64(words[WORDS - 1] ^ words[i]);
    }
    MUST(&q->err, directory_write(q->vfs, "catalog.root", (Str){(const char *)words, sizeof words}, &q->err));
}

static void a_leader_upgrades_the_catalog(void **state)
{
    static const char users[] = "SELECT count(last_login) FROM rustdb_users";
    Group g;
    Lsn gate;
    (void)state;
    sql_open(&g.q);
    MUST(&g.q.err, engine_transact(&g.q.cx, g.q.engine, remove_login_table, NULL, &gate));
    change_root_digest(&g.q);
    session_close(g.q.session);
    sql_close_engine(&g.q, true);
    group_start(&g);
    ON(&g, 1, "SELECT rolname FROM pg_roles WHERE rolcanlogin", "postgres\nSELECT 1\n");
    assert_non_null(strstr(sql_answer_of(&g.q, g.nodes[1].session, users), "ERROR 55000: catalog table \"rdb_login\""));
    group_elect(&g, 0);
    assert_true(engine_needs_upgrade(g.nodes[0].engine));
    MUST(&g.q.err, engine_upgrade(g.nodes[0].engine, NULL, &g.q.err));
    assert_false(engine_needs_upgrade(g.nodes[0].engine));
    group_sync(&g);
    ON(&g, 1, users, "0\nSELECT 1\n");
    group_fail_over(&g, 2);
    for (int i = 0; i < REPLICAS; i++) {
        ON(&g, i, users, "0\nSELECT 1\n");
    }
    group_close(&g);
}

/* ---- planted bugs ---- */

static void planted_bugs_are_found(void **state)
{
    Group g;
    (void)state;
    setenv("RDB_PLANT", "sequence_state_kept", 1);
    if (!PLANTED("sequence_state_kept")) {
        unsetenv("RDB_PLANT");
        skip();
    }
    assert_false(sequence_goes_on());
    setenv("RDB_PLANT", "no_invalidate", 1);
    group_open(&g);
    group_write(&g, "CREATE TABLE t (a int)");
    ON(&g, 1, "SELECT a FROM t", "SELECT 0\n");
    group_write(&g, "ALTER TABLE t RENAME a TO b");
    ON(&g, 1, "SELECT b FROM t", "ERROR 42703: column \"b\" does not exist at 8\n");
    group_close(&g);
    unsetenv("RDB_PLANT");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_follower_only_reads),
        cmocka_unit_test(caches_follow_the_leader),
        cmocka_unit_test(readers_wait_for_ddl),
        cmocka_unit_test(readers_give_way),
        cmocka_unit_test(a_floor_moves_into_pruned_commits),
        cmocka_unit_test(a_promotion_cleans_up),
        cmocka_unit_test(sequences_never_repeat),
        cmocka_unit_test(prepared_transactions_survive),
        cmocka_unit_test(what_a_single_server_has_prepared_is_locked),
        cmocka_unit_test(a_switchover_drains),
        cmocka_unit_test(a_leader_upgrades_the_catalog),
        cmocka_unit_test(planted_bugs_are_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
