/*
 * exec/switch/switch.c: the operator of a PHYSICAL_SWITCH, which runs two plans in turns until one has the rows that are needed.
 *
 * Until then it holds back the rows of both. So all rows that it gives come from one plan, the *winner*, and none is repeated or lost.
 * README.md explains the schedule.
 */
#include <math.h>

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/switch/meter.h"
#include "expr/failure.h"
#include "plan/cost/cost_model.h"
#include "plan/switch/plan_switch.h"

enum {
    HELD_ROWS_MAX = 65536, /* a plan that has given so many rows wins, whatever the LIMIT is */
    DISTRUST_MAX = 4, /* each run that the preferred plan loses halves its lead in later runs, so many times at most */
};

/* One of the two plans. */
typedef struct Contender {
    Op *root;       /* NULL: its operators have not been needed yet */
    double work;    /* in this run */
    RowStore *held; /* the rows that it has given, in the node's columns; NULL: none so far */
} Contender;

typedef struct SwitchState {
    Contender plans[SWITCH_PLANS];
    OpExprs needed;
    Chunk *view;       /* a chunk of either plan, in the node's columns */
    Contender *winner; /* NULL: there is none yet */
    RowReader reader;  /* over the winner's held rows */
    bool is_reading;
    uint32_t distrust; /* it lasts from one rescan to the next */
} SwitchState;

static Status switch_open(Op *op)
{
    SwitchState *s = op->state;
    s->plans[SWITCH_PREFERRED].root = op->child[0];
    TRY(op_exprs_open(op, &op->node->u.plans->needed, 1, &s->needed));
    return op_new_view(op, op->node->types, op->node->n_columns, &s->view);
}

static bool has_failed(const Contender *c)
{
    return c->root != NULL && c->root->failure != NULL;
}

static uint64_t count_held(const Contender *c)
{
    return c->held != NULL ? rows_count(c->held) : 0;
}

/* Makes s->view refer to `rows`, which the plan `c` has given. */
static Chunk *view_of(const Op *op, const SwitchState *s, const Contender *c, const Chunk *rows)
{
    const uint32_t *columns = op->node->u.plans->columns[c - s->plans];
    for (uint32_t i = 0; i < op->node->n_columns; i++) {
        vec_ref(&s->view->columns[i], &rows->columns[columns[i]]);
    }
    s->view->count = rows->count;
    s->view->sel = rows->sel;
    s->view->sel_count = rows->sel_count;
    return s->view;
}

/* ---- the schedule ---- */

/*
 * Chooses the plan that runs next, and sets *out_work to the length of its turn. The turns grow with the work done, so their
 * number is logarithmic.
 */
static Contender *choose_turn(const Op *op, SwitchState *s, double *out_work)
{
    Contender *preferred = &s->plans[SWITCH_PREFERRED], *fallback = &s->plans[SWITCH_FALLBACK];
    *out_work = HUGE_VAL;
    if (has_failed(preferred) || has_failed(fallback)) {
        return has_failed(preferred) ? fallback : preferred;
    }
    const SwitchSchedule *schedule = &op->node->u.plans->schedule;
    const double divisor = ldexp(MAX(op->exec->env->threshold_divisor, 1), (int)s->distrust);
    const double shares_from = fmax(schedule->shares_from, COST_SWITCH) / divisor;
    const double switches_at = fmax(schedule->switches_at / divisor, shares_from);
    double allowance = 0;
    if (preferred->work >= switches_at) {
        allowance = fmax(preferred->work, SWITCH_OVERRUN * schedule->fallback_cost);
    } else if (preferred->work >= shares_from) {
        allowance = SWITCH_FALLBACK_SHARE * preferred->work;
    }
    if (fallback->work < allowance) {
        *out_work = allowance - fallback->work;
        return fallback;
    }
    *out_work = fmax(shares_from - preferred->work, SWITCH_TURN_GROWTH * preferred->work);
    return preferred;
}

