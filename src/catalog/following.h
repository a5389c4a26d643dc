/*
 * catalog/following.h: the catalog of a follower. Its catalog tables change by WAL replay, which knows nothing of the
 * cache. So the leader logs the cache keys that each commit invalidates, and the follower blocks them around that
 * commit as the leader did (K2 in cache.c).
 */
#ifndef RDB_CATALOG_FOLLOWING_H
#define RDB_CATALOG_FOLLOWING_H

#include "catalog/catalog.h"

/*
 * Opens the catalog as catalog_open does, but for a follower, and writes nothing. A catalog that is older than the
 * program stays so until a leader calls catalog_upgrade. Meanwhile, using a catalog table that it lacks fails with
 * 55000 (object_not_in_prerequisite_state).
 */
STATUS catalog_open_following(Ctx *cx, Catalog *c, TxnSystem *ts);
/*
 * Turns a follower's catalog into a leader's, and reloads the active format and the locales of databases. Call it after
 * txn_promote, while nobody else uses the catalog.
 */
STATUS catalog_lead(Ctx *cx, Catalog *c);

/*
 * Called by catalog_commit for a transaction that invalidates cache keys; `keys` has 8 bytes for each. A failure fails the commit. A prepared
 * transaction has the same bytes in PREPARED_CATALOG.
 */
typedef Status CatCommitHook(void *arg, Ctx *cx, Txn *t, Str keys);
/* Installs the commit hook. Call it before the first transaction. */
void catalog_set_commit_hook(Catalog *c, CatCommitHook *hook, void *arg);

/* Blocks these cache keys: until catalog_unblock_keys, the cache neither finds nor keeps an entry under them. */
void catalog_block_keys(Catalog *c, Str keys);
/* Undoes catalog_block_keys for the same keys. Call it after the commit is published. */
void catalog_unblock_keys(Catalog *c, Str keys);

#endif
