/*
 * plan/shard/route_build.c: from LOGICAL_ROUTE to PHYSICAL_ROUTE (see route.h).
 */
#include "plan/build.h"
#include "plan/shard/route.h"

enum { KNOWN_KEYS_MAX = 16 }; /* more rows reach nearly every group */

void route_produce(Planner *p, const Logical *l, uint32_t place)
{
    const Logical *returned = &l->u.route->returned;
    for (uint32_t i = 0; i < returned->columns.n; i++) {
        *plan_column(p, returned->columns.v[i].id) = (Column){.producer = returned, .place = place, .index = i};
    }
}

static Status build_sent_values(Planner *p, PhysicalRoute *io)
{
    const LogicalExprs *from = &io->logical->values;
    const Expr **values = ARENA_ARRAY(p->b.arena, const Expr *, from->n);
    if (values == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < from->n; i++) {
        TRY(place_expr(p, from->v[i], &values[i]));
        TRY(expr_rep(&p->b, values[i], &io->call.fragment->inputs[0].types[i], &values[i]));
    }
    io->values = (PhysicalExprs){.exprs = values, .n = from->n};
    return ST_OK;
}

static Status build_returning(Planner *p, PhysicalRoute *io)
{
    const LogicalColumns *returned = &io->logical->returned.columns;
    const LogicalColumns *output = &io->call.fragment->statement->query->output;
    ColumnId *ids = ARENA_ARRAY(p->b.arena, ColumnId, returned->n);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, returned->n);
    ASSERT(output->n == returned->n);
    if (ids == NULL || types == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < returned->n; i++) {
        ids[i] = returned->v[i].id;
        types[i] = output->v[i].type;
        TRY(place_retype(p, ids[i], &returned->v[i].type, &types[i]));
    }
    io->returned = (ExprLayout){ids, types, returned->n};
    return place_exprs(p, io->logical->returning.v, io->logical->returning.n, &io->returning);
}

typedef struct Cells {
    const Physical *values;
    uint32_t row;
} Cells;

static const Expr *cell_of(void *arg, const Expr *column)
{
    const Cells *c = arg;
    for (uint32_t i = 0; i < c->values->n_columns; i++) {
        if (c->values->ids[i] == column->u.column) {
            return c->values->u.result.cells[(size_t)c->row * c->values->n_columns + i];
        }
    }
    return NULL;
}

/*
 * Sets io->keys to the distribution keys of a short VALUES list, if constants and parameters decide them. They are
 * computed before the statement has a snapshot, so not even stable functions are allowed.
 */
static Status build_known_keys(Planner *p, const Physical *child, PhysicalRoute *io)
{
    if (child->kind != PHYSICAL_RESULT || child->u.result.n_rows > KNOWN_KEYS_MAX ||
        !cat_is_distributed(io->logical->relation)) {
        return ST_OK;
    }
    const Expr *key = io->values.exprs[io->logical->key];
    const Expr **keys = ARENA_ARRAY(p->b.arena, const Expr *, child->u.result.n_rows);
    if (keys == NULL) {
        return plan_nomem(p);
    }
    for (Cells cells = {child, 0}; cells.row < child->u.result.n_rows; cells.row++) {
        const Expr **e = &keys[cells.row];
        TRY(expr_substitute(&p->b, key, cell_of, &cells, e));
        if (!expr_is_row_free(*e) || ((*e)->facts & (EXPR_HAS_STABLE | EXPR_HAS_EXEC_PARAM)) != 0) {
            return ST_OK;
        }
        TRY(expr_rep(&p->b, *e, &key->type, e));
    }
    io->keys = (PhysicalExprs){.exprs = keys, .n = child->u.result.n_rows};
    return ST_OK;
}

Status build_route(Planner *p, const Rel *r, Physical **out)
{
    PhysicalRoute *route = ARENA_NEW(p->b.arena, PhysicalRoute);
    Physical *child = NULL;
    if (route == NULL) {
        return plan_nomem(p);
    }
    route->logical = r->l->u.route;
    TRY(build_rel(p, r->left, (Exprs){0}, NULL, &child));
    TRY(build_call(p, &route->logical->call, &route->call));
    TRY(build_sent_values(p, route));
    TRY(route->logical->returning.n > 0 ? build_returning(p, route) : ST_OK);
    TRY(build_known_keys(p, child, route));
    TRY(build_node(p, PHYSICAL_ROUTE, child, NULL, out));
    (*out)->u.route = route;
    return build_delivers_exprs(p, *out, &r->l->columns, &route->returning);
}
