/*
 * types/geometry/paths.c: operators and functions of path and polygon. A polygon is a closed path with what it encloses.
 *
 * Those of two values try all pairs of their edges.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "types/geometry/plane.h"

#define ANY (&(Point){0, 0})

/* ---- edges ---- */

/* Edge i ends at point i, so an open path has no edge 0. */
static uint32_t first_edge(GeoPath p)
{
    return p.is_closed ? 0 : 1;
}

static Segment edge(GeoPath p, uint32_t i)
{
    return (Segment){path_point(p, (i > 0 ? i : p.n) - 1), path_point(p, i)};
}

Box path_bounds(GeoPath path)
{
    Box bounds = {path_point(path, 0), path_point(path, 0)};
    for (uint32_t i = 1; i < path.n; i++) {
        const Point p = path_point(path, i);
        bounds = (Box){box_of_corners(bounds.high, p).high, box_of_corners(p, bounds.low).low};
    }
    return bounds;
}

static double length(Calc *c, GeoPath p)
{
    double total = 0;
    for (uint32_t i = first_edge(p); i < p.n && goes_on(c); i++) {
        total = plus(c, total, distance(c, edge(p, i).from, edge(p, i).to));
    }
    return total;
}

static double area(Calc *c, GeoPath p)
{
    double twice = 0;
    for (uint32_t i = 1; i <= p.n && goes_on(c); i++) {
        const Segment s = edge(p, i % p.n);
        twice = minus(c, plus(c, twice, times(c, s.from.x, s.to.y)), times(c, s.from.y, s.to.x));
    }
    return over(c, fabs(twice), 2);
}

static bool edges_cross(Calc *c, GeoPath p, GeoPath q)
{
    bool cross = false;
    if (!overlap(path_bounds(p), path_bounds(q))) {
        return false;
    }
    for (uint32_t i = first_edge(p); i < p.n && !cross && goes_on(c); i++) {
        for (uint32_t k = first_edge(q); k < q.n && !cross && goes_on(c); k++) {
            cross = segments_cross(c, edge(p, i), edge(q, k), ANY);
        }
    }
    return cross;
}

/* ---- distances; fmin passes over NaN, which stands for "none so far" ---- */

static double edges_to_point(Calc *c, GeoPath p, Point q)
{
    double least = first_edge(p) < p.n ? (double)NAN : 0;
    for (uint32_t i = first_edge(p); i < p.n && goes_on(c); i++) {
        least = fmin(least, segment_to_point(c, edge(p, i), q, ANY));
    }
    return least;
}

static double edges_to_edges(Calc *c, GeoPath p, GeoPath q)
{
    double least = (double)NAN;
    for (uint32_t i = first_edge(p); i < p.n && goes_on(c); i++) {
        for (uint32_t k = first_edge(q); k < q.n && goes_on(c); k++) {
            least = fmin(least, segment_to_segment(c, edge(p, i), edge(q, k), ANY));
        }
    }
    return least;
}

/* ---- what a closed path encloses ---- */

static bool is_between(double a, double end, double other_end)
{
    return near_ge(a, fmin(end, other_end)) && near_le(a, fmax(end, other_end));
}

/* By the winding number; the boundary belongs to it. */
static bool encloses(Calc *c, GeoPath p, Point q)
{
    int64_t winding = 0;
    for (uint32_t i = 0; i < p.n && goes_on(c); i++) {
        const Point a = difference(c, edge(p, i).from, q), b = difference(c, edge(p, i).to, q);
        const double turn = a.x * b.y - a.y * b.x;
        if (near_eq(turn, 0) && is_between(0, a.x, b.x) && is_between(0, a.y, b.y)) {
            return true;
        }
        winding += (a.y <= 0 && b.y > 0 && turn > 0) - (a.y > 0 && b.y <= 0 && turn < 0);
    }
    return winding != 0;
}

static bool is_on(Calc *c, GeoPath p, Point q)
{
    bool is = p.is_closed && encloses(c, p, q);
    for (uint32_t i = 1; i < p.n && !p.is_closed && !is && goes_on(c); i++) {
        is = segment_has(c, edge(p, i), q);
    }
    return is;
}

static Point along(Segment s, double share)
{
    return (Point){s.from.x + share * (s.to.x - s.from.x), s.from.y + share * (s.to.y - s.from.y)};
}

