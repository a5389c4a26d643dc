/*
 * session/auth/home_tokens.h: the functions of credentials.h for an engine outside the home group, which alone stores
 * tokens. Private to the session module.
 */
#ifndef RDB_SESSION_AUTH_HOME_TOKENS_H
#define RDB_SESSION_AUTH_HOME_TOKENS_H

#include "session/auth/credentials.h"

/* Returns whether the engine must ask the home group about tokens. */
bool tokens_are_elsewhere(const Engine *e);

/* Looks up a token as engine_token does, but its row.until_us is at most a second ahead. */
STATUS home_token(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES], EngineToken *out_token);

/* These do in the home group what their namesakes engine_token_key and so on do. */
STATUS home_token_key(Ctx *cx, Engine *e, uint64_t id, TokenKey *out_key, bool *out_found);
STATUS home_token_create(Ctx *cx, Engine *e, const CatTokenOrder *order, StrBuf *out, TokenClaims *out_claims);
STATUS home_token_revoke(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES]);
STATUS home_token_renew(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES], int64_t lifetime_s);

#endif
