/*
 * types/geometry/circles.c: operators and functions of circle. Comparisons with = < > are those of the areas.
 */
#include "types/geometry/plane.h"

#include "base/minmax.h"

Box circle_bounds(Circle circle)
{
    const Point at = circle.center;
    return (Box){{at.x + circle.radius, at.y + circle.radius}, {at.x - circle.radius, at.y - circle.radius}};
}

static double area(Calc *c, Circle p)
{
    return times(c, times(c, p.radius, p.radius), M_PI);
}

static bool differ(double a, double b)
{
    return a != b && fabs(a - b) > TOLERANCE;
}

static double apart(Calc *c, Circle p, Circle q)
{
    return distance(c, p.center, q.center);
}

/* The distance of two discs whose radii add up to `radii`. */
static double gap(Calc *c, Point a, Point b, double radii)
{
    const double between = minus(c, distance(c, a, b), radii);
    return MAX(0, between);
}

static double norm(Calc *c, Point p)
{
    return distance(c, p, (Point){0, 0});
}

static Box inscribed(Calc *c, Circle p)
{
    const double half = over(c, p.radius, sqrt(2.0));
    return (Box){sum(c, p.center, (Point){half, half}), difference(c, p.center, (Point){half, half})};
}

#define LOW(circle, axis) minus(c, (circle).center.axis, (circle).radius)
#define HIGH(circle, axis) plus(c, (circle).center.axis, (circle).radius)

/* clang-format off */
KERNEL2(k_cr_circle, Point, double, StrView, STORED(Circle, (Circle){a, b}))
OF_ONE(box_circle, Box, StrView, STORED(Circle, (Circle){center(c, p), distance(c, center(c, p), p.high)}))
OF_ONE(circle_box, Circle, StrView, BOX(inscribed(c, p)))
OF_ONE(circle_area, Circle, double, VALUE(area(c, p)))
OF_ONE(circle_center, Circle, Point, r = p.center;)
OF_ONE(circle_radius, Circle, double, r = p.radius;)
OF_ONE(circle_diameter, Circle, double, VALUE(times(c, p.radius, 2)))
OF_TWO(circle_eq, Circle, Circle, uint8_t, VALUE(near_eq(area(c, p), area(c, q))))
OF_TWO(circle_ne, Circle, Circle, uint8_t, VALUE(differ(area(c, p), area(c, q))))
OF_TWO(circle_lt, Circle, Circle, uint8_t, VALUE(near_lt(area(c, p), area(c, q))))
OF_TWO(circle_le, Circle, Circle, uint8_t, VALUE(near_le(area(c, p), area(c, q))))
OF_TWO(circle_gt, Circle, Circle, uint8_t, VALUE(near_gt(area(c, p), area(c, q))))
OF_TWO(circle_ge, Circle, Circle, uint8_t, VALUE(near_ge(area(c, p), area(c, q))))
OF_TWO(circle_same, Circle, Circle, uint8_t,
       r = (identical(p.radius, q.radius) || near_eq(p.radius, q.radius)) && same(p.center, q.center);)
OF_TWO(circle_overlap, Circle, Circle, uint8_t, VALUE(near_le(apart(c, p, q), plus(c, p.radius, q.radius))))
OF_TWO(circle_contain, Circle, Circle, uint8_t, VALUE(near_le(apart(c, p, q), minus(c, p.radius, q.radius))))
OF_TWO(circle_contained, Circle, Circle, uint8_t, VALUE(near_le(apart(c, p, q), minus(c, q.radius, p.radius))))
OF_TWO(circle_left, Circle, Circle, uint8_t, VALUE(near_lt(HIGH(p, x), LOW(q, x))))
OF_TWO(circle_overleft, Circle, Circle, uint8_t, VALUE(near_le(HIGH(p, x), HIGH(q, x))))
OF_TWO(circle_right, Circle, Circle, uint8_t, VALUE(near_gt(LOW(p, x), HIGH(q, x))))
OF_TWO(circle_overright, Circle, Circle, uint8_t, VALUE(near_ge(LOW(p, x), LOW(q, x))))
OF_TWO(circle_below, Circle, Circle, uint8_t, VALUE(near_lt(HIGH(p, y), LOW(q, y))))
OF_TWO(circle_overbelow, Circle, Circle, uint8_t, VALUE(near_le(HIGH(p, y), HIGH(q, y))))
OF_TWO(circle_above, Circle, Circle, uint8_t, VALUE(near_gt(LOW(p, y), HIGH(q, y))))
OF_TWO(circle_overabove, Circle, Circle, uint8_t, VALUE(near_ge(LOW(p, y), LOW(q, y))))
OF_TWO(circle_distance, Circle, Circle, double, VALUE(gap(c, p.center, q.center, plus(c, p.radius, q.radius))))
OF_TWO(dist_cpoint, Circle, Point, double, VALUE(gap(c, p.center, q, p.radius)))
OF_TWO(dist_pc, Point, Circle, double, VALUE(gap(c, p, q.center, q.radius)))
OF_TWO(circle_contain_pt, Circle, Point, uint8_t, VALUE(distance(c, p.center, q) <= p.radius))
OF_TWO(pt_contained_circle, Point, Circle, uint8_t, VALUE(distance(c, q.center, p) <= q.radius))
OF_TWO(circle_add_pt, Circle, Point, StrView, STORED(Circle, (Circle){sum(c, p.center, q), p.radius}))
OF_TWO(circle_sub_pt, Circle, Point, StrView, STORED(Circle, (Circle){difference(c, p.center, q), p.radius}))
OF_TWO(circle_mul_pt, Circle, Point, StrView,
       STORED(Circle, (Circle){product(c, p.center, q), times(c, p.radius, norm(c, q))}))
OF_TWO(circle_div_pt, Circle, Point, StrView,
       STORED(Circle, (Circle){quotient(c, p.center, q), over(c, p.radius, norm(c, q))}))

KERNEL_LIST(circle_kernel_list,
    ROW(cr_circle), ROW(box_circle), ROW(circle_box), ROW(circle_area), ROW(circle_center), ROW(circle_radius),
    ROW(circle_diameter), ROW(circle_eq), ROW(circle_ne), ROW(circle_lt), ROW(circle_le), ROW(circle_gt),
    ROW(circle_ge), ROW(circle_same), ROW(circle_overlap), ROW(circle_contain), ROW(circle_contained),
    ROW(circle_left), ROW(circle_overleft), ROW(circle_right), ROW(circle_overright), ROW(circle_below),
    ROW(circle_overbelow), ROW(circle_above), ROW(circle_overabove), ROW(circle_distance), ROW(dist_cpoint),
    ROW(dist_pc), ROW(circle_contain_pt), ROW(pt_contained_circle), ROW(circle_add_pt), ROW(circle_sub_pt),
    ROW(circle_mul_pt), ROW(circle_div_pt))
/* clang-format on */
