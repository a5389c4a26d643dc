/*
 * plan/delta/shape.c: cuts a bound query into regions and leaves, or names what is in the way (delta.h).
 */
#include "base/rng.h"
#include "base/try.h"
#include "bind/range/hierarchy.h"
#include "catalog/objects/foreign.h"
#include "os/thread.h"
#include "plan/delta/delta.h"
#include "types/agg/agg.h"
#include "types/ops.h"

typedef struct Shaper {
    const ExprBuilder *b;
    DeltaUse use;
    DeltaShape *shape;
} Shaper;

/* ST_NOT_FOUND ends the analysis without being an error. */
static Status obstacle(const Shaper *s, const char *construct)
{
    s->shape->obstacle = construct;
    return construct != NULL ? ST_NOT_FOUND : ctx_nomem(s->b->cx, CAT_NAME_MAX);
}

static void stamp(const Shaper *s, uint64_t value)
{
    s->shape->stamp = mix64(s->shape->stamp ^ value);
}

static void stamp_type(const Shaper *s, const ValueType *t)
{
    stamp(s, (uint64_t)t->oid << 32 | t->collation);
    stamp(s, (uint64_t)t->phys << 16 | (uint16_t)t->scale);
}

/* ---- expressions ---- */

static const FnRow *function_of(const Expr *e)
{
    const bool calls =
        e->kind == EXPR_CALL || e->kind == EXPR_ANY_ALL || e->kind == EXPR_DISTINCT || e->kind == EXPR_NULLIF;
    return calls ? e->u.call->call.fn : NULL;
}

/* Policies are mostly made of these. */
static bool is_fixed_in_session(const Expr *e)
{
    if (e->kind == EXPR_SESSION) {
        return e->op >= EXPR_CURRENT_ROLE && e->op <= EXPR_CURRENT_CATALOG;
    }
    return (expr_properties(e) & FN_READS_NAMED_SETTING) && expr_is_const(e->args[0]);
}

/* Functions count as they are declared, `text || value` too: a node of an earlier release may maintain the result. */
static Status check_immutable(const Shaper *s, const Expr *e)
{
    if (s->use == DELTA_IN_SESSION && (expr_volatility(e) == 'i' || is_fixed_in_session(e))) {
        return ST_OK;
    }
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(s->b->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    const FnRow *fn = function_of(e);
    if (fn != NULL && fn->volatility != 'i' && (fn->volatility == 'v' || !(expr_properties(e) & FN_PURE))) {
        return obstacle(s, arena_printf(s->b->arena, "function %s, which is not immutable", fn->name));
    }
    bool inherited = fn != NULL && fn->volatility != 'i';
    s->shape->needs_format_4 |= inherited;
    for (uint32_t i = 0; i < e->nargs && e->kind != EXPR_SESSION; i++) {
        inherited |= expr_volatility(e->args[i]) != 'i';
        TRY(check_immutable(s, e->args[i]));
    }
    return inherited || expr_volatility(e) == 'i' ? ST_OK : obstacle(s, "an expression that is not immutable");
}

/* An expression's own hash leaves out collations. */
static ExprVisit stamp_node(void *arg, const Expr *e)
{
    stamp_type(arg, &e->type);
    for (uint32_t i = 0; e->kind == EXPR_ROW && e->u.names != NULL && i < e->nargs; i++) {
        for (const char *c = e->u.names[i]; *c != '\0'; c++) { /* A function of a whole row sees the names. */
            stamp(arg, (uint64_t)i << 8 | (uint8_t)*c);
        }
    }
    return EXPR_DESCEND;
}

static Status check_expr(const Shaper *s, const Expr *e)
{
    if (e == NULL) {
        return ST_OK;
    }
    if ((e->facts & EXPR_HAS_SUBLINK) != 0) {
        return obstacle(s, "a subquery in an expression");
    }
    stamp(s, e->hash);
    Shaper same = *s;
    TRY(expr_walk(e, stamp_node, &same, s->b->cx->err));
    return check_immutable(s, e);
}

static Status check_exprs(const Shaper *s, const Expr *const *v, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        TRY(check_expr(s, v[i]));
    }
    return ST_OK;
}

