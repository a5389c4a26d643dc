/*
 * plan/effects.c: calls that see each other's effects on the session, as currval() sees nextval().
 *
 * PostgreSQL takes one row through all operators before the next. Here an operator works on a chunk, and so runs ahead
 * of those above it. Where a call could tell, the expressions are marked `in_turn`: their operator hands on one row at
 * a time, and computes anew for each what is otherwise the same for all rows.
 */
#include "bind/derive/walk.h"
#include "plan/plan_int.h"
#include "plan/shard/route.h"
#include "plan/walk.h"
#include "types/user_fn.h"

/* What some calls do to the state of the session. */
typedef struct Effects {
    const Expr *sequence; /* if their only use of sequences is nextval() of this constant */
    bool on_sequences;
    bool acts, reads; /* on or of anything else */
    bool sets;        /* it acts on a setting, */
    bool is_stable;   /* which any stable function may depend on */
    bool meet;        /* one of the calls may see what another has done */
} Effects;

/* The effects of a subplan or a WITH query. */
typedef struct Summary {
    Effects own;
    Effects above; /* of those who read its rows */
    bool is_known;
} Summary;

typedef struct Pass {
    Planner *p;
    Summary *subplans, *ctes;
    bool has_turns; /* something that acts is in turn */
    Status status;
} Pass;

static bool sees(const Effects *reader, const Effects *actor)
{
    return (actor->acts && (reader->on_sequences || reader->acts || reader->reads)) ||
           (actor->sets && reader->is_stable);
}

/* Two serial columns are common and do not meet; with more than two calls nobody looks closer. */
static bool meet(const Effects *a, const Effects *b)
{
    const bool differ = a->sequence != NULL && b->sequence != NULL && !expr_same_node(a->sequence, b->sequence);
    return sees(a, b) || sees(b, a) || (a->on_sequences && b->on_sequences && !differ);
}

static void add(Effects *to, const Effects *more)
{
    to->meet |= more->meet || meet(to, more);
    if (!to->on_sequences) {
        to->sequence = more->sequence;
    } else if (more->on_sequences) {
        to->sequence = NULL;
    }
    to->on_sequences |= more->on_sequences;
    to->acts |= more->acts;
    to->reads |= more->reads;
    to->sets |= more->sets;
    to->is_stable |= more->is_stable;
}

/* ---- what has which effects ---- */

static Effects of_call(const Expr *e)
{
    const FnRow *fn = e->u.call->call.fn;
    if (fn == NULL) { /* a cast through text */
        return (Effects){.is_stable = (e->facts & EXPR_HAS_STABLE) != 0};
    }
    if (user_fn(fn) != NULL && user_fn_has_body(user_fn(fn))) {
        return (Effects){.acts = fn->volatility == 'v', .reads = fn->volatility == 's'};
    }
    const uint32_t properties = expr_properties(e);
    return (Effects){.sequence = (properties & FN_DRAWS) && expr_is_const(e->args[0]) ? e->args[0] : NULL,
                     .on_sequences = (properties & (FN_DRAWS | FN_SETS_SEQUENCE | FN_READS_LAST_DRAW)) != 0,
                     .acts = (properties & FN_HAS_EFFECTS) != 0,
                     .reads = (properties & (FN_READS_NAMED_SETTING | FN_READS_SEED)) != 0,
                     .sets = (properties & FN_SETS_SETTING) != 0,
                     .is_stable = fn->volatility == 's'};
}

bool effects_may_set(const Expr *e)
{
    return (e->kind == EXPR_CALL || e->kind == EXPR_SET) && of_call(e).acts;
}

bool effects_may_read(const Expr *e)
{
    return (e->kind == EXPR_CALL || e->kind == EXPR_SET) && of_call(e).reads;
}

static Effects of_tree(Pass *pass, Physical *n);

static Effects of_query(Pass *pass, Summary *s, Physical *root)
{
    if (!s->is_known) {
        s->is_known = true;
        s->own = of_tree(pass, root);
        s->own.meet = false; /* its own operators see to that */
    }
    return s->own;
}

typedef struct Sum {
    Pass *pass;
    Effects effects;
} Sum;

static ExprVisit add_expr(void *arg, const Expr *e)
{
    Sum *sum = arg;
    Pass *pass = sum->pass;
    Effects own = {0};
    if (!(e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_STABLE | EXPR_HAS_SUBLINK))) {
        return EXPR_SKIP;
    }
    if (e->kind == EXPR_CALL) {
        own = of_call(e);
    } else if (e->kind == EXPR_SUBPLAN && pass->p->subplans.v[e->u.number].n_params > 0) { /* others run once */
        own = of_query(pass, &pass->subplans[e->u.number], pass->p->subplans.v[e->u.number].root);
    }
    add(&sum->effects, &own);
    return EXPR_DESCEND;
}

