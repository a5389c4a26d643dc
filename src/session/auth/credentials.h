/*
 * session/auth/credentials.h: what a server asks of the engine about tokens and passwords, outside any session.
 * Times are seconds or microseconds since 1970.
 */
#ifndef RDB_SESSION_AUTH_CREDENTIALS_H
#define RDB_SESSION_AUTH_CREDENTIALS_H

#include "auth/bans.h"
#include "auth/hash_gate.h"
#include "catalog/rights/credentials.h"
#include "session/engine/engine.h"

/* Rises when a transaction commits that may have changed a role or database, or that has revoked a token. */
uint64_t engine_credentials_version(Engine *e);
Bans *engine_bans(Engine *e);
HashGate *engine_hash_gate(Engine *e);

typedef struct EngineToken {
    CatToken row;
    char role_name[CAT_NAME_MAX + 1]; /* of a valid one */
} EngineToken;
/* A token that is not valid is no failure: its row.until_us is 0. */
STATUS engine_token(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES], EngineToken *out_token);
STATUS engine_token_key(Ctx *cx, Engine *e, uint64_t id, TokenKey *out_key, bool *out_found);
/* Both are durable on return. Revoking fails with 55P03 while an open transaction has revoked the same token. */
STATUS engine_token_create(Ctx *cx, Engine *e, const CatTokenOrder *order, StrBuf *out, TokenClaims *out_claims);
STATUS engine_token_revoke(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES]);
/* catalog_renew_token, durable on return. It does nothing on a follower, or while another transaction changes the token. */
STATUS engine_token_renew(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES], int64_t lifetime_s);

/* From now until the engine closes, the sessions of tokens that end are terminated, and expired tokens deleted. */
STATUS engine_watch_tokens(Engine *e, Error *err);

#endif
