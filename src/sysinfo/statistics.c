/*
 * sysinfo/statistics.c: the functions under the pg_stat_* views, and those that reset them.
 *
 * A figure is counted, or is 0 because the event cannot happen here or its timing is off.
 */
#include "catalog/objects/routine.h"
#include "storage/archive/archiver.h"
#include "storage/pool/health.h"
#include "sysinfo/counts.h"
#include "sysinfo/groups.h"
#include "sysinfo/sysinfo_int.h"
#include "txn/table_versions.h"
#include "types/numeric/numeric.h"

#define EPOCH_2000_US INT64_C(946684800000000)

SYS_FN(zero)
{
    r->value.i64 = 0; /* as a bigint and as a double precision */
    return ST_OK;
}

SYS_FN(null)
{
    return sys_null(r);
}

static Status put_time(SysRow *r, int64_t us)
{
    r->value.i64 = us;
    return us != 0 ? ST_OK : sys_null(r);
}

#define COUNT_FN(name, expression)                                                                                     \
    SYS_FN(name)                                                                                                       \
    {                                                                                                                  \
        r->value.i64 = (int64_t)(expression);                                                                          \
        return ST_OK;                                                                                                  \
    }
#define MILLISECONDS_FN(name, us)                                                                                      \
    SYS_FN(name)                                                                                                       \
    {                                                                                                                  \
        r->value.f64 = (double)(int64_t)(us) / 1000;                                                                   \
        return ST_OK;                                                                                                  \
    }
#define TIME_FN(name, us)                                                                                              \
    SYS_FN(name)                                                                                                       \
    {                                                                                                                  \
        return put_time(r, us);                                                                                        \
    }

/* ---- tables and indexes ---- */

static TableCounts table(const SysRow *r)
{
    return r->session->counts->table(r->session->arg, sys_oid(r, 0));
}

static uint64_t in_transaction(const SysRow *r, RelationCount kind)
{
    return r->session->counts->in_transaction(r->session->arg, sys_oid(r, 0), kind);
}

SYS_FN(live_tuples)
{
    const TableCounts c = table(r);
    CatRow row = {0};
    TRY(c.knows_live ? ST_OK : sys_find(r, pg_class_oid_index, sys_oid(r, 0), &row));
    const bool has_own_rows = row.values != NULL && row.values[pg_class_relkind].u8 != 'p';
    const float analyzed = has_own_rows ? row.values[pg_class_reltuples].f32 : 0;
    /* Restored statistics may claim 2^63 rows, which processors convert differently. The bound leaves room for the sum. */
    const float bounded = analyzed > 0x1p62F ? 0x1p62F : analyzed;
    const int64_t live = (bounded > 0 ? (int64_t)bounded : 0) + (int64_t)c.n[RELATION_LIVE];
    r->value.i64 = live > 0 ? live : 0;
    return ST_OK;
}

/* By rdb_storage, so that a look at all tables does not load their definitions. */
SYS_FN(dead_tuples)
{
    const Oid databases[] = {r->view->database, 0};
    CatRow row = {0};
    for (size_t i = 0; i < ARRAY_LEN(databases) && row.values == NULL; i++) {
        const HeapValue key[] = {cat_oid(databases[i]), cat_oid(sys_oid(r, 0))};
        TRY(cat_find_one(r->cx, r->view, rdb_storage_relation_index, key, ARRAY_LEN(key), &row));
    }
    const ObjId object = {row.values != NULL ? row.values[rdb_storage_object].u64 : 0};
    r->value.i64 = (int64_t)txn_deleted_rows(catalog_txns(r->view->catalog), object);
    return ST_OK;
}

/* All that were asked for: the views subtract those that were there. */
SYS_FN(table_pages)
{
    const TableCounts c = table(r);
    r->value.i64 = (int64_t)(c.n[RELATION_PAGES_HIT] + c.n[RELATION_PAGES_READ]);
    return ST_OK;
}

