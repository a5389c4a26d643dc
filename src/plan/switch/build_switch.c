/*
 * plan/switch/build_switch.c: see build_switch.h.
 */
#include "plan/switch/build_switch.h"

#include <math.h>

#include "base/testing/code_paths.h"
#include "os/thread.h"
#include "plan/build.h"
#include "plan/scan/member_scan.h"
#include "plan/switch/plan_switch.h"
#include "plan/walk.h"

/* Each switch plans its input twice, with all subqueries and switches in it. These bounds keep nested ones from multiplying that. */
enum { SWITCHES_MAX = 24, SUBPLANS_MAX = 100 };

/* ---- where a switch is allowed (W1, W3) ---- */

static bool is_volatile(const Expr *e)
{
    return e != NULL && (e->facts & EXPR_HAS_VOLATILE) != 0;
}

static bool any_volatile(const Expr *const *v, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        if (is_volatile(v[i])) {
            return true;
        }
    }
    return false;
}

/* Returns whether the operator itself, apart from its inputs, may be run in part or twice. */
static bool node_has_no_effects(const Planner *p, const Rel *r)
{
    const Logical *l = r->l;
    switch (r->kind) {
    case LOGICAL_LIMIT: return !is_volatile(r->count) && !is_volatile(r->offset);
    case LOGICAL_VALUES: return !any_volatile(l->u.values.rows, l->u.values.n_rows * l->columns.n);
    case LOGICAL_FUNCTIONS: return !any_volatile(l->u.functions.calls.v, l->u.functions.calls.n);
    case LOGICAL_SET_PROJECT: return !any_volatile(l->u.project.v, l->u.project.n);
    case LOGICAL_CTE_SCAN: return p->cte_names.v[l->u.cte_scan.number].round == NULL; /* it is no work table */
    default: return trial_node_is_repeatable(r);
    }
}

static bool has_no_effects(const Planner *p, const Rel *r)
{
    if (r == NULL) {
        return true;
    }
    return os_stack_ok(OS_STACK_RESERVE) && node_has_no_effects(p, r) && has_no_effects(p, r->left) &&
           has_no_effects(p, r->right);
}

/* Returns whether a scan in `r` delivers row addresses, for a lock or a change. has_no_effects has checked the depth of `r`. */
static bool delivers_addresses(const Rel *r)
{
    if (r == NULL) {
        return false;
    }
    for (uint32_t i = 0; r->kind == LOGICAL_SCAN && i < r->l->columns.n; i++) {
        if (r->l->u.scan.attributes[i] == ATTRIBUTE_ROW) {
            return true;
        }
    }
    return delivers_addresses(r->left) || delivers_addresses(r->right);
}

/* Returns whether each row of `r` is a row of one table that was joined with no other row. */
static bool has_no_partners(const Rel *r)
{
    while (r->kind == LOGICAL_FILTER || r->kind == LOGICAL_SORT || r->kind == LOGICAL_PROJECT ||
           (r->kind == LOGICAL_LIMIT && r->l->u.limit.barrier) ||
           (r->kind == LOGICAL_JOIN && r->join == LOGICAL_ANTI)) {
        r = r->left;
    }
    return r->kind == LOGICAL_SCAN;
}

/* A serializable transaction would record the reads of both plans, and so fail more often. */
static bool may_switch(const Planner *p, const SwitchRequest *request)
{
    const Rel *r = request->rel;
    if (p->in_trial || p->settings->narrow_reads || p->plan->statement->n_places > 0 || !p->settings->enable_sort) {
        return false;
    }
    if (p->n_switches >= SWITCHES_MAX || p->subplans.n >= SUBPLANS_MAX ||
        any_volatile(request->needed.v, request->needed.n)) {
        return false;
    }
    return has_no_effects(p, r) && (!delivers_addresses(r) || has_no_partners(r));
}

const Rel *switch_sort_below_effects(const Rel *r)
{
    const Rel *sort = r;
    bool has_effects = false;
    for (; sort->kind == LOGICAL_LOCK || sort->kind == LOGICAL_PROJECT; sort = sort->left) {
        has_effects |= !trial_node_is_repeatable(sort);
    }
    return has_effects && sort->kind == LOGICAL_SORT ? sort : NULL;
}

/* ---- whether a switch is worthwhile ---- */

