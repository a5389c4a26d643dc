/*
 * Timestamps that groups share (txn/distributed.h): stories, and random work beside a model. The other groups are only numbers here.
 *
 * One thread plays all transactions. It reads with a cancel request pending, so a read that would wait fails with 57014.
 */
#include "base/rng.h"
#include "test_txn_fixture.h"
#include "txn/distributed.h"
#include "txn/fetch_run.h"
#include "txn/foreign_key.h"
#include "txn/prepared/prepared.h"
#include "txn/reader.h"
#include "txn/serial/serial.h"
#include "txn/shared/align.h"
#include "txn/txn_int.h"

#define HOUR (UINT64_C(3600000000) << TS_COUNTER_BITS)
enum { ABSENT = -1, WAITS = -2 };

/* ---- steps ---- */

static void fails(Fixture *f, Status st, Status expected)
{
    assert_int_equal(st, expected);
    err_clear(&f->err);
}

static void purge(Fixture *f)
{
    uint64_t left;
    OK(f, txn_purge(&f->cx, f->ts, &left));
    OK(f, store_tick(&f->cx, txn_store(f->ts)));
    arena_reset(&f->arena);
}

static Tid commit_row(Fixture *f, uint64_t id, int64_t amount)
{
    Txn *t = begin(f, TXN_READ_COMMITTED);
    const Tid tid = insert(f, t, id, amount, "row");
    commit(f, t);
    return tid;
}

static Txn *begin_update(Fixture *f, TxnIsolation isolation, Tid tid, int64_t amount)
{
    Txn *t = begin(f, isolation);
    assert_int_equal(update(f, t, tid, amount, "row"), TXN_ROW_OK);
    return t;
}

/* With a snapshot so far above what this group has published. */
static Txn *begin_shared(Fixture *f, TxnIsolation isolation, uint64_t ahead)
{
    Txn *t;
    OK(f, txn_begin(&f->cx, f->ts, isolation, false, 1, &t));
    const Ts floor = txn_hold_floor(t);
    txn_statement(t);
    OK(f, txn_read_at(&f->cx, t, (Ts){floor.v + ahead}));
    txn_release_floor(t);
    OK(f, wal_wait(&f->cx, txn_store(f->ts), txn_gate(t)));
    return t;
}

static Ts mark(Fixture *f, Txn *t)
{
    Ts at;
    OK(f, txn_mark(&f->cx, t, &(TxnMarking){.least = TS_NONE}, &at));
    return at;
}

static void commit_at(Fixture *f, Txn *t, Ts shared)
{
    OK(f, txn_commit_at(&f->cx, t, shared));
    commit(f, t);
}

static void prepare(Fixture *f, Txn *t, const char *gid)
{
    StrBuf none;
    strbuf_init(&none, &f->root);
    OK(f, txn_prepare(&f->cx, &t, str_from(gid), 1, 1, &none));
    OK(f, wal_wait(&f->cx, txn_store(f->ts), prepared_gate(f->ts)));
}

static Txn *claim(Fixture *f, const char *gid)
{
    Txn *t;
    OK(f, prepared_claim(&f->cx, f->ts, str_from(gid), NULL, NULL, &t));
    return t;
}

static void restart(Fixture *f)
{
    close_system(f, false);
    open_system(f, false);
}

static const _Atomic uint32_t cancelled = INTR_CANCEL;

/* The amount, ABSENT or WAITS. */
static int64_t look(Fixture *f, Txn *t, Tid tid)
{
    const uint16_t column = 1;
    HeapValue v;
    bool found;
    f->cx.intr = &cancelled;
    const Status st = txn_fetch(&f->cx, t, f->table, &shape, tid, &column, 1, &v, &found);
    f->cx.intr = NULL;
    assert_true(st == ST_OK || st == ST_QUERY_CANCELED);
    err_clear(&f->err);
    return st != ST_OK ? WAITS : found ? v.i64 : ABSENT;
}

/* ---- stories ---- */

