/*
 * bind/stored/repeated.c: see repeated.h.
 */
#include "bind/stored/repeated.h"

enum { MARK_DEPTH = 2 };

Status repeated_mark(Binder *b, const Expr **io_operand)
{
    for (int i = 0; i < MARK_DEPTH; i++) {
        TRY(expr_coalesce(&b->c.b, io_operand, 1, (*io_operand)->location, io_operand));
    }
    return ST_OK;
}

/* NULL unless `n` is a mark. */
static AstNode *below_mark(AstNode *n)
{
    for (int i = 0; i < MARK_DEPTH && n != NULL; i++) {
        const AstList *args = n->tag == AST_COALESCE_EXPR ? &((const AstCoalesceExpr *)n)->args : NULL;
        n = args != NULL && args->count == 1 ? args->items[0] : NULL;
    }
    return n;
}

static AstNode *below_casts(AstNode *n)
{
    while (n != NULL && n->tag == AST_TYPE_CAST) {
        n = ((AstTypeCast *)n)->arg;
    }
    return n;
}

static bool is_null_literal(AstNode *n)
{
    n = below_casts(n);
    return n->tag == AST_CONST && ((const AstConst *)n)->kind == AST_CONST_NULL;
}

/* NULL unless `n` is `marked = x`. An operator on a domain casts its operands, also the marked ones. */
static const AstOpExpr *as_marked_equality(const AstNode *n)
{
    const AstOpExpr *op = n != NULL && n->tag == AST_OP_EXPR ? (const AstOpExpr *)n : NULL;
    const bool is = op != NULL && op->kind == AST_OP && below_mark(below_casts(op->left)) != NULL &&
                    str_eq(op->name.items[op->name.count - 1], STR_LIT("="));
    return is ? op : NULL;
}

/* The x of `x IS NULL` or, as it is written for a row, of `x IS NOT DISTINCT FROM NULL`. Otherwise NULL. */
static const AstNode *tested_for_null(const AstNode *n)
{
    if (n->tag == AST_NULL_TEST) {
        const AstNullTest *test = (const AstNullTest *)n;
        return test->kind == AST_IS_NULL ? test->arg : NULL;
    }
    const AstOpExpr *op = n->tag == AST_OP_EXPR ? (const AstOpExpr *)n : NULL;
    return op != NULL && op->kind == AST_OP_NOT_DISTINCT && is_null_literal(op->right) ? op->left : NULL;
}

static Status check_same(Binder *b, const AstNode *x, const AstNode *y, bool *io_fits)
{
    AstDiff diff = {AST_NONE, NULL};
    TRY(*io_fits ? ast_compare(x, y, b->cx->err, &diff) : ST_OK);
    *io_fits &= diff.node == AST_NONE;
    return ST_OK;
}

static const AstList *operands_of_greatest(const AstNode *n)
{
    const AstMinMaxExpr *e = n->tag == AST_MIN_MAX_EXPR ? (const AstMinMaxExpr *)n : NULL;
    return e != NULL && e->op == AST_GREATEST ? &e->args : NULL;
}

static const AstList *operands_of_and(const AstNode *n)
{
    const AstBoolExpr *e = n->tag == AST_BOOL_EXPR ? (const AstBoolExpr *)n : NULL;
    return e != NULL && e->op == AST_BOOL_AND ? &e->args : NULL;
}

static Status check_null_tests(Binder *b, const AstList *tests, const AstOpExpr *equality, bool *io_fits)
{
    if (tests == NULL || tests->count != 2) {
        *io_fits = false;
        return ST_OK;
    }
    TRY(check_same(b, tested_for_null(tests->items[0]), equality->left, io_fits));
    return check_same(b, tested_for_null(tests->items[1]), equality->right, io_fits);
}

Status repeated_original(Binder *b, const AstCaseExpr *e, AstOpExpr **out_op)
{
    const AstCaseWhen *when = AST_CAST(e->whens.items[0], CaseWhen, CASE_WHEN);
    const AstOpExpr *of_nullif = as_marked_equality(when->condition);
    const AstOpExpr *equality = of_nullif != NULL ? of_nullif : as_marked_equality(e->default_result);
    *out_op = NULL;
    if (equality == NULL || e->arg != NULL || e->whens.count != 1) {
        return ST_OK;
    }
    AstOpExpr op = *equality;
    bool fits;
    op.left = below_casts(op.left);
    if (of_nullif != NULL) {
        op.kind = AST_OP_NULLIF;
        fits = is_null_literal(when->result);
        TRY(check_same(b, e->default_result, op.left, &fits));
    } else {
        op.kind = AST_OP_NOT_DISTINCT;
        op.right = below_casts(op.right);
        fits = below_mark(op.right) != NULL;
        TRY(check_null_tests(b, operands_of_greatest(when->condition), &op, &fits));
        TRY(check_null_tests(b, operands_of_and(when->result), &op, &fits));
        op.right = below_mark(op.right);
    }
    op.left = below_mark(op.left);
    *out_op = fits ? arena_copy(b->c.b.arena, &op, sizeof op) : NULL;
    return !fits || *out_op != NULL ? ST_OK : ctx_nomem(b->cx, sizeof op);
}
