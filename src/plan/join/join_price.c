/*
 * plan/join/join_price.c: how many rows a join gives, and what each way to make it costs. Nothing is built here: an order is chosen from
 * thousands of pairs.
 */
#include <math.h>

#include "plan/facts.h"
#include "plan/join/join.h"
#include "plan/order.h"
#include "plan/ctid/forms.h"

/* ---- rows ---- */

double join_selectivity(const Planner *p, const Expr *e, double left, double right)
{
    if (!join_is_equality(e)) {
        return cost_selectivity(p, e, fmax(left, right));
    }
    return cost_join_equality(p, e->args[0], left, e->args[1], right);
}

/* The part of the left rows without a partner. Partners are rarely spread evenly, and who asks for such rows expects some. */
static double unmatched(double left, double right, double selectivity)
{
    return fmax(0.1, 1 - fmax(1, left * right * selectivity) / fmax(1, left));
}

static double joined_rows(LogicalJoinKind kind, double left, double right, double selectivity)
{
    double inner = fmax(1, left * right * selectivity);
    switch (kind) {
    case LOGICAL_INNER: return inner;
    case LOGICAL_LEFT: return fmax(left, inner);
    case LOGICAL_RIGHT: return fmax(right, inner);
    case LOGICAL_FULL: return fmax(inner, fmax(left, right));
    case LOGICAL_SEMI: return fmax(1, fmin(left, inner));
    case LOGICAL_ANTI: return fmax(1, left * unmatched(left, right, selectivity));
    }
    return inner;
}

/*
 * A dimension may have many keys beyond the range that the other side uses, as a calendar has. Who filters it asks for keys within that
 * range, so its rows find more partners than their share of all keys says. Returns by what factor, if at most `rows_max` are left.
 */
static double used_keys_factor(const Group *g, const Edge *e, uint32_t side, double rows_max)
{
    const Planner *p = g->p;
    const Expr *key = e->cond->args[side], *other = e->cond->args[!side];
    if (key->kind != EXPR_COLUMN || other->kind != EXPR_COLUMN || key->type.phys == P_STR) {
        return 1;
    }
    int16_t attribute;
    const CatRelation *table = cost_table(p, key, &attribute);
    if (table == NULL || !facts_is_unique(table, attribute)) {
        return 1;
    }
    const double rows = fmin(rows_max, g->v[join_first(e->sides[side])].plan->cost.rows);
    const Facts keys = facts_of(p, key, rows, false);
    const double used = cost_distinct(p, other, rows), least = fmax(rows, used);
    if (keys.distinct < 2 * least) {
        return 1;
    }
    return keys.distinct / fmax(least, keys.distinct * facts_overlap(p, key, other));
}

/* Is the column one of the leaf's own table, or of its groups? A join within the leaf could repeat the values of any other. */
static bool is_own_column(const Group *g, uint64_t leaf, const Expr *column)
{
    const Rel *r = g->v[join_first(leaf)].rel;
    return plan_column(g->p, column->u.column)->producer == (r->kind == LOGICAL_FILTER ? r->left : r)->l;
}

static bool is_unique_key(const Group *g, const Edge *e, uint32_t side)
{
    const Expr *key = join_without_relabel(e->cond->args[side]);
    const Column *c = key->kind == EXPR_COLUMN ? plan_column(g->p, key->u.column) : NULL;
    if (c == NULL || c->producer == NULL || !is_own_column(g, e->sides[side], key)) {
        return false;
    }
    const Logical *l = c->producer;
    if (l->kind == LOGICAL_AGGREGATE) {
        return l->u.aggregate.keys.n == 1 && c->index == 0 && l->u.aggregate.grouping_sets == NULL;
    }
    return l->kind == LOGICAL_SCAN && facts_is_unique(l->u.scan.relation, l->u.scan.attributes[c->index]);
}

static double edge_selectivity(const Group *g, Edge *e)
{
    if (e->selectivity < 0) {
        double most = 1;
        for (uint64_t rest = e->leaves; rest != 0; rest &= rest - 1) {
            most = fmax(most, g->v[join_first(rest)].plan->cost.rows);
        }
        double s = join_selectivity(g->p, e->cond, most, most);
        if (e->sides[0] != 0 && join_is_equality(e->cond)) {
            e->unique = (is_unique_key(g, e, 0) ? e->sides[0] : 0) | (is_unique_key(g, e, 1) ? e->sides[1] : 0);
            s *= fmax(used_keys_factor(g, e, 0, HUGE_VAL), used_keys_factor(g, e, 1, HUGE_VAL));
        }
        e->values = g->weighs_risk && e->sides[0] != 0 ? fmax(join_key_values(g, e), 1 / fmax(s, 1e-10)) : 1;
        for (uint32_t i = 0; i < e->implied.n; i++) {
            s /= fmax(1e-10, cost_selectivity(g->p, e->implied.v[i], most));
        }
        e->selectivity = fmin(1, s);
    }
    return e->selectivity;
}

/* ---- keys that are unique ---- */

enum { BOUND_MAX = 16 };

/* Columns of tables that equalities with the other side bind. */
typedef struct Bound {
    const Expr *v[BOUND_MAX];
    uint64_t leaves[BOUND_MAX];
    uint32_t n;
} Bound;

static void note_bound(Bound *b, const Edge *e)
{
    for (uint32_t i = 0; i < 2 && b->n < BOUND_MAX; i++) {
        b->v[b->n] = e->cond->args[i];
        b->leaves[b->n] = e->sides[i];
        b->n += e->cond->args[i]->kind == EXPR_COLUMN;
    }
}

