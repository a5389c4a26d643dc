/*
 * monitor/export.c: the metrics of an engine as text. Most are counters that other modules keep anyway, read
 * here when somebody asks. docs/reference/METRICS.md lists them.
 */
#include "backup/record.h"
#include "base/testing/code_paths.h"
#include "base/observe/metrics_text.h"
#include "monitor/monitor.h"
#include "monitor/monitor_int.h"
#include "os/process.h"
#include "os/usage.h"
#include "session/engine/archiving.h"
#include "session/feed/engine_feed.h"
#include "session/stats/counts.h"
#include "storage/archive/backup_status.h"
#include "txn/prepared/prepared.h"

static double seconds(int64_t us)
{
    return (double)us / 1e6;
}

/* ---- statements and sessions ---- */

static void write_events(const EngineStats *stats, StrBuf *out)
{
    static const char *const outcomes[LOGIN_OUTCOMES] = {"accepted", "refused", "banned"};
    HistogramView durations;
    histogram_read(stats->durations, &durations);
    metrics_write_counter(out, "rustdb_queries_total", "Statements of clients that have ended, well or with an error.",
                          (double)durations.count);
    metrics_write_family(out, METRIC_COUNTER, "rustdb_errors_total", "Errors of statements, by class of SQLSTATE.");
    for (unsigned i = 0; i < ERROR_CLASSES; i++) {
        metrics_write_sample(out, "rustdb_errors_total", "class", stats_error_class(i),
                             (double)count_read(&stats->errors[i]));
    }
    metrics_write_family(out, METRIC_COUNTER, "rustdb_logins_total", "Attempts to log in.");
    for (unsigned protocol = CLIENT_POSTGRES; protocol < CLIENT_PROTOCOLS; protocol++) {
        for (unsigned outcome = 0; outcome < LOGIN_OUTCOMES; outcome++) {
            strbuf_printf(out, "rustdb_logins_total{protocol=\"%s\",outcome=\"%s\"} %llu\n",
                          client_protocol_name((ClientProtocol)protocol), outcomes[outcome],
                          (unsigned long long)count_read(&stats->logins[protocol][outcome]));
        }
    }
}

static void write_tallies(Engine *e, StrBuf *out)
{
    const DatabaseCounts total = database_counts_total(e);
    double n[COUNT_KINDS];
    for (unsigned i = 0; i < COUNT_KINDS; i++) {
        n[i] = (double)total.counts[i];
    }
    const double pages = n[COUNT_PAGES_HIT] + n[COUNT_PAGES_READ];
    metrics_write_counter(out, "rustdb_transactions_total", "Transactions that were committed or rolled back.",
                          n[COUNT_COMMITS] + n[COUNT_ROLLBACKS]);
    metrics_write_counter(out, "rustdb_rollbacks_total", "Transactions that were rolled back.", n[COUNT_ROLLBACKS]);
    metrics_write_family(out, METRIC_COUNTER, "rustdb_rows_total", "Rows of tables that statements have touched.");
    metrics_write_sample(out, "rustdb_rows_total", "operation", "read", n[COUNT_ROWS_SCANNED] + n[COUNT_ROWS_FETCHED]);
    metrics_write_sample(out, "rustdb_rows_total", "operation", "insert", n[COUNT_ROWS_INSERTED]);
    metrics_write_sample(out, "rustdb_rows_total", "operation", "update", n[COUNT_ROWS_UPDATED]);
    metrics_write_sample(out, "rustdb_rows_total", "operation", "delete", n[COUNT_ROWS_DELETED]);
    metrics_write_counter(out, "rustdb_temp_written_bytes_total", "Bytes written to temporary files.",
                          n[COUNT_TEMP_BYTES]);
    metrics_write_gauge(out, "rustdb_buffer_hit_ratio", "Share of pages found in the buffer pool since the start.",
                        pages > 0 ? n[COUNT_PAGES_HIT] / pages : 1);
    metrics_write_counter(out, "rustdb_buffer_hits_total", "Pages that statements found in the buffer pool.",
                          n[COUNT_PAGES_HIT]);
    metrics_write_counter(out, "rustdb_buffer_misses_total", "Pages that statements read from disk.",
                          n[COUNT_PAGES_READ]);
}

