/*
 * http/request.c: what a route reads of a request: fields, URL and body.
 */
#include "http/http_int.h"
#include "types/io.h"

/* ---- fields ---- */

bool fields_next(const StrBuf *fields, size_t *io_at, Str *out_name, Str *out_value)
{
    if (*io_at >= fields->len) {
        return false;
    }
    *out_name = str_from(fields->p + *io_at);
    *io_at += out_name->len + 1;
    *out_value = str_from(*io_at < fields->len ? fields->p + *io_at : "");
    *io_at += out_value->len + 1;
    return true;
}

/* The same for any case of the name. */
static size_t bucket_of(Str name)
{
    return name.len == 0 ? 0 : (name.len * 7 + ((uint8_t)name.p[name.len - 1] | 0x20)) % FIELD_BUCKETS;
}

void request_index_fields(HttpExchange *x)
{
    Str name, value;
    for (size_t at = 0, start = 0; fields_next(&x->head, &at, &name, &value); start = at) {
        uint32_t *first = &x->first_field[bucket_of(name)];
        *first = *first != 0 ? *first : (uint32_t)start + 1;
    }
    x->has_index = true;
}

FieldItems header_items(const HttpExchange *x, const char *name)
{
    const Str wanted = str_from(name);
    const uint32_t first = x->has_index ? x->first_field[bucket_of(wanted)] : 1;
    return (FieldItems){.x = x, .name = wanted, .at = first != 0 ? first - 1 : x->head.len};
}

/* p is NULL if the field has no further line. */
static Str next_line(FieldItems *items)
{
    Str field, value;
    while (fields_next(&items->x->head, &items->at, &field, &value)) {
        if (field.len == items->name.len && str_eq_ascii_nocase(field, items->name)) {
            return str_trim(value);
        }
    }
    return (Str){0};
}

Str http_header(const HttpExchange *x, const char *name)
{
    FieldItems items = header_items(x, name);
    return next_line(&items);
}

bool list_next(Str *io_list, char separator, Str *out_item)
{
    if (io_list->p == NULL) {
        return false;
    }
    const char *end = memchr(io_list->p, separator, io_list->len);
    const size_t len = end != NULL ? (size_t)(end - io_list->p) : io_list->len;
    *out_item = str_trim((Str){io_list->p, len});
    *io_list = end != NULL ? (Str){end + 1, io_list->len - len - 1} : (Str){0};
    return true;
}

bool items_next(FieldItems *items, Str *out_item)
{
    do {
        items->rest = items->rest.p != NULL ? items->rest : next_line(items);
        if (!list_next(&items->rest, ',', out_item)) {
            return false;
        }
    } while (out_item->len == 0);
    return true;
}

bool header_has_item(const HttpExchange *x, const char *name, Str item)
{
    Str next;
    for (FieldItems items = header_items(x, name); items_next(&items, &next);) {
        if (str_eq_ascii_nocase(next, item)) {
            return true;
        }
    }
    return false;
}

Str request_host(const HttpExchange *x)
{
    const Str authority = x->is_http2 ? http_header(x, ":authority") : (Str){0};
    return authority.p != NULL ? authority : http_header(x, "host");
}

Str http_method(const HttpExchange *x)
{
    return http_header(x, ":method");
}

/* ---- media types ---- */

bool http_has_type(const HttpExchange *x, const char *media_type)
{
    Str field = http_header(x, "content-type"), type;
    return list_next(&field, ';', &type) && str_eq_ascii_nocase(type, str_from(media_type));
}

/* In thousandths (RFC 9110, section 12.4.2). */
static unsigned weight_of(Str parameters)
{
    Str p;
    while (list_next(&parameters, ';', &p)) {
        if (p.len >= 3 && str_eq_ascii_nocase((Str){p.p, 3}, STR_LIT("q=0"))) {
            unsigned weight = 0;
            for (size_t i = 4; i < 7; i++) {
                weight = 10 * weight + (i < p.len && ascii_digit(p.p[i]) ? (unsigned)(p.p[i] - '0') : 0);
            }
            return weight;
        }
    }
    return 1000;
}

