/*
 * sysinfo/statistics.c: the scalar functions under pg_stat_* views.
 *
 * Databases, changes of tables, log, buffers and checkpoints are counted, since the engine was opened; reading of relations and functions not yet. PostgreSQL answers 0 (times:
 * NULL) for what has no counters so far, and so does not_counted.
 */
#include "sysinfo/sysinfo_int.h"

SYS_FN(not_counted)
{
    Oid result = r->fx->call->result.oid;
    return result == OID_TIMESTAMPTZ || result == OID_TEXT ? sys_null(r) : ST_OK;
}

/* pg_stat_user_functions lists what was called while track_functions was on. */
SYS_FN(function_not_called)
{
    return sys_null(r);
}

/* What ANALYZE found last. */
SYS_FN(live_tuples)
{
    CatRow row;
    TRY(sys_find(r, pg_class_oid_index, sys_oid(r, 0), &row));
    float rows = row.values != NULL ? row.values[pg_class_reltuples].f32 : 0;
    r->value.i64 = rows > 0 ? (int64_t)rows : 0;
    return ST_OK;
}

typedef struct CountSessions {
    Oid database;
    int32_t n;
} CountSessions;

static Status count_session(void *arg, const SysActivity *a)
{
    CountSessions *c = arg;
    c->n += a->database == c->database;
    return ST_OK;
}

SYS_FN(sessions_of_database)
{
    CountSessions c = {.database = sys_oid(r, 0)};
    TRY(r->session->activity(r->session->arg, r->cx, count_session, &c));
    r->value.i32 = c.n;
    return ST_OK;
}

/* ---- tables ---- */

static SysTableCounts table_counts(const SysRow *r)
{
    SysTableCounts c;
    r->session->table(r->session->arg, sys_oid(r, 0), &c);
    return c;
}

static Status table_time(SysRow *r, int64_t us)
{
    r->value.i64 = us;
    return us != 0 ? ST_OK : sys_null(r);
}

SYS_FN(last_analyze)
{
    return table_time(r, table_counts(r).analyzed_us[0]);
}

SYS_FN(last_autoanalyze)
{
    return table_time(r, table_counts(r).analyzed_us[1]);
}

/* ---- databases ---- */

static uint64_t database_count(SysRow *r, CountKind kind)
{
    uint64_t sessions, counts[COUNT_KINDS];
    r->session->counts(r->session->arg, sys_oid(r, 0), &sessions, counts);
    return counts[kind];
}

#define COUNT_FN(name, expression)                                                                                     \
    SYS_FN(name)                                                                                                       \
    {                                                                                                                  \
        r->value.i64 = (int64_t)(expression);                                                                          \
        return ST_OK;                                                                                                  \
    }
COUNT_FN(table_inserted, table_counts(r).inserted)
COUNT_FN(table_updated, table_counts(r).updated)
COUNT_FN(table_deleted, table_counts(r).deleted)
COUNT_FN(table_changed, table_counts(r).changed_since_analyze)
COUNT_FN(table_analyzed, table_counts(r).analyzed[0])
COUNT_FN(table_autoanalyzed, table_counts(r).analyzed[1])
COUNT_FN(db_commits, database_count(r, COUNT_COMMITS))
COUNT_FN(db_rollbacks, database_count(r, COUNT_ROLLBACKS))
/* All that were asked for: the view subtracts those that were there. */
COUNT_FN(db_pages, database_count(r, COUNT_PAGES_HIT) + database_count(r, COUNT_PAGES_READ))
COUNT_FN(db_pages_hit, database_count(r, COUNT_PAGES_HIT))
COUNT_FN(db_rows_returned, database_count(r, COUNT_ROWS_SCANNED) + database_count(r, COUNT_ROWS_FETCHED))
COUNT_FN(db_rows_fetched, database_count(r, COUNT_ROWS_FETCHED))
COUNT_FN(db_rows_inserted, database_count(r, COUNT_ROWS_INSERTED))
COUNT_FN(db_rows_updated, database_count(r, COUNT_ROWS_UPDATED))
COUNT_FN(db_rows_deleted, database_count(r, COUNT_ROWS_DELETED))
COUNT_FN(db_deadlocks, database_count(r, COUNT_DEADLOCKS))
COUNT_FN(db_temp_files, database_count(r, COUNT_TEMP_FILES))
COUNT_FN(db_temp_bytes, database_count(r, COUNT_TEMP_BYTES))

