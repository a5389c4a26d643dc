/*
 * replication/scheduled.c: see scheduled.h. One thread, which starts when there is a schedule, takes turns:
 *
 *     list the series --> take a backup if one is due --> remove what has expired --> check the rest --> sleep
 */
#include "replication/scheduled.h"

#include "backup/claim.h"
#include "backup/record.h"
#include "backup/series_check.h"
#include "backup/series_mark.h"
#include "base/minmax.h"
#include "base/text/schedule.h"
#include "base/try.h"
#include "distributed/backup/backup.h"
#include "replication/own_backup.h"
#include "replication/schedule_metrics.h"
#include "s3/location.h"
#include "session/cluster/links.h"
#include "session/engine/engine_int.h"
#include "storage/archive/archiver.h"
#include "storage/archive/clock_log.h"
#include "storage/archive/copies.h"

#define SECOND_US INT64_C(1000000)
enum {
    ARENA_BYTES = 4096,
    FIRST_RETRY_S = 5,
    RETRY_S_MAX = 3600,
    LOOK_S = 10,
    ABSENT_LOOK_S = 3, /* while the backup directory or the archive cannot be opened */
    CHECK_S_MIN = 60,  /* a longer check pauses for a backup that is due */
    CHECK_S_MAX = 600,
    CLOCK_SKEW_S = 60,
    CLAIM_WAIT_US = 250000,
    STOP_LOOK_US = 10000
};

/* A restore cannot follow the log beyond a new group, an upgrade or a change of the archive. Each makes a backup due. */
typedef struct Setup {
    GroupList further;
    uint64_t version, archive; /* hashes of the version file and of archive_directory */
    HistoryId history;         /* a copy of the directory may begin one while it runs */
} Setup;

typedef struct Checking {
    SeriesMemory memory;
    uint64_t n_passes;
    ArchiverStats archiver;  /* at the last check */
    int64_t due_us, retry_s; /* of a check that has paused or failed; 0 = none */
    bool is_paused;
    bool wants_backup, wants_full;
    bool has_had_backup; /* the last backup was taken for the check, which gets no second one */
} Checking;

typedef struct BackupScheduler {
    Engine *engine;
    Mutex mutex; /* RANK_TASK: down to `has_new_settings` */
    Cond wake;
    OsThread *thread;
    bool leads, has_new_settings;
    _Atomic uint32_t interrupt; /* set under `mutex` */
    _Atomic int32_t pid;        /* of the last backup's session */
    _Atomic bool has_stopped;

    /* Written by the thread alone. Times are microseconds since 1970, 0 = none. */
    _Atomic int64_t next_us;
    ScheduleStatus status;            /* the metrics show it once it is saved */
    int64_t retry_s;                  /* 0 = the last turn has succeeded */
    bool lacks_backup;                /* the one that was due has failed */
    bool lacks_folder, lacks_archive; /* it could not be opened, in or since the last turn with work */
    Series series;
    Checking checking;
    int64_t expired_us; /* how far back the last removal has let a restore reach; 0 = there was none */
    Setup covered;      /* by the last backup; zero before the first turn has succeeded */
} BackupScheduler;

typedef struct Turn {
    BackupScheduler *scheduler;
    Engine *engine;
    Ctx cx;
    Schedule schedule;
    HistoryId history;
    Setup setup;
    Vfs *folder, *archive;
    bool is_due;
    bool is_recorded; /* a failure needs no new row in rustdb_backups */
} Turn;

static SettingValue setting(const Turn *t, SettingId id)
{
    return server_setting(t->engine->settings, id);
}

static Status open_setting(Turn *t, SettingId id, bool create, Vfs **out_vfs)
{
    const S3Config config = s3_config_of_settings(t->engine->settings, vfs_root(t->engine->vfs));
    StrBuf location;
    strbuf_init(&location, t->cx.budget);
    location_resolve(config.directory, setting(t, id).s, &location);
    const Status st = location.failed    ? ctx_nomem(&t->cx, location.len)
                      : location.len > 0 ? location_open(&t->cx, &config, location.p, create, out_vfs)
                                         : ST_OK;
    strbuf_done(&location);
    return st;
}

