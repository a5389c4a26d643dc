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

#include "exec/write/writer.h"

bool write_by_runs(const CatIndex *x)
{
    return x->ready && x->computed == NULL && (x->immediate || !x->unique);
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

static STATUS add_entry(Writer *w, Entries *e, BTreeBytes key, Tid tid)
{
    const uint8_t *p = arena_copy(&w->scratch, key.p, key.len);
    if (p == NULL) {
        return ctx_nomem(w->env->cx, key.len);
    }
    e->v[e->n++] = (BTreeEntry){.key = {p, key.len}, .tid = tid};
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
static STATUS fill_index(Writer *w, unsigned index, const HeapValue *const *rows, const Tid *tids, uint32_t n,
                         Entries alone, Entries shared)
{
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        BTreeBytes key;
        CatKeyKind kind;
        st = write_key(w, index, rows[i], &key, &kind);
        if (st == ST_OK) {
            ASSERT(kind != CAT_KEY_ABSENT);
            st = add_entry(w, kind == CAT_KEY_ALONE ? &alone : &shared, key, tids[i]);
        }
    }
    st = st == ST_OK ? insert_entries(w, &w->rel->indexes[index], &alone, true) : st;
    return st == ST_OK ? insert_entries(w, &w->rel->indexes[index], &shared, false) : st;
}

STATUS write_runs(Writer *w, const HeapValue *const *rows, const Tid *tids, uint32_t n, bool *out_done)
{
    ArenaMark mark = arena_mark(&w->scratch);
    Status st = ST_OK;
    *out_done = true;
    for (uint16_t x = 0; x < w->rel->n_indexes && st == ST_OK; x++) {
        if (write_by_runs(&w->rel->indexes[x])) {
            Entries alone = {.v = ARENA_ARRAY(&w->scratch, BTreeEntry, n)};
            Entries shared = {.v = ARENA_ARRAY(&w->scratch, BTreeEntry, n)};
            st = alone.v != NULL && shared.v != NULL ? fill_index(w, x, rows, tids, n, alone, shared)
                                                     : ctx_nomem(w->env->cx, n * sizeof(BTreeEntry));
            arena_rewind(&w->scratch, mark);
        }
    }
    if (st == ST_UNIQUE_VIOLATION || st == ST_RETRY || st == ST_PROGRAM_LIMIT_EXCEEDED) {
        err_clear(w->env->cx->err);
        *out_done = false;
        st = ST_OK;
    }
    return st;
}
