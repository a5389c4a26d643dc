/*
 * net/login_report.c: what follows from the outcome of a login: bans, the server's log, the audit log and the counts.
 *
 * A success is audited when its session opens (session/audit/audit.h).
 */
#include "base/observe/log_record.h"
#include "net/connection_log.h"
#include "net/login_int.h"
#include "session/stats/metrics.h"

/* ---- bans ---- */

static bool is_exempt(const Server *s, const Client *client)
{
    return client->peer.family == NET_UNIX || login_setting(s, SETTING_login_failure_limit).i == 0 ||
           cidr_list_has(login_setting(s, SETTING_firewall_exempt).s, &client->peer);
}

Status login_refuse_banned(Error *err)
{
    return err_set(err, ST_SQLSERVER_REJECTED_ESTABLISHMENT_OF_SQLCONNECTION, "too many failed logins");
}

Status login_check_ban(Server *s, const Client *client, const char *role, Error *err)
{
    const int64_t now_us = os_wall_us();
    const int64_t until_us = bans_until(engine_bans(s->engine), cidr_client_key(&client->peer), role, now_us);
    if (until_us == 0 || is_exempt(s, client)) {
        return ST_OK;
    }
    const Status st = login_refuse_banned(err);
    err_hint(err, "Try again in %lld s.", (long long)(until_us - now_us + 999999) / 1000000);
    return st;
}

static void count_towards_ban(Server *s, const LoginAttempt *a)
{
    const BanPolicy policy = {.failure_limit = (uint32_t)login_setting(s, SETTING_login_failure_limit).i,
                              .duration_us =
                                  setting_scaled(SETTING_login_ban_time, login_setting(s, SETTING_login_ban_time).i)};
    const uint64_t client = cidr_client_key(&a->client->peer);
    char host[SOCKET_ADDR_TEXT_BYTES];
    if (policy.failure_limit > 0 && !is_exempt(s, a->client) &&
        bans_note_failure(engine_bans(s->engine), &policy, client, a->who.user, os_wall_us())) {
        cidr_client_text(client, host);
        log_line(s->log, LOG_WARNING, "too many failed logins: host=%s user=%s is banned for %lld s", host, a->who.user,
                 (long long)policy.duration_us / 1000000);
    }
}

/* ---- records ---- */

AuditClient login_audit_client(const Client *client, const Principal *who)
{
    return (AuditClient){.role = str_from(who->user),
                         .database = str_from(who->database),
                         .peer = &client->peer,
                         .protocol = client_protocol_name((ClientProtocol)who->origin.protocol)};
}

void login_count_success(Server *s, const Principal *who)
{
    engine_count_login(s->engine, (ClientProtocol)who->origin.protocol, LOGIN_OUTCOME_ACCEPTED);
    engine_note_login(s->engine, who->role);
}

void login_log_refusal(Connection *c, const LoginAttempt *attempt, const Error *refusal)
{
    char host[SOCKET_ADDR_TEXT_BYTES];
    if (log_is_postgres(c->server->log)) {
        connection_log_refused(c, &attempt->client->peer, attempt->who.user, attempt->who.database, refusal);
        return;
    }
    net_addr_text(&attempt->client->peer, host);
    log_line(c->server->log, LOG_NOTICE, "login refused: host=%s user=%s database=%s: %s", host, attempt->who.user,
             attempt->who.database, refusal->message);
}

void login_report(Connection *c, LoginAttempt *attempt, const Error *refusal)
{
    Server *s = c->server;
    const ClientProtocol protocol = (ClientProtocol)attempt->who.origin.protocol;
    const AuditClient client = login_audit_client(attempt->client, &attempt->who);
    auth_wipe(attempt->found.record, sizeof attempt->found.record);
    if (refusal == NULL) {
        login_count_success(s, &attempt->who);
    } else if (refusal->status == ST_SQLSERVER_REJECTED_ESTABLISHMENT_OF_SQLCONNECTION) {
        engine_count_login(s->engine, protocol, LOGIN_OUTCOME_BANNED);
        engine_audit_refused_client(s->engine, &client, refusal->status, refusal->message);
    } else {
        engine_count_login(s->engine, protocol, LOGIN_OUTCOME_REFUSED);
        engine_audit_refused_login(s->engine, &client, refusal);
        login_log_refusal(c, attempt, refusal);
        if (attempt->is_guess && strncmp(refusal->sqlstate, "28", 2) == 0) {
            count_towards_ban(s, attempt);
        }
    }
}

/* The server's log gets at most a line a second. */
void login_report_filtered(Server *s, const NetAddr *peer, const char *reason)
{
    char host[SOCKET_ADDR_TEXT_BYTES];
    const int64_t now_s = os_monotonic_us() / 1000000;
    const AuditClient client = {.role = STR_LIT(""), .database = STR_LIT(""), .peer = peer};
    engine_audit_refused_client(s->engine, &client, ST_SQLSERVER_REJECTED_ESTABLISHMENT_OF_SQLCONNECTION, reason);
    if (atomic_exchange(&s->logins.filtered_s, now_s) != now_s) {
        net_addr_text(peer, host);
        log_line(s->log, LOG_NOTICE, "connection refused: host=%s: %s", host, reason);
    }
}
