/*
 * incremental/projection/projection_int.h: what the files of this folder share. Private.
 */
#ifndef RDB_INCREMENTAL_PROJECTION_PROJECTION_INT_H
#define RDB_INCREMENTAL_PROJECTION_PROJECTION_INT_H

#include "catalog/objects/projection.h"
#include "session/core.h"
#include "incremental/delta/delta.h"
#include "session/feed/feeds.h"
#include "incremental/projection/projection.h"

/* ---- view_rows.c: the rows of the view, and where each of them is ---- */

typedef struct ViewRows {
    Session *session;
    Frame *frame;
    const CatRelation *view;
    RowType type;
    Plan *insert, *delete; /* NULL until they are needed */
    Source *insert_text, *delete_text;
    Arena arena; /* of `pending` */
    RowSpool pending;
    StrBuf key;
    uint64_t n_added, n_removed;
} ViewRows;

/* In statements of the frame, the view is called "projection", and rows on their way into it "added". */
enum { VIEW_NAMES = 2 };
/* Fills in the two names by which the maintenance statements refer to the view and to the added rows. */
void view_names(const CatRelation *view, BindGiven out_names[VIEW_NAMES]);
/* Plans one statement in the frame. Both results are the caller's to release, also after a failure. */
STATUS view_plan(Session *s, Frame *frame, const char *sql, Source **out_source, Plan **out_plan);

/* Prepares to change the rows of the view with statements in `frame`. */
STATUS view_rows_open(Session *s, Frame *frame, const CatRelation *view, ViewRows *out_rows);
/* Frees the plans and any rows not yet flushed. Call it also after view_rows_open has failed. */
void view_rows_close(ViewRows *rows);
/* Buffers `weight` copies of a row, which view_rows_flush inserts at the latest. It is a DeltaSink.take whose `arg` is
 * the ViewRows. */
Status view_rows_add(void *arg, RowValues values, int64_t weight);
/* Inserts the buffered rows into the view, and records where they are. */
STATUS view_rows_flush(ViewRows *rows);
/* Applies a bag of changes to the view, deletions first. Returns ST_RETRY if a row to be removed is not there. */
STATUS view_rows_change(ViewRows *rows, const RowMap *change);
/* Deletes all rows and all state. */
STATUS view_rows_clear(ViewRows *rows);

/* ---- function_stamp.c ---- */

/* Mixes the definition of a user's function into the hash, and those of the users' functions that its body names. */
STATUS function_stamp(Session *s, Oid function, uint64_t *io_hash);

/* ---- maintain.c ---- */

/* Returns a new reference to the consumer of a projection, or NULL. */
FeedConsumer *projection_consumer(Engine *e, Oid database, Oid view);
/* Returns whether `c` is the consumer that has retained the projection's events since its stored position. */
bool projection_is_held_by(const CatProjection *p, FeedConsumer *c);
/* Finds the first commit in (after, until] that concerns the consumer. *out_commit is all zero if there is none. */
STATUS projection_next_commit(Session *s, FeedConsumer *c, Lsn after, Lsn until, FeedCommit *out_commit);

typedef enum PassOutcome {
    PASS_UNCHANGED,
    PASS_UPDATED,
    PASS_REBUILT,
    PASS_FAILED,
    PASS_FAILED_AGAIN,
    PASS_ABSENT,
    PASS_PAUSED
} PassOutcome;
typedef struct Pass {
    PassOutcome outcome;    /* PASS_ABSENT: the view does not exist, or is not maintained */
    FeedConsumer *consumer; /* a reference, also after a failure; NULL = none */
    Lsn position;           /* to which it may advance after the commit */
    uint64_t n_rows;        /* that were added or removed */
} Pass;
/*
 * Brings a projection up to date in the session's transaction, or marks it as failed. Unless `is_thorough`, it looks at
 * the query only if there are events. It fails for what is worth another try: locks, interrupts and, unless
 * `is_overdue`, a lack of resources.
 */
STATUS projection_pass(Session *s, Oid view, bool is_thorough, bool is_overdue, Pass *out_pass);

/* ---- hub.c ---- */

/* Has a worker look at the view soon. While `creator` runs, the view or its database may not be visible yet. */
STATUS projections_note(Ctx *cx, Engine *e, Oid database, Oid view, TxnId creator);
/* Requests a pass over the view, and waits until one that began after this call has committed. */
STATUS projections_await(Session *s, Oid view);

#endif
