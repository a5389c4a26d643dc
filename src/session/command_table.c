/*
 * session/command_table.c: the statements that the session runs itself, one row each (command.h).
 */
#include "parse/select_into.h"
#include "session/core.h"
#include "settings/value.h"

/* ---- names that depend on clauses ---- */

static const char *select_name(const AstNode *tree)
{
    const AstSelectStmt *select = (const AstSelectStmt *)tree;
    static const char *const locking[] = {[AST_LOCK_FOR_KEY_SHARE] = "SELECT FOR KEY SHARE",
                                          [AST_LOCK_FOR_SHARE] = "SELECT FOR SHARE",
                                          [AST_LOCK_FOR_NO_KEY_UPDATE] = "SELECT FOR NO KEY UPDATE",
                                          [AST_LOCK_FOR_UPDATE] = "SELECT FOR UPDATE"};
    if (select->locking.count > 0) {
        return locking[AST_CAST(select->locking.items[0], LockingClause, LOCKING_CLAUSE)->strength];
    }
    return ast_select_into(&select->node) != NULL ? "SELECT INTO" : "SELECT";
}

static const char *create_as_name(const AstNode *tree)
{
    return tree_creates_table_as(tree) ? "CREATE TABLE AS" : "CREATE MATERIALIZED VIEW";
}

static const char *unsupported_name(const AstNode *tree)
{
    return ((const AstUnsupported *)tree)->feature.p;
}

/* ---- columns ---- */

static Status columns_of_show(Session *s, const AstNode *tree, Arena *arena, const LogicalColumns **out)
{
    return show_columns(s, (const AstVariableShowStmt *)tree, arena, out);
}

static Status columns_of_explain(Session *s, const AstNode *tree, Arena *arena, const LogicalColumns **out)
{
    return explain_columns(s, (const AstExplainStmt *)tree, arena, out);
}

/* A batch may be prepared before any of it runs, so a statement that does not exist yet just has no columns. */
static Status columns_of_execute(Session *s, const AstNode *tree, Arena *arena, const LogicalColumns **out)
{
    const Statement *prepared = statement_named(s, ((const AstExecuteStmt *)tree)->name.p);
    if (prepared == NULL || prepared->columns == NULL) {
        return ST_OK;
    }
    return columns_copy(&s->cx, arena, prepared->columns, out); /* it may be deallocated first */
}

/* The same holds for a cursor. */
static Status columns_of_fetch(Session *s, const AstNode *tree, Arena *arena, const LogicalColumns **out)
{
    const AstFetchStmt *fetch = (const AstFetchStmt *)tree;
    Portal *cursor;
    if (fetch->is_move || names_find(&s->own->portals.named, fetch->name.p) == NULL) {
        return ST_OK;
    }
    TRY(cursor_find(s, fetch->name, &cursor));
    return columns_copy(&s->cx, arena, cursor->columns, out);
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

static Status set_constraints(Session *s, const AstConstraintsSetStmt *stmt)
{
    if (s->own->block.state == BLOCK_NONE && !s->own->frame->in_routine) {
        session_notice(s, "WARNING", ST_NO_ACTIVE_SQL_TRANSACTION, NULL,
                       "SET CONSTRAINTS can only be used in transaction blocks");
    }
    TRY(session_prepare(s));
    return references_set_mode(s, stmt);
}

static Status run_transaction(Session *s, Portal *p, AstNode *tree)
{
    return block_run(s, (const AstTransactionStmt *)tree, p, p->tag);
}

static Status run_set(Session *s, Portal *p, AstNode *tree)
{
    return set_run(s, (const AstVariableSetStmt *)tree, p->tag);
}

static Status run_show(Session *s, Portal *p, AstNode *tree)
{
    return show_run(s, (const AstVariableShowStmt *)tree, p);
}

static Status run_discard(Session *s, Portal *p, AstNode *tree)
{
    return discard_run(s, (const AstDiscardStmt *)tree, p->tag);
}

static Status run_prepare(Session *s, Portal *p, AstNode *tree)
{
    return prepare_run(s, (const AstPrepareStmt *)tree, p->statement, p->tag);
}

static Status run_deallocate(Session *s, Portal *p, AstNode *tree)
{
    return deallocate_run(s, (const AstDeallocateStmt *)tree, p->tag);
}

static Status run_explain(Session *s, Portal *p, AstNode *tree)
{
    return explain_run(s, (const AstExplainStmt *)tree, portal_source_text(p), p);
}

static Status run_lock(Session *s, Portal *p, AstNode *tree)
{
    (void)p;
    return lock_tables(s, (const AstLockStmt *)tree);
}

static Status run_alter_system(Session *s, Portal *p, AstNode *tree)
{
    (void)p;
    return alter_system_run(s, ((const AstAlterSystemStmt *)tree)->set);
}

static Status run_checkpoint(Session *s, Portal *p, AstNode *tree)
{
    (void)p;
    (void)tree;
    return checkpoint(s);
}

static Status run_set_constraints(Session *s, Portal *p, AstNode *tree)
{
    (void)p;
    return set_constraints(s, (const AstConstraintsSetStmt *)tree);
}

/*
 * Executes LOAD. The libraries that may be preloaded are built in, so loading one changes nothing and takes no
 * privilege.
 */
static Status run_load(Session *s, Portal *p, AstNode *tree)
{
    const Str given = ((const AstLoadStmt *)tree)->library;
    const char *slash = memrchr(given.p, '/', given.len);
    Str name = slash != NULL ? str_from(slash + 1) : given;
    (void)p;
    name.len -= name.len > 3 && strcmp(name.p + name.len - 3, ".so") == 0 ? 3 : 0;
    const char *built_in = setting_accepted_values(SETTING_session_preload_libraries);
    if (setting_list_has(str_from(built_in), name)) {
        return ST_OK;
    }
    const Status st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "loading library \"%s\" is not supported", given.p);
    err_hint(&s->error, "These libraries are built in: %s. CREATE EXTENSION enables an extension.", built_in);
    return st;
}

