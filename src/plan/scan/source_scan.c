/*
 * plan/scan/source_scan.c: see source_scan.h.
 */
#include "plan/scan/source_scan.h"

#include "plan/build.h"
#include "plan/facts.h"

/* The binder numbers the columns of a source in a row. */
bool source_find_column(void *arg, ColumnId id, uint16_t *out_column)
{
    const LogicalColumns *columns = &((const PhysicalSource *)arg)->logical->columns;
    const uint32_t at = id - columns->v[0].id;
    *out_column = (uint16_t)at;
    return at < columns->n && columns->v[at].id == id;
}

/* ---- statistics ---- */

/* Builds a histogram of one bucket from the source's least and greatest value. */
static Status put_range(const Planner *p, const ValueType *type, const SourceEstimate *e, StrView *out)
{
    const ValueType plain = value_type_of(type->oid);
    const HeapValue *ends[] = {&e->min, &e->max};
    ArrayBuilder bounds;
    array_builder_init(&bounds, p->b.arena, type->oid);
    for (size_t i = 0; i < ARRAY_LEN(ends); i++) {
        ExprValue value;
        const Expr *end;
        memcpy(&value, ends[i]->bytes, sizeof ends[i]->bytes);
        TRY(expr_const(&p->b, type, &value, -1, &end));
        TRY(expr_rep(&p->b, end, &plain, &end));
        ASSERT(expr_is_const(end));
        TRY(array_builder_add(&bounds, end->u.value, false) ? ST_OK : plan_nomem(p));
    }
    return array_builder_finish(&bounds, p->cx, p->b.arena, out);
}

static Status ask(const Planner *p, const SourceTable *table, uint32_t column, const CatStatistics **out)
{
    SourceEstimate e = {0};
    CatStatistics *s = ARENA_NEW(p->b.arena, CatStatistics);
    TRY(s != NULL ? table->source->estimate(p->cx, table, column, &e) : plan_nomem(p));
    s->distinct = (float)e.distinct;
    s->null_fraction = (float)facts_fraction(e.null_fraction);
    TRY(e.has_range ? put_range(p, &table->columns.types[column], &e, &s->histogram) : ST_OK);
    *out = e.distinct > 0 ? s : NULL;
    return ST_OK;
}

const CatStatistics *facts_of_source(const Planner *p, ColumnId id)
{
    const Column *c = plan_column(p, id);
    KnownColumn *known = &p->known[id];
    if (!known->asked && c->producer->u.source->table->source != NULL && p->statistics != NULL && *p->failed == ST_OK) {
        Planner lasting = *p; /* While a join is priced, the planner's own arena is a temporary one. */
        lasting.b.arena = p->cx->arena;
        known->asked = true;
        *p->failed = ask(&lasting, c->producer->u.source->table, c->index, &known->statistics);
    }
    return known->statistics;
}

/* ---- the node ---- */

typedef struct Division {
    PLAN_VEC(HeapPredicate) predicates;
    Exprs all, tested, deferred, rest;
} Division;

static Status divide(Planner *p, PhysicalSource *source, const Expr *condition, Division *io)
{
    const unsigned never = EXPR_HAS_EXEC_PARAM | EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK;
    const unsigned later = EXPR_HAS_PARAM | EXPR_HAS_STABLE;
    const ExprHeapColumns columns = {source_find_column, source};
    HeapPredicate *made = NULL;
    uint32_t n = 0;
    TRY(place_expr(p, condition, &condition));
    TRY(PUSH(p, &io->all, condition));
    const Expr *rest = condition;
    if ((condition->facts & never) == 0) {
        TRY((condition->facts & later) != 0 ? (Status)PUSH(p, &io->deferred, condition)
                                            : expr_heap_predicates(&p->b, condition, &columns, &made, &n, &rest));
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(PUSH(p, &io->predicates, made[i]));
    }
    TRY(n > 0 ? PUSH(p, &io->tested, condition) : ST_OK);
    return rest != NULL ? PUSH(p, &io->rest, rest) : ST_OK;
}

static double rows_left(const Planner *p, const Exprs *conds, double rows)
{
    return fmax(1, rows * (conds->n > 0 ? cost_scaled(p, cost_conditions(p, conds, rows)) : 1));
}

Status build_source_scan(Planner *p, const Rel *r, const Exprs *conds, Physical **out)
{
    enum { WIDTH_GUESS = 32 }; /* which columns are read is not known yet */
    const double rows = fmax(1, (double)r->l->u.source->table->n_rows);
    PhysicalSource *source = ARENA_NEW(p->b.arena, PhysicalSource);
    Division d = {0};
    if (r->l->u.source->table->source == NULL) {
        return build_unsupported(p, "reading files here is");
    }
    TRY(source != NULL ? build_node(p, PHYSICAL_SOURCE_SCAN, NULL, NULL, out) : plan_nomem(p));
    TRY(build_delivers(p, *out, &r->l->columns, NULL));
    source->logical = r->l;
    for (uint32_t i = 0; i < conds->n; i++) {
        p->calls = rows;
        TRY(divide(p, source, conds->v[i], &d));
    }
    source->predicates = (SourcePredicates){d.predicates.v, d.predicates.n};
    source->deferred = (PhysicalExprs){.exprs = d.deferred.v, .n = d.deferred.n};
    TRY(d.tested.n > 0 ? expr_and(&p->b, d.tested.v, d.tested.n, &source->condition) : ST_OK);
    (*out)->u.source = source;
    (*out)->cost = (PhysicalCost){.total = rows * COST_FILE_ROW * p->settings->cpu_tuple_cost,
                                  .rows = rows_left(p, &d.tested, rows),
                                  .width = WIDTH_GUESS};
    if (d.rest.n == 0) {
        return ST_OK;
    }
    TRY(build_node(p, PHYSICAL_FILTER, *out, NULL, out));
    TRY(build_condition(p, &d.rest, &(*out)->u.filter.condition));
    cost_node(p, *out);
    (*out)->cost.rows = rows_left(p, &d.all, rows); /* a condition may be tested in both places */
    return ST_OK;
}
