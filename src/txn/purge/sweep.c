/*
 * txn/purge/sweep.c: purging the deleted rows that the last run left behind, by a crash or by a stop that did not wait for purge.
 *
 * Such rows have a delete mark and no version table entry, so every reader and writer takes them for gone. Their pages are on the
 * sweep list, which each checkpoint writes to the log. Purge passes work the list off in slices, beside running transactions.
 *
 * G4  A page leaves the list only when none of its rows waits on `dead` (Y2). The list changes under purge_mutex and free_mutex.
 */
#include "base/rng.h"
#include "base/try.h"
#include "storage/object/page_owner.h"
#include "txn/purge/purge.h"
#include "txn/replay/replay.h"
#include "txn/undo/versions_spill.h"

enum {
    SLICE_ROWS = 262144,
    PAGES_WORTH_A_LINE = 64,
    PROGRESS_STEPS = 10,
};

/* ---- the list ---- */

/* A page may be listed for a table that was dropped since, and for its new owner. Listing it twice for one table does no harm. */
void sweep_add(TxnSystem *ts, ObjectRef object, PageId page, bool *out_failed)
{
    const uint64_t key = (mix64(page.v) ^ object.id.v) >> 1; /* UINT64_MAX is not a key of U64Map */
    uint64_t at;
    atomic_store(&ts->deletes_have_versions, false);
    if (u64map_get(&ts->sweep_index, key, &at) && ts->sweep.v[at].page.v == page.v &&
        ts->sweep.v[at].object.id.v == object.id.v) {
        return;
    }
    if (!VEC_RESERVE(&ts->sweep, 1) || !u64map_put(&ts->sweep_index, key, ts->sweep.n)) {
        *out_failed = true;
        return;
    }
    ts->sweep.v[ts->sweep.n++] = (SweepPage){object, page};
}

size_t sweep_pages_left(const TxnSystem *ts)
{
    return ts->sweep_end - ts->sweep_done;
}

static void forget_index(TxnSystem *ts)
{
    u64map_done(&ts->sweep_index);
    u64map_init(&ts->sweep_index, ts->budget);
}

/* The pages before `done` are swept. After the last one only those stay that wait for the next start. */
static void advance(TxnSystem *ts, size_t done)
{
    mutex_lock(&ts->free_mutex);
    ts->sweep_done = done;
    if (done == ts->sweep_end) {
        ts->sweep.n -= done;
        memmove(ts->sweep.v, ts->sweep.v + done, ts->sweep.n * sizeof *ts->sweep.v);
        ts->sweep_done = ts->sweep_end = 0;
        forget_index(ts);
        if (ts->sweep.n == 0) {
            atomic_store(&ts->deletes_have_versions, true);
            VEC_DONE(&ts->sweep);
        }
    }
    mutex_unlock(&ts->free_mutex);
}

/*
 * One table must not keep all others from being swept: after an error of its own the pages [from, to) are listed again, for the
 * next start. Failures of the machine and interrupts (classes 53, 57, 58) end the pass instead.
 */
static Status pass_over(Ctx *cx, TxnSystem *ts, Status st, size_t from, size_t to)
{
    const char *state = status_sqlstate(st);
    bool failed = false;
    if (st == ST_OK || (state[0] == '5' && strchr("378", state[1]) != NULL)) {
        return st;
    }
    if (ts->sweep.n == ts->sweep_end) {
        log_error(ts->log, LOG_WARNING, cx->err, "some deleted rows stay until the next start");
    }
    err_clear(cx->err);
    mutex_lock(&ts->free_mutex);
    for (size_t i = from; i < to; i++) {
        sweep_add(ts, ts->sweep.v[i].object, ts->sweep.v[i].page, &failed);
    }
    mutex_unlock(&ts->free_mutex);
    return failed ? ctx_nomem(cx, sizeof(SweepPage)) : ST_OK;
}

/* ---- one page ---- */

/* A page that is another's by now is no error. One that is damaged stays listed, since its deleted rows keep their index entries. */
static Status unreadable_page(Ctx *cx, TxnSystem *ts, SweepPage sp)
{
    Error damage;
    StoreObject *table = NULL;
    err_copy(&damage, cx->err);
    err_clear(cx->err);
    TRY(object_open(cx, ts->store, sp.object, &table));
    const bool is_its_own = object_has_page(table, sp.page);
    object_close(table);
    if (is_its_own) {
        err_copy(cx->err, &damage);
    }
    return is_its_own ? ST_CORRUPTED : ST_OK;
}