static Status column_exprs(const Shaper *s, const LogicalColumns *columns, LogicalExprs *out)
{
    const Expr **v = ARENA_ARRAY(s->b->arena, const Expr *, columns->n + 1u);
    if (v == NULL) {
        return ctx_nomem(s->b->cx, columns->n * sizeof *v);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        TRY(expr_column(s->b, columns->v[i].id, &columns->v[i].type, -1, &v[i]));
    }
    *out = (LogicalExprs){v, columns->n};
    return ST_OK;
}

/* ---- leaves ---- */

static Status add_leaf(const Shaper *s, const DeltaLeaf *leaf)
{
    if (s->shape->n_leaves == DELTA_LEAVES_MAX) {
        return obstacle(s, "more than 64 tables and groupings");
    }
    for (uint32_t i = 0; i < leaf->node->columns.n; i++) {
        stamp_type(s, &leaf->node->columns.v[i].type);
    }
    s->shape->leaves[s->shape->n_leaves++] = *leaf;
    return ST_OK;
}

bool delta_can_follow(const CatRelation *rel)
{
    return cat_is_table(rel) && rel->oid >= OID_FIRST_NORMAL && rel->persistence == 'p';
}

const CatRelation *delta_unfollowed_table(const Logical *scan)
{
    if (!delta_can_follow(scan->u.scan.relation)) {
        return scan->u.scan.relation;
    }
    for (uint32_t i = 0; scan->u.scan.hierarchy != NULL && i < scan->u.scan.hierarchy->n_members; i++) {
        const CatRelation *member = scan->u.scan.hierarchy->members[i].rel;
        /* Only one session sees the rows of a temporary table, and those of a foreign table change unnoticed. */
        if (member->persistence == 't' || cat_is_foreign(member)) {
            return member;
        }
    }
    return NULL;
}

static Status add_scan(const Shaper *s, const Logical *l)
{
    const CatRelation *rel = l->u.scan.relation, *unfollowed = delta_unfollowed_table(l);
    if (unfollowed != NULL) {
        const char *kind = unfollowed->oid < OID_FIRST_NORMAL ? "system catalog"
                           : cat_is_foreign(unfollowed)       ? "foreign table"
                           : unfollowed->persistence == 'u'   ? "unlogged table"
                                                              : "temporary table";
        return obstacle(s, arena_printf(s->b->arena, "%s \"%s\"", kind, unfollowed->name));
    }
    stamp(s, (uint64_t)rel->oid << 1 | (l->u.scan.hierarchy != NULL));
    for (uint32_t i = 0; i < l->columns.n; i++) {
        TRY(l->u.scan.attributes[i] > 0 ? ST_OK : obstacle(s, "a system column"));
        stamp(s, (uint64_t)l->u.scan.attributes[i]);
    }
    return add_leaf(s, &(DeltaLeaf){.node = l});
}

static Status check_keys(const Shaper *s, const Expr *const *keys, uint32_t n)
{
    TRY(n <= DELTA_KEYS_MAX ? ST_OK : obstacle(s, "grouping by more than 64 columns"));
    for (uint32_t i = 0; i < n; i++) {
        TRY(type_has_key(keys[i]->type.oid) ? ST_OK : obstacle(s, "grouping by a type that has no order"));
    }
    return ST_OK;
}

static Status name_aggregate(const Shaper *s, const ExprAggregate *a, DeltaAggregate *out)
{
    s->shape->needs_format_4 |= a->distinct;
    if (a->norder > 0) {
        return obstacle(s, "ORDER BY in an aggregate");
    }
    if (type_traits(a->fn->rettype)->is_float_vector) {
        return obstacle(s, "a sum or average of vectors");
    }
    switch (agg_kind(a->fn)) {
    case AGG_KIND_COUNT: *out = DELTA_COUNT; return ST_OK;
    case AGG_KIND_SUM: *out = DELTA_SUM; return ST_OK;
    case AGG_KIND_AVG: *out = DELTA_AVG; return ST_OK;
    case AGG_KIND_MIN: *out = DELTA_MIN; return ST_OK;
    case AGG_KIND_MAX: *out = DELTA_MAX; return ST_OK;
    default: return obstacle(s, arena_printf(s->b->arena, "aggregate function %s", a->fn->name));
    }
}

