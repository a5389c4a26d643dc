/*
 * http/subscribe/event_json.c: events as JSON objects, in a stream of server-sent events (WHATWG HTML, section 9.2) or
 * as the text messages of a WebSocket.
 */
#include "http/subscribe/events.h"
#include "http/subscribe/message.h"
#include "types/json/json.h"

static void put(StrBuf *out, Str text)
{
    strbuf_append(out, text.p, text.len);
}

/* ---- framing ---- */

/* A value of type json keeps its white space, and a line end would end the field `data`. */
static void join_lines(StrBuf *text)
{
    for (char *p = text->p; text->len > 0 && (p = strpbrk(p, "\n\r")) != NULL;) {
        *p = ' ';
    }
}

/* Moves w->text to http_out. */
static void pass_on(EventWriter *w, bool ends_event)
{
    StrBuf *out = http_out(w->x);
    out->failed |= w->text.failed;
    if (http_is_upgraded(w->x)) {
        message_put_text(strbuf_str(&w->text), !w->is_in_event, ends_event, out);
    } else {
        join_lines(&w->text);
        put(out, strbuf_str(&w->text));
        put(out, ends_event ? STR_LIT("\n\n") : STR_LIT(""));
    }
    w->is_in_event = !ends_event;
    strbuf_reset(&w->text);
}

/* Opens the event's object, up to its first member. An event with a cursor has it as `id`. */
static void begin(EventWriter *w, Str name, const Cursor *cursor)
{
    StrBuf *out = http_out(w->x), *text = &w->text;
    strbuf_putc(text, '{');
    if (http_is_upgraded(w->x)) {
        put(text, STR_LIT("\"event\":\""));
        put(text, name);
        put(text, STR_LIT("\","));
        return;
    }
    put(out, STR_LIT("event: "));
    put(out, name);
    if (cursor != NULL) {
        put(out, STR_LIT("\nid: "));
        put(out, cursor_text(cursor));
    }
    put(out, STR_LIT("\ndata: "));
    w->is_in_event = true;
}

static void begin_at(EventWriter *w, Str name, const Cursor *cursor)
{
    begin(w, name, cursor);
    put(&w->text, STR_LIT("\"id\":\""));
    put(&w->text, cursor_text(cursor));
    put(&w->text, STR_LIT("\",\"lsn\":\""));
    put(&w->text, cursor_lsn_text(cursor));
    strbuf_putc(&w->text, '"');
}

static void end(EventWriter *w)
{
    strbuf_putc(&w->text, '}');
    pass_on(w, true);
}

/* ---- members; `lead` is all that stands before the value ---- */

static void put_number(StrBuf *text, Str lead, uint64_t n)
{
    char digits[20];
    size_t at = sizeof digits;
    do {
        digits[--at] = (char)('0' + n % 10);
        n /= 10;
    } while (n != 0);
    put(text, lead);
    strbuf_append(text, digits + at, sizeof digits - at);
}

static void put_json(StrBuf *text, Str lead, Str json)
{
    put(text, lead);
    put(text, json.p != NULL ? json : STR_LIT("null"));
}

static void put_string(StrBuf *text, Str lead, Str value)
{
    if (value.p == NULL) {
        put_json(text, lead, value);
        return;
    }
    put(text, lead);
    json_put_string(value, text);
}

/* ---- the events ---- */

static void write_position(EventWriter *w, const Cursor *cursor)
{
    begin_at(w, STR_LIT("position"), cursor);
    end(w);
}

static void write_change(EventWriter *w, const ChangeEvent *event)
{
    StrBuf *text = &w->text;
    begin(w, STR_LIT("change"), NULL);
    put_string(text, STR_LIT("\"lsn\":"), event->lsn);
    put_number(text, STR_LIT(",\"seq\":"), event->seq);
    put_number(text, STR_LIT(",\"xid\":"), event->xid.v);
    put_string(text, STR_LIT(",\"time\":"), event->time);
    put_string(text, STR_LIT(",\"role\":"), event->role);
    put_string(text, STR_LIT(",\"table_name\":"), event->table);
    put_string(text, STR_LIT(",\"op\":"), event->op);
    put_json(text, STR_LIT(",\"old\":"), event->old_row);
    put_json(text, STR_LIT(",\"new\":"), event->new_row);
    end(w);
}

static void write_commit(EventWriter *w, const CommitEvent *event)
{
    begin_at(w, STR_LIT("commit"), event->cursor);
    put_number(&w->text, STR_LIT(",\"xid\":"), event->xid.v);
    put_string(&w->text, STR_LIT(",\"time\":"), event->time);
    end(w);
}

static void write_list(EventWriter *w)
{
    switch (w->list) {
    case ROWS_OF_SNAPSHOT:
        begin_at(w, STR_LIT("snapshot"), w->cursor);
        put(&w->text, STR_LIT(",\"rows\":["));
        break;
    case ROWS_TO_ADD:
        begin_at(w, STR_LIT("delta"), w->cursor);
        put(&w->text, STR_LIT(",\"add\":["));
        break;
    case ROWS_TO_REMOVE: put(&w->text, STR_LIT("],\"remove\":[")); break;
    }
}

static void write_row(EventWriter *w, Str json)
{
    put_json(&w->text, w->has_rows ? STR_LIT(",") : STR_LIT(""), json);
    if (w->text.len >= EVENT_PART_BYTES) {
        pass_on(w, false);
    }
}

static void write_lists_end(EventWriter *w)
{
    strbuf_putc(&w->text, ']');
    end(w);
}

const EventFormat EVENTS_AS_JSON = {.position = write_position,
                                    .change = write_change,
                                    .commit = write_commit,
                                    .list = write_list,
                                    .row = write_row,
                                    .lists_end = write_lists_end};

void event_json_error(EventWriter *w, unsigned status)
{
    StrBuf problem;
    ASSERT(!w->is_in_event);
    strbuf_init(&problem, http_ctx(w->x)->budget);
    http_put_problem(http_error(w->x), status, &problem);
    strbuf_reset(&w->text);
    begin(w, STR_LIT("error"), NULL);
    if (problem.failed) {
        w->text.failed = true;
    } else {
        strbuf_append(&w->text, problem.p + 1, problem.len - 2); /* its members, without the braces */
    }
    end(w);
    strbuf_done(&problem);
}
