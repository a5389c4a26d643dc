/*
 * plan/scan/member_steps.c: what the conditions of a scan say about partition keys, as pruning steps (member_scan.h).
 */
#include "expr/fold.h"
#include "plan/scan/members.h"
#include "types/place.h"

typedef struct Reading {
    Planner *p;
    const Hierarchy *h;
    const Logical *scan;
    Exprs values;
    bool varies;
    /* Of the partitioned table at hand: */
    const CatIndex *key;
    bool has_lists;
    ColumnId *ids;                        /* by attribute, plus one; 0 = not read */
    const Expr *keys[PARTITION_KEYS_MAX]; /* those that are computed, over the scan's columns */
} Reading;

typedef PLAN_VEC(PruneTerm) Terms;
typedef PLAN_VEC(PruneChoice) Choices;

static bool is_text(Oid type)
{
    return type == OID_TEXT || type == OID_VARCHAR || type == OID_NAME;
}

static Oid compared_type(const ExprBound *b)
{
    return b->kind == EXPR_BOUND_IN ? type_element(b->value->type.oid) : b->value->type.oid;
}

/* Are keys and hashes of the value comparable with those of the column, as they are or once it is placed? */
static bool fits_key(const ValueType *column, const ExprBound *b)
{
    const bool is_list = b->kind == EXPR_BOUND_IN;
    const Oid from = compared_type(b);
    if (from == column->oid || (is_text(from) && (is_text(column->oid) || column->oid == OID_BPCHAR))) {
        return true;
    }
    return type_has_place(from, column->oid) && !(is_list && type_place_is_loose(from, column->oid));
}

static Status add_value(Reading *r, const Expr *value, uint32_t *out_number)
{
    enum { LOOK_BACK = 16 }; /* the tables of one level mostly have the same key */
    for (uint32_t i = r->values.n; i-- > 0 && r->values.n - i <= LOOK_BACK;) {
        if (r->values.v[i] == value) {
            *out_number = i;
            return ST_OK;
        }
    }
    *out_number = r->values.n;
    r->varies |= !expr_is_const(value);
    return PUSH(r->p, &r->values, value);
}

static Status add_term(Reading *r, uint32_t k, const ExprBound *b, Terms *io)
{
    PruneTerm term = {.key = k, .kind = b->kind};
    const bool loose = b->value != NULL && type_place_is_loose(b->value->type.oid, r->key->columns[k].type.oid);
    TRY(b->value != NULL ? add_value(r, b->value, &term.value) : ST_OK);
    r->varies |= b->value != NULL && type_place_needs_zone(compared_type(b), r->key->columns[k].type.oid);
    if (loose && b->kind == EXPR_BOUND_EQ) {
        term.kind = EXPR_BOUND_GE;
        TRY(PUSH(r->p, io, term));
        term.kind = EXPR_BOUND_LE;
    }
    return PUSH(r->p, io, term);
}

/* A boolean key on its own, negated, or with IS TRUE or IS FALSE. */
static Status boolean_bound(Planner *p, const Expr *cond, ColumnId id, bool *out_found, ExprBound *out)
{
    const bool is_test = cond->kind == EXPR_BOOL_TEST && (cond->op == EXPR_IS_TRUE || cond->op == EXPR_IS_FALSE);
    const Expr *column = cond->kind == EXPR_NOT || is_test ? cond->args[0] : cond;
    *out_found = column->kind == EXPR_COLUMN && column->u.column == id;
    *out = (ExprBound){.column = column, .kind = EXPR_BOUND_EQ};
    return *out_found ? expr_const_bool(&p->b, is_test ? cond->op == EXPR_IS_TRUE : column == cond, &out->value)
                      : ST_OK;
}

/* Does the bound hold for exactly the rows whose key equals one of its values? */
static bool is_exact_equality(const ValueType *column, const ExprBound *b)
{
    if (!b->exact || (b->kind != EXPR_BOUND_EQ && b->kind != EXPR_BOUND_IN)) {
        return false;
    }
    const Oid from = compared_type(b);
    return from == column->oid || (column->oid != OID_BPCHAR && !type_place_is_loose(from, column->oid));
}

static Status read_comparison(Reading *r, const Expr *cond, uint32_t k, bool is_false, Terms *io)
{
    const CatKeyColumn *key = &r->key->columns[k];
    const ColumnId id = key->attnum > 0 ? r->ids[key->attnum] : INDEX_KEY_COLUMN + 1;
    ExprBound b;
    bool found = false;
    if (id == 0) {
        return ST_OK;
    }
    TRY(key->attnum == 0 ? index_condition(r->p, cond, r->keys[k], &cond) : ST_OK);
    TRY(boolean_bound(r->p, cond, id - 1, &found, &b));
    TRY(found ? ST_OK : expr_index_bound(&r->p->b, cond, id - 1, NULL, NULL, &found, &b));
    const bool usable = found && b.kind != EXPR_BOUND_PREFIX && expr_bound_fits(&b, key->type.collator) &&
                        (b.value == NULL || fits_key(&key->type, &b)) &&
                        (!is_false || is_exact_equality(&key->type, &b));
    return usable ? add_term(r, k, &b, io) : ST_OK;
}

