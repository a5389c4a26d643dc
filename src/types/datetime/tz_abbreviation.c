/*
 * types/datetime/tz_abbreviation.c: PostgreSQL's default time zone abbreviations (see timezone.h).
 */
#include <strings.h>

#include "types/datetime/timezone.h"

const TzAbbreviation tz_abbreviations[] = {
#define TZ_ABBREVIATION(...) {__VA_ARGS__},
#include "types/gen/tz_abbreviations.def"
#undef TZ_ABBREVIATION
};
const uint32_t tz_abbreviation_count = ARRAY_LEN(tz_abbreviations);

const TzAbbreviation *tz_abbreviation(Str name)
{
    uint32_t low = 0;
    uint32_t high = tz_abbreviation_count;
    while (low < high) {
        const uint32_t mid = low + (high - low) / 2;
        const TzAbbreviation *a = &tz_abbreviations[mid];
        if (str_eq_ascii_nocase(name, str_from(a->name))) {
            return a;
        }
        if (strncasecmp(a->name, name.p, name.len) < 0) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return NULL;
}

Status tz_of_abbreviation(TzCache *cache, const TzAbbreviation *a, Error *err, TimeZone *room,
                          const TimeZone **out_zone)
{
    const TimeZone *zone = NULL;
    *out_zone = NULL;
    /* Today's offset would be a guess. A plan, which has no cache, leaves the call to its execution. */
    if (a->zone != NULL && cache == NULL) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "time zone \"%s\" not recognized", a->name);
    }
    Status st = a->zone != NULL ? tz_find(cache, str_from(a->zone), err, room, &zone) : ST_OK;
    if (st == ST_OK && zone != NULL) {
        *room = *zone;
        room->abbreviation = a->name;
        *out_zone = room;
    }
    return st;
}
