/*
 * sysinfo/credentials.c: the functions for tokens, and the rows of rustdb_tokens and rustdb_bans.
 *
 * A role manages its own tokens, an administrator those of the roles that are not protected (catalog/rights/role_rights.h),
 * and a superuser all.
 */
#include <stdio.h>
#include <stdlib.h>

#include "auth/bans.h"
#include "catalog/rights/credentials.h"
#include "catalog/rights/role_rights.h"
#include "catalog/shard/whole.h"
#include "os/net/cidr.h"
#include "sysinfo/sysinfo_int.h"
#include "types/datetime/datetime.h"

#define SECOND_US INT64_C(1000000)

static int64_t timestamp_of(int64_t unix_us)
{
    return unix_us - SECS_1970_TO_2000 * SECOND_US;
}

static StrView view_of(const char *text)
{
    return strview_make(text, (uint32_t)strlen(text));
}

/* ---- privileges ---- */

/* A materialized view runs as its owner. Whoever may refresh it must not obtain the owner's token that way. */
static Status may_manage(const SysRow *r, const CatObject *role, bool *out_may)
{
    const Oid current = r->view->role;
    TRY(catalog_is_member(r->cx, r->view, r->session->session_role, current, CAT_MEMBER, out_may));
    return !*out_may || role->oid == current ? ST_OK
                                             : catalog_manages_role(r->cx, r->view, current, role->oid, out_may);
}

static Status must_manage(const SysRow *r, const CatObject *role)
{
    bool may = false;
    TRY(may_manage(r, role, &may));
    return may ? ST_OK
               : err_set(r->cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for the tokens of role \"%s\"",
                         role->name);
}

/* A token outlives a membership, so SET ROLE and SECURITY DEFINER give none to one who could not set the role's password. */
static Status must_not_be_borrowed(const SysRow *r, const CatObject *role)
{
    bool may = role->oid != r->view->role || role->oid == r->session->session_role;
    TRY(may ? ST_OK : catalog_manages_role(r->cx, r->view, r->session->session_role, role->oid, &may));
    if (may) {
        return ST_OK;
    }
    const Status st = err_set(r->cx->err, ST_INSUFFICIENT_PRIVILEGE,
                              "permission denied to create a token of role \"%s\"", role->name);
    err_hint(r->cx->err, "Log in as that role, or as an administrator.");
    return st;
}

static Status read_limit(const SysRow *r, uint32_t *out_max)
{
    StrBuf text;
    bool found = false;
    strbuf_init(&text, r->cx->budget);
    const Status st = r->session->setting(r->session->arg, r->cx, STR_LIT("role_max_tokens"), &text, &found);
    const bool is_read = st == ST_OK && !text.failed;
    *out_max = is_read ? (uint32_t)strtoul(text.p, NULL, 10) : 0;
    strbuf_done(&text);
    return is_read || st != ST_OK ? st : ctx_nomem(r->cx, sizeof *out_max);
}

static Status must_have_room(const SysRow *r, const CatObject *role)
{
    uint32_t count = 0, max = 0;
    TRY(read_limit(r, &max));
    TRY(max != 0 ? catalog_count_tokens(r->cx, r->view, role->oid, &count) : ST_OK);
    if (max == 0 || count < max) {
        return ST_OK;
    }
    const Status st =
        err_set(r->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "role \"%s\" has %u tokens already", role->name, count);
    err_hint(r->cx->err, "role_max_tokens is %u. Revoke some with rustdb_revoke_token.", max);
    return st;
}

