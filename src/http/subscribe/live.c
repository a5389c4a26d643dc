/*
 * http/subscribe/live.c: the source of /live: the snapshots and deltas of incremental/live/live.h.
 */
#include "incremental/live/live.h"

#include "base/minmax.h"
#include "base/try.h"
#include "http/subscribe/source.h"
#include "os/thread.h"
#include "parse/scan.h"

typedef struct LiveSource {
    Live *live;
    bool has_told; /* the client has had an event */
    bool is_in_event;
    uint64_t n_added; /* that are left of the event */
} LiveSource;

/* ---- parameters ---- */

/* A string literal has no type of its own, so it takes that of its place, as a parameter does. */
static void put_literal(const SessionValue *value, StrBuf *out)
{
    if (value->p == NULL) {
        strbuf_puts(out, "(NULL)");
        return;
    }
    strbuf_puts(out, "(E'");
    for (uint32_t i = 0; i < value->len; i++) {
        strbuf_append(out, &value->p[i], value->p[i] == '\'' || value->p[i] == '\\');
        strbuf_putc(out, value->p[i]);
    }
    strbuf_puts(out, "')");
}

/* Stops counting above `max`. */
static uint64_t param_number(Str token, uint32_t max)
{
    uint64_t number = 0;
    for (size_t i = 1; i < token.len && ascii_digit(token.p[i]) && number <= max; i++) {
        number = 10 * number + (uint64_t)(token.p[i] - '0');
    }
    return number;
}

/* The engine derives further statements from the query's text, so the values become a part of that. */
static Status put_query(Ctx *cx, const SubscriptionRequest *request, StrBuf *out)
{
    const Str query = request->query;
    Scanner scanner = scan_begin(query.p, query.len);
    uint64_t highest = 0;
    size_t copied = 0;
    for (ScanToken token; (token = scan_next(&scanner)).kind != SCAN_END && token.kind != SCAN_ERROR;) {
        if (token.kind != SCAN_PARAM) {
            continue;
        }
        const uint64_t number = param_number((Str){query.p + token.begin, token.len}, request->n_params);
        if (number == 0 || number > request->n_params) {
            return err_set(cx->err, ST_UNDEFINED_PARAMETER, "there is no parameter %.*s", (int)token.len,
                           query.p + token.begin);
        }
        strbuf_append(out, query.p + copied, token.begin - copied);
        put_literal(&request->params[number - 1], out);
        copied = token.begin + token.len;
        highest = MAX(number, highest);
    }
    strbuf_append(out, query.p + copied, query.len - copied);
    if (highest < request->n_params) {
        return err_set(cx->err, ST_PROTOCOL_VIOLATION, "the request has %u parameters, but its query takes %u",
                       request->n_params, (unsigned)highest);
    }
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

/* ---- opening ---- */

/* A cursor of another history is no error here: a snapshot leaves no gap. */
static Status find_start(Subscription *sub, Lsn *out_after)
{
    Error *err = http_error(sub->writer.x);
    const Str after = sub->request.after;
    const Status st = after.len > 0 ? cursor_parse(subscription_store(sub), after, err, out_after) : ST_OK;
    if (st != ST_SNAPSHOT_TOO_OLD) {
        return st;
    }
    err_clear(err);
    return ST_OK;
}

static Status open_live(Subscription *sub)
{
    LiveSource *l = sub->source_state;
    Ctx *cx = http_ctx(sub->writer.x);
    LiveOptions options = {.after = LSN_NONE, .wake = subscription_wake, .owner = sub};
    StrBuf query;
    if (sub->request.query.len == 0) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "\"query\" must not be empty");
    }
    TRY(find_start(sub, &options.after));
    options.wording = cursor_wording(sub->request.after);
    strbuf_init(&query, cx->budget);
    Status st = put_query(cx, &sub->request, &query);
    options.query = strbuf_str(&query);
    if (st == ST_OK && live_open(sub->session, &options, &l->live) != ST_OK) {
        st = http_session_failed(sub->writer.x);
    }
    strbuf_done(&query);
    return st;
}

static void close_live(Subscription *sub)
{
    const LiveSource *l = sub->source_state;
    live_close(l->live);
}

/* ---- a round ---- */

static void begin_list(Subscription *sub, RowList list)
{
    EventWriter *w = &sub->writer;
    w->list = list;
    w->has_rows = false;
    if (sub->request.format->list != NULL) {
        sub->request.format->list(w);
    }
}

/* ST_END: there is none. */
static Status begin_event(Subscription *sub)
{
    LiveSource *l = sub->source_state;
    LiveEvent event;
    if (live_step(l->live, &event) != ST_OK) {
        return http_session_failed(sub->writer.x);
    }
    subscription_reach(sub, event.lsn);
    if (sub->cursor.lsn.v != LSN_NONE.v) {
        cursor_set_wording(&sub->cursor, event.wording);
    }
    if (event.kind == LIVE_NOTHING) {
        sub->round_us = event.wait_us > 0 ? os_monotonic_us() + event.wait_us : 0;
        if (!l->has_told) { /* it has resumed, and nothing has changed meanwhile */
            subscription_tell_position(sub);
        }
        l->has_told = true;
        return ST_END;
    }
    l->has_told = l->is_in_event = true;
    l->n_added = event.n_added;
    begin_list(sub, event.kind == LIVE_SNAPSHOT ? ROWS_OF_SNAPSHOT : ROWS_TO_ADD);
    return ST_OK;
}

static Status run_round(Subscription *sub)
{
    LiveSource *l = sub->source_state;
    EventWriter *w = &sub->writer;
    TRY(l->is_in_event ? ST_OK : begin_event(sub));
    while (l->is_in_event && !http_out_is_full(w->x) && !http_out(w->x)->failed) {
        Str row = {0};
        if (w->list == ROWS_TO_ADD && l->n_added == 0) {
            begin_list(sub, ROWS_TO_REMOVE);
        }
        const Status st = live_row(l->live, &row);
        if (st == ST_OK) {
            sub->request.format->row(w, row);
            w->has_rows = true;
            l->n_added -= l->n_added > 0;
            sub->n_rows++;
        } else if (st == ST_END) {
            sub->request.format->lists_end(w);
            l->is_in_event = false;
        } else {
            return http_session_failed(w->x);
        }
    }
    return ST_OK;
}

const SubscriptionSource SOURCE_LIVE = {
    .name = "live", .state_bytes = sizeof(LiveSource), .open = open_live, .round = run_round, .close = close_live};
