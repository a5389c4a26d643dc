/*
 * types/extensions/postgis/shapes/constructors.c: lines, polygons, collections and boxes, made of other values.
 */
#include "types/extensions/postgis/shapes/shapes.h"

/* Appends the elements that are not NULL to the parts of *io. All must have the SRID of the first part. */
static Status add_array(RowCall *r, unsigned i, Geom *io)
{
    const ArrayView array = row_array(r, i);
    TRY(geom_reserve(r, io, (size_t)io->n + array.n));
    for (uint32_t k = 0; k < array.n; k++) {
        const Str value = array_string(&array, k);
        if (value.p != NULL) {
            TRY(geom_read(r, value, &io->parts[io->n++]));
            TRY(geom_same_srid(r->cx, io->parts[0].srid, stored_srid(value)));
        }
    }
    return ST_OK;
}

/* Calls `give` with the call's geometries, which are two arguments or one array. An array without any gives NULL. */
static Status gather_args(RowCall *r, GatherFn *give)
{
    Geom two[2], all = {.kind = GEOM_COLLECTION};
    if (r->n_args == 1) {
        TRY(add_array(r, 0, &all));
        return all.n > 0 ? give(r, all.parts, all.n) : row_give_null(r);
    }
    TRY(args_same_srid(r));
    TRY(geom_arg(r, 0, &two[0]));
    TRY(geom_arg(r, 1, &two[1]));
    return give(r, two, 2);
}

/* ---- collections ---- */

Status shape_give_collection(RowCall *r, const Geom *all, uint32_t n)
{
    Geom g = geom_like(all, shape_multi_kind(all->kind));
    for (uint32_t i = 1; i < n; i++) {
        if (all[i].kind != all->kind) {
            g.kind = GEOM_COLLECTION;
        }
    }
    g.parts = (Geom *)(uintptr_t)all;
    g.n = n;
    return geom_give(r, &g);
}

ROW_FN(collect)
{
    if (r->n_args == 2 && (r->args[0] == NULL || r->args[1] == NULL)) {
        const unsigned other = r->args[0] == NULL;
        return r->args[other] != NULL ? row_give(r, row_str(r, other)) : row_give_null(r);
    }
    return gather_args(r, shape_give_collection);
}

ROW_FN(multi)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    return g.kind > GEOM_POLYGON ? row_give(r, row_str(r, 0)) : shape_give_collection(r, &g, g.n > 0);
}

ROW_FN(force_collection)
{
    Geom given;
    TRY(geom_arg(r, 0, &given));
    Geom g = geom_like(&given, GEOM_COLLECTION);
    g.parts = given.kind > GEOM_POLYGON ? given.parts : &given;
    g.n = given.kind > GEOM_POLYGON ? given.n : 1;
    return geom_give(r, &g);
}

/* ---- lines ---- */

static bool joins_line(const Geom *g)
{
    return g->kind <= GEOM_LINE || g->kind == GEOM_MULTIPOINT;
}

/* Appends all vertices of `g` to the line *io. A line that starts where *io ends does not repeat that vertex. */
static void extend_line(Geom *io, const Geom *g)
{
    const bool goes_on = g->kind == GEOM_LINE && g->n > 0 && io->n > 0 &&
                         vertex_distance(geom_vertex(g, 0), geom_vertex(io, io->n - 1)) == 0;
    for (uint32_t i = goes_on; i < g->n; i++) {
        if (geom_has_parts(g)) {
            extend_line(io, &g->parts[i]);
        } else {
            geom_add_vertex(io, geom_vertex(g, i));
        }
    }
}

