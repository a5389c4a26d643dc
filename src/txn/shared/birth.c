/*
 * txn/shared/birth.c: since when a row exists (see birth.h).
 */
#include "txn/shared/birth.h"

#include "base/try.h"
#include "txn/shrink/row_page.h"
#include "txn/txn_int.h"
#include "txn/undo/versions_spill.h"

/* Inside an epoch, with the page latched. A record that has been purged was older than all snapshots. */
static Status find_insert(Ctx *cx, Txn *t, UndoPtr ptr, Ts *out_birth)
{
    const UndoRec *record = NULL;
    for (; ptr != 0; ptr = atomic_load_explicit(&record->prev_row, memory_order_acquire)) { /* as in read.c */
        TRY(undo_get(cx, &t->ts->undo, &t->reader, ptr, &record));
        if (record == NULL) {
            return ST_OK;
        }
        if (record->type == UNDO_INSERT && record->txn != t->id.v) {
            UndoReader second; /* the record may stand in the first one's buffer */
            WriterEnd end = {0};
            TRY(undo_has(record, UNDO_KEPT) ? ST_OK : chain_writer_end(cx, t->ts, &second, record->header, &end));
            *out_birth = (Ts){chain_seen_from(record, &end)};
            return ST_OK;
        }
    }
    return ST_OK;
}

Status txn_row_birth(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, Ts *out_birth)
{
    BufFrame *frame = NULL;
    HeapPage page;
    unsigned slot = 0;
    Ts birth = TS_NONE;
    Status st = row_page_fix(cx, tb, tid_page(tid), LATCH_SHARED, &frame);
    if (st == ST_NOT_FOUND) {
        *out_birth = birth;
        return ST_OK;
    }
    TRY(st);
    st = heap_open(buf_page(frame), NULL, cx->err, &page);
    epoch_enter(t->ts->epoch);
    if (st == ST_OK && heap_find(&page, tid, &slot)) {
        st = find_insert(cx, t, versions_head(page_versions(frame), slot), &birth);
    }
    epoch_leave(t->ts->epoch);
    buf_unfix(frame);
    if (st == ST_OK) {
        *out_birth = birth;
    }
    return st;
}
