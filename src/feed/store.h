/*
 * feed/store.h: opening and closing the event store, what DDL does to it, and how full it is.
 */
#ifndef RDB_FEED_STORE_H
#define RDB_FEED_STORE_H

#include "feed/feed.h"

typedef struct FeedConfig {
    Budget *budget;
    Log *log;
    Catalog *catalog;
    bool background; /* a thread stores commits and removes events; otherwise committers do, now and then */
    bool follows;    /* replay changes its tables and fills the commit queue, until feed_lead */
    uint64_t max_bytes;
} FeedConfig;

/* Opens the event store and restores its durable consumers, without writing. Call it after catalog_open and before the
 * first session. *out_feed is set after a failure too, if it has to be stopped and freed. */
STATUS feed_open(Ctx *cx, const FeedConfig *config, Feed **out_feed);
/* Turns a follower's store, which is read-only and has no consumers, into a leader's, as feed_open would open it. Call
 * it after txn_promote and before any transaction writes. */
STATUS feed_lead(Ctx *cx, Feed *f);
/* Notifies the watches on a follower after each replayed commit. It takes no lock unless there is a watch. */
void feed_replayed(Feed *f);
/* Stops the background thread and, if `clean`, saves the commit queue and the consumers. Call it after the last session
 * and before txn_close. `f` may be NULL. */
void feed_stop(Feed *f, bool clean);
/* Frees the store, which may be NULL. Call it after txn_close. */
void feed_free(Feed *f);
/* Sets the size limit of the store (max_event_store_size). */
void feed_set_max_bytes(Feed *f, uint64_t max_bytes);

/* Announces that more tables may be captured from now on, and starts the background thread if it is not running. Fails
 * with 25006 on a follower. */
STATUS feed_activate(Ctx *cx, Feed *f);
/* Notifies the watches after the commit of a transaction with events. Without a background thread it may also run a
 * round of maintenance. Call it with no lock held. */
void feed_committed(Feed *f);
/* Gives up all events so far, after a repair has changed rows without events: every consumer is lost and every earlier
 * position is refused. It writes nothing if the store is not in use. Afterwards the Feed can only be freed. */
STATUS feed_start_over(Ctx *cx, Feed *f, bool *out_was_in_use);
/* Runs the background thread's work (storing commits, removing events) to completion in the calling thread. */
STATUS feed_tidy(Ctx *cx, Feed *f);

/*
 * Sets the table's own `history` in the view's transaction; 0 removes it. The caller holds ACCESS EXCLUSIVE on the table
 * and its descendants, marks them as changed, and has called feed_activate.
 */
STATUS feed_set_history(Ctx *cx, Feed *f, CatView *v, Oid table, int64_t window_us);
/* Reads the `history` that is set on the table itself, ignoring its ancestors; it is 0 if there is none. */
STATUS feed_own_window(Ctx *cx, CatView *v, Oid table, int64_t *out_window_us);
/* Copies the history windows of the template's tables, but no events, for CREATE DATABASE. */
STATUS feed_copy_database(Ctx *cx, Feed *f, CatView *v, Oid from, Oid to);
/* Deletes the history windows of all tables of a database. */
STATUS feed_drop_database(Ctx *cx, CatView *v, Oid database);

typedef struct FeedStats {
    uint64_t bytes, max_bytes; /* of the stored batches and commits, before compression */
    Lsn kept_after, last;
    uint64_t queued; /* commits that are not stored yet */
    uint64_t consumers;
    uint64_t commits, written_bytes, consumers_lost; /* since the store was opened */
} FeedStats;
/* Returns the store's current size, positions and counters. */
FeedStats feed_stats(Feed *f);

#endif
