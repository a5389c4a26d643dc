/*
 * bind/routine/expand.c: the body of a function in SQL in place of its call (inline_function,
 * inline_set_returning_function), so that the planner sees through it.
 *
 * Only a statement that is to be planned inlines, and only where nobody can tell: each argument is evaluated as often as
 * before or is cheap, NULL arguments give what STRICT says, and the body is no more volatile than declared. A function that
 * an index uses is never inlined, because queries must look like the index's key. Nor is one that would run with other rights
 * than the statement (authors.h), unless its body is immutable.
 */
#include <string.h>

#include "bind/derive/collation.h"
#include "bind/routine/routine_int.h"
#include "bind/routine/authors.h"
#include "os/thread.h"
#include "types/earlier_results.h"

enum { CHEAP_NODES = 10 };

typedef struct Body {
    const UserFn *fn;
    AstSelectStmt *query;
    bool is_stored; /* a RETURN or BEGIN ATOMIC body */
} Body;

/* ---- finding the body ---- */

static Status is_indexed(Binder *b, Oid function, bool *out)
{
    CatDependency *users = NULL;
    uint32_t n = 0;
    const Oid class_id = cat_table_defs[CAT_pg_proc].oid;
    TRY(catalog_dependents(b->cx, b->c.view, (CatAddress){class_id, function, 0}, &users, &n));
    *out = false;
    for (uint32_t i = 0; i < n; i++) {
        *out |= users[i].object.class_id == cat_table_defs[CAT_pg_class].oid && users[i].object.sub == 0;
    }
    return ST_OK;
}

/* A call that may not run stays a call, which fails if it is reached. */
static Status may_execute(Binder *b, const HeapValue *row, bool *out)
{
    const Status st = routine_user_may_execute(b, row);
    *out = st == ST_OK;
    if (st == ST_INSUFFICIENT_PRIVILEGE) {
        err_clear(b->cx->err);
        return ST_OK;
    }
    return st;
}

static bool is_being_inlined(const Binder *b, Oid function)
{
    const InlinedArgs *outer = b->inlined;
    while (outer != NULL && outer->function != function) {
        outer = outer->outer;
    }
    return outer != NULL;
}

static Status parse_body(Binder *b, const HeapValue *row, Body *io)
{
    AstStmtList *list = NULL;
    io->is_stored = row[pg_proc_prosqlbody].state == HEAP_PRESENT;
    const Str source = cat_get_str(&row[io->is_stored ? pg_proc_prosqlbody : pg_proc_prosrc]);
    const Str text = {arena_strndup(b->c.b.arena, source.p, source.len), source.len};
    if (text.p == NULL) {
        return ctx_nomem(b->cx, source.len);
    }
    const ParseEnv written = {.encoding = b->c.facts != NULL ? b->c.facts->database_encoding : NULL};
    const Status st = parse_sql(io->is_stored ? &parse_stored : &written, b->cx, text.p, text.len, &list);
    if (st == ST_SYNTAX_ERROR) { /* the call reports it, with its context */
        err_clear(b->cx->err);
        return ST_OK;
    }
    TRY(st);
    if (list->count == 1 && list->items[0].stmt->tag == AST_SELECT_STMT) {
        io->query = (AstSelectStmt *)list->items[0].stmt;
    }
    return ST_OK;
}

/* out->query stays NULL unless the body is one SELECT that may be inlined. */
static Status find_body(Binder *b, const UserFn *u, bool to_judge, Body *out)
{
    const HeapValue key = cat_oid(u->row.oid);
    CatRow row;
    bool allowed = false, indexed = false;
    *out = (Body){.fn = u};
    if (!(b->inlines || to_judge) || u->language != OID_LANGUAGE_SQL || u->switches_context ||
        u->result.oid == OID_VOID || is_being_inlined(b, u->row.oid)) {
        return ST_OK;
    }
    TRY(cat_find_one(b->cx, b->c.view, pg_proc_oid_index, &key, 1, &row));
    const bool binds_here =
        row.values != NULL && (!b->env->catalog_path || row.values[pg_proc_prosqlbody].state == HEAP_PRESENT);
    TRY(binds_here ? may_execute(b, row.values, &allowed) : ST_OK);
    TRY(allowed && b->inlines ? is_indexed(b, u->row.oid, &indexed) : ST_OK);
    return allowed && (!b->inlines || indexed == to_judge) ? parse_body(b, row.values, out) : ST_OK;
}

