/*
 * types/extensions/postgis/shapes/shapes.h: what the kernels of shapes/ and measures/ share.
 */
#ifndef RDB_TYPES_POSTGIS_SHAPES_H
#define RDB_TYPES_POSTGIS_SHAPES_H

#include "types/extensions/postgis/geometry.h"

/* ---- arguments and results ---- */

/* Fails with 22023, saying that the function takes a `wanted` and not a geometry of this kind. */
STATUS shape_wrong_kind(RowCall *r, const char *wanted, unsigned kind);

/* Decodes the geometry in argument i, and fails with 22023 if it is not of this kind. */
STATUS arg_of_kind(RowCall *r, unsigned i, GeomKind kind, Geom *out);

/* Gets the coordinates of the point in argument i. Fails with 22023 if it is empty or no point. */
STATUS vertex_arg(RowCall *r, unsigned i, Vertex *out);

/*
 * Makes the call's result a point or line of these vertices, or a polygon with them as its one ring. It has the dims
 * and the SRID of `like`.
 */
STATUS shape_give(RowCall *r, const Geom *like, GeomKind kind, const Vertex *vertices, uint32_t n);

/* Moves the result in r->text to `heap`, for a caller other than row_run. */
STATUS shape_store(RowCall *r, Arena *heap, StrView *out);

/* Fails with 22023 if the first two arguments have different SRIDs. */
static inline Status args_same_srid(RowCall *r)
{
    return geom_same_srid(r->cx, stored_srid(row_str(r, 0)), stored_srid(row_str(r, 1)));
}

/* Returns whether either of the first two arguments is an empty geometry. */
static inline bool args_have_empty(const RowCall *r)
{
    return stored_is_empty(row_str(r, 0)) || stored_is_empty(row_str(r, 1));
}

/* Returns the float8 argument i, or `absent` if it is missing or NULL. */
static inline double number_arg_or(const RowCall *r, unsigned i, double absent)
{
    return i < r->n_args && r->args[i] != NULL ? row_f64(r, i) : absent;
}

/* Returns the Boolean argument i, or false if it is missing. It must not be NULL. */
static inline bool flag_arg(const RowCall *r, unsigned i)
{
    return i < r->n_args && *(const uint8_t *)r->args[i];
}

/* Returns the GEOM_Z and GEOM_M bits of a stored value. */
static inline unsigned stored_dims(Str value)
{
    return (uint8_t)value.p[0] >> 3 & (GEOM_Z | GEOM_M);
}

/* In the body of a KERNELn: unless the condition holds, the RowFn computes this row. */
#define BY_ROW_UNLESS(condition, fn)                                                                                   \
    if (!(condition)) {                                                                                                \
        TRY(row_run(fn, fx, args, &(uint16_t){(uint16_t)row}, 1, out));                                                \
        continue;                                                                                                      \
    }

/* ---- vertices and parts ---- */

/* Returns whether two vertices are equal in all four ordinates. */
static inline bool vertex_equal(Vertex a, Vertex b)
{
    return a.x == b.x && a.y == b.y && a.z == b.z && a.m == b.m;
}

/* Returns the distance between two vertices in x and y. */
static inline double vertex_distance(Vertex a, Vertex b)
{
    return sqrt((a.x - b.x) * (a.x - b.x) + (a.y - b.y) * (a.y - b.y));
}

/* Returns the vertex at the fraction `share` of the way from `a` to `b`, interpolated in all four ordinates. */
static inline Vertex vertex_between(Vertex a, Vertex b, double share)
{
    return (Vertex){a.x + (b.x - a.x) * share, a.y + (b.y - a.y) * share, a.z + (b.z - a.z) * share,
                    a.m + (b.m - a.m) * share};
}

/* Appends a vertex as geom_add_vertex does, unless it equals the last one. */
static inline void path_add_distinct(Geom *io, Vertex v)
{
    if (io->n == 0 || !vertex_equal(geom_vertex(io, io->n - 1), v)) {
        geom_add_vertex(io, v);
    }
}

/* Returns the kind of a collection whose parts all have this kind. */
static inline GeomKind shape_multi_kind(unsigned kind)
{
    return kind <= GEOM_POLYGON ? (GeomKind)(kind + GEOM_POLYGON) : GEOM_COLLECTION;
}

/* Returns the signed area of a ring in the plane, which is positive if the ring runs clockwise. */
double shape_ring_area(const Geom *ring);

/* A *path* is a node with vertices: a point, a line, or the outer or an inner ring of a polygon. */
typedef enum PathRole { PATH_POINT = 1, PATH_LINE = 2, PATH_SHELL = 4, PATH_HOLE = 8 } PathRole;
enum { PATH_RINGS = PATH_SHELL | PATH_HOLE, PATH_EDGES = PATH_LINE | PATH_RINGS, PATH_ALL = PATH_POINT | PATH_EDGES };
typedef Status PathFn(RowCall *r, Geom *path, PathRole role, void *arg);

/* Calls `visit` for each non-empty path of the geometry whose PathRole is in `roles`, in their order. */
STATUS shape_walk(RowCall *r, Geom *g, unsigned roles, PathFn *visit, void *arg);

/*
 * Lets `change` modify the paths of the first argument, as in shape_walk, and makes the changed geometry the call's
 * result.
 */
STATUS shape_give_changed(RowCall *r, unsigned roles, PathFn *change, void *arg);

/* Returns the fewest vertices that a non-empty path with this role may have. */
static inline uint32_t path_vertices_min(PathRole role)
{
    return role == PATH_POINT ? 1 : role == PATH_LINE ? 2 : 4;
}

/* A collection that grows in r->arena. It begins with `all` empty and no room. */
typedef struct PartList {
    Geom all;
    uint32_t room;
} PartList;

/* Appends a part. Its vertices and its own parts are not copied. */
STATUS parts_add(RowCall *r, PartList *io, const Geom *part);

/* Appends the points, lines and polygons of a geometry, however deep they are nested. */
STATUS parts_add_leaves(RowCall *r, PartList *io, const Geom *g);

/* ---- arrays and aggregates. The n geometries have one SRID, and all[0] must exist even if n is 0. ---- */

typedef Status GatherFn(RowCall *r, const Geom *all, uint32_t n);

/* Makes the call's result a multi-geometry or collection of the geometries, as ST_Collect does. */
GatherFn shape_give_collection;

/* Makes the call's result one line through the vertices of the geometries, as ST_MakeLine does. */
GatherFn shape_give_line;

/* ---- the SrfDefs of ST_Dump, ST_DumpPoints and ST_DumpRings ---- */

/* Starts ST_Dump, which returns a row for each point, line and polygon in the geometry. */
Status gis_dump_start(FnCtx *fx, SrfState *state, const void *const *values);

/* Starts ST_DumpPoints, which returns a row for each vertex of the geometry. */
Status gis_dump_points_start(FnCtx *fx, SrfState *state, const void *const *values);

/* Starts ST_DumpRings, which returns a row for each ring. Fails with 22023 unless the geometry is a polygon. */
Status gis_dump_rings_start(FnCtx *fx, SrfState *state, const void *const *values);

/* Returns the next row of any of the three functions in *out_values, or ST_END after the last. */
Status gis_dump_next(FnCtx *fx, SrfState *state, const void *const **out_values);

/* Frees the memory of a dump's current row. */
void gis_dump_end(SrfState *state);

#endif
