/*
 * session/statement/trial_run.c: see trial_run.h.
 */
#include "session/statement/trial_run.h"

#include <math.h>

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/testing/threshold.h"
#include "expr/failure.h"
#include "plan/cost/cost_model.h"

enum { PAUSE_RUNS_MAX = 511 }; /* that get custom plans after a trial has failed */

/* Returns what planning the statement again is expected to cost, in the planner's unit. */
static double planning_work(const Plan *plan)
{
    return COST_PLANNING + COST_PLANNED_NODE * plan->physical->n_nodes;
}

bool trial_run_is_possible(const Portal *p)
{
    const SessionPrivate *own = p->session->own;
    const PhysicalPlan *physical = p->plan->physical;
    if (!physical->may_be_abandoned || p->kind != PORTAL_PLANNED || p->plan->is_rewritten || own->log.explains) {
        return false;
    }
    if (p->statement->is_cursor || own->frame->opens_cursor || physical->statement->split != NULL) {
        return false;
    }
    if (p->plan
            ->narrow_reads) { /* All that a trial reads would count in the conflicts of a serializable transaction. */
        return false;
    }
    return physical->trial_estimate <= COST_TRIAL_ESTIMATE * planning_work(p->plan);
}

bool trial_run_is_due(Plan *plan)
{
    if (plan->trials.runs_to_skip == 0) {
        return true;
    }
    plan->trials.runs_to_skip--;
    return false;
}

uint8_t trial_account(uint64_t variant)
{
    return variant == 0 ? 0 : (uint8_t)(1 + variant % (TRIAL_ACCOUNTS - 1));
}

bool trial_runs_were_cheap(const Plan *plan, uint64_t variant)
{
    return plan->trials.work[trial_account(variant)] < planning_work(plan);
}

static void note_failure(PlanTrials *trials, uint8_t account)
{
    trials->runs_to_skip = trials->pause_runs;
    trials->pause_runs = MIN(2 * trials->pause_runs + 1, PAUSE_RUNS_MAX);
    trials->work[account] = HUGE_VALF;
}

/* Runs the execution until it has the rows, or has done the work that it may. *out_is_over says that the work was not enough. */
static Status hold_rows(Portal *p, uint64_t max_rows, bool *out_is_over)
{
    const uint64_t wanted = max_rows == 0 ? UINT64_MAX : max_rows;
    ExecAnswer answer = EXEC_OUTPUT;
    while (answer == EXEC_OUTPUT && exec_kept_count(p->kept) < wanted) {
        Chunk *rows = NULL;
        exec_want(p->exec, (uint32_t)MIN(wanted - exec_kept_count(p->kept), UINT32_MAX));
        TRY(portal_advance(p, &rows, &answer));
        if (rows != NULL) {
            TRY(portal_keep(p, p->plan->physical->root->types, rows, 0, chunk_rows(rows)));
        }
    }
    *out_is_over = answer == EXEC_BLOCKED;
    return ST_OK;
}

/* Replaces the portal's plan and execution, and forgets the held rows. It takes over the reference to `custom`. */
static Status start_again(Portal *p, Plan *custom)
{
    Session *s = p->session;
    COUNT_PATH(plan_replaced_after_trial);
    exec_kept_free(p->kept);
    p->kept = NULL;
    exec_free(p->exec);
    p->exec = NULL;
    plan_drop(s, p->plan); /* `custom` holds it, so p->columns stays valid */
    p->plan = custom;
    return plan_start(s, custom, &p->env, &p->exec);
}

/*
 * Continues with a custom plan. If there can be none, the paused execution goes on, and fails again if it has failed. A portal that
 * other statements have passed reads by an older snapshot than a new plan would be made for.
 */
static Status replace_plan(Portal *p)
{
    Plan *custom = NULL;
    note_failure(&p->plan->trials, p->trial_account);
    if (!p->aside && p->plan->key.names.role == p->session->role) {
        TRY(plan_stand_in(p->session, p->statement, p->plan, p->params, &custom));
    }
    return custom != NULL ? start_again(p, custom) : ST_OK;
}

Status trial_run(Portal *p, uint64_t max_rows)
{
    ASSERT(p->is_on_trial && p->exec != NULL && p->kept == NULL && p->chunk == NULL);
    Session *s = p->session;
    PlanTrials *trials = &p->plan->trials;
    const uint64_t effects = expr_count_effects(&s->cx);
    bool is_over = false;
    p->is_on_trial = false;
    exec_limit_work(p->exec, threshold_scaled_cost(p->env.threshold_divisor, planning_work(p->plan)));
    const Status st = hold_rows(p, max_rows, &is_over);
    trials->work[p->trial_account] += (float)exec_end_work_limit(p->exec);
    if (st == ST_OK && !is_over) {
        COUNT_PATH(plan_passed_trial);
        trials->pause_runs /= 2;
        return ST_OK;
    }
    /* A custom plan may not meet the row that has failed, for instance because a parameter decides a condition. */
    if (st != ST_OK &&
        (!exec_has_failed(p->exec) || !expr_error_may_wait(st) || expr_count_effects(&s->cx) != effects)) {
        return st;
    }
    err_clear(&s->error);
    return replace_plan(p);
}
