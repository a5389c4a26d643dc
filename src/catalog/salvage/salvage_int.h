/*
 * catalog/salvage/salvage_int.h: shared by the files of this folder. salvage.c has the order of the steps.
 */
#ifndef RDB_CATALOG_SALVAGE_INT_H
#define RDB_CATALOG_SALVAGE_INT_H

#include "catalog/catalog_int.h"
#include "storage/salvage/salvage.h"

/* A row of rdb_storage, kept in memory until that table is written anew. */
typedef struct Placement {
    Oid database, relid;
    CatStorage storage;
    Ts valid_from;
    HeapValue layouts;
    HeapValue icu_version;
} Placement;

typedef struct CatSalvage {
    Catalog *catalog;
    TxnSystem *ts;
    Store *store;
    const Salvage *report;
    Arena arena; /* of layouts and names */
    int format;  /* of the catalog, as far as it is known */
    VEC(Placement) placements;
    U64Map by_relation;    /* relation_key -> index in placements */
    U64Map objects;        /* the ids that placements name or have named */
    U64Map database_names; /* OID -> string, for reports */
    U64Map guessed;        /* relation_key of the tables whose layouts were lost */
    Oid highest_oid;       /* in use */
} CatSalvage;

/* Returns the key of a relation in the maps of CatSalvage. */
static inline uint64_t relation_key(Oid database, Oid relid)
{
    return (uint64_t)database << 32 | relid;
}

/* ---- salvage.c ---- */

/*
 * Returns how reports name a database: `database "shop"`, its OID if the name is unknown, or "the shared catalogs" for
 * 0. Never returns NULL.
 */
const char *salvage_database_text(Ctx *cx, const CatSalvage *s, Oid database);
/* Returns whether the status says that a definition or a row is unusable, rather than that the machine has failed. */
bool salvage_can_pass(Status st);

/* ---- rows.c: reading rows without the table's map or indexes ---- */

/* The row has all columns of the newest layout, none as an overflow reference. It lives until the function returns. */
typedef Status SalvageRowFn(void *arg, Ctx *cx, const HeapValue *row, Tid tid);
typedef struct RowReader {
    Store *store;
    ObjectRef table;
    const HeapShape *shape;
    SalvageRowFn *fn;
    void *arg;
    uint64_t rows;       /* results: passed to fn, */
    uint64_t deleted;    /* with a delete mark, */
    uint64_t unreadable; /* and found but not readable, such as for a lost page of a long value */
} RowReader;
/*
 * Calls r->fn for each row of the table without a delete mark, and updates the counts in `r`. No transaction may have
 * uncommitted changes in the table.
 */
STATUS salvage_read_rows(Ctx *cx, RowReader *r);
/* Reads the rows of one page of the table, as salvage_read_rows does for all pages. */
STATUS salvage_read_page(Ctx *cx, RowReader *r, PageId page);

/* ---- placements.c ---- */

/* Finds rdb_storage, with or without the root file, and loads what can be known of its rows. */
STATUS placements_load(Ctx *cx, CatSalvage *s);
/* Returns the relation's placement, or NULL. The pointer is valid until the next placement_put. */
Placement *placement_find(const CatSalvage *s, Oid database, Oid relid);
/* Adds a placement, or replaces the one of the same relation. */
STATUS placement_put(Ctx *cx, CatSalvage *s, Placement p);
/*
 * Finds the table that the entries of an index point to. The result has OBJ_NONE if there is no such table, or if a
 * placement names it already.
 */
STATUS placement_by_index(Ctx *cx, CatSalvage *s, const CatStorage *index, ObjectRef *out_table);

/* ---- catalogs.c ---- */

/* Copies every catalog table into new storage, rdb_storage last, and writes the root file. */
STATUS catalogs_rewrite(Ctx *cx, CatSalvage *s);

/* ---- definitions.c: the catalog is open ---- */

/*
 * Repairs the definitions so that every relation can be loaded. Missing parts of a definition are invented, or else its
 * remains are removed.
 */
STATUS definitions_mend(Ctx *cx, CatSalvage *s);

/* ---- rebuild.c ---- */

typedef struct Rebuild {
    bool rows;           /* copy the rows too, and rebuild all indexes */
    const bool *indexes; /* otherwise these, by their place in the relation; NULL = all */
    /* results, in rows */
    uint64_t kept, unreadable;
    uint64_t refused;  /* by an index */
    uint32_t unfilled; /* indexes that are left invalid, because their keys call a routine */
} Rebuild;
/*
 * Rebuilds a table or its indexes, as `io` says. It fills new storage in transactions of its own, and switches to that
 * storage in the view's transaction. If the rows are not copied, the new indexes take effect only if no row was refused
 * or unreadable.
 */
STATUS rebuild_relation(Ctx *cx, CatView *v, const CatRelation *rel, Rebuild *io);

/* ---- tables.c ---- */

/* Rebuilds the users' tables, indexes and sequences that have damaged or newer pages. */
STATUS tables_rebuild_damaged(Ctx *cx, CatSalvage *s);
/* Rebuilds the tables and indexes in which the verifier finds a problem. Purge must have finished. */
STATUS tables_rebuild_inconsistent(Ctx *cx, CatSalvage *s);

/* Does nothing. It is the `report` callback of a check whose problems are only counted. */
void salvage_ignore_problem(void *arg, const char *text);

#endif
