/*
 * distributed/home/home.h: advisory locks, LISTEN and NOTIFY for sessions that another group than home coordinates.
 * README.md has the invariants.
 */
#ifndef RDB_DISTRIBUTED_HOME_HOME_H
#define RDB_DISTRIBUTED_HOME_HOME_H

#include "distributed/remote.h"
#include "sysinfo/groups.h"

/* ---- any engine, after links_prepare ---- */

/* Creates the engine's state for this service: the serving side in home, and the client side in any other group. */
STATUS home_open(Engine *e, Error *err);

/* Stops the watcher thread of a group outside home, and waits for it. */
void home_stop(Engine *e);

/* Frees the state that home_open has created. */
void home_close(Engine *e);

/* ---- the client's session ---- */

/* Takes or releases an advisory lock in home, where all of them live. SysGroups has the contract. */
STATUS home_advisory(void *session, Ctx *cx, const AdvisoryRequest *request, bool *out_is_done);

/* Prepares a session outside home for using `feature` through home. Fails if the active format does not allow that. */
STATUS home_admit(Session *s, const char *feature);

/* Makes home listen on `channel` for this session (LISTEN). */
STATUS home_subscribe(Session *s, const char *channel);

/* Makes home stop listening on `channel` for this session (UNLISTEN). Failures are ignored. */
void home_unsubscribe(Session *s, const char *channel);

/* Takes the session's next notification, and fetches more from home if necessary. Returns false if there is none. */
bool home_next_notification(Session *s, SessionNotification *out);

/*
 * Sends the transaction's notifications to home, and makes home take part in the commit if it has any, or writes while
 * the session holds advisory locks there. It then sets *io_is_shared.
 */
STATUS home_before_commit(Session *s, bool *io_is_shared);

/* Returns whether the session holds session-level advisory locks in home. */
bool home_has_session_locks(const Session *s);

/* Returns whether home's part of the transaction must have ended before the client hears of the commit. */
bool home_is_awaited(const Session *s);

/* After a transaction that has sent notifications, makes the session check home for its own. */
void home_transaction_ended(Session *s);

/*
 * Marks the session's advisory locks and channels in home as lost, if it has any. Call it before its channel to home is
 * closed.
 */
void home_link_ends(Session *s);

/* Frees the session's state for home, when the session ends. */
void home_session_ends(Session *s);

/* ---- its participant in home ---- */

/* Serves a HomeRequest about advisory locks or notifications. It handles CALL_HOME. */
CallHandler home_serve;

typedef struct HomeListener HomeListener;

/*
 * Marks the participant's listener as notified, and wakes those who poll for that. It implements
 * SessionOptions.notified.
 */
void home_listener_notified(void *participant);

/* Unregisters and frees a listener, which may be NULL. */
void home_listener_free(Engine *e, HomeListener *listener);

/*
 * Attaches the notifications that the participant holds to its transaction, so that they are delivered when it commits.
 */
void home_notifications_commit(Session *s);

/* Passes the notifications that the participant holds to the prepared part with this number. */
STATUS home_notifications_prepare(Session *s, uint64_t part);

/* Frees the notifications that the participant holds, after a commit or rollback. */
void home_notifications_end(Session *s);

/*
 * Attaches the notifications of a prepared part, if it has any, to `t`. Call it before the part commits or rolls back.
 */
void home_part_ends(Engine *e, uint64_t part, Txn *t);

/* Frees the notifications of a prepared part that has committed or rolled back. */
void home_part_ended(Engine *e, uint64_t part);

#endif
