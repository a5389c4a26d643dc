/*
 * catalog/objects/foreign.h: foreign-data wrappers, servers, user mappings and foreign tables, as their rows say.
 *
 * A foreign table is a CatRelation of kind 'f'. It has columns, defaults, CHECK constraints, triggers, parents and
 * children, but no storage: `table` is NULL and `shape` is empty. A column's physical number is its attnum - 1.
 *
 * The functions read catalog rows and cache nothing. A change of a foreign table's or a column's options invalidates
 * the relation. A change of a wrapper, a server or a user mapping invalidates all plans.
 */
#ifndef RDB_CATALOG_OBJECTS_FOREIGN_H
#define RDB_CATALOG_OBJECTS_FOREIGN_H

#include "catalog/catalog.h"

/* The catalogs that hold options. A validator is told by these OIDs what kind of object it checks. */
enum {
    FOREIGN_CLASS_COLUMN = 1249,
    FOREIGN_CLASS_SERVER = 1417,
    FOREIGN_CLASS_MAPPING = 1418,
    FOREIGN_CLASS_WRAPPER = 2328,
    FOREIGN_CLASS_TABLE = 3118,
};

/* The size of a foreign table is known in rows. Where pages are wanted, each counts for so many. */
enum { FOREIGN_ROWS_OF_PAGE = 100 };

/* Returns whether the relation is a foreign table. */
static inline bool cat_is_foreign(const CatRelation *rel)
{
    return rel->kind == 'f';
}

/* Returns whether the relation is a plain, partitioned or foreign table. These can be parents and children. */
static inline bool cat_is_table_or_foreign(const CatRelation *rel)
{
    return rel->kind == 'r' || rel->kind == 'f';
}

typedef struct ForeignOption {
    const char *name, *value;
} ForeignOption;

typedef struct ForeignOptions {
    const ForeignOption *v;
    uint32_t n;
} ForeignOptions;

/* Returns the value of the option, or NULL if it is absent. */
const char *foreign_option(ForeignOptions options, const char *name);
/*
 * Splits a text[] of "name=value" into options, in `arena`. NULL has none, and an element without "=" has an empty
 * value. Fails with 22004 if an element is NULL.
 */
STATUS foreign_options_read(Ctx *cx, Arena *arena, const HeapValue *array, ForeignOptions *out_options);

typedef struct ForeignServer {
    Oid oid, wrapper, owner;
    const char *name, *wrapper_name;
    const char *handler; /* the C symbol of the wrapper's handler, such as "postgres_fdw_handler"; NULL = none */
    ForeignOptions options, wrapper_options;
} ForeignServer;

typedef struct ForeignMapping {
    Oid oid, role; /* 0 = PUBLIC */
    ForeignOptions options;
} ForeignMapping;

typedef struct ForeignTable {
    Oid server;
    ForeignOptions options;
    const ForeignOptions *column_options; /* by attnum - 1 */
} ForeignTable;

/* Reads a server and its wrapper into `arena`. Fails with 42704 if there is no such server. */
STATUS catalog_foreign_server(Ctx *cx, CatView *view, Arena *arena, Oid server, ForeignServer *out_server);
/* Sets *out_server to the OID of the server with this name, or to 0. */
STATUS catalog_foreign_server_named(Ctx *cx, CatView *view, Str name, Oid *out_server);
/* Fails with 42501 unless the role has USAGE on the server. */
STATUS catalog_may_use_server(Ctx *cx, CatView *view, Oid server, Oid role);
/* Reads the role's mapping for the server into `arena`, or else that of PUBLIC. Fails with 42704 if there is neither. */
STATUS catalog_foreign_mapping(Ctx *cx, CatView *view, Arena *arena, const ForeignServer *server, Oid role,
                               ForeignMapping *out_mapping);
/* Reads the server and the options of a foreign table, which the caller has locked, into `arena`. */
STATUS catalog_foreign_table(Ctx *cx, CatView *view, Arena *arena, const CatRelation *rel, ForeignTable *out_table);

/*
 * Creates a foreign table without options, as catalog_create_table creates a table. The caller records its dependency
 * on the server. catalog_drop_table drops it.
 */
STATUS catalog_create_foreign_table(Ctx *cx, CatView *view, Oid schema, Str name, const CatColumnNew *columns,
                                    unsigned n, Oid server, Oid *out_oid);

#endif