/* ---- binding it ---- */

static Status add_item(Binder *b, Scope *s, const char *name, const char *const *names, const Expr *const *values,
                       uint32_t n, bool columns_visible)
{
    RangeItem *item = ARENA_NEW(b->c.b.arena, RangeItem);
    RangeColumn *columns = ARENA_ARRAY(b->c.b.arena, RangeColumn, n + 1U);
    if (item == NULL || columns == NULL) {
        return ctx_nomem(b->cx, sizeof *item);
    }
    for (uint32_t i = 0; i < n; i++) {
        columns[i] = (RangeColumn){.name = names[i] != NULL ? names[i] : "", .expr = values[i]};
    }
    *item = (RangeItem){.name = name, .columns = columns, .n_columns = n};
    const ScopeEntry entry = {.item = item, .table_visible = true, .columns_visible = columns_visible};
    return PUSH(b, &s->names, entry);
}

Status routine_argument_scope(Binder *b, const UserFn *u, const Expr *const *args, Scope **out)
{
    const char *names[FN_ARGS_MAX] = {0};
    Scope *s = scope_new(b, NULL);
    uint32_t n = 0;
    if (s == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    for (uint32_t i = 0; i < u->n_params; i++) {
        if (routine_mode_is_input(u->params[i].mode)) {
            names[n++] = u->params[i].name;
        }
    }
    TRY(add_item(b, s, u->row.name, names, args, n, true));
    for (uint32_t i = 0; i < n; i++) {
        const Expr *row = args[i];
        if (names[i] != NULL && strcmp(names[i], u->row.name) != 0 && type_is_composite(&row->type)) {
            TRY(bind_open_record(b, &row));
            TRY(add_item(b, s, names[i], bind_record_names(b, row), row->args, row->nargs, false));
        }
    }
    *out = s;
    return ST_OK;
}

/* What the binder was doing outside the body. */
typedef struct Outside {
    const InlinedArgs *inlined;
    uint32_t stored;
    Oid reader;
    Coercer c;
    Oid role;
    const Oid *path;
    unsigned n_path;
    bool in_grouping_sets;
} Outside;

/* A body in a string means what the search path says, and reads with the caller's rights, even inside a view. */
static Outside enter_body(Binder *b, const Body *body, InlinedArgs *args)
{
    const CatView *v = b->c.view;
    const Outside outside = {b->inlined, b->stored, b->reader, b->c, v->role, v->path, v->n_path, b->in_grouping_sets};
    args->function = body->fn->row.oid;
    args->outer = b->inlined;
    b->inlined = args;
    b->stored = body->is_stored;
    b->reader = 0;
    b->in_grouping_sets = false;
    b->c.in_stored_node = b->c.params_are_literals = false;
    b->c.operator_schema = (Str){0};
    return outside;
}

/* A lower role's body sees only the schemas that its author may use. leave_body undoes it. */
static Status look_as_author(Binder *b)
{
    CatView *v = b->c.view;
    Oid *path = ARENA_ARRAY(b->c.b.arena, Oid, v->n_path + 1U);
    unsigned n = 0;
    TRY(path != NULL ? ST_OK : ctx_nomem(b->cx, v->n_path * sizeof *path));
    v->role = b->author.role;
    for (unsigned i = 0; i < v->n_path; i++) {
        const Status st = catalog_may_use_object(b->cx, v, CAT_SCHEMA, v->path[i], ACL_USAGE);
        TRY(st == ST_INSUFFICIENT_PRIVILEGE ? ST_OK : st);
        err_clear(b->cx->err);
        path[n] = v->path[i];
        n += st == ST_OK;
    }
    v->path = path;
    v->n_path = n;
    return ST_OK;
}

static Status leave_body(Binder *b, const Body *body, const Outside *outside, Status st)
{
    b->has_inlined = true;
    b->inlined = outside->inlined;
    b->stored = outside->stored;
    b->reader = outside->reader;
    b->in_grouping_sets = outside->in_grouping_sets;
    b->c = outside->c;
    b->c.view->role = outside->role;
    b->c.view->path = outside->path;
    b->c.view->n_path = outside->n_path;
    if (st != ST_OK) {
        b->cx->err->position = 0;
        err_context(b->cx->err, "SQL function \"%s\" during inlining", body->fn->row.name);
    }
    return st;
}

/* ---- a value ---- */

static Status refuse_subquery(void *arg, AstNode *node)
{
    if (node->tag == AST_SUB_LINK || !os_stack_ok(OS_STACK_RESERVE)) {
        return ST_NOT_FOUND;
    }
    return ast_each_child(node, refuse_subquery, arg);
}

/* The expression of SELECT expression; NULL for any other query. */
static AstNode *only_expression(const AstSelectStmt *q)
{
    const bool is_bare = q->targets.count == 1 && q->from.count == 0 && q->where == NULL && q->with == NULL &&
                         q->into == NULL && q->distinct.count == 0 && q->group_by.count == 0 && q->having == NULL &&
                         q->windows.count == 0 && q->order_by.count == 0 && q->limit == NULL && q->offset == NULL &&
                         q->locking.count == 0;
    AstNode *value = is_bare ? AST_CAST(q->targets.items[0], ResTarget, RES_TARGET)->value : NULL;
    if (value == NULL || (value->tag == AST_COLUMN_REF && ((const AstColumnRef *)value)->star)) {
        return NULL;
    }
    const AstList *path = value->tag == AST_INDIRECTION ? &((const AstIndirection *)value)->path : NULL;
    const bool expands = path != NULL && path->items[path->count - 1]->tag != AST_INDICES &&
                         path->items[path->count - 1]->tag != AST_STRING;
    return !expands && refuse_subquery(NULL, value) == ST_OK ? value : NULL;
}

/* While the body is judged, argument i is the column first + i. */
typedef struct Uses {
    const Expr *const *args;
    ColumnId first;
    uint32_t n;
    uint32_t counts[FN_ARGS_MAX];
    bool is_strict; /* any NULL in it makes it NULL */
} Uses;

static ExprVisit note_use(void *arg, const Expr *e)
{
    Uses *u = arg;
    if (e->kind == EXPR_COLUMN && e->u.column - u->first < u->n) {
        u->counts[e->u.column - u->first]++;
    }
    const bool passes_null = e->kind == EXPR_COLUMN || e->kind == EXPR_NOT || e->kind == EXPR_COLLATE ||
                             e->kind == EXPR_FIELD || (e->kind == EXPR_CALL && e->u.call->call.strict);
    u->is_strict &= passes_null || (e->facts & EXPR_HAS_COLUMN) == 0;
    return EXPR_DESCEND;
}

static ExprVisit count_node(void *arg, const Expr *e)
{
    uint32_t *n = arg;
    *n += e->kind == EXPR_CALL && user_fn(e->u.call->call.fn) != NULL ? CHEAP_NODES + 1 : e->nargs > 0;
    return *n > CHEAP_NODES ? EXPR_STOP : EXPR_DESCEND;
}

static Status may_be_used(Binder *b, const Expr *arg, uint32_t times, bool *out)
{
    uint32_t nodes = 0;
    TRY(times > 1 ? expr_walk(arg, count_node, &nodes, b->cx->err) : ST_OK);
    *out = times == 1 || ((arg->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)) == 0 && nodes <= CHEAP_NODES);
    return ST_OK;
}

