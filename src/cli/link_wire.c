/*
 * cli/link_wire.c: a server over PostgreSQL's protocol: simple queries, COPY, SCRAM-SHA-256, over TLS (stream.c) or in clear.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auth/scram.h"
#include "cli/stream.h"

enum { MESSAGE_BYTES_MAX = 0x3fffffff, READ_BYTES = 64 * 1024, PROTOCOL = 3 << 16, CANCEL = 1234 << 16 | 5678 };

/* How far a login has come. A server that has begun to ask for a password must prove that it knows it, too, before anything else counts. */
typedef enum LoginState { LOGIN_BEGUN, LOGIN_SCRAM, LOGIN_PROVED, LOGIN_ACCEPTED } LoginState;

typedef struct WireLink {
    Link link; /* first */
    WireTarget target;
    Stream stream;
    bool encrypted; /* what was tried last */
    bool bound;     /* the password's proof covers the server's certificate */
    bool refused;   /* by the server, while it began: see link_open_wire */
    LoginState login;
    StrBuf in, out;
    size_t at; /* of `in`: taken */
    char state;
    uint8_t key[8]; /* pid and secret, as they came */
    VEC(ShellColumn) columns;
    VEC(Str) values;
} WireLink;

static void put_u32(StrBuf *b, uint32_t v)
{
    char bytes[4];
    store_be32(bytes, v);
    strbuf_append(b, bytes, 4);
}

/* A message of a type; 0 = a start-up packet. */
static Status send_message(WireLink *l, char type, const void *body, size_t bytes, Error *err)
{
    strbuf_reset(&l->out);
    if (type != 0) {
        strbuf_putc(&l->out, type);
    }
    put_u32(&l->out, (uint32_t)bytes + 4);
    strbuf_append(&l->out, body, bytes);
    if (l->out.failed || bytes > MESSAGE_BYTES_MAX) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    return stream_send(&l->stream, l->out.p, l->out.len, err);
}

static Status read_more(WireLink *l, size_t wanted, Error *err)
{
    size_t n = 0;
    if (l->at > 0) {
        memmove(l->in.p, l->in.p + l->at, l->in.len - l->at);
        l->in.len -= l->at;
        l->at = 0;
    }
    if (!strbuf_reserve(&l->in, wanted > READ_BYTES ? wanted : READ_BYTES)) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    Status st = stream_read(&l->stream, l->in.p + l->in.len, l->in.cap - l->in.len - 1, err, &n);
    l->in.len += n;
    l->in.p[l->in.len] = '\0'; /* strings of a message without an end stop here */
    return st;
}

/* The next message; its body is valid until the next call. */
static Status receive(WireLink *l, char *out_type, Str *out_body, Error *err)
{
    for (;;) {
        size_t there = l->in.len - l->at;
        uint32_t bytes = there >= 5 ? load_be32(l->in.p + l->at + 1) : 4;
        if (bytes < 4 || bytes > MESSAGE_BYTES_MAX) {
            return err_set(err, ST_PROTOCOL_VIOLATION, "this is no PostgreSQL server");
        }
        if (there >= 5 && there >= 1 + (size_t)bytes) {
            *out_type = l->in.p[l->at];
            *out_body = (Str){l->in.p + l->at + 5, bytes - 4};
            l->at += 1 + (size_t)bytes;
            return ST_OK;
        }
        Status st = read_more(l, 1 + (size_t)bytes, err);
        if (st != ST_OK) {
            return st;
        }
    }
}

/* ---- parts of messages ---- */

static Str take_string(Str *io)
{
    const char *zero = io->len > 0 ? memchr(io->p, '\0', io->len) : NULL;
    Str s = {io->p, zero != NULL ? (size_t)(zero - io->p) : io->len};
    size_t used = s.len + (zero != NULL);
    *io = (Str){io->p + used, io->len - used};
    return s;
}

static Str take_bytes(Str *io, size_t n)
{
    Str s = {io->p, n < io->len ? n : io->len};
    *io = (Str){io->p + s.len, io->len - s.len};
    return s;
}

static uint32_t take_u32(Str *io)
{
    Str s = take_bytes(io, 4);
    return s.len == 4 ? load_be32(s.p) : 0;
}