/* Returns whether each row that the plan reads leads to a row of its result, so that a LIMIT bounds its work. */
static bool discards_no_rows(const Physical *n)
{
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return false;
    }
    switch (n->kind) {
    case PHYSICAL_INDEX_SCAN: return n->u.scan.condition == NULL && n->u.scan.key_tests == NULL;
    case PHYSICAL_SEQ_SCAN: return n->u.scan.condition == NULL;
    case PHYSICAL_FILTER: return n->u.filter.once && discards_no_rows(n->left);
    case PHYSICAL_NESTED_LOOP: return n->u.join.kind == LOGICAL_LEFT && n->u.join.restarts && discards_no_rows(n->left);
    case PHYSICAL_PROJECT:
    case PHYSICAL_LIMIT:
    case PHYSICAL_MERGE_APPEND:
    case PHYSICAL_MEMBER_SCAN:
        for (uint32_t i = 0; physical_child(n, i) != NULL; i++) {
            if (!discards_no_rows(physical_child(n, i))) {
                return false;
            }
        }
        return true;
    default: return false;
    }
}

/* Returns the first node at or below `n` that is not a LIMIT or a projection. */
static const Physical *below_limit(const Physical *n)
{
    while (n->kind == PHYSICAL_LIMIT || n->kind == PHYSICAL_PROJECT) {
        n = n->left;
    }
    return n;
}

static bool sorts_all(const Physical *plan)
{
    const Physical *n = below_limit(plan);
    return n->kind == PHYSICAL_SORT && n->u.sort.n_presorted == 0;
}

/* Returns the node that the plan's rows come from, through all nodes with one input. */
static const Physical *source_of(const Physical *n)
{
    while (n->left != NULL && n->right == NULL && n->kind != PHYSICAL_SWITCH) {
        n = n->left;
    }
    return n;
}

/* Returns whether both plans read the same entries of one index, so that the one that stops early is never the slower one. */
static bool read_the_same_index(const Physical *early, const Physical *complete)
{
    const Physical *a = source_of(early), *b = source_of(complete);
    return a->kind == PHYSICAL_INDEX_SCAN && b->kind == PHYSICAL_INDEX_SCAN &&
           a->u.scan.relation == b->u.scan.relation && a->u.scan.index == b->u.scan.index;
}

/* Returns the estimated cost of the plan's first `limit` rows. A LIMIT at its top has accounted for that already. */
static double cost_of_first_rows(const Physical *plan, double limit)
{
    const PlanOrder first = {.limit = plan->kind == PHYSICAL_LIMIT ? -1 : limit};
    return cost_in_order(NULL, &first, 0, &plan->cost);
}

/* ---- the node ---- */

/* Lets the node offer the columns that both of its plans can deliver. */
static Status offer_common_columns(Planner *p, Physical *n)
{
    Exprs preferred = {0}, fallback = {0};
    TRY(build_possible_columns(p, n->left, &preferred));
    TRY(build_possible_columns(p, n->u.plans->fallback, &fallback));
    ColumnId *ids = ARENA_ARRAY(p->b.arena, ColumnId, preferred.n);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, preferred.n);
    if (ids == NULL || types == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < fallback.n; i++) {
        plan_column(p, fallback.v[i]->u.column)->at = 1;
    }
    for (uint32_t i = 0; i < preferred.n; i++) {
        Column *column = plan_column(p, preferred.v[i]->u.column);
        if (column->at != 0) {
            column->at = 0;
            ids[n->n_columns] = preferred.v[i]->u.column;
            types[n->n_columns++] = preferred.v[i]->type;
        }
    }
    for (uint32_t i = 0; i < fallback.n; i++) {
        plan_column(p, fallback.v[i]->u.column)->at = 0;
    }
    n->ids = ids;
    n->types = types;
    return ST_OK;
}

static Status make_node(Planner *p, const SwitchRequest *request, Physical *preferred, Physical *fallback,
                        SwitchSchedule schedule, Physical **out)
{
    COUNT_PATH(plan_switch);
    PhysicalSwitch *plans = ARENA_NEW(p->b.arena, PhysicalSwitch);
    if (plans == NULL) {
        return plan_nomem(p);
    }
    *plans = (PhysicalSwitch){
        .fallback = fallback, .sorts_all = {sorts_all(preferred), sorts_all(fallback)}, .schedule = schedule};
    TRY(place_exprs(p, request->needed.v, request->needed.n, &plans->needed));
    TRY(build_node(p, PHYSICAL_SWITCH, preferred, NULL, out));
    Physical *n = *out;
    n->u.plans = plans;
    n->cost = preferred->cost;
    n->order.n = order_common_keys(&preferred->order, &fallback->order);
    return offer_common_columns(p, n);
}

