/*
 * catalog/index_state.h: the states that an index goes through when it is built or dropped while its table is in use.
 *
 *     build: LIVE -> READY -> VALID            drop: VALID -> READY -> DEAD -> gone            failed build: READY -> LIVE
 *
 * In every state an UPDATE of a column that the index reads moves the row (I11), and purge removes the entries of deleted rows. So an
 * invalid index may lack entries, but has no wrong ones. The caller commits each step and waits for the transactions that may still act on
 * the previous state (ddl/index/ddl_concurrent.c); it holds SHARE UPDATE EXCLUSIVE or more on the table.
 */
#ifndef RDB_CATALOG_INDEX_STATE_H
#define RDB_CATALOG_INDEX_STATE_H

#include "catalog/catalog.h"

typedef enum CatIndexState {
    CAT_INDEX_DEAD,  /* about to be dropped */
    CAT_INDEX_LIVE,  /* indislive: it gets no entries */
    CAT_INDEX_READY, /* and indisready: writers add their entries and check uniqueness against those that are there */
    CAT_INDEX_VALID, /* and indisvalid: it is complete for snapshots from valid_from on */
} CatIndexState;

/* NULL: the table has no such index. */
const CatIndex *catalog_index_of(const CatRelation *table, Oid index);
/* An index that is not valid loses its marks for CLUSTER and REPLICA IDENTITY. */
STATUS catalog_set_index_state(Ctx *cx, CatView *v, Oid table, Oid index, CatIndexState state);
/* Records the snapshot that the index was filled from. */
STATUS catalog_set_index_valid_from(Ctx *cx, CatView *v, Oid table, Oid index, Ts snapshot);
/* Exchanges the trees of two indexes with the same definition, together with valid_from and relfilenode. */
STATUS catalog_swap_index_trees(Ctx *cx, CatView *v, Oid table, Oid a, Oid b);

#endif
