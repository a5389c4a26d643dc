/*
 * session/feed/capture.h: change data capture in a session: reports its DDL, savepoints and commits to the event store.
 *
 * A session has a FeedCapture only once its engine captures some table. Until then each of these costs one comparison.
 */
#ifndef RDB_SESSION_FEED_CAPTURE_H
#define RDB_SESSION_FEED_CAPTURE_H

#include "exec/write/capture_hooks.h"
#include "feed/capture.h"
#include "session/constraint/check_queue.h"
#include "session/session.h"

/* ---- for DDL; the caller holds the lock that its change needs ---- */

/*
 * Notes that a table is about to be altered, if its changes are captured. The schema event is written when the
 * statement ends. `flags` are those of feed_capture_alter.
 */
STATUS capture_alter(Session *s, const CatRelation *rel, unsigned flags);

/* Writes the schema event for a new table, if its changes are captured. */
STATUS capture_created(Session *s, Oid table);

/*
 * Writes the schema event for a table that is about to be dropped, and turns its history off, if its changes are
 * captured.
 */
STATUS capture_dropping(Session *s, const CatRelation *rel);

/* Writes the TRUNCATE event for those of the tables whose changes are captured, before they are truncated. */
STATUS capture_truncating(Session *s, const CatRelation *const *tables, size_t n, unsigned flags);

/* Sets *out_is_on to whether changes of the table are captured. */
STATUS capture_is_on(Session *s, const CatRelation *rel, bool *out_is_on);

/* ---- for the session ---- */

typedef struct SessionCapture {
    ExecCapture hooks;
    FeedCapture *feed;
    bool wrote_uncaptured; /* the transaction has changes for which there are no events */
    bool has_events;       /* between capture_before_commit and capture_end */
    CheckQueue outbox;     /* forwarded changes (feed/forward.h), each as RefEvent.entry */
    uint64_t taken;        /* the changes before this position of `outbox` have been sent to the home group */
    Oid author;            /* in home: the role that has prepared the forwarded changes; 0 = the current one */
} SessionCapture;

/* The state of the capture at a savepoint. */
typedef struct CaptureMark {
    FeedMark feed;
    bool wrote_uncaptured;
    uint64_t outbox_end, taken;
} CaptureMark;

/* Initialize the session's capture state and its hooks for the executor, and free them. */
void capture_init(Session *s);
void capture_done(Session *s);

/*
 * Returns the number of pending schema events before a DDL statement. Pass it to capture_after_definition as `before`.
 */
size_t capture_before_definition(const Session *s);

/* Writes the schema events of a DDL statement, if its status `st` is ST_OK. Returns `st`, or its own failure. */
STATUS capture_after_definition(Session *s, size_t before, Status st);

/* Saves the state of the capture for a savepoint. */
STATUS capture_mark(Session *s, CaptureMark *out_mark);

/* Discards what was captured after `mark`, at a rollback to a savepoint. */
void capture_back_to(Session *s, const CaptureMark *mark);

/* Writes the transaction's remaining events, and marks its commit as having events. No statement may run afterwards. */
STATUS capture_before_commit(Session *s);

/*
 * Writes the transaction's remaining events for PREPARE TRANSACTION, and appends its sections to the prepared `state`.
 * No statement may run afterwards.
 */
STATUS capture_before_prepare(Session *s, StrBuf *state);

/* Resets the capture at the end of a transaction, and tells the event store if events were committed. */
void capture_end(Session *s, bool committed);

/*
 * Marks the commit of a prepared transaction as having events, if it has any, and returns whether it has. Call it
 * before COMMIT PREPARED; after true, call feed_committed once that has committed.
 */
bool capture_mark_prepared(Txn *t);

/* ---- for distributed/events ---- */

/*
 * Returns whether the transaction has changes that are yet to be forwarded to the home group. It cannot commit until
 * they are.
 */
bool capture_has_outbox(const Session *s);

/*
 * Moves the oldest changes from the outbox to `out`, until that has at least `bytes` bytes or none is left. A rollback
 * to an earlier savepoint puts them back.
 */
STATUS capture_take_outbox(Session *s, size_t bytes, StrBuf *out);
enum { OUTBOX_PIECE_BYTES = 1 << 20 };

/* Calls `take` for each piece of the outbox that a claimed transaction had when `author` prepared it. */
STATUS capture_each_prepared(Ctx *cx, const Txn *t, Status (*take)(void *arg, Oid author, Str changes), void *arg);

/*
 * Captures, in the home group, changes that another group has forwarded (feed_capture_forwarded). `author` is the role
 * that has prepared them, or 0 for the current role.
 */
STATUS capture_forwarded(Session *s, Oid author, Str changes);

#endif
