/*
 * base/arena.c: bump allocation on a budget.
 *
 * Two lists, each newest first: the chunks that small objects are cut from, and the large objects with a chunk of
 * their own. A mark is a position in both, so a rewind frees from the head of each list down to the mark.
 *
 * An object that grows or is shared (arena_large.h) has a *link* in the second list, so it can move or outlive the
 * arena without a change to the list or to a mark.
 *
 * With RDB_ARENA_MALLOC every object is large: it is its own malloc and the bump list stays empty.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/allocator.h"
#include "base/arena_large.h"
#include "base/mem.h"

struct ArenaChunk {
    ArenaChunk *older;
    size_t bytes; /* with this header; 0 in a Link */
};

typedef struct Link {
    ArenaChunk chunk;
    const Arena *arena;
    size_t bytes; /* counted in the arena's total_bytes for the object */
    struct Growing *growing; /* NULL: the object is shared */
    BlockHold hold;
} Link;

/* Stands before an object that grows in a block of its own. */
typedef struct Growing {
    _Alignas(16) Link *link;
} Growing;

enum { CHUNK_MAX = 1024 * 1024, CHUNK_MIN = 256, CHUNK_HEAD = sizeof(struct ArenaChunk) };
enum { HUGE_CHUNKS_FROM = 8 * ALLOCATOR_MAPPED_BYTES }; /* an arena of this size goes on in chunks of huge pages */
STATIC_ASSERT(sizeof(struct ArenaChunk) % 16 == 0, "objects start behind the header and are 16-byte aligned");

static char *chunk_data(ArenaChunk *c)
{
    return (char *)c + CHUNK_HEAD;
}

static char *chunk_end(ArenaChunk *c)
{
    return (char *)c + c->bytes;
}

static void bump_from(Arena *a, ArenaChunk *c, char *next)
{
    a->head = c;
    a->next = next;
    a->end = c == NULL ? NULL : chunk_end(c);
}

void arena_init(Arena *a, Budget *budget, size_t chunk_bytes)
{
    *a = (Arena){.budget = budget};
    a->first_bytes = chunk_bytes < CHUNK_MIN ? CHUNK_MIN : chunk_bytes;
    a->chunk_bytes = a->first_bytes;
}

static __attribute__((noinline)) void free_link(Arena *a, Link *link)
{
    a->total_bytes -= sizeof *link + link->bytes;
    if (link->growing != NULL) {
        mem_free(a->budget, link->growing, link->bytes);
    }
    block_release(&link->hold);
    mem_free(a->budget, link, sizeof *link);
}

static void free_down_to(Arena *a, ArenaChunk **list, const ArenaChunk *stop)
{
    while (*list != stop) {
        ArenaChunk *c = *list;
        ASSERT(c != NULL); /* else the mark belongs to another arena or to something rewound already */
        *list = c->older;
        if (UNLIKELY(c->bytes == 0)) {
            free_link(a, (Link *)c);
            continue;
        }
        a->total_bytes -= c->bytes;
        mem_free(a->budget, c, c->bytes);
    }
}

void arena_done(Arena *a)
{
    free_down_to(a, &a->large, NULL);
    free_down_to(a, &a->head, NULL);
    ASSERT(a->total_bytes == 0);
    arena_init(a, a->budget, a->first_bytes);
}

/* Inlined, it would make each reset save registers. */
static __attribute__((noinline)) void free_all_but_first(Arena *a)
{
    ArenaChunk *first = a->head;
    while (first != NULL && first->older != NULL) {
        first = first->older;
    }
    free_down_to(a, &a->large, NULL);
    free_down_to(a, &a->head, first);
    bump_from(a, first, first == NULL ? NULL : chunk_data(first));
}

void arena_reset(Arena *a)
{
    ArenaChunk *first = a->head;
    a->chunk_bytes = a->first_bytes;
    if (LIKELY(a->large == NULL && (first == NULL || first->older == NULL))) { /* nothing to free: of most statements */
        a->next = first == NULL ? NULL : chunk_data(first);
    } else {
        free_all_but_first(a);
    }
}

ArenaMark arena_mark(const Arena *a)
{
    return (ArenaMark){.chunk = a->head, .large = a->large, .next = a->next};
}

