/*
 * grpc/events.c: see events.h. The fields of an event are collected in EventWriter.text, and then become one message.
 */
#include "grpc/events.h"

#include "grpc/call.h"

/* The numbers of the fields in database.proto. */
enum { EVENT_CHANGE = 1, EVENT_COMMIT = 2, EVENT_SNAPSHOT = 1, EVENT_DELTA = 2, EVENT_POSITION = 3 };
enum {
    CHANGE_LSN = 1,
    CHANGE_SEQ,
    CHANGE_XID,
    CHANGE_TIME,
    CHANGE_ROLE,
    CHANGE_TABLE,
    CHANGE_OP,
    CHANGE_OLD,
    CHANGE_NEW
};
enum { CURSOR_ID = 1, CURSOR_LSN = 2 }; /* of all other events */
enum { COMMIT_XID = 3, COMMIT_TIME = 4 };
enum { LISTS_MORE = 3, LISTS_FIRST = 4, LISTS_SECOND = 5 };

static void put_text(uint32_t field, Str text, StrBuf *out)
{
    if (text.len > 0) {
        protobuf_put_bytes(field, text, out);
    }
}

static void put_cursor(const Cursor *cursor, StrBuf *out)
{
    put_text(CURSOR_ID, cursor_text(cursor), out);
    put_text(CURSOR_LSN, cursor_lsn_text(cursor), out);
}

static void send_event(EventWriter *w, uint32_t event)
{
    StrBuf *out = http_out(w->x);
    const size_t at = grpc_message_begin(out);
    protobuf_put_bytes(event, strbuf_str(&w->text), out);
    grpc_message_end(out, at);
    out->failed |= w->text.failed;
    strbuf_reset(&w->text);
}

static void write_position(EventWriter *w, const Cursor *cursor)
{
    put_cursor(cursor, &w->text);
    send_event(w, EVENT_POSITION);
}

static void write_change(EventWriter *w, const ChangeEvent *event)
{
    StrBuf *text = &w->text;
    put_text(CHANGE_LSN, event->lsn, text);
    protobuf_put_number(CHANGE_SEQ, event->seq, text);
    protobuf_put_number(CHANGE_XID, event->xid.v, text);
    put_text(CHANGE_TIME, event->time, text);
    put_text(CHANGE_ROLE, event->role, text);
    put_text(CHANGE_TABLE, event->table, text);
    put_text(CHANGE_OP, event->op, text);
    put_text(CHANGE_OLD, event->old_row, text);
    put_text(CHANGE_NEW, event->new_row, text);
    send_event(w, EVENT_CHANGE);
}

static void write_commit(EventWriter *w, const CommitEvent *event)
{
    put_cursor(event->cursor, &w->text);
    protobuf_put_number(COMMIT_XID, event->xid.v, &w->text);
    put_text(COMMIT_TIME, event->time, &w->text);
    send_event(w, EVENT_COMMIT);
}

static uint32_t event_of_lists(const EventWriter *w)
{
    return w->list == ROWS_OF_SNAPSHOT ? EVENT_SNAPSHOT : EVENT_DELTA;
}

static void write_row(EventWriter *w, Str json)
{
    if (w->text.len > 0 && w->text.len + json.len > EVENT_PART_BYTES) {
        put_text(CURSOR_LSN, cursor_lsn_text(w->cursor), &w->text);
        protobuf_put_number(LISTS_MORE, true, &w->text);
        send_event(w, event_of_lists(w));
    }
    protobuf_put_bytes(w->list == ROWS_TO_REMOVE ? LISTS_SECOND : LISTS_FIRST, json, &w->text);
}

static void write_lists_end(EventWriter *w)
{
    put_cursor(w->cursor, &w->text);
    send_event(w, event_of_lists(w));
}

const EventFormat EVENTS_AS_PROTOBUF = {.position = write_position,
                                        .change = write_change,
                                        .commit = write_commit,
                                        .row = write_row,
                                        .lists_end = write_lists_end};