/* 0: the range does not cover the type. Otherwise higher for a more specific range. */
static unsigned closeness(Str range, Str type)
{
    if (str_eq(range, STR_LIT("*/*"))) {
        return 1;
    }
    const size_t stem = range.len - 1;
    if (range.len > 2 && range.p[stem] == '*' && stem < type.len) {
        return str_eq_ascii_nocase((Str){range.p, stem}, (Str){type.p, stem}) ? 2 : 0;
    }
    return str_eq_ascii_nocase(range, type) ? 3 : 0;
}

/* The weight of the closest range decides, and among equal weights the closer range. */
static unsigned preference(FieldItems accept, Str type)
{
    unsigned closest = 0, weight = 0;
    for (Str item, range; items_next(&accept, &item);) {
        const unsigned close = list_next(&item, ';', &range) ? closeness(range, type) : 0;
        if (close > closest) {
            closest = close;
            weight = weight_of(item);
        }
    }
    return weight == 0 ? 0 : 4 * weight + closest;
}

unsigned http_accepted(const HttpExchange *x, const char *const *media_types, unsigned n)
{
    const FieldItems accept = header_items(x, "accept");
    FieldItems first = accept;
    Str any;
    unsigned best = n, best_preference = 0;
    if (!items_next(&first, &any)) {
        return 0;
    }
    for (unsigned i = 0; i < n; i++) {
        const unsigned p = preference(accept, str_from(media_types[i]));
        if (p > best_preference) {
            best = i;
            best_preference = p;
        }
    }
    return best;
}

/* ---- the URL ---- */

Str http_path(const HttpExchange *x)
{
    Str target = http_header(x, ":path"), path = {0};
    (void)list_next(&target, '?', &path);
    return path;
}

int percent_escape_at(Str text, size_t at)
{
    const bool is_escape =
        text.p[at] == '%' && at + 2 < text.len && hex_digit(text.p[at + 1]) >= 0 && hex_digit(text.p[at + 2]) >= 0;
    return is_escape ? 16 * hex_digit(text.p[at + 1]) + hex_digit(text.p[at + 2]) : -1;
}

Status http_unescape(HttpExchange *x, Str text, bool is_query, Str *out_text)
{
    char *plain = arena_alloc(&x->arena, text.len + 1);
    size_t n = 0;
    if (plain == NULL) {
        return ctx_nomem(&x->cx, text.len);
    }
    for (size_t i = 0; i < text.len; i++) {
        if (text.p[i] != '%') {
            plain[n++] = is_query && text.p[i] == '+' ? ' ' : text.p[i];
        } else if (percent_escape_at(text, i) >= 0) {
            plain[n++] = (char)percent_escape_at(text, i);
            i += 2;
        } else {
            return err_set(&x->error, ST_PROTOCOL_VIOLATION, "invalid percent-encoding in a URL");
        }
    }
    if (!utf8_valid(plain, n, NULL) || memchr(plain, '\0', n) != NULL) {
        return err_set(&x->error, ST_CHARACTER_NOT_IN_REPERTOIRE,
                       "invalid byte sequence for encoding \"UTF8\" in a URL");
    }
    plain[n] = '\0';
    *out_text = (Str){plain, n};
    return ST_OK;
}

Status http_parameter(HttpExchange *x, const char *name, Str *out_value)
{
    Str query = http_header(x, ":path"), pair, key;
    (void)list_next(&query, '?', &pair);
    while (list_next(&query, '&', &pair)) {
        if (list_next(&pair, '=', &key) && str_eq(key, str_from(name))) {
            return http_unescape(x, pair, true, out_value);
        }
    }
    *out_value = (Str){0};
    return ST_OK;
}

/* ---- the body ---- */

bool http_is_upgraded(const HttpExchange *x)
{
    return x->is_upgraded;
}

void request_forget_body(HttpExchange *x)
{
    x->kept_max = 0;
    strbuf_done(&x->kept);
    strbuf_init(&x->kept, server_budget(x->server));
}

