/*
 * exec/scan/tid_set.c: a set of row addresses in bounded memory (see tid_set.h).
 */
#include "exec/scan/tid_set.h"

#include "base/testing/code_paths.h"
#include "base/sort.h"
#include "base/try.h"
#include "txn/snapshot.h"

enum {
    HOSTILE_TIDS = 4,
    RADIX_FROM = 256, /* fewer TIDs are sorted by comparisons */
    RADIX = 256,
    BATCH_TIDS = 256,
};

void tid_set_init(TidSet *s, Op *op)
{
    const ExecEnv *env = op->exec->env;
    const size_t limit = env->work_mem_bytes / (2 * sizeof(Tid)); /* sorting needs as much again */
    *s = (TidSet){.op = op, .limit = env->spill_always || limit < HOSTILE_TIDS ? HOSTILE_TIDS : limit, .sorted = true};
}

void tid_set_done(TidSet *s)
{
    if (s->op != NULL) {
        mem_free(&s->op->exec->budget, s->v, s->capacity * sizeof *s->v);
        tid_set_init(s, s->op);
    }
}

/* ---- order ---- */

static int compare_tids(const void *a, const void *b, void *arg)
{
    (void)arg;
    const Tid *x = a, *y = b;
    return (x->v > y->v) - (x->v < y->v);
}

static void radix_pass(const Tid *from, Tid *to, size_t n, unsigned shift)
{
    size_t at[RADIX] = {0};
    for (size_t i = 0; i < n; i++) {
        at[from[i].v >> shift & (RADIX - 1)]++;
    }
    for (size_t digit = 0, sum = 0; digit < RADIX; digit++) {
        const size_t count = at[digit];
        at[digit] = sum;
        sum += count;
    }
    for (size_t i = 0; i < n; i++) {
        to[at[from[i].v >> shift & (RADIX - 1)]++] = from[i];
    }
}

/* Sorts the TIDs with one radix pass for each byte in which they differ: three or four for most tables. */
static Status radix_sort(TidSet *s)
{
    COUNT_PATH(bitmap_radix_sort);
    Exec *e = s->op->exec;
    const size_t bytes = s->n * sizeof *s->v;
    Tid *spare = mem_alloc(&e->budget, bytes);
    if (spare == NULL) {
        return ctx_nomem(e->cx, bytes);
    }
    uint64_t differ = 0;
    for (size_t i = 1; i < s->n; i++) {
        differ |= s->v[i].v ^ s->v[0].v;
    }
    Status st = ST_OK;
    for (unsigned shift = 0; shift < 64 && st == ST_OK; shift += 8) {
        if ((differ >> shift & (RADIX - 1)) != 0) {
            radix_pass(s->v, spare, s->n, shift);
            memcpy(s->v, spare, bytes);
            st = ctx_poll(e->cx);
        }
    }
    mem_free(&e->budget, spare, bytes);
    return st;
}

/* Of sorted entries: where those of the page of entry `at` end. */
static size_t page_end(const TidSet *s, size_t at)
{
    const PageId page = tid_page(s->v[at]);
    do {
        at++;
    } while (at < s->n && page_eq(tid_page(s->v[at]), page));
    return at;
}

/* Drops repeats from sorted entries. A page with more than `most` of them becomes a whole page. */
static void compact(TidSet *s, size_t most)
{
    size_t n = 0;
    for (size_t at = 0, end; at < s->n; at = end) {
        end = page_end(s, at);
        if (end - at > most || tid_is_whole_page(s->v[end - 1])) {
            s->v[n++] = tid_whole_page(tid_page(s->v[at]));
            continue;
        }
        for (size_t i = at; i < end; i++) {
            if (n == 0 || !tid_eq(s->v[n - 1], s->v[i])) {
                s->v[n++] = s->v[i];
            }
        }
    }
    s->n = n;
}

Status tid_set_sort(TidSet *s)
{
    if (s->sorted) {
        return ST_OK;
    }
    TRY(s->n >= op_threshold(s->op, RADIX_FROM)
            ? radix_sort(s)
            : sort_array(s->op->exec->cx, s->v, s->n, sizeof *s->v, compare_tids, NULL));
    compact(s, SIZE_MAX);
    s->sorted = true;
    return ST_OK;
}

