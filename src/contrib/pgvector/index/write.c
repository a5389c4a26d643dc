/*
 * contrib/pgvector/index/write.c: inserting, and choosing the lists to rewrite.
 *
 * The insert that makes a list due rewrites it. After a split it also rewrites the nearest list, whose rows may now
 * belong to a new one, and the oldest list, so that those which get no inserts are cleaned too.
 */
#include <stdlib.h>

#include "base/guard.h"
#include "contrib/pgvector/index/ivf_int.h"

enum { CLAIM_WAIT_US = 250, CLAIM_WAITS_MAX = 4000 };

/* ---- rewriting one list ---- */

static int by_address(const void *a, const void *b)
{
    const Tid *x = a, *y = b;
    return (x->v > y->v) - (x->v < y->v);
}

/* Ascending, and each once. */
static Status take_tids(Ctx *cx, size_t width, const ListCodes *codes, Tids *out)
{
    const size_t n = codes->size.codes;
    TRY(VEC_RESERVE(out, n + 1) ? ST_OK : ctx_nomem(cx, n * sizeof(Tid)));
    for (size_t i = 0; i < n; i++) {
        out->v[i] = block_of(codes->blocks, width, i)->tids[i % BLOCK_CODES];
    }
    qsort(out->v, n, sizeof(Tid), by_address);
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || !tid_eq(out->v[i], out->v[out->n - 1])) {
            out->v[out->n++] = out->v[i];
        }
    }
    return ST_OK;
}

/* V1: the old list goes when all its rows have their new codes. */
static Status replace_claimed(Ctx *cx, Rewrite *r, ListCodes *codes, Tids *tids)
{
    bool found = false;
    ASSERT(r->old->is_claimed);
    TRY(stored_codes(cx, r->x, r->old->id, codes, &found));
    TRY(take_tids(cx, r->x->space.width, codes, tids));
    TRY(rewrite_rows(cx, r, tids->v, tids->n));
    TRY(ivf_lock(cx, r->x));
    return ivf_unlock(r->x, stored_remove_locked(cx, r->x, r->old->id));
}

/* Does nothing if another thread has claimed the list. */
static Status replace(Ctx *cx, Rewrite *r, List *list)
{
    TRY(ivf_lock(cx, r->x));
    const bool was_claimed = atomic_exchange(&list->is_claimed, true);
    TRY(ivf_unlock(r->x, ST_OK));
    if (was_claimed) {
        return ST_OK;
    }
    ListCodes codes = {.bytes = {.budget = cx->budget}};
    Tids tids = {.budget = cx->budget};
    r->old = list;
    guard_hold(); /* other writers wait for the claim */
    const Status st = replace_claimed(cx, r, &codes, &tids);
    guard_release();
    list->is_claimed = st == ST_OK;
    VEC_DONE(&tids);
    VEC_DONE(&codes.bytes);
    return st;
}

Status ivf_await_zero(Ctx *cx, const _Atomic uint32_t *count)
{
    while (*count > 0) {
        TRY(ctx_poll(cx));
        os_sleep_us(CLAIM_WAIT_US);
    }
    return ST_OK;
}

/* V6: a copy would miss the codes that move to a list which it has read already. */
static Status replace_between_copies(Ctx *cx, Rewrite *r, List *list)
{
    IvfShared *shared = r->x->shared;
    for (shared->n_rewrites++; shared->n_copies > 0; shared->n_rewrites++) {
        shared->n_rewrites--;
        TRY(ivf_await_zero(cx, &shared->n_copies));
    }
    const Status st = replace(cx, r, list);
    shared->n_rewrites--;
    return st;
}

/* Rewrites the list, and then at most `further` lists that have become due by the rows that moved. */
static Status rewrite_list(Ctx *cx, const Ivf *x, const IvfRows *rows, List *list, unsigned further, bool *io_split)
{
    Directory *d = NULL;
    TRY(directory_acquire(cx, x, &d));
    Rewrite r = {.x = x, .rows = rows, .target = list_target(d->n), .others = d};
    Status st = replace_between_copies(cx, &r, list);
    *io_split |= r.n_written > 1;
    if (st == ST_OK && r.overdue != NULL && further > 0) {
        st = rewrite_list(cx, x, rows, r.overdue, further - 1, io_split);
    }
    directory_release(d);
    return st;
}