static bool restarts_above_a_snapshot(Fixture *f, int checkpoints)
{
    commit(f, begin_shared(f, TXN_REPEATABLE_READ, HOUR));
    for (int i = 0; i < checkpoints; i++) {
        OK(f, store_checkpoint(&f->cx, txn_store(f->ts)));
    }
    Txn *reader = begin_shared(f, TXN_REPEATABLE_READ, 1000);
    const Ts snapshot = txn_snapshot_ts(reader);
    assert_int_equal(txn_gate(reader).v, 0); /* it is under the same ceiling */
    commit(f, reader);
    restart(f);
    return txn_published(f->ts).v >= snapshot.v;
}

static void a_restart_begins_above_every_snapshot(void **state)
{
    for (int checkpoints = 0; checkpoints <= 2; checkpoints++) {
        assert_true(restarts_above_a_snapshot(*state, checkpoints));
    }
#ifdef RDB_SLOW_CHECKS
    setenv("RDB_PLANT", "no_ceiling", 1);
    const bool is_above = restarts_above_a_snapshot(*state, 0);
    unsetenv("RDB_PLANT");
    assert_false(is_above);
#endif
}

static void a_floor_keeps_what_a_later_snapshot_sees(void **state)
{
    Fixture *f = *state;
    const Tid tid = commit_row(f, 1, 10);
    Txn *t;
    f->ts->config.old_snapshot_us = 0;
    OK(f, txn_begin(&f->cx, f->ts, TXN_READ_COMMITTED, true, 1, &t));
    const Ts floor = txn_hold_floor(t);
    commit(f, begin_update(f, TXN_READ_COMMITTED, tid, 11));
    const Ts snapshot = txn_published(f->ts);
    commit(f, begin_update(f, TXN_READ_COMMITTED, tid, 12));
    purge(f);
    txn_statement(t);
    fails(f, txn_read_at(&f->cx, t, (Ts){floor.v - 1}), ST_SNAPSHOT_TOO_OLD);
    fails(f, txn_read_at(&f->cx, t, (Ts){UINT64_MAX}), ST_PROTOCOL_VIOLATION);
    OK(f, txn_read_at(&f->cx, t, snapshot));
    txn_release_floor(t);
    purge(f);
    assert_int_equal(look(f, t, tid), 11);
    commit(f, t);
}

static void every_way_to_read_waits_at_a_mark(void **state)
{
    static int64_t data[HEAP_SLOTS_MAX] __attribute__((aligned(16)));
    static uint64_t nulls[HEAP_WORDS_MAX], recheck[HEAP_WORDS_MAX];
    static FetchedRun run;
    Fixture *f = *state;
    const Tid tid = commit_row(f, 1, 10);
    const uint16_t column = 1;
    Txn *writer = begin_update(f, TXN_READ_COMMITTED, tid, 11), *early = begin(f, TXN_REPEATABLE_READ), *helper;
    const Ts shared = mark(f, writer);
    Txn *t = begin(f, TXN_REPEATABLE_READ);
    HeapColumnOut out = {.column = 1, .data = data, .nulls = nulls};
    HeapBatch batch = {0};
    bool yes;
    assert_int_equal(look(f, early, tid), 10);
    assert_int_equal(look(f, t, tid), WAITS);
    OK(f, txn_reader_new(&f->cx, t, &helper));
    f->cx.intr = &cancelled;
    fails(f, txn_visible(&f->cx, t, f->table, tid, &yes), ST_QUERY_CANCELED);
    fails(f, txn_fetch_run(&f->cx, t, f->table, &shape, &tid, 1, &column, 1, &run), ST_QUERY_CANCELED);
    fails(f, txn_scan_page(&f->cx, helper, f->table, &shape, 0, NULL, 0, &out, 1, &batch, NULL, recheck, &yes),
          ST_QUERY_CANCELED);
    f->cx.intr = NULL;
    txn_reader_free(&f->root, helper);

    const TxnFresh check = txn_fresh_begin_with(t, TXN_NEWER_REFUSED), catalog = txn_fresh_begin(t);
    assert_int_equal(look(f, t, tid), 10);
    txn_fresh_end(t, catalog);
    assert_int_equal(look(f, t, tid), WAITS);
    txn_fresh_end(t, check);

    fails(f, txn_commit_at(&f->cx, writer, (Ts){shared.v - 1}), ST_PROTOCOL_VIOLATION);
    commit_at(f, writer, shared);
    assert_int_equal(look(f, early, tid), 10);
    assert_int_equal(look(f, t, tid), 11);
    assert_int_equal(update(f, t, tid, 12, "row"), TXN_ROW_OK); /* what it sees is no concurrent update */
    commit(f, t);
    commit(f, early);
}

