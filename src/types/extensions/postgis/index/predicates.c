/*
 * types/extensions/postgis/index/predicates.c: ST_Intersects and the other predicates of two geometries.
 *
 * The boxes decide first, so no predicate holds for a pair that an index leaves out. A point is then compared with a
 * point or an area here. So is a shape that lies clear of the edges of a large repeated operand, or has vertices on both
 * sides of them. All else goes to GEOS.
 */
#include "types/extensions/postgis/index/index.h"
#include "types/extensions/postgis/index/locate.h"
#include "types/extensions/postgis/library/library.h"
#include "types/extensions/postgis/operands.h"

/* The prepared forms of a repeated operand. */
typedef struct Prepared {
    SiteObject object;
    Str value;
    Locator locator;
    GeosCache *geos;
} Prepared;

/* One of the two geometries of a row. */
typedef struct Side {
    const StrView *view;
    Str value;
    unsigned arg;
    Prepared *prepared; /* NULL: it does not repeat, or side_prepare has not been called */
} Side;

/* The state of one call of a kernel. */
typedef struct Test {
    RowCall r;
    GeomRelation relation;
    Locator scratch; /* for an area that does not repeat */
} Test;

static void prepared_done(void *self)
{
    Prepared *p = self;
    locator_done(&p->locator);
    geos_cache_free(p->geos);
}

static Status side_prepare(Test *t, Side *side)
{
    Operand *o = NULL;
    TRY(operand_find(t->r.fx, side->arg, side->view, false, &o));
    if (o != NULL && o->prepared == NULL) {
        Prepared *p = arena_alloc(&o->arena, sizeof *p);
        if (p == NULL) {
            return ctx_nomem(t->r.cx, sizeof *p);
        }
        *p = (Prepared){.object = {prepared_done}, .value = o->value};
        locator_init(&p->locator, o->arena.budget);
        o->prepared = &p->object;
    }
    side->prepared = o != NULL ? (Prepared *)o->prepared : NULL;
    return ST_OK;
}

/* Gets a locator that has read the side's value. */
static Status side_locator(Test *t, const Side *side, Locator **out)
{
    Prepared *p = side->prepared;
    *out = p != NULL ? &p->locator : &t->scratch;
    if (p == NULL) {
        return locator_read(&t->r, &t->scratch, side->value);
    }
    if (p->locator.value.len == 0) {
        TRY(locator_read(&t->r, &p->locator, p->value));
    }
    return locator_use(&t->r, &p->locator);
}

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

/* Sets the bit of each PointPlace that one of a few vertices of `shape` has in the area, until all of `wanted` are set. */
static Status sample_places(Test *t, Locator *area, Str shape, unsigned wanted, unsigned *out_places)
{
    enum { TRIED_MAX = 16 };
    Geom g;
    *out_places = 0;
    TRY(geom_read(&t->r, shape, &g));
    while (geom_has_parts(&g) && g.n > 0) {
        g = g.parts[0];
    }
    for (uint32_t i = 0; i < g.n && (*out_places & wanted) != wanted; i += g.n / TRIED_MAX + 1) {
        const Vertex v = geom_vertex(&g, i);
        PointPlace place = PLACE_OUTSIDE;
        if (isfinite(v.x) && isfinite(v.y)) {
            TRY(locator_place(&t->r, area, v.x, v.y, &place));
            *out_places |= 1U << place;
        }
    }
    return ST_OK;
}

typedef enum Verdict { VERDICT_FALSE, VERDICT_TRUE, VERDICT_OPEN } Verdict;
enum { HAS_OUTSIDE = 1 << PLACE_OUTSIDE, HAS_BOUNDARY = 1 << PLACE_BOUNDARY, HAS_INSIDE = 1 << PLACE_INSIDE };

/* Decides the relation of an area to a shape of this kind whose box does not hold the area, by some of its vertices. */
static Verdict verdict_of_places(GeomRelation relation, GeomKind kind, unsigned places)
{
    const bool straddles = (places & HAS_INSIDE) != 0 && (places & HAS_OUTSIDE) != 0;
    const bool has_area = kind == GEOM_POLYGON || kind == GEOM_MULTIPOLYGON;
    switch (relation) {
    case GEOM_CONTAINS:
    case GEOM_COVERS: return (places & HAS_OUTSIDE) != 0 ? VERDICT_FALSE : VERDICT_OPEN;
    case GEOM_CONTAINS_PROPERLY: return (places & (HAS_OUTSIDE | HAS_BOUNDARY)) != 0 ? VERDICT_FALSE : VERDICT_OPEN;
    case GEOM_TOUCHES: return (places & HAS_INSIDE) != 0 ? VERDICT_FALSE : VERDICT_OPEN;
    case GEOM_CROSSES: return has_area ? VERDICT_FALSE : straddles ? VERDICT_TRUE : VERDICT_OPEN;
    case GEOM_OVERLAPS: return !has_area ? VERDICT_FALSE : straddles ? VERDICT_TRUE : VERDICT_OPEN;
    case GEOM_INTERSECTS: return (places & (HAS_INSIDE | HAS_BOUNDARY)) != 0 ? VERDICT_TRUE : VERDICT_OPEN;
    default: return VERDICT_OPEN;
    }
}

