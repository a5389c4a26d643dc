/*
 * http/subscribe/cursor.c: see cursor.h.
 */
#include "http/subscribe/cursor.h"

#include <stdio.h>

#include "base/try.h"

enum { HALF_DIGITS_MAX = 8, QUOTED_BYTES_MAX = 100 };

void cursor_make(const Store *store, Lsn lsn, Cursor *out_cursor)
{
    char *text = out_cursor->text;
    const int n = snprintf(text, CURSOR_BYTES, "%X/%X@", (unsigned)(lsn.v >> 32), (unsigned)(lsn.v & UINT32_MAX));
    history_id_text(store_history(store), text + n);
    out_cursor->lsn = lsn;
    out_cursor->lsn_bytes = (uint8_t)(n - 1);
    out_cursor->bytes = (uint8_t)strlen(text);
}

void cursor_set_wording(Cursor *c, uint64_t wording)
{
    const size_t at = strcspn(c->text, ".");
    c->bytes =
        (uint8_t)(at + (size_t)snprintf(c->text + at, CURSOR_BYTES - at, ".%016llX", (unsigned long long)wording));
}

static bool take_char(Str *io_text, char c)
{
    const bool is_there = io_text->len > 0 && io_text->p[0] == c;
    if (is_there) {
        *io_text = (Str){io_text->p + 1, io_text->len - 1};
    }
    return is_there;
}

static bool take_half(Str *io_text, uint64_t *out_half)
{
    uint64_t half = 0;
    size_t n = 0;
    for (; n < io_text->len && n < HALF_DIGITS_MAX; n++) {
        const char c = io_text->p[n], lower = (char)(c | 0x20);
        if (!ascii_digit(c) && (lower < 'a' || lower > 'f')) {
            break;
        }
        half = half << 4 | (uint64_t)(ascii_digit(c) ? c - '0' : lower - 'a' + 10);
    }
    *io_text = (Str){io_text->p + n, io_text->len - n};
    *out_half = half;
    return n > 0;
}

/* Returns the text before it. */
static Str cut_wording(Str text, uint64_t *out_wording)
{
    const char *dot = text.len > 0 ? memchr(text.p, '.', text.len) : NULL;
    const Str before = {text.p, dot != NULL ? (size_t)(dot - text.p) : text.len};
    Str rest = {dot, text.len - before.len};
    uint64_t high = 0, low = 0;
    const bool has = take_char(&rest, '.') && take_half(&rest, &high) && take_half(&rest, &low) && rest.len == 0;
    *out_wording = has ? high << 32 | low : 0;
    return has ? before : text;
}

uint64_t cursor_wording(Str text)
{
    uint64_t wording = 0;
    (void)cut_wording(text, &wording);
    return wording;
}

Status cursor_parse(Store *store, Str text, Error *err, Lsn *out_lsn)
{
    HistoryId history = store_history(store);
    uint64_t high = 0, low = 0, wording = 0;
    Str rest = cut_wording(text, &wording);
    if (!take_half(&rest, &high) || !take_char(&rest, '/') || !take_half(&rest, &low) ||
        (rest.len > 0 && !(take_char(&rest, '@') && history_id_parse(rest, &history)))) {
        const size_t shown = utf8_valid(text.p, text.len, NULL) ? utf8_clip(text.p, text.len, QUOTED_BYTES_MAX) : 0;
        const Status st = err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid cursor \"%.*s\"", (int)shown, text.p);
        err_hint(err, "A cursor is the id of an event, or an LSN.");
        return st;
    }
    const Lsn lsn = {high << 32 | low};
    TRY(history_check_position(store, history, lsn, err));
    *out_lsn = lsn;
    return ST_OK;
}