SYS_FN(inserted_since_vacuum)
{
    const TableCounts c = table(r);
    r->value.i64 = (int64_t)(c.n[RELATION_INSERTED] - c.inserted_before_vacuum);
    return ST_OK;
}

COUNT_FN(table_pages_hit, table(r).n[RELATION_PAGES_HIT])
COUNT_FN(table_scans, table(r).n[RELATION_SCANS])
COUNT_FN(table_rows_read, table(r).n[RELATION_ROWS_READ])
COUNT_FN(table_rows_fetched, table(r).n[RELATION_ROWS_FETCHED])
COUNT_FN(table_inserted, table(r).n[RELATION_INSERTED])
COUNT_FN(table_updated, table(r).n[RELATION_UPDATED])
COUNT_FN(table_updated_in_place, table(r).n[RELATION_UPDATED_IN_PLACE])
COUNT_FN(table_moved, table(r).n[RELATION_MOVED])
COUNT_FN(table_deleted, table(r).n[RELATION_DELETED])
COUNT_FN(table_changed, table(r).n[RELATION_CHANGED])
COUNT_FN(table_analyzed, table(r).analyzed[0])
COUNT_FN(table_autoanalyzed, table(r).analyzed[1])
COUNT_FN(table_vacuumed, table(r).vacuumed)
TIME_FN(last_analyze, table(r).analyzed_us[0])
TIME_FN(last_autoanalyze, table(r).analyzed_us[1])
TIME_FN(last_vacuum, table(r).vacuumed_us)
COUNT_FN(xact_scans, in_transaction(r, RELATION_SCANS))
COUNT_FN(xact_rows_read, in_transaction(r, RELATION_ROWS_READ))
COUNT_FN(xact_rows_fetched, in_transaction(r, RELATION_ROWS_FETCHED))
COUNT_FN(xact_pages, in_transaction(r, RELATION_PAGES_HIT) + in_transaction(r, RELATION_PAGES_READ))
COUNT_FN(xact_pages_hit, in_transaction(r, RELATION_PAGES_HIT))
COUNT_FN(xact_inserted, in_transaction(r, RELATION_INSERTED))
COUNT_FN(xact_updated, in_transaction(r, RELATION_UPDATED))
COUNT_FN(xact_updated_in_place, in_transaction(r, RELATION_UPDATED_IN_PLACE))
COUNT_FN(xact_moved, in_transaction(r, RELATION_MOVED))
COUNT_FN(xact_deleted, in_transaction(r, RELATION_DELETED))

/* ---- routines ---- */

/* Gives one of the counts of a routine, or NULL if no call of it was counted. Times are in milliseconds. */
static Status put_routine_count(SysRow *r, RelationCount kind, uint64_t calls, uint64_t count)
{
    CatRow row = {0};
    if (calls > 0) {
        TRY(sys_find(r, pg_proc_oid_index, sys_oid(r, 0), &row));
    }
    if (kind == ROUTINE_CALLS) {
        r->value.i64 = (int64_t)count;
    } else {
        r->value.f64 = (double)count / 1000;
    }
    return row.values != NULL ? ST_OK : sys_null(r);
}

