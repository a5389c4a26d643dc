/*
 * client/conninfo.c: see conninfo.h (PostgreSQL's manual, sections "Connection Strings" and "Parameter Key Words").
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/str.h"
#include "client/conninfo.h"

typedef struct Param {
    const char *name, *variable, *usual;
} Param;
/* A usual value that begins with "~/" lies in the home directory. */
static const Param params[CONN_PARAMS] = {
    [CONN_HOST] = {"host", "PGHOST", "127.0.0.1"},
    [CONN_PORT] = {"port", "PGPORT", "5432"},
    [CONN_USER] = {"user", "PGUSER", "postgres"},
    [CONN_DATABASE] = {"dbname", "PGDATABASE", ""}, /* the user's name */
    [CONN_PASSWORD] = {"password", "PGPASSWORD", ""},
    [CONN_APPLICATION] = {"application_name", "PGAPPNAME", "rustdb shell"},
    [CONN_OPTIONS] = {"options", "PGOPTIONS", ""},
    [CONN_ENCODING] = {"client_encoding", "PGCLIENTENCODING", "UTF8"},
    [CONN_SSLMODE] = {"sslmode", "PGSSLMODE", "prefer"},
    [CONN_SSLNEGOTIATION] = {"sslnegotiation", "PGSSLNEGOTIATION", "postgres"},
    [CONN_SSLROOTCERT] = {"sslrootcert", "PGSSLROOTCERT", "~/.postgresql/root.crt"},
    [CONN_SSLCERT] = {"sslcert", "PGSSLCERT", "~/.postgresql/postgresql.crt"},
    [CONN_SSLKEY] = {"sslkey", "PGSSLKEY", "~/.postgresql/postgresql.key"},
    [CONN_SSLCRL] = {"sslcrl", "PGSSLCRL", "~/.postgresql/root.crl"},
    [CONN_BINDING] = {"channel_binding", "PGCHANNELBINDING", "prefer"},
    [CONN_TIMEOUT] = {"connect_timeout", "PGCONNECT_TIMEOUT", "10"},
};

static Status no_memory(Error *err)
{
    return err_set(err, ST_OUT_OF_MEMORY, NULL);
}

static Status wrong(Error *err, const char *what, Str which)
{
    return err_set(err, ST_INVALID_PARAMETER_VALUE, "%s \"%.*s\"", what, (int)which.len, which.p);
}

/* The value becomes the struct's, also on failure. */
static Status take_value(ConnInfo *c, Str name, char *value, const char *unknown, Error *err)
{
    if (value == NULL) {
        return no_memory(err);
    }
    for (unsigned i = 0; i < CONN_PARAMS; i++) {
        if (str_eq(name, str_from(params[i].name))) {
            free(c->v[i]);
            c->v[i] = value;
            return ST_OK;
        }
    }
    free(value);
    return wrong(err, unknown, name);
}

Status conninfo_set(ConnInfo *c, ConnParam what, const char *value, Error *err)
{
    return value == NULL ? ST_OK : take_value(c, str_from(params[what].name), strdup(value), "", err);
}

/* ---- "name=value name='value'" ---- */

/* Up to a blank, or to the quote that ends it; a backslash takes the next character as it is. NULL: no end. */
static const char *take_word(const char *p, char *out)
{
    bool quoted = *p == '\'';
    for (p += quoted; *p != '\0' && (quoted ? *p != '\'' : !ascii_space(*p)); p++) {
        if (*p == '\\' && p[1] != '\0') {
            p++;
        }
        *out++ = *p;
    }
    *out = '\0';
    return !quoted ? p : *p == '\'' ? p + 1 : NULL;
}

static Status parse_pairs(ConnInfo *c, const char *text, Error *err)
{
    for (const char *p = text;;) {
        while (ascii_space(*p)) {
            p++;
        }
        if (*p == '\0') {
            return ST_OK;
        }
        const char *equals = strchr(p, '=');
        Str name = str_trim((Str){p, equals != NULL ? (size_t)(equals - p) : strlen(p)});
        if (equals == NULL) {
            return wrong(err, "missing \"=\" after text in connection info string:", name);
        }
        p = equals + 1;
        while (ascii_space(*p)) {
            p++;
        }
        char *value = malloc(strlen(p) + 1);
        p = value != NULL ? take_word(p, value) : p;
        if (p == NULL) {
            free(value);
            return err_set(err, ST_INVALID_PARAMETER_VALUE, "unterminated quoted string in connection info string");
        }
        Status st = take_value(c, name, value, "invalid connection option", err);
        if (st != ST_OK) {
            return st;
        }
    }
}

/* ---- URIs ---- */

