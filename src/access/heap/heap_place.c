/*
 * access/heap/heap_place.c: where new rows go. A table has several insertion pages, one per value of the caller's hint
 * modulo HEAP_INSERT_PAGES; each is filled until a row does not fit. Then the free-space map is asked, then a new page
 * is taken (sparse/page_plan.h). Purge and rollback tell the map of the slots that they free.
 */
#include "access/encoded/row_group.h"
#include "access/heap/heap_int.h"
#include "access/long/piece.h"
#include "storage/frozen/patch.h"
#include "storage/object/shrink.h"

enum {
    SHARE_PAGES = 16, /* a smaller table shares its insertion pages among writers rather than grow */
    REUSE_SHARE =
        8, /* a page is offered again when one in so many slots is free: else writers would change pages for every row */
};

void heap_table_init(HeapTable *t, StoreObject *object)
{
    t->object = object;
    for (unsigned i = 0; i < HEAP_GROWING_COLUMNS; i++) {
        atomic_init(&t->growth[i], 0);
    }
    for (unsigned i = 0; i < HEAP_INSERT_PAGES; i++) {
        atomic_init(&t->insert_ordinal[i], ORDINAL_NONE);
        atomic_init(&t->piece_ordinal[i], ORDINAL_NONE);
    }
}

uint32_t heap_row_bytes(const HeapLayout *l, const HeapValue *row)
{
    uint32_t strings = 0;
    for (unsigned c = 0; c < l->n_columns; c++) {
        const HeapColumn *col = &l->columns[c];
        uint32_t len = heap_out_of_line(col->width, heap_effective(col, &row[c]));
        strings += len > 0 && !heap_value_eq(col->width, &row[c], &col->fill) ? len : 0;
    }
    return strings;
}

/* ---- pages ---- */

void heap_place_begin(HeapPlace *pl, HeapTable *t, uint32_t hint, uint32_t bytes)
{
    uint32_t min_class = 1 + bytes * SPACE_CLASS_MAX / PAGE_BODY_BYTES;
    *pl = (HeapPlace){.table = t,
                      .hint = hint,
                      .bytes = bytes,
                      .ordinal = ORDINAL_NONE,
                      .min_class = min_class < SPACE_CLASS_MAX ? min_class : SPACE_CLASS_MAX};
}

static _Atomic uint32_t *own_ordinal(const HeapPlace *pl)
{
    return &pl->table->insert_ordinal[pl->hint % HEAP_INSERT_PAGES];
}

/* The pages that other writers fill, in a table large enough for each to have his own. */
static unsigned taken_pages(const HeapPlace *pl, uint32_t out[HEAP_INSERT_PAGES])
{
    unsigned n = 0;
    if (object_page_count(pl->table->object) < SHARE_PAGES) {
        return 0;
    }
    for (unsigned i = 0; i < HEAP_INSERT_PAGES; i++) {
        if (i != pl->hint % HEAP_INSERT_PAGES) {
            out[n++] = atomic_load_explicit(&pl->table->insert_ordinal[i], memory_order_relaxed);
        }
    }
    return n;
}

/* An ordinal worth a try: the writer's own page first, then what the free-space map finds. */
static Status candidate(Ctx *cx, HeapPlace *pl, uint32_t *out_ordinal)
{
    if (pl->tries++ == 0) {
        uint32_t own = atomic_load_explicit(own_ordinal(pl), memory_order_relaxed);
        if (own != ORDINAL_NONE) {
            *out_ordinal = own;
            return ST_OK;
        }
    }
    uint32_t taken[HEAP_INSERT_PAGES];
    const SpaceWanted want = {pl->min_class, pl->hint, taken, taken_pages(pl, taken)};
    return object_find_space(cx, pl->table->object, &want, out_ordinal);
}

Status heap_fix_ordinal(Ctx *cx, StoreObject *o, uint32_t ordinal, BufFrame **out_frame)
{
    PageId id;
    BufFrame *frame;
    if (!object_page_to_fill(o, ordinal, &id)) {
        return ST_NOT_FOUND;
    }
    Status st = buf_fix(cx, object_store(o), id, OBJ_NONE, LATCH_EXCLUSIVE, &frame);
    if (st == ST_CORRUPTED) { /* new rows go elsewhere; whoever reads the page gets the error */
        err_clear(cx->err);
        object_note_space(cx, o, ordinal, 0);
        return ST_NOT_FOUND;
    }
    if (st != ST_OK) {
        return st;
    }
    const PageHeader *h = page_header_const(buf_page(frame));
    /* It is not worth thawing for little room. */
    if (buf_is_frozen(frame) && row_group_page_is_dense(buf_page(frame))) {
        buf_unfix(frame);
        object_note_freed(cx, o, ordinal, 0);
        return ST_NOT_FOUND;
    }
    if (h->object != object_ref(o).id.v || h->ordinal != ordinal) {
        buf_unfix(frame);
        return ST_NOT_FOUND;
    }
    *out_frame = frame;
    return ST_OK;
}

