/*
 * ddl/wrong_kind.c: see wrong_kind.h.
 */
#include "ddl/wrong_kind.h"

static const char *kind_in_plural(char kind)
{
    switch (kind) {
    case 'v': return "views";
    case 'm': return "materialized views";
    case 'i': return "indexes";
    case 'S': return "sequences";
    case 'c': return "composite types";
    case 'f': return "foreign tables";
    default: return "tables";
    }
}

Status ddl_refuse_kind(Ddl *d, const CatRelation *rel, const char *message)
{
    const CatRelation *table = rel;
    TRY(rel->kind == 'i' ? ddl_again(d, rel->index_of, &table) : ST_OK);
    const Status st = ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "%s \"%s\"", message, rel->name);
    err_detail(d->cx->err, "This operation is not supported for %s%s.",
               table->partitioning != NULL ? "partitioned " : "", kind_in_plural(rel->kind));
    return st;
}

static const char *action_name(AstAlterKind kind)
{
    switch (kind) {
    case AST_ALTER_ADD_COLUMN: return "ADD COLUMN";
    case AST_ALTER_DROP_COLUMN: return "DROP COLUMN";
    case AST_ALTER_SET_NOT_NULL: return "ALTER COLUMN ... SET NOT NULL";
    case AST_ALTER_DROP_NOT_NULL: return "ALTER COLUMN ... DROP NOT NULL";
    case AST_ALTER_SET_EXPRESSION: return "ALTER COLUMN ... SET EXPRESSION";
    case AST_ALTER_ALTER_COLUMN_TYPE: return "ALTER COLUMN ... SET DATA TYPE";
    case AST_ALTER_ADD_CONSTRAINT: return "ADD CONSTRAINT";
    case AST_ALTER_DROP_CONSTRAINT: return "DROP CONSTRAINT";
    case AST_ALTER_VALIDATE_CONSTRAINT: return "VALIDATE CONSTRAINT";
    case AST_ALTER_ADD_IDENTITY: return "ALTER COLUMN ... ADD IDENTITY";
    case AST_ALTER_SET_IDENTITY: return "ALTER COLUMN ... SET";
    case AST_ALTER_DROP_IDENTITY: return "ALTER COLUMN ... DROP IDENTITY";
    case AST_ALTER_COLUMN_DEFAULT: return "ALTER COLUMN ... SET DEFAULT";
    case AST_ALTER_SET_OPTIONS: return "ALTER COLUMN ... SET";
    case AST_ALTER_RESET_OPTIONS: return "ALTER COLUMN ... RESET";
    case AST_ALTER_ENABLE_TRIG_ALL: return "ENABLE TRIGGER ALL";
    case AST_ALTER_DISABLE_TRIG_ALL: return "DISABLE TRIGGER ALL";
    case AST_ALTER_ENABLE_TRIG: return "ENABLE TRIGGER";
    case AST_ALTER_DISABLE_TRIG: return "DISABLE TRIGGER";
    case AST_ALTER_ENABLE_ROW_SECURITY: return "ENABLE ROW SECURITY";
    case AST_ALTER_DISABLE_ROW_SECURITY: return "DISABLE ROW SECURITY";
    case AST_ALTER_SET_TABLE_SPACE: return "SET TABLESPACE";
    case AST_ALTER_SET_ACCESS_METHOD: return "SET ACCESS METHOD";
    case AST_ALTER_GENERIC_OPTIONS: return "OPTIONS";
    case AST_ALTER_ALTER_COLUMN_GENERIC_OPTIONS: return "ALTER COLUMN ... OPTIONS";
    case AST_ALTER_SET_COMPRESSION: return "ALTER COLUMN ... SET COMPRESSION";
    case AST_ALTER_ALTER_CONSTRAINT: return "ALTER CONSTRAINT";
    case AST_ALTER_CLUSTER_ON: return "CLUSTER ON";
    case AST_ALTER_DROP_CLUSTER: return "SET WITHOUT CLUSTER";
    case AST_ALTER_SET_LOGGED: return "SET LOGGED";
    case AST_ALTER_SET_UNLOGGED: return "SET UNLOGGED";
    case AST_ALTER_SET_REL_OPTIONS: return "SET";
    case AST_ALTER_RESET_REL_OPTIONS: return "RESET";
    case AST_ALTER_ENABLE_RULE: return "ENABLE RULE";
    case AST_ALTER_ENABLE_ALWAYS_RULE: return "ENABLE ALWAYS RULE";
    case AST_ALTER_ENABLE_REPLICA_RULE: return "ENABLE REPLICA RULE";
    case AST_ALTER_DISABLE_RULE: return "DISABLE RULE";
    case AST_ALTER_ADD_OF: return "OF";
    case AST_ALTER_DROP_OF: return "NOT OF";
    case AST_ALTER_REPLICA_IDENTITY: return "REPLICA IDENTITY";
    case AST_ALTER_FORCE_ROW_SECURITY: return "FORCE ROW SECURITY";
    case AST_ALTER_NO_FORCE_ROW_SECURITY: return "NO FORCE ROW SECURITY";
    case AST_ALTER_ATTACH_PARTITION: return "ATTACH PARTITION";
    case AST_ALTER_DETACH_PARTITION: return "DETACH PARTITION";
    default: return NULL;
    }
}

Status ddl_refuse_action(Ddl *d, const CatRelation *rel, AstAlterKind action)
{
    if (action_name(action) == NULL) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "this form of ALTER is not supported for %s",
                        kind_in_plural(rel->kind));
    }
    const char *message = ddl_text(d, "ALTER action %s cannot be performed on relation", action_name(action));
    return message != NULL ? ddl_refuse_kind(d, rel, message) : ST_OUT_OF_MEMORY;
}
