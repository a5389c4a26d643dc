/*
 * plan/selectivity.c: which part of the rows satisfies a condition.
 *
 * Key idea: expr_index_bound says what a condition tells about a column, whatever way it was written; what ANALYZE found about the
 * column (facts.c) answers how many rows are like that. Where nobody has looked, PostgreSQL's guesses do.
 */
#include "expr/fold.h"
#include "os/thread.h"
#include "plan/box_condition.h"
#include "plan/estimate/estimate.h"
#include "plan/guards.h"
#include "plan/joint.h"
#include "plan/sample.h"

static const double range_default = 0.005;
static const double unknown_default = 0.005; /* IS NULL */

/* ---- conditions ---- */

static bool is_cast(const Expr *e)
{
    return e->kind == EXPR_COLLATE || (e->kind == EXPR_CALL && e->nargs == 1 && e->op >= EXPR_FORM_CAST_EXPLICIT);
}

static const Expr *table_column(const Planner *p, const Expr *e)
{
    int16_t attribute;
    while (is_cast(e)) {
        e = e->args[0]; /* expr_index_bound knows which casts do not matter */
    }
    return cost_table(p, e, &attribute) != NULL || cost_base_rows(p, e) > 0 ? e : NULL;
}

static const Expr *indexed_expression(const Planner *p, const Expr *e)
{
    IndexedFacts facts;
    for (; !estimate_indexed(p, e, &facts); e = e->args[0]) {
        if (!is_cast(e)) {
            return NULL;
        }
    }
    return e;
}

const Expr *cost_subject(const Planner *p, const Expr *e)
{
    const Expr *indexed = indexed_expression(p, e);
    return indexed != NULL ? indexed : table_column(p, e);
}

const Expr *cost_compared_column(const Planner *p, const Expr *e)
{
    const Expr *column = e->nargs > 0 ? table_column(p, e->args[0]) : NULL;
    return column == NULL && e->nargs > 1 ? table_column(p, e->args[1]) : column;
}

bool cost_find_bound(const Planner *p, const Expr *e, ExprBound *out)
{
    for (uint32_t i = 0; i < e->nargs && i < 2; i++) {
        const Expr *column = table_column(p, e->args[i]);
        bool found = false;
        Status st = column != NULL ? expr_index_bound(&p->b, e, column->u.column, NULL, NULL, &found, out) : ST_OK;
        if (st != ST_OK) {
            *p->failed = st;
        } else if (found) {
            return true;
        }
    }
    return false;
}

/* Finds the bound that `e` gives an indexed expression. The expression stands in out->column. */
static bool find_indexed_bound(const Planner *p, const Expr *e, ExprBound *out)
{
    for (uint32_t i = 0; i < e->nargs && i < 2; i++) {
        const Expr *key = indexed_expression(p, e->args[i]), *plain = NULL;
        bool found = false;
        Status st = key != NULL ? index_condition(p, e, key, &plain) : ST_OK;
        if (st == ST_OK && key != NULL) {
            st = expr_index_bound(&p->b, plain, INDEX_KEY_COLUMN, NULL, NULL, &found, out);
        }
        if (st != ST_OK) {
            *p->failed = st;
        } else if (found) {
            out->column = key;
            return true;
        }
    }
    return false;
}

static double bound_selectivity(const Planner *p, const Expr *e, const ExprBound *b, double rows)
{
    Facts f = facts_of(p, b->column, rows, b->kind != EXPR_BOUND_EQ && b->kind != EXPR_BOUND_IN);
    const Expr *value = guard_bound(p, &f, b);
    p->plan->n_guesses += f.s == NULL;
    switch (b->kind) {
    case EXPR_BOUND_EQ: return facts_equality(p, &f, b->column, value);
    case EXPR_BOUND_LT:
    case EXPR_BOUND_LE: return facts_inequality(p, &f, b->column, value, false, b->kind == EXPR_BOUND_LE);
    case EXPR_BOUND_GT:
    case EXPR_BOUND_GE: return facts_inequality(p, &f, b->column, value, true, b->kind == EXPR_BOUND_GE);
    case EXPR_BOUND_IN: return facts_membership(p, &f, b->column, value);
    case EXPR_BOUND_PREFIX: return facts_similarity(p, &f, strview_str(&e->args[1]->u.value->str));
    case EXPR_BOUND_NULL: return f.s != NULL ? f.nulls : unknown_default;
    case EXPR_BOUND_NOT_NULL: return 1 - (f.s != NULL ? f.nulls : unknown_default);
    }
    return 0.5;
}