static bool binds(const Planner *p, const Bound *b, const Logical *scan, int16_t attribute)
{
    for (uint32_t i = 0; i < b->n; i++) {
        const Column *c = plan_column(p, b->v[i]->u.column);
        if (c->producer == scan && scan->u.scan.attributes[c->index] == attribute) {
            return true;
        }
    }
    return false;
}

/*
 * When all columns of a unique index are bound, a row finds one of the table's rows, not the part that its columns would let through one by one,
 * as if they had nothing to do with each other. The leaves that are such tables are added to *io_unique.
 */
static double unique_selectivity(const Group *g, const Bound *b, uint64_t *io_unique)
{
    const Planner *p = g->p;
    double least = 0;
    for (uint32_t i = 0; i < b->n; i++) {
        int16_t attribute;
        const CatRelation *r = cost_table(p, b->v[i], &attribute);
        for (uint32_t k = 0; r != NULL && k < r->n_indexes; k++) {
            const CatIndex *x = &r->indexes[k];
            const Logical *scan = plan_column(p, b->v[i]->u.column)->producer;
            bool all = x->unique && x->valid && x->predicate == NULL && x->expressions == NULL && x->n_keys > 1;
            for (uint32_t n = 0; n < x->n_keys && all; n++) {
                all = binds(p, b, scan, x->columns[n].attnum);
            }
            if (all) {
                double pages;
                double rows;
                plan_table_size(p, r, &pages, &rows);
                least = fmax(least, 1 / rows);
                *io_unique |= is_own_column(g, b->leaves[i], b->v[i]) ? b->leaves[i] : 0;
            }
        }
    }
    return least;
}

/*
 * Several columns of one table that equal those of another one mostly refer to its rows, with or without an index: the larger table has
 * no more combinations of them than rows. A fragment's input counts as a table. 0: they are not of just two tables.
 */
static double two_tables_selectivity(const Planner *p, const Bound *b, uint32_t n_keys)
{
    const Logical *scans[2] = {NULL, NULL};
    double most = 1;
    for (uint32_t i = 0; i < b->n; i++) {
        const Logical *scan = plan_column(p, b->v[i]->u.column)->producer;
        const bool is_input = scan != NULL && scan->kind == LOGICAL_INPUT;
        const double rows = is_input ? (double)scan->u.input_rows : cost_base_rows(p, b->v[i]);
        const Logical **known = &scans[scans[0] != NULL && scans[0] != scan];
        if (rows == 0 || (*known != NULL && *known != scan)) {
            return 0;
        }
        *known = scan;
        most = fmax(most, rows);
    }
    return b->n == 2 * n_keys ? 1 / most : 0;
}

/* ---- what two sides have to do with each other ---- */

typedef struct Tie {
    LogicalJoinKind kind;
    uint32_t n_keys, n_others; /* conditions of the join: equalities to be hashed, and others */
    uint32_t n_ranges;         /* those of the others that compare the sides by < or > */
    const Edge *integer_key;     /* one of the equalities that compare integer columns; NULL = none */
    const Edge *key;           /* one of the equalities; NULL = none */
    const Edge *boxes;         /* the first of the others that compares boxes of the sides; NULL = none */
    double selectivity;        /* of them */
    double of_others;          /* of the others alone */
    double above;              /* of conditions on the rows of an outer join, which are tested behind it */
    bool wants_unmatched;      /* one of those is: a column of the right side IS NULL */
    uint64_t conds;            /* names the join's conditions; equal columns may stand for each other */
    uint64_t unique; /* leaves of which the equalities bind a unique key */
    double least; /* the selectivity of the equalities, if each value is found on the other side */
} Tie;

/* So mixed that sums of them differ. */
static uint64_t name_of(uint64_t number)
{
    uint64_t x = (number + 1) * UINT64_C(0x9e3779b97f4a7c15);
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    return x ^ x >> 31;
}

static bool is_integer(const Expr *e)
{
    return e->kind == EXPR_COLUMN && (e->type.phys == P_I16 || e->type.phys == P_I32 || e->type.phys == P_I64);
}

/* A dimension may also be filtered by a join, as the days of some weeks are. It is asked only where many rows depend on it. */
static double joined_keys_factor(const Group *g, const Edge *e, const JoinTree *dimension, const JoinTree *other)
{
    enum { OTHER_ROWS_MIN = 100000 };
    const uint32_t side = (e->sides[1] & dimension->leaves) != 0;
    if (other->cost.rows < plan_threshold(g->p, OTHER_ROWS_MIN) ||
        dimension->cost.rows >= g->v[join_first(e->sides[side])].plan->cost.rows) {
        return 1;
    }
    return used_keys_factor(g, e, side, dimension->cost.rows) / used_keys_factor(g, e, side, HUGE_VAL);
}

