/*
 * feed/consumer.h: consumers, which keep tables captured and events stored, and how they learn of new commits.
 *
 *     feed_consumer_new      capture is on for statements that begin from now on
 *     feed_consumer_start    waits for the transactions that may have written without it
 *     take a snapshot, copy or compute; P = the greater of feed_snapshot_position and feed_consumer_position
 *     read after P; feed_consumer_advance as the work is done
 *
 * Key idea: a consumer is a position. The store keeps the events of its tables above it. At max_event_store_size the
 * consumer that keeps the most is lost. A lost consumer holds nothing and captures nothing, for good.
 *
 * The store writes durable consumers in short transactions of its own, so none of this is undone by the caller's
 * rollback. They are back, capturing, before the first session after a restart. Consumers go with their database.
 * Handles are counted references, and may be used from any thread.
 */
#ifndef RDB_FEED_CONSUMER_H
#define RDB_FEED_CONSUMER_H

#include <sys/queue.h>

#include "feed/feed.h"

typedef struct FeedConsumer FeedConsumer;

/* These numbers are stored. */
typedef enum FeedConsumerKind { FEED_SLOT = 1, FEED_PROJECTION = 2, FEED_LIVE = 3, FEED_MOVE = 4 } FeedConsumerKind;

typedef struct FeedConsumerDef {
    FeedConsumerKind kind;
    /* Unique among those of its kind in all databases, at most CAT_NAME_MAX bytes. "" = none: it cannot be found. */
    const char *name;
    Oid database;
    /* With their partitions and children, present and future. None: all permanent tables of users, and messages. */
    const Oid *tables; /* For FEED_MOVE, none also means the unlogged tables, and all values as if each were named. */
    uint32_t n_tables;
    bool durable; /* otherwise it ends with its last reference */
    /*
     * Not 0: the store drops the consumer within seconds once this relation does not exist and the transaction
     * `creator` has ended. So a projection needs no code for rollback or DROP ... CASCADE.
     */
    Oid relation;
    TxnId creator;
    Str data; /* the owner's, stored with it: a slot's plugin, for example */
} FeedConsumerDef;

/* Registers a consumer; all of `def` is copied. 42710 (duplicate_object) if the name is taken. */
STATUS feed_consumer_new(Ctx *cx, Feed *f, const FeedConsumerDef *def, FeedConsumer **out_consumer);
/*
 * Waits until all other transactions that hold a lock for writing one of its tables have ended, prepared ones too. It
 * answers to cancel and finds deadlocks. The consumer's position is then the end of the log: its events are whole after
 * that, and every snapshot taken afterwards sees all up to there. A durable consumer is durable on return.
 *
 * A consumer of FEED_MOVE waits for nobody: its owner keeps out the writers of the rows that it wants.
 *
 * Writes of v->txn itself may have no events if they precede feed_consumer_new; later ones do have events. An owner
 * that has already seen some of those writes notes the end of the log at that moment, and skips the changes of that xid
 * whose FeedChange.lsn is below it.
 */
STATUS feed_consumer_start(Ctx *cx, CatView *v, FeedConsumer *c);

/* Returns a new reference to the consumer of this kind and name, or NULL if there is none. */
FeedConsumer *feed_consumer_find(Feed *f, FeedConsumerKind kind, const char *name);
/* Calls fn for each consumer, with no lock held, until it fails. fn may keep one by feed_consumer_hold. */
STATUS feed_consumer_each(Ctx *cx, Feed *f, Status (*fn)(void *arg, FeedConsumer *c), void *arg);
/* Takes another reference to the consumer and returns it. */
FeedConsumer *feed_consumer_hold(FeedConsumer *c);
/* Releases a reference, which may be NULL. A consumer that is not durable ends with its last reference. */
void feed_consumer_release(FeedConsumer *c);
/* Drops the consumer durably and frees its name. References stay valid and see it as lost. A second call does
 * nothing. */
STATUS feed_consumer_drop(Ctx *cx, FeedConsumer *c);

/* Returns the definition with which the consumer was registered. */
const FeedConsumerDef *feed_consumer_def(const FeedConsumer *c);
/* Returns the position after which events are kept for the consumer, or LSN_NONE before feed_consumer_start. After a
 * crash it may be lower than it was, never higher. */
Lsn feed_consumer_position(FeedConsumer *c);
/* Returns whether the consumer has been invalidated or dropped, so that no events are kept for it. */
bool feed_consumer_is_lost(FeedConsumer *c);
/*
 * Says that no transaction up to `position` is needed any more, even after a restart; a lower position than the
 * present one is ignored. It only writes memory. The store saves the position within seconds if it has passed a
 * commit with events, and at a clean stop. An owner that commits a position together with its results calls this after
 * that commit, and resumes from the greater of its own and feed_consumer_position.
 */
void feed_consumer_advance(FeedConsumer *c, Lsn position);
/* Saves the position of a durable consumer now, and waits until that is durable. */
STATUS feed_consumer_save(Ctx *cx, FeedConsumer *c);

/* ---- waking up ---- */

/* The owner's memory, zeroed at first. It sets `wake` and `arg`; the rest is private. */
typedef struct FeedWatch {
    /*
     * Called once for each feed_watch, on any thread, perhaps the caller's or the log's, with a lock of rank
     * RANK_ENGINE held. It must only signal: set a flag, unpark a thread, queue a connection.
     */
    void (*wake)(void *arg);
    void *arg;
    LIST_ENTRY(FeedWatch) in_feed;
    Lsn after;
    bool listed;
} FeedWatch;

/*
 * Has w->wake called as soon as a commit with events above `after` is durable, at once if there is one. It is also
 * called when a consumer is lost or dropped and when the log fails, and may be called for another database's commit.
 * No thread waits meanwhile. If the watch is already set, this only changes its position.
 */
void feed_watch(Feed *f, FeedWatch *w, Lsn after);
/* Cancels the watch, if it is set. On return `wake` is not running and will not be called. Do not call it from
 * `wake`. */
void feed_unwatch(Feed *f, FeedWatch *w);

#endif
