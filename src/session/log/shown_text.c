/*
 * session/log/shown_text.c: see shown_text.h.
 */
#include "session/log/shown_text.h"

#include "base/text/scrub.h"
#include "parse/connection_secrets.h"
#include "parse/hide.h"
#include "session/core.h"

enum { PARAMETERS_BYTES_MAX = 256 * 1024 }; /* no further value is shown once the line is so long */

static void cut_at(StrBuf *b, size_t len)
{
    if (len < b->len) {
        b->len = len;
        b->p[len] = '\0';
    }
}

/* ---- statements ---- */

static void put_without_passwords(Str text, StrBuf *out)
{
    const size_t from = out->len;
    strbuf_append(out, text.p, text.len);
    if (text_has_password((Str){out->p + from, out->len - from})) {
        cut_at(out, from + hide_passwords(out->p + from, out->len - from));
    }
}

static void put_hidden(Str text, StrBuf *out)
{
    const size_t len = utf8_clip(text.p, text.len, SHOWN_TEXT_BYTES_MAX);
    put_without_passwords((Str){text.p, len}, out);
    strbuf_puts(out, len < text.len ? "..." : "");
}

/* The text cache has turned literals into parameters, and the statement has the literals of an earlier text. */
static bool has_gaps(const Portal *p)
{
    return p->statement->source->n_params > 0;
}

void put_portal_text(const Session *s, const Portal *p, StrBuf *out)
{
    if (p->statement->source->n_gaps == 0 || p != s->own->simple.portal) {
        put_hidden(p->statement->text, out);
    } else if (s->own->simple.text == p->statement->source) {
        put_hidden(s->own->simple.submitted, out);
    } else {
        strbuf_append(out, s->own->activity.query, s->own->activity.query_len);
    }
}

bool is_one_of_several(const Session *s, const Portal *p)
{
    return p != NULL && p == s->own->simple.portal && p->statement->source->n > 1;
}

void put_running_text(const Session *s, const Portal *p, StrBuf *out)
{
    const struct Activity *a = &s->own->activity; /* only this thread writes it */
    if (is_one_of_several(s, p)) {
        put_hidden(p->statement->source->text, out);
    } else if (a->is_cut && p != NULL && p == s->own->portals.running) {
        put_portal_text(s, p, out);
    } else if (a->is_cut && s->own->log.long_text.len > 0) {
        put_hidden(strbuf_str(&s->own->log.long_text), out);
    } else {
        strbuf_append(out, a->query, a->query_len);
    }
}

/* A worker, a participant, and a commit at the end of a pipeline have only the text of pg_stat_activity. */
void put_submitted_text(const Session *s, StrBuf *out)
{
    const SessionPrivate *own = s->own;
    const Portal *p = own->portals.running;
    const bool is_of_client = p != NULL && own->cluster.participant == NULL;
    if (is_of_client && p == own->simple.portal && own->simple.text != NULL) {
        put_without_passwords(own->simple.text->n_gaps > 0 ? own->simple.submitted : own->simple.text->text, out);
    } else if (is_of_client && own->activity.is_cut && p->statement->source->n_gaps == 0) {
        put_without_passwords(p->statement->source->text, out);
    } else {
        strbuf_append(out, own->activity.query, utf8_complete(own->activity.query, own->activity.query_len));
    }
}

Status session_leave_parsed(Session *s, Str text, Status st)
{
    if (UNLIKELY(st != ST_OK) && text.len > QUERY_TEXT_BYTES && text_has_password(text)) {
        StrBuf shown;
        strbuf_init(&shown, &s->budget);
        put_without_passwords(text, &shown);
        hide_in_error(&s->error, shown.failed ? STR_LIT("***") : strbuf_str(&shown));
        strbuf_done(&shown);
    }
    return session_leave(s, st);
}

/* ---- parameters ---- */

static bool contains(Str text, Str word)
{
    for (size_t at = 0; at + word.len <= text.len; at++) {
        if ((text.p[at] | 0x20) == word.p[0] && str_eq_ascii_nocase((Str){text.p + at, word.len}, word)) {
            return true;
        }
    }
    return false;
}

