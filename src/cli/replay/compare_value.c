/*
 * cli/replay/compare_value.c: why two values in the same place of both replies differ.
 *
 * A value that the recording has too was stored before the replay, so no generator excuses it.
 */
#include <math.h>
#include <stdlib.h>

#include "cli/replay/replay.h"
#include "os/thread.h"
#include "types/kernels.h"

enum { NUMBER_BYTES_MAX = 64, CLOCK_SLACK_US = 2 * SECOND_US, TOKEN_BYTES_MIN = 16 };
static const int64_t ZONE_SLACK_US = INT64_C(15) * 3600 * SECOND_US, YEAR_2000_US = INT64_C(946684800) * SECOND_US;

typedef struct Place {
    const Replay *r;
    const ReplaySession *s;
    unsigned traits, column_traits;
    uint32_t type;
    bool is_computed_from_random;
} Place;

static bool is_timestamp(uint32_t type)
{
    return type == OID_TIMESTAMP || type == OID_TIMESTAMPTZ;
}

static bool is_duration(uint32_t type)
{
    return type == OID_INTERVAL || type == OID_TIME || type == OID_TIMETZ;
}

static bool is_float(uint32_t type)
{
    return type == OID_FLOAT4 || type == OID_FLOAT8;
}

static bool is_internal_id(uint32_t type)
{
    return type == OID_OID || type == OID_XID || type == OID_XID8 || type == OID_TID || type == OID_PG_LSN;
}

/* Parses a number in text form, or a binary float or integer of this type. Returns false for other values. */
static bool as_number(Str value, uint32_t type, double *out)
{
    char text[NUMBER_BYTES_MAX] = "", *end;
    if (value.len == 0 || value.len >= sizeof text) {
        return false;
    }
    memcpy(text, value.p, value.len);
    *out = strtod(text, &end);
    if (end == text + value.len) {
        return true;
    }
    if (type == OID_FLOAT8 && value.len == 8) {
        store_u64(out, load_be64(text));
    } else if (type == OID_FLOAT4 && value.len == 4) {
        float single;
        store_u32(&single, load_be32(text));
        *out = single;
    } else if ((type == OID_INT8 && value.len == 8) || (type == OID_INT4 && value.len == 4)) {
        *out = value.len == 8 ? (double)(int64_t)load_be64(text) : (int32_t)load_be32(text);
    } else {
        return false;
    }
    return true;
}

/* ---- times ---- */

static bool are_close(const Place *p, double from_us, double to_us)
{
    const ReplayServer *servers = p->r->servers;
    const int64_t slack_us =
        p->r->skew_us + CLOCK_SLACK_US + llabs(servers[SIDE_TO].clock_ahead_us - servers[SIDE_FROM].clock_ahead_us);
    return (p->r->allows_writes || (p->traits & TRAIT_CLOCK) != 0) && fabs(to_us - from_us) <= (double)slack_us;
}

static bool is_recent(const Place *p, double us)
{
    return us >= (double)(p->r->started_wall_us - ZONE_SLACK_US) && us <= (double)(os_wall_us() + ZONE_SLACK_US);
}

/*
 * Returns whether the clock explains a difference of two timestamps (ANSWER_TIME), may explain it, or does not. Two
 * readings of a clock do not differ by whole seconds, unless they were rounded.
 */
static ReplayVerdict compare_moments(const Place *p, Str from, double from_us, double to_us)
{
    if (from_us == to_us || !are_close(p, from_us, to_us)) {
        return ANSWER_DIFFERENT;
    }
    if ((p->traits & TRAIT_SHOWS_CLOCK) != 0) {
        return ANSWER_TIME;
    }
    if (fmod(from_us, SECOND_US) == 0 && fmod(to_us, SECOND_US) == 0) {
        return is_recent(p, from_us)            ? ANSWER_TIME
               : from_us > (double)os_wall_us() ? ANSWER_UNDECIDED
                                                : ANSWER_DIFFERENT;
    }
    return fmod(to_us - from_us, SECOND_US) == 0 || recorded_reply_has(p->s, from) ? ANSWER_DIFFERENT : ANSWER_TIME;
}

/* Splits off the hours, minutes and seconds of an interval or a time of day. Leaves its days and months in *io. */
static double take_time_us(Str *io)
{
    const char *colon = memchr(io->p, ':', io->len);
    char text[NUMBER_BYTES_MAX] = "", *at = text;
    double seconds = 0;
    if (io->len >= 8 && (io->p[0] == '\0' || (uint8_t)io->p[0] == UINT8_MAX)) {
        return (double)(int64_t)load_be64(message_bytes(io, 8).p);
    }
    if (colon == NULL || colon < io->p + 2 || io->len >= sizeof text) {
        return NAN;
    }
    const size_t begin = (size_t)(colon - 2 - io->p);
    memcpy(text, io->p + begin, io->len - begin);
    io->len = begin;
    do {
        seconds = 60 * seconds + strtod(at, &at);
    } while (*at++ == ':');
    return seconds * SECOND_US;
}

