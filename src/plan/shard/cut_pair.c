/*
 * plan/shard/cut_pair.c: where a join of two parts runs, and the joins whose sides stand: outer and lateral ones.
 *
 * A join runs in the groups if each row that it keeps is computed in one group, and that group has all of the row's partners.
 */
#include "plan/build.h"
#include "plan/shard/cutter.h"

/* ---- where it runs ---- */

static Status add_keys(Cutter *c, Spread *to, const Key *k, bool may_be_null)
{
    if (k == NULL) {
        return ST_OK;
    }
    TRY(plan_deeper(&c->p));
    TRY(add_keys(c, to, k->next, may_be_null));
    return spread_add_key(c, to, (Key){NULL, k->id, k->is_exact && !may_be_null, k->not_null && !may_be_null});
}

/* Adds what narrows the groups of `from`, unless it names the other side of a lateral join. */
static Status add_pins(Cutter *c, Spread *to, const Spread *from, const Part *other)
{
    Named named = {0};
    for (const Pin *pin = from->pins; pin != NULL; pin = pin->next) {
        TRY(tree_names(c, pin->value, &other->tree->columns, &named));
        TRY(named.own ? ST_OK : spread_add_pin(c, to, pin->value));
    }
    if (to->list == NULL && from->list != NULL) {
        TRY(tree_names(c, from->list, &other->tree->columns, &named));
        to->list = named.own ? NULL : from->list;
    }
    if (to->driver == NULL) {
        to->driver = from->driver;
    }
    return ST_OK;
}

/* The rows of the join are where those of `lead` are. */
static Status follow(Cutter *c, const Part *lead, const Part *other, bool other_may_miss, Spread *out)
{
    const Spread *s = &lead->spread;
    *out = (Spread){
        .site = s->site, .group = s->group, .relation = s->relation, .is_divided = s->is_divided, .keys = s->keys};
    TRY(add_pins(c, out, s, other));
    return add_keys(c, out, other->spread.keys, other_may_miss);
}

static bool joins_on_keys(const Pair *pair, const Spread *a, const Spread *b)
{
    for (uint32_t i = 0; i < pair->conds.n; i++) {
        const Expr *e = pair->conds.v[i];
        for (uint32_t side = 0; side < 2 && is_key_equality(e); side++) {
            if (spread_key(a, e->args[side]) != NULL && spread_key(b, e->args[1 - side]) != NULL) {
                return true;
            }
        }
    }
    return false;
}

static bool is_sound(const Spread *s)
{
    return s->is_divided || spread_is_single(s);
}

/* `everywhere` is in all groups. Its rows without partners would come from each of them. */
static Status with_copies(Cutter *c, const Part *remote, const Part *everywhere, bool keeps_copies, bool is_lateral,
                          Spread *out, bool *out_can)
{
    TRY(follow(c, remote, everywhere, false, out));
    if (!keeps_copies) {
        *out_can = is_sound(out) && (!everywhere->is_unsettled || is_lateral || spread_is_single(out));
        return ST_OK;
    }
    *out_can = spread_is_single(out);
    out->keys = NULL;
    return *out_can ? spread_undivide(c, out) : ST_OK;
}

/* Does the work of pair_spread for two parts in the same colocation. `kind` is INNER, LEFT or FULL. */
static Status with_shards(Cutter *c, const Pair *pair, LogicalJoinKind kind, const Part *a, const Part *b, Spread *out,
                          bool *out_can)
{
    const Spread *x = &a->spread, *y = &b->spread;
    const bool on_keys = joins_on_keys(pair, x, y);
    bool is_beside;
    const Expr *pin;
    TRY(spread_is_beside(c, x, y, &is_beside));
    TRY(spread_common_pin(c, x, y, &pin));
    if (kind != LOGICAL_FULL && (is_beside || (on_keys && y->is_divided))) {
        TRY(follow(c, a, b, kind == LOGICAL_LEFT, out));
        TRY(kind == LOGICAL_INNER && x->is_divided && y->is_divided ? add_pins(c, out, y, a) : ST_OK);
    } else if (kind == LOGICAL_INNER && on_keys && x->is_divided) {
        TRY(follow(c, b, a, false, out));
    } else if (kind == LOGICAL_FULL && (on_keys || pin != NULL)) {
        *out = (Spread){.site = SITE_SHARDS, .relation = x->relation, .is_divided = x->is_divided && y->is_divided};
        TRY(pin != NULL ? spread_add_pin(c, out, pin) : ST_OK);
        TRY(add_keys(c, out, x->keys, true));
        TRY(add_keys(c, out, y->keys, true));
    }
    *out_can = is_sound(out);
    return ST_OK;
}

