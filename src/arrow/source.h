/*
 * arrow/source.h: a field that is being read, with its arrays in the current batch. Private.
 */
#ifndef RDB_ARROW_SOURCE_H
#define RDB_ARROW_SOURCE_H

#include "arrow/reader.h"

enum { VIEW_BYTES = 16, VIEW_INLINE_BYTES = 12, DECIMAL_SCALE_MAX = 1000 };
enum { DEPTH_MAX = 6 }; /* of lists in lists: the dimensions of an SQL array */

/* All buffers lie in the body, and `validity` and `slots` are long enough. The offsets in them are not checked yet. */
struct ArrowSource {
    ArrowField field; /* without name and children */
    ArrowSource *elements;
    uint32_t length;
    Str validity; /* empty: no value is NULL */
    Str slots;    /* one for each value: the value itself, its bit, its view, or its offset, with one more at the end */
    Str bytes;    /* what offsets point into; for views, the whole body */
    Str view_buffers; /* the BufferEntry of each buffer that views point into */
    /* Only from the C data interface: */
    const void *const *view_pointers; /* in place of view_buffers */
    ArrowSource *dictionary;          /* the slots are rows of this */
    uint8_t first_bit;                /* of `validity`, and of slots that are bits */
    uint64_t *adjusted;               /* counts rounded nanoseconds; NULL = they are refused */
};

/* Returns the little-endian signed integer of 1 to 8 bytes at `p`. */
static inline int64_t load_signed(const char *p, size_t bytes)
{
    ASSERT(bytes >= 1 && bytes <= sizeof(int64_t));
    const size_t unused_bits = 64 - 8 * bytes;
    return (int64_t)(load_few(p, bytes) << unused_bits) >> unused_bits;
}

/* Returns the bit for `row` in one of the source's bitmaps. */
static inline bool source_bit(const ArrowSource *s, Str bits, size_t row)
{
    const size_t i = s->first_bit + row;
    return ((uint8_t)bits.p[i / 8] >> (i % 8) & 1) != 0;
}

/*
 * Returns the source that holds a row's value, which is `s` or its dictionary, and sets *io_row to the row there, which
 * is not checked yet. Returns NULL if the value is NULL.
 */
static inline const ArrowSource *source_find(const ArrowSource *s, size_t *io_row)
{
    for (; *io_row < s->length; s = s->dictionary) {
        if (s->field.kind == ARROW_NULL || (s->validity.len > 0 && !source_bit(s, s->validity, *io_row))) {
            return NULL;
        }
        if (s->dictionary == NULL) {
            break;
        }
        *io_row = load_few(s->slots.p + *io_row * s->field.width, s->field.width);
    }
    return s;
}

/* Gives the bytes of a text or binary value, after checking its offsets. */
STATUS source_bytes(Ctx *cx, const ArrowSource *s, size_t row, Str *out_bytes);

/* Returns the size of an offset of a text, binary or list, or 0 if the kind has no offsets. */
static inline size_t offset_bytes(ArrowKind kind)
{
    if (kind == ARROW_UTF8 || kind == ARROW_BINARY || kind == ARROW_LIST) {
        return sizeof(int32_t);
    }
    return kind == ARROW_LARGE_UTF8 || kind == ARROW_LARGE_BINARY || kind == ARROW_LARGE_LIST ? sizeof(int64_t) : 0;
}

/* Fails with 22P03 "invalid Arrow data", followed by `what`. */
static inline Status source_malformed(Ctx *cx, const char *what)
{
    return err_set(cx->err, ST_INVALID_BINARY_REPRESENTATION, "invalid Arrow data: %s", what);
}

#endif
