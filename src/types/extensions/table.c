/*
 * types/extensions/table.c: the table of extensions.
 */
#include <fnmatch.h>

#include "pg_text/labels.h"
#include "types/extensions/extension.h"

extern const Extension pgcrypto_extension, uuid_ossp_extension, pg_trgm_extension, citext_extension, hstore_extension,
    ltree_extension, unaccent_extension, fuzzystrmatch_extension, btree_gin_extension, btree_gist_extension,
    pgstattuple_extension, bloom_extension, cube_extension, earthdistance_extension, tablefunc_extension,
    intarray_extension, moddatetime_extension, pg_cron_extension, vector_extension, pg_prewarm_extension,
    tsm_system_rows_extension;

static const Extension plpgsql = {
    .name = "plpgsql", .version = "1.0", .comment = PG_TEXT_EXTENSION_plpgsql, .is_trusted = true, .is_resident = true};
/* In the extension's schema, for those who name it. The built-in objects are found first by all others. */
static const char statement_aliases[] =
    "CREATE VIEW pg_stat_statements AS SELECT * FROM pg_catalog.pg_stat_statements;\n"
    "CREATE VIEW pg_stat_statements_info AS SELECT * FROM pg_catalog.pg_stat_statements_info;\n"
    "GRANT SELECT ON @extschema@.pg_stat_statements, @extschema@.pg_stat_statements_info TO PUBLIC;\n"
    "CREATE FUNCTION pg_stat_statements_reset(userid oid = 0, dbid oid = 0, queryid bigint = 0) RETURNS void\n"
    "LANGUAGE sql AS 'SELECT pg_catalog.pg_stat_statements_reset($1, $2, $3)';\n";
static const Extension pg_stat_statements = {.name = "pg_stat_statements",
                                             .version = "1.10",
                                             .comment = "statistics of the planning and execution of statements",
                                             .script = statement_aliases,
                                             .is_resident = true};
/* Its row in pg_extension is all that it has (TsLookup.stems_as_18). A comment would be a second entry in dumps. */
static const Extension stemmers_18 = {.name = "stemmers_18", .version = "1.0", .format = 5, .schema = "pg_catalog"};

const Extension *const extensions[EXTENSION_COUNT] = {
    [EXTENSION_PLPGSQL] = &plpgsql,
    [EXTENSION_PG_STAT_STATEMENTS] = &pg_stat_statements,
    [EXTENSION_PGCRYPTO] = &pgcrypto_extension,
    [EXTENSION_UUID_OSSP] = &uuid_ossp_extension,
    [EXTENSION_PG_TRGM] = &pg_trgm_extension,
    [EXTENSION_CITEXT] = &citext_extension,
    [EXTENSION_HSTORE] = &hstore_extension,
    [EXTENSION_LTREE] = &ltree_extension,
    [EXTENSION_UNACCENT] = &unaccent_extension,
    [EXTENSION_FUZZYSTRMATCH] = &fuzzystrmatch_extension,
    [EXTENSION_BTREE_GIN] = &btree_gin_extension,
    [EXTENSION_BTREE_GIST] = &btree_gist_extension,
    [EXTENSION_PGSTATTUPLE] = &pgstattuple_extension,
    [EXTENSION_BLOOM] = &bloom_extension,
    [EXTENSION_CUBE] = &cube_extension,
    [EXTENSION_EARTHDISTANCE] = &earthdistance_extension,
    [EXTENSION_TABLEFUNC] = &tablefunc_extension,
    [EXTENSION_INTARRAY] = &intarray_extension,
    [EXTENSION_MODDATETIME] = &moddatetime_extension,
    [EXTENSION_PG_CRON] = &pg_cron_extension,
    [EXTENSION_VECTOR] = &vector_extension,
    [EXTENSION_PG_PREWARM] = &pg_prewarm_extension,
    [EXTENSION_TSM_SYSTEM_ROWS] = &tsm_system_rows_extension,
    [EXTENSION_STEMMERS_18] = &stemmers_18,
};

