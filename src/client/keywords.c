/*
 * client/keywords.c: the defaults and the meanings of a connection's keywords (PostgreSQL's manual, "Parameter Key Words").
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/client_int.h"

enum { TIMEOUT_S_MAX = 3600 };

typedef struct Keyword {
    const char *name, *variable, *usual;
    const char *words; /* separated by commas; NULL = any */
    bool is_integer;
    bool is_partial; /* libpq takes more than `words` */
} Keyword;

#define ANY_TEXT NULL, false, false
#define ANY_INTEGER NULL, true, false
#define ONE_OF(words) words, false, false
#define ONLY(words) words, false, true
#define TLS_VERSIONS ONE_OF(",TLSv1,TLSv1.1,TLSv1.2,TLSv1.3")
#define KEYWORD(id, ...) {__VA_ARGS__},
static const Keyword KEYWORDS[CONN_PARAMS] = {
#include "client/keywords.def"
};

ConnParam keyword_named(Str name)
{
    unsigned i = 0;
    while (i < CONN_PARAMS && !str_eq(name, str_from(KEYWORDS[i].name))) {
        i++;
    }
    return (ConnParam)i;
}

void conninfo_write(ConnParam what, const char *value, StrBuf *out)
{
    strbuf_printf(out, " %s='", KEYWORDS[what].name);
    for (const char *p = value; *p != '\0'; p++) {
        strbuf_puts(out, *p == '\'' || *p == '\\' ? "\\" : "");
        strbuf_putc(out, *p);
    }
    strbuf_putc(out, '\'');
}

/* ---- defaults ---- */

static char *default_value(const ConnInfo *c, ConnParam what)
{
    const char *usual = KEYWORDS[what].usual, *home = getenv("HOME");
    char path[PATH_MAX];
    switch (what) {
    case CONN_HOST: return strdup(c->is_given[CONN_HOSTADDR] ? c->v[CONN_HOSTADDR] : usual);
    case CONN_DATABASE: return strdup(c->v[CONN_USER]);
    case CONN_APPLICATION: return strdup(c->v[CONN_FALLBACK_APPLICATION]);
    case CONN_SSLMODE: return strdup(strcmp(c->v[CONN_SSLROOTCERT], "system") == 0 ? "verify-full" : usual);
    default: break;
    }
    if (usual[0] != '~') {
        return strdup(usual);
    }
    (void)snprintf(path, sizeof path, "%s%s", home != NULL ? home : "", usual + 1);
    return strdup(home != NULL ? path : "");
}

static bool is_set(const char *value)
{
    return value != NULL && value[0] != '\0';
}

static Status complete_value(ConnInfo *c, ConnParam what, bool environment, Error *err)
{
    /* These two describe the client, and not a server. */
    const bool counts = environment || what == CONN_ENCODING || what == CONN_PASSFILE;
    const char *value = counts ? getenv(KEYWORDS[what].variable) : NULL;
    c->is_given[what] = is_set(c->v[what]) || is_set(value);
    if (!is_set(c->v[what])) {
        free(c->v[what]);
        c->v[what] = is_set(value) ? strdup(value) : default_value(c, what);
    }
    return c->v[what] != NULL ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
}

/* ---- values ---- */

/* Takes an item off a list that is separated by commas. The list is NULL after its last item, and then gives "". */
static Str next_item(const char **io_list)
{
    const char *list = *io_list != NULL ? *io_list : "";
    const size_t len = strcspn(list, ",");
    *io_list = list[len] == ',' ? list + len + 1 : NULL;
    return (Str){list, len};
}

static unsigned count_items(const char *list)
{
    unsigned n = 0;
    for (; list != NULL; n++) {
        (void)next_item(&list);
    }
    return n;
}

/* Returns -1 if the list lacks the word. */
static int place_of(Str word, const char *list)
{
    for (int i = 0; list != NULL; i++) {
        if (str_eq_ascii_nocase(word, next_item(&list))) {
            return i;
        }
    }
    return -1;
}

/* Returns -1 for a text that is no integer, and 0 for a negative one. */
static int integer_of(Str text)
{
    const Str digits = str_trim(text);
    char *end = NULL;
    const long n = strtol(digits.p, &end, 10);
    return digits.len == 0 || end != digits.p + digits.len ? -1 : n < 0 ? 0 : n < INT_MAX ? (int)n : INT_MAX;
}

static Status invalid(const ConnInfo *c, ConnParam what, Error *err)
{
    return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid %s value: \"%s\"", KEYWORDS[what].name, c->v[what]);
}

