/*
 * plan/join/join_extreme.c: joins that ask only whether a row has a partner, on an equality and an inequality (see
 * join_extreme.h). A left join is one of them if a filter keeps only its rows without a partner.
 */
#include "plan/join/join_extreme.h"

#include "plan/facts.h"
#include "plan/join/join.h"
#include "plan/order.h"

/* Returns whether the column is one of the table that is the whole leaf. */
static bool is_of_own_table(const Planner *p, const Leaf *leaf, ColumnId id)
{
    const Rel *r = leaf->rel->kind == LOGICAL_FILTER ? leaf->rel->left : leaf->rel;
    return r->kind == LOGICAL_SCAN && plan_column(p, id)->producer == r->l;
}

/* ---- left joins that are anti joins ---- */

static bool is_column(void *column, ColumnId id)
{
    return id == *(const ColumnId *)column;
}

/* The children of a table may lack its constraint. */
static bool is_declared_not_null(const Planner *p, const Leaf *leaf, const Expr *column)
{
    int16_t attribute = 0;
    const CatRelation *table = cost_table(p, column, &attribute);
    if (table == NULL || attribute <= 0 || !is_of_own_table(p, leaf, column->u.column)) {
        return false;
    }
    const LogicalScan *scan = &plan_column(p, column->u.column)->producer->u.scan;
    return table->columns[attribute - 1].not_null && !scan->past && (scan->hierarchy == NULL || table->kind == 'p');
}

/* Returns whether the leaf's column has a value in every row that its join pairs. */
static bool is_set_in_partners(const Group *g, uint32_t leaf, const Expr *column)
{
    ColumnId id = column->u.column;
    bool is_set = is_declared_not_null(g->p, &g->v[leaf], column);
    for (uint32_t i = 0; i < g->edges.n && !is_set; i++) {
        is_set = g->edges.v[i].owner == leaf + 1 && expr_rejects_nulls(g->edges.v[i].cond, is_column, &id);
    }
    return is_set;
}

static bool has_volatile_edge(const Group *g, uint32_t leaf)
{
    bool has = false;
    for (uint32_t i = 0; i < g->edges.n; i++) {
        has |= g->edges.v[i].owner == leaf + 1 && (g->edges.v[i].cond->facts & EXPR_HAS_VOLATILE) != 0;
    }
    return has;
}

void join_find_anti_joins(Group *g)
{
    for (const Edge *e = g->edges.v; e != NULL && e < g->edges.v + g->edges.n; e++) {
        const bool asks_for_null =
            e->cond->kind == EXPR_NULL_TEST && e->cond->op == 0 && e->cond->args[0]->kind == EXPR_COLUMN;
        if (!asks_for_null || e->owner != 0 || e->leaves == 0) {
            continue;
        }
        const uint32_t leaf = join_first(e->leaves);
        Leaf *l = &g->v[leaf];
        l->unmatched_only |= l->kind == LOGICAL_LEFT && trial_is_repeatable(l->rel) && !has_volatile_edge(g, leaf) &&
                             is_set_in_partners(g, leaf, e->cond->args[0]);
    }
}

/* ---- conditions that the best row decides ---- */

typedef struct Sides {
    const Group *g;
    uint64_t left, right;
} Sides;

/* A comparison of a column of the right side with a value of the left one. */
typedef struct Operands {
    const Expr *column; /* NULL: they are no such pair */
    const Expr *value;
    bool is_turned; /* the value is written first */
} Operands;

/* Returns the column by whose order the operand is compared under this collation, or NULL if it is computed. */
static const Expr *ordered_column(const Expr *operand, const void *collator)
{
    while (operand->kind == EXPR_CALL && operand->op == EXPR_FORM_REP) {
        operand = operand->args[0];
    }
    operand = join_without_relabel(operand);
    const bool suits =
        operand->kind == EXPR_COLUMN && operand->type.collator == collator && type_compare(&operand->type) != NULL;
    return suits ? operand : NULL;
}

