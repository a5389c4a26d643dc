/*
 * replication/replication.h: what a wire protocol calls for a replication connection, and what it supplies.
 *
 *     replication_open --> replication_submit --> replication_step ... --> REPL_DONE or an error --> replication_submit ...
 *
 * A command never waits for its client or for events. It returns from its step, and the protocol calls it again when
 * there is room to write, when the client has sent something, when it was woken, or when its time has come.
 */
#ifndef RDB_REPLICATION_REPLICATION_H
#define RDB_REPLICATION_REPLICATION_H

#include "session/session.h"

typedef struct Replication Replication;

typedef struct ReplColumn {
    const char *name;
    Oid type; /* OID_TEXT, OID_INT4, OID_INT8 or OID_OID; values are sent as text */
} ReplColumn;

/* Each function queues one message, which leaves when the log is durable up to `gate`. */
typedef struct ReplOutput {
    Status (*columns)(void *owner, Lsn gate, const ReplColumn *columns, uint32_t n, Error *err);
    Status (*row)(void *owner, Lsn gate, const Str *values, uint32_t n, Error *err);
    Status (*complete)(void *owner, Lsn gate, const char *tag, Error *err);
    Status (*copy_begin)(void *owner, Lsn gate, bool both, Error *err);
    Status (*copy_data)(void *owner, Lsn gate, Str head, Str body, Error *err);
    Status (*copy_end)(void *owner, Lsn gate, Error *err);
    bool (*has_room)(void *owner);
} ReplOutput;

typedef enum ReplStep {
    REPL_DONE, /* the command has ended */
    REPL_MORE, /* it goes on as soon as the output has room */
    REPL_WAIT, /* it goes on when it is woken, when the client sends a message, or after ReplNext.wait_us */
} ReplStep;

typedef struct ReplNext {
    ReplStep step;
    int64_t wait_us; /* for REPL_WAIT; 0 = no limit */
} ReplNext;

/*
 * Creates the replication state of a session, or returns NULL if memory runs out. A command is woken through
 * SessionOptions.notified.
 */
Replication *replication_open(Session *s, const ReplOutput *output, void *owner);
/* Ends a running command. Call it before session_close. NULL is allowed. */
void replication_close(Replication *r);

/*
 * After a failure of one of the following, the command has ended and the error is the session's. After REPL_DONE or a
 * failure the caller calls session_end_of_batch.
 */

/* Begins the command of a Query message. With *out_is_sql nothing has begun, and the text is for session_submit. */
STATUS replication_submit(Replication *r, Str text, bool *out_is_sql);
/*
 * Runs one step of the current command; *out_next tells when to call again. While the output has no room, call it with
 * `has_room` false: it then only checks interrupts and timeouts.
 */
STATUS replication_step(Replication *r, bool has_room, ReplNext *out_next);
/* Passes a piece of the client's CopyData to the command, in CopyBoth mode. `more` says that the message goes on. */
STATUS replication_receive(Replication *r, Str piece, bool more);
/* Records that the client has sent CopyDone. */
void replication_client_done(Replication *r);
/* Ends a running command after session_fail. */
void replication_abandon(Replication *r);

#endif
