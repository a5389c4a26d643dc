/*
 * txn/shrink/row_page.h: latching the page of an address whose row may be gone, and the page with it. Private to txn/.
 */
#ifndef RDB_TXN_SHRINK_ROW_PAGE_H
#define RDB_TXN_SHRINK_ROW_PAGE_H

#include "txn/txn_int.h"
#include "txn/undo/versions_spill.h"

/* As table_page_fix. ST_NOT_FOUND, without an error: the table has no page of rows there. */
STATUS row_page_find(Ctx *cx, TxnSystem *ts, StoreObject *table, PageId page, LatchMode mode, BufFrame **out_frame);

/* The same, but the table's map is asked only if the page is not what was expected (Q3). */
static inline Status row_page_fix(Ctx *cx, const TxnTable *tb, PageId page, LatchMode mode, BufFrame **out_frame)
{
    const Status st = table_page_fix(cx, tb->ts, page, tb->ref.id, mode, out_frame);
    if (LIKELY(st == ST_OK ? page_header_const(buf_page(*out_frame))->type == PAGE_TABLE : st != ST_CORRUPTED)) {
        return st;
    }
    if (st == ST_OK) {
        buf_unfix(*out_frame);
    } else {
        err_clear(cx->err);
    }
    return row_page_find(cx, tb->ts, tb->object, page, mode, out_frame);
}

/* Would row_page_find say so? For a caller without a handle, which holds no latch. False if that cannot be told. */
bool row_page_is_gone(const Ctx *cx, TxnSystem *ts, ObjectRef table, PageId page);

/* What a read returns after row_page_fix has failed with `st`. A cancelled snapshot may have needed the page (Q5). */
static inline Status row_page_missed(Ctx *cx, const Txn *t, uint64_t snapshot, Status st)
{
    return st == ST_NOT_FOUND ? snapshot_valid(cx, t->ts, snapshot) : st;
}

#endif
