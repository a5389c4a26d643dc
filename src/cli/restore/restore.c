/*
 * cli/restore/restore.c: `rustdb restore`: verify a backup, copy it, and recover the copy to a target.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/try.h"
#include "cli/backup/backup_int.h"
#include "cli/key_option.h"
#include "cli/restore/choice.h"
#include "cli/restore/destination.h"
#include "cli/restore/groups.h"
#include "cli/restore/histories.h"
#include "cli/restore/one_group.h"
#include "cli/restore/recovery.h"
#include "cli/restore/table.h"
#include "cli/restore/timeline.h"
#include "cli/restore/xid_search.h"
#include "os/signal.h"
#include "os/tree.h"
#include "s3/location.h"
#include "distributed/backup/backup.h"
#include "settings/conf_file.h"
#include "storage/archive/restore.h"
#include "storage/archive/side_file.h"
#include "storage/archive/text.h"
#include "storage/archive/upkeep.h"
#include "txn/commit_record.h"
#include "types/datetime/timezone.h"
#include "types/func.h"

#define EPOCH_2000_US INT64_C(946684800000000)

enum { SCRATCH_BYTES = 4096, REMOVALS_MAX = 10 };

static const char *backup_path, *archive_path, *data, *key_file, *to_time, *to_lsn, *before_xid, *history, *quiet;
static const char *group, *moment, *table, *new_name, *from_database, *check;
static ConnectOptions server;
static const Option options[] = {
    {"backup", 0, "DIR",
     "a backup, or a folder of backups to choose from; it is\nonly read, and may be s3://bucket/folder", &backup_path,
     NULL, true},
    {"archive", 0, "DIR", "the archive of the log, likewise", &archive_path, NULL, false},
    {"data", 'D', "DIR", "the data directory to make: new or empty", &data, NULL, false},
    {"check", 0, NULL, "runs \"rustdb check\" on the result; without --data, in a\ntemporary directory that it removes",
     &check, NULL, false},
    {"table", 't', "NAME", "in place of --data: copies this table into a running server", &table, NULL, false},
    {"as", 0, "NAME", "for --table: the new table (NAME_restored)", &new_name, NULL, false},
    {"to-time", 0, "T", "restores the commits up to this time, such as\n\"2027-01-05 10:00:00+01\"; UTC without a zone",
     &to_time, NULL, false},
    {"to-lsn", 0, "L", "restores the log up to this position, such as 1/4A0", &to_lsn, NULL, false},
    {"before-xid", 0, "X", "restores the commits before that of this transaction", &before_xid, NULL, false},
    {"history", 0, "ID", "follows this history, if the archive has several", &history, NULL, false},
    {"group", 0, "ID", "restores only this group of a cluster; begin with 1", &group, NULL, false},
    {"moment", 0, "M", "for a further group: what the restore of group 1 has printed", &moment, NULL, false},
    {"key-file", 0, "FILE", "master keys, if the backup or the archive is encrypted", &key_file, NULL, false},
    {"quiet", 'q', NULL, "prints only warnings and errors", &quiet, NULL, false},
    {"database", 'd', "NAME",
     "for --table: the server's database, or a URI; otherwise\nthe database of --before-xid's transaction",
     &server.database, NULL, false},
    {"from-database", 0, "NAME", "for --table: the backup's database, if it is another", &from_database, NULL, false},
    LOGIN_OPTIONS(server),
};
const Command restore_command = {
    .name = "restore",
    .summary = "Makes a data directory or a table of a backup, as of its end or of any later moment.",
    .more = "Without a target it restores to the end of the archive. It reaches its target, or exits with 1 and\n"
            "leaves no data directory. The view rustdb_audit has the time and the xid of each DROP and TRUNCATE.\n"
            "Without --data it needs room for the whole restore in $TMPDIR, or else /var/tmp.",
    .options = options,
    .n_options = ARRAY_LEN(options),
};

typedef struct Job {
    Restore restore;
    Vfs *backup;
    Manifest manifest;
    BackupLabel label;
    Destination destination;
    HistoryId begun;
    GroupNumbers further; /* the groups beside home */
    bool is_whole;        /* all of them have moved into home */
    GroupCommit found;    /* of --before-xid, if it was searched for by its database */
    /* With --group: */
    GroupId only;         /* 0 = all */
    RestoreMoment moment; /* read for a further group, and made by home */
    GroupList members;    /* the further groups that home has at the target */
    TableRestore table;   /* with --table */
} Job;

