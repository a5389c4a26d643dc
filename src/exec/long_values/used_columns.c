/*
 * exec/long_values/used_columns.c: see used_columns.h.
 */
#include "exec/long_values/used_columns.h"

#include "base/try.h"
#include "exec/exec_int.h"
#include "plan/walk.h"
#include "types/user_fn.h"

void exec_use_columns(Exec *e, const UsedColumns *used)
{
    e->used_columns = used;
}

typedef struct FieldSearch {
    ColumnId record;
    bool is_used_whole;
    bool is_used[HEAP_COLUMNS_MAX];
    uint32_t n;
    Error *err;
    Status status;
} FieldSearch;

static bool is_record(const FieldSearch *s, const Expr *e)
{
    return e->kind == EXPR_COLUMN && e->u.column == s->record;
}

static ExprVisit note_field(void *arg, const Expr *e)
{
    FieldSearch *s = arg;
    if (e->kind == EXPR_FIELD && is_record(s, e->args[0]) && e->u.number < HEAP_COLUMNS_MAX) {
        s->is_used[e->u.number] = true;
        if (e->u.number >= s->n) {
            s->n = e->u.number + 1;
        }
        return EXPR_SKIP;
    }
    s->is_used_whole |= is_record(s, e);
    return EXPR_DESCEND;
}

static void note_fields(void *arg, PhysicalExprs *exprs)
{
    FieldSearch *s = arg;
    for (uint32_t i = 0; i < exprs->n && s->status == ST_OK; i++) {
        s->status = expr_walk(exprs->exprs[i], note_field, s, s->err);
    }
}

static bool has_column(const Physical *node, ColumnId id)
{
    for (uint32_t i = 0; i < node->n_columns; i++) {
        if (node->ids[i] == id) {
            return true;
        }
    }
    return false;
}

/* Does the node look at the column only through its expressions, and hand it on under the same id or not at all? */
static bool shows_its_uses(const Physical *node, ColumnId id)
{
    switch (node->kind) {
    case PHYSICAL_NESTED_LOOP:
        for (uint32_t i = 0; i < node->u.join.n_params; i++) {
            if (node->left->ids[node->u.join.params[i].column] == id) {
                return false;
            }
        }
        return true;
    case PHYSICAL_FILTER:
    case PHYSICAL_PROJECT:
    case PHYSICAL_SORT:
    case PHYSICAL_LIMIT:
    case PHYSICAL_AGGREGATE:
    case PHYSICAL_WINDOW:
    case PHYSICAL_HASH_JOIN:
    case PHYSICAL_MERGE_JOIN: return true;
    default: return false;
    }
}

Status op_find_used_fields(const Op *scan, const FnCall **io_call)
{
    Exec *e = scan->exec;
    const UserFn *routine = user_fn((*io_call)->fn);
    ASSERT(scan->node->kind == PHYSICAL_FUNCTION_SCAN && scan->node->u.functions.n == 1);
    if (routine == NULL || !user_fn_has_body(routine) || routine->result.oid != OID_RECORD) {
        return ST_OK;
    }
    FieldSearch s = {.record = scan->node->ids[0], .err = e->cx->err};
    for (const Op *op = scan; has_column(op->node, s.record); op = op->parent) {
        if (op->parent == NULL || !shows_its_uses(op->parent->node, s.record)) {
            return ST_OK;
        }
        physical_each_exprs((Physical *)(uintptr_t)op->parent->node, note_fields, &s);
        if (s.status != ST_OK || s.is_used_whole) {
            return s.status;
        }
    }
    FnCall *call = arena_copy(&e->arena, *io_call, sizeof *call);
    UsedColumns *used = ARENA_NEW(&e->arena, UsedColumns);
    bool *is_used = ARENA_ARRAY(&e->arena, bool, s.n + 1);
    if (call == NULL || used == NULL || is_used == NULL) {
        return ctx_nomem(e->cx, sizeof *call);
    }
    *used = (UsedColumns){memcpy(is_used, s.is_used, s.n), s.n};
    call->aux[1] = (intptr_t)used;
    *io_call = call;
    return ST_OK;
}