static Tie tie(Group *g, const JoinTree *a, const JoinTree *b)
{
    const uint64_t left = a->leaves, right = b->leaves;
    const Leaf *needy = join_needy(g, right);
    Tie t = {.kind = needy != NULL ? needy->kind : LOGICAL_INNER, .selectivity = 1, .of_others = 1, .above = 1, .least = 1};
    const bool outer = join_is_outer(g, right);
    uint64_t classes = 0;
    Bound bound;
    bound.n = 0; /* an initializer would clear its arrays for each pair of sides */
    uint32_t next = 0;
    for (Edge *e; (e = join_next_edge(g, left, right, outer, &next, &classes)) != NULL;) {
        if (join_is_above(e, outer) && e->leaves == right && e->cond->kind == EXPR_NULL_TEST && e->cond->op == 0) {
            t.wants_unmatched = true;
            continue;
        }
        if (join_is_above(e, outer)) {
            t.above *= edge_selectivity(g, e);
            continue;
        }
        t.selectivity *= edge_selectivity(g, e);
        t.conds += name_of(e->equal != 0 ? e->equal : next + CLASSES_MAX + 1);
        if (join_is_between(e->sides, left, right)) {
            t.selectivity *= fmax(joined_keys_factor(g, e, a, b), joined_keys_factor(g, e, b, a));
            t.n_keys++;
            t.key = e;
            t.integer_key = is_integer(e->cond->args[0]) && is_integer(e->cond->args[1]) ? e : t.integer_key;
            t.unique |= e->unique;
            t.least /= e->values;
            note_bound(&bound, e);
        } else {
            t.n_others++;
            t.of_others *= edge_selectivity(g, e);
            t.n_ranges += join_is_between(e->ends, left, right);
            t.boxes = t.boxes == NULL && join_is_between(e->boxes, left, right) ? e : t.boxes;
        }
    }
    if (t.n_keys > 1) {
        const double together = fmax(unique_selectivity(g, &bound, &t.unique), two_tables_selectivity(g->p, &bound, t.n_keys));
        t.selectivity = fmax(t.selectivity, together);
        t.least = fmax(t.least, together);
    }
    t.selectivity = t.n_keys + t.n_others > 0 ? cost_scaled(g->p, t.selectivity) : 1;
    return t;
}

/* ---- prices ---- */

PhysicalCost join_hash_cost(const Planner *p, const PhysicalCost *probe, const PhysicalCost *build, uint32_t n_keys)
{
    const PlanSettings *c = p->settings;
    double built = build->total + build->rows * (c->cpu_operator_cost * n_keys + c->cpu_tuple_cost);
    double spill = cost_spill(p, build->rows, build->width); /* then the probing side goes to files too */
    return (PhysicalCost){
        .startup = probe->startup + built,
        .total = probe->total + built + probe->rows * c->cpu_operator_cost * n_keys +
                 (spill > 0 ? spill + 2 * ceil(probe->rows * (probe->width + 16) / PAGE_BYTES) * c->seq_page_cost : 0),
        .width = probe->width + build->width,
    };
}

PhysicalCost join_loop_cost(const Planner *p, const PhysicalCost *left, const PhysicalCost *right, bool again,
                            uint32_t n_conds)
{
    const PlanSettings *c = p->settings;
    double each = again ? right->total : right->rows * c->cpu_operator_cost;
    return (PhysicalCost){
        .startup = left->startup + (again ? right->startup : right->total),
        .total = left->total + (again ? 0 : right->total) +
                 left->rows * (each + right->rows * (c->cpu_tuple_cost + n_conds * c->cpu_operator_cost)),
        .width = left->width + right->width,
    };
}

/* Two sides, and the cheapest way to join them so far. */
typedef struct Choice {
    Group *g;
    const JoinTree *left, *right;
    Tie tie;
    double rows, risk;
    double pairs_max; /* with equal keys */
    bool has_extreme; /* only a hash join that builds the right side avoids testing all of those (join_extreme.h) */
    JoinTree *io;
} Choice;

/* ---- look-ups by index ---- */

typedef struct Naming {
    const Planner *p;
    const Rel *scan;
    int16_t attribute;
} Naming;

static bool is_attribute(void *arg, ColumnId id)
{
    const Naming *n = arg;
    const Column *c = plan_column(n->p, id);
    return c->producer == n->scan->l && n->scan->l->u.scan.attributes[c->index] == n->attribute;
}

/* Does one of the conditions name this column of the table? */
static bool is_named(const Planner *p, const Rel *scan, const Exprs *conds, int16_t attribute)
{
    Naming naming = {p, scan, attribute};
    Error ignored; /* too deep a condition names nothing */
    err_clear(&ignored);
    for (uint32_t i = 0; i < conds->n; i++) {
        bool named = false;
        if (expr_uses_columns(conds->v[i], is_attribute, &naming, &ignored, &named) == ST_OK && named) {
            return true;
        }
    }
    return false;
}

/*
 * Could an index of the leaf's table use one of the join's conditions, with values from the left side? All columns before that one must
 * be bound too, or have few values. Sure only when it is planned.
 */
static bool may_use_index(const Planner *p, const Leaf *leaf, const Exprs *conds)
{
    const Rel *r = leaf->rel->kind == LOGICAL_FILTER ? leaf->rel->left : leaf->rel;
    if (r->kind != LOGICAL_SCAN || !p->settings->enable_indexscan) {
        return false;
    }
    if (is_named(p, r, conds, ATTRIBUTE_CTID) || is_named(p, r, conds, ATTRIBUTE_CLUSTER_CTID) ||
        is_named(p, r, conds, ATTRIBUTE_MARKED_CTID)) {
        return true;
    }
    const Exprs *own = leaf->rel == r ? NULL : &leaf->rel->conds;
    const CatRelation *t = r->l->u.scan.relation;
    if (r->l->u.scan.hierarchy != NULL) {
        return true; /* its members have indexes of their own */
    }
    for (uint32_t i = 0; i < t->n_indexes; i++) {
        const CatIndex *x = &t->indexes[i];
        for (uint32_t k = 0, unbound = 0; k < x->n_keys && scan_may_use(p, t, x); k++) {
            int16_t attribute = x->columns[k].attnum;
            if (attribute == 0 && x->computed->n_inputs > 0) { /* f(a): looked for as a */
                attribute = (int16_t)(x->computed->inputs[0] + 1);
            }
            if (is_named(p, r, conds, attribute) && (unbound == 0 || scan_may_skip(p, t, x, unbound))) {
                return true;
            }
            if (!is_named(p, r, &leaf->conds, attribute) && (own == NULL || !is_named(p, r, own, attribute))) {
                unbound |= UINT32_C(1) << k;
            }
        }
    }
    return false;
}

