/*
 * exec/join/box_search.c: see box_search.h.
 */
#include "exec/join/box_search.h"

#include "base/cache.h"
#include "base/minmax.h"
#include "base/try.h"
#include "types/opclass/box_keys.h"
#include "types/opclass/interval.h"
#include "types/opclass/packed_tree.h"

enum { CURVE_BITS = 48 }; /* of each axis: the sorter compares up to 96 bits as a number */
enum { STEP_BITS = 4, STEP_SIDE = 1 << STEP_BITS, STEP_CELLS = STEP_SIDE * STEP_SIDE };
enum { SWAPPED = 1, MIRRORED = 2, ORIENTATIONS = 4 };
enum { SCRATCH_BYTES = 4096, GATHERED_ROW_BYTES_MAX = 256, GATHERED_FROM = 64 };

struct BoxSearch {
    Op *op;
    const BoxClass *class;
    Arena scratch;
    Chunk *columns;
    uint16_t steps[ORIENTATIONS * STEP_CELLS]; /* from orientation and cell to the next orientation and the rank */
    PackedTree tree;
    RowReader *pages;
    bool has_narrow_rows;
    Chunk *gathered;

    PackedBox wanted[BOX_TURNS_MAX]; /* by the left row */
    unsigned turn, n_turns;
    PackedSearch search; /* for wanted[turn] */
    uint64_t n_found;
};

/* ---- the Hilbert curve, STEP_BITS levels at a time ---- */

static uint16_t curve_step(unsigned orientation, unsigned x, unsigned y)
{
    unsigned rank = 0;
    for (unsigned bit = STEP_BITS; bit-- > 0;) {
        const unsigned mirror = orientation / MIRRORED;
        const unsigned right = ((orientation & SWAPPED ? y : x) >> bit & 1) ^ mirror;
        const unsigned upper = ((orientation & SWAPPED ? x : y) >> bit & 1) ^ mirror;
        rank = rank << 2 | (3 * right ^ upper);
        orientation ^= upper ? 0 : SWAPPED | right * MIRRORED;
    }
    return (uint16_t)(orientation * STEP_CELLS + rank);
}

/* The middle of an interval in CURVE_BITS, which tell numbers up to 2^32 apart in steps from 2^-20 on. */
static uint64_t curve_coordinate(float low, float high)
{
    const double middle = ((double)low + (double)high) / 2, most = 4e9;
    const uint64_t at = coordinate_of_double(middle < -most ? -most : MIN(middle, most));
    return (at >> 8) + (UINT64_C(1) << (CURVE_BITS - 1));
}

/* The box's place on the curve. */
static UInt128 curve_rank(const BoxSearch *s, const PackedBox *box)
{
    const uint64_t x = curve_coordinate(box->low[AXIS_X], box->high[AXIS_X]);
    const uint64_t y = curve_coordinate(box->low[AXIS_Y], box->high[AXIS_Y]);
    UInt128 rank = 0;
    size_t step = 0;
    for (int shift = CURVE_BITS - STEP_BITS; shift >= 0; shift -= STEP_BITS) {
        const size_t cell = (x >> shift) % STEP_SIDE * STEP_SIDE + (y >> shift) % STEP_SIDE;
        step = s->steps[step / STEP_CELLS * STEP_CELLS + cell];
        rank = rank * STEP_CELLS | step % STEP_CELLS;
    }
    return rank;
}

/* ---- life ---- */

Status box_search_open(Op *op, BoxSearch **out)
{
    Exec *e = op->exec;
    const Physical *right = op->node->right;
    const ValueType int8 = value_type_of(OID_INT8), types[BOX_COLUMNS] = {int8, int8, int8, value_type_of(OID_INT4)};
    BoxSearch *s = *out = ARENA_NEW(&e->arena, BoxSearch);
    if (s == NULL) {
        return ctx_nomem(e->cx, sizeof *s);
    }
    s->op = op;
    s->class = box_class_of(op->node->u.join.band->ends.exprs[0]->type.oid)->boxes;
    s->tree.boxes.budget = &e->budget;
    arena_init(&s->scratch, &e->budget, SCRATCH_BYTES);
    for (unsigned i = 0; i < ARRAY_LEN(s->steps); i++) {
        s->steps[i] = curve_step(i / STEP_CELLS, i / STEP_SIDE % STEP_SIDE, i % STEP_SIDE);
    }
    TRY(chunk_room(op, types, BOX_COLUMNS, e->env->vector_size, &s->columns));
    return chunk_room(op, right->types, right->n_columns, e->env->vector_size, &s->gathered);
}