/* ---- adding ---- */

/* Frees half of the limit, so that the set is sorted once for as many TIDs. */
static Status make_room(TidSet *s)
{
    TRY(tid_set_sort(s));
    for (size_t most = HEAP_SLOTS_MAX / 2; most > 0 && s->n > s->limit / 2; most /= 2) {
        COUNT_PATH(bitmap_lossy);
        compact(s, most);
    }
    if (s->n > s->limit / 2) {
        s->limit = 2 * s->n;
    }
    return ST_OK;
}

Status tid_set_add(TidSet *s, const Tid *tids, size_t n)
{
    Exec *e = s->op->exec;
    if (n == 0) {
        return ST_OK;
    }
    if (s->allowance != NULL) {
        s->allowance->is_exceeded |= n > s->allowance->left;
        if (s->allowance->is_exceeded) {
            return ST_WOULD_BLOCK;
        }
        s->allowance->left -= n;
    }
    if (s->n + n > s->capacity && !vec_grow(&e->budget, (void **)&s->v, &s->capacity, s->n + n, sizeof *s->v)) {
        return ctx_nomem(e->cx, (s->n + n) * sizeof *s->v);
    }
    memcpy(s->v + s->n, tids, n * sizeof *tids);
    s->n += n;
    s->sorted = false;
    s->added += n;
    return s->n > s->limit ? make_room(s) : ST_OK;
}

Status tid_set_add_range(TidSet *s, const CatRelation *rel, BTree *tree, const BTreeRange *range, KeyTests *tests)
{
    STATIC_ASSERT((int)BATCH_TIDS >= (int)KEY_TESTS_BATCH, "key_tests_next fills the batch");
    const Exec *e = s->op->exec;
    Tid tids[BATCH_TIDS];
    BTreeBatch batch = {.tids = tids, .max = BATCH_TIDS};
    BTreeCursor *cursor;
    if (exec_records_reads(e->env, rel)) {
        txn_read_keys(e->env->txn, tree, range);
    }
    TRY(btree_cursor_open(e->cx, tree, range, &cursor));
    Status st;
    do {
        st = ctx_poll(e->cx);
        if (st == ST_OK) {
            st = tests != NULL ? key_tests_next(e->cx, tests, cursor, 0, &batch)
                               : btree_cursor_next(e->cx, cursor, &batch);
        }
        if (st == ST_OK) {
            st = tid_set_add(s, tids, batch.n);
        }
    } while (st == ST_OK && batch.n > 0);
    btree_cursor_close(cursor);
    return st == ST_OK ? txn_snapshot_check(e->cx, e->env->txn) : st;
}

/* ---- AND ---- */

/* Entries at..end of `s`, and other..other_end, are TIDs of one page. Returns how many entries are kept, with the n so far. */
static size_t intersect_page(TidSet *s, size_t at, size_t end, const Tid *other, const Tid *other_end, size_t n)
{
    while (at < end && other < other_end) {
        const Tid tid = s->v[at];
        if (tid_eq(tid, *other)) {
            s->v[n++] = tid;
        }
        at += tid.v <= other->v;
        other += other->v <= tid.v;
    }
    return n;
}

Status tid_set_intersect(TidSet *s, TidSet *other)
{
    TRY(tid_set_sort(s));
    TRY(tid_set_sort(other));
    size_t n = 0;
    for (size_t at = 0, other_at = 0; at < s->n && other_at < other->n;) {
        const PageId page = tid_page(s->v[at]), other_page = tid_page(other->v[other_at]);
        const size_t end = page.v <= other_page.v ? page_end(s, at) : at;
        const size_t other_end = other_page.v <= page.v ? page_end(other, other_at) : other_at;
        if (page_eq(page, other_page) && (tid_is_whole_page(s->v[at]) || tid_is_whole_page(other->v[other_at]))) {
            s->v[n++] = tid_whole_page(page);
        } else {
            n = intersect_page(s, at, end, other->v + other_at, other->v + other_end, n);
        }
        at = end;
        other_at = other_end;
    }
    s->n = n;
    return ST_OK;
}
