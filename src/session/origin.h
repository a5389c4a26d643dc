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

/* 55006 if a session has set the origin up. */
STATUS origin_refuse_if_active(Session *s, Oid id);
/* Sets the origin up for this session, which has none; 55006 if another has it. */
STATUS origin_set_up(Session *s, Oid id);
/* Is the session the worker of a subscription? */
bool origin_is_of_subscription(const Session *s);
/* Stores a position in the running transaction. */
STATUS origin_store(Session *s, Oid id, uint64_t remote_lsn);
/* For a session with own->origin.remote_lsn: stores that if the transaction has written, and it is an advance. */
STATUS origin_before_commit(Session *s);

#endif
