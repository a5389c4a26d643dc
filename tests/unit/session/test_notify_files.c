/*
 * Notifications in temporary files: order, duplicates, savepoints, limits and failures. The queue has 64 kB of memory.
 */
#include "sql_fixture.h"

#include "base/rng.h"
#include "os/thread.h"
#include "session/notify/notify_queue.h"

enum { QUEUE_BYTES = 64 * 1024, PAYLOAD_BYTES = 500 };

typedef struct Fixture {
    Sql q; /* its session sends */
    Session *listener;
    NotifyHub *hub;
    MemFault fault;
    uint64_t faults_before; /* of the disk */
    int next_heard;
} Fixture;

static void run(Fixture *f, Session *s, const char *text)
{
    if (strstr(sql_answer_of(&f->q, s, text), "ERROR") != NULL) {
        fail_msg("%s: %s", text, f->q.answer.p);
    }
}

/* Sends the numbers from `first` to `last` on the channel c0. */
static Status send_numbers(Fixture *f, int first, int last)
{
    char text[200];
    snprintf(text, sizeof text, "SELECT count(pg_notify('c0', rpad(g::text, %d))) FROM generate_series(%d, %d) g",
             PAYLOAD_BYTES, first, last);
    strbuf_reset(&f->q.answer);
    return sql_run(f->q.session, text, &f->q.answer);
}

static void hear_numbers(Session *s, int first, int last)
{
    SessionNotification n;
    for (int i = first; i <= last; i++) {
        assert_true(session_next_notification(s, &n));
        assert_int_equal(atoi(n.payload), i);
        assert_int_equal(strlen(n.payload), PAYLOAD_BYTES);
    }
}

static void hear_nothing(Session *s)
{
    SessionNotification n;
    assert_false(session_next_notification(s, &n));
}

static int set_up(void **state)
{
    Fixture *f = *state = calloc(1, sizeof *f);
    f->fault.countdown = -1;
    sql_prepare(&f->q);
    f->q.root.fault = &f->fault;
    f->q.no_threads = true;
    assert_int_equal(sql_try_open_engine(&f->q, NULL), ST_OK);
    f->hub = &f->q.engine->notify;
    f->hub->limit_bytes = QUEUE_BYTES;
    budget_set_limit(&f->hub->room, QUEUE_BYTES);
    f->q.session = sql_session(&f->q);
    f->listener = sql_session(&f->q);
    run(f, f->listener, "LISTEN c0");
    return 0;
}

static int tear_down(void **state)
{
    Fixture *f = *state;
    session_close(f->listener);
    SQL(&f->q, "SELECT pg_notification_queue_usage()", "0\nSELECT 1\n");
    sql_close(&f->q); /* asserts that nothing is left allocated */
    free(f);
    return 0;
}

static void the_first_of_equal_notifications_that_is_not_rolled_back_is_sent(void **state)
{
    Fixture *f = *state;
    run(f, f->q.session, "BEGIN");
    assert_int_equal(send_numbers(f, 1, 3000), ST_OK);
    run(f, f->q.session, "SAVEPOINT a");
    assert_int_equal(send_numbers(f, 5000, 7000), ST_OK);
    run(f, f->q.session, "ROLLBACK TO a");
    assert_int_equal(send_numbers(f, 2000, 6000), ST_OK); /* enough for partitions of partitions */
    assert_int_equal(send_numbers(f, 1, 6000), ST_OK);
    run(f, f->q.session, "SAVEPOINT b; NOTIFY c0; ROLLBACK TO b; COMMIT");
    hear_numbers(f->listener, 1, 6000);
    hear_nothing(f->listener);
}

