/*
 * bind/nullable.c: whole rows on the nullable side of an outer join.
 *
 * The fields cannot tell a missing row, which is NULL, from a row of NULLs, which is not. A witness can: a column that is never NULL in
 * the rows of the FROM item, so that it is NULL exactly where an outer join found none. It is added when the whole row is first named.
 *
 * The address of a table's row is preferred, because a plain column leaves the planner free to flatten views and to use indexes.
 */
#include "bind/bind_int.h"

#define WITNESS_NAME "*" /* errors call the whole row t.* */

Status bind_join_side(Binder *b, const ScopeEntries *names, Logical **side, bool nullable)
{
    for (uint32_t i = 0; i < names->n; i++) {
        RangeItem *item = names->v[i].item;
        item->side = (*side)->kind == LOGICAL_JOIN ? item->side : side;
        if (!nullable || item->nullable || b->notes != NULL) { /* the text of a query has no witnesses */
            continue;
        }
        item->nullable = true;
        for (uint32_t k = 0; k < item->n_columns; k++) {
            TRY(bind_record_nullable(b, &item->columns[k].expr));
        }
    }
    return ST_OK;
}

/* Appends *io to the columns of an operator and to the expressions that compute them; *io becomes the new column. */
static Status add_column(Binder *b, Logical *l, const Expr *const **io_exprs, const Expr **io)
{
    const uint32_t n = l->columns.n;
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, n + 1u);
    const Expr **exprs = ARENA_ARRAY(b->c.b.arena, const Expr *, n + 1u);
    if (columns == NULL || exprs == NULL) {
        return ctx_nomem(b->cx, (n + 1u) * sizeof *columns);
    }
    for (uint32_t i = 0; i < n; i++) {
        columns[i] = l->columns.v[i];
        exprs[i] = (*io_exprs)[i];
    }
    columns[n] = (LogicalColumn){.type = (*io)->type, .name = WITNESS_NAME};
    exprs[n] = *io;
    TRY(bind_new_column(b, NULL, NULL, WITNESS_NAME, &columns[n].id));
    l->columns = (LogicalColumns){columns, n + 1};
    *io_exprs = exprs;
    return expr_column(&b->c.b, columns[n].id, &columns[n].type, -1, io);
}

static Status scan_witness(Binder *b, Logical *scan, const Expr **out)
{
    const ValueType address = value_type_of(OID_INT8);
    RowsBelow rows = {0};
    TRY(scan->u.scan.relation->oid >= OID_FIRST_NORMAL ? bind_row_of_scan(b, scan, &rows) : ST_OK);
    return rows.n > 0 ? expr_column(&b->c.b, rows.v[0].id, &address, -1, out) : ST_OK;
}

/* Makes the operator deliver a witness. *out is NULL when it cannot. */
static Status own_witness(Binder *b, Logical *l, const Expr **out)
{
    *out = NULL;
    TRY(bind_deeper(b));
    switch (l->kind) {
    case LOGICAL_SCAN: return scan_witness(b, l, out);
    case LOGICAL_FILTER:
    case LOGICAL_SORT:
    case LOGICAL_LIMIT: return own_witness(b, l->left, out);
    case LOGICAL_JOIN:
        if (l->u.join.kind == LOGICAL_FULL) {
            return ST_OK;
        }
        return own_witness(b, l->u.join.kind == LOGICAL_RIGHT ? l->right : l->left, out);
    case LOGICAL_PROJECT:
        TRY(own_witness(b, l->left, out));
        TRY(*out == NULL ? expr_const_bool(&b->c.b, true, out) : ST_OK);
        TRY(add_column(b, l, &l->u.project.v, out));
        l->u.project.n++;
        return ST_OK;
    default: return ST_OK;
    }
}

/* A cross join with VALUES (true). Unlike a project it keeps the ids of the other columns, which have been named already. */
static Status joined_witness(Binder *b, Logical **io, const Expr **out)
{
    Logical *one;
    TRY(bind_logical(b, LOGICAL_VALUES, NULL, NULL, &one));
    one->u.values.n_rows = 1;
    TRY(expr_const_bool(&b->c.b, true, out));
    TRY(add_column(b, one, &one->u.values.rows, out));
    TRY(bind_logical(b, LOGICAL_JOIN, *io, one, io));
    (*io)->u.join.kind = LOGICAL_INNER;
    return ST_OK;
}

Status bind_witness(Binder *b, Scope *level, RangeItem *item)
{
    ASSERT(item->nullable && item->side != NULL);
    if (item->witness != NULL) {
        return ST_OK;
    }
    TRY(own_witness(b, *item->side, &item->witness));
    TRY(item->witness == NULL ? joined_witness(b, item->side, &item->witness) : ST_OK);
    b->owners.v[item->witness->u.column] = (ColumnOwner){.scope = level, .item = item, .name = WITNESS_NAME};
    return ST_OK;
}
