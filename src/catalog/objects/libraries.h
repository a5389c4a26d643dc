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

int32_t libraries_stamp(void);
/* Stamps a new index, if it needs that. */
STATUS libraries_note_index(Ctx *cx, CatView *v, const CatIndex *index);
/* 55000, or why the libraries cannot be loaded. */
Status libraries_refuse_index(Ctx *cx, const CatIndex *index);

/* In storage_row.c. `row` is of rdb_storage. */
int32_t storage_stamp(const HeapValue *row);
bool storage_has_other_stamp(const HeapValue *row);
STATUS storage_set_stamp(Ctx *cx, CatView *v, Oid database, Oid relid, int32_t stamp);

#endif
