/*
 * exec/write/write_runs.c: the index entries of many rows, an index at a time.
 *
 * The keys of all rows are sorted, so that those that are neighbours in the index share a look into the tree, a log record and an undo record.
 * Whatever stands in the way of one of them (a row with the same key, a transaction to be waited for, a key too long) ends the attempt, and the
 * caller goes row by row: then errors and waits come in the order of the rows, as in PostgreSQL.
 *
 * Keys that have to be computed may fail, and unique checks that wait until somebody looks want to hear of each row: such indexes are not
 * filled here.
 */
#include <stdlib.h>

#include "base/testing/code_paths.h"
#include "base/sort.h"
#include "base/testing/threshold.h"
#include "base/try.h"
#include "catalog/method/covering.h"
#include "exec/write/writer.h"

bool write_by_runs(const CatIndex *x)
{
    return x->ready && x->computed == NULL && x->exclusion == NULL && (x->immediate || !x->unique);
}

typedef struct Entries {
    BTreeEntry *v;
    uint32_t n;
} Entries;

static int by_key(const void *a, const void *b)
{
    const BTreeEntry *x = a, *y = b;
    uint32_t n = x->key.len < y->key.len ? x->key.len : y->key.len;
    int c = n > 0 ? memcmp(x->key.p, y->key.p, n) : 0;
    if (c == 0) {
        c = (x->key.len > y->key.len) - (x->key.len < y->key.len);
    }
    return c != 0 ? c : (x->tid.v > y->tid.v) - (x->tid.v < y->tid.v);
}

/* The row's key is in w->key. */
static STATUS add_entry(Writer *w, Entries *e, const CatIndex *x, const HeapValue *row, Tid tid)
{
    BTreeEntry made;
    TRY(index_make_entry(&w->cx, x, row, tid, &w->key, &made));
    const uint8_t *p = arena_copy(&w->scratch, made.key.p, made.key.len + made.payload.len);
    if (p == NULL) {
        return ctx_nomem(w->env->cx, w->key.len);
    }
    e->v[e->n++] = (BTreeEntry){{p, made.key.len}, tid, {p + made.key.len, made.payload.len}};
    return ST_OK;
}

static STATUS insert_entries(Writer *w, const CatIndex *x, Entries *e, bool unique)
{
    bool sorted = true;
    for (uint32_t i = 1; i < e->n && sorted; i++) {
        sorted = by_key(&e->v[i - 1], &e->v[i]) < 0;
    }
    if (!sorted) {
        qsort(e->v, e->n, sizeof *e->v, by_key);
    }
    return e->n == 0 ? ST_OK : txn_index_insert_many(&w->cx, w->env->txn, x->tree, w->rel->table, e->v, e->n, unique);
}

/* In a unique index keys with NULLs may repeat. */
STATUS write_btree_run(Writer *w, unsigned index, const HeapValue *const *rows, const Tid *tids, uint32_t n)
{
    Entries alone = {.v = ARENA_ARRAY(&w->scratch, BTreeEntry, n)};
    Entries shared = {.v = ARENA_ARRAY(&w->scratch, BTreeEntry, n)};
    Status st = alone.v != NULL && shared.v != NULL ? ST_OK : ctx_nomem(w->env->cx, n * sizeof(BTreeEntry));
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        BTreeBytes key;
        CatKeyKind kind;
        st = write_key(w, index, rows[i], &key, &kind);
        if (st == ST_OK) {
            ASSERT(kind != CAT_KEY_ABSENT);
            st = add_entry(w, kind == CAT_KEY_ALONE ? &alone : &shared, &w->rel->indexes[index], rows[i], tids[i]);
        }
    }
    st = st == ST_OK ? insert_entries(w, &w->rel->indexes[index], &alone, true) : st;
    return st == ST_OK ? insert_entries(w, &w->rel->indexes[index], &shared, false) : st;
}

static int compare_entries(const void *a, const void *b, void *arg)
{
    (void)arg;
    return by_key(a, b);
}

typedef VEC(BTreeEntry) EntryList;

/* `in_place`: the keys are used before those of another row are made. */
static STATUS list_keys(Writer *w, unsigned index, const HeapValue *row, Tid tid, bool in_place, EntryList *list)
{
    const CatEntries *e = &w->entries;
    TRY(catalog_index_entries(&w->cx, &w->keys, index, row, &w->entries));
    const uint8_t *from = (const uint8_t *)e->keys.bytes.p;
    const uint8_t *to = in_place ? from : arena_copy(&w->scratch, from, e->keys.bytes.len);
    if (to == NULL || !VEC_RESERVE(list, e->sorted.n)) {
        return ctx_nomem(&w->cx, e->keys.bytes.len);
    }
    for (size_t k = 0; k < e->sorted.n; k++) {
        list->v[list->n++] = (BTreeEntry){.key = {to + (e->sorted.v[k].p - from), e->sorted.v[k].len}, .tid = tid};
    }
    return ST_OK;
}

STATUS write_inverted(Writer *w, unsigned index, const HeapValue *const *rows, const Tid *tids, uint32_t n)
{
    enum { ENTRIES_AT_A_TIME = 32 * 1024 };
    const ArenaMark mark = arena_mark(&w->scratch);
    EntryList list = {.budget = w->cx.budget};
    Status st = ST_OK;
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        st = list_keys(w, index, rows[i], tids[i], n == 1, &list);
        if (st == ST_OK && list.n > 0 &&
            (list.n >= threshold_scaled(w->env->threshold_divisor, ENTRIES_AT_A_TIME) || i + 1 == n)) {
            st = n > 1 ? sort_array(&w->cx, list.v, list.n, sizeof *list.v, compare_entries, NULL) : ST_OK;
            st = st == ST_OK ? txn_index_insert_many(&w->cx, w->env->txn, w->rel->indexes[index].tree, w->rel->table,
                                                     list.v, (uint32_t)list.n, false)
                             : st;
            list.n = 0;
            arena_rewind(&w->scratch, mark);
        }
    }
    VEC_DONE(&list);
    return st;
}

STATUS write_runs(Writer *w, const HeapValue *const *rows, const Tid *tids, uint32_t n, bool *out_done)
{
    COUNT_PATH(insert_by_runs);
    ArenaMark mark = arena_mark(&w->scratch);
    Status st = ST_OK;
    *out_done = true;
    for (uint16_t x = 0; x < w->rel->n_indexes && st == ST_OK; x++) {
        const PageMark pages = page_mark(&w->cx);
        if (write_by_runs(&w->rel->indexes[x])) {
            st = w->rel->indexes[x].ops->insert(w, x, rows, tids, n);
            arena_rewind(&w->scratch, mark);
        }
        write_count_index(w, x, pages);
    }
    if (st == ST_UNIQUE_VIOLATION || st == ST_RETRY || st == ST_PROGRAM_LIMIT_EXCEEDED) {
        err_clear(w->env->cx->err);
        *out_done = false;
        st = ST_OK;
    }
    return st;
}
