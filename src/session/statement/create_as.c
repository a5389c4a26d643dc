/*
 * session/statement/create_as.c: CREATE TABLE AS and SELECT INTO: a table of the query's columns, then an INSERT of the query.
 */
#include <stdio.h>

#include "parse/parse.h"
#include "session/core.h"
#include "session/plan_cache/plan_tables.h"

typedef struct CreateAs {
    Session *s;
    Portal *portal;
    Str text;
    const AstIntoClause *into;
    AstNode *query;
    const Statement *of; /* whose text and parameters the query has: the portal's, or the one that EXECUTE names */
    const SessionValue *values;
    const PlanShower *shower; /* NULL: not under EXPLAIN */
    bool if_not_exists;
    CatRelation *shadowed; /* what the table's bare name meant before there was the table; NULL = nothing */
} CreateAs;

/* A type as a definition would write it. Without a length it is not "character" or "bit": those mean a length of 1. */
static Status type_name(Session *s, const ValueType *t, AstTypeName **out)
{
    StrBuf sb;
    const ParseEnv env = {0};
    strbuf_init(&sb, &s->budget);
    Status st = ST_OK;
    if (t->domain == 0 && t->oid < OID_FIRST_NORMAL && t->typmod == -1) {
        strbuf_printf(&sb, "pg_catalog.\"%s\"", type_by_oid(t->oid)->name);
    } else {
        st = catalog_format_type(&s->cx, &s->view, type_declared(t), t->domain != 0 ? -1 : t->typmod, &sb);
    }
    const char *text = arena_strndup(s->cx.arena, sb.p, sb.len);
    if (st == ST_OK) {
        st = sb.failed || text == NULL ? ctx_nomem(&s->cx, sb.len) : parse_type_name(&env, &s->cx, text, sb.len, out);
    }
    strbuf_done(&sb);
    return st;
}

/* The clause names the collation by its OID (catalog/objects/collation.h). */
static Status collate_clause(Session *s, const LogicalColumn *column, AstCollateClause **out)
{
    const ValueType *t = &column->type;
    if (type_by_oid(t->oid)->collation == 0) {
        return ST_OK;
    }
    if (t->collation == 0) {
        char type[TYPE_NAME_BYTES];
        type_name_text(type_declared(t), type);
        const Status st = err_set(s->cx.err, ST_INDETERMINATE_COLLATION,
                                  "no collation was derived for column \"%s\" with collatable type %s", column->name, type);
        err_hint(s->cx.err, "Use the COLLATE clause to set the collation explicitly.");
        return st;
    }
    AstCollateClause *clause = ARENA_NEW(s->cx.arena, AstCollateClause);
    Str *name = ARENA_ARRAY(s->cx.arena, Str, 2);
    const char *number = arena_printf(s->cx.arena, "#%u", t->collation);
    if (clause == NULL || name == NULL || number == NULL) {
        return ctx_nomem(&s->cx, sizeof *clause);
    }
    name[0] = STR_LIT("pg_catalog");
    name[1] = str_from(number);
    *clause = (AstCollateClause){.node = {AST_COLLATE_CLAUSE, -1}, .name = {name, 2}};
    *out = clause;
    return ST_OK;
}

static Status column_def(const CreateAs *c, const LogicalColumn *column, uint32_t at, AstNode **out)
{
    Session *s = c->s;
    AstColumnDef *def = ARENA_NEW(s->cx.arena, AstColumnDef);
    char *name = arena_strdup(s->cx.arena, column->name);
    if (def == NULL || name == NULL) {
        return ctx_nomem(&s->cx, sizeof *def);
    }
    def->node = (AstNode){AST_COLUMN_DEF, -1};
    def->name = at < c->into->columns.count ? c->into->columns.items[at] : str_from(name);
    *out = &def->node;
    TRY(collate_clause(s, column, &def->collation));
    return type_name(s, &column->type, &def->type);
}

/* The plan tells the columns; it is not run. */
static Status column_defs(const CreateAs *c, AstList *out)
{
    Session *s = c->s;
    Plan *p;
    TRY(plan_new_unlocked(s, c->query, c->of->source->text, c->of->params, c->of->n_params, NULL, NULL, &p));
    const LogicalColumns *columns = &p->physical->output;
    AstNode **defs = ARENA_ARRAY(s->cx.arena, AstNode *, columns->n);
    Status st = defs == NULL ? ctx_nomem(&s->cx, columns->n * sizeof *defs) : ST_OK;
    if (st == ST_OK && c->into->columns.count > columns->n) {
        st = err_set(&s->error, ST_SYNTAX_ERROR, "too many column names were specified");
    }
    for (uint32_t i = 0; st == ST_OK && i < columns->n; i++) {
        st = column_def(c, &columns->v[i], i, &defs[i]);
    }
    *out = (AstList){defs, columns->n};
    plan_drop(s, p);
    return st;
}

