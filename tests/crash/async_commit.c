/*
 * synchronous_commit, through SQL on the simulated disk: who waits for the log, and what a power cut leaves.
 *
 * The engines have no threads, so the log is flushed only when somebody waits for it or a page is written, and every run is the same.
 * That the flusher comes in time by itself is shown in tests/unit/storage/test_policies.c.
 */
#include "boot/boot.h"
#include "base/rng.h"
#include "pool_choice.h"
#include "unit/session/sql_fixture.h"

enum { COMMITS = 60, CUTS = 12 };

static void run(Sql *q, Session *s, const char *text)
{
    if (sql_run(s, text, &q->answer) != ST_OK) {
        sql_fail(text, session_error(s));
    }
}

/* As the server does before a reply leaves. Returns whether there was anything to wait for. */
static bool pass_gate(Sql *q, Session *s)
{
    Store *store = engine_store(q->engine);
    bool waits = lsn_lt(wal_durable(store), session_gate(s));
    assert_int_equal(wal_wait(&q->cx, store, session_gate(s)), ST_OK);
    return waits;
}

static bool waits(Sql *q, Session *s, const char *text)
{
    run(q, s, text);
    return pass_gate(q, s);
}

/* Takes the disk over. */
static void start(Sql *q, SimDisk *disk, EvictionPolicy eviction, WriteStrategy strategy)
{
    const char *const settings[] = {"buffer_pool_size",      "2MB",
                                    "max_connections",       "20",
                                    "buffer_eviction",       EVICTION_WORDS[eviction],
                                    "buffer_write_strategy", WRITE_STRATEGY_WORDS[strategy]};
    sql_prepare(q);
    simdisk_free(q->disk);
    q->disk = disk;
    assert_int_equal(simdisk_vfs(disk, &q->err, &q->vfs), ST_OK);
    const EngineOptions o = {.vfs = q->vfs,
                             .budget = &q->root,
                             .settings = settings,
                             .n_settings = ARRAY_LEN(settings) / 2,
                             .no_threads = true};
    if (engine_open(&o, &q->err, &q->engine) != ST_OK) {
        sql_fail("engine_open", &q->err);
    }
    q->session = sql_session(q);
}

static void crash(Sql *q)
{
    session_close(q->session);
    sql_close_engine(q, false);
    sql_done(q);
}

static int make_tables(void **state)
{
    static Sql made;
    sql_open(&made);
    run(&made, made.session,
        "CREATE TABLE account (id int PRIMARY KEY, balance int); INSERT INTO account SELECT i, 0 FROM "
        "generate_series(0, 9) i;"
        "CREATE TABLE journal (n int PRIMARY KEY, filler text)");
    session_close(made.session);
    sql_close_engine(&made, true);
    *state = &made;
    return 0;
}

static int drop_tables(void **state)
{
    sql_done(*state);
    return 0;
}

static SimDisk *copy_disk(Sql *made)
{
    SimDisk *disk;
    assert_int_equal(simdisk_survivor(made->disk, 0, &made->err, &disk), ST_OK);
    return disk;
}

#define CHANGE "UPDATE account SET balance = balance + 1 WHERE id = 0"

static void the_value_at_commit_decides(void **state)
{
    Sql q;
    start(&q, copy_disk(*state), EVICT_CLOCK, WRITE_BACK);
    Session *s = q.session;
    assert_false(waits(&q, s, "BEGIN;" CHANGE "; SET LOCAL synchronous_commit = off; COMMIT"));
    assert_true(waits(&q, s, CHANGE));
    assert_true(
        waits(&q, s, "BEGIN; SAVEPOINT a; SET LOCAL synchronous_commit = off; ROLLBACK TO a;" CHANGE "; COMMIT"));
    assert_false(waits(&q, s, "SET synchronous_commit = false;" CHANGE));
    assert_true(waits(&q, s, "BEGIN; SET LOCAL synchronous_commit = on;" CHANGE "; COMMIT"));
    assert_true(waits(&q, s, CHANGE " RETURNING set_config('synchronous_commit', 'on', true)"));
    assert_false(waits(&q, s, CHANGE));
    assert_true(waits(&q, s, CHANGE "; SET synchronous_commit = local"));
    assert_true(waits(&q, s, "SET synchronous_commit = remote_write;" CHANGE));
    assert_true(waits(&q, s, "SET synchronous_commit = remote_apply;" CHANGE));
    crash(&q);
}

