/*
 * types/extensions/postgis/measures/kmeans.c: the window function ST_ClusterKMeans (Lloyd: Least Squares Quantization in
 * PCM, 1982).
 *
 * It gets all rows of a partition, and is then finalized once for each of them, in order. The first centres are members
 * that lie far apart (Gonzalez, 1985), so the result is deterministic. Members and centres are searched in EdgeTrees of
 * points, so a round does not compare each member with each centre.
 */
#include "types/extensions/postgis/aggregates.h"
#include "types/extensions/postgis/library/library.h"
#include "types/extensions/postgis/measures/edges.h"
#include "types/extensions/postgis/measures/tournament.h"

enum { NO_CLUSTER = -1, ROUNDS_MAX = 1000, DIRECT_CENTRES_MAX = 48 };

typedef struct Member {
    Vec3 place; /* first, so that an edge's `a` points to its member */
    double weight;
    struct Member *next;
    int32_t cluster;
    uint32_t number; /* among those that have a place */
    bool has_place;
} Member;

typedef struct Centre {
    Vec3 place; /* first, as in Member */
    Vec3 sum;
    double weight, radius;
    double clearance; /* half the distance to the nearest other centre: a member within it stays */
    const Member *farthest;
    const struct Centre *neighbour; /* NULL: not known */
} Centre;

typedef struct Partition {
    Member *first, **end; /* the rows that have no result yet */
    Ctx *cx;
    Arena *arena;
    uint32_t n_rows, n_members;
    int32_t k;         /* 0: all results are NULL */
    double radius_max; /* infinite: there is no limit */
    bool is_clustered;
} Partition;

typedef struct Clustering {
    RowCall r;
    Member **members;
    Centre *centres; /* with room for one for each member */
    uint32_t n_members, n_centres;
} Clustering;

/* Builds a tree whose edges are n points. `place_of` returns the address of each. */
static Status index_places(Clustering *c, uint32_t n, const Vec3 *(*place_of)(const Clustering *c, uint32_t i),
                           EdgeTree *out)
{
    const Bounds everywhere = {{{-HUGE_VAL, -HUGE_VAL, -HUGE_VAL}}, {{HUGE_VAL, HUGE_VAL, HUGE_VAL}}};
    Edge *edges = row_alloc(&c->r, n, sizeof *edges);
    for (uint32_t i = 0; edges != NULL && i < n; i++) {
        edges[i] = (Edge){place_of(c, i), place_of(c, i), NULL};
    }
    *out = (EdgeTree){
        .cx = c->r.cx, .arena = c->r.arena, .space = IN_SPACE, .root = {.bounds = everywhere, .edges = edges, .n = n}};
    return edges != NULL ? ST_OK : ST_OUT_OF_MEMORY;
}

static const Vec3 *place_of_member(const Clustering *c, uint32_t i)
{
    return &c->members[i]->place;
}

static const Vec3 *place_of_centre(const Clustering *c, uint32_t i)
{
    return &c->centres[i].place;
}

/* ---- the first centres ---- */

typedef struct Seeding {
    Clustering *c;
    Tournament farthest; /* the keys are the negated distances of the members from their nearest centres */
} Seeding;

static Status offer_last_centre(void *seeding, const Edge *e)
{
    Seeding *s = seeding;
    Member *m = (Member *)(uintptr_t)e->a;
    const double key = -v3_distance(m->place, s->c->centres[s->c->n_centres - 1].place);
    if (m->cluster != NO_CLUSTER && !(key > s->farthest.keys[m->number])) {
        return ST_OK;
    }
    m->cluster = (int32_t)s->c->n_centres - 1;
    return tournament_set(&s->c->r, &s->farthest, m->number, key);
}

/* Finds two members that lie far apart, in one pass. */
static void find_distant_pair(const Clustering *c, const Member *out[2])
{
    double widest = 0;
    out[0] = out[1] = c->members[0];
    for (uint32_t i = 1; i < c->n_members; i++) {
        const Member *m = c->members[i];
        const double from[] = {v3_distance(m->place, out[0]->place), v3_distance(m->place, out[1]->place)};
        if (fmax(from[0], from[1]) > widest) {
            widest = fmax(from[0], from[1]);
            out[from[0] > from[1]] = m;
        }
    }
}