/* The chunk that came right after the mark stays: who marks and rewinds for each row would otherwise get and free it for each. */
void arena_rewind(Arena *a, ArenaMark mark)
{
    ArenaChunk *spare = a->head;
    while (spare != mark.chunk && spare->older != mark.chunk) {
        spare = spare->older;
        ASSERT(spare != NULL); /* else the mark belongs to another arena or to something rewound already */
    }
    free_down_to(a, &a->large, mark.large);
    free_down_to(a, &a->head, spare);
    bump_from(a, spare, spare == mark.chunk ? mark.next : chunk_data(spare));
}

static ArenaChunk *add_chunk(Arena *a, ArenaChunk **list, size_t bytes)
{
    ArenaChunk *c = mem_alloc(a->budget, bytes);
    if (c != NULL) {
        allocator_prefer_huge_pages(list == &a->head ? c : NULL, bytes);
        c->older = *list;
        c->bytes = bytes;
        *list = c;
        a->total_bytes += bytes;
    }
    return c;
}

static void *alloc_large(Arena *a, size_t bytes)
{
    ArenaChunk *c = add_chunk(a, &a->large, CHUNK_HEAD + bytes);
    return c == NULL ? NULL : chunk_data(c);
}

#ifndef RDB_ARENA_MALLOC
static ArenaChunk *add_small_objects_chunk(Arena *a)
{
    const bool is_huge = a->chunk_bytes == CHUNK_MAX && a->total_bytes >= HUGE_CHUNKS_FROM;
    return add_chunk(a, &a->head, is_huge ? ALLOCATOR_MAPPED_BYTES : a->chunk_bytes);
}

/* The unused end of the newest chunk is charged too. Beyond small chunks it stays below a third of the arena. */
static bool chunks_may_grow(const Arena *a)
{
    enum { SMALL_CHUNK_BYTES = 8 * 1024 };
    return a->chunk_bytes < CHUNK_MAX && (a->chunk_bytes < SMALL_CHUNK_BYTES || a->total_bytes >= 4 * a->chunk_bytes);
}
#endif

void *arena_alloc_slow(Arena *a, size_t bytes)
{
    if (bytes > SIZE_MAX / 2) {
        return NULL;
    }
#ifdef RDB_ARENA_MALLOC
    return alloc_large(a, bytes);
#else
    size_t n = bytes == 0 ? 16 : (bytes + 15u) & ~(size_t)15u;
    if ((size_t)(a->end - a->next) >= n) { /* an empty object: the inline path leaves it to this one */
        a->next += n;
        return a->next - n;
    }
    size_t chunk_bytes = a->chunk_bytes;
    bool is_large = n > (chunk_bytes - CHUNK_HEAD) / 2;
    void *p;
    if (is_large) {
        p = alloc_large(a, n);
    } else {
        ArenaChunk *c = add_small_objects_chunk(a);
        if (c == NULL) {
            return NULL;
        }
        p = chunk_data(c);
        bump_from(a, c, chunk_data(c) + n);
    }
    /* Large objects count too: an arena that serves them should soon serve them from chunks. */
    if (p != NULL && chunks_may_grow(a)) {
        a->chunk_bytes = chunk_bytes * 2 < CHUNK_MAX ? chunk_bytes * 2 : CHUNK_MAX;
    }
    return p;
#endif
}

void arena_shrink(Arena *a, void *p, size_t old_bytes, size_t new_bytes)
{
    ASSERT(new_bytes <= old_bytes);
#ifndef RDB_ARENA_MALLOC
    char *end = (char *)p + ((old_bytes + 15u) & ~(size_t)15u);
    if (end == a->next) { /* not so for an object with a chunk of its own */
        a->next = (char *)p + ((new_bytes + 15u) & ~(size_t)15u);
    }
#else
    (void)a;
    (void)p;
#endif
}

void *arena_alloc0(Arena *a, size_t bytes)
{
    void *p = arena_alloc(a, bytes);
    if (p != NULL) {
        memset(p, 0, bytes);
    }
    return p;
}

void *arena_array0(Arena *a, size_t n, size_t elem_bytes)
{
    size_t bytes;
    return __builtin_mul_overflow(n, elem_bytes, &bytes) ? NULL : arena_alloc0(a, bytes);
}

void *arena_copy(Arena *a, const void *src, size_t bytes)
{
    void *p = arena_alloc(a, bytes);
    if (p != NULL && bytes > 0) {
        memcpy(p, src, bytes);
    }
    return p;
}

