/*
 * plan/order.c: wishes for an order (see order.h).
 */
#include "plan/order.h"

#include "plan/build.h"
#include "plan/foreign/foreign_int.h"
#include "plan/nearest.h"
#include "plan/scan/member_scan.h"
#include "plan/switch/plan_switch.h"

PlanOrder order_prefix(const PlanOrder *o, uint32_t n)
{
    PlanOrder prefix = *o;
    ASSERT(n <= o->n);
    prefix.n = o->partial || n == o->n ? n : 0;
    prefix.limit = prefix.n > 0 || o->n == 0 ? o->limit : -1; /* all rows are sorted */
    return prefix;
}

void order_note_early_stop(const Planner *p, const PlanOrder *o, bool was_chosen)
{
    if (order_is_limited(o) && o->stop != NULL && !p->in_trial) {
        o->stop->was_chosen |= was_chosen;
        o->stop->was_rejected |= !was_chosen;
    }
}

void order_promise(Physical *node, const PlanOrder *o, uint32_t n)
{
    ASSERT(n == 0 || n <= o->n);
    const bool sorts_all = node->kind == PHYSICAL_SORT && node->u.sort.n_presorted == 0;
    const bool is_approximate = (node->left != NULL && node->left->order.is_approximate && !sorts_all) ||
                                (node->right != NULL && node->right->order.is_approximate);
    node->order =
        n > 0 ? (PhysicalOrder){.keys = o->keys, .directions = o->order, .n = n, .is_approximate = is_approximate}
              : (PhysicalOrder){0};
}

/* Keys that are too deep to compare count as different, which costs a sort. */
static bool is_same_key(const Expr *a, const Expr *b)
{
    bool same = false;
    return !(a->facts & EXPR_HAS_VOLATILE) && expr_equal(a, b, NULL, &same) == ST_OK && same;
}

static uint32_t common_keys(const PlanOrder *wanted, const PhysicalOrder *given)
{
    uint32_t n = 0;
    while (n < wanted->n && n < given->n && is_same_key(wanted->keys[n], given->keys[n]) &&
           wanted->order[n].descending == given->directions[n].descending &&
           wanted->order[n].nulls_first == given->directions[n].nulls_first) {
        n++;
    }
    return n;
}

uint32_t order_common_keys(const PhysicalOrder *a, const PhysicalOrder *b)
{
    return common_keys(&(PlanOrder){.keys = a->keys, .order = a->directions, .n = a->n}, b);
}

uint32_t order_served_keys(const PlanOrder *o, const Physical *node)
{
    const uint32_t n = common_keys(o, &node->order);
    return n == o->n || o->partial ? n : 0;
}

bool order_is_prefix(const PlanOrder *wanted, const PlanOrder *given)
{
    return common_keys(wanted, &(PhysicalOrder){.keys = given->keys, .directions = given->order, .n = given->n}) ==
           wanted->n;
}

/* No column is delivered and no key computed for the check, so that all builds run the same plans. */
Status order_find_checked(Planner *p, Physical *node)
{
    PhysicalOrder *order = &node->order;
    /* Another server may sort texts by other rules. */
    if (order->n == 0 || order->is_approximate || order->checked != NULL || foreign_is_used(p)) {
        return ST_OK;
    }
    uint32_t *checked = ARENA_ARRAY(p->b.arena, uint32_t, order->n);
    if (checked == NULL) {
        return plan_nomem(p);
    }
    order->checked = checked;
    for (uint32_t k = 0; k < order->n && k == order->n_checked && order->keys[k]->kind == EXPR_COLUMN; k++) {
        while (checked[k] < node->n_columns && node->ids[checked[k]] != order->keys[k]->u.column) {
            checked[k]++;
        }
        order->n_checked +=
            checked[k] < node->n_columns && node->types[checked[k]].collator == order->keys[k]->type.collator;
    }
    return ST_OK;
}

Status order_through(Planner *p, const Logical *l, const Expr *const *v, uint32_t n, const PlanOrder *o, PlanOrder *out)
{
    Exprs keys = {0};
    for (uint32_t i = 0; i < o->n && keys.n == i; i++) {
        const Expr *key;
        TRY(build_rewrite_below(p, l, v, n, o->keys[i], &key));
        TRY(key != NULL ? place_aliases(p, key, &key) : ST_OK);
        const bool same = key != NULL && key->type.collation == o->keys[i]->type.collation &&
                          (!(key->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)) || nearest_may_order(key));
        TRY(same ? PUSH(p, &keys, key) : ST_OK);
    }
    *out = order_prefix(o, keys.n);
    out->keys = keys.v;
    return ST_OK;
}

Status order_complete(Planner *p, const PlanOrder *o, Physical **io)
{
    const uint32_t n_served = order_served_keys(o, *io);
    if (n_served == o->n) {
        return ST_OK;
    }
    TRY(build_node(p, PHYSICAL_SORT, *io, NULL, io));
    PhysicalSort *sort = &(*io)->u.sort;
    sort->order = o->order;
    sort->n_presorted = n_served;
    order_promise(*io, o, o->n);
    TRY(place_exprs(p, o->keys, o->n, &sort->keys));
    cost_node(p, *io);
    return ST_OK;
}

Status order_bound_sorts(Planner *p, Physical *n, const PhysicalExprs *top)
{
    TRY(plan_deeper(p));
    if (n->kind == PHYSICAL_SORT) {
        n->u.sort.top = *top;
    } else if (n->kind == PHYSICAL_PROJECT || n->kind == PHYSICAL_MERGE_APPEND) {
        TRY(order_bound_sorts(p, n->left, top));
        TRY(n->right != NULL ? order_bound_sorts(p, n->right, top) : ST_OK);
    } else if (n->kind == PHYSICAL_NESTED_LOOP && n->u.join.kind == LOGICAL_LEFT && !n->u.join.unmatched_only) {
        TRY(order_bound_sorts(p, n->left, top));
    } else if (n->kind == PHYSICAL_SWITCH) {
        TRY(order_bound_sorts(p, n->left, top));
        TRY(order_bound_sorts(p, n->u.plans->fallback, top));
    } else if (n->kind == PHYSICAL_MEMBER_SCAN) {
        for (uint32_t i = 0; i < n->u.members->n_scans; i++) {
            TRY(order_bound_sorts(p, n->u.members->scans[i].node, top));
        }
    }
    return ST_OK;
}
