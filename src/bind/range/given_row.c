/*
 * bind/range/given_row.c: one row of parameters in a table's place, so that its policies can judge a row that it does not hold.
 */
#include "bind/range/given_row.h"

static bool names_given_row(const Binder *b, const AstRangeVar *rv)
{
    const BindCatalog *c = b->env->catalog;
    for (uint32_t i = 0; i < c->n_given && rv->schema.p == NULL && b->stored == 0; i++) {
        if (c->given[i].is_row && str_eq(rv->name, str_from(c->given[i].name))) {
            return true;
        }
    }
    return false;
}

Status bind_given_row(Binder *b, const AstRangeVar *rv, RangeItem *item, Logical **io_rows)
{
    if (LIKELY(!names_given_row(b, rv))) {
        return ST_OK;
    }
    for (RangeColumn *c = item->columns; c < item->columns + item->n_columns; c++) {
        const ValueType *type = &item->rel->columns[c->attribute - 1].value_type;
        TRY(expr_param(&b->c.b, EXPR_PARAM_EXTERN, (uint32_t)c->attribute, type, -1, &c->expr));
    }
    item->scan = NULL;
    return bind_one_row(b, io_rows);
}
