/*
 * types/geometry/geometry.h: the geometric types. None has an order, a hash or a key.
 *
 * A point is a P_I128: x, then y, as little-endian IEEE doubles. A box is a P_STR of 32 bytes without alignment: its upper
 * right corner, then its lower left one. Input sorts the coordinates so; an assignment to a corner does not, as in PostgreSQL.
 * A line, a segment (lseg) and a circle are P_STR with the bytes of their structs. A path and a polygon are one byte, 1 if
 * it is closed, and then at least one point.
 */
#ifndef RDB_TYPES_GEOMETRY_H
#define RDB_TYPES_GEOMETRY_H

#include "types/ops.h"

enum {
    OID_POINT = 600,
    OID_LSEG = 601,
    OID_PATH = 602,
    OID_BOX = 603,
    OID_POLYGON = 604,
    OID_LINE = 628,
    OID_CIRCLE = 718
};

typedef struct Point {
    double x, y;
} Point;
STATIC_ASSERT(sizeof(Point) == 16, "a point is 16 bytes");

typedef struct Box {
    Point high, low;
} Box;
STATIC_ASSERT(sizeof(Box) == 32, "a box is 32 bytes");

/* a x + b y + c = 0 */
typedef struct Line {
    double a, b, c;
} Line;
STATIC_ASSERT(sizeof(Line) == 24, "a line is 24 bytes");

typedef struct Segment {
    Point from, to;
} Segment;
STATIC_ASSERT(sizeof(Segment) == 32, "a segment is 32 bytes");

typedef struct Circle {
    Point center;
    double radius;
} Circle;
STATIC_ASSERT(sizeof(Circle) == 24, "a circle is 24 bytes");

/* A stored path or polygon. */
typedef struct GeoPath {
    const char *points;
    uint32_t n;
    bool is_closed;
} GeoPath;

extern const TypeOps POINT_OPS, BOX_OPS, LINE_OPS, LSEG_OPS, CIRCLE_OPS, GEO_PATH_OPS;

#define GEOMETRY_LOAD(T, name)                                                                                         \
    static inline T name(const StrView *v)                                                                             \
    {                                                                                                                  \
        T value;                                                                                                       \
        ASSERT(v->len == sizeof value);                                                                                \
        memcpy(&value, v->ptr, sizeof value);                                                                          \
        return value;                                                                                                  \
    }
GEOMETRY_LOAD(Box, box_load)
GEOMETRY_LOAD(Line, line_load)
GEOMETRY_LOAD(Segment, segment_load)
GEOMETRY_LOAD(Circle, circle_load)

/* Returns a view of a stored path or polygon. */
static inline GeoPath path_load(const StrView *v)
{
    ASSERT(v->len > sizeof(Point) && v->len % sizeof(Point) == 1);
    return (GeoPath){v->ptr + 1, (uint32_t)(v->len / sizeof(Point)), v->ptr[0] != 0};
}

/* Returns point i of the path, counted from 0. */
static inline Point path_point(GeoPath path, uint32_t i)
{
    Point point;
    ASSERT(i < path.n);
    memcpy(&point, path.points + (size_t)i * sizeof point, sizeof point);
    return point;
}

/* Makes a path of n points, which the caller then sets with path_set. 54000 for too many. */
STATUS path_new(Ctx *cx, size_t n, bool is_closed, Arena *heap, char **out_bytes);
/* Sets point i, from 0, in the bytes that path_new allocated. */
static inline void path_set(char *bytes, size_t i, Point point)
{
    memcpy(bytes + 1 + i * sizeof point, &point, sizeof point);
}
/* Returns the bytes from path_new as a value, once all n points are set. */
static inline StrView path_value(const char *bytes, size_t n)
{
    return strview_make(bytes, (uint32_t)(1 + n * sizeof(Point)));
}
/* Returns the bounding box of a path or polygon. */
Box path_bounds(GeoPath path);
/* Returns the bounding box of a circle. */
Box circle_bounds(Circle circle);

/* Stores a box as a value in `heap`. */
STATUS box_store(FnCtx *fx, Box box, Arena *heap, StrView *out);
/* Returns the box that has these opposite corners. NaN counts as the largest coordinate. */
Box box_of_corners(Point a, Point b);

#endif