/* ---- the temporary directory of a restore without --data ---- */

/* The shell passes nothing to its job, or to its clean-up. */
static struct {
    Ctx *cx;
    Job *job;
    Vfs *parent; /* NULL: the directory is not temporary */
    char path[PATH_MAX];
} temporary;

static Status make_temporary(Ctx *cx)
{
    const char *named = getenv("TMPDIR"), *parent = named != NULL && named[0] != '\0' ? named : "/var/tmp";
    TRY(vfs_open_dir(cx->budget, parent, false, cx->err, &temporary.parent));
    (void)snprintf(temporary.path, sizeof temporary.path, "%s/rustdb-restore-XXXXXX", parent);
    data = mkdtemp(temporary.path);
    return data != NULL ? ST_OK : err_set(cx->err, ST_IO_ERROR, "could not create a directory in \"%s\": %m", parent);
}

/* After a signal the restore still runs, and may add a file meanwhile. */
static void remove_temporary(void)
{
    for (int attempt = 0; attempt < REMOVALS_MAX; attempt++) {
        if (vfs_remove_tree(temporary.parent, strrchr(temporary.path, '/') + 1, NULL) == ST_OK) {
            return;
        }
    }
    (void)fprintf(stderr, "rustdb restore: could not remove \"%s\"\n", temporary.path);
}

/* For the check, which opens the directory under its own settings. The last line of a file counts. */
static Status limit_pool(Ctx *cx, Vfs *directory)
{
    StrBuf text;
    strbuf_init(&text, cx->budget);
    Status st = side_file_read(cx, directory, AUTO_CONF_NAME, &text);
    if (st == ST_OK || st == ST_FILE_NOT_FOUND) {
        err_clear(cx->err);
        strbuf_puts(&text, "\nbuffer_pool_size = '" TEMPORARY_POOL_SIZE "'\n");
        st = text.failed ? ctx_nomem(cx, text.len) : side_file_write(cx, directory, AUTO_CONF_NAME, strbuf_str(&text));
    }
    strbuf_done(&text);
    return st;
}

/* ---- the target ---- */

static Status read_time(Ctx *cx, int64_t *out_us)
{
    SessionFacts facts = session_facts_default;
    const ValueType type = value_type_of(OID_TIMESTAMPTZ);
    int64_t since_2000 = 0;
    facts.transaction_us = os_wall_us() - EPOCH_2000_US;
    TRY(tz_cache_new(cx->budget, NULL, cx->err, &facts.tz_cache));
    const Status st = type_in(&(FnCtx){.cx = cx, .arena = cx->arena, .facts = &facts}, &type, str_from(to_time),
                              cx->arena, &since_2000);
    tz_cache_free(facts.tz_cache);
    TRY(st);
    return __builtin_add_overflow(since_2000, EPOCH_2000_US, out_us)
               ? err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "--to-time is out of range: \"%s\"", to_time)
               : ST_OK;
}

static Status read_target(Ctx *cx, Restore *r)
{
    const Status wrong = ST_INVALID_PARAMETER_VALUE;
    if ((to_time != NULL) + (to_lsn != NULL) + (before_xid != NULL) > 1) {
        return err_set(cx->err, wrong, "only one of --to-time, --to-lsn and --before-xid can be given");
    }
    if (history != NULL && (archive_path == NULL || !history_id_parse(str_from(history), &r->history))) {
        return err_set(cx->err, wrong, "--history needs --archive, and takes 16 hexadecimal digits");
    }
    if (to_lsn != NULL && !position_parse(str_from(to_lsn), &r->lsn)) {
        return err_set(cx->err, wrong, "--to-lsn takes a position such as 1/4A0, not \"%s\"", to_lsn);
    }
    r->target = to_time != NULL      ? RESTORE_TO_TIME
                : to_lsn != NULL     ? RESTORE_TO_LSN
                : before_xid != NULL ? RESTORE_BEFORE_XID
                                     : RESTORE_TO_END;
    return to_time != NULL ? read_time(cx, &r->time_us) : ST_OK;
}

