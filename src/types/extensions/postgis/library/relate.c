/*
 * types/extensions/postgis/library/relate.c: how two geometries lie to each other.
 */
#include "types/extensions/postgis/library/library_int.h"

#include "base/minmax.h"

/* The last value of one argument. */
typedef struct Operand {
    StrBuf stored;
    GEOSGeometry *geometry;
    const GEOSPreparedGeometry *prepared;
    bool repeats;
} Operand;

struct GeosCache {
    const SpatialPlugin *plugin;
    Budget *budget;
    int64_t held_bytes; /* by GEOS for the operands; they stay charged between calls */
    Operand operands[2];
};

static void operand_clear(Geos *g, Operand *o)
{
    if (o->prepared != NULL) {
        GEOS(g, PreparedGeom_destroy, o->prepared);
    }
    if (o->geometry != NULL) {
        GEOS(g, Geom_destroy, o->geometry);
    }
    strbuf_reset(&o->stored);
    *o = (Operand){.stored = o->stored};
}

static Status operand_set(Geos *g, Operand *o, Str value)
{
    Geom geom;
    o->repeats = str_eq(strbuf_str(&o->stored), value);
    if (o->repeats) {
        return ctx_work(g->r->cx, value.len);
    }
    operand_clear(g, o);
    strbuf_append(&o->stored, value.p, value.len);
    if (o->stored.failed) {
        return ctx_nomem(g->r->cx, value.len);
    }
    TRY(geom_read(g->r, value, &geom));
    return geos_make(g, &geom, &o->geometry);
}

static Status cache_new(Ctx *cx, GeosCache **out)
{
    const SpatialPlugin *plugin = NULL;
    TRY(spatial_plugin(cx->err, &plugin));
    GeosCache *cache = mem_alloc(cx->budget, sizeof *cache);
    if (cache == NULL) {
        return ctx_nomem(cx, sizeof *cache);
    }
    *cache = (GeosCache){.plugin = plugin, .budget = cx->budget};
    for (size_t i = 0; i < ARRAY_LEN(cache->operands); i++) {
        strbuf_init(&cache->operands[i].stored, cx->budget);
    }
    *out = cache;
    return ST_OK;
}

void geos_cache_free(GeosCache *cache)
{
    if (cache == NULL) {
        return;
    }
    Geos g = {.plugin = cache->plugin, .context = cache->plugin->geos_enter(NULL)};
    for (size_t i = 0; i < ARRAY_LEN(cache->operands); i++) {
        operand_clear(&g, &cache->operands[i]);
        strbuf_done(&cache->operands[i].stored);
    }
    budget_release(cache->budget, (size_t)cache->held_bytes);
    mem_free(cache->budget, cache, sizeof *cache);
}

/* ---- named relations ---- */

/* A prepared test may compare all pairs of segments without a check for interrupts. */
enum { PREPARED_PAIRS_MAX = 100 * 1000 * 1000 };

typedef struct Question {
    GeosCache *cache;
    GeomRelation relation;
    Str a, b;
    bool answer;
} Question;

/*
 * Has GEOS test the relation of `a` to `b`, and sets q->answer. It uses the prepared form of `a` if that repeats and
 * the inputs are small enough, or if the test has no other form.
 */
static Status ask(Geos *g, Question *q, Operand *a, const Operand *b)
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
    if (is_large && q->relation == GEOM_CONTAINS_PROPERLY) {
        return geos_answer(g, GEOS(g, RelatePattern, a->geometry, b->geometry, "T**FF*FF*"), &q->answer);
    }
    if (test.plain != NULL && (test.prepared == NULL || is_large || !a->repeats)) {
        return geos_answer(g, test.plain(g->context, a->geometry, b->geometry), &q->answer);
    }
    g->is_prepared = true;
    if (a->prepared == NULL) {
        a->prepared = GEOS(g, Prepare, a->geometry);
    }
    if (a->prepared == NULL) {
        return geos_failure(g);
    }
    return geos_answer(g, test.prepared(g->context, a->prepared, b->geometry), &q->answer);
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

static Status answer_question(Geos *g, void *question)
{
    Question *q = question;
    Operand *a = &q->cache->operands[0], *b = a + 1;
    TRY(operand_set(g, a, q->a));
    TRY(operand_set(g, b, q->b));
    if (q->relation == GEOM_INTERSECTS && b->repeats && (!a->repeats || q->b.len > q->a.len)) {
        TRY(ask(g, q, b, a));
    } else {
        TRY(ask(g, q, a, b));
    }
    return hold_bytes(g->r->cx, q->cache, g->meter.used_bytes);
}

Status geos_relates(RowCall *r, GeosCache **io_cache, GeomRelation relation, Str a, Str b, bool *out)
{
    ASSERT(!stored_is_empty(a) && !stored_is_empty(b) && stored_srid(a) == stored_srid(b));
    Question q = {io_cache != NULL ? *io_cache : NULL, relation, a, b, false};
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
