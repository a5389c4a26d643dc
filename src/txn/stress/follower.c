/*
 * txn/stress/follower.c: a replica beside the stress workload.
 *
 * A reader takes no table locks. It finds the tables in the catalog as of its snapshot, so HORIZON alone protects it from their
 * removal. Every table that was read stays open, so that replay has handles to keep current, which a promotion then writes through.
 */
#include "txn/stress/follower.h"

#include "txn/prepared/prepared.h"
#include "txn/replay/replay_int.h"
#include "txn/snapshot.h"
#include "txn/stress/stress_int.h"

typedef struct Reader {
    StressFollower *f;
    Worker w;
    OsThread *thread;
    StressTable catalog;
    StressTable tables[STRESS_TABLES_MAX];
} Reader;

struct StressFollower {
    Stress *s;
    StressFollowerConfig config;
    TxnHooks hooks; /* the workload's */
    TxnSystem *ts;
    bool promoted;
    _Atomic bool stop, expects_faults;
    U64Map notes; /* transaction id -> notes that replay has handed out; replay's own */
    _Atomic uint64_t snapshots, cancelled, n_notes;
    Reader readers[STRESS_READERS_MAX];
};

static void must(StressFollower *f, Status st, const Error *err, const char *doing)
{
    if (st != ST_OK && !atomic_load(&f->expects_faults)) {
        stress_fail(f->s, "a follower, %s: %s %s (%s)", doing, status_name(st),
                    err->message != NULL ? err->message : "", err->detail != NULL ? err->detail : "");
    }
}

/* ---- reading ---- */

static void close_table(StressTable *tb)
{
    for (unsigned i = 0; i < STRESS_INDEXES; i++) {
        btree_close(tb->index[i].tree);
    }
    txn_table_close(tb->table);
    *tb = (StressTable){0};
}

static Status open_table(Reader *r, StressTable *tb)
{
    TRY(txn_table_open(&r->w.cx, r->f->ts, tb->ref, &tb->table));
    for (unsigned i = 0; i < STRESS_INDEXES; i++) {
        StressIndex *x = &tb->index[i];
        TRY(x->ref.object.id.v != 0 ? btree_open(&r->w.cx, txn_store(r->f->ts), x->ref, &x->tree) : ST_OK);
    }
    return txn_snapshot_check(&r->w.cx, r->w.t); /* or it may have been half freed */
}

static Status find_tables(Reader *r)
{
    Worker *w = &r->w;
    StressTable found[STRESS_TABLES_MAX] = {0};
    Status st = ST_OK;
    TRY(scan_table(w, &r->catalog, NULL));
    compare_rows(w, &r->catalog, "a follower's catalog", NULL, true);
    for (size_t i = 0; i < w->found.n; i++) {
        ddl_load_entry(w->s, &found[(w->found.v[i].row.a >> 8) % STRESS_TABLES_MAX], &w->found.v[i]);
    }
    for (unsigned slot = 0; slot < STRESS_TABLES_MAX; slot++) {
        st = st == ST_OK && found[slot].ref.id.v != 0 ? open_table(r, &found[slot]) : st;
        close_table(&r->tables[slot]); /* after the opening, so that the handles live on */
        memcpy(&r->tables[slot], &found[slot], sizeof found[slot]);
    }
    return st;
}

static Status read_snapshot(Reader *r)
{
    Worker *w = &r->w;
    const unsigned statements = rng_below(&w->rng, 6) == 0 ? 20 : 1 + (unsigned)rng_below(&w->rng, 3);
    worker_statement(w);
    TRY(find_tables(r));
    for (unsigned i = 0; i < statements && !atomic_load(&r->f->stop); i++) {
        StressTable *tb = &r->tables[rng_below(&w->rng, w->s->config.tables)];
        worker_statement(w);
        TRY(tb->table != NULL ? read_statement(w, tb) : ST_OK);
        os_sleep_us((int64_t)rng_below(&w->rng, 2000));
    }
    return ST_OK;
}

static Status count_prepared(void *arg, const PreparedInfo *info)
{
    if (info->gid[0] == '\0' || info->owner != 1) {
        stress_fail(arg, "a follower lists prepared transaction %llu without its name", (unsigned long long)info->id.v);
    }
    return ST_OK;
}

