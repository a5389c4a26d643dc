/*
 * plan/join/join_adapt.c: what a nested loop may change to when it meets more rows than were planned (exec/join/README.md).
 *
 * A *fallback* is a hash join with the same output. A *band* says by what the kept rows can be sorted, so that a left row finds its
 * partners without seeing the others. The band keeps the order of the left side; the fallback does not.
 */
#include <math.h>

#include "plan/box_condition.h"
#include "plan/join/join.h"
#include "plan/order.h"

static unsigned facts_of_all(const Exprs *conds)
{
    unsigned facts = 0;
    for (uint32_t i = 0; i < conds->n; i++) {
        facts |= conds->v[i]->facts;
    }
    return facts;
}

/* ---- bands ---- */

int join_comparison(const Expr *e)
{
    const OperRow *op = e->kind == EXPR_CALL && e->nargs == 2 ? oper_by_oid(e->u.call->oper) : NULL;
    return op != NULL ? join_strategy(op, e) : 0;
}

int join_strategy(const OperRow *op, const Expr *e)
{
    if ((e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)) ||
        place_common_type(e->args[0]->type.oid, e->args[1]->type.oid) == 0) {
        return 0;
    }
    const OpclassRow *order = opclass_default(opclass_type(e->args[0]->type.oid), METHOD_BTREE);
    for (int strategy = STRATEGY_LESS; order != NULL && strategy <= STRATEGY_GREATER; strategy++) {
        if (amop_operator(order->family, op->left, op->right, strategy) == op->oid) {
            return strategy;
        }
    }
    return 0;
}

/* A comparison of something of the right side with something of the left one. */
typedef struct Limit {
    const Expr *end, *bound;
    bool is_high, is_low; /* end <= bound; end >= bound */
} Limit;

/*
 * Describes `cond` as a limit of a band, if it compares the join's sides in the order in which values are sorted.
 * Otherwise *out stays empty. `placed` is `cond` as the loop evaluates it.
 */
static Status limit_of(Group *g, const JoinTree *t, const Expr *cond, const Expr *placed, Limit *out)
{
    const int strategy = placed->kind == cond->kind && join_comparison(cond) != 0 ? join_comparison(placed) : 0;
    uint64_t sides[2];
    bool ok;
    *out = (Limit){0};
    if (strategy == 0) {
        return ST_OK;
    }
    TRY(join_leaves_of(g, cond->args[0], &sides[0]));
    TRY(join_leaves_of(g, cond->args[1], &sides[1]));
    if (!join_is_between(sides, t->left->leaves, t->right->leaves)) {
        return ST_OK;
    }
    const bool turned = (sides[0] & t->left->leaves) != 0;
    const Expr *end = placed->args[turned], *bound = placed->args[!turned];
    TRY(place_one_type(g->p, &end, &bound, &ok));
    if (ok && type_compare(&end->type) != NULL && type_is_hashable(end->type.oid) &&
        end->type.collator == placed->u.call->call.args[0].collator) {
        const bool less = strategy <= STRATEGY_EQUAL, greater = strategy >= STRATEGY_EQUAL;
        *out = (Limit){end, bound, .is_high = turned ? greater : less, .is_low = turned ? less : greater};
    }
    return ST_OK;
}

static Status make_band(Planner *p, const Limit *high, const Limit *low, PhysicalBand **out)
{
    PhysicalBand *band = ARENA_NEW(p->b.arena, PhysicalBand);
    const Expr **v = ARENA_ARRAY(p->b.arena, const Expr *, 4);
    if (band == NULL || v == NULL) {
        return plan_nomem(p);
    }
    const Limit *limits[2] = {high->is_high ? high : low, low->is_low ? low : high};
    for (uint32_t i = 0; i < 2; i++) {
        v[i] = limits[i]->end;
        v[2 + i] = limits[i]->bound;
    }
    *band = (PhysicalBand){.ends = {.exprs = v, .n = 2},
                           .bounds = {.exprs = v + 2, .n = 2},
                           .has_high = high->is_high,
                           .has_low = low->is_low};
    *out = band;
    return ST_OK;
}

/* Two limits that have an operand in common belong together, as those of BETWEEN do. */
static bool is_pair(const Limit *high, const Limit *low)
{
    return high->is_high && low->is_low && (high->end->hash == low->end->hash || high->bound->hash == low->bound->hash);
}

Status join_box_operands(const Group *g, const Expr *e, uint64_t out[2])
{
    uint64_t leaves[3] = {0};
    const bool serves = !(e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)) && box_condition_meets(e);
    for (uint32_t i = 0; serves && i < e->nargs && i < ARRAY_LEN(leaves); i++) {
        TRY(join_leaves_of(g, e->args[i], &leaves[i]));
    }
    leaves[(leaves[2] & leaves[1]) != 0] |= leaves[2];
    memcpy(out, leaves, 2 * sizeof *out);
    return ST_OK;
}