static int hex_of(char c)
{
    return ascii_digit(c) ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

/* "%2F" and the like replaced. NULL with an error. */
static char *decode(Str s, Error *err)
{
    char *out = malloc(s.len + 1), *to = out;
    for (size_t i = 0; out != NULL && i < s.len; i++) {
        if (s.p[i] != '%') {
            *to++ = s.p[i];
            continue;
        }
        int high = i + 2 < s.len ? hex_of(s.p[i + 1]) : -1, low = high >= 0 ? hex_of(s.p[i + 2]) : -1;
        if (low < 0 || high + low == 0) {
            (void)wrong(err, "invalid percent-encoded token:", s);
            free(out);
            return NULL;
        }
        *to++ = (char)(high << 4 | low);
        i += 2;
    }
    if (out == NULL) {
        (void)no_memory(err);
        return NULL;
    }
    *to = '\0';
    return out;
}

static Status take_part(ConnInfo *c, ConnParam what, Str part, Error *err)
{
    if (part.len == 0) {
        return ST_OK;
    }
    char *value = decode(part, err);
    return value != NULL ? take_value(c, str_from(params[what].name), value, "", err) : err->status;
}

/* Everything up to one of the stops; *io_text goes on with it. */
static Str cut(Str *io_text, const char *stops)
{
    size_t n = 0;
    while (n < io_text->len && strchr(stops, io_text->p[n]) == NULL) {
        n++;
    }
    Str part = {io_text->p, n};
    *io_text = (Str){io_text->p + n, io_text->len - n};
    return part;
}

static bool skip(Str *io_text, char c)
{
    bool is = io_text->len > 0 && io_text->p[0] == c;
    *io_text = (Str){io_text->p + is, io_text->len - is};
    return is;
}

static Status parse_user(ConnInfo *c, Str *io_text, Error *err)
{
    Str rest = *io_text;
    Str before = cut(&rest, "@/?");
    if (!skip(&rest, '@')) {
        return ST_OK;
    }
    *io_text = rest;
    Str user = cut(&before, ":");
    skip(&before, ':');
    Status st = take_part(c, CONN_USER, user, err);
    return st == ST_OK ? take_part(c, CONN_PASSWORD, before, err) : st;
}

static Status parse_host(ConnInfo *c, Str *io_text, Error *err)
{
    bool bracket = skip(io_text, '[');
    Str host = cut(io_text, bracket ? "]" : ":/?,");
    if (bracket && !skip(io_text, ']')) {
        return wrong(err, "end of string reached when looking for matching \"]\" in IPv6 host address in URI:", host);
    }
    Status st = take_part(c, CONN_HOST, host, err);
    if (st == ST_OK && skip(io_text, ':')) {
        st = take_part(c, CONN_PORT, cut(io_text, "/?,"), err);
    }
    return st == ST_OK && skip(io_text, ',') ? err_set(err, ST_FEATURE_NOT_SUPPORTED, "several hosts are not supported")
                                             : st;
}

static Status parse_parameters(ConnInfo *c, Str text, Error *err)
{
    while (text.len > 0) {
        Str pair = cut(&text, "&");
        skip(&text, '&');
        Str name = cut(&pair, "=");
        if (!skip(&pair, '=')) {
            return wrong(err, "missing key/value separator \"=\" in URI query parameter:", name);
        }
        char *value = decode(pair, err);
        if (value == NULL) {
            return err->status;
        }
        if (str_eq(name, STR_LIT("ssl")) && strcmp(value, "true") == 0) { /* as JDBC has it */
            name = STR_LIT("sslmode");
            free(value);
            value = strdup("require");
        }
        Status st = take_value(c, name, value, "invalid URI query parameter:", err);
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

static Status parse_uri(ConnInfo *c, Str text, Error *err)
{
    Status st = parse_user(c, &text, err);
    if (st == ST_OK) {
        st = parse_host(c, &text, err);
    }
    if (st == ST_OK && skip(&text, '/')) {
        st = take_part(c, CONN_DATABASE, cut(&text, "?"), err);
    }
    if (st != ST_OK) {
        return st;
    }
    return text.len == 0 || skip(&text, '?') ? parse_parameters(c, text, err)
                                             : wrong(err, "unexpected text in connection URI:", text);
}

static size_t scheme_bytes(const char *text)
{
    return strncmp(text, "postgresql://", 13) == 0 ? 13 : strncmp(text, "postgres://", 11) == 0 ? 11 : 0;
}

bool conninfo_is_string(const char *text)
{
    return scheme_bytes(text) > 0 || strchr(text, '=') != NULL;
}

Status conninfo_parse(ConnInfo *c, const char *text, Error *err)
{
    size_t n = scheme_bytes(text);
    return n > 0 ? parse_uri(c, str_from(text + n), err) : parse_pairs(c, text, err);
}

/* ---- what was not said ---- */

static char *usual_value(const ConnInfo *c, ConnParam what)
{
    bool checked = what == CONN_SSLMODE && strcmp(c->v[CONN_SSLROOTCERT], "system") == 0;
    const char *usual = what == CONN_DATABASE ? c->v[CONN_USER] : checked ? "verify-full" : params[what].usual;
    const char *home = getenv("HOME");
    char path[4096];
    if (strncmp(usual, "~/", 2) != 0) {
        return strdup(usual);
    }
    snprintf(path, sizeof path, "%s/%s", home != NULL ? home : "", usual + 2);
    return strdup(home != NULL ? path : "");
}

static Status choose_word(const ConnInfo *c, ConnParam what, const char *const *words, unsigned n, unsigned *out,
                          Error *err)
{
    for (unsigned i = 0; i < n; i++) {
        if (strcmp(c->v[what], words[i]) == 0) {
            *out = i;
            return ST_OK;
        }
    }
    return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid %s value: \"%s\"", params[what].name, c->v[what]);
}

static Status complete_value(ConnInfo *c, ConnParam what, bool environment, Error *err)
{
    /* The client encoding describes the terminal and scripts, not a server, so it counts for a directory too. */
    const char *value = environment || what == CONN_ENCODING ? getenv(params[what].variable) : NULL;
    if (c->v[what] != NULL && c->v[what][0] != '\0') {
        return ST_OK;
    }
    free(c->v[what]);
    c->v[what] = value != NULL && value[0] != '\0' ? strdup(value) : usual_value(c, what);
    return c->v[what] != NULL ? ST_OK : no_memory(err);
}

/* Of two words only the strong one goes with some others. */
static Status refuse_weak(const ConnInfo *c, Error *err)
{
    if (strcmp(c->v[CONN_SSLROOTCERT], "system") == 0 && c->sslmode != SSL_VERIFY_FULL) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE,
                       "weak sslmode \"%s\" may not be used with sslrootcert=system (use \"verify-full\")",
                       c->v[CONN_SSLMODE]);
    }
    return c->direct && c->sslmode < SSL_REQUIRE
               ? err_set(err, ST_INVALID_PARAMETER_VALUE,
                         "weak sslmode \"%s\" may not be used with sslnegotiation=direct (use \"require\", "
                         "\"verify-ca\", or \"verify-full\")",
                         c->v[CONN_SSLMODE])
               : ST_OK;
}

