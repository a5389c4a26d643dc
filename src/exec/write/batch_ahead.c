/*
 * exec/write/batch_ahead.c: reading the index leaves of a batch whose rows enter the indexes one by one.
 */
#include "access/heap/rows_ahead.h"
#include "exec/write/batch.h"

static bool has_keys_at_hand(const Writer *w, const HeapValue *row)
{
    for (uint16_t k = 0; k < w->n_physical; k++) {
        if (w->keyed[k] && row[k].state == HEAP_OVERFLOW) {
            return false;
        }
    }
    return true;
}

/* Lists the index keys of `n` new rows for prefetching. Errors are ignored: they recur when the row is written. */
static void list_keys(Batch *b, unsigned index, uint32_t from, uint32_t n, EntryList *io_keys)
{
    Writer *w = b->writer;
    for (uint32_t i = from; i < from + n; i++) {
        BTreeBytes key;
        CatKeyKind kind;
        batch_new_row(b, i, b->new_row);
        if (!has_keys_at_hand(w, b->new_row)) {
            continue;
        }
        if (write_key(w, index, b->new_row, &key, &kind) == ST_OK) {
            ahead_list_add(io_keys, key);
        } else {
            err_clear(w->cx.err);
        }
    }
}

void batch_read_ahead(Batch *b, uint32_t at, bool only_arbiters)
{
    Writer *w = b->writer;
    StoreObject *table = txn_table_object(w->rel->table);
    const uint32_t n = read_window_next(&w->cx, object_store(table), &b->window, at, b->limit);
    for (unsigned i = 0; n > 0 && i < w->rel->n_indexes; i++) {
        const CatIndex *x = &w->rel->indexes[i];
        const bool is_arbiter = w->arbiters != NULL && w->arbiters[i];
        if (!write_by_runs(x) || x->sections != NULL || (only_arbiters && !is_arbiter) ||
            (w->deferred != NULL && w->deferred[i])) {
            continue;
        }
        const RowsWanted rivals = {.table = table, .layout = heap_newest(&w->rel->shape), .counts = w->counts};
        const ArenaMark mark = arena_mark(&w->scratch);
        EntryList keys;
        entry_list_init(&keys, w->cx.budget);
        list_keys(b, i, at, n, &keys);
        rows_read_ahead_by_keys(&w->cx, x->tree, w->index_counts[i], &keys, is_arbiter ? &rivals : NULL);
        entry_list_done(&keys);
        arena_rewind(&w->scratch, mark);
    }
}
