/*
 * types/geometry/lines.c: operators and functions of line and lseg.
 */
#include "types/geometry/plane.h"

#include "base/minmax.h"

/* ---- lines ---- */

static bool is_zero(double a)
{
    return near_eq(a, 0);
}

static double without_sign_of_zero(double a)
{
    return a == 0 ? 0 : a;
}

static Line line_of_slope(Calc *c, Point p, double m)
{
    if (isinf(m)) {
        return (Line){-1, 0, p.x};
    }
    return m == 0 ? (Line){0, -1, p.y} : (Line){m, -1, without_sign_of_zero(minus(c, p.y, times(c, m, p.x)))};
}

Line line_through(Calc *c, Point a, Point b)
{
    return line_of_slope(c, a, slope(c, a, b));
}

static double line_slope(Calc *c, Line l)
{
    return is_zero(l.a) ? 0 : is_zero(l.b) ? (double)INFINITY : over(c, l.a, -l.b);
}

static bool line_has(Calc *c, Line l, Point p)
{
    return is_zero(plus(c, plus(c, times(c, l.a, p.x), times(c, l.b, p.y)), l.c));
}

/* False for parallel lines, also for equal ones. */
static bool lines_cross(Calc *c, Line p, Line q, Point *out_point)
{
    const Line l = is_zero(p.b) ? q : p, m = is_zero(p.b) ? p : q;
    if (is_zero(l.b) || near_eq(m.a, times(c, l.a, over(c, m.b, l.b)))) {
        return false;
    }
    const double x =
        over(c, minus(c, times(c, l.b, m.c), times(c, m.b, l.c)), minus(c, times(c, l.a, m.b), times(c, m.a, l.b)));
    const double y = over(c, -plus(c, times(c, l.a, x), l.c), l.b);
    *out_point = (Point){without_sign_of_zero(x), without_sign_of_zero(y)};
    return true;
}

static bool lines_perpendicular(Calc *c, Line p, Line q)
{
    if (is_zero(p.a) || is_zero(q.a)) {
        return is_zero(is_zero(p.a) ? q.b : p.b);
    }
    return !is_zero(p.b) && !is_zero(q.b) && near_eq(over(c, times(c, p.a, q.a), times(c, p.b, q.b)), -1);
}

static bool lines_equal(Calc *c, Line p, Line q)
{
    if (isnan(p.a) || isnan(p.b) || isnan(p.c) || isnan(q.a) || isnan(q.b) || isnan(q.c)) {
        return identical(p.a, q.a) && identical(p.b, q.b) && identical(p.c, q.c);
    }
    const double ratio = !is_zero(q.a) ? over(c, p.a, q.a) : !is_zero(q.b) ? over(c, p.b, q.b) : 1;
    return near_eq(p.a, times(c, ratio, q.a)) && near_eq(p.b, times(c, ratio, q.b)) &&
           near_eq(p.c, times(c, ratio, q.c));
}

static bool have_ratio(double a, double b)
{
    return !is_zero(a) && !isnan(a) && !is_zero(b) && !isnan(b);
}

static double line_to_line(Calc *c, Line p, Line q)
{
    if (lines_cross(c, p, q, &(Point){0, 0})) {
        return 0;
    }
    const double ratio = have_ratio(p.a, q.a) ? over(c, p.a, q.a) : have_ratio(p.b, q.b) ? over(c, p.b, q.b) : 1;
    return over(c, fabs(minus(c, p.c, times(c, ratio, q.c))), distance(c, (Point){p.a, p.b}, (Point){0, 0}));
}

static double line_to_point(Calc *c, Line l, Point p, Point *out_point)
{
    const double normal = is_zero(l.a) ? (double)INFINITY : is_zero(l.b) ? 0 : over(c, l.b, l.a);
    *out_point = p;
    return lines_cross(c, line_of_slope(c, p, normal), l, out_point) ? distance(c, *out_point, p) : (double)NAN;
}

