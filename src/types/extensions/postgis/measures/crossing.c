/*
 * types/extensions/postgis/measures/crossing.c: ST_LineCrossingDirection, how the second line crosses the first.
 *
 * An edge has its first vertex but not its last, so a crossing at a vertex counts once.
 */
#include "types/extensions/postgis/measures/edges.h"
#include "types/extensions/postgis/shapes/shapes.h"

/* The results for a crossing to the right. Those to the left are negative. */
enum { CROSSES_NOT, CROSSES_ONCE, ENDS_ACROSS, ENDS_ON_SAME_SIDE };

typedef struct Crossings {
    Edge edge; /* of the second line */
    int64_t n_left, n_right;
} Crossings;

/* Returns -1 if the place is left of the edge, 1 if it is right of it, and otherwise 0. */
static int side_of(const Edge *e, const Vec3 *place)
{
    const double area = (place->x - e->a->x) * (e->b->y - e->a->y) - (e->b->x - e->a->x) * (place->y - e->a->y);
    return (area > 0) - (area < 0);
}

static Status count_crossing(void *crossings, const Edge *crossed)
{
    Crossings *c = crossings;
    const int from = side_of(crossed, c->edge.a), to = side_of(crossed, c->edge.b);
    const int start = side_of(&c->edge, crossed->a), end = side_of(&c->edge, crossed->b);
    if (from != to && start != end && to != 0 && end != 0) {
        ++*(to < 0 ? &c->n_left : &c->n_right);
    }
    return ST_OK;
}

static int32_t direction_of(const Crossings *c)
{
    const int64_t excess = c->n_right - c->n_left;
    if (excess == 0) {
        return c->n_left > 0 ? -ENDS_ON_SAME_SIDE : CROSSES_NOT;
    }
    if (excess < -1 || excess > 1) {
        return CROSSES_NOT;
    }
    return (int32_t)excess * (c->n_left + c->n_right == 1 ? CROSSES_ONCE : ENDS_ACROSS);
}

ROW_FN(line_crossing_direction)
{
    Geom lines[2];
    EdgeTree first;
    Vec3 ends[2];
    Crossings c = {.edge = {&ends[0], &ends[1], NULL}};
    const double reach = 0;
    TRY(args_same_srid(r));
    TRY(arg_of_kind(r, 0, GEOM_LINE, &lines[0]));
    TRY(arg_of_kind(r, 1, GEOM_LINE, &lines[1]));
    TRY(edges_build(r, &lines[0], IN_PLANE, &first));
    for (uint32_t i = 1; i < lines[1].n; i++) {
        const Vertex a = geom_vertex(&lines[1], i - 1), b = geom_vertex(&lines[1], i);
        ends[0] = (Vec3){{a.x, a.y, 0}};
        ends[1] = (Vec3){{b.x, b.y, 0}};
        TRY(edges_search(&first, &(EdgeSearch){bounds_of(ends, 2), &reach, count_crossing, &c}));
    }
    r->value.i32 = direction_of(&c);
    return ST_OK;
}

KERNEL_LIST(gis_crossing_kernels, K("gis_line_crossing_direction", k_line_crossing_direction))
