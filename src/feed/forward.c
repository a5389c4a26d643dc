/*
 * feed/forward.c: a forwarded change as bytes (see forward.h).
 *
 * A change is its op, the table's OID and its count of columns, and then the old and the new row as in a batch. No value
 * is left out, and none has its text: home decides on those.
 */
#include "feed/forward.h"

#include "catalog/shard/placement.h"
#include "feed/capture_int.h"
#include "txn/shared/align.h"

/* ---- writing ---- */

static Status put_value(FeedCapture *c, const CatRelation *rel, const CatColumn *column, HeapValue value)
{
    if (column->value_type.phys != P_STR) {
        strbuf_append(&c->text, value.bytes, phys_bytes((PhysType)column->value_type.phys));
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(&c->scratch);
    const Status st = value.state == HEAP_OVERFLOW
                          ? txn_fetch_overflow(c->env.cx, c->env.view->txn, rel->table, &value, &c->scratch)
                          : ST_OK;
    if (st == ST_OK) {
        put_bytes(&c->text, cat_get_str(&value));
    }
    arena_rewind(&c->scratch, mark);
    return st;
}

static Status put_row(FeedCapture *c, const CatRelation *rel, const HeapValue *row, const HeapValue *old_row)
{
    for (const CatColumn *column = rel->columns; column < rel->columns + rel->n_columns; column++) {
        if (column->dropped) {
            continue;
        }
        const HeapValue *value = &row[column->physical], *old = old_row != NULL ? &old_row[column->physical] : NULL;
        if (value->state == HEAP_NULL) {
            strbuf_putc(&c->text, VALUE_NULL);
        } else if (old != NULL && old->state == value->state &&
                   memcmp(old->bytes, value->bytes, sizeof old->bytes) == 0) {
            strbuf_putc(&c->text, VALUE_AS_OLD);
        } else {
            strbuf_putc(&c->text, VALUE_PRESENT);
            TRY(put_value(c, rel, column, *value));
        }
    }
    return ST_OK;
}

Status forward_row(FeedCapture *c, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row)
{
    strbuf_reset(&c->text);
    put_number(&c->text, old_row == NULL ? FEED_INSERT : new_row == NULL ? FEED_DELETE : FEED_UPDATE);
    put_number(&c->text, rel->oid);
    put_number(&c->text, rel->n_columns);
    TRY(old_row != NULL ? put_row(c, rel, old_row, NULL) : ST_OK);
    TRY(new_row != NULL ? put_row(c, rel, new_row, old_row) : ST_OK);
    TRY(c->text.len > VALUE_BYTES_MAX ? capture_refuse_large(c) : ST_OK);
    return c->text.failed ? ctx_nomem(c->env.cx, c->text.len) : c->env.forward(c->env.arg, strbuf_str(&c->text));
}

/* ---- reading ---- */

typedef struct Recording {
    FeedCapture *capture;
    Input in;
    CatRelation *rel;      /* of the last change */
    VEC(HeapValue) values; /* room for two of its physical rows */
    Lsn next, end;         /* reserved LSNs that no change has yet */
} Recording;

static Status malformed(Ctx *cx)
{
    return err_set(cx->err, ST_PROTOCOL_VIOLATION, "malformed change from another group");
}

static void take_row(Input *in, const CatRelation *rel, const HeapValue *old_row, HeapValue *out_row)
{
    for (const CatColumn *column = rel->columns; column < rel->columns + rel->n_columns; column++) {
        if (column->dropped) {
            continue;
        }
        HeapValue *value = &out_row[column->physical];
        const uint8_t tag = take_byte(in);
        if (tag == VALUE_AS_OLD && old_row != NULL) {
            *value = old_row[column->physical];
        } else if (tag != VALUE_PRESENT) {
            *value = heap_null();
            in->failed |= tag != VALUE_NULL;
        } else if (column->value_type.phys == P_STR) {
            *value = cat_str(take_bytes(in));
        } else {
            const Str bytes = take_exactly(in, phys_bytes((PhysType)column->value_type.phys));
            *value = (HeapValue){.bytes = {0}, .state = HEAP_PRESENT};
            memcpy(value->bytes, bytes.p, bytes.len);
        }
    }
}

static Status take_table(Recording *r)
{
    const CaptureEnv *env = &r->capture->env;
    const Oid oid = (Oid)take_number(&r->in);
    if (r->rel == NULL || r->rel->oid != oid) {
        catalog_release(r->rel);
        r->rel = NULL;
        const Status st =
            oid >= OID_FIRST_NORMAL ? catalog_relation(env->cx, env->view, oid, &r->rel) : ST_UNDEFINED_TABLE;
        TRY(st == ST_UNDEFINED_TABLE ? malformed(env->cx) : st);
    }
    ASSERT(r->rel != NULL);
    const bool fits = cat_is_distributed(r->rel) && r->rel->table != NULL && take_number(&r->in) == r->rel->n_columns;
    return fits ? ST_OK : malformed(env->cx);
}

/* The row has no record in this log, yet consumers tell changes apart by their LSNs. So each gets a reserved byte. */
static Status record_next(Recording *r)
{
    Ctx *cx = r->capture->env.cx;
    const uint64_t op = take_number(&r->in);
    TRY(take_table(r));
    const size_t n = heap_newest(&r->rel->shape)->n_columns;
    TRY(VEC_RESERVE(&r->values, 2 * n) ? ST_OK : ctx_nomem(cx, 2 * n * sizeof(HeapValue)));
    HeapValue *old_row = op != FEED_INSERT ? r->values.v : NULL, *new_row = op != FEED_DELETE ? r->values.v + n : NULL;
    if (old_row != NULL) {
        take_row(&r->in, r->rel, NULL, old_row);
    }
    if (new_row != NULL) {
        take_row(&r->in, r->rel, old_row, new_row);
    }
    TRY(r->in.failed || op < FEED_INSERT || op > FEED_DELETE ? malformed(cx) : ctx_poll(cx));
    TRY(r->next.v == r->end.v ? txn_reserve_lsns(cx, r->capture->env.feed->txns, &r->next, &r->end) : ST_OK);
    return feed_capture_row(r->capture, r->rel, old_row, new_row, (Lsn){r->next.v++});
}

Status feed_capture_forwarded(FeedCapture *c, Str changes)
{
    Recording r = {.capture = c, .in = input_of(changes), .values.budget = c->env.cx->budget};
    Status st = ST_OK;
    while (st == ST_OK && r.in.at < r.in.end) {
        st = record_next(&r);
    }
    catalog_release(r.rel);
    VEC_DONE(&r.values);
    return st;
}
