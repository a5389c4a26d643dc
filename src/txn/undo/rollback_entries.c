/*
 * txn/undo/rollback_entries.c: removing a rollback's index entries in sorted batches (see rollback_entries.h).
 *
 * Key idea: an entry may go at any time after the rollback has begun and before its row's slot is freed (N1), and undo passes over an
 * entry that is gone. So the removal needs no compensations: after a crash the records are undone again, and find nothing.
 *
 * B2  The oldest record of a rollback is never done ahead. Its compensation makes replay pop the records that have none.
 */
#include "txn/undo/rollback_entries.h"

#include "access/btree/btree_remove.h"
#include "base/try.h"

typedef struct IndexEntries {
    BTreeRef ref;
    EntryList list;
} IndexEntries;

typedef struct Gathering {
    Txn *t;
    UndoReader reader;
    VEC(IndexEntries) indexes;
    U64Map by_root; /* to the place in `indexes` */
    size_t bytes;
} Gathering;

/* Within a transaction a root page is that of one index: an object is freed only after its commit, or by undo. */
static EntryList *list_for(Gathering *g, const UndoRec *r)
{
    uint64_t at = g->indexes.n;
    if (!u64map_get(&g->by_root, r->moved_to, &at)) {
        if (!VEC_RESERVE(&g->indexes, 1) || !u64map_put(&g->by_root, r->moved_to, at)) {
            return NULL;
        }
        IndexEntries *x = &g->indexes.v[g->indexes.n++];
        x->ref = (BTreeRef){{{r->object}, {r->object_header}}, {r->moved_to}};
        entry_list_init(&x->list, g->indexes.budget);
        g->bytes += sizeof *x;
    }
    return &g->indexes.v[at].list;
}

/* False: not all of the record's entries are listed. */
static bool add_entries(Gathering *g, const UndoRec *r)
{
    EntryList *list = list_for(g, r);
    BTreeBytes data = {undo_payload(r), r->payload_len};
    BTreeEntry e;
    while (list != NULL && btree_entry_next(&data, &e)) {
        if (!entry_list_add(list, e.key, e.tid, false)) {
            return false;
        }
        g->bytes += entry_list_cost(e.key);
    }
    return list != NULL && data.len == 0;
}

/* Lists the entries of the record at *io_ptr and steps to the one before. False: the batch ends before this record. */
static bool gather_record(Ctx *cx, Gathering *g, UndoPtr until, UndoPtr *io_ptr)
{
    TxnSystem *ts = g->t->ts;
    const UndoRec *r;
    undo_load(cx, &ts->undo, *io_ptr);
    epoch_enter(ts->epoch);
    bool ok = undo_get(cx, &ts->undo, &g->reader, *io_ptr, &r) == ST_OK;
    ASSERT(!ok || (r != NULL && r->prev_txn < *io_ptr));
    ok = ok && r->prev_txn != until && (r->type != UNDO_INDEX_INSERT || add_entries(g, r)); /* B2 */
    *io_ptr = ok ? r->prev_txn : *io_ptr;
    epoch_leave(ts->epoch);
    return ok;
}

static Status remove_gathered(Ctx *cx, Gathering *g)
{
    for (size_t i = 0; i < g->indexes.n; i++) {
        IndexEntries *x = &g->indexes.v[i];
        entry_list_sort(&x->list);
        TRY(btree_undo_listed(cx, g->t->ts->store, x->ref, &x->list));
    }
    return ST_OK;
}

static void gathering_done(Gathering *g)
{
    for (size_t i = 0; i < g->indexes.n; i++) {
        entry_list_done(&g->indexes.v[i].list);
    }
    VEC_DONE(&g->indexes);
    u64map_done(&g->by_root);
    undo_reader_done(&g->reader);
}

void entries_remove_ahead(Ctx *cx, Txn *t, UndoPtr until, EntriesAhead *io_ahead)
{
    Budget *budget = t->ts->budget;
    if (t->undo_bytes < t->ts->sorted_undo_bytes || (io_ahead->tried_to != 0 && t->last >= io_ahead->tried_to)) {
        return;
    }
    Gathering g = {.t = t, .reader = {.budget = budget}, .indexes = {.budget = budget}};
    const size_t limit = txn_batch_bytes(t->ts);
    UndoPtr oldest = 0;
    u64map_init(&g.by_root, budget);
    for (UndoPtr ptr = t->last, at = ptr; g.bytes < limit && gather_record(cx, &g, until, &ptr); at = ptr) {
        oldest = at;
    }
    err_clear(cx->err);
    io_ahead->gone = oldest != 0 && remove_gathered(cx, &g) == ST_OK;
    io_ahead->tried_to = oldest != 0 ? oldest : t->last;
    err_clear(cx->err);
    gathering_done(&g);
    SYNC_POINT("txn.entries_removed");
}
