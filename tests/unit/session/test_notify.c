/*
 * LISTEN and NOTIFY below the protocol: order, durability, failures. The engine has no threads, so the log is flushed only when a test asks.
 */
#include "sql_fixture.h"

#include "base/rng.h"
#include "os/thread.h"

typedef struct Fixture {
    Sql q; /* its session listens */
    Session *first, *second;
    MemFault fault;
    SyncHooks *hooks;
    const char *point; /* at which `second` overtakes */
} Fixture;

static const char *heard(Fixture *f, Session *s)
{
    SessionNotification n;
    strbuf_reset(&f->q.answer);
    while (session_next_notification(s, &n)) {
        strbuf_printf(&f->q.answer, "%s:%s ", n.channel, n.payload);
    }
    return f->q.answer.p;
}

static void run(Fixture *f, Session *s, const char *text)
{
    if (strstr(sql_answer_of(&f->q, s, text), "ERROR") != NULL) {
        fail_msg("%s: %s", text, f->q.answer.p);
    }
}

static int set_up(void **state)
{
    Fixture *f = *state = calloc(1, sizeof *f);
    f->fault.countdown = -1;
    sql_prepare(&f->q);
    f->q.root.fault = &f->fault;
    f->q.no_threads = true;
    assert_int_equal(sql_try_open_engine(&f->q, NULL), ST_OK);
    f->q.session = sql_session(&f->q);
    f->first = sql_session(&f->q);
    f->second = sql_session(&f->q);
    f->hooks = sync_hooks_new();
    sync_hooks_enter(f->hooks);
    run(f, f->q.session, "CREATE TABLE t (k int); LISTEN a; LISTEN b");
    return 0;
}

static int tear_down(void **state)
{
    Fixture *f = *state;
    sync_hooks_enter(NULL);
    sync_hooks_free(f->hooks);
    run(f, f->first, "NOTIFY a, 'never read'; COMMIT; BEGIN; NOTIFY a, 'never sent'");
    session_close(f->first);
    session_close(f->second);
    sql_close(&f->q); /* asserts that nothing is left allocated */
    free(f);
    return 0;
}

static void overtake(void *arg)
{
    Fixture *f = arg;
    sync_hooks_set(f->hooks, f->point, NULL, NULL);
    run(f, f->second, "INSERT INTO t VALUES (2); NOTIFY b, 'second'");
}

static const char *overtaken_at(Fixture *f, const char *point, const char *text)
{
    f->point = point;
    sync_hooks_set(f->hooks, point, overtake, f);
    run(f, f->first, text);
    return heard(f, f->q.session);
}

/* That the second can commit in the middle of the first's commit also shows that no lock is held across it. */
static void the_order_is_that_of_the_commits(void **state)
{
    const char *writer = "INSERT INTO t VALUES (1); NOTIFY a, 'first'";
    assert_string_equal(overtaken_at(*state, "catalog.blocked", writer), "b:second a:first ");
    assert_string_equal(overtaken_at(*state, "notify.before_publish", writer), "a:first b:second ");
    assert_string_equal(overtaken_at(*state, "notify.before_publish", "LOCK t; NOTIFY a, 'first'"),
                        "a:first b:second ");
}

static void a_notification_waits_for_the_log(void **state)
{
    Fixture *f = *state;
    Store *store = engine_store(f->q.engine);
    run(f, f->first, "SET LOCAL synchronous_commit = off; INSERT INTO t VALUES (1); NOTIFY a");
    assert_true(session_gate(f->q.session).v < wal_end(store).v);
    assert_string_equal(heard(f, f->q.session), "a: ");
    assert_int_equal(session_gate(f->q.session).v, wal_end(store).v);

    run(f, f->first, "INSERT INTO t VALUES (77)");
    run(f, f->second, "SELECT pg_notify('a', max(k)::text) FROM t"); /* it writes nothing, but tells what it has read */
    assert_string_equal(heard(f, f->q.session), "a:77 ");
    assert_int_equal(session_gate(f->q.session).v, wal_end(store).v);
}

/* A listener reads now and then, and changes its channels while it is behind. */
static void many_channels_are_merged_in_order(void **state)
{
    enum { CHANNELS = 24, STEPS = 4000, NONE = CHANNELS };
    Fixture *f = *state;
    Session *s = sql_session(&f->q);
    bool listens[CHANNELS] = {0};
    unsigned due[STEPS], oldest = 0; /* the channel of what each step has left for the listener */
    char text[64];
    Rng rng;
    rng_seed(&rng, 1);
    for (unsigned step = 0; step < STEPS; step++) {
        unsigned c = (unsigned)rng_below(&rng, CHANNELS), what = (unsigned)rng_below(&rng, 16);
        due[step] = NONE;
        if (what == 0) {
            listens[c] = !listens[c];
            snprintf(text, sizeof text, "%sLISTEN c%u", listens[c] ? "" : "UN", c);
            run(f, s, text);
            for (unsigned i = oldest; i < step; i++) {
                due[i] = due[i] == c ? NONE : due[i];
            }
        } else if (what > 4) {
            snprintf(text, sizeof text, "NOTIFY c%u, '%u'", c, step);
            run(f, f->first, text);
            due[step] = listens[c] ? c : NONE;
        } else {
            SessionNotification n;
            while (oldest < step && due[oldest] == NONE) {
                oldest++;
            }
            assert_int_equal(session_next_notification(s, &n), oldest < step);
            assert_true(oldest == step || (unsigned)atoi(n.payload) == oldest);
            oldest++;
        }
    }
    session_close(s);
    SQL(&f->q, "SELECT pg_notification_queue_usage()", "0\nSELECT 1\n");
}

static void all_or_nothing_without_memory(void **state)
{
    Fixture *f = *state;
    f->fault.persistent = true;
    for (int64_t n = 1, fired = 1; fired > 0; n++) {
        Session *s = sql_session(&f->q);
        atomic_store(&f->fault.countdown, n);
        Status st = sql_run(s, "LISTEN b; LISTEN c; NOTIFY a, '1'; NOTIFY b, '2'; NOTIFY a, '1'", &f->q.answer);
        atomic_store(&f->fault.countdown, -1);
        fired = (int64_t)atomic_exchange(&f->fault.fired, 0);
        assert_true(st == ST_OK || fired > 0);
        assert_string_equal(heard(f, f->q.session), st == ST_OK ? "a:1 b:2 " : "");
        assert_string_equal(heard(f, s), st == ST_OK ? "b:2 " : "");
        SQL_AS(&f->q, s, "SELECT pg_listening_channels()", st == ST_OK ? "b\nc\nSELECT 2\n" : "SELECT 0\n");
        session_close(s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_order_is_that_of_the_commits),
        cmocka_unit_test(a_notification_waits_for_the_log),
        cmocka_unit_test(many_channels_are_merged_in_order),
        cmocka_unit_test(all_or_nothing_without_memory),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
