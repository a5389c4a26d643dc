/*
 * grpc/flight/catalog.c: each catalog command is a query of the system tables, which runs with the client's rights.
 *
 * Flight's "catalog" is the database of the call. A filter is a parameter, and NULL if it is absent.
 */
#include "grpc/flight/catalog.h"

#include <stdio.h>

#include "grpc/flight/parameters.h"
#include "grpc/flight/result.h"
#include "parse/catalog_path.h"

enum { NULLABLE, NOT_NULL };

/* clang-format off */
#define TEXT(label, required) {.name = (label), .kind = ARROW_UTF8, .not_null = (required)}
#define BOOL(label, required) {.name = (label), .kind = ARROW_BOOL, .not_null = (required)}
#define INT32(label, required) {.name = (label), .kind = ARROW_INT, .width = 4, .not_null = (required)}
#define UINT8(label) {.name = (label), .kind = ARROW_INT, .width = 1, .is_unsigned = true, .not_null = true}
/* clang-format on */

/* ---- catalogs, schemas and tables ---- */

static const ArrowField CATALOG_FIELDS[] = {TEXT("catalog_name", NOT_NULL)};
static const char CATALOGS[] = CATALOG_PATH_COMMENT "SELECT current_database()";

static const ArrowField SCHEMA_FIELDS[] = {TEXT("catalog_name", NULLABLE), TEXT("db_schema_name", NOT_NULL)};
static const char SCHEMAS[] =
    CATALOG_PATH_COMMENT "SELECT current_database(), nspname FROM pg_catalog.pg_namespace"
                         " WHERE nspname !~ '^pg_(toast|temp_)' AND coalesce(current_database() = $1::text, true)"
                         " AND coalesce(nspname LIKE $2::text, true) ORDER BY 2";

static const ArrowField TABLE_TYPE_FIELDS[] = {TEXT("table_type", NOT_NULL)};
static const char TABLE_TYPES[] =
    CATALOG_PATH_COMMENT "VALUES ('MATERIALIZED VIEW'), ('SYSTEM TABLE'), ('SYSTEM VIEW'), ('TABLE'), ('VIEW')";

static const ArrowField TABLE_FIELDS[] = {
    TEXT("catalog_name", NULLABLE),
    TEXT("db_schema_name", NULLABLE),
    TEXT("table_name", NOT_NULL),
    TEXT("table_type", NOT_NULL),
    {.name = "table_schema", .kind = ARROW_BINARY, .not_null = true}, /* only if it is asked for */
};

#define CHOSEN_TABLES                                                                                                  \
    "tables AS (SELECT * FROM (SELECT c.oid, nspname, relname,"                                                        \
    "  CASE WHEN nspname IN ('pg_catalog', 'information_schema') THEN 'SYSTEM ' ELSE '' END ||"                        \
    "  CASE relkind WHEN 'v' THEN 'VIEW' WHEN 'm' THEN 'MATERIALIZED VIEW' ELSE 'TABLE' END AS kind"                   \
    "  FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace"                              \
    "  WHERE relkind IN ('r', 'p', 'v', 'm') AND relpersistence <> 't') t"                                             \
    " WHERE coalesce(current_database() = $1::text, true) AND coalesce(nspname LIKE $2::text, true)"                   \
    " AND coalesce(relname LIKE $3::text, true) AND coalesce(kind = ANY (string_to_array($4::text, ',')), true))"

static const char TABLES[] = CATALOG_PATH_COMMENT
    "WITH " CHOSEN_TABLES " SELECT current_database(), nspname, relname, kind FROM tables ORDER BY 2, 3";

/* `walk` follows the domains and array types that users have made down to the type that their values have. */
static const char TABLES_WITH_COLUMNS[] = CATALOG_PATH_COMMENT
    "WITH RECURSIVE " CHOSEN_TABLES ","
    " steps AS (SELECT oid, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END AS next, typtypmod,"
    "  typtype <> 'd' AS is_array FROM pg_catalog.pg_type WHERE typtype = 'd' OR (typelem <> 0 AND oid >= 16384)),"
    " walk AS (SELECT * FROM steps UNION ALL SELECT w.oid, s.next, greatest(w.typtypmod, s.typtypmod),"
    "  w.is_array OR s.is_array FROM walk w JOIN steps s ON s.oid = w.next),"
    " bases AS (SELECT w.oid, w.typtypmod, CASE WHEN NOT is_array THEN b.oid"
    "  WHEN b.oid < 16384 AND b.typarray <> 0 THEN b.typarray ELSE 1009::oid END AS base"
    "  FROM walk w JOIN pg_catalog.pg_type b ON b.oid = w.next WHERE w.next NOT IN (SELECT oid FROM steps)),"
    " columns AS (SELECT attrelid, array_agg(attname::text ORDER BY attnum) AS names,"
    "  array_agg(coalesce(base, atttypid) ORDER BY attnum) AS types,"
    "  array_agg(greatest(atttypmod, typtypmod) ORDER BY attnum) AS typmods,"
    "  array_agg(attnotnull ORDER BY attnum) AS required,"
    "  array_agg(format_type(atttypid, atttypmod) ORDER BY attnum) AS type_names"
    "  FROM tables t JOIN pg_catalog.pg_attribute ON attrelid = t.oid LEFT JOIN bases b ON b.oid = atttypid"
    "  WHERE attnum > 0 AND NOT attisdropped GROUP BY attrelid)"
    " SELECT current_database(), nspname, relname, kind, names, types, typmods, required, type_names"
    " FROM tables t LEFT JOIN columns ON attrelid = t.oid ORDER BY 2, 3";