Status shape_give_line(RowCall *r, const Geom *all, uint32_t n)
{
    Geom line = {.kind = GEOM_LINE, .srid = all->srid};
    size_t vertices = 0;
    r->is_null = true;
    for (const Geom *g = all; g < all + n; g++) {
        if (joins_line(g)) {
            r->is_null = false;
            line.dims |= g->dims;
            vertices += geom_vertex_count(g);
        }
    }
    TRY(geom_reserve(r, &line, vertices));
    for (const Geom *g = all; g < all + n; g++) {
        if (joins_line(g)) {
            extend_line(&line, g);
        }
    }
    return geom_give(r, &line);
}

ROW_FN(make_line)
{
    for (unsigned i = 0; r->n_args == 2 && i < 2; i++) {
        if (stored_kind(row_str(r, i)) > GEOM_LINE) {
            return shape_wrong_kind(r, "Point or LineString", stored_kind(row_str(r, i)));
        }
    }
    return gather_args(r, shape_give_line);
}

ROW_FN(add_point)
{
    Geom from, point;
    TRY(arg_of_kind(r, 0, GEOM_LINE, &from));
    TRY(arg_of_kind(r, 1, GEOM_POINT, &point));
    const uint32_t at = r->n_args > 2 && row_i32(r, 2) != -1 ? (uint32_t)row_i32(r, 2) : from.n;
    if (at > from.n) {
        return GEOM_INVALID(r->cx, "the position of the new point must be between 0 and %u, or -1", from.n);
    }
    Geom line = from;
    line.n = at;
    TRY(geom_reserve(r, &line, (size_t)from.n + 1));
    extend_line(&line, &point);
    for (uint32_t i = at; i < from.n; i++) {
        geom_add_vertex(&line, geom_vertex(&from, i));
    }
    return geom_give(r, &line);
}

ROW_FN(remove_point)
{
    Geom from;
    TRY(arg_of_kind(r, 0, GEOM_LINE, &from));
    const uint32_t at = (uint32_t)row_i32(r, 1);
    if (from.n <= path_vertices_min(PATH_LINE)) {
        return GEOM_INVALID(r->cx, "a line must keep at least two points");
    }
    if (at >= from.n) {
        return GEOM_INVALID(r->cx, "the position of the point must be between 0 and %u", from.n - 1);
    }
    Geom line = from;
    line.n = at;
    TRY(geom_reserve(r, &line, from.n - 1));
    for (uint32_t i = at + 1; i < from.n; i++) {
        geom_add_vertex(&line, geom_vertex(&from, i));
    }
    return geom_give(r, &line);
}

/* ---- polygons ---- */

/* The shell may be followed by an array of holes, or by an SRID. */
ROW_FN(make_polygon)
{
    Geom shell;
    TRY(geom_arg(r, 0, &shell));
    Geom g = geom_like(&shell, GEOM_POLYGON);
    g.parts = &shell;
    g.n = 1;
    if (r->n_args > 1 && r->fx->call->args[1].oid == OID_INT4) {
        TRY(geom_set_srid(r->cx, &g, row_i32(r, 1)));
    } else if (r->n_args > 1) {
        TRY(add_array(r, 1, &g));
    }
    for (const Geom *ring = g.parts; ring < g.parts + g.n; ring++) {
        if (ring->kind != GEOM_LINE) {
            return shape_wrong_kind(r, "LineString", ring->kind);
        }
        if (ring->n < path_vertices_min(PATH_SHELL) ||
            vertex_distance(geom_vertex(ring, 0), geom_vertex(ring, ring->n - 1)) != 0) {
            return GEOM_INVALID(r->cx, "a ring needs at least four vertices, and must end where it starts");
        }
    }
    return geom_give(r, &g);
}

/* ---- boxes ---- */

static Status give_rectangle(RowCall *r, const Geom *like, Vertex low, Vertex high)
{
    const Vertex ring[] = {low, {low.x, high.y, low.z, low.m}, high, {high.x, low.y, high.z, high.m}, low};
    return shape_give(r, like, GEOM_POLYGON, ring, ARRAY_LEN(ring));
}