Status pair_spread(Cutter *c, const Pair *pair, const Part *left, const Part *right, Spread *out, bool *out_can)
{
    const bool turned = pair->kind == LOGICAL_RIGHT;
    const LogicalJoinKind kind = turned ? LOGICAL_LEFT : pair->kind;
    const Part *a = turned ? right : left, *b = turned ? left : right;
    const Site x = a->spread.site, y = b->spread.site;
    *out = (Spread){.site = SITE_ANY};
    *out_can = x == SITE_ANY && y == SITE_ANY;
    if (site_is_remote(x) && y == SITE_ANY) {
        bool is_closed = true;
        TRY(pair->lateral && b->is_unsettled ? tree_is_closed(c, b->tree, &is_closed) : ST_OK);
        return with_copies(c, a, b, kind == LOGICAL_FULL, !is_closed, out, out_can);
    }
    if (x == SITE_ANY && site_is_remote(y)) {
        return with_copies(c, b, a, kind != LOGICAL_INNER, false, out, out_can);
    }
    if (x == SITE_GROUP && y == SITE_GROUP) {
        *out = a->spread;
        *out_can = a->spread.group == b->spread.group;
    }
    return spread_same_shards(&a->spread, &b->spread) ? with_shards(c, pair, kind, a, b, out, out_can) : ST_OK;
}

/* ---- making it ---- */

/*
 * Joins the parts at `at`. An inner join's conditions become a filter above it. *out_done is false if an outer join's
 * condition cannot run there.
 */
static Status join_at(Cutter *c, const Pair *pair, const Part *left, const Part *right, const Spread *at, Part *out,
                      bool *out_done)
{
    Part part = {.spread = *at,
                 .anchors = left->anchors + right->anchors,
                 .is_unsettled = at->site == SITE_ANY && (left->is_unsettled || right->is_unsettled)};
    TRY(tree_node(c, LOGICAL_JOIN, left->tree, right->tree, &part.tree));
    TRY(plan_append(&c->p, &part.pending, &left->pending));
    TRY(plan_append(&c->p, &part.pending, &right->pending));
    Logical *join = part.tree;
    join->u.join.kind = pair->kind;
    join->u.join.lateral = pair->lateral;
    *out_done = true;
    if (pair->kind == LOGICAL_INNER) {
        TRY(part_apply(c, &part, &pair->conds));
    } else if (pair->conds.n > 0) {
        const Expr *on;
        TRY(tree_conjunction(c, &pair->conds, &on));
        TRY(fit_expr(c, &part, on, FIT_CONDITION, &join->u.join.condition));
        *out_done = join->u.join.condition != NULL;
    }
    if (*out_done) {
        *out = part;
    }
    return ST_OK;
}

Status pair_join(Cutter *c, const Pair *pair, const Part *left, const Part *right, Part *out, bool *out_done)
{
    Spread at;
    TRY(pair_spread(c, pair, left, right, &at, out_done));
    return *out_done ? join_at(c, pair, left, right, &at, out, out_done) : ST_OK;
}

Status pair_join_here(Cutter *c, const Pair *pair, const Part *left, const Part *right, Part *out)
{
    Part a = *left, b = *right;
    bool done;
    TRY(part_move(c, &a, NULL, NULL));
    TRY(part_move(c, &b, NULL, NULL));
    return join_at(c, pair, &a, &b, &a.spread, out, &done);
}

/*
 * Returns the column by which to redistribute `small`: one that the join equates with a key of `big`. Otherwise NULL.
 */
static const Expr *dealing_key(const Pair *pair, const Part *small, const Part *big)
{
    for (uint32_t i = 0; i < pair->conds.n; i++) {
        const Expr *e = pair->conds.v[i];
        for (uint32_t side = 0; side < 2 && is_key_equality(e); side++) {
            const Expr *own = key_operand(e->args[1 - side]);
            if (spread_key(&big->spread, e->args[side]) != NULL && own->kind == EXPR_COLUMN &&
                columns_find(&small->tree->columns, own->u.column) != NO_COLUMN) {
                return big->spread.is_divided ? own : NULL;
            }
        }
    }
    return NULL;
}