static void schema_filters(const void *message, StrBuf *out)
{
    const FLIGHT_SQL(CommandGetDbSchemas) *command = message;
    parameters_add_text(command->catalog, out);
    parameters_add_text(command->db_schema_filter_pattern, out);
}

static void table_filters(const void *message, StrBuf *out)
{
    const FLIGHT_SQL(CommandGetTables) *command = message;
    StrBuf types;
    strbuf_init(&types, out->budget);
    for (size_t i = 0; i < command->n_table_types; i++) { /* no type of table has a comma in its name */
        strbuf_printf(&types, ",%s", strchr(command->table_types[i], ',') == NULL ? command->table_types[i] : "");
    }
    parameters_add_text(command->catalog, out);
    parameters_add_text(command->db_schema_filter_pattern, out);
    parameters_add_text(command->table_name_filter_pattern, out);
    parameters_add_text(command->n_table_types > 0 ? types.p : NULL, out);
    out->failed |= types.failed;
    strbuf_done(&types);
}

/* ---- keys ---- */

static const ArrowField PRIMARY_KEY_FIELDS[] = {
    TEXT("catalog_name", NULLABLE), TEXT("db_schema_name", NULLABLE), TEXT("table_name", NOT_NULL),
    TEXT("column_name", NOT_NULL),  INT32("key_sequence", NOT_NULL),  TEXT("key_name", NULLABLE),
};
static const char PRIMARY_KEYS[] = CATALOG_PATH_COMMENT
    "SELECT current_database(), nspname, relname, attname, place::int4, conname"
    " FROM pg_catalog.pg_constraint JOIN pg_catalog.pg_class c ON c.oid = conrelid"
    " JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace CROSS JOIN unnest(conkey) WITH ORDINALITY k(number, place)"
    " JOIN pg_catalog.pg_attribute ON attrelid = conrelid AND attnum = number"
    " WHERE contype = 'p' AND coalesce(current_database() = $1::text, true) AND coalesce(nspname = $2::text, true)"
    " AND relname = $3::text ORDER BY 2, 3, 6, 5";

static const ArrowField FOREIGN_KEY_FIELDS[] = {
    TEXT("pk_catalog_name", NULLABLE),
    TEXT("pk_db_schema_name", NULLABLE),
    TEXT("pk_table_name", NOT_NULL),
    TEXT("pk_column_name", NOT_NULL),
    TEXT("fk_catalog_name", NULLABLE),
    TEXT("fk_db_schema_name", NULLABLE),
    TEXT("fk_table_name", NOT_NULL),
    TEXT("fk_column_name", NOT_NULL),
    INT32("key_sequence", NOT_NULL),
    TEXT("fk_key_name", NULLABLE),
    TEXT("pk_key_name", NULLABLE),
    UINT8("update_rule"),
    UINT8("delete_rule"),
};
/*
 * The parameters name the referenced table and the referencing one. A command names one of them at least, so this order
 * is by the other one. The rules count from 0: cascade, restrict, set null, no action, set default.
 */
