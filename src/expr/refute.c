/*
 * expr/refute.c: see refute.h.
 *
 * "This expression is true" and "this expression is false" become *claims*, which hold or do not: three-valued logic ends
 * there. A claim is a tree of AND and OR whose leaves say how a subject, such as a column, stands to a constant. Lists are
 * taken apart. One claim implies another by the rules of PostgreSQL's predtest.c.
 */
#include "expr/refute.h"

#include "base/try.h"
#include "base/work.h"
#include "expr/expr_int.h"
#include "expr/fold.h"
#include "os/thread.h"
#include "types/array/array.h"
#include "types/place.h"

enum { STEPS_MAX = 4 * 1000 * 1000 }; /* then the proof is given up */
enum { BELOW = 1, EQUAL = 2, ABOVE = 4, NOT_NULL = BELOW | EQUAL | ABOVE, IS_NULL = 8 };

typedef enum ClaimKind { CLAIM_LEAF, CLAIM_AND, CLAIM_OR } ClaimKind;

typedef struct Claim {
    ClaimKind kind;
    uint32_t n_parts;
    struct Claim *parts;
    const Expr *subject;
    unsigned outcomes; /* where the subject may be, relative to `key` */
    ValueType order;   /* the type and collation under which they compare */
    Str key;           /* unused with NOT_NULL and IS_NULL */
} Claim;

/* Those for which a call or an element of ANY or ALL is true; 0: it is no built-in comparison. */
static unsigned outcomes_of(const Expr *e)
{
    static const char *const names[NOT_NULL] = {"", "<", "=", "<=", ">", "<>", ">="};
    const bool is_binary = (e->kind == EXPR_CALL || e->kind == EXPR_ANY_ALL) && e->nargs == 2;
    const OperRow *op = is_binary ? oper_by_oid(e->u.call->oper) : NULL;
    for (unsigned outcomes = 1; op != NULL && outcomes < NOT_NULL; outcomes++) {
        if (strcmp(op->name, names[outcomes]) == 0) {
            const Oid member = outcomes == (BELOW | ABOVE) ? op->negator : op->oid;
            return expr_btree_strategy(member, op->left, op->right) != 0 ? outcomes : 0;
        }
    }
    return 0;
}

/* ---- from expressions to claims ---- */

static ExprVisit find_foreign_node(void *out_found, const Expr *e)
{
    const FnRow *fn = e->kind == EXPR_CALL ? e->u.call->call.fn : NULL;
    const bool is_plain = e->kind == EXPR_CALL
                              ? fn == NULL || fn->oid < OID_FIRST_NORMAL
                              : e->kind == EXPR_CONST || e->kind == EXPR_ARRAY || e->kind == EXPR_COLLATE;
    *(bool *)out_found |= !is_plain;
    return is_plain ? EXPR_DESCEND : EXPR_STOP;
}

/* *out NULL: built-in, immutable functions do not make a value of it. */
static Status constant_of(const ExprBuilder *b, const Expr *e, const Expr **out)
{
    bool is_foreign = false;
    TRY(expr_walk(e, find_foreign_node, &is_foreign, b->cx->err));
    TRY(is_foreign ? ST_OK : expr_fold(b, NULL, e, &e));
    e = expr_without_collate(e);
    *out = expr_is_const(e) && !expr_is_null_const(e) ? e : NULL;
    return ST_OK;
}

/* out->subject stays NULL, so that the leaf tells nothing, if the operand's type has no such value. */
static Status compare_with(const ExprBuilder *b, const Expr *operand, unsigned outcomes, ValueType type,
                           const void *value, Claim *out)
{
    uint64_t placed[2] VALUE_ALIGNED;
    const Oid to = operand->type.oid;
    StrBuf key;
    *out = (Claim){.kind = CLAIM_LEAF};
    if (opclass_type(type.oid) != opclass_type(to)) {
        if (!type_has_place(type.oid, to) || type_place_needs_zone(type.oid, to) ||
            type_place(NULL, &type, value, to, SIDE_BOTH, placed) != PLACE_EQUAL) {
            return ST_OK;
        }
        type = operand->type;
        value = placed;
    }
    if (!type_has_key(type.oid) || type_holds_records(type.oid)) {
        return ST_OK;
    }
    type_copy_collation(&type, &operand->type);
    strbuf_init(&key, b->cx->budget);
    type_key(&type, value, &key);
    *out = (Claim){.subject = expr_strip(operand), .outcomes = outcomes, .order = operand->type};
    out->key = (Str){key.failed ? NULL : arena_copy(b->arena, key.p, key.len), key.len};
    strbuf_done(&key);
    return out->key.p != NULL ? ST_OK : expr_nomem(b);
}