/* Leaves *out alone unless the condition is one between boxes of the two sides. */
static Status make_box_band(Group *g, const JoinTree *t, const Expr *cond, const Expr *placed, PhysicalBand **out)
{
    const ValueType float8 = value_type_of(OID_FLOAT8);
    uint64_t sides[2], of_distance = 0;
    TRY(join_box_operands(g, cond, sides));
    if (!join_is_between(sides, t->left->leaves, t->right->leaves) || !box_condition_meets(placed) ||
        (placed->facts & EXPR_HAS_SUBLINK)) {
        return ST_OK;
    }
    const bool turned = (sides[0] & t->left->leaves) != 0;
    const Limit values = {placed->args[turned], placed->args[!turned], .is_high = true};
    Limit distances = {.is_low = true};
    TRY(expr_const(&g->p->b, &float8, &(double){0}, -1, &distances.end));
    distances.bound = distances.end;
    if (cond->nargs > 2) {
        TRY(join_leaves_of(g, cond->args[2], &of_distance));
        *(of_distance & t->right->leaves ? &distances.end : &distances.bound) = placed->args[2];
    }
    TRY(make_band(g->p, &values, &distances, out));
    (*out)->has_high = (*out)->has_low = false;
    return ST_OK;
}

Status join_add_band(Group *g, const JoinTree *t, const Exprs *conds, const Exprs *placed, Physical *loop)
{
    Limit high = {0}, low = {0};
    if (facts_of_all(conds) & EXPR_HAS_VOLATILE) {
        return ST_OK; /* it is evaluated for every pair */
    }
    for (uint32_t i = 0; i < conds->n; i++) {
        TRY(make_box_band(g, t, conds->v[i], placed->v[i], &loop->u.join.band));
        if (loop->u.join.band != NULL) {
            return ST_OK;
        }
    }
    for (uint32_t i = 0; i < conds->n && !is_pair(&high, &low); i++) {
        Limit limit;
        TRY(limit_of(g, t, conds->v[i], placed->v[i], &limit));
        const bool is_equality = limit.is_high && limit.is_low;
        const bool takes_high = limit.is_high && (is_equality || !high.is_high || is_pair(&limit, &low));
        const bool takes_low = limit.is_low && (is_equality || !low.is_low || is_pair(&high, &limit));
        if (takes_high) {
            high = limit;
        }
        if (takes_low) {
            low = limit;
        }
    }
    return high.is_high || low.is_low ? make_band(g->p, &high, &low, &loop->u.join.band) : ST_OK;
}

/* ---- fallbacks ---- */

bool join_is_single_row(const Physical *n)
{
    for (; n->kind == PHYSICAL_NESTED_LOOP || n->kind == PHYSICAL_FILTER; n = n->left) {
        if (n->right != NULL && (n->right->kind == PHYSICAL_NESTED_LOOP || !join_is_single_row(n->right))) {
            return false;
        }
    }
    const CatIndex *x = n->kind == PHYSICAL_INDEX_SCAN ? &n->u.scan.relation->indexes[n->u.scan.index] : NULL;
    return x != NULL && x->unique && n->u.scan.n_equal == x->n_keys && n->u.scan.lists == 0;
}

/* trial_is_repeatable has seen to the depth of the tree. */
static bool reads_past(const Rel *r)
{
    return r != NULL && (r->kind == LOGICAL_SCAN ? r->l->u.scan.past : reads_past(r->left) || reads_past(r->right));
}

/* A subquery that runs only once is no obstacle. A condition that may fail is one: it would meet rows that no look-up finds. */
static Status are_plain(const Group *g, const Exprs *conds, bool *io)
{
    for (uint32_t i = 0; i < conds->n && *io; i++) {
        const Expr *e;
        TRY(place_aliases(g->p, conds->v[i], &e));
        *io = !(e->facts & EXPR_HAS_VOLATILE) && !build_may_fail(e);
    }
    return ST_OK;
}

/* Is the leaf a table or view with plain conditions, whose own plan can stand in for its look-ups? */
static Status may_be_read_whole(const Group *g, const Leaf *leaf, bool *out)
{
    const Rel *r = leaf->rel;
    *out = !join_leaf_restarts(leaf) && g->p->settings->enable_seqscan && !g->p->settings->narrow_reads;
    TRY(are_plain(g, &leaf->conds, out));
    for (; r->kind == LOGICAL_FILTER || (r->kind == LOGICAL_LIMIT && r->l->u.limit.barrier); r = r->left) {
        TRY(are_plain(g, &r->conds, out));
    }
    *out = *out && trial_is_repeatable(r) && !reads_past(r);
    return ST_OK;
}

/*
 * Collects the equalities that a fallback hash join may use as keys. It computes its keys first, so an equality that
 * can fail behind another condition stays a condition. *out_pairs is how many of `right_rows` agree with one left row
 * in the keys.
 */