static Status operands_of(const Sides *s, const Expr *a, const Expr *b, const void *collator, Operands *out)
{
    uint64_t leaves[2];
    TRY(join_leaves_of(s->g, a, &leaves[0]));
    TRY(join_leaves_of(s->g, b, &leaves[1]));
    *out = (Operands){.is_turned = (leaves[0] & s->left) != 0};
    if (join_is_between(leaves, s->left, s->right)) {
        out->column = ordered_column(out->is_turned ? b : a, collator);
        out->value = out->is_turned ? a : b;
    }
    return ST_OK;
}

static Status operands_of_call(const Sides *s, const Expr *call, Operands *out)
{
    return operands_of(s, call->args[0], call->args[1], call->u.call->call.args[0].collator, out);
}

/* Returns whether the operands are a pair and there is room for them. */
static bool add_column(PhysicalExtreme *x, const Operands *o, bool first_is_greater)
{
    if (o->column == NULL || x->n == EXTREME_COLUMNS_MAX) {
        return false;
    }
    x->columns[x->n++] = (ExtremeColumn){.column = o->column, .is_greatest = first_is_greater != o->is_turned};
    return true;
}

/* Adds the column of `e` if that is a comparison of the sides by <, <=, >= or >. Otherwise out->column is NULL. */
static Status add_comparison(const Sides *s, const Expr *e, PhysicalExtreme *io, Operands *out)
{
    const int strategy = join_comparison(e);
    *out = (Operands){0};
    if (strategy != 0 && strategy != STRATEGY_EQUAL) {
        TRY(operands_of_call(s, e, out));
    }
    if (!add_column(io, out, strategy > STRATEGY_EQUAL)) {
        out->column = NULL;
    }
    return ST_OK;
}

static Status add_row_comparison(const Sides *s, const Expr *e, PhysicalExtreme *io, bool *out_decides)
{
    const uint32_t n = e->nargs / 2;
    *out_decides = true;
    for (uint32_t i = 0; i < n && *out_decides; i++) {
        Operands o = {0};
        const void *collator = e->args[i]->type.collator;
        if (e->args[n + i]->type.collator == collator) {
            TRY(operands_of(s, e->args[i], e->args[n + i], collator, &o));
        }
        *out_decides = add_column(io, &o, e->op == EXPR_ROW_GE || e->op == EXPR_ROW_GT);
    }
    return ST_OK;
}

/* Sets *out if `e` says that the operands `tied` are equal. */
static Status is_tie(const Sides *s, const Expr *e, const Operands *tied, bool *out)
{
    Operands o = {0};
    if (join_comparison(e) == STRATEGY_EQUAL) {
        TRY(operands_of_call(s, e, &o));
    }
    *out = o.column != NULL && o.column->u.column == tied->column->u.column;
    return *out ? expr_equal(o.value, tied->value, s->g->p->cx->err, out) : ST_OK;
}

static Status add_order(const Sides *s, const Expr *e, PhysicalExtreme *io, bool *out_decides);

/* Handles a > x OR (a = x AND b > y). Of any other OR, an arm that is a comparison still tells a good first try. */
static Status add_tie_breaker(const Sides *s, const Expr *e, PhysicalExtreme *io, bool *out_decides)
{
    Operands first = {0};
    uint32_t arm = 0;
    while (arm < e->nargs && first.column == NULL) {
        TRY(add_comparison(s, e->args[arm++], io, &first));
    }
    const Expr *other = first.column != NULL && e->nargs == 2 ? e->args[2 - arm] : NULL;
    for (uint32_t i = 0; other != NULL && other->kind == EXPR_AND && other->nargs == 2 && i < 2; i++) {
        bool is_tied;
        TRY(is_tie(s, other->args[i], &first, &is_tied));
        if (is_tied) {
            return add_order(s, other->args[1 - i], io, out_decides);
        }
    }
    return ST_OK;
}

/* Appends the columns by which `e` orders right rows. *out_decides says whether it depends on that order alone. */
static Status add_order(const Sides *s, const Expr *e, PhysicalExtreme *io, bool *out_decides)
{
    *out_decides = false;
    if (e->kind == EXPR_OR) {
        return add_tie_breaker(s, e, io, out_decides);
    }
    if (e->kind == EXPR_ROW_COMPARE) {
        return add_row_comparison(s, e, io, out_decides);
    }
    Operands o;
    TRY(add_comparison(s, e, io, &o));
    *out_decides = o.column != NULL;
    return ST_OK;
}

