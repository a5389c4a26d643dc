/*
 * session/audit/objects.c: the `object` of a statement's record: names, not quoted, separated by ", ".
 */
#include "session/core.h"

/* Appends one object, whose name has these parts; absent parts are left out. */
static void put_parts(StrBuf *out, const Str *parts, size_t n)
{
    const char *separator = out->len > 0 ? ", " : "";
    for (size_t i = 0; i < n && out->len <= AUDIT_OBJECT_BYTES; i++) {
        if (parts[i].len > 0) {
            strbuf_puts(out, separator);
            strbuf_append(out, parts[i].p, parts[i].len);
            separator = ".";
        }
    }
}

static void put_name(StrBuf *out, Str name)
{
    put_parts(out, &name, 1);
}

static void put_names(StrBuf *out, AstNames names)
{
    put_parts(out, names.items, names.count);
}

/* ---- from the plan ---- */

static bool is_repeated(const LogicalStatement *l, uint32_t at)
{
    for (uint32_t i = 0; i < at; i++) {
        if (l->relations[i]->oid == l->relations[at]->oid && l->wanted[i] != 0) {
            return true;
        }
    }
    return false;
}

static void put_relations(Session *s, const LogicalStatement *l, StrBuf *out)
{
    for (uint32_t i = 0; i < l->n_relations && out->len <= AUDIT_OBJECT_BYTES; i++) {
        CatObject schema;
        if (l->wanted[i] == 0 || is_repeated(l, i)) {
            continue;
        }
        if (catalog_object(&s->cx, &s->view, CAT_SCHEMA, l->relations[i]->schema, &schema) != ST_OK) {
            err_clear(&s->error); /* a record without the schema is better than none */
            schema.name[0] = '\0';
        }
        put_parts(out, (Str[]){str_from(schema.name), str_from(l->relations[i]->name)}, 2);
    }
}

/* ---- from the tree ---- */

/* Visits a child of a statement. Children that name no object are passed over. */
static Status put_child(void *arg, AstNode *node)
{
    const AstRangeVar *relation = (const AstRangeVar *)node;
    switch (node->tag) {
    case AST_RANGE_VAR: put_parts(arg, (Str[]){relation->schema, relation->name}, 2); break;
    case AST_NAME: put_names(arg, ((const AstName *)node)->names); break;
    case AST_TYPE_NAME: put_names(arg, ((const AstTypeName *)node)->names); break;
    case AST_OBJECT_WITH_ARGS: put_names(arg, ((const AstObjectWithArgs *)node)->name); break;
    case AST_INTO_CLAUSE:
    case AST_VACUUM_RELATION: return ast_each_child(node, put_child, arg);
    default: break;
    }
    return ST_OK;
}

static Status put_role(void *arg, AstNode *node)
{
    if (node->tag == AST_ROLE_SPEC) {
        put_name(arg, ((const AstRoleSpec *)node)->name);
    }
    return ST_OK;
}

static void put_children(StrBuf *out, AstNode *tree, Status (*put)(void *arg, AstNode *child))
{
    const Status st = ast_each_child(tree, put, out);
    ASSERT(st == ST_OK);
}

/* Appends the names of the objects that a statement's syntax tree mentions. */
static void put_objects(StrBuf *out, AstNode *tree)
{
    switch (tree->tag) {
    case AST_CREATE_ROLE_STMT: put_name(out, ((AstCreateRoleStmt *)tree)->name); break;
    case AST_CREATE_SCHEMA_STMT: put_name(out, ((AstCreateSchemaStmt *)tree)->name); break;
    case AST_CREATE_EXTENSION_STMT: put_name(out, ((AstCreateExtensionStmt *)tree)->name); break;
    case AST_CREATE_DATABASE_STMT: put_name(out, ((AstCreateDatabaseStmt *)tree)->name); break;
    case AST_ALTER_DATABASE_STMT: put_name(out, ((AstAlterDatabaseStmt *)tree)->name); break;
    case AST_ALTER_DATABASE_SET_STMT: put_name(out, ((AstAlterDatabaseSetStmt *)tree)->name); break;
    case AST_DROP_DATABASE_STMT: put_name(out, ((AstDropDatabaseStmt *)tree)->name); break;
    case AST_CREATE_TABLESPACE_STMT: put_name(out, ((AstCreateTablespaceStmt *)tree)->name); break;
    case AST_ALTER_TABLESPACE_STMT: put_name(out, ((AstAlterTablespaceStmt *)tree)->name); break;
    case AST_DROP_TABLESPACE_STMT: put_name(out, ((AstDropTablespaceStmt *)tree)->name); break;
    case AST_ALTER_SYSTEM_STMT: put_name(out, ((AstAlterSystemStmt *)tree)->set->name); break;
    case AST_CREATE_RANGE_STMT: put_names(out, ((AstCreateRangeStmt *)tree)->name); break;
    case AST_CREATE_ENUM_STMT: put_names(out, ((AstCreateEnumStmt *)tree)->name); break;
    case AST_ALTER_ENUM_STMT: put_names(out, ((AstAlterEnumStmt *)tree)->name); break;
    case AST_CREATE_DOMAIN_STMT: put_names(out, ((AstCreateDomainStmt *)tree)->name); break;
    case AST_ALTER_DOMAIN_STMT: put_names(out, ((AstAlterDomainStmt *)tree)->domain); break;
    case AST_EXPLAIN_STMT: put_objects(out, ((AstExplainStmt *)tree)->query); break;
    case AST_ALTER_ROLE_STMT:
    case AST_ALTER_ROLE_SET_STMT:
    case AST_DROP_ROLE_STMT:
    case AST_GRANT_ROLE_STMT:
    case AST_DROP_OWNED_STMT:
    case AST_REASSIGN_OWNED_STMT: put_children(out, tree, put_role); break;
    default: put_children(out, tree, put_child); break;
    }
    /* Roles, schemas and databases are named by a plain string in these. */
    if (out->len == 0 && tree->tag == AST_RENAME_STMT) {
        put_name(out, ((AstRenameStmt *)tree)->old_name);
    } else if (out->len == 0 && tree->tag == AST_REINDEX_STMT) {
        put_name(out, ((AstReindexStmt *)tree)->name);
    }
}

void audit_name_objects(Session *s, AstNode *tree, const Plan *plan, StrBuf *out)
{
    if (plan != NULL && s->txn != NULL) {
        put_relations(s, plan->logical, out);
    } else {
        put_objects(out, tree);
    }
}