static Status safe_keys(Group *g, const Exprs *conds, uint64_t left, uint64_t right, double right_rows, JoinKeys *out,
                        double *out_pairs)
{
    *out_pairs = right_rows;
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e = conds->v[i];
        const uint32_t n_before = out->left.n;
        const bool is_safe = join_may_be_key(e) && !(e->facts & EXPR_HAS_SUBLINK) &&
                             (conds->n == 1 || (expr_leaks_no_column(e->args[0]) && expr_leaks_no_column(e->args[1])));
        TRY(join_keys(g, &(Exprs){.v = &e, .n = 1}, is_safe ? left : 0, right, out));
        *out_pairs *= out->left.n > n_before ? join_selectivity(g->p, e, right_rows, right_rows) : 1;
    }
    return ST_OK;
}

/* A cursor that is planned for its first rows may be read to its end. The executor checks the rest (exec/join/fallback.h). */
static bool may_hash_in_order(const Planner *p, const Physical *loop)
{
    return p->limit_is_guess && loop->u.join.restarts &&
           (physical_gives_one_side(&loop->u.join) || join_is_single_row(loop->right));
}

/* A statement that locks rows must meet them as planned, and needs to know each row's partners (partners.c). */
static bool may_fall_back(const Group *g, const Exprs *conds, const Physical *loop)
{
    enum { SUBPLANS_MAX = 32 }; /* a subquery in the conditions is planned once more, with all that it has in itself */
    const Planner *p = g->p;
    const unsigned obstacles =
        EXPR_HAS_VOLATILE | (loop->u.join.restarts && p->subplans.n < SUBPLANS_MAX ? 0 : EXPR_HAS_SUBLINK);
    return (!g->keeps_order || may_hash_in_order(p, loop)) && !p->in_trial && p->plan->statement->read_only &&
           p->settings->enable_hashjoin && !(facts_of_all(conds) & obstacles) && !join_is_single_row(loop->left);
}

/*
 * Computes the limits at which a loop switches to its hash join. The plan is trusted until a look-up costs far more
 * than planned, or so much that the planned ones would cost far more than the hash join. An index that serves a
 * condition beside the keys spares each look-up the tests of `pairs`.
 */
static PhysicalChange price_change(const Physical *loop, double lookups, double pairs)
{
    const Physical *hash = loop->u.join.fallback, *whole = hash->right;
    const CatRelation *r = whole->kind == PHYSICAL_SEQ_SCAN ? whole->u.scan.relation : NULL;
    const double scan = r != NULL ? cost_scan(r, whole->cost.total) : whole->cost.total;
    const double fetches = loop->right->cost.rows * COST_FETCH;
    return (PhysicalChange){
        .scan = r != NULL ? scan / (1 + cost_rebuilt_share(r) * COST_REBUILT_LOOKUP) : scan,
        .run = COST_FAR_MORE * lookups * (COST_LOOKUP + fetches),
        .lookup_max = fmin(COST_LOOKUP + COST_FAR_MORE * fmax(fetches, loop->right->cost.total),
                           COST_FAR_MORE * (scan + whole->cost.rows * COST_HASH_ROW) / lookups),
        .lookup_min = hash->u.join.condition.n > 0 ? pairs * COST_HASHED_PAIR : 0,
    };
}

Status join_add_fallback(Group *g, const JoinTree *t, const Exprs *conds, Physical *loop)
{
    const bool turned = t->method == JOIN_VALUES;
    const uint64_t left = (turned ? t->right : t->left)->leaves, right = (turned ? t->left : t->right)->leaves;
    const Leaf *looked_up = t->method != JOIN_LOOP ? &g->v[join_first(right)] : NULL;
    PhysicalJoin *j = &loop->u.join;
    JoinKeys keys = {0};
    bool may = j->restarts == (looked_up != NULL) && !t->has_right_order && may_fall_back(g, conds, loop);
    TRY(may && looked_up != NULL ? may_be_read_whole(g, looked_up, &may) : ST_OK);
    if (!may) {
        return ST_OK;
    }
    const double right_rows = looked_up != NULL ? join_unfiltered_rows(g->p, looked_up) : loop->right->cost.rows;
    double pairs = 0;
    TRY(safe_keys(g, conds, left, right, right_rows, &keys, &pairs));
    if (keys.left.n == 0 || (band_is_of_boxes(j->band) && pairs * COST_HASHED_PAIR > COST_BOX_PROBE)) {
        return ST_OK;
    }
    TRY(join_make_hash(g->p, j->kind, loop->left, looked_up != NULL ? looked_up->plan : loop->right, &keys,
                       &j->fallback));
    if (!turned) {
        TRY(join_add_extreme(g, t, &keys, j->fallback));
    }
    if (j->fallback->u.join.extreme != NULL) {
        pairs = 1;
    }
    j->change = price_change(loop, fmax(1, loop->left->cost.rows * g->first_part), pairs);
    if (g->p->limit_is_guess && g->first_part < 1) { /* The planned number of look-ups deserves no trust. */
        j->change.run = fmin(j->change.run, right_rows * COST_HASH_ROW);
    }
    if (g->keeps_order && !physical_gives_one_side(j) && j->fallback->u.join.condition.n > 0) {
        j->fallback = NULL;
    }
    return ST_OK;
}