static Status read_group(Ctx *cx, Job *job)
{
    const Status wrong = ST_INVALID_PARAMETER_VALUE;
    if ((job->only > GROUP_HOME) != (moment != NULL)) {
        return err_set(cx->err, wrong, "--moment goes with a --group other than 1; the restore of group 1 prints it");
    }
    if (moment != NULL && (job->restore.target != RESTORE_TO_END || history != NULL)) {
        return err_set(cx->err, wrong, "--moment takes the place of a target and of --history");
    }
    return moment != NULL ? restore_moment_parse(cx, moment, &job->moment) : ST_OK;
}

/* ---- the steps ---- */

static Progress begin_step(const char *text)
{
    if (quiet == NULL) {
        (void)fprintf(stderr, "%s ...\n", text);
    }
    return (Progress){.is_quiet = quiet != NULL, .begin_us = os_monotonic_us()};
}

static void show_progress(void *arg, uint64_t done_bytes, uint64_t total_bytes)
{
    progress_show(arg, done_bytes, total_bytes);
}

/* In a series, a later history may need another backup than the one that was opened first. */
static Status follow_history(Ctx *cx, Job *job)
{
    char id[HISTORY_TEXT_BYTES];
    HistoryId chosen = {0};
    if (job->restore.archive == NULL || history != NULL || moment != NULL) {
        return ST_OK;
    }
    TRY(backup_label_read(cx, job->backup, &job->label));
    TRY(restore_choose_history(cx, &job->restore, &job->label, &chosen));
    if (chosen.v == job->label.history.v) {
        return ST_OK;
    }
    history_id_text(chosen, id);
    (void)fprintf(stderr, "Following history %s, which began after the backup.\n", id);
    job->restore.history = chosen;
    vfs_free(job->backup);
    job->backup = NULL;
    return restore_open_backup(cx, backup_path, &job->restore, 0, &job->backup);
}

/* The contents are compared while they are copied, so that a bucket is read once. */
static Status open_backup(Ctx *cx, Job *job)
{
    TRY(restore_open_backup(cx, backup_path, &job->restore, job->moment.backup_us, &job->backup));
    TRY(follow_history(cx, job));
    TRY(backup_verify_names(cx, job->backup, &job->manifest));
    if (quiet == NULL) {
        (void)fprintf(stderr, "Restoring from \"%s\".\n", vfs_root(job->backup));
    }
    if (job->manifest.files.v[0].kind == CHECKSUM_NONE) {
        (void)fprintf(stderr, "The manifest has no checksums. Run \"rustdb check\" on the result.\n");
    }
    return backup_label_read(cx, job->backup, &job->label);
}

static Status find_groups(Ctx *cx, Job *job)
{
    TRY(backup_list_groups(cx, job->backup, &job->further));
    if (job->only > GROUP_HOME) {
        TRY(require_group(cx, &job->further, job->only));
        return restore_moment_apply(cx, &job->moment, &job->label, &job->restore);
    }
    return job->further.n > 0 ? restore_choose_moment(cx, job->backup, &job->label, &job->further, &job->restore)
                              : ST_OK;
}

/* With one group, a transaction's number says all. */
static Status search_xid(Ctx *cx, Job *job)
{
    const char *database = table != NULL ? job->table.database : server.database;
    if (job->restore.target != RESTORE_BEFORE_XID || database == NULL || job->further.n == 0 ||
        job->restore.archive == NULL) {
        return ST_OK;
    }
    const XidSearch search = {job->backup,       &job->manifest, &job->label, &job->further,
                              &job->destination, key_file,       database};
    (void)begin_step("Searching the groups for the transaction");
    TRY(xid_search_run(cx, &search, &job->restore, &job->found));
    if (job->found.group != GROUP_HOME) {
        job->restore = restore_before_commit(&job->restore, &job->found.commit);
    }
    return ST_OK;
}

