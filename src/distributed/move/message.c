/*
 * distributed/move/message.c: numbers, sets of shards and rows as bytes (see message.h).
 */
#include "distributed/move/message.h"

Str move_take_bytes(MoveMessage *m, uint64_t len)
{
    if (UNLIKELY(len > m->rest.len)) {
        m->rest.len = 0;
        m->failed = true;
        return STR_LIT("");
    }
    const Str taken = {m->rest.p, len};
    m->rest = (Str){m->rest.p + len, m->rest.len - len};
    return taken;
}

static uint64_t take_number(MoveMessage *m, size_t bytes)
{
    const Str taken = move_take_bytes(m, bytes);
    return load_few(taken.p, taken.len);
}

uint64_t move_take(MoveMessage *m)
{
    return take_number(m, sizeof(uint64_t));
}

uint32_t move_take32(MoveMessage *m)
{
    const uint64_t number = move_take(m);
    m->failed |= number > UINT32_MAX;
    return (uint32_t)number;
}

Status move_took_all(Ctx *cx, const MoveMessage *m)
{
    return m->failed || m->rest.len > 0 ? move_malformed(cx) : ST_OK;
}

void move_put_shards(StrBuf *out, const ShardSet *shards)
{
    move_put(out, shards->n_shards);
    for (size_t i = 0; i < ARRAY_LEN(shards->bits); i++) {
        move_put(out, shards->bits[i]);
    }
}

void move_take_shards(MoveMessage *m, ShardSet *out_shards)
{
    out_shards->n_shards = move_take32(m);
    m->failed |= out_shards->n_shards > SHARDS_MAX;
    for (size_t i = 0; i < ARRAY_LEN(out_shards->bits); i++) {
        out_shards->bits[i] = move_take(m);
    }
}

/* ---- rows ---- */

static void put_value(StrBuf *out, PhysType phys, const HeapValue *value)
{
    ASSERT(value->state != HEAP_OVERFLOW);
    strbuf_putc(out, (char)(value->state == HEAP_PRESENT));
    if (value->state == HEAP_PRESENT && phys == P_STR) {
        strbuf_append(out, &value->view.len, sizeof value->view.len);
        strbuf_append(out, heap_view_ptr(&value->view), value->view.len);
    } else if (value->state == HEAP_PRESENT) {
        strbuf_append(out, value->bytes, phys_bytes(phys));
    }
}

static HeapValue take_value(MoveMessage *m, PhysType phys)
{
    if (take_number(m, 1) == 0) {
        return heap_null();
    }
    if (phys == P_STR) {
        return cat_str(move_take_bytes(m, take_number(m, sizeof(uint32_t))));
    }
    HeapValue value = {.bytes = {0}, .state = HEAP_PRESENT};
    const Str bytes = move_take_bytes(m, phys_bytes(phys));
    memcpy(value.bytes, bytes.p, bytes.len);
    return value;
}

void row_image_put(StrBuf *out, const CatRelation *rel, const HeapValue *row)
{
    for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        if (!c->dropped) {
            put_value(out, (PhysType)c->value_type.phys, &row[c->physical]);
        }
    }
}

Status row_image_take(Ctx *cx, const CatRelation *rel, Str image, HeapValue *out_row)
{
    MoveMessage m = {.rest = image};
    for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        if (!c->dropped) {
            out_row[c->physical] = take_value(&m, (PhysType)c->value_type.phys);
        }
    }
    return move_took_all(cx, &m);
}

void batch_entry_put(StrBuf *out, const CatRelation *rel, bool deletes, const HeapValue *row)
{
    strbuf_append(out, &rel->oid, sizeof rel->oid);
    move_put(out, 0);
    const size_t begin = out->len;
    row_image_put(out, rel, row);
    if (!out->failed) {
        const uint64_t head = (uint64_t)(out->len - begin) << 1 | deletes;
        memcpy(out->p + begin - sizeof head, &head, sizeof head);
    }
}

BatchEntry batch_entry_take(MoveMessage *m)
{
    const Oid table = (Oid)take_number(m, sizeof table);
    const uint64_t head = move_take(m);
    return (BatchEntry){.table = table, .deletes = (head & 1) != 0, .image = move_take_bytes(m, head >> 1)};
}
