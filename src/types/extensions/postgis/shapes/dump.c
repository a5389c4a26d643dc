/*
 * types/extensions/postgis/shapes/dump.c: the members, rings or vertices of a geometry as rows, each with its path.
 *
 * The path is also the cursor of the walk, so rows are made one at a time.
 */
#include "types/extensions/postgis/shapes/shapes.h"

enum { ROW_CHUNK_BYTES = 2048 };
typedef enum DumpUnit { DUMP_MEMBERS, DUMP_RINGS, DUMP_POINTS } DumpUnit;

typedef struct Dump {
    DumpUnit unit;
    Geom root;
    int depth; /* -1 at the end */
    const Geom *nodes[GEOM_DEPTH_MAX];
    uint32_t path[GEOM_DEPTH_MAX]; /* the children of each node that were begun */
    Arena of_row;
    StrView columns[2];
    const void *values[2];
} Dump;

static Status start(FnCtx *fx, SrfState *state, Str value, DumpUnit unit)
{
    RowCall r = {.cx = fx->cx, .arena = srf_arena(state)};
    Dump *d = row_alloc(&r, 1, sizeof *d + value.len);
    if (d == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    *d = (Dump){.unit = unit,
                .depth = stored_is_empty(value) ? -1 : 0,
                .nodes = {&d->root},
                .values = {&d->columns[0], &d->columns[1]}};
    TRY(geom_read(&r, (Str){memcpy(d + 1, value.p, value.len), value.len}, &d->root));
    arena_init(&d->of_row, fx->cx->budget, ROW_CHUNK_BYTES);
    *srf_own(state) = d;
    return ST_OK;
}

Status gis_dump_start(FnCtx *fx, SrfState *state, const void *const *values)
{
    return start(fx, state, strview_str(values[0]), DUMP_MEMBERS);
}

Status gis_dump_points_start(FnCtx *fx, SrfState *state, const void *const *values)
{
    return start(fx, state, strview_str(values[0]), DUMP_POINTS);
}

Status gis_dump_rings_start(FnCtx *fx, SrfState *state, const void *const *values)
{
    const Str value = strview_str(values[0]);
    if (stored_kind(value) != GEOM_POLYGON) {
        return GEOM_INVALID(fx->cx, "st_dumprings takes a Polygon, not a %s", geom_kind_names[stored_kind(value)]);
    }
    return start(fx, state, value, DUMP_RINGS);
}

/*
 * Moves to the next member, ring or point, and returns it in *out. Its path is d->path[0] to d->path[d->depth]. Returns
 * false at the end.
 */
static bool advance(Dump *d, Geom *out)
{
    while (d->depth >= 0) {
        const Geom *g = d->nodes[d->depth];
        const uint32_t i = d->path[d->depth]++;
        *out = *g;
        if (d->unit == DUMP_MEMBERS && g->kind <= GEOM_POLYGON) {
            d->depth--;
            return true;
        }
        if (i == g->n) {
            d->depth--;
        } else if (d->unit == DUMP_RINGS) {
            out->parts += i;
            out->n = 1;
            return true;
        } else if (!geom_has_parts(g)) {
            out->kind = GEOM_POINT;
            out->ordinates += (size_t)i * geom_stride(g->dims);
            out->n = 1;
            return true;
        } else {
            ASSERT(d->depth + 1 < GEOM_DEPTH_MAX); /* G2 */
            d->nodes[++d->depth] = &g->parts[i];
            d->path[d->depth] = 0;
        }
    }
    return false;
}

static Status make_row(RowCall *r, Dump *d, const Geom *g)
{
    ArrayBuilder path;
    array_builder_init(&path, r->arena, OID_INT4);
    for (int i = 0; i <= d->depth; i++) {
        const int32_t step = (int32_t)d->path[i] - (d->unit == DUMP_RINGS); /* The shell is ring 0. */
        if (!array_builder_add(&path, &step, true)) {
            return ctx_nomem(r->cx, sizeof step);
        }
    }
    TRY(array_builder_finish(&path, r->cx, r->arena, &d->columns[0]));
    TRY(geom_give(r, g));
    return shape_store(r, r->arena, &d->columns[1]);
}

Status gis_dump_next(FnCtx *fx, SrfState *state, const void *const **out_values)
{
    Dump *d = *srf_own(state);
    RowCall r = {.cx = fx->cx, .arena = &d->of_row};
    Geom g;
    if (!advance(d, &g)) {
        return ST_END;
    }
    arena_reset(r.arena);
    strbuf_init(&r.text, fx->cx->budget);
    const Status st = make_row(&r, d, &g);
    strbuf_done(&r.text);
    *out_values = d->values;
    return st;
}

void gis_dump_end(SrfState *state)
{
    Dump *d = *srf_own(state);
    if (d != NULL) {
        arena_done(&d->of_row);
    }
}