static Status is_equivalent(Binder *b, const UserFn *u, const Expr *body, Uses *uses, bool *out)
{
    const bool is_strict = (u->row.flags & FN_STRICT) != 0;
    const char volatility = expr_volatility(body);
    TRY(expr_walk(body, note_use, uses, b->cx->err));
    *out = (body->facts & (EXPR_HAS_AGGREGATE | EXPR_HAS_WINDOW | EXPR_HAS_SET | EXPR_HAS_SUBLINK)) == 0 &&
           volatility <= u->row.volatility && (!is_strict || uses->is_strict); /* i < s < v */
    for (uint32_t i = 0; *out && i < uses->n; i++) {
        TRY(may_be_used(b, uses->args[i], uses->counts[i], out));
        *out &= !is_strict || uses->counts[i] > 0;
    }
    return ST_OK;
}

static const Expr *argument_of(void *arg, const Expr *column)
{
    const Uses *u = arg;
    return column->u.column - u->first < u->n ? u->args[column->u.column - u->first] : NULL;
}

/* Clears *io if `e` has another collation than a value of the declared type has. */
static Status keeps_collation(Binder *b, const Expr *e, const ValueType *declared, bool *io)
{
    const Expr *plain = NULL;
    if (declared->collation == 0) {
        return ST_OK;
    }
    TRY(expr_const_null(&b->c.b, declared, &plain));
    TRY(bind_collations(b, plain));
    TRY(bind_collations(b, e));
    *io &= e->derivation == plain->derivation && e->type.collator == plain->type.collator;
    return ST_OK;
}

