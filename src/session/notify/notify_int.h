/*
 * session/notify/notify_int.h: a transaction's side of LISTEN and NOTIFY (notify.c).
 */
#ifndef RDB_SESSION_NOTIFY_NOTIFY_INT_H
#define RDB_SESSION_NOTIFY_NOTIFY_INT_H

#include "session/session.h"

typedef struct SessionNotify SessionNotify;

/* Executes LISTEN, which takes effect when the transaction commits. */
STATUS notify_listen(Session *s, Str channel);

/*
 * Executes UNLISTEN, which takes effect when the transaction commits. A `channel` whose p is NULL means all channels.
 */
STATUS notify_unlisten(Session *s, Str channel);

/*
 * Executes NOTIFY: queues a notification, which is sent when the transaction commits. Fails with 22023 for an invalid
 * channel name or too long a payload.
 */
STATUS notify_send(Session *s, Str channel, Str payload);

/* Calls fn for the channels that the session listens on, oldest first, until it fails. */
STATUS notify_each_channel(Session *s, Status (*fn)(void *arg, Str channel), void *arg);

/* Returns whether the transaction has run LISTEN, UNLISTEN or NOTIFY. */
bool notify_is_pending(const Session *s);

/* A place among a transaction's notifications: how many come before it, and their size in a file. */
typedef struct NotifyPosition {
    uint64_t count, bytes;
} NotifyPosition;

typedef struct NotifyMark {
    size_t n_actions;
    NotifyPosition sent;
} NotifyMark;

/* Returns the numbers of the transaction's pending actions and notifications, for a savepoint. */
NotifyMark notify_mark(const Session *s);

/* Discards the LISTEN, UNLISTEN and NOTIFY commands since `mark`. */
void notify_back_to(Session *s, NotifyMark mark);

/* Removes the duplicates among notifications that have spilled. No rollback to a savepoint may follow. */
STATUS notify_make_distinct(Session *s);

/*
 * Subscribes to the transaction's new channels, and reserves room for its notifications. Fails with 54000 if the queue
 * is full. The session must have own->notify, and no statement may run until notify_end.
 */
STATUS notify_before_commit(Session *s);

/*
 * Publishes the transaction's notifications and applies its LISTEN and UNLISTEN if it has committed; otherwise it
 * discards them. The session must have own->notify.
 */
void notify_end(Session *s, bool committed);

/* Ends all subscriptions of a session that closes, and frees its state. */
void notify_done(Session *s);

#endif
