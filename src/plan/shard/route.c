/*
 * plan/shard/route.c: cutting an INSERT into a table that has rows in other groups (see route.h).
 *
 * If the groups compute its rows where they will be stored, the whole INSERT is a fragment. Otherwise it becomes a LOGICAL_ROUTE.
 */
#include "plan/shard/route.h"

#include "base/try.h"

typedef struct Routing {
    Cutter *cutter;
    const ExprBuilder *b;
    const LogicalModify *insert;
    Part *source;
    LogicalRoute *route;
    Logical *change;      /* the INSERT of the fragment */
    LogicalColumn *input; /* its rows: one column for each of route->values, then the position */
} Routing;

static Status nomem(const Routing *r)
{
    (void)ctx_nomem(r->b->cx, sizeof(Logical));
    return ST_OUT_OF_MEMORY;
}

/* Which of `set` is the distribution key; n_set if the INSERT leaves it NULL. */
static uint32_t key_of(const LogicalModify *m)
{
    uint32_t i = 0;
    while (i < m->n_set && m->set[i].attribute != m->relation->placement->key) {
        i++;
    }
    return i;
}

/* ---- within the groups ---- */

static Status stays_in_groups(const Routing *r, bool *out_stays)
{
    const LogicalModify *m = r->insert;
    const bool has_key = cat_is_distributed(m->relation);
    const uint32_t key = has_key ? key_of(m) : 0;
    *out_stays = (!has_key || key < m->n_set) &&
                 split_is_placed_by(r->cutter, r->source, m->relation, has_key ? m->set[key].value : NULL);
    for (uint32_t i = 0; i < m->n_set && *out_stays; i++) {
        TRY(split_fits(r->cutter, r->source, m->set[i].value, out_stays));
    }
    for (uint32_t i = 0; i < m->returning.n && *out_stays; i++) {
        TRY(split_fits(r->cutter, r->source, m->returning.v[i], out_stays));
    }
    return ST_OK;
}

/* ---- the rows that are sent ---- */

/* Makes the coordinator compute each inserted value, and the fragment's INSERT read it from a column of its input. */
static Status route_values(Routing *r)
{
    const LogicalModify *m = r->insert;
    const CatRelation *rel = m->relation;
    const uint32_t key = cat_is_distributed(rel) ? key_of(m) : 0;
    const uint32_t n = m->n_set + (key == m->n_set);
    const Expr **values = ARENA_ARRAY(r->b->arena, const Expr *, n);
    LogicalModifyColumn *set = ARENA_ARRAY(r->b->arena, LogicalModifyColumn, n);
    r->input = ARENA_ARRAY(r->b->arena, LogicalColumn, n + 1);
    if (values == NULL || set == NULL || r->input == NULL) {
        return nomem(r);
    }
    for (uint32_t i = 0; i < m->n_set; i++) {
        const CatColumn *column = &rel->columns[m->set[i].attribute - 1];
        set[i].attribute = m->set[i].attribute;
        TRY(split_new_column(r->cutter, &column->value_type, column->name, &r->input[i]));
        TRY(expr_column(r->b, r->input[i].id, &r->input[i].type, -1, &set[i].value));
        TRY(split_expr(r->cutter, r->source, m->set[i].value, &values[i]));
    }
    if (key == m->n_set) { /* it is NULL; and a row of a home table needs some column */
        const ValueType type =
            cat_is_distributed(rel) ? rel->columns[rel->placement->key - 1].value_type : value_type_of(OID_BOOL);
        TRY(split_new_column(r->cutter, &type, "key", &r->input[key]));
        TRY(expr_const_null(r->b, &type, &values[key]));
    }
    r->route->values = (LogicalExprs){values, n};
    r->route->key = key;
    r->change->u.modify.set = set;
    return ST_OK;
}

/* ---- the rows that come back ---- */

static bool is_column(void *arg, ColumnId id)
{
    return id == *(const ColumnId *)arg;
}

/* A subquery may name any column. */
static Status is_returned(const Routing *r, ColumnId id, bool *out_is)
{
    *out_is = false;
    for (uint32_t i = 0; i < r->insert->returning.n && !*out_is; i++) {
        const Expr *e = r->insert->returning.v[i];
        TRY(expr_uses_columns(e, is_column, &id, r->b->cx->err, out_is));
        *out_is |= (e->facts & EXPR_HAS_SUBLINK) != 0;
    }
    return ST_OK;
}