static Status exists(const CreateAs *c, bool *out)
{
    Session *s = c->s;
    const AstRangeVar *rv = c->into->relation;
    Oid schema = 0, oid = 0;
    if (rv->schema.p != NULL) {
        TRY(catalog_schema(&s->cx, &s->view, rv->schema, &schema));
    }
    bool temporary = rv->schema.p == NULL && (rv->persistence == 't' || s->view.temp_default);
    schema = temporary ? s->view.temp : schema;
    for (unsigned i = 0; schema == 0 && !temporary && i < s->view.n_path; i++) { /* where it would be made */
        schema = s->view.path[i] != OID_PG_CATALOG && s->view.path[i] != s->view.temp ? s->view.path[i] : 0;
    }
    if (schema != 0) {
        TRY(catalog_relation_oid(&s->cx, &s->view, schema, rv->name, &oid));
    }
    *out = oid != 0;
    return ST_OK;
}

static Status create(const CreateAs *c, char tag[TAG_BYTES])
{
    AstCreateStmt *create = ARENA_NEW(c->s->cx.arena, AstCreateStmt);
    if (create == NULL) {
        return ctx_nomem(&c->s->cx, sizeof *create);
    }
    create->node = (AstNode){AST_CREATE_STMT, -1};
    create->relation = c->into->relation;
    create->options = c->into->options;
    create->on_commit = c->into->on_commit;
    create->tablespace = c->into->tablespace;
    create->access_method = c->into->access_method;
    create->if_not_exists = c->if_not_exists;
    TRY(column_defs(c, &create->elements));
    (void)snprintf(tag, TAG_BYTES, "CREATE TABLE");
    return c->s->engine->ddl->create_table(c->s, create, c->text);
}

/* Where the table was made: its bare name may mean another one to the query. */
static Status full_target(const CreateAs *c, AstRangeVar **out)
{
    Session *s = c->s;
    CatObject schema;
    CatRelation *rel;
    AstRangeVar *rv = arena_copy(s->cx.arena, c->into->relation, sizeof *rv);
    if (rv == NULL) {
        return ctx_nomem(&s->cx, sizeof *rv);
    }
    *out = rv;
    if (rv->schema.p != NULL) {
        return ST_OK;
    }
    Oid in = rv->persistence == 't' || s->view.temp_default ? s->view.temp : 0, oid = 0;
    for (unsigned i = 0; in == 0 && i < s->view.n_path; i++) {
        in = s->view.path[i] != OID_PG_CATALOG && s->view.path[i] != s->view.temp ? s->view.path[i] : 0;
    }
    TRY(catalog_relation_oid(&s->cx, &s->view, in, rv->name, &oid));
    TRY(catalog_relation(&s->cx, &s->view, oid, &rel));
    Status st = catalog_object(&s->cx, &s->view, CAT_SCHEMA, rel->schema, &schema);
    catalog_release(rel);
    char *name = arena_strdup(s->cx.arena, schema.name);
    rv->schema = name != NULL ? str_from(name) : (Str){0};
    return st == ST_OK && name == NULL ? ctx_nomem(&s->cx, sizeof schema.name) : st;
}

static void drop_plan(const CreateAs *c)
{
    plan_drop(c->s, c->portal->plan);
    c->portal->plan = NULL;
}

static Status show_query(const CreateAs *c)
{
    TRY(portal_plan_query_of(c->s, c->portal, c->of, c->values, c->query, NULL));
    Status st = c->shower->show(c->shower->arg, c->s, c->portal, false);
    drop_plan(c);
    return st;
}

static Status run_insert(Session *s, Portal *p, uint64_t *out_rows)
{
    Frame *frame;
    FrameCounts counts = {0};
    TRY(frame_push(s, &(FrameOptions){.snapshot = FRAME_SEES_SNAPSHOT}, &frame));
    Status st = frame_execute(frame, p->plan, p->params, p->n_params, NULL, &counts);
    *out_rows = counts.changed;
    return frame_pop(frame, st);
}

static Status fill(const CreateAs *c, uint64_t *out_rows)
{
    Session *s = c->s;
    Portal *p = c->portal;
    AstRangeVar *target = NULL;
    const BindGiven shadowed = {.name = c->into->relation->name.p, .rel = c->shadowed};
    const GivenRelations given = {&shadowed, c->shadowed != NULL};
    AstInsertStmt *insert = ARENA_NEW(s->cx.arena, AstInsertStmt);
    if (insert == NULL) {
        return ctx_nomem(&s->cx, sizeof *insert);
    }
    insert->node = (AstNode){AST_INSERT_STMT, -1};
    TRY(full_target(c, &target));
    insert->relation = target;
    insert->source = c->query;
    Oid schema = 0;
    TRY(catalog_schema(&s->cx, &s->view, target->schema, &schema));
    TRY(catalog_relation_oid(&s->cx, &s->view, schema, target->name, &s->own->plans.created_as));
    const Status planned = portal_plan_query_of(s, p, c->of, c->values, &insert->node, given.n > 0 ? &given : NULL);
    s->own->plans.created_as = 0;
    TRY(planned);
    Status st = c->shower != NULL ? c->shower->show(c->shower->arg, s, p, true) : run_insert(s, p, out_rows);
    drop_plan(c);
    return st == ST_OK ? references_settle(s) : st;
}