/*
 * Returns the value to aggregate. FILTER becomes a CASE, so the argument is not evaluated for the rows that it rejects.
 */
static Status aggregate_argument(const Shaper *s, const Expr *call, const Expr **out)
{
    const ExprAggregate *a = call->u.aggregate;
    const Expr *value = a->nargs > 0 ? call->args[0] : NULL;
    TRY(value == NULL ? expr_const_bool(s->b, true, &value) : ST_OK);
    *out = value;
    if (a->has_filter) {
        const Expr *args[] = {call->args[call->nargs - 1], value, NULL};
        TRY(expr_const_null(s->b, &value->type, &args[2]));
        TRY(expr_case(s->b, false, args, ARRAY_LEN(args), -1, out));
        TRY(expr_order_as(s->b, *out, &value->type, out));
    }
    return ST_OK;
}

static Status add_distinct(const Shaper *s, const Logical *l)
{
    DeltaLeaf leaf = {.node = l, .input.root = l->left, .n_keys = l->columns.n};
    TRY(l->u.distinct.on.n == 0 ? ST_OK : obstacle(s, "DISTINCT ON"));
    TRY(column_exprs(s, &l->columns, &leaf.input.outputs));
    TRY(check_keys(s, leaf.input.outputs.v, leaf.n_keys));
    return add_leaf(s, &leaf);
}

static Status copy_node(const Shaper *s, const Logical *like, Logical **out)
{
    *out = arena_copy(s->b->arena, like, sizeof *like);
    if (*out == NULL) {
        (void)ctx_nomem(s->b->cx, sizeof *like);
        return ST_OUT_OF_MEMORY;
    }
    return ST_OK;
}

/* The result has new columns, and its own copy of `v`. */
static Status project(const Shaper *s, Logical *child, const Expr *const *v, uint32_t n, Logical **out)
{
    const Expr **exprs = arena_copy(s->b->arena, v, n * sizeof *v);
    LogicalColumn *columns = ARENA_ARRAY(s->b->arena, LogicalColumn, n);
    if (exprs == NULL || columns == NULL) {
        (void)ctx_nomem(s->b->cx, n * sizeof *columns);
        return ST_OUT_OF_MEMORY;
    }
    for (uint32_t i = 0; i < n; i++) {
        columns[i] = (LogicalColumn){.id = s->shape->next_column++, .type = v[i]->type, .name = "delta"};
    }
    return copy_node(s, &(Logical){LOGICAL_PROJECT, {columns, n}, child, .u.project = {exprs, n}}, out);
}

static bool counts_distinct(const DeltaLeaf *leaf, uint32_t aggregate)
{
    return leaf->node->u.aggregate.aggregates.v[aggregate]->u.aggregate->distinct &&
           leaf->aggregates[aggregate] != DELTA_MIN && leaf->aggregates[aggregate] != DELTA_MAX;
}

/* The input's rows with the keys and the argument of aggregate `only`; with `only` past the last, those of all without DISTINCT. */
static Status with_arguments(const Shaper *s, const DeltaLeaf *leaf, uint32_t only, Logical **out)
{
    const LogicalExprs *all = &leaf->input.outputs;
    const Expr **v = arena_copy(s->b->arena, all->v, all->n * sizeof *v);
    TRY(v != NULL ? ST_OK : ctx_nomem(s->b->cx, all->n * sizeof *v));
    for (uint32_t i = 0; v != NULL && i < leaf->n_aggregates; i++) {
        if (only < leaf->n_aggregates ? i != only : counts_distinct(leaf, i)) {
            TRY(expr_const_null(s->b, &v[leaf->n_keys + i]->type, &v[leaf->n_keys + i]));
        }
    }
    return project(s, leaf->node->left, v, all->n, out);
}

/*
 * Each aggregate with DISTINCT gets its arguments from rows of its own, which a DISTINCT of the keys and that argument gives. The
 * input becomes the UNION ALL of those and of the plain rows. Every region still has each table only once.
 */
