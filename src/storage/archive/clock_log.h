/*
 * storage/archive/clock_log.h: what a store knows of the faults of its wall clock.
 *
 * Terms
 *   jump             a change of the wall clock that no elapsed time explains. The time for which a store was closed
 *                    cannot be measured, so more than a minute of that is a jump too.
 *   doubtful period  a span of wall-clock time that commit timestamps cannot resolve. Timestamps never fall, so they
 *                    stay ahead of a clock that is set back. The period begins at the lowest time that the clock then
 *                    shows, and ends at the first time that it shows once it has caught up.
 *
 * Each checkpoint logs both lists, so they outlast a restart and a failover. A change of a period is logged at once. A
 * jump need not be: after a crash it is part of the time for which the store seems to have been closed.
 *
 * Times are microseconds since 1970. Any thread may call these functions, without a lock of RANK_ENGINE or above.
 */
#ifndef RDB_STORAGE_ARCHIVE_CLOCK_LOG_H
#define RDB_STORAGE_ARCHIVE_CLOCK_LOG_H

#include "storage/storage.h"

enum { CLOCK_PERIODS_MAX = 16 };

typedef struct DoubtfulPeriod {
    int64_t from_us, until_us;
    uint64_t archive; /* identifies the archive that has its file; 0 = none */
} DoubtfulPeriod;

typedef struct DoubtfulPeriods {
    uint32_t n;
    uint32_t is_open; /* the clock is still behind, so the last period will end after its `until_us` */
    DoubtfulPeriod v[CLOCK_PERIODS_MAX];
} DoubtfulPeriods;

/* Gives a store whose WAL says nothing of the clock the time of its newest commit, from which a first jump is measured. */
void clock_log_seed(Store *s, int64_t newest_commit_us);

/*
 * Returns a time such that whatever the clock has dated at or before it is really `age_us` old, or older. Without jumps
 * that is the present time less `age_us`. Everything that deletes data by age must use it.
 */
int64_t clock_log_cutoff_us(Store *s, int64_t age_us);

/* Returns whether clock_log_compare is needed although the clock is not behind. It takes no lock. */
bool clock_log_is_unsettled(const Store *s);
/*
 * Opens, widens or closes a doubtful period, and logs the change without waiting for the flush. If logging fails, the
 * next call repeats it. Read `newest_commit_us` before the call. The store must not be a follower's.
 */
void clock_log_compare(Ctx *cx, Store *s, int64_t newest_commit_us, int64_t tolerance_us);
/* Returns a copy of the doubtful periods, the oldest first. */
DoubtfulPeriods clock_log_periods(Store *s);
/* Records that DoubtfulPeriod.archive has the file of this period, unless the period has changed meanwhile. */
STATUS clock_log_set_archived(Ctx *cx, Store *s, const DoubtfulPeriod *period);

#endif