static uint32_t take_u16(Str *io)
{
    Str s = take_bytes(io, 2);
    return s.len == 2 ? load_be16(s.p) : 0;
}

/* ErrorResponse and NoticeResponse. */
static void read_problem(Str body, Error *out, char severity[16])
{
    Str message = {"", 0}, detail = message, hint = message, context = message, sqlstate = message;
    err_clear(out);
    strcpy(severity, "ERROR");
    int position = 0;
    while (body.len > 1) {
        char field = take_bytes(&body, 1).p[0];
        Str s = take_string(&body);
        switch (field) {
        case 'V': snprintf(severity, 16, "%.*s", (int)s.len, s.p); break;
        case 'C': sqlstate = s; break;
        case 'M': message = s; break;
        case 'D': detail = s; break;
        case 'H': hint = s; break;
        case 'W': context = s; break;
        case 'P': position = atoi(s.p); break; /* a zero byte follows */
        default: break;
        }
    }
    (void)err_set(out, ST_INTERNAL, "%.*s", (int)message.len, message.p);
    snprintf(out->sqlstate, sizeof out->sqlstate, "%.*s", (int)sqlstate.len, sqlstate.p);
    if (detail.len > 0) {
        err_detail(out, "%.*s", (int)detail.len, detail.p);
    }
    if (hint.len > 0) {
        err_hint(out, "%.*s", (int)hint.len, hint.p);
    }
    if (context.len > 0) {
        err_context(out, "%.*s", (int)context.len, context.p);
    }
    err_position(out, position);
}

static void take_report(WireLink *l, Str body)
{
    Str name = take_string(&body);
    link_report(&l->link, name, take_string(&body));
}

/* ---- login ---- */

/* `mechanism` NULL: not the first answer. */
static Status answer_scram(WireLink *l, ScramClient *scram, Str in, const char *mechanism, Error *err)
{
    StrBuf answer, body;
    ScramResult result;
    strbuf_init(&answer, l->link.budget);
    strbuf_init(&body, l->link.budget);
    Status st = scram_client_step(scram, in, &answer, err, &result);
    if (st == ST_OK && mechanism != NULL) {
        strbuf_append(&body, mechanism, strlen(mechanism) + 1);
        put_u32(&body, (uint32_t)answer.len);
    }
    strbuf_append(&body, answer.p, answer.len);
    if (st == ST_OK && result == SCRAM_MORE) {
        st = send_message(l, 'p', body.p, body.len, err);
    }
    l->login = result == SCRAM_DONE ? LOGIN_PROVED : LOGIN_SCRAM;
    strbuf_done(&answer);
    strbuf_done(&body);
    return st;
}

static bool offers(Str mechanisms, Str wanted)
{
    while (mechanisms.len > 0) {
        if (str_eq(take_string(&mechanisms), wanted)) {
            return true;
        }
    }
    return false;
}

static Status begin_scram(WireLink *l, Str mechanisms, ScramClient *scram, Error *err)
{
    uint8_t binding[TLS_BINDING_BYTES_MAX];
    ChannelBinding wish = l->target.info->binding;
    const char *password = l->target.password();
    if (password == NULL) {
        return err_set(err, ST_INVALID_PASSWORD, "the server asks for a password and none was given");
    }
    bool can_bind = l->stream.tls != NULL && wish != BINDING_DISABLE;
    size_t n = can_bind ? tls_binding(l->stream.tls, binding) : 0;
    l->bound = n > 0 && offers(mechanisms, STR_LIT(SCRAM_MECHANISM_PLUS));
    if (wish == BINDING_REQUIRE && !l->bound) { /* before the password is used */
        return err_set(err, ST_CONNECTION_FAILURE,
                       l->stream.tls == NULL
                           ? "channel binding required, but SSL not in use"
                           : "channel binding is required, but server did not offer an authentication "
                             "method that supports channel binding");
    }
    if (!l->bound && !offers(mechanisms, STR_LIT(SCRAM_MECHANISM))) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED,
                       "none of the server's SASL authentication mechanisms are supported");
    }
    ScramClientOptions o = {.password = str_from(password),
                            .tls = l->stream.tls != NULL,
                            .plus = l->bound,
                            .not_offered = n > 0 && !l->bound,
                            .binding = {(const char *)binding, l->bound ? n : 0}};
    Status st = scram_client_init(scram, &o, l->link.budget, err);
    return st == ST_OK ? answer_scram(l, scram, (Str){"", 0}, l->bound ? SCRAM_MECHANISM_PLUS : SCRAM_MECHANISM, err)
                       : st;
}

