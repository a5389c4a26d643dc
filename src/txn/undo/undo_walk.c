/*
 * txn/undo/undo_walk.c: the undo records of a running transaction, oldest first: its lane, read forward from its header.
 */
#include "txn/txn_int.h"

enum { FIRST_RECORD_AT = 16 }; /* in a chunk */

UndoWalk undo_walk(const Txn *t)
{
    return (UndoWalk){
        .t = t, .chunk = t->header >> 16, .at = (uint32_t)(t->header & 0xffff), .reader = {.budget = t->ts->budget}};
}

void undo_walk_done(UndoWalk *w)
{
    undo_reader_done(&w->reader);
}

/* Steps over the ends of chunks; false at the end of the lane. */
static bool at_record(UndoWalk *w)
{
    uint32_t used;
    uint64_t next;
    while (w->chunk != 0 && undo_chunk_state(&w->t->ts->undo, w->chunk, &used, &next)) {
        if (w->at < used) {
            return true;
        }
        w->chunk = next;
        w->at = FIRST_RECORD_AT;
    }
    return false;
}

/* Around prev_row, which others change when they take their locks out of a row's chain. */
static void copy_record(UndoRec *to, const UndoRec *r)
{
    const size_t rest = offsetof(UndoRec, prev_row) + sizeof r->prev_row;
    memcpy((void *)to, (const void *)r, offsetof(UndoRec, prev_row));
    atomic_init(&to->prev_row, 0);
    memcpy((uint8_t *)to + rest, (const uint8_t *)r + rest, r->len - rest);
}

Status undo_walk_next(Ctx *cx, UndoWalk *w, UndoRec *out_rec)
{
    TxnSystem *ts = w->t->ts;
    while (at_record(w)) {
        const UndoRec *r;
        bool live = false;
        w->ptr = undo_ptr(w->chunk, w->at);
        undo_load(cx, &ts->undo, w->ptr);
        epoch_enter(ts->epoch);
        Status st = undo_get(cx, &ts->undo, &w->reader, w->ptr, &r);
        if (st == ST_OK) {
            ASSERT(r != NULL && r->txn == w->t->id.v);
            w->at += r->len;
            /* Relaxed: set under undo_mutex. */
            live = r->type != UNDO_BEGIN && (atomic_load_explicit(&r->flags, memory_order_relaxed) & UNDO_DEAD) == 0;
        }
        if (live) {
            copy_record(out_rec, r);
        }
        epoch_leave(ts->epoch);
        if (st != ST_OK || live) {
            return st;
        }
    }
    return ST_END;
}