/* LIKE or ILIKE with nothing but %, as an empty search box makes it. */
static bool matches_everything(const OperRow *op, const Expr *e)
{
    if (strstr(op->restrict_fn, "likesel") == NULL || !expr_is_const(e->args[1]) || e->args[1]->u.value == NULL) {
        return false;
    }
    const Str pattern = strview_str(&e->args[1]->u.value->str);
    size_t n = 0;
    while (n < pattern.len && pattern.p[n] == '%') {
        n++;
    }
    return n > 0 && n == pattern.len;
}

/*
 * In a join, the values of the smaller table tend to divide the space among them, as districts do. A search is for what
 * fits on a map or in a list, unless a sample shows more.
 */
static double boxes_selectivity(const Planner *p, const Expr *e, double rows)
{
    const double found = 50;
    if (!(e->args[0]->facts & e->args[1]->facts & EXPR_HAS_COLUMN)) {
        return fmin(SELECTIVITY_MATCH, found / fmax(1, rows));
    }
    const double a = cost_base_rows(p, e->args[0]), b = cost_base_rows(p, e->args[1]);
    return fmin(SELECTIVITY_MATCH, a > 0 && b > 0 ? 1 / fmin(a, b) : found / fmax(1, fmax(rows, a + b)));
}

/* Estimates ~<~ and its like as if the column's collation ordered by bytes too. */
static double bytes_selectivity(const Planner *p, const Expr *e, const OperRow *op, double rows)
{
    const bool turned = expr_is_row_free(e->args[0]);
    const Expr *subject = cost_subject(p, e->args[turned]);
    if (subject == NULL || !expr_is_row_free(e->args[!turned])) {
        return SELECTIVITY_INEQUALITY;
    }
    const Facts f = facts_of(p, subject, rows, true);
    return facts_inequality(p, &f, subject, e->args[!turned], (op->name[1] == '>') != turned, op->name[2] == '=');
}

/* NOT of a condition on a column leaves out NULLs as the condition does. */
static double call_selectivity(const Planner *p, const Expr *e, double rows)
{
    const OperRow *op = oper_by_oid(e->u.call->oper);
    if (e->u.call->call.fn != NULL && e->u.call->call.fn->oid == PROC_STARTS_WITH) {
        return SELECTIVITY_MATCH;
    }
    if (op == NULL) {
        return e->nargs == 0 ? 0.5 : SELECTIVITY_INEQUALITY;
    }
    const bool differs = strcmp(op->restrict_fn, "neqsel") == 0;
    const Expr *column = e->nargs == 2 ? cost_subject(p, e->args[0]) : NULL;
    if (differs || strcmp(op->restrict_fn, "eqsel") == 0) {
        Facts f = facts_of(p, e->args[0], rows, false);
        if (column != NULL && expr_is_row_free(e->args[1])) {
            f = facts_of(p, column, rows, false);
            const ExprBound equal = {.kind = EXPR_BOUND_EQ, .column = column, .value = e->args[1]};
            double s = facts_equality(p, &f, column, differs ? guard_negated_bound(p, &f, &equal) : e->args[1]);
            return differs ? facts_fraction(1 - s - f.nulls) : s;
        }
        double s = 1 / fmax(f.distinct, e->nargs > 1 ? cost_distinct(p, e->args[1], rows) : 1);
        return differs ? 1 - s : s;
    }
    if (strncmp(op->restrict_fn, "scalar", 6) == 0) {
        return op->name[0] == '~' ? bytes_selectivity(p, e, op, rows) : SELECTIVITY_INEQUALITY;
    }
    const bool negated = op->name[0] == '!';
    if (matches_everything(op, e)) {
        return negated ? 0 : 1 - facts_of(p, column != NULL ? column : e->args[0], rows, false).nulls;
    }
    const bool like = strcmp(op->restrict_fn, negated ? "nlikesel" : "likesel") == 0;
    if (like && column != NULL && expr_is_const(e->args[1]) && e->args[1]->u.value != NULL) {
        Facts f = facts_of(p, column, rows, false);
        double s = facts_similarity(p, &f, strview_str(&e->args[1]->u.value->str));
        return negated ? facts_fraction(1 - s - f.nulls) : s;
    }
    return negated ? 1 - SELECTIVITY_MATCH : SELECTIVITY_MATCH;
}

