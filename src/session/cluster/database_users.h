/*
 * session/cluster/database_users.h: waiting for the transactions that use a database, at the leader and on followers.
 *
 * A *user* is a transaction or a reservation that holds the database's ownership lock (ownership.h). Only those that
 * exist when a wait begins are waited for, so a wait holds nobody up.
 */
#ifndef RDB_SESSION_CLUSTER_DATABASE_USERS_H
#define RDB_SESSION_CLUSTER_DATABASE_USERS_H

#include "catalog/shard/groups.h"
#include "session/engine/engine.h"

/* Waits up to `patience_us` for the database's present users in this engine, and tells whether they have ended. */
STATUS database_users_outwait(Ctx *cx, Engine *e, Oid database, int64_t patience_us, bool *out_have_ended);

/*
 * Does the same on each follower of this engine, once it has replayed all that is logged by now. A follower that is
 * down, cannot be reached or lags counts as having no users. So the answer is only a hint.
 */
STATUS database_users_outwait_on_followers(Ctx *cx, Engine *e, Oid database, int64_t patience_us, bool *out_have_ended);

/* Serves the request of database_users_outwait_on_followers on a follower. Fails with 08P01 if it is malformed. */
STATUS database_users_serve(Ctx *cx, Engine *e, Str request, bool *out_have_ended);

#endif
