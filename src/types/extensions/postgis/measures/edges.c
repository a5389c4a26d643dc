/*
 * types/extensions/postgis/measures/edges.c: see edges.h.
 */
#include "types/extensions/postgis/measures/edges.h"

#include "base/minmax.h"
#include "types/extensions/postgis/operands.h"

enum { LEAF_EDGES = 8, SPATIAL_DEPTH_MAX = 48, EDGE_STEPS = 16 };

/* Where rays on the sphere end. No round longitude or latitude passes through it. */
static const Vec3 RAY_END = {{0.0312407186533011, 0.0171130972410523, 0.9993653783280886}};
static const Bounds NO_BOUNDS = {{{HUGE_VAL, HUGE_VAL, HUGE_VAL}}, {{-HUGE_VAL, -HUGE_VAL, -HUGE_VAL}}};

/* ---- bounds ---- */

static inline void widen(Bounds *io, const Vec3 *v, double margin)
{
    for (int d = 0; d < 3; d++) {
        const double low = v->at[d] - margin, high = v->at[d] + margin;
        io->low.at[d] = MIN(low, io->low.at[d]);
        io->high.at[d] = MAX(high, io->high.at[d]);
    }
}

Bounds bounds_of(const Vec3 *vertices, size_t n)
{
    Bounds bounds = NO_BOUNDS;
    for (size_t i = 0; i < n; i++) {
        widen(&bounds, &vertices[i], 0);
    }
    return bounds;
}

/* Returns a bounding box of n edges. An arc is nowhere farther from its chord than a quarter of the chord's square. */
static Bounds bounds_of_edges(Space space, const Edge *edges, size_t n)
{
    Bounds bounds = NO_BOUNDS;
    for (const Edge *e = edges; e < edges + n; e++) {
        const Vec3 chord = v3_minus(*e->a, *e->b);
        const double margin = space == ON_SPHERE ? v3_dot(chord, chord) / 4 + SPHERE_TOLERANCE : 0;
        widen(&bounds, e->a, margin);
        widen(&bounds, e->b, margin);
    }
    return bounds;
}

Bounds edge_bounds(Space space, const Edge *edge)
{
    return bounds_of_edges(space, edge, 1);
}

double bounds_gap(const Bounds *a, const Bounds *b)
{
    Vec3 gap;
    for (int d = 0; d < 3; d++) {
        const double above = a->low.at[d] - b->high.at[d], below = b->low.at[d] - a->high.at[d];
        gap.at[d] = above > 0 ? above : MAX(below, 0);
    }
    return v3_length(gap);
}

static int longest_axis(Vec3 v)
{
    const int axis = fabs(v.y) > fabs(v.x);
    return fabs(v.z) > fabs(v.at[axis]) ? 2 : axis;
}

/* ---- building ---- */

static size_t count_paths(const Geom *g)
{
    size_t n = !geom_has_parts(g);
    for (uint32_t i = 0; geom_has_parts(g) && i < g->n; i++) {
        n += count_paths(&g->parts[i]);
    }
    return n;
}

/* Adds the vertices and edges of a point, line or ring to the tree. `face` is its polygon, or NULL. */
static Status add_path(EdgeTree *t, const Geom *path, Face *face)
{
    t->starts[t->n_starts++] = t->n_vertices;
    for (uint32_t i = 0; i < path->n; i++) {
        const Vertex v = geom_vertex(path, i);
        Vec3 *b = &t->vertices[t->n_vertices++], *a = i > 0 ? b - 1 : b;
        if (t->space == ON_SPHERE) {
            *b = sphere_place(v);
            TRY(arc_check(t->cx, *a, *b));
        } else {
            *b = (Vec3){{v.x, v.y, t->space == IN_SPACE ? v.z : 0}};
        }
        if (i > 0 || path->n == 1) {
            t->root.edges[t->root.n++] = (Edge){a, b, face};
        }
        TRY(ctx_work(t->cx, EDGE_STEPS));
    }
    if (face != NULL && t->space == ON_SPHERE) {
        face->holds_ray_end ^= sphere_ring_holds(path, RAY_END);
    }
    return ST_OK;
}

static Status add_all(EdgeTree *t, const Geom *g, Face *face)
{
    if (g->n == 0) {
        return ST_OK;
    }
    if (!geom_has_parts(g)) {
        return add_path(t, g, face);
    }
    if (g->kind == GEOM_POLYGON) {
        face = &t->faces[t->n_faces++];
        *face = (Face){.shell = t->vertices + t->n_vertices, .n = g->parts[0].n};
    }
    for (uint32_t i = 0; i < g->n; i++) {
        TRY(add_all(t, &g->parts[i], face));
    }
    t->n_holding_ray_end += face != NULL && face->holds_ray_end;
    return ST_OK;
}