/* ---- segments ---- */

static double length(Calc *c, Segment s)
{
    return distance(c, s.from, s.to);
}

static double segment_slope(Calc *c, Segment s)
{
    return slope(c, s.from, s.to);
}

static double normal_slope(Calc *c, Segment s)
{
    if (near_eq(s.from.x, s.to.x)) {
        return 0;
    }
    return near_eq(s.from.y, s.to.y) ? (double)INFINITY
                                     : over(c, minus(c, s.from.x, s.to.x), minus(c, s.to.y, s.from.y));
}

bool segment_has(Calc *c, Segment s, Point p)
{
    return near_eq(distance(c, p, s.from) + distance(c, p, s.to), length(c, s));
}

/* A crossing at an end is exactly that end. */
static bool segment_crosses(Calc *c, Segment s, Line l, Point *out_point)
{
    Point at = {0, 0};
    if (!lines_cross(c, line_through(c, s.from, s.to), l, &at) || !segment_has(c, s, at)) {
        return false;
    }
    *out_point = same(s.from, at) ? s.from : same(s.to, at) ? s.to : at;
    return true;
}

bool segments_cross(Calc *c, Segment a, Segment b, Point *out_point)
{
    return segment_crosses(c, a, line_through(c, b.from, b.to), out_point) && segment_has(c, b, *out_point);
}

static double segment_to_line(Calc *c, Segment s, Line l, Point *out_point)
{
    if (segment_crosses(c, s, l, out_point)) {
        return 0;
    }
    const double first = line_to_point(c, l, s.from, out_point), second = line_to_point(c, l, s.to, out_point);
    *out_point = first < second ? s.from : s.to;
    return MIN(first, second);
}

double segment_to_point(Calc *c, Segment s, Point p, Point *out_point)
{
    (void)segment_to_line(c, s, line_of_slope(c, p, normal_slope(c, s)), out_point);
    return distance(c, *out_point, p);
}

typedef struct Nearest {
    double distance;
    Point point;
} Nearest;

/* NaN is farther than everything. */
static void keep_nearer(Nearest *io, double distance, const Point *point)
{
    if (!isnan(distance) && !(io->distance <= distance)) {
        *io = (Nearest){distance, *point};
    }
}

double segment_to_segment(Calc *c, Segment s, Segment other, Point *out_point)
{
    Nearest best = {0, {0, 0}};
    Point at = {0, 0};
    if (segments_cross(c, s, other, out_point)) {
        return 0;
    }
    best.distance = segment_to_point(c, s, other.from, &best.point);
    keep_nearer(&best, segment_to_point(c, s, other.to, &at), &at);
    keep_nearer(&best, segment_to_point(c, other, s.from, &at), &s.from);
    keep_nearer(&best, segment_to_point(c, other, s.to, &at), &s.to);
    *out_point = best.point;
    return best.distance;
}

/* ---- with boxes ---- */

enum { BOX_SIDES = 4 };

static Segment side_of(Box box, unsigned i)
{
    return (Segment){i % 2 == 0 ? box.low : box.high,
                     i < 2 ? (Point){box.low.x, box.high.y} : (Point){box.high.x, box.low.y}};
}

static bool line_meets_box(Calc *c, Line l, Box box)
{
    bool meets = false;
    for (unsigned i = 0; i < BOX_SIDES && !meets; i++) {
        meets = segment_crosses(c, side_of(box, i), l, &(Point){0, 0});
    }
    return meets;
}

static bool segment_meets_box(Calc *c, Segment s, Box box)
{
    if (!overlap(box_of_corners(s.from, s.to), box)) {
        return false;
    }
    bool meets = contains_point(box, s.from) || contains_point(box, s.to);
    for (unsigned i = 0; i < BOX_SIDES && !meets; i++) {
        meets = segments_cross(c, side_of(box, i), s, &(Point){0, 0});
    }
    return meets;
}

