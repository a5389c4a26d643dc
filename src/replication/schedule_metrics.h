/*
 * replication/schedule_metrics.h: the metrics of the scheduled backups and of their check.
 */
#ifndef RDB_REPLICATION_SCHEDULE_METRICS_H
#define RDB_REPLICATION_SCHEDULE_METRICS_H

#include "storage/archive/backup_status.h"

/* Appends the metrics in Prometheus's text format. `next_us` is when the next backup is due, or 0. */
void schedule_write_metrics(const ScheduleStatus *status, int64_t next_us, StrBuf *out);

#endif
