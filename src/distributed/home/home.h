/*
 * distributed/home/home.h: advisory locks, LISTEN and NOTIFY for sessions that another group than home coordinates.
 * README.md has the invariants.
 */
#ifndef RDB_DISTRIBUTED_HOME_HOME_H
#define RDB_DISTRIBUTED_HOME_HOME_H

#include "distributed/remote.h"
#include "sysinfo/groups.h"

/* ---- any engine, after links_prepare ---- */

STATUS home_open(Engine *e, Error *err);
void home_stop(Engine *e);
void home_close(Engine *e);

/* ---- the client's session ---- */

/* SysGroups and Distribution have the contracts of these. */
STATUS home_advisory(void *session, Ctx *cx, const AdvisoryRequest *request, bool *out_is_done);
STATUS home_admit(Session *s, const char *feature);
STATUS home_subscribe(Session *s, const char *channel);
void home_unsubscribe(Session *s, const char *channel);
bool home_next_notification(Session *s, SessionNotification *out);

/* Sends the notifications, and lets home take part in the commit if it must. It then sets *io_is_shared. */
STATUS home_before_commit(Session *s, bool *io_is_shared);
bool home_has_session_locks(const Session *s);
/* Must home's part of the transaction have ended before the client hears of the commit? */
bool home_is_awaited(const Session *s);
void home_transaction_ended(Session *s);
void home_link_ends(Session *s); /* before its channel to home is closed */
void home_session_ends(Session *s);

/* ---- its participant in home ---- */

CallHandler home_serve;

typedef struct HomeListener HomeListener;
void home_listener_notified(void *participant); /* SessionOptions.notified */
void home_listener_free(Engine *e, HomeListener *listener);

/* The notifications of its transaction either commit with it here, or pass to the prepared part of this number. */
void home_notifications_commit(Session *s);
STATUS home_notifications_prepare(Session *s, uint64_t part);
void home_notifications_end(Session *s); /* after a commit or rollback */
/* Around the commit or rollback of any prepared part. */
void home_part_ends(Engine *e, uint64_t part, Txn *t);
void home_part_ended(Engine *e, uint64_t part);

#endif