/* Of a segment that meets the box, the point nearest to its center counts. */
static double box_to_segment(Calc *c, Box box, Segment s, Point *out_point)
{
    Nearest best = {(double)NAN, {0, 0}};
    if (segment_meets_box(c, s, box)) {
        (void)segment_to_point(c, s, center(c, box), out_point);
        return 0;
    }
    for (unsigned i = 0; i < BOX_SIDES; i++) {
        keep_nearer(&best, segment_to_segment(c, side_of(box, i), s, out_point), out_point);
    }
    *out_point = best.point;
    return best.distance;
}

/* ---- kernels ---- */

#define ANY (&(Point){0, 0})
/* For a result r that the expression sets. */
#define POINT_IF(...) COMPUTE(const bool found, __VA_ARGS__) if (!found) NULL_RESULT

/* clang-format off */
OF_TWO(line_construct_pp, Point, Point, StrView,
       if (same(p, q)) { FAIL(ST_INVALID_PARAMETER_VALUE, "invalid line specification: must be two distinct points"); }
       STORED(Line, line_through(c, p, q)))
OF_ONE(line_horizontal, Line, uint8_t, r = is_zero(p.a);)
OF_ONE(line_vertical, Line, uint8_t, r = is_zero(p.b);)
OF_TWO(line_eq, Line, Line, uint8_t, VALUE(lines_equal(c, p, q)))
OF_TWO(line_intersect, Line, Line, uint8_t, VALUE(lines_cross(c, p, q, ANY)))
OF_TWO(line_parallel, Line, Line, uint8_t, VALUE(!lines_cross(c, p, q, ANY)))
OF_TWO(line_perp, Line, Line, uint8_t, VALUE(lines_perpendicular(c, p, q)))
OF_TWO(line_interpt, Line, Line, Point, POINT_IF(lines_cross(c, p, q, &r)))
OF_TWO(line_distance, Line, Line, double, VALUE(line_to_line(c, p, q)))
OF_TWO(dist_lp, Line, Point, double, VALUE(line_to_point(c, p, q, ANY)))
OF_TWO(dist_pl, Point, Line, double, VALUE(line_to_point(c, q, p, ANY)))
OF_TWO(close_pl, Point, Line, Point, POINT_IF(!isnan(line_to_point(c, q, p, &r))))
OF_TWO(on_pl, Point, Line, uint8_t, VALUE(line_has(c, q, p)))
OF_TWO(inter_lb, Line, Box, uint8_t, VALUE(line_meets_box(c, p, q)))

OF_TWO(lseg_construct, Point, Point, StrView, STORED(Segment, (Segment){p, q}))
OF_ONE(box_diagonal, Box, StrView, STORED(Segment, (Segment){p.high, p.low}))
OF_ONE(lseg_center, Segment, Point, VALUE(center(c, (Box){p.from, p.to})))
OF_ONE(lseg_length, Segment, double, VALUE(length(c, p)))
OF_ONE(lseg_horizontal, Segment, uint8_t, r = near_eq(p.from.y, p.to.y);)
OF_ONE(lseg_vertical, Segment, uint8_t, r = near_eq(p.from.x, p.to.x);)
OF_TWO(lseg_eq, Segment, Segment, uint8_t, r = same(p.from, q.from) && same(p.to, q.to);)
OF_TWO(lseg_ne, Segment, Segment, uint8_t, r = !same(p.from, q.from) || !same(p.to, q.to);)
OF_TWO(lseg_lt, Segment, Segment, uint8_t, VALUE(near_lt(length(c, p), length(c, q))))
OF_TWO(lseg_le, Segment, Segment, uint8_t, VALUE(near_le(length(c, p), length(c, q))))
OF_TWO(lseg_gt, Segment, Segment, uint8_t, VALUE(near_gt(length(c, p), length(c, q))))
OF_TWO(lseg_ge, Segment, Segment, uint8_t, VALUE(near_ge(length(c, p), length(c, q))))
OF_TWO(lseg_parallel, Segment, Segment, uint8_t, VALUE(near_eq(segment_slope(c, p), segment_slope(c, q))))
OF_TWO(lseg_perp, Segment, Segment, uint8_t, VALUE(near_eq(segment_slope(c, p), normal_slope(c, q))))
OF_TWO(lseg_intersect, Segment, Segment, uint8_t, VALUE(segments_cross(c, p, q, ANY)))
OF_TWO(lseg_interpt, Segment, Segment, Point, POINT_IF(segments_cross(c, p, q, &r)))
OF_TWO(lseg_distance, Segment, Segment, double, VALUE(segment_to_segment(c, p, q, ANY)))
OF_TWO(close_lseg, Segment, Segment, Point,
       POINT_IF(segment_slope(c, p) != segment_slope(c, q) && !isnan(segment_to_segment(c, q, p, &r))))