/* Chooses up to k centres at different places, and puts each member into the cluster of the nearest. */
static Status seed(Clustering *c, uint32_t k)
{
    Seeding s = {.c = c};
    EdgeTree members;
    const Member *pair[2];
    double reach = HUGE_VAL;
    find_distant_pair(c, pair);
    TRY(tournament_init(&c->r, &s.farthest, c->n_members));
    TRY(index_places(c, c->n_members, place_of_member, &members));
    for (const Member *next = pair[0]; c->n_centres < k && reach > 0;) {
        c->centres[c->n_centres++] = (Centre){.place = next->place};
        TRY(edges_search(&members, &(EdgeSearch){bounds_of(&next->place, 1), &reach, offer_last_centre, &s}));
        const uint32_t winner = tournament_winner(&s.farthest);
        reach = -s.farthest.keys[winner];
        next = c->n_centres == 1 ? pair[1] : c->members[winner];
    }
    return ST_OK;
}

/* ---- rounds ---- */

typedef struct Choice {
    Vec3 place;
    const Centre *excluded, *nearest;
    double distance;
} Choice;

static Status offer_centre(void *choice, const Edge *e)
{
    Choice *best = choice;
    const Centre *centre = (const Centre *)e->a;
    const double distance = v3_distance(best->place, centre->place);
    if (centre != best->excluded &&
        (distance < best->distance || (distance == best->distance && centre < best->nearest))) {
        best->nearest = centre;
        best->distance = distance;
    }
    return ST_OK;
}

/* Improves the choice until no centre is nearer. */
static Status choose_centre(const Clustering *c, EdgeTree *centres, Choice *io)
{
    if (c->n_centres > DIRECT_CENTRES_MAX) {
        return edges_search(centres, &(EdgeSearch){bounds_of(&io->place, 1), &io->distance, offer_centre, io});
    }
    for (uint32_t i = 0; i < c->n_centres; i++) {
        TRY(offer_centre(io, &centres->root.edges[i]));
    }
    return ST_OK;
}

/* Puts each member into the cluster of the nearest centre, and finds the radii of the clusters. */
static Status assign(Clustering *c, bool *out_has_changed)
{
    const ArenaMark mark = arena_mark(c->r.arena);
    EdgeTree centres;
    TRY(index_places(c, c->n_centres, place_of_centre, &centres));
    *out_has_changed = false;
    for (Centre *centre = c->centres; centre < c->centres + c->n_centres; centre++) {
        /* The search begins with the neighbour that the centre had in the last round. */
        Choice other = {centre->place, centre, centre->neighbour, HUGE_VAL};
        other.distance = other.nearest != NULL ? v3_distance(centre->place, other.nearest->place) : HUGE_VAL;
        TRY(choose_centre(c, &centres, &other));
        centre->neighbour = other.nearest;
        centre->clearance = other.distance / 2;
        centre->radius = 0;
    }
    for (uint32_t i = 0; i < c->n_members; i++) {
        Member *m = c->members[i];
        const Centre *own = &c->centres[m->cluster];
        Choice best = {m->place, own, own, v3_distance(m->place, own->place)};
        if (best.distance >= own->clearance) {
            TRY(choose_centre(c, &centres, &best));
        }
        *out_has_changed |= best.nearest != own;
        m->cluster = (int32_t)(best.nearest - c->centres);
        if (best.distance > best.nearest->radius) {
            c->centres[m->cluster].radius = best.distance;
            c->centres[m->cluster].farthest = m;
        }
        TRY(ctx_work(c->r.cx, WORK_NODE));
    }
    arena_rewind(c->r.arena, mark);
    return ST_OK;
}

/* Moves each centre to the weighted mean of its members. Summing offsets keeps a centre of equal members in place. */
static void move_centres(Clustering *c)
{
    for (uint32_t i = 0; i < c->n_centres; i++) {
        c->centres[i] = (Centre){.place = c->centres[i].place, .neighbour = c->centres[i].neighbour};
    }
    for (uint32_t i = 0; i < c->n_members; i++) {
        const Member *m = c->members[i];
        Centre *centre = &c->centres[m->cluster];
        if (centre->weight == 0) {
            centre->place = m->place;
        }
        centre->sum = v3_add(centre->sum, m->weight, v3_minus(m->place, centre->place));
        centre->weight += m->weight;
    }
    for (Centre *centre = c->centres; centre < c->centres + c->n_centres; centre++) {
        if (centre->weight > 0) {
            centre->place = v3_add(centre->place, 1 / centre->weight, centre->sum);
        }
    }
}

static Status converge(Clustering *c)
{
    bool has_changed = true;
    for (int round = 0; round < ROUNDS_MAX && has_changed; round++) {
        move_centres(c);
        TRY(assign(c, &has_changed));
    }
    return ST_OK;
}

