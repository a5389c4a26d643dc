/*
 * session/cluster/cluster_key.h: the setting cluster_key, by which a client names the rows that it will mostly use.
 *
 * Its value is [SCHEMA.]TABLE:VALUE. Names are taken as they are written, and the schema is "public" by default. A node
 * reads the value before the client has logged in, so it runs no code of users, and knows only integers, texts and uuids.
 */
#ifndef RDB_SESSION_CLUSTER_CLUSTER_KEY_H
#define RDB_SESSION_CLUSTER_CLUSTER_KEY_H

#include "catalog/shard/groups.h"
#include "session/session.h"

/*
 * The Raft group that owns the key, by this node's catalog; 0 if that group takes no clients. `shared` is a view of no
 * database, in a transaction. The error says why a value names no key.
 */
STATUS cluster_key_group(Ctx *cx, CatView *shared, Oid database, Str key, GroupId *out_group);
/* After a login: warns the client if its setting names no key. */
void cluster_key_check(Session *s);
/* cluster_key_group for the key that the session had at its login; 0 also after a failure. */
GroupId cluster_key_owner(Session *s);
/*
 * The *map* says which node has which key: the owners of the database's shards, and the leaders of the groups. True: the
 * client has not been told its present version, which is appended. Always false in a transaction.
 */
bool cluster_map_has_changed(Session *s, StrBuf *out_version);

#endif