/* The least share of the segment beyond `after` at which it meets the polygon's boundary; 1 if there is none. */
static double next_meeting(Calc *c, GeoPath p, Segment s, double after)
{
    const double whole = distance(c, s.from, s.to);
    double next = 1;
    for (uint32_t i = 0; i < p.n && goes_on(c); i++) {
        Point at = path_point(p, i);
        if (segment_has(c, s, at) || segments_cross(c, s, edge(p, i), &at)) {
            const double share = distance(c, s.from, at) / whole;
            next = share > after && share < next ? share : next;
        }
    }
    return next;
}

/* The middle of such a piece may be rounded to the outside. */
static bool is_part_of_edge(Calc *c, GeoPath p, Segment s)
{
    bool is = false;
    for (uint32_t i = 0; i < p.n && !is && goes_on(c); i++) {
        is = segment_has(c, edge(p, i), s.from) && segment_has(c, edge(p, i), s.to);
    }
    return is;
}

/* Between two meetings with the boundary a segment is inside or outside as a whole. */
static bool encloses_segment(Calc *c, GeoPath p, Segment s)
{
    bool inside = encloses(c, p, s.to);
    double from = 0;
    while (inside && from < 1 && goes_on(c)) {
        const double to = next_meeting(c, p, s, from);
        inside =
            encloses(c, p, along(s, (from + to) / 2)) || is_part_of_edge(c, p, (Segment){along(s, from), along(s, to)});
        from = to;
    }
    return inside;
}

static bool encloses_polygon(Calc *c, GeoPath p, GeoPath q)
{
    bool inside = contains(path_bounds(p), path_bounds(q));
    for (uint32_t i = 0; i < q.n && inside && goes_on(c); i++) {
        inside = encloses_segment(c, p, edge(q, i));
    }
    return inside;
}

static bool polygons_overlap(Calc *c, GeoPath p, GeoPath q)
{
    return overlap(path_bounds(p), path_bounds(q)) &&
           (edges_cross(c, p, q) || encloses(c, q, path_point(p, 0)) || encloses(c, p, path_point(q, 0)));
}

static double polygon_to_disc(Calc *c, GeoPath p, Point at, double radius)
{
    const double gap = encloses(c, p, at) ? 0 : minus(c, edges_to_point(c, p, at), radius);
    return MAX(0, gap);
}

/* The same points in the same cycle, in either direction. */
static bool same_polygon(Calc *c, GeoPath p, GeoPath q)
{
    for (uint32_t start = 0; p.n == q.n && start < p.n; start++) {
        bool forward = true, backward = true;
        for (uint32_t i = 0; i < p.n && (forward || backward) && goes_on(c); i++) {
            forward = forward && same(path_point(p, i), path_point(q, (start + i) % p.n));
            backward = backward && same(path_point(p, i), path_point(q, (start + p.n - i) % p.n));
        }
        if (forward || backward) {
            return true;
        }
    }
    return false;
}

/* Around the mean of the points, at their mean distance. */
static Circle mean_circle(Calc *c, GeoPath p)
{
    Circle mean = {{0, 0}, 0};
    for (uint32_t i = 0; i < p.n && goes_on(c); i++) {
        mean.center = sum(c, mean.center, path_point(p, i));
    }
    mean.center = (Point){over(c, mean.center.x, p.n), over(c, mean.center.y, p.n)};
    for (uint32_t i = 0; i < p.n && goes_on(c); i++) {
        mean.radius = plus(c, mean.radius, distance(c, path_point(p, i), mean.center));
    }
    mean.radius = over(c, mean.radius, p.n);
    return mean;
}

/* ---- new paths ---- */

/* The points of `p`, then those of `more`. */
static Status joined(FnCtx *fx, GeoPath p, GeoPath more, bool is_closed, Arena *heap, StrView *out)
{
    const size_t n = (size_t)p.n + more.n;
    char *bytes = NULL;
    TRY(path_new(fx->cx, n, is_closed, heap, &bytes));
    for (uint32_t i = 0; i < n; i++) {
        path_set(bytes, i, i < p.n ? path_point(p, i) : path_point(more, i - p.n));
    }
    *out = path_value(bytes, n);
    return ST_OK;
}

static Status moved(FnCtx *fx, GeoPath p, Point (*move)(Calc *c, Point a, Point b), Point by, Arena *heap, StrView *out)
{
    Calc calc = {fx->cx, ST_OK};
    char *bytes = NULL;
    TRY(path_new(fx->cx, p.n, p.is_closed, heap, &bytes));
    for (uint32_t i = 0; i < p.n && goes_on(&calc); i++) {
        path_set(bytes, i, move(&calc, path_point(p, i), by));
    }
    *out = path_value(bytes, p.n);
    return calc.status;
}