/*
 * Grouping must see what was written: the function tells keys of grouping sets apart, and an argument that the body ignores may
 * decide the query level of an aggregate. There the body becomes CASE WHEN true OR ROW(function, arguments) IS NULL THEN body END.
 */
static Status keep_call_visible(Binder *b, const UserFn *u, const Uses *uses, const Expr **io)
{
    const ValueType oid = value_type_of(OID_OID);
    const Expr *fields[FN_ARGS_MAX + 1], *tests[2], *arms[3] = {NULL, *io};
    uint32_t n = 1;
    for (uint32_t i = 0; i < uses->n; i++) {
        fields[n] = uses->args[i];
        n += uses->counts[i] == 0 && (fields[n]->facts & EXPR_HAS_COLUMN) != 0;
    }
    const bool in_subquery = b->inlined == NULL && b->frame != NULL && b->frame->parent != NULL;
    if (!b->in_grouping_sets && !(n > 1 && in_subquery)) {
        return ST_OK;
    }
    TRY(expr_const(&b->c.b, &oid, &u->row.oid, -1, &fields[0]));
    TRY(expr_row(&b->c.b, fields, NULL, n, -1, &tests[1]));
    TRY(expr_null_test(&b->c.b, tests[1], false, &tests[1]));
    TRY(expr_const_bool(&b->c.b, true, &tests[0]));
    TRY(expr_or(&b->c.b, tests, ARRAY_LEN(tests), &arms[0]));
    TRY(expr_const_null(&b->c.b, &(*io)->type, &arms[2]));
    return expr_case(&b->c.b, false, arms, ARRAY_LEN(arms), (*io)->location, io);
}

/* A call's result and all its parameters take one collation, that of its arguments. The body has those of their types. */
static Status substitute(Binder *b, const UserFn *u, const Expr *body, Uses *uses, const Expr **out)
{
    bool may = true;
    Oid common = 0;
    TRY(keeps_collation(b, body, &u->result, &may));
    for (uint32_t i = 0; i < uses->n; i++) {
        TRY(keeps_collation(b, uses->args[i], &u->args[i].type, &may));
        const Oid own = u->args[i].type.collation;
        common = common != 0 ? common : own;
        may &= own == 0 || own == common;
    }
    *out = NULL;
    TRY(may ? expr_substitute(&b->c.b, body, argument_of, uses, out) : ST_OK);
    return may ? keep_call_visible(b, u, uses, out) : ST_OK;
}

