/*
 * session/auth/credentials.h: lets a server check, create and revoke tokens outside any session.
 * Times are seconds or microseconds since 1970. An engine outside the home group asks that group (home_tokens.h).
 */
#ifndef RDB_SESSION_AUTH_CREDENTIALS_H
#define RDB_SESSION_AUTH_CREDENTIALS_H

#include "auth/bans.h"
#include "auth/hash_gate.h"
#include "catalog/rights/credentials.h"
#include "session/engine/engine.h"

/*
 * Returns a counter that rises when a transaction commits that may have changed a role or database, or that has revoked
 * a token.
 */
uint64_t engine_credentials_version(Engine *e);

/*
 * Returns the table of clients that are banned after failed logins. With cluster_spread_databases, the engines of a node
 * share one.
 */
Bans *engine_bans(Engine *e);

/* Returns the engine's limiter of concurrent password hashing. */
HashGate *engine_hash_gate(Engine *e);

typedef struct EngineToken {
    CatToken row;
    char role_name[CAT_NAME_MAX + 1]; /* set only for a valid token */
} EngineToken;

/* Looks up a token and the name of its role. An invalid token is no failure: its row.until_us is 0. */
STATUS engine_token(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES], EngineToken *out_token);

/* Looks up the token signing key with this id, and sets *out_found to whether it exists. */
STATUS engine_token_key(Ctx *cx, Engine *e, uint64_t id, TokenKey *out_key, bool *out_found);

/* Creates a token in a transaction of its own, and appends its text to `out`. It is durable on return. */
STATUS engine_token_create(Ctx *cx, Engine *e, const CatTokenOrder *order, StrBuf *out, TokenClaims *out_claims);

/*
 * Revokes a token, durably on return. Fails with 55P03 if an open transaction has revoked the same token and does not
 * end soon.
 */
STATUS engine_token_revoke(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES]);

/*
 * Extends the lifetime of a token (catalog_renew_token), durably on return. It does nothing on a follower, or while
 * another transaction changes the token.
 */
STATUS engine_token_renew(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES], int64_t lifetime_s);

/*
 * Starts the threads that terminate the sessions of ended tokens and delete expired tokens. They run until the engine
 * closes.
 */
STATUS engine_watch_tokens(Engine *e, Error *err);

#endif
