/*
 * types/extensions/postgis/library/overlay.c: unions, intersections and differences.
 */
#include "types/extensions/postgis/aggregates.h"
#include "types/extensions/postgis/library/library_int.h"

typedef enum Operation { INTERSECTION, DIFFERENCE, SYM_DIFFERENCE, UNION } Operation;

typedef struct Overlay {
    Operation operation;
    double grid; /* negative = none */
    Geom inputs[2], result;
} Overlay;

static Status grid_arg(RowCall *r, unsigned i, double *out)
{
    *out = i < r->n_args ? row_f64(r, i) : -1;
    return geos_number(r->cx, "the size of a grid", out);
}

/* ---- of two geometries ---- */

static Status combine(Geos *g, void *overlay)
{
    Overlay *o = overlay;
    const SpatialPlugin *p = g->plugin;
    const __typeof__(p->Union) exact[] = {p->Intersection, p->Difference, p->SymDifference, p->Union};
    const __typeof__(p->UnionPrec) on_grid[] = {p->IntersectionPrec, p->DifferencePrec, p->SymDifferencePrec,
                                                p->UnionPrec};
    GEOSGeometry *a = NULL, *b = NULL;
    TRY(geos_input(g, &o->inputs[0], &a));
    TRY(geos_input(g, &o->inputs[1], &b));
    GEOSGeometry *result =
        o->grid < 0 ? exact[o->operation](g->context, a, b) : on_grid[o->operation](g->context, a, b, o->grid);
    return geos_output(g, result, &o->result);
}

/* The input that is the result because one of them is empty; otherwise NULL. */
static const Geom *trivial_result(Operation operation, const Geom *a, const Geom *b)
{
    const bool no_a = geom_vertex_count(a) == 0, no_b = geom_vertex_count(b) == 0;
    const bool takes_b[] = {[INTERSECTION] = no_b, [DIFFERENCE] = false, [SYM_DIFFERENCE] = !no_b, [UNION] = no_a};
    return !no_a && !no_b ? NULL : takes_b[operation] ? b : a;
}

static Status give_overlay(RowCall *r, Operation operation)
{
    Overlay o = {.operation = operation};
    const char *plane = NULL;
    TRY(shape_arg(r, 0, &o.inputs[0]));
    TRY(shape_arg(r, 1, &o.inputs[1]));
    TRY(grid_arg(r, 2, &o.grid));
    TRY(geom_same_srid(r->cx, o.inputs[0].srid, o.inputs[1].srid));
    const Geom *trivial = trivial_result(operation, &o.inputs[0], &o.inputs[1]);
    if (trivial != NULL) {
        return geom_give(r, trivial);
    }
    if (r->fx->call->result.oid == OID_GEOGRAPHY) {
        TRY(plane_enter(r, o.inputs, ARRAY_LEN(o.inputs), &plane));
    }
    TRY(geos_run(r, combine, &o));
    if (plane != NULL) {
        TRY(plane_leave(r, plane, &o.result));
    }
    return geom_give(r, &o.result);
}

ROW_FN(intersection)
{
    return give_overlay(r, INTERSECTION);
}

ROW_FN(difference)
{
    return give_overlay(r, DIFFERENCE);
}

ROW_FN(sym_difference)
{
    return give_overlay(r, SYM_DIFFERENCE);
}

ROW_FN(union_of_two)
{
    return give_overlay(r, UNION);
}

/* ---- ST_Subdivide ---- */

enum { PIECE_VERTICES_MIN = 5, CUTS_MAX = 50 };

/*
 * Returns the lower half of g's box along its longer side, with a margin. A polygon is cut at the vertex nearest to the
 * middle, so that fewer vertices are added.
 */
static GeomBox lower_half(const Geom *g)
{
    GeomBox box = geom_box(g);
    const size_t d = box.high[1] - box.low[1] > box.high[0] - box.low[0];
    const double side = box.high[d] - box.low[d], middle = box.low[d] + side / 2;
    double cut = HUGE_VAL;
    for (uint32_t k = 0; g->kind == GEOM_POLYGON && k < g->n; k++) {
        for (size_t i = 0; i < g->parts[k].n; i++) {
            const double v = g->parts[k].ordinates[i * geom_stride(g->dims) + d];
            if (v > box.low[d] && v < box.high[d] && fabs(v - middle) < fabs(cut - middle)) {
                cut = v;
            }
        }
    }
    box.low[0] -= side;
    box.low[1] -= side;
    box.high[!d] += side;
    box.high[d] = isinf(cut) ? middle : cut;
    return box;
}

