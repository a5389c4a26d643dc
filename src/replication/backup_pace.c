/*
 * replication/backup_pace.c: see backup_pace.h.
 */
#include "replication/backup_pace.h"

#include "base/minmax.h"

enum {
    WORK_US = 15000,
    WORK_US_MAX = 50000, /* time beyond that was spent waiting for the client */
    REST_PER_WORK = 9,
    LOOK_EVERY_US = 100000,
    BUSY_BYTES_PER_MS = 64, /* of log: some hundred small transactions a second */
};

BackupPace backup_pace_begin(int64_t now_us, Lsn log_end)
{
    return (BackupPace){.resumed_us = now_us, .looked_us = now_us, .looked_at = log_end};
}

int64_t backup_pace_next(BackupPace *p, int64_t now_us, Lsn log_end)
{
    const int64_t worked_us = now_us - p->resumed_us, since_look_us = now_us - p->looked_us;
    if (worked_us < WORK_US) {
        return now_us;
    }
    const bool is_busy = log_end.v - p->looked_at.v >= (uint64_t)since_look_us / 1000 * BUSY_BYTES_PER_MS;
    if (since_look_us >= LOOK_EVERY_US) {
        p->others_write = is_busy;
        p->looked_us = now_us;
        p->looked_at = log_end;
    }
    const int64_t rest_us = p->others_write || is_busy ? REST_PER_WORK * MIN(worked_us, WORK_US_MAX) : 0;
    p->rested_us += rest_us;
    p->resumed_us = now_us + rest_us;
    return p->resumed_us;
}
