/*
 * types/extensions/pg_stat_statements/pg_stat_statements.c: aliases of built-in objects (sysinfo/statements.c).
 */
#include "types/extensions/extension.h"

/* In the extension's schema, for those who name it. The built-in objects are found first by all others. */
static const char script[] =
    "CREATE VIEW pg_stat_statements AS SELECT * FROM pg_catalog.pg_stat_statements;\n"
    "CREATE VIEW pg_stat_statements_info AS SELECT * FROM pg_catalog.pg_stat_statements_info;\n"
    "GRANT SELECT ON @extschema@.pg_stat_statements, @extschema@.pg_stat_statements_info TO PUBLIC;\n"
    "CREATE FUNCTION pg_stat_statements_reset(userid oid = 0, dbid oid = 0, queryid bigint = 0) RETURNS void\n"
    "LANGUAGE sql AS 'SELECT pg_catalog.pg_stat_statements_reset($1, $2, $3)';\n";
const Extension pg_stat_statements_extension = {.name = "pg_stat_statements",
                                                .version = "1.10",
                                                .comment = "statistics of the planning and execution of statements",
                                                .script = script,
                                                .omitted = "pg_stat_statements?(_info|_reset)",
                                                .is_resident = true};
