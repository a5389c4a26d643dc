/*
 * txn/carry.c: the carried locks of a page, and the ring of pages that have any (see carry.h).
 *
 * R4  A version table has a PageCarried, which is in the ring, exactly while it has a carried lock.
 */
#include "txn/carry.h"

#include "base/try.h"
#include "txn/undo/versions_spill.h"

enum {
    PURGE_PAGES_IN_VAIN = 32
}; /* a pass stops after so many pages whose locks are all in force; the next one goes on there */

/* The links are guarded by ts->marks_lock, `locks` by the page's latch or by `guard`: changing it takes both. */
typedef struct PageCarried {
    struct PageCarried *next, *prev;
    PageId page;
    SpinLock guard;     /* RANK_LEAF */
    CarriedLocks locks; /* ascending by slot */
} PageCarried;

/* ---- the ring ---- */

static void ring_append(TxnSystem *ts, PageCarried *c)
{
    spin_lock(&ts->marks_lock);
    if (ts->n_carried++ == 0) {
        ts->carried = c->prev = c;
    }
    c->next = ts->carried;
    c->prev = c->next->prev;
    c->prev->next = c;
    c->next->prev = c;
    spin_unlock(&ts->marks_lock);
}

static void ring_remove(TxnSystem *ts, PageCarried *c)
{
    spin_lock(&ts->marks_lock);
    c->prev->next = c->next;
    c->next->prev = c->prev;
    if (--ts->n_carried == 0) {
        ts->carried = NULL;
    } else if (ts->carried == c) {
        ts->carried = c->next;
    }
    spin_unlock(&ts->marks_lock);
}

static size_t ring_size(TxnSystem *ts)
{
    spin_lock(&ts->marks_lock);
    size_t n = ts->n_carried;
    spin_unlock(&ts->marks_lock);
    return n;
}

/* The first page, which becomes the last. Under purge_mutex, ring_size turns meet every page that was and stays in the ring. */
static bool ring_turn(TxnSystem *ts, PageId *out_page)
{
    spin_lock(&ts->marks_lock);
    const PageCarried *c = ts->carried;
    if (c != NULL) {
        *out_page = c->page;
        ts->carried = c->next;
    }
    spin_unlock(&ts->marks_lock);
    return c != NULL;
}

/* Copies as many locks as there is room for, and returns how many there are. */
static size_t ring_copy(TxnSystem *ts, CarriedLocks *out_locks)
{
    size_t n = 0;
    spin_lock(&ts->marks_lock);
    PageCarried *c = ts->carried;
    for (size_t i = 0; i < ts->n_carried; i++, c = c->next) {
        spin_lock(&c->guard);
        if (c->locks.n > 0 && n + c->locks.n <= out_locks->cap) {
            memcpy(out_locks->v + n, c->locks.v, c->locks.n * sizeof *c->locks.v);
        }
        n += c->locks.n;
        spin_unlock(&c->guard);
    }
    spin_unlock(&ts->marks_lock);
    return n;
}

Status carried_copy_all(Ctx *cx, TxnSystem *ts, CarriedLocks *out_locks)
{
    size_t n;
    while ((n = ring_copy(ts, out_locks)) > out_locks->cap) {
        TRY(VEC_RESERVE(out_locks, n + n / 8 + 64) ? ST_OK : ctx_nomem(cx, n * sizeof *out_locks->v));
    }
    out_locks->n = n;
    return ST_OK;
}

/* ---- one page ---- */