void box_search_clear(BoxSearch *s)
{
    VEC_DONE(&s->tree.boxes);
}

void box_search_end(BoxSearch *s)
{
    box_search_clear(s);
    arena_done(&s->scratch);
    if (s->gathered != NULL) {
        chunk_done(s->gathered);
    }
}

/* ---- boxes ---- */

static Status reach_of(BoxSearch *s, const PhysicalExprs *exprs, const Vector *const *operands, uint32_t row, Rect *out)
{
    FnCtx fx = {.cx = s->op->exec->cx, .arena = &s->scratch, .facts = s->op->exec->env->facts};
    return box_reach(s->class, &fx, exprs->exprs[0]->type.oid, vec_at(operands[0], row),
                     *(const double *)vec_at(operands[1], row), out);
}

/* Values without a box that can only match each other meet at infinity. */
static PackedBox packed(const BoxClass *class, const Rect *r)
{
    if (!rect_exists(r)) {
        return class->boxless_may_match ? PACKED_EVERYWHERE : (PackedBox){{INFINITY, INFINITY}, {INFINITY, INFINITY}};
    }
    PackedBox box;
    for (unsigned d = 0; d < AXES; d++) {
        box.low[d] = (float)(r->low[d] - box_margin(class, r->low[d]));
        box.high[d] = (float)(r->high[d] + box_margin(class, r->high[d]));
    }
    return box;
}

static inline PackedBox box_at(const Vector *corners, size_t row)
{
    PackedBox box;
    memcpy(box.low, (const uint64_t *)corners[BOX_COLUMN_LOW].data + row, sizeof box.low);
    memcpy(box.high, (const uint64_t *)corners[BOX_COLUMN_HIGH].data + row, sizeof box.high);
    return box;
}

/* ---- building ---- */

Status box_search_columns(BoxSearch *s, const Vector *const *operands, const uint16_t *sel, uint32_t n,
                          const Vector **out_columns)
{
    Vector *columns = s->columns->columns;
    arena_reset(&s->scratch);
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel[i];
        Rect r;
        TRY(reach_of(s, &s->op->node->u.join.band->ends, operands, row, &r));
        const PackedBox box = packed(s->class, &r);
        const UInt128 rank = curve_rank(s, &box);
        ((uint64_t *)columns[BOX_COLUMN_LOW].data)[row] = load_u64(box.low);
        ((uint64_t *)columns[BOX_COLUMN_HIGH].data)[row] = load_u64(box.high);
        ((uint64_t *)columns[BOX_COLUMN_CURVE].data)[row] = (uint64_t)(rank >> 32) ^ UINT64_C(1) << 63;
        ((uint32_t *)columns[BOX_COLUMN_CURVE_REST].data)[row] = (uint32_t)rank ^ UINT32_C(1) << 31;
    }
    for (unsigned i = 0; i < BOX_COLUMNS; i++) {
        out_columns[i] = &columns[i];
    }
    return ST_OK;
}

Status box_search_add_page(BoxSearch *s, const Chunk *page)
{
    PackedBox all = PACKED_NOWHERE;
    ASSERT(page->count <= BOX_PAGE_ROWS);
    for (uint32_t i = 0; i < page->count; i++) {
        const PackedBox box = box_at(page->columns + s->gathered->ncolumns, i);
        packed_widen(&all, &box);
    }
    return VEC_PUSH(&s->tree.boxes, all) ? ST_OK : ctx_nomem(s->op->exec->cx, s->tree.boxes.n * sizeof all);
}

