/*
 * bind/routine/call.c: a call of a user's routine, once overload.c has chosen it: arguments, actual types, columns.
 */
#include "bind/derive/collation.h"
#include "bind/routine/routine_int.h"
#include "bind/routine/authors.h"
#include "bind/range/row_security.h"
#include "catalog/rights/authorship.h"
#include "catalog/upgrade/features.h"

/* ---- actual types ---- */

/* The arguments of polymorphic parameters. */
typedef struct Polymorphs {
    const Expr *values[OVERLOAD_ARGS_MAX];
    Oid given[OVERLOAD_ARGS_MAX], declared[OVERLOAD_ARGS_MAX];
    uint32_t n;
} Polymorphs;

static void note_polymorph(Polymorphs *p, Oid declared, const Expr *value)
{
    if (bind_is_polymorphic(declared)) {
        p->values[p->n] = value;
        p->given[p->n] = value->type.oid;
        p->declared[p->n++] = declared;
    }
}

static Status make_actual(Binder *b, const Polymorphs *p, ValueType *io)
{
    Oid params[OVERLOAD_ARGS_MAX], actual = 0;
    if (!bind_is_polymorphic(io->oid)) {
        return ST_OK;
    }
    memcpy(params, p->declared, p->n * sizeof *params);
    if (overload_undetermined(p->given, params, p->n)) {
        return bind_error(b, -1, ST_DATATYPE_MISMATCH,
                          "could not determine polymorphic type because input has type unknown");
    }
    if (!overload_polymorphic(p->given, params, p->n, io->oid, &actual) || bind_is_polymorphic(actual)) {
        return bind_error(b, -1, ST_DATATYPE_MISMATCH, "could not determine the actual type of %s",
                          type_text(io->oid).s);
    }
    TRY(value_type(actual, -1, b->cx->err, io));
    return coerce_shared_composite(&b->c, p->values, p->n, actual, &io->domain);
}

/* Two or more output parameters are the columns of the result; of a procedure, one is enough. */
static Status list_columns(Binder *b, UserFn *u)
{
    ValueType *types = ARENA_ARRAY(b->c.b.arena, ValueType, u->n_params + 1U);
    const char **names = ARENA_ARRAY(b->c.b.arena, const char *, u->n_params + 1U);
    uint32_t n = 0;
    if (types == NULL || names == NULL) {
        return ctx_nomem(b->cx, u->n_params * sizeof *types);
    }
    for (uint32_t i = 0; i < u->n_params; i++) {
        const RoutineParam *p = &u->params[i];
        if (routine_mode_is_output(p->mode)) {
            types[n] = p->type;
            names[n] = p->name != NULL ? p->name : arena_printf(b->c.b.arena, "column%u", n + 1);
            TRY(names[n++] != NULL ? ST_OK : ctx_nomem(b->cx, CAT_NAME_MAX));
        }
    }
    u->columns = (RecordFields){n > 1 || u->row.kind == 'p' ? n : 0, types, names};
    return ST_OK;
}

static Status refuse_valueless(Binder *b, const ValueType *t)
{
    return t->phys != P_NONE
               ? ST_OK
               : err_set(b->cx->err, ST_FEATURE_NOT_SUPPORTED, "type %s is not supported", type_text(t->oid).s);
}

/* A writer could set as_of in the middle of its statement, and so choose the moment at which checks and views pass. */
static bool guards_a_change(const Binder *b)
{
    return !b->env->reads_past && (b->changes || b->reader == READER_ANY);
}