OF_TWO(dist_sp, Segment, Point, double, VALUE(segment_to_point(c, p, q, ANY)))
OF_TWO(dist_ps, Point, Segment, double, VALUE(segment_to_point(c, q, p, ANY)))
OF_TWO(close_ps, Point, Segment, Point, POINT_IF(!isnan(segment_to_point(c, q, p, &r))))
OF_TWO(on_ps, Point, Segment, uint8_t, VALUE(segment_has(c, q, p)))
OF_TWO(dist_sl, Segment, Line, double, VALUE(segment_to_line(c, p, q, ANY)))
OF_TWO(dist_ls, Line, Segment, double, VALUE(segment_to_line(c, q, p, ANY)))
OF_TWO(close_ls, Line, Segment, Point,
       POINT_IF(segment_slope(c, q) != line_slope(c, p) && !isnan(segment_to_line(c, q, p, &r))))
OF_TWO(inter_sl, Segment, Line, uint8_t, VALUE(segment_crosses(c, p, q, ANY)))
OF_TWO(on_sl, Segment, Line, uint8_t, VALUE(line_has(c, q, p.from) && line_has(c, q, p.to)))
OF_TWO(dist_sb, Segment, Box, double, VALUE(box_to_segment(c, q, p, ANY)))
OF_TWO(dist_bs, Box, Segment, double, VALUE(box_to_segment(c, p, q, ANY)))
OF_TWO(close_sb, Segment, Box, Point, POINT_IF(!isnan(box_to_segment(c, q, p, &r))))
OF_TWO(inter_sb, Segment, Box, uint8_t, VALUE(segment_meets_box(c, p, q)))
OF_TWO(on_sb, Segment, Box, uint8_t, r = contains_point(q, p.from) && contains_point(q, p.to);)

KERNEL_LIST(line_kernel_list,
    ROW(line_construct_pp), ROW(line_horizontal), ROW(line_vertical), ROW(line_eq), ROW(line_intersect),
    ROW(line_parallel), ROW(line_perp), ROW(line_interpt), ROW(line_distance), ROW(dist_lp), ROW(dist_pl),
    ROW(close_pl), ROW(on_pl), ROW(inter_lb), ROW(lseg_construct), ROW(box_diagonal), ROW(lseg_center),
    ROW(lseg_length), ROW(lseg_horizontal), ROW(lseg_vertical), ROW(lseg_eq), ROW(lseg_ne), ROW(lseg_lt),
    ROW(lseg_le), ROW(lseg_gt), ROW(lseg_ge), ROW(lseg_parallel), ROW(lseg_perp), ROW(lseg_intersect),
    ROW(lseg_interpt), ROW(lseg_distance), ROW(close_lseg), ROW(dist_sp), ROW(dist_ps), ROW(close_ps), ROW(on_ps),
    ROW(dist_sl), ROW(dist_ls), ROW(close_ls), ROW(inter_sl), ROW(on_sl), ROW(dist_sb), ROW(dist_bs), ROW(close_sb),
    ROW(inter_sb), ROW(on_sb))
/* clang-format on */
