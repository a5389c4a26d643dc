/*
 * plan/join/join_order.c: in which order the leaves of a group are joined.
 *
 * Up to LEAVES_EXACT leaves by dynamic programming: the cheapest way to have each set of leaves that conditions hold together, from all pairs
 * of smaller sets, so trees may be bushy. With more of them greedily: always the leaf that leaves the fewest rows. Sets that no
 * condition ties to each other are tied where they are smallest; that is where cross products are tried.
 */
#include <math.h>

#include "base/testing/code_paths.h"
#include "base/work.h"
#include "os/thread.h"
#include "plan/join/join.h"

enum { LEAVES_EXACT = 10 };

/* ---- what hangs together ---- */

static void tie_leaves(Group *g, uint64_t leaves)
{
    for (uint64_t rest = leaves; rest != 0; rest &= rest - 1) {
        g->v[join_first(rest)].near |= leaves;
    }
}

static uint64_t reach(const Group *g, uint32_t leaf)
{
    uint64_t all = join_bit(leaf);
    for (uint64_t todo = all; todo != 0;) {
        uint64_t more = g->v[join_first(todo)].near & ~all;
        all |= more;
        todo = (todo & (todo - 1)) | more;
    }
    return all;
}

/* Only leaves that may come first: the others are tied to what they need. */
static uint32_t smallest(const Group *g, uint64_t leaves)
{
    uint32_t best = UINT32_MAX;
    for (uint64_t rest = leaves; rest != 0; rest &= rest - 1) {
        uint32_t i = join_first(rest);
        if (g->v[i].needs == 0 && (best == UINT32_MAX || g->v[i].plan->cost.rows < g->v[best].plan->cost.rows)) {
            best = i;
        }
    }
    return best;
}

static void connect(Group *g)
{
    for (uint32_t i = 0; i < g->edges.n; i++) {
        const uint64_t leaves = g->edges.v[i].leaves;
        tie_leaves(g, join_is_lone(leaves & (leaves - 1)) || g->edges.v[i].sides[0] != 0 ? leaves : 0);
    }
    for (uint32_t i = 0; i < g->n; i++) {
        if (g->v[i].needs != 0) {
            tie_leaves(g, g->v[i].needs | join_bit(i));
        }
    }
    /* Another condition on three leaves joins no two of them: it would only invite their cross product. */
    for (uint32_t i = 0; i < g->edges.n; i++) {
        const uint64_t leaves = g->edges.v[i].leaves;
        tie_leaves(g, leaves != 0 && (leaves & ~reach(g, join_first(leaves))) != 0 ? leaves : 0);
    }
    const uint64_t all = g->n == LEAVES_MAX ? UINT64_MAX : join_bit(g->n) - 1;
    uint64_t known = reach(g, 0);
    while (known != all) {
        uint64_t other = reach(g, join_first(~known));
        tie_leaves(g, join_bit(smallest(g, known)) | join_bit(smallest(g, other)));
        known |= other;
    }
}

static JoinTree leaf_tree(const Group *g, uint32_t i)
{
    return (JoinTree){.leaves = join_bit(i), .near = g->v[i].near, .method = JOIN_LEAF, .cost = g->v[i].plan->cost, .cautious = join_cautious_leaf(g, &g->v[i]), .once = join_leaf_restarts(&g->v[i]) ? 0 : join_bit(i)};
}

/* Is everything there that the right side needs? (J1) */
static bool may_join(const Group *g, const JoinTree *left, const JoinTree *right)
{
    const Leaf *needy = join_needy(g, right->leaves);
    return (needy == NULL || (needy->needs & ~left->leaves) == 0) && join_needy(g, left->leaves) == NULL;
}

/* ---- all orders ---- */

static Status best_of(Group *g, JoinTree *trees, uint64_t set)
{
    JoinTree *t = &trees[set];
    for (uint64_t left = (set - 1) & set; left != 0; left = (left - 1) & set) {
        const JoinTree *a = &trees[left];
        const JoinTree *b = &trees[set & ~left];
        if (a->leaves != 0 && b->leaves != 0 && (a->near & b->leaves) != 0 && may_join(g, a, b)) {
            TRY(ctx_work(g->p->cx, WORK_NODE + g->edges.n));
            TRY(join_price(g, a, b, t));
        }
    }
    return ST_OK;
}

