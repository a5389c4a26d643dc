/*
 * remote/connect.c: opening a connection, with no more rights than its role has (R1 of remote.h).
 */
#include <stdio.h>
#include <stdlib.h>

#include "os/net/socket.h"
#include "remote/remote_int.h"

/* The keywords that make the client read a file. */
static const struct {
    ConnParam keyword;
    const char *name;
    bool is_credential; /* the file proves who the client is */
} FILE_KEYWORDS[] = {
    {CONN_SERVICE, "service", true},          {CONN_PASSFILE, "passfile", true},
    {CONN_SSLCERT, "sslcert", true},          {CONN_SSLKEY, "sslkey", true},
    {CONN_SSLCRL, "sslcrl", false},           {CONN_SSLCRLDIR, "sslcrldir", false},
    {CONN_SSLROOTCERT, "sslrootcert", false},
};

static bool is_given(const ConnInfo *info, ConnParam keyword)
{
    return info->v[keyword] != NULL && info->v[keyword][0] != '\0';
}

/* ---- rights ---- */

Status remote_refuse_files(Session *s, const ConnInfo *info)
{
    for (size_t i = 0; i < ARRAY_LEN(FILE_KEYWORDS); i++) {
        const ConnParam keyword = FILE_KEYWORDS[i].keyword;
        if (is_given(info, keyword) && !(keyword == CONN_SSLROOTCERT && strcmp(info->v[keyword], "system") == 0)) {
            const Status st = err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE,
                                      "connection option \"%s\" is superuser-only", FILE_KEYWORDS[i].name);
            err_detail(&s->error, "It makes the database server read one of its own files.");
            err_hint(&s->error, "Put the option on a foreign server that a superuser owns.");
            return st;
        }
    }
    return ST_OK;
}

static Status password_required(Session *s, const char *detail)
{
    const Status st = err_set(&s->error, ST_PROHIBITED_SQL_STATEMENT_ATTEMPTED, "password is required");
    err_detail(&s->error, "%s", detail);
    return st;
}

/* The defaults of these keywords are files in the home directory of the server's user. */
static void forget_default_credentials(ConnInfo *io_info, const bool *was_given)
{
    for (size_t i = 0; i < ARRAY_LEN(FILE_KEYWORDS); i++) {
        if (FILE_KEYWORDS[i].is_credential && !was_given[i]) {
            io_info->v[FILE_KEYWORDS[i].keyword][0] = '\0';
        }
    }
}

/* ---- the address ---- */

/* libpq's default is the socket of the installation that it belongs to, and so scripts leave out host and port. */
static Status default_to_this_server(Session *s, ConnInfo *io_info)
{
    char port[sizeof "65535"], directory[SOCKET_PATH_BYTES];
    if (!engine_serves(s->engine)) { /* The default port would be that of some other server. */
        return err_set(&s->error, ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION,
                       "a host or a port is required, because an embedded database accepts no connections");
    }
    const Str directories = setting_str(s->settings, SETTING_unix_socket_directories);
    const char *comma = memchr(directories.p, ',', directories.len);
    const Str first = str_trim((Str){directories.p, comma != NULL ? (size_t)(comma - directories.p) : directories.len});
    (void)snprintf(port, sizeof port, "%u", (uint16_t)setting_i64(s->settings, SETTING_port));
    (void)snprintf(directory, sizeof directory, "%.*s", (int)first.len, first.p);
    if (directory[0] == '/') {
        TRY(conninfo_set(io_info, CONN_HOST, directory, &s->error));
    }
    return conninfo_set(io_info, CONN_PORT, port, &s->error);
}

static bool means_this_server(Session *s, const ConnInfo *info)
{
    if (is_given(info, CONN_HOST) || is_given(info, CONN_HOSTADDR) || is_given(info, CONN_SERVICE)) {
        return false;
    }
    char *end = NULL;
    return !is_given(info, CONN_PORT) ||
           (engine_serves(s->engine) &&
            strtol(info->v[CONN_PORT], &end, 10) == setting_i64(s->settings, SETTING_port) && *end == '\0');
}

