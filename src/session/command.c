/*
 * session/command.c: which statements are planned and which are commands; running commands.
 */
#include <stdio.h>

#include "session/core.h"
#include "session/engine/locks.h"

/* What messages and tags call a statement; `harmless`: may run in a read-only transaction. */
static const struct Command {
    uint16_t tag;
    bool harmless;
    const char *name;
} commands[] = {
    {AST_TRANSACTION_STMT, true, "BEGIN"},
    {AST_PREPARE_STMT, true, "PREPARE"},
    {AST_EXECUTE_STMT, true, "EXECUTE"},
    {AST_DEALLOCATE_STMT, true, "DEALLOCATE"},
    {AST_DECLARE_CURSOR_STMT, true, "DECLARE CURSOR"},
    {AST_CLOSE_PORTAL_STMT, true, "CLOSE CURSOR"},
    {AST_FETCH_STMT, true, "FETCH"},
    {AST_VARIABLE_SET_STMT, true, "SET"},
    {AST_VARIABLE_SHOW_STMT, true, "SHOW"},
    {AST_DISCARD_STMT, true, "DISCARD"},
    {AST_CONSTRAINTS_SET_STMT, true, "SET CONSTRAINTS"},
    {AST_EXPLAIN_STMT, true, "EXPLAIN"},
    {AST_LOCK_STMT, true, "LOCK TABLE"},
    {AST_VACUUM_STMT, true, "VACUUM"},
    {AST_REINDEX_STMT, true, "REINDEX"},
    {AST_CLUSTER_STMT, true, "CLUSTER"},
    {AST_CHECKPOINT_STMT, true, "CHECKPOINT"},
    {AST_LISTEN_STMT, true, "LISTEN"},
    {AST_UNLISTEN_STMT, true, "UNLISTEN"},
    {AST_NOTIFY_STMT, true, "NOTIFY"},
    {AST_DO_STMT, true, "DO"},
    {AST_CALL_STMT, true, "CALL"},
    {AST_COPY_STMT, true, "COPY"},
    {AST_INSERT_STMT, false, "INSERT"},
    {AST_UPDATE_STMT, false, "UPDATE"},
    {AST_DELETE_STMT, false, "DELETE"},
    {AST_MERGE_STMT, false, "MERGE"},
    {AST_CREATE_STMT, false, "CREATE TABLE"},
    {AST_ALTER_TABLE_STMT, false, "ALTER TABLE"},
    {AST_CREATE_TABLE_AS_STMT, false, "CREATE TABLE AS"},
    {AST_REFRESH_MATVIEW_STMT, false, "REFRESH MATERIALIZED VIEW"},
    {AST_VIEW_STMT, false, "CREATE VIEW"},
    {AST_INDEX_STMT, false, "CREATE INDEX"},
    {AST_TRUNCATE_STMT, false, "TRUNCATE TABLE"},
    {AST_CREATE_SEQ_STMT, false, "CREATE SEQUENCE"},
    {AST_ALTER_SEQ_STMT, false, "ALTER SEQUENCE"},
    {AST_DROP_STMT, false, "DROP"},
    {AST_RENAME_STMT, false, "ALTER ... RENAME"},
    {AST_ALTER_SCHEMA_STMT, false, "ALTER ... SET SCHEMA"},
    {AST_ALTER_OWNER_STMT, false, "ALTER ... OWNER TO"},
    {AST_COMMENT_STMT, false, "COMMENT"},
    {AST_CREATE_SCHEMA_STMT, false, "CREATE SCHEMA"},
    {AST_CREATE_DATABASE_STMT, false, "CREATE DATABASE"},
    {AST_ALTER_DATABASE_STMT, false, "ALTER DATABASE"},
    {AST_ALTER_DATABASE_SET_STMT, false, "ALTER DATABASE"},
    {AST_DROP_DATABASE_STMT, false, "DROP DATABASE"},
    {AST_ALTER_SYSTEM_STMT, false, "ALTER SYSTEM"},
    {AST_COMPOSITE_TYPE_STMT, false, "CREATE TYPE"},
    {AST_CREATE_ENUM_STMT, false, "CREATE TYPE"},
    {AST_CREATE_EXTENSION_STMT, false, "CREATE EXTENSION"},
    {AST_ALTER_ENUM_STMT, false, "ALTER TYPE"},
    {AST_CREATE_RANGE_STMT, false, "CREATE TYPE"},
    {AST_ALTER_TYPE_STMT, false, "ALTER TYPE"},
    {AST_CREATE_DOMAIN_STMT, false, "CREATE DOMAIN"},
    {AST_ALTER_DOMAIN_STMT, false, "ALTER DOMAIN"},
    {AST_CREATE_ROLE_STMT, false, "CREATE ROLE"},
    {AST_ALTER_ROLE_STMT, false, "ALTER ROLE"},
    {AST_ALTER_ROLE_SET_STMT, false, "ALTER ROLE"},
    {AST_DROP_ROLE_STMT, false, "DROP ROLE"},
    {AST_DROP_OWNED_STMT, false, "DROP OWNED"},
    {AST_REASSIGN_OWNED_STMT, false, "REASSIGN OWNED"},
    {AST_GRANT_STMT, false, "GRANT"},
    {AST_GRANT_ROLE_STMT, false, "GRANT ROLE"},
    {AST_ALTER_DEFAULT_PRIVILEGES_STMT, false, "ALTER DEFAULT PRIVILEGES"},
    {AST_CREATE_FUNCTION_STMT, false, "CREATE FUNCTION"},
    {AST_ALTER_FUNCTION_STMT, false, "ALTER FUNCTION"},
    {AST_CREATE_TRIGGER_STMT, false, "CREATE TRIGGER"},
    {AST_RULE_STMT, false, "CREATE RULE"},
};

