/*
 * http/target.c: the forms in which a request may name the same path (RFC 9112, section 3.2; RFC 3986, section 6.2.2).
 */
#include "http/http_int.h"

typedef struct Target {
    Str authority; /* p NULL: the target is not absolute */
    Str rest;      /* path and query */
} Target;

static Target split_target(Str target)
{
    const char *colon = target.len > 0 && target.p[0] != '/' ? memchr(target.p, ':', target.len) : NULL;
    const Str scheme = {target.p, colon != NULL ? (size_t)(colon - target.p) : 0};
    if (colon == NULL || strncmp(colon, "://", 3) != 0 ||
        !(str_eq_ascii_nocase(scheme, STR_LIT("http")) || str_eq_ascii_nocase(scheme, STR_LIT("https")))) {
        return (Target){.rest = target};
    }
    const Str behind = {colon + 3, target.len - scheme.len - 3};
    size_t len = 0;
    while (len < behind.len && behind.p[len] != '/' && behind.p[len] != '?') {
        len++;
    }
    return (Target){.authority = {behind.p, len}, .rest = {behind.p + len, behind.len - len}};
}

static bool is_unreserved(int c)
{
    return (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || (c > 0 && strchr("-._~", c) != NULL);
}

static void put_target(Target t, StrBuf *out)
{
    bool is_in_query = false;
    strbuf_puts(out, t.authority.p != NULL && (t.rest.len == 0 || t.rest.p[0] == '?') ? "/" : "");
    for (size_t i = 0; i < t.rest.len; i++) {
        is_in_query |= t.rest.p[i] == '?';
        const int escaped = is_in_query ? -1 : percent_escape_at(t.rest, i);
        strbuf_putc(out, is_unreserved(escaped) ? (char)escaped : t.rest.p[i]);
        i += is_unreserved(escaped) ? 2 : 0;
    }
}

static void rewrite_head(HttpExchange *x, Target target)
{
    StrBuf head;
    Str name, value;
    strbuf_init(&head, x->head.budget);
    for (size_t at = 0; fields_next(&x->head, &at, &name, &value);) {
        const bool is_replaced = target.authority.p != NULL && str_eq_ascii_nocase(name, STR_LIT("host"));
        strbuf_append(&head, name.p, name.len + 1);
        if (str_eq(name, STR_LIT(":path"))) {
            put_target(target, &head);
        } else {
            strbuf_append(&head, is_replaced ? target.authority.p : value.p,
                          is_replaced ? target.authority.len : value.len);
        }
        strbuf_putc(&head, '\0');
    }
    strbuf_done(&x->head);
    x->head = head;
}

bool target_normalize(HttpExchange *x)
{
    ASSERT(!x->has_index);
    const Target target = split_target(x->head.failed ? STR_LIT("") : http_header(x, ":path"));
    const Str host = target.authority;
    if (host.p != NULL && (host.len == 0 || memchr(host.p, '@', host.len) != NULL)) {
        return false; /* RFC 9110, sections 4.2.1 and 4.2.4 */
    }
    size_t at = 0;
    while (at < target.rest.len && target.rest.p[at] != '%' && target.rest.p[at] != '?') {
        at++;
    }
    if (host.p != NULL || (at < target.rest.len && target.rest.p[at] == '%')) {
        rewrite_head(x, target);
    }
    return true;
}
