/*
 * catalog/following.h: the catalog of a replica. A follower's catalog tables change by replay, which knows nothing of the cache. So the
 * leader logs the cache keys of each commit, and the follower blocks them around that commit as the leader did (K2 in cache.c).
 */
#ifndef RDB_CATALOG_FOLLOWING_H
#define RDB_CATALOG_FOLLOWING_H

#include "catalog/catalog.h"

/*
 * catalog_open for a follower, which writes nothing. A catalog that is older than the program stays so until a leader calls
 * catalog_upgrade; meanwhile a catalog table that it lacks answers 55000 (object_not_in_prerequisite_state).
 */
STATUS catalog_open_following(Ctx *cx, Catalog *c, TxnSystem *ts);
/* After txn_promote, while nobody else uses the catalog. */
STATUS catalog_lead(Ctx *cx, Catalog *c);

/*
 * Called by catalog_commit for a transaction that invalidates cache keys; `keys` has 8 bytes for each. A failure fails the commit. A prepared
 * transaction has the same bytes in PREPARED_CATALOG.
 */
typedef Status CatCommitHook(void *arg, Ctx *cx, Txn *t, Str keys);
void catalog_set_commit_hook(Catalog *c, CatCommitHook *hook, void *arg); /* before the first transaction */

/* Nothing is found or kept under these keys from the first call to the second, which comes after the commit is published. */
void catalog_block_keys(Catalog *c, Str keys);
void catalog_unblock_keys(Catalog *c, Str keys);

#endif
