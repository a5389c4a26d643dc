/*
 * types/extensions/postgis/shapes/visvalingam.c: ST_SimplifyVW (Visvalingam and Whyatt: Line Generalisation by Repeated
 * Elimination of Points, 1993).
 *
 * The vertex whose triangle with its neighbours has the least area is removed, until no area is below the tolerance.
 */
#include "types/extensions/postgis/measures/tournament.h"
#include "types/extensions/postgis/measures/vec.h"
#include "types/extensions/postgis/shapes/shapes.h"

typedef struct Link {
    uint32_t before, after;
} Link;

static Vec3 place_of(const Geom *path, uint32_t i)
{
    const Vertex v = geom_vertex(path, i);
    return (Vec3){{v.x, v.y, v.z}};
}

/* The ends of a path are never removed, nor is a vertex whose area is NaN. */
static double area_at(const Geom *path, const Link *links, uint32_t i)
{
    if (i == 0 || i == path->n - 1) {
        return HUGE_VAL;
    }
    const Vec3 at = place_of(path, i);
    const Vec3 normal =
        v3_cross(v3_minus(place_of(path, links[i].before), at), v3_minus(place_of(path, links[i].after), at));
    return fmin((path->dims & GEOM_Z ? v3_length(normal) : fabs(normal.z)) / 2, HUGE_VAL);
}

static Status simplify_path(RowCall *r, Geom *io, PathRole role, void *arg)
{
    (void)arg;
    const Geom path = *io;
    const double tolerance = row_f64(r, 1);
    const uint32_t fewest = path_vertices_min(role == PATH_SHELL ? PATH_SHELL : PATH_LINE);
    uint32_t n_left = path.n;
    Tournament least;
    Link *links = row_alloc(r, path.n, sizeof *links);
    if (links == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    TRY(tournament_init(r, &least, path.n));
    for (uint32_t i = 0; i < path.n; i++) {
        links[i] = (Link){i - 1, i + 1};
        TRY(tournament_set(r, &least, i, area_at(&path, links, i)));
    }
    for (uint32_t i = tournament_winner(&least); n_left > fewest && least.keys[i] < tolerance; n_left--) {
        const Link gap = links[i];
        const double removed = least.keys[i]; /* The neighbours count as at least this large. */
        links[gap.before].after = gap.after;
        links[gap.after].before = gap.before;
        TRY(tournament_set(r, &least, i, HUGE_VAL));
        TRY(tournament_set(r, &least, gap.before, fmax(area_at(&path, links, gap.before), removed)));
        TRY(tournament_set(r, &least, gap.after, fmax(area_at(&path, links, gap.after), removed)));
        i = tournament_winner(&least);
    }
    *io = geom_like(&path, GEOM_LINE);
    TRY(geom_reserve(r, io, n_left));
    for (uint32_t i = 0; i < path.n; i = links[i].after) {
        geom_add_vertex(io, geom_vertex(&path, i));
    }
    return ST_OK;
}

static void drop_collapsed_holes(Geom *g)
{
    uint32_t n = 0;
    for (uint32_t i = 0; geom_has_parts(g) && i < g->n; i++) {
        drop_collapsed_holes(&g->parts[i]);
        if (g->kind != GEOM_POLYGON || i == 0 || g->parts[i].n >= path_vertices_min(PATH_HOLE)) {
            g->parts[n++] = g->parts[i];
        }
    }
    g->n = geom_has_parts(g) ? n : g->n;
}

ROW_FN(simplify_vw)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    TRY(shape_walk(r, &g, PATH_EDGES, simplify_path, NULL));
    drop_collapsed_holes(&g);
    return geom_give(r, &g);
}

KERNEL_LIST(gis_visvalingam_kernels, K("gis_simplify_vw", k_simplify_vw))
