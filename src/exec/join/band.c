/*
 * exec/join/band.c: see band.h.
 *
 * An end or a bound may fail for a row that another part of the condition would have kept from it. That is no error here: the loop then
 * compares all pairs, and meets the error if it is one.
 */
#include "exec/join/band.h"

#include "base/try.h"
#include "base/work.h"
#include "exec/join/box_search.h"
#include "exec/sort/sorter.h"
#include "expr/failure.h"
#include "expr/long_ref.h"
#include "plan/box_condition.h"

enum { FIRST, LAST, HIGH = FIRST, LOW = LAST };
#define NO_PAGE UINT32_MAX

struct Band {
    Op *op;
    const PhysicalBand *node;
    OpExprs ends, bounds;
    uint32_t n_right;
    ValueType *types; /* of sorted rows: the right side's columns, first, last */
    const Vector **columns;
    uint16_t *sel;
    SorterKey keys[2];
    Sorter sorter;
    BoxSearch *boxes; /* NULL: it is no band of boxes */

    RowStore *rows;
    RowReader reader;
    Tuples zones[2];   /* by page: the least first, the greatest last */
    uint32_t *tree;    /* [2 * n_leaves] from 1: the page below each node that has the greatest last */
    uint32_t n_leaves; /* a power of two */

    bool has_bounds;     /* of the left chunk */
    const void *want[2]; /* high and low of the left row; NULL = none */
    uint32_t page;       /* the next one to consider */
};

/* ---- life ---- */

Status band_open(Op *op, Band **out)
{
    Exec *e = op->exec;
    const Physical *right = op->node->right;
    const uint32_t n = right->n_columns;
    Band *b = *out = ARENA_NEW(&e->arena, Band);
    if (b == NULL) {
        return ctx_nomem(e->cx, sizeof *b);
    }
    b->op = op;
    b->node = op->node->u.join.band;
    b->n_right = n;
    b->types = ARENA_ARRAY(&e->arena, ValueType, n + 2);
    b->columns = ARENA_ARRAY(&e->arena, const Vector *, n + BOX_COLUMNS);
    b->sel = SCRATCH(&e->arena, uint16_t, e->env->vector_size);
    if (b->types == NULL || b->columns == NULL || b->sel == NULL) {
        return ctx_nomem(e->cx, e->env->vector_size * sizeof *b->sel);
    }
    memcpy(b->types, right->types, n * sizeof *b->types);
    if (band_is_of_boxes(b->node)) {
        TRY(box_search_open(op, &b->boxes));
    }
    for (uint32_t i = FIRST; i <= LAST; i++) {
        b->types[n + i] = b->boxes != NULL ? value_type_of(OID_INT8) : b->node->ends.exprs[i]->type;
        TRY(tuples_open(&b->zones[i], op, &e->budget, &b->types[n + i], 1, false, 0));
    }
    b->keys[0] = (SorterKey){.type = b->types[n + FIRST], .never_null = b->boxes != NULL};
    b->keys[1] = (SorterKey){.type = value_type_of(OID_INT4), .never_null = true}; /* BOX_COLUMN_CURVE_REST */
    TRY(op_exprs_open(op, &b->node->ends, e->env->vector_size, &b->ends));
    TRY(op_exprs_open(op, &b->node->bounds, op->child[0]->capacity, &b->bounds));
    return sorter_open(&b->sorter, op, b->types, n + 2, b->keys, b->boxes != NULL ? 2 : 1, e->env->work_mem_bytes);
}

static void forget_rows(Band *b)
{
    rows_read_end(&b->reader);
    rows_free(b->rows);
    b->rows = NULL;
    tuples_clear(&b->zones[FIRST]);
    tuples_clear(&b->zones[LAST]);
    mem_free(&b->op->exec->budget, b->tree, 2 * (size_t)b->n_leaves * sizeof *b->tree);
    b->tree = NULL;
    b->n_leaves = 0;
    if (b->boxes != NULL) {
        box_search_clear(b->boxes);
    }
}

void band_restart(Band *b)
{
    if (b != NULL) {
        forget_rows(b);
        op_exprs_restart(&b->ends);
        op_exprs_restart(&b->bounds);
    }
}

void band_end(Band *b)
{
    if (b != NULL) {
        forget_rows(b);
        if (b->boxes != NULL) {
            box_search_end(b->boxes);
        }
        sorter_end(&b->sorter);
        op_exprs_end(&b->ends);
        op_exprs_end(&b->bounds);
    }
}

