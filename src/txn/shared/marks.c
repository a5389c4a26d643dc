/*
 * txn/shared/marks.c: marking a transaction, and waiting until it is decided.
 *
 * Key idea: the mark stands in the transaction's undo header, which a reader of its rows looks at anyway. All who wait sleep on one
 * word, outside the lock manager: a marked transaction waits for no lock, and the readers of parallel scans own none.
 *
 * D2  A mark is above all that was published when it was set. So a snapshot that finds no mark, or a later one, will not see the commit.
 */
#include <limits.h>

#include "base/testing/planted.h"
#include "base/try.h"
#include "txn/distributed.h"
#include "txn/prepared/prepared_int.h"
#include "txn/serial/read_set.h"
#include "txn/shared/align.h"

enum { INTERRUPT_LOOK_US = 20000, SECTION_BYTES = 9 };
/* The longest time for which one attempt of txn_align delays new marks. */
enum { ALIGN_ATTEMPT_US = 1000 * 1000 };

static Status await_aligners(Ctx *cx, TxnSystem *ts);

/* ---- marking ---- */

static void set_mark(Txn *t, uint64_t mark, bool defines)
{
    atomic_fetch_add(&t->ts->shared.n_marked, t->mark == 0);
    t->mark = mark;
    t->marks_definitions = defines;
    if (defines) {
        atomic_fetch_add(&t->ts->shared.n_defining, 1);
    }
    atomic_store(&txn_header(t)->shared_ts, mark);
}

bool txn_has_reads(const Txn *t)
{
    return t->reads != NULL && !read_set_is_empty(t->reads);
}

static Ts publish_mark(Txn *t, bool defines)
{
    TxnSystem *ts = t->ts;
    const uint64_t now = txn_clock(ts);
    spin_lock(&ts->commit_lock);
    const uint64_t last = atomic_load(&ts->published), mark = now > last ? now : last + 1;
    set_mark(t, mark, defines);
    atomic_store(&ts->published, mark);
    spin_unlock(&ts->commit_lock);
    return (Ts){mark};
}

Status txn_mark(Ctx *cx, Txn *t, const TxnMarking *how, Ts *out_mark)
{
    TxnSystem *ts = t->ts;
    ASSERT(t->state == TXN_ACTIVE && t->deferred == NULL && !t->is_shared);
    TRY(await_aligners(cx, ts));
    TRY(txn_raise_published(cx, ts, how->least));
    t->read_only = false;
    TRY(txn_assign_id(cx, t));
    t->is_shared = t->changed = true; /* if not here, then in another group */
    TRY(validation_due(t) ? validate_prepare(cx, t) : ST_OK);
    *out_mark = publish_mark(t, how->defines);
    return ST_OK;
}

/* D6. A transaction that has passed its validation before this has also committed, and so lies below the mark. */
static void show_to_validation(Txn *t, bool is_marked)
{
    if (t->reads != NULL && t->reads->prepared) {
        mutex_lock(&t->ts->serial_mutex);
        t->reads->is_shared = is_marked;
        mutex_unlock(&t->ts->serial_mutex);
    }
}

Status txn_mark_prepared(Ctx *cx, Txn *t, Ts *out_mark)
{
    ASSERT(t->state == TXN_ACTIVE && t->prepared != NULL && !t->is_shared && t->mark == 0);
    TRY(await_aligners(cx, t->ts));
    show_to_validation(t, true);
    *out_mark = publish_mark(t, false);
    return ST_OK;
}

void txn_unmark_prepared(Txn *t)
{
    ASSERT(t->state == TXN_ACTIVE && t->prepared != NULL && !t->is_shared);
    if (t->mark != 0) {
        mark_withdraw(t);
        show_to_validation(t, false);
    }
}

Status txn_commit_at(Ctx *cx, Txn *t, Ts shared)
{
    if (t->mark == 0 || shared.v < t->mark) {
        return err_set(cx->err, ST_PROTOCOL_VIOLATION, "a distributed transaction cannot commit below its mark");
    }
    TRY(txn_raise_published(cx, t->ts, shared));
    t->shared_ts = shared.v;
    return ST_OK;
}

void marks_wake(SharedCount *c)
{
    atomic_fetch_add(&c->n_decided, 1);
    if (atomic_load(&c->n_waiting) > 0) {
        os_unpark(&c->n_decided, UINT_MAX);
    }
}