static Status of_box(FnCtx *fx, Box box, Arena *heap, StrView *out)
{
    const Point corners[] = {box.low, {box.low.x, box.high.y}, box.high, {box.high.x, box.low.y}};
    return joined(fx, (GeoPath){(const char *)corners, ARRAY_LEN(corners), true}, (GeoPath){0}, true, heap, out);
}

static Status of_circle(FnCtx *fx, int32_t n, Circle circle, Arena *heap, StrView *out)
{
    Calc calc = {fx->cx, ST_OK};
    char *bytes = NULL;
    if (near_eq(circle.radius, 0)) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "cannot convert circle with radius zero to polygon");
    }
    if (n < 2) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "must request at least 2 points");
    }
    TRY(path_new(fx->cx, (size_t)n, true, heap, &bytes));
    for (int32_t i = 0; i < n && goes_on(&calc); i++) {
        const double angle = 2 * M_PI / n * i;
        const Point step = {-times(&calc, circle.radius, cos(angle)), times(&calc, circle.radius, sin(angle))};
        path_set(bytes, (size_t)i, sum(&calc, circle.center, step));
    }
    *out = path_value(bytes, (size_t)n);
    return calc.status;
}

#define COPIED(is_closed) FAIL_IF(joined(fx, p, (GeoPath){0}, is_closed, &out->heap, &r));
#define MOVED(move) FAIL_IF(moved(fx, p, move, q, &out->heap, &r));

/* clang-format off */
OF_ONE(path_npoints, GeoPath, int32_t, r = (int32_t)p.n;)
OF_ONE(path_isclosed, GeoPath, uint8_t, r = p.is_closed;)
OF_ONE(path_isopen, GeoPath, uint8_t, r = !p.is_closed;)
OF_ONE(path_length, GeoPath, double, VALUE(length(c, p)))
OF_ONE(path_area, GeoPath, double, if (!p.is_closed) NULL_RESULT VALUE(area(c, p)))
OF_ONE(path_close, GeoPath, StrView, COPIED(true))
OF_ONE(path_open, GeoPath, StrView, COPIED(false))
OF_ONE(path_poly, GeoPath, StrView,
       if (!p.is_closed) { FAIL(ST_INVALID_PARAMETER_VALUE, "open path cannot be converted to polygon"); } COPIED(true))
OF_TWO(path_n_eq, GeoPath, GeoPath, uint8_t, r = p.n == q.n;)
OF_TWO(path_n_lt, GeoPath, GeoPath, uint8_t, r = p.n < q.n;)
OF_TWO(path_n_le, GeoPath, GeoPath, uint8_t, r = p.n <= q.n;)
OF_TWO(path_n_gt, GeoPath, GeoPath, uint8_t, r = p.n > q.n;)
OF_TWO(path_n_ge, GeoPath, GeoPath, uint8_t, r = p.n >= q.n;)
OF_TWO(path_inter, GeoPath, GeoPath, uint8_t, VALUE(edges_cross(c, p, q)))
OF_TWO(path_distance, GeoPath, GeoPath, double,
       if (first_edge(p) == p.n || first_edge(q) == q.n) NULL_RESULT VALUE(edges_to_edges(c, p, q)))
OF_TWO(path_add, GeoPath, GeoPath, StrView,
       if (p.is_closed || q.is_closed) NULL_RESULT FAIL_IF(joined(fx, p, q, false, &out->heap, &r));)
OF_TWO(path_add_pt, GeoPath, Point, StrView, MOVED(sum))
OF_TWO(path_sub_pt, GeoPath, Point, StrView, MOVED(difference))
OF_TWO(path_mul_pt, GeoPath, Point, StrView, MOVED(product))
OF_TWO(path_div_pt, GeoPath, Point, StrView, MOVED(quotient))
OF_TWO(on_ppath, Point, GeoPath, uint8_t, VALUE(is_on(c, q, p)))
OF_TWO(path_contain_pt, GeoPath, Point, uint8_t, VALUE(is_on(c, p, q)))
OF_TWO(dist_pathp, GeoPath, Point, double, VALUE(edges_to_point(c, p, q)))
OF_TWO(dist_ppath, Point, GeoPath, double, VALUE(edges_to_point(c, q, p)))