static const char FOREIGN_KEYS[] = CATALOG_PATH_COMMENT
    "SELECT current_database(), pn.nspname, p.relname, pa.attname, current_database(), fn.nspname, f.relname,"
    " fa.attname, place::int4, conname, i.relname, (strpos('crnad', confupdtype::text) - 1)::\"char\","
    " (strpos('crnad', confdeltype::text) - 1)::\"char\""
    " FROM pg_catalog.pg_constraint LEFT JOIN pg_catalog.pg_class i ON i.oid = conindid"
    " JOIN pg_catalog.pg_class p ON p.oid = confrelid JOIN pg_catalog.pg_namespace pn ON pn.oid = p.relnamespace"
    " JOIN pg_catalog.pg_class f ON f.oid = conrelid JOIN pg_catalog.pg_namespace fn ON fn.oid = f.relnamespace"
    " CROSS JOIN unnest(conkey) WITH ORDINALITY k(number, place)"
    " JOIN pg_catalog.pg_attribute pa ON pa.attrelid = confrelid AND pa.attnum = confkey[place::int4]"
    " JOIN pg_catalog.pg_attribute fa ON fa.attrelid = conrelid AND fa.attnum = number"
    " WHERE contype = 'f' AND coalesce(current_database() = $1::text, true) AND coalesce(pn.nspname = $2::text, true)"
    " AND coalesce(p.relname = $3::text, true) AND coalesce(current_database() = $4::text, true)"
    " AND coalesce(fn.nspname = $5::text, true) AND coalesce(f.relname = $6::text, true) ORDER BY 2, 3, 6, 7, 10, 9";

static void add_table(const char *catalog, const char *schema, const char *table, StrBuf *out)
{
    parameters_add_text(catalog, out);
    parameters_add_text(schema, out);
    parameters_add_text(table, out);
}

static void primary_key_filters(const void *message, StrBuf *out)
{
    const FLIGHT_SQL(CommandGetPrimaryKeys) *command = message;
    add_table(command->catalog, command->db_schema, command->table, out);
}

static void imported_key_filters(const void *message, StrBuf *out)
{
    const FLIGHT_SQL(CommandGetImportedKeys) *command = message;
    add_table(NULL, NULL, NULL, out);
    add_table(command->catalog, command->db_schema, command->table, out);
}

static void exported_key_filters(const void *message, StrBuf *out)
{
    const FLIGHT_SQL(CommandGetExportedKeys) *command = message;
    add_table(command->catalog, command->db_schema, command->table, out);
    add_table(NULL, NULL, NULL, out);
}

static void cross_reference_filters(const void *message, StrBuf *out)
{
    const FLIGHT_SQL(CommandGetCrossReference) *command = message;
    add_table(command->pk_catalog, command->pk_db_schema, command->pk_table, out);
    add_table(command->fk_catalog, command->fk_db_schema, command->fk_table, out);
}

/* ---- types ---- */

static const ArrowField CREATE_PARAM = TEXT("item", NOT_NULL);
static const ArrowField TYPE_FIELDS[] = {
    TEXT("type_name", NOT_NULL),
    INT32("data_type", NOT_NULL),
    INT32("column_size", NULLABLE),
    TEXT("literal_prefix", NULLABLE),
    TEXT("literal_suffix", NULLABLE),
    {.name = "create_params", .kind = ARROW_LIST, .children = &CREATE_PARAM, .n_children = 1},
    INT32("nullable", NOT_NULL),
    BOOL("case_sensitive", NOT_NULL),
    INT32("searchable", NOT_NULL),
    BOOL("unsigned_attribute", NULLABLE),
    BOOL("fixed_prec_scale", NOT_NULL),
    BOOL("auto_increment", NULLABLE),
    TEXT("local_type_name", NULLABLE),
    INT32("minimum_scale", NULLABLE),
    INT32("maximum_scale", NULLABLE),
    INT32("sql_data_type", NOT_NULL),
    INT32("datetime_subcode", NULLABLE),
    INT32("num_prec_radix", NULLABLE),
    INT32("interval_precision", NULLABLE),
};
/* The codes are ODBC's. `searchable` is 3 for a type that has LIKE, 2 for one that only compares. */
static const char TYPES[] = CATALOG_PATH_COMMENT
    "SELECT name, code, size, quote, quote, string_to_array(params, ','), 1, code IN (1, 12),"
    " CASE WHEN code IN (1, 12, -3) THEN 3 ELSE 2 END, CASE WHEN radix > 0 THEN false END, false,"
    " CASE WHEN radix > 0 THEN false END, name, CASE WHEN scale >= 0 THEN 0 END, scale,"
    " CASE WHEN code > 90 THEN 9 ELSE code END, CASE WHEN code > 90 THEN code - 90 END, radix, NULL::int4"
    " FROM (VALUES ('boolean', -7, 1, NULL, NULL, NULL::int4, NULL::int4), ('bigint', -5, 19, NULL, NULL, 0, 10),"
    " ('bytea', -3, 1073741823, '''', NULL, NULL, NULL), ('character', 1, 10485760, '''', 'length', NULL, NULL),"
    " ('numeric', 2, 1000, NULL, 'precision,scale', 1000, 10), ('integer', 4, 10, NULL, NULL, 0, 10),"
    " ('smallint', 5, 5, NULL, NULL, 0, 10), ('real', 7, 24, NULL, NULL, NULL, 2),"
    " ('double precision', 8, 53, NULL, NULL, NULL, 2), ('interval', 10, NULL, '''', 'precision', 6, NULL),"
    " ('character varying', 12, 10485760, '''', 'length', NULL, NULL), ('text', 12, 1073741823, '''', NULL, NULL, "
    "NULL),"
    " ('date', 91, 10, '''', NULL, NULL, NULL), ('time', 92, 15, '''', 'precision', 6, NULL),"
    " ('timestamp', 93, 26, '''', 'precision', 6, NULL), ('timestamptz', 93, 32, '''', 'precision', 6, NULL))"
    " t(name, code, size, quote, params, scale, radix) WHERE coalesce(code = $1::int4, true) ORDER BY 2, 1";