/* The slots of a page that are deleted and have no versions. */
static Status dead_slots(Ctx *cx, TxnSystem *ts, SweepPage sp, uint16_t *out_slots, unsigned *out_n)
{
    BufFrame *f;
    HeapPage p;
    *out_n = 0;
    Status st = table_page_fix(cx, ts, sp.page, sp.object.id, LATCH_SHARED, &f);
    if (st == ST_CORRUPTED) {
        return unreadable_page(cx, ts, sp);
    }
    TRY(st);
    if (page_header_const(buf_page(f))->type == PAGE_TABLE) {
        st = heap_open(buf_page(f), NULL, cx->err, &p);
        for (unsigned slot = 0; st == ST_OK && slot < p.n_slots; slot++) {
            if (is_dead(f, &p, slot, 0)) {
                out_slots[(*out_n)++] = (uint16_t)slot;
            }
        }
    }
    buf_unfix(f);
    return st;
}

static Status sweep_page(Ctx *cx, Purge *pg, SweepPage sp, size_t *io_rows)
{
    TxnSystem *ts = pg->ts;
    const HeapShape *shape;
    uint16_t slots[HEAP_SLOTS_MAX];
    unsigned n;
    TRY(ctx_poll(cx));
    Status st = object_is_abandoned(ts->store, sp.object.id) ? ST_NOT_FOUND
                                                             : ts->hooks.shape(ts->hooks.arg, cx, sp.object, &shape);
    if (st == ST_NOT_FOUND) { /* The table was dropped, and the page may be free. */
        err_clear(cx->err);
        return ST_OK;
    }
    TRY(st);
    TRY(dead_slots(cx, ts, sp, slots, &n));
    for (unsigned i = 0; i < n; i++) {
        TRY(purge_deleted(cx, pg, (DeadRow){.table = sp.object, .tid = tid_make(sp.page, slots[i], 0)}));
        TRY(ctx_poll(cx));
    }
    *io_rows += n;
    return ST_OK;
}

/* ---- slices ---- */

static void tell_progress(TxnSystem *ts, size_t before, size_t done)
{
    const size_t all = ts->sweep_end;
    if (all < PAGES_WORTH_A_LINE) {
        return;
    }
    if (done == all) {
        log_line(ts->log, LOG_INFO, "purge: the deleted rows of the last run are gone");
    } else if (done * PROGRESS_STEPS / all != before * PROGRESS_STEPS / all) {
        log_line(ts->log, LOG_INFO, "purge: %zu of %zu pages with deleted rows of the last run are done", done, all);
    }
}

/* After a slice the lanes have their turn. A page counts as one more row. */
static Status sweep_slice(Ctx *cx, Purge *pg)
{
    TxnSystem *ts = pg->ts;
    const size_t from = ts->sweep_done;
    size_t at = from;
    Status st = ST_OK;
    ASSERT(ts->dead.n == 0);
    for (size_t rows = 0; st == ST_OK && at < ts->sweep_end && rows < SLICE_ROWS; at++) {
        st = sweep_page(cx, pg, ts->sweep.v[at], &rows);
        st = pass_over(cx, ts, st, at, at + 1);
        rows++;
    }
    if (st == ST_OK) {
        st = pass_over(cx, ts, dead_rows_free(cx, pg), from, at);
    }
    ts->dead.n = 0; /* If any are left, their pages are still listed. */
    TRY(st);
    tell_progress(ts, from, at);
    advance(ts, at);
    return ST_OK;
}

Status sweep_some(Ctx *cx, Purge *pg, SweepExtent extent)
{
    /* L1 of losers/: until then the list has rows that a rollback will bring back. */
    for (bool go_on = !losers_are_unlinked(pg->ts); go_on && sweep_pages_left(pg->ts) > 0;
         go_on = extent == SWEEP_ALL) {
        TRY(sweep_slice(cx, pg));
    }
    return ST_OK;
}

size_t sweep_begin_locked(TxnSystem *ts)
{
    mutex_lock(&ts->free_mutex);
    const size_t pages = ts->sweep_end = ts->sweep.n;
    atomic_store(&ts->deletes_have_versions, pages == 0);
    forget_index(ts);
    mutex_unlock(&ts->free_mutex);
    if (pages >= PAGES_WORTH_A_LINE) {
        log_line(ts->log, LOG_INFO, "purge: the last run left deleted rows on %zu pages", pages);
    }
    return pages;
}

Status txn_sweep(Ctx *cx, TxnSystem *ts)
{
    uint64_t left;
    mutex_lock(&ts->purge_mutex);
    const size_t pages = txn_is_follower(ts) ? 0 : sweep_begin_locked(ts); /* a follower's list is replay's */
    atomic_store_explicit(&ts->purge_ready, true, memory_order_release);
    mutex_unlock(&ts->purge_mutex);
    return pages > 0 && !ts->config.background ? txn_purge(cx, ts, &left) : ST_OK;
}