/* Those of a condition with a subquery are left out: naming them here would plan it. */
static Status add_plain(Planner *p, const Exprs *from, Exprs *to)
{
    for (uint32_t i = 0; i < from->n; i++) {
        const Expr *e;
        TRY(place_aliases(p, from->v[i], &e));
        TRY(e->facts & EXPR_HAS_SUBLINK ? ST_OK : PUSH(p, to, e));
    }
    return ST_OK;
}

static Status price_scan(Planner *p, const Leaf *leaf, const Exprs *conds, const PlanOrder *order, Lookup *out)
{
    const Rel *r = leaf->rel->kind == LOGICAL_FILTER ? leaf->rel->left : leaf->rel;
    Exprs all = {0};
    Outer o;
    TRY(add_plain(p, &leaf->conds, &all));
    TRY(leaf->rel != r ? add_plain(p, &leaf->rel->conds, &all) : ST_OK);
    TRY(add_plain(p, conds, &all));
    place_begin(p, &o, leaf->rel->first, leaf->rel->end, false);
    Status st = (r->l->u.scan.past ? past_scan_price : scan_price)(p, r, &all, order, &out->cost, &out->found);
    place_end(p, &o);
    return st;
}

/* The whole leaf, which is one of the two sides, in the order of the keys that the conditions give it. */
static Status price_in_order(Group *g, const Leaf *leaf, const Exprs *conds, uint64_t both, Lookup *out)
{
    Planner *p = g->p;
    const uint64_t own = join_bit((uint32_t)(leaf - g->v));
    Exprs plain = {0};
    JoinKeys keys = {0};
    TRY(add_plain(p, conds, &plain));
    TRY(join_keys(g, &plain, own, both & ~own, &keys));
    const PhysicalSortKey *ascending = ARENA_ARRAY(p->b.arena, PhysicalSortKey, keys.left.n);
    if (ascending == NULL) {
        return plan_nomem(p);
    }
    PlanOrder order = {.keys = keys.left.v, .order = ascending, .n = keys.left.n, .limit = -1};
    return order.n > 0 ? price_scan(p, leaf, &(Exprs){0}, &order, out) : ST_OK;
}

/* trial_is_repeatable has seen to the depth of the tree, and its only limits are barriers. */
static bool only_joins_tables(const Rel *r)
{
    if (r->kind == LOGICAL_SCAN) {
        return r->l->u.scan.hierarchy == NULL && !r->l->u.scan.past;
    }
    const bool passes_rows = r->kind == LOGICAL_FILTER || r->kind == LOGICAL_JOIN || r->kind == LOGICAL_LIMIT;
    return passes_rows && only_joins_tables(r->left) && (r->right == NULL || only_joins_tables(r->right));
}

/*
 * A view or subquery that takes the join's conditions down to its indexes, planned for one row of the other side at a time. Where rows are
 * changed or locked, a recheck must test those conditions again. It does for tables and anti joins, but takes any other source's
 * row as it was (partners.c).
 */
static Status price_subquery(const Group *g, const Leaf *leaf, const Exprs *conds, Lookup *out)
{
    Planner *p = g->p;
    const Rel *r = leaf->rel->kind == LOGICAL_FILTER ? leaf->rel->left : leaf->rel;
    const double whole = leaf->plan->cost.total;
    Exprs all = {0};
    const double whole_runs = join_leaf_restarts(leaf) ? out->loops : 1;
    if (r->kind == LOGICAL_SCAN || out->in_order || !join_may_try(g) ||
        COST_LOOKUP * out->loops > whole * whole_runs || !trial_is_repeatable(leaf->rel) ||
        !(p->plan->statement->read_only || leaf->kind == LOGICAL_ANTI || only_joins_tables(r))) {
        return ST_OK;
    }
    TRY(add_plain(p, &leaf->conds, &all));
    TRY(add_plain(p, conds, &all));
    TRY(trial_price(p, leaf->rel, &all, NULL, &out->cost, &(uint32_t){0}));
    out->found = out->cost.total < whole / 2;
    return ST_OK;
}

static Status price_lookup(Group *g, const Leaf *leaf, uint64_t left, uint64_t right, Lookup *out)
{
    Exprs conds = {0};
    Exprs above = {0};
    g->p->loops *= out->loops;
    TRY(join_conditions(g, left, right, &conds, &above));
    if (!may_use_index(g->p, leaf, &conds)) {
        return price_subquery(g, leaf, &conds, out);
    }
    return out->in_order ? price_in_order(g, leaf, &conds, left | right, out) : price_scan(g->p, leaf, &conds, NULL, out);
}

/* As if the leaf were read as `out` says. What that makes, expressions and parameters, is forgotten at once. */
static Status new_lookup(Group *g, const Leaf *leaf, uint64_t left, uint64_t right, Lookup *out)
{
    const ArenaMark mark = arena_mark(g->scratch);
    Planner copy;
    Group trial = *g;
    trial.p = &copy;
    TRY(trial_planner(g->p, g->scratch, &copy));
    TRY(price_lookup(&trial, leaf, left, right, out));
    g->p->n_trials = copy.n_trials;
    arena_rewind(g->scratch, mark);
    return ST_OK;
}

