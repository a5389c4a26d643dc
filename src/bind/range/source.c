/*
 * bind/range/source.c: see source.h.
 *
 * The binder itself reads the source, so it checks the privilege, before any name or size of a file can show. No plan
 * with a source runs twice (LogicalStatement.reads_source), so that check is never older than the execution's others.
 */
#include "bind/range/source.h"

#include "bind/bind_int.h"
#include "bind/derive/collation.h"
#include "bind/derive/nested_collation.h"
#include "catalog/rights/authorship.h"
#include "expr/fold.h"
#include "types/srf.h"

static const TableSource *source_of(const Binder *b, const Expr *call)
{
    const FnRow *fn = call->kind == EXPR_SET ? call->u.call->call.fn : NULL;
    const SrfDef *def = fn != NULL && fn->oid < OID_FIRST_NORMAL ? srf_find(b->c.b.registry, fn->oid) : NULL;
    return def != NULL ? def->source : NULL;
}

bool bind_is_source(const Binder *b, const Expr *call)
{
    return source_of(b, call) != NULL;
}

static const char *name_of(const Expr *call)
{
    return call->u.call->call.fn->name;
}

/* As for any function, it is the current role that counts in a view. A role that may read files is protected, so no author may. */
static Status check_privilege(Binder *b, const Expr *call)
{
    CatView *view = b->c.view;
    bool may = false;
    if (view != NULL) {
        const Oid role = b->env->user != 0 ? b->env->user : view->role;
        TRY(catalog_is_member(b->cx, view, role, ROLE_READ_SERVER_FILES, CAT_PRIVILEGED, &may));
    }
    if (may && b->author.role == 0) {
        return ST_OK;
    }
    const Status st =
        bind_error(b, call->location, ST_INSUFFICIENT_PRIVILEGE,
                   "must be superuser or have privileges of the pg_read_server_files role to call %s", name_of(call));
    if (may) {
        err_detail(b->cx->err, "A role without that right can write the code that makes the call.");
        return authorship_explain(b->cx->err, st);
    }
    return st;
}

static Status constant_argument(Binder *b, const Expr *call, const Expr *arg, const void **out_value)
{
    if (expr_is_row_free(arg) && (arg->facts & (EXPR_HAS_PARAM | EXPR_HAS_VOLATILE)) == 0) {
        TRY(expr_fold_now(&b->c.b, b->c.facts, arg, &arg));
    }
    if (!expr_is_const(arg)) {
        const Status st = bind_error(b, call->location, ST_FEATURE_NOT_SUPPORTED,
                                     "the arguments of %s must be constant, as they decide its columns", name_of(call));
        err_hint(b->cx->err, "Write a literal or current_setting(...), or use EXECUTE format(...) in PL/pgSQL.");
        return st;
    }
    *out_value = arg->u.value;
    return arg->u.value != NULL ? ST_OK
                                : bind_error(b, call->location, ST_NULL_VALUE_NOT_ALLOWED,
                                             "the arguments of %s must not be null", name_of(call));
}

static Status describe(Binder *b, const Expr *call, const RecordFields *declared, const SourceTable **out_table)
{
    const void *args[FN_CALL_ARGS];
    FnCtx fx = {.cx = b->cx, .arena = b->c.b.arena, .facts = b->c.facts};
    ASSERT(call->nargs <= FN_CALL_ARGS);
    TRY(check_privilege(b, call));
    if (b->cx->session == NULL) { /* nothing would audit the read, and the privilege may not be the caller's */
        return bind_error(b, call->location, ST_FEATURE_NOT_SUPPORTED,
                          "a call of %s can be planned only by its own session", name_of(call));
    }
    for (uint32_t i = 0; i < call->nargs; i++) {
        TRY(constant_argument(b, call, call->args[i], &args[i]));
    }
    b->reads_source = true;
    return source_of(b, call)->describe(&fx, &(SourceCall){args, *declared}, out_table);
}

/* The number of the column, or columns->n. There are at most SOURCE_COLUMNS_MAX. */
static uint32_t find_column(const RecordFields *columns, const char *name)
{
    uint32_t i = 0;
    while (i < columns->n && strcmp(columns->names[i], name) != 0) {
        i++;
    }
    return i;
}

