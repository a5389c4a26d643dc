/*
 * types/extensions/pg_stat_statements/pg_stat_statements.c: aliases of built-in objects (sysinfo/statements.c).
 */
#include "types/extensions/extension.h"

/* In the extension's schema, for those who name it. The built-in objects are found first by all others. */
static const char script[] =
    "CREATE VIEW pg_stat_statements AS SELECT * FROM pg_catalog.pg_stat_statements;\n"
    "CREATE VIEW pg_stat_statements_info AS SELECT * FROM pg_catalog.pg_stat_statements_info;\n"
    "GRANT SELECT ON @extschema@.pg_stat_statements, @extschema@.pg_stat_statements_info TO PUBLIC;\n"
    "CREATE FUNCTION pg_stat_statements(showtext bool,\n"
    "  OUT userid oid, OUT dbid oid, OUT toplevel bool, OUT queryid int8, OUT query text, OUT plans int8,\n"
    "  OUT total_plan_time float8, OUT min_plan_time float8, OUT max_plan_time float8, OUT mean_plan_time float8,\n"
    "  OUT stddev_plan_time float8, OUT calls int8, OUT total_exec_time float8, OUT min_exec_time float8,\n"
    "  OUT max_exec_time float8, OUT mean_exec_time float8, OUT stddev_exec_time float8, OUT rows int8,\n"
    "  OUT shared_blks_hit int8, OUT shared_blks_read int8, OUT shared_blks_dirtied int8,\n"
    "  OUT shared_blks_written int8, OUT local_blks_hit int8, OUT local_blks_read int8,\n"
    "  OUT local_blks_dirtied int8, OUT local_blks_written int8, OUT temp_blks_read int8,\n"
    "  OUT temp_blks_written int8, OUT blk_read_time float8, OUT blk_write_time float8,\n"
    "  OUT temp_blk_read_time float8, OUT temp_blk_write_time float8, OUT wal_records int8, OUT wal_fpi int8,\n"
    "  OUT wal_bytes numeric, OUT jit_functions int8, OUT jit_generation_time float8, OUT jit_inlining_count int8,\n"
    "  OUT jit_inlining_time float8, OUT jit_optimization_count int8, OUT jit_optimization_time float8,\n"
    "  OUT jit_emission_count int8, OUT jit_emission_time float8)\n"
    "RETURNS SETOF record LANGUAGE sql STRICT AS 'SELECT * FROM pg_catalog.pg_stat_statements($1)';\n"
    "CREATE FUNCTION pg_stat_statements_info(OUT dealloc int8, OUT stats_reset timestamptz)\n"
    "LANGUAGE sql STRICT AS 'SELECT * FROM pg_catalog.pg_stat_statements_info()';\n"
    "CREATE FUNCTION pg_stat_statements_reset(userid oid = 0, dbid oid = 0, queryid bigint = 0) RETURNS void\n"
    "LANGUAGE sql AS 'SELECT pg_catalog.pg_stat_statements_reset($1, $2, $3)';\n";
static const char *const later_functions[] = {"pg_stat_statements", "pg_stat_statements_info", NULL};
const Extension pg_stat_statements_extension = {.name = "pg_stat_statements",
                                                .version = "1.10",
                                                .comment = "statistics of the planning and execution of statements",
                                                .script = script,
                                                .later_functions = later_functions,
                                                .omitted = "pg_stat_statements?(_info|_reset)",
                                                .is_resident = true};