/* op ANY or ALL (array); = ANY of a column is a bound. */
static double list_selectivity(const Planner *p, const Expr *e, double rows)
{
    const OperRow *op = oper_by_oid(e->u.call->oper);
    const Expr *column = cost_subject(p, e->args[0]);
    const bool differs = op != NULL && strcmp(op->restrict_fn, "neqsel") == 0;
    if (e->op == 1 && differs && column != NULL) { /* NOT IN */
        Facts f = facts_of(p, column, rows, false);
        const ExprBound list = {.kind = EXPR_BOUND_IN, .column = column, .value = e->args[1]};
        return facts_fraction(1 - f.nulls - facts_membership(p, &f, column, guard_negated_bound(p, &f, &list)));
    }
    return e->op == 0 && !differs ? fmin(1, facts_length(p, e->args[1]) / cost_distinct(p, e->args[0], rows)) : 0.5;
}

/* Rows are ordered by their first fields, but for the few in which those are equal. */
static double row_selectivity(const Planner *p, const Expr *e, double rows)
{
    const bool turned = table_column(p, e->args[0]) == NULL;
    const Expr *column = table_column(p, e->args[turned ? e->nargs / 2 : 0]);
    const Expr *value = e->args[turned ? 0 : e->nargs / 2];
    if (column == NULL || (value->facts & EXPR_HAS_COLUMN)) {
        return SELECTIVITY_INEQUALITY;
    }
    Planner outside = *p; /* a comparison of rows passes security barriers, whatever its types */
    outside.barrier = NULL;
    const Facts f = facts_of(&outside, column, rows, true);
    const bool is_lower = (e->op == EXPR_ROW_GE || e->op == EXPR_ROW_GT) != turned;
    const ExprBound bound = {.kind = is_lower ? EXPR_BOUND_GE : EXPR_BOUND_LE, .column = column, .value = value};
    return facts_inequality(p, &f, column, guard_bound(p, &f, &bound), is_lower, true);
}

/* column IN (SELECT ...) is true for no more values than the subquery has rows. */
static double subplan_selectivity(const Planner *p, const Expr *e, double rows)
{
    const PhysicalSubplan *s = &p->subplans.v[e->u.number];
    const Expr *column = s->hashed ? table_column(p, e->args[0]) : NULL;
    return column != NULL ? fmin(0.5, s->root->cost.rows / cost_distinct(p, column, rows)) : 0.5;
}

/* A boolean column as a condition. */
static double truth(const Planner *p, const Expr *column, double rows)
{
    static const ExprValue yes = {.b = 1};
    const Expr is_true = {.kind = EXPR_CONST, .type = column->type, .u.value = &yes};
    Facts f = facts_of(p, column, rows, false);
    return f.s != NULL ? facts_equality(p, &f, column, &is_true) : 0.5;
}

/* A condition that is no bound of a column. */
static double guess_selectivity(const Planner *p, const Expr *e, double rows)
{
    switch (e->kind) {
    case EXPR_CALL: return box_condition_meets(e) ? boxes_selectivity(p, e, rows) : call_selectivity(p, e, rows);
    case EXPR_FIELDS_TEST:
    case EXPR_NULL_TEST: return e->op ? 1 - unknown_default : unknown_default;
    case EXPR_SUBPLAN: return subplan_selectivity(p, e, rows);
    case EXPR_ROW_COMPARE: return row_selectivity(p, e, rows);
    case EXPR_ANY_ALL: return list_selectivity(p, e, rows);
    case EXPR_DISTINCT: {
        const double s = 1 / fmax(cost_distinct(p, e->args[0], rows), cost_distinct(p, e->args[1], rows));
        return e->op ? s : 1 - s;
    }
    default: return 0.5;
    }
}

/* Comparisons of a plain column and LIKE have formulas that know more than a sample. */
static bool has_formula(const Planner *p, const Expr *e)
{
    static const char *const known[] = {"eqsel", "neqsel", "likesel", "nlikesel"};
    const bool is_operator = (e->kind == EXPR_CALL || e->kind == EXPR_ANY_ALL) && e->nargs == 2;
    const OperRow *op = is_operator && cost_subject(p, e->args[0]) != NULL ? oper_by_oid(e->u.call->oper) : NULL;
    for (size_t i = 0; op != NULL && i < ARRAY_LEN(known); i++) {
        if (strcmp(op->restrict_fn, known[i]) == 0) {
            return true;
        }
    }
    return op != NULL && op->name[0] == '~' && strncmp(op->restrict_fn, "scalar", 6) == 0;
}

