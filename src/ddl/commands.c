/*
 * ddl/commands.c: the table of this module's statements. A new statement is a function and a row.
 */
#include "ddl/catalog_write.h"
#include "ddl/foreign/foreign.h"
#include "ddl/role/handover.h"
#include "ddl/locale/collation.h"
#include "ddl/locale/database_locale.h"
#include "ddl/ddl.h"
#include "ddl/index/operator_class.h"
#include "ddl/maintain/statistics_define.h"
#include "ddl/object_class.h"
#include "ddl/publication/publication.h"
#include "ddl/publication/subscription.h"
#include "ddl/tablespace/tablespace.h"
#include "ddl/trigger/table_part.h"
#include "ddl/type/range_type.h"
#include "ddl/routine/language.h"
#include "ddl/routine/routine_ddl.h"
#include "ddl/shard/steps.h"
#include "ddl/locale/conversion.h"
#include "ddl/locale/text_search.h"

/* ---- names that depend on clauses ---- */

static const char *alter_table_name(const AstNode *tree)
{
    switch (((const AstAlterTableStmt *)tree)->object_kind) {
    case AST_OBJECT_INDEX: return "ALTER INDEX";
    case AST_OBJECT_SEQUENCE: return "ALTER SEQUENCE";
    case AST_OBJECT_VIEW: return "ALTER VIEW";
    case AST_OBJECT_TYPE: return "ALTER TYPE";
    case AST_OBJECT_MATVIEW: return "ALTER MATERIALIZED VIEW";
    case AST_OBJECT_FOREIGN_TABLE: return "ALTER FOREIGN TABLE";
    default: return "ALTER TABLE";
    }
}

static const char *move_all_name(const AstNode *tree)
{
    const AstObjectKind kind = ((const AstMoveAllStmt *)tree)->object_kind;
    return kind == AST_OBJECT_INDEX     ? "ALTER INDEX"
           : kind == AST_OBJECT_MATVIEW ? "ALTER MATERIALIZED VIEW"
                                        : "ALTER TABLE";
}

static const char *create_function_name(const AstNode *tree)
{
    return ((const AstCreateFunctionStmt *)tree)->is_procedure ? "CREATE PROCEDURE" : "CREATE FUNCTION";
}

static const char *alter_function_name(const AstNode *tree)
{
    const AstObjectKind kind = ((const AstAlterFunctionStmt *)tree)->kind;
    return kind == AST_OBJECT_PROCEDURE ? "ALTER PROCEDURE"
           : kind == AST_OBJECT_ROUTINE ? "ALTER ROUTINE"
                                        : "ALTER FUNCTION";
}

/* ALTER ... DEPENDS ON EXTENSION, whose action is 2 or -2, is named for its object. */
static const char *extension_contents_name(const AstNode *tree)
{
    const AstAlterExtensionContentsStmt *q = (const AstAlterExtensionContentsStmt *)tree;
    if (q->action == AST_EXTENSION_ADD || q->action == AST_EXTENSION_DROP) {
        return "ALTER EXTENSION";
    }
    switch (q->kind) {
    case AST_OBJECT_INDEX: return "ALTER INDEX";
    case AST_OBJECT_MATVIEW: return "ALTER MATERIALIZED VIEW";
    case AST_OBJECT_TRIGGER: return "ALTER TRIGGER";
    case AST_OBJECT_PROCEDURE: return "ALTER PROCEDURE";
    case AST_OBJECT_ROUTINE: return "ALTER ROUTINE";
    default: return "ALTER FUNCTION";
    }
}

static const char *grant_name(const AstNode *tree)
{
    return ((const AstGrantStmt *)tree)->is_grant ? "GRANT" : "REVOKE";
}

static const char *grant_role_name(const AstNode *tree)
{
    return ((const AstGrantRoleStmt *)tree)->is_grant ? "GRANT ROLE" : "REVOKE ROLE";
}

static const char *vacuum_name(const AstNode *tree)
{
    return ((const AstVacuumStmt *)tree)->is_vacuum ? "VACUUM" : "ANALYZE";
}