/* Reading `leaf`, which is one of the two sides, by an index for each of `loops` rows of the other one, or once `in_order`. */
static Status lookup(const Choice *c, Leaf *leaf, double loops, bool in_order, const Lookup **out)
{
    Group *g = c->g;
    for (Lookup *l = leaf->lookups; l != NULL; l = l->next) {
        if (l->conds == c->tie.conds && l->in_order == in_order && l->loops <= 2 * loops && loops <= 2 * l->loops) {
            *out = l;
            return ST_OK;
        }
    }
    Lookup *l = ARENA_NEW(g->scratch, Lookup);
    if (l == NULL) {
        return plan_nomem(g->p);
    }
    *l = (Lookup){.next = leaf->lookups, .conds = c->tie.conds, .loops = loops, .in_order = in_order};
    leaf->lookups = l;
    *out = l;
    return new_lookup(g, leaf, c->left->leaves, c->right->leaves, l);
}

/* ---- the choice ---- */

/* What the rows cost that will be read. */
static double price(const Group *g, const PhysicalCost *cost, double saved, double risk)
{
    return g->first_part < 1 ? cost->startup + (cost->total - cost->startup) * g->first_part : cost->total - saved + risk;
}

static bool needs_one_partner(const Choice *c)
{
    const Leaf *needy = join_needy(c->g, c->right->leaves);
    return needy != NULL && join_needs_one_partner(needy);
}

/* Pairs with equal keys are compared and put together before the other conditions reject them. A semi or anti join stops at the first partner. */
static double cost_rejected_pairs(const Choice *c)
{
    if (c->tie.n_keys == 0 || c->tie.n_others == 0 || needs_one_partner(c)) {
        return 0;
    }
    const double all = c->left->cost.rows * c->right->cost.rows;
    const double rejected = all * (fmin(1, c->tie.selectivity / fmax(c->tie.of_others, 1e-10)) - c->tie.selectivity);
    const PlanSettings *s = c->g->p->settings;
    return fmin(rejected, c->pairs_max) * (s->cpu_tuple_cost + (c->tie.n_keys + c->tie.n_others) * s->cpu_operator_cost);
}

static void consider_saving(const Choice *c, JoinMethod method, PhysicalCost cost, double saved)
{
    saved += c->left->saved + c->right->saved;
    const double risk = c->g->weighs_risk ? c->risk + join_method_risk(c->g, method, c->left, c->right) : 0;
    cost.rows = c->rows;
    const bool by_boxes = c->tie.boxes != NULL && (method == JOIN_LOOP || method == JOIN_LOOKUP);
    cost.total += c->rows * c->g->p->settings->cpu_tuple_cost + (by_boxes ? 0 : cost_rejected_pairs(c));
    if (c->io->leaves == 0 || price(c->g, &cost, saved, risk) < price(c->g, &c->io->cost, c->io->saved, c->io->risk)) {
        JoinTree *t = c->io;
        t->leaves = c->left->leaves | c->right->leaves;
        t->near = c->left->near | c->right->near;
        t->method = method;
        t->left = c->left;
        t->right = c->right;
        t->cost = cost;
        t->saved = saved;
        t->risk = risk;
    }
}

static void consider(const Choice *c, JoinMethod method, PhysicalCost cost)
{
    consider_saving(c, method, cost, 0);
}

static const Expr *integer_key_of(const Choice *c, const JoinTree *side)
{
    const Edge *e = c->tie.integer_key;
    return e->cond->args[(e->sides[1] & side->leaves) != 0];
}

/* A hash join's integer keys also reach the scan below a subquery's joins and conditions, which then never see the rejected rows. */
static double saved_in_subquery(const Choice *c, const JoinTree *probe, const JoinTree *built)
{
    const Physical *plan = c->g->v[join_first(probe->leaves)].plan;
    const Physical *scan = join_streaming_scan(c->g->p, plan, integer_key_of(c, probe));
    if (scan == NULL) {
        return 0;
    }
    const double above = (plan->cost.total - plan->cost.startup) - (scan->cost.total - scan->cost.startup);
    return fmax(0, above) * facts_fraction(1 - built->cost.rows * c->tie.selectivity);
}

/* Are the rows that the join wants of the scan so few, or so tiny a part, that an index had better find them? */
static bool suits_lookups(const Choice *c, const Physical *scan, const Expr *key)
{
    enum { FEW_ROWS = 1000, MANY_ROWS = 10000, TABLE_PARTS = 200 };
    if (c->rows >= fmax(plan_threshold(c->g->p, FEW_ROWS),
                        fmin(plan_threshold(c->g->p, MANY_ROWS), scan->cost.rows / TABLE_PARTS))) {
        return false;
    }
    int16_t attribute;
    const CatRelation *r = cost_table(c->g->p, key, &attribute);
    bool may_look_up =
        r == NULL || scan->cost.rows < plan_threshold(c->g->p, MANY_ROWS); /* a small scan saves too little to ask */
    for (uint32_t i = 0; !may_look_up && i < r->n_indexes; i++) {
        for (uint32_t k = 0; k < r->indexes[i].n_keys; k++) {
            may_look_up |= r->indexes[i].columns[k].attnum == attribute;
        }
    }
    return may_look_up;
}

/*
 * A scan of frozen pages tests a hash join's integer keys on their encoded form, and decodes only the rows that pass. That takes a small part
 * of what plain pages cost, and of a look-up for each of those rows.
 */