/* ---- inserting ---- */

static Status maintain(Ctx *cx, const Ivf *x, const IvfRows *rows, const Directory *d, List *due)
{
    bool split = false;
    TRY(rewrite_list(cx, x, rows, due, 1, &split));
    const uint32_t neighbour = split ? nearest_list(d, due->centroid, INFINITY, due) : LIST_NONE;
    if (neighbour == LIST_NONE) {
        return ST_OK;
    }
    TRY(rewrite_list(cx, x, rows, d->lists[neighbour], 0, &split));
    return rewrite_list(cx, x, rows, d->lists[0], 0, &split);
}

static Status add_own_list(Ctx *cx, const Ivf *x, const float *point, Tid tid)
{
    ListCodes codes = {.bytes = {.budget = cx->budget}};
    Code code;
    TRY(list_codes_reset(cx, x->space.width, 1, &codes));
    code_of_row(&x->space, point, point, tid, &code);
    code_put(codes.blocks, x->space.width, codes.size.codes++, &code);
    const Status st = list_add(cx, x, point, &codes);
    VEC_DONE(&codes.bytes);
    return st;
}

/* ST_RETRY: the nearest list is being rewritten. */
static Status insert_into(Ctx *cx, const Ivf *x, const IvfRows *rows, const Directory *d, const float *point, Tid tid)
{
    const uint32_t at = nearest_list(d, point, INFINITY, NULL);
    ListSize size = {0};
    Code code;
    if (at == LIST_NONE) {
        return add_own_list(cx, x, point, tid);
    }
    code_of_row(&x->space, point, d->lists[at]->centroid, tid, &code);
    TRY(list_append(cx, x, d->lists[at], &code, UINT32_MAX, &size));
    if (size.codes == 0) {
        return ST_RETRY;
    }
    const bool is_due = list_is_due(size, list_target(d->n)) || list_is_outgrown(&x->space, d->lists[at], point);
    return is_due && x->shared->n_copies == 0 ? maintain(cx, x, rows, d, d->lists[at]) : ST_OK;
}

/* After a long wait the row gets a list of its own, which a later rewrite dissolves. */
Status ivf_insert(Ctx *cx, const Ivf *x, const IvfRows *rows, const float *point, Tid tid)
{
    for (unsigned waits = 0; waits < CLAIM_WAITS_MAX; waits++) {
        Directory *d = NULL;
        TRY(directory_acquire(cx, x, &d));
        const Status st = insert_into(cx, x, rows, d, point, tid);
        directory_release(d);
        if (st != ST_RETRY) {
            return st;
        }
        os_sleep_us(CLAIM_WAIT_US);
    }
    return add_own_list(cx, x, point, tid);
}

/* ---- vacuuming ---- */

static Status vacuum_list(Ctx *cx, const Ivf *x, const IvfRows *rows, List *list, const IndexVacuum *how,
                          ListCodes *codes)
{
    enum { SAMPLE = 16, SAMPLE_GONE = 3 };
    bool found = false, split = false;
    TRY(how->poll(how->arg));
    TRY(stored_codes(cx, x, list->id, codes, &found));
    const size_t n = codes->size.codes, step = how->is_thorough ? 1 : n / SAMPLE + 1;
    size_t needed = step == 1 ? 1 : SAMPLE_GONE;
    for (size_t i = 0; i < n && needed > 0; i += step) {
        TRY(rows->read(rows->arg, cx, block_of(codes->blocks, x->space.width, i)->tids[i % BLOCK_CODES], NULL, &found));
        needed -= !found;
    }
    return needed == 0 ? rewrite_list(cx, x, rows, list, 1, &split) : ST_OK;
}

Status ivf_vacuum(Ctx *cx, const Ivf *x, const IvfRows *rows, const IndexVacuum *how)
{
    ListCodes codes = {.bytes = {.budget = cx->budget}};
    Directory *d = NULL;
    TRY(irregular_vacuum(cx, x, rows, how));
    Status st = directory_acquire(cx, x, &d);
    for (uint32_t i = 0; st == ST_OK && i < d->n; i++) {
        st = vacuum_list(cx, x, rows, d->lists[i], how, &codes);
    }
    directory_release(d);
    VEC_DONE(&codes.bytes);
    return st;
}
