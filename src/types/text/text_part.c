/*
 * types/text/text_part.c: the loops over bytes that string functions share, piece by piece: see next_piece.
 */
#include "types/text/text_part.h"

Status text_length(Ctx *cx, Str s, size_t *out)
{
    size_t chars = 0;
    Status st = ST_OK;
    while (s.len > 0 && st == ST_OK) {
        Str piece = next_piece(&s);
        chars += utf8_length(piece.p, piece.len);
        st = ctx_work(cx, piece.len / 4);
    }
    *out = chars;
    return st;
}

Status text_prefix_bytes(Ctx *cx, Str s, size_t chars, size_t *out)
{
    size_t bytes = 0;
    Status st = ST_OK;
    while (s.len > 0 && chars > 0 && st == ST_OK) {
        Str piece = next_piece(&s);
        size_t n = utf8_length(piece.p, piece.len);
        bytes += n <= chars ? piece.len : utf8_prefix_bytes(piece.p, piece.len, chars);
        chars -= n <= chars ? n : chars;
        st = ctx_work(cx, piece.len / 2);
    }
    *out = bytes;
    return st;
}

Status text_copy_long(Ctx *cx, char *to, Str from)
{
    Status st = ST_OK;
    while (from.len > 0 && st == ST_OK) {
        Str piece = next_piece(&from);
        memcpy(to, piece.p, piece.len);
        to += piece.len;
        st = ctx_work(cx, piece.len / 4);
    }
    return st;
}

Status text_fill(Ctx *cx, char *p, size_t have, size_t bytes)
{
    size_t period = have; /* doubled while it is short */
    Status st = ST_OK;
    while (have < bytes && st == ST_OK) {
        period = have < WORK_PIECE ? have : period;
        size_t n = bytes - have < period ? bytes - have : period;
        st = text_copy(cx, p + have, (Str){p, n});
        have += n;
    }
    return st;
}

Status text_find(Ctx *cx, Str hay, Str needle, int64_t *out)
{
    size_t from = 0;
    size_t step =
        needle.len > WORK_PIECE ? needle.len : WORK_PIECE; /* not shorter: each search looks at the needle first */
    *out = -1;
    for (;;) {
        size_t left = hay.len - from;
        size_t n = left <= step + needle.len ? left : step + needle.len;
        int64_t at = find((Str){hay.p + from, n}, needle);
        Status st = ctx_work(cx, at >= 0 ? (size_t)at / 8 + needle.len / 8 + 16 : n / 8);
        if (st != ST_OK || at >= 0 || n == left) {
            *out = at >= 0 ? (int64_t)from + at : -1;
            return st;
        }
        from += step;
    }
}
