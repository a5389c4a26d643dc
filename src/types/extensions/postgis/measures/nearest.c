/*
 * types/extensions/postgis/measures/nearest.c: the nearest places of two geometries (edges.h).
 *
 * Either a part of one begins inside a polygon of the other, or the nearest places lie on edges. Those are found by
 * branch and bound over both trees, the nearer half first. In space, one place may also lie within a face.
 */
#include "types/extensions/postgis/measures/edges.h"

enum { DIRECT_PAIRS_MAX = 64 };  /* of edges, which are compared without a further split */
enum { DIRECT_STARTS_MAX = 16 }; /* of parts and rings, which are all tried without a search */

typedef struct Search {
    EdgeTree *const *trees;
    double enough, limit;
    Nearest best;
    const Vec3 *first[2]; /* the starts of the edges of `best` */
} Search;

static inline void offer(Nearest *io, Vec3 a, Vec3 b)
{
    const double distance = v3_distance(a, b);
    if (distance < io->distance) {
        *io = (Nearest){distance, {a, b}};
    }
}

/* ---- two edges ---- */

/* How far from a (0) to b (1) the segment is nearest to the place. */
static double segment_share(Vec3 a, Vec3 b, Vec3 place)
{
    const Vec3 along = v3_minus(b, a);
    const double reached = v3_dot(v3_minus(place, a), along), whole = v3_dot(along, along);
    return reached > 0 ? (reached < whole ? reached / whole : 1) : 0;
}

Vec3 segment_nearest(Vec3 a, Vec3 b, Vec3 place)
{
    const double share = segment_share(a, b, place);
    if (share == 0 || share == 1) {
        return share == 0 ? a : b;
    }
    /* Rounding must not move a place off the segment that it lies on. */
    const Vec3 along = v3_minus(b, a), off = v3_cross(v3_minus(place, a), along);
    return off.x == 0 && off.y == 0 && off.z == 0 ? place : v3_add(a, share, along);
}

static inline Vec3 edge_nearest(Space space, const Edge *e, Vec3 place)
{
    return space == ON_SPHERE ? arc_nearest(*e->a, *e->b, place) : segment_nearest(*e->a, *e->b, place);
}

/* Offers, as a candidate for the nearest pair, the points where two edges cross or pass each other in space. */
static void offer_crossing(Space space, const Edge *e, const Edge *f, Nearest *io)
{
    Vec3 place;
    if (space == ON_SPHERE) {
        if (arc_crossing(*e->a, *e->b, arc_normal(*e->a, *e->b), *f->a, *f->b, &place)) {
            offer(io, place, place);
        }
        return;
    }
    const Vec3 u = v3_minus(*e->b, *e->a), v = v3_minus(*f->b, *f->a), between = v3_minus(*f->a, *e->a);
    const Vec3 normal = space == IN_PLANE ? (Vec3){{0, 0, 1}} : v3_cross(u, v);
    const double whole = v3_dot(v3_cross(u, v), normal);
    const double on_e = v3_dot(v3_cross(between, v), normal) / whole,
                 on_f = v3_dot(v3_cross(between, u), normal) / whole;
    if (on_e > 0 && on_e < 1 && on_f > 0 && on_f < 1) {
        /* For edges on one line the shares are rounding errors, so the bounds must confirm the crossing. */
        const Bounds of_e = edge_bounds(space, e), of_f = edge_bounds(space, f);
        place = v3_add(*e->a, on_e, u);
        offer(io, place, space == IN_PLANE && bounds_gap(&of_e, &of_f) == 0 ? place : v3_add(*f->a, on_f, v));
    }
}

/* Finds the nearest points of two edges, and keeps them if they are the best pair so far. */
static void compare_edges(Search *s, const Edge *e, const Edge *f)
{
    const Space space = s->trees[0]->space;
    Nearest pair = {.distance = HUGE_VAL};
    if (e->a == e->b) {
        offer(&pair, *e->a, edge_nearest(space, f, *e->a));
    } else if (f->a == f->b) {
        offer(&pair, edge_nearest(space, e, *f->a), *f->a);
    } else {
        offer(&pair, *e->a, edge_nearest(space, f, *e->a));
        offer(&pair, *e->b, edge_nearest(space, f, *e->b));
        offer(&pair, edge_nearest(space, e, *f->a), *f->a);
        offer(&pair, edge_nearest(space, e, *f->b), *f->b);
        offer_crossing(space, e, f, &pair);
    }
    if (pair.distance < s->best.distance ||
        (pair.distance == s->best.distance && (e->a != s->first[0] ? e->a < s->first[0] : f->a < s->first[1]))) {
        s->best = pair;
        s->first[0] = e->a;
        s->first[1] = f->a;
    }
}

/* ---- two trees ---- */

static bool can_improve(const Search *s, double gap)
{
    const double best = s->best.distance;
    return best > s->enough && gap <= s->limit && (gap < best || (gap == best && s->enough < 0));
}

static double width(const EdgeNode *node)
{
    return v3_distance(node->bounds.low, node->bounds.high);
}