Status box_search_finish(BoxSearch *s, RowReader *pages)
{
    s->pages = pages;
    s->has_narrow_rows = rows_bytes(pages->rows) <= rows_count(pages->rows) * GATHERED_ROW_BYTES_MAX;
    return packed_tree_build(&s->tree) ? ST_OK : ctx_nomem(s->op->exec->cx, s->tree.boxes.n * sizeof(PackedBox));
}

/* ---- searching ---- */

Status box_search_find(BoxSearch *s, const Vector *const *operands, uint32_t row)
{
    s->n_found = s->turn = 0;
    s->n_turns = operands == NULL;
    s->wanted[0] = PACKED_EVERYWHERE;
    if (operands != NULL && !vec_is_null(operands[0], row) && !vec_is_null(operands[1], row)) {
        Rect r, turns[BOX_TURNS_MAX];
        arena_reset(&s->scratch);
        TRY(reach_of(s, &s->op->node->u.join.band->bounds, operands, row, &r));
        s->n_turns = box_turns(s->class, &r, turns);
        for (unsigned i = 0; i < s->n_turns; i++) {
            s->wanted[i] = packed(s->class, &turns[i]);
        }
    }
    packed_search_begin(&s->search, &s->tree, s->wanted[0]);
    return ST_OK;
}

/* Selects the rows that meet this turn's box and no earlier one's, so that each is found once. */
static void select_rows(const BoxSearch *s, Chunk *page)
{
    const Vector *corners = page->columns + s->gathered->ncolumns;
    const PackedBox wanted = s->wanted[s->turn];
    uint16_t *sel = page->sel = page->sel_words;
    uint32_t n = 0;
    for (uint32_t i = 0; i < page->count; i++) {
        const PackedBox box = box_at(corners, i);
        bool meets = packed_meet(&box, &wanted);
        for (unsigned turn = 0; turn < s->turn; turn++) {
            meets &= !packed_meet(&box, &s->wanted[turn]);
        }
        sel[n] = (uint16_t)i;
        n += meets;
    }
    for (const Vector *v = page->columns; v < corners; v++) { /* the condition is about to read the strings */
        for (uint32_t i = 0; v->phys == P_STR && i < n; i++) {
            cache_prefetch(strview_ptr((const StrView *)v->data + sel[i]));
        }
    }
    page->sel_count = n;
}

static Status next_page(BoxSearch *s, Chunk **out)
{
    while (s->turn < s->n_turns) {
        size_t page = 0;
        if (packed_search_next(&s->search, &page)) {
            rows_read_page(s->pages, (uint32_t)page);
            TRY(rows_read(s->pages, out));
            select_rows(s, *out);
            s->n_found += (*out)->sel_count;
            if ((*out)->sel_count > 0) {
                return ST_OK;
            }
        } else if (++s->turn < s->n_turns) {
            packed_search_begin(&s->search, &s->tree, s->wanted[s->turn]);
        }
    }
    *out = NULL;
    return ST_OK;
}

/* A left row with many candidates gets them in full chunks, since each call of a function may read all of its value. */
Status box_search_next(BoxSearch *s, Chunk **out)
{
    Chunk *all = s->gathered, *page = NULL;
    if (!s->has_narrow_rows || s->n_found < GATHERED_FROM) {
        return next_page(s, out);
    }
    chunk_reset(all);
    while (all->count == 0 || all->count + BOX_PAGE_ROWS <= all->capacity) {
        TRY(next_page(s, &page));
        if (page == NULL) {
            break;
        }
        for (uint32_t i = 0; i < all->ncolumns; i++) {
            if (!vec_copy(&all->columns[i], all->count, &page->columns[i], page->sel, page->sel_count)) {
                return ctx_nomem(s->op->exec->cx, page->sel_count * sizeof(StrView));
            }
        }
        all->count += page->sel_count;
    }
    *out = all->count > 0 ? all : NULL;
    return ST_OK;
}
