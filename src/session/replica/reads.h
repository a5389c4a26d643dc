/*
 * session/replica/reads.h: what a server must know of a session in order to keep its reads linearizable, and of a pid to route a
 * cancel request.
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

SessionReadState session_read_state(const Session *s);

/* On a follower: waits for the end of the parts of distributed transactions that were prepared up to `lsn` (txn/shared/follow.h). */
STATUS engine_wait_parts(Ctx *cx, Engine *e, Lsn lsn, int64_t staleness_us, int64_t timeout_us);

/* The settings that matter to a node before a login, in their own units. */
typedef struct LoginRouting {
    int64_t route; /* cluster_route */
    int64_t staleness_ms;
    uint32_t group; /* that should serve the client, by cluster_key; 0 = none */
} LoginRouting;
/*
 * As the server has them, or as ALTER ROLE and ALTER DATABASE have set them in this node's catalog, which may lag.
 * `key` is the client's own cluster_key; its `p` is NULL if the client has sent none.
 */
STATUS engine_login_routing(Ctx *cx, Engine *e, Str user, Str database, Str key, LoginRouting *out_routing);

/*
 * The session's next statement waits for replay. If replay waits for a lock of its transaction, neither can go on: the transaction is then
 * rolled back at once, and that statement fails with 40001. One with an unfinished portal is left to max_standby_streaming_delay.
 */
void session_yield_to_replay(Session *s);

/* The pids of a node's sessions have the low bits of its id above these. */
enum { PID_SERIAL_BITS = 21, PID_NODE_BITS = 10 };

static inline int32_t pid_base_of_node(uint64_t node)
{
    return (int32_t)(node % (1u << PID_NODE_BITS)) << PID_SERIAL_BITS;
}

#endif