static void save_status(const BackupScheduler *s)
{
    backup_status_set_schedule(engine_store(s->engine), &s->status);
}

static void show_check(BackupScheduler *s, const BackupCheck *check)
{
    s->status.is_check_failing = check->state == BACKUP_CHECK_DAMAGED || check->state == BACKUP_CHECK_FAILED;
    s->status.checked_us = check->checked_us;
    s->status.restorable_from_us = check->from_us;
    s->status.restorable_until_us = check->until_us;
    save_status(s);
    backup_record_set_check(s->engine->backups, check);
}

static void forget_checks(BackupScheduler *s)
{
    series_memory_reset(&s->checking.memory);
    s->checking = (Checking){0};
    show_check(s, &(BackupCheck){.state = BACKUP_CHECK_OFF});
}

/* What is known of one folder does not hold for another, whose files may have the same names. */
static void follow_places(Turn *t)
{
    BackupScheduler *s = t->scheduler;
    const uint64_t hashes[] = {backup_hash(setting(t, SETTING_backup_directory).s),
                               backup_hash(setting(t, SETTING_archive_directory).s),
                               backup_hash(setting(t, SETTING_s3_endpoint).s)};
    const uint64_t places = backup_hash((Str){(const char *)hashes, sizeof hashes});
    if (places != s->status.places) {
        s->status.places = places;
        s->status.n_stored = s->series.n = 0;
        forget_checks(s);
    }
}

/* ---- the backup directory and the archive ---- */

/* A bucket is not mounted, and a relative path names another directory at each node of a cluster. */
static bool may_be_mounted(const Turn *t)
{
    const Str directory = setting(t, SETTING_backup_directory).s;
    return directory.len > 0 && !s3_is_address(directory) && (directory.p[0] == '/' || t->engine->replica == NULL);
}

static uint64_t directory_hash(const Turn *t)
{
    return backup_hash(setting(t, SETTING_backup_directory).s) | 1;
}

/* Takes what the last listing has found into the status. */
static Status note_series(Turn *t)
{
    BackupScheduler *s = t->scheduler;
    uint64_t n = 0, bytes = 0;
    int64_t oldest_us = 0, newest_us = 0;
    for (size_t i = 0; i < s->series.n; i++) {
        if (s->series.v[i].state == SERIES_COMPLETE) {
            newest_us = s->series.v[i].info.label.stop_us;
            oldest_us = n++ == 0 ? newest_us : oldest_us;
            bytes += s->series.v[i].info.stored_bytes;
        }
    }
    s->status.n_stored = n;
    s->status.stored_bytes = bytes;
    s->status.oldest_us = oldest_us;
    s->status.newest_us = newest_us;
    if (n > 0 && may_be_mounted(t)) {
        TRY(series_mark(&t->cx, t->folder));
        s->status.used_directory = directory_hash(t);
    }
    return ST_OK;
}

static Status open_folder(Turn *t)
{
    const ScheduleStatus *status = &t->scheduler->status; /* Release 0.6 may have counted backups without the hash. */
    const bool was_used = may_be_mounted(t) && (status->used_directory == directory_hash(t) || status->n_stored > 0);
    const Status st = t->folder == NULL ? open_setting(t, SETTING_backup_directory, !was_used, &t->folder) : ST_OK;
    if (st == ST_FILE_NOT_FOUND && was_used) {
        return series_refuse_absent(&t->cx, setting(t, SETTING_backup_directory).s);
    }
    TRY(st);
    if (t->folder == NULL) {
        return err_set(t->cx.err, ST_CONFIG_FILE_ERROR, "backup_schedule is set, but backup_directory is not");
    }
    TRY(series_list(&t->cx, t->folder, t->history, &t->scheduler->series));
    if (was_used) {
        TRY(series_require_mark(&t->cx, t->folder, &t->scheduler->series));
    }
    return note_series(t);
}

