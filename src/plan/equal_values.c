/*
 * plan/equal_values.c: see equal_values.h.
 */
#include "plan/equal_values.h"

#include "plan/build.h"
#include "plan/join/join.h"
#include "types/text/collator.h"

/* ---- expressions ---- */

bool equal_values_are_same(const ValueType *t)
{
    if (t->phys != P_STR) {
        return t->phys != P_F32 && t->phys != P_F64 && t->oid != OID_INTERVAL;
    }
    const bool is_text = t->oid == OID_TEXT || t->oid == OID_VARCHAR || t->oid == OID_NAME;
    return t->oid == OID_BYTEA || type_is_enum(t->oid) || (is_text && collator_is_deterministic(t->collator));
}

static bool is_operator_among(const Expr *e, const char *const *names, size_t n)
{
    const OperRow *op = e->kind == EXPR_CALL || e->kind == EXPR_ANY_ALL ? oper_by_oid(e->u.call->oper) : NULL;
    for (size_t i = 0; op != NULL && i < n; i++) {
        if (strcmp(op->name, names[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns how many of the node's first operands can be replaced by equal values without changing its result. */
static uint32_t count_compared_operands(const Expr *e)
{
    static const char *const comparisons[] = {"=", "<>", "<", "<=", ">", ">="};
    static const char *const containments[] = {"@>", "<@", "&&"}, *const key_tests[] = {"?", "?|", "?&"};
    if (e->kind == EXPR_NULL_TEST || is_operator_among(e, comparisons, ARRAY_LEN(comparisons))) {
        return e->nargs;
    }
    if (e->kind != EXPR_CALL || e->nargs != 2) {
        return 0;
    }
    const Oid type = e->args[0]->type.oid;
    const bool compares_members = type == e->args[1]->type.oid && (type == OID_JSONB || type_element(type) != 0);
    if (compares_members && is_operator_among(e, containments, ARRAY_LEN(containments))) {
        return 2;
    }
    return type == OID_JSONB && is_operator_among(e, key_tests, ARRAY_LEN(key_tests)) ? 1 : 0;
}

/* Does the operand compare as its argument does? */
static bool keeps_equality(const Expr *e)
{
    return e->kind == EXPR_CALL && (e->op == EXPR_FORM_REP || join_without_relabel(e) != e) &&
           e->type.collator == e->args[0]->type.collator;
}

typedef struct Search {
    const Expr *key;
    bool found;
} Search;

static ExprVisit find_other_use(void *arg, const Expr *e)
{
    Search *s = arg;
    if (keeps_equality(e)) {
        return EXPR_DESCEND;
    }
    s->found |= e->kind == EXPR_SUBLINK && build_is_correlated(e);
    for (uint32_t i = count_compared_operands(e); i < e->nargs && !s->found; i++) {
        const Expr *operand = e->args[i];
        while (operand != NULL && !s->found) {
            bool same = false;
            s->found = expr_equal(operand, s->key, NULL, &same) != ST_OK || same;
            operand = keeps_equality(operand) ? operand->args[0] : NULL;
        }
    }
    return s->found ? EXPR_STOP : EXPR_DESCEND;
}

bool equal_values_differ_in(const Expr *e, const Expr *const *keys, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        Search s = {.key = keys[i]};
        if (!equal_values_are_same(&s.key->type) && (expr_walk(e, find_other_use, &s, NULL) != ST_OK || s.found)) {
            return true;
        }
    }
    return false;
}

/* ---- operators ---- */

/* Appends those keys by which `r` groups rows whose equal values can be told apart. */
static Status find_keys(Planner *p, const Rel *r, Exprs *to)
{
    const Logical *l = r->l;
    LogicalExprs by = {0}; /* without expressions: the first n columns */
    switch (r->kind) {
    case LOGICAL_WINDOW: by = l->u.window.partition; break;
    case LOGICAL_DISTINCT: by = l->u.distinct.on.n > 0 ? l->u.distinct.on : (LogicalExprs){.n = l->columns.n}; break;
    case LOGICAL_AGGREGATE: by.n = l->u.aggregate.keys.n; break;
    case LOGICAL_SET_OPERATION: by.n = l->u.set_operation.kind != LOGICAL_UNION_ALL ? l->columns.n : 0; break;
    default: break;
    }
    for (uint32_t i = 0; i < by.n; i++) {
        const Expr *key = by.v != NULL ? by.v[i] : NULL;
        if (!equal_values_are_same(key != NULL ? &key->type : &l->columns.v[i].type)) {
            TRY(key == NULL ? expr_column(&p->b, l->columns.v[i].id, &l->columns.v[i].type, -1, &key) : ST_OK);
            TRY(place_aliases(p, key, &key));
            TRY(PUSH(p, to, key));
        }
    }
    return ST_OK;
}

typedef struct Outside {
    const Rel *r;
    bool is_named;
} Outside;

static void note_column(void *arg, const Column *c)
{
    Outside *o = arg;
    o->is_named |= !rel_has(o->r, c->place);
}

static bool is_except(const Rel *r)
{
    return r->kind == LOGICAL_SET_OPERATION &&
           (r->l->u.set_operation.kind == LOGICAL_EXCEPT || r->l->u.set_operation.kind == LOGICAL_EXCEPT_ALL);
}

Status equal_values_hold_back(Planner *p, const Rel *r, Exprs *conds, Exprs *held)
{
    Exprs keys = {0}, without_jsonb = {0}, rest = {0};
    TRY(conds->n > 0 ? find_keys(p, r, &keys) : ST_OK);
    if (keys.n == 0) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < keys.n; i++) {
        if (keys.v[i]->type.oid != OID_JSONB) {
            TRY(PUSH(p, &without_jsonb, keys.v[i]));
        }
    }
    for (uint32_t i = 0; i < conds->n; i++) {
        Outside outside = {.r = r};
        const Expr *e;
        TRY(plan_deeper(p));
        TRY(place_aliases(p, conds->v[i], &e));
        TRY(rel_columns(p, e, note_column, &outside));
        const Exprs *watched = outside.is_named || r->kind == LOGICAL_WINDOW || is_except(r) ? &keys : &without_jsonb;
        const bool is_held = !(e->facts & EXPR_HAS_VOLATILE) && /* which stays anyway, in its written place */
                             equal_values_differ_in(e, watched->v, watched->n);
        TRY(PUSH(p, is_held ? held : &rest, conds->v[i]));
    }
    *conds = rest;
    return ST_OK;
}
