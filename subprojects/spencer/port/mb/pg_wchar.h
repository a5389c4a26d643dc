/*
 * mb/pg_wchar.h: the engine's characters are code points.
 */
#ifndef RDB_SPENCER_PG_WCHAR_H
#define RDB_SPENCER_PG_WCHAR_H

#include <stddef.h>
#include <stdint.h>

typedef uint32_t pg_wchar;

/* The engine asks only whether two names of length `n` differ. */
static inline int pg_char_and_wchar_strncmp(const char *name, const pg_wchar *given, size_t n)
{
    size_t same = 0;
    while (same < n && (uint8_t)name[same] == given[same]) {
        same++;
    }
    return same != n;
}

#endif
