/*
 * catalog/read_set.h: whether something that was made from the catalogs, such as a plan, is still valid.
 *
 * Key idea: nobody lists dependencies. Every look-up adds its key to the view's current read set, also one that finds
 * nothing, and every write stamps its keys with the next value of a clock. A read set is valid while none of its keys has
 * a newer stamp. So a new object that shadows a name invalidates just as a changed one does.
 *
 * A key is that of a cache entry, or stands for the rows of a catalog with one value in an indexed column, or for a whole
 * catalog. Stamps are kept by hash in a table of fixed size, so a set may be taken for invalid by mistake, but never for valid.
 *
 * Invariants
 *  V1  A key is stamped when it is written, before and after the commit is published, and after a rollback.
 *  V2  Only the catalogs that read_set.c lists have keys. A definition that writes another one invalidates everything.
 */
#ifndef RDB_CATALOG_READ_SET_H
#define RDB_CATALOG_READ_SET_H

#include "catalog/catalog.h"

typedef struct CatReadSet {
    U64Map keys;       /* -> whether it is a name that no relation or type had */
    uint64_t valid_at; /* by the clock */
    uint32_t keys_max;
    bool is_incomplete; /* it has lost a key, so every change invalidates it */
    bool keeps_names;   /* a new relation or type that shadows a name leaves it valid */
} CatReadSet;

/* Initializes an empty read set that is valid now. It allocates nothing yet. */
void cat_reads_init(CatReadSet *set, Catalog *c, Budget *budget, uint32_t keys_max);
/* Frees the set's memory. */
void cat_reads_done(CatReadSet *set);
/* Returns whether no key of the set has changed. It takes constant time if nothing has changed since the last call. */
bool cat_reads_are_valid(CatReadSet *set, Catalog *c);

/*
 * Makes the view record its reads in `set` from now on, or nowhere if that is NULL. Returns the previous set, which the
 * caller must restore.
 */
static inline CatReadSet *catalog_record_reads(CatView *v, CatReadSet *set)
{
    CatReadSet *previous = v->reads;
    v->reads = set;
    return previous;
}

/* Adds a relation to the view's current read set, for a caller that holds it already and so does not look it up. */
void catalog_note_relation_read(CatView *v, Oid relation);
/* Adds all rows of a catalog table to the view's current read set. */
void catalog_note_scan(CatView *v, CatTableNo table);

/* Invalidates all read sets. Any thread may call it. */
void catalog_invalidate_all(Catalog *c);

#endif
