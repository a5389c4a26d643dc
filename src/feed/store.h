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

/*
 * After catalog_open and before the first session. It writes nothing, and brings the durable consumers
 * back. *out_feed is set after a failure too, if it has to be stopped and freed.
 */
STATUS feed_open(Ctx *cx, const FeedConfig *config, Feed **out_feed);
/*
 * A follower's store can be read, but has no consumers and writes nothing. This makes it a leader's, as feed_open would. It is
 * called after txn_promote and before any transaction writes.
 */
STATUS feed_lead(Ctx *cx, Feed *f);
/* On a follower, after each replayed commit. It takes no lock unless somebody watches. */
void feed_replayed(Feed *f);
/* After the last session and before txn_close. A `clean` stop saves the queue and the consumers. NULL is allowed. */
void feed_stop(Feed *f, bool clean);
void feed_free(Feed *f); /* after txn_close */
void feed_set_max_bytes(Feed *f, uint64_t max_bytes);

/* Other tables may be captured from now on. Starts the background thread if it is not running. */
STATUS feed_activate(Ctx *cx, Feed *f);
/* To be called after the commit of a transaction with events, with no lock held. */
void feed_committed(Feed *f);
/*
 * For a repair that has changed rows without events: gives up all events so far, so that every consumer is lost and every
 * earlier position is refused. It writes nothing if the store is not in use. Afterwards the Feed can only be freed.
 */
STATUS feed_start_over(Ctx *cx, Feed *f, bool *out_was_in_use);
/* One round of the background thread's work, to its end, by the calling thread. */
STATUS feed_tidy(Ctx *cx, Feed *f);

/*
 * Sets the table's own `history` in the view's transaction; 0 removes it. The caller holds ACCESS EXCLUSIVE on the table
 * and its descendants, marks them as changed, and has called feed_activate.
 */
STATUS feed_set_history(Ctx *cx, Feed *f, CatView *v, Oid table, int64_t window_us);
/* The table's own window, whatever its ancestors have. */
STATUS feed_own_window(Ctx *cx, CatView *v, Oid table, int64_t *out_window_us);
/* For CREATE DATABASE: the copies of the template's tables have its windows, and no events. */
STATUS feed_copy_database(Ctx *cx, Feed *f, CatView *v, Oid from, Oid to);
STATUS feed_drop_database(Ctx *cx, CatView *v, Oid database);

typedef struct FeedStats {
    uint64_t bytes, max_bytes; /* of the stored batches and commits, before compression */
    Lsn kept_after, last;
    uint64_t queued; /* commits that are not stored yet */
    uint64_t consumers;
    uint64_t commits, written_bytes, consumers_lost; /* since the store was opened */
} FeedStats;
FeedStats feed_stats(Feed *f);

#endif
