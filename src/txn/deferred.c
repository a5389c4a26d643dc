/*
 * txn/deferred.c: index entries that are collected, sorted and then inserted (see deferred.h).
 *
 * The transactions that collect at one time share txn_batch_bytes.
 */
#include "txn/deferred.h"

#include "access/btree/btree_ahead.h"
#include "access/btree/entry_list.h"
#include "base/try.h"
#include "txn/txn_int.h"

typedef struct DeferredIndex {
    BTree *tree;
    TxnTable *table;
    EntryList list;
} DeferredIndex;

typedef struct Deferred {
    VEC(DeferredIndex) indexes;
    U64Map by_tree; /* to the place in `indexes` */
    size_t bytes;
    UndoPtr first_row, last_row; /* the transaction's newest record when the first and the last entry came */
} Deferred;

void deferred_drop(Txn *t)
{
    Deferred *d = t->deferred;
    for (size_t i = 0; i < d->indexes.n; i++) {
        entry_list_done(&d->indexes.v[i].list);
    }
    VEC_DONE(&d->indexes);
    u64map_done(&d->by_tree);
    mem_free(t->ts->budget, d, sizeof *d);
    t->deferred = NULL;
    atomic_fetch_sub_explicit(&t->ts->n_deferring, 1, memory_order_relaxed); /* relaxed: an estimate */
}

void deferred_roll_back(Txn *t, UndoPtr until)
{
    if (until < t->deferred->last_row) {
        ASSERT(until < t->deferred->first_row);
        deferred_drop(t);
    }
}

static Status write_index(Ctx *cx, Txn *t, DeferredIndex *x)
{
    enum { AT_A_TIME = 256 };
    BTreeEntry entries[AT_A_TIME];
    ReadWindow window = {0};
    entry_list_sort(&x->list);
    for (size_t at = 0; at < x->list.entries.n;) {
        uint32_t n = 0;
        btree_read_listed_ahead(cx, x->tree, &x->list, at, &window);
        for (; n < AT_A_TIME && at < x->list.entries.n; n++) {
            entries[n] = entry_list_whole_at(&x->list, at++);
            __builtin_prefetch(entries[n].key.p);
        }
        TRY(txn_index_insert_many(cx, t, x->tree, x->table, entries, n, false));
    }
    entry_list_done(&x->list);
    return ST_OK;
}

Status txn_write_deferred(Ctx *cx, Txn *t)
{
    if (LIKELY(t->deferred == NULL)) {
        return ST_OK;
    }
    for (size_t i = 0; i < t->deferred->indexes.n; i++) {
        TRY(write_index(cx, t, &t->deferred->indexes.v[i]));
    }
    deferred_drop(t);
    return ST_OK;
}

/* NULL: no memory. */
static EntryList *list_for(Txn *t, BTree *tree, TxnTable *tb)
{
    Budget *budget = t->ts->budget;
    if (t->deferred == NULL) {
        if ((t->deferred = mem_alloc(budget, sizeof *t->deferred)) == NULL) {
            return NULL;
        }
        *t->deferred = (Deferred){.indexes = {.budget = budget}, .first_row = t->last};
        u64map_init(&t->deferred->by_tree, budget);
        atomic_fetch_add_explicit(&t->ts->n_deferring, 1, memory_order_relaxed); /* relaxed: an estimate */
    }
    Deferred *d = t->deferred;
    d->last_row = t->last;
    uint64_t at;
    if (u64map_get(&d->by_tree, (uintptr_t)tree, &at)) {
        return &d->indexes.v[at].list;
    }
    if (!VEC_RESERVE(&d->indexes, 1) || !u64map_put(&d->by_tree, (uintptr_t)tree, d->indexes.n)) {
        return NULL;
    }
    DeferredIndex *x = &d->indexes.v[d->indexes.n++];
    *x = (DeferredIndex){.tree = tree, .table = tb};
    entry_list_init(&x->list, budget);
    return &x->list;
}

Status txn_index_defer(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, const BTreeEntry *e)
{
    EntryList *list = e->key.len <= BTREE_ENTRY_MAX ? list_for(t, index, tb) : NULL;
    if (list == NULL || !entry_list_add_whole(list, e)) { /* a key that is too long fails now, with its row */
        TRY(txn_index_insert(cx, t, index, tb, e->key, e->tid, e->payload, false, NULL));
        return txn_write_deferred(cx, t);
    }
    t->deferred->bytes += entry_list_cost(e->key) + e->payload.len;
    const uint64_t sharing = atomic_load_explicit(&t->ts->n_deferring, memory_order_relaxed); /* relaxed: an estimate */
    return t->deferred->bytes * sharing >= txn_batch_bytes(t->ts) ? txn_write_deferred(cx, t) : ST_OK;
}