static void keep_piece(HttpExchange *x)
{
    const bool fits = !x->piece.failed && x->piece.len <= x->kept_max - x->kept.len;
    strbuf_append(&x->kept, x->piece.p, fits ? x->piece.len : 0);
    if (!fits || x->kept.failed) {
        request_forget_body(x);
    }
}

bool request_rewind_body(HttpExchange *x)
{
    strbuf_append(&x->kept, x->returned.p, x->returned.len);
    if (x->kept_max == 0 || x->kept.failed) {
        return false;
    }
    const StrBuf whole = x->kept;
    x->kept = x->returned;
    x->returned = whole;
    request_forget_body(x);
    strbuf_reset(&x->body);
    x->has_body = false;
    return true;
}

/* Makes what has arrived the exchange's `piece`. If nothing has, or with `listens`, more bytes cause a step. */
static Status take_piece(HttpExchange *x, bool listens, bool *out_ended)
{
    Mailbox *m = &x->mailbox;
    StrBuf empty = x->piece;
    strbuf_reset(&empty);
    mutex_lock(&m->mutex);
    x->piece = m->in;
    m->in = empty;
    m->in_taken += x->piece.len;
    const bool ended = m->in_ended;
    const bool tells = !ended && (x->piece.len > 0 || !m->in_wanted);
    m->in_wanted = true;
    m->task_waits |= !ended && (listens || x->piece.len == 0);
    mutex_unlock(&m->mutex);
    if (tells) {
        atomic_store(&x->has_updates, true);
        connection_wake(x->server, x->connection, SIGNAL_WAKE);
    }
    if (UNLIKELY(x->returned.len > 0) && !x->piece.failed) {
        strbuf_append(&x->returned, x->piece.p, x->piece.len);
        strbuf_done(&x->piece);
        x->piece = x->returned;
        strbuf_init(&x->returned, server_budget(x->server));
    }
    if (UNLIKELY(x->kept_max > 0)) {
        keep_piece(x);
    }
    *out_ended = ended;
    return x->piece.failed ? ctx_nomem(&x->cx, x->piece.len) : ST_OK;
}

Status request_poll(HttpExchange *x, Str *out_data, bool *out_ended)
{
    TRY(take_piece(x, true, out_ended));
    *out_data = strbuf_str(&x->piece);
    return ST_OK;
}

Status http_body_poll(HttpExchange *x, Str *out_data)
{
    bool ended = false;
    return request_poll(x, out_data, &ended);
}

Status http_body_next(HttpExchange *x, Str *out_data)
{
    bool ended = false;
    TRY(take_piece(x, false, &ended));
    if (x->piece.len == 0 && !ended) {
        return exchange_await(x, AWAITS_BODY);
    }
    exchange_progress(x);
    *out_data = strbuf_str(&x->piece);
    return ST_OK;
}

/* Both parsers have checked that it is a number. */
static uint64_t declared_bytes(const HttpExchange *x)
{
    const Str length = http_header(x, "content-length");
    uint64_t bytes = 0;
    for (size_t i = 0; i < length.len && ascii_digit(length.p[i]) && bytes < UINT64_MAX / 16; i++) {
        bytes = 10 * bytes + (uint64_t)(length.p[i] - '0');
    }
    return bytes;
}

static Status check_size(HttpExchange *x, uint64_t bytes)
{
    const int64_t max_kb = service_setting(x->server, SETTING_http_max_body).i;
    return bytes <= (uint64_t)max_kb * 1024
               ? ST_OK
               : http_refuse(x, 413, ST_PROGRAM_LIMIT_EXCEEDED,
                             "the body of the request is larger than http_max_body (%lld kB)", (long long)max_kb);
}

Status http_body(HttpExchange *x, Str *out_body)
{
    if (!x->has_body && x->body.len == 0) {
        TRY(check_size(x, declared_bytes(x)));
    }
    while (!x->has_body) {
        Str data = {0};
        TRY(http_body_next(x, &data));
        TRY(check_size(x, x->body.len + data.len));
        strbuf_append(&x->body, data.p, data.len);
        if (x->body.failed) {
            return ctx_nomem(&x->cx, data.len);
        }
        x->has_body = data.len == 0;
    }
    *out_body = strbuf_str(&x->body);
    return ST_OK;
}
