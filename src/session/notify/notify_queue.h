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
 * The invariants A1 to A5 are in README.md.
 */
#ifndef RDB_SESSION_NOTIFY_NOTIFY_QUEUE_H
#define RDB_SESSION_NOTIFY_NOTIFY_QUEUE_H

#include "session/core.h"

typedef struct NotifyQueue NotifyQueue; /* of one database */
typedef struct NotifyChannel NotifyChannel;

/* It belongs to its transaction until the commit point; from then on the queue's mutex guards it. */
typedef struct Notification {
    Named named;               /* by `text`, in its transaction's table of duplicates */
    struct Notification *next; /* in its channel */
    uint64_t serial;           /* its place in the commit order, from 1 */
    Lsn gate;
    int32_t pid;
    uint32_t unread; /* by so many subscriptions */
    uint32_t bytes;  /* allocated */
    char text[];     /* one string: a byte with the length of the channel's name, that name, the payload */
} Notification;

/* The notifications of one transaction. */
typedef struct NotifyBatch {
    VEC(Notification *) items;
    size_t admitted_bytes;
    Lsn gate;
    NotifyQueue *queue;
    struct NotifyBatch *next; /* among those that have arrived */
} NotifyBatch;

/* One listener on one channel. The queue's mutex guards all of it. */
typedef struct NotifySubscription {
    struct NotifyListener *listener;
    NotifyChannel *channel;
    Notification *cursor;                    /* the next to be read; NULL: it has caught up */
    size_t heap_index;                       /* with a cursor: its place in the listener's `behind` */
    struct NotifySubscription *next, **link; /* without: its place in the channel's `caught_up` */
} NotifySubscription;

/* A session as the queue of its database knows it. */
typedef struct NotifyListener {
    int32_t pid;
    void (*wake)(void *owner); /* SessionOptions.notified */
    void *owner;
    NotifyQueue *queue;
    /* Written under the queue's mutex. */
    size_t n_subscriptions;
    VEC(NotifySubscription *) behind; /* a binary min-heap by the cursors' serial numbers */
    _Atomic uint64_t oldest;          /* the serial number at its top; 0: there is nothing to read */
    /* Publishers wake listeners after they have released the mutex. */
    _Atomic bool wake_pending; /* it is on a publisher's list, by `next_to_wake` */
    struct NotifyListener *next_to_wake;
    _Atomic uint32_t pins; /* publishers that may still touch it */
} NotifyListener;

/* NULL: no memory. The lengths are within the limits of SessionNotification. */
Notification *notification_new(NotifyHub *hub, int32_t pid, Str channel, Str payload);
void notification_free(NotifyHub *hub, Notification *n);

/* `l` is zero but for pid, wake and owner. False: no memory. */
MUST_CHECK bool notify_attach(NotifyHub *hub, Oid database, NotifyListener *l);
/* It has no subscriptions left. Afterwards nobody wakes it. */
void notify_detach(NotifyListener *l);

/* The listener gets what is published on the channel from now on. False: no memory. */
MUST_CHECK bool notify_subscribe(NotifyListener *l, const char *channel, NotifySubscription *out);
/* Drops what it has not read. */
void notify_unsubscribe(NotifySubscription *sub);
/* The listener's oldest notification, which may leave the engine when *out_gate is durable. False: there is none. */
MUST_CHECK bool notify_take(NotifyListener *l, SessionNotification *out, Lsn *out_gate);

/* Reserves room in the queue for the batch. False: the queue is full. */
MUST_CHECK bool notify_batch_admit(NotifyBatch *b);
/* Gives the room back, if any is still reserved. */
void notify_batch_withdraw(NotifyBatch *b);
/* Takes the batch's place in the order. A TxnCommitHook: it neither waits nor allocates. */
void notify_batch_arrive(void *batch, uint64_t commit_ts, Lsn gate);
/* Moves all batches that have arrived to their channels, which leaves them empty, and wakes the listeners. */
void notify_publish(NotifyQueue *q);

/* The share of the limit that is in use, from 0 to 1. */
double notify_hub_usage(NotifyHub *hub);
/* The pid of the listener with the oldest unread notification; 0 = none. It visits all listeners. */
int32_t notify_hub_slowest(NotifyHub *hub);

#endif