static Status copy(Ctx *cx, Job *job)
{
    const Restore *r = &job->restore;
    if (job->only != 0) {
        TRY(manifest_keep_group(cx, &job->manifest, &job->further, job->only));
    }
    Progress progress = begin_step("Copying and verifying the backup");
    const Status st =
        destination_copy(cx, &job->destination, job->backup, &job->manifest, COPY_ALL, show_progress, &progress);
    progress_end(&progress);
    if (st != ST_OK || r->archive == NULL || job->only > GROUP_HOME) {
        return st;
    }
    return archive_take_keyring(cx, r->archive, r->history.v != 0 ? r->history : job->label.history, &job->label,
                                job->destination.vfs);
}

static Status move_home(Ctx *cx, Engine *engine, EndedHistories *ended, bool *out_is_whole)
{
    TRY(histories_end(cx, engine, ended));
    TRY(restore_gather_groups(cx, engine, out_is_whole));
    return histories_begin_again(cx, engine, ended);
}

static Status gather(Ctx *cx, const Job *job, Engine *engine, bool *out_is_whole)
{
    EndedHistories ended = {.budget = cx->budget};
    if (job->further.n > 0) {
        (void)begin_step("Moving all shards and databases into one group");
    }
    const Status st = move_home(cx, engine, &ended, out_is_whole);
    VEC_DONE(&ended);
    TRY(st);
    if (!*out_is_whole) {
        (void)fprintf(
            stderr,
            "Some shards or databases have not moved, and are still in the folder \"groups\". A server goes on with "
            "them; rustdb_cluster_jobs shows what they wait for, such as a prepared transaction.\n");
    }
    return ST_OK;
}

/* The result has the original's settings, which is right for its successor and wrong for a copy. */
static void print_destinations(const Job *job, Engine *engine)
{
    static const SettingId ids[] = {SETTING_archive_directory, SETTING_backup_directory};
    static const char *const switches[] = {"archive_directory", "backup_schedule"};
    for (size_t i = 0; quiet == NULL && temporary.parent == NULL && job->only <= GROUP_HOME && i < ARRAY_LEN(ids);
         i++) {
        const Str place = server_setting(engine_settings(engine), ids[i]).s;
        if (place.len > 0) {
            (void)fprintf(stderr, "The result writes to \"%.*s\", as the original does. Start a copy with --set %s=\n",
                          (int)place.len, place.p, switches[i]);
        }
    }
}

/* Without a database, the number is taken for one of the home group, which may have nothing to do with the one meant. */
static Status require_database_of_xid(Ctx *cx, const Job *job, Engine *engine)
{
    uint32_t n_away = 0;
    if (job->restore.target == RESTORE_BEFORE_XID && job->found.group == 0) {
        TRY(restore_count_databases_away(cx, engine, &n_away));
    }
    if (n_away == 0) {
        return ST_OK;
    }
    const Status st = err_set(cx->err, ST_INVALID_PARAMETER_VALUE,
                              "--before-xid needs --database, because the databases are spread over several groups");
    err_hint(cx->err, "Name the database in which the transaction ran.");
    return st;
}

static Status copy_table(Ctx *cx, Job *job, Engine *home)
{
    Engine *owner = NULL;
    (void)begin_step("Copying the table");
    TRY(restore_engine_of_database(cx, home, job->table.database, &owner));
    return table_restore_run(cx, &job->table, owner);
}