char *arena_strndup(Arena *a, const char *s, size_t len)
{
    char *p = arena_alloc(a, len + 1);
    if (p != NULL) {
        if (len > 0) {
            memcpy(p, s, len);
        }
        p[len] = 0;
    }
    return p;
}

char *arena_strdup(Arena *a, const char *s)
{
    return arena_strndup(a, s, strlen(s));
}

char *arena_printf(Arena *a, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    int n = vsnprintf(NULL, 0, fmt, ap);
    va_end(ap);
    if (n < 0) {
        return NULL;
    }
    char *p = arena_alloc(a, (size_t)n + 1);
    if (p != NULL) {
        va_start(ap, fmt);
        vsnprintf(p, (size_t)n + 1, fmt, ap);
        va_end(ap);
    }
    return p;
}

/* ---- objects that grow or are shared ---- */

/* Puts a copy of `link` into the list. Without memory it returns NULL, and the object stays the caller's. */
static Link *add_link(Arena *a, Link link)
{
    Link *added = mem_alloc(a->budget, sizeof *added);
    if (added != NULL) {
        *added = link;
        added->chunk = (ArenaChunk){.older = a->large};
        added->arena = a;
        a->large = &added->chunk;
        a->total_bytes += sizeof link + link.bytes;
    }
    return added;
}

static void *alloc_growing(Arena *a, size_t bytes)
{
    Growing *growing = mem_alloc(a->budget, sizeof *growing + bytes);
    if (growing == NULL) {
        return NULL;
    }
    growing->link = add_link(a, (Link){.bytes = sizeof *growing + bytes, .growing = growing});
    if (growing->link == NULL) {
        mem_free(a->budget, growing, sizeof *growing + bytes);
        return NULL;
    }
    return growing + 1;
}

static void *resize_growing(Arena *a, Link *link, size_t bytes)
{
    Growing *growing = mem_realloc(a->budget, link->growing, link->bytes, sizeof *growing + bytes);
    if (growing == NULL) {
        return NULL;
    }
    a->total_bytes += sizeof *growing + bytes - link->bytes;
    link->bytes = sizeof *growing + bytes;
    link->growing = growing;
    return growing + 1;
}

void *arena_grow_block(Arena *a, void *p, size_t old_bytes, size_t new_bytes)
{
    ASSERT(old_bytes <= new_bytes && new_bytes <= SIZE_MAX / 2);
    if (old_bytes >= ARENA_GROWING_BYTES_MIN) {
        Growing *growing = (Growing *)p - 1;
        ASSERT(growing->link->growing == growing);
        if (growing->link->arena == a) {
            return resize_growing(a, growing->link, new_bytes);
        }
    }
    void *larger = alloc_growing(a, new_bytes);
    if (larger != NULL && old_bytes > 0) {
        memcpy(larger, p, old_bytes);
    }
    return larger;
}

/* Makes `hold` the arena's, or releases it. */
static bool add_hold(Arena *a, BlockHold hold)
{
    if (add_link(a, (Link){.bytes = hold.bytes, .hold = hold}) == NULL) {
        block_release(&hold);
        return false;
    }
    return true;
}

void *arena_alloc_shared(Arena *a, size_t bytes)
{
    BlockHold hold;
    void *p = mem_alloc(a->budget, bytes);
    if (p == NULL) {
        return NULL;
    }
    if (!block_share(a->budget, p, bytes, &hold)) {
        mem_free(a->budget, p, bytes);
        return NULL;
    }
    return add_hold(a, hold) ? p : NULL;
}

const char *arena_keep_value(Arena *a, const char *p, size_t len)
{
    BlockHold hold;
    if (len >= SHARED_BYTES_MIN && block_hold(a->budget, p, len, &hold)) {
        return add_hold(a, hold) ? p : NULL;
    }
    char *copy = arena_alloc_value(a, len);
    if (copy != NULL && len > 0) {
        memcpy(copy, p, len);
    }
    return copy;
}

const char *arena_take_text(Arena *a, StrBuf *b)
{
    BlockHold hold;
    const Str text = strbuf_share(b, &hold);
    const char *kept = hold.block != NULL ? arena_keep_value(a, text.p, text.len + 1) : arena_strndup(a, text.p, text.len);
    block_release(&hold);
    return kept;
}

bool arena_holds_shared(const Arena *a)
{
    for (const ArenaChunk *c = a->large; c != NULL; c = c->older) {
        if (c->bytes == 0 && ((const Link *)c)->growing == NULL) {
            return true;
        }
    }
    return false;
}