/* *out_ok false: a value is to blame for an error, which is forgotten. */
static Status evaluate(OpExprs *x, const Chunk *rows, bool *out_ok)
{
    const Status st = op_exprs_eval(x, rows, rows->sel, chunk_rows(rows));
    *out_ok = st == ST_OK;
    if (st != ST_OK && memcmp(status_sqlstate(st), "22", 2) == 0 && !expr_failure_has_effects(x->state)) {
        err_clear(x->exec->cx->err);
        return ST_OK;
    }
    return st;
}

/* ---- sorting ---- */

/* Adds the rows of `in` to the sorter with their ends. Rows with a NULL end are left out, since they match nothing. */
static Status add_rows(Band *b, const Chunk *in)
{
    const Vector *const *ends = b->ends.values;
    uint32_t n = 0;
    for (uint32_t i = 0; i < b->n_right + 2; i++) {
        b->columns[i] = i < b->n_right ? &in->columns[i] : ends[i - b->n_right];
    }
    for (uint32_t i = 0; i < chunk_rows(in); i++) {
        const uint32_t row = sel_row(in->sel, i);
        b->sel[n] = (uint16_t)row;
        n += !vec_is_null(ends[FIRST], row) && !vec_is_null(ends[LAST], row);
    }
    const Vector **keys = b->columns + b->n_right;
    if (b->boxes != NULL) {
        TRY(box_search_columns(b->boxes, ends, b->sel, n, keys));
        keys += BOX_COLUMN_CURVE;
    }
    return n > 0 ? sorter_add(&b->sorter, b->columns, keys, b->sel, n) : ST_OK;
}

static Status write_pages(Band *b)
{
    Exec *e = b->op->exec;
    size_t width = 0;
    for (uint32_t i = 0; i < b->n_right + 2; i++) {
        width += phys_bytes((PhysType)b->types[i].phys);
    }
    TRY(rows_new_in(b->op, &e->budget, b->types, b->n_right + 2, e->env->spill_always ? 0 : e->env->work_mem_bytes,
                    b->boxes != NULL ? BOX_PAGE_ROWS * width : BAND_PAGE_ROWS * width, NULL, &b->rows));
    TRY(sorter_finish(&b->sorter));
    for (;;) {
        Chunk *sorted;
        TRY(sorter_read(&b->sorter, &sorted));
        if (sorted == NULL) {
            return rows_read_begin(b->rows, &b->reader);
        }
        TRY(rows_add(b->rows, sorted));
    }
}

static int compare(const Band *b, uint32_t end, const void *x, const void *y)
{
    const TupleColumn *c = &b->zones[end].columns[0];
    return c->compare(&c->type, x, y);
}

static const void *zone(const Band *b, uint32_t end, uint32_t page)
{
    return tuple_at(&b->zones[end], page) + b->zones[end].columns[0].at;
}

static Status add_zone(Band *b, const Chunk *page)
{
    const Vector *first = &page->columns[b->n_right + FIRST], *last = &page->columns[b->n_right + LAST];
    uint16_t least = 0, greatest = 0;
    for (uint32_t i = 1; i < page->count; i++) {
        if (compare(b, LAST, vec_at(last, i), vec_at(last, greatest)) > 0) {
            greatest = (uint16_t)i;
        }
    }
    TRY(tuples_add(&b->zones[FIRST], &first, &least, 1));
    return tuples_add(&b->zones[LAST], &last, &greatest, 1);
}

static Status make_tree(Band *b)
{
    const uint32_t n_pages = b->zones[LAST].count;
    uint32_t n = 1;
    while (n < n_pages) {
        n *= 2;
    }
    b->tree = mem_alloc(&b->op->exec->budget, 2 * (size_t)n * sizeof *b->tree);
    if (b->tree == NULL) {
        return ctx_nomem(b->op->exec->cx, 2 * (size_t)n * sizeof *b->tree);
    }
    b->n_leaves = n;
    for (uint32_t i = 0; i < n; i++) {
        b->tree[n + i] = i < n_pages ? i : NO_PAGE;
    }
    for (uint32_t i = n; i-- > 1;) {
        const uint32_t x = b->tree[2 * i], y = b->tree[2 * i + 1];
        TRY(ctx_round(b->op->exec->cx, i));
        b->tree[i] = y != NO_PAGE && compare(b, LAST, zone(b, LAST, y), zone(b, LAST, x)) > 0 ? y : x;
    }
    return ST_OK;
}

