/*
 * distributed/remote.h: a session's remote sessions, one in each other Raft group that it uses.
 *
 * Terms
 *   coordinator   the session of the client
 *   participant   a session in another group that takes over its state: database, roles, settings, clock, isolation level, savepoints
 *   call          a request of some kind, and its answer
 *
 * A participant joins the coordinator's transaction with its first call or fragment. It sends an answer only when the
 * log is durable up to its session_gate, as it would a reply to a client. Its errors and notices become the
 * coordinator's, and a cancel request reaches it. A participant that loses its channel rolls back, unless it is
 * prepared; the coordinator's transaction then cannot go on. A participant itself reaches other groups only through
 * its coordinator (link/callback.h), and by remote_ask.
 */
#ifndef RDB_DISTRIBUTED_REMOTE_H
#define RDB_DISTRIBUTED_REMOTE_H

#include "session/statement/frame.h"
#include "session/cluster/links.h"

/* The numbers are sent. Each kind has a row in link/handlers.c. */
typedef enum CallKind {
    CALL_SQL = 1,     /* remote_query */
    CALL_DEFINE = 2,  /* a definition that home has run */
    CALL_PLACE = 3,   /* a change of the shard map or of the groups */
    CALL_APPLY = 4,   /* changed rows of reference tables */
    CALL_PREPARE = 5, /* the steps of a commit */
    CALL_RAISE = 6,
    CALL_COMMIT = 7,
    CALL_RESOLVE = 8,   /* the outcome of a transaction that is in doubt */
    CALL_WAITS = 9,     /* the wait-for graph, and its victims */
    CALL_SEQUENCE = 10, /* a range of a sequence */
    CALL_SEED = 11,     /* the catalog, for a group that is forming */
    CALL_MOVE = 12,     /* rows of shards that move */
    CALL_BACKUP = 13,
    CALL_STATISTICS = 14,    /* sizes of tables and databases */
    CALL_ACTIVITY = 15,      /* sessions, locks and signals; from format 4 on */
    CALL_HOME = 16,          /* advisory locks and notifications; likewise */
    CALL_ROUTINE = 17,       /* a whole call of a procedure or function; likewise */
    CALL_SAMPLE = 18,        /* rows for ANALYZE, and its results; likewise */
    CALL_EVENTS = 20,        /* changes for home's event store; likewise */
    CALL_FOLLOWER = 21,      /* locks and positions for a reader on a follower; likewise */
    CALL_DATABASES = 22,     /* owners of databases, their loads, and ranges of OIDs; from format 7 on */
    CALL_DATABASE_MOVE = 23, /* the copy of a database that moves; likewise */
    CALL_CLUSTER_WIDE = 24,  /* what a placed database needs of the whole cluster; likewise */
    CALL_KINDS
} CallKind;

/*
 * Runs in the participant, within its guard, and appends the answer. A failure has the effect of a failed statement.
 * Request and answer may be longer than a piece of a channel.
 */
typedef Status CallHandler(Session *s, Str request, StrBuf *answer);

/* ---- calls in the session's transaction ---- */

/* Takes the answer of one group; valid during the call. */
typedef Status CallAnswer(void *arg, GroupId group, Str answer);

enum {
    CALL_WRITES = 1u << 0, /* the group takes part in the commit as a writer */
    CALL_OUTSIDE =
        1u << 1, /* it neither begins nor needs a transaction there: the handler may end one, or make its own */
    CALL_FIRES_TRIGGERS = 1u << 2, /* These may need other groups, so the groups are called one after the other. */
};

/*
 * Sends the request to all groups of the list but the session's own, and then waits for all answers. Returns the first
 * failure; 08006 or 08001 names a group that is gone. `take` may be NULL.
 */
STATUS remote_call(Session *s, const GroupList *groups, CallKind kind, unsigned flags, Str request, CallAnswer *take,
                   void *arg);

/*
 * Sends a request with CALL_OUTSIDE to those of the groups to which the session has a channel, without waiting. The
 * next use of each channel reads the answer and drops it. A failure only closes the channel.
 */
void remote_tell(Session *s, const GroupList *groups, CallKind kind, Str request);

/*
 * Runs a SQL query as frame_query does, in one group, which may be the session's own. It sees the rows stored there,
 * strays included.
 */
STATUS remote_query(Session *s, GroupId group, unsigned flags, const char *sql, FrameRow *row, void *arg);

/* The other groups that the transaction has used. */
typedef struct RemoteUse {
    GroupList all;
    GroupList writers; /* where it has changed or locked rows, or made a call with CALL_WRITES */
    GroupList readers; /* where txn_has_reads was true at the last answer */
} RemoteUse;

/* Lists the other groups that the session's transaction has used, written in and read in. */
void remote_use(const Session *s, RemoteUse *out_use);

/*
 * Records that these groups have ended their part of the transaction in a commit. When the transaction ends, all others
 * are rolled back.
 */
void remote_ended(Session *s, const GroupList *groups);

/*
 * Names a transaction's coordinator in all groups: in a participant, the session that it serves; otherwise the session
 * itself.
 */
typedef struct Origin {
    GroupId group;
    int32_t pid;
    int64_t transaction_us;
} Origin;

/*
 * Returns the identity of the coordinator of the session's transaction. Other threads may call it within sessions_each.
 */
Origin session_origin(const Session *s);

/* Ends the participants in a database that have no transaction. Their coordinators dial again. */
void participants_leave(Engine *e, Oid database);

/* ---- calls of the engine ---- */

/*
 * Makes one call with CALL_OUTSIDE, which a superuser's session in `database` (0 means any) serves. It uses a channel
 * that the engine keeps for such calls, and needs no session. Any thread may call it. `timeout_us` bounds the wait for
 * a leader.
 */
STATUS remote_ask(Ctx *cx, Engine *e, GroupId group, Oid database, CallKind kind, Str request, int64_t timeout_us,
                  StrBuf *answer);

/* ---- the session's hooks into commit/ ---- */

/*
 * Commits the session's transaction: locally if no other group takes part, by one call if just one other does and this
 * one does not, and otherwise by two-phase commit. It implements Distribution.commit.
 */
STATUS shard_commit(Session *s, Lsn *out_gate);

#endif