/* Latches the page if it is one for the table's rows; ST_NOT_FOUND when the hint was out of date. */
static Status fix_candidate(Ctx *cx, HeapPlace *pl, uint32_t ordinal, BufFrame **out_frame)
{
    Status st = heap_fix_ordinal(cx, pl->table->object, ordinal, out_frame);
    if (st == ST_OK && page_header_const(buf_page(*out_frame))->type != PAGE_TABLE) {
        buf_unfix(*out_frame);
        return ST_NOT_FOUND;
    }
    if (st == ST_OK && buf_is_frozen(*out_frame)) {
        buf_unfix(*out_frame);
        pl->ordinal = ordinal;
        atomic_store_explicit(own_ordinal(pl), ordinal, memory_order_relaxed);
        return ST_RETRY;
    }
    return st;
}

/* ST_RETRY: the page at pl->ordinal is frozen. The caller ends its operation, thaws the page, and begins again. */
Status heap_place_next(Ctx *cx, StoreOp *op, HeapPlace *pl, BufFrame **out_frame)
{
    while (pl->tries < HEAP_PLACE_TRIES) {
        uint32_t ordinal = ORDINAL_NONE;
        Status st = candidate(cx, pl, &ordinal);
        if (st == ST_NOT_FOUND) {
            break;
        }
        if (st == ST_OK) {
            st = fix_candidate(cx, pl, ordinal, out_frame);
        }
        if (st == ST_OK) {
            pl->ordinal = ordinal;
            pl->is_new = false;
        }
        if (st != ST_NOT_FOUND) {
            return st;
        }
    }
    pl->tries = HEAP_PLACE_TRIES;
    pl->is_new = true;
    return op_take_page(cx, op, out_frame, &pl->ordinal);
}

void heap_place_reject(Ctx *cx, HeapPlace *pl, BufFrame *frame, uint32_t reserved)
{
    HeapPage p;
    uint32_t ordinal = pl->ordinal;
    ASSERT(!pl->is_new);
    if (heap_open(buf_page(frame), NULL, NULL, &p) == ST_OK) {
        unsigned space_class = heap_space_class(&p, reserved);
        /* Below what was asked for, or the map would offer the page again at once. */
        object_note_space(cx, pl->table->object, ordinal,
                          space_class < pl->min_class ? space_class : pl->min_class - 1);
    }
    /* If another writer has put a page there meanwhile, it stays. */
    (void)atomic_compare_exchange_strong_explicit(own_ordinal(pl), &ordinal, ORDINAL_NONE, memory_order_relaxed,
                                                  memory_order_relaxed);
    buf_unfix(frame);
}

void heap_place_done(Ctx *cx, HeapPlace *pl, BufFrame *frame, uint32_t reserved)
{
    HeapPage p;
    atomic_store_explicit(own_ordinal(pl), pl->ordinal, memory_order_relaxed);
    if (pl->is_new && heap_open(buf_page(frame), NULL, NULL, &p) == ST_OK) {
        /* So that it is found again after a restart. */
        object_note_space(cx, pl->table->object, pl->ordinal, heap_space_class(&p, reserved));
    }
}

/* ---- space that has become free ---- */

HeapSpace heap_free_space(const HeapPage *p, uint32_t reserved)
{
    if (p->n_used == 0) {
        return (HeapSpace){page_header_const(p->page)->ordinal, SPACE_CLASS_EMPTY};
    }
    const bool worth_it = (uint32_t)(p->capacity - p->n_used) * REUSE_SHARE >= p->capacity;
    return (HeapSpace){page_header_const(p->page)->ordinal, worth_it ? heap_space_class(p, reserved) : 0};
}

void heap_offer_space(Ctx *cx, StoreObject *o, HeapSpace space)
{
    if (space.space_class > 0) {
        object_note_freed(cx, o, space.ordinal, space.space_class);
    }
}

/* Without the bytes that unfinished versions have reserved: a class that is too high is corrected by the first who tries the page. */
static Status offer_page(Ctx *cx, StoreObject *o, PageId id)
{
    BufFrame *f;
    HeapPage p;
    HeapSpace space = {0};
    Status st = buf_fix(cx, object_store(o), id, OBJ_NONE, LATCH_SHARED, &f);
    if (st == ST_CORRUPTED) { /* it may just have been freed */
        err_clear(cx->err);
        st = object_fix_page(cx, o, id, LATCH_SHARED, &f);
    }
    if (st != ST_OK) {
        return st == ST_NOT_FOUND ? ST_OK : st;
    }
    const PageHeader *h = page_header_const(buf_page(f));
    if (h->type == PAGE_TABLE && h->object == object_ref(o).id.v) {
        st = heap_open(buf_page(f), NULL, cx->err, &p);
        space = st == ST_OK ? heap_free_space(&p, 0) : space;
    } else if (piece_page_ok(buf_page(f)) && h->object == object_ref(o).id.v) {
        space = piece_space(buf_page(f));
    }
    buf_unfix(f);
    heap_offer_space(cx, o, space);
    return st;
}

Status heap_offer_all(Ctx *cx, StoreObject *o)
{
    ReadAhead ahead = {0};
    Status st = ST_OK;
    for (uint32_t ordinal = 0; ordinal < object_page_count(o) && st == ST_OK; ordinal++) {
        PageId id;
        object_read_ahead(cx, o, &ahead, ordinal);
        const bool may_have_room = object_page_at(o, ordinal, &id) && (!page_is_frozen(object_store(o), id) || page_may_be_patched(object_store(o), id));
        st = may_have_room ? offer_page(cx, o, id) : ST_OK;
        st = st == ST_OK ? ctx_poll(cx) : st;
    }
    return st;
}