static void only_synchronous_commits_hold_up_others(void **state)
{
    Sql q;
    start(&q, copy_disk(*state), EVICT_CLOCK, WRITE_BACK);
    Session *hasty = sql_session(&q), *reader = sql_session(&q);
    assert_false(waits(&q, hasty, "SET synchronous_commit = off;" CHANGE));
    assert_false(waits(&q, hasty, CHANGE));
    assert_false(waits(&q, reader, "SELECT * FROM account"));

    /* The commit of q.session is not durable yet, and the reader learns of it at second hand. */
    run(&q, q.session, CHANGE);
    run(&q, hasty, "INSERT INTO journal SELECT balance FROM account WHERE id = 0");
    assert_true(waits(&q, reader, "SELECT * FROM journal"));

    /* Or by an error. */
    run(&q, q.session, "INSERT INTO journal VALUES (100)");
    assert_int_equal(sql_run(reader, "INSERT INTO journal VALUES (100)", &q.answer), ST_UNIQUE_VIOLATION);
    assert_true(pass_gate(&q, reader));
    session_close(hasty);
    session_close(reader);
    crash(&q);
}

static void cached_definitions_hold_up_only_their_users(void **state)
{
    Sql q;
    start(&q, copy_disk(*state), EVICT_CLOCK, WRITE_BACK);
    Session *reader = sql_session(&q);

    /* Each time q.session fills the cache while its commit is not durable yet. */
    run(&q, q.session, "CREATE TABLE fresh (a int)");
    run(&q, q.session, "SELECT * FROM fresh; SELECT * FROM journal");
    assert_false(waits(&q, reader, "SELECT * FROM journal"));
    assert_true(waits(&q, reader, "SELECT * FROM fresh"));

    assert_false(waits(&q, reader, "PREPARE planned AS SELECT a FROM fresh; EXECUTE planned"));
    run(&q, q.session, "ALTER TABLE fresh ADD b int");
    run(&q, q.session, "SELECT * FROM fresh");
    assert_true(waits(&q, reader, "EXECUTE planned"));

    run(&q, q.session, "DROP TABLE fresh");
    run(&q, q.session, "SELECT to_regclass('fresh')");
    assert_true(waits(&q, reader, "SELECT to_regclass('fresh')"));
    session_close(reader);
    crash(&q);
}

static void only_synchronous_commits_write_through(void **state)
{
    Sql q;
    BufStats stats;
    start(&q, copy_disk(*state), EVICT_SAMPLED_LRU, WRITE_THROUGH);
    SQL(&q, "SHOW buffer_eviction; SHOW buffer_write_strategy", "sampled_lru\nSHOW\nwrite_through\nSHOW\n");
    run(&q, q.session, "SET LOCAL synchronous_commit = off;" CHANGE);
    run(&q, q.session, "SELECT * FROM account");
    buf_stats(engine_store(q.engine), &stats);
    assert_true(stats.dirty > 0);
    run(&q, q.session, "INSERT INTO journal VALUES (1)");
    buf_stats(engine_store(q.engine), &stats);
    assert_int_equal(stats.dirty, 0);
    crash(&q);
}

/* Commit n, from 1: whether it was synchronous, and how many I/Os the disk had seen at its reply. */
typedef struct History {
    bool synchronous[COMMITS + 1];
    uint64_t replied_at[COMMITS + 1];
} History;

