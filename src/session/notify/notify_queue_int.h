/*
 * session/notify/notify_queue_int.h: a database's queue, as notify_queue.c and notify_eviction.c share it.
 */
#ifndef RDB_SESSION_NOTIFY_NOTIFY_QUEUE_INT_H
#define RDB_SESSION_NOTIFY_NOTIFY_QUEUE_INT_H

#include "session/notify/notify_queue.h"

/* It exists while it has subscriptions. */
struct NotifyChannel {
    Named named;
    char name[NOTIFY_CHANNEL_BYTES];
    uint32_t n_subscriptions;
    NotifySubscription *caught_up;
    Notification *newest;       /* NULL: all have caught up */
    Notification *after_prefix; /* used by notify_replace_prefix_locked */
};

/* It exists while sessions are attached to it. */
struct NotifyQueue {
    NotifyHub *hub;
    Oid database;
    uint32_t n_attached;            /* under the hub's mutex */
    _Atomic(NotifyBatch *) arrived; /* committed and not yet published, newest first */
    _Atomic size_t memory_bytes;    /* of `notifications`; written under the mutex */
    Mutex mutex;                    /* guards the fields below and all that they lead to */
    NameTable channels;
    LIST_HEAD(, NotifyListener) listeners;    /* those with subscriptions */
    TAILQ_HEAD(, Notification) notifications; /* those in memory, by serial number */
    Notification *next_to_evict;              /* while an eviction copies them */
    uint32_t files_admitted;                  /* batches in files that may still be published */
    uint32_t files_published;
};

/* Returns the queue with the most bytes in memory, which stays until notify_queue_release. NULL: none has any. */
NotifyQueue *notify_hub_fullest(NotifyHub *hub);
void notify_queue_release(NotifyQueue *q);

/*
 * Frees the notifications up to `last_serial`, and gives the listeners that have not read them all a reference to
 * `file`, which must hold them. Returns false, having changed nothing, without memory.
 */
MUST_CHECK bool notify_replace_prefix_locked(NotifyQueue *q, NotifyFile *file, uint64_t last_serial);

/*
 * Moves some of the oldest notifications of the fullest queue to a file, or waits a moment for the thread that does.
 * Returns ST_END if no queue has any in memory, and fails with 54000 if the files are at their limit.
 */
STATUS notify_evict(Ctx *cx, NotifyHub *hub);

#endif
