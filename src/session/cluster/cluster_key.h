/*
 * session/cluster/cluster_key.h: the setting cluster_key, by which a client names the rows that it will mostly use.
 *
 * Its value is [SCHEMA.]TABLE:VALUE. Names are taken as they are written, and the schema is "public" by default. A node
 * reads the value before the client has logged in, so it runs no code of users, and knows only integers, texts and
 * uuids.
 */
#ifndef RDB_SESSION_CLUSTER_CLUSTER_KEY_H
#define RDB_SESSION_CLUSTER_CLUSTER_KEY_H

#include "catalog/shard/groups.h"
#include "session/session.h"

/*
 * Finds the Raft group that owns the key, according to this node's catalog. *out_group is 0 if that group takes no
 * clients. `shared` is a catalog view of no database, in a transaction. If the value names no key, the error says why.
 */
STATUS cluster_key_group(Ctx *cx, CatView *shared, Oid database, Str key, GroupId *out_group);

/* Sends the client a warning if its cluster_key names no key. Call it after the login. */
void cluster_key_check(Session *s);

/*
 * Returns the group that owns the cluster_key which the session had at its login. Returns 0 if that group takes no
 * clients, or after a failure.
 */
GroupId cluster_key_owner(Session *s);

/*
 * Returns whether the cluster map has changed since the client was last told its version, and appends the new version
 * if so. The *map* consists of the owners of the database's shards and the leaders of the groups. It is always false in
 * a transaction.
 */
bool cluster_map_has_changed(Session *s, StrBuf *out_version);

#endif