/* Listeners read now and then, and change their channels while they are behind. Every 40th transaction is large. */
static void memory_and_files_are_merged_in_order(void **state)
{
    enum { LISTENERS = 3, CHANNELS = 5, STEPS = 1500, SENT_MAX = 20000, NONE = CHANNELS };
    static uint8_t due[LISTENERS][SENT_MAX]; /* the channel of each number that the listener is to hear */
    Fixture *f = *state;
    Session *listeners[LISTENERS];
    bool listens[LISTENERS][CHANNELS] = {0};
    unsigned oldest[LISTENERS] = {0}, sent = 0;
    size_t file_bytes_max = 0;
    char text[200];
    Rng rng;
    rng_seed(&rng, 1);
    run(f, f->listener, "UNLISTEN *");
    for (unsigned l = 0; l < LISTENERS; l++) {
        listeners[l] = sql_session(&f->q);
    }
    for (unsigned step = 0; step < STEPS; step++) {
        const unsigned l = (unsigned)rng_below(&rng, LISTENERS), c = (unsigned)rng_below(&rng, CHANNELS);
        const unsigned what = (unsigned)rng_below(&rng, 20);
        if (what == 0) {
            listens[l][c] = !listens[l][c];
            snprintf(text, sizeof text, "%sLISTEN c%u", listens[l][c] ? "" : "UN", c);
            run(f, listeners[l], text);
            for (unsigned i = oldest[l]; i < sent; i++) {
                due[l][i] = due[l][i] == c ? NONE : due[l][i];
            }
        } else if (what > 1) {
            const unsigned n = step % 40 == 0 ? 100 : 1 + (unsigned)rng_below(&rng, 8), spread = 1 + c;
            snprintf(text, sizeof text,
                     "SELECT count(pg_notify('c' || g %% %u, rpad(g::text, 500))) FROM generate_series(%u, %u) g",
                     spread, sent, sent + n - 1);
            run(f, f->q.session, text);
            assert_true(sent + n <= SENT_MAX);
            for (const unsigned end = sent + n; sent < end; sent++) {
                for (unsigned k = 0; k < LISTENERS; k++) {
                    due[k][sent] = (uint8_t)(listens[k][sent % spread] ? sent % spread : NONE);
                }
            }
        }
        for (uint64_t reads = what == 1 ? rng_below(&rng, 200u << l) : 0; reads > 0; reads--) {
            SessionNotification n;
            while (oldest[l] < sent && due[l][oldest[l]] == NONE) {
                oldest[l]++;
            }
            assert_int_equal(session_next_notification(listeners[l], &n), oldest[l] < sent);
            if (oldest[l] < sent) {
                assert_int_equal(atoi(n.payload), oldest[l]++);
            }
        }
        const size_t file_bytes = budget_used(&f->hub->file_room);
        file_bytes_max = file_bytes > file_bytes_max ? file_bytes : file_bytes_max;
    }
    assert_true(file_bytes_max > (size_t)3 * QUEUE_BYTES);
    for (unsigned l = 0; l < LISTENERS; l++) {
        session_close(listeners[l]);
    }
}

static void read_some(void *fixture)
{
    Fixture *f = fixture;
    hear_numbers(f->listener, f->next_heard, f->next_heard + 9);
    f->next_heard += 10;
}

static void what_is_read_during_an_eviction_is_not_read_again(void **state)
{
    Fixture *f = *state;
    SyncHooks *hooks = sync_hooks_new();
    sync_hooks_enter(hooks);
    sync_hooks_set(hooks, "notify.evicting", read_some, f);
    int sent = 0;
    for (; budget_used(&f->hub->file_room) == 0; sent += 5) {
        assert_int_equal(send_numbers(f, sent, sent + 4), ST_OK);
    }
    sync_hooks_enter(NULL);
    sync_hooks_free(hooks);
    assert_true(f->next_heard > 0);
    hear_numbers(f->listener, f->next_heard, sent - 1);
    hear_nothing(f->listener);
}

static void a_notification_in_a_file_waits_for_the_log(void **state)
{
    Fixture *f = *state;
    Store *store = engine_store(f->q.engine);
    run(f, f->q.session, "BEGIN; SET LOCAL synchronous_commit = off; CREATE TABLE t (k int)");
    assert_int_equal(send_numbers(f, 1, 100), ST_OK);
    run(f, f->q.session, "COMMIT");
    assert_true(session_gate(f->listener).v < wal_end(store).v);
    hear_numbers(f->listener, 1, 1);
    assert_int_equal(session_gate(f->listener).v, wal_end(store).v);
}

static void a_full_queue_warns_and_refuses_commits_and_loses_nothing(void **state)
{
    Fixture *f = *state;
    char warning[100] = "";
    int sent = 0;
    Status st;
    budget_set_limit(&f->hub->file_room, (size_t)8 * QUEUE_BYTES);
    assert_int_equal(send_numbers(f, 1, 2000), ST_PROGRAM_LIMIT_EXCEEDED);
    for (; (st = send_numbers(f, sent, sent + 9)) == ST_OK; sent += 10) {
        const char *found = strstr(f->q.answer.p, "NOTIFY queue is");
        if (found != NULL) {
            snprintf(warning, sizeof warning, "%s", found);
        }
    }
    assert_int_equal(st, ST_PROGRAM_LIMIT_EXCEEDED);
    assert_non_null(strstr(warning, "NOTIFY queue is 5"));
    assert_int_equal(notify_hub_slowest(f->hub), f->listener->pid);
    assert_true(sent * PAYLOAD_BYTES > 7 * QUEUE_BYTES);
    assert_int_equal(send_numbers(f, 1, 200), ST_PROGRAM_LIMIT_EXCEEDED);
    hear_numbers(f->listener, 0, sent - 1);
    hear_nothing(f->listener);
    assert_int_equal(send_numbers(f, 1, 200), ST_OK);
}

