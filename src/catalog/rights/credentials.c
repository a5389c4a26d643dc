/*
 * catalog/rights/credentials.c: the rows of verifiers, tokens and keys.
 */
#include "catalog/rights/credentials.h"

#include "auth/password.h"
#include "auth/renewable.h"
#include "base/minmax.h"
#include "base/try.h"
#include "os/thread.h"
#include "types/datetime/datetime.h"
#include "catalog/upgrade/features.h"
#include "types/json/json.h"

#define SECOND_US INT64_C(1000000)
#define EPOCH_2000_US (SECS_1970_TO_2000 * SECOND_US)
/* A replaced key stays so long, for transactions that have signed with it and have not committed yet. */
#define KEY_GRACE_US (3600 * SECOND_US)

/* ---- roles ---- */

CatAccount catalog_account_of(const HeapValue *pg_authid_row)
{
    const HeapValue *until = &pg_authid_row[pg_authid_rolvaliduntil], *password = &pg_authid_row[pg_authid_rolpassword];
    const bool ends = until->state == HEAP_PRESENT && until->i64 < INT64_MAX - EPOCH_2000_US;
    return (CatAccount){
        .may_login = pg_authid_row[pg_authid_rolcanlogin].u8 != 0,
        .valid_until_us = ends ? until->i64 + EPOCH_2000_US : INT64_MAX,
        .password_stamp = password->state == HEAP_PRESENT ? password_stamp(cat_get_str(password)) : 0,
    };
}

Status catalog_account(Ctx *cx, CatView *v, Oid role, CatAccount *out_account)
{
    const HeapValue key = cat_oid(role);
    CatRow row;
    TRY(cat_find_one(cx, v, pg_authid_oid_index, &key, 1, &row));
    *out_account = row.values != NULL ? catalog_account_of(row.values) : (CatAccount){0};
    return ST_OK;
}

Status catalog_argon2id(Ctx *cx, CatView *v, Oid role, Str *out_verifier)
{
    const HeapValue key = cat_oid(role);
    CatRow row;
    TRY(cat_find_one(cx, v, rdb_password_role_index, &key, 1, &row));
    *out_verifier = row.values != NULL ? cat_get_str(&row.values[rdb_password_argon2id]) : STR_LIT("");
    return ST_OK;
}

Status catalog_set_argon2id(Ctx *cx, CatView *v, Oid role, Str verifier)
{
    const HeapValue values[] = {[rdb_password_role] = cat_oid(role), [rdb_password_argon2id] = cat_str(verifier)};
    CatRow row;
    TRY(cat_find_one(cx, v, rdb_password_role_index, &values[rdb_password_role], 1, &row));
    if (row.values == NULL) {
        return verifier.len > 0 ? cat_insert(cx, v, CAT_rdb_password, values) : ST_OK;
    }
    return verifier.len > 0 ? cat_update(cx, v, CAT_rdb_password, &row, values)
                            : cat_delete(cx, v, CAT_rdb_password, &row);
}

/* ---- keys ---- */

static Status read_key(Ctx *cx, const CatRow *row, TokenKey *out_key)
{
    const Str secret = cat_get_str(&row->values[rdb_token_key_secret]);
    if (secret.len != sizeof out_key->secret) {
        return err_set(cx->err, ST_CORRUPTED, "a key for tokens is damaged");
    }
    out_key->id = row->values[rdb_token_key_id].u64;
    memcpy(out_key->secret, secret.p, secret.len);
    return ST_OK;
}

Status catalog_token_key(Ctx *cx, CatView *v, uint64_t id, TokenKey *out_key, bool *out_found)
{
    const HeapValue wanted = heap_i64((int64_t)id);
    CatRow row;
    TRY(cat_find_one(cx, v, rdb_token_key_id_index, &wanted, 1, &row));
    *out_found = row.values != NULL;
    return *out_found ? read_key(cx, &row, out_key) : ST_OK;
}