static void count_session(void *arg, Session *s)
{
    Census *census = arg;
    SessionPrivate *own = s->own;
    spin_lock(&own->activity_lock);
    const bool is_active = own->activity.active;
    const bool is_in_block = own->activity.block == 'T' || own->activity.block == 'E';
    const int64_t begin_us = own->activity.xact_start_us;
    spin_unlock(&own->activity_lock);
    census->active += is_active;
    census->idle_in_transaction += !is_active && is_in_block;
    census->idle += !is_active && !is_in_block;
    census->has_working_client |=
        (is_active || is_in_block) && !own->options.internal && own->options.origin.replication == REPLICATION_NONE;
    /* Relaxed: a moment's value. */
    census->waiting_for_lock += wait_is_for_lock(atomic_load_explicit(&own->tally.waits_for, memory_order_relaxed));
    if (begin_us != 0 && begin_us < census->oldest_transaction_us) {
        census->oldest_transaction_us = begin_us;
    }
}

Census sessions_census(Engine *e)
{
    const int64_t now_us = os_wall_us() - EPOCH_2000_US;
    Census census = {.now_us = now_us, .oldest_transaction_us = now_us};
    sessions_each(e, count_session, &census);
    return census;
}

static void write_sessions(Engine *e, StrBuf *out)
{
    const Census census = sessions_census(e);
    metrics_write_family(out, METRIC_GAUGE, "rustdb_sessions", "Sessions, as pg_stat_activity lists them.");
    metrics_write_sample(out, "rustdb_sessions", "state", "active", census.active);
    metrics_write_sample(out, "rustdb_sessions", "state", "idle", census.idle);
    metrics_write_sample(out, "rustdb_sessions", "state", "idle_in_transaction", census.idle_in_transaction);
    metrics_write_gauge(out, "rustdb_oldest_transaction_seconds", "Age of the oldest transaction of a session.",
                        seconds(census.now_us - census.oldest_transaction_us));
    metrics_write_gauge(out, "rustdb_lock_waiting_sessions", "Sessions that wait for a lock.", census.waiting_for_lock);
}

/* ---- transactions and storage ---- */

static Status count_prepared(void *arg, const PreparedInfo *info)
{
    (void)info;
    ++*(unsigned *)arg;
    return ST_OK;
}

static Status write_transactions(Ctx *cx, Engine *e, StrBuf *out)
{
    const LockStats locks = lockmgr_stats(txn_locks(e->txns));
    TxnStats txns;
    unsigned prepared = 0;
    txn_stats(e->txns, &txns);
    TRY(prepared_each(cx, e->txns, count_prepared, &prepared));
    metrics_write_counter(out, "rustdb_lock_waits_total", "Requests for a lock that had to wait.", (double)locks.waits);
    metrics_write_counter(out, "rustdb_deadlocks_total", "Transactions that were ended to resolve a deadlock.",
                          (double)locks.deadlocks);
    metrics_write_gauge(out, "rustdb_prepared_transactions", "Transactions prepared for two-phase commit.", prepared);
    metrics_write_gauge(out, "rustdb_purge_backlog_transactions", "Transactions whose old row versions are still kept.",
                        (double)txns.unpurged);
    metrics_write_gauge(out, "rustdb_purge_lag_seconds", "How long removable row versions have waited at most.",
                        (double)txn_purge_lag_us(e->txns) / 1e6);
    metrics_write_family(out, METRIC_GAUGE, "rustdb_undo_bytes", "Size of the undo records that are kept.");
    metrics_write_sample(out, "rustdb_undo_bytes", "place", "memory", (double)txns.undo_bytes);
    metrics_write_sample(out, "rustdb_undo_bytes", "place", "file", (double)txns.undo_file_bytes);
    return ST_OK;
}

static void write_log(Store *store, StrBuf *out)
{
    StoreStats n;
    store_stats(store, &n);
    metrics_write_counter(out, "rustdb_wal_bytes_total", "Bytes appended to the write-ahead log.", (double)n.log_bytes);
    metrics_write_counter(out, "rustdb_wal_records_total", "Records appended to the write-ahead log.",
                          (double)n.log_records);
    metrics_write_counter(out, "rustdb_wal_syncs_total", "Times that the write-ahead log was made durable.",
                          (double)n.log_syncs);
    metrics_write_family(out, METRIC_COUNTER, "rustdb_checkpoints_total", "Checkpoints, by their cause.");
    metrics_write_sample(out, "rustdb_checkpoints_total", "cause", "timed", (double)n.checkpoints_timed);
    metrics_write_sample(out, "rustdb_checkpoints_total", "cause", "requested", (double)n.checkpoints_asked);
    metrics_write_counter(out, "rustdb_checkpoint_seconds_total", "Time spent in checkpoints.",
                          seconds(n.checkpoint_us));
    metrics_write_counter(out, "rustdb_checkpoint_pages_total", "Pages written by checkpoints.",
                          (double)n.checkpoint_pages);
}