static Effects of_exprs(Pass *pass, const PhysicalExprs *exprs)
{
    Sum sum = {.pass = pass};
    for (uint32_t i = 0; i < exprs->n && pass->status == ST_OK; i++) {
        const Status st = expr_walk(exprs->exprs[i], add_expr, &sum, pass->p->cx->err);
        if (st != ST_OK) {
            pass->status = st;
        }
    }
    return sum.effects;
}

static void add_exprs(void *arg, PhysicalExprs *exprs)
{
    Sum *sum = arg;
    const Effects own = of_exprs(sum->pass, exprs);
    exprs->in_turn |= own.meet;
    add(&sum->effects, &own);
}

static ExprVisit find_reader(void *found, const Expr *e)
{
    *(bool *)found |= effects_may_read(e);
    return EXPR_DESCEND;
}

/* Other groups run a fragment under the session's settings. */
static Effects of_fragment(const Fragment *fragment)
{
    bool reads = false;
    const bool is_too_deep = logical_walk_exprs(fragment->statement->query, find_reader, &reads, NULL) != ST_OK;
    return (Effects){.reads = reads || is_too_deep};
}

/* Returns the side effects of the node itself. Also sets `in_turn` on the lists whose own calls affect each other. */
static Effects of_node(Pass *pass, Physical *n)
{
    const bool has_sets = n->kind == PHYSICAL_FUNCTION_SCAN || n->kind == PHYSICAL_SET_PROJECT;
    const bool was_in_turn = n->kind == PHYSICAL_RESULT && n->u.result.computed.in_turn;
    Sum sum = {.pass = pass};
    physical_each_exprs(n, add_exprs, &sum);
    for (uint32_t i = 0; has_sets && i < n->u.functions.n; i++) {
        const Effects own = n->u.functions.v[i].def != NULL ? of_call(n->u.functions.v[i].call) : (Effects){0};
        add(&sum.effects, &own);
    }
    if (n->kind == PHYSICAL_RESULT) {
        n->u.result.computed.in_turn = was_in_turn; /* they are in the order of their rows */
    } else if (n->kind == PHYSICAL_REMOTE) {
        const Effects own = of_fragment(n->u.remote->call.fragment);
        add(&sum.effects, &own);
    } else if (n->kind == PHYSICAL_CTE_SCAN) {
        const Effects own = of_query(pass, &pass->ctes[n->u.cte.number], pass->p->ctes.v[n->u.cte.number].root);
        add(&sum.effects, &own);
    }
    return sum.effects;
}

static bool may_go_deeper(Pass *pass)
{
    if (pass->status == ST_OK) {
        pass->status = plan_deeper(pass->p);
    }
    return pass->status == ST_OK;
}

static Effects of_tree(Pass *pass, Physical *n)
{
    Effects all = of_node(pass, n);
    for (uint32_t i = 0; physical_child(n, i) != NULL && may_go_deeper(pass); i++) {
        const Effects below = of_tree(pass, physical_child(n, i));
        add(&all, &below);
    }
    return all;
}

/* ---- who takes turns ---- */

/* Returns the list of expressions whose `in_turn` the node's operator obeys, or NULL if there is none. */
static PhysicalExprs *row_exprs(Physical *n)
{
    switch (n->kind) {
    case PHYSICAL_PROJECT: return &n->u.project;
    case PHYSICAL_FILTER: return &n->u.filter.condition;
    case PHYSICAL_RESULT: return &n->u.result.computed;
    case PHYSICAL_NESTED_LOOP: return &n->u.join.condition;
    case PHYSICAL_SET_PROJECT: return &n->u.functions.output;
    case PHYSICAL_AGGREGATE: return &n->u.aggregate.inputs;
    case PHYSICAL_SORT: return &n->u.sort.keys;
    case PHYSICAL_MODIFY: return &n->u.modify.values;
    case PHYSICAL_ROUTE: return &n->u.route->values;
    default: return physical_is_scan(n) ? &n->u.scan.filter : NULL;
    }
}

static bool must_wait(const Physical *n, const Effects *own, const Effects *above, const Effects *below)
{
    /* ON CONFLICT and RETURNING have their effects after a row's values and before those of the next row. */
    if (n->kind == PHYSICAL_MODIFY || n->kind == PHYSICAL_ROUTE) {
        return own->meet || sees(own, below);
    }
    /* A condition that only reads, as those of policies do, stays fast. In PostgreSQL it may be an index's, and be read once. */
    const bool counts = own->acts || own->on_sequences || n->kind == PHYSICAL_PROJECT;
    return (counts && meet(own, above)) || sees(own, below);
}