static Status make_parts(const ExprBuilder *b, bool is_and, uint32_t n, Claim *out)
{
    *out = (Claim){is_and ? CLAIM_AND : CLAIM_OR, n, .parts = ARENA_ARRAY(b->arena, Claim, n + 1U)};
    return out->parts != NULL ? ST_OK : expr_nomem(b);
}

static Status claim_list(const ExprBuilder *b, const Expr *e, const Expr *list, bool truth, Claim *out)
{
    const unsigned outcomes = outcomes_of(e) ^ (truth ? 0 : NOT_NULL);
    ArrayView array;
    array_view(&list->u.value->str, &array);
    TRY(make_parts(b, (e->op != 0) == truth, array.n, out));
    for (uint32_t i = 0; i < array.n; i++) {
        uint64_t value[2] VALUE_ALIGNED;
        if (!array_is_null(&array, i)) {
            array_element(&array, i, value);
            TRY(compare_with(b, e->args[0], outcomes, value_type_of(array.elem), value, &out->parts[i]));
        }
    }
    return ST_OK;
}

static Status claim_leaf(const ExprBuilder *b, const Expr *e, bool truth, Claim *out)
{
    const Expr *left = NULL, *right = NULL;
    if (e->kind == EXPR_NULL_TEST) {
        *out = (Claim){.subject = expr_strip(e->args[0]), .outcomes = (e->op != 0) == truth ? NOT_NULL : IS_NULL};
        return ST_OK;
    }
    const unsigned outcomes = outcomes_of(e) ^ (truth ? 0 : NOT_NULL);
    TRY(outcomes_of(e) != 0 ? constant_of(b, e->args[1], &right) : ST_OK);
    if (right != NULL) {
        return e->kind == EXPR_ANY_ALL ? claim_list(b, e, right, truth, out)
                                       : compare_with(b, e->args[0], outcomes, right->type, right->u.value, out);
    }
    TRY(outcomes_of(e) != 0 && e->kind == EXPR_CALL ? constant_of(b, e->args[0], &left) : ST_OK);
    if (left != NULL) {
        const unsigned mirrored = (outcomes & EQUAL) | (outcomes & BELOW ? ABOVE : 0) | (outcomes & ABOVE ? BELOW : 0);
        return compare_with(b, e->args[1], mirrored, left->type, left->u.value, out);
    }
    return compare_with(b, e, BELOW | ABOVE, e->type, &(ExprValue){.b = !truth}, out);
}