static const char *define_name(const AstNode *tree)
{
    switch (((const AstDefineStmt *)tree)->kind) {
    case AST_OBJECT_AGGREGATE: return "CREATE AGGREGATE";
    case AST_OBJECT_COLLATION: return "CREATE COLLATION";
    case AST_OBJECT_CONVERSION: return "CREATE CONVERSION";
    case AST_OBJECT_LANGUAGE: return "CREATE LANGUAGE";
    case AST_OBJECT_OPERATOR: return "CREATE OPERATOR";
    case AST_OBJECT_TYPE: return "CREATE TYPE";
    case AST_OBJECT_TSCONFIGURATION: return "CREATE TEXT SEARCH CONFIGURATION";
    case AST_OBJECT_TSDICTIONARY: return "CREATE TEXT SEARCH DICTIONARY";
    case AST_OBJECT_TSPARSER: return "CREATE TEXT SEARCH PARSER";
    default: return "CREATE TEXT SEARCH TEMPLATE";
    }
}

static Status define(Ddl *d, const AstDefineStmt *q)
{
    switch (q->kind) {
    case AST_OBJECT_AGGREGATE: return ddl_create_aggregate(d, q);
    case AST_OBJECT_CONVERSION: return ddl_create_conversion(d, q);
    case AST_OBJECT_LANGUAGE: return ddl_create_language(d, q);
    case AST_OBJECT_OPERATOR: return ddl_create_operator(d, q);
    case AST_OBJECT_COLLATION: return ddl_create_collation(d, q);
    case AST_OBJECT_TSCONFIGURATION: return ddl_create_search_config(d, q);
    case AST_OBJECT_TSDICTIONARY: return ddl_create_dictionary(d, q);
    case AST_OBJECT_TSTEMPLATE: return ddl_create_search_template(d, q);
    default: return ddl_unsupported(d, -1, define_name(&q->node));
    }
}

/* ---- the table ---- */