/* Opens and lists the backup directory. A failure closes it, because a mount may hide the one that was opened. */
static Status open_series(Turn *t)
{
    const Status st = open_folder(t);
    if (st != ST_OK) {
        t->scheduler->lacks_folder = true;
        vfs_free(t->folder);
        t->folder = NULL;
    }
    return st;
}

static Status open_archive(Turn *t)
{
    const Status st = t->archive == NULL ? open_setting(t, SETTING_archive_directory, false, &t->archive) : ST_OK;
    t->scheduler->lacks_archive |= st != ST_OK;
    return st;
}

/* A backup from a clock that was set wrongly must not suspend the schedule. */
static const SeriesEntry *last_backup(const Turn *t)
{
    return series_newest(&t->scheduler->series, os_wall_us() + CLOCK_SKEW_S * SECOND_US);
}

static int64_t next_after(const Turn *t, int64_t time_us)
{
    return schedule_next(&t->schedule, time_us / SECOND_US) * SECOND_US;
}

/* ---- changes of the setup ---- */

static Status read_setup(Turn *t)
{
    const Str archive = setting(t, SETTING_archive_directory).s;
    t->setup = (Setup){.archive = archive.len > 0 ? backup_hash(archive) : 0, .history = t->history};
    TRY(restore_further_members(&t->cx, t->engine, &t->setup.further));
    return series_hash_version(&t->cx, t->engine->vfs, &t->setup.version);
}

static bool is_covered(const Setup *now, const Setup *then)
{
    for (uint32_t i = 0; i < now->further.n; i++) {
        if (!group_list_has(&then->further, now->further.v[i])) {
            return false;
        }
    }
    return now->version == then->version && now->history.v == then->history.v &&
           (now->archive == 0 || now->archive == then->archive);
}

/* A backup does not say which archive its server had. */
static Status read_covered(Turn *t, const SeriesEntry *last, Setup *out_setup)
{
    GroupNumbers groups = {.budget = t->cx.budget};
    Setup found = {.archive = t->setup.archive, .history = t->history};
    Vfs *files = NULL;
    TRY(series_open_files(&t->cx, t->folder, last, &files));
    Status st = backup_list_groups(&t->cx, files, &groups);
    for (size_t i = 0; i < groups.n && i < GROUPS_MAX; i++) {
        group_list_add(&found.further, groups.v[i]);
    }
    st = st == ST_OK ? series_hash_version(&t->cx, files, &found.version) : st;
    VEC_DONE(&groups);
    vfs_free(files);
    TRY(st);
    *out_setup = found;
    return ST_OK;
}

/* A last backup that cannot be read covers nothing. */
static bool is_due(Turn *t)
{
    const SeriesEntry *last = last_backup(t);
    Setup *covered = &t->scheduler->covered;
    if (last == NULL || t->scheduler->checking.wants_backup ||
        os_wall_us() >= next_after(t, last->info.label.stop_us)) {
        return true;
    }
    if (covered->version == 0 && read_covered(t, last, covered) != ST_OK) {
        err_clear(t->cx.err);
    }
    return !is_covered(&t->setup, covered);
}

/* ---- one backup ---- */

/* The interval counts from the start of the full backup's minute, so that a weekly one keeps its weekday. */
static bool may_build_on(const Turn *t, const SeriesEntry *last)
{
    const SeriesEntry *full = last != NULL ? series_chain_start(&t->scheduler->series, last) : NULL;
    if (full == NULL || t->scheduler->checking.wants_full || last->info.depth >= BACKUP_DEPTH_MAX) {
        return false;
    }
    const int64_t start_s = full->info.label.start_us / SECOND_US,
                  since_s = start_s - (t->schedule.interval_s > 0 ? 0 : start_s % 60);
    return os_wall_us() / SECOND_US - since_s < setting(t, SETTING_backup_full_interval).i;
}

