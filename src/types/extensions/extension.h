/*
 * types/extensions/extension.h: what the built-in extensions consist of.
 *
 * Key idea: an extension's objects have fixed OIDs, in a block of its own at the top of the range of user objects. So
 * they are facts like the built-in ones: the look-ups of registry.h find them by OID without a catalog, and indexes,
 * sorts and the planner treat citext like any other type. Their names exist only as the catalog rows that
 * CREATE EXTENSION writes, so naming, privileges and dependencies treat them like objects of users.
 *
 * X1  A released OID keeps its meaning, because stored rows and definitions contain it.
 * X2  Each list of an extension is sorted by OID, within the extension's block (test_extensions.c).
 */
#ifndef RDB_TYPES_EXTENSION_H
#define RDB_TYPES_EXTENSION_H

#include "types/ops.h"
#include "types/srf.h"

/* The number of an extension's block of OIDs. */
typedef enum ExtensionNo {
    EXTENSION_PLPGSQL,
    EXTENSION_PG_STAT_STATEMENTS,
    EXTENSION_PGCRYPTO,
    EXTENSION_UUID_OSSP,
    EXTENSION_PG_TRGM,
    EXTENSION_CITEXT,
    EXTENSION_HSTORE,
    EXTENSION_LTREE,
    EXTENSION_UNACCENT,
    EXTENSION_FUZZYSTRMATCH,
    EXTENSION_BTREE_GIN,
    EXTENSION_BTREE_GIST,
    EXTENSION_PGSTATTUPLE,
    EXTENSION_BLOOM,
    EXTENSION_CUBE,
    EXTENSION_EARTHDISTANCE,
    EXTENSION_TABLEFUNC,
    EXTENSION_INTARRAY,
    EXTENSION_MODDATETIME,
    EXTENSION_PG_CRON,
    EXTENSION_VECTOR,
    EXTENSION_PG_PREWARM,
    EXTENSION_TSM_SYSTEM_ROWS,
    EXTENSION_STEMMERS_18,
    EXTENSION_COUNT
} ExtensionNo;

/* catalog_new_oid stays below OID_EXTENSION_FIRST. */
enum { OID_EXTENSION_FIRST = 1073000000, EXTENSION_OIDS = 1000 };
STATIC_ASSERT(OID_EXTENSION_FIRST + EXTENSION_COUNT * EXTENSION_OIDS < OID_ENUM_FIRST,
              "the blocks lie below the enums");

/* Where each kind of object begins in a block. A type is followed by the type of its arrays. */
enum {
    BLOCK_TYPES = 0,
    BLOCK_FUNCTIONS = 100,
    BLOCK_OPERATORS = 300,
    BLOCK_CASTS = 400,
    BLOCK_DICTIONARIES = 450,
    BLOCK_METHODS = 490,
    BLOCK_CLASSES = 500,
    BLOCK_FAMILIES = 600,
    BLOCK_AMOPS = 700,
};
#define EXTENSION_OID(extension, offset) (OID_EXTENSION_FIRST + (extension)*EXTENSION_OIDS + (offset))

enum {
    OID_CITEXT = EXTENSION_OID(EXTENSION_CITEXT, BLOCK_TYPES),
    OID_CITEXT_PATTERN_OPS = EXTENSION_OID(EXTENSION_CITEXT, BLOCK_CLASSES + 2),
    OID_HSTORE = EXTENSION_OID(EXTENSION_HSTORE, BLOCK_TYPES),
    OID_LTREE = EXTENSION_OID(EXTENSION_LTREE, BLOCK_TYPES),
    OID_LTREE_ARRAY,
    OID_LQUERY,
    OID_LQUERY_ARRAY,
    OID_LTXTQUERY,
    OID_UNACCENT_TEMPLATE = EXTENSION_OID(EXTENSION_UNACCENT, BLOCK_DICTIONARIES),
    OID_UNACCENT_DICTIONARY,
    OID_BLOOM_METHOD = EXTENSION_OID(EXTENSION_BLOOM, BLOCK_METHODS),
    OID_CUBE = EXTENSION_OID(EXTENSION_CUBE, BLOCK_TYPES),
    OID_QUERY_INT = EXTENSION_OID(EXTENSION_INTARRAY, BLOCK_TYPES),
    OID_VECTOR = EXTENSION_OID(EXTENSION_VECTOR, BLOCK_TYPES),
    OID_HALFVEC = OID_VECTOR + 2,
    OID_SPARSEVEC = OID_VECTOR + 4,
    OID_HNSW_METHOD = EXTENSION_OID(EXTENSION_VECTOR, BLOCK_METHODS),
    OID_IVFFLAT_METHOD,
    OID_SYSTEM_ROWS = EXTENSION_OID(EXTENSION_TSM_SYSTEM_ROWS, BLOCK_FUNCTIONS),
};

static inline bool oid_is_of_extension(Oid oid)
{
    return oid >= OID_EXTENSION_FIRST && oid < OID_ENUM_FIRST;
}

/* A text search dictionary, and its template of the same name. */
typedef struct ExtensionDictionary {
    Oid oid, template, init_function, lexize_function;
    const char *name, *options;
} ExtensionDictionary;

typedef struct Extension {
    const char *name, *version, *comment;
    bool is_trusted;                       /* CREATE on the database is enough to create it */
    bool is_resident;                      /* its objects are always there, in pg_catalog; its lists are empty */
    bool is_restricted;                    /* PUBLIC may not call its functions */
    bool is_guarded;                       /* the four built-in roles may only read its objects */
    bool has_routines;                     /* its library has functions that the language c runs (src/contrib) */
    uint8_t format;                        /* of the data directory, from which on it exists; 0 = any */
    const char *schema;                    /* its default one, from which it cannot be moved; NULL = relocatable */
    const char *requires;                  /* as in a control file; NULL = nothing */
    const char *script;                    /* SQL that makes further objects, which get ordinary OIDs; NULL = none */
    const ExtensionDictionary *dictionary; /* NULL = none */
    Oid methods[2];                        /* of indexes; 0 = none */
    const TypeRow *types;
    const TypeOps *const *type_ops; /* one for each pair of a type and its array type */
    const FnRow *functions;         /* `src` names a kernel, or is the body of a function of language SQL */
    const OperRow *operators;
    const CastRow *casts;
    const AggRow *aggregates;
    const OpclassRow *classes; /* each has a family of its own name */
    const AmopRow *amops;
    const SrfDef *srfs;
    uint32_t n_types, n_functions, n_operators, n_casts, n_aggregates, n_classes, n_amops, n_srfs;
} Extension;

extern const Extension *const extensions[EXTENSION_COUNT];

const Extension *extension_named(Str name); /* NULL = there is none */
/* The extension in whose block the OID lies. For any other OID: one whose lists are empty. */
const Extension *extension_of(Oid oid);
/* The extension that a library's name stands for, with or without "$libdir/"; NULL = none. */
const Extension *extension_of_library(Str name);
Oid extension_function_named(const char *name); /* the first of any extension; 0 = none */
/* The extension that has a function of this name in PostgreSQL but not here, such as an index's support function. */
const Extension *extension_omitting(const char *function);
/* For the OID of an extension's type; NULL for that of its arrays. */
const TypeOps *extension_type_ops(Oid type);
const SrfDef *extension_srf(Oid function); /* NULL = it has none in this module */

/* Appends the text without accents. */
STATUS unaccent_text(Ctx *cx, Str text, StrBuf *out);

#endif
