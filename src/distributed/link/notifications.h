/*
 * distributed/link/notifications.h: notifications on their way between groups, in messages of a bounded size.
 *
 * A participant sends a few with its answer, and more in messages of STEP_NOTIFICATIONS ahead of the answer. The
 * coordinator keeps those with the request, because they become its transaction's only when it reads the answer.
 */
#ifndef RDB_DISTRIBUTED_LINK_NOTIFICATIONS_H
#define RDB_DISTRIBUTED_LINK_NOTIFICATIONS_H

#include "distributed/link/link_int.h"
#include "distributed/link/participant_int.h"

/*
 * Takes the notifications out of the session's transaction, and encodes them as messages that begin with the byte `kind`.
 * It calls `send` for each full message, and leaves the last, which may have none, in the empty buffer `io_message`.
 */
STATUS notifications_encode(Session *s, uint8_t kind, Status (*send)(void *arg, Str message), void *arg,
                            StrBuf *io_message);

/* Adds the notifications of such a message, after its first byte, to the batch. */
STATUS notifications_decode(Ctx *cx, WireReader *r, struct NotifyBatch *batch);

/* Sends the notifications of the participant's transaction, if they are too many for an answer. */
STATUS participant_send_notifications(Ctx *cx, Participant *p);

/* Returns whether the link's inbox holds a message of STEP_NOTIFICATIONS. */
bool link_has_notifications(const Link *link);

/* Moves that message to the request that is underway, or drops it if nobody waits for the answer. */
STATUS link_keep_notifications(Ctx *cx, Link *link);

/* Adds the notifications that the request keeps to the session's transaction, and frees them. */
STATUS link_pass_on_notifications(Request *r);

/* Frees the notifications that the request keeps. */
void link_drop_notifications(Request *r);

#endif
