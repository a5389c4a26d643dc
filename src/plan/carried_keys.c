/*
 * plan/carried_keys.c: see carried_keys.h.
 */
#include "plan/carried_keys.h"

#include "plan/facts.h"
#include "types/json/sql_json.h"

enum { CARRIED_BYTES_MIN = 256 }; /* of the column's mean width */

typedef struct TableColumn {
    const Logical *scan; /* NULL: the expression is no column of a table */
    int16_t attribute;
    const Expr *expr;
} TableColumn;

static Status table_column(const Planner *p, const Expr *e, TableColumn *out)
{
    TRY(place_aliases(p, e, &e));
    const Column *c = e->kind == EXPR_COLUMN ? plan_column(p, e->u.column) : NULL;
    const bool is_stored = c != NULL && c->producer != NULL && c->producer->kind == LOGICAL_SCAN;
    *out = is_stored ? (TableColumn){c->producer, c->producer->u.scan.attributes[c->index], e} : (TableColumn){0};
    return ST_OK;
}

/* NULL also where the scan's rows may repeat it: in children, in the past, or until a check is due. */
static const CatConstraint *primary_key(const LogicalScan *scan)
{
    const CatRelation *rel = scan->relation;
    const bool may_repeat = scan->past || (scan->hierarchy != NULL && rel->partitioning == NULL);
    for (uint32_t i = 0; !may_repeat && i < rel->n_constraints; i++) {
        if (rel->constraints[i].type == 'p' && !rel->constraints[i].deferrable) {
            return &rel->constraints[i];
        }
    }
    return NULL;
}

static Status is_key(const Planner *p, const LogicalAggregate *a, const Logical *scan, int16_t attribute, bool *out)
{
    *out = false;
    for (uint32_t i = 0; i < a->keys.n && !*out; i++) {
        TableColumn key = {0};
        TRY(table_column(p, a->keys.v[i], &key));
        *out = key.scan == scan && key.attribute == attribute &&
               key.expr->type.collation == scan->u.scan.relation->columns[attribute - 1].value_type.collation;
    }
    return ST_OK;
}

Status group_key_is_carried(const Planner *p, const LogicalAggregate *a, uint32_t key, bool *out_is_carried)
{
    const ValueType *type = &a->keys.v[key]->type;
    TableColumn column = {0};
    *out_is_carried = false;
    if (a->keys.n == 1 || a->grouping_sets != NULL || type->phys != P_STR || type->oid == OID_NUMERIC) {
        return ST_OK;
    }
    TRY(table_column(p, a->keys.v[key], &column));
    const CatConstraint *primary = column.scan != NULL ? primary_key(&column.scan->u.scan) : NULL;
    const CatStatistics *known = primary != NULL ? facts_of(p, column.expr, 1, true).s : NULL;
    bool is_carried = known != NULL && known->width >= CARRIED_BYTES_MIN;
    for (uint32_t i = 0; is_carried && i < primary->n_keys; i++) {
        TRY(is_key(p, a, column.scan, primary->keys[i], &is_carried));
        is_carried &= primary->keys[i] != column.attribute;
    }
    *out_is_carried = is_carried;
    return ST_OK;
}

/* Replaces *io by a copy in which `key` has become the first aggregate call. Its column moves after the other keys. */
static Status carry(Planner *p, uint32_t key, const Logical **io)
{
    const LogicalAggregate *a = &(*io)->u.aggregate;
    const ExprAggregate first = {.fn = fn_by_oid(PROC_FIRST_OF_GROUP), .agg = agg_row(PROC_FIRST_OF_GROUP), .nargs = 1};
    const uint32_t n_keys = a->keys.n - 1, n_calls = a->aggregates.n + 1;
    Logical *l = arena_copy(p->b.arena, *io, sizeof *l);
    LogicalColumn *columns = arena_copy(p->b.arena, (*io)->columns.v, (*io)->columns.n * sizeof *columns);
    const Expr **exprs = ARENA_ARRAY(p->b.arena, const Expr *, n_keys + n_calls);
    if (l == NULL || columns == NULL || exprs == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < n_keys; i++) {
        exprs[i] = a->keys.v[i + (i >= key)];
        columns[i] = l->columns.v[i + (i >= key)];
    }
    columns[n_keys] = l->columns.v[key];
    TRY(expr_aggregate(&p->b, EXPR_AGGREGATE, &first, &a->keys.v[key], &a->keys.v[key]->type, -1, &exprs[n_keys]));
    for (uint32_t i = 1; i < n_calls; i++) {
        exprs[n_keys + i] = a->aggregates.v[i - 1];
    }
    l->columns.v = columns;
    l->u.aggregate.keys = (LogicalExprs){exprs, n_keys};
    l->u.aggregate.aggregates = (LogicalExprs){exprs + n_keys, n_calls};
    *io = l;
    return ST_OK;
}

Status group_keys_carry(Planner *p, const Logical *l, const Logical **out)
{
    const LogicalAggregate *written = &l->u.aggregate;
    for (uint32_t key = written->keys.n; key-- > 0;) {
        bool is_carried = false;
        TRY(group_key_is_carried(p, written, key, &is_carried));
        if (is_carried) {
            TRY(carry(p, key, &l));
        }
    }
    *out = l;
    return ST_OK;
}
