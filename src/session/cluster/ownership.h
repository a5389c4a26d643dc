/*
 * session/cluster/ownership.h: keeps a session's database in its group while the session uses it.
 *
 * Key idea: each transaction holds the database's ownership lock (O1 in catalog/shard/database_owner.h), and ends its
 * session with 57P01 if the database has gone. A server spares its clients that error by *reserving* the database before
 * it takes a request: nothing has been consumed then, so the request can still go to another group.
 *
 * The lock has an owner of its own, so it neither pins the session nor passes to a prepared transaction. The search for
 * deadlocks does not connect it with the session's other locks, so whoever wants it exclusively must use a timeout.
 */
#ifndef RDB_SESSION_CLUSTER_OWNERSHIP_H
#define RDB_SESSION_CLUSTER_OWNERSHIP_H

#include "catalog/shard/groups.h"
#include "session/session.h"

/* ---- for servers ---- */

typedef enum DatabaseAccess {
    DATABASE_IS_HERE, /* and stays until session_release_database */
    DATABASE_IS_HELD, /* its owner may be about to change: ask again after a few milliseconds */
    DATABASE_HAS_LEFT /* the session can run nothing more, but its state can be carried to the new owner */
} DatabaseAccess;

/*
 * Reserves the session's database for the next requests, however many transactions they have. It does not wait, and no
 * transaction may be open. A reservation that the session has already is given up first, so that a move gets its turn.
 */
DatabaseAccess session_reserve_database(Session *s);

/* Ends the reservation, if there is one. An open transaction still keeps the database. */
void session_release_database(Session *s);

/* Records the error 57P01 with which a session ends when its database has left the group, and returns it. */
Status session_lost_database(const Session *s, Error *err);

/* Returns whether the session's database is placed, as of its last transaction or reservation. */
bool session_database_is_placed(const Session *s);

/* ---- for transactions ---- */

/* Takes the ownership lock for the transaction that begins, and waits for a move that holds it. */
STATUS ownership_begin(Session *s);
/* Releases the lock after a transaction, unless the database is reserved. */
void ownership_end(Session *s);
/* Frees the session's lock owner. */
void ownership_done(Session *s);

/* Fails with 57P03 if another group owns the database that a session is about to enter. `v` has a transaction. */
STATUS ownership_admit_login(Ctx *cx, CatView *v, const CatObject *database);

/* ---- for moves ---- */

/*
 * Makes the sessions of a database notice that it has left this group. Those of clients get a turn of their server,
 * which moves or ends them. Those of the engine's own workers are terminated.
 */
void engine_evict_database(Engine *e, Oid database);

#endif
