/*
 * net/next_start.c: tries the sockets and the TLS of the next start, beside those in use (session/engine/start_check.h).
 */
#include "base/try.h"
#include "net/server_int.h"
#include "tls/choices.h"

static Status try_listeners(const ServerOptions *o, Error *err)
{
    Listeners l = {0};
    Status st = listeners_open(&l, o, err);
    if (st == ST_OK && l.n == 0) {
        st = err_set(err, ST_INVALID_PARAMETER_VALUE, "there would be no socket to listen on");
    }
    listeners_close(&l);
    return st;
}

static bool is_wildcard(const NetAddr *a)
{
    static const uint8_t zeros[sizeof a->bytes];
    return memcmp(a->bytes, zeros, sizeof zeros) == 0;
}

/* Would a socket of the server itself be in the way? */
static bool is_own(const Listeners *own, const NetAddr *a)
{
    for (unsigned i = 0; i < own->n; i++) {
        const NetAddr *held = &own->v[i].addr;
        if (held->family != NET_UNIX &&
            (is_wildcard(a) || is_wildcard(held) || memcmp(a->bytes, held->bytes, sizeof a->bytes) == 0)) {
            return true;
        }
    }
    return false;
}

/* The port stays. The list is tried on a free port, and then each address that the server does not hold on the real one. */
static Status try_addresses(const Listeners *own, const char *addresses, Listeners *trial, Error *err)
{
    unsigned n = 0;
    TRY(listeners_open(trial, &(ServerOptions){.listen = addresses}, err));
    for (unsigned i = 0; i < trial->n; i++) {
        char text[SOCKET_ADDR_TEXT_BYTES];
        net_addr_text(&trial->v[i].addr, text);
        TRY(is_own(own, &trial->v[i].addr) ? ST_OK
                                           : try_listeners(&(ServerOptions){.listen = text, .port = own->port}, err));
    }
    for (unsigned i = 0; i < own->n; i++) {
        n += own->v[i].addr.family == NET_UNIX;
    }
    return n + trial->n > 0 && n + trial->n <= LISTENERS_MAX
               ? ST_OK
               : err_set(err, ST_INVALID_PARAMETER_VALUE, "there must be 1 to %d addresses and socket directories",
                         LISTENERS_MAX);
}

static const char *text_of(ServerSettings *s, SettingId id)
{
    const Str value = server_setting(s, id).s;
    return value.len > 0 ? value.p : "";
}

static Status try_sockets(void *server, ServerSettings *next, Error *err)
{
    const Server *s = server;
    const ServerOptions o = {.settings = next,
                             .listen = text_of(next, SETTING_listen_addresses),
                             .port = (uint16_t)server_setting(next, SETTING_port).i,
                             .socket_dir = text_of(next, SETTING_unix_socket_directories)};
    if (o.port != s->listen.port) {
        return try_listeners(&o, err);
    }
    Listeners trial = {0};
    const Status st = try_addresses(&s->listen, o.listen, &trial, err);
    listeners_close(&trial);
    return st;
}

/* The choices must also be good while ssl is off, since --tls turns it on. */
static Status try_tls(void *server, ServerSettings *next, Error *err)
{
    Server *s = server;
    TlsContext *context = NULL;
    const TlsServerOptions choices = {.dh_file = "",
                                      .ciphers = text_of(next, SETTING_ssl_ciphers),
                                      .curve = text_of(next, SETTING_ssl_ecdh_curve),
                                      .version_min = (int)server_setting(next, SETTING_ssl_min_protocol_version).i + 1,
                                      .version_max = (int)server_setting(next, SETTING_ssl_max_protocol_version).i};
    TRY(tls_check_choices(&choices, &s->budget, err));
    TRY(secure_context(next, &s->budget, err, &context));
    tls_context_release(context);
    return ST_OK;
}

void next_start_offer(Server *s)
{
    s->start_check = (StartCheck){try_sockets, try_tls, s};
    engine_set_start_check(s->engine, &s->start_check);
}