/* RecoveredFn */
static Status after_replay(void *arg, Ctx *cx, Engine *engine)
{
    Job *job = arg;
    TRY(require_database_of_xid(cx, job, engine));
    print_destinations(job, engine);
    job->begun = store_history(engine_store(engine));
    if (job->only == GROUP_HOME) {
        job->moment = restore_moment_of_home(&job->restore, &job->label, job->begun);
    }
    if (job->only == GROUP_HOME || table != NULL) {
        TRY(restore_further_members(cx, engine, &job->members));
        TRY(require_members(cx, &job->members, &job->further));
    }
    if (table != NULL) {
        return copy_table(cx, job, engine);
    }
    if (job->only == 0) {
        TRY(gather(cx, job, engine, &job->is_whole));
    }
    return engine_checkpoint(engine, cx->err); /* engine_close would not tell of a failure */
}

static Recovery begin_recovery(const Job *job)
{
    (void)begin_step("Replaying the log");
    return (Recovery){.directory = job->destination.vfs,
                      .key_file = key_file,
                      .is_temporary = temporary.parent != NULL,
                      .is_discarded = table != NULL,
                      .is_quiet = quiet != NULL};
}

static Status recover(Ctx *cx, Job *job)
{
    const Recovery recovery = begin_recovery(job);
    TRY(recover_home(cx, &recovery, &job->restore, after_replay, job));
    return job->is_whole && job->further.n > 0 ? vfs_remove_tree(job->destination.vfs, BACKUP_GROUPS_FOLDER, cx->err)
                                               : ST_OK;
}

/* RecoveredFn. engine_close would not tell of a failure. */
static Status take_checkpoint(void *arg, Ctx *cx, Engine *engine)
{
    (void)arg;
    return engine_checkpoint(engine, cx->err);
}

static Status recover_further(Ctx *cx, Job *job)
{
    const Recovery recovery = begin_recovery(job);
    char begun[HISTORY_TEXT_BYTES];
    TRY(recover_further_group(cx, &recovery, job->only, &job->restore, take_checkpoint, NULL, &(Restore){0}));
    history_id_text(job->moment.begun, begun);
    return side_file_write(cx, job->destination.vfs, RESTORED_GROUP_FILE, str_from(begun));
}

static Status run(Ctx *cx, Job *job)
{
    if (check != NULL || before_xid != NULL) {
        key_file = key_file_rereadable(key_file);
    }
    TRY(archive_path != NULL ? location_open(cx, NULL, archive_path, false, &job->restore.archive) : ST_OK);
    TRY(open_backup(cx, job));
    TRY(find_groups(cx, job));
    TRY(destination_open(cx, data, &job->destination));
    TRY(search_xid(cx, job));
    TRY(copy(cx, job));
    TRY(job->only > GROUP_HOME ? recover_further(cx, job) : recover(cx, job));
    TRY(check != NULL && temporary.parent != NULL ? limit_pool(cx, job->destination.vfs) : ST_OK);
    return table != NULL ? ST_OK : destination_finish(cx, &job->destination);
}

/* ---- with the operator ---- */

static void print_commit(const char *what, RestoreCommit commit)
{
    if (commit.xid.v != 0) {
        printf("%s: transaction %" PRIu64 " at %s\n", what, commit.xid.v, moment_text(commit.time_us).text);
    }
}

/* Without a target nothing else shows that an archive has ended long ago. */
static void print_extent(const Job *job)
{
    const Restore *r = &job->restore;
    if (job->found.group > GROUP_HOME) {
        printf("in group %" PRIu32 ", ", job->found.group);
        print_commit("first commit left out", job->found.commit);
        return;
    }
    print_commit("last commit restored", r->last_restored);
    print_commit("first commit left out", r->first_left_out);
    if (r->target == RESTORE_TO_END || r->wants_all) {
        printf("restored up to %s, where the %s ends\n", moment_text(r->wants_all ? r->time_us : r->complete_us).text,
               r->archive != NULL ? "archive" : "backup");
    } else if (r->target == RESTORE_TO_TIME) {
        printf("restored up to %s\n", moment_text(r->time_us).text);
    }
}

