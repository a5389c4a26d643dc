/*
 * cli/replay/sort_keys.c: finds the items of ORDER BY among a result's columns, to tell ties from a wrong order.
 */
#include "cli/replay/replay.h"

/* Returns the index of the result column with this name, or columns->n if none or several have it. */
static uint32_t column_named(const ReplayColumns *columns, Str name)
{
    uint32_t found = columns->n, n = 0;
    for (uint32_t i = 0; i < columns->n; i++) {
        if (str_eq(columns->v[i].name, name)) {
            found = i;
            n++;
        }
    }
    return n == 1 ? found : columns->n;
}

static const AstNode *target_value(const AstSelectStmt *select, uint32_t i)
{
    return AST_CAST(select->targets.items[i], ResTarget, RES_TARGET)->value;
}

/* Returns the expression as a `*` or `table.*`, or NULL if it is something else. */
static const AstColumnRef *as_star(const AstNode *value)
{
    return value->tag == AST_COLUMN_REF && ((const AstColumnRef *)value)->star ? (const AstColumnRef *)value : NULL;
}

/* Returns whether a `*` of the select list includes the qualified column. */
static bool is_within_star(const AstSelectStmt *select, const AstColumnRef *column)
{
    ASSERT(column->names.count > 1);
    const Str table = column->names.items[column->names.count - 2];
    for (uint32_t i = 0; i < select->targets.count; i++) {
        const AstColumnRef *star = as_star(target_value(select, i));
        if (star != NULL && (star->names.count == 0 || str_eq(sql_last_name(star->names), table))) {
            return true;
        }
    }
    return false;
}

/*
 * Returns the index of the result column whose expression is `key`, or columns->n if there is none. A `*` has an
 * unknown width, so an item behind one is counted from the end, and an item between two is not found.
 */
static uint32_t column_written_as(const AstSelectStmt *select, const AstNode *key, const ReplayColumns *columns)
{
    const uint32_t n = select->targets.count;
    uint32_t found = n;
    bool has_star_before = false, has_star_after = false;
    for (uint32_t i = 0; i < n; i++) {
        if (as_star(target_value(select, i)) != NULL) {
            *(found < n ? &has_star_after : &has_star_before) = true;
        } else if (found == n && sql_is_same_expression(target_value(select, i), key)) {
            found = i;
        }
    }
    if (found == n || (has_star_before && (has_star_after || n - found > columns->n))) {
        return columns->n;
    }
    return has_star_before ? columns->n - (n - found) : found;
}

/* Returns the index of the result column that an item of ORDER BY sorts by, or at least columns->n. */
static uint32_t column_of_key(const AstSelectStmt *select, const AstNode *key, const ReplayColumns *columns)
{
    if (key->tag == AST_CONST && ((const AstConst *)key)->kind == AST_CONST_INT) {
        return (uint32_t)((const AstConst *)key)->ival - 1;
    }
    if (key->tag == AST_COLUMN_REF && as_star(key) == NULL) {
        const AstColumnRef *column = (const AstColumnRef *)key;
        const uint32_t named = column_named(columns, sql_last_name(column->names));
        if (named < columns->n && (column->names.count == 1 || is_within_star(select, column))) {
            return named;
        }
    }
    return column_written_as(select, key, columns);
}

/* Returns the subquery or WITH query that is all of the FROM clause and whose rows pass in their order, or NULL. */
static const AstSelectStmt *only_source(const AstSelectStmt *select)
{
    if (select->from.count != 1 || select->group_by.count > 0 || select->distinct.count > 0) {
        return NULL;
    }
    const AstNode *from = select->from.items[0], *query = NULL;
    if (from->tag == AST_RANGE_SUBSELECT) {
        query = ((const AstRangeSubselect *)from)->query;
    }
    for (uint32_t i = 0; from->tag == AST_RANGE_VAR && select->with != NULL && i < select->with->ctes.count; i++) {
        const AstCommonTableExpr *cte = AST_CAST(select->with->ctes.items[i], CommonTableExpr, COMMON_TABLE_EXPR);
        if (str_eq(cte->name, ((const AstRangeVar *)from)->name)) {
            query = cte->query;
        }
    }
    return query != NULL && query->tag == AST_SELECT_STMT ? (const AstSelectStmt *)query : NULL;
}

/* PostgreSQL keeps the order of a subquery that is only filtered, and programs rely on that, as when they paginate. */
static ReplaySortKeys keys_of_select(const AstSelectStmt *select, const ReplayColumns *columns)
{
    ReplaySortKeys keys = {0};
    bool has_result_columns = true;
    while (select != NULL && select->order_by.count == 0) {
        has_result_columns &= select->targets.count == 1 && as_star(target_value(select, 0)) != NULL;
        select = only_source(select);
    }
    keys.is_ordered = select != NULL;
    while (select != NULL && has_result_columns && !keys.is_whole && keys.n < REPLAY_SORT_KEYS_MAX) {
        const uint32_t column = column_of_key(select, sql_sort_expression(select->order_by.items[keys.n]), columns);
        if (column >= columns->n) {
            break;
        }
        keys.columns[keys.n++] = column;
        keys.is_whole = keys.n == select->order_by.count;
    }
    return keys;
}

static ReplaySortKeys keys_of_statement(const AstNode *statement, const ReplayColumns *columns)
{
    switch (statement != NULL ? statement->tag : AST_NONE) {
    case AST_SELECT_STMT: return keys_of_select((const AstSelectStmt *)statement, columns);
    case AST_INSERT_STMT: {
        const AstNode *source = ((const AstInsertStmt *)statement)->source;
        return (ReplaySortKeys){.is_ordered = source != NULL && keys_of_statement(source, columns).is_ordered};
    }
    case AST_UPDATE_STMT:
    case AST_DELETE_STMT:
    case AST_MERGE_STMT: return (ReplaySortKeys){0};
    default: /* A cursor, a prepared statement or a COPY may have an order that this text does not show. */
        return (ReplaySortKeys){.is_ordered = true};
    }
}

ReplaySortKeys replay_sort_keys(Budget *budget, Str sql, const ReplayColumns *columns)
{
    SqlTree tree;
    const ReplaySortKeys keys = keys_of_statement(sql_tree_parse(&tree, budget, sql), columns);
    sql_tree_done(&tree);
    return keys;
}