/* Adds a centre at the farthest member of each cluster that is too wide. Returns false if it has added none. */
static bool split_wide_clusters(Clustering *c, double radius_max)
{
    const uint32_t n = c->n_centres;
    for (uint32_t i = 0; i < n && c->n_centres < c->n_members; i++) {
        if (c->centres[i].radius > radius_max) {
            c->centres[c->n_centres++] = (Centre){.place = c->centres[i].farthest->place};
        }
    }
    return c->n_centres > n;
}

static Status find_clusters(const Partition *p)
{
    Clustering c = {.r = {.cx = p->cx, .arena = p->arena}};
    bool has_changed = false;
    if ((uint32_t)p->k > p->n_rows) {
        return GEOM_INVALID(p->cx, "%u rows cannot form %d clusters", p->n_rows, p->k);
    }
    if (p->n_members == 0) {
        return ST_OK;
    }
    c.members = row_alloc(&c.r, p->n_members, sizeof(Member *));
    c.centres = c.members != NULL ? row_alloc(&c.r, p->n_members, sizeof *c.centres) : NULL;
    if (c.centres == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    for (Member *m = p->first; m != NULL; m = m->next) {
        if (m->has_place) {
            c.members[c.n_members++] = m;
        }
    }
    ASSERT(c.n_members == p->n_members);
    TRY(seed(&c, (uint32_t)p->k));
    TRY(converge(&c));
    while (split_wide_clusters(&c, p->radius_max)) {
        TRY(assign(&c, &has_changed));
        TRY(converge(&c));
    }
    return ST_OK;
}

/* ---- rows ---- */

/* A point has M as its weight. Another shape stands at its centroid or, if it has Z, in the middle of its box. */
static Status read_member(RowCall *r, Str value, Member *io)
{
    const double most = 1e100; /* The sums of weighted squares stay finite. */
    Geom g;
    TRY(geom_read(r, value, &g));
    io->weight = g.kind == GEOM_POINT && (g.dims & GEOM_M) != 0 ? geom_vertex(&g, 0).m : 1;
    if (!(io->weight >= 1 / most && io->weight <= most)) {
        return GEOM_INVALID(r->cx, "the weight of a point, which is its M, must be positive and finite");
    }
    if (g.kind != GEOM_POINT && (g.dims & GEOM_Z) == 0) {
        TRY(geos_centroid(r, &g, &g));
    }
    const GeomBox box = geom_box(&g);
    for (int d = 0; d < 3; d++) {
        io->place.at[d] = (box.low[d] + box.high[d]) / 2;
        if (!(fabs(io->place.at[d]) <= most)) {
            return GEOM_INVALID(r->cx, "st_clusterkmeans needs coordinates between %g and %g", -most, most);
        }
    }
    io->has_place = true;
    return ST_OK;
}

/* Adds one row of ST_ClusterKMeans(geom, k, max_radius) to the partition. The first row sets the parameters. */
static Status update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args, uint32_t row)
{
    (void)c;
    Partition *p = state;
    if (p->end == NULL) {
        const int32_t k = vec_is_null(args[1], row) ? 0 : *(const int32_t *)vec_at(args[1], row);
        const double radius = vec_is_null(args[2], row) ? 0 : *(const double *)vec_at(args[2], row);
        *p = (Partition){.end = &p->first,
                         .cx = fx->cx,
                         .arena = arena,
                         .k = k > 0 ? k : 0,
                         .radius_max = radius > 0 ? radius : HUGE_VAL};
    }
    Member *m = *p->end = arena_alloc(arena, sizeof *m);
    if (m == NULL) {
        return ctx_nomem(fx->cx, sizeof *m);
    }
    *m = (Member){.cluster = NO_CLUSTER, .number = p->n_members};
    p->end = &m->next;
    p->n_rows++;
    if (p->k == 0 || vec_is_null(args[0], row) || stored_is_empty(strview_str(vec_at(args[0], row)))) {
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(fx->arena);
    TRY(read_member(&(RowCall){.fx = fx, .cx = fx->cx, .arena = fx->arena}, strview_str(vec_at(args[0], row)), m));
    arena_rewind(fx->arena, mark);
    p->n_members++;
    return ST_OK;
}

static Status next_result(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    (void)fx, (void)c, (void)heap;
    Partition *p = (Partition *)(uintptr_t)state;
    if (!p->is_clustered) {
        TRY(find_clusters(p));
        p->is_clustered = true;
    }
    ASSERT(p->first != NULL);
    *(int32_t *)out = p->first->cluster;
    *out_null = p->k == 0;
    p->first = p->first->next;
    return ST_OK;
}

const AggDef CLUSTER_KMEANS = {.name = "st_clusterkmeans",
                               .state_bytes = ROUND16(sizeof(Partition)),
                               .takes_nulls = true,
                               .update = update,
                               .final = next_result};