static const struct Command *command_of(const AstNode *tree)
{
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        if (commands[i].tag == tree->tag) {
            return &commands[i];
        }
    }
    return NULL;
}

static const char *select_command(const AstSelectStmt *select)
{
    static const char *const locking[] = {[AST_LOCK_FOR_KEY_SHARE] = "SELECT FOR KEY SHARE",
                                          [AST_LOCK_FOR_SHARE] = "SELECT FOR SHARE",
                                          [AST_LOCK_FOR_NO_KEY_UPDATE] = "SELECT FOR NO KEY UPDATE",
                                          [AST_LOCK_FOR_UPDATE] = "SELECT FOR UPDATE"};
    if (select->locking.count > 0) {
        return locking[AST_CAST(select->locking.items[0], LockingClause, LOCKING_CLAUSE)->strength];
    }
    return select->into != NULL ? "SELECT INTO" : "SELECT";
}

static const char *define_command(const AstDefineStmt *define)
{
    switch (define->kind) {
    case AST_OBJECT_AGGREGATE: return "CREATE AGGREGATE";
    case AST_OBJECT_COLLATION: return "CREATE COLLATION";
    case AST_OBJECT_OPERATOR: return "CREATE OPERATOR";
    case AST_OBJECT_TYPE: return "CREATE TYPE";
    default: return "CREATE TEXT SEARCH";
    }
}

const char *tree_command(const AstNode *tree)
{
    if (tree->tag == AST_SELECT_STMT) {
        return select_command((const AstSelectStmt *)tree);
    }
    if (tree->tag == AST_GRANT_STMT && !((const AstGrantStmt *)tree)->is_grant) {
        return "REVOKE";
    }
    if (tree->tag == AST_CREATE_TABLE_AS_STMT &&
        ((const AstCreateTableAsStmt *)tree)->object_kind == AST_OBJECT_MATVIEW) {
        return "CREATE MATERIALIZED VIEW";
    }
    if (tree->tag == AST_DEFINE_STMT) {
        return define_command((const AstDefineStmt *)tree);
    }
    const struct Command *c = command_of(tree);
    return c != NULL                      ? c->name
           : tree->tag == AST_UNSUPPORTED ? ((const AstUnsupported *)tree)->feature.p
                                          : "this statement";
}

bool tree_is_harmless(const AstNode *tree)
{
    const struct Command *c = command_of(tree);
    return c != NULL && c->harmless;
}

bool tree_is_planned(const AstNode *tree)
{
    return tree != NULL && ((tree->tag == AST_SELECT_STMT && ((const AstSelectStmt *)tree)->into == NULL) ||
                            tree->tag == AST_INSERT_STMT || tree->tag == AST_UPDATE_STMT ||
                            tree->tag == AST_DELETE_STMT || tree->tag == AST_MERGE_STMT);
}

bool tree_creates_table_as(const AstNode *tree)
{
    return tree->tag == AST_SELECT_STMT ? ((const AstSelectStmt *)tree)->into != NULL
                                        : tree->tag == AST_CREATE_TABLE_AS_STMT &&
                                              ((const AstCreateTableAsStmt *)tree)->object_kind != AST_OBJECT_MATVIEW;
}

