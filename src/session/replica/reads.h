/*
 * session/replica/reads.h: what a server must know of a session in order to keep its reads linearizable, and of a pid
 * to route a cancel request.
 */
#ifndef RDB_SESSION_REPLICA_READS_H
#define RDB_SESSION_REPLICA_READS_H

#include "session/session.h"

typedef struct SessionReadState {
    uint64_t n_ended;     /* transactions of the session so far, but for those that are confirmed already */
    int64_t staleness_us; /* cluster_max_staleness */
    /* Of the open transaction: */
    bool has_begun;   /* it has looked at the database */
    bool has_written; /* so it cannot commit unless this engine still leads */
    bool has_failed;
} SessionReadState;

/* Returns the state of the session's transaction, from which the server decides how to keep its reads linearizable. */
SessionReadState session_read_state(const Session *s);

/*
 * Waits on a follower until the parts of distributed transactions that were prepared up to `lsn` have ended
 * (txn/shared/follow.h).
 */
STATUS engine_wait_parts(Ctx *cx, Engine *e, Lsn lsn, int64_t staleness_us, int64_t timeout_us);

/* The settings that matter to a node before a login, in their own units. */
typedef struct LoginRouting {
    int64_t route; /* cluster_route */
    int64_t staleness_ms;
    uint32_t group; /* that should serve the client, by cluster_key; 0 = none */
    uint32_t owner; /* the only group that can serve the client, because its database is placed; 0 = it is common */
} LoginRouting;

/*
 * Looks up the routing settings for a login: the server's values, or those that ALTER ROLE and ALTER DATABASE have set
 * in this node's catalog, which may lag. `key` is the client's own cluster_key; its `p` is NULL if the client has sent
 * none.
 */
STATUS engine_login_routing(Ctx *cx, Engine *e, Str user, Str database, Str key, LoginRouting *out_routing);

/* Sets *out_owner as LoginRouting.owner, for a client that needs no other routing. An unknown database has the owner 0. */
STATUS engine_database_owner(Ctx *cx, Engine *e, Str database, uint32_t *out_owner);

/*
 * Prevents a deadlock before the session waits for WAL replay. If replay is waiting for a lock of the session's
 * transaction, it rolls that transaction back, and the next statement fails with 40001. A transaction with an
 * unfinished portal is left to max_standby_streaming_delay.
 */
void session_yield_to_replay(Session *s);

/* A session's pid has a serial number in its low bits, and above them the low bits of its node's id. */
enum { PID_SERIAL_BITS = 21, PID_NODE_BITS = 10 };

/* Returns the node's part of the pids of its sessions. */
static inline int32_t pid_base_of_node(uint64_t node)
{
    return (int32_t)(node % (1u << PID_NODE_BITS)) << PID_SERIAL_BITS;
}

#endif