void mark_end(Txn *t)
{
    SharedCount *c = &t->ts->shared;
    if (t->marks_definitions) {
        atomic_fetch_sub(&c->n_defining, 1);
    }
    t->mark = 0;
    t->marks_definitions = false;
    atomic_fetch_sub(&c->n_marked, 1);
    marks_wake(c);
}

void mark_withdraw(Txn *t)
{
    atomic_store(&txn_header(t)->shared_ts, 0);
    mark_end(t);
}

/* ---- the section of a prepared transaction's state ---- */

void mark_put(StrBuf *state, Txn *t)
{
    if (t->mark != 0) {
        prepared_put_u64(state, t->mark);
        strbuf_putc(state, t->marks_definitions);
    }
}

Status mark_restore(Ctx *cx, Txn *t, Str section)
{
    if (section.len == 0) {
        return ST_OK;
    }
    if (section.len != SECTION_BYTES || load_u64(section.p) == 0) {
        return err_set(cx->err, ST_CORRUPTED, "the mark of prepared transaction %llu in the log is corrupted",
                       (unsigned long long)t->id.v);
    }
    t->is_shared = true;
    set_mark(t, load_u64(section.p), section.p[sizeof(uint64_t)] != 0);
    return ST_OK;
}

/* ---- waiting ---- */

typedef Status IsPending(Ctx *cx, TxnSystem *ts, const void *arg, bool *out_pending);

/* All operations are seq_cst: either this thread sees the end, or mark_end sees that somebody waits. */
static Status sleep_while(Ctx *cx, TxnSystem *ts, IsPending *is_pending, const void *arg)
{
    for (;;) {
        const uint32_t seen = atomic_load(&ts->shared.n_decided);
        bool pending = false;
        TRY(is_pending(cx, ts, arg, &pending));
        if (!pending) {
            return ST_OK;
        }
        TRY(ctx_interrupted(cx));
        TRY(store_state(ts->store, cx->err));
        SYNC_POINT("marks.before_park");
        os_park(&ts->shared.n_decided, seen, INTERRUPT_LOOK_US);
    }
}

static Status wait_while(Ctx *cx, TxnSystem *ts, IsPending *is_pending, const void *arg)
{
    ctx_wait_begin(cx, WAIT_DECISION);
    atomic_fetch_add(&ts->shared.n_waiting, 1);
    const Status st = sleep_while(cx, ts, is_pending, arg);
    atomic_fetch_sub(&ts->shared.n_waiting, 1);
    ctx_wait_end(cx);
    if (st != ST_OK) {
        err_context(cx->err, "while waiting for the outcome of a distributed transaction");
    }
    return st;
}

static Status is_undecided(Ctx *cx, TxnSystem *ts, const void *header, bool *out_pending)
{
    UndoReader reader;
    WriterEnd end;
    epoch_enter(ts->epoch);
    const Status st = chain_writer_end(cx, ts, &reader, *(const UndoPtr *)header, &end);
    epoch_leave(ts->epoch);
    *out_pending = end.ts == 0 && end.shared_ts != 0;
    return st;
}

Status mark_wait(Ctx *cx, Txn *t)
{
    const UndoPtr header = t->awaited;
    t->awaited = 0;
    return wait_while(cx, t->ts, is_undecided, &header);
}

static Status is_defining(Ctx *cx, TxnSystem *ts, const void *arg, bool *out_pending)
{
    (void)cx;
    (void)arg;
    *out_pending = atomic_load(&ts->shared.n_defining) > 0;
    return ST_OK;
}

Status txn_await_definitions(Ctx *cx, TxnSystem *ts)
{
    return UNLIKELY(atomic_load(&ts->shared.n_defining) > 0) ? wait_while(cx, ts, is_defining, NULL) : ST_OK;
}

/* ---- the order of the log (align.h) ---- */

typedef struct EarlierParts {
    uint64_t marked_by;
    bool with_events;
    int64_t until_us; /* the wait ends then; 0 = never */
} EarlierParts;