static bool gives_one_row(const Physical *n)
{
    while (n->kind == PHYSICAL_PROJECT) {
        n = n->left;
    }
    return (n->kind == PHYSICAL_RESULT && n->u.result.n_rows == 1) ||
           (n->kind == PHYSICAL_FUNCTION_SCAN && n->u.functions.n == 1 && n->u.functions.v->def == NULL);
}

/*
 * Sets `in_turn` on the expressions in the tree `n` that must be evaluated one row at a time. `above` has the side
 * effects that each row of `n` causes later. Returns those that it causes up to here.
 */
static Effects mark_tree(Pass *pass, Physical *n, const Effects *above)
{
    const Effects none = {0};
    const bool restarts = n->kind == PHYSICAL_NESTED_LOOP && n->u.join.restarts;
    const bool collects = n->kind == PHYSICAL_SORT || n->kind == PHYSICAL_AGGREGATE;
    Effects own = of_node(pass, n), later = collects ? none : *above, below = {0};
    const Effects right = restarts ? of_tree(pass, n->right) : none;
    add(&later, &own);
    Effects with_right = later;
    add(&with_right, &right);
    for (uint32_t i = 0; physical_child(n, i) != NULL && may_go_deeper(pass); i++) {
        const bool is_kept = i > 0 && !restarts && (n->kind == PHYSICAL_NESTED_LOOP || n->kind == PHYSICAL_HASH_JOIN);
        const Effects child = mark_tree(pass, physical_child(n, i), is_kept ? &none : i == 0 ? &with_right : &later);
        add(&below, is_kept || (restarts && i > 0) ? &none : &child);
    }
    add(&own, &right);
    PhysicalExprs *exprs = row_exprs(n);
    if (exprs != NULL) {
        exprs->in_turn |= must_wait(n, &own, collects ? &none : above, &below);
        pass->has_turns |= exprs->in_turn && own.acts && !gives_one_row(n);
    }
    if (n->kind == PHYSICAL_CTE_SCAN) {
        add(&pass->ctes[n->u.cte.number].above, above);
    }
    add(&own, &below);
    const Physical *source = n->kind == PHYSICAL_CTE_SCAN ? pass->p->ctes.v[n->u.cte.number].root : n;
    return collects || gives_one_row(source) ? none : own;
}

/* Takes the cache from the loops in the tree `n` whose right side may see what was done since its last run. */
static void forbid_memos(Pass *pass, Physical *n)
{
    if (n->kind == PHYSICAL_NESTED_LOOP && n->u.join.memo != NULL) {
        const Effects right = of_tree(pass, n->right);
        if (right.reads || right.is_stable) {
            n->u.join.memo = NULL;
        }
    }
    for (uint32_t i = 0; physical_child(n, i) != NULL && may_go_deeper(pass); i++) {
        forbid_memos(pass, physical_child(n, i));
    }
}

Status effects_keep_in_turn(Planner *p)
{
    Pass pass = {.p = p,
                 .subplans = ARENA_ARRAY(p->b.arena, Summary, p->subplans.n),
                 .ctes = ARENA_ARRAY(p->b.arena, Summary, p->ctes.n)};
    if (pass.subplans == NULL || pass.ctes == NULL) {
        return plan_nomem(p);
    }
    (void)mark_tree(&pass, p->plan->root, &(Effects){0});
    for (uint32_t i = 0; i < p->subplans.n; i++) {
        (void)mark_tree(&pass, p->subplans.v[i].root, &(Effects){0});
    }
    for (uint32_t i = p->ctes.n; i-- > 0;) {
        (void)mark_tree(&pass, p->ctes.v[i].root, &pass.ctes[i].above);
    }
    /* Equal parameters may have another answer when a setting has changed in between. */
    for (uint32_t i = 0; i < p->subplans.n && pass.has_turns; i++) {
        PhysicalSubplan *s = &p->subplans.v[i];
        if (!s->varies && (pass.subplans[i].own.reads || pass.subplans[i].own.is_stable)) {
            s->varies = s->each_row = true;
        }
        forbid_memos(&pass, s->root);
    }
    for (uint32_t i = 0; i < p->ctes.n && pass.has_turns; i++) {
        forbid_memos(&pass, p->ctes.v[i].root);
    }
    if (pass.has_turns) {
        forbid_memos(&pass, p->plan->root);
    }
    return pass.status;
}