/* That `e` has the value `truth`. */
static Status claim(const ExprBuilder *b, const Expr *e, bool truth, Claim *out)
{
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ST_OK : err_set(b->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    if (e->kind == EXPR_NOT) {
        return claim(b, e->args[0], !truth, out);
    }
    if (expr_is_const(e)) {
        return make_parts(b, truth ? expr_is_true(e) : expr_is_false(e), 0, out);
    }
    if (e->kind != EXPR_AND && e->kind != EXPR_OR) {
        return claim_leaf(b, e, truth, out);
    }
    TRY(make_parts(b, (e->kind == EXPR_AND) == truth, e->nargs, out));
    for (uint32_t i = 0; i < e->nargs; i++) {
        TRY(claim(b, e->args[i], truth, &out->parts[i]));
    }
    return ST_OK;
}

/* ---- implication ---- */

typedef struct Proof {
    Ctx *cx;
    uint32_t steps;
    Status status;
} Proof;

/* Where a subject for which `known` holds may be, relative to the constant of `wanted`. */
static unsigned possible_outcomes(const Claim *known, const Claim *wanted)
{
    if (known->outcomes == IS_NULL) {
        return IS_NULL;
    }
    if (known->key.p == NULL || wanted->key.p == NULL || known->order.oid != wanted->order.oid ||
        known->order.collator != wanted->order.collator) {
        return NOT_NULL;
    }
    const int order = str_cmp(known->key, wanted->key);
    if (order == 0) {
        return known->outcomes;
    }
    const unsigned side = order < 0 ? BELOW : ABOVE, other_side = order < 0 ? ABOVE : BELOW;
    return (known->outcomes & other_side) != 0 ? NOT_NULL : side;
}

static bool leaf_implies(Proof *p, const Claim *known, const Claim *wanted)
{
    const Expr *a = known->subject, *b = wanted->subject;
    bool is_same = false;
    if (a == NULL || b == NULL || expr_volatility(a) != 'i' ||
        (possible_outcomes(known, wanted) & ~wanted->outcomes) != 0) {
        return false;
    }
    if (a->kind == EXPR_COLUMN && b->kind == EXPR_COLUMN) {
        return a->u.column == b->u.column;
    }
    p->status = expr_equal(a, b, p->cx->err, &is_same);
    return is_same;
}

static bool implies(Proof *p, const Claim *known, const Claim *wanted)
{
    p->status = p->status == ST_OK ? ctx_work(p->cx, WORK_NODE) : p->status;
    if (p->status != ST_OK || p->steps == STEPS_MAX || !os_stack_ok(OS_STACK_RESERVE)) {
        return false;
    }
    p->steps++;
    if (known->kind == CLAIM_OR || wanted->kind == CLAIM_AND) {
        const Claim *split = known->kind == CLAIM_OR ? known : wanted;
        bool all = true;
        for (const Claim *part = split->parts; all && part < split->parts + split->n_parts; part++) {
            all = split == known ? implies(p, part, wanted) : implies(p, known, part);
        }
        return all;
    }
    bool any = leaf_implies(p, known, wanted);
    for (uint32_t i = 0; !any && i < wanted->n_parts; i++) {
        any = implies(p, known, &wanted->parts[i]);
    }
    for (uint32_t i = 0; !any && i < known->n_parts; i++) {
        any = implies(p, &known->parts[i], wanted);
    }
    return any;
}

Status expr_refutes(const ExprBuilder *b, const Expr *condition, const Expr *const *checks, uint32_t n, bool *out)
{
    Claim holds = {0}, one_fails = {0};
    Proof proof = {.cx = b->cx, .status = ST_OK};
    TRY(claim(b, condition, true, &holds));
    TRY(make_parts(b, false, n, &one_fails));
    for (uint32_t i = 0; i < n; i++) {
        TRY(claim(b, checks[i], false, &one_fails.parts[i]));
    }
    *out = implies(&proof, &holds, &one_fails);
    return proof.status;
}

/* ---- uses of a column ---- */

static Oid family_of(Oid type)
{
    return type == OID_INT2 || type == OID_INT4 ? OID_INT8 : opclass_type(type);
}

static bool compares_alike(const Expr *e)
{
    return outcomes_of(e) != 0 &&
           family_of(e->args[0]->type.oid) ==
               family_of(e->kind == EXPR_ANY_ALL ? type_element(e->args[1]->type.oid) : e->args[1]->type.oid);
}

bool expr_only_tests(const Expr *e, ColumnId column, bool may_compare)
{
    const bool is_test = e->kind == EXPR_NULL_TEST || (may_compare && compares_alike(e));
    bool only = os_stack_ok(OS_STACK_RESERVE) && (e->kind != EXPR_COLUMN || e->u.column != column);
    for (uint32_t i = 0; only && i < e->nargs; i++) {
        const Expr *bare = expr_strip(e->args[i]);
        only = (is_test && bare->kind == EXPR_COLUMN && family_of(bare->type.oid) == family_of(e->args[i]->type.oid)) ||
               expr_only_tests(e->args[i], column, may_compare);
    }
    return only;
}
