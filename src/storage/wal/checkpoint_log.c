/*
 * storage/wal/checkpoint_log.c: see checkpoint_log.h.
 */
#include "storage/wal/checkpoint_log.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/observe/log_record.h"
#include "storage/follow/follow_int.h"

static CheckpointStart read_counters(Store *s)
{
    return (CheckpointStart){.pages = count_read(&s->checkpoint_pages),
                             .syncs = count_read(&s->data_syncs),
                             .segments_added = count_read(&s->wal->segments_added),
                             .segments_removed = count_read(&s->wal->segments_removed),
                             .segments_recycled = count_read(&s->wal->segments_recycled)};
}

static void write_message(Store *s, const char *message)
{
    const bool is_wanted = atomic_load_explicit(&s->log_checkpoints, memory_order_relaxed); /* relaxed: a log line */
    const LogClient checkpointer = {.backend_type = "checkpointer"};
    log_write(s->log,
              &(LogRecord){.level = is_wanted ? LOG_ASKED : LOG_DEBUG, .message = message, .client = &checkpointer});
}

static const char *kind_of(Store *s)
{
    return store_is_follower(s) ? "restartpoint" : "checkpoint";
}

CheckpointStart checkpoint_log_start(Store *s, const char *cause)
{
    atomic_store(&s->longest_sync_us, 0);
    if (log_is_postgres(s->log)) {
        char message[64];
        (void)snprintf(message, sizeof message, "%s starting: %s", kind_of(s), cause);
        write_message(s, message);
    }
    return read_counters(s);
}

void checkpoint_log_complete(Store *s, const CheckpointStart *start, uint64_t took_us, uint64_t sync_us,
                             uint64_t distance_bytes)
{
    const CheckpointStart end = read_counters(s);
    const uint64_t pages = end.pages - start->pages, syncs = end.syncs - start->syncs;
    /* The estimate follows a longer distance at once, and a shorter one by a tenth of the difference. */
    uint64_t *estimate = &s->checkpointer.estimated_bytes;
    *estimate = distance_bytes >= *estimate ? distance_bytes : *estimate - (*estimate - distance_bytes) / 10;
    char message[512];
    (void)snprintf(message, sizeof message,
                   "%s complete: wrote %" PRIu64 " buffers (%.1f%%); %" PRIu64 " WAL file(s) added, %" PRIu64
                   " removed, %" PRIu64 " recycled; write=%.3f s, sync=%.3f s, total=%.3f s; sync files=%" PRIu64
                   ", longest=%.3f s, average=%.3f s; distance=%" PRIu64 " kB, estimate=%" PRIu64 " kB",
                   kind_of(s), pages, 100.0 * (double)pages / pool_frames(&s->pool),
                   end.segments_added - start->segments_added, end.segments_removed - start->segments_removed,
                   end.segments_recycled - start->segments_recycled, (double)(took_us - sync_us) / 1e6,
                   (double)sync_us / 1e6, (double)took_us / 1e6, syncs, (double)atomic_load(&s->longest_sync_us) / 1e6,
                   syncs > 0 ? (double)sync_us / 1e6 / (double)syncs : 0.0, distance_bytes / 1024, *estimate / 1024);
    write_message(s, message);
}
