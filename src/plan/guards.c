/*
 * plan/guards.c: see guards.h.
 */
#include "plan/guards.h"

#include "expr/fold.h"
#include "os/thread.h"
#include "plan/joint.h"

enum {
    CLASS_BITS = 5,
    GUARDS_MAX = 64 / CLASS_BITS,
    CLASS_MAX = (1 << (CLASS_BITS - 1)) - 1,
    SKEW = 4,             /* the commonest value has so many times the rows of the rarest */
    FEW_ROWS = 16,        /* fewer get the same plan, */
    FEW_JOINED_ROWS = 2,  /* unless a join may multiply them */
    TABLE_ROWS_MIN = 500, /* of the largest table of a statement that has guards */
    STATISTICS_BYTES_MAX = 32 * 1024,
};

typedef enum GuardKind { GUARD_EQUAL, GUARD_LIST, GUARD_RANGE, GUARD_COUNT } GuardKind;

typedef struct PlanGuard {
    struct PlanGuard *next;
    uint32_t number; /* of guards behind it */
    GuardKind kind;
    bool is_negated; /* it estimates the rows that an equality or a list rejects */
    const Expr *column;
    const Expr *values[2]; /* only a range has the second, its lower end; either end may be NULL */
    Facts facts;
    double rows;    /* of the table */
    double least;   /* estimates below it count as this */
    double assumed; /* the plan's own estimate */
} PlanGuard;

/* ---- estimating ---- */

/* A constant, as far as the parameters and the session make it one. */
static const Expr *present_value(const Planner *p, const Expr *e)
{
    const Expr *value = e;
    Status st = params_replace(&p->b, p->statistics->typical, e, &value);
    if (st == ST_OK && !expr_is_const(value)) {
        st = expr_fold(&p->b, p->statistics->facts, value, &value);
    }
    if (st != ST_OK) {
        *p->failed = st;
        return e;
    }
    return value;
}

static double range_part(const Planner *p, const PlanGuard *g)
{
    double sides[2] = {0};
    for (int i = 0; i < 2; i++) {
        if (g->values[i] != NULL) {
            sides[i] = facts_inequality(p, &g->facts, g->column, present_value(p, g->values[i]), i == 1, true);
        }
    }
    return g->values[0] != NULL && g->values[1] != NULL ? cost_range(sides, g->facts.nulls) : sides[0] + sides[1];
}

static double estimate_rows(const Planner *p, const PlanGuard *g)
{
    const Expr *value = g->kind != GUARD_RANGE ? present_value(p, g->values[0]) : NULL;
    double rows = 0;
    switch (g->kind) {
    case GUARD_EQUAL: rows = g->rows * facts_equality(p, &g->facts, g->column, value); break;
    case GUARD_LIST: rows = g->rows * facts_membership(p, &g->facts, g->column, value); break;
    case GUARD_RANGE: rows = g->rows * range_part(p, g); break;
    case GUARD_COUNT: (void)cost_integer(value, &rows); break;
    }
    if (g->is_negated) {
        rows = g->rows * (1 - g->facts.nulls) - rows;
    }
    return fmax(rows, g->least);
}

Status plan_find_variant(const ExprBuilder *b, const PhysicalPlan *plan, const SessionFacts *facts,
                         const ExprParam *params, uint64_t *out_variant)
{
    Status failed = ST_OK;
    const PlanStatistics statistics = {.facts = facts, .typical = params};
    const Planner p = {.cx = b->cx, .b = *b, .statistics = &statistics, .failed = &failed};
    *out_variant = 0;
    for (const PlanGuard *g = plan->guards; g != NULL && failed == ST_OK; g = g->next) {
        const double powers = log2(estimate_rows(&p, g) / g->assumed) / 2;
        const uint64_t rounded = (uint64_t)lround(fmax(-CLASS_MAX, fmin(powers, CLASS_MAX)));
        *out_variant = *out_variant << CLASS_BITS | (rounded & ((1u << CLASS_BITS) - 1));
    }
    return failed;
}

/* ---- what is worth a guard ---- */

static bool may_guard(const Planner *p, const Expr *value)
{
    return value != NULL && p->statistics != NULL && p->statistics->wants_guards && expr_is_row_free(value) &&
           (value->facts & EXPR_HAS_EXEC_PARAM) == 0;
}

/* Returns how many of the most common values are far more frequent than the rarest value. */
static uint32_t count_outstanding(const Facts *f, double rows, double few_rows)
{
    double rest = 1 - f->nulls, rarest = 0;
    for (uint32_t i = 0; i < f->common.n; i++) {
        rarest = facts_common_fraction(f, i);
        rest -= rarest;
    }
    if (f->distinct >= f->common.n + 1) {
        rarest = fmin(rarest, rest / (f->distinct - f->common.n));
    }
    const double least = SKEW * fmax(rarest, few_rows / rows);
    uint32_t n = 0;
    while (n < f->common.n && facts_common_fraction(f, n) >= least) {
        n++;
    }
    return n;
}