static bool are_close_durations(const Place *p, Str from, Str to)
{
    return is_duration(p->type) && are_close(p, take_time_us(&from), take_time_us(&to)) && str_eq(from, to);
}

static ReplayVerdict compare_numbers(const Place *p, Str from, double a, double b)
{
    if (is_float(p->type) && isfinite(a) && fabs(a - b) <= fabs(a) * (p->type == OID_FLOAT4 ? 1e-5 : 1e-12)) {
        return ANSWER_ROUNDING;
    }
    for (int unit_us = SECOND_US; unit_us > 0; unit_us /= 1000) {
        if (is_recent(p, a * unit_us) && are_close(p, a * unit_us, b * unit_us) && !recorded_reply_has(p->s, from)) {
            return ANSWER_TIME;
        }
    }
    const bool is_serial = (p->traits & TRAIT_INSERTS) != 0 && (p->column_traits & TRAIT_SEQUENCE) != 0;
    const bool are_whole = a == floor(a) && b == floor(b);
    return are_whole && (is_serial || (p->traits & TRAIT_SEQUENCE) != 0) ? ANSWER_GENERATED : ANSWER_DIFFERENT;
}

/* ---- generated values ---- */

static ReplayVerdict compare_uuids(const Place *p, Str from, Str to)
{
    if (made_values_are_pair(&p->r->made, from, to)) {
        return ANSWER_GENERATED;
    }
    if (!p->r->allows_writes || recorded_reply_has(p->s, from) || recorded_reply_has(p->s, to)) {
        return ANSWER_DIFFERENT;
    }
    return (p->s->flags & TRAFFIC_ALL_KEYS) != 0 || (p->traits & (TRAIT_INSERTS | TRAIT_RANDOM)) != 0
               ? ANSWER_GENERATED
               : ANSWER_UNDECIDED;
}

/* Texts that are equal but for the timestamps and UUIDs in them, such as JSON and lines of COPY. */
static ReplayVerdict compare_texts(const Place *p, Str from, Str to)
{
    ReplayVerdict verdict = ANSWER_EQUAL;
    while (from.len > 0 && to.len > 0 && verdict != ANSWER_DIFFERENT) {
        Moment a = {.len = 1}, b = {.len = 1};
        const bool are_moments = starts_with_moment(from, &a) && starts_with_moment(to, &b);
        const bool are_uuids = starts_with_uuid(from) && starts_with_uuid(to);
        const Str x = message_bytes(&from, are_uuids ? UUID_CHARACTERS : a.len),
                  y = message_bytes(&to, are_uuids ? UUID_CHARACTERS : b.len);
        if (!str_eq(x, y)) {
            verdict = verdict_max(verdict, are_moments ? compare_moments(p, x, (double)a.us, (double)b.us)
                                           : are_uuids ? compare_uuids(p, x, y)
                                                       : ANSWER_DIFFERENT);
        }
    }
    return from.len > 0 || to.len > 0 ? ANSWER_DIFFERENT : verdict;
}

static ReplayVerdict compare_by_form(const Place *p, Str from, Str to)
{
    double a, b;
    if (is_timestamp(p->type) && from.len == 8 && to.len == 8) {
        return compare_moments(p, from, (double)(int64_t)load_be64(from.p) + (double)YEAR_2000_US,
                               (double)(int64_t)load_be64(to.p) + (double)YEAR_2000_US);
    }
    if (p->type == OID_UUID) {
        return compare_uuids(p, from, to);
    }
    return as_number(from, p->type, &a) && as_number(to, p->type, &b) ? compare_numbers(p, from, a, b)
                                                                      : compare_texts(p, from, to);
}

/*
 * Returns a hash of the bytes that does not depend on their order. It skips timestamps and UUIDs, and digits unless
 * `counts_digits`.
 */
static uint64_t sum_of_bytes(Str text, bool counts_digits)
{
    uint64_t sum = 0;
    for (Moment moment; text.len > 0;) {
        const Str piece = message_bytes(&text, starts_with_moment(text, &moment) ? moment.len
                                               : starts_with_uuid(text)          ? UUID_CHARACTERS
                                                                                 : 1);
        sum += piece.len == 1 && (counts_digits || !ascii_digit(piece.p[0])) ? mix64((uint8_t)piece.p[0]) : 0;
    }
    return sum;
}