static double saved_by_key_filter(const Choice *c, const JoinTree *probe)
{
    enum { ROWS_MIN = 10000 };
    const Planner *p = c->g->p;
    if (probe->method != JOIN_LEAF || c->tie.integer_key == NULL) {
        return 0;
    }
    const Physical *scan = c->g->v[join_first(probe->leaves)].plan;
    if (scan->kind != PHYSICAL_SEQ_SCAN) {
        return saved_in_subquery(c, probe, probe == c->left ? c->right : c->left);
    }
    if (suits_lookups(c, scan, integer_key_of(c, probe))) {
        /* On any page, the first key that rejects a row spares it the others. */
        const double rejected = scan->cost.rows - c->rows;
        return rejected < plan_threshold(p, ROWS_MIN) ? 0
                                                      : rejected * (c->tie.n_keys - 1) * p->settings->cpu_operator_cost;
    }
    const double skipped = cost_frozen_share(scan->u.scan.relation) * facts_fraction(1 - c->rows / scan->cost.rows);
    const double probing = scan->cost.rows * c->tie.n_keys * p->settings->cpu_operator_cost;
    return skipped * (scan->cost.total * (1 - COST_FROZEN_SCAN) + probing);
}

static void consider_hash(const Choice *c)
{
    const Planner *p = c->g->p;
    const uint32_t n = c->tie.n_keys;
    const double off = p->settings->enable_hashjoin ? 0 : COST_DISABLED;
    if (n == 0 && !c->has_extreme) {
        return;
    }
    PhysicalCost cost = join_hash_cost(p, &c->left->cost, &c->right->cost, n);
    cost.total += off;
    const bool filters_left = c->tie.kind == LOGICAL_INNER || c->tie.kind == LOGICAL_SEMI;
    consider_saving(c, JOIN_HASH, cost, filters_left ? saved_by_key_filter(c, c->left) : 0);
    if (c->tie.kind != LOGICAL_INNER && !c->has_extreme) { /* an inner join has its turned pair, too */
        cost = join_hash_cost(p, &c->right->cost, &c->left->cost, n);
        cost.total += off;
        consider_saving(c, JOIN_HASH_TURNED, cost, saved_by_key_filter(c, c->right));
    }
}

/* A side of a merge join: sorted, or read by an index that has the order. */
static Status cost_merge_side(const Choice *c, const JoinTree *side, PhysicalCost *out)
{
    Leaf *leaf = &c->g->v[join_first(side->leaves)];
    const Lookup *l = NULL;
    TRY(side->method == JOIN_LEAF && !leaf->lateral ? lookup(c, leaf, 1, true, &l) : ST_OK);
    *out = join_sorted_cost(c->g->p, &side->cost);
    if (l != NULL && l->found && l->cost.total < out->total) {
        out->startup = l->cost.startup;
        out->total = l->cost.total;
    }
    return ST_OK;
}

/* For all rows, having both sides in order never costs less than a hash table that fits into memory. The first rows come sooner. */
static Status consider_merge(const Choice *c)
{
    const Planner *p = c->g->p;
    const PhysicalCost *a = &c->left->cost;
    const PhysicalCost *b = &c->right->cost;
    bool fits = p->settings->enable_hashjoin &&
                (cost_spill(p, a->rows, a->width) == 0 || cost_spill(p, b->rows, b->width) == 0);
    const bool is_quadratic = c->has_extreme && p->settings->enable_hashjoin;
    if (c->tie.n_keys > 0 && !is_quadratic && (!fits || c->g->first_part < 1)) {
        PhysicalCost left, right;
        TRY(cost_merge_side(c, c->left, &left));
        TRY(cost_merge_side(c, c->right, &right));
        PhysicalCost cost = join_merge_cost(p, &left, &right, c->tie.n_keys);
        cost.total += p->settings->enable_mergejoin ? 0 : COST_DISABLED;
        consider(c, JOIN_MERGE, cost);
    }
    return ST_OK;
}

/* No index scan costs less than this: most pairs need no closer look. */
static bool may_pay(const Choice *c, double left_total, double loops)
{
    const PlanSettings *s = c->g->p->settings;
    return c->io->leaves == 0 || c->g->first_part < 1 ||
           left_total + loops * COST_DESCENT * s->cpu_operator_cost - c->left->saved - c->right->saved + c->risk <
               price(c->g, &c->io->cost, c->io->saved, c->io->risk);
}

/* What a look-up costs that ends at its first row. The rows that pass are rarely spread evenly among those it reads. */
static PhysicalCost until_first_row(const PhysicalCost *whole)
{
    enum { CAUTION = 2 };
    PhysicalCost first = *whole;
    if (whole->rows > CAUTION) {
        const double part = (whole->total - whole->startup) * CAUTION / whole->rows;
        first.total = fmin(whole->total, whole->startup + COST_LOOKUP + COST_FETCH + part);
        first.rows = 1;
    }
    return first;
}

/* What a run of the right side costs in the mean, if a cache saves all but `part` of them. */
static PhysicalCost mean_run(const PhysicalCost *run, double part)
{
    PhysicalCost mean = *run;
    mean.total = part * run->total + (1 - part) * fmin(run->total, COST_MEMO_PROBE + COST_TURN);
    mean.startup = fmin(mean.startup, mean.total);
    return mean;
}