static void print_result(const Job *job)
{
    char begun[HISTORY_TEXT_BYTES];
    if (job->only > GROUP_HOME) {
        printf("\"%s\" has group %" PRIu32 "; start it with --join, in the cluster of group 1\n", data, job->only);
        return;
    }
    history_id_text(job->begun, begun);
    if (temporary.parent != NULL) {
        printf("the backup restores to LSN %s\n", position_text(job->restore.reached).text);
    } else {
        printf("\"%s\" is restored to LSN %s, and begins history %s\n", data, position_text(job->restore.reached).text,
               begun);
    }
    if (job->further.n > 0 && job->only == 0) {
        const Restore *r = &job->restore;
        const int64_t at_us = r->target == RESTORE_TO_TIME      ? r->time_us
                              : r->target == RESTORE_BEFORE_XID ? r->first_left_out.time_us
                                                                : job->label.stop_us;
        printf("it has all groups as of %s; LSN and transactions are those of home\n", moment_text(at_us).text);
    }
    print_extent(job);
}

/* One line. A repair, which errors of recovery suggest, is no remedy for a backup. */
static int refuse(const Error *err, int status)
{
    const bool has_hint = err->hint != NULL && strstr(err->hint, "rustdb repair") == NULL;
    (void)fprintf(stderr, "rustdb restore: %s%s%s%s%s%s%s\n",
                  err->message != NULL ? err->message : status_text(err->status), err->detail != NULL ? " (" : "",
                  err->detail != NULL ? err->detail : "", err->detail != NULL ? ")" : "", has_hint ? " (" : "",
                  has_hint ? err->hint : "", has_hint ? ")" : "");
    return status;
}

/* Recovery cannot be interrupted, so a signal ends the process. The directory stays marked as unfinished. */
static void watch_signals(void *arg)
{
    (void)arg;
    for (OsSignal signal; (signal = os_signal_wait(-1)) != OS_SIGNAL_OWN;) {
        if (signal == OS_SIGNAL_INTERRUPT || signal == OS_SIGNAL_TERMINATE || signal == OS_SIGNAL_RELOAD) {
            if (temporary.parent != NULL) {
                remove_temporary();
            } else {
                (void)fprintf(stderr, "rustdb restore: interrupted; run it again, or remove \"%s\"\n", data);
            }
            _exit(signal == OS_SIGNAL_INTERRUPT ? EXIT_INTERRUPTED : EXIT_FAILED);
        }
    }
}

static int check_result(void)
{
    char key_option[] = "--key-file", directory[PATH_MAX], keys[PATH_MAX];
    char *words[] = {directory, key_option, keys};
    (void)snprintf(directory, sizeof directory, "%s%s", data[0] == '-' ? "./" : "", data);
    (void)snprintf(keys, sizeof keys, "%s", key_file != NULL ? key_file : "");
    (void)fflush(stdout);
    (void)begin_step("Checking the result");
    return check_main(key_file != NULL ? 3 : 1, words);
}

static int run_and_report(Ctx *cx, Job *job)
{
    if (run(cx, job) != ST_OK) {
        return refuse(cx->err, EXIT_FAILED);
    }
    if (quiet == NULL) {
        print_result(job);
    }
    restore_moment_print(&job->moment, &job->members);
    return check != NULL ? check_result() : EXIT_WELL;
}

static int run_watched(Ctx *cx, Job *job)
{
    OsThread *watcher = NULL;
    if (os_thread_start("signals", watch_signals, NULL, cx->err, &watcher) != ST_OK) {
        return refuse(cx->err, EXIT_FAILED);
    }
    const int status = run_and_report(cx, job);
    os_signal_raise();
    os_thread_join(watcher);
    return status;
}

static int run_as_trial(Ctx *cx, Job *job)
{
    if (make_temporary(cx) != ST_OK) {
        return refuse(cx->err, EXIT_FAILED);
    }
    const int status = run_watched(cx, job);
    remove_temporary();
    return status;
}

/* ---- one table ---- */

