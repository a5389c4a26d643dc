/*
 * cli/replay/exchange.c: connections to the two servers, and one request with its reply on one of them.
 */
#include <stdlib.h>

#include "base/minmax.h"
#include "cli/replay/replay.h"
#include "client/query.h"
#include "os/thread.h"

enum {
    KEPT_REPLY_BYTES = 32 * 1024 * 1024,
    ROUND_TRIPS = 20,
    HANG_UP_WAIT_MS = 2000,
    CANCEL_WAIT_US = 10 * SECOND_US,
    ARENA_BYTES = 1024
};

static Status open_client(Replay *r, const ReplayServer *server, const ConnInfo *info, const char *encoding,
                          Client **out_client)
{
    ClientTarget target;
    Error why;
    TRY(client_target(info, &r->err, &target));
    target.encoding = encoding;
    if (client_open(&target, &r->budget, &why, out_client) != ST_OK) {
        return err_set(&r->err, why.status, "%s: %s", server->option, why.message);
    }
    (*out_client)->stream.wait_ms = (int)((r->timeout_us + CANCEL_WAIT_US) / 1000);
    return ST_OK;
}

static Status ask_value(Client *c, const char *sql, Error *err, char *out, size_t room)
{
    ClientRows rows = {0};
    Arena arena;
    arena_init(&arena, c->budget, ARENA_BYTES);
    const Status st = client_query(c, sql, &arena, err, &rows);
    (void)snprintf(out, room, "%s", rows_text(&rows, 0, 0));
    arena_done(&arena);
    return st;
}

Status replay_open_server(Replay *r, ReplayServer *server, const char *address)
{
    ConnInfo *info = &server->info;
    char clock[32], version[256];
    TRY(conninfo_parse_quietly(info, server == r->servers ? "source" : "target", address, &r->err));
    TRY(conninfo_set(info, CONN_FALLBACK_APPLICATION, "rustdb replay", &r->err));
    TRY(conninfo_complete(info, true, &r->err));
    TRY(open_client(r, server, info, NULL, &server->monitor));
    TRY(client_query(server->monitor, "SET search_path = pg_catalog", NULL, &r->err, NULL));
    TRY(ask_value(server->monitor, "SHOW server_version", &r->err, server->version, sizeof server->version));
    TRY(ask_value(server->monitor, "SELECT pg_catalog.version()", &r->err, version, sizeof version));
    server->is_rustdb = strstr(version, "(RustDB)") != NULL;
    const ClientTarget *target = &server->monitor->target;
    (void)snprintf(server->address, sizeof server->address, "%s:%u/%s", target->host, target->port, target->database);
    TRY(ask_value(server->monitor, "SELECT extract(epoch FROM pg_catalog.clock_timestamp())::int8", &r->err, clock,
                  sizeof clock));
    server->clock_ahead_us = ((int64_t)(uint32_t)strtoul(clock, NULL, 10) - os_wall_us() / SECOND_US) * SECOND_US;
    server->round_trip_us = INT64_MAX;
    for (unsigned i = 0; i < ROUND_TRIPS; i++) {
        const int64_t before = os_monotonic_us();
        TRY(client_query(server->monitor, "", NULL, &r->err, NULL));
        const int64_t us = os_monotonic_us() - before;
        server->round_trip_us = MIN(us, server->round_trip_us);
    }
    return traits_load(&r->names, server->monitor, server == r->servers, &r->err);
}

bool replay_waits_for_lock(ReplayServer *server, const ReplayExchange *x)
{
    ASSERT(server->monitor != NULL && x->client != NULL);
    char sql[64], blockers[4];
    Error ignored; /* Then the request counts as running, up to its timeout. */
    err_clear(&ignored);
    (void)snprintf(sql, sizeof sql, "SELECT pg_catalog.pg_blocking_pids(%d)", (int)client_pid(x->client));
    return ask_value(server->monitor, sql, &ignored, blockers, sizeof blockers) == ST_OK && strlen(blockers) > 2;
}

/* ---- sessions ---- */

static void put_escaped(Str text, StrBuf *out)
{
    for (size_t i = 0; i < text.len; i++) {
        strbuf_append(out, "\\", ascii_space(text.p[i]) || text.p[i] == '\\');
        strbuf_putc(out, text.p[i]);
    }
}

static void put_startup_settings(Str pairs, StrBuf *out)
{
    while (pairs.len > 1) {
        Str name = message_string(&pairs);
        const Str value = message_string(&pairs);
        if (is_word_in(name, "options")) {
            strbuf_printf(out, " %.*s", (int)value.len, value.p);
        } else if (!is_word_in(name, "user database replication application_name client_encoding") &&
                   !skip_prefix(&name, "_pq_.")) {
            strbuf_puts(out, " -c ");
            put_escaped(name, out);
            strbuf_putc(out, '=');
            put_escaped(value, out);
        }
    }
}