/* Returns what part of the look-ups their cache leaves. It counts only for a single key whose values ANALYZE has counted. */
static double part_of_lookups(const Choice *c)
{
    const Planner *p = c->g->p;
    const double rows = c->left->cost.rows * c->g->first_part;
    if (c->tie.n_keys != 1 || c->tie.n_others > 0 || rows < 2 || !p->settings->enable_memoize ||
        !p->plan->statement->read_only || join_leaf_restarts(&c->g->v[join_first(c->right->leaves)])) {
        return 1;
    }
    const Expr *key = join_without_relabel(c->tie.key->cond->args[(c->tie.key->sides[1] & c->left->leaves) != 0]);
    if (key->kind != EXPR_COLUMN || facts_of(p, key, rows, false).s == NULL) {
        return 1;
    }
    const double part = cost_groups(p, &key, 1, rows) / rows;
    return 2 * part <= 1 ? part : 1;
}

/* A scan of frozen pages has its measured price, so the look-ups that compete with it cost no less than theirs. */
static void consider_loop(const Choice *c, JoinMethod method, const PhysicalCost *keys, const PhysicalCost *each)
{
    const Physical *scan = c->g->v[join_first((method == JOIN_LOOKUP ? c->right : c->left)->leaves)].plan;
    const double frozen = scan->kind == PHYSICAL_SEQ_SCAN ? cost_frozen_share(scan->u.scan.relation) : 0;
    const double more = frozen * keys->rows * fmax(0, COST_LOOKUP + each->rows * COST_FETCH - each->total);
    PhysicalCost one = *each;
    if (c->tie.boxes != NULL && c->tie.n_keys == 0) { /* at the prices of boxes_total, which it competes with */
        one.total = one.startup + COST_BOX_LOOKUP + join_unfiltered_rows(c->g->p, &c->g->v[join_first(c->right->leaves)]) *
                                                        c->tie.boxes->selectivity * COST_BOX_FETCH;
    }
    if (method == JOIN_LOOKUP && needs_one_partner(c) && !c->has_extreme) {
        one = until_first_row(&one);
    }
    if (method == JOIN_LOOKUP) {
        one = mean_run(&one, part_of_lookups(c));
    }
    consider_saving(c, method, join_loop_cost(c->g->p, keys, &one, true, 0), -more);
}

/* Considers a semi join that looks up each distinct value of its right side in its left leaf. */
static Status consider_values(const Choice *c)
{
    Group *g = c->g;
    const JoinTree *a = c->left, *b = c->right;
    if (c->tie.kind != LOGICAL_SEMI || a->method != JOIN_LEAF || c->tie.n_keys == 0 || c->tie.n_others > 0 ||
        !may_pay(c, b->cost.total, b->cost.rows)) {
        return ST_OK;
    }
    const Lookup *l;
    PhysicalCost values = b->cost;
    values.total += b->cost.rows * c->tie.n_keys * g->p->settings->cpu_operator_cost;
    TRY(lookup(c, &g->v[join_first(a->leaves)], b->cost.rows, false, &l));
    if (l->found) {
        consider_loop(c, JOIN_VALUES, &values, &l->cost);
    }
    return ST_OK;
}

static Status consider_lookups(const Choice *c)
{
    Group *g = c->g;
    const JoinTree *a = c->left;
    const JoinTree *b = c->right;
    const Lookup *l;
    /* Without a join condition each look-up would find the same rows, and a lateral function would run for them again. */
    const bool repeats_named_rows = c->tie.n_keys + c->tie.n_others == 0 && (b->leaves & g->named) != 0;
    if (b->method == JOIN_LEAF && !repeats_named_rows && may_pay(c, a->cost.total, a->cost.rows)) {
        TRY(lookup(c, &g->v[join_first(b->leaves)], fmax(1, a->cost.rows * g->first_part), false, &l));
        if (l->found) {
            consider_loop(c, JOIN_LOOKUP, &a->cost, &l->cost);
        }
    }
    return ST_OK;
}

/* The loop sorts its kept rows, and a left row then sees those of its range and a page more (exec/join/band.h). */
static double band_total(const Choice *c)
{
    enum { PAGE_ROWS = 128, RANGES_IN_ALL = 200 };
    const PhysicalCost *left = &c->left->cost;
    PhysicalCost near = join_sorted_cost(c->g->p, &c->right->cost);
    near.rows = PAGE_ROWS + near.rows / RANGES_IN_ALL;
    return join_loop_cost(c->g->p, left, &near, false, c->tie.n_keys + c->tie.n_others).total;
}

/* The same by an R-tree (exec/join/box_search.h). An operand of the kept side is computed again for each pair. */
static double boxes_total(const Choice *c)
{
    const Edge *e = c->tie.boxes;
    const PhysicalCost *left = &c->left->cost, *right = &c->right->cost;
    const Expr *kept = e->cond->args[(e->boxes[1] & c->right->leaves) != 0];
    const bool is_computed = kept->kind != EXPR_COLUMN;
    const CatStatistics *known = facts_of(c->g->p, kept, 1, true).s; /* The type does not tell a point from a country. */
    const double spill = cost_spill(c->g->p, right->rows, right->width + (known != NULL ? known->width : 0));
    const double pairs = left->rows * right->rows * e->selectivity;
    return left->total + right->total + right->rows * COST_BOX_ROW + spill +
           left->rows * (spill > 0 ? COST_BOX_LOOKUP : COST_BOX_PROBE) + pairs * (is_computed ? COST_BOX_ROW : COST_PAIR);
}

/*
 * Sides of one row each make a loop without an equality look free, but it takes quadratic time if both estimates are wrong. The price of
 * that risk has equalities joined first where there is a choice.
 */
static double risk_of_all_pairs(const Choice *c)
{
    const bool has_choice = c->g->n > 2 && c->tie.kind == LOGICAL_INNER;
    const bool lacks_key = c->tie.n_keys == 0 && c->tie.n_others > 0;
    return has_choice && lacks_key ? COST_JOIN_WITHOUT_KEY * c->g->p->settings->cpu_tuple_cost : 0;
}