AstNode *tree_query(AstNode *tree)
{
    const AstCreateTableAsStmt *create = (const AstCreateTableAsStmt *)tree;
    AstNode *query = NULL;
    switch (tree->tag) {
    case AST_SELECT_STMT: return tree; /* with INTO */
    case AST_DECLARE_CURSOR_STMT: query = ((const AstDeclareCursorStmt *)tree)->query; break;
    case AST_EXPLAIN_STMT: query = ((const AstExplainStmt *)tree)->query; break;
    case AST_CREATE_TABLE_AS_STMT: query = create->object_kind != AST_OBJECT_MATVIEW ? create->query : NULL; break;
    default: break;
    }
    return query == NULL || tree_is_planned(query) ? query : tree_query(query);
}

/* ---- columns ---- */

Status text_columns(Ctx *cx, Arena *arena, const char *const *names, uint32_t n, const LogicalColumns **out)
{
    LogicalColumns *columns = ARENA_NEW(arena, LogicalColumns);
    LogicalColumn *v = ARENA_ARRAY(arena, LogicalColumn, n);
    if (columns == NULL || v == NULL) {
        return ctx_nomem(cx, n * sizeof *v);
    }
    for (uint32_t i = 0; i < n; i++) {
        v[i] = (LogicalColumn){.type = value_type_of(OID_TEXT), .name = arena_strdup(arena, names[i])};
        if (v[i].name == NULL) {
            return ctx_nomem(cx, strlen(names[i]));
        }
    }
    *columns = (LogicalColumns){v, n};
    *out = columns;
    return ST_OK;
}

Status command_columns(Session *s, const AstNode *tree, Arena *arena, const LogicalColumns **out)
{
    Statement *prepared;
    Portal *cursor;
    *out = NULL;
    switch (tree->tag) {
    case AST_VARIABLE_SHOW_STMT: return show_columns(s, (const AstVariableShowStmt *)tree, arena, out);
    case AST_EXPLAIN_STMT: return explain_columns(s, (const AstExplainStmt *)tree, arena, out);
    case AST_EXECUTE_STMT:
        TRY(statement_find(s, ((const AstExecuteStmt *)tree)->name.p, &prepared));
        *out = prepared->columns;
        return ST_OK;
    case AST_FETCH_STMT:
        if (((const AstFetchStmt *)tree)->is_move) {
            return ST_OK;
        }
        TRY(cursor_find(s, ((const AstFetchStmt *)tree)->name, &cursor));
        return columns_copy(&s->cx, arena, cursor->columns, out);
    default: return ST_OK;
    }
}

/* ---- running ---- */

static Status checkpoint(Session *s)
{
    bool may;
    TRY(session_prepare(s));
    TRY(session_has_role(s, ROLE_CHECKPOINT, &may));
    if (!may) {
        return err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE,
                       "must be superuser or have privileges of pg_checkpoint to do CHECKPOINT");
    }
    return store_checkpoint(&s->cx, txn_store(s->engine->txns));
}

static Status not_supported(Session *s, const AstNode *tree)
{
    return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "%s is not supported", tree_command(tree));
}

static Status set_constraints(Session *s, const AstConstraintsSetStmt *stmt)
{
    if (s->own->block.state == BLOCK_NONE) {
        session_notice(s, "WARNING", ST_NO_ACTIVE_SQL_TRANSACTION, NULL,
                       "SET CONSTRAINTS can only be used in transaction blocks");
    }
    TRY(session_prepare(s));
    return references_set_mode(s, stmt);
}

/* The kind of object that an ALTER or DROP statement names; false for all statements that are about one kind only. */
static bool object_kind_of(const AstNode *tree, AstObjectKind *out)
{
    const AstRenameStmt *renaming = (const AstRenameStmt *)tree;
    switch (tree->tag) {
    case AST_DROP_STMT: *out = ((const AstDropStmt *)tree)->kind; return true;
    case AST_ALTER_TABLE_STMT: *out = ((const AstAlterTableStmt *)tree)->object_kind; return true;
    case AST_ALTER_SCHEMA_STMT: *out = ((const AstAlterSchemaStmt *)tree)->kind; return true;
    case AST_ALTER_OWNER_STMT: *out = ((const AstAlterOwnerStmt *)tree)->kind; return true;
    case AST_RENAME_STMT:
        *out = renaming->kind == AST_OBJECT_COLUMN || renaming->kind == AST_OBJECT_ATTRIBUTE ? renaming->relation_kind
               : renaming->kind == AST_OBJECT_TABCONSTRAINT                                  ? AST_OBJECT_TABLE
               : renaming->kind == AST_OBJECT_DOMCONSTRAINT                                  ? AST_OBJECT_DOMAIN
                                                                                             : renaming->kind;
        return true;
    default: return false;
    }
}