/* ---- which plan goes first, and for how long ---- */

/*
 * The schedule for an early-stopping plan that is estimated to be the cheaper one. It runs alone while its work is near its
 * estimate, and also while that work is too little to pay for the start of a large fallback.
 */
static SwitchSchedule schedule_early_by_cost(double early, double complete)
{
    const double alone =
        fmax(fmin(fmax(COST_FAR_MORE * early, COST_HEAD_START), complete), SWITCH_START_SHARE * complete);
    return (SwitchSchedule){.shares_from = alone, .switches_at = complete, .fallback_cost = complete};
}

/* The schedule for an early-stopping plan that goes first only because the estimate against it is a guess. */
static SwitchSchedule schedule_early_by_guess(double complete)
{
    const double alone = SWITCH_GUESS_SHARE * complete;
    return (SwitchSchedule){.shares_from = alone, .switches_at = alone, .fallback_cost = complete};
}

/* The schedule for a complete plan that is estimated to be the cheaper one. Far more rows than estimated favour the other one. */
static SwitchSchedule schedule_complete_by_cost(double complete)
{
    return (SwitchSchedule){.shares_from = SWITCH_OVERRUN * complete, .switches_at = HUGE_VAL};
}

/* Builds the plan that the first one has turned down. It shares no subplan with the first, since a subplan keeps its error. */
static Status build_other(Planner *p, const SwitchRequest *request, uint32_t n_placed, EarlyStop *stop, Physical **out)
{
    p->n_switches++;
    p->placed.n = n_placed;
    TRY(request->build(p, request->arg, stop, out));
    p->placed.n = n_placed;
    return ST_OK;
}

static Status add_complete_plan(Planner *p, const SwitchRequest *request, uint32_t n_placed, Physical **io)
{
    Physical *early = *io, *complete;
    if (discards_no_rows(early)) {
        return ST_OK;
    }
    TRY(build_other(p, request, n_placed, &(EarlyStop){.policy = EARLY_STOP_NEVER}, &complete));
    const double complete_cost = cost_of_first_rows(complete, request->limit);
    if (complete_cost >= COST_DISABLED || read_the_same_index(early, complete)) {
        return ST_OK;
    }
    const SwitchSchedule schedule = schedule_early_by_cost(cost_of_first_rows(early, request->limit), complete_cost);
    return make_node(p, request, early, complete, schedule, io);
}

static Status add_early_plan(Planner *p, const SwitchRequest *request, uint32_t n_placed, bool is_guess, Physical **io)
{
    Physical *complete = *io, *early;
    EarlyStop stop = {.policy = EARLY_STOP_ALWAYS};
    TRY(build_other(p, request, n_placed, &stop, &early));
    if (!stop.was_chosen || sorts_all(early) || stop.is_by_distance || early->cost.startup >= COST_DISABLED) {
        return ST_OK;
    }
    const double complete_cost = cost_of_first_rows(complete, request->limit);
    const double trial_cost = SWITCH_GUESS_SHARE * complete_cost;
    const bool is_worth_a_try =
        trial_cost >= plan_threshold(p, COST_SWITCH) && below_limit(early)->cost.startup < trial_cost;
    if (is_guess && is_worth_a_try) {
        COUNT_PATH(plan_switch_on_guess);
        return make_node(p, request, early, complete, schedule_early_by_guess(complete_cost), io);
    }
    return make_node(p, request, complete, early, schedule_complete_by_cost(complete_cost), io);
}

Status build_switch(Planner *p, const SwitchRequest *request, Physical **out)
{
    const uint32_t n_placed = p->placed.n, n_guesses = p->plan->n_guesses;
    EarlyStop stop = {.policy = EARLY_STOP_BY_COST};
    TRY(request->build(p, request->arg, &stop, out));
    const bool has_other_plan = stop.was_chosen || stop.was_rejected || stop.has_risky_sort;
    if (!has_other_plan || stop.is_by_distance || !may_switch(p, request)) {
        return ST_OK;
    }
    if ((stop.was_chosen || stop.has_risky_sort) && !sorts_all(*out)) {
        return add_complete_plan(p, request, n_placed, out);
    }
    return add_early_plan(p, request, n_placed, p->plan->n_guesses > n_guesses, out);
}