/* Decides the relation of `outer` to `inner` without GEOS, if a few vertices or the index of `outer` tell it. */
static Status try_locator(Test *t, const Side *outer, Str inner, Verdict *out)
{
    const GeomRelation relation = t->relation;
    const bool is_repeated = outer->prepared != NULL && stored_kind(outer->value) != GEOM_COLLECTION;
    const FloatBox box = stored_box(inner), outer_box = stored_box(outer->value);
    Locator *l = NULL;
    unsigned places = 0;
    *out = VERDICT_OPEN;
    if (!is_repeated && (relation != GEOM_INTERSECTS || !is_area(outer->value))) {
        return ST_OK;
    }
    TRY(side_locator(t, outer, &l));
    const bool is_clear = l->is_indexed && !locator_may_meet(l, &box);
    if (!is_area(outer->value)) {
        *out = is_clear ? VERDICT_FALSE : VERDICT_OPEN;
    } else if (is_clear) { /* The whole box lies on one side of the edges. */
        PointPlace place = PLACE_OUTSIDE;
        TRY(locator_place(&t->r, l, box.low[0], box.low[1], &place));
        *out = place_satisfies(relation, place) ? VERDICT_TRUE : VERDICT_FALSE;
    } else if (relation == GEOM_INTERSECTS ||
               (l->is_indexed && stored_kind(inner) != GEOM_COLLECTION && !float_box_holds(&box, &outer_box))) {
        TRY(sample_places(t, l, inner, relation == GEOM_INTERSECTS ? HAS_INSIDE : HAS_INSIDE | HAS_OUTSIDE, &places));
        *out = verdict_of_places(relation, stored_kind(inner), places);
    }
    return ST_OK;
}

/* Tests the relation of two shapes whose boxes allow it. `outer` is the relation's first, unless that is symmetric. */
static Status shapes_relate(Test *t, Side *outer, Side *inner, bool *out)
{
    Verdict verdict = VERDICT_OPEN;
    TRY(side_prepare(t, outer));
    if (is_symmetric(t->relation) && (outer->prepared == NULL || inner->value.len > outer->value.len)) {
        TRY(side_prepare(t, inner));
    }
    if (t->relation != GEOM_EQUALS) {
        const bool turns = inner->prepared != NULL && inner->value.len > outer->value.len;
        TRY(try_locator(t, turns ? inner : outer, (turns ? outer : inner)->value, &verdict));
    }
    if (verdict != VERDICT_OPEN) {
        *out = verdict == VERDICT_TRUE;
        return ST_OK;
    }
    const Side *a = inner->prepared != NULL ? inner : outer, *b = a == inner ? outer : inner;
    return geos_relates(&t->r, a->prepared != NULL ? &a->prepared->geos : NULL, t->relation, a->value, b->value, out);
}

static Status relates(Test *t, Side *a, Side *b, bool *out)
{
    const GeomRelation relation = t->relation;
    FloatBox p, q;
    if (stored_srid(a->value) != stored_srid(b->value)) {
        return geom_same_srid(t->r.cx, stored_srid(a->value), stored_srid(b->value));
    }
    *out = relation == GEOM_EQUALS && stored_is_empty(a->value) && stored_is_empty(b->value);
    if (!float_box_of(a->value, &p) || !float_box_of(b->value, &q) || !float_boxes_meet(&p, &q)) {
        return ST_OK;
    }
    const bool a_holds = float_box_holds(&p, &q), b_holds = float_box_holds(&q, &p);
    if (relation == GEOM_EQUALS ? !a_holds || !b_holds : !a_holds && !is_symmetric(relation)) {
        return ST_OK;
    }
    const bool turns =
        is_symmetric(relation) && (stored_point(a->value) != NULL || q.high[0] - q.low[0] > p.high[0] - p.low[0]);
    Side *outer = turns ? b : a, *inner = turns ? a : b;
    const Ordinate *point = stored_point(inner->value), *other = stored_point(outer->value);
    if (point != NULL && other != NULL) {
        *out = point[0] == other[0] && point[1] == other[1] && place_satisfies(relation, PLACE_INSIDE);
        return ST_OK;
    }
    if (point == NULL || !is_area(outer->value) || relation == GEOM_EQUALS) {
        return shapes_relate(t, outer, inner, out);
    }
    PointPlace place = PLACE_OUTSIDE;
    Locator *l = NULL;
    TRY(side_prepare(t, outer));
    TRY(side_locator(t, outer, &l));
    TRY(locator_place(&t->r, l, point[0], point[1], &place));
    *out = place_satisfies(relation, place);
    return ST_OK;
}

static inline Side side_of(const Vector *const *args, unsigned arg, uint32_t row)
{
    const StrView *view = (const StrView *)args[arg]->data + (row & vec_mask(args[arg]));
    return (Side){view, strview_str(view), arg, NULL};
}

/* Tests the relation for each selected row, and stores in `out` whether the answer equals `wanted`. */
static Status relate_rows(FnCtx *fx, GeomRelation relation, bool wanted, const Vector *const *args, unsigned first,
                          const uint16_t *sel, uint32_t n, Vector *out)
{
    Test t = {.r = {.fx = fx, .cx = fx->cx, .arena = fx->arena}, .relation = relation};
    const ArenaMark mark = arena_mark(fx->arena);
    Status st = ST_OK;
    locator_init(&t.scratch, fx->cx->budget);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        const uint32_t row = fx->error_row = sel_row(sel, i);
        Side a = side_of(args, first, row), b = side_of(args, 1 - first, row);
        bool holds = false;
        st = relates(&t, &a, &b, &holds);
        ((uint8_t *)out->data)[row] = holds == wanted;
        arena_rewind(fx->arena, mark);
    }
    locator_done(&t.scratch);
    return st;
}

/* `first`: which argument is the relation's first. */
#define RELATION(name, relation, first, wanted)                                                                        \
    KERNEL_FN(k_##name)                                                                                                \
    {                                                                                                                  \
        return relate_rows(fx, relation, wanted, args, first, sel, n, out);                                            \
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
