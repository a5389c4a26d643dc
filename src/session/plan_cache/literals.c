/*
 * session/plan_cache/literals.c: see literals.h.
 */
#include "session/plan_cache/literals.h"

#include "bind/derive/walk.h"
#include "bind/range/hierarchy.h"
#include "os/thread.h"
#include "parse/parse.h"

enum { LIST_ITEMS_MAX = 16 }; /* a longer list needs the hash table that only constants get */

typedef bool NodeTest(const AstNode *node);

static Status find_node(void *arg, AstNode *node)
{
    NodeTest *const *test = arg;
    return (*test)(node) || !os_stack_ok(OS_STACK_RESERVE) ? ST_END : ast_each_child(node, find_node, arg);
}

/* Also true for a tree that is too deep to tell. */
static bool tree_has(AstNode *tree, NodeTest *test)
{
    return find_node(&test, tree) == ST_END;
}

static bool is_column(const AstNode *node)
{
    return node->tag == AST_COLUMN_REF;
}

static bool is_parameter(const AstNode *node)
{
    return node->tag == AST_PARAM_REF;
}

static bool is_sort_key(const AstNode *node)
{
    return node->tag == AST_SORT_BY;
}

/* ---- literals into parameters ---- */

typedef struct Lift {
    Session *s;
    Source *source;
    bool takes_lists;                       /* BETWEEN and IN */
    uint64_t wanted_numbers, found_numbers; /* by lift_numbers: a bit for each gap */
    Oid types[GAPS_MAX];
} Lift;

