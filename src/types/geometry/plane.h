/*
 * types/geometry/plane.h: the arithmetic that the geometric operators share. Private.
 *
 * Comparisons have PostgreSQL's tolerance, so they are not transitive. Arithmetic fails where that of float8 does: the
 * first error is kept in a Calc, and looked at once for a row.
 */
#ifndef RDB_TYPES_GEOMETRY_PLANE_H
#define RDB_TYPES_GEOMETRY_PLANE_H

#include <math.h>

#include "types/geometry/geometry.h"
#include "types/kernels.h"

/* ---- coordinates ---- */

#define TOLERANCE 1e-6

/* Returns whether a = b within TOLERANCE. */
static inline bool near_eq(double a, double b)
{
    return a == b || fabs(a - b) <= TOLERANCE;
}
/* Returns whether a is less than b by more than TOLERANCE. */
static inline bool near_lt(double a, double b)
{
    return a + TOLERANCE < b;
}
/* Returns whether a <= b within TOLERANCE. */
static inline bool near_le(double a, double b)
{
    return a <= b + TOLERANCE;
}
/* Returns whether a is greater than b by more than TOLERANCE. */
static inline bool near_gt(double a, double b)
{
    return near_lt(b, a);
}
/* Returns whether a >= b within TOLERANCE. */
static inline bool near_ge(double a, double b)
{
    return near_le(b, a);
}

typedef struct Calc {
    Ctx *cx;
    Status status;
} Calc;

/* Checks for interrupts, once for each step of a loop. Returns false if `c` has an error or was interrupted. */
static inline bool goes_on(Calc *c)
{
    c->status = c->status == ST_OK ? ctx_work(c->cx, WORK_CACHE_MISS) : c->status;
    return c->status == ST_OK;
}

/* Returns `result`, and records error 22003 in `c` if `overflow` or `underflow` is set and it has no error yet. */
static inline double checked(Calc *c, double result, bool overflow, bool underflow)
{
    if (c->status == ST_OK && (overflow || underflow)) {
        c->status = err_set(c->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: %s",
                            overflow ? "overflow" : "underflow");
    }
    return result;
}
/* Returns a + b, and records an overflow in `c`. */
static inline double plus(Calc *c, double a, double b)
{
    return checked(c, a + b, isinf(a + b) && !isinf(a) && !isinf(b), false);
}
/* Returns a - b, and records an overflow in `c`. */
static inline double minus(Calc *c, double a, double b)
{
    return plus(c, a, -b);
}
/* Returns a * b, and records an overflow or underflow in `c`. */
static inline double times(Calc *c, double a, double b)
{
    const double r = a * b;
    return checked(c, r, isinf(r) && !isinf(a) && !isinf(b), r == 0 && a != 0 && b != 0);
}
/* Returns a / b, and records an overflow, underflow or division by zero in `c`. A zero divisor gives NaN. */
static inline double over(Calc *c, double a, double b)
{
    if (b == 0) {
        if (c->status == ST_OK && !isnan(a)) {
            c->status = err_set(c->cx->err, ST_DIVISION_BY_ZERO, "division by zero");
        }
        return (double)NAN;
    }
    const double r = a / b;
    return checked(c, r, isinf(r) && !isinf(a), r == 0 && a != 0 && !isinf(b));
}

/* ---- points; products and quotients are those of complex numbers ---- */

/* Returns whether two numbers are exactly equal or both NaN. */
static inline bool identical(double a, double b)
{
    return a == b || (isnan(a) && isnan(b));
}

/* Returns whether two points are equal within TOLERANCE. If a coordinate is NaN, they must be identical. */
static inline bool same(Point a, Point b)
{
    if (isnan(a.x) || isnan(a.y) || isnan(b.x) || isnan(b.y)) {
        return identical(a.x, b.x) && identical(a.y, b.y);
    }
    return near_eq(a.x, b.x) && near_eq(a.y, b.y);
}

/* Returns the sum of two points. */
static inline Point sum(Calc *c, Point a, Point b)
{
    return (Point){plus(c, a.x, b.x), plus(c, a.y, b.y)};
}

/* Returns the point a - b. */
static inline Point difference(Calc *c, Point a, Point b)
{
    return (Point){minus(c, a.x, b.x), minus(c, a.y, b.y)};
}

/* Returns the product of two points as complex numbers. */
static inline Point product(Calc *c, Point a, Point b)
{
    return (Point){minus(c, times(c, a.x, b.x), times(c, a.y, b.y)), plus(c, times(c, a.x, b.y), times(c, a.y, b.x))};
}

/* Returns a / b as complex numbers. */
static inline Point quotient(Calc *c, Point a, Point b)
{
    const double norm = plus(c, times(c, b.x, b.x), times(c, b.y, b.y));
    const Point p = product(c, a, (Point){b.x, -b.y});
    const double y = over(c, p.y, norm);
    return (Point){over(c, p.x, norm), y};
}

