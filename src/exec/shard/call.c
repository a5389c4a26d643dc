/*
 * exec/shard/call.c: see call.h.
 */
#include "exec/shard/call.h"

#include "base/try.h"
#include "exec/cte_rows.h"
#include "exec/shard/late_errors.h"
#include "expr/failure.h"

enum { ARENA_BYTES = 1024 };

Status op_call_open(Op *op, const PhysicalCall *plan, OpCall *out_call)
{
    *out_call = (OpCall){.op = op, .plan = plan, .params = ARENA_ARRAY(&op->exec->arena, ExprParam, plan->values.n)};
    arena_init(&out_call->arena, &op->exec->budget, ARENA_BYTES);
    if (out_call->params == NULL) {
        return ctx_nomem(op->exec->cx, plan->values.n * sizeof(ExprParam));
    }
    return op_exprs_open(op, &plan->values, 1, &out_call->values);
}

void param_of_vector(const Vector *v, ExprParam *out)
{
    out->is_null = vec_is_null(v, 0);
    if (!out->is_null) {
        memcpy(&out->value, vec_at(v, 0), phys_bytes((PhysType)v->phys));
    }
}

static Status compute_value(OpCall *c, uint32_t i)
{
    ExprParam *to = &c->params[i];
    const Status st = expr_project_range(c->values.state, i, i + 1, c->values.values);
    if (st != ST_OK) {
        *to = (ExprParam){.is_null = true};
        op_exprs_restart(&c->values);
        return late_errors_keep_value(c, i, st);
    }
    param_of_vector(c->values.values[i], to);
    if (to->is_null || c->values.values[i]->phys != P_STR || c->plan->values.exprs[i]->kind == EXPR_PARAM) {
        return ST_OK;
    }
    const StrView text = to->value.str; /* the next evaluation may reuse its bytes */
    return heap_str(&c->arena, strview_ptr(&text), text.len, &to->value.str) ? ST_OK
                                                                             : ctx_nomem(c->op->exec->cx, text.len);
}

Status op_call_prepare(OpCall *c)
{
    Exec *e = c->op->exec;
    arena_reset(&c->arena);
    c->fragment = c->plan->fragment;
    c->late = NULL;
    c->n_written = expr_count_effects(e->cx);
    for (uint32_t i = 0; i < c->plan->fragment->n_inputs; i++) {
        RowStore *rows;
        const Status st = c->plan->inputs[i].cte != CALL_FED ? exec_cte_rows(e, c->plan->inputs[i].cte, &rows) : ST_OK;
        TRY(st == ST_OK ? ST_OK : late_errors_keep_input(c, i, st));
    }
    op_exprs_restart(&c->values);
    for (uint32_t i = 0; i < c->plan->values.n; i++) {
        TRY(compute_value(c, i));
    }
    return c->late != NULL ? late_errors_vary_fragment(c) : ST_OK;
}

void op_call_end(OpCall *c)
{
    op_exprs_end(&c->values);
    if (c->op != NULL) {
        arena_done(&c->arena);
    }
}

/* ---- inputs ---- */

/* A pass over an input: it feeds `run` the rows of `group`, or lists the groups. */
typedef struct Pass {
    const OpCall *call;
    const CatRelation *rel;
    uint32_t input;
    GroupId group;
    RemoteRun *run;
    GroupList *groups;
} Pass;

/* Feeds p->group its rows of the chunk or, if p->groups is set, only lists the groups that own the rows' keys. */
static Status pass_chunk(const Pass *p, const Chunk *rows)
{
    const ExecRemote *remote = p->call->op->exec->env->remote;
    const uint32_t key = p->call->plan->inputs[p->input].key;
    if (key == CALL_NO_KEY) {
        return remote->feed(p->run, p->input, rows);
    }
    const CatColocation *colocation = &p->rel->placement->colocation;
    const ValueType *type = &p->call->plan->fragment->inputs[p->input].types[key];
    const Vector *keys = &rows->columns[key];
    uint16_t sel[VECTOR_SIZE];
    Chunk own = *rows;
    own.sel = sel;
    own.sel_count = 0;
    for (uint32_t i = 0; i < chunk_rows(rows); i++) {
        const uint32_t row = sel_row(rows->sel, i);
        const void *value = vec_is_null(keys, row) ? NULL : vec_at(keys, row);
        const GroupId owner = colocation->owners[shard_of_key(type, value, colocation->n_shards)];
        if (p->groups != NULL) {
            group_list_add(p->groups, owner);
        } else if (owner == p->group) {
            sel[own.sel_count++] = (uint16_t)row;
        }
    }
    return own.sel_count > 0 ? remote->feed(p->run, p->input, &own) : ST_OK;
}

static bool has_all_groups(const Pass *p)
{
    return p->groups != NULL && p->groups->n == p->rel->placement->colocation.groups.n;
}

static Status pass(const Pass *p)
{
    RowStore *store;
    RowReader reader;
    Chunk *rows = NULL;
    TRY(exec_cte_rows(p->call->op->exec, p->call->plan->inputs[p->input].cte, &store));
    TRY(rows_read_begin(store, &reader));
    Status st = rows_read(&reader, &rows);
    while (st == ST_OK && rows != NULL && !has_all_groups(p)) {
        st = pass_chunk(p, rows);
        if (st == ST_OK) {
            st = rows_read(&reader, &rows);
        }
    }
    rows_read_end(&reader);
    return st;
}

Status op_call_feed(const OpCall *c, const CatRelation *rel, GroupId group, RemoteRun *run)
{
    for (uint32_t i = 0; i < c->plan->fragment->n_inputs; i++) {
        const bool has_rows = c->plan->inputs[i].cte != CALL_FED && late_error_of_input(c, i) == NULL;
        TRY(has_rows ? pass(&(Pass){c, rel, i, group, run, NULL}) : ST_OK);
    }
    return ST_OK;
}

Status op_call_groups(const OpCall *c, const CatRelation *rel, uint32_t input, GroupList *out_groups)
{
    ASSERT(c->plan->inputs[input].key != CALL_NO_KEY);
    if (late_error_of_input(c, input) != NULL) { /* a row of any group may need it */
        *out_groups = rel->placement->colocation.groups;
        return ST_OK;
    }
    out_groups->n = 0;
    return pass(&(Pass){.call = c, .rel = rel, .input = input, .groups = out_groups});
}
