/*
 * ddl/maintain/analyze_contents.c: the statistics of what lies within a column's values: the elements of arrays and
 * tsvectors, the bounds of ranges, and the bounding boxes of shapes.
 */
#include "ddl/maintain/analyze.h"

#include "base/minmax.h"
#include "base/try.h"
#include "expr/fold.h"
#include "types/opclass/box_histogram.h"

/* Planning reads all cells, so a higher target adds none beyond CELLS_MAX. */
enum { CELLS_PER_ENTRY = 3, CELLS_MAX = 4096 };

struct SampleBoxes {
    const BoxClass *class;
    const SessionFacts *facts;
    Rect *v;
    uint32_t n;
};

bool analyze_reads_whole(const ValueType *t)
{
    return analyze_has_elements(t) || box_class_of(t->oid) != NULL;
}

Status analyze_begin_contents(Ctx *cx, Arena *keep, const SessionFacts *facts, uint32_t rows_max, Sample *s)
{
    ASSERT(s->rows == 0);
    s->describes_contents = true;
    if (analyze_has_elements(s->type)) {
        return analyze_begin_elements(cx, keep, rows_max, s);
    }
    const IndexClass *class = box_class_of(s->type->oid);
    if (class == NULL) {
        return ST_OK;
    }
    Rect *boxes = arena_alloc(keep, rows_max * sizeof *boxes);
    s->boxes = ARENA_NEW(keep, SampleBoxes);
    if (boxes == NULL || s->boxes == NULL) {
        return ctx_nomem(cx, rows_max * sizeof *boxes);
    }
    *s->boxes = (SampleBoxes){.class = class->boxes, .facts = facts, .v = boxes};
    return ST_OK;
}

/* A value whose box cannot be computed counts as one without a box. */
static Status take_box(Ctx *cx, Oid type, SampleBoxes *boxes, const void *value)
{
    FnCtx fx = {.cx = cx, .arena = cx->arena, .facts = boxes->facts};
    Rect box;
    const Status st = boxes->class->rect(&fx, type, value, &box);
    if (expr_status_is_external(st)) {
        return st;
    }
    if (st != ST_OK) {
        err_clear(cx->err);
    } else if (rect_exists(&box)) {
        boxes->v[boxes->n++] = box;
    }
    return ST_OK;
}

Status analyze_take_contents(Ctx *cx, Sample *s, const void *value)
{
    ASSERT((s->elements != NULL) != (s->boxes != NULL));
    return s->elements != NULL ? analyze_count_elements(cx, s->elements, value)
                               : take_box(cx, s->type->oid, s->boxes, value);
}

static Status describe_ranges(Ctx *cx, const Sample *s, CatStatistics *io)
{
    StrView *values = ARENA_ARRAY(cx->arena, StrView, s->n);
    if (values == NULL) {
        return ctx_nomem(cx, s->n * sizeof *values);
    }
    for (uint32_t i = 0; i < s->n; i++) {
        memcpy(&values[i], s->values[i].value, sizeof *values);
    }
    return range_histograms_make(cx, s->type->oid, values, s->n, s->target, &io->ranges);
}

Status analyze_describe_contents(Ctx *cx, Sample *s, CatStatistics *io)
{
    if (s->elements != NULL) {
        return analyze_describe_elements(cx, s->elements, io);
    }
    if (s->boxes != NULL && s->boxes->n > 0) {
        const uint32_t cells = MIN(CELLS_MAX, CELLS_PER_ENTRY * s->target);
        return box_histogram_make(cx, s->boxes->v, s->boxes->n, s->rows - s->nulls, cells, &io->boxes);
    }
    return s->describes_contents && s->n > 0 && range_kind(s->type->oid) != NULL ? describe_ranges(cx, s, io) : ST_OK;
}
