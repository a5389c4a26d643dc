/*
 * catalog/objects/origin.h: replication origins: names for other servers, and how far their changes have been applied.
 *
 * The position is a row of rdb_origin, written by the transaction that applies the changes. So both are there after a
 * crash, a failover or a restore, or neither is.
 */
#ifndef RDB_CATALOG_OBJECTS_ORIGIN_H
#define RDB_CATALOG_OBJECTS_ORIGIN_H

#include "catalog/catalog.h"

typedef struct OriginProgress {
    uint64_t remote_lsn; /* 0 = nothing has been applied */
    uint64_t local_lsn;  /* the end of our log when that was stored */
} OriginProgress;

/* Finds a replication origin by name. *out_id is 0 if there is none. */
STATUS catalog_origin_named(Ctx *cx, CatView *v, Str name, Oid *out_id);
/* Creates a replication origin with the lowest free id. Fails with 23505 if the name is taken. */
STATUS catalog_create_origin(Ctx *cx, CatView *v, Str name, Oid *out_id);
/* Deletes a replication origin, with its progress. */
STATUS catalog_drop_origin(Ctx *cx, CatView *v, Oid id);
/* Reads how far the origin's changes have been applied. Fails with 42704 if the origin no longer exists. */
STATUS catalog_origin_progress(Ctx *cx, CatView *v, Oid id, OriginProgress *out_progress);
/* Stores how far the origin's changes have been applied. Fails with 42704 if the origin no longer exists. */
STATUS catalog_set_origin_progress(Ctx *cx, CatView *v, Oid id, OriginProgress progress);

/*
 * Reads the options that the origin keeps for its subscription, because PostgreSQL 15's pg_subscription has no column
 * for them. They are 0 if none were stored.
 */
STATUS catalog_origin_options(Ctx *cx, CatView *v, Oid id, uint32_t *out_options);
/* Stores the subscription options that catalog_origin_options reads. */
STATUS catalog_set_origin_options(Ctx *cx, CatView *v, Oid id, uint32_t options);

#endif
