/*
 * net/token_verify.h: reads the tokens that clients send (auth/token.h).
 *
 * It is part of the server because Debian has no static libjwt, and programs may link librustdb statically.
 */
#ifndef RDB_NET_TOKEN_VERIFY_H
#define RDB_NET_TOKEN_VERIFY_H

#include "auth/token.h"

/* Reads the id of the signing key from a token, without verifying anything. Returns false if the text is malformed or
 * its algorithm is not HS256. */
MUST_CHECK bool token_key_id(Str text, uint64_t *out_id);
/* Checks the algorithm, signature and issuer of a token, and reads its claims. Returns false if it is invalid. The
 * caller must check the expiry time. */
MUST_CHECK bool token_verify(Str text, const TokenKey *key, TokenClaims *out_claims);

#endif