/* 0 or less means no limit, which is an hour here. */
static Status read_timeout(ConnInfo *c, Error *err)
{
    char *end = NULL;
    const long seconds = strtol(c->v[CONN_TIMEOUT], &end, 10);
    c->timeout_ms = (seconds > 0 && seconds < 3600 ? (int)seconds : 3600) * 1000;
    return *end == '\0' ? ST_OK : wrong(err, "invalid connect_timeout value:", str_from(c->v[CONN_TIMEOUT]));
}

Status conninfo_complete(ConnInfo *c, bool environment, Error *err)
{
    static const char *const modes[] = {"disable", "allow", "prefer", "require", "verify-ca", "verify-full"};
    static const char *const bindings[] = {"disable", "prefer", "require"};
    static const char *const negotiations[] = {"postgres", "direct"};
    unsigned mode = 0, binding = 0, direct = 0;
    Status st = complete_value(c, CONN_SSLROOTCERT, environment, err); /* the usual mode depends on it */
    for (unsigned i = 0; st == ST_OK && i < CONN_PARAMS; i++) {
        st = complete_value(c, (ConnParam)i, environment, err);
    }
    if (st == ST_OK) {
        st = choose_word(c, CONN_SSLMODE, modes, ARRAY_LEN(modes), &mode, err);
    }
    if (st == ST_OK) {
        st = choose_word(c, CONN_BINDING, bindings, ARRAY_LEN(bindings), &binding, err);
    }
    if (st == ST_OK) {
        st = choose_word(c, CONN_SSLNEGOTIATION, negotiations, ARRAY_LEN(negotiations), &direct, err);
    }
    if (st == ST_OK) {
        st = read_timeout(c, err);
    }
    c->sslmode = (SslMode)mode;
    c->binding = (ChannelBinding)binding;
    c->direct = direct != 0;
    return st == ST_OK ? refuse_weak(c, err) : st;
}

void conninfo_write(ConnParam what, const char *value, StrBuf *out)
{
    strbuf_printf(out, " %s='", params[what].name);
    for (const char *p = value; *p != '\0'; p++) {
        strbuf_puts(out, *p == '\'' || *p == '\\' ? "\\" : "");
        strbuf_putc(out, *p);
    }
    strbuf_putc(out, '\'');
}

const char *conninfo_variable(ConnParam what)
{
    return params[what].variable;
}

void conninfo_done(ConnInfo *c)
{
    for (unsigned i = 0; i < CONN_PARAMS; i++) {
        free(c->v[i]);
        c->v[i] = NULL;
    }
}
