/*
 * exec/long_values/receivers.c: see receivers.h.
 *
 * An operator may have a row in the table if it looks into its input's strings only through expressions. Any other gets
 * bytes in all columns (L2).
 */
#include "exec/long_values/receivers.h"

#include "exec/long_values/used_columns.h"
#include "exec/parallel/gather.h"
#include "exec/repeat/keyed_scan.h"
#include "exec/window/window_hashed.h"
#include "plan/box_condition.h"
#include "plan/walk.h"

typedef struct Receiver {
    const OpClass *class;
    ColumnUse named;  /* of the columns that its expressions name */
    ColumnUse others; /* no more than `named` */
} Receiver;

/* Joins and keyed scans evaluate their keys over rows that they have kept, too, which no outlet has sliced. */
static const Receiver receivers[] = {
    {&op_filter, COLUMN_IGNORED, COLUMN_IGNORED},           {&op_project, COLUMN_IGNORED, COLUMN_IGNORED},
    {&op_append, COLUMN_IGNORED, COLUMN_IGNORED},           {&op_lock_rows, COLUMN_IGNORED, COLUMN_IGNORED},
    {&op_limit, COLUMN_EVALUATED, COLUMN_IGNORED},          {&op_aggregate, COLUMN_EVALUATED, COLUMN_IGNORED},
    {&op_set_project, COLUMN_EVALUATED, COLUMN_IGNORED},    {&op_modify, COLUMN_EVALUATED, COLUMN_IGNORED},
    {&op_merge_into, COLUMN_EVALUATED, COLUMN_IGNORED},     {&op_route, COLUMN_EVALUATED, COLUMN_IGNORED},
    {&op_sort, COLUMN_EVALUATED, COLUMN_CARRIED},           {&op_distinct, COLUMN_EVALUATED, COLUMN_CARRIED},
    {&op_window, COLUMN_EVALUATED, COLUMN_CARRIED},         {&op_hashed_window, COLUMN_EVALUATED, COLUMN_CARRIED},
    {&op_merge_append, COLUMN_EVALUATED, COLUMN_EVALUATED}, /* its keys do not name the columns of its children */
    {&op_recursive, COLUMN_CARRIED, COLUMN_CARRIED},        {&op_hash_join, COLUMN_READ, COLUMN_CARRIED},
    {&op_nested_loop, COLUMN_READ, COLUMN_CARRIED},         {&op_keyed_scan, COLUMN_READ, COLUMN_CARRIED},
    {&op_switch, COLUMN_CARRIED, COLUMN_CARRIED},
};

/* Returns how `op` treats references in its input, or NULL if it must get the bytes. */
static const Receiver *receiver_of(const Op *op)
{
    if (op->class == &op_recursive && op->node->u.cte.distinct) {
        return NULL;
    }
    /* A keyed scan above a filter takes the filter's input too. */
    const bool is_bypassed = op->parent != NULL && op->parent->class == &op_keyed_scan;
    for (size_t i = 0; i < ARRAY_LEN(receivers); i++) {
        if (receivers[i].class == (is_bypassed ? &op_keyed_scan : op->class)) {
            return &receivers[i];
        }
    }
    return NULL;
}

/* ---- the columns that expressions name ---- */

typedef struct Naming {
    const Physical *from, *to;
    ColumnUse use, *uses;
    Error *err;
    Status status;
} Naming;

/* Records the consumer's use for each output column that has this id. */
static void mark_column(const Naming *n, ColumnId id)
{
    for (uint32_t i = 0; i < n->from->n_columns; i++) {
        if (n->from->ids[i] == id) {
            n->uses[i] = n->use;
        }
    }
}

static ExprVisit note_column(void *arg, const Expr *e)
{
    const Naming *n = arg;
    if (e->kind == EXPR_COLUMN && e->type.phys == P_STR) {
        mark_column(n, e->u.column);
    }
    return e->kind == EXPR_NULL_TEST && e->args[0]->kind == EXPR_COLUMN ? EXPR_SKIP : EXPR_DESCEND;
}

/*
 * A join's condition reads the values of the pairs that reach it, unless a loop tests each row against all others. A
 * join of boxes also reads for itself the shapes of which it builds its tree, so that it keeps references to them.
 */
static bool reads_for_itself(const Physical *node, const PhysicalExprs *exprs)
{
    const PhysicalJoin *j = &node->u.join;
    if (node->kind == PHYSICAL_NESTED_LOOP && band_is_of_boxes(j->band) &&
        (exprs == &j->condition || exprs == &j->band->ends)) {
        return true;
    }
    const bool finds_pairs = node->kind == PHYSICAL_HASH_JOIN || node->kind == PHYSICAL_MERGE_JOIN ||
                             (node->kind == PHYSICAL_NESTED_LOOP && (j->restarts || j->fallback != NULL));
    return finds_pairs && (exprs == &j->condition || (j->fallback != NULL && exprs == &j->fallback->u.join.condition));
}

static void note_columns(void *arg, PhysicalExprs *exprs)
{
    Naming *n = arg;
    for (uint32_t i = 0; i < exprs->n && n->status == ST_OK && !reads_for_itself(n->to, exprs); i++) {
        n->status = expr_walk(exprs->exprs[i], note_column, n, n->err);
    }
}

/* The rows of a parallel pipeline, the leader's or a worker's, go to the receiver of its gather. */
static const Op *sender_of(const Op *op)
{
    const Op *shared = op->exec->env->shared_pipeline;
    if (shared != NULL && shared->node == op->node) {
        op = shared;
    }
    return op->parent != NULL && op->parent->class == &op_gather ? op->parent : op;
}

Status receiver_uses(const Op *op, ColumnUse *out_uses)
{
    const Op *sender = sender_of(op), *to = sender->parent;
    const Receiver *r = to != NULL ? receiver_of(to) : NULL;
    const uint32_t n = op->node->n_columns;
    ASSERT(sender->n_unread <= n);
    for (uint32_t i = 0; i < n; i++) {
        out_uses[i] = r != NULL ? r->others : i < n - sender->n_unread ? COLUMN_READ : COLUMN_CARRIED;
    }
    if (r == NULL || r->named == r->others) {
        return ST_OK;
    }
    Naming naming = {.from = op->node, .to = to->node, .use = r->named, .uses = out_uses, .err = op->exec->cx->err};
    physical_each_exprs((Physical *)(uintptr_t)to->node, note_columns, &naming);
    const bool sets_params = to->node->kind == PHYSICAL_NESTED_LOOP && to->child[0] == sender;
    for (uint32_t i = 0; sets_params && i < to->node->u.join.n_params; i++) {
        out_uses[to->node->u.join.params[i].column] = COLUMN_READ;
    }
    return naming.status;
}

bool receiver_drops(const Op *op, uint32_t column)
{
    const Op *sender = sender_of(op);
    return sender == sender->exec->root && !column_is_used(sender->exec->used_columns, column);
}