/* *out stays NULL if the expression has joined a function to its query level. */
static Status bind_value(Binder *b, const UserFn *u, AstNode *node, const Expr *const *stand_ins, const Expr **out)
{
    Scope *s = NULL;
    BindReturn result;
    const Expr *e = NULL;
    TRY(routine_argument_scope(b, u, stand_ins, &s));
    TRY(bind_expr_at(b, s, node, PLACE_SELECT, &e));
    TRY(coerce_known(&b->c, e, &e));
    if (s->record_sets.n > 0) {
        return ST_OK;
    }
    TRY(routine_result_of(b, u, &result));
    return routine_result(b, &result, &e, 1, out);
}

static bool is_null_for_any_null(const Uses *uses)
{
    bool is = uses->is_strict && uses->n > 0;
    for (uint32_t i = 0; i < uses->n; i++) {
        is &= uses->counts[i] > 0;
    }
    return is;
}

/* With `out_is_strict`, the body is only judged, and *out names stand-ins for the arguments. */
static Status expand(Binder *b, const UserFn *u, const Expr *const *args, bool *out_is_strict, const Expr **out)
{
    const bool to_judge = out_is_strict != NULL;
    const uint16_t bound_outside = EXPR_HAS_SET | EXPR_HAS_CASE_VALUE | EXPR_HAS_DOMAIN_VALUE;
    const Expr *stand_ins[FN_ARGS_MAX], *e = NULL;
    Uses uses = {.args = args, .first = b->owners.n, .n = u->row.nargs, .is_strict = true};
    bool may = (u->row.flags & FN_RETSET) == 0 && u->result.oid != OID_RECORD;
    Body body = {0};
    for (uint32_t i = 0; i < uses.n; i++) {
        may &= (args[i]->facts & bound_outside) == 0;
    }
    TRY(may ? find_body(b, u, to_judge, &body) : ST_OK);
    AstNode *node = body.query != NULL ? only_expression(body.query) : NULL;
    if (node == NULL) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < uses.n; i++) {
        ColumnId id = 0;
        TRY(bind_new_column(b, NULL, NULL, "argument", &id));
        TRY(expr_column(&b->c.b, id, &u->args[i].type, -1, &stand_ins[i]));
    }
    InlinedArgs inlined = {.v = stand_ins, .n = uses.n};
    const Author author = b->author;
    TRY(author_enter_routine(b, u));
    const bool is_lowered = b->author.is_lower;
    const Outside outside = enter_body(b, &body, &inlined);
    const bool is_limited = is_lowered && !to_judge;
    Status st = is_limited ? look_as_author(b) : ST_OK;
    st = leave_body(b, &body, &outside, st == ST_OK ? bind_value(b, u, node, stand_ins, &e) : st);
    b->author = author;
    if (is_limited && st == ST_INSUFFICIENT_PRIVILEGE) { /* The call decides, which may have more during a restore. */
        err_clear(b->cx->err);
        return ST_OK;
    }
    TRY(st);
    may = false;
    TRY(e != NULL ? is_equivalent(b, u, e, &uses, &may) : ST_OK);
    if (!may || (is_lowered && expr_volatility(e) != 'i')) {
        return ST_OK;
    }
    *out = e;
    if (to_judge) {
        *out_is_strict = is_null_for_any_null(&uses);
        return ST_OK;
    }
    return substitute(b, u, e, &uses, out);
}

Status routine_inline(Binder *b, const UserFn *u, const Expr *const *args, int32_t location, const Expr **out)
{
    TRY(expand(b, u, args, NULL, out));
    const Expr *e = *out;
    const bool keeps_modifier = e != NULL && u->result.domain == 0 && (e->type.typmod != -1 || e->type.domain != 0);
    return keeps_modifier ? expr_relabel(&b->c.b, e, -1, location, out) : ST_OK;
}

