/*
 * txn/long_read.c: see long_read.h.
 */
#include "txn/long_read.h"

#include "access/long/long_value.h"
#include "txn/txn_int.h"

Status txn_read_long_value(Ctx *cx, Txn *t, ObjId table, PageId ref, uint32_t len, uint32_t wanted, char *out_bytes)
{
    epoch_enter(t->ts->epoch); /* O1 */
    Status st = snapshot_valid(cx, t->ts, t->snapshot);
    if (st == ST_OK) {
        st = long_value_read_prefix(cx, (OverflowOwner){t->ts->store, table}, ref, len, wanted, out_bytes);
    }
    epoch_leave(t->ts->epoch);
    return st;
}

void txn_long_values_stream(Ctx *cx, const Txn *t, PageStream *out_stream)
{
    page_stream_init(out_stream, cx, t->ts->store, BUF_AHEAD);
}
