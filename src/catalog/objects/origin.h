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

/* *out_id 0: there is none. */
STATUS catalog_origin_named(Ctx *cx, CatView *v, Str name, Oid *out_id);
/* Takes the lowest free id. 23505 if the name is taken. */
STATUS catalog_create_origin(Ctx *cx, CatView *v, Str name, Oid *out_id);
STATUS catalog_drop_origin(Ctx *cx, CatView *v, Oid id);
/* Both fail with 42704 if the origin is gone. */
STATUS catalog_origin_progress(Ctx *cx, CatView *v, Oid id, OriginProgress *out_progress);
STATUS catalog_set_origin_progress(Ctx *cx, CatView *v, Oid id, OriginProgress progress);

/* The origin of a subscription also keeps the options for which PostgreSQL 15's pg_subscription has no column. */
STATUS catalog_origin_options(Ctx *cx, CatView *v, Oid id, uint32_t *out_options);
STATUS catalog_set_origin_options(Ctx *cx, CatView *v, Oid id, uint32_t options);

#endif
