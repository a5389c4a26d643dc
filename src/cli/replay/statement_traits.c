/*
 * cli/replay/statement_traits.c: finds the traits of a statement in its syntax tree. See traits.h.
 */
#include "cli/replay/traits.h"

typedef struct TraitWalk {
    const NameTraits *names;
    const AstNode *outermost; /* the query whose LIMIT applies to the statement's rows */
    const AstNode *parent;
    bool shows_values; /* what the visited node computes can appear in the result */
    unsigned *traits;
} TraitWalk;

/* ---- the kind of statement ---- */

static unsigned traits_of_set(const AstVariableSetStmt *set)
{
    static const char GUARDS[] = "transaction_isolation transaction_read_only default_transaction_read_only "
                                 "statement_timeout standard_conforming_strings";
    if (set->kind == AST_SET_MULTI || (set->name.p != NULL && is_word_in(set->name, GUARDS))) {
        return TRAIT_TRANSACTION;
    }
    return set->is_local ? TRAIT_SET_LOCAL : TRAIT_SET;
}

static unsigned traits_of_transaction(const AstTransactionStmt *statement)
{
    switch (statement->kind) {
    case AST_TRANS_BEGIN:
    case AST_TRANS_START: return TRAIT_TRANSACTION | TRAIT_BEGINS | TRAIT_BOUNDARY;
    case AST_TRANS_SAVEPOINT: return TRAIT_TRANSACTION | TRAIT_BEGINS;
    case AST_TRANS_RELEASE: return TRAIT_TRANSACTION;
    default: return TRAIT_TRANSACTION | TRAIT_BOUNDARY;
    }
}

static unsigned traits_of_copy(const AstCopyStmt *copy)
{
    return copy->is_from && copy->filename.p == NULL ? TRAIT_COPIES_IN : 0;
}

static unsigned traits_of_kind(const AstNode *statement)
{
    switch (statement->tag) {
    case AST_SELECT_STMT: return TRAIT_QUERY | TRAIT_HAS_PLAN;
    case AST_INSERT_STMT:
    case AST_UPDATE_STMT:
    case AST_DELETE_STMT:
    case AST_MERGE_STMT:
    case AST_EXECUTE_STMT: return TRAIT_HAS_PLAN | TRAIT_WRITES;
    case AST_TRANSACTION_STMT: return traits_of_transaction((const AstTransactionStmt *)statement);
    case AST_CONSTRAINTS_SET_STMT: return TRAIT_TRANSACTION;
    case AST_VARIABLE_SET_STMT: return traits_of_set((const AstVariableSetStmt *)statement);
    case AST_VARIABLE_SHOW_STMT: return TRAIT_QUERY | TRAIT_CATALOG;
    case AST_EXPLAIN_STMT: return TRAIT_CATALOG;
    case AST_DEALLOCATE_STMT: return TRAIT_DEALLOCATES;
    case AST_DISCARD_STMT:
        return ((const AstDiscardStmt *)statement)->target == AST_DISCARD_ALL ? TRAIT_SET | TRAIT_DEALLOCATES : 0;
    case AST_FETCH_STMT: return TRAIT_PICKS_ROWS;
    case AST_COPY_STMT: return traits_of_copy((const AstCopyStmt *)statement);
    case AST_CREATE_FUNCTION_STMT:
    case AST_VIEW_STMT:
    case AST_CREATE_STMT:
    case AST_ALTER_TABLE_STMT: return TRAIT_DEFINES;
    default: return 0;
    }
}

/* ---- aggregates with an order ---- */

/* Returns ST_END if the expression depends on more than the sort keys in `order_by`, an AstList of AstSortBy. */
static Status check_follows_from_keys(void *order_by, AstNode *expression)
{
    const AstList *keys = order_by;
    for (uint32_t i = 0; i < keys->count; i++) {
        if (sql_is_same_expression(sql_sort_expression(keys->items[i]), expression)) {
            return ST_OK;
        }
    }
    if (expression->tag == AST_COLUMN_REF || expression->tag == AST_SUB_LINK) {
        return ST_END;
    }
    return sql_each_child(expression, check_follows_from_keys, order_by);
}

/* Returns TRAIT_COLLECTS unless the order decides the sequence of `values`: rows that tie then have equal values. */
static unsigned traits_of_collecting(AstList values, AstList order_by)
{
    for (uint32_t i = 0; i < values.count && order_by.count > 0; i++) {
        if (check_follows_from_keys(&order_by, values.items[i]) != ST_OK) {
            return TRAIT_COLLECTS;
        }
    }
    return order_by.count > 0 ? 0 : TRAIT_COLLECTS;
}

