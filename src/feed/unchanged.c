/*
 * feed/unchanged.c: which long values an UPDATE's event has although the UPDATE has not changed them.
 *
 * PostgreSQL's streams have each value that stands in its row, and leave out the TOASTed ones. Consumers depend on the
 * first, so a value is left out only if PostgreSQL could not have kept it in a row (F10). Up to TOAST_USUAL_VALUE_MAX
 * that does not depend on the column's storage parameters, which may have changed since the value was written.
 */
#include "catalog/toast.h"
#include "feed/capture_int.h"
#include "txn/long_read.h"

enum {
    FIRST_BLOCK_BYTES = 64 * 1024,                  /* what reading the beginning of a compressed value costs anyway */
    ALWAYS_FITS_BYTES = TOAST_ROW_BYTES_MAX * 3 / 2 /* the lower bound of no shorter value is above a row's size */
};

static bool may_fit(Str bytes)
{
    return toast_bytes_min(bytes, TOAST_ROW_BYTES_MAX) <= TOAST_ROW_BYTES_MAX;
}

/* The first block rules out nearly all files and long texts, which then are not read whole. */
static Status first_block_may_fit(const FeedCapture *c, const CatRelation *rel, const HeapValue *value, bool *out_fits)
{
    ASSERT(value->view.len > FIRST_BLOCK_BYTES);
    Ctx *cx = c->env.cx;
    char *block = arena_alloc(cx->arena, FIRST_BLOCK_BYTES);
    if (block == NULL) {
        return ctx_nomem(cx, FIRST_BLOCK_BYTES);
    }
    TRY(txn_read_long_value(cx, c->env.view->txn, object_ref(txn_table_object(rel->table)).id,
                            (PageId){value->view.ref}, value->view.len, FIRST_BLOCK_BYTES, block));
    *out_fits = may_fit((Str){block, FIRST_BLOCK_BYTES});
    return ST_OK;
}

/* Decides by what is known without reading the whole value. */
static Status is_candidate(const FeedCapture *c, const CatRelation *rel, const CapturedColumn *column,
                           const HeapValue *value, bool *out_is)
{
    const uint32_t len = value->view.len;
    *out_is = len <= TOAST_LZ4_VALUE_MAX;
    if (*out_is && len > TOAST_USUAL_VALUE_MAX) {
        TRY(toast_keeps_huge_values(c->env.cx, c->env.view, rel->oid, column->attnum, out_is));
    }
    if (*out_is && len > FIRST_BLOCK_BYTES && toast_has_same_bytes(column->type.oid)) {
        TRY(first_block_may_fit(c, rel, value, out_is));
    }
    return ST_OK;
}

static bool whole_may_fit(Oid type, Str bytes)
{
    if (bytes.len <= ALWAYS_FITS_BYTES) {
        return true;
    }
    if (type == OID_JSONB) {
        return toast_jsonb_bytes_min(bytes, TOAST_ROW_BYTES_MAX) <= TOAST_ROW_BYTES_MAX;
    }
    return !toast_has_same_bytes(type) || may_fit(bytes);
}

Status unchanged_fetch(const FeedCapture *c, const CatRelation *rel, const CapturedColumn *column, HeapValue *io_value)
{
    ASSERT(io_value->state == HEAP_OVERFLOW && column->may_omit);
    HeapValue fetched = *io_value;
    bool is_wanted = false;
    TRY(is_candidate(c, rel, column, io_value, &is_wanted));
    if (!is_wanted) {
        return ST_OK;
    }
    TRY(txn_fetch_overflow(c->env.cx, c->env.view->txn, rel->table, &fetched, c->env.cx->arena));
    if (whole_may_fit(column->type.oid, cat_get_str(&fetched))) {
        *io_value = fetched;
    }
    return ST_OK;
}
