/*
 * types/extensions/postgis/library/relate.c: how two geometries lie to each other.
 */
#include "types/extensions/postgis/library/library_int.h"

#include "base/minmax.h"

struct GeosCache {
    const SpatialPlugin *plugin;
    Budget *budget;
    int64_t held_bytes; /* by GEOS for the two forms; they stay charged between calls */
    GEOSGeometry *geometry;
    const GEOSPreparedGeometry *prepared;
};

static Status cache_new(Ctx *cx, GeosCache **out)
{
    const SpatialPlugin *plugin = NULL;
    TRY(spatial_plugin(cx->err, &plugin));
    GeosCache *cache = mem_alloc(cx->budget, sizeof *cache);
    if (cache == NULL) {
        return ctx_nomem(cx, sizeof *cache);
    }
    *cache = (GeosCache){.plugin = plugin, .budget = cx->budget};
    *out = cache;
    return ST_OK;
}

static void destroy_forms(Geos *g, GeosCache *cache)
{
    if (cache->prepared != NULL) {
        GEOS(g, PreparedGeom_destroy, cache->prepared);
    }
    if (cache->geometry != NULL) {
        GEOS(g, Geom_destroy, cache->geometry);
    }
    cache->prepared = NULL;
    cache->geometry = NULL;
}

void geos_cache_free(GeosCache *cache)
{
    if (cache == NULL) {
        return;
    }
    Geos g = {.plugin = cache->plugin, .context = cache->plugin->geos_enter(NULL)};
    destroy_forms(&g, cache);
    budget_release(cache->budget, (size_t)cache->held_bytes);
    mem_free(cache->budget, cache, sizeof *cache);
}

/* ---- named relations ---- */

/* A prepared test may compare all pairs of segments without a check for interrupts. */
enum { PREPARED_PAIRS_MAX = 100 * 1000 * 1000 };

typedef struct Question {
    GeosCache *cache; /* of `a` */
    bool repeats;
    GeomRelation relation;
    Str a, b;
    bool answer;
} Question;

static Status ask_prepared(Geos *g, GeosCache *a, __typeof__(GEOSPreparedIntersects_r) *test, const GEOSGeometry *b,
                           bool *out)
{
    g->is_prepared = true;
    if (a->prepared == NULL) {
        a->prepared = GEOS(g, Prepare, a->geometry);
    }
    const Status st = a->prepared != NULL ? geos_answer(g, test(g->context, a->prepared, b), out) : geos_failure(g);
    g->is_prepared = false;
    return st;
}

/*
 * Sets *out if `b` lies apart from `a` or in the interior of an area `a`. They then neither touch, cross nor overlap,
 * which GEOS would find out only by a pass over all of `a`.
 */
static Status avoids_boundary(Geos *g, const Question *q, const GEOSGeometry *b, bool *out)
{
    bool meets = false;
    TRY(ask_prepared(g, q->cache, g->plugin->PreparedIntersects, b, &meets));
    *out = !meets;
    if (meets && (stored_kind(q->a) == GEOM_POLYGON || stored_kind(q->a) == GEOM_MULTIPOLYGON)) {
        TRY(ask_prepared(g, q->cache, g->plugin->PreparedContainsProperly, b, out));
    }
    return ST_OK;
}

/*
 * Has GEOS test the relation of `a` to `b`, and sets q->answer. It uses the prepared form of `a` if that repeats and
 * the inputs are small enough, or if the test has no other form.
 */
static Status ask(Geos *g, Question *q, const GEOSGeometry *b)
{
    const SpatialPlugin *p = g->plugin;
    const struct {
        __typeof__(p->Intersects) plain;
        __typeof__(p->PreparedIntersects) prepared;
    } tests[] = {[GEOM_INTERSECTS] = {p->Intersects, p->PreparedIntersects},
                 [GEOM_CONTAINS] = {p->Contains, p->PreparedContains},
                 [GEOM_CONTAINS_PROPERLY] = {NULL, p->PreparedContainsProperly},
                 [GEOM_COVERS] = {p->Covers, p->PreparedCovers},
                 [GEOM_TOUCHES] = {p->Touches, NULL},
                 [GEOM_CROSSES] = {p->Crosses, NULL},
                 [GEOM_OVERLAPS] = {p->Overlaps, NULL},
                 [GEOM_EQUALS] = {p->Equals, NULL}},
      test = tests[q->relation];
    const bool is_large = q->a.len * q->b.len / sizeof(double[2]) / sizeof(double[2]) > PREPARED_PAIRS_MAX;
    const bool prepares = q->repeats && !is_large;
    if (is_large && q->relation == GEOM_CONTAINS_PROPERLY) {
        return geos_answer(g, GEOS(g, RelatePattern, q->cache->geometry, b, "T**FF*FF*"), &q->answer);
    }
    if (test.plain == NULL || (test.prepared != NULL && prepares)) {
        return ask_prepared(g, q->cache, test.prepared, b, &q->answer);
    }
    bool is_false = false;
    if (prepares && q->relation != GEOM_EQUALS && stored_kind(q->a) != GEOM_COLLECTION &&
        stored_kind(q->b) != GEOM_COLLECTION) {
        TRY(avoids_boundary(g, q, b, &is_false));
    }
    return is_false ? ST_OK : geos_answer(g, test.plain(g->context, q->cache->geometry, b), &q->answer);
}