static void type_filters(const void *message, StrBuf *out)
{
    const FLIGHT_SQL(CommandGetXdbcTypeInfo) *command = message;
    char code[16];
    (void)snprintf(code, sizeof code, "%d", command->data_type);
    parameters_add_text(command->has_data_type ? code : NULL, out);
}

/* ---- the table of commands ---- */

typedef struct CatalogCommand {
    const ProtobufCMessageDescriptor *type;
    const ArrowField *fields;
    uint32_t n_fields;
    uint32_t n_params;
    const char *query;
    void (*filters)(const void *command, StrBuf *out);
} CatalogCommand;

#define FIELDS(array) array, ARRAY_LEN(array)

static const CatalogCommand COMMANDS[] = {
    {FLIGHT_SQL_TYPE(command_get_sql_info), FIELDS(SQL_INFO_FIELDS), 0, NULL, NULL},
    {FLIGHT_SQL_TYPE(command_get_catalogs), FIELDS(CATALOG_FIELDS), 0, CATALOGS, NULL},
    {FLIGHT_SQL_TYPE(command_get_db_schemas), FIELDS(SCHEMA_FIELDS), 2, SCHEMAS, schema_filters},
    {FLIGHT_SQL_TYPE(command_get_table_types), FIELDS(TABLE_TYPE_FIELDS), 0, TABLE_TYPES, NULL},
    {FLIGHT_SQL_TYPE(command_get_tables), FIELDS(TABLE_FIELDS) - 1, 4, TABLES, table_filters},
    {FLIGHT_SQL_TYPE(command_get_primary_keys), FIELDS(PRIMARY_KEY_FIELDS), 3, PRIMARY_KEYS, primary_key_filters},
    {FLIGHT_SQL_TYPE(command_get_imported_keys), FIELDS(FOREIGN_KEY_FIELDS), 6, FOREIGN_KEYS, imported_key_filters},
    {FLIGHT_SQL_TYPE(command_get_exported_keys), FIELDS(FOREIGN_KEY_FIELDS), 6, FOREIGN_KEYS, exported_key_filters},
    {FLIGHT_SQL_TYPE(command_get_cross_reference), FIELDS(FOREIGN_KEY_FIELDS), 6, FOREIGN_KEYS,
     cross_reference_filters},
    {FLIGHT_SQL_TYPE(command_get_xdbc_type_info), FIELDS(TYPE_FIELDS), 1, TYPES, type_filters},
};
static const CatalogCommand TABLES_WITH_SCHEMAS = {FLIGHT_SQL_TYPE(command_get_tables), FIELDS(TABLE_FIELDS), 4,
                                                   TABLES_WITH_COLUMNS, table_filters};

static const CatalogCommand *find_command(const ProtobufCMessage *command)
{
    if (command->descriptor == TABLES_WITH_SCHEMAS.type &&
        ((const FLIGHT_SQL(CommandGetTables) *)(const void *)command)->include_schema) {
        return &TABLES_WITH_SCHEMAS;
    }
    for (size_t i = 0; i < ARRAY_LEN(COMMANDS); i++) {
        if (command->descriptor == COMMANDS[i].type) {
            return &COMMANDS[i];
        }
    }
    return NULL;
}

bool flight_catalog_schema(const ProtobufCMessage *command, const ArrowField **out_fields, uint32_t *out_n_fields)
{
    const CatalogCommand *found = find_command(command);
    if (found != NULL) {
        *out_fields = found->fields;
        *out_n_fields = found->n_fields;
    }
    return found != NULL;
}

void flight_catalog_query(const ProtobufCMessage *command, SqlRequest *out_request, StrBuf *parameters)
{
    const CatalogCommand *found = find_command(command);
    ASSERT(found != NULL && found->query != NULL);
    *out_request = (SqlRequest){.query = str_from(found->query),
                                .n_params = found->n_params,
                                .format = found == &TABLES_WITH_SCHEMAS ? &FORMAT_TABLE_SCHEMAS : &FORMAT_FLIGHT};
    if (found->filters != NULL) {
        found->filters(command, parameters);
    }
}
