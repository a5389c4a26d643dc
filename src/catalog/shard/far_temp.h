/*
 * catalog/shard/far_temp.h: names of temporary objects that a session has in another Raft group.
 *
 * Only the home group stores them. A lookup in another group must neither miss such an object, nor find a permanent one
 * that it hides.
 */
#ifndef RDB_CATALOG_SHARD_FAR_TEMP_H
#define RDB_CATALOG_SHARD_FAR_TEMP_H

#include "catalog/catalog.h"

typedef enum FarKind { FAR_SCHEMA, FAR_RELATION, FAR_TYPE } FarKind;

/* Does the bare name mean such an object? `found_in` is the schema in which this group finds the name; 0 = none. */
typedef bool FarTempTest(Ctx *cx, const CatView *v, FarKind kind, Str name, Oid found_in);

/*
 * Installs the test. Any thread may call it, and all callers give the same function. Until then a lookup pays one
 * comparison.
 */
void catalog_set_far_temp(Catalog *c, FarTempTest *test);

/* Calls the installed test, and returns its answer. Returns false if none is installed. */
FarTempTest far_temp_has;
/* Fails with 0A000 if the name means a temporary object in another group (far_temp_has). */
STATUS far_temp_refuse(Ctx *cx, const CatView *v, FarKind kind, Str name, Oid found_in);

#endif
