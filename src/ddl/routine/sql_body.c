/*
 * ddl/routine/sql_body.c: bodies written as RETURN or BEGIN ATOMIC, which are bound when the routine is created.
 *
 * bind/routine/routine.h tells how they are stored.
 */
#include "bind/stored/change.h"
#include "catalog/upgrade/features.h"
#include "ddl/routine/named.h"
#include "ddl/routine/routine_ddl.h"
#include "parse/parse.h"
#include "session/statement/frame_statement.h"

static Status read_statement(Ddl *d, const BindEnv *env, AstNode *statement, StrBuf *text, BindView *out)
{
    AstResTarget target = {.node = {AST_RES_TARGET, -1}, .name = STR_LIT(BODY_RETURN_NAME)};
    AstNode *item = &target.node;
    AstSelectStmt query = {.node = {AST_SELECT_STMT, -1}, .targets = {&item, 1}};
    if (statement->tag == AST_RETURN_STMT) {
        target.value = ((AstReturnStmt *)statement)->value;
        statement = &query.node;
    }
    if (bind_changes_rows(statement)) {
        TRY(bind_change(d->cx, env, statement, feature_is_active(d->v->catalog, FEATURE_BOUND_WRITES), out));
    } else if (statement->tag != AST_SELECT_STMT || ((const AstSelectStmt *)statement)->into != NULL) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "%s is not yet supported in unquoted SQL function body",
                        tree_command(d->s, statement));
    } else {
        TRY(bind_view(d->cx, env, statement, out));
    }
    strbuf_append(text, out->text.p, out->text.len);
    return ST_OK;
}

/* What the statements of a body are bound in. */
typedef struct BodyEnv {
    const char *names[FN_ARGS_MAX];
    ValueType types[FN_ARGS_MAX];
    FrameArguments arguments;
    FrameVariables variables;
    BindEnv env;
} BodyEnv;

static Status open_env(Ddl *d, const HeapValue *row, BodyEnv *out)
{
    const UserFn *u = NULL;
    TRY(catalog_routine_of_row(d->cx, d->v, row, &u));
    out->arguments = (FrameArguments){.qualifier = u->row.name, .names = out->names, .types = out->types};
    for (const RoutineParam *p = u->params; p < u->params + u->n_params; p++) {
        if (bind_is_polymorphic(p->type.oid)) {
            return ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION,
                            "SQL function with unquoted function body cannot have polymorphic arguments");
        }
        if (routine_mode_is_input(p->mode)) {
            out->names[out->arguments.n] = p->name;
            out->types[out->arguments.n++] = p->type;
        }
    }
    out->variables = frame_arguments(&out->arguments);
    out->env = d->bind;
    out->env.variables = &out->variables.names;
    return ST_OK;
}

static Status read_statements(Ddl *d, const AstList *statements, RoutineNew *io, StrBuf *text)
{
    BodyEnv body;
    TRY(open_env(d, io->row, &body));
    for (uint32_t i = 0; i < statements->count; i++) {
        TRY(read_statement(d, &body.env, statements->items[i], text, &io->statements[io->n_statements++]));
        strbuf_puts(text, ";\n");
    }
    return ST_OK;
}

Status routine_read_sql_body(Ddl *d, AstNode *body, RoutineNew *io)
{
    AstList statements = {&body, 1};
    StrBuf text;
    if (body->tag == AST_NODE_LIST) {
        const AstNode *block = ((const AstNodeList *)body)->items.items[0];
        statements = block != NULL ? AST_CAST(block, NodeList, NODE_LIST)->items : (AstList){0};
    }
    io->statements = ARENA_ARRAY(d->cx->arena, BindView, statements.count + 1U);
    if (io->statements == NULL) {
        return ctx_nomem(d->cx, statements.count * sizeof *io->statements);
    }
    strbuf_init(&text, d->cx->budget);
    strbuf_puts(&text, body->tag == AST_NODE_LIST ? BODY_ATOMIC_MARK : "");
    const Status st = read_statements(d, &statements, io, &text);
    const size_t len = text.len;
    const char *kept = st == ST_OK && !text.failed ? arena_strndup(d->cx->arena, text.p, len) : NULL;
    strbuf_done(&text);
    if (kept == NULL) {
        return st != ST_OK ? st : ctx_nomem(d->cx, len);
    }
    io->row[pg_proc_prosqlbody] = cat_str((Str){kept, len});
    return ST_OK;
}

