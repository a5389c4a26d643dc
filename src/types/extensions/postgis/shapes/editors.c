/*
 * types/extensions/postgis/shapes/editors.c: functions that move or reorder vertices, and keep their number.
 */
#include "types/extensions/postgis/shapes/shapes.h"

static Status give_mapped(RowCall *r, Vertex (*change)(const void *arg, Vertex v), const void *arg)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    TRY(geom_map(r, &g, g.dims, change, arg));
    return geom_give(r, &g);
}

/* ---- dimensions ---- */

typedef struct Filling {
    unsigned had;
    double z, m;
} Filling;

static Vertex fill(const void *arg, Vertex v)
{
    const Filling *f = arg;
    return (Vertex){v.x, v.y, f->had & GEOM_Z ? v.z : f->z, f->had & GEOM_M ? v.m : f->m};
}

static void clear_if_empty(Geom *io)
{
    if (geom_vertex_count(io) == 0) {
        io->n = 0;
    }
    for (uint32_t i = 0; io->kind == GEOM_COLLECTION && i < io->n; i++) {
        clear_if_empty(&io->parts[i]);
    }
}

static Status give_with_dims(RowCall *r, unsigned dims, double z, double m)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    if (g.dims != dims) {
        clear_if_empty(&g);
        TRY(geom_map(r, &g, dims, fill, &(Filling){g.dims, z, m}));
    }
    return geom_give(r, &g);
}

ROW_FN(force_2d)
{
    return give_with_dims(r, 0, 0, 0);
}

ROW_FN(force_3dz)
{
    return give_with_dims(r, GEOM_Z, row_f64(r, 1), 0);
}

ROW_FN(force_3dm)
{
    return give_with_dims(r, GEOM_M, 0, row_f64(r, 1));
}

ROW_FN(force_4d)
{
    return give_with_dims(r, GEOM_Z | GEOM_M, row_f64(r, 1), row_f64(r, 2));
}

static Vertex flip(const void *arg, Vertex v)
{
    (void)arg;
    return (Vertex){v.y, v.x, v.z, v.m};
}

ROW_FN(flip_coordinates)
{
    return give_mapped(r, flip, NULL);
}

/* ---- affine maps ---- */

typedef struct Affine {
    double matrix[3][3], offset[3];
} Affine;

static Vertex apply(const void *arg, Vertex v)
{
    const Affine *a = arg;
    double to[3];
    for (int d = 0; d < 3; d++) {
        to[d] = a->matrix[d][0] * v.x + a->matrix[d][1] * v.y + a->matrix[d][2] * v.z + a->offset[d];
    }
    return (Vertex){to[0], to[1], to[2], v.m};
}

static Status affine_row(RowCall *r, const Vector *const *args, uint32_t row, Vector *out)
{
    const int axes = r->fx->call->nargs == 1 + 2 * 2 + 2 ? 2 : 3;
    Affine a = {.matrix[2][2] = 1};
    for (int i = 0; i < axes; i++) {
        for (int j = 0; j < axes; j++) {
            a.matrix[i][j] = *(const double *)vec_at(args[1 + i * axes + j], row);
        }
        a.offset[i] = *(const double *)vec_at(args[1 + axes * axes + i], row);
    }
    r->args[0] = vec_at(args[0], row);
    TRY(give_mapped(r, apply, &a));
    return shape_store(r, &out->heap, vec_at(out, row));
}

/* It has more arguments than row_run takes. */
KERNEL_FN(k_affine)
{
    RowCall r = {.fx = fx, .cx = fx->cx, .arena = fx->arena};
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const ArenaMark mark = arena_mark(r.arena);
        strbuf_init(&r.text, fx->cx->budget);
        const Status st = affine_row(&r, args, row, out);
        strbuf_done(&r.text);
        arena_rewind(r.arena, mark);
        FAIL_IF(st);
    }
    return ST_OK;
}

