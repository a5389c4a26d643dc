/*
 * logical/route.c: combines a table's publications, and evaluates their row filters (see route.h).
 */
#include "logical/route.h"

#include "base/try.h"
#include "bind/stored/row_condition.h"
#include "catalog/objects/collation.h"
#include "session/statement/frame_statement.h"

enum { ARENA_BYTES = 1024 };

typedef struct RouteFilter {
    uint8_t actions;
    const Expr *expr;
    ExprState *state;
} RouteFilter;

typedef struct Building {
    Decoder *d;
    const FeedTable *table;
    Route *route;
    Published *published; /* those that count */
    uint32_t n;
} Building;

/* ---- which publications count ---- */

static bool is_wanted(const Publications *wanted, const char *name)
{
    for (uint32_t i = 0; i < wanted->n; i++) {
        if (strcmp(wanted->names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

/*
 * The only change of a partitioned table itself is TRUNCATE. Without publish_via_partition_root, its partitions publish
 * that instead.
 */
static void choose(Building *b, const Publications *wanted)
{
    const uint32_t all = b->n;
    uint16_t level = 0;
    b->n = 0;
    for (uint32_t i = 0; i < all; i++) {
        const Published p = b->published[i];
        if (!is_wanted(wanted, p.how.name) || (b->table->kind == 'p' && !p.how.via_root)) {
            continue;
        }
        b->route->actions |= p.how.actions;
        if (p.how.level > level) {
            level = p.how.level;
            b->n = 0;
        }
        if (p.how.level == level) {
            b->published[b->n++] = p;
        }
    }
    if (level > 0) { /* the TRUNCATE of an ancestor stands for those of its partitions */
        b->route->actions &= (uint8_t)~PUBLISH_TRUNCATE;
    }
}

/* ---- columns ---- */

static Status as_itself(Building *b)
{
    const FeedTable *table = b->table;
    Route *r = b->route;
    PublishedColumn *columns = ARENA_ARRAY(&r->arena, PublishedColumn, table->n_columns + 1U);
    r->as = (PublishedTable){.oid = table->oid,
                             .schema = arena_strdup(&r->arena, table->schema),
                             .name = arena_strdup(&r->arena, table->name),
                             .identity = table->identity,
                             .n_columns = table->n_columns,
                             .columns = columns};
    if (columns == NULL || r->as.schema == NULL || r->as.name == NULL) {
        return ctx_nomem(b->d->cx, table->n_columns * sizeof *columns);
    }
    for (uint16_t i = 0; i < table->n_columns; i++) {
        columns[i] =
            (PublishedColumn){.attnum = table->columns[i].attnum, .in_identity = table->columns[i].in_identity};
    }
    return ST_OK;
}

/* A partition mostly has its columns in its ancestor's order, so the search begins at the same place. */
static Status find_source(const Building *b, uint16_t column, uint16_t *out_source)
{
    const FeedTable *table = b->table;
    const char *name = b->route->as.columns[column].name;
    for (unsigned i = 0; i < table->n_columns; i++) {
        *out_source = (uint16_t)((column + i) % table->n_columns);
        if (name == NULL || strcmp(table->columns[*out_source].name, name) == 0) {
            return ST_OK;
        }
    }
    return err_set(b->d->cx->err, ST_CORRUPTED, "the description of table \"%s\" lacks a published column",
                   table->name);
}

static bool lists(const CatPublished *p, int16_t attnum, bool is_generated)
{
    uint16_t low = 0, high = p->n_columns;
    while (low < high) {
        const uint16_t middle = (uint16_t)((low + high) / 2);
        if (p->columns[middle] < attnum) {
            low = (uint16_t)(middle + 1);
        } else {
            high = middle;
        }
    }
    return p->n_columns == 0 ? !is_generated : (low < p->n_columns && p->columns[low] == attnum);
}

static Status add_column(Building *b, uint16_t i)
{
    Route *r = b->route;
    const PublishedColumn *column = &r->as.columns[i];
    TRY(find_source(b, i, &r->sources[i]));
    const bool is_generated = b->table->columns[r->sources[i]].generated;
    const bool listed = lists(&b->published[0].how, column->attnum, is_generated);
    for (uint32_t k = 1; k < b->n; k++) {
        if (lists(&b->published[k].how, column->attnum, is_generated) != listed) {
            return err_set(b->d->cx->err, ST_FEATURE_NOT_SUPPORTED,
                           "cannot use different column lists for table \"%s.%s\" in different publications",
                           r->as.schema, r->as.name);
        }
    }
    if (listed) {
        r->columns[r->n_columns++] = (RouteColumn){r->sources[i], column->in_identity};
    }
    return ST_OK;
}

static Status find_columns(Building *b)
{
    Route *r = b->route;
    for (uint32_t i = 0; i < b->n && r->as.oid == 0; i++) {
        r->as = b->published[i].as;
    }
    TRY(r->as.oid == 0 ? as_itself(b) : ST_OK);
    r->sources = ARENA_ARRAY(&r->arena, uint16_t, r->as.n_columns + 1U);
    r->columns = ARENA_ARRAY(&r->arena, RouteColumn, r->as.n_columns + 1U);
    if (r->sources == NULL || r->columns == NULL) {
        return ctx_nomem(b->d->cx, r->as.n_columns * sizeof *r->columns);
    }
    for (uint16_t i = 0; i < r->as.n_columns; i++) {
        TRY(add_column(b, i));
    }
    return ST_OK;
}

/* ---- filters ---- */

/* The table as it was, as far as the binder looks. A filter uses only built-in collations, so others may be gone. */
static Status former_relation(const Building *b, CatRelation *out)
{
    Ctx *cx = b->d->cx;
    Route *r = b->route;
    const uint16_t n = r->as.n_columns > 0 ? (uint16_t)r->as.columns[r->as.n_columns - 1].attnum : 0;
    *out = (CatRelation){.oid = r->as.oid, .kind = 'r', .name = arena_strdup(&r->arena, r->as.name), .n_columns = n};
    out->columns = ARENA_ARRAY(&r->arena, CatColumn, n + 1U);
    r->params = ARENA_ARRAY(&r->arena, ExprParam, n + 1U);
    if (out->name == NULL || out->columns == NULL || r->params == NULL) {
        return ctx_nomem(cx, n * sizeof *out->columns);
    }
    r->env = (ExprEnv){.facts = &b->d->session->facts, .params = r->params, .nparams = n};
    for (uint16_t i = 0; i < n; i++) {
        out->columns[i].dropped = true;
    }
    for (uint16_t i = 0; i < r->as.n_columns; i++) {
        const PublishedColumn *from = &r->as.columns[i];
        CatColumn *c = &out->columns[from->attnum - 1];
        *c = (CatColumn){
            .name = out->name, .attnum = from->attnum, .value_type = b->table->columns[r->sources[i]].value_type};
        if (from->collation < OID_FIRST_NORMAL && c->value_type.phys == P_STR) {
            c->value_type.collation = from->collation;
            TRY(catalog_collator(cx, &b->d->session->view, from->collation, &c->value_type.collator));
        }
    }
    return ST_OK;
}

static Status compile_filter(const Building *b, const CatRelation *rel, const char *text, RouteFilter *out)
{
    Ctx *cx = b->d->cx;
    Route *r = b->route;
    BindCatalog catalog;
    const BindEnv env = frame_bind_env(b->d->session, &catalog, (Str){0});
    const ExprProgram *program = NULL;
    Arena *outer = cx->arena;
    cx->arena = &r->arena;
    const Status st = bind_row_filter(cx, &env, rel, text, &out->expr);
    cx->arena = outer;
    TRY(st);
    TRY(expr_compile(cx, &r->arena, &out->expr, 1, &(ExprLayout){0}, &program));
    return expr_state_new(cx, program, &r->env, 1, &r->arena, &out->state);
}

static Status find_filters(Building *b)
{
    Route *r = b->route;
    CatRelation *rel = ARENA_NEW(&r->arena, CatRelation);
    uint8_t filtered = 0;
    r->filters = ARENA_ARRAY(&r->arena, RouteFilter, b->n);
    if (rel == NULL || r->filters == NULL) {
        return ctx_nomem(b->d->cx, sizeof *rel);
    }
    for (const Published *p = b->published; p < b->published + b->n; p++) {
        if (p->how.filter == NULL) {
            r->unfiltered |= p->how.actions;
            continue;
        }
        TRY(r->n_filters == 0 ? former_relation(b, rel) : ST_OK);
        filtered |= p->how.actions;
        r->filters[r->n_filters].actions = p->how.actions;
        TRY(compile_filter(b, rel, p->how.filter, &r->filters[r->n_filters++]));
    }
    r->unfiltered |= (uint8_t)(PUBLISH_ALL & ~filtered);
    return ST_OK;
}

static Status row_passes(Route *r, uint8_t action, const FeedRow *row, bool *out_passes)
{
    const Chunk nothing = {.count = 1};
    *out_passes = false;
    if (row->values == NULL) {
        return ST_OK;
    }
    for (uint16_t i = 0; i < r->as.n_columns; i++) {
        const HeapValue *value = &row->values[r->sources[i]];
        ExprParam *param = &r->params[r->as.columns[i].attnum - 1];
        param->is_null = value->state != HEAP_PRESENT; /* a value that was left out is outside the replica identity */
        memcpy(&param->value, value->bytes, sizeof param->value);
    }
    for (const RouteFilter *f = r->filters; f < r->filters + r->n_filters && !*out_passes; f++) {
        const Vector *result = NULL;
        if ((f->actions & action) != 0) {
            expr_params_changed(f->state);
            TRY(expr_eval(f->state, &nothing, NULL, 1, &result));
            *out_passes = !vec_is_null(result, 0) && *(const uint8_t *)vec_at(result, 0) != 0;
        }
    }
    return ST_OK;
}

Status route_filter(Route *route, uint8_t action, FeedChange *io_change, bool *out_passes)
{
    bool old_passes = false, new_passes = false;
    *out_passes = true;
    if ((route->unfiltered & action) != 0) {
        return ST_OK;
    }
    TRY(io_change->op != FEED_INSERT ? row_passes(route, action, &io_change->old_row, &old_passes) : ST_OK);
    TRY(io_change->op != FEED_DELETE ? row_passes(route, action, &io_change->new_row, &new_passes) : ST_OK);
    *out_passes = old_passes || new_passes;
    if (old_passes != new_passes) {
        io_change->op = new_passes ? FEED_INSERT : FEED_DELETE;
    }
    return ST_OK;
}

/* ---- the whole ---- */

static Status build(Building *b, const Publications *wanted)
{
    TRY(published_read(b->d->cx, &b->route->arena, b->table->published, &b->published, &b->n));
    choose(b, wanted);
    if (b->route->actions == 0) {
        return ST_OK;
    }
    TRY(find_columns(b));
    return find_filters(b);
}

Status route_new(Decoder *d, const Publications *wanted, const FeedTable *table, Route **out_route)
{
    Route *route = mem_alloc0(&d->session->budget, sizeof *route);
    if (route == NULL) {
        return ctx_nomem(d->cx, sizeof *route);
    }
    route->description = table->id;
    arena_init(&route->arena, &d->session->budget, ARENA_BYTES);
    const Status st = build(&(Building){.d = d, .table = table, .route = route}, wanted);
    if (st != ST_OK) {
        route_free(d, route);
        return st;
    }
    *out_route = route;
    return ST_OK;
}

void route_free(Decoder *d, Route *route)
{
    if (route == NULL) {
        return;
    }
    for (uint32_t i = 0; i < route->n_filters; i++) {
        expr_state_free(route->filters[i].state);
    }
    arena_done(&route->arena);
    mem_free(&d->session->budget, route, sizeof *route);
}
