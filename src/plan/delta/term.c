/*
 * plan/delta/term.c: the terms of a region's change, and each of them as a statement for the planner (delta.h).
 */
#include "base/try.h"
#include "bind/overload.h"
#include "os/thread.h"
#include "plan/delta/delta.h"

#define NO_LEAF UINT32_MAX

static uint32_t leaf_of(const DeltaShape *shape, const Logical *l)
{
    const bool may_be = l->kind == LOGICAL_SCAN || l->kind == LOGICAL_AGGREGATE || l->kind == LOGICAL_DISTINCT;
    for (uint32_t i = 0; may_be && i < shape->n_leaves; i++) {
        if (shape->leaves[i].node == l) {
            return i;
        }
    }
    return NO_LEAF;
}

/* The leaves of the rows that have no partner in this join. */
static DeltaLeaves unmatched_of(const DeltaShape *shape, const Logical *l)
{
    DeltaLeaves leaves = 0;
    for (uint32_t i = 0; l->kind == LOGICAL_JOIN && i < shape->n_leaves; i++) {
        leaves |= shape->leaves[i].outer_join == l ? delta_leaf_bit(i) : 0;
    }
    return leaves;
}

static Status deeper(const ExprBuilder *b)
{
    if (os_stack_ok(OS_STACK_RESERVE)) {
        return ST_OK;
    }
    (void)err_set(b->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    return ST_STATEMENT_TOO_COMPLEX;
}

/* ---- which terms there are ---- */

static Status add_term(DeltaTerms *terms, DeltaLeaves term)
{
    if (terms->n == DELTA_TERMS_MAX) {
        return ST_RETRY;
    }
    terms->v[terms->n++] = term;
    return ST_OK;
}

/* Appends the terms of a subtree. */
static Status list_terms(const ExprBuilder *b, const DeltaShape *shape, const Logical *l, DeltaLeaves changed,
                         DeltaTerms *io)
{
    if (l == NULL) {
        return ST_OK;
    }
    const uint32_t leaf = leaf_of(shape, l), first = io->n;
    if (leaf != NO_LEAF) {
        return (changed & delta_leaf_bit(leaf)) != 0 ? add_term(io, delta_leaf_bit(leaf)) : ST_OK;
    }
    TRY(deeper(b));
    TRY(list_terms(b, shape, l->left, changed, io));
    const uint32_t middle = io->n;
    TRY(list_terms(b, shape, l->right, changed, io));
    const uint32_t end = io->n;
    for (uint32_t i = first; l->kind == LOGICAL_JOIN && i < middle; i++) {
        for (uint32_t k = middle; k < end; k++) {
            TRY(add_term(io, io->v[i] | io->v[k]));
        }
    }
    for (DeltaLeaves own = unmatched_of(shape, l) & changed; own != 0; own &= own - 1) {
        TRY(add_term(io, delta_leaf_bit((uint32_t)__builtin_ctzll(own))));
    }
    return ST_OK;
}

Status delta_terms(const ExprBuilder *b, const DeltaShape *shape, const DeltaRegion *region, DeltaLeaves changed,
                   DeltaTerms *out_terms)
{
    out_terms->n = 0;
    return list_terms(b, shape, region->root, changed, out_terms);
}

/* ---- one term ---- */

typedef struct Rewriter {
    const ExprBuilder *b;
    const DeltaShape *shape;
    const DeltaTerm *term;
    ColumnId next_column;
    /* The weights met so far, under their present ids. Those of a subtree stand together, at the end. */
    ColumnId weights[DELTA_LEAVES_MAX];
    uint32_t n_weights;
} Rewriter;

static Status no_memory(const Rewriter *r, size_t bytes)
{
    (void)ctx_nomem(r->b->cx, bytes);
    return ST_OUT_OF_MEMORY;
}

static Status new_node(const Rewriter *r, const Logical *like, Logical **out)
{
    *out = arena_copy(r->b->arena, like, sizeof *like);
    return *out != NULL ? ST_OK : no_memory(r, sizeof *like);
}

static Status concat(const Rewriter *r, const LogicalColumns *first, const LogicalColumns *second, LogicalColumns *out)
{
    const uint32_t n = first->n + second->n;
    LogicalColumn *v = ARENA_ARRAY(r->b->arena, LogicalColumn, n + 1u);
    if (v == NULL) {
        return no_memory(r, n * sizeof *v);
    }
    for (uint32_t i = 0; i < n; i++) {
        v[i] = i < first->n ? first->v[i] : second->v[i - first->n];
    }
    *out = (LogicalColumns){v, n};
    return ST_OK;
}

static LogicalColumn new_column(Rewriter *r, ValueType type)
{
    return (LogicalColumn){.id = r->next_column++, .type = type, .name = "delta"};
}

static Status new_columns(Rewriter *r, const Expr *const *exprs, uint32_t n, LogicalColumns *out)
{
    LogicalColumn *v = ARENA_ARRAY(r->b->arena, LogicalColumn, n + 1u);
    if (v == NULL) {
        return no_memory(r, n * sizeof *v);
    }
    for (uint32_t i = 0; i < n; i++) {
        v[i] = new_column(r, exprs[i]->type);
    }
    *out = (LogicalColumns){v, n};
    return ST_OK;
}

static Status make_input(Rewriter *r, const LogicalColumns *columns, const DeltaInput *input, Logical **out)
{
    const LogicalColumn weight = new_column(r, value_type_of(OID_INT8));
    TRY(new_node(r, &(Logical){.kind = LOGICAL_INPUT}, out));
    (*out)->u.transition_table = input->name;
    (*out)->u.input_rows = input->n_rows;
    return concat(r, columns, &(LogicalColumns){&weight, 1}, &(*out)->columns);
}

/* Builds a projection of `exprs` that also passes on the weights from number `first` on. */
static Status make_project(Rewriter *r, Logical *child, const LogicalColumns *columns, const Expr *const *exprs,
                           uint32_t first, Logical **out)
{
    const ValueType int8 = value_type_of(OID_INT8);
    const uint32_t n_weights = r->n_weights - first, n = columns->n + n_weights;
    const Expr **v = ARENA_ARRAY(r->b->arena, const Expr *, n + 1u);
    LogicalColumns weights = {0};
    if (v == NULL) {
        return no_memory(r, n * sizeof *v);
    }
    for (uint32_t i = 0; i < n; i++) {
        if (i < columns->n) {
            v[i] = exprs[i];
        } else {
            TRY(expr_column(r->b, r->weights[first + i - columns->n], &int8, -1, &v[i]));
        }
    }
    TRY(new_columns(r, v + columns->n, n_weights, &weights));
    for (uint32_t i = 0; i < n_weights; i++) {
        r->weights[first + i] = weights.v[i].id;
    }
    TRY(new_node(r, &(Logical){.kind = LOGICAL_PROJECT, .left = child, .u.project = {v, n}}, out));
    return concat(r, columns, &weights, &(*out)->columns);
}

static Status rewrite(Rewriter *r, const Logical *l, Logical **out);

static Status rewrite_leaf(Rewriter *r, uint32_t number, Logical **out)
{
    const DeltaLeaf *leaf = &r->shape->leaves[number];
    const bool is_change = (r->term->replaced & delta_leaf_bit(number)) != 0;
    DeltaInput input = {0};
    if (!is_change && !delta_is_grouping(leaf)) {
        return new_node(r, leaf->node, out);
    }
    TRY(r->term->input(r->term->arg, number, is_change, &input));
    TRY(make_input(r, &leaf->node->columns, &input, out));
    if (is_change) {
        r->weights[r->n_weights++] = (*out)->columns.v[leaf->node->columns.n].id;
    }
    return ST_OK;
}

/* delta_shape has walked the same tree, so the stack suffices. */
static bool has_replaced(const Rewriter *r, const Logical *l)
{
    if (l == NULL) {
        return false;
    }
    const uint32_t leaf = leaf_of(r->shape, l);
    return leaf != NO_LEAF ? (r->term->replaced & delta_leaf_bit(leaf)) != 0
                           : (r->term->replaced & unmatched_of(r->shape, l)) != 0 || has_replaced(r, l->left) ||
                                 has_replaced(r, l->right);
}

/* Builds the change of one side's unmatched rows, with NULL in the columns of the other side. */
static Status rewrite_unmatched(Rewriter *r, uint32_t number, Logical **out)
{
    const DeltaLeaf *leaf = &r->shape->leaves[number];
    const Logical *join = leaf->outer_join;
    const uint32_t first = r->n_weights, at = leaf->input.root == join->left ? 0 : join->left->columns.n;
    LogicalColumns own = {0}, all = {0};
    DeltaInput input = {0};
    Logical *rows = NULL;
    TRY(concat(r, &join->left->columns, &join->right->columns, &all));
    TRY(new_columns(r, leaf->input.outputs.v, leaf->input.outputs.n, &own));
    TRY(r->term->input(r->term->arg, number, true, &input));
    TRY(make_input(r, &own, &input, &rows));
    r->weights[r->n_weights++] = rows->columns.v[own.n].id;
    const Expr **v = ARENA_ARRAY(r->b->arena, const Expr *, all.n + 1U);
    if (v == NULL) {
        return no_memory(r, all.n * sizeof *v);
    }
    for (uint32_t i = 0; i < all.n; i++) {
        TRY(i >= at && i - at < own.n ? expr_column(r->b, own.v[i - at].id, &own.v[i - at].type, -1, &v[i])
                                      : expr_const_null(r->b, &all.v[i].type, &v[i]));
    }
    return make_project(r, rows, &all, v, first, out);
}

/* Rewrites a UNION ALL as only its `side`, the one that has the term's changes. */
static Status rewrite_side(Rewriter *r, const Logical *l, const Logical *side, Logical **out)
{
    const uint32_t first = r->n_weights;
    const Expr **v = ARENA_ARRAY(r->b->arena, const Expr *, l->columns.n + 1u);
    Logical *child = NULL;
    if (v == NULL) {
        return no_memory(r, l->columns.n * sizeof *v);
    }
    TRY(rewrite(r, side, &child));
    for (uint32_t i = 0; i < l->columns.n; i++) {
        TRY(expr_column(r->b, side->columns.v[i].id, &side->columns.v[i].type, -1, &v[i]));
        TRY(expr_rep(r->b, v[i], &l->columns.v[i].type, &v[i]));
        TRY(expr_order_as(r->b, v[i], &l->columns.v[i].type, &v[i]));
    }
    return make_project(r, child, &l->columns, v, first, out);
}

/* Copies the subtree `l` for the current term: replaced leaves read their changes, whose weights are passed up. */
static Status rewrite(Rewriter *r, const Logical *l, Logical **out)
{
    const uint32_t leaf = leaf_of(r->shape, l), first = r->n_weights;
    Logical *left = NULL, *right = NULL;
    TRY(deeper(r->b));
    if (leaf != NO_LEAF) {
        return rewrite_leaf(r, leaf, out);
    }
    const DeltaLeaves unmatched = r->term->replaced & unmatched_of(r->shape, l);
    if (unmatched != 0) {
        return rewrite_unmatched(r, (uint32_t)__builtin_ctzll(unmatched), out);
    }
    if (l->kind == LOGICAL_SET_OPERATION && has_replaced(r, l)) {
        return rewrite_side(r, l, has_replaced(r, l->left) ? l->left : l->right, out);
    }
    if (l->kind == LOGICAL_SORT && (r->term->replaced != 0 || r->term->region != &r->shape->result)) {
        return rewrite(r, l->left, out);
    }
    TRY(l->left != NULL ? rewrite(r, l->left, &left) : ST_OK);
    TRY(l->right != NULL ? rewrite(r, l->right, &right) : ST_OK);
    if (l->kind == LOGICAL_PROJECT) {
        return make_project(r, left, &l->columns, l->u.project.v, first, out);
    }
    TRY(new_node(r, l, out));
    (*out)->left = left;
    (*out)->right = right;
    if (left != NULL && right == NULL) {
        (*out)->columns = left->columns;
    }
    const bool joins = l->kind == LOGICAL_JOIN && left != NULL && right != NULL;
    if (joins && r->n_weights > first) { /* Its unmatched rows have terms of their own. */
        (*out)->u.join.kind = LOGICAL_INNER;
    }
    return joins ? concat(r, &left->columns, &right->columns, &(*out)->columns) : ST_OK;
}

/* ---- some rows only ---- */

bool delta_can_restrict(const DeltaLeaf *grouping)
{
    for (uint32_t i = 0; i < grouping->n_keys; i++) {
        const Oid type = grouping->input.outputs.v[i]->type.oid;
        if (!type_is_enum(type) && (type >= OID_FIRST_NORMAL || type_holds_records(type))) {
            return false;
        }
    }
    return true;
}

/*
 * Joins *io with the wanted keys. It uses "=" and IS NULL, which an index can serve; IS NOT DISTINCT FROM would read
 * the whole table.
 */
static Status restrict_to_keys(Rewriter *r, Logical **io)
{
    const DeltaTerm *term = r->term;
    const Expr *const *keys = term->region->outputs.v;
    const uint32_t n = term->grouping->n_keys;
    const Coercer coercer = {.b = *r->b, .facts = &session_facts_default};
    const Expr *conditions[DELTA_KEYS_MAX];
    LogicalColumns columns = {0};
    Logical *input = NULL, *rows = *io;
    TRY(new_columns(r, keys, n, &columns));
    TRY(make_input(r, &columns, &term->keys, &input));
    for (uint32_t i = 0; i < n; i++) {
        const Expr *wanted = NULL;
        TRY(expr_column(r->b, columns.v[i].id, &columns.v[i].type, -1, &wanted));
        TRY((term->null_keys >> i & 1) != 0 ? expr_null_test(r->b, keys[i], false, &conditions[i])
                                            : bind_operator(&coercer, "=", keys[i], wanted, -1, &conditions[i]));
    }
    TRY(new_node(r, &(Logical){.kind = LOGICAL_JOIN, .left = input, .right = rows}, io));
    (*io)->u.join.kind = LOGICAL_INNER;
    TRY(expr_and(r->b, conditions, n, &(*io)->u.join.condition));
    return concat(r, &input->columns, &rows->columns, &(*io)->columns);
}

static Status keep_first(Rewriter *r, Logical **io)
{
    const ValueType int8 = value_type_of(OID_INT8);
    const int64_t one = 1;
    const LogicalColumns columns = (*io)->columns;
    TRY(new_node(r, &(Logical){.kind = LOGICAL_FILTER, .columns = columns, .left = *io}, io));
    TRY(expr_null_test(r->b, r->term->first->key, true, &(*io)->u.filter.condition));
    TRY(new_node(r, &(Logical){.kind = LOGICAL_SORT, .columns = columns, .left = *io, .u.sort = {r->term->first, 1}},
                 io));
    TRY(new_node(r, &(Logical){.kind = LOGICAL_LIMIT, .columns = columns, .left = *io, .u.limit = {0}}, io));
    return expr_const(r->b, &int8, &one, -1, &(*io)->u.limit.count);
}

Status delta_statement(const ExprBuilder *b, const DeltaShape *shape, const DeltaTerm *term,
                       const LogicalStatement **out_statement)
{
    Rewriter r = {.b = b, .shape = shape, .term = term, .next_column = shape->next_column};
    const LogicalExprs *outputs = &term->region->outputs;
    LogicalStatement *statement = arena_copy(b->arena, shape->statement, sizeof *statement);
    LogicalQuery *query = ARENA_NEW(b->arena, LogicalQuery);
    LogicalColumns columns = {0};
    Logical *root = NULL;
    if (statement == NULL || query == NULL) {
        return ctx_nomem(b->cx, sizeof *statement);
    }
    TRY(rewrite(&r, term->region->root, &root));
    ASSERT(r.n_weights == (uint32_t)__builtin_popcountll(term->replaced));
    TRY(term->grouping != NULL ? restrict_to_keys(&r, &root) : ST_OK);
    TRY(term->first != NULL ? keep_first(&r, &root) : ST_OK);
    TRY(new_columns(&r, outputs->v, outputs->n, &columns));
    TRY(make_project(&r, root, &columns, outputs->v, 0, &query->root));
    query->output = query->root->columns;
    query->finished = true;
    statement->query = query;
    statement->next_column = r.next_column;
    *out_statement = statement;
    return ST_OK;
}
