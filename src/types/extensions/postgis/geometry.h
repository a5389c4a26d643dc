/*
 * types/extensions/postgis/geometry.h: the values of geometry and geography, stored and in memory.
 *
 * Key idea: a value is a tree of one kind of node. Points and lines have vertices, and all others have parts; the rings
 * of a polygon are lines. Reading a stored value copies no coordinates. Both types have the same stored form:
 *
 *     head    4 bytes     kind (3 bits), dims (2), is_empty (1), 2 spare bits, SRID (24)
 *     then, for a point that is not empty, its ordinates. For any other value:
 *     box     4 floats    low x, low y, high x, high y, rounded outwards; not if it is empty
 *     node    4 bytes     kind (3 bits) and n (29), followed by n vertices or n nodes
 *
 * G1  All nodes of a value have the same dims, and a part has a kind that its parent may hold (`put_node`).
 * G2  No value nests deeper than GEOM_DEPTH_MAX, so functions may recurse (`put_node`, `read_node`).
 * G3  Equal values have equal bytes.
 */
#ifndef RDB_TYPES_POSTGIS_GEOMETRY_H
#define RDB_TYPES_POSTGIS_GEOMETRY_H

#include <math.h>

#include "types/extensions/extension.h"
#include "types/extensions/row.h"

enum {
    OID_GEOMETRY = EXTENSION_OID(EXTENSION_postgis, BLOCK_TYPES, 0),
    OID_GEOMETRY_ARRAY,
    OID_GEOGRAPHY,
    OID_BOX2D = OID_GEOGRAPHY + 2,
    OID_BOX3D = OID_BOX2D + 2,
    OID_SPHEROID = OID_BOX3D + 2,
};

/* The numbers are those of WKB. */
typedef enum GeomKind {
    GEOM_ANY,
    GEOM_POINT,
    GEOM_LINE,
    GEOM_POLYGON,
    GEOM_MULTIPOINT,
    GEOM_MULTILINE,
    GEOM_MULTIPOLYGON,
    GEOM_COLLECTION,
    GEOM_KINDS
} GeomKind;
extern const char *const geom_kind_names[GEOM_KINDS]; /* "Geometry", "Point", "LineString", ... */

enum { GEOM_M = 1, GEOM_Z = 2 }; /* dims */
enum { GEOM_DEPTH_MAX = 64, SRID_UNKNOWN = 0, SRID_WGS84 = 4326, SRID_MAX = 999999 };

/* One coordinate. It is unaligned, because values lie at any address in a page. */
typedef double Ordinate __attribute__((aligned(1), may_alias));

/* A geometry, or one node of it, in memory. */
typedef struct Geom {
    uint8_t kind, dims;
    int32_t srid;
    uint32_t n;                /* vertices or parts; a point has 0 or 1 */
    const Ordinate *ordinates; /* x, y, [z], [m] of each vertex */
    struct Geom *parts;
} Geom;

/* An ordinate that the value lacks is 0. */
typedef struct Vertex {
    double x, y, z, m;
} Vertex;

/*
 * A bounding box in x, y and z. Without its padding it is the stored form of box2d and box3d. The box of an empty
 * geometry has low > high.
 */
typedef struct GeomBox {
    double low[3], high[3];
    int32_t srid;
} GeomBox;
enum { GEOM_BOX_BYTES = 6 * sizeof(double) + sizeof(int32_t) };

/* What the operators compare: x and y, rounded outwards. For a geography it holds the vertices, not the edges. */
typedef struct FloatBox {
    float low[2], high[2];
} FloatBox;

/* The stored form of spheroid begins with this, and its name follows. A sphere has the flattening 0. */
typedef struct Spheroid {
    double radius, flattening;
} Spheroid;
#define SPHEROID_WGS84 ((Spheroid){6378137, 1 / 298.257223563})

/* ---- in memory ---- */

/* Returns the number of ordinates in a vertex with these dims, from 2 to 4. */
static inline unsigned geom_stride(unsigned dims)
{
    return 2 + (dims & GEOM_M) + (dims >> 1);
}

/* Returns whether the node has parts (a polygon or a collection) rather than vertices. */
static inline bool geom_has_parts(const Geom *g)
{
    return g->kind >= GEOM_POLYGON;
}

/* Returns the kind that the parts of a polygon or collection of this kind must have, or GEOM_ANY. */
static inline GeomKind geom_part_kind(unsigned kind)
{
    return kind == GEOM_POLYGON ? GEOM_LINE : kind == GEOM_COLLECTION ? GEOM_ANY : (GeomKind)(kind - GEOM_POLYGON);
}

/* Returns vertex i of a point or line, counted from 0. */
static inline Vertex geom_vertex(const Geom *g, uint32_t i)
{
    const size_t stride = geom_stride(g->dims);
    const Ordinate *p = g->ordinates + i * stride;
    return (Vertex){p[0], p[1], g->dims & GEOM_Z ? p[2] : 0, g->dims & GEOM_M ? p[stride - 1] : 0};
}

/* Returns an empty geometry of this kind, with the dims and the SRID of `like`. */
static inline Geom geom_like(const Geom *like, unsigned kind)
{
    return (Geom){.kind = (uint8_t)kind, .dims = like->dims, .srid = like->srid};
}