static Status instance(Binder *b, const UserFn *declared, const Polymorphs *p, UserFn **out)
{
    Arena *a = b->c.b.arena;
    UserFn *u = arena_copy(a, declared, sizeof *declared);
    RoutineParam *params = arena_copy(a, declared->params, declared->n_params * sizeof *params);
    RoutineParam *args = arena_copy(a, declared->args, declared->row.nargs * sizeof *args);
    if (u == NULL || params == NULL || args == NULL) {
        return ctx_nomem(b->cx, sizeof *u);
    }
    for (uint32_t i = 0; i < u->n_params; i++) {
        TRY(make_actual(b, p, &params[i].type));
        TRY(refuse_valueless(b, &params[i].type));
    }
    for (uint32_t i = 0; i < u->row.nargs; i++) {
        TRY(make_actual(b, p, &args[i].type));
    }
    TRY(make_actual(b, p, &u->result));
    if (u->result.oid == OID_TRIGGER || u->result.oid == OID_EVENT_TRIGGER) {
        /* The language refuses the call when it runs. Until then it may stand in a rule or a routine's body. */
        u->result = value_type_of(OID_VOID);
        u->row.rettype = OID_VOID;
    }
    TRY(refuse_valueless(b, &u->result));
    u->params = params;
    u->args = args;
    author_mark(b, u);
    u->in_policy = row_security_in_policy(b) || guards_a_change(b);
    u->filters_rows = row_security_in_filter(b) && feature_is_active(b->c.view->catalog, FEATURE_CODE_PRIVILEGES);
    if (b->in_index) { /* whatever has been declared since: it must not write in the middle of a change */
        u->row.volatility = 'i';
    }
    *out = u;
    return list_columns(b, u);
}

Status routine_instance(Binder *b, const UserFn *declared, const Expr *const *args, UserFn **out)
{
    Polymorphs p = {.n = 0};
    for (uint32_t i = 0; i < declared->row.nargs; i++) {
        note_polymorph(&p, declared->args[i].type.oid, args[i]);
    }
    return instance(b, declared, &p, out);
}

/* ---- arguments ---- */

static Status convert(Binder *b, const ValueType *to, const Expr **io)
{
    const Expr *e = *io;
    if (to->oid == OID_ANY) {
        return ST_OK;
    }
    const Status st = coerce_expr(&b->c, e, to, COERCE_IMPLICIT, EXPR_FORM_CAST_IMPLICIT, e->location, io);
    return st != ST_NOT_FOUND ? st
                              : bind_error(b, expr_leftmost(e), ST_CANNOT_COERCE, "cannot cast type %s to %s",
                                           type_text(type_declared(&e->type)).s, type_text(type_declared(to)).s);
}

static Status bind_defaults(Binder *b, const UserFn *u, Scope *none, const Expr **io_args)
{
    const char *text = arena_printf(b->c.b.arena, "ROW(%s)", u->row.defaults);
    AstNode *node = NULL;
    if (text == NULL) {
        return ctx_nomem(b->cx, strlen(u->row.defaults));
    }
    TRY(parse_expr(&parse_stored, b->cx, text, strlen(text), &node));
    const AstList *defaults = &AST_CAST(node, RowExpr, ROW_EXPR)->args;
    for (uint32_t i = u->row.nargs - defaults->count; i < u->row.nargs; i++) {
        const ValueType *to = &u->args[i].type;
        if (io_args[i] != NULL) {
            continue;
        }
        TRY(bind_expr_at(b, none, defaults->items[i + defaults->count - u->row.nargs], PLACE_DEFAULT, &io_args[i]));
        if (!bind_is_polymorphic(to->oid)) {
            TRY(coerce_expr(&b->c, io_args[i], to, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, -1, &io_args[i]));
        }
    }
    return ST_OK;
}