/* Returns the Euclidean distance of two points. hypot() would differ from PostgreSQL 15 in the last digit. */
static inline double distance(Calc *c, Point a, Point b)
{
    const Point d = difference(c, a, b);
    if (isinf(d.x) || isinf(d.y)) {
        return (double)INFINITY;
    }
    if (isnan(d.x) || isnan(d.y)) {
        return (double)NAN;
    }
    const double longer = fmax(fabs(d.x), fabs(d.y));
    const double shorter = fmin(fabs(d.x), fabs(d.y));
    if (shorter == 0) {
        return longer;
    }
    const double ratio = shorter / longer;
    const double square = ratio * ratio;
    return times(c, longer, sqrt(1 + square));
}

/* Returns the slope of the line through two points: infinity if it is vertical and 0 if horizontal, within
 * TOLERANCE. */
static inline double slope(Calc *c, Point a, Point b)
{
    if (near_eq(a.x, b.x)) {
        return (double)INFINITY;
    }
    return near_eq(a.y, b.y) ? 0 : over(c, minus(c, a.y, b.y), minus(c, a.x, b.x));
}

/* ---- boxes ---- */

/* Returns the center of a box. */
static inline Point center(Calc *c, Box box)
{
    const Point twice = sum(c, box.high, box.low);
    return (Point){over(c, twice.x, 2), over(c, twice.y, 2)};
}

/* Returns whether two boxes overlap or touch, within TOLERANCE. */
static inline bool overlap(Box a, Box b)
{
    return near_le(a.low.x, b.high.x) && near_le(b.low.x, a.high.x) && near_le(a.low.y, b.high.y) &&
           near_le(b.low.y, a.high.y);
}

/* Returns whether box `a` contains box `b`, within TOLERANCE. */
static inline bool contains(Box a, Box b)
{
    return near_ge(a.high.x, b.high.x) && near_le(a.low.x, b.low.x) && near_ge(a.high.y, b.high.y) &&
           near_le(a.low.y, b.low.y);
}

/* Returns whether the point lies in the box or on its edge, without tolerance. */
static inline bool contains_point(Box box, Point p)
{
    return box.high.x >= p.x && box.low.x <= p.x && box.high.y >= p.y && box.low.y <= p.y;
}

/* ---- lines.c ---- */

/* Returns the line through two points. */
Line line_through(Calc *c, Point a, Point b);
/* Returns whether the point lies on the segment, within TOLERANCE. */
bool segment_has(Calc *c, Segment s, Point p);
/* Returns whether two segments intersect, and if so sets *out_point to the intersection. */
bool segments_cross(Calc *c, Segment a, Segment b, Point *out_point);
/* Returns the distance from `s` to `p`, and sets *out_point to the closest point of `s`. */
double segment_to_point(Calc *c, Segment s, Point p, Point *out_point);
/* Returns the distance between two segments, and sets *out_point to the closest point of `s`. */
double segment_to_segment(Calc *c, Segment s, Segment other, Point *out_point);

/* ---- kernels: in their expressions c is a Calc ---- */

#define COMPUTE(result, ...)                                                                                           \
    Calc calc = {fx->cx, ST_OK};                                                                                       \
    Calc *c = &calc;                                                                                                   \
    result = (__VA_ARGS__);                                                                                            \
    FAIL_IF(c->status);
#define VALUE(...) COMPUTE(r, __VA_ARGS__)
#define BOX(...) COMPUTE(const Box box, __VA_ARGS__) FAIL_IF(box_store(fx, box, &out->heap, &r));
#define STORED(T, ...) COMPUTE(const T made, __VA_ARGS__) RESULT_STR((const char *)&made, sizeof made);

/* Kernels whose arguments, of the types A and B above, are p and q. */
#define HELD_Point Point
#define HELD_Box StrView
#define HELD_Line StrView
#define HELD_Segment StrView
#define HELD_Circle StrView
#define HELD_GeoPath StrView
#define LOAD_Point(v) (v)
#define LOAD_Box(v) box_load(&(v))
#define LOAD_Line(v) line_load(&(v))
#define LOAD_Segment(v) segment_load(&(v))
#define LOAD_Circle(v) circle_load(&(v))
#define LOAD_GeoPath(v) path_load(&(v))
#define OF_ONE(name, A, TR, ...) KERNEL1(k_##name, HELD_##A, TR, const A p = LOAD_##A(a); __VA_ARGS__)
#define OF_TWO(name, A, B, TR, ...)                                                                                    \
    KERNEL2(k_##name, HELD_##A, HELD_##B, TR, const A p = LOAD_##A(a); const B q = LOAD_##B(b); __VA_ARGS__)
#define ROW(name) K_F4(#name, k_##name)

#endif