/*
 * Allocates room for n vertices or parts of *io in r->arena, and copies the existing ones there. n must be at least
 * io->n.
 */
STATUS geom_reserve(RowCall *r, Geom *io, size_t n);

/*
 * Appends a vertex to a point or line, into room from geom_reserve. A part is appended as io->parts[io->n++] instead.
 */
void geom_add_vertex(Geom *io, Vertex v);

/* Returns the number of vertices in the geometry and all its parts. It is 0 for an empty geometry. */
size_t geom_vertex_count(const Geom *g);

/* Returns the geometry's bounding box. NaN coordinates are ignored. */
GeomBox geom_box(const Geom *g);

/*
 * Replaces each vertex by the result of `change`, and gives the geometry these dims. If `change` is NULL, only the dims
 * change. It modifies io->parts in place.
 */
STATUS geom_map(RowCall *r, Geom *io, unsigned dims, Vertex (*change)(const void *arg, Vertex v), const void *arg);

/* ---- stored ---- */

enum { GEOM_HEAD_BYTES = 4, GEOM_HEAD_EMPTY = 1 << 5 };

/* Returns the kind of a stored value. */
static inline GeomKind stored_kind(Str value)
{
    return (GeomKind)(value.p[0] & 7);
}

/* Returns whether a stored value has no vertices. */
static inline bool stored_is_empty(Str value)
{
    return (value.p[0] & GEOM_HEAD_EMPTY) != 0;
}

/* Returns the SRID of a stored value. */
static inline int32_t stored_srid(Str value)
{
    return (int32_t)(load_u32(value.p) >> 8);
}

/* Returns the ordinates of a stored point, or NULL if the value is empty or no point. */
static inline const Ordinate *stored_point(Str value)
{
    return (value.p[0] & (7 | GEOM_HEAD_EMPTY)) == GEOM_POINT ? (const Ordinate *)(value.p + GEOM_HEAD_BYTES) : NULL;
}

/* Returns the greatest float that is not above v. */
static inline float float_below(double v)
{
    union {
        float number;
        int32_t bits;
    } f = {(float)v};
    f.bits -= (double)f.number > v ? f.bits >> 31 | 1 : 0;
    return f.number;
}

/* Returns the bounding box of a stored value, which must not be empty. */
static inline FloatBox stored_box(Str value)
{
    const Ordinate *p = stored_point(value);
    FloatBox box;
    if (p != NULL) {
        return (FloatBox){{float_below(p[0]), float_below(p[1])}, {-float_below(-p[0]), -float_below(-p[1])}};
    }
    memcpy(&box, value.p + GEOM_HEAD_BYTES, sizeof box);
    return box;
}

/*
 * Decodes a stored value. The nodes are allocated in r->arena, and their ordinates point into `value`. Outside a
 * kernel, `r` needs only cx and arena.
 */
STATUS geom_read(RowCall *r, Str value, Geom *out);

/*
 * Appends the stored form of the geometry, with the SRID of its root. Fails with 54000 if it is too deep or too large,
 * and with 22023 for mixed dims.
 */
STATUS geom_write(Ctx *cx, const Geom *g, StrBuf *out);

/* ---- in kernels ---- */

/* Decodes argument i of the call, a geometry or geography. */
static inline Status geom_arg(RowCall *r, unsigned i, Geom *out)
{
    return geom_read(r, row_str(r, i), out);
}

/* Makes the geometry the call's result. */
static inline Status geom_give(RowCall *r, const Geom *g)
{
    return geom_write(r->cx, g, &r->text);
}

/* Returns argument i of the call, a box2d or box3d. */
static inline GeomBox box_arg(const RowCall *r, unsigned i)
{
    GeomBox box;
    memcpy(&box, row_str(r, i).p, GEOM_BOX_BYTES);
    return box;
}

/* Makes the box the call's result. */
static inline Status box_give(RowCall *r, const GeomBox *box)
{
    return row_give(r, (Str){(const char *)box, GEOM_BOX_BYTES});
}

/* Converts a box to a two-dimensional polygon, or to a line or point if its width or height is zero. */
STATUS geom_of_box(RowCall *r, const GeomBox *box, Geom *out);

/*
 * Converts *io to a geography: an unknown SRID becomes WGS 84, and longitudes and latitudes are wrapped into their
 * ranges.
 */
STATUS geom_to_geography(RowCall *r, Geom *io);

/* Sets the geometry's SRID. A negative one becomes SRID_UNKNOWN. Fails with 22023 above SRID_MAX. */
STATUS geom_set_srid(Ctx *cx, Geom *io, int64_t srid);

/* Fails with 22023 if the two SRIDs differ. */
STATUS geom_same_srid(Ctx *cx, int32_t a, int32_t b);

/* Fails with 54000 if a nesting depth exceeds GEOM_DEPTH_MAX. The root has depth 1. */
STATUS geom_check_depth(Ctx *cx, unsigned depth);

/* Sets error 22023 (invalid_parameter_value) with a formatted message, and returns its status. */
#define GEOM_INVALID(cx, ...) err_set((cx)->err, ST_INVALID_PARAMETER_VALUE, __VA_ARGS__)

#endif
