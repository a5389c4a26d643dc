/*
 * types/geometry/operators.c: operators, functions and casts of point and box.
 *
 * Comparisons of boxes with = < > are those of their areas.
 */
#include "types/geometry/plane.h"

#include "base/minmax.h"

static double area(Calc *c, Box box)
{
    const Point size = difference(c, box.high, box.low);
    return times(c, size.x, size.y);
}

/* Of equal coordinates, such as 0 and -0, these take the second. */
static Point upper(Point a, Point b)
{
    return box_of_corners(b, a).high;
}
static Point lower(Point a, Point b)
{
    return box_of_corners(a, b).low;
}
static Box spanned(Point a, Point b)
{
    return box_of_corners(b, a);
}

static double clamp(double v, double low, double high)
{
    if (isnan(low) || isnan(high)) {
        return (double)NAN;
    }
    return v < low ? low : MIN(high, v);
}

static Point closest(Box box, Point p)
{
    box = box_of_corners(box.high, box.low);
    return (Point){clamp(p.x, box.low.x, box.high.x), clamp(p.y, box.low.y, box.high.y)};
}

static double distance_to_box(Calc *c, Box box, Point p)
{
    return contains_point(box, p) ? 0 : distance(c, closest(box, p), p);
}

/* ---- kernels: the boxes among the arguments a and b are p and q ---- */

#define OF_POINTS(name, TR, ...) KERNEL2(name, Point, Point, TR, __VA_ARGS__)
#define OF_BOX(name, TR, ...) KERNEL1(name, StrView, TR, const Box p = box_load(&a); __VA_ARGS__)
#define OF_BOXES(name, TR, ...)                                                                                        \
    KERNEL2(name, StrView, StrView, TR, const Box p = box_load(&a); const Box q = box_load(&b); __VA_ARGS__)
#define OF_BOX_POINT(name, TR, ...) KERNEL2(name, StrView, Point, TR, const Box p = box_load(&a); __VA_ARGS__)
#define OF_POINT_BOX(name, TR, ...) KERNEL2(name, Point, StrView, TR, const Box q = box_load(&b); __VA_ARGS__)

/* clang-format off */
KERNEL2(k_construct_point, double, double, Point, r.x = a; r.y = b;)
KERNEL1(k_point_box, Point, StrView, BOX((Box){a, a}))
OF_POINTS(k_point_left, uint8_t, r = near_lt(a.x, b.x);)
OF_POINTS(k_point_right, uint8_t, r = near_gt(a.x, b.x);)
OF_POINTS(k_point_below, uint8_t, r = near_lt(a.y, b.y);)
OF_POINTS(k_point_above, uint8_t, r = near_gt(a.y, b.y);)
OF_POINTS(k_point_vert, uint8_t, r = near_eq(a.x, b.x);)
OF_POINTS(k_point_horiz, uint8_t, r = near_eq(a.y, b.y);)
OF_POINTS(k_point_eq, uint8_t, r = same(a, b);)
OF_POINTS(k_point_ne, uint8_t, r = !same(a, b);)
OF_POINTS(k_point_distance, double, VALUE(distance(c, a, b)))
OF_POINTS(k_point_slope, double, VALUE(slope(c, a, b)))
OF_POINTS(k_point_add, Point, VALUE(sum(c, a, b)))
OF_POINTS(k_point_sub, Point, VALUE(difference(c, a, b)))
OF_POINTS(k_point_mul, Point, VALUE(product(c, a, b)))
OF_POINTS(k_point_div, Point, VALUE(quotient(c, a, b)))
OF_POINTS(k_points_box, StrView, BOX(spanned(a, b)))

OF_BOX(k_box_area, double, VALUE(area(c, p)))
OF_BOX(k_box_width, double, VALUE(minus(c, p.high.x, p.low.x)))
OF_BOX(k_box_height, double, VALUE(minus(c, p.high.y, p.low.y)))
OF_BOX(k_box_center, Point, VALUE(center(c, p)))

