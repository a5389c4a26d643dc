/*
 * types/uuid.c: what a UUID tells of itself (RFC 9562).
 */
#include "types/datetime/datetime.h"
#include "types/kernels.h"

/* -1 unless it has the variant of the RFC. */
static int version_of(const Uuid *u)
{
    return (u->b[8] & 0xc0) == 0x80 ? u->b[6] >> 4 : -1;
}

/* Version 1 counts tenths of microseconds since 1582-10-15, and version 7 milliseconds since 1970. */
static int64_t time_of(const Uuid *u)
{
    enum { GREGORIAN_EPOCH_JDATE = 2299161 };
    if (version_of(u) == 7) {
        return (int64_t)(load_be64(u->b) >> 16) * 1000 - SECS_1970_TO_2000 * US_PER_SEC;
    }
    const uint64_t ticks =
        (uint64_t)(load_be16(u->b + 6) & 0xfff) << 48 | (uint64_t)load_be16(u->b + 4) << 32 | load_be32(u->b);
    return (int64_t)(ticks / 10) - (PG_EPOCH_JDATE - GREGORIAN_EPOCH_JDATE) * US_PER_DAY;
}

KERNEL1(k_version, Uuid, int16_t, if (version_of(&a) < 0) NULL_RESULT r = (int16_t)version_of(&a);)
KERNEL1(k_timestamp, Uuid, int64_t, if (version_of(&a) != 1 && version_of(&a) != 7) NULL_RESULT r = time_of(&a);)

KERNEL_LIST(uuid_kernel_list, K("uuid_extract_version", k_version), K("uuid_extract_timestamp", k_timestamp))