/* Returns the operator of `e` if it is one of those that compare two values by their order. */
static const OperRow *comparison_of(const Expr *e)
{
    const OperRow *op = e->kind == EXPR_CALL && e->nargs == 2 ? oper_by_oid(e->u.call->oper) : NULL;
    const bool compares = op != NULL && (strncmp(op->restrict_fn, "scalar", 6) == 0 ||
                                         strcmp(op->restrict_fn, "eqsel") == 0 || strcmp(op->restrict_fn, "neqsel") == 0);
    return compares ? op : NULL;
}

/*
 * Estimates `x = x` and `x = coalesce($1, x)`, by which programs write a filter that may be off. Without the parameter's
 * value it is as likely to be off as on. Returns a negative number for any other condition.
 */
static double reflexive_selectivity(const Planner *p, const Expr *e, double rows)
{
    const OperRow *op = (e->facts & EXPR_HAS_VOLATILE) == 0 ? comparison_of(e) : NULL;
    for (unsigned side = 0; op != NULL && side < 2; side++) {
        const Expr *own = facts_as_varied(e->args[side]), *other = facts_as_varied(e->args[1 - side]);
        const bool is_optional = other->kind == EXPR_COALESCE;
        const Expr *last = is_optional ? facts_as_varied(other->args[other->nargs - 1]) : other;
        const bool is_same = is_optional ? last->hash == own->hash : e->args[0]->hash == e->args[1]->hash;
        if (is_same && (own->facts & EXPR_HAS_COLUMN) != 0) {
            const bool holds = strchr(op->name, '=') != NULL;
            const double when_off = holds ? 1 - facts_of(p, own, rows, true).nulls : 0;
            return is_optional ? (when_off + call_selectivity(p, e, rows)) / 2 : when_off;
        }
    }
    return -1;
}

static double computed_selectivity(const Planner *p, const Expr *e, double rows)
{
    double known = reflexive_selectivity(p, e, rows);
    if (known < 0) {
        known = estimate_contents(p, e);
    }
    if (known >= 0) {
        return known;
    }
    const Sampled *sampled = has_formula(p, e) ? NULL : sample_of(p, e, rows);
    const double guess = guess_selectivity(p, e, rows);
    p->plan->n_guesses += sampled == NULL;
    return sampled != NULL ? facts_fraction(sampled->holds + fmin(sampled->unseen, guess)) : guess;
}

/* A column of a subquery may have turned out to be a constant. */
static const Expr *folded_if_constant(const Planner *p, const Expr *e)
{
    const Expr *folded = e;
    if (e->nargs > 0 && (e->facts & ~(unsigned)EXPR_HAS_LEAK) == 0) {
        const Status st = expr_fold(&p->b, NULL, e, &folded);
        *p->failed = st != ST_OK ? st : *p->failed;
    }
    return folded;
}

double cost_scaled(const Planner *p, double part)
{
    return fmin(1, part * p->settings->estimate_scale);
}

double cost_selectivity(const Planner *p, const Expr *e, double rows)
{
    double s;
    ExprBound b;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return 0.5;
    }
    e = folded_if_constant(p, e);
    switch (e->kind) {
    case EXPR_CONST: return expr_is_true(e) ? 1 : 0;
    case EXPR_COLUMN: return truth(p, e, rows);
    case EXPR_AND: {
        Exprs all = {(const Expr **)(uintptr_t)e->args, e->nargs, e->nargs};
        return cost_conditions(p, &all, rows);
    }
    case EXPR_OR:
        s = 0;
        for (uint32_t i = 0; i < e->nargs; i++) {
            double one = cost_selectivity(p, e->args[i], rows);
            s = s + one - s * one;
        }
        return s;
    case EXPR_NOT: return 1 - cost_selectivity(p, e->args[0], rows);
    case EXPR_BOOL_TEST:
        s = e->op == EXPR_IS_UNKNOWN || e->op == EXPR_IS_NOT_UNKNOWN ? 1 - unknown_default
                                                                     : cost_selectivity(p, e->args[0], rows);
        return e->op == EXPR_IS_TRUE || e->op == EXPR_IS_NOT_FALSE || e->op == EXPR_IS_NOT_UNKNOWN ? s : 1 - s;
    default: break;
    }
    const bool is_bound = find_indexed_bound(p, e, &b) || cost_find_bound(p, e, &b);
    return is_bound ? bound_selectivity(p, e, &b, rows) : computed_selectivity(p, e, rows);
}

/* ---- several conditions ---- */

typedef enum RangeSide { SIDE_UPPER, SIDE_LOWER, SIDE_EQUAL, SIDE_NONE } RangeSide;

