/*
 * plan/foreign/scan.c: the scan of a foreign table: its node, its cost and its layout.
 */
#include <math.h>

#include "plan/build.h"
#include "plan/ctid/forms.h"
#include "plan/foreign/foreign_int.h"

enum { WIDTH_GUESS = 32 }; /* which columns are read is not known before layout */

static Status facts_of(const Planner *p, const LogicalScan *scan, const ForeignTableFacts **out_facts)
{
    return foreign_table_facts(p, scan->relation, p->plan->statement->as[scan->held], out_facts);
}

/* The server's indexes are not known, so it is taken to test the conditions on all rows. */
static PhysicalCost cost_of(const Planner *p, const ForeignEstimate *e, const Exprs *conds)
{
    const double part = conds->n > 0 ? cost_scaled(p, cost_conditions(p, conds, e->table_rows)) : 1;
    const double rows = fmax(1, e->table_rows * part);
    return (PhysicalCost){.startup = e->startup_cost,
                          .total = e->startup_cost + e->table_rows * p->settings->cpu_tuple_cost + rows * e->row_cost,
                          .rows = rows,
                          .width = WIDTH_GUESS};
}

Status foreign_scan_price(Planner *p, const Rel *r, const Exprs *conds, PhysicalCost *out)
{
    const ForeignTableFacts *facts;
    Exprs plain = {0};
    TRY(facts_of(p, &r->l->u.scan, &facts));
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e;
        TRY(place_aliases(p, conds->v[i], &e));
        TRY(PUSH(p, &plain, e));
    }
    *out = cost_of(p, &facts->estimate, &plain);
    return ST_OK;
}

static Status list_columns(Planner *p, const Logical *l, PhysicalForeign *io)
{
    const ForeignRelation *relation = io->query.relation;
    io->columns = ARENA_ARRAY(p->b.arena, ForeignColumn, l->columns.n + 1);
    if (io->columns == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < l->columns.n; i++) {
        const int16_t attribute = l->u.scan.attributes[i];
        const bool is_ctid = attribute_is_any_ctid(attribute) && relation->wrapper->can_evaluate != NULL;
        io->columns[i].attribute = attribute;
        if (attribute > 0 || is_ctid) {
            TRY(foreign_column(&p->b, relation->rel, is_ctid ? ATTRIBUTE_CTID : attribute, &io->columns[i].value));
        }
    }
    return ST_OK;
}

Status foreign_build_scan(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, Physical **out)
{
    const LogicalScan *scan = &r->l->u.scan;
    const ForeignTableFacts *facts;
    Exprs rest = {0};
    if (scan->cursor != NULL) {
        return err_set(p->cx->err, ST_FEATURE_NOT_SUPPORTED, "WHERE CURRENT OF is not supported for this table type");
    }
    TRY(facts_of(p, scan, &facts));
    PhysicalForeign *f = ARENA_NEW(p->b.arena, PhysicalForeign);
    if (f == NULL) {
        return plan_nomem(p);
    }
    *f = (PhysicalForeign){
        .query.relation = &facts->relation, .estimate = facts->estimate, .alias = scan->alias, .range = scan->range};
    TRY(list_columns(p, r->l, f));
    TRY(build_node(p, PHYSICAL_FOREIGN_SCAN, NULL, NULL, out));
    TRY(build_delivers(p, *out, &r->l->columns, NULL));
    (*out)->u.foreign = f;
    (*out)->cost = cost_of(p, &f->estimate, &rest);
    TRY(plan_append(p, &rest, conds));
    TRY(foreign_push_conditions(p, *out, &rest));
    if (order != NULL && order->n > 0) {
        TRY(foreign_push_order(p, *out, order));
    }
    return build_filter(p, &rest, out);
}

void foreign_note_member(Physical *scan, uint32_t member)
{
    while (scan->left != NULL) {
        scan = scan->left;
    }
    if (scan->kind == PHYSICAL_FOREIGN_SCAN) {
        scan->u.foreign->member = member;
    }
}

/* ---- layout ---- */

typedef struct Outputs {
    Exprs exprs;
    PLAN_VEC(ValueType) types;
} Outputs;

static Status add_output(Planner *p, const Expr *value, const ValueType *type, Outputs *io)
{
    TRY(PUSH(p, &io->exprs, value));
    return PUSH(p, &io->types, *type);
}

/* A ctid alone is ambiguous if the server's table has partitions or children. */
static Status add_address(Planner *p, const CatRelation *rel, Outputs *io)
{
    const Expr *ctid, *table;
    TRY(foreign_column(&p->b, rel, ATTRIBUTE_CTID, &ctid));
    TRY(foreign_column(&p->b, rel, ATTRIBUTE_TABLEOID, &table));
    TRY(add_output(p, ctid, &ctid->type, io));
    return add_output(p, table, &table->type, io);
}

Status foreign_lay_out(Planner *p, Physical *scan, const uint32_t *from)
{
    PhysicalForeign *f = scan->u.foreign;
    const ForeignRelation *relation = f->query.relation;
    ForeignColumn *columns = ARENA_ARRAY(p->b.arena, ForeignColumn, scan->n_columns + 1);
    Outputs outputs = {0};
    if (columns == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < scan->n_columns; i++) {
        ForeignColumn *c = &columns[i];
        *c = f->columns[from[i]];
        c->output = outputs.exprs.n;
        if (c->value != NULL) {
            TRY(add_output(p, c->value, &scan->types[i], &outputs));
        } else if (c->attribute == ATTRIBUTE_ROW && f->query.lock != NULL) {
            TRY(add_address(p, relation->rel, &outputs));
        } else {
            c->output = FOREIGN_NO_OUTPUT;
        }
    }
    p->plan->reads_foreign = true;
    f->columns = columns;
    f->query.outputs = (LogicalExprs){outputs.exprs.v, outputs.exprs.n};
    f->output_types = outputs.types.v;
    return relation->wrapper->plan(&p->b, &f->query, &f->plan);
}