/* Searches two subtrees for their nearest edges by branch and bound, with the nearer half first. */
static Status compare_nodes(Search *s, EdgeNode *a, EdgeNode *b)
{
    const size_t pairs = (size_t)a->n * b->n;
    if (pairs > DIRECT_PAIRS_MAX) {
        TRY(edges_split(s->trees[0], a));
        TRY(edges_split(s->trees[1], b));
    }
    if (a->halves == NULL && b->halves == NULL) {
        for (uint32_t i = 0; i < a->n; i++) {
            for (uint32_t j = 0; j < b->n; j++) {
                compare_edges(s, &a->edges[i], &b->edges[j]);
            }
        }
        return ctx_work(s->trees[0]->cx, pairs * sizeof(Edge));
    }
    const bool enters_a = b->halves == NULL || (a->halves != NULL && width(a) > width(b));
    EdgeNode *halves = enters_a ? a->halves : b->halves;
    const Bounds *other = enters_a ? &b->bounds : &a->bounds;
    const double gaps[] = {bounds_gap(&halves[0].bounds, other), bounds_gap(&halves[1].bounds, other)};
    for (int turn = 0, i = gaps[1] < gaps[0]; turn < 2; turn++, i = !i) {
        if (can_improve(s, gaps[i])) {
            TRY(compare_nodes(s, enters_a ? &halves[i] : a, enters_a ? b : &halves[i]));
        }
    }
    return ST_OK;
}

static Status end_search(void *reach, const Edge *edge)
{
    (void)edge;
    *(double *)reach = -1;
    return ST_OK;
}

/* Sets *out to false if no edge of `inner` comes near the polygons of `outer`, so that none begins in them. */
static Status may_begin_inside(const EdgeTree *outer, EdgeTree *inner, bool *out)
{
    const Bounds bounds = outer->root.bounds;
    /* On the sphere, the inside of a polygon bulges out of the bounds of its rings by less than this. */
    double reach = outer->space == ON_SPHERE ? pow(v3_distance(bounds.low, bounds.high), 2) : 0;
    TRY(edges_search(inner, &(EdgeSearch){bounds, &reach, end_search, &reach}));
    *out = reach < 0;
    return ST_OK;
}

static Status find_inside(EdgeTree *outer, EdgeTree *inner, Nearest *io)
{
    if (outer->n_faces > 0 && inner->n_starts > DIRECT_STARTS_MAX && io->distance > 0) {
        bool is_possible = false;
        TRY(may_begin_inside(outer, inner, &is_possible));
        if (!is_possible) {
            return ST_OK;
        }
    }
    for (uint32_t i = 0; outer->n_faces > 0 && i < inner->n_starts && io->distance > 0; i++) {
        const Vec3 place = inner->vertices[inner->starts[i]];
        bool is_inside = false;
        TRY(edges_enclose(outer, place, &is_inside));
        if (is_inside) {
            offer(io, place, place);
        }
    }
    return ST_OK;
}

/* ---- faces in space ---- */

typedef struct FaceSearch {
    Search *search;
    int side; /* the tree that has the face */
    const Face *face;
    Vec3 normal;
} FaceSearch;

static Status offer_foot(const FaceSearch *f, Vec3 place, double height)
{
    const Vec3 foot = v3_add(place, -height, f->normal);
    bool is_inside = false;
    if (fabs(height) < f->search->best.distance) {
        TRY(face_encloses(f->search->trees[f->side], f->face, f->normal, foot, &is_inside));
    }
    if (is_inside) {
        offer(&f->search->best, f->side == 0 ? foot : place, f->side == 0 ? place : foot);
    }
    return ST_OK;
}

static Status compare_with_face(void *arg, const Edge *e)
{
    const FaceSearch *f = arg;
    const double height_a = v3_dot(v3_minus(*e->a, f->face->shell[0]), f->normal);
    const double height_b = v3_dot(v3_minus(*e->b, f->face->shell[0]), f->normal);
    if (height_a * height_b < 0) {
        TRY(offer_foot(f, v3_add(*e->a, height_a / (height_a - height_b), v3_minus(*e->b, *e->a)), 0));
    }
    TRY(offer_foot(f, *e->a, height_a));
    return offer_foot(f, *e->b, height_b);
}

static Status compare_faces(Search *s, int side)
{
    for (uint32_t i = 0; i < s->trees[side]->n_faces && s->best.distance > 0; i++) {
        const Face *face = &s->trees[side]->faces[i];
        const Vec3 *shell = face->shell;
        Vec3 normal = {0};
        for (uint32_t k = 2; k < face->n; k++) {
            normal = v3_add(normal, 1, v3_cross(v3_minus(shell[k - 1], shell[0]), v3_minus(shell[k], shell[0])));
        }
        FaceSearch f = {s, side, face, v3_unit(normal)};
        const EdgeSearch near = {bounds_of(shell, face->n), &s->best.distance, compare_with_face, &f};
        if (v3_length(normal) > 0) {
            TRY(edges_search(s->trees[!side], &near));
        }
    }
    return ST_OK;
}

Status edges_nearest(EdgeTree *const trees[2], double enough, double limit, Nearest *out)
{
    EdgeTree *a = trees[0], *b = trees[1];
    Search s = {trees, enough, limit, {.distance = HUGE_VAL}, {a->vertices, b->vertices}};
    ASSERT(a->space == b->space);
    if (a->space != IN_SPACE) {
        TRY(find_inside(a, b, &s.best));
        TRY(find_inside(b, a, &s.best));
    }
    if (s.best.distance > 0 && can_improve(&s, bounds_gap(&a->root.bounds, &b->root.bounds))) {
        TRY(compare_nodes(&s, &a->root, &b->root));
    }
    if (a->space == IN_SPACE) {
        TRY(compare_faces(&s, 0));
        TRY(compare_faces(&s, 1));
    }
    *out = s.best;
    return ST_OK;
}