static Status fill_defaults(Binder *b, const UserFn *u, int32_t location, const Expr **io_args)
{
    Scope *none = scope_new(b, NULL);
    if (none == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    const Author author = b->author;
    TRY(author_enter_routine(b, u));
    const Oid reader = bind_stored_begin(b, b->reader);
    const Status st = bind_defaults(b, u, none, io_args);
    b->author = author;
    return bind_stored_end(b, reader, st, location);
}

/* The arguments from `first` on become the array that the last parameter takes. */
static Status gather_variadic(Binder *b, const UserFn *u, const CallArgs *call, uint32_t first, const Expr **out)
{
    const ValueType *array = &u->args[first].type;
    const Expr *elements[OVERLOAD_ARGS_MAX];
    const uint32_t n = call->n - first;
    ValueType element = value_type_of(type_element(array->oid));
    TRY(type_is_composite_or_array(array) ? bind_counterpart(b, array, &element.domain) : ST_OK);
    for (uint32_t i = 0; i < n; i++) {
        elements[i] = call->args[first + i];
        TRY(convert(b, &element, &elements[i]));
    }
    TRY(expr_unify(&b->c.b, elements, n));
    TRY(expr_array(&b->c.b, array->oid, elements, n, -1, out));
    return coerce_keep_composite(&b->c, elements, n, out);
}

/* Puts the written arguments where their parameters are, and notes how they were written. */
static Status place_arguments(Binder *b, const CallArgs *call, uint32_t n, UserFn *how, const Expr **out_args)
{
    uint8_t *places = arena_alloc(b->c.b.arena, n + 1U);
    if (places == NULL) {
        return ctx_nomem(b->cx, n);
    }
    for (uint32_t i = 0; i < how->row.nargs; i++) {
        out_args[i] = NULL;
    }
    for (uint32_t i = 0; i < n; i++) {
        places[i] = (uint8_t)(call->names[i] != NULL ? overload_parameter_named(&how->row, call->names[i]) : (int)i);
        how->n_positional += call->names[i] == NULL;
        out_args[places[i]] = call->args[i];
    }
    how->written = places;
    how->n_written = n;
    return ST_OK;
}

Status routine_user_may_execute(Binder *b, const HeapValue *row)
{
    CatView *view = b->c.view;
    const Oid binding = view->role;
    view->role = b->env->user != 0 ? b->env->user : binding;
    Status st = catalog_may_execute(b->cx, view, row);
    if (st == ST_OK && b->author.is_lower && b->env->user != 0) {
        view->role = b->author.role;
        st = catalog_may_execute(b->cx, view, row);
        st = st == ST_INSUFFICIENT_PRIVILEGE ? authorship_explain(b->cx->err, st) : st;
    }
    view->role = binding;
    b->depends_on_role = true;
    return st;
}

Status routine_may_execute_builtin(Binder *b, const FnRow *fn)
{
    CatRow row = {0};
    if (b->c.view != NULL && fn->oid < OID_FIRST_NORMAL) {
        TRY(catalog_altered_builtin(b->cx, b->c.view, fn, &row));
    }
    return row.values != NULL ? routine_user_may_execute(b, row.values) : ST_OK;
}

/* A function with a body is asked at each call, and so is any in an index. Text to be stored asks nothing. */
static Status may_execute(Binder *b, const UserFn *u)
{
    const HeapValue key = cat_oid(u->row.oid);
    CatRow row = {0};
    if (b->inlines && !user_fn_has_body(u)) {
        TRY(cat_find_one(b->cx, b->c.view, pg_proc_oid_index, &key, 1, &row));
    }
    return row.values != NULL ? routine_user_may_execute(b, row.values) : ST_OK;
}

Status routine_arguments(Binder *b, const CallArgs *call, Overload *o, const Expr **out_args, uint32_t *out_n)
{
    UserFn written = *user_fn(o->fn), *u = NULL;
    const uint32_t n = written.row.nargs, n_fixed = o->spread ? n - 1 : n;
    Polymorphs p = {.n = 0};
    if (o->spread && written.row.variadic == OID_ANY) {
        return bind_unsupported(b, call->location, "VARIADIC \"any\" in a function of a user");
    }
    memset(out_args, 0, n * sizeof *out_args);
    TRY(place_arguments(b, call, o->spread ? n : call->n, &written, out_args));
    TRY(written.n_written < n ? fill_defaults(b, &written, call->location, out_args) : ST_OK);
    for (uint32_t i = 0; i < (o->spread ? call->n : n); i++) {
        note_polymorph(&p, i < n_fixed ? written.args[i].type.oid : written.row.variadic,
                       i < n_fixed ? out_args[i] : call->args[i]);
    }
    TRY(instance(b, &written, &p, &u));
    ASSERT(u != NULL);
    TRY(o->spread ? gather_variadic(b, u, call, n_fixed, &out_args[n_fixed]) : ST_OK);
    for (uint32_t i = 0; i < n; i++) {
        TRY(convert(b, &u->args[i].type, &out_args[i]));
    }
    TRY(may_execute(b, u));
    if (u->row.kind == 'a') {
        const Author author = b->author;
        TRY(author_enter_routine(b, u));
        TRY(routine_aggregate(b, u));
        b->author = author;
    }
    o->fn = &u->row;
    o->result = u->result.oid;
    *out_n = n;
    return ST_OK;
}

/* ---- calls ---- */

Status routine_call(Binder *b, const Scope *s, const UserFn *u, ExprForm form, const Expr *const *args,
                    int32_t location, const Expr **out)
{
    const uint32_t n = u->row.nargs;
    const bool in_from = s != NULL && s->place == PLACE_FROM_FUNCTION;
    bool conflict = false, runs_once = in_from;
    *out = NULL;
    TRY(!in_from ? routine_inline(b, u, args, location, out) : ST_OK);
    if (*out != NULL) {
        return ST_OK;
    }
    TRY(!in_from ? routine_judge_volatility(b, s, args, &u) : ST_OK);
    for (uint32_t i = 0; i < n; i++) {
        runs_once &= expr_is_row_free(args[i]);
    }
    b->volatile_calls += u->row.volatility == 'v' && user_fn_has_body(u) && !runs_once;
    const Oid collation = u->result.collation != 0 ? bind_collation(args, n, u->result.oid, &conflict) : 0;
    return expr_function(&b->c.b, &u->row, form, args, n, u->result.oid, collation, location, out);
}

Status routine_plain_call(Binder *b, const FnRow *fn, const Expr *const *args, uint32_t n, int32_t location,
                          const Expr **out)
{
    const Expr *converted[OVERLOAD_ARGS_MAX] = {0};
    Oid given[OVERLOAD_ARGS_MAX], params[OVERLOAD_ARGS_MAX], result = fn->rettype;
    UserFn *u = NULL;
    bool conflict = false;
    ASSERT(n == fn->nargs);
    for (uint32_t i = 0; i < n; i++) {
        converted[i] = args[i];
        given[i] = args[i]->type.oid;
        params[i] = fn->args[i];
    }
    const UserFn *declared = user_fn(fn);
    if (declared != NULL) {
        ASSERT(declared->row.nargs == n);
        TRY(routine_instance(b, declared, converted, &u));
        ASSERT(u != NULL);
        TRY(may_execute(b, u));
    } else if (!overload_polymorphic(given, params, n, fn->rettype, &result)) {
        return bind_error(b, location, ST_DATATYPE_MISMATCH, "arguments of function %s do not agree", fn->name);
    }
    for (uint32_t i = 0; i < n; i++) {
        ValueType to = u != NULL ? u->args[i].type : (ValueType){0};
        TRY(u == NULL ? value_type(params[i], -1, b->cx->err, &to) : ST_OK);
        TRY(convert(b, &to, &converted[i]));
    }
    if (u != NULL) {
        return routine_call(b, NULL, u, u->oper != 0 ? EXPR_FORM_OPERATOR : EXPR_FORM_FUNCTION, converted, location,
                            out);
    }
    TRY(b->inlines ? routine_may_execute_builtin(b, fn) : ST_OK);
    TRY(author_mark_built_in(b, converted, &fn));
    TRY(expr_function(&b->c.b, fn, EXPR_FORM_FUNCTION, converted, n, result,
                      bind_collation(converted, n, result, &conflict), location, out));
    return coerce_keep_composite(&b->c, converted, n, out);
}

/* ---- operators ---- */

/* An operator over a built-in function gets a UserFn all the same, which remembers the operator. */
static Status operator_function(Binder *b, const UserOperator *op, UserFn *out)
{
    const FnRow *fn = op->function;
    if (user_fn(fn) != NULL) {
        *out = *user_fn(fn);
    } else {
        RoutineParam *params = ARENA_ARRAY(b->c.b.arena, RoutineParam, fn->nargs);
        if (params == NULL) {
            return ctx_nomem(b->cx, fn->nargs * sizeof *params);
        }
        *out = (UserFn){
            .row = *fn, .language = OID_LANGUAGE_INTERNAL, .params = params, .n_params = fn->nargs, .args = params};
        out->row.flags |= FN_USER;
        for (uint32_t i = 0; i < fn->nargs; i++) {
            params[i].mode = 'i';
            TRY(catalog_parameter_type(b->cx, b->c.view, fn->args[i], &params[i].type));
        }
        TRY(catalog_parameter_type(b->cx, b->c.view, fn->rettype, &out->result));
    }
    out->oper = op->row.oid;
    out->oper_name = op->row.name;
    return ST_OK;
}

Status overload_user_operator(const Coercer *c, const Expr *left, const Expr *right, OperChoice *io)
{
    Binder *b = c->param_arg;
    const Expr *args[] = {left != NULL ? left : right, right};
    UserOperator *op = arena_copy(c->b.arena, user_operator(io->oper), sizeof *op);
    UserFn declared = {0}, *u = NULL;
    if (op == NULL) {
        return ctx_nomem(b->cx, sizeof *op);
    }
    TRY(operator_function(b, op, &declared));
    ASSERT(declared.row.nargs <= ARRAY_LEN(args));
    const Author author = b->author;
    TRY(author_enter_operator(b, op->row.oid));
    TRY(routine_instance(b, &declared, args, &u));
    ASSERT(u != NULL);
    TRY(may_execute(b, u));
    b->author = author;
    op->function = &u->row;
    io->oper = &op->row;
    io->result = u->result.oid;
    return ST_OK;
}

Status overload_call_user_operator(const Coercer *c, const OperRow *oper, const Expr *left, const Expr *right,
                                   int32_t location, const Expr **out)
{
    const Expr *args[] = {left != NULL ? left : right, right};
    const FnRow *fn = oper_function(oper);
    ASSERT(fn->nargs <= ARRAY_LEN(args));
    if ((fn->flags & FN_RETSET) != 0) {
        return bind_unsupported(c->param_arg, location, "an operator that returns a set");
    }
    Binder *b = c->param_arg;
    const Author author = b->author;
    TRY(author_enter_operator(b, oper->oid));
    TRY(routine_plain_call(b, fn, args, fn->nargs, location, out));
    b->author = author;
    return ST_OK;
}

Status routine_any_all(Binder *b, const OperRow *oper, bool all, const Expr *scalar, const Expr *array,
                       int32_t location, const Expr **out)
{
    const UserFn *of_elements = user_fn(oper_function(oper));
    UserFn *u = arena_copy(b->c.b.arena, of_elements, sizeof *u);
    const Expr *args[] = {scalar, array};
    if (u == NULL) {
        return ctx_nomem(b->cx, sizeof *u);
    }
    u->quantified = &of_elements->row;
    u->is_for_all = all;
    u->row.flags &= (uint8_t)~FN_STRICT; /* an empty array decides, whatever the scalar is */
    return expr_function(&b->c.b, &u->row, EXPR_FORM_OPERATOR, args, ARRAY_LEN(args), OID_BOOL, 0, location, out);
}

/* ---- records ---- */

const RecordFields *routine_columns_of(const Binder *b, const Expr *e)
{
    if (e->type.oid != OID_RECORD || e->type.domain != 0) {
        return NULL;
    }
    if (e->kind == EXPR_COLUMN) {
        return e->u.column < b->owners.n ? b->owners.v[e->u.column].fields : NULL;
    }
    const UserFn *u = e->kind == EXPR_CALL || e->kind == EXPR_SET ? user_fn(e->u.call->call.fn) : NULL;
    return u != NULL && user_fn_has_body(u) && u->columns.n > 0 ? &u->columns : NULL;
}

Status routine_open_columns(Binder *b, const RecordFields *columns, const Expr **io)
{
    const Expr **fields = ARENA_ARRAY(b->c.b.arena, const Expr *, columns->n);
    if (fields == NULL) {
        return ctx_nomem(b->cx, columns->n * sizeof *fields);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        TRY(expr_field(&b->c.b, *io, i, &columns->types[i], (*io)->location, &fields[i]));
    }
    return bind_record(b, fields, columns->names, columns->n, (*io)->location, io);
}

static Status define_column(Binder *b, const AstColumnDef *def, const char **names, uint32_t at, ValueType *out_type)
{
    for (uint32_t i = 0; i < at; i++) {
        if (strcmp(names[i], def->name.p) == 0) {
            return bind_error(b, -1, ST_DUPLICATE_COLUMN, "column name \"%s\" specified more than once", def->name.p);
        }
    }
    names[at] = def->name.p;
    TRY(bind_type_name(b, def->type, out_type));
    if (out_type->oid == OID_NUMERIC) { /* records hold it in variable form */
        *out_type =
            (ValueType){.oid = OID_NUMERIC, .typmod = out_type->typmod, .phys = P_STR, .domain = out_type->domain};
    }
    return ST_OK;
}

Status routine_define_columns(Binder *b, const AstList *definitions, const Expr **io_call)
{
    const Expr *e = *io_call;
    const uint32_t n = definitions->count;
    UserFn *u = arena_copy(b->c.b.arena, user_fn(e->u.call->call.fn), sizeof *u);
    ValueType *types = ARENA_ARRAY(b->c.b.arena, ValueType, n);
    const char **names = ARENA_ARRAY(b->c.b.arena, const char *, n);
    if (u == NULL || types == NULL || names == NULL) {
        return ctx_nomem(b->cx, n * sizeof *types);
    }
    TRY(bind_check_width(b, n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(define_column(b, AST_CAST(definitions->items[i], ColumnDef, COLUMN_DEF), names, i, &types[i]));
    }
    u->columns = (RecordFields){n, types, names};
    return expr_function(&b->c.b, &u->row, (ExprForm)e->op, e->args, e->nargs, OID_RECORD, 0, e->location, io_call);
}

/* ---- CALL ---- */

static Status describe_call(Binder *b, const UserFn *u)
{
    LogicalCall *call = ARENA_NEW(b->c.b.arena, LogicalCall);
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, u->columns.n + 1U);
    if (call == NULL || columns == NULL) {
        return ctx_nomem(b->cx, sizeof *call);
    }
    for (uint32_t i = 0; i < u->columns.n; i++) {
        columns[i] = (LogicalColumn){.type = u->columns.types[i], .name = u->columns.names[i]};
    }
    *call = (LogicalCall){u, {columns, u->columns.n}};
    b->call = call;
    return ST_OK;
}

Status routine_bind_call_statement(Binder *b, const AstCallStmt *stmt, Rows *out)
{
    const Expr *args[OVERLOAD_ARGS_MAX];
    Scope *s = scope_new(b, NULL);
    Targets inputs = {0};
    Logical *row = NULL;
    CallArgs call;
    Overload o;
    uint32_t n = 0;
    if (s == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    s->place = PLACE_CALL;
    TRY(bind_choose_procedure(b, s, stmt->call, &call, &o));
    TRY(routine_arguments(b, &call, &o, args, &n));
    const UserFn *u = user_fn(o.fn);
    for (uint32_t i = 0; i < n; i++) {
        Target input = {.name = "argument"};
        if (routine_mode_is_input(u->args[i].mode)) {
            TRY(expr_rep(&b->c.b, args[i], &u->args[i].type, &input.expr));
            TRY(PUSH(b, &inputs, input));
        }
    }
    TRY(bind_input_collation(b, o.fn, args, n));
    TRY(describe_call(b, u));
    TRY(bind_one_row(b, &row));
    return bind_project(b, row, &inputs, out);
}