static Status keep_house(Reader *r)
{
    const StressConfig *config = &r->w.s->config;
    TxnSystem *ts = r->f->ts;
    uint64_t left;
    TRY(prepared_each(&r->w.cx, ts, count_prepared, r->w.s));
    if (!txn_is_follower(ts)) {
        return ST_OK;
    }
    TRY(config->txn.background ? ST_OK : txn_purge(&r->w.cx, ts, &left));
    return config->store.background ? ST_OK : store_tick(&r->w.cx, txn_store(ts));
}

/* A cancelled snapshot may meet freed pages before it is told. */
static Status read_once(Reader *r)
{
    Worker *w = &r->w;
    Lsn gate;
    TRY(txn_begin(&w->cx, r->f->ts, TXN_REPEATABLE_READ, true, (int)w->number + 1, &w->t));
    Status st = read_snapshot(r);
    if (st == ST_OK) {
        atomic_fetch_add(&r->f->snapshots, 1);
    } else if (st == ST_SERIALIZATION_FAILURE || st == ST_SNAPSHOT_TOO_OLD || st == ST_CORRUPTED) {
        Error cause;
        err_copy(&cause, &w->err);
        err_clear(&w->err);
        const Status why = txn_snapshot_check(&w->cx, w->t);
        must(r->f, why == ST_OK ? st : ST_OK, &cause, "reading");
        atomic_fetch_add(&r->f->cancelled, why == ST_SERIALIZATION_FAILURE);
        err_clear(&w->err);
        st = ST_OK;
    }
    const Status ended = txn_commit(&w->cx, w->t, &gate);
    ASSERT(ended == ST_OK);
    return st == ST_OK ? keep_house(r) : st;
}

static void reader_main(void *arg)
{
    Reader *r = arg;
    r->catalog.ref = r->w.s->catalog_ref;
    r->catalog.n_layouts = STRESS_LAYOUTS;
    Status st = txn_table_open(&r->w.cx, r->f->ts, r->catalog.ref, &r->catalog.table);
    while (st == ST_OK && !atomic_load(&r->f->stop)) {
        st = read_once(r);
        os_sleep_us((int64_t)rng_below(&r->w.rng, 3000));
    }
    must(r->f, st, &r->w.err, "reading");
}

static void join_readers(StressFollower *f)
{
    atomic_store(&f->stop, true);
    for (unsigned i = 0; i < f->config.readers; i++) {
        if (f->readers[i].thread != NULL) {
            os_thread_join(f->readers[i].thread);
            f->readers[i].thread = NULL;
        }
    }
}

static void close_readers(StressFollower *f)
{
    for (unsigned i = 0; i < f->config.readers; i++) {
        Reader *r = &f->readers[i];
        close_table(&r->catalog);
        for (unsigned slot = 0; slot < STRESS_TABLES_MAX; slot++) {
            close_table(&r->tables[slot]);
        }
    }
}

/* ---- hooks ---- */

/* The workload's notes are numbered within their transaction, so each must be the next. */
static Status hook_note(void *arg, Ctx *cx, const ReplayNote *note)
{
    StressFollower *f = arg;
    uint64_t had = 0;
    (void)u64map_get(&f->notes, note->txn.v, &had);
    if (note->kind != STRESS_NOTE_LOCK || note->body.len != sizeof had || load_u64(note->body.p) != had) {
        stress_fail(f->s, "a follower did not get note %llu of transaction %llu next", (unsigned long long)had,
                    (unsigned long long)note->txn.v);
    }
    atomic_fetch_add(&f->n_notes, 1);
    return u64map_put(&f->notes, note->txn.v, had + 1) ? ST_OK : ctx_nomem(cx, sizeof had);
}

static void hook_ended(void *arg, const ReplayEnd *end)
{
    StressFollower *f = arg;
    uint64_t had = 0;
    (void)u64map_remove(&f->notes, end->id.v, &had);
    if (had != (end->txn != NULL ? stress_count_notes(end->txn) : 0)) {
        stress_fail(f->s, "a follower got %llu notes of transaction %llu, which has another number",
                    (unsigned long long)had, (unsigned long long)end->id.v);
    }
}

static void hook_failed(void *arg, const Error *err)
{
    must(arg, err->status, err, "replaying");
}