OF_BOXES(k_box_eq, uint8_t, VALUE(near_eq(area(c, p), area(c, q))))
OF_BOXES(k_box_lt, uint8_t, VALUE(near_lt(area(c, p), area(c, q))))
OF_BOXES(k_box_le, uint8_t, VALUE(near_le(area(c, p), area(c, q))))
OF_BOXES(k_box_gt, uint8_t, VALUE(near_gt(area(c, p), area(c, q))))
OF_BOXES(k_box_ge, uint8_t, VALUE(near_ge(area(c, p), area(c, q))))
OF_BOXES(k_box_same, uint8_t, r = same(p.high, q.high) && same(p.low, q.low);)
OF_BOXES(k_box_overlap, uint8_t, r = overlap(p, q);)
OF_BOXES(k_box_contain, uint8_t, r = contains(p, q);)
OF_BOXES(k_box_contained, uint8_t, r = contains(q, p);)
OF_BOXES(k_box_left, uint8_t, r = near_lt(p.high.x, q.low.x);)
OF_BOXES(k_box_overleft, uint8_t, r = near_le(p.high.x, q.high.x);)
OF_BOXES(k_box_right, uint8_t, r = near_gt(p.low.x, q.high.x);)
OF_BOXES(k_box_overright, uint8_t, r = near_ge(p.low.x, q.low.x);)
OF_BOXES(k_box_below, uint8_t, r = near_lt(p.high.y, q.low.y);)
OF_BOXES(k_box_overbelow, uint8_t, r = near_le(p.high.y, q.high.y);)
OF_BOXES(k_box_below_eq, uint8_t, r = near_le(p.high.y, q.low.y);)
OF_BOXES(k_box_above, uint8_t, r = near_gt(p.low.y, q.high.y);)
OF_BOXES(k_box_overabove, uint8_t, r = near_ge(p.low.y, q.low.y);)
OF_BOXES(k_box_above_eq, uint8_t, r = near_ge(p.low.y, q.high.y);)
OF_BOXES(k_box_distance, double, VALUE(distance(c, center(c, p), center(c, q))))
OF_BOXES(k_boxes_bound_box, StrView, BOX((Box){upper(p.high, q.high), lower(p.low, q.low)}))
OF_BOXES(k_box_intersect, StrView, if (!overlap(p, q)) NULL_RESULT BOX((Box){lower(p.high, q.high), upper(p.low, q.low)}))

OF_BOX_POINT(k_box_add, StrView, BOX((Box){sum(c, p.high, b), sum(c, p.low, b)}))
OF_BOX_POINT(k_box_sub, StrView, BOX((Box){difference(c, p.high, b), difference(c, p.low, b)}))
OF_BOX_POINT(k_box_mul, StrView, BOX(spanned(product(c, p.high, b), product(c, p.low, b))))
OF_BOX_POINT(k_box_div, StrView, BOX(spanned(quotient(c, p.high, b), quotient(c, p.low, b))))
OF_BOX_POINT(k_box_contain_pt, uint8_t, r = contains_point(p, b);)
OF_BOX_POINT(k_dist_bp, double, VALUE(distance_to_box(c, p, b)))
OF_POINT_BOX(k_on_pb, uint8_t, r = contains_point(q, a);)
OF_POINT_BOX(k_dist_pb, double, VALUE(distance_to_box(c, q, a)))
OF_POINT_BOX(k_close_pb, Point, r = closest(q, a); if (isnan(r.x) || isnan(r.y)) NULL_RESULT)

KERNEL_LIST(geometry_kernel_list,
    K("construct_point", k_construct_point), K("point_box", k_point_box), K("point_left", k_point_left), K("point_right", k_point_right), K("point_below", k_point_below), K("point_above", k_point_above),
    K("point_vert", k_point_vert), K("point_horiz", k_point_horiz), K("point_eq", k_point_eq), K("point_ne", k_point_ne), K("point_distance", k_point_distance), K("point_slope", k_point_slope),
    K("point_add", k_point_add), K("point_sub", k_point_sub), K("point_mul", k_point_mul), K("point_div", k_point_div), K("points_box", k_points_box), K("box_area", k_box_area), K("box_width", k_box_width),
    K("box_height", k_box_height), K("box_center", k_box_center), K("box_eq", k_box_eq), K("box_lt", k_box_lt), K("box_le", k_box_le), K("box_gt", k_box_gt), K("box_ge", k_box_ge), K("box_same", k_box_same),
    K("box_overlap", k_box_overlap), K("box_contain", k_box_contain), K("box_contained", k_box_contained), K("box_left", k_box_left), K("box_overleft", k_box_overleft), K("box_right", k_box_right),
    K("box_overright", k_box_overright), K("box_below", k_box_below), K("box_overbelow", k_box_overbelow), K("box_below_eq", k_box_below_eq), K("box_above", k_box_above), K("box_overabove", k_box_overabove),
    K("box_above_eq", k_box_above_eq), K("box_distance", k_box_distance), K("boxes_bound_box", k_boxes_bound_box), K("box_intersect", k_box_intersect), K("box_add", k_box_add), K("box_sub", k_box_sub),
    K("box_mul", k_box_mul), K("box_div", k_box_div), K("box_contain_pt", k_box_contain_pt), K("dist_bp", k_dist_bp), K("on_pb", k_on_pb), K("dist_pb", k_dist_pb), K("close_pb", k_close_pb))
/* clang-format on */