/* *out_target stays NULL if the chain is broken, or in cold storage. */
static Status try_incremental(Turn *t, const SeriesEntry *last, Vfs *own, UnpackTarget **out_target)
{
    Vfs *base = NULL;
    TRY(location_open_folder(&t->cx, t->folder, last->name, false, &base));
    const Status st = packed_target_new(&t->cx, own, base, PACKED_VOLUME_BYTES, out_target);
    vfs_free(base);
    if (st != ST_CORRUPTED && st != ST_FILE_NOT_FOUND && st != S3_COLD) {
        return st;
    }
    log_error(t->engine->log, LOG_WARNING, t->cx.err, "reading the last backup; the next one is full");
    err_clear(t->cx.err);
    return ST_OK;
}

static Status fill_folder(Turn *t, Vfs *own)
{
    const SeriesEntry *last = last_backup(t);
    OwnBackup backup = {.cx = &t->cx, .pid = engine_new_pid(t->engine)};
    UnpackTarget *target = NULL;
    TRY(may_build_on(t, last) ? try_incremental(t, last, own, &target) : ST_OK);
    backup.is_incremental = target != NULL;
    TRY(target == NULL ? packed_target_new(&t->cx, own, NULL, PACKED_VOLUME_BYTES, &target) : ST_OK);
    TRY(unpack_open_target(&t->cx, target, &backup.unpacker));
    atomic_store(&t->scheduler->pid, backup.pid);
    const Status st = own_backup_run(t->engine, &backup);
    unpack_close(backup.unpacker);
    t->is_recorded = backup.is_recorded;
    return st;
}

static Status back_up(Turn *t)
{
    Vfs *own = NULL;
    char name[SERIES_NAME_BYTES];
    bool is_taken = true;
    for (int64_t time_us = os_wall_us(); is_taken; time_us += SECOND_US) { /* two can begin in one second */
        series_name(time_us, t->history, name);
        TRY(vfs_exists(t->folder, name, t->cx.err, &is_taken));
    }
    TRY(location_open_folder(&t->cx, t->folder, name, true, &own));
    const Status st = fill_folder(t, own);
    if (st == ST_OK) {
        log_line(t->engine->log, LOG_INFO, "the scheduled backup is stored in \"%s\"", vfs_root(own));
        Checking *c = &t->scheduler->checking;
        c->has_had_backup = c->wants_backup;
        c->wants_backup = c->wants_full = false;
    }
    vfs_free(own);
    return st;
}

/* ---- a turn ---- */

/* The nodes of a cluster share their folders, and the election decides which one writes. */
static Status claim_folder(Turn *t, Vfs *folder, const char *subject, bool renews)
{
    const Claim claim = {t->engine->vfs, folder, t->history, subject};
    if (folder == NULL || t->engine->replica != NULL) {
        return copy_check_node(&t->cx, engine_store(t->engine));
    }
    if (renews) {
        TRY(claim_renew(&t->cx, &claim));
        os_sleep_us(CLAIM_WAIT_US); /* copies are due at the same moment; the last to write goes on */
    }
    return claim_check(&t->cx, &claim);
}

static Status claim_archive(Turn *t)
{
    TRY(open_archive(t));
    return claim_folder(t, t->archive, "archive", t->is_due);
}

/* 0 = nothing expires. */
static int64_t retained_since_us(const Turn *t)
{
    const int64_t retention_s = setting(t, SETTING_backup_retention).i;
    return retention_s > 0 ? clock_log_cutoff_us(engine_store(t->engine), retention_s * SECOND_US) : 0;
}