/* The gap in which a constant stands: ascending by position. */
static uint32_t gap_at(const Source *source, uint32_t location)
{
    uint32_t low = 0, high = source->n_gaps;
    while (low < high) {
        uint32_t mid = low + (high - low) / 2;
        if (source->gaps[mid].begin < location) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return low < source->n_gaps && (source->gaps[low].begin == location || source->gaps[low].minus == location)
               ? low
               : UINT32_MAX;
}

/* UINT32_MAX unless the node is a literal that can become a parameter. */
static uint32_t gap_to_lift(const Source *source, const AstNode *node)
{
    const AstConst *c = (const AstConst *)node;
    const bool suits = node->tag == AST_CONST && (c->kind == AST_CONST_INT || c->kind == AST_CONST_STRING);
    const uint32_t at = suits && node->location >= 0 ? gap_at(source, (uint32_t)node->location) : UINT32_MAX;
    return at != UINT32_MAX && source->gap_params[at] == 0 ? at : UINT32_MAX;
}

/* 0 for a string, and for a number whose type depends on its sign. */
static Oid type_of_gap(const ScanGap *g)
{
    return g->cls == SCAN_GAP_INT4      ? OID_INT4
           : g->cls == SCAN_GAP_INT8    ? OID_INT8
           : g->cls == SCAN_GAP_NUMERIC ? OID_NUMERIC
                                        : 0;
}

static Status lift_gap(Lift *l, uint32_t at, AstNode **io)
{
    Source *source = l->source;
    AstParamRef *p = ARENA_NEW(&source->arena, AstParamRef);
    if (p == NULL) {
        return ctx_nomem(&l->s->cx, sizeof *p);
    }
    l->types[source->n_params++] =
        ((const AstConst *)*io)->kind == AST_CONST_INT ? OID_INT4 : type_of_gap(&source->gaps[at]);
    p->node = (AstNode){AST_PARAM_REF, (*io)->location};
    p->number = (int32_t)source->n_params;
    source->gap_params[at] =
        source->n_params | (source->gaps[at].minus == (uint32_t)p->node.location ? GAP_IS_NEGATIVE : 0);
    *io = &p->node;
    return ST_OK;
}

static Status lift_const(Lift *l, AstNode **io)
{
    const uint32_t at = gap_to_lift(l->source, *io);
    return at != UINT32_MAX ? lift_gap(l, at, io) : ST_OK;
}

static bool is_one_of(Str name, const char *const *names)
{
    while (*names != NULL && !str_eq(name, str_from(*names))) {
        names++;
    }
    return *names != NULL;
}

static Status lift_condition(Lift *l, AstNode **io);

/* 'text'::type, as drivers write values that have no literal. For these types a parameter is read exactly as the literal is. */
static bool is_typed_string(const AstNode *node)
{
    static const char *const types[] = {"uuid", "timestamptz", "timestamp", "date", "bytea", "inet", "jsonb", NULL};
    const AstTypeCast *cast = (const AstTypeCast *)node;
    if (node == NULL || node->tag != AST_TYPE_CAST || cast->arg->tag != AST_CONST) {
        return false;
    }
    const AstTypeName *t = cast->type;
    return ((const AstConst *)cast->arg)->kind == AST_CONST_STRING && node->location > cast->arg->location &&
           t->typmods.count + t->array_bounds.count == 0 && is_one_of(t->names.items[t->names.count - 1], types);
}

static Status lift_operand(Lift *l, AstNode **io, bool compares)
{
    if (compares && is_typed_string(*io)) {
        return lift_const(l, &((AstTypeCast *)*io)->arg);
    }
    if (*io != NULL && (*io)->tag == AST_CONST && (compares || ((const AstConst *)*io)->kind == AST_CONST_INT)) {
        return lift_const(l, io);
    }
    return lift_condition(l, io);
}

/* The values of a BETWEEN or a short IN that tests a column; NULL: it is something else. */
static AstList *list_of(const AstNode *node)
{
    const AstOpExpr *op = (const AstOpExpr *)node;
    if (node == NULL || node->tag != AST_OP_EXPR || (op->kind != AST_OP_IN && op->kind != AST_OP_BETWEEN) ||
        !is_column(op->left)) {
        return NULL;
    }
    AstList *items = &AST_CAST(op->right, NodeList, NODE_LIST)->items;
    return items->count <= LIST_ITEMS_MAX ? items : NULL;
}

/* Logic, comparisons and arithmetic; everything else stays as it is written. */
static Status lift_condition(Lift *l, AstNode **io)
{
    static const char *const comparisons[] = {"=", "<>", "<", ">", "<=", ">=", NULL}, *const arithmetic[] = {"+", "-",
                                                                                                             "*", NULL};
    AstNode *node = *io;
    AstList *list = l->takes_lists ? list_of(node) : NULL;
    if (list != NULL) {
        for (uint32_t i = 0; i < list->count; i++) {
            TRY(lift_operand(l, &list->items[i], true));
        }
    } else if (node != NULL && node->tag == AST_BOOL_EXPR) {
        AstBoolExpr *b = (AstBoolExpr *)node;
        for (uint32_t i = 0; i < b->args.count; i++) {
            TRY(lift_condition(l, &b->args.items[i]));
        }
    } else if (node != NULL && node->tag == AST_OP_EXPR) {
        AstOpExpr *op = (AstOpExpr *)node;
        bool compares = op->name.count == 1 && is_one_of(op->name.items[0], comparisons);
        bool constant = !tree_has(node, is_column); /* to be folded */
        if (op->kind == AST_OP && op->left != NULL && !constant &&
            (compares || (op->name.count == 1 && is_one_of(op->name.items[0], arithmetic)))) {
            TRY(lift_operand(l, &op->left, compares));
            TRY(lift_operand(l, &op->right, compares));
        }
    }
    return ST_OK;
}

static Status lift_insert(Lift *l, const AstInsertStmt *stmt)
{
    AstSelectStmt *rows =
        stmt->source != NULL && stmt->source->tag == AST_SELECT_STMT ? (AstSelectStmt *)stmt->source : NULL;
    if (rows == NULL || rows->values.count != 1) { /* many rows: constants are cheaper than as many parameters */
        return ST_OK;
    }
    AstNodeList *row = AST_CAST(rows->values.items[0], NodeList, NODE_LIST);
    for (uint32_t i = 0; i < row->items.count; i++) {
        TRY(lift_operand(l, &row->items.items[i], true));
    }
    return ST_OK;
}

static Status lift_update(Lift *l, AstUpdateStmt *stmt)
{
    for (uint32_t i = 0; i < stmt->targets.count; i++) {
        AstResTarget *t = AST_CAST(stmt->targets.items[i], ResTarget, RES_TARGET);
        TRY(lift_operand(l, &t->value, true));
    }
    return lift_condition(l, &stmt->where);
}

static Status lift(Lift *l, AstNode *tree)
{
    switch (tree->tag) {
    case AST_SELECT_STMT: return lift_condition(l, &((AstSelectStmt *)tree)->where);
    case AST_DELETE_STMT: return lift_condition(l, &((AstDeleteStmt *)tree)->where);
    case AST_UPDATE_STMT: return lift_update(l, (AstUpdateStmt *)tree);
    case AST_INSERT_STMT: return lift_insert(l, (const AstInsertStmt *)tree);
    default: return ST_OK;
    }
}

/* Would takes_lists turn a further literal of the condition into a parameter? */
static bool has_pinned_list(const Source *source, const AstNode *node)
{
    const AstList *list = list_of(node);
    const AstList *args = node != NULL && node->tag == AST_BOOL_EXPR ? &((const AstBoolExpr *)node)->args : NULL;
    bool has = false;
    for (uint32_t i = 0; list != NULL && i < list->count && !has; i++) {
        has = gap_to_lift(source, list->items[i]) != UINT32_MAX;
    }
    for (uint32_t i = 0; args != NULL && i < args->count && !has; i++) {
        has = has_pinned_list(source, args->items[i]);
    }
    return has;
}

bool literals_gain_by_lists(const Source *source)
{
    const Statement *st = &source->statements[0];
    const LogicalStatement *l = st->plan != NULL ? st->plan->logical : NULL;
    if (l == NULL || st->plan->physical == NULL) {
        return false;
    }
    const bool has_one_hierarchy = l->hierarchies != NULL && l->hierarchies->n_members == l->n_relations;
    if (!has_one_hierarchy && !atomic_load(&st->plan->physical->is_short)) {
        return false;
    }
    switch (st->tree->tag) {
    case AST_SELECT_STMT: return has_pinned_list(source, ((const AstSelectStmt *)st->tree)->where);
    case AST_DELETE_STMT: return has_pinned_list(source, ((const AstDeleteStmt *)st->tree)->where);
    case AST_UPDATE_STMT: return has_pinned_list(source, ((const AstUpdateStmt *)st->tree)->where);
    default: return false;
    }
}

/* ---- numbers that have differed ---- */

static Status lift_numbers(Lift *l, AstNode **io);

static Status lift_numbers_of(Lift *l, const AstList *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        TRY(lift_numbers(l, &list->items[i]));
    }
    return ST_OK;
}

