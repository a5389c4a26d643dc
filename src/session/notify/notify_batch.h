/*
 * session/notify/notify_batch.h: the notifications of one transaction, until it commits.
 *
 * The newest are in memory, where a hash table drops duplicates at once. When they take too much, they are appended to
 * the batch's file and the table begins anew. So the file may have duplicates, until notify_batch_make_distinct.
 */
#ifndef RDB_SESSION_NOTIFY_NOTIFY_BATCH_H
#define RDB_SESSION_NOTIFY_NOTIFY_BATCH_H

#include <sys/queue.h>

#include "session/notify/notify_file.h"

typedef struct NotifyQueue NotifyQueue; /* of one database */
typedef struct NotifyChannel NotifyChannel;

/* It belongs to its transaction until the commit point; from then on the queue's mutex guards it. */
typedef struct Notification {
    union {
        Named named;                        /* by `text`, in its transaction's table of duplicates */
        TAILQ_ENTRY(Notification) in_queue; /* once it is published */
    };
    NotifyChannel *channel;
    struct Notification *next; /* in its channel */
    uint64_t serial;           /* its place in the commit order, from 1 */
    Lsn gate;
    int32_t pid;
    uint32_t unread;       /* by so many subscriptions */
    uint32_t files_before; /* NotifyQueue.files_published when it was published */
    uint32_t text_bytes;
    char text[]; /* see notify_file.h */
} Notification;

static inline size_t notification_bytes(const Notification *n)
{
    return sizeof *n + n->text_bytes;
}

void notification_free(NotifyHub *hub, Notification *n);

typedef struct NotifyBatch {
    NotifyHub *hub;
    int32_t pid;
    NotifyPosition end;
    NotifyFile *file;          /* NULL: all are in `items` */
    VEC(Notification *) items; /* those after the file's */
    NameTable distinct;        /* the same, by text */
    size_t item_bytes;
    size_t role_bytes; /* of those, what items.budget is charged as well, because its role has a limit */
    /* From notify_batch_admit on (notify_queue.h): */
    NotifyQueue *queue; /* NULL: it is not admitted, or has been published */
    Lsn gate;
    struct NotifyBatch *next; /* among those that have arrived */
} NotifyBatch;

typedef Status NotifyVisit(void *arg, Str channel, Str payload);

/* Initializes an empty batch of the sender `pid`, and allocates nothing. */
void notify_batch_init(NotifyBatch *b, NotifyHub *hub, Budget *budget, int32_t pid);
/* Frees all that the batch holds, and leaves it empty and usable. It must not be admitted. */
void notify_batch_clear(NotifyBatch *b);
/*
 * Appends a notification whose lengths are within the limits of SessionNotification. Fails with 54000 if the batch alone
 * is more than the queue's files can hold.
 */
STATUS notify_batch_add(Ctx *cx, NotifyBatch *b, Str channel, Str payload);
/* Discards the notifications that were added since `end` was this position. It does no I/O but to remove the file. */
void notify_batch_back_to(NotifyBatch *b, NotifyPosition position);
/* Moves all notifications from memory to the file. */
STATUS notify_batch_spill(Ctx *cx, NotifyBatch *b);
/* Removes the duplicates that are left. Afterwards no position but the first is valid. It heeds interrupts. */
STATUS notify_batch_make_distinct(Ctx *cx, NotifyBatch *b);
/* Calls `fn` for each notification in order, until it fails. */
STATUS notify_batch_each(Ctx *cx, const NotifyBatch *b, NotifyVisit *fn, void *arg);

#endif
