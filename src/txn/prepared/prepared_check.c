/*
 * txn/prepared/prepared_check.c: what prepared transactions have put into the pages. The verifier proves that the pages hold what is committed and
 * nothing else; with this it can do so exactly while transactions are in doubt.
 */
#include "access/heap/heap_packed.h"
#include "base/try.h"
#include "txn/prepared/prepared_int.h"
#include "txn/prepared/prepared_rows.h"
#include "txn/undo/versions_spill.h"

static uint64_t value_of(const U64Map *map, uint64_t key)
{
    uint64_t value;
    return u64map_get(map, key, &value) ? value : 0;
}

static Status add(Ctx *cx, U64Map *map, uint64_t key, uint64_t more)
{
    return u64map_put(map, key, value_of(map, key) + more) ? ST_OK : ctx_nomem(cx, sizeof(struct U64Slot));
}

static uint64_t group_of(PageId page, unsigned slot)
{
    return page.v * HEAP_WORDS_MAX + slot / 64;
}

static Status take_record(Ctx *cx, PreparedFootprint *f, const UndoRec *r)
{
    switch (r->type) {
    case UNDO_CREATE: return add(cx, &f->objects, r->object, r->object_header);
    case UNDO_INSERT:
        for (unsigned i = 0; i < r->n; i++) {
            unsigned slot = undo_slot(r, i);
            TRY(add(cx, &f->inserted, group_of((PageId){r->tid}, slot), UINT64_C(1) << slot % 64));
        }
        return add(cx, &f->rows, r->object, r->n);
    default: return ST_OK;
    }
}

static Status take_chain(Ctx *cx, TxnSystem *ts, PreparedFootprint *f, const PendingFree *replaced)
{
    StoreObject *o;
    uint32_t len;
    uint64_t pages = 0;
    if (object_is_abandoned(ts->store, replaced->object.id)) {
        return ST_OK;
    }
    TRY(object_open(cx, ts->store, replaced->object, &o));
    Status st = long_value_length(cx, o, replaced->chain, &len);
    if (st == ST_OK) {
        st = long_value_check(cx, o, replaced->chain, len, &pages);
    }
    object_close(o);
    return st == ST_OK ? add(cx, &f->chain_pages, replaced->object.id.v, pages) : st;
}

static Status take_txn(Ctx *cx, Txn *t, PreparedFootprint *f)
{
    for (size_t i = 0; i < t->pending.n; i++) {
        TRY(t->pending.v[i].chain.v != 0 ? take_chain(cx, t->ts, f, &t->pending.v[i]) : ST_OK);
    }
    UndoWalk walk = undo_walk(t);
    UndoRec *r = (UndoRec *)(void *)t->buf;
    Status st = ST_OK;
    while (st == ST_OK && (st = undo_walk_next(cx, &walk, r)) == ST_OK) {
        st = take_record(cx, f, r);
    }
    undo_walk_done(&walk);
    return st == ST_END ? ST_OK : st;
}

Status footprint_take(Ctx *cx, TxnSystem *ts, PreparedFootprint *out)
{
    const Prepared *p;
    u64map_init(&out->objects, cx->budget);
    u64map_init(&out->inserted, cx->budget);
    u64map_init(&out->rows, cx->budget);
    u64map_init(&out->chain_pages, cx->budget);
    for (size_t cursor = 0; (p = prepared_next(ts, &cursor)) != NULL;) {
        ASSERT(p->phase == PHASE_WAITING);
        TRY(take_txn(cx, p->txn, out));
    }
    return ST_OK;
}

void footprint_done(PreparedFootprint *f)
{
    u64map_done(&f->objects);
    u64map_done(&f->inserted);
    u64map_done(&f->rows);
    u64map_done(&f->chain_pages);
}

U64Map *footprint_objects(PreparedFootprint *f)
{
    return &f->objects;
}

bool footprint_has_object(const PreparedFootprint *f, ObjectRef ref)
{
    return value_of(&f->objects, ref.id.v) == ref.header.v;
}

bool footprint_has_row(const PreparedFootprint *f, Tid tid)
{
    return (value_of(&f->inserted, group_of(tid_page(tid), tid_slot(tid))) >> tid_slot(tid) % 64 & 1) != 0;
}

void footprint_discount(const PreparedFootprint *f, const TxnTable *table, HeapCheck *io_check)
{
    io_check->rows -= value_of(&f->rows, table->ref.id.v);
    io_check->chain_pages += value_of(&f->chain_pages, table->ref.id.v);
}

/* ---- inserted rows ---- */

bool footprint_has_rows_in(const PreparedFootprint *f, const TxnTable *table)
{
    return value_of(&f->rows, table->ref.id.v) > 0;
}

Status footprint_page_rows(Ctx *cx, const PreparedFootprint *f, TxnTable *table, uint32_t ordinal, Tid *out_tids,
                           uint32_t *out_n)
{
    BufFrame *frame = NULL;
    HeapPage p;
    PageId id;
    uint64_t any = 0;
    const bool is_used = object_page_at(table->object, ordinal, &id);
    *out_n = 0;
    for (unsigned word = 0; is_used && word < HEAP_WORDS_MAX; word++) {
        any |= value_of(&f->inserted, group_of(id, word * 64));
    }
    if (any == 0) {
        return ST_OK;
    }
    TRY(table_page_fix(cx, table->ts, id, table->ref.id, LATCH_SHARED, &frame));
    const Status st = heap_open(buf_page(frame), NULL, cx->err, &p);
    for (unsigned slot = 0; st == ST_OK && slot < p.n_slots; slot++) {
        const HeapRow row = heap_row(&p, slot);
        if (row.used && !row.deleted && footprint_has_row(f, heap_tid(&p, slot))) {
            out_tids[(*out_n)++] = heap_tid(&p, slot);
        }
    }
    buf_unfix(frame);
    return st;
}

Status footprint_fetch(Ctx *cx, TxnTable *table, const HeapShape *shape, Tid tid, const uint16_t *columns, unsigned n,
                       HeapValue *out_values, bool *out_found)
{
    BufFrame *frame = NULL;
    HeapPage p;
    unsigned slot = 0;
    char *strings = arena_alloc(cx->arena, PAGE_BYTES);
    TRY(strings != NULL ? ST_OK : ctx_nomem(cx, PAGE_BYTES));
    TRY(table_page_fix(cx, table->ts, tid_page(tid), table->ref.id, LATCH_SHARED, &frame));
    Status st = heap_open(buf_page(frame), shape, cx->err, &p);
    *out_found = st == ST_OK && heap_find(&p, tid, &slot) && !heap_row(&p, slot).deleted;
    if (*out_found && n > 0) {
        st = p.packed ? heap_packed_read(cx, table->ts->store, &p, slot, columns, n, out_values)
                      : heap_read(&p, slot, columns, n, strings, cx->err, out_values);
    }
    buf_unfix(frame);
    return st;
}
