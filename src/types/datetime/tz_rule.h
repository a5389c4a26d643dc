/*
 * types/datetime/tz_rule.h: POSIX time zone rules, such as "EST5EDT,M3.2.0,M11.1.0" (RFC 8536, section 3.3).
 *
 * A rule is a small value, and its transitions are computed when they are needed. Clients can write any number of
 * different rules, so nothing is kept for them.
 */
#ifndef RDB_TYPES_TZ_RULE_H
#define RDB_TYPES_TZ_RULE_H

#include <stdint.h>

typedef struct TzRuleDate {
    char kind; /* M, J, or 0 for a zero-based day of the year */
    int month;
    int week;
    int day;
    int32_t time_s;
} TzRuleDate;

typedef struct TzRule {
    char std[32];
    char dst[32];
    int32_t std_east;
    int32_t dst_east;
    bool has_dst;
    TzRuleDate start;
    TzRuleDate end;
} TzRule;

/* Parses the POSIX time zone rule `p` into *r. Returns false if the text is not such a rule. */
bool tz_rule_parse(const char *p, TzRule *r);

/*
 * Writes the transitions of a rule with daylight saving time, in ascending order, for the years first_year to
 * last_year. out_at gets seconds since 1970 and out_dst whether daylight saving time holds from then on; both have two
 * places a year. Returns the number of transitions. That is smaller if one year's period reaches the next year's, as
 * in a rule for daylight saving time all year.
 */
uint32_t tz_rule_transitions(const TzRule *r, int first_year, int last_year, int64_t *out_at, uint8_t *out_dst);

#endif
