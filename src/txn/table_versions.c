/*
 * txn/table_versions.c: see table_versions.h.
 */
#include "txn/table_versions.h"

#include "base/try.h"
#include "txn/txn_int.h"

Status txn_table_has_versions(Ctx *cx, TxnTable *tb, bool *out_has)
{
    bool has = false;
    for (uint32_t ordinal = 0; ordinal < object_page_count(tb->object) && !has; ordinal++) {
        BufFrame *f = NULL;
        PageId id;
        if (object_page_at(tb->object, ordinal, &id)) {
            TRY(buf_fix_versions(cx, tb->ts->store, id, &f));
            has = buf_versions(f) != NULL;
            buf_unfix_versions(f);
            TRY(ctx_poll(cx));
        }
    }
    *out_has = has;
    return ST_OK;
}
