/*
 * types/extensions/postgis/measures/clusters.c: the window function ST_ClusterDBSCAN (Ester et al., KDD 1996).
 *
 * It gets all rows of a partition, and is then finalized once for each of them, in order. Neighbours are found in an
 * EdgeTree whose edges are the diagonals of the members' boxes.
 */
#include "types/extensions/postgis/aggregates.h"
#include "types/extensions/postgis/measures/edges.h"

enum { NO_CLUSTER = -1 };

typedef struct Member {
    Bounds bounds;   /* first, so that a diagonal's `a` points to its member */
    EdgeTree *edges; /* NULL for a point */
    struct Member *next, *next_pending;
    int32_t cluster;
    bool is_null, is_empty;
} Member;

typedef struct Partition {
    Member *first, **end; /* the rows that have no result yet */
    EdgeTree index;
    double eps;
    int32_t min_points, srid;
    bool is_clustered;
    Member *pending; /* in the current cluster, and their neighbours are not known yet */
} Partition;

/* A search around one member. It counts down `missing` neighbours, or if that is 0, adds them to its cluster. */
typedef struct Neighbours {
    Partition *partition;
    Member *centre;
    double reach;
    int32_t missing;
} Neighbours;

static Status measure(Partition *p, Member *const pair[2], double *out)
{
    EdgeTree points[2], *trees[2];
    Edge edges[2];
    uint32_t start = 0;
    Nearest nearest = {.distance = HUGE_VAL};
    for (int i = 0; i < 2; i++) {
        edges[i] = (Edge){&pair[i]->bounds.low, &pair[i]->bounds.low, NULL};
        points[i] = (EdgeTree){p->index.cx,
                               .root = {pair[i]->bounds, &edges[i], .n = 1},
                               .vertices = &pair[i]->bounds.low,
                               .starts = &start,
                               .n_vertices = 1,
                               .n_starts = 1};
        trees[i] = pair[i]->edges != NULL ? pair[i]->edges : &points[i];
    }
    TRY(edges_nearest(trees, p->eps, p->eps, &nearest));
    *out = nearest.distance;
    return ST_OK;
}

static Status visit(void *neighbours, const Edge *diagonal)
{
    Neighbours *s = neighbours;
    Member *m = (Member *)(uintptr_t)diagonal->a;
    if (s->missing == 0 && m->cluster != NO_CLUSTER) {
        return ST_OK;
    }
    double distance = bounds_gap(&m->bounds, &s->centre->bounds);
    if (distance <= s->reach && m != s->centre && (m->edges != NULL || s->centre->edges != NULL)) {
        TRY(measure(s->partition, (Member *[]){s->centre, m}, &distance));
    }
    if (distance <= s->reach && s->missing == 0) {
        m->cluster = s->centre->cluster;
        m->next_pending = s->partition->pending;
        s->partition->pending = m;
    } else if (distance <= s->reach && --s->missing == 0) {
        s->reach = -1;
    }
    return ST_OK;
}

/*
 * Performs one step of DBSCAN. If the member has enough neighbours, it joins the cluster, and so do those of them that
 * are in none.
 */
static Status expand(Partition *p, Member *m, int32_t cluster)
{
    Neighbours s = {p, m, p->eps, p->min_points > 1 ? p->min_points : 0};
    const EdgeSearch search = {m->bounds, &s.reach, visit, &s};
    if (s.missing > 0 && !m->is_empty) {
        TRY(edges_search(&p->index, &search));
    }
    if (s.missing > 0) {
        return ST_OK;
    }
    m->cluster = cluster;
    s.reach = p->eps;
    return m->is_empty ? ST_OK : edges_search(&p->index, &search);
}

/* Assigns the partition's members to clusters with DBSCAN. */
static Status find_clusters(Partition *p)
{
    Edge *diagonal = p->index.root.edges = ARENA_ARRAY(p->index.arena, Edge, p->index.root.n);
    int32_t n_clusters = 0;
    if (diagonal == NULL) {
        return ctx_nomem(p->index.cx, p->index.root.n * sizeof(Edge));
    }
    for (Member *m = p->first; m != NULL; m = m->next) {
        if (!m->is_empty) {
            *diagonal++ = (Edge){&m->bounds.low, &m->bounds.high, NULL};
        }
    }
    for (Member *seed = p->first; seed != NULL; seed = seed->next) {
        for (Member *m = seed->cluster == NO_CLUSTER && !seed->is_null ? seed : NULL; m != NULL; m = p->pending) {
            p->pending = m->next_pending;
            TRY(expand(p, m, n_clusters));
        }
        n_clusters += seed->cluster == n_clusters;
    }
    p->is_clustered = true;
    return ST_OK;
}

static Status read_member(RowCall *r, Partition *p, Str value, Member *io)
{
    Geom g;
    TRY(geom_read(r, value, &g));
    const GeomBox box = geom_box(&g);
    p->srid = p->index.root.n++ == 0 ? g.srid : p->srid;
    TRY(geom_same_srid(r->cx, p->srid, g.srid));
    if (!isfinite(box.low[0] + box.low[1] + box.high[0] + box.high[1])) {
        return GEOM_INVALID(r->cx, "st_clusterdbscan needs finite coordinates");
    }
    io->bounds = (Bounds){{{box.low[0], box.low[1], 0}}, {{box.high[0], box.high[1], 0}}};
    if (g.kind == GEOM_POINT) {
        return ST_OK;
    }
    io->edges = row_alloc(r, 1, sizeof(EdgeTree));
    return io->edges != NULL ? edges_build(r, &g, IN_PLANE, io->edges) : ST_OUT_OF_MEMORY;
}

/* Adds one row of ST_ClusterDBSCAN(geom, eps, minpoints) to the partition. The first row sets the parameters. */
static Status update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args, uint32_t row)
{
    (void)c;
    Partition *p = state;
    RowCall r = {.cx = fx->cx, .arena = arena};
    if (p->end == NULL) {
        *p = (Partition){
            .end = &p->first,
            .index = {fx->cx, arena, .root.bounds = {{{-HUGE_VAL, -HUGE_VAL, 0}}, {{HUGE_VAL, HUGE_VAL, 0}}}},
            .eps = vec_is_null(args[1], row) ? -1 : *(const double *)vec_at(args[1], row),
            .min_points = vec_is_null(args[2], row) ? -1 : *(const int32_t *)vec_at(args[2], row)};
    }
    if (!(p->eps >= 0) || p->min_points < 0) {
        return GEOM_INVALID(fx->cx, "eps and minpoints must not be negative or NULL");
    }
    Member *m = *p->end = row_alloc(&r, 1, sizeof *m);
    if (m == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    *m = (Member){.cluster = NO_CLUSTER, .is_null = vec_is_null(args[0], row)};
    m->is_empty = m->is_null || stored_is_empty(strview_str(vec_at(args[0], row)));
    p->end = &m->next;
    return m->is_empty ? ST_OK : read_member(&r, p, strview_str(vec_at(args[0], row)), m);
}

static Status next_result(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    (void)fx, (void)c, (void)heap;
    Partition *p = (Partition *)(uintptr_t)state;
    if (!p->is_clustered) {
        TRY(find_clusters(p));
    }
    ASSERT(p->first != NULL);
    *(int32_t *)out = p->first->cluster;
    *out_null = p->first->cluster == NO_CLUSTER;
    p->first = p->first->next;
    return ST_OK;
}

const AggDef CLUSTER_DBSCAN = {"st_clusterdbscan", .state_bytes = ROUND16(sizeof(Partition)), .takes_nulls = true,
                               .update = update, .final = next_result};