/* Sets *out to the number of rows with which a plan wins. The LIMIT raises the errors for values that make no sense. */
static Status count_needed(const Op *op, SwitchState *s, uint64_t *out)
{
    const uint64_t most = MIN(MAX(op->wanted, VECTOR_SIZE), HELD_ROWS_MAX);
    uint64_t sum = 0;
    for (uint32_t i = 0; i < s->needed.exprs->n; i++) {
        ExprValue value;
        bool is_null;
        TRY(op_exprs_value(&s->needed, i, &value, &is_null));
        if (!is_null) {
            sum += MIN((uint64_t)MAX(value.i64, 0), most);
        } else if (i == 0) { /* LIMIT NULL reads all rows. */
            sum = most;
        }
    }
    *out = MIN(sum, most);
    return ST_OK;
}

/* ---- finding the winner ---- */

/* Creates the fallback's operators. It gets parallel workers only if it starts with priority, because they cannot take turns. */
static Status make_fallback(Op *op, Contender *fallback)
{
    const PhysicalSwitch *plans = op->node->u.plans;
    if (plans->schedule.switches_at <= plans->schedule.shares_from) {
        TRY(op_tree(op->exec, plans->fallback, &fallback->root));
    } else {
        TRY(op_tree_serial(op->exec, plans->fallback, &fallback->root));
    }
    fallback->root->parent = op;
    return ST_OK;
}

/*
 * Takes a plan that has failed with `st` out of the running, if the other plan might avoid the error: it may not need the row
 * that caused it. Otherwise returns `st`. The plan keeps its error, and is never restarted.
 */
static Status drop_failed(Op *op, const Contender *c, Status st, uint64_t effects_before)
{
    Exec *e = op->exec;
    if (!has_failed(c) || !expr_error_may_wait(st) || expr_count_effects(e->cx) != effects_before) {
        return st;
    }
    COUNT_PATH(switch_drops_failed_plan);
    err_clear(e->cx->err);
    for (uint32_t i = c->root->first; i <= c->root->number; i++) {
        e->order[i]->started = false;
    }
    return ST_OK;
}

static Status hold(Op *op, Contender *c, const Chunk *rows)
{
    if (c->held == NULL) {
        TRY(rows_new(op, op->node->types, op->node->n_columns, op->exec->env->work_mem_bytes, &c->held));
    }
    return rows_add(c->held, rows);
}

/* Gives the plan `c` one turn, and makes it the winner if it has the rows. If they need not be held, *out_rows has them. */
static Status take_turn(Op *op, Contender *c, double work, uint64_t n_needed, Chunk **out_rows)
{
    SwitchState *s = op->state;
    const uint64_t effects = expr_count_effects(op->exec->cx);
    Chunk *rows = NULL;
    ExecAnswer answer = EXEC_DONE;
    if (c->root == NULL) {
        TRY(make_fallback(op, c));
    }
    c->root->wanted = (uint32_t)(n_needed - count_held(c));
    const Status st = meter_run_turn(c->root, work, &c->work, &rows, &answer);
    if (st != ST_OK) {
        return drop_failed(op, c, st, effects);
    }
    if (answer == EXEC_BLOCKED) {
        return ST_OK;
    }
    if (answer == EXEC_DONE) {
        s->winner = c;
        return ST_OK;
    }
    if (count_held(c) + chunk_rows(rows) >= n_needed || op->node->u.plans->sorts_all[c - s->plans]) {
        s->winner = c;
    }
    if (s->winner == c && count_held(c) == 0) {
        *out_rows = view_of(op, s, c, rows);
        return ST_OK;
    }
    return hold(op, c, view_of(op, s, c, rows));
}

static void free_held(Contender *c)
{
    rows_free(c->held);
    c->held = NULL;
}

/* Frees what the losing plan holds, and notes the outcome for EXPLAIN ANALYZE and for later rescans. */
static Status stop_loser(Op *op, SwitchState *s)
{
    const bool has_switched = s->winner == &s->plans[SWITCH_FALLBACK];
    Contender *loser = &s->plans[has_switched ? SWITCH_PREFERRED : SWITCH_FALLBACK];
    COUNT_PATH_IF(switch_takes_fallback, has_switched);
    COUNT_PATH_IF(switch_discards_rows, count_held(loser) > 0);
    COUNT_PATH_IF(switch_abandons_fallback, !has_switched && loser->work > 0);
    op->stats.switched += has_switched;
    if (has_switched) {
        s->distrust = MIN(s->distrust + 1, DISTRUST_MAX);
    } else if (s->distrust > 0) {
        s->distrust--;
    }
    free_held(loser);
    return loser->work > 0 && !has_failed(loser) ? op_restart(loser->root) : ST_OK;
}