static Status restore_table(Ctx *cx, Job *job, Shell *s)
{
    job->table = (TableRestore){.server = link_wire_client(s->link),
                                .database = from_database != NULL ? from_database : s->database};
    TRY(table_restore_prepare(cx, &job->table, table, new_name));
    TRY(make_temporary(cx));
    atomic_store(&s->clean_up, remove_temporary);
    const Status st = run(cx, job);
    remove_temporary();
    return st;
}

static void run_connected(Shell *s)
{
    Job *job = temporary.job;
    s->failed = restore_table(temporary.cx, job, s) != ST_OK;
    if (s->failed) {
        (void)refuse(temporary.cx->err, EXIT_FAILED);
    } else if (quiet == NULL) {
        printf("table %s is restored as %s, with %" PRIu64 " row%s\n", job->table.old_name, job->table.new_name,
               job->table.rows, job->table.rows == 1 ? "" : "s");
        print_extent(job);
    }
}

static int run_for_table(Ctx *cx, Job *job)
{
    temporary.cx = cx;
    temporary.job = job;
    return shell_run_job(&restore_command, &server, run_connected);
}

/* ---- the command line ---- */

static Status read_options(Ctx *cx, Job *job)
{
    const char *const for_table[] = {new_name,       from_database,      server.host,    server.port,  server.user,
                                     server.sslmode, server.sslrootcert, server.sslcert, server.sslkey};
    const Status wrong = ST_INVALID_PARAMETER_VALUE;
    if (check != NULL && (table != NULL || group != NULL)) {
        return err_set(cx->err, wrong, "--check goes with neither --table nor --group");
    }
    if ((data != NULL || check != NULL) == (table != NULL) || (table != NULL && group != NULL)) {
        return err_set(cx->err, wrong, "either --data DIR is needed, or --table NAME without --group, or --check");
    }
    if (data != NULL && s3_is_address(str_from(data))) {
        return err_set(cx->err, wrong, "a data directory cannot be in a bucket");
    }
    for (size_t i = 0; table == NULL && i < ARRAY_LEN(for_table); i++) {
        TRY(for_table[i] == NULL ? ST_OK
                                 : err_set(cx->err, wrong, "--as and the options of a connection go with --table"));
    }
    if (server.database != NULL && table == NULL && before_xid == NULL) {
        return err_set(cx->err, wrong, "--database goes with --table or --before-xid");
    }
    TRY(read_target(cx, &job->restore));
    return read_group(cx, job);
}

int restore_main(int argc, char **argv)
{
    Budget budget;
    Arena arena;
    Error err;
    Ctx cx;
    Job job = {.restore = {.commit_time = commit_record_time, .commit_ts = commit_record_ts},
               .further = {.budget = &budget}};
    const OptionsResult parsed = options_parse(&restore_command, argc, argv);
    if (parsed != OPTIONS_OK) {
        return parsed == OPTIONS_HELP ? EXIT_WELL : EXIT_USAGE;
    }
    uint64_t only = 0;
    if (!option_number(&restore_command, "before-xid", before_xid, 1, INT64_MAX, &job.restore.xid.v) ||
        !option_number(&restore_command, "group", group, GROUP_HOME, INT32_MAX, &only)) {
        return EXIT_USAGE;
    }
    job.only = (GroupId)only;
    err_clear(&err);
    budget_init(&budget, "restore", NULL, 0, 0);
    arena_init(&arena, &budget, SCRATCH_BYTES);
    ctx_init(&cx, &err, &budget, &arena);
    manifest_init(&job.manifest, &budget);
    const int status = read_options(&cx, &job) != ST_OK ? refuse(&err, EXIT_USAGE)
                       : table != NULL                  ? run_for_table(&cx, &job)
                       : data == NULL                   ? run_as_trial(&cx, &job)
                                                        : run_watched(&cx, &job);
    destination_close(&job.destination);
    vfs_free(temporary.parent);
    memset(&temporary, 0, sizeof temporary);
    VEC_DONE(&job.further);
    manifest_done(&job.manifest);
    vfs_free(job.restore.archive);
    vfs_free(job.backup);
    arena_done(&arena);
    budget_done(&budget);
    return status;
}