SYS_FN(db_sessions)
{
    uint64_t sessions, counts[COUNT_KINDS];
    r->session->counts(r->session->arg, sys_oid(r, 0), &sessions, counts);
    r->value.i64 = (int64_t)sessions;
    return ST_OK;
}

/* ---- checkpoints and buffers ---- */

static StoreStats store_counts(const SysRow *r)
{
    StoreStats stats;
    store_stats(txn_store(catalog_txns(r->view->catalog)), &stats);
    return stats;
}

static BufStats buffer_counts(const SysRow *r)
{
    BufStats stats;
    buf_stats(txn_store(catalog_txns(r->view->catalog)), &stats);
    return stats;
}

SYS_FN(checkpoints_timed)
{
    r->value.i64 = (int64_t)store_counts(r).checkpoints_timed;
    return ST_OK;
}

SYS_FN(checkpoints_requested)
{
    r->value.i64 = (int64_t)store_counts(r).checkpoints_asked;
    return ST_OK;
}

/* In milliseconds; syncing is part of writing here. */
SYS_FN(checkpoint_write_time)
{
    r->value.f64 = (double)store_counts(r).checkpoint_us / 1000;
    return ST_OK;
}

SYS_FN(pages_by_checkpoints)
{
    r->value.i64 = (int64_t)store_counts(r).checkpoint_pages;
    return ST_OK;
}

SYS_FN(pages_by_writer)
{
    uint64_t by_checkpoints = store_counts(r).checkpoint_pages, all = buffer_counts(r).writes;
    r->value.i64 = all > by_checkpoints ? (int64_t)(all - by_checkpoints) : 0;
    return ST_OK;
}

SYS_FN(buffers_taken)
{
    r->value.i64 = (int64_t)buffer_counts(r).misses;
    return ST_OK;
}

SYS_FN(counting_since)
{
    r->value.i64 = r->session->engine_start_us;
    return ST_OK;
}

/* The steps of building a B+tree, from 1. */
SYS_FN(progress_phase)
{
    static const char *const names[] = {"initializing", "scanning table", "sorting live tuples", "sorting dead tuples",
                                        "loading tuples in tree"};
    int64_t step = sys_i64(r, 1);
    if (sys_oid(r, 0) != METHOD_BTREE || step < 1 || step > (int64_t)ARRAY_LEN(names)) {
        return sys_null(r);
    }
    strbuf_puts(&r->text, names[step - 1]);
    return ST_OK;
}

