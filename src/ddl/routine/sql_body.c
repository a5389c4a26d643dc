/*
 * ddl/routine/sql_body.c: bodies written as RETURN or BEGIN ATOMIC, which are bound when the routine is created.
 *
 * bind/routine/routine.h tells how they are stored. A query is stored as a view's is. No such form exists of a statement
 * that changes rows, so that is stored as it was written, with the schemas of its names filled in.
 * named.h keeps the meaning of those names, and bind/routine/chosen.h that of its calls.
 */
#include "bind/routine/chosen.h"
#include "ddl/routine/named.h"
#include "ddl/routine/routine_ddl.h"
#include "os/thread.h"
#include "parse/deparse.h"
#include "session/statement/frame_statement.h"

/* ---- statements that change rows ---- */

typedef struct Qualifier {
    Ddl *d;
    const U64Map *chosen;
    AstNode *statement;
    VEC(Oid) relations;
    VEC(Oid) types;
    VEC(CatAddress) routines;
} Qualifier;

/* ST_END if a WITH query in the tree has this name. The caller's walk has shown that the stack will do. */
static Status find_with_query(void *name, AstNode *node)
{
    const bool found =
        node->tag == AST_COMMON_TABLE_EXPR && str_eq(((const AstCommonTableExpr *)node)->name, *(const Str *)name);
    return found ? ST_END : os_stack_ok(OS_STACK_RESERVE) ? ast_each_child(node, find_with_query, name) : ST_OK;
}

static Status qualify_relation(Qualifier *q, AstRangeVar *rv)
{
    const CatRelation *rel = NULL;
    if (rv->schema.p == NULL && find_with_query(&rv->name, q->statement) == ST_END) {
        return ST_OK;
    }
    TRY(ddl_open(q->d, rv, LOCK_ACCESS_SHARE, &rel));
    TRY(ddl_schema_text(q->d, rel->schema, &rv->schema));
    return VEC_PUSH(&q->relations, rel->oid) ? ST_OK : ctx_nomem(q->d->cx, sizeof(Oid));
}

static Status put_schema(Ddl *d, Oid schema, AstNames *io)
{
    Str *parts = ARENA_ARRAY(d->cx->arena, Str, 2);
    TRY(parts != NULL ? ddl_schema_text(d, schema, &parts[0]) : ctx_nomem(d->cx, 2 * sizeof *parts));
    parts[1] = io->items[io->count - 1];
    *io = (AstNames){parts, 2};
    return ST_OK;
}

static Status qualify_type(Qualifier *q, AstTypeName *name)
{
    CatObject type = {0};
    Oid oid = 0;
    TRY(routine_type(q->d, name, &oid));
    if (oid < OID_FIRST_NORMAL) {
        return ST_OK;
    }
    TRY(catalog_object(q->d->cx, q->d->v, CAT_TYPE, oid, &type));
    TRY(put_schema(q->d, type.schema, &name->names));
    return VEC_PUSH(&q->types, oid) ? ST_OK : ctx_nomem(q->d->cx, sizeof oid);
}

static Status qualify_call(Qualifier *q, AstFuncCall *call)
{
    CatAddress routine = {CLASS_FUNCTION, 0, 0};
    TRY(chosen_pin(q->d->cx, q->d->v, q->chosen, call, &routine.oid));
    return routine.oid == 0 || VEC_PUSH(&q->routines, routine) ? ST_OK : ctx_nomem(q->d->cx, sizeof routine);
}

/* The list of the node in which a star stands for columns; NULL = it has none. */
static AstList *list_with_stars(AstNode *node)
{
    switch (node->tag) {
    case AST_SELECT_STMT: return &((AstSelectStmt *)node)->targets;
    case AST_INSERT_STMT: return &((AstInsertStmt *)node)->returning;
    case AST_UPDATE_STMT: return &((AstUpdateStmt *)node)->returning;
    case AST_DELETE_STMT: return &((AstDeleteStmt *)node)->returning;
    case AST_ROW_EXPR: return &((AstRowExpr *)node)->args;
    case AST_NODE_LIST: return &((AstNodeList *)node)->items; /* a row of VALUES */
    default: return NULL;
    }
}