typedef struct Deciding {
    Txn *t;
    Ts shared; /* TS_NONE: it rolls back */
} Deciding;

static void decide_for_the_waiter(void *arg)
{
    const Deciding *d = arg;
    Error err;
    Ctx cx;
    Lsn gate;
    err_clear(&err);
    ctx_init(&cx, &err, d->t->ts->budget, NULL);
    while (atomic_load(&d->t->ts->shared.n_waiting) == 0) {
        os_yield();
    }
    Status st = d->shared.v != 0 ? txn_commit_at(&cx, d->t, d->shared) : txn_abort(&cx, d->t);
    st = st == ST_OK && d->shared.v != 0 ? txn_commit(&cx, d->t, &gate) : st;
    ASSERT(st == ST_OK);
}

static void a_reader_goes_on_after_the_decision(void **state)
{
    enum { ROLLS_BACK, COMMITS_ABOVE, COMMITS_BELOW };
    static const int64_t sums[] = {[ROLLS_BACK] = 10, [COMMITS_ABOVE] = 10, [COMMITS_BELOW] = 22};
    Fixture *f = *state;
    const Tid tid = commit_row(f, 1, 10);
    for (int ending = ROLLS_BACK; ending <= COMMITS_BELOW; ending++) {
        Deciding d = {.t = begin_update(f, TXN_READ_COMMITTED, tid, 20 + ending)};
        const Ts marked = mark(f, d.t);
        Txn *t = begin_shared(f, TXN_REPEATABLE_READ, HOUR);
        OsThread *thread;
        unsigned rows;
        d.shared.v = ending == ROLLS_BACK ? 0 : marked.v + HOUR + (ending == COMMITS_ABOVE);
        OK(f, os_thread_start("decide", decide_for_the_waiter, &d, &f->err, &thread));
        assert_int_equal(scan_sum(f, t, &rows), sums[ending]);
        os_thread_join(thread);
        commit(f, t);
    }
}

static void a_mark_outlasts_a_restart_and_knows_no_limit(void **state)
{
    Fixture *f = *state;
    const Tid tid = commit_row(f, 1, 10);
    Txn *t = begin_update(f, TXN_READ_COMMITTED, tid, 11), *forger = begin(f, TXN_READ_COMMITTED);
    StrBuf none;
    Ts marked;
    Lsn gate;
    strbuf_init(&none, &f->root);
    fails(f, txn_prepare(&f->cx, &forger, STR_LIT(SHARED_GID_PREFIX "1"), 1, 1, &none), ST_INVALID_PARAMETER_VALUE);
    OK(f, txn_abort(&f->cx, forger));
    f->ts->config.max_prepared = 0;
    OK(f, txn_mark(&f->cx, t, &(TxnMarking){.least = {txn_published(f->ts).v + HOUR}, .defines = true}, &marked));
    OK(f, txn_reach(&f->cx, f->ts, marked, &gate));
    prepare(f, t, SHARED_GID_PREFIX "1");
    f->ts->config.max_prepared = 1;
    prepare(f, begin(f, TXN_READ_COMMITTED), "a user's");
    OK(f, txn_abort(&f->cx, claim(f, "a user's")));
    restart(f);
    t = begin(f, TXN_REPEATABLE_READ);
    assert_int_equal(look(f, t, tid), WAITS);
    f->cx.intr = &cancelled;
    fails(f, txn_await_definitions(&f->cx, f->ts), ST_QUERY_CANCELED);
    f->cx.intr = NULL;
    commit_at(f, claim(f, SHARED_GID_PREFIX "1"), marked);
    OK(f, txn_await_definitions(&f->cx, f->ts));
    assert_int_equal(look(f, t, tid), 11);
    commit(f, t);
}