static size_t count_before(const CarriedLocks *locks, unsigned slot)
{
    size_t low = 0, high = locks->n;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (tid_slot(locks->v[middle].tid) < slot) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

size_t carried_at(const PageVersions *v, unsigned slot, const CarriedLock **out_locks)
{
    *out_locks = NULL;
    if (v == NULL || v->carried == NULL) {
        return 0;
    }
    const CarriedLocks *locks = &v->carried->locks;
    ASSERT(locks->n > 0); /* R4 */
    size_t first = count_before(locks, slot);
    *out_locks = locks->v + first;
    return count_before(locks, slot + 1) - first;
}

void carried_free(TxnSystem *ts, PageVersions *v)
{
    if (v->carried != NULL) {
        ring_remove(ts, v->carried);
        VEC_DONE(&v->carried->locks);
        mem_free(&ts->versions_budget, v->carried, sizeof *v->carried);
        v->carried = NULL;
    }
}

static void free_if_empty(TxnSystem *ts, PageVersions *v)
{
    if (v->carried->locks.n == 0) {
        carried_free(ts, v);
    }
}

Status carried_add(Ctx *cx, TxnSystem *ts, BufFrame *f, ObjectRef table, CarriedLock lock)
{
    TRY(versions_reserve(cx, ts, f, table, 0));
    PageVersions *v = page_versions(f);
    if (v->carried == NULL) {
        v->carried = mem_alloc(&ts->versions_budget, sizeof *v->carried);
        if (v->carried == NULL) {
            return ctx_nomem(cx, sizeof *v->carried);
        }
        *v->carried = (PageCarried){.page = v->base.page, .locks = {.budget = &ts->versions_budget}};
        spin_init(&v->carried->guard, RANK_LEAF);
        ring_append(ts, v->carried);
    }
    CarriedLocks *locks = &v->carried->locks;
    spin_lock(&v->carried->guard);
    if (!VEC_RESERVE(locks, 1)) {
        spin_unlock(&v->carried->guard);
        free_if_empty(ts, v);
        return txn_too_large(cx, sizeof lock);
    }
    size_t at = count_before(locks, tid_slot(lock.tid) + 1u);
    memmove(locks->v + at + 1, locks->v + at, (locks->n - at) * sizeof lock);
    locks->v[at] = lock;
    locks->n++;
    spin_unlock(&v->carried->guard);
    return ST_OK;
}

void carried_forget(TxnSystem *ts, PageVersions *v, unsigned slot)
{
    if (v == NULL || v->carried == NULL) {
        return;
    }
    CarriedLocks *locks = &v->carried->locks;
    size_t first = count_before(locks, slot), end = count_before(locks, slot + 1);
    spin_lock(&v->carried->guard);
    memmove(locks->v + first, locks->v + end, (locks->n - end) * sizeof *locks->v);
    locks->n -= end - first;
    spin_unlock(&v->carried->guard);
    free_if_empty(ts, v);
}

static Status is_running(Ctx *cx, TxnSystem *ts, UndoPtr header, bool *out_running)
{
    UndoReader reader;
    uint64_t commit_ts;
    Lsn lsn;
    TRY(chain_commit_ts(cx, ts, &reader, header, &commit_ts, &lsn));
    *out_running = commit_ts == 0;
    return ST_OK;
}

/* ---- moves ---- */

static Status collect(Ctx *cx, Txn *t, CarriedLock lock, CarriedLocks *io_locks)
{
    TxnId holder;
    TRY(chain_holder(cx, t->ts, lock.record, &holder));
    /* The mover's own locks stay behind: the move is at least as strong, and is rolled back before them. */
    bool follows = holder.v != 0 && holder.v != t->id.v;
    return !follows || VEC_PUSH(io_locks, lock) ? ST_OK : ctx_nomem(cx, sizeof lock);
}

static Status collect_all(Ctx *cx, Txn *t, const PageVersions *v, unsigned slot, CarriedLocks *io_locks)
{
    const CarriedLock *carried;
    for (size_t i = 0, n = carried_at(v, slot, &carried); i < n; i++) {
        TRY(collect(cx, t, carried[i], io_locks));
    }
    for (UndoPtr ptr = versions_head(v, slot); ptr != 0;) {
        const UndoRec *r;
        TRY(undo_head(cx, &t->ts->undo, &t->reader, ptr, &r));
        if (r == NULL) {
            break;
        }
        if (r->type == UNDO_LOCK && r->aux == TXN_KEY_SHARE) {
            TRY(collect(cx, t, (CarriedLock){.record = ptr, .header = r->header}, io_locks));
        } else if (r->type != UNDO_LOCK && !undo_has(r, UNDO_LOCKS_BELOW)) {
            break;
        }
        ptr = atomic_load_explicit(&r->prev_row, memory_order_acquire);
    }
    return ST_OK;
}

Status carry_collect(Ctx *cx, Txn *t, const BufFrame *f, unsigned slot, CarriedLocks *io_locks)
{
    epoch_enter(t->ts->epoch);
    Status st = collect_all(cx, t, page_versions(f), slot, io_locks);
    epoch_leave(t->ts->epoch);
    return st;
}

Status carry_to(Ctx *cx, Txn *t, const TxnTable *tb, Tid tid, const CarriedLocks *locks)
{
    BufFrame *f;
    SYNC_POINT("txn.move.before_carry");
    TRY(table_page_fix(cx, t->ts, tid_page(tid), tb->ref.id, LATCH_EXCLUSIVE, &f));
    ASSERT(versions_head(page_versions(f), tid_slot(tid)) != 0); /* the insert: there is nothing to trim */
    Status st = ST_OK;
    for (size_t i = 0; i < locks->n && st == ST_OK; i++) {
        CarriedLock lock = locks->v[i];
        lock.tid = tid;
        st = carried_add(cx, t->ts, f, tb->ref, lock);
    }
    buf_unfix(f);
    return st;
}

/* ---- purge ---- */

/* Unless `thorough`, only headers are read, which are in memory while their transactions run. A lock that cannot be judged stays. */
static Status remove_void(Ctx *cx, TxnSystem *ts, PageCarried *c, bool thorough)
{
    CarriedLocks *locks = &c->locks;
    Status st = ST_OK;
    UndoPtr header = 0;
    bool held = true;
    size_t kept = 0;
    epoch_enter(ts->epoch);
    for (size_t i = 0; i < locks->n; i++) {
        if (st == ST_OK && thorough) {
            TxnId holder = TXN_NONE;
            st = chain_holder(cx, ts, locks->v[i].record, &holder);
            held = holder.v != 0;
        } else if (st == ST_OK && locks->v[i].header != header) {
            header = locks->v[i].header;
            st = is_running(cx, ts, header, &held);
        }
        if (held || st != ST_OK) {
            spin_lock(&c->guard);
            locks->v[kept++] = locks->v[i];
            spin_unlock(&c->guard);
        }
    }
    epoch_leave(ts->epoch);
    spin_lock(&c->guard);
    locks->n = kept;
    spin_unlock(&c->guard);
    return st;
}

static Status purge_page(Ctx *cx, TxnSystem *ts, PageId page, bool thorough, unsigned *io_in_vain)
{
    BufFrame *f;
    TRY(buf_fix_versions(cx, ts->store, page, &f));
    PageVersions *v = page_versions(f);
    Status st = ST_OK;
    if (v != NULL && v->carried != NULL) {
        size_t before = v->carried->locks.n;
        st = remove_void(cx, ts, v->carried, thorough);
        *io_in_vain += v->carried->locks.n == before;
        free_if_empty(ts, v);
        versions_trim(ts, f);
    }
    buf_unfix_versions(f);
    return st;
}

Status carried_purge(Ctx *cx, TxnSystem *ts, bool thorough)
{
    PageId page;
    unsigned in_vain = 0;
    for (size_t n = ring_size(ts); n > 0 && (thorough || in_vain < PURGE_PAGES_IN_VAIN) && ring_turn(ts, &page); n--) {
        TRY(purge_page(cx, ts, page, thorough, &in_vain));
    }
    return ST_OK;
}