static Status qualify(void *arg, AstNode *node)
{
    Qualifier *q = arg;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(q->d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    switch (node->tag) {
    case AST_RANGE_VAR: return qualify_relation(q, (AstRangeVar *)node);
    case AST_TYPE_NAME: return qualify_type(q, (AstTypeName *)node);
    case AST_LOCKING_CLAUSE: return ST_OK; /* its names are aliases */
    case AST_FUNC_CALL: TRY(qualify_call(q, (AstFuncCall *)node)); break;
    default: break;
    }
    AstList *list = list_with_stars(node);
    TRY(list != NULL ? chosen_expand_stars(q->d->cx, q->chosen, list) : ST_OK);
    return ast_each_child(node, qualify, q);
}

static Status write_change(Ddl *d, const U64Map *chosen, AstNode *statement, StrBuf *text, BindView *out)
{
    Budget *budget = d->cx->budget;
    Qualifier q = {d, chosen, statement, {.budget = budget}, {.budget = budget}, {.budget = budget}};
    Status st = qualify(&q, statement);
    st = st == ST_OK ? ast_deparse(statement, d->cx->err, text) : st;
    *out = (BindView){.relations = arena_copy(d->cx->arena, q.relations.v, q.relations.n * sizeof(Oid)),
                      .n_relations = (uint32_t)q.relations.n,
                      .types = arena_copy(d->cx->arena, q.types.v, q.types.n * sizeof(Oid)),
                      .n_types = (uint32_t)q.types.n,
                      .routines = arena_copy(d->cx->arena, q.routines.v, q.routines.n * sizeof(CatAddress)),
                      .n_routines = (uint32_t)q.routines.n};
    VEC_DONE(&q.relations);
    VEC_DONE(&q.types);
    VEC_DONE(&q.routines);
    TRY(st);
    return out->relations != NULL && out->types != NULL && out->routines != NULL ? ST_OK
                                                                                 : ctx_nomem(d->cx, sizeof *out);
}

/* The columns that it uses of `own` and of the relations that it names, which must then stay. */
static Status find_columns(Ddl *d, const LogicalStatement *l, Oid own, BindView *io)
{
    CatColumnUse *uses = ARENA_ARRAY(d->cx->arena, CatColumnUse, l->n_uses + 1u);
    for (uint32_t i = 0; uses != NULL && i < l->n_uses; i++) {
        bool is_named = l->uses[i].table == own;
        for (uint32_t k = 0; k < io->n_relations; k++) {
            is_named |= io->relations[k] == l->uses[i].table;
        }
        uses[io->n_uses] = l->uses[i];
        io->n_uses += is_named;
    }
    io->uses = uses;
    return uses != NULL ? ST_OK : ctx_nomem(d->cx, l->n_uses * sizeof *uses);
}

Status named_text(Ddl *d, const BindEnv *env, AstNode *statement, AstNode *part, Oid own, StrBuf *text, BindView *out)
{
    U64Map chosen;
    BindEnv noting = *env;
    LogicalStatement *l = NULL;
    u64map_init(&chosen, d->cx->budget);
    noting.chosen_calls = &chosen;
    Status st = bind_statement(d->cx, &noting, statement, &l);
    if (st == ST_OK) {
        st = write_change(d, &chosen, part, text, out);
        st = st == ST_OK ? find_columns(d, l, own, out) : st;
        logical_release(env->catalog, l);
    }
    u64map_done(&chosen);
    return st;
}

/* ---- the body ---- */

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
        return named_text(d, env, statement, statement, 0, text, out);
    }
    if (statement->tag != AST_SELECT_STMT || ((const AstSelectStmt *)statement)->into != NULL) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "%s is not yet supported in unquoted SQL function body",
                        tree_command(d->s, statement));
    }
    TRY(bind_view(d->cx, env, statement, out));
    strbuf_append(text, out->text.p, out->text.len);
    return ST_OK;
}

static Status read_statements(Ddl *d, const AstList *statements, RoutineNew *io, StrBuf *text)
{
    const char *names[FN_ARGS_MAX];
    ValueType types[FN_ARGS_MAX];
    const UserFn *u = NULL;
    TRY(catalog_routine_of_row(d->cx, d->v, io->row, &u));
    FrameArguments arguments = {.qualifier = u->row.name, .names = names, .types = types};
    for (const RoutineParam *p = u->params; p < u->params + u->n_params; p++) {
        if (bind_is_polymorphic(p->type.oid)) {
            return ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION,
                            "SQL function with unquoted function body cannot have polymorphic arguments");
        }
        if (routine_mode_is_input(p->mode)) {
            names[arguments.n] = p->name;
            types[arguments.n++] = p->type;
        }
    }
    const FrameVariables variables = frame_arguments(&arguments);
    BindEnv env = d->bind;
    env.variables = &variables.names;
    for (uint32_t i = 0; i < statements->count; i++) {
        TRY(read_statement(d, &env, statements->items[i], text, &io->statements[io->n_statements++]));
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
