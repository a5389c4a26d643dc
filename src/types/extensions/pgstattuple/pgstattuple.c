/*
 * types/extensions/pgstattuple/pgstattuple.c: declares the functions of contrib/pgstattuple.
 */
#include "types/extensions/declare.h"

#define THIS EXTENSION_pgstattuple

#define TABLE_STATISTICS(n, parameter, type)                                                                           \
    VOLATILE(n, "pgstattuple", "pgstattuple", OID_RECORD, ARGS(type),                                                  \
             WITH_OUTPUTS("iooooooooo",                                                                                \
                          parameter ",table_len,tuple_count,tuple_len,tuple_percent,dead_tuple_count,dead_tuple_len,"  \
                                    "dead_tuple_percent,free_space,free_percent",                                      \
                          type, OID_INT8, OID_INT8, OID_INT8, OID_FLOAT8, OID_INT8, OID_INT8, OID_FLOAT8, OID_INT8,    \
                          OID_FLOAT8))
#define INDEX_STATISTICS(n, type)                                                                                      \
    VOLATILE(n, "pgstatindex", "pgstatindex", OID_RECORD, ARGS(type),                                                  \
             WITH_OUTPUTS("ioooooooooo",                                                                               \
                          "relname,version,tree_level,index_size,root_block_no,internal_pages,leaf_pages,"             \
                          "empty_pages,deleted_pages,avg_leaf_density,leaf_fragmentation",                             \
                          type, OID_INT4, OID_INT4, OID_INT8, OID_INT8, OID_INT8, OID_INT8, OID_INT8, OID_INT8,        \
                          OID_FLOAT8, OID_FLOAT8))

static const FnRow functions[] = {
    TABLE_STATISTICS(0, "relname", OID_TEXT),
    TABLE_STATISTICS(1, "reloid", OID_REGCLASS),
    VOLATILE(2, "pgstattuple_approx", "pgstattuple_approx", OID_RECORD, ARGS(OID_REGCLASS),
             WITH_OUTPUTS("ioooooooooo",
                          "reloid,table_len,scanned_percent,approx_tuple_count,approx_tuple_len,approx_tuple_percent,"
                          "dead_tuple_count,dead_tuple_len,dead_tuple_percent,approx_free_space,approx_free_percent",
                          OID_REGCLASS, OID_INT8, OID_FLOAT8, OID_INT8, OID_INT8, OID_FLOAT8, OID_INT8, OID_INT8,
                          OID_FLOAT8, OID_INT8, OID_FLOAT8)),
    INDEX_STATISTICS(3, OID_TEXT),
    INDEX_STATISTICS(4, OID_REGCLASS),
    VOLATILE(5, "pg_relpages", "pg_relpages", OID_INT8, ARGS(OID_TEXT), .arg_names = "relname"),
    VOLATILE(6, "pg_relpages", "pg_relpages", OID_INT8, ARGS(OID_REGCLASS), .arg_names = "relname"),
};

const Extension pgstattuple_extension = {.name = "pgstattuple",
                                         .version = "1.5",
                                         .comment = PG_TEXT_EXTENSION_pgstattuple,
                                         .is_restricted = true,
                                         .is_for_monitors = true,
                                         .omitted = "pgstat@(gin|hash)index",
                                         LIST(functions)};