static Status all_orders(Group *g, const JoinTree **out)
{
    const uint64_t n = join_bit(g->n);
    JoinTree *trees = ARENA_ARRAY(g->scratch, JoinTree, n); /* by set; no leaves: it cannot be joined by itself */
    if (trees == NULL) {
        return plan_nomem(g->p);
    }
    for (uint32_t i = 0; i < g->n; i++) {
        trees[join_bit(i)] = leaf_tree(g, i);
    }
    for (uint64_t set = 3; set < n; set++) {
        if (!join_is_lone(set)) {
            TRY(best_of(g, trees, set));
        }
    }
    *out = &trees[n - 1];
    return ST_OK;
}

/* ---- one after the other ---- */

/* The smallest one that conditions tie to others. */
static uint32_t choose_first(const Group *g)
{
    uint64_t tied = 0;
    for (uint32_t i = 0; i < g->edges.n; i++) {
        tied |= g->edges.v[i].leaves;
    }
    uint32_t best = tied != 0 ? smallest(g, tied) : UINT32_MAX;
    return best != UINT32_MAX ? best : smallest(g, reach(g, 0));
}

static bool leaves_fewer_rows(const Group *g, const JoinTree *a, const JoinTree *b)
{
    if (a->cost.rows != b->cost.rows) {
        return a->cost.rows < b->cost.rows;
    }
    return a->cost.total + join_risk(g, a) < b->cost.total + join_risk(g, b);
}

/* The leaf that leaves the fewest rows; `tied` only those that something ties to the others. */
static Status best_next(Group *g, const JoinTree *have, const JoinTree *leaves, bool tied, JoinTree *out)
{
    *out = (JoinTree){.leaves = 0};
    for (uint32_t i = 0; i < g->n; i++) {
        JoinTree t = {.leaves = 0};
        bool candidate = (have->leaves & join_bit(i)) == 0 && (!tied || (have->near & join_bit(i)) != 0);
        if (!candidate || !may_join(g, have, &leaves[i])) {
            continue;
        }
        TRY(ctx_work(g->p->cx, WORK_NODE + g->edges.n));
        TRY(join_price(g, have, &leaves[i], &t));
        if (out->leaves == 0 || leaves_fewer_rows(g, &t, out)) {
            *out = t;
        }
    }
    return ST_OK;
}

Status join_order_from(Group *g, uint64_t giver, uint32_t first, const PhysicalCost *cost, const JoinTree **out)
{
    JoinTree *leaves = ARENA_ARRAY(g->scratch, JoinTree, 2 * (size_t)g->n);
    if (leaves == NULL) {
        return plan_nomem(g->p);
    }
    for (uint32_t i = 0; i < g->n; i++) {
        leaves[i] = leaf_tree(g, i);
    }
    leaves[first].cost = *cost;
    const JoinTree *have = &leaves[first];
    if (giver != 0) {
        JoinTree *loop = &leaves[g->n];
        *loop = *have;
        loop->method = JOIN_LOOP;
        loop->has_right_order = true;
        loop->left = &leaves[join_first(giver)];
        loop->right = have;
        loop->leaves |= giver;
        loop->near |= loop->left->near;
        loop->cost.startup += loop->left->cost.total;
        loop->cost.total += loop->left->cost.total;
        have = loop;
    }
    if (g->v[first].kind == LOGICAL_SEMI) {
        ASSERT(giver == 0 && join_is_lone(g->v[first].needs));
        JoinTree *loop = &leaves[g->n];
        TRY(join_price_values(g, &leaves[join_first(g->v[first].needs)], have, loop));
        if (loop->leaves == 0) {
            *out = NULL;
            return ST_OK;
        }
        have = loop;
    }
    for (uint32_t i = have == &leaves[first] ? 1 : 2; i < g->n; i++) {
        JoinTree *next = &leaves[g->n + i];
        TRY(best_next(g, have, leaves, true, next));
        if (next->leaves == 0) { /* only what is not there yet ties the others */
            TRY(best_next(g, have, leaves, false, next));
        }
        ASSERT(next->leaves != 0); /* what a leaf needs never needs that leaf */
        have = next;
    }
    *out = have;
    return ST_OK;
}

Status join_order(Group *g, const JoinTree **out)
{
    SYNC_POINT("plan.join_order");
    *out = NULL;
    connect(g);
    join_weigh_leaves(g);
    if (g->n <= LEAVES_EXACT) {
        TRY(all_orders(g, out));
    }
    if (*out != NULL && (*out)->leaves != 0) {
        return ST_OK;
    }
    COUNT_PATH(plan_join_order_greedy);
    const uint32_t first = choose_first(g);
    return join_order_from(g, 0, first, &g->v[first].plan->cost, out);
}
