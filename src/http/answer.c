/*
 * http/answer.c: what a route writes of an answer, and how it gets to the connection.
 */
#include <stdio.h>
#include <time.h>

#include "http/http_int.h"

/* ---- the head ---- */

void http_set_status(HttpExchange *x, unsigned status)
{
    ASSERT((status >= 200 && status < 600) || (status == 101 && x->is_upgraded));
    if (!x->has_begun) {
        x->status = status;
    }
}

void http_set_type(HttpExchange *x, const char *content_type)
{
    x->type = content_type;
}

static void add_field(StrBuf *fields, const char *name, Str value)
{
    strbuf_append(fields, name, strlen(name) + 1);
    const size_t from = fields->len;
    strbuf_append(fields, value.p, value.len);
    for (size_t i = from; i < fields->len; i++) {
        fields->p[i] = fields->p[i] >= ' ' && fields->p[i] <= '~' ? fields->p[i] : '?';
    }
    strbuf_putc(fields, '\0');
}

void http_add_header(HttpExchange *x, const char *name, Str value)
{
    if (!x->has_begun) {
        add_field(&x->headers, name, value);
    }
}

void http_add_trailer(HttpExchange *x, const char *name, Str value)
{
    add_field(&x->trailers, name, value);
}

static void add_default(HttpExchange *x, const char *name, Str value)
{
    Str field, given;
    for (size_t at = 0; fields_next(&x->headers, &at, &field, &given);) {
        if (str_eq(field, str_from(name))) {
            return;
        }
    }
    add_field(&x->headers, name, value);
}

/* RFC 9110, section 5.6.7. The text is kept for the second that it names. */
static Str date_text(void)
{
    static thread_local time_t kept;
    static thread_local char text[64];
    const time_t now = (time_t)(os_wall_us() / 1000000);
    struct tm t;
    if (now != kept && gmtime_r(&now, &t) != NULL) {
        kept = now;
        (void)snprintf(text, sizeof text, "%.3s, %02d %.3s %d %02d:%02d:%02d GMT",
                       &"SunMonTueWedThuFriSat"[3 * t.tm_wday], t.tm_mday,
                       &"JanFebMarAprMayJunJulAugSepOctNovDec"[3 * t.tm_mon], t.tm_year + 1900, t.tm_hour, t.tm_min,
                       t.tm_sec);
    }
    return str_from(text);
}

void answer_seal(HttpExchange *x)
{
    if (x->route == NULL || (x->route->flags & ROUTE_GRPC) == 0) {
        add_default(x, "cache-control", STR_LIT("no-store"));
        add_field(&x->headers, "x-content-type-options", STR_LIT("nosniff"));
        add_field(&x->headers, "date", date_text());
    }
    if (x->type != NULL) {
        add_field(&x->headers, "content-type", str_from(x->type));
    }
    x->has_begun = true;
}

bool http_has_begun(const HttpExchange *x)
{
    return x->has_begun;
}

/* ---- the body ---- */

StrBuf *http_out(HttpExchange *x)
{
    return &x->out;
}

bool http_out_is_full(const HttpExchange *x)
{
    return x->out.len >= (x->has_begun || (x->route->flags & ROUTE_STREAMS) != 0 ? PIECE_BYTES : HELD_BYTES);
}

void http_abort(HttpExchange *x)
{
    x->is_aborted = true;
}

void http_abort_at_end(HttpExchange *x)
{
    x->lacks_end = true;
}

bool answer_hand_over(HttpExchange *x, bool last)
{
    Mailbox *m = &x->mailbox;
    if (!x->has_begun) {
        answer_seal(x);
    }
    mutex_lock(&m->mutex);
    const bool handed = last || m->out.len == 0;
    if (m->out.len == 0) {
        const StrBuf empty = m->out;
        m->out = x->out;
        x->out = empty;
    } else if (last) {
        strbuf_append(&m->out, x->out.p, x->out.len);
    }
    /* A lack of memory aborts the answer: an error would claim that a transaction has failed that may have committed. */
    m->aborted |= x->is_aborted || x->out.failed || m->out.failed || x->headers.failed || x->trailers.failed;
    m->has_head = true;
    m->ended = last;
    m->lacks_end = x->lacks_end;
    m->task_waits |= !handed;
    mutex_unlock(&m->mutex);
    atomic_store(&x->has_updates, true);
    return handed;
}

Status http_push(HttpExchange *x)
{
    if (x->out.failed) {
        return ctx_nomem(&x->cx, x->out.len);
    }
    if (x->session != NULL) {
        x->gate = lsn_max(x->gate, session_gate(pool_session(x->session)));
    }
    TRY(exchange_pass_gate(x, &x->error));
    if (!answer_hand_over(x, false)) {
        if (atomic_exchange(&x->is_read, false)) {
            exchange_progress(x);
        }
        return exchange_await(x, AWAITS_ROOM);
    }
    exchange_progress(x);
    connection_wake(x->server, x->connection, SIGNAL_WAKE);
    return ST_OK;
}

Status http_flush(HttpExchange *x)
{
    return http_out_is_full(x) || x->out.failed ? http_push(x) : ST_OK;
}

void http_put_escaped(Str text, StrBuf *out)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.p[i] >= ' ' && text.p[i] <= '~' && text.p[i] != '%') {
            strbuf_putc(out, text.p[i]);
        } else {
            strbuf_printf(out, "%%%02X", (unsigned char)text.p[i]);
        }
    }
}
