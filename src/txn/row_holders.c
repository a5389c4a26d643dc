/*
 * txn/row_holders.c: see row_holders.h.
 */
#include "txn/row_holders.h"

#include "base/try.h"
#include "txn/shrink/row_page.h"
#include "txn/txn_int.h"
#include "txn/undo/versions_spill.h"

static Status list_latched(Ctx *cx, Txn *t, BufFrame *f, RowHolders *io_holders)
{
    HeapPage p;
    if (page_header_const(buf_page(f))->type != PAGE_TABLE || page_versions(f) == NULL) {
        return ST_OK;
    }
    TRY(heap_open(buf_page(f), NULL, cx->err, &p));
    for (unsigned slot = 0; slot < p.n_slots; slot++) {
        if (heap_row(&p, slot).used) {
            TRY(chain_holders(cx, t, f, heap_tid(&p, slot), io_holders));
        }
    }
    return ST_OK;
}

Status txn_page_holders(Ctx *cx, Txn *t, TxnTable *tb, PageId page, RowHolders *io_holders)
{
    BufFrame *f = NULL;
    Status st = row_page_fix(cx, tb, page, LATCH_SHARED, &f);
    if (st != ST_OK) {
        return st == ST_NOT_FOUND ? ST_OK : st;
    }
    epoch_enter(t->ts->epoch);
    st = list_latched(cx, t, f, io_holders);
    epoch_leave(t->ts->epoch);
    buf_unfix(f);
    return st;
}
