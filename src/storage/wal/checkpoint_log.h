/*
 * storage/wal/checkpoint_log.h: the messages of log_checkpoints in PostgreSQL's words, for its log formats.
 *
 * The caller of both functions holds checkpoint_mutex.
 */
#ifndef RDB_STORAGE_WAL_CHECKPOINT_LOG_H
#define RDB_STORAGE_WAL_CHECKPOINT_LOG_H

#include "storage/storage.h"

/* The store's counters when a checkpoint began. */
typedef struct CheckpointStart {
    uint64_t pages, syncs;
    uint64_t segments_added, segments_removed, segments_recycled;
} CheckpointStart;

/* Logs "checkpoint starting" with `cause`, if log_checkpoints and the format ask for it. Returns the counters. */
CheckpointStart checkpoint_log_start(Store *s, const char *cause);

/* Logs "checkpoint complete". `distance_bytes` is the WAL since the checkpoint before. */
void checkpoint_log_complete(Store *s, const CheckpointStart *start, uint64_t took_us, uint64_t sync_us,
                             uint64_t distance_bytes);

#endif
