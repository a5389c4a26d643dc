/*
 * exec/shard/copies.c: home writes down the changes of reference tables (see copies.h).
 */
#include "base/try.h"
#include "exec/shard/placed_rows.h"
#include "exec/shard/write_hooks.h"

/* ---- rows ---- */

static STATUS put_value(Writer *w, const CatColumn *column, HeapValue value, StrBuf *out)
{
    const PhysType phys = (PhysType)column->value_type.phys;
    strbuf_putc(out, value.state == HEAP_NULL ? TAG_NULL : TAG_VALUE);
    if (value.state == HEAP_NULL) {
        return ST_OK;
    }
    if (phys != P_STR) {
        strbuf_append(out, value.bytes, phys_bytes(phys));
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(&w->scratch);
    TRY(value.state == HEAP_OVERFLOW ? txn_fetch_overflow(&w->cx, w->env->txn, w->rel->table, &value, &w->scratch)
                                     : ST_OK);
    char len[sizeof(uint32_t)];
    store_u32(len, value.view.len);
    strbuf_append(out, len, sizeof len);
    strbuf_append(out, heap_view_ptr(&value.view), value.view.len);
    arena_rewind(&w->scratch, mark);
    return ST_OK;
}

static bool has_column(const CatIndex *x, const CatColumn *column)
{
    for (uint16_t k = 0; k < x->n_keys; k++) {
        if (x->columns[k].attnum == column->attnum) {
            return true;
        }
    }
    return false;
}

static bool is_unchanged(const Writer *w, const CatColumn *column, const HeapValue *was, const HeapValue *is)
{
    if (was->state != is->state) {
        return false;
    }
    if (is->state == HEAP_OVERFLOW) {
        return memcmp(was->bytes, is->bytes, sizeof is->bytes) == 0;
    }
    return is->state == HEAP_NULL ||
           heap_value_eq(heap_newest(&w->rel->shape)->columns[column->physical].width, was, is);
}

/* Omits the columns that `key` lacks, and those that are as in `before`; both may be NULL. */
static STATUS put_row(Writer *w, const HeapValue *row, const CatIndex *key, const HeapValue *before, StrBuf *out)
{
    for (const CatColumn *c = w->rel->columns; c < w->rel->columns + w->rel->n_columns; c++) {
        if (c->dropped) {
            continue;
        }
        if ((key != NULL && !has_column(key, c)) ||
            (before != NULL && is_unchanged(w, c, &before[c->physical], &row[c->physical]))) {
            strbuf_putc(out, TAG_OMITTED);
        } else {
            TRY(put_value(w, c, row[c->physical], out));
        }
    }
    strbuf_putc(out, TAG_NULL); /* so a row without columns has a length, too */
    return out->failed ? ctx_nomem(w->env->cx, out->len) : ST_OK;
}

STATUS copies_put_row(Writer *w, const HeapValue *row, StrBuf *out)
{
    return put_row(w, row, NULL, NULL, out);
}

/* ---- changes ---- */

bool copies_index_names_rows(const CatIndex *x)
{
    return x->unique && x->immediate && x->ready && x->sections == NULL && x->computed == NULL && x->stale_icu == 0;
}

static bool names_row(const Writer *w, const CatIndex *x, const HeapValue *row)
{
    bool names = x->valid && copies_index_names_rows(x);
    for (uint16_t k = 0; k < x->n_keys && names; k++) {
        names = row[w->rel->columns[x->columns[k].attnum - 1].physical].state != HEAP_NULL;
    }
    return names;
}

static const CatIndex *key_of(const Writer *w, const HeapValue *row)
{
    for (const CatIndex *x = w->rel->indexes; x < w->rel->indexes + w->rel->n_indexes; x++) {
        if (names_row(w, x, row)) {
            return x;
        }
    }
    return NULL;
}

static uint32_t command_of(Txn *t)
{
    const TxnView view = txn_view_swap(t, (TxnView){0});
    const TxnView unused = txn_view_swap(t, view);
    (void)unused;
    return view.command;
}

/*
 * Serializes one change (copies.h). `key` is the index that identifies the old row, and `which` the head's third field.
 */
static STATUS put_change(Writer *w, const HeapValue *old_row, const HeapValue *new_row, const CatIndex *key,
                         uint32_t which, StrBuf *out)
{
    const size_t head = out->len, old_at = head + CHANGE_HEAD_BYTES;
    strbuf_append(out, (char[CHANGE_HEAD_BYTES]){0}, CHANGE_HEAD_BYTES);
    TRY(old_row != NULL ? put_row(w, old_row, key, NULL, out) : ST_OK);
    const size_t new_at = out->len;
    TRY(new_row != NULL ? put_row(w, new_row, NULL, old_row, out) : ST_OK);
    if (out->len - old_at > UINT32_MAX) {
        return err_set(w->env->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "row is too big to be sent to another group");
    }
    const uint32_t fields[] = {w->rel->oid, command_of(w->env->txn), which, (uint32_t)(new_at - old_at),
                               (uint32_t)(out->len - new_at)};
    STATIC_ASSERT(sizeof fields == CHANGE_HEAD_BYTES, "the head of a change");
    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        store_u32(out->p + head + i * sizeof *fields, fields[i]);
    }
    return ST_OK;
}

STATUS copies_add(Writer *w, const HeapValue *old_row, const HeapValue *new_row)
{
    const ExecCapture *hooks = w->env->capture;
    StrBuf *out = NULL;
    TRY(hooks->shards->copies(hooks->arg, old_row != NULL && w->rel->n_references > 0, &out));
    const CatIndex *key = out != NULL && old_row != NULL ? key_of(w, old_row) : NULL;
    return out != NULL ? put_change(w, old_row, new_row, key, key != NULL ? key->oid : 0, out) : ST_OK;
}

STATUS copies_add_relocated(Writer *w, uint32_t shard, const HeapValue *row, StrBuf *out)
{
    return put_change(w, NULL, row, NULL, shard, out);
}
