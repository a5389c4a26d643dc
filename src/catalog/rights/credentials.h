/*
 * catalog/rights/credentials.h: what proves a role's identity beside pg_authid: its Argon2id verifier, its tokens, and the keys
 * that sign them. They lie in the private tables rdb_password, rdb_token and rdb_token_key.
 *
 * T1  A token is valid while its row exists and has not expired, its role exists, may log in and has the password that
 *     it had then, and the token that was used to create it is valid. Each look-up checks all of that, so a token that
 *     is created while its password or parent is being taken away ends too.
 * T2  Only catalog_sweep_tokens deletes expired rows, so it rarely meets a row that a statement is deleting.
 *
 * Times are seconds or microseconds since 1970.
 */
#ifndef RDB_CATALOG_CREDENTIALS_H
#define RDB_CATALOG_CREDENTIALS_H

#include "auth/token.h"
#include "catalog/catalog.h"

enum { TOKEN_CHAIN_MAX = 8 }; /* of tokens that were each created with the one before */

/* ---- roles ---- */

typedef struct CatAccount {
    bool may_login;          /* false also if there is no such role */
    int64_t valid_until_us;  /* INT64_MAX = for ever */
    uint64_t password_stamp; /* changes with rolpassword */
} CatAccount;
/* Returns the login attributes in a row of pg_authid. */
CatAccount catalog_account_of(const HeapValue *pg_authid_row);
/* Reads the login attributes of a role. They are all zero if there is no such role. */
STATUS catalog_account(Ctx *cx, CatView *v, Oid role, CatAccount *out_account);

/* Reads the role's Argon2id verifier, which rolpassword does not show, into cx->arena. It is empty if there is none. */
STATUS catalog_argon2id(Ctx *cx, CatView *v, Oid role, Str *out_verifier);
/* Stores the role's Argon2id verifier. An empty one deletes it. */
STATUS catalog_set_argon2id(Ctx *cx, CatView *v, Oid role, Str verifier);

/* ---- tokens ---- */

typedef struct CatToken {
    TokenClaims claims;
    Oid role;
    uint64_t key_id;
    bool by_trust;
    unsigned chain_length; /* with itself */
    int64_t until_us;      /* when it ends unless something changes; 0 = it is not valid (T1) */
} CatToken;
/* Reads the token with this id, and works out until when it is valid. *out_token is all zero if it has no row. */
STATUS catalog_token(Ctx *cx, CatView *v, const uint8_t id[TOKEN_ID_BYTES], CatToken *out_token);
/* Reads the signing key with this id. *out_found is false if there is none. */
STATUS catalog_token_key(Ctx *cx, CatView *v, uint64_t id, TokenKey *out_key, bool *out_found);
/* Counts the role's tokens that have neither expired nor been revoked. */
STATUS catalog_count_tokens(Ctx *cx, CatView *v, Oid role, uint32_t *out_count);
/* Calls fn for each valid token, in no order. */
STATUS catalog_each_token(Ctx *cx, CatView *v, Status (*fn)(void *arg, const CatToken *token), void *arg);

typedef struct CatTokenOrder {
    Oid role;
    uint64_t password_stamp;     /* of the role, when the client was authenticated */
    int64_t lifetime_s;          /* it is cut to that of the client's own token */
    const SessionOrigin *origin; /* of the client that asks */
    bool is_renewable;           /* auth/renewable.h */
} CatTokenOrder;
/*
 * Creates a token, stores its row, and appends its text to `out`. Fails with 28000 if it would not be valid, and with
 * 54000 beyond TOKEN_CHAIN_MAX.
 */
STATUS catalog_create_token(Ctx *cx, CatView *v, const CatTokenOrder *order, StrBuf *out, TokenClaims *out_claims);
/*
 * Extends a valid renewable token to `lifetime_s` from now, if less than half of that is left. A token whose signing
 * key has been replaced is not extended.
 */
STATUS catalog_renew_token(Ctx *cx, CatView *v, const uint8_t id[TOKEN_ID_BYTES], int64_t lifetime_s);
/* Revokes a token by deleting its row. Does nothing if the token has no row or has expired. */
STATUS catalog_revoke_token(Ctx *cx, CatView *v, const uint8_t id[TOKEN_ID_BYTES]);
/* Revokes all tokens of the role that have not expired. */
STATUS catalog_revoke_tokens_of(Ctx *cx, CatView *v, Oid role);
/* Deletes all tokens and all signing keys. No other transaction may be running. */
STATUS catalog_end_all_tokens(Ctx *cx, CatView *v);
/* Adds a new signing key, which signs all tokens from now on. */
STATUS catalog_rotate_token_key(Ctx *cx, CatView *v);
/* Deletes expired tokens, and replaced keys that no token names. It calls ctx_poll for each row. */
STATUS catalog_sweep_tokens(Ctx *cx, CatView *v);

#endif
