/*
 * types/datetime/tz_rule.c: see tz_rule.h.
 */
#include "types/datetime/tz_rule.h"

#include "types/datetime/datetime.h"

static bool rule_name(const char **io, char out[32])
{
    const char *p = *io;
    size_t n = 0;
    if (*p == '<') {
        for (p++; *p != '\0' && *p != '>' && n < 31; p++) {
            out[n++] = *p;
        }
        if (*p++ != '>') {
            return false;
        }
    } else {
        /* Not only letters: PostgreSQL reads "12.5" as 12 hours west, and in summer, which it calls ".", 5. */
        while (*p != '\0' && strchr("0123456789,+-", *p) == NULL && n < 31) {
            out[n++] = *p++;
        }
    }
    out[n] = '\0';
    *io = p;
    return true; /* a name may be empty: PostgreSQL takes "100" for an offset of 100 hours */
}

static bool rule_number(const char **io, int max, int *out)
{
    const char *p = *io;
    int v = 0;
    if (*p < '0' || *p > '9') {
        return false;
    }
    while (*p >= '0' && *p <= '9') {
        v = v * 10 + (*p++ - '0');
        if (v > max) {
            return false;
        }
    }
    *io = p;
    *out = v;
    return true;
}

/* [+-]hh[:mm[:ss]] */
static bool rule_time(const char **io, int32_t *out)
{
    int sign = **io == '-' ? -1 : 1;
    int part[3] = {0, 0, 0};
    if (**io == '-' || **io == '+') {
        ++*io;
    }
    for (int i = 0; i < 3; i++) {
        if (!rule_number(io, i == 0 ? 167 : 59, &part[i])) {
            return false;
        }
        if (**io != ':' || i == 2) {
            break;
        }
        ++*io;
    }
    *out = sign * (part[0] * 3600 + part[1] * 60 + part[2]);
    return true;
}

static bool rule_date(const char **io, TzRuleDate *out)
{
    bool ok;
    *out = (TzRuleDate){.time_s = 7200};
    if (**io == 'M') {
        out->kind = 'M';
        ++*io;
        ok = rule_number(io, 12, &out->month) && *(*io)++ == '.' && rule_number(io, 5, &out->week) && *(*io)++ == '.' &&
             rule_number(io, 6, &out->day) && out->month > 0 && out->week > 0;
    } else {
        out->kind = **io == 'J' ? 'J' : 0;
        *io += out->kind == 'J';
        ok = rule_number(io, 365, &out->day);
    }
    if (ok && **io == '/') {
        ++*io;
        ok = rule_time(io, &out->time_s);
    }
    return ok;
}

bool tz_rule_parse(const char *p, TzRule *r)
{
    int32_t west;
    *r = (TzRule){0};
    if (!rule_name(&p, r->std) || !rule_time(&p, &west)) {
        return false;
    }
    r->std_east = -west;
    if (*p == '\0') {
        return true;
    }
    r->has_dst = true;
    r->dst_east = r->std_east + 3600;
    if (!rule_name(&p, r->dst)) {
        return false;
    }
    if (*p != ',' && *p != '\0') {
        if (!rule_time(&p, &west)) {
            return false;
        }
        r->dst_east = -west;
    }
    if (*p == '\0') {
        p = ",M3.2.0,M11.1.0"; /* the rule PostgreSQL and tzcode assume */
    }
    return *p++ == ',' && rule_date(&p, &r->start) && *p++ == ',' && rule_date(&p, &r->end) && *p == '\0';
}

/* Local seconds since 1970 (wall clock) of a rule's date in a year. */
static int64_t rule_moment(const TzRuleDate *d, int year)
{
    int julian;
    if (d->kind == 'M') {
        int first = date_to_julian(year, d->month, 1);
        int day = 1 + (d->day - julian_weekday(first) + 7) % 7 + (d->week - 1) * 7;
        if (day > days_in_month(year, d->month)) {
            day -= 7;
        }
        julian = first + day - 1;
    } else {
        bool after_february = d->kind == 'J' && d->day >= 60 && is_leap(year);
        julian = date_to_julian(year, 1, 1) + d->day - (d->kind == 'J') + after_february;
    }
    return (int64_t)(julian - UNIX_EPOCH_JDATE) * 86400 + d->time_s;
}

uint32_t tz_rule_transitions(const TzRule *r, int first_year, int last_year, int64_t *out_at, uint8_t *out_dst)
{
    ASSERT(r->has_dst && first_year <= last_year);
    uint32_t n = 0;
    for (int year = first_year; year <= last_year; year++) {
        const int64_t start = rule_moment(&r->start, year) - r->std_east;
        const int64_t end = rule_moment(&r->end, year) - r->dst_east;
        for (int second = 0; second < 2; second++) {
            const bool dst = (start <= end) != second;
            const int64_t at = dst ? start : end;
            while (n > 0 && out_at[n - 1] >= at) {
                n--; /* the period that it began is empty */
            }
            if (n == 0 || out_dst[n - 1] != dst) {
                out_at[n] = at;
                out_dst[n++] = dst;
            }
        }
    }
    return n;
}
