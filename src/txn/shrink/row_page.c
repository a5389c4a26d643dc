/*
 * txn/shrink/row_page.c: see row_page.h.
 */
#include "txn/shrink/row_page.h"

#include "base/try.h"
#include "storage/object/shrink.h"
#include "storage/pool/page_stream.h"
#include "txn/replay/replay.h"

/* A page that is blank and in use has lost a write. But a follower's handle learns of a freed page a moment late. */
static bool has_other_use(TxnSystem *ts, unsigned type)
{
    return type == PAGE_OVERFLOW || type == PAGE_GROUP || (type == PAGE_BLANK && txn_is_follower(ts));
}

Status row_page_find(Ctx *cx, TxnSystem *ts, StoreObject *table, PageId page, LatchMode mode, BufFrame **out_frame)
{
    BufFrame *f = NULL;

    TRY(object_fix_page(cx, table, page, mode, &f));
    const bool has_no_rows = has_other_use(ts, page_header_const(buf_page(f))->type);
    const Status st = has_no_rows ? ST_NOT_FOUND : versions_load(cx, ts, page_versions(f));
    if (st != ST_OK) {
        buf_unfix(f);
        return st;
    }
    *out_frame = f;
    return ST_OK;
}

bool row_page_is_gone(const Ctx *cx, TxnSystem *ts, ObjectRef table, PageId page)
{
    QuietCtx quiet;
    StoreObject *o = NULL;
    BufFrame *f = NULL;
    if (object_open(quiet_ctx(&quiet, cx), ts->store, table, &o) != ST_OK) {
        return false;
    }
    const Status st = row_page_find(&quiet.cx, ts, o, page, LATCH_SHARED, &f);
    if (st == ST_OK) {
        buf_unfix(f);
    }
    object_close(o);
    return st == ST_NOT_FOUND;
}
