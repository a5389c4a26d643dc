/*
 * types/heap_text.h: makes a value of a text that was built in a buffer.
 */
#ifndef RDB_TYPES_HEAP_TEXT_H
#define RDB_TYPES_HEAP_TEXT_H

#include "base/arena_large.h"
#include "types/vector.h"

/*
 * As heap_str for the content of `text`, but a long one is moved and leaves `text` empty. Returns false without memory,
 * also if `text` has failed.
 */
MUST_CHECK static inline bool heap_take_text(Arena *heap, StrBuf *text, StrView *out)
{
    const size_t len = text->len;
    if (LIKELY(len < SHARED_BYTES_MIN)) {
        return !text->failed && heap_str(heap, text->p, len, out);
    }
    const char *p = text->failed || len > VALUE_BYTES_MAX ? NULL : arena_take_text(heap, text);
    if (p != NULL) {
        *out = strview_make(p, (uint32_t)len);
    }
    return p != NULL;
}

#endif