static Status separate_distinct(const Shaper *s, DeltaLeaf *io)
{
    Logical *all = NULL, *own = NULL, *columns = NULL;
    for (uint32_t i = 0; i < io->n_aggregates; i++) {
        if (counts_distinct(io, i)) {
            stamp(s, (uint64_t)LOGICAL_DISTINCT << 32 | i);
            TRY(all == NULL ? with_arguments(s, io, io->n_aggregates, &all) : ST_OK);
            TRY(with_arguments(s, io, i, &own));
            TRY(copy_node(s, &(Logical){.kind = LOGICAL_DISTINCT, .columns = own->columns, .left = own}, &own));
            TRY(add_distinct(s, own));
            TRY(project(s, NULL, io->input.outputs.v, io->input.outputs.n, &columns));
            TRY(copy_node(
                s,
                &(Logical){LOGICAL_SET_OPERATION, columns->columns, all, own, .u.set_operation = {LOGICAL_UNION_ALL}},
                &all));
        }
    }
    if (all != NULL) {
        io->input.root = all;
    }
    return all != NULL ? column_exprs(s, &all->columns, &io->input.outputs) : ST_OK;
}

/* Adds the aggregate `l` to the shape as a grouping leaf, or records the obstacle that prevents that. */
static Status add_aggregate(const Shaper *s, const Logical *l)
{
    const LogicalAggregate *a = &l->u.aggregate;
    const uint32_t n = a->keys.n + a->aggregates.n;
    if (a->grouping_sets != NULL || a->groupings.n > 0) {
        return obstacle(s, "grouping sets");
    }
    const Expr **outputs = ARENA_ARRAY(s->b->arena, const Expr *, n + 1u);
    DeltaAggregate *kinds = ARENA_ARRAY(s->b->arena, DeltaAggregate, a->aggregates.n + 1u);
    if (outputs == NULL || kinds == NULL) {
        return ctx_nomem(s->b->cx, n * sizeof *outputs);
    }
    for (uint32_t i = 0; i < a->keys.n; i++) {
        outputs[i] = a->keys.v[i];
    }
    for (uint32_t i = 0; i < a->aggregates.n; i++) {
        TRY(name_aggregate(s, a->aggregates.v[i]->u.aggregate, &kinds[i]));
        TRY(aggregate_argument(s, a->aggregates.v[i], &outputs[a->keys.n + i]));
        stamp(s, kinds[i]);
    }
    TRY(check_exprs(s, outputs, n));
    TRY(check_keys(s, outputs, a->keys.n));
    DeltaLeaf leaf = {l, {l->left, {outputs, n}}, a->keys.n, a->aggregates.n, .aggregates = kinds};
    TRY(separate_distinct(s, &leaf));
    return add_leaf(s, &leaf);
}

static Status add_unmatched(const Shaper *s, const Logical *join, const Logical *side)
{
    Logical *node = NULL, *inner = NULL;
    LogicalExprs outputs = {0};
    stamp(s, (uint64_t)join->u.join.kind << 32);
    s->shape->needs_format_4 = true;
    TRY(copy_node(s, &(Logical){.kind = LOGICAL_JOIN, .columns = side->columns}, &node));
    TRY(copy_node(s, join, &inner));
    inner->u.join.kind = LOGICAL_INNER;
    TRY(column_exprs(s, &side->columns, &outputs));
    return add_leaf(s, &(DeltaLeaf){node, {side, outputs}, .outer_join = join, .matches = {inner, outputs}});
}

static Status add_join(const Shaper *s, const Logical *l)
{
    const LogicalJoinKind kind = l->u.join.kind;
    TRY(check_expr(s, l->u.join.condition));
    TRY(kind == LOGICAL_LEFT || kind == LOGICAL_FULL ? add_unmatched(s, l, l->left) : ST_OK);
    return kind == LOGICAL_RIGHT || kind == LOGICAL_FULL ? add_unmatched(s, l, l->right) : ST_OK;
}

/* ---- operators ---- */

