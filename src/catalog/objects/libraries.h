/*
 * catalog/objects/libraries.h: indexes whose expressions get their results from an extension's libraries.
 *
 * Such an index has a *stamp* in its row of rdb_storage: a hash of the libraries' versions, which is never 0. Under
 * another stamp it is stale, like one that another ICU has built (collation.h). Only such indexes load the libraries.
 */
#ifndef RDB_CATALOG_OBJECTS_LIBRARIES_H
#define RDB_CATALOG_OBJECTS_LIBRARIES_H

#include "catalog/catalog.h"

/* The bits of rdb_storage.icu_version that hold the stamp, and CatIndex.stale_icu if it is another. */
enum { LIBRARY_STAMP_BITS = 0x7EFF0000, STALE_BY_LIBRARY = -2 };

/* Returns the stamp of the libraries that this server has. It is never 0. */
int32_t libraries_stamp(void);
/* Stores the present stamp for a new index, if its expressions or its predicate call into a library. */
STATUS libraries_note_index(Ctx *cx, CatView *v, const CatIndex *index);
/* Records the error for using an index with another stamp: 55000, or the reason why the libraries cannot be loaded. */
Status libraries_refuse_index(Ctx *cx, const CatIndex *index);

/* Returns the stamp in a row of rdb_storage, or 0 if it has none. This and the next two are in storage_row.c. */
int32_t storage_stamp(const HeapValue *row);
/* Returns whether a row of rdb_storage has a stamp that differs from that of this server's libraries. */
bool storage_has_other_stamp(const HeapValue *row);
/* Adds the stamp to the relation's row of rdb_storage. Does nothing for stamp 0. */
STATUS storage_set_stamp(Ctx *cx, CatView *v, Oid database, Oid relid, int32_t stamp);

#endif
