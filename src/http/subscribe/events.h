/*
 * http/subscribe/events.h: the events of a subscription, and the formats that write them to an exchange.
 *
 * A format only appends to http_out, where a failure to grow is noted. The subscription passes the bytes on.
 */
#ifndef RDB_HTTP_SUBSCRIBE_EVENTS_H
#define RDB_HTTP_SUBSCRIBE_EVENTS_H

#include "http/exchange.h"
#include "http/subscribe/cursor.h"

/* One row of rustdb_changes. */
typedef struct ChangeEvent {
    Str lsn;
    uint64_t seq;
    TxnId xid;
    Str time, role, table, op; /* role.p is NULL if the role is not known */
    Str old_row, new_row;      /* JSON; p is NULL for none */
} ChangeEvent;

typedef struct CommitEvent {
    const Cursor *cursor;
    TxnId xid;
    Str time;
} CommitEvent;

/* A snapshot has the first list. A delta has the other two, in this order. */
typedef enum RowList { ROWS_OF_SNAPSHOT, ROWS_TO_ADD, ROWS_TO_REMOVE } RowList;

typedef struct EventWriter {
    HttpExchange *x;
    StrBuf text;      /* the part of the current event that is not in http_out yet */
    bool is_in_event; /* http_out has had a part of an event, and not its end */
    bool has_rows;    /* the current list has */
    RowList list;
    const Cursor *cursor; /* of the current snapshot or delta */
} EventWriter;

/* A snapshot or delta moves from EventWriter.text to http_out in parts of this size, or of one larger row. */
enum { EVENT_PART_BYTES = 64 * 1024 };

typedef struct EventFormat {
    /* The subscriber has all events up to the cursor. */
    void (*position)(EventWriter *w, const Cursor *cursor);
    void (*change)(EventWriter *w, const ChangeEvent *event);
    void (*commit)(EventWriter *w, const CommitEvent *event);
    /* Begins the list w->list of the snapshot or delta at w->cursor. May be NULL. */
    void (*list)(EventWriter *w);
    void (*row)(EventWriter *w, Str json);
    void (*lists_end)(EventWriter *w);
} EventFormat;

/* ---- event_json.c: server-sent events, or text messages if the exchange is upgraded ---- */

extern const EventFormat EVENTS_AS_JSON;
/* Writes http_error as an `error` event. The writer must not be within an event. */
void event_json_error(EventWriter *w, unsigned status);

#endif