/* The binder adds such a sort by itself, so the refusal is to name the DISTINCT ON. */
static bool orders_distinct_on(const Logical *sort)
{
    return sort->left->kind == LOGICAL_DISTINCT && sort->left->u.distinct.on.n > 0;
}

/* Returns NULL if a delta query supports the operator, and otherwise its name for an error message. */
static const char *refused_operator(const Shaper *s, const Logical *l)
{
    switch (l->kind) {
    case LOGICAL_SCAN:
    case LOGICAL_VALUES:
    case LOGICAL_FILTER:
    case LOGICAL_PROJECT:
    case LOGICAL_AGGREGATE:
    case LOGICAL_DISTINCT: return NULL;
    case LOGICAL_JOIN: /* A session would keep all rows of the preserved side in memory, whatever a WHERE above selects. */
        return l->u.join.kind != LOGICAL_INNER && s->use == DELTA_IN_SESSION ? "an outer join"
               : l->u.join.lateral                                           ? "LATERAL"
                                                                             : NULL;
    case LOGICAL_SORT: return s->use == DELTA_IN_SESSION || orders_distinct_on(l) ? NULL : "ORDER BY";
    case LOGICAL_LIMIT: return l->u.limit.barrier ? NULL : "LIMIT or OFFSET";
    case LOGICAL_SET_OPERATION:
        return l->u.set_operation.kind == LOGICAL_UNION_ALL ? NULL
               : l->u.set_operation.kind == LOGICAL_UNION   ? "UNION without ALL"
               : l->u.set_operation.kind < LOGICAL_EXCEPT   ? "INTERSECT"
                                                            : "EXCEPT";
    case LOGICAL_SOURCE:
    case LOGICAL_FUNCTIONS: return "a function in FROM";
    case LOGICAL_SET_PROJECT: return "a set-returning function";
    case LOGICAL_WINDOW: return "a window function";
    case LOGICAL_CTE_SCAN:
    case LOGICAL_RECURSIVE: return "a WITH query that is recursive, materialized or used twice";
    case LOGICAL_LOCK: return "FOR UPDATE or FOR SHARE";
    case LOGICAL_REMOTE:
    case LOGICAL_ROUTE: return "a table in several groups";
    case LOGICAL_INPUT:
    case LOGICAL_MODIFY: return "a statement that changes rows";
    }
    UNREACHABLE();
}

static Status visit(const Shaper *s, const Logical *l)
{
    if (l == NULL) {
        return ST_OK;
    }
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(s->b->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    const char *refused = refused_operator(s, l);
    TRY(refused == NULL ? ST_OK : obstacle(s, refused));
    TRY(visit(s, l->left));
    TRY(visit(s, l->right));
    stamp(s, l->kind);
    switch (l->kind) {
    case LOGICAL_SCAN: return add_scan(s, l);
    case LOGICAL_AGGREGATE: return add_aggregate(s, l);
    case LOGICAL_DISTINCT: return add_distinct(s, l);
    case LOGICAL_VALUES: return check_exprs(s, l->u.values.rows, (size_t)l->u.values.n_rows * l->columns.n);
    case LOGICAL_FILTER: return check_expr(s, l->u.filter.condition);
    case LOGICAL_PROJECT: return check_exprs(s, l->u.project.v, l->u.project.n);
    case LOGICAL_JOIN: return add_join(s, l);
    default: return ST_OK;
    }
}

Status delta_shape(const ExprBuilder *b, const LogicalStatement *statement, DeltaUse use, DeltaShape **out_shape)
{
    const Shaper s = {b, use, ARENA_NEW(b->arena, DeltaShape)};
    if (s.shape == NULL) {
        return ctx_nomem(b->cx, sizeof *s.shape);
    }
    s.shape->statement = statement;
    s.shape->next_column = statement->next_column;
    s.shape->result.root = statement->query->root;
    TRY(column_exprs(&s, &statement->query->output, &s.shape->result.outputs));
    const Status st = visit(&s, statement->query->root);
    TRY(s.shape->obstacle != NULL ? ST_OK : st);
    *out_shape = s.shape;
    return ST_OK;
}
