/*
 * txn/shrink/row_page.h: latching the page of a TID whose row may be gone, and whose page may have been freed. It is
 * private to txn/.
 */
#ifndef RDB_TXN_SHRINK_ROW_PAGE_H
#define RDB_TXN_SHRINK_ROW_PAGE_H

#include "txn/txn_int.h"
#include "txn/undo/versions_spill.h"

/*
 * Checks in the table's page map that `page` belongs to it, and latches the page as table_page_fix does. Returns
 * ST_NOT_FOUND, without an error message, if it is not one of the table's pages of rows.
 */
STATUS row_page_find(Ctx *cx, TxnSystem *ts, StoreObject *table, PageId page, LatchMode mode, BufFrame **out_frame);

/*
 * Latches a page of rows with the same results as row_page_find, but faster: it consults the table's page map only if
 * the page turns out not to be a table page of this table.
 */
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

/*
 * Returns whether row_page_find would return ST_NOT_FOUND, or false if that cannot be determined. It is for a caller
 * without a table handle, which must hold no latch.
 */
bool row_page_is_gone(const Ctx *cx, TxnSystem *ts, ObjectRef table, PageId page);

/*
 * Returns the status of a read after row_page_fix has failed with `st`. A missing page (ST_NOT_FOUND) becomes ST_OK,
 * unless the snapshot has been cancelled and so may have needed it. Other statuses pass through.
 */
static inline Status row_page_missed(Ctx *cx, const Txn *t, uint64_t snapshot, Status st)
{
    return st == ST_NOT_FOUND ? snapshot_valid(cx, t->ts, snapshot) : st;
}

#endif