/* A row has one partner at most if the equalities bind a unique key of a leaf whose rows the other side does not repeat. */
static void bound_by_keys(Choice *c)
{
    const JoinTree *a = c->left, *b = c->right;
    JoinTree *t = c->io;
    c->pairs_max = HUGE_VAL;
    if ((c->tie.unique & b->once) != 0 || c->tie.kind == LOGICAL_SEMI || c->tie.kind == LOGICAL_ANTI) {
        t->once |= a->once;
        c->pairs_max = a->cost.rows;
    }
    if ((c->tie.unique & a->once) != 0) {
        t->once |= b->once;
        c->pairs_max = fmin(c->pairs_max, b->cost.rows + (c->tie.kind == LOGICAL_INNER || c->tie.kind == LOGICAL_SEMI ? 0 : a->cost.rows));
    }
    t->rows_max = t->leaves == 0 || c->pairs_max < t->rows_max ? c->pairs_max : t->rows_max;
}

/* A set of leaves has the same rows in whatever order it is joined: the highest estimate of any order, within the lowest bound. */
static void estimate_rows(Choice *c)
{
    const Tie *tie = &c->tie;
    const JoinTree *a = c->left, *b = c->right;
    const LogicalJoinKind like = tie->wants_unmatched ? LOGICAL_ANTI : tie->kind;
    JoinTree *t = c->io;
    bound_by_keys(c);
    const double rows = tie->above * joined_rows(like, a->cost.rows, b->cost.rows, tie->selectivity);
    c->rows = fmax(1, fmin(fmax(rows, t->cost.rows), t->rows_max));
    t->cost.total -= c->rows < t->cost.rows ? (t->cost.rows - c->rows) * c->g->p->settings->cpu_tuple_cost : 0;
    t->cost.total = fmax(t->cost.total, t->cost.startup); /* it may have been priced for fewer rows */
    t->cost.rows = c->rows;
    if (c->g->weighs_risk) {
        const double least = tie->n_keys > 0 ? tie->least : sqrt(tie->selectivity);
        const double part = c->pairs_max < HUGE_VAL || least > tie->selectivity ? least : tie->selectivity;
        const double cautious = like == LOGICAL_ANTI ? a->cautious : joined_rows(like, a->cautious, b->cautious, part);
        t->cautious = cautious > t->cautious ? cautious : t->cautious;
        c->risk = join_risk(c->g, a) + join_risk(c->g, b);
    }
}

Status join_price_values(Group *g, const JoinTree *left, const JoinTree *right, JoinTree *io)
{
    Choice c = {.g = g, .left = left, .right = right, .tie = tie(g, left, right), .io = io};
    estimate_rows(&c);
    return consider_values(&c);
}

/* May the join's conditions go into a right side that runs for each left row anyway? */
static bool may_push_into(const Choice *c, const Leaf *dependent)
{
    return c->tie.n_keys + c->tie.n_others > 0 && !dependent->for_each_row && trial_is_repeatable(dependent->rel);
}

static Status consider_dependent(const Choice *c, const Leaf *dependent)
{
    const double part = join_part_of_runs(c->g->p, dependent, c->left->cost.rows * c->g->first_part);
    const PhysicalCost run = mean_run(&c->right->cost, part);
    consider(c, JOIN_LOOP, join_loop_cost(c->g->p, &c->left->cost, &run, true, c->tie.n_keys + c->tie.n_others));
    return may_push_into(c, dependent) ? consider_lookups(c) : ST_OK;
}

Status join_price(Group *g, const JoinTree *left, const JoinTree *right, JoinTree *io)
{
    const Planner *p = g->p;
    Choice c = {.g = g, .left = left, .right = right, .tie = tie(g, left, right), .io = io};
    estimate_rows(&c);
    if (right->method == JOIN_LEAF && join_leaf_restarts(&g->v[join_first(right->leaves)])) {
        return consider_dependent(&c, &g->v[join_first(right->leaves)]);
    }
    if (!g->keeps_order) { /* a hash join that goes to files loses the order */
        PhysicalExtreme extreme = {0};
        if (c.tie.n_others > 0) {
            TRY(join_find_extreme(g, left->leaves, right->leaves, &extreme));
        }
        /* Without an equality all rows have one key. A loop can sort its rows for a single comparison. */
        c.has_extreme = c.tie.n_keys > 0 ? extreme.n > 0 : extreme.decides && c.tie.n_ranges == 0;
        consider_hash(&c);
        TRY(consider_merge(&c));
    }
    if (p->settings->enable_nestloop) {
        TRY(consider_lookups(&c));
    }
    if (g->must_stop_early && io->method == JOIN_LOOKUP) { /* A loop over kept rows reads them all first. */
        return ST_OK;
    }
    if (p->settings->enable_nestloop && !g->keeps_order) {
        TRY(consider_values(&c));
    }
    PhysicalCost loop = join_loop_cost(p, &left->cost, &right->cost, false, c.tie.n_keys + c.tie.n_others);
    if (c.tie.n_ranges > 1) {
        loop.total = fmin(loop.total, band_total(&c));
    }
    if (c.tie.boxes != NULL) {
        loop.total = fmin(loop.total, boxes_total(&c));
    }
    loop.total += risk_of_all_pairs(&c);
    loop.total += p->settings->enable_nestloop ? 0 : COST_DISABLED;
    consider(&c, JOIN_LOOP, loop);
    return ST_OK;
}