static Status lift_number(Lift *l, AstNode **io)
{
    const uint32_t at = gap_at(l->source, (uint32_t)(*io)->location);
    if (at == UINT32_MAX || type_of_gap(&l->source->gaps[at]) == 0 || l->source->gap_params[at] != 0) {
        return ST_OK;
    }
    l->found_numbers |= UINT64_C(1) << at;
    return l->wanted_numbers >> at & 1 ? lift_gap(l, at, io) : ST_OK;
}

/* Without a column, a condition is to be folded, and a sort key may be a position. */
static Status lift_numbers_by_column(Lift *l, AstNode **io)
{
    if (*io == NULL || (*io)->tag != AST_BOOL_EXPR || !os_stack_ok(OS_STACK_RESERVE)) {
        return *io != NULL && tree_has(*io, is_column) ? lift_numbers(l, io) : ST_OK;
    }
    const AstList *args = &((AstBoolExpr *)*io)->args;
    for (uint32_t i = 0; i < args->count; i++) {
        TRY(lift_numbers_by_column(l, &args->items[i]));
    }
    return ST_OK;
}

/* GROUP BY and DISTINCT look for equal expressions, which two parameters are not. */
static Status lift_numbers_of_select(Lift *l, AstSelectStmt *stmt)
{
    if (stmt->group_by.count + stmt->distinct.count == 0 && stmt->values.count <= 1) {
        TRY(lift_numbers_of(l, &stmt->values));
        TRY(lift_numbers_of(l, &stmt->targets));
        TRY(lift_numbers_of(l, &stmt->order_by));
    }
    return lift_numbers_by_column(l, &stmt->where);
}

static Status lift_numbers(Lift *l, AstNode **io)
{
    AstNode *node = *io;
    if (node == NULL || !os_stack_ok(OS_STACK_RESERVE)) {
        return ST_OK;
    }
    switch (node->tag) {
    case AST_CONST: return lift_number(l, io);
    case AST_NODE_LIST: return lift_numbers_of(l, &((AstNodeList *)node)->items);
    case AST_TYPE_CAST: return lift_numbers(l, &((AstTypeCast *)node)->arg);
    case AST_FUNC_CALL:
        return ((AstFuncCall *)node)->distinct ? ST_OK : lift_numbers_of(l, &((AstFuncCall *)node)->args);
    case AST_OP_EXPR:
        if (((AstOpExpr *)node)->kind != AST_OP && list_of(node) == NULL) {
            return ST_OK;
        }
        TRY(lift_numbers(l, &((AstOpExpr *)node)->left));
        return lift_numbers(l, &((AstOpExpr *)node)->right);
    case AST_RES_TARGET: return lift_numbers(l, &((AstResTarget *)node)->value);
    case AST_SORT_BY: return lift_numbers_by_column(l, &((AstSortBy *)node)->expr);
    case AST_SELECT_STMT: return lift_numbers_of_select(l, (AstSelectStmt *)node);
    case AST_INSERT_STMT: return lift_numbers(l, &((AstInsertStmt *)node)->source);
    case AST_DELETE_STMT: return lift_numbers_by_column(l, &((AstDeleteStmt *)node)->where);
    case AST_UPDATE_STMT:
        TRY(lift_numbers_of(l, &((AstUpdateStmt *)node)->targets));
        return lift_numbers_by_column(l, &((AstUpdateStmt *)node)->where);
    default: return ST_OK;
    }
}