static Status must_be_administrator(const SysRow *r, const char *function)
{
    bool has = false;
    TRY(catalog_is_member(r->cx, r->view, r->view->role, ROLE_ADMINISTRATOR, CAT_PRIVILEGED, &has));
    return has ? ST_OK : err_set(r->cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for function %s", function);
}

static Status must_be_writable(const SysRow *r, const char *function)
{
    TRY(whole_require_home(r->cx, r->view, "a token"));
    return *r->session->read_only ? err_set(r->cx->err, ST_READ_ONLY_SQL_TRANSACTION,
                                            "cannot execute %s() in a read-only transaction", function)
                                  : ST_OK;
}

/* ---- tokens ---- */

static Status audit_token(const SysRow *r, const CatObject *role, const uint8_t id[TOKEN_ID_BYTES])
{
    char id_text[TOKEN_ID_TEXT_BYTES], object[sizeof "token  of " + sizeof id_text + sizeof role->name];
    token_id_text(id, id_text);
    (void)snprintf(object, sizeof object, "token %s of %s", id_text, role->name);
    return r->session->audit(r->session->arg, AUDIT_ROLE, str_from(object));
}

/* As in extract(epoch), a year is 365.25 days and a month is 30. A part of a second is a whole one. */
static Status read_lifetime(SysRow *r, const Interval *lifetime, int64_t *out_seconds)
{
    const int64_t day_s = 86400, year_s = 365 * day_s + day_s / 4;
    const int64_t days = (int64_t)(lifetime->months % 12) * 30 + lifetime->days;
    const int64_t seconds = lifetime->months / 12 * year_s + days * day_s + lifetime->time_us / SECOND_US +
                            (lifetime->time_us % SECOND_US > 0);
    if (seconds <= 0 || seconds > INT32_MAX) {
        return sys_fail(r, ST_INVALID_PARAMETER_VALUE, "the lifetime of a token must be between 1 second and 68 years");
    }
    *out_seconds = seconds;
    return ST_OK;
}

SYS_FN(create_token)
{
    const Str name = sys_str(r, 0);
    CatTokenOrder order = {.origin = r->session->origin};
    CatObject role;
    CatAccount account;
    TokenClaims claims;
    TRY(must_be_writable(r, "rustdb_create_token"));
    TRY(catalog_object_named(r->cx, r->view, CAT_ROLE, 0, name, &role));
    if (role.oid == 0) {
        return err_set(r->cx->err, ST_UNDEFINED_OBJECT, "role \"%.*s\" does not exist", (int)name.len, name.p);
    }
    TRY(must_manage(r, &role));
    TRY(must_not_be_borrowed(r, &role));
    TRY(must_have_room(r, &role));
    TRY(read_lifetime(r, r->args[1], &order.lifetime_s));
    TRY(catalog_account(r->cx, r->view, role.oid, &account));
    if (!account.may_login || account.valid_until_us <= os_wall_us()) {
        return err_set(r->cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "role \"%s\" %s", role.name,
                       account.may_login ? "has expired" : "is not permitted to log in");
    }
    order.role = role.oid;
    order.password_stamp = account.password_stamp;
    TRY(catalog_create_token(r->cx, r->view, &order, &r->text, &claims));
    return audit_token(r, &role, claims.id);
}

SYS_FN(revoke_token)
{
    uint8_t id[TOKEN_ID_BYTES];
    CatToken token;
    CatObject role;
    TRY(must_be_writable(r, "rustdb_revoke_token"));
    if (!token_id_parse(sys_str(r, 0), id)) { /* it is not quoted, because it may be the token itself */
        const Status st = sys_fail(r, ST_INVALID_PARAMETER_VALUE, "invalid id of a token");
        err_hint(r->cx->err, "The view rustdb_tokens shows the ids.");
        return st;
    }
    TRY(catalog_token(r->cx, r->view, id, &token));
    if (token.until_us == 0) {
        return ST_OK;
    }
    TRY(catalog_object(r->cx, r->view, CAT_ROLE, token.role, &role));
    TRY(must_manage(r, &role));
    TRY(catalog_revoke_token(r->cx, r->view, id));
    r->session->revoked(r->session->arg);
    r->value.b = true;
    return audit_token(r, &role, id);
}

SYS_FN(rotate_token_key)
{
    TRY(must_be_administrator(r, "rustdb_rotate_token_key"));
    TRY(must_be_writable(r, "rustdb_rotate_token_key"));
    TRY(catalog_rotate_token_key(r->cx, r->view));
    return r->session->audit(r->session->arg, AUDIT_ADMIN, STR_LIT("token key"));
}

typedef struct Listing {
    SysRow row;
    SrfState *state;
} Listing;

static Status add_token(void *arg, const CatToken *token)
{
    const Listing *listing = arg;
    const SysRow *r = &listing->row;
    char id_text[TOKEN_ID_TEXT_BYTES];
    CatObject role;
    bool may = false;
    TRY(catalog_object(r->cx, r->view, CAT_ROLE, token->role, &role));
    TRY(role.oid != 0 ? may_manage(r, &role, &may) : ST_OK);
    if (!may) {
        return ST_OK;
    }
    token_id_text(token->claims.id, id_text);
    const StrView id = view_of(id_text), name = view_of(role.name);
    const int64_t created_at = timestamp_of(token->claims.issued_s * SECOND_US);
    const int64_t expires_at = timestamp_of(token->claims.expires_s * SECOND_US);
    const void *cells[] = {&id, &name, &created_at, &expires_at};
    return srf_add(r->fx, listing->state, cells);
}

static Status get_tokens(FnCtx *fx, SrfState *state, const void *const *values)
{
    Listing listing = {.state = state};
    (void)values;
    TRY(sys_begin(fx, &listing.row));
    TRY(whole_require_home(listing.row.cx, listing.row.view, "a token"));
    return catalog_each_token(listing.row.cx, listing.row.view, add_token, &listing);
}

/* ---- bans ---- */

static Status get_bans(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    Ban ban;
    (void)values;
    TRY(sys_begin(fx, &r));
    TRY(must_be_administrator(&r, "rustdb_get_bans"));
    for (size_t cursor = 0; bans_next(r.session->bans, os_wall_us(), &cursor, &ban);) {
        char address_text[SOCKET_ADDR_TEXT_BYTES];
        cidr_client_text(ban.client, address_text);
        const StrView address = view_of(address_text), role = view_of(ban.role);
        const int32_t failures = (int32_t)ban.failures;
        const int64_t until = timestamp_of(ban.until_us);
        const void *cells[] = {&address, ban.role[0] != '\0' ? &role : NULL, &failures, &until};
        TRY(srf_add(fx, state, cells));
    }
    return ST_OK;
}

static const KernelDef kernels[] = {SYS("rustdb_create_token", create_token), SYS("rustdb_revoke_token", revoke_token),
                                    SYS("rustdb_rotate_token_key", rotate_token_key)};
static const SrfDef srfs[] = {{.fn = 15023, .rows = get_tokens, .flags = FN_READS_SESSION},
                              {.fn = 15024, .rows = get_bans, .flags = FN_READS_SESSION}};
const SysList sys_credentials_list = {
    .kernels = kernels, .n_kernels = ARRAY_LEN(kernels), .srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
