/*
 * distributed/link/fragment_run.c: one fragment's inputs and executions.
 */
#include "distributed/link/fragment_run.h"

#include "session/feed/projection_reads.h"
#include "session/planning.h"

enum { INPUTS_ARENA_BYTES = 512, SCRATCH_BYTES = 2048 };

/* ---- inputs ---- */

static ExecKept *rows_of(void *run, const char *name)
{
    const FragmentRun *r = run;
    for (uint32_t i = 0; i < r->n_inputs; i++) {
        if (strcmp(r->inputs[i].input.name, name) == 0) {
            return r->inputs[i].reading;
        }
    }
    return NULL;
}

void fragment_run_init(FragmentRun *r, Session *s)
{
    *r = (FragmentRun){.session = s, .hooks = {.arg = r, .rows = rows_of}, .failed_row = UINT64_MAX};
    arena_init(&r->arena, &s->budget, INPUTS_ARENA_BYTES);
    arena_init(&r->scratch, &s->budget, SCRATCH_BYTES);
}

Status fragment_run_inputs(FragmentRun *r, uint32_t n)
{
    r->inputs = n > 0 ? ARENA_ARRAY(&r->arena, FragmentRows, n) : NULL;
    if (n > 0 && r->inputs == NULL) {
        return ctx_nomem(&r->session->cx, n * sizeof *r->inputs);
    }
    r->n_inputs = n;
    return ST_OK;
}

Status fragment_run_feed(FragmentRun *r, uint32_t input, const Chunk *rows)
{
    ASSERT(input < r->n_inputs);
    FragmentRows *to = &r->inputs[input];
    if (to->fed == NULL) {
        const ExecEnv env = session_exec_env(r->session);
        TRY(exec_kept_new(&env, to->input.types, to->input.n_columns, &to->fed));
    }
    return chunk_rows(rows) > 0 ? exec_kept_add(to->fed, rows, 0, chunk_rows(rows)) : ST_OK;
}

/* ---- the life of an execution ---- */

static PhysicalPlan *physical_of(const FragmentRun *r)
{
    return r->special != NULL ? r->special : r->plan->physical;
}

const ValueType *fragment_run_types(const FragmentRun *r)
{
    return physical_of(r)->root->types;
}

static void end_execution(FragmentRun *r, bool failed)
{
    if (r->exec != NULL) {
        r->changed = exec_rows_changed(r->exec);
        if (r->special != NULL) {
            exec_free(r->exec);
        } else {
            plan_end(r->session, r->plan, r->exec, failed);
        }
        r->exec = NULL;
    }
    for (uint32_t i = 0; i < r->n_inputs; i++) {
        exec_kept_free(r->inputs[i].reading);
        r->inputs[i].reading = NULL;
    }
}

static void forget_execution(FragmentRun *r)
{
    end_execution(r, false);
    exec_kept_free(r->result);
    plan_release(r->special);
    plan_drop(r->session, r->plan);
    arena_reset(&r->scratch);
    r->result = NULL;
    r->special = NULL;
    r->plan = NULL;
    r->logical = NULL;
    r->result_at = r->changed = 0;
    r->failed_row = UINT64_MAX;
}

void fragment_run_done(FragmentRun *r)
{
    forget_execution(r);
    for (uint32_t i = 0; i < r->n_inputs; i++) {
        exec_kept_free(r->inputs[i].fed);
    }
    arena_done(&r->scratch);
    arena_done(&r->arena);
}

Status fragment_run_prepare(FragmentRun *r, Plan *plan, const LogicalStatement *logical)
{
    forget_execution(r);
    r->plan = plan;
    r->logical = logical;
    for (uint32_t i = 0; i < r->n_inputs; i++) {
        r->inputs[i].reading = r->inputs[i].fed;
        r->inputs[i].fed = NULL;
    }
    r->params = ARENA_ARRAY(&r->scratch, ExprParam, logical->n_params);
    return r->params != NULL ? ST_OK : ctx_nomem(&r->session->cx, logical->n_params * sizeof *r->params);
}

static bool needs_special_plan(const FragmentRun *r)
{
    const PlanSettings *planning = &r->session->own->config.planning;
    return r->plan == NULL ||
           (r->logical->n_params > 0 &&
            (planning->force_custom_plan || (r->plan->physical->wants_params && !planning->force_generic_plan)));
}

static Status begin(FragmentRun *r)
{
    Session *s = r->session;
    TRY(projections_require_maintained(s, r->logical)); /* Only the group with their rows knows their state. */
    ExecEnv env = session_exec_env(s);
    env.triggers = s->own->frame->options.without_triggers ? NULL : env.triggers;
    env.params = r->params;
    env.n_params = r->logical->n_params;
    env.inputs = &r->hooks;
    if (!needs_special_plan(r)) {
        return plan_start(s, r->plan, &env, &r->exec);
    }
    TRY(session_plan_fragment(s, r->logical, r->params, &r->special));
    plan_env(&(const Plan){.logical = (LogicalStatement *)(uintptr_t)r->logical}, &env); /* it only reads it */
    return exec_start(&env, r->special, &r->exec);
}