ROW_FN(make_envelope)
{
    Geom like = {0};
    TRY(geom_set_srid(r->cx, &like, row_i32(r, 4)));
    return give_rectangle(r, &like, (Vertex){.x = row_f64(r, 0), .y = row_f64(r, 1)},
                          (Vertex){.x = row_f64(r, 2), .y = row_f64(r, 3)});
}

ROW_FN(envelope)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    const GeomBox box = geom_box(&g);
    if (box.low[0] <= box.high[0] && box.low[1] <= box.high[1]) {
        TRY(geom_of_box(r, &box, &g));
    }
    return geom_give(r, &g);
}

ROW_FN(make_box2d)
{
    Vertex a, b;
    TRY(vertex_arg(r, 0, &a));
    TRY(vertex_arg(r, 1, &b));
    TRY(args_same_srid(r));
    return box_give(r, &(GeomBox){{fmin(a.x, b.x), fmin(a.y, b.y)}, {fmax(a.x, b.x), fmax(a.y, b.y)}, SRID_UNKNOWN});
}

ROW_FN(make_box3d)
{
    Vertex a, b;
    TRY(vertex_arg(r, 0, &a));
    TRY(vertex_arg(r, 1, &b));
    TRY(args_same_srid(r));
    return box_give(r, &(GeomBox){{fmin(a.x, b.x), fmin(a.y, b.y), fmin(a.z, b.z)},
                                  {fmax(a.x, b.x), fmax(a.y, b.y), fmax(a.z, b.z)},
                                  stored_srid(row_str(r, 0))});
}

/* One distance serves all axes. */
static double margin_arg(const RowCall *r, unsigned axis)
{
    return row_f64(r, r->n_args == 2 ? 1 : 1 + axis);
}

ROW_FN(expand_box)
{
    GeomBox box = box_arg(r, 0);
    for (unsigned axis = 0; axis < (r->fx->call->result.oid == OID_BOX3D ? 3U : 2U); axis++) {
        box.low[axis] -= margin_arg(r, axis);
        box.high[axis] += margin_arg(r, axis);
    }
    return box_give(r, &box);
}

static Status widen_measures(RowCall *r, Geom *path, PathRole role, void *arg)
{
    (void)r, (void)role;
    double *range = arg;
    for (uint32_t i = 0; (path->dims & GEOM_M) && i < path->n; i++) {
        range[0] = fmin(range[0], geom_vertex(path, i).m);
        range[1] = fmax(range[1], geom_vertex(path, i).m);
    }
    return ST_OK;
}

ROW_FN(expand)
{
    const Vertex by = {margin_arg(r, 0), margin_arg(r, 1), margin_arg(r, 2), margin_arg(r, 3)};
    double m[] = {NAN, NAN};
    Geom g;
    TRY(geom_arg(r, 0, &g));
    const GeomBox b = geom_box(&g);
    if (b.low[0] > b.high[0] || b.low[1] > b.high[1]) {
        return geom_give(r, &g);
    }
    TRY(shape_walk(r, &g, PATH_ALL, widen_measures, m));
    return give_rectangle(r, &g, (Vertex){b.low[0] - by.x, b.low[1] - by.y, b.low[2] - by.z, m[0] - by.m},
                          (Vertex){b.high[0] + by.x, b.high[1] + by.y, b.high[2] + by.z, m[1] + by.m});
}

KERNEL_LIST(gis_constructors_kernels, K("gis_collect", k_collect), K("gis_multi", k_multi),
            K("gis_make_line", k_make_line), K("gis_add_point", k_add_point), K("gis_make_polygon", k_make_polygon),
            K("gis_make_envelope", k_make_envelope), K("gis_envelope", k_envelope), K("gis_make_box2d", k_make_box2d),
            K("gis_expand_box", k_expand_box), K("gis_expand", k_expand), K("gis_make_box3d", k_make_box3d),
            K("gis_force_collection", k_force_collection), K("gis_remove_point", k_remove_point))
