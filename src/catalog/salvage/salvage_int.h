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

static inline uint64_t relation_key(Oid database, Oid relid)
{
    return (uint64_t)database << 32 | relid;
}

/* ---- salvage.c ---- */

/* "database \"shop\"", or the like for one without a name and for the shared catalogs. Never NULL. */
const char *salvage_database_text(Ctx *cx, const CatSalvage *s, Oid database);
/* Does the status say that a definition or a row is unusable, and not that the machine has failed? */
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
/* All rows without a delete mark. No transaction may have uncommitted changes in the table. */
STATUS salvage_read_rows(Ctx *cx, RowReader *r);
STATUS salvage_read_page(Ctx *cx, RowReader *r, PageId page);

/* ---- placements.c ---- */

/* Finds rdb_storage, with or without the root file, and loads what can be known of its rows. */
STATUS placements_load(Ctx *cx, CatSalvage *s);
Placement *placement_find(const CatSalvage *s, Oid database, Oid relid); /* NULL = none; valid until the next put */
STATUS placement_put(Ctx *cx, CatSalvage *s, Placement p);               /* adds or replaces */
/* The table that the entries of an index lead to; OBJ_NONE if it has none, or if a placement names that table. */
STATUS placement_by_index(Ctx *cx, CatSalvage *s, const CatStorage *index, ObjectRef *out_table);

/* ---- catalogs.c ---- */

/* Copies every catalog table into new storage, rdb_storage last, and writes the root file. */
STATUS catalogs_rewrite(Ctx *cx, CatSalvage *s);

/* ---- definitions.c: the catalog is open ---- */

/* Afterwards every relation can be loaded: what is missing of its definition is made up, or the rest is removed. */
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
 * Fills new storage in transactions of its own, and puts it in place in the view's. New indexes of rows that stay where
 * they are take effect only if no row was refused or unreadable.
 */
STATUS rebuild_relation(Ctx *cx, CatView *v, const CatRelation *rel, Rebuild *io);

/* ---- tables.c ---- */

/* Rebuilds the users' tables, indexes and sequences that have damaged or newer pages. */
STATUS tables_rebuild_damaged(Ctx *cx, CatSalvage *s);
/* Rebuilds those in which the verifier finds a problem. Everything has been purged. */
STATUS tables_rebuild_inconsistent(Ctx *cx, CatSalvage *s);

/* The `report` of a check whose problems are only counted. */
void salvage_ignore_problem(void *arg, const char *text);

#endif