Status fragment_run_begin(FragmentRun *r)
{
    ASSERT(r->logical != NULL);
    Ctx *cx = &r->session->cx;
    Arena *outer = cx->arena;
    cx->arena = &r->scratch;
    const Status st = begin(r);
    cx->arena = outer;
    return st;
}

/* ---- rows ---- */

/* The scan of the input, if the root inserts its rows one for one. */
static const Physical *inserted_input(const Physical *root)
{
    if (root->kind != PHYSICAL_MODIFY || root->u.modify.kind != LOGICAL_INSERT) {
        return NULL;
    }
    const Physical *node = root->left;
    while (node != NULL && node->kind == PHYSICAL_PROJECT) {
        node = node->left;
    }
    return node != NULL && node->kind == PHYSICAL_INPUT ? node : NULL;
}

/* The executor knows the row within the last chunk of the input, which is a page of the kept rows or a part of one. */
static uint64_t find_failed_row(FragmentRun *r)
{
    Session *s = r->session;
    const Physical *input = inserted_input(physical_of(r)->root);
    ExecKept *rows = input != NULL && r->n_inputs == 1 ? r->inputs[0].reading : NULL;
    const uint64_t n_read = rows != NULL ? exec_node_stats(r->exec, input->id)->rows - r->read_before : 0;
    const Chunk *page = NULL;
    uint32_t at = 0;
    if (n_read == 0 || n_read > exec_kept_count(rows) || exec_kept_read(rows, n_read - 1, &page, &at) != ST_OK) {
        return UINT64_MAX;
    }
    const uint32_t capacity = r->logical->row_by_row ? 1 : session_exec_env(s).vector_size;
    const uint64_t first = n_read - 1 - at % capacity, changed = exec_rows_changed(r->exec);
    const uint64_t row = exec_row_fed(r->exec, changed > first ? changed - first : 0);
    return row != UINT64_MAX ? first + row : UINT64_MAX;
}

/* NULL: the execution has ended. */
static Status pull(FragmentRun *r, uint32_t wanted, const Chunk **out_chunk)
{
    Session *s = r->session;
    Arena *outer = s->cx.arena;
    Chunk *chunk = NULL;
    Status st = ST_OK;
    s->cx.arena = &r->scratch;
    exec_follow_settings(r->exec, settings_serial(s->settings));
    exec_want(r->exec, wanted);
    for (ExecAnswer answer = EXEC_OUTPUT; st == ST_OK && chunk == NULL && answer != EXEC_DONE;) {
        st = exec_next(r->exec, &chunk, &answer);
        if (st == ST_OK && answer == EXEC_BLOCKED) {
            st = err_set(&s->error, ST_PROTOCOL_VIOLATION, "a fragment cannot wait for rows");
        }
        chunk = st == ST_OK && chunk != NULL && chunk_rows(chunk) > 0 ? chunk : NULL;
    }
    s->cx.arena = outer;
    r->failed_row = st != ST_OK && !s->own->guard.failed ? find_failed_row(r) : r->failed_row;
    if (chunk == NULL) {
        end_execution(r, st != ST_OK);
    }
    *out_chunk = chunk;
    return st;
}

static Status keep_result(FragmentRun *r, const Chunk *chunk)
{
    const PhysicalPlan *plan = physical_of(r);
    if (plan->output.n == 0 && plan->root->kind == PHYSICAL_MODIFY) {
        return ST_OK;
    }
    if (r->result == NULL) {
        const ExecEnv env = session_exec_env(r->session);
        TRY(exec_kept_new(&env, plan->root->types, plan->output.n, &r->result));
    }
    return exec_kept_add(r->result, chunk, 0, chunk_rows(chunk));
}

Status fragment_run_change(FragmentRun *r)
{
    const Physical *input = r->exec != NULL ? inserted_input(physical_of(r)->root) : NULL;
    r->read_before = input != NULL ? exec_node_stats(r->exec, input->id)->rows : 0;
    while (r->exec != NULL && r->logical->changes) {
        const Chunk *chunk = NULL;
        TRY(pull(r, UINT32_MAX, &chunk));
        TRY(chunk != NULL ? keep_result(r, chunk) : ST_OK);
    }
    return ST_OK;
}

Status fragment_run_next(FragmentRun *r, uint32_t wanted, const Chunk **out_chunk)
{
    TRY(fragment_run_change(r));
    *out_chunk = NULL;
    if (r->result_at < exec_kept_count(r->result)) {
        uint32_t at = 0;
        TRY(exec_kept_read(r->result, r->result_at, out_chunk, &at));
        ASSERT(at == 0);
        r->result_at += chunk_rows(*out_chunk);
        return ST_OK;
    }
    return r->exec != NULL ? pull(r, wanted > 0 ? wanted : 1, out_chunk) : ST_OK;
}