Status replay_connect(Replay *r, ReplaySession *s, unsigned side)
{
    ReplayExchange *x = &s->sides[side];
    const Str encoding = startup_value(strbuf_str(&s->startup), "client_encoding");
    ASSERT(x->client == NULL);
    x->info = r->servers[side].info;
    strbuf_reset(&x->options);
    put_startup_settings(strbuf_str(&s->startup), &x->options);
    if (x->info.v[CONN_OPTIONS][0] != '\0') {
        strbuf_printf(&x->options, " %s", x->info.v[CONN_OPTIONS]);
    }
    if (!r->allows_writes) { /* The server must cut a text into the same statements as our scanner. */
        strbuf_printf(&x->options,
                      " -c default_transaction_read_only=on -c standard_conforming_strings=on -c statement_timeout=%d",
                      (int)(r->timeout_us / 1000));
    }
    if (x->options.failed) {
        return replay_no_memory(r);
    }
    x->info.v[CONN_OPTIONS] = x->options.p;
    x->is_lost = false;
    const char *unnamed = s->startup.len > 0 ? "" : NULL; /* A recorded client has had the database's default. */
    return open_client(r, &r->servers[side], &x->info, encoding.len > 0 ? encoding.p : unnamed, &x->client);
}

void replay_disconnect(ReplayExchange *x)
{
    ClientMessage m;
    Error ignored;
    err_clear(&ignored);
    if (x->client != NULL && x->is_started && !x->is_answered) {
        client_cancel(x->client);
    } else if (x->client != NULL && !x->is_lost && client_send(x->client, 'X', "", 0, &ignored) == ST_OK) {
        while (client_receive_within(x->client, HANG_UP_WAIT_MS, &ignored, &m) == ST_OK) {
        }
    }
    client_close(x->client);
    x->client = NULL;
}

/* ---- requests ---- */

void replay_reset_exchange(ReplayExchange *x)
{
    strbuf_reset(&x->reply.messages);
    x->reply = (ReplayReply){.messages = x->reply.messages};
    x->open_copies = 0;
    x->wall_us = 0;
    x->is_answered = x->is_cancelled = false;
}

static void take_message(ReplayExchange *x, ClientMessage m)
{
    ReplayReply *reply = &x->reply;
    const bool is_row = is_type_in(m.type, "Dd");
    if (is_row) {
        const uint64_t key = key_of_bytes(m.body);
        reply->in_order = key_of_pair(reply->in_order, key);
        reply->sum += key;
        reply->is_long |= reply->messages.len + m.body.len > KEPT_REPLY_BYTES;
    }
    if (is_row ? !reply->is_long : is_type_in(m.type, "TCsIEV")) {
        messages_put(&reply->messages, m.type, m.body);
    }
    reply->has_error |= m.type == 'E';
    x->open_copies += m.type == 'G';
    x->is_answered = m.type == 'Z';
}

static Status transfer(ReplayExchange *x, Error *err)
{
    Str unsent = str_after(strbuf_str(&x->request), x->sent_bytes);
    Status st = ST_OK;
    while (unsent.len > 0 && (st = stream_try_send(&x->client->stream, &unsent, err)) == ST_OK) {
        x->sent_bytes = x->request.len - unsent.len;
    }
    for (ClientMessage m; !x->is_answered; take_message(x, m)) {
        TRY(client_receive_within(x->client, 0, err, &m));
    }
    return st;
}

static void lose(ReplayExchange *x)
{
    if (!x->reply.has_error) {
        messages_put(&x->reply.messages, 'E', STR_LIT("C08006\0Mthe connection was lost\0\0"));
    }
    x->reply.has_error = x->is_lost = x->is_answered = true;
}

static bool is_done(const ReplayExchange *x, unsigned flags)
{
    return x->is_lost || (x->sent_bytes == x->request.len && (x->is_answered || (flags & TRAFFIC_CONTINUES) != 0));
}

bool replay_exchange(const Replay *r, ReplayExchange *x, unsigned flags, bool is_simple)
{
    Error ignored;
    if (!x->is_started) {
        x->is_started = true;
        x->started_us = os_monotonic_us();
    } else if (is_done(x, flags)) {
        return true;
    }
    err_clear(&ignored);
    const Status st = transfer(x, &ignored);
    const int64_t us = os_monotonic_us() - x->started_us;
    if ((st != ST_OK && st != ST_WOULD_BLOCK) ||
        (!is_done(x, flags) && x->is_cancelled && us > r->timeout_us + CANCEL_WAIT_US)) {
        lose(x);
    }
    if (is_done(x, flags)) {
        x->wall_us += us;
        return true;
    }
    if (x->open_copies > 0 && x->sent_bytes == x->request.len) { /* The recorded COPY had failed before its end. */
        x->open_copies--;
        messages_put(&x->request, 'f', STR_LIT("the recording has no more data\0"));
        if (!is_simple && !x->reply.has_error) {
            messages_put(&x->request, 'S', STR_LIT(""));
        }
    } else if (us > r->timeout_us && !x->is_cancelled) {
        x->is_cancelled = true;
        client_cancel(x->client);
    }
    return false;
}

void replay_wait(const ReplayExchange *x, int wait_ms)
{
    ASSERT(x->client != NULL);
    const bool is_sending = x->sent_bytes < x->request.len; /* The server may wait for us to read meanwhile. */
    const Status unwanted = net_wait(x->client->stream.fd, is_sending, is_sending ? 1 : wait_ms, NULL);
    (void)unwanted;
}