static int64_t key_created_us(const CatRow *row)
{
    return row->values[rdb_token_key_created_us].i64;
}

/* NULL if there is no key. */
static const CatRow *newest_key(const CatRowSet *keys)
{
    const CatRow *newest = NULL;
    for (uint32_t i = 0; i < keys->n; i++) {
        newest = newest == NULL || key_created_us(&keys->rows[i]) > key_created_us(newest) ? &keys->rows[i] : newest;
    }
    return newest;
}

/* The id is random, so two transactions that add a key at once do not wait for each other. */
static Status add_key(Ctx *cx, CatView *v, const CatRow *newest, TokenKey *out_key)
{
    const int64_t now_us = os_wall_us();
    const bool clock_is_behind = newest != NULL && key_created_us(newest) >= now_us;
    os_random_bytes(out_key, sizeof *out_key);
    out_key->id >>= 1;
    const HeapValue values[] = {
        [rdb_token_key_id] = heap_i64((int64_t)out_key->id),
        [rdb_token_key_created_us] = heap_i64(clock_is_behind ? key_created_us(newest) + 1 : now_us),
        [rdb_token_key_secret] = cat_str((Str){(const char *)out_key->secret, sizeof out_key->secret}),
    };
    return cat_insert(cx, v, CAT_rdb_token_key, values);
}

static Status signing_key(Ctx *cx, CatView *v, bool rotates, TokenKey *out_key)
{
    CatRowSet keys;
    TRY(cat_find(cx, v, rdb_token_key_id_index, NULL, 0, &keys));
    const CatRow *newest = newest_key(&keys);
    return newest == NULL || rotates ? add_key(cx, v, newest, out_key) : read_key(cx, newest, out_key);
}

Status catalog_rotate_token_key(Ctx *cx, CatView *v)
{
    TokenKey key;
    const Status st = signing_key(cx, v, true, &key);
    auth_wipe(&key, sizeof key);
    return st;
}

/* ---- looking tokens up ---- */

static HeapValue id_value(const uint8_t id[TOKEN_ID_BYTES])
{
    return cat_str((Str){(const char *)id, TOKEN_ID_BYTES});
}

static int64_t expires_us(const CatRow *row)
{
    return row->values[rdb_token_expires_s].i64 * SECOND_US;
}

/* Lowers *io_until_us to the end of this row alone. */
static Status limit_by_row(Ctx *cx, CatView *v, const CatRow *row, int64_t *io_until_us)
{
    CatAccount account;
    TRY(catalog_account(cx, v, cat_get_oid(&row->values[rdb_token_role]), &account));
    int64_t until_us = MIN(account.valid_until_us, expires_us(row));
    if (!account.may_login || account.password_stamp != row->values[rdb_token_password_stamp].u64) {
        until_us = 0;
    }
    *io_until_us = MIN(until_us, *io_until_us);
    return ST_OK;
}

/* T1 */
static Status read_token(Ctx *cx, CatView *v, const CatRow *row, CatToken *out_token)
{
    const HeapValue *r = row->values;
    const Str id = cat_get_str(&r[rdb_token_id]);
    CatToken token = {.claims = {.issued_s = r[rdb_token_issued_s].i64, .expires_s = r[rdb_token_expires_s].i64},
                      .role = cat_get_oid(&r[rdb_token_role]),
                      .key_id = r[rdb_token_signed_with].u64,
                      .by_trust = r[rdb_token_by_trust].u8 != 0,
                      .until_us = INT64_MAX};
    bool has_root = false;
    memcpy(token.claims.id, id.p, MIN(id.len, TOKEN_ID_BYTES));
    for (CatRow link = *row; !has_root && link.values != NULL && token.chain_length < TOKEN_CHAIN_MAX;) {
        const HeapValue *parent = &link.values[rdb_token_parent];
        token.chain_length++;
        TRY(limit_by_row(cx, v, &link, &token.until_us));
        has_root = parent->state != HEAP_PRESENT;
        TRY(has_root ? ST_OK : cat_find_one(cx, v, rdb_token_id_index, parent, 1, &link));
    }
    token.until_us = has_root && token.until_us > os_wall_us() ? token.until_us : 0;
    *out_token = token;
    return ST_OK;
}