Status routine_body_depends(Ddl *d, const RoutineNew *r, Oid oid)
{
    for (uint32_t i = 0; i < r->n_statements; i++) {
        TRY(ddl_depends_on_query(d, (CatAddress){CLASS_FUNCTION, oid, 0}, 0, &r->statements[i]));
    }
    return ST_OK;
}

Status routine_bind_again(Ddl *d, const HeapValue *row, AstNode *statement, BindView *out)
{
    BodyEnv body;
    TRY(open_env(d, row, &body));
    body.variables.names.conflict = BIND_STORED_QUERY;
    return bind_change(d->cx, &body.env, statement, true, out);
}

/* Named text depends on all columns of a whole row. */
static Status forget_columns(Ddl *d, CatAddress routine)
{
    CatDependency *on = NULL;
    uint32_t n = 0;
    TRY(catalog_dependencies(d->cx, d->v, routine, &on, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(on[i].object.sub != 0 ? catalog_independent(d->cx, d->v, routine, on[i].object) : ST_OK);
    }
    return ST_OK;
}

/* Named text that works must not give way to text that does not bind again. */
static Status check_readable(Ddl *d, const HeapValue *row, Str body)
{
    const UserFn *u = NULL;
    StrBuf shown;
    TRY(catalog_routine_of_row(d->cx, d->v, row, &u));
    strbuf_init(&shown, d->cx->budget);
    const Status st = bind_body_shown(d->cx, &d->bind, u, body, &shown);
    strbuf_done(&shown);
    return st;
}

static Status replace_named(Ddl *d, const CatRow *row, StrBuf *text)
{
    const CatAddress routine = {CLASS_FUNCTION, cat_get_oid(&row->values[pg_proc_oid]), 0};
    const Str stored = cat_get_str(&row->values[pg_proc_prosqlbody]);
    const size_t mark = sizeof BODY_ATOMIC_MARK - 1;
    ASSERT(stored.len > mark);
    const char *old = ddl_text(d, "%.*s", (int)(stored.len - mark), stored.p + mark);
    AstStmtList *list = NULL;
    BodyEnv body;
    TRY(old != NULL ? parse_sql(&parse_stored, d->cx, old, stored.len - mark, &list) : ST_OUT_OF_MEMORY);
    TRY(open_env(d, row->values, &body));
    /* The default of a parameter may read a field, and is not bound again. */
    TRY(row->values[pg_proc_proargdefaults].state != HEAP_PRESENT ? forget_columns(d, routine) : ST_OK);
    strbuf_puts(text, BODY_ATOMIC_MARK);
    for (const AstRawStmt *s = list->items; s < list->items + list->count; s++) {
        const bool is_named = bind_is_named_change(s->stmt);
        BindView bound;
        body.variables = frame_arguments(&body.arguments);
        body.variables.names.conflict = is_named ? body.variables.names.conflict : BIND_STORED_QUERY;
        TRY(bind_change(d->cx, &body.env, s->stmt, true, &bound));
        bound.text = is_named ? bound.text : (Str){old + s->begin, s->len};
        TRY(ddl_depends_on_query(d, routine, 0, &bound));
        strbuf_append(text, bound.text.p, bound.text.len);
        strbuf_puts(text, ";\n");
    }
    TRY(text->failed ? ctx_nomem(d->cx, text->len) : ST_OK);
    TRY(check_readable(d, row->values, strbuf_str(text)));
    return object_set(d, &ROUTINE_CLASS, row, &(CatSet){pg_proc_prosqlbody, cat_str(strbuf_str(text))}, 1);
}

Status routine_bind_named(Ddl *d, const CatRow *row)
{
    StrBuf text;
    strbuf_init(&text, d->cx->budget);
    const bool rebound = d->rebinds;
    d->rebinds = true;
    const Status st = replace_named(d, row, &text);
    d->rebinds = rebound;
    strbuf_done(&text);
    return st;
}
