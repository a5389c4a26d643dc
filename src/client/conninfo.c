/*
 * client/conninfo.c: reads connection strings and URIs (PostgreSQL's manual, "Connection Strings").
 */
#include <stdlib.h>
#include <string.h>

#include "client/client_int.h"

static Status no_memory(Error *err)
{
    return err_set(err, ST_OUT_OF_MEMORY, NULL);
}

static Status wrong(Error *err, const char *what, Str which)
{
    return err_set(err, ST_INVALID_PARAMETER_VALUE, "%s \"%.*s\"", what, (int)which.len, which.p);
}

Status conninfo_set(ConnInfo *c, ConnParam what, const char *value, Error *err)
{
    char *copy = value != NULL ? strdup(value) : NULL;
    if (copy == NULL) {
        return value != NULL ? no_memory(err) : ST_OK;
    }
    free(c->v[what]);
    c->v[what] = copy;
    return ST_OK;
}

/* Frees the value. */
static Status take_value(ConnInfo *c, Str name, char *value, const char *unknown, Error *err)
{
    const ConnParam what = keyword_named(name);
    if (value == NULL) {
        return no_memory(err);
    }
    const Status st = what != CONN_PARAMS ? conninfo_set(c, what, value, err)
                      : str_eq(name, STR_LIT("requiressl")) ? conninfo_set(c, CONN_SSLMODE, value[0] == '1' ? "require" : "prefer", err)
                      : wrong(err, unknown, name);
    free(value);
    return st;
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
            (void)wrong(err, "invalid percent-encoded token:", (Str){s.p + i, s.len - i < 3 ? s.len - i : 3}); /* not all of a password */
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
    const Status st = value != NULL ? conninfo_set(c, what, value, err) : err->status;
    free(value);
    return st;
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

/* As in libpq, a password may have a question mark. But in host?user=a@b, the parameters begin there. */
static bool has_parameter(Str before_at)
{
    (void)cut(&before_at, "?");
    skip(&before_at, '?');
    const Str name = cut(&before_at, "=");
    return skip(&before_at, '=') &&
           (keyword_named(name) != CONN_PARAMS || str_eq(name, STR_LIT("ssl")) || str_eq(name, STR_LIT("requiressl")));
}

static Status parse_user(ConnInfo *c, Str *io_text, Error *err)
{
    Str rest = *io_text;
    Str before = cut(&rest, "@/");
    if (!skip(&rest, '@') || has_parameter(before)) {
        return ST_OK;
    }
    *io_text = rest;
    Str user = cut(&before, ":");
    skip(&before, ':');
    Status st = take_part(c, CONN_USER, user, err);
    return st == ST_OK ? take_part(c, CONN_PASSWORD, before, err) : st;
}

/* "a:1,[::1]:2" becomes the lists "a,::1" and "1,2". Each buffer has room for the whole text. */
static Status parse_hosts(ConnInfo *c, Str *io_text, char *hosts, char *ports, Error *err)
{
    char *hosts_end = hosts, *ports_end = ports;
    do {
        const bool bracket = skip(io_text, '[');
        const Str host = cut(io_text, bracket ? "]" : ":/?,");
        if (bracket && !skip(io_text, ']')) {
            return wrong(err, "end of string reached when looking for matching \"]\" in IPv6 host address in URI:", host);
        }
        const Str port = skip(io_text, ':') ? cut(io_text, "/?,") : STR_LIT("");
        hosts_end = mempcpy(hosts_end, host.p, host.len);
        ports_end = mempcpy(ports_end, port.p, port.len);
        *hosts_end++ = *ports_end++ = ',';
    } while (skip(io_text, ','));
    TRY(take_part(c, CONN_HOST, (Str){hosts, (size_t)(hosts_end - hosts) - 1}, err));
    return take_part(c, CONN_PORT, (Str){ports, (size_t)(ports_end - ports) - 1}, err);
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
    TRY(parse_user(c, &text, err));
    char *lists = calloc(2, text.len + 1);
    const Status st = lists != NULL ? parse_hosts(c, &text, lists, lists + text.len + 1, err) : no_memory(err);
    free(lists);
    TRY(st);
    TRY(skip(&text, '/') ? take_part(c, CONN_DATABASE, cut(&text, "?"), err) : ST_OK);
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

void conninfo_done(ConnInfo *c)
{
    for (unsigned i = 0; i < CONN_PARAMS; i++) {
        free(c->v[i]);
    }
    for (unsigned i = 0; i < c->n_hosts; i++) {
        free(c->hosts[i].name);
        free(c->hosts[i].address);
    }
    *c = (ConnInfo){0};
}

Status conninfo_parse_quietly(ConnInfo *c, const char *role, const char *text, Error *err)
{
    Error hidden;
    err_clear(&hidden);
    if (!conninfo_is_string(text) || conninfo_parse(c, text, &hidden) != ST_OK) {
        (void)err_set(err, ST_SYNTAX_ERROR, "the address of the %s is no valid URI or connection string", role);
        err_hint(err, "Write postgresql://user@host:port/database, or \"host=... port=... user=... dbname=...\".");
        return ST_SYNTAX_ERROR;
    }
    return ST_OK;
}
