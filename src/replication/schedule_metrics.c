/*
 * replication/schedule_metrics.c: see schedule_metrics.h.
 */
#include "replication/schedule_metrics.h"

#include "base/observe/metrics_text.h"

static void write_time(StrBuf *out, const char *name, const char *help, int64_t time_us)
{
    metrics_write_gauge(out, name, help, (double)time_us / 1e6);
}

static void write_check(const ScheduleStatus *status, StrBuf *out)
{
    metrics_write_gauge(out, "rustdb_backup_check_failing",
                        "1 if the last check of the scheduled backups has found damage, or has failed.",
                        status->is_check_failing);
    write_time(out, "rustdb_backup_check_timestamp_seconds",
               "When the scheduled backups were last checked; 0 if they were not.", status->checked_us);
    write_time(out, "rustdb_backup_restorable_from_timestamp_seconds",
               "Start of the span that the last check has found restorable; 0 without one.",
               status->restorable_from_us);
    write_time(out, "rustdb_backup_restorable_until_timestamp_seconds",
               "End of the span that the last check has found restorable; 0 without one.", status->restorable_until_us);
}

void schedule_write_metrics(const ScheduleStatus *status, int64_t next_us, StrBuf *out)
{
    metrics_write_gauge(out, "rustdb_backup_schedule_failing",
                        "1 if the last scheduled backup, or the removal of old ones, has failed.", status->is_failing);
    write_time(out, "rustdb_backup_next_timestamp_seconds", "When the next scheduled backup is due; 0 without one.",
               next_us);
    metrics_write_gauge(out, "rustdb_backups_stored", "Scheduled backups that are kept.", (double)status->n_stored);
    metrics_write_gauge(out, "rustdb_backup_stored_bytes", "Size of the scheduled backups that are kept.",
                        (double)status->stored_bytes);
    write_time(out, "rustdb_backup_oldest_timestamp_seconds",
               "The moment of the oldest scheduled backup; 0 without one.", status->oldest_us);
    write_time(out, "rustdb_backup_newest_timestamp_seconds",
               "The moment of the newest scheduled backup; 0 without one.", status->newest_us);
    write_check(status, out);
}