static Status expire(Turn *t)
{
    const int64_t since_us = retained_since_us(t);
    const Status claimed = claim_archive(t); /* also without a retention, since a copy may have one */
    if (since_us == 0) {
        err_clear(t->cx.err);
        return ST_OK;
    }
    TRY(claimed);
    t->scheduler->expired_us = since_us;
    const Status st = series_expire(&t->cx, t->folder, &t->scheduler->series, since_us, t->archive, t->engine->log);
    if (st != S3_LOCKED) {
        return st;
    }
    log_line(t->engine->log, LOG_INFO, "some expired backups or log are still locked, and are removed later");
    err_clear(t->cx.err);
    return ST_OK;
}

static Status tidy(Turn *t)
{
    const SeriesEntry *last = last_backup(t);
    TRY(claim_folder(t, t->folder, "backup", false));
    TRY(last != NULL ? series_remove_unfinished(&t->cx, t->folder, &t->scheduler->series, last->name) : ST_OK);
    TRY(expire(t));
    return open_series(t);
}

static Status back_up_if_due(Turn *t)
{
    TRY(open_series(t));
    TRY(read_setup(t));
    t->is_due = is_due(t);
    TRY(claim_folder(t, t->folder, "backup", t->is_due));
    TRY(t->is_due ? back_up(t) : ST_OK);
    t->scheduler->covered = t->setup;
    return open_series(t);
}

static void keep_message(const Error *err, char *out_text, size_t bytes)
{
    const char *message = err->message != NULL ? err->message : status_text(err->status);
    const size_t len = utf8_clip(message, strlen(message), bytes - 1);
    memcpy(out_text, message, len);
    out_text[len] = '\0';
}

static int64_t longer_pause_s(int64_t pause_s)
{
    return MIN(2 * pause_s + FIRST_RETRY_S, RETRY_S_MAX);
}

static void record_failure(Turn *t)
{
    BackupEntry entry = {.phase = BACKUP_CHECKPOINT, .role = OID_ADMIN, .start_us = os_wall_us(), .label = "scheduled"};
    keep_message(t->cx.err, entry.error, sizeof entry.error);
    if (backup_record_begin(&t->cx, t->engine->backups, &entry) == ST_OK) {
        entry.phase = BACKUP_FAILED;
        entry.stop_us = entry.start_us;
        backup_record_update(t->engine->backups, &entry);
    }
}

/* Returns the time of the next turn. */
static int64_t work(Turn *t)
{
    BackupScheduler *s = t->scheduler;
    s->lacks_folder = s->lacks_archive = false;
    const bool has_backup = back_up_if_due(t) == ST_OK, is_tidy = has_backup && tidy(t) == ST_OK;
    const SeriesEntry *last = has_backup ? last_backup(t) : NULL;
    const int64_t now_us = os_wall_us(), due_us = next_after(t, last != NULL ? last->info.label.stop_us : now_us);
    const int64_t retry_s = longer_pause_s(s->retry_s);
    s->lacks_backup = !has_backup;
    s->retry_s = is_tidy ? 0 : retry_s;
    if (atomic_load(&s->interrupt) != 0) { /* a turn that a stop cuts short has not failed */
        return due_us;
    }
    s->status.is_failing = !is_tidy;
    save_status(s);
    if (is_tidy) {
        return due_us;
    }
    log_error(t->engine->log, LOG_WARNING, t->cx.err,
              has_backup ? "removing old backups" : "taking the scheduled backup");
    if (!has_backup && !t->is_recorded) {
        record_failure(t);
    }
    return !has_backup && now_us + retry_s * SECOND_US < due_us ? now_us + retry_s * SECOND_US : due_us;
}

/* ---- the check ---- */

/* Since the last check it was emptied, or has begun or ceased to fail. */
static bool has_archive_changed(const Turn *t)
{
    const ArchiverStats *last = &t->scheduler->checking.archiver;
    ArchiverStats stats;
    archiver_stats(store_archiver(engine_store(t->engine)), &stats);
    return stats.losses != last->losses || (stats.failing_since_us != 0) != (last->failing_since_us != 0);
}

