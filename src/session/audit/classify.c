/*
 * session/audit/classify.c: the audit classes of a statement.
 *
 * A command that the command table marks as a definition is `ddl` unless it is named here, so a new one is audited
 * without further work. DO and DECLARE have no class: the statements inside them run in portals of their own.
 */
#include "parse/select_into.h"
#include "session/core.h"

enum {
    ROLE = AUDIT_BIT(AUDIT_ROLE),
    DDL = AUDIT_BIT(AUDIT_DDL),
    ADMIN = AUDIT_BIT(AUDIT_ADMIN),
    WRITE = AUDIT_BIT(AUDIT_WRITE),
    READ = AUDIT_BIT(AUDIT_READ),
};

static const AuditClasses classes_by_tag[AST_TAG_COUNT] = {
    [AST_CREATE_ROLE_STMT] = ROLE,
    [AST_ALTER_ROLE_STMT] = ROLE,
    [AST_ALTER_ROLE_SET_STMT] = ROLE,
    [AST_DROP_ROLE_STMT] = ROLE,
    [AST_GRANT_STMT] = ROLE,
    [AST_GRANT_ROLE_STMT] = ROLE,
    [AST_ALTER_DEFAULT_PRIVILEGES_STMT] = ROLE,
    [AST_DROP_OWNED_STMT] = ROLE | DDL,
    [AST_REASSIGN_OWNED_STMT] = ROLE | DDL,

    [AST_CREATE_TABLE_AS_STMT] = DDL | WRITE | READ,
    [AST_TRUNCATE_STMT] = DDL | WRITE,

    [AST_ALTER_SYSTEM_STMT] = ADMIN,
    [AST_CHECKPOINT_STMT] = ADMIN,
    [AST_CLUSTER_STMT] = ADMIN,
    [AST_REINDEX_STMT] = ADMIN,
    [AST_VACUUM_STMT] = ADMIN,

    [AST_INSERT_STMT] = WRITE,
    [AST_UPDATE_STMT] = WRITE,
    [AST_DELETE_STMT] = WRITE,
    [AST_MERGE_STMT] = WRITE,
    [AST_REFRESH_MATVIEW_STMT] = WRITE,
};

/* The binder allows data-modifying statements only in the outermost WITH. */
static bool has_modifying_with(const AstSelectStmt *select)
{
    for (uint32_t i = 0; select->with != NULL && i < select->with->ctes.count; i++) {
        if (((const AstCommonTableExpr *)select->with->ctes.items[i])->query->tag != AST_SELECT_STMT) {
            return true;
        }
    }
    return false;
}

static AuditClasses of_copy(Session *s, const AstCopyStmt *copy)
{
    const AuditClasses rows = copy->is_from ? WRITE : copy->query != NULL ? audit_classify(s, copy->query, NULL) : READ;
    return rows | (copy->filename.p != NULL ? ADMIN : 0);
}

/* A portal runs the prepared statement itself, so this is an EXECUTE that has failed, or one under EXPLAIN. */
static AuditClasses of_execute(Session *s, const AstExecuteStmt *execute)
{
    const Statement *prepared = statement_named(s, execute->name.p);
    return prepared != NULL && tree_is_planned(prepared->tree) ? audit_classify(s, prepared->tree, NULL) : 0;
}

static AuditClasses of_tree(Session *s, const AstNode *tree)
{
    const AstSelectStmt *select = (const AstSelectStmt *)tree;
    const CommandDef *command = s->engine->commands[tree->tag];
    switch (tree->tag) {
    case AST_SELECT_STMT:
        return ast_select_into(&select->node) != NULL ? classes_by_tag[AST_CREATE_TABLE_AS_STMT]
                                                      : READ | (has_modifying_with(select) ? WRITE : 0);
    case AST_COPY_STMT: return of_copy(s, (const AstCopyStmt *)tree);
    case AST_EXECUTE_STMT: return of_execute(s, (const AstExecuteStmt *)tree);
    case AST_RENAME_STMT: return ((const AstRenameStmt *)tree)->kind == AST_OBJECT_ROLE ? ROLE : DDL;
    default:
        return classes_by_tag[tree->tag] != 0                               ? classes_by_tag[tree->tag]
               : command != NULL && (command->flags & COMMAND_DEFINES) != 0 ? DDL
                                                                            : 0;
    }
}

AuditClasses audit_classify(Session *s, const AstNode *tree, const Plan *plan)
{
    AuditClasses classes = tree != NULL ? of_tree(s, tree) : 0;
    if (classes != 0 && plan != NULL) {
        const LogicalStatement *l = plan->logical;
        classes |= l->changes ? WRITE : 0;
        for (uint32_t i = 0; i < l->n_relations; i++) {
            classes |= (l->wanted[i] & ACL_SELECT) != 0 ? READ : 0;
        }
    }
    return classes;
}
