/*
 * plan/scan/scan_fixed.c: what a scan's conditions say once an equality fixes a column.
 *
 * Key idea: `a = 1 AND a > $1` holds for no row unless `1 > $1`. Such a consequence is decided while planning, or
 * tested once before the first row. The conditions themselves stay as they are. Policies and optional filters often
 * repeat a column in this way.
 */
#include "expr/fold.h"
#include "plan/joint.h"
#include "plan/scan/scan.h"
#include "types/text/collator.h"

enum { CONDITIONS_MAX = 16, DEPTH_MAX = 3 }; /* They bound the pairs that are tried. */

/* `operand = value`, where the operand is the column as the equality has cast it. */
typedef struct Fixed {
    ColumnId column;
    const Expr *operand, *value;
} Fixed;

/* A value from an outer row that may fail stays where other conditions can guard it. */
static bool may_come_first(const Expr *value)
{
    const unsigned guarded = EXPR_HAS_EXEC_PARAM | EXPR_HAS_LEAK;
    return expr_is_row_free(value) && (value->facts & guarded) != guarded;
}

/* Finds a comparison or a list that bounds the column by bytes or by value. *out_side is the column's argument. */
static Status find_comparison(const Planner *p, const Expr *cond, ColumnId column, ExprBound *out, int *out_side)
{
    bool found = false;
    *out_side = -1;
    if ((cond->kind != EXPR_CALL && cond->kind != EXPR_ANY_ALL) || cond->nargs != 2) {
        return ST_OK;
    }
    TRY(expr_index_bound(&p->b, cond, column, NULL, NULL, &found, out));
    const int side = expr_is_row_free(cond->args[0]);
    const bool is_equality = found && (out->kind == EXPR_BOUND_EQ || out->kind == EXPR_BOUND_IN);
    if (found && out->exact && out->value == cond->args[1 - side] && may_come_first(out->value) &&
        (is_equality ? collator_is_deterministic(out->collator)
                     : cond->args[side]->type.collation == 0 && out->collator == NULL)) {
        *out_side = side;
    }
    return ST_OK;
}

static bool is_integer(Oid type)
{
    return type == OID_INT2 || type == OID_INT4 || type == OID_INT8;
}

/* Sets out->value to NULL unless `cond` equates a column with a value that can take its place. */
static Status find_fixed(const Planner *p, const Expr *cond, Fixed *out)
{
    const Expr *column = cond->kind == EXPR_CALL ? cost_compared_column(p, cond) : NULL;
    ExprBound b;
    int side = -1;
    *out = (Fixed){0};
    if (column != NULL) {
        TRY(find_comparison(p, cond, column->u.column, &b, &side));
    }
    if (side < 0 || b.kind != EXPR_BOUND_EQ) {
        return ST_OK;
    }
    const Expr *operand = cond->args[side];
    const ValueType *own = &operand->type, *other = &b.value->type;
    const bool widens =
        is_integer(own->oid) && is_integer(other->oid) && place_common_type(own->oid, other->oid) == own->oid;
    if (own->oid == other->oid || widens) {
        *out = (Fixed){column->u.column, operand, b.value};
    }
    return ST_OK;
}

/* A part of an AND or OR may be guarded by another part, which the consequence leaves out. So its value must not fail. */
static Status substitute(const Planner *p, const Fixed *fixed, const Expr *cond, bool is_part, const Expr **out)
{
    ExprBound b;
    int side;
    TRY(find_comparison(p, cond, fixed->column, &b, &side));
    if (side < 0 || cond->args[side]->type.oid != fixed->operand->type.oid ||
        (is_part && !expr_is_leakproof(b.value))) {
        return expr_const_bool(&p->b, true, out);
    }
    const Expr *args[] = {cond->args[0], cond->args[1]};
    args[side] = fixed->value;
    if (fixed->value->type.oid != fixed->operand->type.oid) {
        const ValueType wider = value_type_of(fixed->operand->type.oid);
        TRY(expr_cast(&p->b, fixed->value, &wider, EXPR_FORM_CAST_IMPLICIT, false, -1, &args[side]));
    }
    return expr_with_args(&p->b, cond, args, out);
}

/* Builds a condition without columns that is true whenever `cond` and the equality are. */
static Status consequence(const Planner *p, const Fixed *fixed, const Expr *cond, unsigned depth, const Expr **out)
{
    const Expr *parts[CONDITIONS_MAX];
    if ((cond->kind != EXPR_AND && cond->kind != EXPR_OR) || cond->nargs > CONDITIONS_MAX || depth == DEPTH_MAX) {
        return substitute(p, fixed, cond, depth > 0, out);
    }
    for (uint32_t i = 0; i < cond->nargs; i++) {
        TRY(consequence(p, fixed, cond->args[i], depth + 1, &parts[i]));
    }
    return (cond->kind == EXPR_AND ? expr_and : expr_or)(&p->b, parts, cond->nargs, out);
}

static bool is_column(void *column, ColumnId id)
{
    return id == *(const ColumnId *)column;
}

static Status add_consequence(Planner *p, Fixed *fixed, const Expr *cond, Exprs *io)
{
    bool names_column = false;
    TRY(expr_uses_columns(cond, is_column, &fixed->column, p->cx->err, &names_column));
    if (!names_column) {
        return ST_OK;
    }
    TRY(consequence(p, fixed, cond, 0, &cond));
    TRY(expr_fold(&p->b, NULL, cond, &cond));
    return expr_is_true(cond) ? ST_OK : PUSH(p, io, cond);
}

Status scan_find_consequences(Planner *p, const Exprs *conds, Exprs *out)
{
    ColumnId done[CONDITIONS_MAX];
    uint32_t n_done = 0;
    for (uint32_t i = 0; conds->n > 1 && i < conds->n && i < CONDITIONS_MAX; i++) {
        Fixed fixed;
        TRY(find_fixed(p, conds->v[i], &fixed));
        bool is_new = fixed.value != NULL;
        for (uint32_t k = 0; is_new && k < n_done; k++) {
            is_new = done[k] != fixed.column;
        }
        for (uint32_t k = 0; is_new && k < conds->n; k++) {
            if (conds->v[k]->hash != conds->v[i]->hash) {
                TRY(add_consequence(p, &fixed, conds->v[k], out));
            }
        }
        if (is_new) {
            done[n_done++] = fixed.column;
        }
    }
    return ST_OK;
}
