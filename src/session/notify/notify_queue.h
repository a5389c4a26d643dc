/*
 * session/notify/notify_queue.h: carries notifications from committing transactions to listening sessions. Private to session.
 *
 * Key idea: the order of notifications is fixed at the commit point, by pushing the transaction's batch on a lock-free list; all other
 * work is done before (what can fail) or after it (what takes time). Each channel is a list of notifications, each subscription a cursor
 * into that list, and a listener merges its subscriptions by serial number. So a notification is stored once, publishing it allocates
 * nothing, and a listener is neither woken by the channels of others nor keeps their notifications in memory.
 *
 *     notify_batch_admit -> (commit point) notify_batch_arrive -> notify_publish -> notify_take, once by each subscriber
 *                        `-> (the commit fails) notify_batch_withdraw
 *
 * Notifications that are not in memory are in files, each with a range of serial numbers of its own: a large batch, or the
 * oldest of a queue (notify_eviction.c). A listener holds a reference to each file that may have something for it, and
 * reads it through in its turn.
 *
 * The invariants A1 to A6 are in README.md.
 */
#ifndef RDB_SESSION_NOTIFY_NOTIFY_QUEUE_H
#define RDB_SESSION_NOTIFY_NOTIFY_QUEUE_H

#include "session/notify/notify_batch.h"

/* One listener on one channel. The queue's mutex guards all of it. */
typedef struct NotifySubscription {
    struct NotifyListener *listener;
    NotifyChannel *channel;
    uint64_t first_serial;                   /* it gets no earlier notification; never changes */
    Notification *cursor;                    /* the next to be read from memory; NULL: it has caught up */
    size_t heap_index;                       /* with a cursor: its place in the listener's `behind` */
    struct NotifySubscription *next, **link; /* without: its place in the channel's `caught_up` */
} NotifySubscription;

/* A session as the queue of its database knows it. */
typedef struct NotifyListener {
    int32_t pid;
    void (*wake)(void *owner); /* SessionOptions.notified */
    void *owner;
    /* Returns its subscription to the channel, or NULL. It runs on the listener's thread. */
    const NotifySubscription *(*find)(const struct NotifyListener *l, const char *channel);
    NotifyQueue *queue;
    /* Written under the queue's mutex. */
    size_t n_subscriptions;
    VEC(NotifySubscription *) behind; /* a binary min-heap by the cursors' serial numbers */
    VEC(NotifyFile *) files;          /* a binary min-heap by their serial numbers */
    _Atomic uint64_t oldest;          /* the least serial number at their tops; 0: there is nothing to read */
    ChannelFilter channels;           /* those that it has subscribed to since it last had none */
    LIST_ENTRY(NotifyListener) in_queue;
    /* Only the listener's thread uses these. */
    uint64_t last_serial; /* of the last notification that it has taken */
    NotifyReader reader;  /* of the top of `files`; reader.file is NULL until it begins to read that */
    /* Publishers wake listeners after they have released the mutex. */
    _Atomic bool wake_pending; /* it is on a publisher's list, by `next_to_wake` */
    struct NotifyListener *next_to_wake;
    _Atomic uint32_t pins; /* publishers that may still touch it */
} NotifyListener;

/* `l` is zero but for pid, wake, owner and find. False: no memory. */
MUST_CHECK bool notify_attach(NotifyHub *hub, Oid database, NotifyListener *l);
/* It has no subscriptions left. Afterwards nobody wakes it. */
void notify_detach(NotifyListener *l);

/* The listener gets what is published on the channel from now on. False: no memory. */
MUST_CHECK bool notify_subscribe(NotifyListener *l, const char *channel, NotifySubscription *out);
/* Drops what it has not read. */
void notify_unsubscribe(NotifySubscription *sub);
/*
 * Takes the listener's oldest notification, which may leave the engine when *out_gate is durable. Returns ST_END if there
 * is none. Only reading a file can fail, and only that heeds interrupts; the next call goes on at the same place.
 */
STATUS notify_take(Ctx *cx, NotifyListener *l, SessionNotification *out, Lsn *out_gate);

/* Reserves room in the queue for a batch that is not empty and has no duplicates. Fails with 54000 if it is full. */
STATUS notify_batch_admit(Ctx *cx, NotifyBatch *b, NotifyQueue *q);
/* Gives the room back, if any is still reserved. */
void notify_batch_withdraw(NotifyBatch *b);
/* Takes the batch's place in the order. A TxnCommitHook: it neither waits nor allocates. */
void notify_batch_arrive(void *batch, uint64_t commit_ts, Lsn gate);
/* Moves all batches that have arrived to their channels, which ends their admission, and wakes the listeners. */
void notify_publish(NotifyQueue *q);

/* The share of the limit that is in use, from 0 to 1. */
double notify_hub_usage(NotifyHub *hub);
/* The pid of the listener with the oldest unread notification; 0 = none. It visits all listeners. */
int32_t notify_hub_slowest(NotifyHub *hub);

#endif
