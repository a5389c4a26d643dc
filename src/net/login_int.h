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

static inline SettingValue login_setting(const Server *s, SettingId id)
{
    return server_setting(engine_settings(s->engine), id);
}

/* A context during whose waits the server can run another worker in place of this one. */
void login_ctx(Connection *c, Error *err, Ctx *out_cx);
AuditClient login_audit_client(const Client *client, const Principal *who);

/* 08004 if the client is banned, altogether or for this role. */
STATUS login_check_ban(Server *s, const Client *client, const char *role, Error *err);
STATUS login_refuse_banned(Error *err);
void login_count_success(Server *s, const Principal *who);

bool login_allows_clear(const Server *s, const Client *client);
STATUS login_refuse_clear(Error *err);
STATUS login_refuse_password(const LoginAttempt *attempt, Error *err);
STATUS login_refuse_token(Error *err);
/* False: the role has no password, or one that has expired. The record points into the attempt. */
MUST_CHECK bool login_read_record(Server *s, const LoginAttempt *attempt, PasswordRecord *out_record);
/* A bad token is no failure: its row.until_us is 0. *out_is_forged: no key of this directory has signed the text. */
STATUS login_read_token(Server *s, Ctx *cx, Str text, EngineToken *out_token, bool *out_is_forged);
/* Makes a valid token the attempt's proof, if it is one of that role and the host rule allows it. */
STATUS login_accept_token(LoginAttempt *attempt, const EngineToken *token, Error *err);

#endif
