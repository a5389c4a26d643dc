/*
 * txn/losers/link.c: putting a loser's undo records into the version tables of their pages.
 */
#include "base/try.h"
#include "txn/prepared/prepared_int.h"
#include "txn/undo/versions_spill.h"

static Status link_latched(Ctx *cx, Txn *t, BufFrame *f, const UndoRec *r, UndoPtr ptr)
{
    TRY(versions_reserve(cx, t->ts, f, (ObjectRef){{r->object}, {r->object_header}}, undo_n_slots(r)));
    return link_as_newest(cx, t, page_versions(f), r, ptr);
}

static Status link_change(Ctx *cx, Txn *t, const UndoRec *r, UndoPtr ptr)
{
    BufFrame *f = NULL;
    TRY(versions_make_room(cx, t->ts));
    TRY(table_page_fix_versions(cx, t->ts, undo_page(r), &f));
    const Status st = link_latched(cx, t, f, r, ptr);
    versions_trim(t->ts, f);
    buf_unfix_versions(f);
    return st;
}

static Status link_records(Ctx *cx, Txn *t, UndoWalk *walk, uint64_t *io_reserve)
{
    UndoRec *r = (UndoRec *)(void *)t->buf;
    for (;;) {
        TRY(ctx_interrupted(cx));
        TRY(undo_walk_next(cx, walk, r));
        if (undo_is_change(r)) {
            mutex_lock(&t->undo_mutex); /* a checkpoint copies the records that change here */
            const Status st = link_change(cx, t, r, walk->ptr);
            mutex_unlock(&t->undo_mutex);
            TRY(st);
        }
        t->unlinked_from = walk->ptr + 1;
        /* Replay does not know what index entries had reserved. Removed in batches, they take about their own size. */
        *io_reserve += r->type == UNDO_INDEX_INSERT ? r->payload_len : rollback_reserve_of(r);
    }
}

Status loser_link(Ctx *cx, Txn *t)
{
    UndoWalk walk = undo_walk(t);
    ASSERT(t->unlinked_from == t->header && t->undo_wal == 0 && !t->is_late);
    const Status st = link_records(cx, t, &walk, &t->undo_wal);
    undo_walk_done(&walk);
    op_reserve_undo(t->ts->store, t->undo_wal);
    return st == ST_END ? ST_OK : st;
}