static void another_database_is_not_refused_for_a_full_memory(void **state)
{
    Fixture *f = *state;
    Session *other = sql_session_as(&f->q, "postgres", "template1");
    int sent = 0;
    for (; budget_room(&f->hub->room) > 2000; sent++) {
        assert_int_equal(send_numbers(f, sent, sent), ST_OK);
    }
    run(f, other, "SELECT pg_notify('c0', repeat('x', 7000))");
    assert_int_equal(budget_used(&f->hub->room), 0);
    hear_numbers(f->listener, 0, sent - 1);
    hear_nothing(f->listener);
    session_close(other);
}

/* Each round has a large transaction with duplicates, and small ones that cause an eviction. */
static void send_and_hear_under_faults(Fixture *f, void (*arm)(Fixture *f, int64_t n), bool (*disarm)(Fixture *f))
{
    enum { SMALL = 6, EACH = 25, LARGE = 200 };
    bool has_fired = true;
    for (int64_t n = 1; has_fired; n += 1 + n / 50) {
        bool is_sent[SMALL];
        arm(f, n);
        strbuf_reset(&f->q.answer);
        const Status st = sql_run(
            f->q.session, "SELECT count(pg_notify('c0', rpad((g % 200)::text, 500))) FROM generate_series(0, 299) g",
            &f->q.answer);
        for (int i = 0; i < SMALL; i++) {
            is_sent[i] = send_numbers(f, i * EACH, i * EACH + EACH - 1) == ST_OK;
        }
        has_fired = disarm(f);
        assert_true(st == ST_OK || has_fired);
        hear_numbers(f->listener, 0, st == ST_OK ? LARGE - 1 : -1);
        for (int i = 0; i < SMALL; i++) {
            hear_numbers(f->listener, i * EACH, is_sent[i] ? i * EACH + EACH - 1 : -1);
        }
        hear_nothing(f->listener);
    }
}

static void fail_allocation(Fixture *f, int64_t n)
{
    atomic_store(&f->fault.countdown, n);
}

static bool heal_allocations(Fixture *f)
{
    atomic_store(&f->fault.countdown, -1);
    return atomic_exchange(&f->fault.fired, 0) > 0;
}

static void all_or_nothing_without_memory(void **state)
{
    Fixture *f = *state;
    send_and_hear_under_faults(f, fail_allocation, heal_allocations);
    assert_int_equal(send_numbers(f, 1, 200), ST_OK);
    f->fault.persistent = true;
    fail_allocation(f, 1);
    hear_numbers(f->listener, 1, 200);
    assert_true(heal_allocations(f));
}

static void fail_io(Fixture *f, int64_t n)
{
    f->faults_before = simdisk_faults_fired(f->q.disk);
    simdisk_fail_at(f->q.disk, SIM_ANY, (uint64_t)n, false, ST_IO_ERROR);
}

static bool heal_disk(Fixture *f)
{
    simdisk_heal(f->q.disk);
    return simdisk_faults_fired(f->q.disk) > f->faults_before;
}

static void all_or_nothing_on_a_failing_disk(void **state)
{
    Fixture *f = *state;
    assert_int_equal(send_numbers(f, 1, 1), ST_OK); /* reads the catalogs */
    hear_numbers(f->listener, 1, 1);
    send_and_hear_under_faults(f, fail_io, heal_disk);
}

static void a_listener_that_cannot_read_its_file_ends(void **state)
{
    Fixture *f = *state;
    assert_int_equal(send_numbers(f, 1, 200), ST_OK);
    fail_io(f, 1);
    hear_nothing(f->listener);
    assert_true(heal_disk(f));
    assert_int_equal(session_poll(f->listener), ST_ADMIN_SHUTDOWN);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_first_of_equal_notifications_that_is_not_rolled_back_is_sent),
        TEST(memory_and_files_are_merged_in_order),
        TEST(what_is_read_during_an_eviction_is_not_read_again),
        TEST(a_notification_in_a_file_waits_for_the_log),
        TEST(a_full_queue_warns_and_refuses_commits_and_loses_nothing),
        TEST(another_database_is_not_refused_for_a_full_memory),
        TEST(all_or_nothing_without_memory),
        TEST(all_or_nothing_on_a_failing_disk),
        TEST(a_listener_that_cannot_read_its_file_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
