/*
 * base/arena_large.h: arena objects that grow, and those that are shared blocks (base/shared_block.h). They lie outside
 * the arena's chunks, count in its total_bytes, and are freed like its other objects.
 */
#ifndef RDB_BASE_ARENA_LARGE_H
#define RDB_BASE_ARENA_LARGE_H

#include "base/shared_block.h"

enum { ARENA_GROWING_BYTES_MIN = 4096 }; /* Smaller objects grow by copying. */

/* The parts of arena_grow and arena_alloc_value for objects that are not small. */
MUST_CHECK void *arena_grow_block(Arena *a, void *p, size_t old_bytes, size_t new_bytes);
MUST_CHECK void *arena_alloc_shared(Arena *a, size_t bytes);

/*
 * Returns `bytes` with room to grow. The room gets smaller as the object gets larger, from its own size to an eighth of
 * it.
 */
static inline size_t arena_grown_size(size_t bytes)
{
    enum { DOUBLES_BELOW_BYTES = 64 * 1024 };
    return bytes + (LIKELY(bytes < DOUBLES_BELOW_BYTES) ? bytes : bytes < SHARED_BYTES_MIN ? bytes / 2 : bytes / 8);
}

/*
 * Enlarges an object to `new_bytes`, and returns its address. `p` is NULL, or came from this function with the size
 * `old_bytes`, and must not be used afterwards. From a few kilobytes on, no earlier copy stays in the arena. An object
 * of another arena is copied to this one. NULL: there is no memory, and the object is untouched.
 */
MUST_CHECK static inline void *arena_grow(Arena *a, void *p, size_t old_bytes, size_t new_bytes)
{
    if (UNLIKELY(new_bytes >= ARENA_GROWING_BYTES_MIN)) {
        return arena_grow_block(a, p, old_bytes, new_bytes);
    }
    void *larger = arena_alloc(a, new_bytes);
    if (larger != NULL && old_bytes > 0) {
        memcpy(larger, p, old_bytes);
    }
    return larger;
}

/*
 * As arena_alloc, for a value that does not change once it is filled. From SHARED_BYTES_MIN on it is a shared block.
 */
MUST_CHECK static inline void *arena_alloc_value(Arena *a, size_t bytes)
{
    return LIKELY(bytes < SHARED_BYTES_MIN) ? arena_alloc(a, bytes) : arena_alloc_shared(a, bytes);
}

/* Returns the `len` bytes at `p` with the arena's lifetime: a copy, or `p` if that is a shared block. NULL: no memory. */
MUST_CHECK const char *arena_keep_value(Arena *a, const char *p, size_t len);
/*
 * Returns the text of `b`, with a zero byte behind it and the arena's lifetime. A long text is moved, which leaves `b`
 * empty. NULL: there is no memory.
 */
MUST_CHECK const char *arena_take_text(Arena *a, StrBuf *b);
/* Returns whether the arena holds a shared block. Such an arena cannot be moved to another budget. */
bool arena_holds_shared(const Arena *a);

#endif