/* X(tag, node type, function, name, CommandDef.name_of, flags beside COMMAND_DEFINES) */
/* clang-format off */
#define STATEMENTS(X) \
    X(ALTER_COLLATION_STMT, AlterCollationStmt, ddl_alter_collation, "ALTER COLLATION", NULL, 0) \
    X(ALTER_DATABASE_REFRESH_STMT, AlterDatabaseRefreshStmt, database_refresh_version, "ALTER DATABASE", NULL, 0) \
    X(ALTER_DATABASE_SET_STMT, AlterDatabaseSetStmt, database_alter_set, "ALTER DATABASE", NULL, 0) \
    X(ALTER_DATABASE_STMT, AlterDatabaseStmt, database_alter, "ALTER DATABASE", NULL, 0) \
    X(ALTER_DEFAULT_PRIVILEGES_STMT, AlterDefaultPrivilegesStmt, ddl_alter_default_privileges, \
      "ALTER DEFAULT PRIVILEGES", NULL, 0) \
    X(ALTER_DICTIONARY_STMT, AlterDictionaryStmt, ddl_alter_dictionary, "ALTER TEXT SEARCH DICTIONARY", NULL, 0) \
    X(ALTER_DOMAIN_STMT, AlterDomainStmt, ddl_alter_domain, "ALTER DOMAIN", NULL, 0) \
    X(ALTER_ENUM_STMT, AlterEnumStmt, ddl_alter_enum, "ALTER TYPE", NULL, 0) \
    X(ALTER_FDW_STMT, AlterFdwStmt, ddl_alter_wrapper, "ALTER FOREIGN DATA WRAPPER", NULL, 0) \
    X(ALTER_FUNCTION_STMT, AlterFunctionStmt, ddl_alter_function, "ALTER FUNCTION", alter_function_name, 0) \
    X(ALTER_EXTENSION_CONTENTS_STMT, AlterExtensionContentsStmt, ddl_alter_extension_contents, "ALTER EXTENSION", \
      extension_contents_name, 0) \
    X(ALTER_EXTENSION_STMT, AlterExtensionStmt, ddl_update_extension, "ALTER EXTENSION", NULL, 0) \
    X(ALTER_MAPPING_STMT, AlterMappingStmt, ddl_alter_mapping, "ALTER TEXT SEARCH CONFIGURATION", NULL, 0) \
    X(ALTER_OPERATOR_STMT, AlterOperatorStmt, ddl_alter_operator, "ALTER OPERATOR", NULL, 0) \
    X(ALTER_OPFAMILY_STMT, AlterOpFamilyStmt, ddl_alter_family, "ALTER OPERATOR FAMILY", NULL, 0) \
    X(ALTER_OWNER_STMT, AlterOwnerStmt, object_alter_owner, "ALTER ... OWNER TO", NULL, 0) \
    X(ALTER_EVENT_TRIGGER_STMT, AlterEventTriggerStmt, ddl_alter_event_trigger, "ALTER EVENT TRIGGER", NULL, 0) \
    X(ALTER_POLICY_STMT, AlterPolicyStmt, ddl_alter_policy, "ALTER POLICY", NULL, 0) \
    X(ALTER_PUBLICATION_STMT, AlterPublicationStmt, ddl_alter_publication, "ALTER PUBLICATION", NULL, 0) \
    X(ALTER_ROLE_SET_STMT, AlterRoleSetStmt, role_alter_set, "ALTER ROLE", NULL, 0) \
    X(ALTER_ROLE_STMT, AlterRoleStmt, role_alter, "ALTER ROLE", NULL, 0) \
    X(ALTER_SCHEMA_STMT, AlterSchemaStmt, object_alter_schema, "ALTER ... SET SCHEMA", NULL, 0) \
    X(ALTER_SEQ_STMT, AlterSeqStmt, ddl_alter_sequence, "ALTER SEQUENCE", NULL, 0) \
    X(ALTER_SERVER_STMT, AlterServerStmt, ddl_alter_server, "ALTER SERVER", NULL, 0) \
    X(ALTER_STATS_STMT, AlterStatsStmt, ddl_alter_statistics, "ALTER STATISTICS", NULL, 0) \
    X(ALTER_SUBSCRIPTION_STMT, AlterSubscriptionStmt, ddl_alter_subscription, "ALTER SUBSCRIPTION", NULL, 0) \
    X(ALTER_TABLE_STMT, AlterTableStmt, ddl_alter_table, "ALTER TABLE", alter_table_name, 0) \
    X(ALTER_USER_MAPPING_STMT, AlterUserMappingStmt, ddl_alter_user_mapping, "ALTER USER MAPPING", NULL, 0) \
    X(ALTER_TABLESPACE_STMT, AlterTablespaceStmt, ddl_alter_tablespace, "ALTER TABLESPACE", NULL, 0) \
    X(CLUSTER_STMT, ClusterStmt, ddl_cluster, "CLUSTER", NULL, COMMAND_READS) \
    X(COMMENT_STMT, CommentStmt, object_comment_on, "COMMENT", NULL, 0) \
    X(COMPOSITE_TYPE_STMT, CompositeTypeStmt, ddl_create_composite, "CREATE TYPE", NULL, 0) \
    X(CREATE_CAST_STMT, CreateCastStmt, ddl_create_cast, "CREATE CAST", NULL, 0) \
    X(CREATE_DATABASE_STMT, CreateDatabaseStmt, database_create, "CREATE DATABASE", NULL, 0) \
    X(CREATE_DOMAIN_STMT, CreateDomainStmt, ddl_create_domain, "CREATE DOMAIN", NULL, 0) \
    X(CREATE_ENUM_STMT, CreateEnumStmt, ddl_create_enum, "CREATE TYPE", NULL, 0) \
    X(CREATE_EVENT_TRIGGER_STMT, CreateEventTriggerStmt, ddl_create_event_trigger, "CREATE EVENT TRIGGER", NULL, 0) \
    X(CREATE_EXTENSION_STMT, CreateExtensionStmt, ddl_create_extension, "CREATE EXTENSION", NULL, 0) \
    X(CREATE_FDW_STMT, CreateFdwStmt, ddl_create_wrapper, "CREATE FOREIGN DATA WRAPPER", NULL, 0) \
    X(CREATE_FOREIGN_TABLE_STMT, CreateForeignTableStmt, ddl_create_foreign_table, "CREATE FOREIGN TABLE", NULL, 0) \
    X(CREATE_OPCLASS_STMT, CreateOpClassStmt, ddl_create_opclass, "CREATE OPERATOR CLASS", NULL, 0) \
    X(CREATE_OPFAMILY_STMT, CreateOpFamilyStmt, ddl_create_family, "CREATE OPERATOR FAMILY", NULL, 0) \
    X(CREATE_POLICY_STMT, CreatePolicyStmt, ddl_create_policy, "CREATE POLICY", NULL, 0) \
    X(CREATE_FUNCTION_STMT, CreateFunctionStmt, ddl_create_function, "CREATE FUNCTION", create_function_name, 0) \
    X(CREATE_PUBLICATION_STMT, CreatePublicationStmt, ddl_create_publication, "CREATE PUBLICATION", NULL, 0) \
    X(CREATE_RANGE_STMT, CreateRangeStmt, ddl_create_range, "CREATE TYPE", NULL, 0) \
    X(CREATE_ROLE_STMT, CreateRoleStmt, role_create, "CREATE ROLE", NULL, 0) \
    X(CREATE_SCHEMA_STMT, CreateSchemaStmt, ddl_create_schema, "CREATE SCHEMA", NULL, 0) \
    X(CREATE_SEQ_STMT, CreateSeqStmt, ddl_create_sequence, "CREATE SEQUENCE", NULL, 0) \
    X(CREATE_SERVER_STMT, CreateServerStmt, ddl_create_server, "CREATE SERVER", NULL, 0) \
    X(CREATE_STATS_STMT, CreateStatsStmt, ddl_create_statistics, "CREATE STATISTICS", NULL, 0) \
    X(CREATE_STMT, CreateStmt, ddl_create_table, "CREATE TABLE", NULL, 0) \
    X(CREATE_SUBSCRIPTION_STMT, CreateSubscriptionStmt, ddl_create_subscription, "CREATE SUBSCRIPTION", NULL, 0) \
    X(CREATE_TABLESPACE_STMT, CreateTablespaceStmt, ddl_create_tablespace, "CREATE TABLESPACE", NULL, 0) \
    X(CREATE_TRIGGER_STMT, CreateTriggerStmt, ddl_create_trigger, "CREATE TRIGGER", NULL, 0) \
    X(CREATE_USER_MAPPING_STMT, CreateUserMappingStmt, ddl_create_user_mapping, "CREATE USER MAPPING", NULL, 0) \
    X(DEFINE_STMT, DefineStmt, define, "CREATE", define_name, 0) \
    X(DROP_DATABASE_STMT, DropDatabaseStmt, database_drop, "DROP DATABASE", NULL, 0) \
    X(DROP_OWNED_STMT, DropOwnedStmt, ddl_drop_owned, "DROP OWNED", NULL, 0) \
    X(DROP_ROLE_STMT, DropRoleStmt, role_drop_all, "DROP ROLE", NULL, 0) \
    X(DROP_STMT, DropStmt, object_drop, "DROP", NULL, 0) \
    X(DROP_SUBSCRIPTION_STMT, DropSubscriptionStmt, ddl_drop_subscription, "DROP SUBSCRIPTION", NULL, 0) \
    X(DROP_USER_MAPPING_STMT, DropUserMappingStmt, ddl_drop_user_mapping, "DROP USER MAPPING", NULL, 0) \
    X(DROP_TABLESPACE_STMT, DropTablespaceStmt, ddl_drop_tablespace, "DROP TABLESPACE", NULL, 0) \
    X(GRANT_ROLE_STMT, GrantRoleStmt, role_grant, "GRANT ROLE", grant_role_name, 0) \
    X(GRANT_STMT, GrantStmt, ddl_grant, "GRANT", grant_name, 0) \
    X(IMPORT_SCHEMA_STMT, ImportSchemaStmt, ddl_import_schema, "IMPORT FOREIGN SCHEMA", NULL, 0) \
    X(INDEX_STMT, IndexStmt, ddl_create_index, "CREATE INDEX", NULL, 0) \
    X(MOVE_ALL_STMT, MoveAllStmt, ddl_move_all, "ALTER TABLE", move_all_name, 0) \
    X(REASSIGN_OWNED_STMT, ReassignOwnedStmt, ddl_reassign_owned, "REASSIGN OWNED", NULL, 0) \
    X(REFRESH_MATVIEW_STMT, RefreshMatViewStmt, ddl_refresh_matview, "REFRESH MATERIALIZED VIEW", NULL, 0) \
    X(REINDEX_STMT, ReindexStmt, ddl_reindex, "REINDEX", NULL, COMMAND_READS) \
    X(RENAME_STMT, RenameStmt, object_rename, "ALTER ... RENAME", NULL, 0) \
    X(RULE_STMT, RuleStmt, ddl_create_rule, "CREATE RULE", NULL, 0) \
    X(SEC_LABEL_STMT, SecLabelStmt, ddl_security_label, "SECURITY LABEL", NULL, 0) \
    X(TRUNCATE_STMT, TruncateStmt, ddl_truncate, "TRUNCATE TABLE", NULL, 0) \
    X(VACUUM_STMT, VacuumStmt, maintain_vacuum, "VACUUM", vacuum_name, COMMAND_READS) \
    X(VIEW_STMT, ViewStmt, ddl_create_view, "CREATE VIEW", NULL, 0)
