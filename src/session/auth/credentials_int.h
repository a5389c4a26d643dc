/*
 * session/auth/credentials_int.h: the engine's state for logins. Private to the session module.
 */
#ifndef RDB_SESSION_AUTH_CREDENTIALS_INT_H
#define RDB_SESSION_AUTH_CREDENTIALS_INT_H

#include "session/auth/credentials.h"

typedef struct EngineCredentials {
    _Atomic uint64_t revocations; /* rises when a transaction commits that has revoked a token */
    Bans bans;
    HashGate hash_gate;
    /* token_watch.c */
    OsThread *watch, *sweeper;
    _Atomic uint32_t watch_word; /* parked on while there is no session to watch */
    _Atomic uint32_t stop;       /* INTR_TERMINATE when both are to end */
    _Atomic uint32_t token_sessions;
} EngineCredentials;

/* Initialize the engine's ban table and its limiter of password hashing, and free them. */
void credentials_init(Engine *e);
void credentials_done(Engine *e);

/* Stops the threads of engine_watch_tokens and waits for them, if they were started. */
void token_watch_stop(Engine *e);

/* Counts a new session that has logged in with a token, and wakes the watching thread for the first one. */
void token_watch_add(Engine *e);

/* Takes an ended session out of the count of sessions that have logged in with a token. */
void token_watch_remove(Engine *e);

#endif