static Status read_definitions(Binder *b, const AstList *definitions, RecordFields *out)
{
    ValueType *types = ARENA_ARRAY(b->c.b.arena, ValueType, definitions->count);
    const char **names = ARENA_ARRAY(b->c.b.arena, const char *, definitions->count);
    if (types == NULL || names == NULL) {
        return ctx_nomem(b->cx, definitions->count * sizeof *types);
    }
    TRY(bind_check_width(b, definitions->count));
    for (*out = (RecordFields){0, types, names}; out->n < definitions->count; out->n++) {
        const AstColumnDef *def = AST_CAST(definitions->items[out->n], ColumnDef, COLUMN_DEF);
        if (find_column(out, def->name.p) < out->n) {
            return bind_error(b, -1, ST_DUPLICATE_COLUMN, "column name \"%s\" specified more than once", def->name.p);
        }
        names[out->n] = def->name.p;
        ValueType *type = &types[out->n];
        TRY(bind_type_name(b, def->type, type));
        if (type->oid >= OID_FIRST_NORMAL || type->domain != 0 || type_by_oid(type->oid)->kind == 'p' ||
            def->collation != NULL) {
            return bind_unsupported(b, def->node.location, "this type or collation for a column of a file");
        }
    }
    return ST_OK;
}

static Status new_rows(Binder *b, Scope *s, LogicalKind kind, const RecordFields *fields, Rows *io)
{
    ASSERT(fields != NULL);
    const BindCatalog *catalog = b->env->catalog;
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, fields->n);
    if (columns == NULL) {
        return ctx_nomem(b->cx, fields->n * sizeof *columns);
    }
    for (uint32_t i = 0; i < fields->n; i++) {
        columns[i] = (LogicalColumn){.type = fields->types[i], .name = fields->names[i]};
        ValueType *type = &columns[i].type;
        if (type->collation != 0 && catalog->collator != NULL) {
            TRY(catalog->collator(catalog->arg, b->cx, type->collation, &type->collator));
        }
        TRY(type_nests_texts(type->oid) ? bind_nested_collator(b, NULL, type) : ST_OK);
        TRY(bind_new_column(b, s, NULL, columns[i].name, &columns[i].id));
    }
    TRY(bind_logical(b, kind, io->root, NULL, &io->root));
    io->root->columns = (LogicalColumns){columns, fields->n};
    io->columns = columns;
    io->n = fields->n;
    return ST_OK;
}

/* An assignment is tried first, because a cast would cut long strings silently. */
static Status convert(Binder *b, const LogicalColumn *from, const ValueType *to, int32_t location, const Expr **out)
{
    const Expr *value;
    TRY(expr_column(&b->c.b, from->id, &from->type, -1, &value));
    const Status st = coerce_expr(&b->c, value, to, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, location, out);
    return st == ST_NOT_FOUND ? coerce_cast(&b->c, value, to, location, out) : st;
}

static Status project_declared(Binder *b, Scope *s, const RecordFields *declared, Rows *io)
{
    const Logical *scan = io->root;
    const Expr *call = scan->u.source->call;
    ExprVec values = {0};
    TRY(new_rows(b, s, LOGICAL_PROJECT, declared, io));
    for (uint32_t i = 0; i < declared->n; i++) {
        const uint32_t at = find_column(&scan->u.source->table->columns, declared->names[i]);
        const Expr *value = NULL;
        if (at == scan->columns.n) {
            return bind_error(b, call->location, ST_UNDEFINED_COLUMN, "the files of %s have no column \"%s\"",
                              name_of(call), declared->names[i]);
        }
        TRY(convert(b, &scan->columns.v[at], &declared->types[i], call->location, &value));
        TRY(bind_collations(b, value));
        io->columns[i].type = value->type;
        TRY(PUSH(b, &values, value));
    }
    io->root->u.project = (LogicalExprs){values.v, values.n};
    return ST_OK;
}

Status bind_source(Binder *b, Scope *s, const Expr *call, const AstList *definitions, const char *alias, Rows *out)
{
    RecordFields declared = {0};
    LogicalSource *source = ARENA_NEW(b->c.b.arena, LogicalSource);
    if (source == NULL) {
        return ctx_nomem(b->cx, sizeof *source);
    }
    *source = (LogicalSource){.call = call, .alias = alias};
    TRY(read_definitions(b, definitions, &declared));
    /* The text of a view declares its columns, so it is shown, dumped and restored without the files. */
    const bool is_definition = (b->notes != NULL || b->env->user == 0) && declared.n > 0;
    if (is_definition) {
        source->table = arena_copy(b->c.b.arena, &(SourceTable){.columns = declared}, sizeof(SourceTable));
        TRY(source->table != NULL ? ST_OK : ctx_nomem(b->cx, sizeof(SourceTable)));
    } else {
        TRY(describe(b, call, &declared, &source->table));
    }
    *out = (Rows){0};
    TRY(new_rows(b, s, LOGICAL_SOURCE, &source->table->columns, out));
    ASSERT(out->root != NULL);
    out->root->u.source = source;
    return !is_definition && declared.n > 0 ? project_declared(b, s, &declared, out) : ST_OK;
}