/* A strict call with such an argument would be folded to NULL, and then no longer match the index. */
static bool may_have_constant_null(const Expr *const *args, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        if (expr_is_row_free(args[i]) && (!expr_is_const(args[i]) || expr_is_null_const(args[i]))) {
            return true;
        }
    }
    return false;
}

Status routine_judge_volatility(Binder *b, const Scope *s, const Expr *const *args, const UserFn **io)
{
    const bool must_be_immutable = s != NULL && (s->place == PLACE_INDEX || s->place == PLACE_PARTITION_KEY ||
                                                 s->place == PLACE_INDEX_WHERE || s->place == PLACE_GENERATED);
    const Expr *body = NULL;
    bool is_strict = false;
    const bool may_be_immutable =
        (*io)->row.volatility != 'i' && (b->inlines || must_be_immutable || b->inlined != NULL);
    const bool may_be_strict =
        b->inlines && ((*io)->row.flags & FN_STRICT) == 0 && !may_have_constant_null(args, (*io)->row.nargs);
    if (!may_be_immutable && !may_be_strict) {
        return ST_OK;
    }
    const Status st = expand(b, *io, args, &is_strict, &body);
    if (st != ST_OK && !may_be_immutable && strncmp(status_sqlstate(st), "42", 2) == 0) {
        err_clear(b->cx->err); /* The call reports a name that the body does not find, if it is ever made. */
        return ST_OK;
    }
    TRY(st);
    if (body == NULL || expr_volatility(body) != 'i') {
        return ST_OK;
    }
    UserFn *u = arena_copy(b->c.b.arena, *io, sizeof **io);
    if (u == NULL) {
        return ctx_nomem(b->cx, sizeof *u);
    }
    u->row.volatility = 'i';
    if (may_be_strict && is_strict) { /* so that a condition on the call turns an outer join into an inner one */
        u->row.flags |= FN_STRICT;
    }
    *io = u;
    return ST_OK;
}

/* ---- a set ---- */

static Status bind_query(Binder *b, const Body *body, const Expr *const *args, Rows *out)
{
    Scope *s = NULL;
    Targets targets = {0};
    BindReturn result;
    Rows rows;
    bool whole = false;
    TRY(routine_argument_scope(b, body->fn, args, &s));
    TRY(bind_select(b, s, &body->query->node, true, &rows));
    TRY(routine_result_of(b, body->fn, &result));
    TRY(routine_type_rows(b, &result, &rows));
    const Expr **values = ARENA_ARRAY(b->c.b.arena, const Expr *, rows.n + 1U);
    if (values == NULL) {
        return ctx_nomem(b->cx, rows.n * sizeof *values);
    }
    for (uint32_t i = 0; i < rows.n; i++) {
        TRY(expr_column(&b->c.b, rows.columns[i].id, &rows.columns[i].type, -1, &values[i]));
    }
    TRY(routine_result_values(b, &result, values, rows.n, &whole));
    const bool in_fields = whole && result.type.oid == OID_RECORD;
    TRY(in_fields ? routine_open_columns(b, &result.columns, &values[0]) : ST_OK);
    for (uint32_t i = 0; i < (in_fields ? result.columns.n : rows.n); i++) {
        const Target t = {.expr = in_fields ? values[0]->args[i] : values[i],
                          .name = result.type.oid == OID_RECORD ? result.columns.names[i] : body->fn->row.name};
        TRY(PUSH(b, &targets, t));
    }
    return bind_project(b, rows.root, &targets, out);
}