static const KernelDef kernels[] = {
    SYS("pg_indexam_progress_phasename", progress_phase),
    SYS("pg_stat_get_live_tuples", live_tuples),
    SYS("pg_stat_get_db_numbackends", sessions_of_database),
    SYS("pg_stat_get_analyze_count", table_analyzed),
    SYS("pg_stat_get_autoanalyze_count", table_autoanalyzed),
    SYS("pg_stat_get_autovacuum_count", not_counted),
    SYS("pg_stat_get_bgwriter_buf_written_checkpoints", pages_by_checkpoints),
    SYS("pg_stat_get_bgwriter_buf_written_clean", pages_by_writer),
    SYS("pg_stat_get_bgwriter_maxwritten_clean", not_counted),
    SYS("pg_stat_get_bgwriter_requested_checkpoints", checkpoints_requested),
    SYS("pg_stat_get_bgwriter_stat_reset_time", counting_since),
    SYS("pg_stat_get_bgwriter_timed_checkpoints", checkpoints_timed),
    SYS("pg_stat_get_blocks_fetched", not_counted),
    SYS("pg_stat_get_blocks_hit", not_counted),
    SYS("pg_stat_get_buf_alloc", buffers_taken),
    SYS("pg_stat_get_buf_fsync_backend", not_counted),
    SYS("pg_stat_get_buf_written_backend", not_counted),
    SYS("pg_stat_get_checkpoint_sync_time", not_counted),
    SYS("pg_stat_get_checkpoint_write_time", checkpoint_write_time),
    SYS("pg_stat_get_db_active_time", not_counted),
    SYS("pg_stat_get_db_blk_read_time", not_counted),
    SYS("pg_stat_get_db_blk_write_time", not_counted),
    SYS("pg_stat_get_db_blocks_fetched", db_pages),
    SYS("pg_stat_get_db_blocks_hit", db_pages_hit),
    SYS("pg_stat_get_db_checksum_failures", not_counted),
    SYS("pg_stat_get_db_checksum_last_failure", not_counted),
    SYS("pg_stat_get_db_conflict_all", not_counted),
    SYS("pg_stat_get_db_conflict_bufferpin", not_counted),
    SYS("pg_stat_get_db_conflict_lock", not_counted),
    SYS("pg_stat_get_db_conflict_snapshot", not_counted),
    SYS("pg_stat_get_db_conflict_startup_deadlock", not_counted),
    SYS("pg_stat_get_db_conflict_tablespace", not_counted),
    SYS("pg_stat_get_db_deadlocks", db_deadlocks),
    SYS("pg_stat_get_db_idle_in_transaction_time", not_counted),
    SYS("pg_stat_get_db_session_time", not_counted),
    SYS("pg_stat_get_db_sessions", db_sessions),
    SYS("pg_stat_get_db_sessions_abandoned", not_counted),
    SYS("pg_stat_get_db_sessions_fatal", not_counted),
    SYS("pg_stat_get_db_sessions_killed", not_counted),
    SYS("pg_stat_get_db_stat_reset_time", counting_since),
    SYS("pg_stat_get_db_temp_bytes", db_temp_bytes),
    SYS("pg_stat_get_db_temp_files", db_temp_files),
    SYS("pg_stat_get_db_tuples_deleted", db_rows_deleted),
    SYS("pg_stat_get_db_tuples_fetched", db_rows_fetched),
    SYS("pg_stat_get_db_tuples_inserted", db_rows_inserted),
    SYS("pg_stat_get_db_tuples_returned", db_rows_returned),
    SYS("pg_stat_get_db_tuples_updated", db_rows_updated),
    SYS("pg_stat_get_db_xact_commit", db_commits),
    SYS("pg_stat_get_db_xact_rollback", db_rollbacks),
    SYS("pg_stat_get_dead_tuples", not_counted),
    SYS("pg_stat_get_function_calls", function_not_called),
    SYS("pg_stat_get_function_self_time", function_not_called),
    SYS("pg_stat_get_function_total_time", function_not_called),
    SYS("pg_stat_get_ins_since_vacuum", not_counted),
    SYS("pg_stat_get_last_analyze_time", last_analyze),
    SYS("pg_stat_get_last_autoanalyze_time", last_autoanalyze),
    SYS("pg_stat_get_last_autovacuum_time", not_counted),
    SYS("pg_stat_get_last_vacuum_time", not_counted),
    SYS("pg_stat_get_mod_since_analyze", table_changed),
    SYS("pg_stat_get_numscans", not_counted),
    SYS("pg_stat_get_tuples_deleted", table_deleted),
    SYS("pg_stat_get_tuples_fetched", not_counted),
    SYS("pg_stat_get_tuples_hot_updated", not_counted),
    SYS("pg_stat_get_tuples_inserted", table_inserted),
    SYS("pg_stat_get_tuples_returned", not_counted),
    SYS("pg_stat_get_tuples_updated", table_updated),
    SYS("pg_stat_get_vacuum_count", not_counted),
    SYS("pg_stat_get_xact_blocks_fetched", not_counted),
    SYS("pg_stat_get_xact_blocks_hit", not_counted),
    SYS("pg_stat_get_xact_function_calls", function_not_called),
    SYS("pg_stat_get_xact_function_self_time", function_not_called),
    SYS("pg_stat_get_xact_function_total_time", function_not_called),
    SYS("pg_stat_get_xact_numscans", not_counted),
    SYS("pg_stat_get_xact_tuples_deleted", not_counted),
    SYS("pg_stat_get_xact_tuples_fetched", not_counted),
    SYS("pg_stat_get_xact_tuples_hot_updated", not_counted),
    SYS("pg_stat_get_xact_tuples_inserted", not_counted),
    SYS("pg_stat_get_xact_tuples_returned", not_counted),
    SYS("pg_stat_get_xact_tuples_updated", not_counted),
};
const SysList sys_statistics_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
