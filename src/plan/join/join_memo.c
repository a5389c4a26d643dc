/*
 * plan/join/join_memo.c: which nested loops cache the rows of their right side (see join_memo.h).
 *
 * The cache stops by itself where it does not hit. So a subquery gets one whatever the estimates say, unless its
 * parameters cannot repeat. A plain look-up costs too little for that, and gets one only if repeats are expected.
 */
#include "plan/join/join_memo.h"

#include <math.h>

#include "plan/build.h"
#include "plan/facts.h"
#include "plan/join/join.h"
#include "plan/walk.h"
#include "types/user_fn.h"

enum { KEYS_MAX = 8 }; /* parameters that count for an estimate */

/* ---- whether it is allowed ---- */

typedef struct Traits {
    bool has_effects;
    bool reads_rows; /* of a table, a WITH query, a subquery or a routine */
} Traits;

static void note_facts(Traits *t, const Expr *e)
{
    t->has_effects |= (e->facts & EXPR_HAS_VOLATILE) != 0;
    t->reads_rows |= (e->facts & EXPR_HAS_SUBLINK) != 0;
}

static void note_exprs(void *traits, PhysicalExprs *exprs)
{
    for (uint32_t i = 0; i < exprs->n; i++) {
        note_facts(traits, exprs->exprs[i]);
    }
}

static bool is_volatile(const FnCall *step)
{
    return step->fn != NULL && step->fn->volatility == 'v';
}

/* The catalog calls each aggregate immutable, whatever its support functions are. */
static void note_aggregate(Traits *t, const Expr *e)
{
    const FnRow *fn = e->u.call->call.fn;
    const UserAggregate *a = fn != NULL && user_fn(fn) != NULL ? user_fn(fn)->aggregate : NULL;
    note_facts(t, e);
    t->has_effects |= a != NULL && (is_volatile(&a->transition) || is_volatile(&a->final));
}

static void note_node(Traits *t, Physical *n)
{
    physical_each_exprs(n, note_exprs, t);
    switch (n->kind) {
    case PHYSICAL_FUNCTION_SCAN:
    case PHYSICAL_SET_PROJECT:
        for (uint32_t i = 0; i < n->u.functions.n; i++) {
            note_facts(t, n->u.functions.v[i].call);
        }
        t->reads_rows |= build_calls_matter(&n->u.functions);
        break;
    case PHYSICAL_AGGREGATE:
        for (uint32_t i = 0; i < n->u.aggregate.n_calls; i++) {
            note_aggregate(t, n->u.aggregate.calls[i].expr);
        }
        break;
    case PHYSICAL_WINDOW:
        for (uint32_t i = 0; i < n->u.window.n_calls; i++) {
            note_aggregate(t, n->u.window.calls[i].expr);
        }
        break;
    case PHYSICAL_LOCK_ROWS:
    case PHYSICAL_REMOTE: t->has_effects = true; break;
    default: t->reads_rows |= n->left == NULL && n->kind != PHYSICAL_RESULT; break;
    }
}

/* A WITH query without outer columns runs once, whatever it calls. */
static Status note_tree(const Planner *p, Physical *n, Traits *io)
{
    TRY(plan_deeper(p));
    note_node(io, n);
    if (n->kind == PHYSICAL_CTE_SCAN && n->u.cte.inputs.n > 0) {
        return note_tree(p, p->ctes.v[n->u.cte.number].root, io);
    }
    for (uint32_t i = 0; !io->has_effects && physical_child(n, i) != NULL; i++) {
        TRY(note_tree(p, physical_child(n, i), io));
    }
    return ST_OK;
}

Status join_may_memoize(const Planner *p, Physical *plan, bool *out)
{
    Traits t = {0};
    if (p->settings->enable_memoize) {
        TRY(note_tree(p, plan, &t));
    }
    *out = t.reads_rows && !t.has_effects;
    return ST_OK;
}

/* ---- whether it pays ---- */

static double distinct_params(const Planner *p, const Outer *o, double rows)
{
    const Expr *keys[KEYS_MAX];
    if (o->params.n > KEYS_MAX) {
        return rows;
    }
    for (uint32_t i = 0; i < o->params.n; i++) {
        keys[i] = o->params.v[i].expr;
    }
    return cost_groups(p, keys, o->params.n, rows);
}

double join_part_of_runs(const Planner *p, const Leaf *leaf, double left_rows)
{
    return leaf->may_memoize && left_rows > 1 ? fmin(1, distinct_params(p, &leaf->outer, left_rows) / left_rows) : 1;
}

/* Returns whether each row of `n` comes from another row of its first child. */
static bool repeats_no_row(const Planner *p, const Physical *n)
{
    if (n->kind == PHYSICAL_NESTED_LOOP) {
        return physical_gives_one_side(&n->u.join) || join_has_one_row_at_most(p, n->right);
    }
    return n->kind == PHYSICAL_FILTER || n->kind == PHYSICAL_PROJECT || n->kind == PHYSICAL_SORT ||
           n->kind == PHYSICAL_LIMIT;
}

/* Returns whether a unique key among the parameters makes them differ for all rows of `left`. */
static bool are_unique(const Planner *p, const Outer *o, const Physical *left)
{
    while (repeats_no_row(p, left)) {
        left = left->left;
    }
    for (uint32_t i = 0; i < o->params.n && physical_is_scan(left); i++) {
        int16_t attribute = 0;
        const CatRelation *table = cost_table(p, o->params.v[i].expr, &attribute);
        const Logical *producer = plan_column(p, o->params.v[i].column)->producer;
        if (table != NULL && producer->u.scan.range == left->u.scan.range && facts_is_unique(table, attribute)) {
            return true;
        }
    }
    return false;
}

/* Returns how many different values the parameters take, if each is expected to come at least twice. Otherwise 0. */
static double repeated_values(const Planner *p, const Outer *o, const Physical *loop)
{
    const double rows = loop->left->cost.rows, values = rows >= 2 ? distinct_params(p, o, rows) : rows;
    return 2 * values <= rows ? values : 0;
}

static bool may_pay_unexpectedly(const Planner *p, const Outer *o, const Physical *loop)
{
    if (physical_is_scan(loop->right) && loop->right->cost.total < plan_threshold(p, WORTH_KEPT_ANSWERS)) {
        return false;
    }
    const bool spans_restarts = p->outer != NULL && !o->hands_on;
    return spans_restarts || !(join_is_single_row(loop->left) || are_unique(p, o, loop->left));
}

Status join_plan_memo(const Planner *p, const Outer *o, Physical *loop)
{
    PhysicalJoin *j = &loop->u.join;
    ASSERT(loop->kind == PHYSICAL_NESTED_LOOP && j->n_row_numbers == 0);
    if (j->n_params == 0 || p->in_trial) {
        return ST_OK;
    }
    const PhysicalMemo memo = {.values = repeated_values(p, o, loop),
                               .lasts = !o->hands_on,
                               .has_one_row = join_has_one_row_at_most(p, loop->right)};
    bool may = memo.values > 0 || may_pay_unexpectedly(p, o, loop);
    if (may) {
        TRY(join_may_memoize(p, loop->right, &may));
    }
    if (!may) {
        return ST_OK;
    }
    j->memo = arena_copy(p->b.arena, &memo, sizeof memo);
    return j->memo != NULL ? ST_OK : plan_nomem(p);
}