Status pair_send(Cutter *c, const Pair *pair, const Part *left, const Part *right, bool sends_left, Part *out,
                 bool *out_done)
{
    const Part *big = sends_left ? right : left, *unmoved = sends_left ? left : right;
    Part small = *unmoved;
    bool is_closed, travel, pays = false;
    *out_done = false;
    if (!part_is_remote(big) || small.anchors > 0) {
        return ST_OK;
    }
    const Expr *key = dealing_key(pair, &small, big);
    TRY(part_gather(c, &small));
    TRY(part_apply(c, &small, &(Exprs){0}));
    TRY(tree_is_closed(c, small.tree, &is_closed));
    TRY(fit_columns(c, &small.tree->columns, &travel));
    TRY(is_closed && travel ? estimate_sending_pays(c, small.tree, big, key != NULL, &pays) : ST_OK);
    if (!pays) {
        return ST_OK;
    }
    if (unmoved->pending.n == 0) {
        small = *unmoved;
    }
    TRY(part_move(c, &small, &big->spread, key));
    return pair_join(c, pair, sends_left ? &small : left, sends_left ? right : &small, out, out_done);
}

/* ---- outer and lateral joins ---- */

static bool is_among(void *arg, ColumnId id)
{
    return columns_find(arg, id) != NO_COLUMN;
}

static bool rejects(const Exprs *conds, const Logical *side)
{
    LogicalColumns columns = side->columns;
    for (uint32_t i = 0; i < conds->n; i++) {
        if (expr_rejects_nulls(conds->v[i], is_among, &columns)) {
            return true;
        }
    }
    return false;
}

LogicalJoinKind pair_reduced(const Logical *join, const Exprs *conds)
{
    const LogicalJoinKind kind = join->u.join.kind;
    const bool keeps_left = (kind == LOGICAL_LEFT || kind == LOGICAL_FULL) && !rejects(conds, join->right);
    const bool keeps_right = (kind == LOGICAL_RIGHT || kind == LOGICAL_FULL) && !rejects(conds, join->left);
    return keeps_left && keeps_right ? LOGICAL_FULL
           : keeps_left              ? LOGICAL_LEFT
           : keeps_right             ? LOGICAL_RIGHT
                                     : LOGICAL_INNER;
}

/* Conditions on one side alone go to to[side], if that is not NULL. */
static Status deal_conditions(Cutter *c, const Logical *l, const Exprs *conds, Exprs *const to[2], Exprs *rest)
{
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e = conds->v[i];
        Named left, right;
        TRY(tree_names(c, e, &l->left->columns, &left));
        TRY(tree_names(c, e, &l->right->columns, &right));
        Exprs *side = left.own == right.own || (e->facts & EXPR_HAS_VOLATILE) ? NULL : to[right.own];
        TRY(exprs_add(c, side != NULL ? side : rest, e));
    }
    return ST_OK;
}

static Status cut_right(Cutter *c, const Logical *l, const Exprs *conds, bool pulls_once, Part *out)
{
    const bool before = c->pulls_once;
    c->pulls_once = pulls_once;
    const Status st = cut_settled(c, l->right, conds, out);
    c->pulls_once = before;
    return st;
}

/*
 * Joins a lateral right side that cannot run in the left side's groups as it is. It is forced there if the left rows
 * are anchored; otherwise the coordinator makes the join.
 */
static Status join_lateral(Cutter *c, const Logical *l, const Pair *pair, const Exprs *right_conds, const Part *left,
                           Part *right, Part *out)
{
    bool repeats, done;
    if (left->anchors > 0 && part_is_remote(left) && right->anchors == 0) {
        Pair forced = {pair->kind, true, {0}};
        *right = (Part){.spread = {.site = SITE_ANY}};
        TRY(force_tree(c, left, l->right, &(Exprs){0}, &right->tree));
        TRY(plan_append(&c->p, &forced.conds, right_conds));
        TRY(plan_append(&c->p, &forced.conds, &pair->conds));
        TRY(pair_join(c, &forced, left, right, out, &done));
        return done ? ST_OK : lock_refuse_spread(c);
    }
    TRY(estimate_repeating_pays(c, left, &(LogicalQuery){.root = l->right}, right->spread.pins != NULL, false,
                                &repeats));
    TRY(repeats ? ST_OK : query_follows_settings(c, &(LogicalQuery){.root = l->right}, &repeats));
    TRY(repeats ? ST_OK : cut_right(c, l, right_conds, true, right));
    return pair_join_here(c, pair, left, right, out);
}

/* A function of a select list runs for each row of the left side, also if it names none of its columns. */
static bool runs_for_each_row(const Logical *right)
{
    return right->kind == LOGICAL_FUNCTIONS && right->u.functions.of_select_list;
}