/* A volatile sort key is evaluated once with an equal target, but not if each has parameters of its own. */
static ExprVisit find_volatile(void *arg, const Expr *e)
{
    *(bool *)arg |= (e->facts & EXPR_HAS_VOLATILE) != 0;
    return EXPR_DESCEND;
}

uint64_t literals_numbers_to_lift(Source *source, uint64_t differing)
{
    const Plan *p = source->statements->plan;
    AstNode *tree = source->statements->tree;
    Lift trial = {.source = source};
    if (p == NULL || p->physical == NULL || p->has_folded_routine || p->logical->n_relations != 1 ||
        !atomic_load(&p->physical->is_short) || lift_numbers(&trial, &tree) != ST_OK ||
        (differing & ~trial.found_numbers) != 0) {
        return 0;
    }
    Error too_deep;
    bool is_volatile = false;
    err_clear(&too_deep);
    if (tree_has(tree, is_sort_key) &&
        logical_walk_exprs(p->logical->query, find_volatile, &is_volatile, &too_deep) != ST_OK) {
        return 0;
    }
    return is_volatile ? 0 : differing;
}

/* ---- literals that cannot be kept ---- */

static bool names_a_time(const AstNode *node)
{
    const AstConst *c = (const AstConst *)node;
    const Str text = node->tag == AST_CONST && c->kind == AST_CONST_STRING ? c->text : (Str){0};
    static const char *const words[] = {"now", "today", "tomorrow", "yesterday"};
    for (size_t i = 0; i < text.len; i++) {
        for (size_t w = 0; w < ARRAY_LEN(words); w++) {
            size_t len = strlen(words[w]);
            if (i + len <= text.len && str_eq_ascii_nocase((Str){text.p + i, len}, (Str){words[w], len})) {
                return true;
            }
        }
    }
    return false;
}

bool statement_names_a_time(const Statement *st)
{
    return st->tree != NULL && tree_has(st->tree, names_a_time);
}

/* ---- a source ---- */

bool tree_is_short_command(const AstNode *tree)
{
    return tree->tag == AST_TRANSACTION_STMT || tree->tag == AST_VARIABLE_SET_STMT ||
           tree->tag == AST_VARIABLE_SHOW_STMT;
}

Status literals_lift(Session *s, Source *source, const ScanGap *gaps, uint32_t n, const Source *earlier,
                     uint64_t numbers, bool *out_useful)
{
    Lift l = {.s = s, .source = source, .takes_lists = earlier != NULL, .wanted_numbers = numbers};
    for (uint32_t i = 0; earlier != NULL && i < earlier->n_gaps; i++) {
        l.wanted_numbers |= (uint64_t)(earlier->gap_params[i] != 0) << i;
    }
    AstNode *tree = source->n == 1 ? source->statements[0].tree : NULL;
    *out_useful =
        tree != NULL && (tree_is_planned(tree) || tree_is_short_command(tree)) && !tree_has(tree, is_parameter);
    if (!*out_useful) {
        return ST_OK;
    }
    source->gaps = arena_copy(&source->arena, gaps, n * sizeof *gaps);
    source->gap_params = ARENA_ARRAY(&source->arena, uint32_t, n);
    if (source->gaps == NULL || source->gap_params == NULL) {
        return ctx_nomem(&s->cx, n * sizeof *gaps);
    }
    source->n_gaps = n;
    Statement *st = &source->statements[0];
    TRY(lift(&l, st->tree));
    TRY(lift_numbers(&l, &st->tree));
    st->given = arena_copy(&source->arena, l.types, source->n_params * sizeof *l.types);
    st->n_given = source->n_params;
    *out_useful = !tree_has(st->tree, names_a_time);
    return st->given == NULL ? ctx_nomem(&s->cx, sizeof l.types) : ST_OK;
}