/* Sets *out if `e` is <> between the sides, as the negation of the equality of their order. */
static Status find_unequal(const Sides *s, const Expr *e, PhysicalExtreme *out)
{
    const OperRow *op = e->kind == EXPR_CALL && e->nargs == 2 ? oper_by_oid(e->u.call->oper) : NULL;
    const OperRow *negator = op != NULL ? oper_by_oid(op->negator) : NULL;
    if (negator == NULL || join_strategy(negator, e) != STRATEGY_EQUAL) {
        return ST_OK;
    }
    Operands o;
    TRY(operands_of_call(s, e, &o));
    out->decides = out->is_unequal = add_column(out, &o, true);
    return ST_OK;
}

/* ---- keys that repeat ---- */

/* Returns whether ANALYZE has found that no value of `key`, which is of the side `leaves`, has many rows there. */
static bool has_few_rows_each(const Group *g, uint64_t leaves, const Expr *key)
{
    enum { FEW_ROWS = 64, SAMPLED_ONE_IN = 2000 }; /* a rarer value may be among the common ones by chance */
    key = join_without_relabel(key);
    if (!join_is_lone(leaves) || key->kind != EXPR_COLUMN ||
        !is_of_own_table(g->p, &g->v[join_first(leaves)], key->u.column)) {
        return false;
    }
    const double rows = cost_base_rows(g->p, key), few = plan_threshold(g->p, FEW_ROWS);
    const Facts f = facts_of(g->p, key, rows, true);
    const double commonest = f.common.n > 0 ? facts_common_fraction(&f, 0) : 0;
    return f.unique ||
           (f.s != NULL && rows <= few * f.distinct && (commonest * rows <= few || commonest * SAMPLED_ONE_IN < 1));
}

/* Returns whether the equality `key` of the two sides leaves only a few pairs for each row of one of them. */
static bool leaves_few_pairs(const Sides *s, const Edge *key)
{
    const bool is_turned = (key->sides[0] & s->right) != 0;
    return has_few_rows_each(s->g, s->left, key->cond->args[is_turned]) ||
           has_few_rows_each(s->g, s->right, key->cond->args[!is_turned]);
}

Status join_find_extreme(const Group *g, uint64_t left, uint64_t right, PhysicalExtreme *out)
{
    const Sides s = {g, left, right};
    const Leaf *leaf = join_needy(g, right);
    *out = (PhysicalExtreme){0};
    if (leaf == NULL || !join_needs_one_partner(leaf)) {
        return ST_OK;
    }
    PhysicalExtreme x = {0};
    const Expr *other = NULL;
    uint64_t classes = 0;
    uint32_t next = 0, n_others = 0;
    for (const Edge *e; (e = join_next_edge(g, left, right, true, &next, &classes)) != NULL;) {
        if (join_is_above(e, true)) {
            continue;
        }
        const bool is_key = join_is_between(e->sides, left, right);
        if ((e->cond->facts & EXPR_HAS_VOLATILE) || (is_key && leaves_few_pairs(&s, e))) {
            return ST_OK;
        }
        if (!is_key) {
            other = e->cond;
            n_others++;
            if (x.n == 0) {
                TRY(add_order(&s, other, &x, &x.decides));
            }
        }
    }
    if (x.n == 0 && n_others == 1) {
        TRY(find_unequal(&s, other, &x));
    }
    x.decides &= n_others == 1;
    *out = x;
    return ST_OK;
}

Status join_add_extreme(const Group *g, const JoinTree *t, const JoinKeys *keys, Physical *hash)
{
    PhysicalExtreme x;
    ASSERT(hash->kind == PHYSICAL_HASH_JOIN && !hash->u.join.right_only);
    if (keys->rest.n == 0) {
        return ST_OK;
    }
    TRY(join_find_extreme(g, t->left->leaves, t->right->leaves, &x));
    if (x.n == 0) {
        return ST_OK;
    }
    x.decides &= keys->rest.n == 1; /* An equality that is not hashed is a condition too. */
    x.is_unequal &= x.decides;
    hash->u.join.extreme = arena_copy(g->p->b.arena, &x, sizeof x);
    return hash->u.join.extreme != NULL ? ST_OK : plan_nomem(g->p);
}