/*
 * Runs the plans in turns until one wins, or until a turn ends that the switch itself runs within. *out_rows is the winner's first
 * chunk if that was not held, and otherwise stays NULL.
 */
static Status find_winner(Op *op, SwitchState *s, Chunk **out_rows)
{
    Contender *preferred = &s->plans[SWITCH_PREFERRED], *fallback = &s->plans[SWITCH_FALLBACK];
    uint64_t n_needed = 0;
    TRY(count_needed(op, s, &n_needed));
    if (n_needed == 0 || op->exec->pinned != NULL) { /* W3 */
        s->winner = preferred;
        return ST_OK;
    }
    while (s->winner == NULL) {
        if (has_failed(preferred) && has_failed(fallback)) { /* The winner raises its error after its held rows. */
            s->winner = count_held(fallback) > count_held(preferred) ? fallback : preferred;
            break;
        }
        double work = 0;
        Contender *next = choose_turn(op, s, &work);
        TRY(take_turn(op, next, work, n_needed, out_rows));
        if (s->winner == NULL && meter_turn_is_over(op->exec)) {
            return ST_OK;
        }
    }
    if (s->winner->held != NULL) {
        TRY(rows_read_begin(s->winner->held, &s->reader));
        s->is_reading = true;
    }
    return stop_loser(op, s);
}

/* ---- giving the winner's rows ---- */

static void end_reading(SwitchState *s)
{
    if (s->is_reading) {
        rows_read_end(&s->reader);
        s->is_reading = false;
    }
}

/* Sets *out_rows to the winner's next chunk, or leaves it NULL at the end. */
static Status next_rows(Op *op, SwitchState *s, Chunk **out_rows)
{
    if (s->is_reading) {
        TRY(rows_read(&s->reader, out_rows));
        if (*out_rows != NULL) {
            return ST_OK;
        }
        end_reading(s);
    }
    Chunk *rows = NULL;
    ExecAnswer answer = EXEC_DONE;
    s->winner->root->wanted = op->wanted;
    TRY(op_next_of_query(s->winner->root, &rows, &answer));
    ASSERT(answer != EXEC_BLOCKED);
    if (answer == EXEC_OUTPUT) {
        *out_rows = view_of(op, s, s->winner, rows);
    }
    return ST_OK;
}

static Status switch_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    ASSERT(in == NULL); /* it asks its plans itself */
    SwitchState *s = op->state;
    Chunk *rows = NULL;
    if (s->winner == NULL) {
        TRY(find_winner(op, s, &rows));
    }
    if (s->winner == NULL) { /* It goes on in its next step. */
        s->view->count = 0;
        s->view->sel = NULL;
        rows = s->view;
    }
    if (rows == NULL) {
        TRY(next_rows(op, s, &rows));
    }
    op->out = rows;
    *out_answer = rows != NULL ? EXEC_OUTPUT : EXEC_DONE;
    return ST_OK;
}

static void forget_run(SwitchState *s)
{
    end_reading(s);
    for (Contender *c = s->plans; c < s->plans + SWITCH_PLANS; c++) {
        free_held(c);
        c->work = 0;
    }
    s->winner = NULL;
}

static Status switch_restart(Op *op)
{
    SwitchState *s = op->state;
    const Contender *fallback = &s->plans[SWITCH_FALLBACK];
    forget_run(s);
    op_exprs_restart(&s->needed);
    return fallback->root != NULL && !has_failed(fallback) ? op_restart(fallback->root) : ST_OK;
}

/* exec_rest renews the fallback's operators itself. */
static bool switch_renew(Op *op)
{
    SwitchState *s = op->state;
    forget_run(s);
    op_exprs_restart(&s->needed);
    s->distrust = 0;
    op->exec->work = 0;
    return true;
}

static void switch_end(Op *op)
{
    SwitchState *s = op->state;
    forget_run(s);
    op_exprs_end(&s->needed);
}

const OpClass op_switch = {
    .state_bytes = sizeof(SwitchState),
    .open = switch_open,
    .step = switch_step,
    .restart = switch_restart,
    .renew = switch_renew,
    .end = switch_end,
};
