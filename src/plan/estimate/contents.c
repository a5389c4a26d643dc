/*
 * plan/estimate/contents.c: recognizes the conditions on what a value contains, and estimates those on ranges and boxes.
 */
#include "plan/estimate/estimate.h"

#include "expr/fold.h"
#include "plan/box_condition.h"
#include "plan/joint.h"
#include "types/opclass/box_histogram.h"
#include "types/search/search.h"

/* Returns the value of `e` as a constant, as far as the session can tell it now. Returns NULL for NULL too. */
static const Expr *constant_of(const Planner *p, const Expr *e)
{
    const SessionFacts *facts = p->statistics->facts;
    const bool is_unknown = !expr_is_row_free(e) || (e->facts & (EXPR_HAS_PARAM | EXPR_HAS_EXEC_PARAM)) != 0;
    if (is_unknown || facts == NULL) {
        return NULL;
    }
    Status st = expr_is_const(e) ? ST_OK : expr_fold(&p->b, facts, e, &e);
    if (st == ST_OK && expr_is_const(e) && e->type.oid == OID_NUMERIC) { /* Statistics have the variable form. */
        const ValueType plain = value_type_of(OID_NUMERIC);
        st = expr_rep(&p->b, e, &plain, &e);
    }
    if (st != ST_OK) {
        *p->failed = st;
        return NULL;
    }
    return expr_is_const(e) && e->u.value != NULL ? e : NULL;
}

static double of_ranges(const ContentTest *test)
{
    static const char *const operators[] = {
        [RANGE_OVERLAPS] = "&&",         [RANGE_CONTAINS] = "@>", [RANGE_IS_CONTAINED] = "<@",
        [RANGE_IS_BEFORE] = "<<",        [RANGE_IS_AFTER] = ">>", [RANGE_ENDS_NO_LATER] = "&<",
        [RANGE_BEGINS_NO_EARLIER] = "&>"};
    for (unsigned i = 0; i < ARRAY_LEN(operators); i++) {
        if (strcmp(test->operator, operators[i]) == 0) {
            return range_histograms_estimate(&test->statistics->ranges, test->subject->type.oid, (RangeRelation)i,
                                             test->value->type.oid, test->value->u.value);
        }
    }
    return -1;
}

/* Counts the values whose boxes meet. The function itself may reject some of them. */
static double of_boxes(const Planner *p, const ContentTest *test, const Expr *condition)
{
    const IndexClass *class = box_class_of(test->subject->type.oid);
    const Expr *distance = condition->nargs > 2 ? constant_of(p, condition->args[2]) : NULL;
    if (class == NULL || test->statistics->boxes.len == 0 || (condition->nargs > 2 && distance == NULL)) {
        return -1;
    }
    FnCtx fx = {.cx = p->cx, .arena = p->b.arena, .facts = p->statistics->facts};
    Rect reach, turns[BOX_TURNS_MAX];
    const Status st = box_reach(class->boxes, &fx, test->value->type.oid, test->value->u.value,
                                distance != NULL ? distance->u.value->f64 : 0, &reach);
    if (expr_status_is_external(st)) {
        *p->failed = st;
    } else if (st != ST_OK) { /* A wrong value is an error only when it is used. */
        err_clear(p->cx->err);
    }
    double part = st == ST_OK ? 0 : -1;
    const unsigned n = st == ST_OK && rect_exists(&reach) ? box_turns(class->boxes, &reach, turns) : 0;
    for (unsigned i = 0; i < n; i++) {
        part += box_histogram_estimate(&test->statistics->boxes, &turns[i]);
    }
    return part;
}

static double of_values(const Planner *p, const ContentTest *test, const Expr *condition)
{
    const Oid type = test->subject->type.oid, other = test->value->type.oid;
    if (condition->kind == EXPR_ANY_ALL) {
        return condition->op == 0 && strcmp(test->operator, "=") == 0 ? estimate_array_member(test) : -1;
    }
    if (box_condition_meets(condition)) {
        const bool is_cast = condition->args[0]->type.oid != type && condition->args[1]->type.oid != type;
        return is_cast ? -1 : of_boxes(p, test, condition); /* A geography's distances are not a geometry's. */
    }
    if (range_kind(type) != NULL) {
        return of_ranges(test);
    }
    if (type == OID_TSVECTOR) {
        return other == OID_TSQUERY && strncmp(test->operator, "@@", 2) == 0 ? estimate_text_search(p, test) : -1;
    }
    return type_element(type) != 0 && type_array(type_element(other)) == other ? estimate_array_operator(test) : -1;
}

static bool may_have_contents(const ValueType *t)
{
    return t->oid == OID_TSVECTOR || type_element(t->oid) != 0 || range_kind(t->oid) != NULL ||
           box_class_of(t->oid) != NULL;
}

/* Returns the name of the condition's operator for the subject on the left, or "" if there is none. */
static const char *operator_name(const Expr *condition, bool is_turned)
{
    const OperRow *op = oper_by_oid(condition->u.call->oper);
    if (op != NULL && is_turned) {
        op = oper_by_oid(op->commutator);
    }
    return op != NULL ? op->name : "";
}

double estimate_contents(const Planner *p, const Expr *condition)
{
    const bool is_list = condition->kind == EXPR_ANY_ALL;
    if ((condition->kind != EXPR_CALL && !is_list) || condition->nargs < 2 || p->statistics == NULL) {
        return -1;
    }
    const bool is_turned = (condition->args[0]->facts & EXPR_HAS_COLUMN) == 0;
    const Expr *operand = condition->args[is_turned];
    if ((is_list && !is_turned) || !may_have_contents(&operand->type)) {
        return -1;
    }
    ContentTest test = {operator_name(condition, is_turned), cost_subject(p, operand), NULL, NULL};
    test.value = test.subject != NULL ? constant_of(p, condition->args[!is_turned]) : NULL;
    if (test.value == NULL) {
        return -1;
    }
    const Facts f = facts_of(p, test.subject, 1, true);
    test.statistics = f.s;
    const double part = f.s != NULL && !f.is_hidden ? of_values(p, &test, condition) : -1;
    return part >= 0 ? (1 - f.nulls) * fmin(fmax(part, SELECTIVITY_LEAST), 1) : -1;
}
