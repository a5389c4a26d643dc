/* Written by tools/gen_catalog.py from a PostgreSQL 15. Do not edit. */
static const char rows_pg_tablespace[] =
#include "catalog/gen/rows/pg_tablespace.def"
    ;
static const char rows_pg_type[] =
#include "catalog/gen/rows/pg_type.def"
    ;
static const char rows_pg_attribute[] =
#include "catalog/gen/rows/pg_attribute.def"
    ;
static const char rows_pg_proc[] =
#include "catalog/gen/rows/pg_proc.def"
    ;
static const char rows_pg_class[] =
#include "catalog/gen/rows/pg_class.def"
    ;
static const char rows_pg_authid[] =
#include "catalog/gen/rows/pg_authid.def"
    ;
static const char rows_pg_auth_members[] =
#include "catalog/gen/rows/pg_auth_members.def"
    ;
static const char rows_pg_aggregate[] =
#include "catalog/gen/rows/pg_aggregate.def"
    ;
static const char rows_pg_am[] =
#include "catalog/gen/rows/pg_am.def"
    ;
static const char rows_pg_amop[] =
#include "catalog/gen/rows/pg_amop.def"
    ;
static const char rows_pg_amproc[] =
#include "catalog/gen/rows/pg_amproc.def"
    ;
static const char rows_pg_cast[] =
#include "catalog/gen/rows/pg_cast.def"
    ;
static const char rows_pg_constraint[] =
#include "catalog/gen/rows/pg_constraint.def"
    ;
static const char rows_pg_conversion[] =
#include "catalog/gen/rows/pg_conversion.def"
    ;
static const char rows_pg_depend[] =
#include "catalog/gen/rows/pg_depend.def"
    ;
static const char rows_pg_description[] =
#include "pg_text/pg_description.def"
    ;
static const char rows_pg_index[] =
#include "catalog/gen/rows/pg_index.def"
    ;
static const char rows_pg_language[] =
#include "catalog/gen/rows/pg_language.def"
    ;
static const char rows_pg_namespace[] =
#include "catalog/gen/rows/pg_namespace.def"
    ;
static const char rows_pg_opclass[] =
#include "catalog/gen/rows/pg_opclass.def"
    ;
static const char rows_pg_operator[] =
#include "catalog/gen/rows/pg_operator.def"
    ;
static const char rows_pg_rewrite[] =
#include "catalog/gen/rows/pg_rewrite.def"
    ;
static const char rows_pg_opfamily[] =
#include "catalog/gen/rows/pg_opfamily.def"
    ;
static const char rows_pg_extension[] =
#include "catalog/gen/rows/pg_extension.def"
    ;
static const char rows_pg_init_privs[] =
#include "catalog/gen/rows/pg_init_privs.def"
    ;
static const char rows_pg_collation[] =
#include "catalog/gen/rows/pg_collation.def"
    ;
static const char rows_pg_range[] =
#include "catalog/gen/rows/pg_range.def"
    ;
static const char rows_pg_ts_dict[] =
#include "catalog/gen/rows/pg_ts_dict.def"
    ;
static const char rows_pg_ts_parser[] =
#include "catalog/gen/rows/pg_ts_parser.def"
    ;
static const char rows_pg_ts_config[] =
#include "catalog/gen/rows/pg_ts_config.def"
    ;
static const char rows_pg_ts_config_map[] =
#include "catalog/gen/rows/pg_ts_config_map.def"
    ;
static const char rows_pg_ts_template[] =
#include "catalog/gen/rows/pg_ts_template.def"
    ;
static const char rows_sql_features[] =
#include "pg_text/sql_features.def"
    ;
static const char rows_sql_implementation_info[] =
#include "catalog/gen/rows/sql_implementation_info.def"
    ;
static const char rows_sql_parts[] =
#include "catalog/gen/rows/sql_parts.def"
    ;
static const char rows_sql_sizing[] =
#include "catalog/gen/rows/sql_sizing.def"
    ;
static const CatRows cat_rows[] = {
    {CAT_pg_tablespace, rows_pg_tablespace, sizeof rows_pg_tablespace - 1},
    {CAT_pg_type, rows_pg_type, sizeof rows_pg_type - 1},
    {CAT_pg_attribute, rows_pg_attribute, sizeof rows_pg_attribute - 1},
    {CAT_pg_proc, rows_pg_proc, sizeof rows_pg_proc - 1},
    {CAT_pg_class, rows_pg_class, sizeof rows_pg_class - 1},
    {CAT_pg_authid, rows_pg_authid, sizeof rows_pg_authid - 1},
    {CAT_pg_auth_members, rows_pg_auth_members, sizeof rows_pg_auth_members - 1},
    {CAT_pg_aggregate, rows_pg_aggregate, sizeof rows_pg_aggregate - 1},
    {CAT_pg_am, rows_pg_am, sizeof rows_pg_am - 1},
    {CAT_pg_amop, rows_pg_amop, sizeof rows_pg_amop - 1},
    {CAT_pg_amproc, rows_pg_amproc, sizeof rows_pg_amproc - 1},
    {CAT_pg_cast, rows_pg_cast, sizeof rows_pg_cast - 1},
    {CAT_pg_constraint, rows_pg_constraint, sizeof rows_pg_constraint - 1},
    {CAT_pg_conversion, rows_pg_conversion, sizeof rows_pg_conversion - 1},
    {CAT_pg_depend, rows_pg_depend, sizeof rows_pg_depend - 1},
    {CAT_pg_description, rows_pg_description, sizeof rows_pg_description - 1},
    {CAT_pg_index, rows_pg_index, sizeof rows_pg_index - 1},
    {CAT_pg_language, rows_pg_language, sizeof rows_pg_language - 1},
    {CAT_pg_namespace, rows_pg_namespace, sizeof rows_pg_namespace - 1},
    {CAT_pg_opclass, rows_pg_opclass, sizeof rows_pg_opclass - 1},
    {CAT_pg_operator, rows_pg_operator, sizeof rows_pg_operator - 1},
    {CAT_pg_rewrite, rows_pg_rewrite, sizeof rows_pg_rewrite - 1},
    {CAT_pg_opfamily, rows_pg_opfamily, sizeof rows_pg_opfamily - 1},
    {CAT_pg_extension, rows_pg_extension, sizeof rows_pg_extension - 1},
    {CAT_pg_init_privs, rows_pg_init_privs, sizeof rows_pg_init_privs - 1},
    {CAT_pg_collation, rows_pg_collation, sizeof rows_pg_collation - 1},
    {CAT_pg_range, rows_pg_range, sizeof rows_pg_range - 1},
    {CAT_pg_ts_dict, rows_pg_ts_dict, sizeof rows_pg_ts_dict - 1},
    {CAT_pg_ts_parser, rows_pg_ts_parser, sizeof rows_pg_ts_parser - 1},
    {CAT_pg_ts_config, rows_pg_ts_config, sizeof rows_pg_ts_config - 1},
    {CAT_pg_ts_config_map, rows_pg_ts_config_map, sizeof rows_pg_ts_config_map - 1},
    {CAT_pg_ts_template, rows_pg_ts_template, sizeof rows_pg_ts_template - 1},
    {CAT_sql_features, rows_sql_features, sizeof rows_sql_features - 1},
    {CAT_sql_implementation_info, rows_sql_implementation_info, sizeof rows_sql_implementation_info - 1},
    {CAT_sql_parts, rows_sql_parts, sizeof rows_sql_parts - 1},
    {CAT_sql_sizing, rows_sql_sizing, sizeof rows_sql_sizing - 1},
};
