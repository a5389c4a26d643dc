/*
 * base/text/schedule.h: when a job is due: the five fields of crontab(5), a word such as @daily, or "30 seconds".
 */
#ifndef RDB_BASE_SCHEDULE_H
#define RDB_BASE_SCHEDULE_H

#include "base/str.h"

typedef enum ScheduleField {
    FIELD_MINUTE,
    FIELD_HOUR,
    FIELD_DAY,
    FIELD_MONTH,
    FIELD_WEEKDAY,
    SCHEDULE_FIELDS
} ScheduleField;

typedef struct Schedule {
    uint64_t values[SCHEDULE_FIELDS]; /* a bit for each; bit 0 of the day stands for the last of the month */
    bool has_star[SCHEDULE_FIELDS];   /* the field begins with one */
    int32_t interval_s;               /* 1 to 59: it runs so often, and the fields are empty; otherwise 0 */
    bool at_start;                    /* @reboot */
    bool has_ignored_text;            /* as in pg_cron: behind the last field, or behind the values of one, as in 1#2 */
} Schedule;

/* Parses a schedule in any of the three forms. Returns false if it is invalid. */
MUST_CHECK bool schedule_parse(Str text, Schedule *out);
/*
 * Returns whether the schedule's fields match a minute. `local_minute` counts from 1970 on the clock of the schedule's
 * zone.
 */
bool schedule_has(const Schedule *schedule, int64_t local_minute);
/*
 * Returns the first time in the schedule after `after_s`, or 0 if there is none. Both are seconds since 1970 on the
 * clock of the schedule's zone.
 */
int64_t schedule_next(const Schedule *schedule, int64_t after_s);

/* Returns whether the schedule names times of day. Those are kept when the clock changes for daylight saving time. */
static inline bool schedule_is_fixed(const Schedule *schedule)
{
    return !schedule->has_star[FIELD_MINUTE] && !schedule->has_star[FIELD_HOUR];
}

#endif