/* The value of an unsupported keyword may be a secret, so the error does not quote it. */
static Status read_number(ConnInfo *c, ConnParam what, Error *err)
{
    const Keyword *k = &KEYWORDS[what];
    const Str value = str_from(c->v[what]);
    c->number[what] = k->is_integer ? integer_of(value) : k->words != NULL ? place_of(value, k->words) : 0;
    if (c->number[what] < 0 && k->is_partial) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED, "connection option \"%s\" is not supported%s%s", k->name,
                       is_set(k->words) ? " with other values than: " : "", k->words);
    }
    return c->number[what] >= 0 ? ST_OK : invalid(c, what, err);
}

/* Either all methods are negated or none is. */
static Status read_methods(ConnInfo *c, Error *err)
{
    const char *list = c->is_given[CONN_REQUIRE_AUTH] ? c->v[CONN_REQUIRE_AUTH] : NULL;
    const bool negates = list == NULL || list[0] == '!';
    unsigned named = 0;
    while (list != NULL) {
        TRY((list[0] == '!') == negates ? ST_OK : invalid(c, CONN_REQUIRE_AUTH, err));
        list += negates;
        const int method = place_of(next_item(&list), "none,password,md5,scram-sha-256,gss,sspi,oauth");
        if (method < 0) {
            return invalid(c, CONN_REQUIRE_AUTH, err);
        }
        named |= 1U << method;
    }
    c->methods = negates ? ~named : named;
    return ST_OK;
}

static Status add_host(ConnInfo *c, Str name, Str address, Str port, Error *err)
{
    const Str known_as = name.len > 0 ? name : address.len > 0 ? address : str_from(KEYWORDS[CONN_HOST].usual);
    const int number = integer_of(port.len > 0 ? port : str_from(KEYWORDS[CONN_PORT].usual));
    NetAddr parsed;
    if (number < 1 || number > UINT16_MAX) { /* In a mistyped URI it is the start of a password. */
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid port number: it must be from 1 to 65535");
    }
    if (c->n_hosts == CONN_HOSTS_MAX) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED, "more than %d hosts are not supported", CONN_HOSTS_MAX);
    }
    ConnHost *h = &c->hosts[c->n_hosts++];
    *h = (ConnHost){strndup(known_as.p, known_as.len), strndup(address.p, address.len), (uint16_t)number};
    if (h->name == NULL || h->address == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    return address.len == 0 || net_addr_parse(h->address, &parsed) ? ST_OK : invalid(c, CONN_HOSTADDR, err);
}

static Status read_hosts(ConnInfo *c, Error *err)
{
    const char *names = c->v[CONN_HOST], *addresses = c->v[CONN_HOSTADDR], *ports = c->v[CONN_PORT];
    const unsigned n = count_items(names), n_addresses = count_items(addresses), n_ports = count_items(ports);
    if (is_set(addresses) && n_addresses != n) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "could not match %u host names to %u hostaddr values", n,
                       n_addresses);
    }
    if (n_ports != 1 && n_ports != n) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "could not match %u port numbers to %u hosts", n_ports, n);
    }
    for (unsigned i = 0; i < n; i++) {
        ports = n_ports == 1 ? c->v[CONN_PORT] : ports;
        TRY(add_host(c, next_item(&names), next_item(&addresses), next_item(&ports), err));
    }
    return ST_OK;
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

Status conninfo_complete(ConnInfo *c, bool environment, Error *err)
{
    ASSERT(c->n_hosts == 0);
    TRY(complete_value(c, CONN_SERVICE, environment, err));
    TRY(c->is_given[CONN_SERVICE] ? service_file_read(c, c->v[CONN_SERVICE], err) : ST_OK);
    c->is_given[CONN_SERVICE] = false;
    for (unsigned i = CONN_SERVICE + 1; i < CONN_PARAMS; i++) {
        TRY(complete_value(c, (ConnParam)i, environment, err));
        TRY(read_number(c, (ConnParam)i, err));
    }
    const int timeout_s = c->number[CONN_TIMEOUT], version_max = c->number[CONN_SSL_VERSION_MAX];
    c->timeout_ms = (timeout_s > 0 && timeout_s < TIMEOUT_S_MAX ? timeout_s : TIMEOUT_S_MAX) * 1000;
    c->sslmode = (SslMode)c->number[CONN_SSLMODE];
    c->binding = (ChannelBinding)c->number[CONN_BINDING];
    c->direct = c->number[CONN_SSLNEGOTIATION] != 0;
    if (version_max != 0 && version_max < c->number[CONN_SSL_VERSION_MIN]) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid SSL protocol version range");
    }
    TRY(read_methods(c, err));
    TRY(read_hosts(c, err));
    return refuse_weak(c, err);
}
