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

/* Values lie at any address in a page. */
typedef double Ordinate __attribute__((aligned(1), may_alias));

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

/* x, y and z. It is also the stored form of box2d and box3d, without the padding. Around no vertex, low > high. */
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

static inline unsigned geom_stride(unsigned dims)
{
    return 2 + (dims & GEOM_M) + (dims >> 1);
}

static inline bool geom_has_parts(const Geom *g)
{
    return g->kind >= GEOM_POLYGON;
}

static inline GeomKind geom_part_kind(unsigned kind)
{
    return kind == GEOM_POLYGON ? GEOM_LINE : kind == GEOM_COLLECTION ? GEOM_ANY : (GeomKind)(kind - GEOM_POLYGON);
}

static inline Vertex geom_vertex(const Geom *g, uint32_t i)
{
    const size_t stride = geom_stride(g->dims);
    const Ordinate *p = g->ordinates + i * stride;
    return (Vertex){p[0], p[1], g->dims & GEOM_Z ? p[2] : 0, g->dims & GEOM_M ? p[stride - 1] : 0};
}

/* An empty value with the dims and the SRID of `like`. */
static inline Geom geom_like(const Geom *like, unsigned kind)
{
    return (Geom){.kind = (uint8_t)kind, .dims = like->dims, .srid = like->srid};
}

/* Gives *io new room for n vertices or parts in r->arena, and keeps those that it has. */
STATUS geom_reserve(RowCall *r, Geom *io, size_t n);
/* Into reserved room. A part is added as io->parts[io->n++]. */
void geom_add_vertex(Geom *io, Vertex v);
size_t geom_vertex_count(const Geom *g); /* 0: it is empty */
GeomBox geom_box(const Geom *g);         /* NaN does not count */
/* Replaces each vertex by what `change` (which may be NULL) makes of it, with these dims. It changes io->parts in place. */
STATUS geom_map(RowCall *r, Geom *io, unsigned dims, Vertex (*change)(const void *arg, Vertex v), const void *arg);

/* ---- stored ---- */

enum { GEOM_HEAD_BYTES = 4, GEOM_HEAD_EMPTY = 1 << 5 };

static inline GeomKind stored_kind(Str value)
{
    return (GeomKind)(value.p[0] & 7);
}

static inline bool stored_is_empty(Str value)
{
    return (value.p[0] & GEOM_HEAD_EMPTY) != 0;
}

static inline int32_t stored_srid(Str value)
{
    return (int32_t)(load_u32(value.p) >> 8);
}

/* NULL: it is no point, or an empty one. */
static inline const Ordinate *stored_point(Str value)
{
    return (value.p[0] & (7 | GEOM_HEAD_EMPTY)) == GEOM_POINT ? (const Ordinate *)(value.p + GEOM_HEAD_BYTES) : NULL;
}

/* The greatest float that is not above v. */
static inline float float_below(double v)
{
    union {
        float number;
        int32_t bits;
    } f = {(float)v};
    f.bits -= (double)f.number > v ? f.bits >> 31 | 1 : 0;
    return f.number;
}

/* Of a value that is not empty. */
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

/* The nodes are in r->arena, and the ordinates stay in `value`. Outside a kernel, a RowCall needs only cx and arena. */
STATUS geom_read(RowCall *r, Str value, Geom *out);
/* Appends the stored form, with the SRID of the root. 54000: too deep or too large; 22023: mixed dims. */
STATUS geom_write(Ctx *cx, const Geom *g, StrBuf *out);

/* ---- in kernels ---- */

static inline Status geom_arg(RowCall *r, unsigned i, Geom *out)
{
    return geom_read(r, row_str(r, i), out);
}

static inline Status geom_give(RowCall *r, const Geom *g)
{
    return geom_write(r->cx, g, &r->text);
}

static inline GeomBox box_arg(const RowCall *r, unsigned i)
{
    GeomBox box;
    memcpy(&box, row_str(r, i).p, GEOM_BOX_BYTES);
    return box;
}

static inline Status box_give(RowCall *r, const GeomBox *box)
{
    return row_give(r, (Str){(const char *)box, GEOM_BOX_BYTES});
}

/* A point, a line or a polygon in two dimensions, by the sides that the box has. */
STATUS geom_of_box(RowCall *r, const GeomBox *box, Geom *out);
/* Makes *io a geography: WGS 84 in place of no SRID, and longitudes and latitudes within their ranges. */
STATUS geom_to_geography(RowCall *r, Geom *io);
/* A negative SRID is the unknown one. 22023 above SRID_MAX. */
STATUS geom_set_srid(Ctx *cx, Geom *io, int64_t srid);
STATUS geom_same_srid(Ctx *cx, int32_t a, int32_t b); /* 22023 */
STATUS geom_check_depth(Ctx *cx, unsigned depth);     /* 54000; the root has the depth 1 */
#define GEOM_INVALID(cx, ...) err_set((cx)->err, ST_INVALID_PARAMETER_VALUE, __VA_ARGS__)

#endif