/* The comparisons of one thing with values. */
typedef struct Range {
    const Expr *subject;
    double sides[SIDE_NONE]; /* the least selectivity of each kind; 0 = none yet */
    const Expr *bounds[SIDE_NONE]; /* what the subject is compared with there; NULL = a row */
} Range;

static RangeSide range_side(const Expr *e, const Expr **out_subject)
{
    const OperRow *op = comparison_of(e);
    if (op == NULL && e->kind != EXPR_ROW_COMPARE) {
        return SIDE_NONE;
    }
    const bool turned = expr_is_row_free(e->args[0]);
    *out_subject = e->args[turned ? e->nargs / 2 : 0];
    if (op == NULL) {
        return (e->op == EXPR_ROW_LT || e->op == EXPR_ROW_LE) != turned ? SIDE_UPPER : SIDE_LOWER;
    }
    if (strncmp(op->restrict_fn, "scalar", 6) == 0) {
        return (strchr(op->name, '<') != NULL) != turned ? SIDE_UPPER : SIDE_LOWER;
    }
    return strcmp(op->name, "=") == 0 && expr_is_row_free(e->args[!turned]) ? SIDE_EQUAL : SIDE_NONE;
}

static bool is_aggregate(const Planner *p, const Expr *e)
{
    const Column *c = e->kind == EXPR_COLUMN ? plan_column(p, e->u.column) : NULL;
    return c != NULL && c->producer != NULL && c->producer->kind == LOGICAL_AGGREGATE &&
           c->index >= c->producer->u.aggregate.keys.n;
}

double cost_range(const double sides[2], double nulls)
{
    const double s = sides[0] + sides[1] - 1 + nulls;
    const bool unknown = sides[0] == SELECTIVITY_INEQUALITY || sides[1] == SELECTIVITY_INEQUALITY;
    return unknown || s < -0.01 ? range_default : fmax(s, 1e-10);
}

/* Beside an equality, the other comparisons keep all of its rows or none. */
static double range_selectivity(const Planner *p, const Range *r, double rows)
{
    const double upper = r->sides[SIDE_UPPER], lower = r->sides[SIDE_LOWER];
    if (r->sides[SIDE_EQUAL] > 0) {
        return r->sides[SIDE_EQUAL];
    }
    if (upper == 0 || lower == 0) {
        return upper + lower;
    }
    if (is_aggregate(p, r->subject)) { /* A range of counts or sums is rarely a narrow one. */
        return upper * lower;
    }
    const double s = cost_range(r->sides, facts_of(p, r->subject, rows, true).nulls);
    const Expr *from = r->bounds[SIDE_LOWER], *to = r->bounds[SIDE_UPPER];
    if (upper != SELECTIVITY_INEQUALITY || lower != SELECTIVITY_INEQUALITY || from == NULL || to == NULL) {
        return s;
    }
    const double by_width = estimate_by_width(p, r->subject, from, to);
    return by_width > 0 ? by_width : s;
}

/* Conditions are taken to be independent of each other, but for the comparisons of one thing with values. */
double cost_independent(const Planner *p, const Exprs *conds, uint64_t left_out, double rows)
{
    enum { RANGES_MAX = 16 };
    Range ranges[RANGES_MAX];
    uint32_t n = 0;
    double s = 1;
    for (uint32_t i = 0; i < conds->n; i++) {
        if (joint_has(left_out, i)) {
            continue;
        }
        const Expr *subject = NULL;
        const RangeSide side = range_side(conds->v[i], &subject);
        double one = cost_selectivity(p, conds->v[i], rows);
        uint32_t k = 0;
        while (side != SIDE_NONE && k < n && ranges[k].subject->hash != subject->hash) {
            k++;
        }
        if (side == SIDE_NONE || k == RANGES_MAX) {
            s *= one;
            continue;
        }
        if (k == n) {
            ranges[n++] = (Range){.subject = subject};
        }
        double *to = &ranges[k].sides[side];
        if (*to == 0 || one < *to) {
            const Expr *cond = conds->v[i];
            *to = fmax(one, 1e-10);
            ranges[k].bounds[side] = cond->kind == EXPR_CALL ? cond->args[cond->args[0] == subject] : NULL;
        }
    }
    for (uint32_t k = 0; k < n; k++) {
        s *= range_selectivity(p, &ranges[k], rows);
    }
    return s;
}

double cost_conditions(const Planner *p, const Exprs *conds, double rows)
{
    uint64_t covered;
    const double together = joint_conditions(p, conds, rows, &covered);
    return together * cost_independent(p, conds, covered, rows);
}