static void find_effect(TreeWalk *w, const Expr *e)
{
    *(bool *)w->arg |= effects_may_set(e);
}

static Status cut_sides(Cutter *c, const Logical *l, const Exprs *conds, bool stays_here, Part *out);

/*
 * Cuts what stands left of a lateral call with effects. Its lateral joins and cross joins stay in the coordinator. The planner can then
 * keep them from multiplying the calls (plan/join/join_once.c), which it cannot do for the rows of a fragment.
 */
static Status cut_before_call(Cutter *c, const Logical *l, const Exprs *conds, Part *out)
{
    bool is_connected = false;
    TRY(plan_deeper(&c->p));
    if (l->kind != LOGICAL_JOIN) {
        return cut(c, l, conds, out);
    }
    for (uint32_t i = 0; i < conds->n; i++) {
        Named left, right;
        TRY(tree_names(c, conds->v[i], &l->left->columns, &left));
        TRY(tree_names(c, conds->v[i], &l->right->columns, &right));
        is_connected |= left.own && right.own;
    }
    is_connected |= l->u.join.condition != NULL && !expr_is_true(l->u.join.condition);
    return l->u.join.lateral || !is_connected ? cut_sides(c, l, conds, true, out) : cut(c, l, conds, out);
}

/*
 * Cuts both sides of `l` and joins them: where they are, else by sending one to the other, else in the coordinator.
 * With `stays_here` the coordinator makes the join, unless rows of a side are changed or locked.
 */
static Status join_sides(Cutter *c, const Logical *l, const Pair *pair, const Exprs below[2], bool stays_here,
                         Part *out)
{
    Part left, right;
    bool may_fail = false, has_effects = false, done = false;
    for (uint32_t i = 0; i < pair->conds.n; i++) {
        may_fail |= !build_is_simple(pair->conds.v[i]);
    }
    if (pair->lateral && !runs_for_each_row(l->right)) {
        TRY(tree_walk(&(TreeWalk){.c = c, .expr = find_effect, .arg = &has_effects},
                      &(LogicalQuery){.root = l->right}));
    }
    TRY((stays_here || has_effects ? cut_before_call : cut)(c, l->left, &below[0], &left));
    /* The left side's conditions may wait only if nothing that could fail sees its rows meanwhile. */
    TRY(pair->kind != LOGICAL_LEFT || pair->lateral || may_fail ? part_settle(c, &left) : ST_OK);
    TRY(cut_right(c, l, &below[1], c->pulls_once && !pair->lateral, &right));
    if (!stays_here || left.anchors + right.anchors > 0) {
        TRY(pair_join(c, pair, &left, &right, out, &done));
        TRY(done || runs_for_each_row(l->right) ? ST_OK : pair_send(c, pair, &left, &right, false, out, &done));
        TRY(done ? ST_OK : pair_send(c, pair, &left, &right, true, out, &done));
    }
    if (done) {
        return ST_OK;
    }
    return pair->lateral ? join_lateral(c, l, pair, &below[1], &left, &right, out)
                         : pair_join_here(c, pair, &left, &right, out);
}

static Status cut_sides(Cutter *c, const Logical *l, const Exprs *conds, bool stays_here, Part *out)
{
    Pair pair = {pair_reduced(l, conds), l->u.join.lateral, {0}};
    const bool is_inner = pair.kind == LOGICAL_INNER;
    Exprs own = {0}, below[2] = {{0}, {0}}, above = {0};
    Exprs *const from_on[2] = {is_inner || pair.kind == LOGICAL_RIGHT ? &below[0] : NULL,
                               is_inner || pair.kind == LOGICAL_LEFT ? &below[1] : NULL};
    Exprs *const from_above[2] = {from_on[1] != NULL ? &below[0] : NULL, from_on[0] != NULL ? &below[1] : NULL};
    TRY(tree_conjuncts(c, l->u.join.condition, &own));
    TRY(deal_conditions(c, l, &own, from_on, &pair.conds));
    TRY(deal_conditions(c, l, conds, from_above, is_inner ? &pair.conds : &above));
    TRY(join_sides(c, l, &pair, below, stays_here, out));
    if (l->u.join.condition != NULL && (l->u.join.condition->facts & EXPR_HAS_VOLATILE)) {
        TRY(part_settle(c, out));
    }
    return part_apply(c, out, &above);
}

Status cut_pair(Cutter *c, const Logical *l, const Exprs *conds, Part *out)
{
    return cut_sides(c, l, conds, false, out);
}