ROW_FN(translate)
{
    const Affine a = {{{1, 0, 0}, {0, 1, 0}, {0, 0, 1}}, {row_f64(r, 1), row_f64(r, 2), number_arg_or(r, 3, 0)}};
    return give_mapped(r, apply, &a);
}

static Status give_rotated(RowCall *r, double x, double y)
{
    const double c = cos(row_f64(r, 1)), s = sin(row_f64(r, 1));
    const Affine a = {{{c, -s, 0}, {s, c, 0}, {0, 0, 1}}, {x - c * x + s * y, y - s * x - c * y, 0}};
    return give_mapped(r, apply, &a);
}

ROW_FN(rotate)
{
    return give_rotated(r, number_arg_or(r, 2, 0), number_arg_or(r, 3, 0));
}

ROW_FN(rotate_around)
{
    Geom centre;
    TRY(arg_of_kind(r, 2, GEOM_POINT, &centre));
    return centre.n > 0 ? give_rotated(r, centre.ordinates[0], centre.ordinates[1]) : row_give_null(r);
}

typedef struct Scaling {
    Vertex factor, origin;
} Scaling;

static Vertex scale(const void *arg, Vertex v)
{
    const Vertex f = ((const Scaling *)arg)->factor, o = ((const Scaling *)arg)->origin;
    return (Vertex){(v.x - o.x) * f.x + o.x, (v.y - o.y) * f.y + o.y, (v.z - o.z) * f.z + o.z, v.m * f.m};
}

ROW_FN(scale)
{
    return give_mapped(r, scale, &(Scaling){.factor = {row_f64(r, 1), row_f64(r, 2), number_arg_or(r, 3, 1), 1}});
}

ROW_FN(scale_by_point)
{
    Scaling s = {0};
    TRY(vertex_arg(r, 1, &s.factor));
    s.factor = fill(&(Filling){stored_dims(row_str(r, 1)), 1, 1}, s.factor);
    if (r->n_args > 2) {
        TRY(vertex_arg(r, 2, &s.origin));
    }
    return give_mapped(r, scale, &s);
}

/* ---- direction ---- */

static Status reverse(RowCall *r, Geom *path, PathRole role, void *arg)
{
    (void)role, (void)arg;
    const Geom from = *path;
    path->n = 0;
    TRY(geom_reserve(r, path, from.n));
    for (uint32_t i = from.n; i > 0; i--) {
        geom_add_vertex(path, geom_vertex(&from, i - 1));
    }
    return ST_OK;
}

static Status orient(RowCall *r, Geom *ring, PathRole role, void *clockwise_role)
{
    const double area = shape_ring_area(ring);
    const bool is_as_shell = *(PathRole *)clockwise_role == PATH_SHELL ? area > 0 : area < 0;
    return is_as_shell == (role == PATH_SHELL) ? ST_OK : reverse(r, ring, role, NULL);
}

ROW_FN(reverse)
{
    return shape_give_changed(r, PATH_EDGES, reverse, NULL);
}

ROW_FN(force_clockwise)
{
    return shape_give_changed(r, PATH_RINGS, orient, &(PathRole){PATH_SHELL});
}

ROW_FN(force_counterclockwise)
{
    return shape_give_changed(r, PATH_RINGS, orient, &(PathRole){PATH_HOLE});
}

KERNEL_LIST(gis_editors_kernels, K("gis_force_2d", k_force_2d), K("gis_force_3dz", k_force_3dz),
            K("gis_force_3dm", k_force_3dm), K("gis_force_4d", k_force_4d),
            K("gis_flip_coordinates", k_flip_coordinates), K("gis_affine", k_affine), K("gis_translate", k_translate),
            K("gis_rotate", k_rotate), K("gis_rotate_around", k_rotate_around), K("gis_scale", k_scale),
            K("gis_scale_by_point", k_scale_by_point), K("gis_reverse", k_reverse),
            K("gis_force_clockwise", k_force_clockwise), K("gis_force_counterclockwise", k_force_counterclockwise))
