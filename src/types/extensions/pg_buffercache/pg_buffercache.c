/*
 * types/extensions/pg_buffercache/pg_buffercache.c: declares the functions of contrib/pg_buffercache, and its views.
 */
#include "types/extensions/declare.h"

#define THIS EXTENSION_pg_buffercache

#define COUNTS "buffers_evicted,buffers_flushed,buffers_skipped"
#define OF_POOL(n, name, fn_flags, ...) FUNCTION(n, name, 'v', fn_flags, name, OID_RECORD, __VA_ARGS__)

static const FnRow functions[] = {
    OF_POOL(0, "pg_buffercache_pages", FN_RETSET, NO_ARGS,
            WITH_OUTPUTS("ooooooooo",
                         "bufferid,relfilenode,reltablespace,reldatabase,relforknumber,relblocknumber,isdirty,"
                         "usagecount,pinning_backends",
                         OID_INT4, OID_OID, OID_OID, OID_OID, OID_INT2, OID_INT8, OID_BOOL, OID_INT2, OID_INT4),
            .rows = 1000),
    OF_POOL(1, "pg_buffercache_summary", 0, NO_ARGS,
            WITH_OUTPUTS("ooooo", "buffers_used,buffers_unused,buffers_dirty,buffers_pinned,usagecount_avg", OID_INT4,
                         OID_INT4, OID_INT4, OID_INT4, OID_FLOAT8)),
    OF_POOL(2, "pg_buffercache_usage_counts", FN_RETSET, NO_ARGS,
            WITH_OUTPUTS("oooo", "usage_count,buffers,dirty,pinned", OID_INT4, OID_INT4, OID_INT4, OID_INT4),
            .rows = 1000),
    OF_POOL(3, "pg_buffercache_numa_pages", FN_RETSET, NO_ARGS,
            WITH_OUTPUTS("ooo", "bufferid,os_page_num,numa_node", OID_INT4, OID_INT8, OID_INT4), .rows = 1000),
    OF_POOL(4, "pg_buffercache_evict", FN_STRICT, ARGS(OID_INT4),
            WITH_OUTPUTS("ioo", ",buffer_evicted,buffer_flushed", OID_INT4, OID_BOOL, OID_BOOL)),
    OF_POOL(5, "pg_buffercache_evict_relation", FN_STRICT, ARGS(OID_REGCLASS),
            WITH_OUTPUTS("iooo", "," COUNTS, OID_REGCLASS, OID_INT4, OID_INT4, OID_INT4)),
    OF_POOL(6, "pg_buffercache_evict_all", 0, NO_ARGS, WITH_OUTPUTS("ooo", COUNTS, OID_INT4, OID_INT4, OID_INT4)),
};

#define READING_FUNCTIONS                                                                                              \
    "pg_buffercache_pages(), pg_buffercache_summary(), pg_buffercache_usage_counts(), pg_buffercache_numa_pages()"

static const char script[] = "CREATE VIEW pg_buffercache AS SELECT * FROM pg_buffercache_pages();\n"
                             "CREATE VIEW pg_buffercache_numa AS SELECT * FROM pg_buffercache_numa_pages();\n"
                             "REVOKE ALL ON FUNCTION " READING_FUNCTIONS " FROM PUBLIC;\n"
                             "REVOKE ALL ON pg_buffercache, pg_buffercache_numa FROM PUBLIC;\n"
                             "GRANT EXECUTE ON FUNCTION " READING_FUNCTIONS " TO pg_monitor;\n"
                             "GRANT SELECT ON pg_buffercache, pg_buffercache_numa TO pg_monitor;\n";

const Extension pg_buffercache_extension = {.name = "pg_buffercache",
                                            .version = "1.6",
                                            .comment = PG_TEXT_EXTENSION_pg_buffercache,
                                            .format = 7,
                                            .script = script,
                                            LIST(functions)};