bool portal_names_secret(const Portal *p)
{
    static const char *const words[] = {"passw",   "passphrase", "pwd",   "secret", "token",       "credential",
                                        "api_key", "apikey",     "crypt", "hmac",   "rustdb_seal", "rustdb_unseal"};
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (contains(p->statement->text, str_from(words[i]))) {
            return true;
        }
    }
    return false;
}

Status session_run_aside(Session *s, Status (*work)(Session *s, void *arg), void *arg)
{
    Error kept;
    Arena arena, *outer = s->cx.arena;
    err_copy(&kept, &s->error);
    err_clear(&s->error);
    arena_init(&arena, &s->budget, 4096);
    s->cx.arena = &arena;
    /* Relaxed: only the session's own thread reads the mask. */
    const uint32_t masked = atomic_exchange_explicit(&s->cx.intr_masked, UINT32_MAX, memory_order_relaxed);
    const Status st = work(s, arg);
    atomic_store_explicit(&s->cx.intr_masked, masked, memory_order_relaxed);
    s->cx.arena = outer;
    arena_done(&arena);
    err_copy(&s->error, &kept);
    return st;
}

typedef struct Listing {
    const Portal *portal;
    size_t value_bytes_max;
    StrBuf value;
    StrBuf *out;
} Listing;

/* Secrets are hidden before the value is cut, because a part of one would not be recognized. */
static Status put_value(Session *s, Listing *l, uint32_t i)
{
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    StrBuf *v = &l->value;
    strbuf_reset(v);
    TRY(type_out(&fx, &l->portal->plan->logical->params[i], &l->portal->params[i].value, v));
    TRY(v->failed ? ctx_nomem(&s->cx, v->len) : ST_OK);
    const bool is_long = v->len > SHOWN_TEXT_BYTES_MAX;
    cut_at(v, utf8_clip(v->p, v->len, SHOWN_TEXT_BYTES_MAX));
    cut_at(v, hide_connection_secrets(v->p, v->len, TEXT_IS_PLAIN));
    cut_at(v, text_has_password(strbuf_str(v)) ? hide_passwords(v->p, v->len) : v->len);
    const size_t len = utf8_clip(v->p, v->len, l->value_bytes_max);
    strbuf_putc(l->out, '\'');
    for (size_t at = 0; at < len; at++) {
        strbuf_append(l->out, "'", v->p[at] == '\'');
        strbuf_putc(l->out, v->p[at]);
    }
    strbuf_puts(l->out, is_long || len < v->len ? "...'" : "'");
    return ST_OK;
}

static Status list_parameters(Session *s, void *arg)
{
    Listing *l = arg;
    const Portal *p = l->portal;
    const bool hides = portal_names_secret(p);
    for (uint32_t i = 0; i < p->n_params; i++) {
        TRY(l->out->len < PARAMETERS_BYTES_MAX ? ST_OK : ST_END);
        strbuf_printf(l->out, "%s$%u = ", i > 0 ? ", " : "", i + 1);
        if (hides || p->params[i].is_null) {
            strbuf_puts(l->out, hides ? "***" : "NULL");
        } else {
            TRY(put_value(s, l, i));
        }
    }
    return ST_OK;
}

void put_parameters(Session *s, const Portal *p, const char *label, int64_t value_bytes_max, StrBuf *out)
{
    /* The text of a value may need the catalogs, and so a transaction. */
    if (value_bytes_max == 0 || p == NULL || p->n_params == 0 || p->plan == NULL || p->plan->has_variables ||
        p->feed != NULL || has_gaps(p) || s->txn == NULL) {
        return;
    }
    ASSERT(p->n_params <= p->plan->logical->n_params);
    Listing l = {.portal = p, .value_bytes_max = value_bytes_max < 0 ? SIZE_MAX : (size_t)value_bytes_max, .out = out};
    strbuf_init(&l.value, &s->budget);
    strbuf_puts(out, label);
    strbuf_puts(out, session_run_aside(s, list_parameters, &l) == ST_OK ? "" : "...");
    strbuf_done(&l.value);
}