/* Has read `row`, and written another. */
static Txn *begin_dependent(Fixture *f, Tid row, uint64_t id)
{
    Txn *t = begin(f, TXN_SERIALIZABLE);
    txn_read_row(t, f->table, row, TXN_ALL_COLUMNS);
    insert(f, t, id, 1, "row");
    return t;
}

static void is_refused(Fixture *f, Txn *t)
{
    Lsn gate;
    fails(f, txn_commit(&f->cx, t, &gate), ST_SERIALIZATION_FAILURE);
    OK(f, txn_abort(&f->cx, t));
}

static void validation_takes_a_mark_for_a_commit(void **state)
{
    Fixture *f = *state;
    const Tid x = commit_row(f, 1, 10), y = commit_row(f, 2, 10), z = commit_row(f, 3, 10);
    Txn *first = begin_dependent(f, x, 4), *second = begin_dependent(f, x, 5);
    Txn *marked = begin_update(f, TXN_SERIALIZABLE, x, 11);
    txn_read_row(marked, f->table, y, TXN_ALL_COLUMNS);
    const Ts shared = mark(f, marked);
    is_refused(f, first);
    is_refused(f, begin_update(f, TXN_SERIALIZABLE, y, 11));

    /* The late commit is below their snapshots, but newer in the list than the change of z. */
    Txn *sees_it = begin_dependent(f, x, 6), *misses_z = begin_dependent(f, z, 7);
    commit(f, begin_update(f, TXN_SERIALIZABLE, z, 11));
    commit_at(f, marked, shared);
    is_refused(f, second);
    purge(f);
    is_refused(f, misses_z);
    commit(f, sees_it);
}

static void a_group_that_only_reads_validates_too(void **state)
{
    Fixture *f = *state;
    const Tid x = commit_row(f, 1, 10);
    Txn *t = begin(f, TXN_SERIALIZABLE);
    Ts marked;
    assert_false(txn_has_reads(t));
    txn_read_row(t, f->table, x, TXN_ALL_COLUMNS);
    assert_true(txn_has_reads(t));
    commit(f, begin_update(f, TXN_SERIALIZABLE, x, 11));
    fails(f, txn_mark(&f->cx, t, &(TxnMarking){.least = TS_NONE}, &marked), ST_SERIALIZATION_FAILURE);
    OK(f, txn_abort(&f->cx, t));
}

/* ---- beside a model ---- */

enum { STEPS = 1500, ITEMS_MAX = 64, LIVE_MAX = 6, WRITERS = 3, READERS = 4, SEEDS = 12 };

typedef struct Change {
    unsigned item;
    int64_t amount; /* ABSENT: deleted */
    uint64_t shared, arrival;
} Change;

typedef struct Writer {
    Txn *t; /* NULL: none runs */
    uint64_t mark;
    unsigned n;
    Change changes[2];
} Writer;

typedef struct Reader {
    Txn *t;
    bool in_log_order;
} Reader;

typedef struct Model {
    Fixture *f;
    Rng rng;
    unsigned n_items, n_live, n_changes;
    struct {
        Tid tid;
        bool is_live, is_busy;
    } items[ITEMS_MAX];
    Change changes[2 * STEPS]; /* committed */
    Writer writers[WRITERS];
    Reader readers[READERS];
    uint64_t newest_snapshot;
    unsigned violations, early_reads;
} Model;

static uint64_t draw(Model *m, uint64_t below)
{
    return rng_below(&m->rng, below);
}

/* Other groups are at the same time, a little ahead, or far ahead. */
static uint64_t draw_lead(Model *m)
{
    return draw(m, 2) == 0 ? 0 : draw(m, 4) != 0 ? draw(m, 3) : HOUR;
}

