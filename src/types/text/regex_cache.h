/*
 * types/text/regex_cache.h: the engine's compiled regular expressions that no call site is using.
 *
 * A call site takes a pattern out of the cache, and gives it back when it ends or has no room for it. So a pattern
 * belongs to one thread at a time, and is charged to the session that uses it. Any thread may use the cache.
 */
#ifndef RDB_TYPES_TEXT_REGEX_CACHE_H
#define RDB_TYPES_TEXT_REGEX_CACHE_H

#include "base/ctx.h"

typedef struct RegexCache RegexCache;

/* Creates an empty cache, which will use at most 16 MB of `budget` and at most a 64th of its limit. */
STATUS regex_cache_new(Ctx *cx, Budget *budget, RegexCache **out_cache);
/* Frees the patterns that the cache, which may be NULL, has now. */
void regex_cache_clear(RegexCache *cache);
/* Frees the cache, which may be NULL, and its patterns. All call sites that use it must have ended. */
void regex_cache_free(RegexCache *cache);

#endif
