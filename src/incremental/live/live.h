/*
 * incremental/live/live.h: live queries: the rows of a query, and from then on what is added to them and removed.
 *
 * Key idea: the consumer pulls. Each live_step is one read-only transaction that brings the result to the newest
 * position, so a slow consumer gets fewer and larger deltas, and nothing is queued for it. The rows of an event wait in
 * a temporary file beyond work_mem, and hold no snapshot and no lock.
 *
 *      live_open ---> live_step ---> LIVE_SNAPSHOT, LIVE_DELTA ---> live_row ... until ST_END
 *                       ^  |  ^                                        |
 *                       |  |  `----------------------------------------'
 *     `wake`, or wait_us|  v
 *                     LIVE_NOTHING
 *
 * Invariants
 *  Q1  The last snapshot with the deltas behind it equals the query at the position of each event, as a multiset.
 *  Q2  Every step obeys the privileges and policies that the session's role has at that time.
 *  Q3  No event is returned before all that it shows is durable.
 *
 * A Live belongs to its session's thread. The session is outside a transaction, and runs nothing else until live_close.
 * After a failure the error is session_error, and the Live can only be closed.
 */
#ifndef RDB_INCREMENTAL_LIVE_LIVE_H
#define RDB_INCREMENTAL_LIVE_LIVE_H

#include "session/session.h"

typedef struct Live Live;

typedef struct LiveOptions {
    Str query; /* one SELECT that changes and locks nothing; copied */
    /*
     * The position of the last event that the consumer has applied, which the caller has checked to be of this history;
     * LSN_NONE: there is none. Where the query cannot resume from it, the first event is a snapshot.
     */
    Lsn after;
    uint64_t wording; /* of that event; 0: it is not known */
    /*
     * Another live_step is due. Called from any thread, also during a step, and never after live_close has returned.
     * It must not block, nor call the session or the Live.
     */
    void (*wake)(void *owner);
    void *owner;
} LiveOptions;

typedef enum LiveKind {
    LIVE_NOTHING,
    LIVE_SNAPSHOT, /* replaces all that the consumer has; it may also follow deltas, as after DDL */
    LIVE_DELTA,    /* never empty */
} LiveKind;

typedef struct LiveEvent {
    LiveKind kind;
    Lsn lsn;          /* the position that the result has reached; of LIVE_NOTHING too, once there is one */
    uint64_t wording; /* with it: a hash of the query and of the names and settings that its rows depend on */
    uint64_t n_added, n_removed; /* the rows of a snapshot count as added */
    int64_t wait_us;             /* LIVE_NOTHING: step again after so long even without `wake`; 0 = only after `wake` */
} LiveEvent;

/*
 * Checks the query and the role's privileges, and starts to capture its tables, for which it waits until their current
 * writers have ended. Fails as the query would, and with 25006 if it changes or locks rows, 0A000 if it is no SELECT.
 */
STATUS live_open(Session *s, const LiveOptions *options, Live **out_live);
/* Computes the next event; it may wait for locks and for the log. Rows of the event before that are unread are dropped. */
STATUS live_step(Live *live, LiveEvent *out_event);
/* Reads the next row of the event: first the n_added, then the n_removed, and then it returns ST_END. A row is a JSON
 * object without line ends, with values as to_json writes them, and is valid until the next call. A row is removed by
 * the text it was added with. Fails with 42501 if the role has lost a privilege since the step. */
STATUS live_row(Live *live, Str *out_json);
/* Ends the live query and frees it; it may be NULL. Call it before session_close. */
void live_close(Live *live);

#endif