static bool is_local_host(const char *host)
{
    NetAddr address;
    return host[0] == '/' || strcmp(host, "localhost") == 0 ||
           (net_addr_parse(host, &address) && net_addr_is_loopback(&address));
}

/* As libpq, but never where others could read it. */
static Status send_clear_password(WireLink *l, Error *err)
{
    if (l->target.info->binding == BINDING_REQUIRE) {
        return err_set(err, ST_CONNECTION_FAILURE,
                       "channel binding required but not supported by server's authentication request");
    }
    if (l->stream.tls == NULL && !is_local_host(l->target.host)) {
        return err_set(err, ST_CONNECTION_FAILURE, "the server asks for a clear password, but SSL is not in use");
    }
    const char *password = l->target.password();
    if (password == NULL) {
        return err_set(err, ST_INVALID_PASSWORD, "the server asks for a password and none was given");
    }
    l->login = LOGIN_PROVED;
    return send_message(l, 'p', password, strlen(password) + 1, err);
}

static Status accept_login(WireLink *l, Error *err)
{
    if (l->target.info->binding == BINDING_REQUIRE && !(l->bound && l->login == LOGIN_PROVED)) {
        return err_set(err, ST_CONNECTION_FAILURE,
                       "channel binding required, but server authenticated client without channel binding");
    }
    if (l->login == LOGIN_SCRAM) {
        return err_set(err, ST_CONNECTION_FAILURE, "server did not complete authentication");
    }
    l->login = LOGIN_ACCEPTED;
    return ST_OK;
}

static Status authenticate(WireLink *l, Str body, ScramClient *scram, Error *err)
{
    enum { OK = 0, CLEARTEXT = 3, SASL = 10, SASL_CONTINUE = 11, SASL_FINAL = 12 };
    uint32_t what = take_u32(&body);
    bool in_turn = what == SASL_CONTINUE || what == SASL_FINAL ? l->login == LOGIN_SCRAM : l->login == LOGIN_BEGUN;
    if (what == OK && l->login != LOGIN_ACCEPTED) {
        return accept_login(l, err);
    }
    if (!in_turn) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "the server's request for authentication %u is out of turn", what);
    }
    switch (what) {
    case CLEARTEXT: return send_clear_password(l, err);
    case SASL: return begin_scram(l, body, scram, err);
    case SASL_CONTINUE:
    case SASL_FINAL: return answer_scram(l, scram, body, NULL, err);
    default:
        return err_set(err, ST_FEATURE_NOT_SUPPORTED,
                       "the server asks for a way of authentication that is not supported");
    }
}

/* A message of a login. Until the server has let us in it may ask, refuse and remark. */
static Status take_login(WireLink *l, char type, Str body, ScramClient *scram, Error *err)
{
    char severity[16];
    if (l->login != LOGIN_ACCEPTED && strchr("RENv", type) == NULL) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "the server did not authenticate");
    }
    switch (type) {
    case 'R': return authenticate(l, body, scram, err);
    case 'E':
        read_problem(body, err, severity);
        l->refused = true;
        return err->status;
    case 'K': memcpy(l->key, body.p, body.len < sizeof l->key ? body.len : sizeof l->key); break;
    case 'S': take_report(l, body); break;
    default: break;
    }
    return ST_OK;
}