static CheckPass begin_pass(BackupScheduler *s)
{
    const int64_t left_s = (atomic_load(&s->next_us) - os_wall_us()) / SECOND_US;
    const int64_t time_s = left_s < CHECK_S_MIN ? CHECK_S_MIN : MIN(CHECK_S_MAX, left_s);
    return (CheckPass){s->checking.is_paused ? 0 : ++s->checking.n_passes, os_monotonic_us() + time_s * SECOND_US};
}

/* While a check runs, the last result is shown, without what has expired since. */
static void show_last_result(BackupScheduler *s)
{
    BackupCheck shown = backup_record_check(s->engine->backups);
    shown.state = shown.state == BACKUP_CHECK_OFF ? BACKUP_CHECK_PENDING : shown.state;
    shown.from_us = MAX(shown.from_us, s->status.oldest_us);
    if (shown.from_us > shown.until_us) {
        shown.from_us = shown.until_us = 0;
    }
    if (shown.state == BACKUP_CHECK_PENDING) { /* the metrics keep the result of an earlier leader */
        backup_record_set_check(s->engine->backups, &shown);
    } else {
        show_check(s, &shown);
    }
}

static Status flush_archives(Turn *t, Error *out_problem)
{
    BackupScheduler *s = t->scheduler;
    Status st = ST_OK;
    err_clear(out_problem);
    if (setting(t, SETTING_archive_directory).s.len > 0) {
        atomic_store(&s->pid, engine_new_pid(t->engine));
        st = own_backup_flush_archives(&t->cx, t->engine, atomic_load(&s->pid), out_problem);
    }
    archiver_stats(store_archiver(engine_store(t->engine)), &s->checking.archiver);
    return st;
}

