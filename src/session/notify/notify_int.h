/*
 * session/notify/notify_int.h: a transaction's side of LISTEN and NOTIFY (notify.c).
 */
#ifndef RDB_SESSION_NOTIFY_NOTIFY_INT_H
#define RDB_SESSION_NOTIFY_NOTIFY_INT_H

#include "session/session.h"

typedef struct SessionNotify SessionNotify;
/* All three take effect when the transaction commits. */
STATUS notify_listen(Session *s, Str channel);
STATUS notify_unlisten(Session *s, Str channel);          /* p NULL: all */
STATUS notify_send(Session *s, Str channel, Str payload); /* 22023 */
/* Calls fn for the channels that the session listens on, oldest first, until it fails. */
STATUS notify_each_channel(Session *s, Status (*fn)(void *arg, Str channel), void *arg);
/* Has the transaction run any of the three? */
bool notify_is_pending(const Session *s);
typedef struct NotifyMark {
    size_t n_actions, n_sent;
} NotifyMark;
NotifyMark notify_mark(const Session *s);
void notify_back_to(Session *s, NotifyMark mark);
/* These two are for sessions that have own->notify. No statement may run between them. 54000: the queue is full. */
STATUS notify_before_commit(Session *s);
void notify_end(Session *s, bool committed);
void notify_done(Session *s); /* with the session */

#endif
