/*
 * feed/reader.h: reads committed transactions and their changes from the event store, in commit order.
 *
 *     while (feed_next_commit(cx, v, r, &commit) == ST_OK && commit != NULL)
 *         while (feed_next_change(cx, v, r, &change) == ST_OK && change != NULL)
 *
 * Key idea: a reader is only a place in the store and a copy of one batch of changes (about 64 KiB, or one large row).
 * Between two calls it holds no snapshot, lock or event. So its owner may stop after any change for any time, end the
 * transaction, and go on with another view of the same database, on another thread. If events that the reader has yet
 * to deliver are removed meanwhile, the next call fails with 72000 (snapshot_too_old): there is never a silent gap.
 * After any failure the reader can only be freed.
 *
 * A reader checks no privileges: see session/feed/feeds.h.
 */
#ifndef RDB_FEED_READER_H
#define RDB_FEED_READER_H

#include "feed/consumer.h"

typedef struct FeedReader FeedReader;

typedef struct FeedQuery {
    /*
     * Changes of these tables and of their partitions and children; copied. With none: all permanent tables of the
     * view's database and its messages, which needs a consumer of the whole database.
     */
    const Oid *tables;
    uint32_t n_tables;
    Lsn after; /* LSN_NONE: all that is whole for every table; with a consumer, from its position */
    Lsn until; /* the last position to deliver; LSN_NONE: no end */
    /*
     * A consumer guarantees that the events after its position are whole; it must outlive the reader. Without a
     * consumer, or before its position, each table needs `history` (55000) that is whole after `after` (72000).
     */
    FeedConsumer *consumer;
    /*
     * Also deliver commits that are visible but not yet durable, and raise the gate of the reading transaction to them.
     * For readers whose results leave through a transaction: as_of, undo, projections.
     */
    bool visible;
    bool truncated_rows; /* deliver FEED_TRUNCATED_ROW */
} FeedQuery;

/* Creates a reader for the query, charged to cx->budget. Fails with 55000 or 72000 as FeedQuery describes, and with
 * 72000 if `after` lies beyond the end of the log. */
STATUS feed_reader_new(Ctx *cx, Feed *f, CatView *v, const FeedQuery *query, FeedReader **out_reader);
/* Frees the reader, which may be NULL. */
void feed_reader_free(FeedReader *r);

/*
 * Goes to the next transaction that has a change for this reader, skipping what is left of the present one. *out_commit
 * is valid until the next call of this function. NULL: there is none now; call again after feed_watch has fired.
 */
STATUS feed_next_commit(Ctx *cx, CatView *v, FeedReader *r, const FeedCommit **out_commit);
/* Reads the transaction's next change, or NULL after its last. The change, its values and its description are valid
 * until the next call of this function or feed_next_commit; compare FeedTable.id, not the pointer. */
STATUS feed_next_change(Ctx *cx, CatView *v, FeedReader *r, const FeedChange **out_change);

/* Returns the position up to which all transactions have been delivered completely or had nothing for the reader. After
 * feed_next_commit has given NULL it is the durable end of the log (at most `until`), so it may be sent in a keepalive,
 * used as a cursor, and passed to feed_watch and feed_consumer_advance. */
Lsn feed_reader_position(const FeedReader *r);
/* Returns whether the session that made the change last read had a replication origin at its transaction's first
 * change. */
bool feed_change_has_origin(const FeedReader *r);

typedef struct FeedTransaction {
    FeedCommit commit;
    bool wrote_uncaptured; /* it also changed rows of a permanent table without events */
} FeedTransaction;

/* Creates a reader at the start of the committed transaction `xid` of the view's database; feed_next_change then
 * delivers all its changes, including FEED_TRUNCATED_ROW. *out_reader is NULL if the store has no events of it: it is
 * unknown, running or rolled back, changed no captured table, or is no longer kept. */
STATUS feed_reader_of(Ctx *cx, Feed *f, CatView *v, TxnId xid, FeedTransaction *out_transaction,
                      FeedReader **out_reader);

#endif