const Extension *extension_named(Str name)
{
    for (size_t i = 0; i < EXTENSION_COUNT; i++) {
        if (str_eq(name, str_from(extensions[i]->name))) {
            return extensions[i];
        }
    }
    return NULL;
}

const Extension *extension_of(Oid oid)
{
    static const Extension none = {.name = ""};
    const Oid block = (oid - OID_EXTENSION_FIRST) / EXTENSION_OIDS; /* a smaller OID wraps around */
    return block < EXTENSION_COUNT ? extensions[block] : &none;
}

const Extension *extension_of_library(Str name)
{
    const Str folder = STR_LIT("$libdir/");
    const size_t skipped = name.len > folder.len && memcmp(name.p, folder.p, folder.len) == 0 ? folder.len : 0;
    return extension_named((Str){name.p + skipped, name.len - skipped});
}

Oid extension_function_named(const char *name)
{
    for (size_t i = 0; i < EXTENSION_COUNT; i++) {
        for (uint32_t k = 0; k < extensions[i]->n_functions; k++) {
            if (strcmp(extensions[i]->functions[k].name, name) == 0) {
                return extensions[i]->functions[k].oid;
            }
        }
    }
    return 0;
}

const Extension *extension_omitting(const char *function)
{
    static const char *const patterns[EXTENSION_COUNT] = {
        [EXTENSION_PG_STAT_STATEMENTS] = "pg_stat_statements?(_info|_reset)",
        [EXTENSION_PGCRYPTO] = "fips_mode",
        [EXTENSION_PG_TRGM] = "@(gtrgm_*|gin_*trgm*)",
        [EXTENSION_CITEXT] = "citext_hash_extended",
        [EXTENSION_HSTORE] = "@(ghstore_*|gin_*_hstore*|hstore_@(subscript_handler|hash_extended|version_diag))",
        [EXTENSION_LTREE] =
            "@(?(_)ltree_@(?(de)compress|consistent|gist_*|penalty|picksplit|same|union)|ltreeparentsel|hash_ltree*)",
        [EXTENSION_FUZZYSTRMATCH] = "daitch_mokotoff",
        [EXTENSION_BTREE_GIN] =
            "gin_@(btree_consistent|compare_prefix_*|extract_@(query|value)_*|enum_cmp|numeric_cmp)",
        [EXTENSION_BTREE_GIST] = "@(gbt_*|gbtreekey*|gist_translate_cmptype_btree)",
        [EXTENSION_PGSTATTUPLE] = "pgstat@(gin|hash)index",
        [EXTENSION_BLOOM] = "blhandler",
        [EXTENSION_CUBE] = "g_cube_*",
        [EXTENSION_INTARRAY] = "@(g_int?(big)_*|ginint4_*|_intbig_*|_int_*sel|querytree)",
        [EXTENSION_VECTOR] = "@(hnsw|ivfflat)@(handler|_*_support)",
        [EXTENSION_PG_PREWARM] = "autoprewarm_*",
    };
    for (size_t i = 0; i < EXTENSION_COUNT; i++) {
        if (patterns[i] != NULL && fnmatch(patterns[i], function, FNM_EXTMATCH) == 0) {
            return extensions[i];
        }
    }
    return NULL;
}

const TypeOps *extension_type_ops(Oid type)
{
    const Extension *x = extension_of(type);
    const Oid at = type % EXTENSION_OIDS - BLOCK_TYPES;
    return at < x->n_types && at % 2 == 0 ? x->type_ops[at / 2] : NULL;
}

const SrfDef *extension_srf(Oid function)
{
    const Extension *x = extension_of(function);
    for (uint32_t i = 0; i < x->n_srfs; i++) {
        if (x->srfs[i].fn == function) {
            return &x->srfs[i];
        }
    }
    return NULL;
}
