/*
 * plan/scan/past_scan.c: planning the scan of a table as it was (see past_scan.h).
 */
#include "plan/scan/past_scan.h"

#include <math.h>

#include "plan/build.h"

/* Nothing is known of the later changes: a guess of their share of the table's rows. */
#define CHANGED_PART 0.05

/* The conditions of a scan, by where they are tested. */
typedef struct Sorted {
    Exprs below; /* placed */
    Exprs above;
    const Expr *key; /* of PhysicalPast */
    ColumnId key_column;
} Sorted;

static Status check_columns(const Planner *p, const Logical *l)
{
    for (uint32_t i = 0; i < l->columns.n; i++) {
        const int16_t attribute = l->u.scan.attributes[i];
        if (attribute == ATTRIBUTE_ROW) {
            return err_set(p->cx->err, ST_READ_ONLY_SQL_TRANSACTION,
                           "cannot change or lock rows of \"%s\" while as_of is set", l->u.scan.relation->name);
        }
        if (attribute < 0 && attribute != ATTRIBUTE_TABLEOID) {
            return err_set(p->cx->err, ST_FEATURE_NOT_SUPPORTED,
                           "system column \"%s\" is not supported while as_of is set", l->columns.v[i].name);
        }
    }
    return ST_OK;
}

static bool is_integer(Oid type)
{
    return type == OID_INT2 || type == OID_INT4 || type == OID_INT8;
}

static bool hashes_alike(const ExprBound *bound, const ValueType *column)
{
    const ValueType *value = &bound->value->type;
    const bool texts = value->oid == OID_TEXT && column->oid == OID_VARCHAR;
    return (is_integer(value->oid) && is_integer(column->oid)) ||
           ((texts || (value->oid == column->oid && rep_same(value, column))) &&
            expr_bound_fits(bound, column->collator));
}

/* Does the condition compare a column with a value, as an index does? Such a comparison cannot fail for a row. */
static Status find_bound(Planner *p, const Logical *l, const Expr *cond, Sorted *io, bool *out_found)
{
    *out_found = false;
    for (const LogicalColumn *c = l->columns.v; c < l->columns.v + l->columns.n && !*out_found; c++) {
        ExprBound bound;
        TRY(expr_index_bound(&p->b, cond, c->id, NULL, NULL, out_found, &bound));
        if (*out_found && io->key == NULL && bound.kind == EXPR_BOUND_EQ &&
            (bound.value->facts & EXPR_HAS_EXEC_PARAM) != 0 && hashes_alike(&bound, &c->type)) {
            io->key = bound.value;
            io->key_column = c->id;
        }
    }
    return ST_OK;
}

static Status sort_conditions(Planner *p, const Rel *r, const Exprs *conds, Sorted *out)
{
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e = NULL;
        bool is_safe = false;
        TRY(place_aliases(p, conds->v[i], &e));
        if ((e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)) == 0) {
            TRY(place_expr(p, conds->v[i], &e));
            TRY(find_bound(p, r->l, e, out, &is_safe));
            is_safe |= expr_leaks_no_column(e);
        }
        TRY(is_safe ? PUSH(p, &out->below, e) : PUSH(p, &out->above, conds->v[i]));
    }
    return ST_OK;
}

/* Each run filters the changes, or one page of them if it has a key, and looks up every present row. */
static void add_cost(const Planner *p, const Rel *r, const Sorted *conds, PhysicalCost *io)
{
    enum { PAGE_ROWS = 100 };
    double pages = 0, rows = 0;
    plan_table_size(p, r->l->u.scan.relation, &pages, &rows);
    const double changes = conds->key != NULL ? PAGE_ROWS : fmax(PAGE_ROWS, rows * CHANGED_PART);
    io->startup += changes * p->settings->cpu_operator_cost;
    io->total += (changes + io->rows) * p->settings->cpu_operator_cost;
}

static PhysicalExprs only(const Expr **expr)
{
    return (PhysicalExprs){.exprs = expr, .n = *expr != NULL};
}

Status build_past_scan(Planner *p, const Rel *r, const Exprs *conds, Physical **out)
{
    const Logical *l = r->l;
    PhysicalPast *past = ARENA_NEW(p->b.arena, PhysicalPast);
    Sorted *sorted = ARENA_NEW(p->b.arena, Sorted);
    Physical *present = NULL;
    if (past == NULL || sorted == NULL) {
        return plan_nomem(p);
    }
    TRY(check_columns(p, l));
    TRY(sort_conditions(p, r, conds, sorted));
    TRY(build_scan(p, r, &sorted->below, NULL, &present));
    *past = (PhysicalPast){.table = &l->u.scan,
                           .attributes = l->u.scan.attributes,
                           .key = only(&sorted->key),
                           .key_column = sorted->key_column};
    TRY(build_condition(p, &sorted->below, &past->filter));
    TRY(build_node(p, PHYSICAL_PAST_SCAN, present, NULL, out));
    TRY(build_delivers(p, *out, &l->columns, NULL));
    (*out)->u.past = past;
    (*out)->cost = present->cost;
    add_cost(p, r, sorted, &(*out)->cost);
    return build_filter(p, &sorted->above, out);
}

Status past_scan_price(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, PhysicalCost *out,
                       bool *out_by_index)
{
    Sorted sorted = {0};
    TRY(sort_conditions(p, r, conds, &sorted));
    TRY(scan_price(p, r, &sorted.below, NULL, out, out_by_index));
    add_cost(p, r, &sorted, out);
    if (order != NULL) {
        *out_by_index = false;
    }
    return ST_OK;
}