/* 25006 in a read-only transaction, with the tag that the statement would have had. */
static Status may_define(Session *s, const AstNode *tree)
{
    AstObjectKind kind;
    char tag[TAG_BYTES];
    if (!object_kind_of(tree, &kind)) {
        return block_may_write(s, tree_command(tree));
    }
    (void)snprintf(tag, sizeof tag, "%s %s", tree->tag == AST_DROP_STMT ? "DROP" : "ALTER", ast_object_name(kind));
    for (char *c = tag; *c != '\0'; c++) {
        *c = *c >= 'a' && *c <= 'z' ? (char)(*c - 'a' + 'A') : *c;
    }
    return block_may_write(s, tag);
}

/* Whatever ran may have changed what names mean, for this session now, for others when it commits. */
Status command_define(Session *s, Portal *p, AstNode *tree, const PlanShower *shower)
{
    Block *b = &s->own->block;
    if (!tree_is_harmless(tree)) {
        TRY(may_define(s, tree));
    }
    TRY(session_prepare(s));
    TRY(block_statement(s, p));
    Str text = p->statement->source->text;
    bool creates_as = tree->tag == AST_CREATE_TABLE_AS_STMT || tree->tag == AST_SELECT_STMT;
    s->own->defining = !creates_as;
    Status st = creates_as ? create_as_run(s, p, tree, shower) : ddl_run(s, tree, text, p->tag);
    s->own->defining = false;
    source_cache_clear(s);
    s->own->names_are_old = b->defined = true;
    b->serial++;
    return st == ST_NOT_FOUND && s->error.status == ST_OK ? not_supported(s, tree) : st;
}

Status command_run(Session *s, Portal *p)
{
    AstNode *tree = p->statement->tree;
    (void)snprintf(p->tag, sizeof p->tag, "%s", tree_command(tree));
    block_begin(s);
    switch (tree->tag) {
    case AST_TRANSACTION_STMT: return block_run(s, (const AstTransactionStmt *)tree, p, p->tag);
    case AST_VARIABLE_SET_STMT: return set_run(s, (const AstVariableSetStmt *)tree, p->tag);
    case AST_VARIABLE_SHOW_STMT: return show_run(s, (const AstVariableShowStmt *)tree, p);
    case AST_DISCARD_STMT: return discard_run(s, (const AstDiscardStmt *)tree, p->tag);
    case AST_PREPARE_STMT: return prepare_run(s, (const AstPrepareStmt *)tree, p->statement, p->tag);
    case AST_DEALLOCATE_STMT: return deallocate_run(s, (const AstDeallocateStmt *)tree, p->tag);
    case AST_EXPLAIN_STMT: return explain_run(s, (const AstExplainStmt *)tree, p->statement->source->text, p);
    case AST_LOCK_STMT: return lock_tables(s, (const AstLockStmt *)tree);
    case AST_CHECKPOINT_STMT: return checkpoint(s);
    case AST_CONSTRAINTS_SET_STMT: return set_constraints(s, (const AstConstraintsSetStmt *)tree);
    case AST_UNLISTEN_STMT: return notify_unlisten(s, ((const AstUnlistenStmt *)tree)->channel);
    case AST_LISTEN_STMT: return notify_listen(s, ((const AstListenStmt *)tree)->channel);
    case AST_NOTIFY_STMT:
        return notify_send(s, ((const AstNotifyStmt *)tree)->channel, ((const AstNotifyStmt *)tree)->payload);
    case AST_DECLARE_CURSOR_STMT: return declare_run(s, (const AstDeclareCursorStmt *)tree, p);
    case AST_DO_STMT: return do_run(s, (const AstDoStmt *)tree, p);
    case AST_FETCH_STMT: return fetch_run(s, (const AstFetchStmt *)tree, p);
    case AST_CLOSE_PORTAL_STMT: return close_run(s, (const AstClosePortalStmt *)tree, p->tag);
    case AST_CALL_STMT:
    case AST_UNSUPPORTED: return not_supported(s, tree);
    default: return command_define(s, p, tree, NULL);
    }
}