static Status hold_bytes(Ctx *cx, GeosCache *cache, int64_t more)
{
    more = MAX(more, -cache->held_bytes);
    if (more < 0) {
        budget_release(cache->budget, (size_t)-more);
    } else if (!budget_charge(cache->budget, (size_t)more)) {
        return ctx_nomem(cx, (size_t)more);
    }
    cache->held_bytes += more;
    return ST_OK;
}

static Status convert_and_ask(Geos *g, Question *q)
{
    GEOSGeometry *b = NULL;
    Geom geom;
    if (q->cache->geometry == NULL) {
        TRY(geom_read(g->r, q->a, &geom));
        TRY(geos_make(g, &geom, &q->cache->geometry));
    }
    TRY(geom_read(g->r, q->b, &geom));
    TRY(geos_make(g, &geom, &b));
    const Status st = ask(g, q, b);
    GEOS(g, Geom_destroy, b); /* The meter then has only what stays with `a`. */
    return st == ST_OK && q->repeats ? hold_bytes(g->r->cx, q->cache, g->meter.used_bytes) : st;
}

/* Unless the forms of `a` stay, they are destroyed within the run, so that it can free what GEOS has lost. */
static Status answer_question(Geos *g, void *question)
{
    Question *q = question;
    const Status st = convert_and_ask(g, q);
    g->keeps_objects = q->repeats && st == ST_OK && g->stopped == ST_OK;
    if (!g->keeps_objects) {
        destroy_forms(g, q->cache);
    }
    return st;
}

Status geos_relates(RowCall *r, GeosCache **io_cache, GeomRelation relation, Str a, Str b, bool *out)
{
    ASSERT(!stored_is_empty(a) && !stored_is_empty(b) && stored_srid(a) == stored_srid(b));
    Question q = {io_cache != NULL ? *io_cache : NULL, io_cache != NULL, relation, a, b, false};
    if (q.cache == NULL) {
        TRY(cache_new(r->cx, &q.cache));
    }
    const Status st = geos_run(r, answer_question, &q);
    if (io_cache == NULL || st != ST_OK) { /* A failure may leave the index of a prepared geometry half built. */
        geos_cache_free(q.cache);
        q.cache = NULL;
    }
    if (io_cache != NULL) {
        *io_cache = q.cache;
    }
    *out = q.answer;
    return st;
}

/* ---- the matrix of intersections (DE-9IM) ---- */

enum { MATRIX_CELLS = 9 };

typedef struct Matrix {
    int boundary_rule;
    char cells[MATRIX_CELLS];
} Matrix;

static Status fill_matrix(Geos *g, void *matrix)
{
    Matrix *m = matrix;
    GEOSGeometry *inputs[2];
    TRY(geom_same_srid(g->r->cx, stored_srid(row_str(g->r, 0)), stored_srid(row_str(g->r, 1))));
    for (unsigned i = 0; i < ARRAY_LEN(inputs); i++) {
        Geom geom;
        TRY(geom_arg(g->r, i, &geom));
        TRY(geos_input(g, &geom, &inputs[i]));
    }
    char *cells = GEOS(g, RelateBoundaryNodeRule, inputs[0], inputs[1], m->boundary_rule);
    if (cells == NULL) {
        return geos_failure(g);
    }
    memcpy(m->cells, cells, MATRIX_CELLS);
    GEOS(g, Free, cells);
    return ST_OK;
}

ROW_FN(relate)
{
    Matrix m = {.boundary_rule = r->n_args > 2 ? row_i32(r, 2) : GEOSRELATE_BNR_OGC};
    if (m.boundary_rule < GEOSRELATE_BNR_OGC || m.boundary_rule > GEOSRELATE_BNR_MONOVALENT_ENDPOINT) {
        return GEOM_INVALID(r->cx, "the boundary node rule must be from 1 to 4");
    }
    TRY(geos_run(r, fill_matrix, &m));
    return row_give(r, (Str){m.cells, MATRIX_CELLS});
}

ROW_FN(relate_pattern)
{
    const Str pattern = row_str(r, 2);
    Matrix m = {.boundary_rule = GEOSRELATE_BNR_OGC};
    if (pattern.len != MATRIX_CELLS) {
        return GEOM_INVALID(r->cx, "the pattern of an intersection matrix must have %d characters", MATRIX_CELLS);
    }
    TRY(geos_run(r, fill_matrix, &m));
    r->value.b = true;
    for (size_t i = 0; i < MATRIX_CELLS; i++) {
        r->value.b &= pattern.p[i] == m.cells[i] || strchr(m.cells[i] == 'F' ? "*f" : "*Tt", pattern.p[i]) != NULL;
    }
    return ST_OK;
}

KERNEL_LIST(gis_relate_kernels, K("gis_relate", k_relate), K("gis_relate_pattern", k_relate_pattern))
