/*
 * net/login_int.h: what the files of the login share. Private.
 *
 * Files: login.c (the steps), login_secret.c (passwords and tokens in clear), login_report.c (bans, log, audit, counts),
 * login_token.c (creating, confirming and revoking a token).
 */
#ifndef RDB_NET_LOGIN_INT_H
#define RDB_NET_LOGIN_INT_H

#include "base/try.h"
#include "net/login.h"
#include "net/server_int.h"
#include "session/audit/audit.h"
#include "session/auth/credentials.h"
#include "settings/settings.h"

enum { LOGIN_REMEMBERED_US = 60 * 1000 * 1000 };

/* Returns the server-wide value of a setting. */
static inline SettingValue login_setting(const Server *s, SettingId id)
{
    return server_setting(engine_settings(s->engine), id);
}

/* Initialises a context during whose waits the server can run another worker in place of this one. */
void login_ctx(Connection *c, Error *err, Ctx *out_cx);
/* Returns the description of a client for the audit log. It points into both arguments. */
AuditClient login_audit_client(const Client *client, const Principal *who);

/* Fails with 08004 if the client is banned, altogether or for this role, and is not exempt from bans. */
STATUS login_check_ban(Server *s, const Client *client, const char *role, Error *err);
/* Reports "too many failed logins" (08004) and returns its status. */
STATUS login_refuse_banned(Error *err);
/* Counts an accepted login in the statistics of its protocol, and notes the role's login. */
void login_count_success(Server *s, const Principal *who);

/* Returns whether the client may send a secret in clear text: over TLS, a Unix socket or loopback, or under
 * http_allow_cleartext. */
bool login_allows_clear(const Server *s, const Client *client);
/* Reports that passwords and tokens need TLS (28000) and returns its status. */
STATUS login_refuse_clear(Error *err);
/* Reports "password authentication failed" (28P01) and returns its status. */
STATUS login_refuse_password(const LoginAttempt *attempt, Error *err);
/* Reports an invalid, expired or revoked token (28000) and returns its status. */
STATUS login_refuse_token(Error *err);
/* Parses the role's password record, which then points into the attempt. Returns false if the role or its password does
 * not exist, or the password has expired or is damaged. */
MUST_CHECK bool login_read_record(Server *s, const LoginAttempt *attempt, PasswordRecord *out_record);
/* Verifies the signature of a token and looks it up in the catalog. An invalid token is not an error: its row.until_us
 * is 0. *out_is_forged is true if no key of this data directory has signed the text. */
STATUS login_read_token(Server *s, Ctx *cx, Str text, EngineToken *out_token, bool *out_is_forged);
/* Makes a valid token the attempt's proof, if it is one of that role and the host rule allows it. */
STATUS login_accept_token(LoginAttempt *attempt, const EngineToken *token, Error *err);

#endif
