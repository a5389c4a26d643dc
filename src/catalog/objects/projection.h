/*
 * catalog/objects/projection.h: what is stored of an incremental materialized view beside its rows, in rdb_projection and
 * rdb_projection_state. No SQL reaches either table. incremental/projection/README.md tells what the values mean.
 */
#ifndef RDB_CATALOG_PROJECTION_H
#define RDB_CATALOG_PROJECTION_H

#include "catalog/catalog.h"

typedef struct CatProjection {
    Oid view;          /* 0: the relation is no projection */
    Lsn position;      /* up to which its rows have all commits */
    uint64_t consumer; /* the token of the consumer that has held its events since then; 0 = none */
    uint64_t stamp;    /* of the query and the storage that the state belongs to; 0: there is no valid state */
    TxnId filler;      /* the transaction that computed all rows last, */
    Lsn filled_at;     /* and the end of the log at that moment */
    Str error;         /* why it has stopped; p NULL: it has not. In cx->arena */
} CatProjection;

/* Reads the view's row of rdb_projection. out_projection->view is 0 if the relation is no projection. */
STATUS catalog_projection(Ctx *cx, CatView *v, Oid view, CatProjection *out_projection);
/*
 * Reads the view's row of rdb_projection with the statement's snapshot, so that it matches the rows of the view that
 * the statement sees.
 */
STATUS catalog_projection_seen(Ctx *cx, CatView *v, Oid view, CatProjection *out_projection);
/* Lists the OIDs of all projections of the database, ascending, in cx->arena. */
STATUS catalog_projections(Ctx *cx, CatView *v, const Oid **out_views, uint32_t *out_n);
/* Inserts or replaces the projection's row of rdb_projection. */
STATUS catalog_set_projection(Ctx *cx, CatView *v, const CatProjection *projection);
/* Deletes the view's row of rdb_projection and its state. Does nothing for a relation that is no projection. */
STATUS catalog_drop_projection(Ctx *cx, CatView *v, Oid view);

/* ---- state: entries by section, key and place. Keys may have any length. What is read lies in cx->arena ---- */

typedef struct CatStateKey {
    Oid view;
    uint8_t section;
    Str key;
} CatStateKey;

/* Reads the data of the key's entry with place 0. out_data->p is NULL if there is none. */
STATUS catalog_state_get(Ctx *cx, CatView *v, const CatStateKey *key, Str *out_data);
/* Inserts or replaces the key's entry with place 0. If data.p is NULL, it deletes the entry. */
STATUS catalog_state_put(Ctx *cx, CatView *v, const CatStateKey *key, Str data);
/* Calls `fn` with the data of each entry in one section of the view's state. */
STATUS catalog_state_each(Ctx *cx, CatView *v, Oid view, uint8_t section, Status (*fn)(void *arg, Str data), void *arg);

/* Adds an entry that has a place and no data. One key may have many such entries. */
STATUS catalog_state_add_place(Ctx *cx, CatView *v, const CatStateKey *key, uint64_t place);
/* Removes n entries of the key and returns their places. Returns ST_RETRY, with no error set, if it has fewer. */
STATUS catalog_state_take_places(Ctx *cx, CatView *v, const CatStateKey *key, uint32_t n, uint64_t *out_places);

/* Deletes all entries of the view's state. */
STATUS catalog_state_clear(Ctx *cx, CatView *v, Oid view);

#endif
