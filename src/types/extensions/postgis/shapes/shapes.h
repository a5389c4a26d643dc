/*
 * types/extensions/postgis/shapes/shapes.h: what the kernels of shapes/ and measures/ share.
 */
#ifndef RDB_TYPES_POSTGIS_SHAPES_H
#define RDB_TYPES_POSTGIS_SHAPES_H

#include "types/extensions/postgis/geometry.h"

/* ---- arguments and results ---- */

STATUS shape_wrong_kind(RowCall *r, const char *wanted, unsigned kind); /* 22023 */
STATUS arg_of_kind(RowCall *r, unsigned i, GeomKind kind, Geom *out);   /* 22023 for another kind */
STATUS vertex_arg(RowCall *r, unsigned i, Vertex *out);                 /* of a point that is not empty */
/* A point or a line with the dims and the SRID of `like`, or a polygon with this one ring. */
STATUS shape_give(RowCall *r, const Geom *like, GeomKind kind, const Vertex *vertices, uint32_t n);
/* Moves r->text into the heap, for a caller other than row_run. */
STATUS shape_store(RowCall *r, Arena *heap, StrView *out);

static inline Status args_same_srid(RowCall *r)
{
    return geom_same_srid(r->cx, stored_srid(row_str(r, 0)), stored_srid(row_str(r, 1)));
}

static inline bool args_have_empty(const RowCall *r)
{
    return stored_is_empty(row_str(r, 0)) || stored_is_empty(row_str(r, 1));
}

static inline double number_arg_or(const RowCall *r, unsigned i, double absent)
{
    return i < r->n_args && r->args[i] != NULL ? row_f64(r, i) : absent;
}

static inline bool flag_arg(const RowCall *r, unsigned i)
{
    return i < r->n_args && *(const uint8_t *)r->args[i];
}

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

static inline bool vertex_equal(Vertex a, Vertex b)
{
    return a.x == b.x && a.y == b.y && a.z == b.z && a.m == b.m;
}

/* In the plane. */
static inline double vertex_distance(Vertex a, Vertex b)
{
    return sqrt((a.x - b.x) * (a.x - b.x) + (a.y - b.y) * (a.y - b.y));
}

static inline Vertex vertex_between(Vertex a, Vertex b, double share)
{
    return (Vertex){a.x + (b.x - a.x) * share, a.y + (b.y - a.y) * share, a.z + (b.z - a.z) * share,
                    a.m + (b.m - a.m) * share};
}

/* The kind of a collection whose parts all have this kind. */
static inline GeomKind shape_multi_kind(unsigned kind)
{
    return kind <= GEOM_POLYGON ? (GeomKind)(kind + GEOM_POLYGON) : GEOM_COLLECTION;
}

double shape_ring_area(const Geom *ring); /* in the plane; positive if it runs clockwise */

/* A path is a node with vertices. shape_walk visits those of a geometry in their order, but no empty one. */
typedef enum PathRole { PATH_POINT = 1, PATH_LINE = 2, PATH_SHELL = 4, PATH_HOLE = 8 } PathRole;
enum { PATH_RINGS = PATH_SHELL | PATH_HOLE, PATH_EDGES = PATH_LINE | PATH_RINGS, PATH_ALL = PATH_POINT | PATH_EDGES };
typedef Status PathFn(RowCall *r, Geom *path, PathRole role, void *arg);
STATUS shape_walk(RowCall *r, Geom *g, unsigned roles, PathFn *visit, void *arg);
/* Gives the first argument as such a walk has changed it. */
STATUS shape_give_changed(RowCall *r, unsigned roles, PathFn *change, void *arg);

static inline uint32_t path_vertices_min(PathRole role)
{
    return role == PATH_POINT ? 1 : role == PATH_LINE ? 2 : 4;
}

/* ---- of n > 0 geometries with one SRID, for arrays and aggregates ---- */

typedef Status GatherFn(RowCall *r, const Geom *all, uint32_t n);
GatherFn shape_give_collection, shape_give_line;

/* ---- the SrfDefs of ST_Dump, ST_DumpPoints and ST_DumpRings ---- */

Status gis_dump_start(FnCtx *fx, SrfState *state, const void *const *values);
Status gis_dump_points_start(FnCtx *fx, SrfState *state, const void *const *values);
Status gis_dump_rings_start(FnCtx *fx, SrfState *state, const void *const *values);
Status gis_dump_next(FnCtx *fx, SrfState *state, const void *const **out_values);
void gis_dump_end(SrfState *state);

#endif