Status edges_build(RowCall *r, const Geom *g, Space space, EdgeTree *out)
{
    const size_t vertices = geom_vertex_count(g), paths = count_paths(g);
    *out = (EdgeTree){.cx = r->cx, .arena = r->arena, .space = space};
    out->vertices = row_alloc(r, vertices, sizeof(Vec3) + sizeof(Edge));
    out->faces = out->vertices != NULL ? row_alloc(r, paths, sizeof(Face) + sizeof(uint32_t)) : NULL;
    if (out->faces == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    out->root.edges = (Edge *)(out->vertices + vertices);
    out->starts = (uint32_t *)(out->faces + paths);
    TRY(add_all(out, g, NULL));
    ASSERT(out->n_vertices == vertices && out->n_faces <= paths);
    out->root.bounds =
        space == ON_SPHERE ? bounds_of_edges(space, out->root.edges, out->root.n) : bounds_of(out->vertices, vertices);
    return ST_OK;
}

/* Moves to the front the edges whose centres are in the lower half of all centres, and counts them. */
static uint32_t partition(Edge *edges, uint32_t n)
{
    Bounds sums = NO_BOUNDS;
    uint32_t lower = 0;
    for (uint32_t i = 0; i < n; i++) {
        const Vec3 sum = v3_add(*edges[i].a, 1, *edges[i].b);
        widen(&sums, &sum, 0);
    }
    const int axis = longest_axis(v3_minus(sums.high, sums.low));
    const double middle = (sums.low.at[axis] + sums.high.at[axis]) / 2;
    for (uint32_t i = 0; i < n; i++) {
        const Edge edge = edges[i];
        if (edge.a->at[axis] + edge.b->at[axis] < middle) {
            edges[i] = edges[lower];
            edges[lower++] = edge;
        }
    }
    return lower;
}

/* Beyond SPATIAL_DEPTH_MAX a node is halved by count, which bounds the recursion of searches. */
Status edges_split(EdgeTree *t, EdgeNode *node)
{
    if (node->halves != NULL || node->n <= LEAF_EDGES) {
        return ctx_work(t->cx, (size_t)LEAF_EDGES * EDGE_STEPS);
    }
    node->halves = arena_alloc(t->arena, 2 * sizeof *node);
    if (node->halves == NULL) {
        return ctx_nomem(t->cx, 2 * sizeof *node);
    }
    uint32_t lower = node->depth < SPATIAL_DEPTH_MAX ? partition(node->edges, node->n) : 0;
    if (lower == 0 || lower == node->n) {
        lower = node->n / 2;
    }
    for (int i = 0; i < 2; i++) {
        Edge *edges = i == 0 ? node->edges : node->edges + lower;
        const uint32_t n = i == 0 ? lower : node->n - lower;
        node->halves[i] = (EdgeNode){bounds_of_edges(t->space, edges, n), edges, n, node->depth + 1, NULL};
    }
    return ctx_work(t->cx, (size_t)node->n * EDGE_STEPS);
}

/* ---- arguments that repeat ---- */

/* The tree of a larger value would fill the scratch memory of a batch, and costs far more than a copy of the value. */
enum { KEPT_AT_ONCE_BYTES = 256 << 10 };

/* The prepared forms of a repeated operand, by Space. A tree without `arena` has not been built. */
typedef struct KeptTrees {
    SiteObject object;
    EdgeTree in[ON_SPHERE + 1];
} KeptTrees;

static Status kept_tree(RowCall *r, Operand *o, Space space, EdgeTree **out)
{
    if (o->prepared == NULL) {
        KeptTrees *made = ARENA_NEW(&o->arena, KeptTrees);
        if (made == NULL) {
            return ctx_nomem(r->cx, sizeof *made);
        }
        *made = (KeptTrees){0};
        o->prepared = &made->object;
    }
    EdgeTree *tree = *out = &((KeptTrees *)o->prepared)->in[space];
    tree->cx = r->cx;
    if (tree->arena != NULL) {
        return ST_OK;
    }
    Geom g;
    TRY(geom_read(r, o->value, &g));
    const ArenaMark mark = arena_mark(&o->arena);
    const Status st = edges_build(&(RowCall){.cx = r->cx, .arena = &o->arena}, &g, space, tree);
    if (st != ST_OK) {
        tree->arena = NULL;
        arena_rewind(&o->arena, mark);
    }
    return st;
}

Status edges_of_args(RowCall *r, Space space, EdgeTree *out[2])
{
    for (unsigned i = 0; i < 2; i++) {
        Operand *o = NULL;
        Geom g;
        TRY(operand_find(r->fx, i, r->args[i], row_str(r, i).len >= KEPT_AT_ONCE_BYTES, &o));
        if (o != NULL) {
            TRY(kept_tree(r, o, space, &out[i]));
            continue;
        }
        out[i] = row_alloc(r, 1, sizeof(EdgeTree));
        if (out[i] == NULL) {
            return ST_OUT_OF_MEMORY;
        }
        TRY(geom_arg(r, i, &g));
        TRY(edges_build(r, &g, space, out[i]));
    }
    return ST_OK;
}

/* ---- searches ---- */

static Status search_node(EdgeTree *t, EdgeNode *node, const EdgeSearch *search)
{
    if (bounds_gap(&node->bounds, &search->bounds) > *search->reach) {
        return ST_OK;
    }
    TRY(edges_split(t, node));
    if (node->halves != NULL) {
        TRY(search_node(t, &node->halves[0], search));
        return search_node(t, &node->halves[1], search);
    }
    for (uint32_t i = 0; i < node->n && *search->reach >= 0; i++) {
        TRY(search->visit(search->arg, &node->edges[i]));
    }
    return ST_OK;
}

Status edges_search(EdgeTree *t, const EdgeSearch *search)
{
    return search_node(t, &t->root, search);
}

typedef struct Ray {
    Vec3 from;
    Vec3 normal;       /* on the sphere */
    int along, across; /* elsewhere: two axes */
    const Face *only;  /* NULL: all faces count */
    int64_t inside;    /* the faces that hold `from`, by the crossings so far */
} Ray;

static bool may_cross(Space space, const Ray *ray, const Bounds *b)
{
    if (space != ON_SPHERE) {
        return b->low.at[ray->across] <= ray->from.at[ray->across] &&
               b->high.at[ray->across] > ray->from.at[ray->across] &&
               b->high.at[ray->along] >= ray->from.at[ray->along];
    }
    const Vec3 n = ray->normal, positive = {{fabs(n.x), fabs(n.y), fabs(n.z)}};
    return fabs(v3_dot(n, v3_add(b->high, 1, b->low))) <= v3_dot(positive, v3_minus(b->high, b->low));
}

static bool crosses(Space space, const Ray *ray, const Edge *edge)
{
    if (space == ON_SPHERE) {
        Vec3 where;
        return arc_crossing(ray->from, RAY_END, ray->normal, *edge->a, *edge->b, &where);
    }
    const Vec3 a = v3_minus(*edge->a, ray->from), b = v3_minus(*edge->b, ray->from);
    const bool rises = b.at[ray->across] > 0;
    return (a.at[ray->across] > 0) != rises &&
           (a.at[ray->along] * b.at[ray->across] > b.at[ray->along] * a.at[ray->across]) == rises;
}

/* Counts the ray's crossings with the polygon edges under `node`, and updates ray->inside. */
static Status follow(EdgeTree *t, EdgeNode *node, Ray *ray)
{
    if (!may_cross(t->space, ray, &node->bounds)) {
        return ST_OK;
    }
    if (t->rays > 1) { /* For one ray, a scan costs less than the splits. */
        TRY(edges_split(t, node));
    }
    if (node->halves != NULL) {
        TRY(follow(t, &node->halves[0], ray));
        return follow(t, &node->halves[1], ray);
    }
    for (uint32_t i = 0; i < node->n; i++) {
        Face *face = node->edges[i].face;
        if (face != NULL && (ray->only == NULL || face == ray->only) && crosses(t->space, ray, &node->edges[i])) {
            const bool is_odd = face->odd_ray != t->rays;
            face->odd_ray = is_odd ? t->rays : 0;
            ray->inside += is_odd != face->holds_ray_end ? 1 : -1;
        }
    }
    return ST_OK;
}

static Status cast(EdgeTree *t, Ray ray, bool *out)
{
    t->rays++;
    TRY(follow(t, &t->root, &ray));
    ASSERT(ray.inside >= 0 && ray.inside <= t->n_faces);
    *out = ray.inside > 0 && !isnan(ray.from.x);
    return ST_OK;
}

Status edges_enclose(EdgeTree *t, Vec3 place, bool *out)
{
    ASSERT(t->space != IN_SPACE);
    if (t->n_faces == 0 || (t->space == IN_PLANE && place.x < t->root.bounds.low.x)) {
        *out = false;
        return ST_OK;
    }
    if (t->space == IN_PLANE) {
        return cast(t, (Ray){.from = place, .across = 1}, out);
    }
    return cast(t, (Ray){.from = place, .normal = arc_normal(place, RAY_END), .inside = t->n_holding_ray_end}, out);
}

Status face_encloses(EdgeTree *t, const Face *face, Vec3 normal, Vec3 place, bool *out)
{
    ASSERT_SLOW(t->space == IN_SPACE);
    const int unseen = longest_axis(normal);
    return cast(t, (Ray){.from = place, .along = (unseen + 1) % 3, .across = (unseen + 2) % 3, .only = face}, out);
}
