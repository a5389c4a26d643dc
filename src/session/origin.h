/*
 * session/origin.h: the replication origin whose changes a session applies (catalog/objects/origin.h).
 */
#ifndef RDB_SESSION_ORIGIN_H
#define RDB_SESSION_ORIGIN_H

#include "session/services.h"

typedef struct AppliedOrigin {
    _Atomic Oid id;      /* of the replication origin that it has set up; 0 = none. Other sessions read it */
    uint64_t remote_lsn; /* is stored for that origin by each commit that has written; 0 = nothing is */
} AppliedOrigin;

/* Fails with 55006 if any session has set up this replication origin. */
STATUS origin_refuse_if_active(Session *s, Oid id);

/*
 * Makes this the session's replication origin. The session must have none. Fails with 55006 if another session has it.
 */
STATUS origin_set_up(Session *s, Oid id);

/* Returns whether the session is the apply worker of a subscription. */
bool origin_is_of_subscription(const Session *s);

/* Stores `remote_lsn` as the origin's replication progress, in the running transaction. */
STATUS origin_store(Session *s, Oid id, uint64_t remote_lsn);

/*
 * Stores own->origin.remote_lsn as the progress of the session's origin, if the transaction has written and that LSN is
 * an advance. The session must have an origin.
 */
STATUS origin_before_commit(Session *s);

#endif
