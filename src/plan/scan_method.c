/*
 * plan/scan_method.c: what an index of another method than btree offers a bitmap scan.
 *
 * Every condition that the class of some column knows goes into the search. Whether the rows found need a recheck depends
 * on the values, so the source counts as exact, and the execution says when it is not.
 */
#include "plan/scan_method.h"

#include <math.h>

#include "catalog/method/method.h"
#include "plan/scan.h"

typedef struct Found {
    MethodCondition condition;
    const Expr *value; /* NULL: nothing was found */
    bool whole;        /* the condition says no more than this */
} Found;

/* ---- one condition and one column ---- */

/* Through casts that leave a string as it is: varchar as text, cidr as inet. */
static bool is_column(const Expr *e, ColumnId id)
{
    e = expr_without_collate(e);
    while (e->kind == EXPR_CALL && e->u.call->relabel && e->type.phys == P_STR &&
           (e->type.oid == e->args[0]->type.oid || type_element(e->type.oid) == 0)) {
        e = expr_without_collate(e->args[0]);
    }
    return e->kind == EXPR_COLUMN && e->u.column == id;
}

static Status find_operator(const Scan *s, const Match *m, uint32_t k, const Expr *cond, Found *out)
{
    const CatKeyColumn *key = &m->index->columns[k];
    const bool any = cond->kind == EXPR_ANY_ALL && cond->op == 0;
    if ((cond->kind != EXPR_CALL && !any) || cond->nargs != 2 || (key->attnum > 0 && s->ids[key->attnum] == 0)) {
        return ST_OK;
    }
    const FnCall *call = &cond->u.call->call;
    const OperRow *oper = any ? oper_by_oid(cond->u.call->oper) : NULL;
    const FnRow *fn = oper != NULL ? fn_by_oid(oper->fn) : any ? NULL : call->fn;
    const Expr *const *args = cond->args;
    for (unsigned arg = 0; arg < (any ? 1U : 2U); arg++) {
        const IndexOperator *known = index_class_operator(m->index->sections->classes[k], fn, arg);
        const Expr *column = args[arg];
        if (known == NULL || (args[1 - arg]->facts & (EXPR_HAS_COLUMN | EXPR_HAS_VOLATILE)) != 0 ||
            (key->type.collation != 0 && call->args[arg].collator != key->type.collator)) {
            continue;
        }
        TRY(key->attnum == 0 ? index_condition(s->p, column, m->keys[k], &column) : ST_OK);
        if (is_column(column, key->attnum > 0 ? s->ids[key->attnum] - 1 : INDEX_KEY_COLUMN)) {
            *out = (Found){{k, known->strategy, any}, args[1 - arg], true};
        }
    }
    return ST_OK;
}

static Status find_comparison(const Scan *s, const Match *m, uint32_t k, const Expr *cond, Found *out)
{
    ExprBound b;
    bool found = false;
    TRY(scan_bound(s, m, k, cond, &found, &b));
    const bool equal = found && (b.kind == EXPR_BOUND_EQ || b.kind == EXPR_BOUND_IN);
    if (equal || (found && b.kind <= EXPR_BOUND_GT && m->index->method != METHOD_HASH)) {
        const int strategy = equal ? INDEX_EQ : INDEX_LT + (int)(b.kind - EXPR_BOUND_LT);
        *out = (Found){{k, strategy, b.kind == EXPR_BOUND_IN}, b.value, b.exact};
    }
    return ST_OK;
}

/* A constant may be one that the keys do not help with, such as the pattern '%a%'. */
static Status drop_if_useless(const Scan *s, const CatIndex *x, Found *io)
{
    const IndexClass *class = x->sections->classes[io->condition.column];
    const SessionFacts *facts = s->p->statistics != NULL ? s->p->statistics->facts : NULL;
    if (class->one_key || io->condition.any || !expr_is_const(io->value) || expr_is_null_const(io->value) ||
        facts == NULL) {
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(s->p->b.arena);
    FnCtx fx = {.cx = s->p->b.cx, .arena = s->p->b.arena, .facts = facts};
    IndexSearch search = {.fx = &fx,
                          .column = &x->columns[io->condition.column].type,
                          .strategy = io->condition.strategy,
                          .query_type = &io->value->type,
                          .query = io->value->u.value};
    KeyTest *test = NULL;
    TRY(class->search(&search, &test));
    TRY(search.failed ? plan_nomem(s->p) : ST_OK);
    io->value = key_settle(test)->kind == KEY_ALL ? NULL : io->value;
    arena_rewind(s->p->b.arena, mark);
    return ST_OK;
}

static Status find_condition(const Scan *s, const Match *m, const Expr *cond, Found *out)
{
    *out = (Found){.value = NULL};
    for (uint32_t k = 0; k < m->index->n_keys && out->value == NULL; k++) {
        TRY(find_operator(s, m, k, cond, out));
        TRY(out->value == NULL && m->index->sections->classes[k]->compares ? find_comparison(s, m, k, cond, out)
                                                                           : ST_OK);
        TRY(out->value != NULL ? drop_if_useless(s, m->index, out) : ST_OK);
    }
    return ST_OK;
}

/* ---- the offer ---- */

Status scan_offer_method(Scan *s, uint32_t number, TidSource *out, bool *out_covered, bool *out_found)
{
    Planner *p = s->p;
    PLAN_VEC(MethodCondition) conditions = {0};
    Exprs used = {0}, values = {0};
    Match m;
    TRY(scan_match_computed(s, number, &m, out_found));
    out->exact = true;
    for (uint32_t i = 0; *out_found && i < s->conds->n; i++) {
        Found found;
        TRY(find_condition(s, &m, s->conds->v[i], &found));
        if (found.value != NULL) {
            TRY(PUSH(p, &conditions, found.condition));
            TRY(PUSH(p, &values, found.value));
            TRY(PUSH(p, &used, s->conds->v[i]));
            out_covered[i] = true;
            out->exact = out->exact && found.whole;
        }
    }
    *out_found = used.n > 0;
    if (!*out_found) {
        return ST_OK;
    }
    out->kind = TID_SOURCE_METHOD;
    out->search = conditions.v;
    out->scan.bounds = (PhysicalExprs){.exprs = values.v, .n = values.n};
    TRY(expr_and(&p->b, used.v, used.n, &out->condition));
    TRY(m.predicate != NULL ? PUSH(p, &used, m.predicate) : ST_OK);
    out->cost = scan_tree_cost(s, fmax(1, s->rows * cost_conditions(p, &used, s->rows)));
    return ST_OK;
}