Status catalog_token(Ctx *cx, CatView *v, const uint8_t id[TOKEN_ID_BYTES], CatToken *out_token)
{
    const HeapValue key = id_value(id);
    CatRow row;
    TRY(cat_find_one(cx, v, rdb_token_id_index, &key, 1, &row));
    *out_token = (CatToken){0};
    return row.values != NULL ? read_token(cx, v, &row, out_token) : ST_OK;
}

Status catalog_count_tokens(Ctx *cx, CatView *v, Oid role, uint32_t *out_count)
{
    const HeapValue key = cat_oid(role);
    const int64_t now_us = os_wall_us();
    CatRowSet tokens;
    TRY(cat_find(cx, v, rdb_token_role_index, &key, 1, &tokens));
    *out_count = 0;
    for (uint32_t i = 0; i < tokens.n; i++) {
        *out_count += expires_us(&tokens.rows[i]) > now_us;
    }
    return ST_OK;
}

typedef struct TokenVisit {
    CatView *view;
    Status (*fn)(void *arg, const CatToken *token);
    void *arg;
} TokenVisit;

static Status visit_token(void *arg, Ctx *cx, const CatRow *row)
{
    const TokenVisit *visit = arg;
    CatToken token;
    TRY(read_token(cx, visit->view, row, &token));
    return token.until_us != 0 ? visit->fn(visit->arg, &token) : ST_OK;
}

Status catalog_each_token(Ctx *cx, CatView *v, Status (*fn)(void *arg, const CatToken *token), void *arg)
{
    TokenVisit visit = {v, fn, arg};
    return cat_scan(cx, v, CAT_rdb_token, visit_token, &visit);
}

/* ---- creating tokens ---- */

static Status check_role(Ctx *cx, CatView *v, const CatTokenOrder *order, const char *name)
{
    CatAccount account;
    TRY(catalog_account(cx, v, order->role, &account));
    if (!account.may_login) {
        return err_set(cx->err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "role \"%s\" is not permitted to log in", name);
    }
    if (account.valid_until_us <= os_wall_us() || account.password_stamp != order->password_stamp) {
        return err_set(cx->err, ST_INVALID_AUTHORIZATION_SPECIFICATION,
                       "the password of role \"%s\" has expired or has been changed", name);
    }
    return ST_OK;
}

static Status fit_to_parent(Ctx *cx, CatView *v, const uint8_t parent_id[TOKEN_ID_BYTES], TokenClaims *io_claims)
{
    CatToken parent;
    TRY(catalog_token(cx, v, parent_id, &parent));
    if (parent.until_us == 0) {
        return err_set(cx->err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "the token has expired or has been revoked");
    }
    if (parent.chain_length == TOKEN_CHAIN_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "at most %d tokens can each be created with the one before",
                       TOKEN_CHAIN_MAX);
    }
    if (parent.claims.expires_s < io_claims->expires_s) {
        io_claims->expires_s = parent.claims.expires_s;
    }
    return ST_OK;
}

static Status insert_token(Ctx *cx, CatView *v, const CatTokenOrder *order, const TokenClaims *claims, uint64_t key_id)
{
    const HeapValue values[] = {
        [rdb_token_id] = id_value(claims->id),
        [rdb_token_role] = cat_oid(order->role),
        [rdb_token_issued_s] = heap_i64(claims->issued_s),
        [rdb_token_expires_s] = heap_i64(claims->expires_s),
        [rdb_token_signed_with] = heap_i64((int64_t)key_id),
        [rdb_token_password_stamp] = heap_i64((int64_t)order->password_stamp),
        [rdb_token_by_trust] = cat_bool(order->origin->by_trust),
        [rdb_token_parent] = order->origin->by_token ? id_value(order->origin->token) : heap_null(),
    };
    return cat_insert(cx, v, CAT_rdb_token, values);
}