/* Returns whether the common values leave so few other rows that it matters much which value a negation names. */
static bool has_dominant_values(const Facts *f, GuardKind kind)
{
    return f->common.n > 0 && (kind == GUARD_LIST || facts_common_fraction(f, 0) > (1 - f->nulls) / 2);
}

/* Completes a guard that has its kind and facts. Returns false if the estimate hardly depends on the value. */
static bool is_worth_keeping(const Planner *p, const Expr *value, PlanGuard *io)
{
    int16_t attribute = 0;
    double pages = 0;
    const CatRelation *table = cost_table(p, io->column, &attribute);
    if (table == NULL) {
        return false;
    }
    plan_table_size(p, table, &pages, &io->rows);
    io->least = plan_threshold(p, p->in_join ? FEW_JOINED_ROWS : FEW_ROWS);
    if (io->rows < (p->in_join ? SKEW * io->least : plan_threshold(p, TABLE_ROWS_MIN))) {
        return false;
    }
    if (io->kind == GUARD_RANGE) {
        return io->facts.histogram.n + io->facts.common.n > 0;
    }
    io->facts.histogram.n = 0;
    if (io->is_negated) {
        return has_dominant_values(&io->facts, io->kind);
    }
    io->facts.common.n = count_outstanding(&io->facts, io->rows, io->least);
    return io->facts.common.n > 0 || (io->kind == GUARD_LIST && value->kind != EXPR_ARRAY);
}

static bool has_room_for(const Facts *f)
{
    return f->s == NULL || f->s->common.len + (f->histogram.n > 0 ? f->s->histogram.len : 0) <= STATISTICS_BYTES_MAX;
}

/* ---- keeping guards ---- */

/* A trial's expressions do not last. It estimates as the real plan will. */
static bool is_lasting(const Planner *p)
{
    return p->b.arena == &p->plan->arena;
}

static bool keep_array(Arena *arena, StrView *io_stored, uint32_t n, ArrayView *out)
{
    const StrView from = *io_stored;
    *out = (ArrayView){0};
    if (n > 0) {
        if (!heap_str(arena, strview_ptr(&from), from.len, io_stored)) {
            return false;
        }
        array_view(io_stored, out);
        out->n = n;
    }
    return true;
}

/* The statistics are valid only while the plan is made. */
static bool keep_facts(Arena *arena, Facts *f)
{
    if (f->s == NULL) {
        return true;
    }
    CatStatistics *s = arena_copy(arena, f->s, sizeof *s);
    f->s = s;
    return s != NULL && keep_array(arena, &s->common, f->common.n, &f->common) &&
           keep_array(arena, &s->common_fractions, f->common.n, &f->fractions) &&
           keep_array(arena, &s->histogram, f->histogram.n, &f->histogram);
}

static bool is_same(const Expr *a, const Expr *b)
{
    return a != NULL && b != NULL ? a->hash == b->hash : a == b;
}

/* The first partition that needs a guard stands for all. */
static PlanGuard *find_guard(const Planner *p, const PlanGuard *wanted, int side)
{
    for (PlanGuard *g = p->plan->guards; g != NULL; g = g->next) {
        const bool has_column = is_same(g->column, wanted->column);
        const bool has_value = is_same(g->values[side], wanted->values[side]);
        if (g->kind == wanted->kind && g->is_negated == wanted->is_negated &&
            (has_value ? has_column || p->planning_member : has_column && g->values[side] == NULL)) {
            return g;
        }
    }
    return NULL;
}

/* Adds the guard to the plan, or completes one that it has. Returns false if there is no room for it. */
static bool keep_guard(const Planner *p, const PlanGuard *wanted, int side)
{
    PlanGuard *g = find_guard(p, wanted, side), *first = p->plan->guards;
    if (!is_lasting(p) || (g != NULL && g->values[side] != NULL)) {
        return true;
    }
    if (g == NULL) {
        if ((first != NULL && first->number + 1 == GUARDS_MAX) || !has_room_for(&wanted->facts)) {
            p->plan->lacks_guards = true;
            return false;
        }
        g = arena_copy(p->b.arena, wanted, sizeof *g);
        if (g == NULL || !keep_facts(p->b.arena, &g->facts)) {
            *p->failed = plan_nomem(p);
            return false;
        }
        g->next = first;
        g->number = first != NULL ? first->number + 1 : 0;
        p->plan->guards = g;
    }
    g->values[side] = wanted->values[side];
    g->assumed = estimate_rows(p, g);
    return true;
}

