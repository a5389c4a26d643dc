/*
 * types/text/text_part.h: parts of strings, for the files of string functions. Private.
 */
#ifndef RDB_TYPES_TEXT_PART_H
#define RDB_TYPES_TEXT_PART_H

#include "types/kernels.h"

#define STR(v) strview_str(&(v))

/* A view of part of an argument. */
static inline StrView part(const char *p, size_t len)
{
    return strview_make(p, (uint32_t)len);
}

static inline Str part_str(const StrView *v, size_t len)
{
    return (Str){strview_ptr(v), len};
}

/* For loops over characters in functions that return a Status and hold nothing: see ctx_work. */
#define CHECK_WORK(steps)                                                                                              \
    {                                                                                                                  \
        Status work_st = ctx_work(fx->cx, (steps));                                                                    \
        if (UNLIKELY(work_st != ST_OK)) {                                                                              \
            return work_st;                                                                                            \
        }                                                                                                              \
    }
/* The same once in WORK_PIECE rounds, for the shortest loops. */
#define CHECK_EVERY_PIECE(i)                                                                                           \
    if (UNLIKELY((i) % WORK_PIECE == WORK_PIECE - 1)) {                                                                \
        CHECK_WORK(WORK_PIECE)                                                                                         \
    }

/* A part of a view that may be inline in a register copy: the bytes must outlive it, so short ones are copied anyway. */
#define PART(v, from, len) part(strview_ptr(&(v)) + (from), (len))

/* Byte offset of needle in hay, or -1. memmem is linear. */
static inline int64_t find(Str hay, Str needle)
{
    if (needle.len == 0) {
        return 0;
    }
    const char *p = memmem(hay.p, hay.len, needle.p, needle.len);
    return p != NULL ? p - hay.p : -1;
}

/*
 * Takes the next piece off a string, whole characters. What works on values byte by byte does so piece by piece, with ctx_work between them, so that
 * it can be interrupted in a value of a gigabyte.
 */
static inline Str next_piece(Str *io_rest)
{
    Str piece = {io_rest->p, utf8_clip(io_rest->p, io_rest->len, WORK_PIECE)};
    piece.len = piece.len == 0 && io_rest->len > 0 ? WORK_PIECE : piece.len; /* bytea need not have characters */
    io_rest->p += piece.len;
    io_rest->len -= piece.len;
    return piece;
}

/* The same as utf8_length, utf8_prefix_bytes, memcpy and find, for values of any size. */
STATUS text_length(Ctx *cx, Str s, size_t *out);
STATUS text_prefix_bytes(Ctx *cx, Str s, size_t chars, size_t *out);
STATUS text_copy_long(Ctx *cx, char *to, Str from);
static inline MUST_CHECK Status text_copy(Ctx *cx, char *to, Str from)
{
    if (UNLIKELY(from.len > WORK_PIECE)) {
        return text_copy_long(cx, to, from);
    }
    if (from.len > 0) {
        memcpy(to, from.p, from.len);
    }
    return ctx_work(cx, from.len / 4);
}
STATUS text_find(Ctx *cx, Str hay, Str needle, int64_t *out);
/* `bytes` at p, of which the first `have` > 0 are set, repeat them to the end. */
STATUS text_fill(Ctx *cx, char *p, size_t have, size_t bytes);

static inline Status too_long(FnCtx *fx)
{
    return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "requested length too large");
}

#endif