static Status login(WireLink *l, ScramClient *scram, Error *err)
{
    char type = 0;
    Str body;
    strbuf_reset(&l->in);
    l->at = 0;
    StrBuf start;
    strbuf_init(&start, l->link.budget);
    put_u32(&start, PROTOCOL);
    const char *options = l->target.info->v[CONN_OPTIONS];
    const char *const pairs[] = {"user",
                                 l->target.user,
                                 "database",
                                 l->target.database,
                                 "application_name",
                                 l->target.info->v[CONN_APPLICATION],
                                 "client_encoding",
                                 l->target.encoding != NULL ? l->target.encoding : "UTF8",
                                 "options",
                                 options};
    for (unsigned i = 0; i < ARRAY_LEN(pairs) - (options[0] == '\0' ? 2 : 0); i++) {
        strbuf_append(&start, pairs[i], strlen(pairs[i]) + 1);
    }
    if (l->target.replicates) {
        strbuf_append(&start, "replication\0true", sizeof "replication\0true");
    }
    strbuf_putc(&start, '\0');
    Status st = start.failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : send_message(l, 0, start.p, start.len, err);
    strbuf_done(&start);
    while (st == ST_OK && type != 'Z') {
        st = receive(l, &type, &body, err);
        st = st == ST_OK ? take_login(l, type, body, scram, err) : st;
    }
    l->state = 'I';
    return st;
}

/* ---- statements ---- */

static Status tell_columns(WireLink *l, Str body, const ShellSink *sink)
{
    l->columns.n = 0;
    for (uint32_t n = take_u16(&body); n > 0; n--) {
        ShellColumn c = {.name = take_string(&body)};
        Str rest = take_bytes(&body, 18);
        c.type = rest.len == 18 ? load_be32(rest.p + 6) : 0;
        if (!VEC_PUSH(&l->columns, c)) {
            return ST_OUT_OF_MEMORY;
        }
    }
    sink->columns(sink->arg, l->columns.v, (uint32_t)l->columns.n);
    return ST_OK;
}

static Status tell_row(WireLink *l, Str body, const ShellSink *sink)
{
    l->values.n = 0;
    for (uint32_t n = take_u16(&body); n > 0; n--) {
        uint32_t bytes = take_u32(&body);
        Str value = bytes == UINT32_MAX ? (Str){NULL, 0} : take_bytes(&body, bytes);
        if (!VEC_PUSH(&l->values, value)) {
            return ST_OUT_OF_MEMORY;
        }
    }
    if (l->values.n == l->columns.n) {
        sink->row(sink->arg, l->values.v, (uint32_t)l->values.n);
    }
    return ST_OK;
}

static Status copy_in(WireLink *l, const ShellSink *sink, Error *err)
{
    Str line;
    LineResult r;
    Status st = ST_OK;
    while ((r = sink->copy_in(sink->arg, &line)) == LINE_READ) {
        st = st == ST_OK ? send_message(l, 'd', line.p, line.len, err) : st;
    }
    if (st != ST_OK) {
        return st;
    }
    return r == LINE_ABANDONED ? send_message(l, 'f', COPY_ABANDONED, sizeof COPY_ABANDONED, err)
                               : send_message(l, 'c', "", 0, err);
}

static void tell_notification(Str body, const ShellSink *sink)
{
    int32_t pid = (int32_t)take_u32(&body);
    Str channel = take_string(&body);
    sink->notification(sink->arg, pid, channel, take_string(&body));
}

static Status take_answer(WireLink *l, char type, Str body, const ShellSink *sink, Error *err)
{
    Error problem;
    char severity[16];
    Status st = ST_OK;
    switch (type) {
    case 'T': st = tell_columns(l, body, sink); break;
    case 'D': st = tell_row(l, body, sink); break;
    case 'C': sink->done(sink->arg, body.p); break;
    case 'A': tell_notification(body, sink); break;
    case 'G': return copy_in(l, sink, err);
    case 'd': sink->copy_out(sink->arg, body); break;
    case 'E':
    case 'N':
        read_problem(body, &problem, severity);
        sink->problem(sink->arg, severity, &problem);
        break;
    case 'S': take_report(l, body); break;
    case 'Z': l->state = body.len > 0 ? body.p[0] : 'I'; break;
    default: break;
    }
    return st != ST_OK ? err_set(err, st, NULL) : ST_OK;
}

static Status run(Link *link, Str text, const ShellSink *sink, Error *err)
{
    WireLink *l = (WireLink *)link;
    char type = 0;
    Str body;
    StrBuf query;
    strbuf_init(&query, link->budget);
    strbuf_append(&query, text.p, text.len);
    Status st = query.failed ? err_set(err, ST_OUT_OF_MEMORY, NULL)
                             : send_message(l, 'Q', query.p, query.len + 1, err); /* with its zero byte */
    strbuf_done(&query);
    while (st == ST_OK && type != 'Z') {
        st = receive(l, &type, &body, err);
        if (st == ST_OK) {
            st = take_answer(l, type, body, sink, err);
        }
    }
    return st;
}