/* Computes the arguments of EXECUTE, which may have effects: only for a table that is not there. */
static Status take_prepared(CreateAs *c)
{
    Statement *prepared;
    SessionValue *values;
    if (c->query->tag != AST_EXECUTE_STMT) {
        return ST_OK;
    }
    const AstExecuteStmt *call = AST_CAST(c->query, ExecuteStmt, EXECUTE_STMT);
    TRY(execute_args(c->s, call, c->text, &c->portal->arena, &prepared, &values));
    if (!tree_is_planned(prepared->tree) || prepared->tree->tag != AST_SELECT_STMT) {
        return err_set(&c->s->error, ST_WRONG_OBJECT_TYPE, "prepared statement is not a SELECT");
    }
    c->query = prepared->tree;
    c->of = prepared;
    c->values = values;
    return ST_OK;
}

static Status take_apart(Session *s, Portal *p, AstNode *tree, CreateAs *out)
{
    *out = (CreateAs){.s = s, .portal = p, .text = p->statement->source->text, .of = p->statement, .values = p->values};
    if (tree->tag == AST_SELECT_STMT) { /* SELECT ... INTO */
        TRY(ast_copy(&s->cx, s->cx.arena, tree, &out->query));
        AstSelectStmt *first = (AstSelectStmt *)out->query;
        while (first->left != NULL) {
            first = first->left;
        }
        out->into = first->into;
        first->into = NULL;
        return ST_OK;
    }
    const AstCreateTableAsStmt *stmt = AST_CAST(tree, CreateTableAsStmt, CREATE_TABLE_AS_STMT);
    out->into = stmt->into;
    out->query = stmt->query;
    out->if_not_exists = stmt->if_not_exists;
    return stmt->query->tag == AST_EXECUTE_STMT || tree_is_planned(stmt->query)
               ? ST_OK
               : err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "CREATE TABLE AS %s is not supported",
                         tree_command(s, stmt->query));
}

static Status find_shadowed(CreateAs *c)
{
    Oid oid = 0;
    Session *s = c->s;
    TRY(catalog_relation_oid(&s->cx, &s->view, 0, c->into->relation->name, &oid));
    return oid != 0 ? catalog_open_oid(&s->cx, &s->view, oid, LOCK_ACCESS_SHARE, &c->shadowed) : ST_OK;
}

static Status make_and_fill(CreateAs *c, bool skips, char tag[TAG_BYTES])
{
    uint64_t rows = 0;
    if (c->shower != NULL && c->into->skip_data && !skips) {
        TRY(show_query(c));
    }
    TRY(create(c, tag)); /* says so when there is nothing to do */
    (void)snprintf(tag, TAG_BYTES, "CREATE TABLE AS");
    if (skips || c->into->skip_data) {
        return ST_OK;
    }
    TRY(fill(c, &rows));
    (void)snprintf(tag, TAG_BYTES, "SELECT %llu", (unsigned long long)rows);
    return ST_OK;
}

static Status already_exists(const CreateAs *c)
{
    const char *name = c->into->relation->name.p;
    if (!c->if_not_exists) {
        return err_set(&c->s->error, ST_DUPLICATE_TABLE, "relation \"%s\" already exists", name);
    }
    session_notice(c->s, "NOTICE", ST_DUPLICATE_TABLE, NULL, "relation \"%s\" already exists, skipping", name);
    return ST_OK;
}

Status create_as_show(Session *s, Portal *p, AstNode *tree, const PlanShower *shower)
{
    CreateAs c;
    bool is_there = false;
    TRY(take_apart(s, p, tree, &c));
    c.shower = shower;
    TRY(exists(&c, &is_there));
    if (is_there) {
        return already_exists(&c);
    }
    TRY(take_prepared(&c));
    return show_query(&c);
}

Status create_as_run(Session *s, Portal *p, AstNode *tree, const PlanShower *shower)
{
    CreateAs c;
    bool skips = false;
    if (!tree_creates_table_as(tree)) { /* a materialized view, which keeps the query */
        return s->engine->ddl->create_matview(s, (const AstCreateTableAsStmt *)tree, portal_source_text(p), p->tag);
    }
    TRY(take_apart(s, p, tree, &c));
    c.shower = shower;
    const bool executes = c.query->tag == AST_EXECUTE_STMT;
    if (c.if_not_exists || executes) {
        TRY(exists(&c, &skips));
    }
    if (skips && executes) {
        (void)snprintf(p->tag, TAG_BYTES, "CREATE TABLE AS");
        return already_exists(&c);
    }
    TRY(take_prepared(&c));
    TRY(find_shadowed(&c));
    Status st = make_and_fill(&c, skips, p->tag);
    catalog_release(c.shadowed);
    return st;
}