/* The rows of a band of boxes may hold references, so their ends are computed in slices that are bounded in bytes. */
static Status add_slices(Band *b, const Chunk *page, bool *out_ok)
{
    Chunk slice = *page;
    ASSERT(page->sel == NULL);
    for (uint32_t i = 0; i < page->count; i++) {
        page->sel_words[i] = (uint16_t)i;
    }
    for (uint32_t at = 0; at < page->count && *out_ok; at += slice.sel_count) {
        slice.sel = page->sel_words + at;
        slice.sel_count = expr_slice_rows(b->ends.state, page, slice.sel, page->count - at, UINT32_MAX);
        TRY(evaluate(&b->ends, &slice, out_ok));
        if (*out_ok) {
            TRY(add_rows(b, &slice));
        }
    }
    return ST_OK;
}

static Status sort_rows(Band *b, RowReader *right, bool *out_sorted)
{
    Chunk *rows;
    rows_read_again(right);
    TRY(rows_read(right, &rows));
    for (*out_sorted = true; rows != NULL;) {
        TRY(add_slices(b, rows, out_sorted));
        if (!*out_sorted) {
            return ST_OK;
        }
        TRY(rows_read(right, &rows));
    }
    rows_clear(right->rows);
    TRY(write_pages(b));
    TRY(rows_read(&b->reader, &rows));
    while (rows != NULL) {
        TRY(b->boxes != NULL ? box_search_add_page(b->boxes, rows) : add_zone(b, rows));
        TRY(rows_read(&b->reader, &rows));
    }
    return b->boxes != NULL ? box_search_finish(b->boxes, &b->reader) : make_tree(b);
}

Status band_sort(Band *b, RowReader *right, bool *out_sorted)
{
    ASSERT(b->rows == NULL);
    const Status st = sort_rows(b, right, out_sorted);
    sorter_clear(&b->sorter);
    return st;
}

/* ---- searching ---- */

Status band_left(Band *b, const Chunk *left)
{
    return evaluate(&b->bounds, left, &b->has_bounds);
}

Status band_find(Band *b, uint32_t row)
{
    if (b->boxes != NULL) {
        return box_search_find(b->boxes, b->has_bounds ? b->bounds.values : NULL, row);
    }
    const bool has[2] = {[HIGH] = b->node->has_high, [LOW] = b->node->has_low};
    b->page = 0;
    for (uint32_t i = HIGH; i <= LOW; i++) {
        const Vector *bound = b->has_bounds && has[i] ? b->bounds.values[i] : NULL;
        b->want[i] = bound != NULL ? vec_at(bound, row) : NULL;
        if (bound != NULL && vec_is_null(bound, row)) {
            b->page = NO_PAGE;
        }
    }
    return ST_OK;
}

static bool reaches_low(const Band *b, uint32_t node)
{
    const uint32_t page = b->tree[node];
    return page != NO_PAGE && (b->want[LOW] == NULL || compare(b, LAST, zone(b, LAST, page), b->want[LOW]) >= 0);
}

/*
 * Returns the first page from `from` on that reaches `low`, or NO_PAGE. The search goes right and up in the tree until
 * a subtree has such a page, and then down.
 */
static uint32_t next_reaching(const Band *b, uint32_t from)
{
    if (from >= b->n_leaves) {
        return NO_PAGE;
    }
    uint32_t node = from == 0 ? 1 : b->n_leaves + from;
    for (; !reaches_low(b, node); node++) {
        while (node % 2 == 1) {
            node /= 2;
        }
        if (node == 0) {
            return NO_PAGE;
        }
    }
    while (node < b->n_leaves) {
        node = reaches_low(b, 2 * node) ? 2 * node : 2 * node + 1;
    }
    return b->tree[node];
}

Status band_next(Band *b, Chunk **out)
{
    if (b->boxes != NULL) {
        return box_search_next(b->boxes, out);
    }
    const uint32_t page = next_reaching(b, b->page);
    if (page == NO_PAGE || (b->want[HIGH] != NULL && compare(b, FIRST, zone(b, FIRST, page), b->want[HIGH]) > 0)) {
        b->page = NO_PAGE;
        *out = NULL;
        return ST_OK;
    }
    b->page = page + 1;
    rows_read_page(&b->reader, page);
    return rows_read(&b->reader, out);
}