static Status complete_keywords(Session *s, const RemoteLogin *login, ConnInfo *io_info)
{
    bool was_given[ARRAY_LEN(FILE_KEYWORDS)];
    if (!login->may_name_files) {
        TRY(remote_refuse_files(s, io_info));
    }
    if (login->needs_password && !is_given(io_info, CONN_PASSWORD)) {
        return password_required(s, login->name != NULL
                                        ? "Non-superusers must provide a password in the user mapping."
                                        : "Non-superusers must provide a password in the connection string.");
    }
    if (means_this_server(s, io_info)) {
        TRY(default_to_this_server(s, io_info));
    }
    for (size_t i = 0; i < ARRAY_LEN(FILE_KEYWORDS); i++) {
        was_given[i] = is_given(io_info, FILE_KEYWORDS[i].keyword);
    }
    TRY(conninfo_set(io_info, CONN_FALLBACK_APPLICATION, login->application, &s->error));
    TRY(conninfo_complete(io_info, false, &s->error));
    if (login->needs_password) {
        forget_default_credentials(io_info, was_given);
    }
    return ST_OK;
}

/* ---- opening and closing ---- */

static Status could_not_connect(RemoteConnection *c, Error *why)
{
    Error *err = &c->session->error;
    TRY(ctx_poll(&c->session->cx));
    if (why->status == ST_OUT_OF_MEMORY) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    const Status st = ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION;
    if (c->name[0] != '\0') {
        (void)err_set(err, st, "could not connect to server \"%s\"", c->name);
    } else {
        (void)err_set(err, st, "could not establish connection");
    }
    remote_repair_texts(why);
    err_detail(err, "%s%s%s", why->message, why->detail != NULL ? "\n" : "", why->detail != NULL ? why->detail : "");
    return st;
}

static Status log_in(RemoteConnection *c, const RemoteLogin *login)
{
    Session *s = c->session;
    ClientTarget target;
    Error why;
    TRY(complete_keywords(s, login, &c->info));
    TRY(client_target(&c->info, &s->error, &target));
    target.encoding = encoding_name(byte_encoding_id(c->encoding));
    target.cx = &s->cx;
    target.wait_event = WAIT_REMOTE_SERVER;
    if (client_open(&target, &s->budget, &why, &c->client) != ST_OK) {
        return could_not_connect(c, &why);
    }
    if (login->needs_password && !c->client->has_used_password) {
        const Status st =
            password_required(s, "Non-superuser cannot connect if the server does not request a password.");
        err_hint(&s->error, "Target server's authentication method must be changed.");
        return st;
    }
    /* A branch has the foreign servers of its base, whose data a trial must not change. */
    if (engine_is_branch(s->engine)) {
        return remote_execute(c, "SET default_transaction_read_only = on", NULL, &s->error, NULL);
    }
    return ST_OK;
}

Status remote_connect(Session *s, const RemoteLogin *login, ConnInfo *io_info, RemoteConnection **out_connection)
{
    RemoteConnection *c = mem_alloc0(&s->budget, sizeof *c);
    if (c == NULL) {
        conninfo_done(io_info);
        *io_info = (ConnInfo){0};
        return ctx_nomem(&s->cx, sizeof *c);
    }
    c->session = s;
    c->encoding = s->facts.database_encoding;
    strbuf_init(&c->converted, &s->budget);
    c->info = *io_info;
    *io_info = (ConnInfo){0};
    (void)snprintf(c->name, sizeof c->name, "%s", login->name != NULL ? login->name : "");
    const Status st = log_in(c, login);
    if (st != ST_OK) {
        remote_disconnect(c);
        return st;
    }
    *out_connection = c;
    return ST_OK;
}

void remote_break(RemoteConnection *c)
{
    client_close(c->client);
    c->client = NULL;
    c->n_pending = 0;
}

void remote_disconnect(RemoteConnection *c)
{
    if (c == NULL) {
        return;
    }
    remote_break(c);
    conninfo_done(&c->info);
    strbuf_done(&c->converted);
    mem_free(&c->session->budget, c, sizeof *c);
}
