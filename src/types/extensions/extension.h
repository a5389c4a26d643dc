/*
 * types/extensions/extension.h: what the built-in extensions consist of.
 *
 * Key idea: an extension's objects have fixed OIDs, in blocks of its own at the top of the range of user objects. So
 * they are facts like the built-in ones: the look-ups of registry.h find them by OID without a catalog, and indexes,
 * sorts and the planner treat citext like any other type. Their names exist only as the catalog rows that
 * CREATE EXTENSION writes, so naming, privileges and dependencies treat them like objects of users.
 *
 * X1  A released OID keeps its meaning, because stored rows and definitions contain it.
 * X2  Each list of an extension is sorted by OID, within the extension's blocks (test_extensions.c).
 */
#ifndef RDB_TYPES_EXTENSION_H
#define RDB_TYPES_EXTENSION_H

#include "types/opclass/opclass.h"
#include "types/ops.h"
#include "types/srf.h"

/* catalog_new_oid stays below OID_EXTENSION_FIRST. */
enum { OID_EXTENSION_FIRST = 1073000000, EXTENSION_OIDS = 1000 };

enum {
#define EXTENSION(name, first, blocks, parts) EXTENSION_##name = (first), EXTENSION_##name##_BLOCKS = (blocks),
#include "types/extensions/extensions.def"
#undef EXTENSION
};

/* Where each kind of object begins in a block, and how many a block holds. A type is followed by its array type. */
#define BLOCK_TYPES 0, 100
#define BLOCK_FUNCTIONS 100, 200
#define BLOCK_OPERATORS 300, 100
#define BLOCK_CASTS 400, 50
#define BLOCK_DICTIONARIES 450, 40
#define BLOCK_METHODS 490, 10
#define BLOCK_CLASSES 500, 100
#define BLOCK_FAMILIES 600, 100
#define BLOCK_AMOPS 700, 300

/* The OID of object n of a kind. The numbers go on in the next block; one beyond the last block does not compile. */
#define EXTENSION_OID(extension, kind, n) OID_IN_BLOCKS(extension, kind, n)
#define OID_IN_BLOCKS(extension, start, room, n)                                                                       \
    (OID_EXTENSION_FIRST + ((extension) + (n) / (room)) * EXTENSION_OIDS + (start) + (n) % (room) +                    \
     0 * (int)sizeof(struct { int needs_another_block : (n) / (room) < extension##_BLOCKS; }))

enum { OID_FDW_HANDLER = 3115 }; /* the result of a function that names the code of a foreign-data wrapper */
enum { OID_TSM_HANDLER = 3310 }; /* the result of a function that names a method of TABLESAMPLE */

/* Returns whether the OID lies in the range reserved for the built-in extensions. */
static inline bool oid_is_of_extension(Oid oid)
{
    return oid >= OID_EXTENSION_FIRST && oid < OID_ENUM_FIRST;
}

/* A text search dictionary that only rewrites words, and its template. Both have `name`, as have its only rules. */
typedef struct ExtensionDictionary {
    Oid oid, template, init_function, lexize_function;
    const char *name, *options, *name_in_errors;
    Status (*filter)(Ctx *cx, Str word, StrBuf *out);
} ExtensionDictionary;

/* An operator class, which has a family of its own name. */
typedef struct ExtensionClass {
    OpclassRow row;
    const IndexClass *code;     /* NULL = its keys are those of the type's order */
    const IndexOption *options; /* NULL = none */
    bool orders_bytes;          /* see opclass_orders_bytes */
} ExtensionClass;

/* Libraries whose results may change with their versions (catalog/objects/libraries.h). */
typedef struct ExtensionLibraries {
    bool (*decide_result)(const FnRow *fn);
    Status (*hash_versions)(Error *err, uint64_t *io_hash); /* the hash is stored; `err` may be NULL */
} ExtensionLibraries;

/*
 * The objects that a later format has added to a released extension. CREATE EXTENSION makes them once that format is
 * active, and ALTER EXTENSION ... UPDATE adds them to a database that lacks them. The version stays the same.
 * A function of the extension's owner may take the place of one of them (ddl/extension/displace.c).
 */
typedef struct ExtensionSupplement {
    uint8_t format;
    const Oid *functions; /* rows of the extension's list; a database gets either all of them or none */
    uint32_t n_functions;
    const char *script;
} ExtensionSupplement;

typedef struct Extension {
    const char *name, *version, *comment;
    bool is_trusted;                         /* CREATE on the database is enough to create it */
    bool is_resident;                        /* its objects are always there, in pg_catalog; its lists are empty */
    bool is_restricted;                      /* PUBLIC may not call its functions */
    bool is_guarded;                         /* the four built-in roles may only read its objects */
    bool has_routines;                       /* its library has functions that the language c runs (src/contrib) */
    bool stems_as_18;                        /* it sets TsLookup.stems_as_18 for its database */
    uint8_t format;                          /* of the data directory, from which on it exists; 0 = any */
    bool is_for_monitors;                    /* though it is restricted, pg_stat_scan_tables may call its functions */
    const char *schema;                      /* its default one, from which it cannot be moved; NULL = relocatable */
    const char *requires;                    /* as in a control file; NULL = nothing */
    const char *script;                      /* SQL that makes further objects, which get ordinary OIDs; NULL = none */
    const ExtensionSupplement *supplement;   /* NULL = none */
    const char *const *later_functions;      /* that its scripts have gained, for displace.c; the last is NULL */
    const char *omitted;                     /* for extension_omitting: a pattern of FNM_EXTMATCH; NULL = none */
    const ExtensionDictionary *dictionary;   /* NULL = none */
    const ExtensionLibraries *libraries;     /* NULL = none */
    Oid labelled_function;                   /* kernels read its security labels, by extension_label; 0 = none */
    const struct KernelList *const *kernels; /* the last is NULL; NULL = none */
    const struct AggDef *(*find_aggregate)(const char *name); /* NULL = the built-in code of the same name serves */
    const TypeRow *types;                                     /* without gaps, in its first block */
    const TypeOps *const *type_ops;                           /* one for each pair of a type and its array type */
    const FnRow *functions; /* `src` names a kernel, or is the body of a function of language SQL */
    const OperRow *operators;
    const CastRow *casts;
    const AggRow *aggregates;
    const ExtensionClass *classes;
    const AmopRow *amops;
    const SrfDef *srfs;
    uint32_t n_types, n_functions, n_operators, n_casts, n_aggregates, n_classes, n_amops, n_srfs;
} Extension;

extern const Extension *const extensions[];
extern const uint32_t extension_count;

/* Returns the built-in extension of this name, or NULL. */
const Extension *extension_named(Str name);
/* Returns the extension in whose block the OID lies or, for any other OID, one whose lists are empty. */
const Extension *extension_of(Oid oid);
/* Returns the extension that a library's name stands for, with or without "$libdir/", or NULL. */
const Extension *extension_of_library(Str name);
/* Returns the OID of the first function of this name in any extension, or 0. */
Oid extension_function_named(const char *name);
/* Returns the extension that has a function of this name in PostgreSQL but not here, such as an index's support
 * function, or NULL. */
const Extension *extension_omitting(const char *function);
/* Returns whether the function belongs to the supplement of its extension. */
bool extension_supplements(Oid function);
/* Returns the operator class with this OID if it belongs to an extension, and otherwise NULL. */
const ExtensionClass *extension_class(Oid opclass);
/* Returns the provider's security label on the function, or NULL. An extension's kernels get data of their database
 * this way, also where no table can be read. */
const char *extension_label(const SessionFacts *facts, Oid function, const char *provider);

#endif
