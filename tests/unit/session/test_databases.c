/*
 * Who comes into a database while somebody copies it, how many may, and what its owner may do there.
 */
#include "os/thread.h"
#include "sql_fixture.h"

static int setup(void **state)
{
    static Sql fixture;
    sql_open(&fixture);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    sql_close(*state);
    return 0;
}

/* Somebody who logs in, on a thread of his own, and does not wait long for locks. */
typedef struct Newcomer {
    Sql *q;
    const char *user, *database;
    bool came;
    Error err;
    Session *s; /* NULL: refused */
} Newcomer;

static void log_in(void *arg)
{
    static const char *const settings[] = {"lock_timeout", "20"};
    Newcomer *n = arg;
    Ctx cx;
    const SessionOptions o = {.user = n->user,
                              .database = n->database,
                              .pid = engine_new_pid(n->q->engine),
                              .settings = settings,
                              .n_settings = 1};
    err_clear(&n->err);
    ctx_init(&cx, &n->err, &n->q->root, NULL);
    n->s = session_open(&cx, n->q->engine, &o, &n->s) == ST_OK ? n->s : NULL;
}

/* Comes once, and is in or refused before the thread that meets the sync point goes on. */
static void comes_meanwhile(void *arg)
{
    Newcomer *n = arg;
    OsThread *thread;
    Error err;
    if (n->came) {
        return;
    }
    n->came = true;
    err_clear(&err);
    assert_int_equal(os_thread_start("newcomer", log_in, n, &err, &thread), ST_OK);
    os_thread_join(thread);
}

static void a_copy_lets_others_in(void **state)
{
    Sql *q = *state;
    Newcomer n = {.q = q, .user = "postgres", .database = "template1"};
    SyncHooks *hooks = sync_hooks_new();
    sync_hooks_set(hooks, "catalog.blocked", comes_meanwhile,
                   &n); /* before a commit: all is copied, nothing to be seen yet */
    sync_hooks_enter(hooks);
    SQL(q, "CREATE DATABASE twin", "CREATE DATABASE\n");
    sync_hooks_enter(NULL);
    sync_hooks_free(hooks);
    assert_true(n.came);
    assert_non_null(n.s);
    session_close(n.s);
    SQL(q, "DROP DATABASE twin", "DROP DATABASE\n");
}

static void refused(Sql *q, const char *user, const char *database, const char *message)
{
    Newcomer n = {.q = q, .user = user, .database = database};
    log_in(&n);
    assert_null(n.s);
    assert_string_equal(n.err.sqlstate, "53300");
    assert_string_equal(n.err.message, message);
}

static void sessions_are_counted(void **state)
{
    Sql *q = *state;
    SQL(q, "CREATE DATABASE small CONNECTION LIMIT 2", "CREATE DATABASE\n");
    SQL(q, "CREATE ROLE a LOGIN; CREATE ROLE b LOGIN CONNECTION LIMIT 1", "CREATE ROLE\nCREATE ROLE\n");
    Session *admin = sql_session_as(q, "postgres", "small"), *b = sql_session_as(q, "b", "small");
    refused(q, "a", "small", "too many connections for database \"small\"");
    refused(q, "b", "postgres", "too many connections for role \"b\"");
    session_close(sql_session_as(q, "postgres", "small")); /* superusers count and are not refused */
    session_close(admin);
    Session *a = sql_session_as(q, "a", "small");
    SQL_AS(q, a, "SELECT numbackends FROM pg_stat_database WHERE datname = 'small'", "2\nSELECT 1\n");
    session_close(b);
    session_close(sql_session_as(q, "b", "postgres"));
    SQL(q, "ALTER DATABASE small CONNECTION LIMIT 0", "ALTER DATABASE\n");
    refused(q, "b", "small", "too many connections for database \"small\"");
    session_close(a);
    SQL(q, "DROP DATABASE small", "DROP DATABASE\n");
    SQL(q, "DROP ROLE a, b", "DROP ROLE\n");
}

/* pg_database_owner has one member, who is not written down. */
static void its_owner_may_create(void **state)
{
    Sql *q = *state;
    SQL(q, "CREATE ROLE a LOGIN", "CREATE ROLE\n");
    SQL(q, "CREATE DATABASE his OWNER a", "CREATE DATABASE\n");
    Session *his = sql_session_as(q, "a", "his"), *other = sql_session_as(q, "a", "postgres");
    SQL_AS(q, his, "CREATE TABLE t (a int); SELECT pg_has_role('pg_database_owner', 'usage')",
           "CREATE TABLE\nt\nSELECT 1\n");
    SQL_AS(q, other, "SELECT pg_has_role('pg_database_owner', 'usage')", "f\nSELECT 1\n");
    SQL_AS(q, other, "CREATE TABLE t (a int)", "ERROR 42501: permission denied for schema public at 14\n");
    session_close(his);
    session_close(other);
    SQL(q, "DROP DATABASE his", "DROP DATABASE\n");
    SQL(q, "DROP ROLE a", "DROP ROLE\n");
}

static void names_may_begin_with_it(void **state)
{
    Sql *q = *state;
    SQL(q, "CREATE TABLE postgres.public.n (a int)", "CREATE TABLE\n");
    SQL(q, "INSERT INTO postgres.public.n VALUES (7)", "INSERT 0 1\n");
    SQL(q, "SELECT postgres.public.n.* FROM postgres.public.n WHERE postgres.public.n.a = 7", "7\nSELECT 1\n");
    SQL(q, "TABLE x.public.n", "ERROR 0A000: cross-database references are not implemented: \"x.public.n\" at 7\n");
    SQL(q, "SELECT x.public.n.* FROM n",
        "ERROR 0A000: cross-database references are not implemented: x.public.n.* at 8\n");
    SQL(q, "DROP TABLE x.public.n", "ERROR 0A000: cross-database references are not implemented: \"x.public.n\"\n");
    SQL(q, "DROP TABLE postgres.public.n", "DROP TABLE\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_copy_lets_others_in),
        cmocka_unit_test(sessions_are_counted),
        cmocka_unit_test(its_owner_may_create),
        cmocka_unit_test(names_may_begin_with_it),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
