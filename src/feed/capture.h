/*
 * feed/capture.h: the writing side of the event store: what one session's transactions record.
 *
 * Key idea: changes gather in a buffer, which becomes a row of rdb_event when it is full, before a savepoint and before
 * the commit. So a batch never spans a savepoint, and a rollback to one only has to empty the buffer.
 *
 * After a failure the transaction must be rolled back, at least to a savepoint.
 */
#ifndef RDB_FEED_CAPTURE_H
#define RDB_FEED_CAPTURE_H

#include "feed/feed.h"
#include "txn/commit_queue.h"

typedef struct FeedCapture FeedCapture;

/* Returns a counter that changes whenever the set of captured tables may have changed. It is 0 while no table has been
 * captured since the store was opened. */
uint64_t feed_capture_serial(Feed *f);

/* All that it points to outlives the capture. */
typedef struct CaptureEnv {
    Feed *feed;
    Ctx *cx;
    CatView *view;
    const _Atomic uint64_t *definitions;      /* changes when any session has committed DDL */
    bool *wrote_uncaptured;                   /* the transaction has changed rows without events */
    Oid (*role)(void *arg);                   /* FeedCommit.role */
    bool (*has_origin)(void *arg);            /* feed_change_has_origin */
    Status (*forward)(void *arg, Str change); /* forward.h */
    void *arg;
} CaptureEnv;

/* Creates the capture state of one session, with a copy of `env`. */
STATUS feed_capture_new(const CaptureEnv *env, FeedCapture **out_capture);
/* Frees the capture state, which may be NULL. */
void feed_capture_free(FeedCapture *c);

/* ---- changes; the caller holds a lock for writing the table ---- */

/* Sets *out_wants to whether row changes of the table must be passed to feed_capture_row. */
STATUS feed_capture_wants(FeedCapture *c, const CatRelation *rel, bool *out_wants);
/* Records an insert (`old_row` is NULL), a delete (`new_row` is NULL) or an update. The rows are physical
 * (CatColumn.physical), and may have overflow references. */
STATUS feed_capture_row(FeedCapture *c, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row,
                        Lsn lsn);
/* Records a TRUNCATE of the tables and, for those with `history`, all their rows. Call it before they are emptied.
 * `flags` may have FEED_CASCADE and FEED_RESTART_IDENTITY. */
STATUS feed_capture_truncate(FeedCapture *c, const CatRelation *const *tables, size_t n, unsigned flags);
/* Records a logical message and returns its LSN. One that is not transactional is committed at once in a transaction of
 * its own. Nothing is stored if no consumer wants the whole database. */
STATUS feed_capture_message(FeedCapture *c, bool transactional, Str prefix, Str content, Lsn *out_lsn);

/* Returns false if the transaction certainly has no event of the table or its descendants. True may be a false
 * positive. */
bool feed_capture_may_have_changed(const FeedCapture *c, Oid table);
/* Returns whether the transaction has an event with FEED_REWRITTEN for the table. */
bool feed_capture_has_rewritten(const FeedCapture *c, Oid table);

/* ---- DDL ---- */

/* Beside the flags of FEED_SCHEMA. */
enum {
    CAPTURE_ALWAYS = 0x100, /* an event also if the description stays the same */
    CAPTURE_SILENT = 0x200, /* statements that begin before the event is written record no rows of the table */
};
/* Notes that the table is about to be altered. feed_capture_settle later writes one schema event for all such calls on
 * that table. */
STATUS feed_capture_alter(FeedCapture *c, const CatRelation *rel, unsigned flags);
/* Writes the events of the tables that feed_capture_alter has noted since feed_capture_unsettled returned `from`. */
STATUS feed_capture_settle(FeedCapture *c, size_t from);
/* Returns the number of tables noted by feed_capture_alter whose events are still to be written. */
size_t feed_capture_unsettled(const FeedCapture *c);
/* Writes the event of a table that has just been created, or is about to be dropped. */
STATUS feed_capture_schema(FeedCapture *c, const CatRelation *rel, unsigned flags);
/* Invalidates the cached information on tables, after the transaction has run DDL or rolled it back. */
void feed_capture_forget(FeedCapture *c);

/* ---- savepoints and the end ---- */

/* Zeroed: the beginning of the transaction. */
typedef struct FeedMark {
    CommitNote note;
    size_t n_unsettled;
    bool said_uncaptured;
} FeedMark;
/* Writes out the buffered changes and saves the state for a savepoint. Call it before txn_savepoint. */
STATUS feed_capture_mark(FeedCapture *c, FeedMark *out_mark);
/* Discards the buffered changes and restores the state saved in `mark`. Call it after txn_rollback_to. */
void feed_capture_back_to(FeedCapture *c, const FeedMark *mark);
/* Writes the pending schema events and buffered changes before a commit or PREPARE, and returns the note for the
 * commit. out_note->n_batches is 0 if the transaction has no events. */
STATUS feed_capture_finish(FeedCapture *c, CommitNote *out_note);
/* Resets the state for the next transaction, after this one has ended or been prepared. */
void feed_capture_end(FeedCapture *c);

#endif
