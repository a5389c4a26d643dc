/*
 * types/extensions/postgis/index/predicates.c: ST_Intersects and the other predicates of two geometries.
 *
 * The boxes decide first, so no predicate holds for a pair that an index leaves out. A point is then compared with a
 * point or an area here, and all else goes to GEOS.
 */
#include "types/extensions/postgis/index/index.h"
#include "types/extensions/postgis/index/locate.h"
#include "types/extensions/postgis/library/library.h"

typedef struct PredicateSite {
    SiteObject object;
    Locator locator;
    GeosCache *geos;
} PredicateSite;

static bool is_area(Str value)
{
    return stored_kind(value) == GEOM_POLYGON || stored_kind(value) == GEOM_MULTIPOLYGON;
}

static bool is_symmetric(GeomRelation relation)
{
    return relation != GEOM_CONTAINS && relation != GEOM_CONTAINS_PROPERLY && relation != GEOM_COVERS;
}

/* Does a value relate so to a point at this place in it? */
static bool place_satisfies(GeomRelation relation, PointPlace place)
{
    switch (relation) {
    case GEOM_INTERSECTS:
    case GEOM_COVERS: return place != PLACE_OUTSIDE;
    case GEOM_CONTAINS:
    case GEOM_CONTAINS_PROPERLY:
    case GEOM_EQUALS: return place == PLACE_INSIDE;
    case GEOM_TOUCHES: return place == PLACE_BOUNDARY;
    default: return false;
    }
}

/*
 * Sets *out if one of a few vertices of `other` is in the area, which proves an intersection. Most values that an index
 * search finds have such a vertex.
 */
static Status holds_a_vertex(RowCall *r, PredicateSite *site, Str area, Str other, bool *out)
{
    enum { TRIED_MAX = 16 };
    PointPlace place = PLACE_OUTSIDE;
    Geom g;
    TRY(geom_read(r, other, &g));
    while (geom_has_parts(&g) && g.n > 0) {
        g = g.parts[0];
    }
    for (uint32_t i = 0; i < g.n && place == PLACE_OUTSIDE; i += g.n / TRIED_MAX + 1) {
        const Vertex v = geom_vertex(&g, i);
        TRY(locator_place(r, &site->locator, area, v.x, v.y, &place));
    }
    *out = place != PLACE_OUTSIDE;
    return ST_OK;
}

/*
 * Tests a spatial relation of two stored values: first by their boxes, then by a point-in-polygon test where that
 * suffices, and last by GEOS.
 */
static Status relates(RowCall *r, PredicateSite *site, GeomRelation relation, Str a, Str b, bool *out)
{
    FloatBox p, q;
    if (stored_srid(a) != stored_srid(b)) {
        return geom_same_srid(r->cx, stored_srid(a), stored_srid(b));
    }
    *out = relation == GEOM_EQUALS && stored_is_empty(a) && stored_is_empty(b);
    if (!float_box_of(a, &p) || !float_box_of(b, &q) || !float_boxes_meet(&p, &q)) {
        return ST_OK;
    }
    const bool a_holds = float_box_holds(&p, &q), b_holds = float_box_holds(&q, &p);
    if (relation == GEOM_EQUALS ? !a_holds || !b_holds : !a_holds && !is_symmetric(relation)) {
        return ST_OK;
    }
    const bool turns =
        is_symmetric(relation) && (stored_point(a) != NULL || q.high[0] - q.low[0] > p.high[0] - p.low[0]);
    const Str outer = turns ? b : a, inner = turns ? a : b;
    const Ordinate *point = stored_point(inner), *other = stored_point(outer);
    PointPlace place = PLACE_OUTSIDE;
    if (point != NULL && other != NULL) {
        *out = point[0] == other[0] && point[1] == other[1] && place_satisfies(relation, PLACE_INSIDE);
        return ST_OK;
    }
    if (point != NULL && is_area(outer) && relation != GEOM_EQUALS) {
        TRY(locator_place(r, &site->locator, outer, point[0], point[1], &place));
        *out = place_satisfies(relation, place);
        return ST_OK;
    }
    if (relation == GEOM_INTERSECTS && is_area(outer)) {
        TRY(holds_a_vertex(r, site, outer, inner, out));
    }
    return *out ? ST_OK : geos_relates(r, &site->geos, relation, a, b, out);
}

static void site_done(void *self)
{
    PredicateSite *site = self;
    locator_done(&site->locator);
    geos_cache_free(site->geos);
}

/* Tests the relation for each selected row of `a` and `b`, and stores in `out` whether the answer equals `wanted`. */
static Status relate_rows(FnCtx *fx, GeomRelation relation, bool wanted, const Vector *a, const Vector *b,
                          const uint16_t *sel, uint32_t n, Vector *out)
{
    RowCall r = {.fx = fx, .cx = fx->cx, .arena = fx->arena};
    PredicateSite own, *site = fx->site != NULL ? *fx->site : NULL;
    if (site == NULL) {
        site = fx->site != NULL ? *fx->site = ARENA_NEW(fx->site_arena, PredicateSite) : &own;
        if (site == NULL) {
            return ctx_nomem(fx->cx, sizeof *site);
        }
        *site = (PredicateSite){.object = {site_done}};
        locator_init(&site->locator, fx->site != NULL ? fx->site_arena->budget : fx->cx->budget);
    }
    site->locator.area = (Str){0};
    const ArenaMark mark = arena_mark(r.arena);
    const StrView *as = a->data, *bs = b->data;
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        const uint32_t row = fx->error_row = sel_row(sel, i);
        bool holds = false;
        st = relates(&r, site, relation, strview_str(&as[row & vec_mask(a)]), strview_str(&bs[row & vec_mask(b)]),
                     &holds);
        ((uint8_t *)out->data)[row] = holds == wanted;
        arena_rewind(r.arena, mark);
    }
    if (site == &own) {
        site_done(site);
    }
    return st;
}

/* `first`: which argument is the relation's first. */
#define RELATION(name, relation, first, wanted)                                                                        \
    KERNEL_FN(k_##name)                                                                                                \
    {                                                                                                                  \
        return relate_rows(fx, relation, wanted, args[first], args[1 - (first)], sel, n, out);                         \
    }
RELATION(intersects, GEOM_INTERSECTS, 0, true)
RELATION(disjoint, GEOM_INTERSECTS, 0, false)
RELATION(contains, GEOM_CONTAINS, 0, true)
RELATION(within, GEOM_CONTAINS, 1, true)
RELATION(containsproperly, GEOM_CONTAINS_PROPERLY, 0, true)
RELATION(covers, GEOM_COVERS, 0, true)
RELATION(coveredby, GEOM_COVERS, 1, true)
RELATION(touches, GEOM_TOUCHES, 0, true)
RELATION(crosses, GEOM_CROSSES, 0, true)
RELATION(overlaps, GEOM_OVERLAPS, 0, true)
RELATION(equals, GEOM_EQUALS, 0, true)

#define ROW(name) K("gis_" #name, k_##name, KERNEL_SITE)
KERNEL_LIST(gis_predicates_kernels, ROW(intersects), ROW(disjoint), ROW(contains), ROW(within), ROW(containsproperly),
            ROW(covers), ROW(coveredby), ROW(touches), ROW(crosses), ROW(overlaps), ROW(equals))
