/*
 * txn/purge/page_tids.c: the addresses of the rows of one page (see page_tids.h).
 */
#include "txn/purge/page_tids.h"

#include "base/try.h"
#include "txn/shrink/row_page.h"
#include "txn/snapshot.h"
#include "txn/txn_int.h"
#include "txn/undo/versions_spill.h"

static Status list_latched(Ctx *cx, BufFrame *f, unsigned slot, unsigned end, Tid *out_tids, uint32_t *io_n)
{
    HeapPage p;
    if (page_header_const(buf_page(f))->type != PAGE_TABLE) {
        return ST_OK;
    }
    TRY(heap_open(buf_page(f), NULL, cx->err, &p));
    for (; slot < end && slot < p.n_slots; slot++) {
        if (heap_row(&p, slot).used) {
            out_tids[(*io_n)++] = heap_tid(&p, slot);
        }
    }
    return ST_OK;
}

Status txn_page_tids(Ctx *cx, Txn *t, TxnTable *tb, PageId page, unsigned first_slot, unsigned n_slots, Tid *out_tids,
                     uint32_t *out_n)
{
    BufFrame *f;
    uint32_t n = 0;
    Status st = row_page_fix(cx, tb, page, LATCH_SHARED, &f);
    if (st == ST_OK) {
        st = list_latched(cx, f, first_slot, first_slot + n_slots, out_tids, &n);
        buf_unfix(f);
    }
    if (st != ST_OK && st != ST_NOT_FOUND) {
        return st;
    }
    TRY(txn_snapshot_check(cx, t)); /* rows that a cancelled snapshot would see may have been purged */
    *out_n = n;
    return ST_OK;
}