static Status refuse_modification(void *arg, AstNode *node)
{
    const bool modifies = node->tag == AST_INSERT_STMT || node->tag == AST_UPDATE_STMT ||
                          node->tag == AST_DELETE_STMT || node->tag == AST_MERGE_STMT;
    const AstWithClause *with = node->tag == AST_SELECT_STMT ? ((const AstSelectStmt *)node)->with : NULL;
    for (uint32_t i = 0; with != NULL && arg == NULL && i < with->ctes.count; i++) { /* only the outermost WITH may */
        TRY(refuse_modification(node, AST_CAST(with->ctes.items[i], CommonTableExpr, COMMON_TABLE_EXPR)->query));
    }
    return modifies ? ST_NOT_FOUND : ST_OK;
}

bool bind_changes_rows(AstNode *statement)
{
    return refuse_modification(NULL, statement) != ST_OK;
}

/*
 * A query that changes or locks rows fails in a function that is not volatile, so it must stay in one. So must grouping sets, whose
 * keys would become one where the arguments are equal.
 */
static Status refuse_query(void *arg, AstNode *node)
{
    const bool changes = node->tag == AST_INSERT_STMT || node->tag == AST_UPDATE_STMT || node->tag == AST_DELETE_STMT ||
                         node->tag == AST_LOCKING_CLAUSE || node->tag == AST_INTO_CLAUSE;
    /* A WITH query is computed once for its statement, whatever the arguments. */
    if (changes || node->tag == AST_GROUPING_SET || (node->tag == AST_WITH_CLAUSE && *(const bool *)arg) ||
        !os_stack_ok(OS_STACK_RESERVE)) {
        return ST_NOT_FOUND;
    }
    return ast_each_child(node, refuse_query, arg);
}

/* A parameter has the collation of the call, or in a stored body that of its type, and never has it explicitly. */
static Status as_parameters(Binder *b, const Body *body, const Expr *call, const Expr **out_args)
{
    const RoutineParam *declared = body->fn->params;
    TRY(bind_collations(b, call));
    for (uint32_t i = 0; i < call->nargs; i++, declared++) {
        const Expr *parameter = NULL, *arg = out_args[i] = call->args[i];
        while (!routine_mode_is_input(declared->mode)) {
            declared++;
        }
        if (declared->type.collation == 0 || wanted_results == RESULTS_BEFORE_6) {
            continue;
        }
        TRY(expr_const_null(&b->c.b, body->is_stored ? &declared->type : &body->fn->args[i].type, &parameter));
        TRY(bind_collations(b, parameter));
        if (arg->derivation != parameter->derivation || arg->type.collation != parameter->type.collation) {
            TRY(expr_collate_as(&b->c.b, arg, &parameter->type, &out_args[i]));
        }
    }
    return ST_OK;
}

Status routine_inline_set(Binder *b, const Expr *call, Rows *out)
{
    const UserFn *u = call->kind == EXPR_SET ? user_fn(call->u.call->call.fn) : NULL;
    bool is_correlated = (call->facts & EXPR_HAS_COLUMN) != 0, is_lowered = false;
    Body body = {0};
    if (u == NULL || u->row.volatility == 'v' || (u->row.flags & FN_STRICT) != 0 ||
        (call->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)) != 0 ||
        (u->result.oid == OID_RECORD && u->result.domain == 0 && u->columns.n == 0)) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < call->nargs; i++) {
        if (call->args[i]->kind == EXPR_ROW && bind_record_item(b, call->args[i]) == NULL) {
            return ST_OK; /* The body would compare ROW(...) field by field, and not as a value. */
        }
    }
    TRY(find_body(b, u, false, &body));
    TRY(body.query != NULL ? author_lowers(b, u, &is_lowered) : ST_OK);
    if (body.query == NULL || is_lowered || refuse_query(&is_correlated, &body.query->node) != ST_OK) {
        return ST_OK;
    }
    const Expr *args[FN_ARGS_MAX];
    TRY(as_parameters(b, &body, call, args));
    InlinedArgs inlined = {.v = args, .n = call->nargs};
    const Outside outside = enter_body(b, &body, &inlined);
    return leave_body(b, &body, &outside, bind_query(b, &body, args, out));
}
