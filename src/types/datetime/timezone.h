/*
 * types/datetime/timezone.h: time zones, read from the system's TZif files (RFC 8536).
 *
 * libc's TZ is process-global, so the files are read here. A TimeZone is immutable; a TzCache (one per engine) loads each
 * file once and keeps it. Transitions a file's footer rule implies are laid out until 2500; the calendar repeats every
 * 400 years beyond. A zone that is only a rule lives in the caller's memory, so the directory bounds the cache.
 */
#ifndef RDB_TYPES_TIMEZONE_H
#define RDB_TYPES_TIMEZONE_H

#include "base/ctx.h"
#include "base/mem.h"
#include "base/status.h"
#include "base/str.h"
#include "types/datetime/tz_rule.h"

enum { TZ_NAME_BYTES = 256 };

/* A value that may be copied. Its fields are private to this folder. */
typedef struct TimeZone {
    const struct TzTable *table; /* the transitions of a file; NULL = `rule` says all */
    const char *abbreviation;    /* not NULL: the offsets are those that this abbreviation has had in the zone */
    TzRule rule;
    char name[TZ_NAME_BYTES];
} TimeZone;
typedef struct TzCache TzCache;

/* `directory` holds the zone files; NULL = the system's, or else ours. A missing directory shows at tz_find. */
STATUS tz_cache_new(Budget *budget, const char *directory, Error *err, TzCache **out_cache);
void tz_cache_free(TzCache *c); /* no TimeZone of it may be in use */
/*
 * Finds a zone by name whatever the case ("Europe/Paris", "utc"), or a POSIX rule ("EST5EDT,M3.2.0,M11.1.0", "<+03>-3");
 * *out_zone NULL when there is none. The zone of a rule is built in `room`; others last as long as the cache. UTC, GMT and
 * rules need neither a cache, which may be NULL, nor the directory. From any thread.
 * It fails only if memory or file descriptors are short.
 */
STATUS tz_find(TzCache *cache, Str name, Error *err, TimeZone *room, const TimeZone **out_zone);
/*
 * Calls `visit` for each zone of the directory but those that count leap seconds, in no order, until it fails; without a cache or a directory, for UTC and GMT.
 * The zone lasts for the call: the cache is neither filled nor locked.
 */
typedef Status (*TzVisit)(void *arg, const TimeZone *tz);
STATUS tz_each(Ctx *cx, const TzCache *cache, TzVisit visit, void *arg);

const char *tz_name(const TimeZone *tz);
/* Seconds east of Greenwich at a moment (seconds since 1970 UTC). tz NULL = UTC. */
int32_t tz_offset_at(const TimeZone *tz, int64_t unix_s, bool *out_dst, const char **out_abbreviation);
/*
 * Offset (seconds east) that a local wall-clock time has (seconds since 1970 as if UTC). In a gap the offset before it is
 * taken, in an overlap the one after it, as PostgreSQL does.
 */
int32_t tz_offset_of_local(const TimeZone *tz, int64_t local_s);

/* True when the zone has one offset at all times. */
bool tz_is_fixed(const TimeZone *tz, int32_t *out_east_s);

/* PostgreSQL's default abbreviations (EST, CEST), sorted by name. */
typedef struct TzAbbreviation {
    const char *name;
    int32_t east_s; /* of one with a zone: its latest meaning, for a machine without zone files */
    bool dst;
    const char *zone; /* its meaning has changed, and this zone has the history (MSK); NULL = it is a fixed offset */
} TzAbbreviation;
extern const TzAbbreviation tz_abbreviations[];
extern const uint32_t tz_abbreviation_count;

const TzAbbreviation *tz_abbreviation(Str name); /* whatever the case; NULL = none */
/* The offsets that an abbreviation has had, as a zone in `room`. *out_zone is NULL if a->east_s holds at all times. */
STATUS tz_of_abbreviation(TzCache *cache, const TzAbbreviation *a, Error *err, TimeZone *room,
                          const TimeZone **out_zone);

#endif
