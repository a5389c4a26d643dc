/*
 * http/subscribe/cursor.h: a subscriber's place, as the text LSN@HISTORY. That of a live query ends with .WORDING
 * (LiveEvent.wording).
 *
 * After a restore, equal LSNs name other records (storage/archive/history.h). The history tells such cursors apart.
 */
#ifndef RDB_HTTP_SUBSCRIBE_CURSOR_H
#define RDB_HTTP_SUBSCRIBE_CURSOR_H

#include "storage/archive/history.h"

enum { CURSOR_BYTES = sizeof "FFFFFFFF/FFFFFFFF" + HISTORY_TEXT_BYTES + sizeof ".FFFFFFFFFFFFFFFF" };

typedef struct Cursor {
    Lsn lsn; /* LSN_NONE: there is no place yet, and the text is empty */
    uint8_t lsn_bytes, bytes;
    char text[CURSOR_BYTES];
} Cursor;

/* Builds the cursor for `lsn` in the store's own history. */
void cursor_make(const Store *store, Lsn lsn, Cursor *out_cursor);
/* Sets the cursor's .WORDING suffix, replacing any that it has. */
void cursor_set_wording(Cursor *c, uint64_t wording);
/* Returns the .WORDING suffix of a text that cursor_parse accepts, or 0 if it has none. */
uint64_t cursor_wording(Str text);
/*
 * Reads a cursor, or a bare LSN, which counts as one of the store's history. Fails with 22023 if it is malformed, and
 * with 72000 if it is no place in the store's log.
 */
STATUS cursor_parse(Store *store, Str text, Error *err, Lsn *out_lsn);

/* Returns the whole text of the cursor. */
static inline Str cursor_text(const Cursor *c)
{
    return (Str){c->text, c->bytes};
}

/* Returns the part of the cursor's text that is the LSN. */
static inline Str cursor_lsn_text(const Cursor *c)
{
    return (Str){c->text, c->lsn_bytes};
}

#endif
