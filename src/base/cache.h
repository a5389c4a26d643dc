/*
 * base/cache.h: the size of a cache line, and asking the processor for memory that is needed soon.
 *
 * Use the functions in place of __builtin_prefetch. To gcc that has no effect, so it removes the calls of a function
 * that only prefetches. The empty asm statement counts as an effect.
 */
#ifndef RDB_BASE_CACHE_H
#define RDB_BASE_CACHE_H

/*
 * Data that different threads write is kept this far apart: the longest cache line of the architecture, which on arm64
 * is Apple's. A struct that is aligned to it comes from mem_alloc_aligned. No stored or transmitted format depends on
 * it.
 */
#if defined(__aarch64__)
enum { CACHE_LINE_BYTES = 128 };
#else
enum { CACHE_LINE_BYTES = 64 };
#endif

/* The step of a loop that prefetches a range: the shortest cache line, so that no processor skips one. */
enum { CACHE_PREFETCH_BYTES = 64 };

/* Asks the processor to load the cache line at `p` for reading. */
static inline void cache_prefetch(const void *p)
{
    __builtin_prefetch(p);
    __asm__ volatile("");
}

/* Asks the processor to load the cache line at `p` for writing. */
static inline void cache_prefetch_to_write(const void *p)
{
    __builtin_prefetch(p, 1);
    __asm__ volatile("");
}

#endif