static Status run_check(Turn *t, SeriesCheck *out_check)
{
    BackupScheduler *s = t->scheduler;
    Error unarchived;
    TRY(flush_archives(t, &unarchived));
    TRY(open_series(t));
    TRY(open_archive(t));
    *out_check = (SeriesCheck){.folder = t->folder,
                               .archive = t->archive,
                               .series = &s->series,
                               .retained_us = s->expired_us,
                               .pass = begin_pass(s)};
    out_check->log_may_leave =
        t->archive != NULL && !location_is_bucket(t->archive) && setting(t, SETTING_archive_command).s.len > 0;
    TRY(series_check(&t->cx, &s->checking.memory, out_check));
    const char *problem = out_check->n_intact == 0     ? "there is no backup that can be read"
                          : unarchived.status != ST_OK ? unarchived.message
                          : out_check->is_behind       ? "the archive has not reached the newest backup"
                                                       : NULL;
    if (out_check->damage.status != ST_OK || problem == NULL) {
        return ST_OK;
    }
    return err_set(t->cx.err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s", problem);
}

static void show_result(const Turn *t, Status st, const SeriesCheck *found)
{
    const Error *problem = st != ST_OK ? t->cx.err : &found->damage;
    BackupCheck shown = {BACKUP_CHECK_OK, (int32_t)found->n_intact, os_wall_us(), found->from_us, found->until_us, ""};
    if (st != ST_OK || problem->status != ST_OK) {
        shown.state = st != ST_OK ? BACKUP_CHECK_FAILED : BACKUP_CHECK_DAMAGED;
        keep_message(problem, shown.error, sizeof shown.error);
        log_error(t->engine->log, LOG_WARNING, problem, "checking the backups and the archive");
    }
    show_check(t->scheduler, &shown);
}

static void check(Turn *t)
{
    BackupScheduler *s = t->scheduler;
    Checking *c = &s->checking;
    SeriesCheck found = {0};
    err_clear(t->cx.err);
    show_last_result(s);
    const Status st = run_check(t, &found);
    c->is_paused = st == ST_WOULD_BLOCK;
    c->retry_s = st == ST_OK || c->is_paused ? 0 : longer_pause_s(c->retry_s);
    c->due_us = st == ST_OK ? 0 : os_wall_us() + c->retry_s * SECOND_US;
    if (c->is_paused || atomic_load(&s->interrupt) != 0) {
        return;
    }
    c->wants_full |= found.needs_full;
    c->has_had_backup &= found.needs_backup || st != ST_OK;
    c->wants_backup = found.needs_backup && !c->has_had_backup;
    if (c->wants_backup && !s->lacks_backup) {
        atomic_store(&s->next_us, os_wall_us());
    }
    show_result(t, st, &found);
}

static bool is_check_due(const Turn *t)
{
    const Checking *c = &t->scheduler->checking;
    return (c->due_us != 0 && os_wall_us() >= c->due_us) || has_archive_changed(t);
}

/* ---- the thread ---- */

/* Returns whether the backup directory or the archive has come back. Looking costs little, so it needs no pause. */
static bool has_place_returned(Turn *t)
{
    const BackupScheduler *s = t->scheduler;
    const bool has_returned = s->lacks_folder ? open_series(t) == ST_OK : s->lacks_archive && open_archive(t) == ST_OK;
    err_clear(t->cx.err);
    return has_returned;
}

/* After another failure the pause is kept. A turn that lies beyond the next one was planned before the clock was set back. */
static bool has_work(Turn *t)
{
    BackupScheduler *s = t->scheduler;
    const int64_t now_us = os_wall_us(), next_us = atomic_load(&s->next_us);
    return now_us >= next_us || next_us > next_after(t, now_us + CLOCK_SKEW_S * SECOND_US) || has_place_returned(t) ||
           (!s->lacks_backup && read_setup(t) == ST_OK && !is_covered(&t->setup, &s->covered));
}

static void follow_schedule(Turn *t, bool has_new_settings)
{
    follow_places(t);
    const bool works = has_new_settings || has_work(t);
    if (works) {
        atomic_store(&t->scheduler->next_us, work(t));
    }
    if (setting(t, SETTING_backup_check).i == 0) {
        forget_checks(t->scheduler);
    } else if ((works || is_check_due(t)) && atomic_load(&t->scheduler->interrupt) == 0) {
        check(t);
    }
}

static void take_turn(BackupScheduler *s, bool has_new_settings)
{
    Turn t = {.scheduler = s, .engine = s->engine, .history = store_history(engine_store(s->engine))};
    Arena arena;
    Error err;
    err_clear(&err);
    arena_init(&arena, &s->engine->budget, ARENA_BYTES);
    ctx_init(&t.cx, &err, &s->engine->budget, &arena);
    t.cx.intr = &s->interrupt;
    const Str schedule = setting(&t, SETTING_backup_schedule).s;
    if (schedule.len == 0 || !schedule_parse(schedule, &t.schedule)) {
        s->retry_s = 0;
        s->status.is_failing = s->lacks_folder = s->lacks_archive = false;
        forget_checks(s);
        atomic_store(&s->next_us, 0);
    } else {
        follow_schedule(&t, has_new_settings);
    }
    vfs_free(t.archive);
    vfs_free(t.folder);
    arena_done(&arena);
}

static void scheduler_main(void *arg)
{
    BackupScheduler *s = arg;
    s->status = backup_status(engine_store(s->engine)).schedule;
    mutex_lock(&s->mutex);
    while (atomic_load(&s->interrupt) == 0) {
        const bool has_new_settings = s->has_new_settings;
        s->has_new_settings = false;
        mutex_unlock(&s->mutex);
        take_turn(s, has_new_settings);
        mutex_lock(&s->mutex);
        const int64_t next_us = atomic_load(&s->next_us), left_us = next_us != 0 ? next_us - os_wall_us() : INT64_MAX;
        if (!s->has_new_settings && !s->checking.is_paused && left_us > 0 && atomic_load(&s->interrupt) == 0) {
            const int64_t look_s = s->lacks_folder || s->lacks_archive ? ABSENT_LOOK_S : LOOK_S;
            (void)cond_wait_for(&s->wake, &s->mutex, MIN(left_us, look_s * SECOND_US));
        }
    }
    mutex_unlock(&s->mutex);
    atomic_store(&s->has_stopped, true);
}

/* ---- EnginePart ---- */

static Status prepare(Ctx *cx, Engine *e)
{
    if (!e->serves || !e->has_threads || (e->links != NULL && e->links->here != GROUP_HOME)) {
        return ST_OK;
    }
    BackupScheduler *s = mem_alloc0(&e->budget, sizeof *s);
    if (s == NULL) {
        return ctx_nomem(cx, sizeof *s);
    }
    s->engine = e;
    s->series.budget = &e->budget;
    mutex_init(&s->mutex, RANK_TASK);
    cond_init(&s->wake);
    e->backup_scheduler = s;
    return ST_OK;
}

static void wake(Engine *e, bool comes_to_lead)
{
    BackupScheduler *s = e->backup_scheduler;
    const bool has_schedule = server_setting(e->settings, SETTING_backup_schedule).s.len > 0;
    Error err;
    if (s == NULL) {
        return;
    }
    err_clear(&err);
    mutex_lock(&s->mutex);
    s->leads |= comes_to_lead;
    s->has_new_settings = true;
    cond_signal(&s->wake);
    if (s->leads && has_schedule && s->thread == NULL && atomic_load(&s->interrupt) == 0 &&
        os_thread_start("backups", scheduler_main, s, &err, &s->thread) != ST_OK) {
        log_error(e->log, LOG_ERROR, &err, "starting the scheduled backups");
    }
    mutex_unlock(&s->mutex);
}

static Status lead(Ctx *cx, Engine *e)
{
    (void)cx;
    wake(e, true);
    return ST_OK;
}

static void settings_changed(Engine *e)
{
    wake(e, false);
}

static void stop(Engine *e)
{
    BackupScheduler *s = e->backup_scheduler;
    if (s == NULL) {
        return;
    }
    mutex_lock(&s->mutex);
    OsThread *thread = s->thread;
    s->thread = NULL;
    atomic_store(&s->interrupt, INTR_TERMINATE);
    cond_signal(&s->wake);
    mutex_unlock(&s->mutex);
    if (thread == NULL) {
        return;
    }
    for (; !atomic_load(&s->has_stopped); os_sleep_us(STOP_LOOK_US)) { /* its session may not be listed yet */
        const int32_t pid = atomic_load(&s->pid);
        (void)(pid != 0 && engine_interrupt(e, pid, INTR_TERMINATE));
    }
    os_thread_join(thread);
}

static void release(Engine *e)
{
    BackupScheduler *s = e->backup_scheduler;
    if (s != NULL) {
        VEC_DONE(&s->series);
        series_memory_reset(&s->checking.memory);
        cond_done(&s->wake);
        mutex_done(&s->mutex);
        mem_free(&e->budget, s, sizeof *s);
        e->backup_scheduler = NULL;
    }
}

static Status write_metrics(Ctx *cx, Engine *e, StrBuf *out)
{
    BackupScheduler *s = e->backup_scheduler;
    (void)cx;
    if (s == NULL) {
        return ST_OK;
    }
    const bool has_schedule = server_setting(e->settings, SETTING_backup_schedule).s.len > 0;
    const int64_t next_us = atomic_load(&s->next_us); /* first, because a turn saves its status before it sets this */
    const ScheduleStatus status = has_schedule ? backup_status(engine_store(e)).schedule : (ScheduleStatus){0};
    schedule_write_metrics(&status, next_us, out);
    return ST_OK;
}

const EnginePart SCHEDULED_BACKUPS_PART = {
    .steps[STEP_START] = prepare,
    .steps[STEP_SERVE] = lead,
    .steps[STEP_SETTLED] = lead,
    .stop = stop,
    .release = release,
    .write_metrics = write_metrics,
    .settings_changed = settings_changed,
};