static Status run_listen(Session *s, Portal *p, AstNode *tree)
{
    (void)p;
    return notify_listen(s, ((const AstListenStmt *)tree)->channel);
}

static Status run_unlisten(Session *s, Portal *p, AstNode *tree)
{
    (void)p;
    return notify_unlisten(s, ((const AstUnlistenStmt *)tree)->channel);
}

static Status run_notify(Session *s, Portal *p, AstNode *tree)
{
    (void)p;
    return notify_send(s, ((const AstNotifyStmt *)tree)->channel, ((const AstNotifyStmt *)tree)->payload);
}

static Status run_declare(Session *s, Portal *p, AstNode *tree)
{
    return declare_run(s, (const AstDeclareCursorStmt *)tree, p);
}

static Status run_fetch(Session *s, Portal *p, AstNode *tree)
{
    return fetch_run(s, (const AstFetchStmt *)tree, p);
}

static Status run_close(Session *s, Portal *p, AstNode *tree)
{
    return close_run(s, (const AstClosePortalStmt *)tree, p->tag);
}

static Status run_create_as(Session *s, Portal *p, AstNode *tree)
{
    return create_as_run(s, p, tree, NULL);
}

/* ---- the table ---- */

static const CommandDef commands[] = {
    {.tag = AST_CALL_STMT, .name = "CALL", .flags = COMMAND_READS, .run = call_run},
    /* Portals run these. A SELECT comes here only with INTO. */
    {.tag = AST_SELECT_STMT, .name = "SELECT", .flags = COMMAND_DEFINES, .run = run_create_as, .name_of = select_name},
    {.tag = AST_INSERT_STMT, .name = "INSERT"},
    {.tag = AST_UPDATE_STMT, .name = "UPDATE"},
    {.tag = AST_DELETE_STMT, .name = "DELETE"},
    {.tag = AST_MERGE_STMT, .name = "MERGE"},
    {.tag = AST_COPY_STMT, .name = "COPY", .flags = COMMAND_READS},
    {.tag = AST_EXECUTE_STMT, .name = "EXECUTE", .flags = COMMAND_READS, .columns = columns_of_execute},

    {AST_CREATE_TABLE_AS_STMT, "CREATE TABLE AS", COMMAND_DEFINES, run_create_as, create_as_name, NULL},
    {AST_TRANSACTION_STMT, "BEGIN", COMMAND_READS, run_transaction, NULL, NULL},
    {AST_VARIABLE_SET_STMT, "SET", COMMAND_READS, run_set, NULL, NULL},
    {AST_VARIABLE_SHOW_STMT, "SHOW", COMMAND_READS, run_show, NULL, columns_of_show},
    {AST_DISCARD_STMT, "DISCARD", COMMAND_READS, run_discard, NULL, NULL},
    {AST_PREPARE_STMT, "PREPARE", COMMAND_READS, run_prepare, NULL, NULL},
    {AST_DEALLOCATE_STMT, "DEALLOCATE", COMMAND_READS, run_deallocate, NULL, NULL},
    {AST_EXPLAIN_STMT, "EXPLAIN", COMMAND_READS, run_explain, NULL, columns_of_explain},
    {AST_LOCK_STMT, "LOCK TABLE", COMMAND_READS, run_lock, NULL, NULL},
    {AST_ALTER_SYSTEM_STMT, "ALTER SYSTEM", 0, run_alter_system, NULL, NULL},
    {AST_CHECKPOINT_STMT, "CHECKPOINT", COMMAND_READS, run_checkpoint, NULL, NULL},
    {AST_CONSTRAINTS_SET_STMT, "SET CONSTRAINTS", COMMAND_READS, run_set_constraints, NULL, NULL},
    {AST_LOAD_STMT, "LOAD", COMMAND_READS, run_load, NULL, NULL},
    {AST_LISTEN_STMT, "LISTEN", COMMAND_READS, run_listen, NULL, NULL},
    {AST_UNLISTEN_STMT, "UNLISTEN", COMMAND_READS, run_unlisten, NULL, NULL},
    {AST_NOTIFY_STMT, "NOTIFY", COMMAND_READS, run_notify, NULL, NULL},
    {AST_DECLARE_CURSOR_STMT, "DECLARE CURSOR", COMMAND_READS, run_declare, NULL, NULL},
    {AST_FETCH_STMT, "FETCH", COMMAND_READS, run_fetch, NULL, columns_of_fetch},
    {AST_CLOSE_PORTAL_STMT, "CLOSE CURSOR", COMMAND_READS, run_close, NULL, NULL},
    {.tag = AST_UNSUPPORTED, .name = "this statement", .name_of = unsupported_name},
};

static void add_table(Engine *e, const CommandTable *table)
{
    for (size_t i = 0; i < table->n; i++) {
        const CommandDef *c = &table->v[i];
        ASSERT(c->tag < AST_TAG_COUNT && e->commands[c->tag] == NULL);
        e->commands[c->tag] = c;
    }
}

void commands_init(Engine *e, const SessionModules *modules)
{
    add_table(e, &(CommandTable){commands, ARRAY_LEN(commands)});
    for (const CommandTable *const *table = modules->commands; *table != NULL; table++) {
        add_table(e, *table);
    }
    e->modules = modules;
    e->copy = modules->copy;
    e->ddl = modules->ddl;
    e->languages = modules->languages;
}