/* clang-format on */

/* Gives each function its Ddl, and its node in the type that the compiler can check. */
#define RUNNER(TAG, Node, function, name, name_of, flags)                                                              \
    static Status run_##TAG(Session *s, Portal *p, AstNode *tree)                                                      \
    {                                                                                                                  \
        Ddl d;                                                                                                         \
        Status st = ddl_begin(&d, s, portal_source_text(p), portal_tag_buffer(p));                                     \
        return ddl_end(&d, st == ST_OK ? function(&d, AST_CAST(tree, Node, TAG)) : st);                                \
    }
STATEMENTS(RUNNER)

#define ROW(TAG, Node, function, name, name_of, flags)                                                                 \
    {AST_##TAG, name, COMMAND_DEFINES | (flags), run_##TAG, name_of, NULL},

static const CommandDef commands[] = {
    /* This is not built: it answers 0A000 under its name. */
    {.tag = AST_ALTER_TYPE_STMT, .name = "ALTER TYPE", .flags = COMMAND_DEFINES},
    STATEMENTS(ROW)};

const CommandTable DDL_COMMANDS = {commands, ARRAY_LEN(commands)};

/* ---- what the session calls directly ---- */

static Status create_table(Session *s, const AstCreateStmt *stmt, Str text)
{
    Ddl d;
    char tag[TAG_BYTES];
    Status st = ddl_begin(&d, s, text, tag);
    st = st == ST_OK ? ddl_create_table(&d, stmt) : st;
    return ddl_end(&d, st == ST_OK ? ddl_send_new_table(&d, stmt) : st);
}

static Status create_matview(Session *s, const AstCreateTableAsStmt *stmt, Str text, char out_tag[TAG_BYTES])
{
    Ddl d;
    Status st = ddl_begin(&d, s, text, out_tag);
    return ddl_end(&d, st == ST_OK ? ddl_create_matview(&d, stmt, out_tag) : st);
}

const DdlOps DDL_OPS = {.create_table = create_table,
                        .create_matview = create_matview,
                        .drop_quietly = ddl_drop_quietly,
                        .apply_stored_settings = stored_settings_apply,
                        .convert_table = ddl_convert_table,
                        .run_step = ddl_run_step,
                        .write_catalog = ddl_write_catalog};
