/*
 * auth/token.h: tokens as text: JSON Web Tokens (RFC 7519) that are signed with HS256.
 *
 * A good signature (net/token_verify.h) only says that this server once issued the token. Whether it is still valid is
 * a matter of its row (catalog/rights/credentials.h). No function here puts a token into an error.
 */
#ifndef RDB_AUTH_TOKEN_H
#define RDB_AUTH_TOKEN_H

#include "auth/origin.h"
#include "base/status.h"
#include "base/str.h"

#define TOKEN_ISSUER "rustdb"

enum {
    TOKEN_SECRET_BYTES = 32,
    TOKEN_ID_TEXT_BYTES = 2 * TOKEN_ID_BYTES + 1, /* hexadecimal, with the zero byte */
    TOKEN_TEXT_BYTES_MAX = 1024,
};

typedef struct TokenKey {
    uint64_t id; /* the header `kid`; below 2^63 */
    uint8_t secret[TOKEN_SECRET_BYTES];
} TokenKey;

/* Times are seconds since 1970. */
typedef struct TokenClaims {
    uint8_t id[TOKEN_ID_BYTES];
    int64_t issued_s, expires_s;
} TokenClaims;

/* Appends the token. `subject_json` is a role's name as a JSON string, with its quotes. ST_OUT_OF_MEMORY. */
STATUS token_sign(const TokenKey *key, const TokenClaims *claims, const char *subject_json, StrBuf *out, Error *err);
/* Returns whether `text` looks like a token: three parts in base64url, of which the first begins a JSON object. */
bool token_has_form(Str text);

/* Writes a token's id in hexadecimal digits. */
void token_id_text(const uint8_t id[TOKEN_ID_BYTES], char out[TOKEN_ID_TEXT_BYTES]);
/* Parses a token's id from hexadecimal digits. Returns false if it is malformed. */
MUST_CHECK bool token_id_parse(Str text, uint8_t out_id[TOKEN_ID_BYTES]);
/* Parses a key's id, the header `kid`, from hexadecimal digits. Returns false if it is malformed. */
MUST_CHECK bool token_key_id_parse(Str text, uint64_t *out_id);

/* Returns whether a text that is to be shown or logged contains a token. It costs one comparison for a short text. */
bool text_has_token(Str text);
/* Replaces each token by "***", in place. Returns the new length. */
size_t hide_tokens(char *text, size_t len);
/* Replaces each token by "***" in all texts of the error. */
void hide_tokens_in_error(Error *err);

#endif