static Status read_step(Reading *r, const Expr *const *conds, uint32_t n, PruneStep *out);

/* Converts an OR into a pruning choice, if each of its arms prunes. */
static Status read_choice(Reading *r, const Expr *e, Choices *io)
{
    PruneStep *arms = ARENA_ARRAY(r->p->b.arena, PruneStep, e->nargs);
    if (arms == NULL) {
        return plan_nomem(r->p);
    }
    for (uint32_t i = 0; i < e->nargs; i++) {
        const Expr *arm = e->args[i];
        TRY(arm->kind == EXPR_AND ? read_step(r, arm->args, arm->nargs, &arms[i])
                                  : read_step(r, &e->args[i], 1, &arms[i]));
        if (arms[i].n_terms + arms[i].n_choices + arms[i].n_exclusions == 0) {
            return ST_OK;
        }
    }
    const PruneChoice choice = {arms, e->nargs};
    return PUSH(r->p, io, choice);
}

/*
 * Repeats each term as a choice if the first key column has an equality or list and further terms, since a search
 * follows only the first equality or list of a column.
 */
static Status repeat_terms(Reading *r, const Terms *terms, Choices *io)
{
    uint32_t n = 0;
    bool has_equality = false;
    for (uint32_t i = 0; i < terms->n; i++) {
        const PruneTerm *t = &terms->v[i];
        n += t->key == 0;
        has_equality |= t->key == 0 && (t->kind == EXPR_BOUND_EQ || t->kind == EXPR_BOUND_IN);
    }
    for (uint32_t i = 0; i < terms->n && n > 1 && has_equality; i++) {
        const PruneStep alone = {.terms = &terms->v[i], .n_terms = 1};
        const PruneChoice choice = {arena_copy(r->p->b.arena, &alone, sizeof alone), 1};
        if (choice.arms == NULL) {
            return plan_nomem(r->p);
        }
        TRY(PUSH(r->p, io, choice));
    }
    return ST_OK;
}

static Status read_step(Reading *r, const Expr *const *conds, uint32_t n, PruneStep *out)
{
    Terms terms = {0};
    Terms exclusions = {0};
    Choices choices = {0};
    TRY(plan_deeper(r->p));
    for (uint32_t i = 0; i < n; i++) {
        TRY(conds[i]->kind == EXPR_OR ? read_choice(r, conds[i], &choices) : ST_OK);
        for (uint32_t k = 0; k < r->key->n_keys && conds[i]->kind != EXPR_OR; k++) {
            TRY(read_comparison(r, conds[i], k, false, &terms));
        }
        if (r->has_lists && (conds[i]->kind == EXPR_CALL || conds[i]->kind == EXPR_ANY_ALL)) {
            const Expr *opposite = NULL;
            TRY(expr_negate(&r->p->b, conds[i], &opposite));
            TRY(read_comparison(r, opposite, 0, true, &exclusions));
        }
    }
    TRY(repeat_terms(r, &terms, &choices));
    *out = (PruneStep){terms.v, terms.n, choices.v, choices.n, exclusions.v, exclusions.n};
    return ST_OK;
}

static Status begin_table(Reading *r, const Member *m)
{
    r->key = &m->rel->partitioning->key;
    r->has_lists = m->rel->partitioning->strategy == PARTITION_LIST;
    r->ids = ARENA_ARRAY(r->p->b.arena, ColumnId, m->rel->n_columns + 1u);
    if (r->ids == NULL) {
        return plan_nomem(r->p);
    }
    for (uint32_t i = 0; i < r->scan->columns.n; i++) {
        const int16_t attribute = r->scan->u.scan.attributes[i];
        if (attribute > 0) {
            r->ids[m->attributes[attribute - 1]] = r->scan->columns.v[i].id + 1;
        }
    }
    for (uint32_t k = 0; k < r->key->n_keys; k++) {
        TRY(r->key->columns[k].attnum == 0 ? index_expr(r->p, r->ids, r->key->computed->keys[k], &r->keys[k]) : ST_OK);
    }
    return ST_OK;
}

Status members_read_steps(Planner *p, const Logical *scan, const Exprs *conds, PhysicalMembers *io)
{
    Reading r = {.p = p, .h = io->hierarchy, .scan = scan};
    if (r.h->members[0].rel->partitioning == NULL) {
        return ST_OK;
    }
    PruneStep *steps = ARENA_ARRAY(p->b.arena, PruneStep, r.h->n_members);
    if (steps == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < r.h->n_members && conds->n > 0; i++) {
        if (r.h->members[i].rel->partitioning != NULL && !r.h->members[i].rel->partitioning->has_own_rules) {
            TRY(begin_table(&r, &r.h->members[i]));
            TRY(read_step(&r, conds->v, conds->n, &steps[i]));
        }
    }
    io->steps = steps;
    io->values = (PhysicalExprs){.exprs = r.values.v, .n = r.values.n};
    io->prunes_when_run = r.varies;
    return ST_OK;
}