static Status sign(Ctx *cx, const TokenKey *key, const TokenClaims *claims, const char *role, StrBuf *out)
{
    StrBuf subject;
    strbuf_init(&subject, cx->budget);
    json_put_string(str_from(role), &subject);
    const Status st = subject.failed ? ctx_nomem(cx, subject.len) : token_sign(key, claims, subject.p, out, cx->err);
    strbuf_done(&subject);
    return st;
}

Status catalog_create_token(Ctx *cx, CatView *v, const CatTokenOrder *order, StrBuf *out, TokenClaims *out_claims)
{
    ASSERT(order->lifetime_s > 0 && order->lifetime_s <= INT32_MAX);
    const int64_t now_s = os_wall_us() / SECOND_US;
    TokenClaims claims = {.issued_s = now_s, .expires_s = now_s + order->lifetime_s};
    CatObject role = {.oid = 0};
    TokenKey key = {.id = 0};
    os_random_bytes(claims.id, sizeof claims.id);
    /* Programs of format 3 refuse a token whose row has another expiry than its text. */
    token_mark(claims.id, order->is_renewable && feature_is_active(v->catalog, FEATURE_RENEWABLE_TOKENS));
    TRY(catalog_object(cx, v, CAT_ROLE, order->role, &role));
    TRY(check_role(cx, v, order, role.oid != 0 ? role.name : ""));
    TRY(order->origin->by_token ? fit_to_parent(cx, v, order->origin->token, &claims) : ST_OK);
    Status st = signing_key(cx, v, false, &key);
    st = st == ST_OK ? insert_token(cx, v, order, &claims, key.id) : st;
    st = st == ST_OK ? sign(cx, &key, &claims, role.name, out) : st;
    auth_wipe(&key, sizeof key);
    if (st == ST_OK) {
        *out_claims = claims;
    }
    return st;
}

Status catalog_renew_token(Ctx *cx, CatView *v, const uint8_t id[TOKEN_ID_BYTES], int64_t lifetime_s)
{
    ASSERT(token_is_renewable(id));
    const HeapValue key = id_value(id);
    const int64_t now_us = os_wall_us();
    HeapValue values[rdb_token_parent + 1];
    CatRowSet keys;
    CatRow row;
    TRY(cat_find_one(cx, v, rdb_token_id_index, &key, 1, &row));
    if (row.values == NULL || expires_us(&row) <= now_us || expires_us(&row) - now_us >= lifetime_s * SECOND_US / 2) {
        return ST_OK;
    }
    TRY(cat_find(cx, v, rdb_token_key_id_index, NULL, 0, &keys));
    const CatRow *newest = newest_key(&keys);
    if (newest == NULL || newest->values[rdb_token_key_id].u64 != row.values[rdb_token_signed_with].u64) {
        return ST_OK;
    }
    memcpy(values, row.values, sizeof values);
    values[rdb_token_expires_s] = heap_i64((now_us + SECOND_US - 1) / SECOND_US + lifetime_s);
    return cat_update(cx, v, CAT_rdb_token, &row, values);
}

/* ---- ending tokens ---- */

/* Another transaction has revoked the token, or renewed it. A renewal must not undo this revocation. */
static Status revoke_changed(Ctx *cx, CatView *v, const CatRow *changed)
{
    const HeapValue id = changed->values[rdb_token_id];
    CatRow row = {.values = NULL};
    err_clear(cx->err);
    if (token_is_renewable((const uint8_t *)cat_get_str(&id).p)) {
        TRY(cat_find_one(cx, v, rdb_token_id_index, &id, 1, &row));
    }
    return row.values != NULL ? cat_delete(cx, v, CAT_rdb_token, &row) : ST_OK;
}