#define ROUTINE_FNS(name, kind)                                                                                        \
    SYS_FN(name)                                                                                                       \
    {                                                                                                                  \
        const TableCounts c = table(r);                                                                                \
        return put_routine_count(r, kind, c.n[ROUTINE_CALLS], c.n[kind]);                                              \
    }                                                                                                                  \
    SYS_FN(xact_##name)                                                                                                \
    {                                                                                                                  \
        return put_routine_count(r, kind, in_transaction(r, ROUTINE_CALLS), in_transaction(r, kind));                  \
    }

ROUTINE_FNS(routine_calls, ROUTINE_CALLS)
ROUTINE_FNS(routine_total_time, ROUTINE_TOTAL_US)
ROUTINE_FNS(routine_self_time, ROUTINE_SELF_US)

/* ---- databases ---- */

static Store *store_of(const SysRow *r)
{
    return txn_store(catalog_txns(r->view->catalog));
}

static Status ask_other_group(const SysRow *r, SysDatabaseCounts *out_counts, bool *out_is_elsewhere)
{
    const SysGroups *groups = r->session->groups;
    *out_is_elsewhere = false;
    return groups != NULL ? groups->database_counts(r->session->arg, r->cx, sys_oid(r, 0), out_counts, out_is_elsewhere)
                          : ST_OK;
}

static Status read_database(const SysRow *r, DatabaseCounts *out_counts)
{
    SysDatabaseCounts other;
    bool is_elsewhere = false;
    TRY(ask_other_group(r, &other, &is_elsewhere));
    *out_counts = is_elsewhere ? other.counts : r->session->counts->database(r->session->arg, sys_oid(r, 0));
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
    SysDatabaseCounts other;
    bool is_elsewhere = false;
    TRY(ask_other_group(r, &other, &is_elsewhere));
    if (!is_elsewhere) {
        TRY(r->session->activity(r->session->arg, r->cx, count_session, &c));
    }
    r->value.i32 = is_elsewhere ? (int32_t)other.n_sessions : c.n;
    return ST_OK;
}

/* All databases share one file, so its failures stand in the row of what is shared. */
SYS_FN(checksum_failures)
{
    r->value.i64 = sys_oid(r, 0) == 0 ? (int64_t)store_health(store_of(r)).damaged_reads : 0;
    return ST_OK;
}

/* The expression may use `n`, the counts of the database. */
#define DATABASE_FN(name, field, expression) \
    SYS_FN(name) \
    { \
        DatabaseCounts database; \
        TRY(read_database(r, &database)); \
        const int64_t *n = (const int64_t *)database.counts; \
        r->value.field = (expression); \
        return ST_OK; \
    }

DATABASE_FN(db_commits, i64, n[COUNT_COMMITS])
DATABASE_FN(db_rollbacks, i64, n[COUNT_ROLLBACKS])
DATABASE_FN(db_pages, i64, n[COUNT_PAGES_HIT] + n[COUNT_PAGES_READ])
DATABASE_FN(db_pages_hit, i64, n[COUNT_PAGES_HIT])
DATABASE_FN(db_rows_returned, i64, n[COUNT_ROWS_SCANNED] + n[COUNT_ROWS_FETCHED])
DATABASE_FN(db_rows_fetched, i64, n[COUNT_ROWS_FETCHED])
DATABASE_FN(db_rows_inserted, i64, n[COUNT_ROWS_INSERTED])
DATABASE_FN(db_rows_updated, i64, n[COUNT_ROWS_UPDATED])
DATABASE_FN(db_rows_deleted, i64, n[COUNT_ROWS_DELETED])
DATABASE_FN(db_deadlocks, i64, n[COUNT_DEADLOCKS])
DATABASE_FN(db_temp_files, i64, n[COUNT_TEMP_FILES])
DATABASE_FN(db_temp_bytes, i64, n[COUNT_TEMP_BYTES])
DATABASE_FN(db_conflicts, i64, n[DATABASE_CONFLICTS])
DATABASE_FN(db_sessions, i64, n[DATABASE_SESSIONS])
DATABASE_FN(db_abandoned, i64, n[DATABASE_ABANDONED])
DATABASE_FN(db_fatal, i64, n[DATABASE_FATAL])
DATABASE_FN(db_killed, i64, n[DATABASE_KILLED])
DATABASE_FN(db_session_time, f64, (double)n[DATABASE_SESSION_US] / 1000)
DATABASE_FN(db_active_time, f64, (double)n[DATABASE_ACTIVE_US] / 1000)
DATABASE_FN(db_idle_in_transaction_time, f64, (double)n[DATABASE_IDLE_IN_TRANSACTION_US] / 1000)

SYS_FN(db_since)
{
    DatabaseCounts database;
    TRY(read_database(r, &database));
    return put_time(r, database.since_us);
}

/* ---- checkpoints, the log and the archive ---- */

/* Places in SharedCounts.n. */
enum { TIMED, REQUESTED, WRITE_US, SYNC_US, BY_CHECKPOINTS, WRITTEN, BY_SESSIONS, SESSION_SYNCS, ALLOCATED };
enum { WAL_RECORDS, WAL_BYTES, WAL_WRITES, WAL_SYNCS };
enum { ARCHIVED, FAILED };

static SharedCounts since_start(const SysRow *r, SharedView view)
{
    StoreStats s;
    BufStats buffers;
    ArchiverStats archive;
    store_stats(store_of(r), &s);
    if (view == SHARED_WAL) {
        return (SharedCounts){.n = {s.log_records, s.log_bytes, s.log_writes, s.log_syncs}};
    }
    if (view == SHARED_ARCHIVER) {
        archiver_stats(store_archiver(store_of(r)), &archive);
        return (SharedCounts){.n = {archive.archived, archive.failed}};
    }
    buf_stats(store_of(r), &buffers);
    return (SharedCounts){.n = {s.checkpoints_timed, s.checkpoints_asked, (uint64_t)(s.checkpoint_us - s.checkpoint_sync_us),
                                (uint64_t)s.checkpoint_sync_us, s.checkpoint_pages, buffers.writes, s.session_pages,
                                s.session_syncs, buffers.misses}};
}

static SharedCounts shared(const SysRow *r, SharedView view)
{
    SharedCounts counts = r->session->counts->last_reset(r->session->arg, view);
    const SharedCounts now = since_start(r, view);
    for (size_t i = 0; i < ARRAY_LEN(counts.n); i++) {
        counts.n[i] = now.n[i] - counts.n[i];
    }
    return counts;
}

SYS_FN(pages_by_writer)
{
    const SharedCounts c = shared(r, SHARED_BGWRITER);
    const uint64_t by_others = c.n[BY_CHECKPOINTS] + c.n[BY_SESSIONS];
    r->value.i64 = c.n[WRITTEN] > by_others ? (int64_t)(c.n[WRITTEN] - by_others) : 0;
    return ST_OK;
}

COUNT_FN(checkpoints_timed, shared(r, SHARED_BGWRITER).n[TIMED])
COUNT_FN(checkpoints_requested, shared(r, SHARED_BGWRITER).n[REQUESTED])
MILLISECONDS_FN(checkpoint_write_time, shared(r, SHARED_BGWRITER).n[WRITE_US])
MILLISECONDS_FN(checkpoint_sync_time, shared(r, SHARED_BGWRITER).n[SYNC_US])
COUNT_FN(pages_by_checkpoints, shared(r, SHARED_BGWRITER).n[BY_CHECKPOINTS])
COUNT_FN(pages_by_sessions, shared(r, SHARED_BGWRITER).n[BY_SESSIONS])
COUNT_FN(syncs_by_sessions, shared(r, SHARED_BGWRITER).n[SESSION_SYNCS])
COUNT_FN(buffers_taken, shared(r, SHARED_BGWRITER).n[ALLOCATED])
TIME_FN(bgwriter_since, shared(r, SHARED_BGWRITER).since_us)

/* pg_stat_wal. There are no page images in the log, writing and syncing are not timed, and nobody writes the log for want of room but its flusher. */
static Status wal_row(FnCtx *fx, SrfState *state, const void *const *values)
{
    static const int64_t none = 0;
    static const double no_time = 0;
    SysRow r;
    Num n;
    StrView bytes;
    (void)values;
    TRY(sys_begin(fx, &r));
    const SharedCounts c = shared(&r, SHARED_WAL);
    TRY(num_from_i128(fx->cx, fx->cx->arena, (Int128)c.n[WAL_BYTES], 0, &n));
    TRY(num_to_view(fx->cx, fx->cx->arena, &n, &bytes));
    return srf_add(fx, state,
                   (const void *[]){&c.n[WAL_RECORDS], &none, &bytes, &none, &c.n[WAL_WRITES], &c.n[WAL_SYNCS], &no_time,
                                    &no_time, &c.since_us});
}

static Status archiver_row(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    ArchiverStats last;
    (void)values;
    TRY(sys_begin(fx, &r));
    const SharedCounts c = shared(&r, SHARED_ARCHIVER);
    archiver_stats(store_archiver(store_of(&r)), &last);
    const bool has_archived = c.n[ARCHIVED] > 0, has_failed = c.n[FAILED] > 0;
    const StrView archived = strview_make(last.last_archived, (uint32_t)strlen(last.last_archived));
    const StrView failed = strview_make(last.last_failed, (uint32_t)strlen(last.last_failed));
    const int64_t archived_us = last.last_archived_us - EPOCH_2000_US, failed_us = last.last_failed_us - EPOCH_2000_US;
    return srf_add(fx, state,
                   (const void *[]){&c.n[ARCHIVED], has_archived ? &archived : NULL, has_archived ? &archived_us : NULL,
                                    &c.n[FAILED], has_failed && last.last_failed[0] != '\0' ? &failed : NULL,
                                    has_failed ? &failed_us : NULL, &c.since_us});
}

/* ---- resets ---- */

static Status may_reset(SysRow *r)
{
    return catalog_may_call_restricted(r->cx, r->view, r->fx->call->fn, r->view->role, ROLE_ADMINISTRATOR);
}

SYS_FN(reset_database)
{
    TRY(may_reset(r));
    r->session->counts->reset_database(r->session->arg);
    return ST_OK;
}

/* Resets the counts of the object that the argument names, if the catalog of this index has it. */
static Status reset_object(SysRow *r, CatIndexNo by_oid)
{
    CatRow row = {0};
    TRY(may_reset(r));
    TRY(sys_find(r, by_oid, sys_oid(r, 0), &row));
    if (row.values != NULL) {
        r->session->counts->reset_table(r->session->arg, sys_oid(r, 0));
    }
    return ST_OK;
}

SYS_FN(reset_table)
{
    return reset_object(r, pg_class_oid_index);
}

SYS_FN(reset_routine)
{
    return reset_object(r, pg_proc_oid_index);
}

SYS_FN(reset_shared)
{
    static const char *const names[SHARED_VIEWS] = {
        [SHARED_BGWRITER] = "bgwriter", [SHARED_WAL] = "wal", [SHARED_ARCHIVER] = "archiver"};
    const Str given = sys_str(r, 0);
    /* pg_stat_checkpointer and pg_stat_io show the counts of pg_stat_bgwriter. */
    const bool is_alias = str_eq(given, STR_LIT("checkpointer")) || str_eq(given, STR_LIT("io"));
    const Str target = is_alias ? str_from(names[SHARED_BGWRITER]) : given;
    TRY(may_reset(r));
    for (SharedView view = 0; view < SHARED_VIEWS; view++) {
        if (str_eq(target, str_from(names[view]))) {
            r->session->counts->reset_shared(r->session->arg, view, since_start(r, view));
            return ST_OK;
        }
    }
    if (str_eq(target, STR_LIT("recovery_prefetch"))) {
        return ST_OK;
    }
    const Status st = err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "unrecognized reset target: \"%.*s\"",
                              (int)target.len, target.p);
    err_hint(r->cx->err, "Target must be \"archiver\", \"bgwriter\", \"recovery_prefetch\", or \"wal\".");
    return st;
}