static Status hook_shape(void *arg, Ctx *cx, ObjectRef table, const HeapShape **out_shape)
{
    const StressFollower *f = arg;
    return f->hooks.shape(f->hooks.arg, cx, table, out_shape);
}

static Status hook_keys(void *arg, Ctx *cx, const TxnPurgeRow *row, TxnPurgeEntry *entry, void *entry_arg)
{
    const StressFollower *f = arg;
    return f->hooks.purge_keys(f->hooks.arg, cx, row, entry, entry_arg);
}

static Status hook_indexes(void *arg, Ctx *cx, Status (*index)(void *index_arg, Ctx *cx, BTree *tree), void *index_arg)
{
    const StressFollower *f = arg;
    return f->hooks.indexes(f->hooks.arg, cx, index, index_arg);
}

static void hook_closing(void *arg)
{
    StressFollower *f = arg;
    close_readers(f);
    if (f->promoted) {
        f->hooks.closing(f->hooks.arg);
    }
}

/* ---- its life ---- */

static Status open_follower(Ctx *cx, StressFollower *f)
{
    Stress *s = f->s;
    const StressFollowerConfig *c = &f->config;
    const TxnHooks hooks = {
        .arg = f, .shape = hook_shape, .purge_keys = hook_keys, .indexes = hook_indexes, .closing = hook_closing};
    const ReplayHooks replay = {.arg = f, .note = hook_note, .ended = hook_ended, .failed = hook_failed};
    StoreConfig store = s->config.store;
    store.entry_log = c->entry_log;
    store.recovery_end = c->recovery_end;
    TxnConfig txn = s->config.txn;
    txn.large_undo_bytes = c->small_loser_bytes;
    const TxnOpening how = {.replay = &replay, .tune = stress_set_limits, .arg = s};
    TRY(txn_open_tuned(cx, c->vfs, c->budget, c->log, &store, &txn, &hooks, &how, &f->ts));
    stress_tune(s, f->ts);
    txn_set_replay_delay(f->ts, c->delay_us);
    TRY(txn_replay_start(cx, f->ts));
    for (unsigned i = 0; i < c->readers; i++) {
        Reader *r = &f->readers[i];
        r->f = f;
        worker_init(&r->w, s, c->budget, c->recovery_end.v, i);
        TRY(os_thread_start("follower", reader_main, r, cx->err, &r->thread));
    }
    return ST_OK;
}

StressFollower *stress_follow(Stress *s, const StressFollowerConfig *config)
{
    Error err;
    Ctx cx;
    ASSERT(config->readers <= STRESS_READERS_MAX);
    err_clear(&err);
    ctx_init(&cx, &err, config->budget, NULL);
    StressFollower *f = model_alloc(&s->model, sizeof *f);
    f->s = s;
    f->config = *config;
    u64map_init(&f->notes, &s->model.budget);
    stress_hooks(s, &f->hooks);
    must(f, open_follower(&cx, f), &err, "opening");
    return f;
}

TxnSystem *stress_follower_system(StressFollower *f)
{
    return f->ts;
}

void stress_follower_expect_faults(StressFollower *f)
{
    atomic_store(&f->expects_faults, true);
}

void stress_promote(StressFollower *f, Lsn end, uint64_t acknowledged)
{
    Stress *s = f->s;
    Error err;
    Ctx cx;
    ASSERT(s->ts == NULL);
    err_clear(&err);
    ctx_init(&cx, &err, f->config.budget, NULL);
    must(f, txn_promote(&cx, f->ts, end, NULL, NULL), &err, "being promoted");
    join_readers(f);
    f->promoted = true;
    s->ts = f->ts;
    s->budget = f->config.budget;
    s->log = f->config.log;
    must(f, stress_take_over(s, false, acknowledged), &err, "taking over");
}

void stress_follower_free(StressFollower *f, StressFollowerStats *io_stats)
{
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, f->config.budget, NULL);
    if (!f->promoted) {
        join_readers(f);
        txn_close(&cx, f->ts, true);
    }
    for (unsigned i = 0; i < f->config.readers; i++) {
        worker_done(&f->readers[i].w);
    }
    io_stats->snapshots += atomic_load(&f->snapshots);
    io_stats->cancelled += atomic_load(&f->cancelled);
    io_stats->notes += atomic_load(&f->n_notes);
    u64map_done(&f->notes);
    mem_free(&f->s->model.budget, f, sizeof *f);
}