static Status revoke_all(Ctx *cx, CatView *v, CatIndexNo index, HeapValue key)
{
    CatRowSet tokens;
    TRY(cat_find(cx, v, index, &key, 1, &tokens));
    for (uint32_t i = 0; i < tokens.n; i++) {
        if (expires_us(&tokens.rows[i]) <= os_wall_us()) {
            continue; /* T2 */
        }
        const Status st = cat_delete(cx, v, CAT_rdb_token, &tokens.rows[i]);
        TRY(st == ST_SERIALIZATION_FAILURE ? revoke_changed(cx, v, &tokens.rows[i]) : st);
    }
    return ST_OK;
}

Status catalog_revoke_token(Ctx *cx, CatView *v, const uint8_t id[TOKEN_ID_BYTES])
{
    return revoke_all(cx, v, rdb_token_id_index, id_value(id));
}

static Status delete_token(void *arg, Ctx *cx, const CatRow *row)
{
    return cat_delete(cx, arg, CAT_rdb_token, row);
}

static Status delete_key(void *arg, Ctx *cx, const CatRow *row)
{
    return cat_delete(cx, arg, CAT_rdb_token_key, row);
}

Status catalog_end_all_tokens(Ctx *cx, CatView *v)
{
    TRY(cat_scan(cx, v, CAT_rdb_token, delete_token, v));
    return cat_scan(cx, v, CAT_rdb_token_key, delete_key, v);
}

Status catalog_revoke_tokens_of(Ctx *cx, CatView *v, Oid role)
{
    return revoke_all(cx, v, rdb_token_role_index, cat_oid(role));
}

typedef struct Sweep {
    CatView *view;
    int64_t now_us;
    U64Map keys_in_use;
} Sweep;

static Status sweep_token(void *arg, Ctx *cx, const CatRow *row)
{
    Sweep *sweep = arg;
    TRY(ctx_poll(cx));
    if (expires_us(row) <= sweep->now_us) {
        return cat_delete(cx, sweep->view, CAT_rdb_token, row);
    }
    const uint64_t key_id = row->values[rdb_token_signed_with].u64;
    return u64map_put(&sweep->keys_in_use, key_id, 0) ? ST_OK : ctx_nomem(cx, sizeof key_id);
}

static Status sweep_keys(Ctx *cx, const Sweep *sweep)
{
    CatRowSet keys;
    uint64_t unused;
    TRY(cat_find(cx, sweep->view, rdb_token_key_id_index, NULL, 0, &keys));
    CatRowSet settled = {keys.rows, 0}; /* those older than KEY_GRACE_US: the newest of them has replaced the others */
    for (uint32_t i = 0; i < keys.n; i++) {
        if (key_created_us(&keys.rows[i]) + KEY_GRACE_US < sweep->now_us) {
            settled.rows[settled.n++] = keys.rows[i];
        }
    }
    const CatRow *newest = newest_key(&settled);
    for (uint32_t i = 0; i < settled.n; i++) {
        const CatRow *key = &settled.rows[i];
        if (key != newest && !u64map_get(&sweep->keys_in_use, key->values[rdb_token_key_id].u64, &unused)) {
            TRY(cat_delete(cx, sweep->view, CAT_rdb_token_key, key));
        }
    }
    return ST_OK;
}

Status catalog_sweep_tokens(Ctx *cx, CatView *v)
{
    Sweep sweep = {.view = v, .now_us = os_wall_us()};
    u64map_init(&sweep.keys_in_use, cx->budget);
    Status st = cat_scan(cx, v, CAT_rdb_token, sweep_token, &sweep);
    st = st == ST_OK ? sweep_keys(cx, &sweep) : st;
    u64map_done(&sweep.keys_in_use);
    return st;
}