static bool is_first_position(const AstNode *key)
{
    return key->tag == AST_CONST && ((const AstConst *)key)->kind == AST_CONST_INT &&
           ((const AstConst *)key)->ival == 1;
}

/* For ARRAY(query) and JSON_ARRAY(query), whose query has one column. */
static unsigned traits_of_collected_query(const AstNode *query)
{
    if (query->tag != AST_SELECT_STMT || ((const AstSelectStmt *)query)->order_by.count == 0) {
        return TRAIT_COLLECTS;
    }
    const AstSelectStmt *select = (const AstSelectStmt *)query;
    if (select->op != AST_SETOP_NONE || is_first_position(sql_sort_expression(select->order_by.items[0]))) {
        return 0;
    }
    return select->targets.count > 0 ? traits_of_collecting(select->targets, select->order_by) : TRAIT_COLLECTS;
}

/* ---- clauses and names ---- */

static bool is_string(const AstNode *node)
{
    return node->tag == AST_CONST && ((const AstConst *)node)->kind == AST_CONST_STRING;
}

/* The settings of applications have a dot in their names, and those of the server have none. */
static bool may_read_server_setting(const AstFuncCall *call)
{
    if (!str_eq(sql_last_name(call->name), STR_LIT("current_setting")) || call->args.count == 0) {
        return false;
    }
    const AstNode *name = call->args.items[0];
    if (name->tag == AST_TYPE_CAST) {
        name = ((const AstTypeCast *)name)->arg;
    }
    return !is_string(name) || strchr(((const AstConst *)name)->text.p, '.') == NULL;
}

static unsigned traits_of_call(const NameTraits *names, const AstFuncCall *call)
{
    unsigned traits = traits_of_name(names, NAME_OF_FUNCTION, sql_last_name(call->name));
    if ((traits & TRAIT_COLLECTS) != 0) {
        traits = (traits & ~(unsigned)TRAIT_COLLECTS) | traits_of_collecting(call->args, call->order_by);
    }
    return may_read_server_setting(call) ? traits | TRAIT_CATALOG : traits;
}

static unsigned traits_of_value_function(const AstSqlValueFunction *function)
{
    if (function->op >= AST_CURRENT_TIME && function->op <= AST_LOCALTIMESTAMP_N) {
        return TRAIT_CLOCK;
    }
    return function->op == AST_CURRENT_CATALOG ? TRAIT_CATALOG : 0;
}

static unsigned traits_of_relation(const NameTraits *names, const AstRangeVar *relation)
{
    const bool is_standard_catalog =
        relation->schema.p != NULL && str_eq(relation->schema, STR_LIT("information_schema"));
    return traits_of_name(names, NAME_OF_RELATION, relation->name) | (is_standard_catalog ? TRAIT_CATALOG : 0);
}

static unsigned traits_of_select(const AstSelectStmt *select, bool is_outermost)
{
    unsigned traits = 0;
    if (select->limit != NULL) {
        traits |= is_outermost ? TRAIT_LIMIT : TRAIT_INNER_LIMIT;
    }
    if (select->offset != NULL) {
        traits |= is_outermost ? TRAIT_OFFSET : TRAIT_INNER_LIMIT;
    }
    if (select->distinct.count > 0 && select->distinct.items[0] != NULL) {
        traits |= TRAIT_PICKS_ROWS;
    }
    if (select->from.count > 1 || select->op == AST_SETOP_UNION) {
        traits |= TRAIT_JOINS;
    }
    return traits;
}

