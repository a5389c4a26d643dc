/*
 * base/text/schedule.c: see schedule.h.
 */
#include "base/text/schedule.h"

#include <ctype.h>
#include <time.h>

#include "base/status.h"

enum { LAST_DAY = 0, SUNDAY_AGAIN = 7, SECONDS_OF_DAY = 86400 };

static const struct {
    int low, high;
    const char *names; /* of three letters each, from `low` on */
} FIELDS[SCHEDULE_FIELDS] = {{0, 59, ""},
                             {0, 23, ""},
                             {1, 31, ""},
                             {1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
                             {0, 7, "sunmontuewedthufrisat"}};

static void skip(Str *io, size_t len)
{
    *io = (Str){io->p + len, io->len - len};
}

static bool accept(Str *io, char c)
{
    const bool is_next = io->len > 0 && io->p[0] == c;
    skip(io, is_next);
    return is_next;
}

static Str take_until_space(Str *io)
{
    Str taken = {io->p, 0};
    for (; io->len > 0 && !ascii_space(io->p[0]); skip(io, 1)) {
        taken.len++;
    }
    return taken;
}

static bool take_number(Str *io, int low, int high, int *out)
{
    const size_t before = io->len;
    for (*out = 0; io->len > 0 && ascii_digit(io->p[0]) && *out <= high; skip(io, 1)) {
        *out = *out * 10 + (io->p[0] - '0');
    }
    return io->len < before && *out >= low && *out <= high;
}

static bool take_value(Str *io, ScheduleField field, int *out)
{
    const char *names = FIELDS[field].names;
    for (size_t i = 0; io->len >= 3 && names[3 * i] != '\0'; i++) {
        if (str_eq_ascii_nocase((Str){io->p, 3}, (Str){names + 3 * i, 3})) {
            skip(io, 3);
            *out = FIELDS[field].low + (int)i;
            return true;
        }
    }
    return take_number(io, FIELDS[field].low, FIELDS[field].high, out);
}

/* A value, or a star or a range with an optional step. A range may wrap round, as 22-2 does. */
static bool take_range(Str *io, ScheduleField field, uint64_t *io_values)
{
    int from = FIELDS[field].low, to = FIELDS[field].high, step = 1;
    if (field == FIELD_DAY && accept(io, '$')) {
        *io_values |= UINT64_C(1) << LAST_DAY;
        return true;
    }
    if (!accept(io, '*')) {
        if (!take_value(io, field, &from)) {
            return false;
        }
        if (!accept(io, '-')) {
            *io_values |= UINT64_C(1) << from;
            return !accept(io, '/');
        }
        if (!take_value(io, field, &to)) {
            return false;
        }
    }
    if (accept(io, '/') && !take_number(io, 1, SECONDS_OF_DAY, &step)) {
        return false;
    }
    const int period = field == FIELD_WEEKDAY ? SUNDAY_AGAIN : FIELDS[field].high - FIELDS[field].low + 1;
    for (int value = from; value <= (to < from ? to + period : to); value += step) {
        *io_values |= UINT64_C(1) << (value > FIELDS[field].high ? value - period : value);
    }
    return true;
}

static bool parse_fields(Str rest, Schedule *out)
{
    for (ScheduleField field = 0; field < SCHEDULE_FIELDS; field++) {
        rest = str_trim(rest);
        out->has_star[field] = rest.len > 0 && rest.p[0] == '*';
        do {
            if (!take_range(&rest, field, &out->values[field])) {
                return false;
            }
        } while (accept(&rest, ','));
        if (rest.len > 0 && isalnum((unsigned char)rest.p[0]) && isalnum((unsigned char)rest.p[-1])) {
            return false;
        }
        out->has_ignored_text |= take_until_space(&rest).len > 0;
    }
    out->values[FIELD_WEEKDAY] |= out->values[FIELD_WEEKDAY] >> SUNDAY_AGAIN;
    out->has_ignored_text |= rest.len > 0;
    return true;
}

static bool parse_interval(Str rest, int *out_seconds)
{
    return take_number(&rest, 1, 59, out_seconds) && (str_eq_ascii_nocase(str_trim(rest), STR_LIT("second")) ||
                                                      str_eq_ascii_nocase(str_trim(rest), STR_LIT("seconds")));
}

static Str without_comment_lines(Str text)
{
    for (text = str_trim(text); accept(&text, '#'); text = str_trim(text)) {
        const char *end = memchr(text.p, '\n', text.len);
        skip(&text, end != NULL ? (size_t)(end - text.p) : text.len);
    }
    return text;
}

bool schedule_parse(Str text, Schedule *out)
{
    static const struct {
        const char *word, *fields; /* NULL: at the start */
    } words[] = {{"@reboot", NULL},          {"@restart", NULL},         {"@yearly", "0 0 1 1 *"},
                 {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"},  {"@weekly", "0 0 * * 0"},
                 {"@daily", "0 0 * * *"},    {"@midnight", "0 0 * * *"}, {"@hourly", "0 * * * *"}};
    int seconds = 0;
    Str rest = text = without_comment_lines(text);
    const Str word = take_until_space(&rest);
    *out = (Schedule){0};
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (str_eq(word, str_from(words[i].word))) {
            out->has_ignored_text = rest.len > 0;
            out->at_start = words[i].fields == NULL;
            return out->at_start || parse_fields(str_from(words[i].fields), out);
        }
    }
    if (parse_interval(text, &seconds)) {
        out->interval_s = seconds;
        return true;
    }
    return parse_fields(text, out);
}

static bool has(const Schedule *schedule, ScheduleField field, int value)
{
    return (schedule->values[field] >> value & 1) != 0;
}

/* If both the day and the weekday are restricted, either will do. */
bool schedule_has(const Schedule *schedule, int64_t local_minute)
{
    const time_t seconds = local_minute * 60, a_day_later = seconds + SECONDS_OF_DAY;
    struct tm now, tomorrow;
    if (gmtime_r(&seconds, &now) == NULL || gmtime_r(&a_day_later, &tomorrow) == NULL) {
        return false;
    }
    const bool day =
        has(schedule, FIELD_DAY, now.tm_mday) || (tomorrow.tm_mday == 1 && has(schedule, FIELD_DAY, LAST_DAY));
    const bool weekday = has(schedule, FIELD_WEEKDAY, now.tm_wday);
    const bool needs_both = schedule->has_star[FIELD_DAY] || schedule->has_star[FIELD_WEEKDAY];
    return has(schedule, FIELD_MINUTE, now.tm_min) && has(schedule, FIELD_HOUR, now.tm_hour) &&
           has(schedule, FIELD_MONTH, now.tm_mon + 1) && (needs_both ? day && weekday : day || weekday);
}

int64_t schedule_next(const Schedule *schedule, int64_t after_s)
{
    enum { DAY_MINUTES = SECONDS_OF_DAY / 60, DAYS_MAX = 40 * 366 }; /* between two leap days on one weekday */
    Schedule days = *schedule;
    if (schedule->interval_s > 0) {
        return after_s + schedule->interval_s;
    }
    days.values[FIELD_MINUTE] = days.values[FIELD_HOUR] = UINT64_MAX;
    for (int64_t minute = after_s / 60 + 1, end = minute + (int64_t)DAYS_MAX * DAY_MINUTES; minute < end;) {
        if (schedule_has(schedule, minute)) {
            return minute * 60;
        }
        minute += schedule_has(&days, minute) ? 1 : DAY_MINUTES - minute % DAY_MINUTES;
    }
    return 0;
}