/*
 * Judges two values whose form does not explain their difference, by what the statement and the column may have
 * generated.
 */
static ReplayVerdict compare_by_origin(const Place *p, Str from, Str to)
{
    const bool is_fraction = is_float(p->type) || p->type == OID_NUMERIC || is_duration(p->type);
    if ((p->traits & TRAIT_COLLECTS) != 0 && sum_of_bytes(from, true) == sum_of_bytes(to, true)) {
        return ANSWER_UNDECIDED;
    }
    if (recorded_reply_has(p->s, from)) {
        return (p->traits & TRAIT_RANDOM) != 0 ? ANSWER_UNDECIDED : ANSWER_DIFFERENT;
    }
    if ((p->traits & TRAIT_RANDOM) != 0 ||
        ((p->traits & TRAIT_INSERTS) != 0 && (p->column_traits & TRAIT_RANDOM) != 0)) {
        return ANSWER_GENERATED;
    }
    if (((p->traits & TRAIT_SHOWS_CLOCK) != 0 || (p->r->allows_writes && (p->column_traits & TRAIT_CLOCK) != 0)) &&
        (is_fraction || sum_of_bytes(from, false) == sum_of_bytes(to, false))) {
        return are_close_durations(p, from, to) ? ANSWER_TIME : ANSWER_UNDECIDED;
    }
    /* All three servers have answered differently: a trigger's token, or the time between two stored moments. */
    const bool varies = (p->s->flags & TRAFFIC_ALL_KEYS) != 0 && !recorded_reply_has(p->s, to) &&
                        ((p->traits & TRAIT_DURATION) != 0 ||
                         (from.len == to.len && from.len >= TOKEN_BYTES_MIN && memchr(from.p, ' ', from.len) == NULL));
    const bool may_be_made = varies || p->is_computed_from_random || is_duration(p->type) ||
                             (p->traits & TRAIT_VOLATILE) != 0 || (p->column_traits & TRAIT_RANDOM) != 0;
    return p->r->allows_writes && may_be_made ? ANSWER_UNDECIDED : ANSWER_DIFFERENT;
}

/* A binary array has the OID of its elements' type, which for an enum is another on each server. */
static bool differ_in_element_type(Str from, Str to)
{
    enum { TYPE_AT = 8, TYPE_END = 12, DIMENSIONS_MAX = 6 };
    return from.len >= TYPE_END && from.len == to.len && load_be32(from.p) <= DIMENSIONS_MAX &&
           load_be32(from.p + 4) <= 1 && memcmp(from.p, to.p, TYPE_AT) == 0 &&
           load_be32(from.p + TYPE_AT) >= FIRST_UNPINNED_OID && load_be32(to.p + TYPE_AT) >= FIRST_UNPINNED_OID &&
           str_eq(str_after(from, TYPE_END), str_after(to, TYPE_END));
}

ReplayVerdict replay_compare_value(const Replay *r, const ReplaySession *s, unsigned traits, ReplayColumn column,
                                   Str from, Str to)
{
    if (from.p == NULL || to.p == NULL || str_eq(from, to)) {
        return (from.p == NULL) == (to.p == NULL) ? ANSWER_EQUAL : ANSWER_DIFFERENT;
    }
    if (column.type == 0 && differ_in_element_type(from, to)) {
        return ANSWER_GENERATED;
    }
    if (column.is_user_data && !r->allows_writes) { /* No clock or generator has had a part in it. */
        return ANSWER_DIFFERENT;
    }
    const Place p = {r,           s,
                     traits,      traits_of_name(&r->names, NAME_OF_COLUMN, column.name),
                     column.type, !column.is_stored && (traits & TRAIT_RANDOM_ROWS) != 0};
    const ReplayVerdict verdict = compare_by_form(&p, from, to);
    if (verdict != ANSWER_DIFFERENT) {
        return verdict;
    }
    return is_internal_id(column.type) || made_values_are_pair(&r->made, from, to) ? ANSWER_GENERATED
                                                                                   : compare_by_origin(&p, from, to);
}

uint64_t replay_fixed_part(const Replay *r, ReplayColumn column, Str value)
{
    const uint32_t type = column.type;
    uint64_t hash = value.p == NULL, integer;
    if (is_timestamp(type) || is_duration(type) || is_float(type) || is_internal_id(type) || type == OID_UUID ||
        ((traits_of_name(&r->names, NAME_OF_COLUMN, column.name) & TRAIT_RANDOM) != 0 &&
         !value_as_integer(value, &integer))) {
        return hash;
    }
    return value.len < TOKEN_BYTES_MIN ? hash + key_of_bytes(value) : sum_of_bytes(value, true);
}