static void write_memory(Engine *e, StrBuf *out)
{
    BufStats pool;
    buf_stats(engine_store(e), &pool);
    metrics_write_counter(out, "rustdb_buffer_read_pages_total", "Pages read from disk, also in the background.",
                          (double)pool.misses);
    metrics_write_counter(out, "rustdb_buffer_reads_total", "Reads from disk; a batch of pages counts once.",
                          (double)pool.reads);
    metrics_write_gauge(out, "rustdb_buffer_pool_bytes", "Size of the buffer pool.", (double)pool.frames * PAGE_BYTES);
    metrics_write_gauge(out, "rustdb_buffer_used_bytes", "Part of the buffer pool that holds pages.",
                        ((double)pool.frames - pool.free_frames) * PAGE_BYTES);
    metrics_write_gauge(out, "rustdb_buffer_dirty_bytes", "Part of the buffer pool that holds unwritten changes.",
                        (double)pool.dirty * PAGE_BYTES);
    metrics_write_counter(out, "rustdb_buffer_evictions_total", "Pages that left the buffer pool to make room.",
                          (double)pool.evictions);
    metrics_write_counter(out, "rustdb_buffer_writes_total", "Pages written to the data file.", (double)pool.writes);
    const SysResource memory = governor_memory(e->governor);
    metrics_write_gauge(out, "rustdb_memory_used_bytes", "Memory in use, without the buffer pool.",
                        (double)memory.used);
    metrics_write_gauge(out, "rustdb_memory_limit_bytes", "The limit of that memory; if automatic, its ceiling.",
                        (double)memory.ceiling);
}

static void write_disk(Engine *e, StrBuf *out)
{
    const OsDiskSpace disk = os_disk_space(vfs_root(e->vfs));
    if (disk.size_bytes >= 0) {
        metrics_write_gauge(out, "rustdb_disk_size_bytes", "Size of the file system of the data directory.",
                            (double)disk.size_bytes);
        metrics_write_gauge(out, "rustdb_disk_available_bytes", "Space that is left on it.",
                            (double)disk.available_bytes);
    }
}

/* Under the names that all of Prometheus's client libraries use. */
static void write_process(const Engine *e, StrBuf *out)
{
    const OsUsage usage = os_usage();
    const int64_t descriptors = os_open_descriptors();
    metrics_write_gauge(out, "process_start_time_seconds", "When the server started, in seconds since 1970.",
                        seconds(e->start_us + EPOCH_2000_US));
    metrics_write_counter(out, "process_cpu_seconds_total", "Processor time, in user mode and in the kernel.",
                          seconds(usage.cpu_us));
    metrics_write_gauge(out, "process_max_fds", "Limit of open file descriptors.",
                        os_descriptor_limit(DESCRIPTOR_ENGINE));
    if (descriptors >= 0) {
        metrics_write_gauge(out, "process_open_fds", "Open file descriptors.", (double)descriptors);
    }
    if (usage.resident_bytes >= 0) {
        metrics_write_gauge(out, "process_resident_memory_bytes", "Resident memory.", (double)usage.resident_bytes);
        metrics_write_gauge(out, "process_virtual_memory_bytes", "Mapped addresses.", (double)usage.virtual_bytes);
    }
}

Status workload_write_metrics(Ctx *cx, Engine *e, StrBuf *out)
{
    write_events(&e->stats, out);
    metrics_write_registry(out, &e->stats.registry);
    write_tallies(e, out);
    write_sessions(e, out);
    TRY(write_transactions(cx, e, out));
    write_log(engine_store(e), out);
    engine_feed_metrics(e, out);
    return parts_write_metrics(cx, e, out);
}

Status engine_write_metrics(Ctx *cx, Engine *e, StrBuf *out)
{
    TRY(workload_write_metrics(cx, e, out));
    TRY(other_groups_write_metrics(cx, e, out));
    code_paths_write_metrics(e->stats.paths, out);
    archiving_write_metrics(cx, e, out);
    backup_record_write_metrics(e->backups, backup_status(engine_store(e)).last_backup_us, out);
    engine_encryption_metrics(e, out);
    stale_indexes_write_metrics(cx, e, out);
    write_memory(e, out);
    write_disk(e, out);
    TRY(paused_work_write_metrics(cx, e, out));
    write_process(e, out);
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}