/* On a connection of its own, as the protocol wants it; whoever calls has no use for an error. */
static void cancel(Link *link)
{
    WireLink *l = (WireLink *)link;
    Error err;
    Stream s;
    bool refused;
    char packet[16];
    size_t n;
    err_clear(&err);
    store_be32(packet, 16);
    store_be32(packet + 4, CANCEL);
    memcpy(packet + 8, l->key, 8);
    if (stream_open(&l->target, l->encrypted, link->budget, &err, &refused, &s) == ST_OK) {
        s.wait_ms = STREAM_WAIT_MS;
        Status st = stream_send(&s, packet, sizeof packet, &err);
        /* The server hangs up when it has done so: before that the next statement might be hit. */
        st = st == ST_OK ? stream_read(&s, packet, sizeof packet, &err, &n) : st;
        (void)st;
        stream_close(&s);
    }
}

static char status(Link *link)
{
    return ((WireLink *)link)->state;
}

static void close_link(Link *link)
{
    WireLink *l = (WireLink *)link;
    Error err;
    err_clear(&err);
    if (l->stream.fd >= 0) {
        Status st = send_message(l, 'X', "", 0, &err);
        (void)st; /* it may be gone already */
        stream_close(&l->stream);
    }
    VEC_DONE(&l->columns);
    VEC_DONE(&l->values);
    strbuf_done(&l->in);
    strbuf_done(&l->out);
    mem_free(link->budget, l, sizeof *l);
}

static const LinkOps OPS = {run, cancel, status, close_link};

static Status begin(WireLink *l, bool encrypted, ScramClient *scram, Error *err)
{
    l->encrypted = encrypted;
    l->bound = false;
    l->login = LOGIN_BEGUN;
    Status st = stream_open(&l->target, encrypted, l->link.budget, err, &l->refused, &l->stream);
    if (st == ST_OK) {
        st = login(l, scram, err);
        scram_client_done(scram);
    }
    l->link.encrypted = st == ST_OK && l->stream.tls != NULL;
    if (l->link.encrypted) {
        tls_facts(l->stream.tls, &l->link.tls);
    }
    return st;
}

/*
 * `prefer` goes on in clear when the server refuses it over TLS, `allow` the other way round, as PostgreSQL's clients. A wrong password is wrong
 * both ways.
 */
static Status begin_either_way(WireLink *l, ScramClient *scram, Error *err)
{
    SslMode mode = l->target.info->sslmode;
    Status st = begin(l, mode >= SSL_PREFER, scram, err);
    bool other = l->refused && strcmp(err->sqlstate, "28P01") != 0 &&
                 (mode == SSL_ALLOW || (mode == SSL_PREFER && (l->stream.fd < 0 || l->stream.tls != NULL)));
    if (st == ST_OK || !other) {
        return st;
    }
    Error second;
    err_clear(&second);
    stream_close(&l->stream);
    if (begin(l, mode == SSL_ALLOW, scram, &second) != ST_OK) {
        return st;
    }
    err_clear(err);
    return ST_OK;
}

Status link_open_wire(const WireTarget *target, Budget *budget, Error *err, Link **out_link)
{
    WireLink *l = mem_alloc0(budget, sizeof *l);
    ScramClient *scram = mem_alloc0(budget, sizeof *scram);
    Status st = l != NULL && scram != NULL ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
    if (st == ST_OK) {
        l->link = (Link){.ops = &OPS, .budget = budget};
        l->target = *target;
        l->stream.fd = -1;
        l->columns.budget = l->values.budget = budget;
        strbuf_init(&l->in, budget);
        strbuf_init(&l->out, budget);
        st = begin_either_way(l, scram, err);
    }
    mem_free(budget, scram, scram != NULL ? sizeof *scram : 0);
    if (st != ST_OK) {
        if (l != NULL) {
            close_link(&l->link);
        }
        return st;
    }
    *out_link = &l->link;
    return ST_OK;
}