static void write_one(Model *m, Writer *w)
{
    Fixture *f = m->f;
    Change c = {.item = (unsigned)draw(m, m->n_items + 1), .amount = 1 + (int64_t)draw(m, 1000000)};
    while (c.item < m->n_items && (!m->items[c.item].is_live || m->items[c.item].is_busy)) {
        c.item++;
    }
    if (c.item == m->n_items && (m->n_items == ITEMS_MAX || m->n_live >= LIVE_MAX)) {
        return;
    }
    if (c.item == m->n_items) {
        m->items[m->n_items++].tid = insert(f, w->t, c.item, c.amount, "row");
    } else if (draw(m, 8) == 0 && m->n_items < ITEMS_MAX) {
        TxnRowResult result;
        Tid now;
        OK(f, txn_delete(&f->cx, w->t, f->table, m->items[c.item].tid, (TxnSeen){TS_NONE}, &result, &now));
        assert_int_equal(result, TXN_ROW_OK);
        c.amount = ABSENT;
    } else {
        assert_int_equal(update(f, w->t, m->items[c.item].tid, c.amount, "row"), TXN_ROW_OK);
    }
    m->items[c.item].is_busy = true;
    w->changes[w->n++] = c;
}

static void end_writer(Model *m, Writer *w, bool commits)
{
    Fixture *f = m->f;
    const uint64_t shared = w->mark != 0 ? w->mark + draw_lead(m) : 0;
    if (!commits) {
        OK(f, txn_abort(&f->cx, w->t));
    } else if (w->mark != 0) {
        commit_at(f, w->t, (Ts){shared});
    } else {
        commit(f, w->t);
    }
    for (Change *c = w->changes; c < w->changes + w->n; c++) {
        m->items[c->item].is_busy = false;
        if (commits) {
            c->arrival = txn_published(f->ts).v;
            c->shared = shared != 0 ? shared : c->arrival;
            m->violations += c->arrival <= m->newest_snapshot;
            m->changes[m->n_changes++] = *c;
            m->n_live = m->n_live - m->items[c->item].is_live + (c->amount != ABSENT);
            m->items[c->item].is_live = c->amount != ABSENT;
        }
    }
    *w = (Writer){0};
}

static void step_writer(Model *m, Writer *w)
{
    if (w->t == NULL) {
        w->t = begin(m->f, TXN_READ_COMMITTED);
        write_one(m, w);
        write_one(m, w);
        txn_statement_end(w->t);
    } else if (w->mark == 0 && draw(m, 3) != 0) {
        w->mark = mark(m->f, w->t).v;
        m->violations += w->mark <= m->newest_snapshot;
    } else {
        end_writer(m, w, draw(m, 6) != 0);
    }
}

static void check_reader(Model *m, const Reader *r)
{
    const uint64_t snapshot = txn_snapshot_ts(r->t).v;
    int64_t expected[ITEMS_MAX];
    for (unsigned i = 0; i < m->n_items; i++) {
        expected[i] = ABSENT;
    }
    for (const Change *c = m->changes; c < m->changes + m->n_changes; c++) {
        expected[c->item] = (r->in_log_order ? c->arrival : c->shared) <= snapshot ? c->amount : expected[c->item];
        m->early_reads += c->shared <= snapshot && snapshot < c->arrival;
    }
    for (const Writer *w = m->writers; w < m->writers + WRITERS && !r->in_log_order; w++) {
        for (unsigned i = 0; i < w->n && w->mark != 0 && w->mark <= snapshot; i++) {
            expected[w->changes[i].item] = WAITS;
        }
    }
    for (unsigned i = 0; i < m->n_items; i++) {
        m->violations += look(m->f, r->t, m->items[i].tid) != expected[i];
    }
}

/* The first reader stays long, so that much is pruned around the others. */
static void step_reader(Model *m, Reader *r)
{
    if (r->t == NULL) {
        r->t = begin_shared(m->f, TXN_REPEATABLE_READ, draw_lead(m));
        r->in_log_order = draw(m, 3) == 0;
        if (r->in_log_order) {
            txn_read_in_log_order(r->t);
        }
        m->newest_snapshot = txn_snapshot_ts(r->t).v;
    }
    check_reader(m, r);
    if (draw(m, r == m->readers ? 60 : 8) == 0) {
        commit(m->f, r->t);
        r->t = NULL;
    }
}