OF_ONE(box_poly, Box, StrView, FAIL_IF(of_box(fx, p, &out->heap, &r));)
KERNEL2(k_circle_poly, int32_t, StrView, StrView, FAIL_IF(of_circle(fx, a, circle_load(&b), &out->heap, &r));)
OF_ONE(circle_dodecagon, Circle, StrView, FAIL_IF(of_circle(fx, 12, p, &out->heap, &r));)
OF_ONE(poly_npoints, GeoPath, int32_t, r = (int32_t)p.n;)
OF_ONE(poly_path, GeoPath, StrView, COPIED(true))
OF_ONE(poly_box, GeoPath, StrView, BOX(path_bounds(p)))
OF_ONE(poly_center, GeoPath, Point, VALUE(mean_circle(c, p).center))
OF_ONE(poly_circle, GeoPath, StrView, STORED(Circle, mean_circle(c, p)))
OF_TWO(poly_same, GeoPath, GeoPath, uint8_t, VALUE(same_polygon(c, p, q)))
OF_TWO(poly_overlap, GeoPath, GeoPath, uint8_t, VALUE(polygons_overlap(c, p, q)))
OF_TWO(poly_contain, GeoPath, GeoPath, uint8_t, VALUE(encloses_polygon(c, p, q)))
OF_TWO(poly_contained, GeoPath, GeoPath, uint8_t, VALUE(encloses_polygon(c, q, p)))
OF_TWO(poly_left, GeoPath, GeoPath, uint8_t, r = path_bounds(p).high.x < path_bounds(q).low.x;)
OF_TWO(poly_overleft, GeoPath, GeoPath, uint8_t, r = path_bounds(p).high.x <= path_bounds(q).high.x;)
OF_TWO(poly_right, GeoPath, GeoPath, uint8_t, r = path_bounds(p).low.x > path_bounds(q).high.x;)
OF_TWO(poly_overright, GeoPath, GeoPath, uint8_t, r = path_bounds(p).low.x >= path_bounds(q).low.x;)
OF_TWO(poly_below, GeoPath, GeoPath, uint8_t, r = path_bounds(p).high.y < path_bounds(q).low.y;)
OF_TWO(poly_overbelow, GeoPath, GeoPath, uint8_t, r = path_bounds(p).high.y <= path_bounds(q).high.y;)
OF_TWO(poly_above, GeoPath, GeoPath, uint8_t, r = path_bounds(p).low.y > path_bounds(q).high.y;)
OF_TWO(poly_overabove, GeoPath, GeoPath, uint8_t, r = path_bounds(p).low.y >= path_bounds(q).low.y;)
OF_TWO(poly_distance, GeoPath, GeoPath, double, VALUE(polygons_overlap(c, p, q) ? 0 : edges_to_edges(c, p, q)))
OF_TWO(poly_contain_pt, GeoPath, Point, uint8_t, VALUE(encloses(c, p, q)))
OF_TWO(pt_contained_poly, Point, GeoPath, uint8_t, VALUE(encloses(c, q, p)))
OF_TWO(dist_polyp, GeoPath, Point, double, VALUE(polygon_to_disc(c, p, q, 0)))
OF_TWO(dist_ppoly, Point, GeoPath, double, VALUE(polygon_to_disc(c, q, p, 0)))
OF_TWO(dist_polyc, GeoPath, Circle, double, VALUE(polygon_to_disc(c, p, q.center, q.radius)))
OF_TWO(dist_cpoly, Circle, GeoPath, double, VALUE(polygon_to_disc(c, q, p.center, p.radius)))

KERNEL_LIST(path_kernel_list,
    ROW(path_npoints), ROW(path_isclosed), ROW(path_isopen), ROW(path_length), ROW(path_area), ROW(path_close),
    ROW(path_open), ROW(path_poly), ROW(path_n_eq), ROW(path_n_lt), ROW(path_n_le), ROW(path_n_gt), ROW(path_n_ge),
    ROW(path_inter), ROW(path_distance), ROW(path_add), ROW(path_add_pt), ROW(path_sub_pt), ROW(path_mul_pt),
    ROW(path_div_pt), ROW(on_ppath), ROW(dist_pathp), ROW(dist_ppath), ROW(box_poly), ROW(circle_poly),
    ROW(poly_npoints), ROW(poly_path), ROW(poly_box), ROW(poly_center), ROW(poly_circle), ROW(poly_same),
    ROW(poly_overlap), ROW(poly_contain), ROW(poly_contained), ROW(poly_left), ROW(poly_overleft), ROW(poly_right),
    ROW(poly_overright), ROW(poly_below), ROW(poly_overbelow), ROW(poly_above), ROW(poly_overabove),
    ROW(poly_distance), ROW(poly_contain_pt), ROW(pt_contained_poly), ROW(dist_polyp), ROW(dist_ppoly),
    ROW(dist_polyc), ROW(dist_cpoly), K_F4("path_contain_pt(path, point)", k_path_contain_pt),
    K_F4("polygon(circle)", k_circle_dodecagon))
/* clang-format on */