/* Returns the side that the value has, or -1 if the bound can have no guard. A range around now() moves too slowly for one. */
static int describe(const Planner *p, const ExprBound *bound, PlanGuard *out)
{
    const ExprBoundKind k = bound->kind;
    const GuardKind kind = k == EXPR_BOUND_EQ ? GUARD_EQUAL : k == EXPR_BOUND_IN ? GUARD_LIST : GUARD_RANGE;
    const unsigned varies = EXPR_HAS_PARAM | (kind != GUARD_RANGE ? EXPR_HAS_STABLE : 0);
    if (k == EXPR_BOUND_PREFIX || !may_guard(p, bound->value) || (bound->value->facts & varies) == 0) {
        return -1;
    }
    const int side = k == EXPR_BOUND_GT || k == EXPR_BOUND_GE;
    *out = (PlanGuard){.kind = kind, .column = bound->column};
    out->values[side] = bound->value;
    return side;
}

static const Expr *add_guard(const Planner *p, const Facts *f, const ExprBound *bound, bool is_negated)
{
    PlanGuard g;
    const int side = describe(p, bound, &g);
    if (side < 0) {
        return bound->value;
    }
    g.facts = *f;
    g.is_negated = is_negated;
    const bool is_guarded = is_worth_keeping(p, bound->value, &g) && keep_guard(p, &g, side);
    return is_guarded && p->statistics->typical != NULL ? present_value(p, bound->value) : bound->value;
}

const Expr *guard_bound(const Planner *p, const Facts *f, const ExprBound *bound)
{
    return add_guard(p, f, bound, false);
}

const Expr *guard_negated_bound(const Planner *p, const Facts *f, const ExprBound *bound)
{
    ASSERT(bound->kind == EXPR_BOUND_EQ || bound->kind == EXPR_BOUND_IN);
    return add_guard(p, f, bound, true);
}

double guard_count(const Planner *p, const Expr *count, double guess)
{
    const PlanGuard g = {.kind = GUARD_COUNT, .values = {count}, .least = guess};
    const bool is_guarded = may_guard(p, count) && (count->facts & EXPR_HAS_PARAM) != 0 && keep_guard(p, &g, 0);
    return is_guarded ? estimate_rows(p, &g) : guess;
}

bool guards_cover(const Planner *p, const Expr *condition)
{
    ExprBound bound;
    PlanGuard wanted;
    const int side =
        p->plan->guards != NULL && cost_find_bound(p, condition, &bound) ? describe(p, &bound, &wanted) : -1;
    const PlanGuard *g = side >= 0 ? find_guard(p, &wanted, side) : NULL;
    return g != NULL && g->values[side] != NULL && g->kind != GUARD_LIST; /* only a constant list gets a hash table */
}

/* ---- what guards cannot do ---- */

/* Returns whether the condition is `column <> value`, `column <> ALL (values)` or a comparison of rows, which all have guards. */
static bool is_other_comparison(const Planner *p, const Expr *e)
{
    if (e->kind == EXPR_ROW_COMPARE) {
        return true;
    }
    const bool is_operator = (e->kind == EXPR_CALL || e->kind == EXPR_ANY_ALL) && e->nargs == 2;
    const OperRow *op = is_operator ? oper_by_oid(e->u.call->oper) : NULL;
    return op != NULL && strcmp(op->restrict_fn, "neqsel") == 0 && cost_compared_column(p, e) != NULL;
}

bool guards_miss(const Planner *p, const Expr *condition)
{
    ExprBound bound;
    if ((condition->facts & EXPR_HAS_PARAM) == 0 || !os_stack_ok(OS_STACK_RESERVE)) {
        return false;
    }
    if (condition->kind == EXPR_AND || condition->kind == EXPR_OR || condition->kind == EXPR_NOT) {
        for (uint32_t i = 0; i < condition->nargs; i++) {
            if (guards_miss(p, condition->args[i])) {
                return true;
            }
        }
        return false;
    }
    const bool may_have_guard =
        cost_find_bound(p, condition, &bound) ? bound.kind != EXPR_BOUND_PREFIX : is_other_comparison(p, condition);
    return !may_have_guard || p->plan->lacks_guards;
}

void guards_drop_if_needless(Planner *p)
{
    const LogicalStatement *s = p->plan->statement;
    bool has_large_table = false;
    for (uint32_t i = 0; p->plan->guards != NULL && i < s->n_relations && !has_large_table; i++) {
        double pages, rows;
        plan_table_size(p, s->relations[i], &pages, &rows);
        has_large_table = s->relations[i]->kind != 'v' && rows >= plan_threshold(p, TABLE_ROWS_MIN);
    }
    if (!has_large_table) {
        p->plan->guards = NULL;
    }
}