/* Returns the number of wrong answers. */
static unsigned run_model(uint64_t seed)
{
    Model *m = calloc(1, sizeof *m);
    TxnStats stats;
    (void)setup((void **)&m->f);
    Fixture *f = m->f;
    rng_seed(&m->rng, seed);
    f->ts->config.old_snapshot_us = 0;
    f->ts->undo.fill = seed % 2 == 0 ? 1024 : f->ts->undo.fill; /* kept records are compacted */
    for (unsigned step = 0; step < STEPS && m->violations == 0; step++) {
        const uint64_t choice = draw(m, 10);
        if (choice < 6) {
            step_writer(m, &m->writers[draw(m, WRITERS)]);
        } else if (choice < 9) {
            step_reader(m, &m->readers[draw(m, READERS)]);
        } else {
            purge(f);
        }
    }
    const unsigned violations = m->violations;
    assert_true(violations > 0 || m->early_reads > 0);
    for (unsigned i = 0; i < WRITERS + READERS; i++) {
        Txn *t = i < WRITERS ? m->writers[i].t : m->readers[i - WRITERS].t;
        OK(f, t != NULL ? txn_abort(&f->cx, t) : ST_OK);
    }
    purge(f);
    txn_stats(f->ts, &stats);
    assert_int_equal(stats.unpurged + stats.version_tables, 0);
    (void)teardown((void **)&m->f);
    free(m);
    return violations;
}

static void snapshots_of_both_kinds_agree_with_the_model(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        if (run_model(seed) > 0) {
            fail_msg("seed %llu", (unsigned long long)seed);
        }
    }
}

static void the_model_finds_planted_bugs(void **state)
{
    (void)state;
#ifdef RDB_SLOW_CHECKS
    static const char *const plants[] = {"no_raise_for_reads", "no_wait_at_marks"};
    for (size_t i = 0; i < ARRAY_LEN(plants); i++) {
        setenv("RDB_PLANT", plants[i], 1);
        const unsigned violations = run_model(1);
        unsetenv("RDB_PLANT");
        assert_true(violations > 0);
    }
#else
    skip();
#endif
}

static void alignment_waits_for_marks_and_delays_new_ones(void **state)
{
    Fixture *f = *state;
    Ts aligned = TS_NONE, at;
    const Tid tid = commit_row(f, 1, 10);
    Txn *t = begin_update(f, TXN_READ_COMMITTED, tid, 20);
    atomic_store(&f->ts->shared.n_aligning, 1);
    f->cx.intr = &cancelled;
    fails(f, txn_mark(&f->cx, t, &(TxnMarking){.least = TS_NONE}, &at), ST_QUERY_CANCELED);
    f->cx.intr = NULL;
    atomic_store(&f->ts->shared.n_aligning, 0);
    at = mark(f, t);
    fails(f, txn_align(&f->cx, f->ts, at, 1000, &aligned), ST_WOULD_BLOCK);
    assert_int_equal(aligned.v, TS_NONE.v);
    commit_at(f, t, at);
    OK(f, txn_align(&f->cx, f->ts, at, 1000, &aligned));
    assert_true(aligned.v >= at.v);
}

int main(void)
{
#define STORY(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        STORY(a_restart_begins_above_every_snapshot),
        STORY(a_floor_keeps_what_a_later_snapshot_sees),
        STORY(every_way_to_read_waits_at_a_mark),
        STORY(a_reader_goes_on_after_the_decision),
        STORY(a_mark_outlasts_a_restart_and_knows_no_limit),
        STORY(validation_takes_a_mark_for_a_commit),
        STORY(a_group_that_only_reads_validates_too),
        cmocka_unit_test(snapshots_of_both_kinds_agree_with_the_model),
        cmocka_unit_test(the_model_finds_planted_bugs),
        STORY(alignment_waits_for_marks_and_delays_new_ones),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