/* Returns the traits of the node itself, without those of its children. */
static unsigned own_traits(const TraitWalk *w, AstNode *node)
{
    switch (node->tag) {
    case AST_SELECT_STMT: return traits_of_select((AstSelectStmt *)node, node == w->outermost);
    case AST_INSERT_STMT: return TRAIT_WRITES | TRAIT_INSERTS;
    case AST_MERGE_WHEN: return ((AstMergeWhen *)node)->command == AST_CMD_INSERT ? TRAIT_INSERTS : 0;
    case AST_UPDATE_STMT:
    case AST_DELETE_STMT:
    case AST_MERGE_STMT:
    case AST_INTO_CLAUSE:
    case AST_LOCKING_CLAUSE: return TRAIT_WRITES;
    case AST_JOIN_EXPR: return TRAIT_JOINS;
    case AST_TABLE_SAMPLE: return TRAIT_PICKS_ROWS;
    case AST_RANGE_VAR: return traits_of_relation(w->names, (AstRangeVar *)node);
    case AST_FUNC_CALL: return traits_of_call(w->names, (AstFuncCall *)node);
    case AST_SQL_VALUE_FUNCTION: return traits_of_value_function((AstSqlValueFunction *)node);
    case AST_SUB_LINK: {
        const AstSubLink *link = (AstSubLink *)node;
        return link->kind == AST_SUBLINK_ARRAY ? traits_of_collected_query(link->query) : 0;
    }
    case AST_JSON_ARRAY_QUERY: return traits_of_collected_query(((AstJsonArrayQuery *)node)->query);
    case AST_JSON_ARRAY_AGG: {
        const AstJsonArrayAgg *call = (AstJsonArrayAgg *)node;
        return traits_of_collecting((AstList){&call->element->expr, 1}, call->aggregate->order_by);
    }
    case AST_JSON_OBJECT_AGG: return TRAIT_COLLECTS;
    case AST_CONST: return is_string(node) && is_word_in(((AstConst *)node)->text, "now") ? TRAIT_CLOCK : 0;
    case AST_PARAM_REF: return TRAIT_PARAMETERS;
    case AST_UNSUPPORTED: return w->parent != NULL ? TRAIT_UNPARSED : 0; /* The tree lacks what is in it. */
    default: return 0;
    }
}

/* Returns whether `child` only chooses, orders or stores rows for its parent, and so is no part of a result. */
static bool is_hidden(const AstNode *parent, const AstNode *child)
{
    switch (parent->tag) {
    case AST_SELECT_STMT: {
        const AstSelectStmt *select = (const AstSelectStmt *)parent;
        return child == select->where || child == select->having || child->tag == AST_SORT_BY;
    }
    case AST_UPDATE_STMT: {
        const AstUpdateStmt *update = (const AstUpdateStmt *)parent;
        const bool is_returned = update->returning.count > 0 && child->location >= update->returning.items[0]->location;
        return child == update->where || (child->tag == AST_RES_TARGET && !is_returned);
    }
    case AST_DELETE_STMT: return child == ((const AstDeleteStmt *)parent)->where;
    case AST_JOIN_EXPR: return child == ((const AstJoinExpr *)parent)->on;
    case AST_ON_CONFLICT: return true;
    default: return false;
    }
}

static Status visit(void *parent_walk, AstNode *node)
{
    TraitWalk w = *(const TraitWalk *)parent_walk;
    if (w.parent != NULL && is_hidden(w.parent, node)) {
        w.shows_values = false;
    }
    const unsigned own = own_traits(&w, node);
    *w.traits |= (own & TRAIT_CLOCK) != 0 && w.shows_values ? own | TRAIT_SHOWS_CLOCK : own;
    w.parent = node;
    return sql_each_child(node, visit, &w);
}

unsigned traits_of_node(const NameTraits *names, AstNode *node)
{
    ASSERT(node != NULL);
    unsigned traits = 0;
    const AstNode *outermost = node->tag == AST_INSERT_STMT ? ((AstInsertStmt *)node)->source : node;
    TraitWalk w = {names, outermost, NULL, true, &traits};
    return visit(&w, node) == ST_OK ? traits : traits | TRAIT_UNPARSED;
}

/* For a text that is not SQL, such as PL/pgSQL or an expression. Any word of it may name a function or a relation. */
static unsigned traits_of_words(const NameTraits *names, Str text)
{
    unsigned traits = TRAIT_UNPARSED;
    for (SqlWalk w = sql_walk(text); sql_walk_next(&w);) {
        const Str name = sql_walk_name(&w);
        if (name.len > 0) {
            traits |= traits_of_name(names, NAME_OF_RELATION, name);
        }
        if (name.len > 0 && is_word_in(sql_walk_peek(&w), "(")) {
            traits |= traits_of_name(names, NAME_OF_FUNCTION, name);
        }
        if (sql_walk_is(&w, "limit offset fetch") || (sql_walk_is(&w, "on") && is_word_in(w.last, "distinct"))) {
            traits |= TRAIT_PICKS_ROWS;
        }
    }
    return traits;
}

unsigned traits_of(const NameTraits *names, Str sql)
{
    SqlTree tree;
    if (sql.len == 0) {
        return 0;
    }
    (void)sql_tree_parse(&tree, names->map.budget, sql);
    unsigned traits = tree.is_parsed ? 0 : traits_of_words(names, sql);
    for (size_t i = 0; i < tree.statements.count; i++) {
        AstNode *statement = tree.statements.items[i].stmt;
        traits |= traits_of_kind(statement) | traits_of_node(names, statement);
    }
    sql_tree_done(&tree);
    return traits;
}