/* For the views that have no rows. */
SYS_FN(reset_nothing)
{
    return may_reset(r);
}

SYS_FN(look_again)
{
    r->session->counts->look_again(r->session->arg);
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
    SYS_F4("pg_stat_clear_snapshot", look_again),
    SYS_F4("pg_stat_force_next_flush", look_again),
    SYS("pg_stat_get_analyze_count", table_analyzed, FN_READS_SESSION),
    SYS("pg_stat_get_autoanalyze_count", table_autoanalyzed, FN_READS_SESSION),
    SYS("pg_stat_get_autovacuum_count", zero, FN_READS_SESSION),
    SYS("pg_stat_get_bgwriter_buf_written_checkpoints", pages_by_checkpoints, FN_READS_SESSION),
    SYS("pg_stat_get_bgwriter_buf_written_clean", pages_by_writer, FN_READS_SESSION),
    SYS("pg_stat_get_bgwriter_maxwritten_clean", zero, FN_READS_SESSION),
    SYS("pg_stat_get_bgwriter_requested_checkpoints", checkpoints_requested, FN_READS_SESSION),
    SYS("pg_stat_get_bgwriter_stat_reset_time", bgwriter_since, FN_READS_SESSION),
    SYS("pg_stat_get_bgwriter_timed_checkpoints", checkpoints_timed, FN_READS_SESSION),
    SYS("pg_stat_get_blocks_fetched", table_pages, FN_READS_SESSION),
    SYS("pg_stat_get_blocks_hit", table_pages_hit, FN_READS_SESSION),
    SYS("pg_stat_get_buf_alloc", buffers_taken, FN_READS_SESSION),
    SYS("pg_stat_get_buf_fsync_backend", syncs_by_sessions, FN_READS_SESSION),
    SYS("pg_stat_get_buf_written_backend", pages_by_sessions, FN_READS_SESSION),
    SYS("pg_stat_get_checkpoint_sync_time", checkpoint_sync_time, FN_READS_SESSION),
    SYS("pg_stat_get_checkpoint_write_time", checkpoint_write_time, FN_READS_SESSION),
    SYS("pg_stat_get_db_active_time", db_active_time, FN_READS_SESSION),
    SYS("pg_stat_get_db_blk_read_time", zero, FN_READS_SESSION),
    SYS("pg_stat_get_db_blk_write_time", zero, FN_READS_SESSION),
    SYS("pg_stat_get_db_blocks_fetched", db_pages, FN_READS_SESSION),
    SYS("pg_stat_get_db_blocks_hit", db_pages_hit, FN_READS_SESSION),
    SYS("pg_stat_get_db_checksum_failures", checksum_failures, FN_READS_SESSION),
    SYS("pg_stat_get_db_checksum_last_failure", null, FN_READS_SESSION),
    SYS("pg_stat_get_db_conflict_all", db_conflicts, FN_READS_SESSION),
    SYS("pg_stat_get_db_conflict_bufferpin", zero, FN_READS_SESSION),
    SYS("pg_stat_get_db_conflict_lock", db_conflicts, FN_READS_SESSION),
    SYS("pg_stat_get_db_conflict_snapshot", zero, FN_READS_SESSION),
    SYS("pg_stat_get_db_conflict_startup_deadlock", zero, FN_READS_SESSION),
    SYS("pg_stat_get_db_conflict_tablespace", zero, FN_READS_SESSION),
    SYS("pg_stat_get_db_deadlocks", db_deadlocks, FN_READS_SESSION),
    SYS("pg_stat_get_db_idle_in_transaction_time", db_idle_in_transaction_time, FN_READS_SESSION),
    SYS("pg_stat_get_db_numbackends", sessions_of_database, FN_READS_SESSION),
    SYS("pg_stat_get_db_session_time", db_session_time, FN_READS_SESSION),
    SYS("pg_stat_get_db_sessions", db_sessions, FN_READS_SESSION),
    SYS("pg_stat_get_db_sessions_abandoned", db_abandoned, FN_READS_SESSION),
    SYS("pg_stat_get_db_sessions_fatal", db_fatal, FN_READS_SESSION),
    SYS("pg_stat_get_db_sessions_killed", db_killed, FN_READS_SESSION),
    SYS("pg_stat_get_db_stat_reset_time", db_since, FN_READS_SESSION),
    SYS("pg_stat_get_db_temp_bytes", db_temp_bytes, FN_READS_SESSION),
    SYS("pg_stat_get_db_temp_files", db_temp_files, FN_READS_SESSION),
    SYS("pg_stat_get_db_tuples_deleted", db_rows_deleted, FN_READS_SESSION),
    SYS("pg_stat_get_db_tuples_fetched", db_rows_fetched, FN_READS_SESSION),
    SYS("pg_stat_get_db_tuples_inserted", db_rows_inserted, FN_READS_SESSION),
    SYS("pg_stat_get_db_tuples_returned", db_rows_returned, FN_READS_SESSION),
    SYS("pg_stat_get_db_tuples_updated", db_rows_updated, FN_READS_SESSION),
    SYS("pg_stat_get_db_xact_commit", db_commits, FN_READS_SESSION),
    SYS("pg_stat_get_db_xact_rollback", db_rollbacks, FN_READS_SESSION),
    SYS("pg_stat_get_dead_tuples", dead_tuples, FN_READS_SESSION),
    SYS("pg_stat_get_function_calls", routine_calls, FN_READS_SESSION),
    SYS("pg_stat_get_function_self_time", routine_self_time, FN_READS_SESSION),
    SYS("pg_stat_get_function_total_time", routine_total_time, FN_READS_SESSION),
    SYS("pg_stat_get_ins_since_vacuum", inserted_since_vacuum, FN_READS_SESSION),
    SYS("pg_stat_get_last_analyze_time", last_analyze, FN_READS_SESSION),
    SYS("pg_stat_get_last_autoanalyze_time", last_autoanalyze, FN_READS_SESSION),
    SYS("pg_stat_get_last_autovacuum_time", null, FN_READS_SESSION),
    SYS("pg_stat_get_last_vacuum_time", last_vacuum, FN_READS_SESSION),
    SYS("pg_stat_get_live_tuples", live_tuples, FN_READS_SESSION),
    SYS("pg_stat_get_mod_since_analyze", table_changed, FN_READS_SESSION),
    SYS("pg_stat_get_numscans", table_scans, FN_READS_SESSION),
    SYS("pg_stat_get_tuples_deleted", table_deleted, FN_READS_SESSION),
    SYS("pg_stat_get_tuples_fetched", table_rows_fetched, FN_READS_SESSION),
    SYS("rustdb_moved_rows", table_moved, FN_READS_SESSION),
    SYS("pg_stat_get_tuples_hot_updated", table_updated_in_place, FN_READS_SESSION),
    SYS("pg_stat_get_tuples_inserted", table_inserted, FN_READS_SESSION),
    SYS("pg_stat_get_tuples_returned", table_rows_read, FN_READS_SESSION),
    SYS("pg_stat_get_tuples_updated", table_updated, FN_READS_SESSION),
    SYS("pg_stat_get_vacuum_count", table_vacuumed, FN_READS_SESSION),
    SYS("pg_stat_get_xact_blocks_fetched", xact_pages, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS("pg_stat_get_xact_blocks_hit", xact_pages_hit, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS("pg_stat_get_xact_function_calls", xact_routine_calls, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS("pg_stat_get_xact_function_self_time", xact_routine_self_time, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS("pg_stat_get_xact_function_total_time", xact_routine_total_time, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS("pg_stat_get_xact_numscans", xact_scans, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS("pg_stat_get_xact_tuples_deleted", xact_deleted, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS("pg_stat_get_xact_tuples_fetched", xact_rows_fetched, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS("rustdb_xact_moved_rows", xact_moved, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS("pg_stat_get_xact_tuples_hot_updated", xact_updated_in_place, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS("pg_stat_get_xact_tuples_inserted", xact_inserted, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS("pg_stat_get_xact_tuples_returned", xact_rows_read, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS("pg_stat_get_xact_tuples_updated", xact_updated, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS_F4("pg_stat_reset", reset_database),
    SYS_F4("pg_stat_reset_shared", reset_shared),
    SYS_F4("pg_stat_reset_single_function_counters", reset_routine),
    SYS_F4("pg_stat_reset_single_table_counters", reset_table),
    SYS_F4("pg_stat_reset_slru", reset_nothing),
};
static const SrfDef srfs[] = {{.fn = 1136, .rows = wal_row, .flags = FN_READS_SESSION},
                              {.fn = 3195, .rows = archiver_row, .flags = FN_READS_SESSION}};
const SysList sys_statistics_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
