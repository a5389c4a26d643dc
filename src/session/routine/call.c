/*
 * session/routine/call.c: the statement CALL.
 *
 * Its plan only computes the arguments. That execution is over before the procedure starts, so the procedure may end the
 * transaction.
 */
#include "plan/shard/split.h"
#include "session/cluster/distribution.h"
#include "session/routine/routine_int.h"
#include "types/array/record.h"

static Status copy_arguments(Session *s, const Chunk *row, uint32_t n, Arena *arena, ExprParam *out)
{
    const uint32_t at = sel_row(row->sel, 0);
    for (uint32_t i = 0; i < n; i++) {
        const Vector *v = &row->columns[i];
        out[i].is_null = vec_is_null(v, at);
        if (out[i].is_null) {
            continue;
        }
        memcpy(&out[i].value, vec_at(v, at), phys_bytes((PhysType)v->phys));
        const StrView text = out[i].value.str;
        if (v->phys == P_STR && !heap_str(arena, strview_ptr(&text), text.len, &out[i].value.str)) {
            return ctx_nomem(&s->cx, text.len);
        }
    }
    return ST_OK;
}

static Status compute_arguments(Session *s, Portal *p, ExprParam *out)
{
    ExecEnv env = session_exec_env(s);
    Exec *exec = NULL;
    Chunk *row = NULL;
    ExecAnswer answer = EXEC_OUTPUT;
    env.params = p->params;
    env.n_params = p->n_params;
    TRY(plan_start(s, p->plan, &env, &exec));
    Status st = ST_OK;
    while (st == ST_OK && row == NULL) {
        ASSERT(answer != EXEC_DONE);
        st = exec_next(exec, &row, &answer);
    }
    if (st == ST_OK) {
        st = copy_arguments(s, row, p->plan->physical->output.n, &p->arena, out);
    }
    plan_end(s, p->plan, exec, st != ST_OK);
    return st;
}

/* Stores the fields of the procedure's result record as the portal's one row. */
static Status keep_outputs(Session *s, Portal *p, const UserFn *u, const ExprParam *record)
{
    const RecordFields *columns = &u->columns;
    Chunk row;
    if (!chunk_init(&row, columns->types, columns->n, 1, &p->arena)) {
        return ctx_nomem(&s->cx, columns->n * sizeof(Vector));
    }
    Status st = ST_OK;
    for (uint32_t i = 0; st == ST_OK && i < columns->n; i++) {
        bool is_null = record->is_null;
        st = is_null ? ST_OK
                     : record_field(&s->error, &record->value, i, &columns->types[i], row.columns[i].data, &is_null);
        if (is_null) {
            vec_set_null(&row.columns[i], 0);
        }
    }
    row.count = 1;
    if (st == ST_OK) {
        st = portal_keep(p, columns->types, &row, 0, 1);
    }
    chunk_done(&row);
    return st;
}

static Status call_procedure(Session *s, Portal *p, CachedRoutine *r, const UserFn *u)
{
    ExprParam *args = ARENA_ARRAY(&p->arena, ExprParam, r->routine.n_inputs + 1U);
    ExprParam result;
    if (args == NULL) {
        return ctx_nomem(&s->cx, r->routine.n_inputs * sizeof *args);
    }
    TRY(routine_may_call(s, r));
    const SplitStatement *split = p->plan->physical->statement->split;
    TRY(split != NULL && split->needs_client ? session_need_client(s) : ST_OK);
    TRY(compute_arguments(s, p, args));
    TRY(routine_invoke(s, r, args, frame_may_end_transaction(s), &p->arena, &result));
    return u->columns.n > 0 ? keep_outputs(s, p, u, &result) : ST_OK;
}

Status call_run(Session *s, Portal *p, AstNode *tree)
{
    const UserFn *u = p->plan->logical->call->procedure;
    CachedRoutine *r = NULL;
    (void)tree;
    TRY(session_prepare(s));
    TRY(block_statement(s, p));
    TRY(routine_get(s, u->row.oid, u, 0, &r));
    const Status st = call_procedure(s, p, r, u);
    routine_release(s, r);
    return st;
}
