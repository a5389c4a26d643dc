/*
 * types/extensions/postgis/measures/covers.c: does one geography hold every point of another? (edges.h)
 *
 * Key idea: cut an edge wherever the other geography meets it, and each piece is covered wholly or not at all, so its
 * middle decides. An uncovered area borders on such a piece of a ring, so a place on each side of the middle finds it.
 */
#include "base/sort.h"
#include "types/extensions/postgis/measures/edges.h"

static const double SIDE_STEP = 20 * SPHERE_TOLERANCE;

typedef struct Cover {
    EdgeTree *outer, *inner;
    double reach; /* -1 once an uncovered place is known */
    Edge edge;    /* that is being cut */
    Vec3 normal;
    StrBuf cuts; /* doubles: angles from the start of the edge */
} Cover;

typedef struct Touch {
    Vec3 place;
    double reach;
} Touch;

static bool is_on(const Edge *edge, Vec3 place)
{
    return v3_distance(place, arc_nearest(*edge->a, *edge->b, place)) <= SPHERE_TOLERANCE;
}

static Status find_touch(void *arg, const Edge *edge)
{
    Touch *touch = arg;
    touch->reach = is_on(edge, touch->place) ? -1 : 0;
    return ST_OK;
}

static Status check_place(Cover *c, Vec3 place)
{
    bool is_inside = false;
    TRY(edges_enclose(c->outer, place, &is_inside));
    if (!is_inside) {
        Touch touch = {place, 0};
        TRY(edges_search(c->outer, &(EdgeSearch){bounds_of(&place, 1), &touch.reach, find_touch, &touch}));
        c->reach = touch.reach < 0 ? c->reach : -1;
    }
    return ST_OK;
}

static Status check_sides(Cover *c, Vec3 middle)
{
    for (int side = -1; side <= 1; side += 2) {
        const Vec3 place = v3_add(middle, side * SIDE_STEP, c->normal);
        bool is_inner = false;
        TRY(edges_enclose(c->inner, place, &is_inner));
        if (is_inner) {
            TRY(check_place(c, place));
        }
    }
    return ST_OK;
}

static void cut_at(Cover *c, Vec3 place)
{
    const double angle = sphere_angle(*c->edge.a, place);
    strbuf_append(&c->cuts, &angle, sizeof angle);
}

static Status cut_by(void *arg, const Edge *other)
{
    Cover *c = arg;
    Vec3 crossing;
    for (const Vec3 *end = other->a; end <= other->b; end++) {
        if (is_on(&c->edge, *end)) {
            cut_at(c, *end);
        }
    }
    if (arc_crossing(*c->edge.a, *c->edge.b, c->normal, *other->a, *other->b, &crossing)) {
        cut_at(c, crossing);
    }
    return ST_OK;
}

static int compare_angles(const void *a, const void *b, void *arg)
{
    (void)arg;
    return (*(const Ordinate *)a > *(const Ordinate *)b) - (*(const Ordinate *)a < *(const Ordinate *)b);
}

/*
 * Cuts an edge where it meets the edges of `other`, and checks the middle of each piece for a point that is not
 * covered.
 */
static Status check_pieces(Cover *c, const Edge *edge, EdgeTree *other)
{
    const double touching = 0;
    c->edge = *edge;
    c->normal = arc_normal(*edge->a, *edge->b);
    strbuf_reset(&c->cuts);
    cut_at(c, *edge->a);
    cut_at(c, *edge->b);
    TRY(edges_search(other, &(EdgeSearch){edge_bounds(ON_SPHERE, edge), &touching, cut_by, c}));
    if (c->cuts.failed) {
        return ctx_nomem(other->cx, c->cuts.len);
    }
    const Ordinate *cuts = (const Ordinate *)c->cuts.p;
    const size_t n = c->cuts.len / sizeof *cuts;
    TRY(sort_array(other->cx, c->cuts.p, n, sizeof *cuts, compare_angles, NULL));
    for (size_t i = 1; i < n && c->reach >= 0; i++) {
        if (cuts[i] - cuts[i - 1] <= SPHERE_TOLERANCE) {
            continue;
        }
        const double angle = (cuts[i - 1] + cuts[i]) / 2;
        const Vec3 middle = v3_add(v3_times(*edge->a, cos(angle)), sin(angle), v3_cross(c->normal, *edge->a));
        if (other == c->outer) {
            TRY(check_place(c, middle));
        }
        if (edge->face != NULL) {
            TRY(check_sides(c, middle));
        }
    }
    return ST_OK;
}

static Status check_inner_edge(void *arg, const Edge *edge)
{
    Cover *c = arg;
    if (v3_distance(*edge->a, *edge->b) > SIDE_STEP) {
        return check_pieces(c, edge, c->outer);
    }
    return check_place(c, *edge->a);
}

static Status check_outer_edge(void *arg, const Edge *edge)
{
    Cover *c = arg;
    return edge->face != NULL ? check_pieces(c, edge, c->inner) : ST_OK;
}

static Status check_all(Cover *c)
{
    const Bounds bounds = c->inner->root.bounds;
    TRY(edges_search(c->inner, &(EdgeSearch){bounds, &c->reach, check_inner_edge, c}));
    if (c->reach < 0 || c->inner->n_faces == 0) {
        return ST_OK;
    }
    /* The inside of a polygon bulges out of the bounds of its rings by less than this. */
    c->reach = pow(v3_distance(bounds.low, bounds.high), 2);
    return edges_search(c->outer, &(EdgeSearch){bounds, &c->reach, check_outer_edge, c});
}

Status sphere_covers(RowCall *r, EdgeTree *outer, EdgeTree *inner, bool *out)
{
    Cover c = {.outer = outer, .inner = inner, .reach = HUGE_VAL};
    ASSERT(outer->space == ON_SPHERE && inner->space == ON_SPHERE);
    strbuf_init(&c.cuts, r->cx->budget);
    const Status st = check_all(&c);
    strbuf_done(&c.cuts);
    *out = c.reach >= 0;
    return st;
}