/* Commit n adds n to an account and a row to the journal. Beside them a transaction that never commits fills the pool with dirty pages. */
static void work(Sql *q, Rng *rng, History *h)
{
    Session *hasty = sql_session(q), *loser = sql_session(q);
    char text[300];
    run(q, hasty, "SET synchronous_commit = off");
    run(q, loser, "BEGIN");
    h->replied_at[0] = simdisk_io_count(q->disk);
    for (unsigned n = 1; n <= COMMITS; n++) {
        h->synchronous[n] = rng_below(rng, 10) == 0;
        Session *s = h->synchronous[n] ? q->session : hasty;
        (void)snprintf(text, sizeof text,
                       "UPDATE account SET balance = balance + %u WHERE id = %u; INSERT INTO journal VALUES (%u, "
                       "repeat('x', 9000))",
                       n, n % 10, n);
        (void)waits(q, s, text);
        h->replied_at[n] = simdisk_io_count(q->disk);
        (void)snprintf(text, sizeof text, "INSERT INTO journal VALUES (-%u, repeat('y', 20000))", n);
        run(q, loser, text);
        if (n == COMMITS * 3 / 4) {
            run(q, q->session, "CHECKPOINT");
        } else if (rng_below(rng, 20) == 0) {
            assert_int_equal(store_tick(&q->cx, engine_store(q->engine)), ST_OK);
        }
    }
    session_close(hasty);
    session_close(loser);
}

/* The tables must be exactly as the first so many commits left them. */
static unsigned commits_found(Sql *q)
{
    char text[400];
    unsigned found = (unsigned)strtoul(sql_answer(q, "SELECT count(*) FROM journal"), NULL, 10);
    (void)snprintf(text, sizeof text,
                   "SET enable_seqscan = off; SELECT count(*) = %u FROM journal WHERE n BETWEEN 1 AND %u AND filler = "
                   "repeat('x', 9000);"
                   "SELECT count(*) FROM account WHERE balance = (SELECT coalesce(sum(n), 0) FROM generate_series(1, "
                   "%u) n WHERE n %% 10 = id)",
                   found, found, found);
    SQL(q, text, "SET\nt\nSELECT 1\n10\nSELECT 1\n");
    return found;
}

/* Returns how many acknowledged commits the cuts of one run lost. */
static unsigned cut_a_run(Sql *made, uint64_t seed)
{
    Sql q, after;
    Rng rng;
    History h;
    StoreConfig c;
    unsigned lost = 0;
    rng_seed(&rng, seed);
    pool_choose(seed, &c);
    SimDisk *disk = copy_disk(made);
    assert_int_equal(simdisk_record(disk, true, &made->err), ST_OK);
    start(&q, disk, c.eviction, c.write_strategy);
    work(&q, &rng, &h);
    for (unsigned i = 0; i < CUTS; i++) {
        /* In turn right at a reply, and anywhere, which is mostly in the middle of writing. */
        uint64_t io = i % 2 == 0 ? h.replied_at[1 + rng_below(&rng, COMMITS)]
                                 : h.replied_at[0] + rng_below(&rng, h.replied_at[COMMITS] - h.replied_at[0]);
        SimDisk *survivor;
        assert_int_equal(simdisk_survivor_at(disk, io, i % 3 == 0 ? 0 : rng_next(&rng), &q.err, &survivor), ST_OK);
        start(&after, survivor, c.eviction, c.write_strategy);
        for (unsigned n = commits_found(&after) + 1; n <= COMMITS && h.replied_at[n] <= io; n++, lost++) {
            if (h.synchronous[n]) {
                fail_msg("seed %llu, cut after I/O %llu: synchronous commit %u is lost", (unsigned long long)seed,
                         (unsigned long long)io, n);
            }
        }
        crash(&after);
    }
    crash(&q);
    return lost;
}

static void a_power_cut_loses_only_a_suffix_of_asynchronous_commits(void **state)
{
    for (uint64_t seed = 0; seed < POOL_CHOICES * POOL_CHOICES; seed++) {
        assert_true(cut_a_run(*state, seed) > 0); /* or else they were not asynchronous */
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_value_at_commit_decides),
        cmocka_unit_test(only_synchronous_commits_hold_up_others),
        cmocka_unit_test(cached_definitions_hold_up_only_their_users),
        cmocka_unit_test(only_synchronous_commits_write_through),
        cmocka_unit_test(a_power_cut_loses_only_a_suffix_of_asynchronous_commits),
    };
    return cmocka_run_group_tests(tests, make_tables, drop_tables);
}
