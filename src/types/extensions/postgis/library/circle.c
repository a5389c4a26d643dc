/*
 * types/extensions/postgis/library/circle.c: ST_MinimumBoundingCircle.
 *
 * It is Welzl's algorithm as three loops, in expected linear time. That of GEOS is quadratic and cannot be stopped.
 */
#include "base/rng.h"
#include "types/extensions/postgis/geometry.h"

typedef struct Place {
    double x, y;
} Place;

typedef struct Circle {
    Place centre;
    double radius;
} Circle;

/* Adds the vertices in a shuffled order, which is always the same. */
static Status add_shuffled(Ctx *cx, const Geom *g, Place *all, size_t *io_n)
{
    for (uint32_t i = 0; i < g->n; i++) {
        if (geom_has_parts(g)) {
            TRY(add_shuffled(cx, &g->parts[i], all, io_n));
            continue;
        }
        const Vertex v = geom_vertex(g, i);
        const size_t last = (*io_n)++, at = mix64(last) % *io_n;
        if (!isfinite(v.x) || !isfinite(v.y)) {
            return GEOM_INVALID(cx, "the geometry has a coordinate that is not finite");
        }
        memmove(&all[last], &all[at], sizeof *all);
        all[at] = (Place){v.x, v.y};
        TRY(ctx_work(cx, WORK_CACHE_MISS));
    }
    return ST_OK;
}

static double distance(Place a, Place b)
{
    return hypot(a.x - b.x, a.y - b.y);
}

/* Returns the smallest circle through one, two or three points. */
static Circle circle_through(const Place *p, unsigned n)
{
    Circle c = {{(p[0].x + p[n - 1].x) / 2, (p[0].y + p[n - 1].y) / 2}, 0};
    if (n == 3) {
        const Place u = {p[1].x - p[0].x, p[1].y - p[0].y}, v = {p[2].x - p[0].x, p[2].y - p[0].y};
        const double uu = u.x * u.x + u.y * u.y, vv = v.x * v.x + v.y * v.y, d = 2 * (u.x * v.y - u.y * v.x);
        if (d != 0) {
            c.centre = (Place){p[0].x + (v.y * uu - u.y * vv) / d, p[0].y + (u.x * vv - v.x * uu) / d};
        }
    }
    for (unsigned i = 0; i < n; i++) {
        c.radius = fmax(c.radius, distance(c.centre, p[i]));
    }
    return c;
}

/* Widens *io, which passes through the first n_fixed of `fixed`, until it holds n places. */
static Status enclose(Ctx *cx, const Place *all, size_t n, Place fixed[3], unsigned n_fixed, Circle *io)
{
    const double rounding = 1 + 1e-14;
    for (size_t i = 0; i < n && n_fixed < 3; i++) {
        if (distance(io->centre, all[i]) > io->radius * rounding) {
            fixed[n_fixed] = all[i];
            *io = circle_through(fixed, n_fixed + 1);
            TRY(enclose(cx, all, i, fixed, n_fixed + 1, io));
        }
        TRY(ctx_work(cx, sizeof *all));
    }
    return ST_OK;
}

/* Makes the call's result a regular polygon whose sides touch the circle, clockwise from the top. */
static Status give_polygon(RowCall *r, Circle c, size_t sides, int32_t srid)
{
    const double step = 2 * M_PI / (double)sides, radius = c.radius / cos(step / 2);
    Geom ring = {.kind = GEOM_LINE};
    TRY(geom_reserve(r, &ring, sides + 1));
    for (size_t i = 0; i <= sides; i++) {
        const double angle = (double)(i % sides) * step;
        geom_add_vertex(&ring, (Vertex){.x = c.centre.x + radius * sin(angle), .y = c.centre.y + radius * cos(angle)});
        TRY(ctx_round(r->cx, i));
    }
    return geom_give(r, &(Geom){.kind = GEOM_POLYGON, .srid = srid, .n = 1, .parts = &ring});
}

ROW_FN(bounding_circle)
{
    Circle c = {.radius = -1};
    Geom geom;
    size_t n = 0;
    TRY(geom_arg(r, 0, &geom));
    Place fixed[3], *all = row_alloc(r, geom_vertex_count(&geom), sizeof *all);
    if (all == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    TRY(add_shuffled(r->cx, &geom, all, &n));
    TRY(enclose(r->cx, all, n, fixed, 0, &c));
    if (c.radius <= 0) {
        const double centre[] = {c.centre.x, c.centre.y};
        return geom_give(r, &(Geom){.kind = GEOM_POINT, .srid = geom.srid, .n = n > 0, .ordinates = centre});
    }
    if (row_i32(r, 1) < 1) {
        return GEOM_INVALID(r->cx, "a quarter circle needs at least one segment");
    }
    return give_polygon(r, c, 4 * (size_t)row_i32(r, 1), geom.srid);
}

KERNEL_LIST(gis_circle_kernels, K("gis_bounding_circle", k_bounding_circle))