/* A part stays in the table until its commit record is in the log. */
static Status has_earlier_part(Ctx *cx, TxnSystem *ts, const void *arg, bool *out_pending)
{
    const EarlierParts *parts = arg;
    const Prepared *p = NULL;
    (void)cx;
    *out_pending = false;
    if (parts->until_us != 0 && os_monotonic_us() >= parts->until_us) {
        return ST_OK;
    }
    mutex_lock(&ts->prepared.mutex);
    for (size_t cursor = 0; ts->prepared.n_shared > 0 && !*out_pending && (p = prepared_next(ts, &cursor)) != NULL;) {
        if (p->phase != PHASE_PREPARING && gid_is_shared(p->info.gid)) {
            const Str mark = prepared_section(p->txn, PREPARED_MARK);
            *out_pending = mark.len == SECTION_BYTES && load_u64(mark.p) <= parts->marked_by &&
                           (!parts->with_events || prepared_section(p->txn, PREPARED_EVENTS).len > 0);
        }
    }
    mutex_unlock(&ts->prepared.mutex);
    return ST_OK;
}

static Status await_parts(Ctx *cx, TxnSystem *ts, bool with_events, int64_t until_us)
{
    const EarlierParts parts = {atomic_load(&ts->published), with_events, until_us};
    return atomic_load(&ts->shared.n_marked) > 0 ? wait_while(cx, ts, has_earlier_part, &parts) : ST_OK;
}

Status txn_await_event_parts(Ctx *cx, TxnSystem *ts)
{
    return PLANTED("events_overtake_parts") ? ST_OK : await_parts(cx, ts, true, 0);
}

static Status is_aligning(Ctx *cx, TxnSystem *ts, const void *arg, bool *out_pending)
{
    (void)cx;
    (void)arg;
    *out_pending = atomic_load(&ts->shared.n_aligning) > 0;
    return ST_OK;
}

/* A mark that slips past only makes txn_align wait longer. */
static Status await_aligners(Ctx *cx, TxnSystem *ts)
{
    return UNLIKELY(atomic_load(&ts->shared.n_aligning) > 0) ? wait_while(cx, ts, is_aligning, NULL) : ST_OK;
}

static Status has_marks_in_time(Ctx *cx, TxnSystem *ts, const void *until_us, bool *out_pending)
{
    (void)cx;
    *out_pending = atomic_load(&ts->shared.n_marked) > 0 && os_monotonic_us() < *(const int64_t *)until_us;
    return ST_OK;
}

/* D9: all earlier distributed transactions have arrived, and all later ones will have higher marks. 0 if there is a mark. */
static Ts published_without_marks(TxnSystem *ts)
{
    const bool ignores_marks = PLANTED("no_alignment");
    spin_lock(&ts->commit_lock);
    const Ts published = {atomic_load(&ts->shared.n_marked) == 0 || ignores_marks ? atomic_load(&ts->published) : 0};
    spin_unlock(&ts->commit_lock);
    return published;
}

/* A part whose mark is older than the patience would most likely outlast it again, so the caller need not wait. */
static Status await_parts_patiently(Ctx *cx, TxnSystem *ts, int64_t patience_us, int64_t until_us)
{
    const EarlierParts old = {.marked_by = txn_clock(ts) - ((uint64_t)patience_us << TS_COUNTER_BITS)};
    bool has_old = false;
    TRY(has_earlier_part(cx, ts, &old, &has_old));
    TRY(has_old ? ST_WOULD_BLOCK : await_parts(cx, ts, false, until_us));
    return os_monotonic_us() < until_us ? ST_OK : ST_WOULD_BLOCK;
}

Status txn_align(Ctx *cx, TxnSystem *ts, Ts least, int64_t patience_us, Ts *out_aligned)
{
    const int64_t began_us = os_monotonic_us();
    TRY(txn_raise_published(cx, ts, least));
    Ts aligned = published_without_marks(ts);
    while (aligned.v == 0) {
        TRY(patience_us == ALIGN_WITHOUT_LIMIT ? await_parts(cx, ts, false, 0)
                                               : await_parts_patiently(cx, ts, patience_us, began_us + patience_us));
        const int64_t until_us = os_monotonic_us() + ALIGN_ATTEMPT_US;
        atomic_fetch_add(&ts->shared.n_aligning, 1);
        const Status st = wait_while(cx, ts, has_marks_in_time, &until_us);
        aligned = published_without_marks(ts);
        atomic_fetch_sub(&ts->shared.n_aligning, 1);
        marks_wake(&ts->shared);
        TRY(st);
    }
    *out_aligned = aligned;
    return ST_OK;
}
