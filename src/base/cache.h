/*
 * base/cache.h: asking the processor for memory that is needed soon.
 *
 * Use these in place of __builtin_prefetch. To gcc that has no effect, so it removes the calls of a function that only prefetches.
 * The empty asm statement counts as an effect.
 */
#ifndef RDB_BASE_CACHE_H
#define RDB_BASE_CACHE_H

static inline void cache_prefetch(const void *p)
{
    __builtin_prefetch(p);
    __asm__ volatile("");
}

static inline void cache_prefetch_to_write(const void *p)
{
    __builtin_prefetch(p, 1);
    __asm__ volatile("");
}

#endif