/* Lists what the fragment returns: the columns of the new row that RETURNING names, and then the position. */
static Status list_returned(Routing *r)
{
    const LogicalModify *m = r->insert;
    const ValueType int4 = value_type_of(OID_INT4);
    LogicalColumn *v = ARENA_ARRAY(r->b->arena, LogicalColumn, m->relation->n_columns + m->system.n + 1);
    LogicalColumn *position = &r->input[r->route->values.n];
    uint32_t n = 0;
    if (v == NULL) {
        return nomem(r);
    }
    for (uint32_t i = 0; i < m->relation->n_columns; i++) {
        const CatColumn *column = &m->relation->columns[i];
        bool is_wanted = false;
        TRY(column->dropped ? ST_OK : is_returned(r, m->row_columns[i], &is_wanted));
        v[n] = (LogicalColumn){.id = m->row_columns[i], .type = column->value_type, .name = column->name};
        n += is_wanted;
    }
    for (uint32_t i = 0; i < m->system.n; i++) {
        v[n++] = m->system.v[i];
    }
    TRY(split_new_column(r->cutter, &int4, "position", position));
    v[n++] = *position;
    r->route->returned = (Logical){.kind = LOGICAL_INPUT, .columns = {v, n}};
    return ST_OK;
}

/* Makes the fragment return plain columns, and the coordinator compute RETURNING from them. */
static Status route_returning(Routing *r)
{
    TRY(list_returned(r));
    const LogicalColumns *returned = &r->route->returned.columns;
    const uint32_t n = r->insert->returning.n;
    const Expr **plain = ARENA_ARRAY(r->b->arena, const Expr *, returned->n);
    const Expr **returning = ARENA_ARRAY(r->b->arena, const Expr *, n);
    LogicalColumn *output = ARENA_ARRAY(r->b->arena, LogicalColumn, returned->n);
    if (plain == NULL || returning == NULL || output == NULL) {
        return nomem(r);
    }
    for (uint32_t i = 0; i < returned->n; i++) {
        TRY(expr_column(r->b, returned->v[i].id, &returned->v[i].type, -1, &plain[i]));
        TRY(split_new_column(r->cutter, &returned->v[i].type, returned->v[i].name, &output[i]));
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(split_expr(r->cutter, NULL, r->insert->returning.v[i], &returning[i]));
    }
    r->change->columns = (LogicalColumns){output, returned->n};
    r->change->u.modify.returning = (LogicalExprs){plain, returned->n};
    r->route->returning = (LogicalExprs){returning, n};
    return ST_OK;
}

/* ---- the operator ---- */

static Status make_route(Routing *r, const Logical *insert, Logical **out_tree)
{
    const CatRelation *rel = r->insert->relation;
    const bool returns = r->insert->returning.n > 0;
    Logical *l = ARENA_NEW(r->b->arena, Logical);
    Part *fed = NULL;
    r->route = ARENA_NEW(r->b->arena, LogicalRoute);
    r->change = arena_copy(r->b->arena, insert, sizeof *insert);
    if (l == NULL || r->route == NULL || r->change == NULL) {
        return nomem(r);
    }
    r->route->relation = rel;
    TRY(route_values(r));
    TRY(returns ? route_returning(r) : ST_OK);
    const LogicalColumns input = {r->input, r->route->values.n + returns};
    TRY(split_fed_part(r->cutter, rel, &input, cat_is_distributed(rel) ? r->route->key : CALL_NO_KEY, &fed));
    TRY(split_change(r->cutter, r->change, fed));
    TRY(split_call(r->cutter, fed, &r->route->call));
    *l = (Logical){.kind = LOGICAL_ROUTE, .columns = insert->columns, .u.route = r->route};
    *out_tree = l;
    return split_gathered(r->cutter, r->source, &l->left);
}

Status split_insert(Cutter *c, const Logical *insert, Logical **out_tree)
{
    Routing r = {.cutter = c, .b = split_builder(c), .insert = &insert->u.modify};
    bool stays = false;
    ASSERT(insert->kind == LOGICAL_MODIFY && r.insert->kind == LOGICAL_INSERT);
    TRY(split_part(c, insert->left, &r.source));
    TRY(stays_in_groups(&r, &stays));
    if (!stays) {
        return make_route(&r, insert, out_tree);
    }
    TRY(split_change(c, insert, r.source));
    return split_gathered(c, r.source, out_tree);
}