/* Parts of a kind below `least` are where a shape only touches a cut. */
static Status add_pieces(RowCall *r, const Geom *g, unsigned least, unsigned n_cuts, ArrayBuilder *io)
{
    const unsigned kind = g->kind == GEOM_MULTIPOINT ? GEOM_POINT : g->kind;
    for (uint32_t i = 0; kind > GEOM_POLYGON && i < g->n; i++) {
        TRY(add_pieces(r, &g->parts[i], least, n_cuts, io));
    }
    if (kind > GEOM_POLYGON || kind < least || geom_vertex_count(g) == 0) {
        return ST_OK;
    }
    Overlay o = {.inputs = {*g}};
    o.inputs[0].srid = stored_srid(row_str(r, 0));
    const GeomBox half = lower_half(&o.inputs[0]);
    if (geom_vertex_count(g) <= (size_t)row_i32(r, 1) || n_cuts == CUTS_MAX || half.low[0] == half.high[0]) {
        strbuf_reset(&r->text);
        TRY(geom_give(r, &o.inputs[0]));
        return r->text.failed ? ctx_nomem(r->cx, r->text.len) : array_add_string(r->cx, io, strbuf_str(&r->text));
    }
    TRY(grid_arg(r, 2, &o.grid));
    TRY(geom_of_box(r, &half, &o.inputs[1]));
    for (o.operation = INTERSECTION; o.operation <= DIFFERENCE; o.operation++) {
        TRY(geos_run(r, combine, &o));
        TRY(add_pieces(r, &o.result, kind, n_cuts + 1, io));
    }
    return ST_OK;
}

/* (geom, maxvertices, gridsize) */
ROW_FN(subdivide)
{
    Geom g;
    ArrayBuilder pieces;
    if (row_i32(r, 1) < PIECE_VERTICES_MIN) {
        return GEOM_INVALID(r->cx, "maxvertices must be at least %d", PIECE_VERTICES_MIN);
    }
    TRY(geom_arg(r, 0, &g));
    array_builder_init(&pieces, r->arena, OID_GEOMETRY);
    TRY(add_pieces(r, &g, GEOM_POINT, 0, &pieces));
    strbuf_reset(&r->text);
    return row_give_array(r, &pieces);
}

/* ---- of many ---- */

static Status give_dissolved(Geos *g, void *overlay)
{
    Overlay *o = overlay;
    GEOSGeometry *all = NULL;
    TRY(geos_input(g, &o->inputs[0], &all));
    TRY(geos_output(g, o->grid < 0 ? GEOS(g, UnaryUnion, all) : GEOS(g, UnaryUnionPrec, all, o->grid), &o->result));
    return geom_give(g->r, &o->result);
}

ROW_FN(unary_union)
{
    Overlay o = {.operation = UNION};
    TRY(geom_arg(r, 0, &o.inputs[0]));
    TRY(grid_arg(r, 1, &o.grid));
    return stored_is_empty(row_str(r, 0)) ? row_give(r, row_str(r, 0)) : geos_run(r, give_dissolved, &o);
}

Status geos_give_union(RowCall *r, const Geom *all, uint32_t n)
{
    ASSERT(n > 0);
    Overlay o = {.operation = UNION, .grid = -1, .inputs = {geom_like(all, GEOM_COLLECTION)}};
    o.inputs[0].parts = (Geom *)(uintptr_t)all;
    o.inputs[0].n = n;
    if (geom_vertex_count(&o.inputs[0]) > 0) {
        return geos_run(r, give_dissolved, &o);
    }
    Geom empty = {.dims = all->dims & GEOM_Z, .srid = all->srid};
    for (uint32_t i = 0; i < n; i++) {
        if (all[i].kind > empty.kind) {
            empty.kind = all[i].kind;
        }
    }
    return geom_give(r, &empty);
}

ROW_FN(union_of_array)
{
    const ArrayView array = row_array(r, 0);
    Geom all = {.kind = GEOM_COLLECTION};
    TRY(geom_reserve(r, &all, array.n));
    for (uint32_t i = 0; i < array.n; i++) {
        const Str value = array_string(&array, i);
        if (value.p != NULL) {
            TRY(geom_read(r, value, &all.parts[all.n++]));
            TRY(geom_same_srid(r->cx, all.parts[0].srid, stored_srid(value)));
        }
    }
    return all.n == 0     ? row_give_null(r)
           : array.n == 1 ? geom_give(r, all.parts)
                          : geos_give_union(r, all.parts, all.n);
}

KERNEL_LIST(gis_overlay_kernels, K("gis_intersection", k_intersection), K("gis_difference", k_difference),
            K("gis_sym_difference", k_sym_difference), K("gis_union_of_two", k_union_of_two),
            K("gis_unary_union", k_unary_union), K("gis_union_of_array", k_union_of_array),
            K("gis_subdivide", k_subdivide))
