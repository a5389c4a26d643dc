/*
 * cli/backup/backup.c: `rustdb backup`, `rustdb backup verify` and `rustdb backup list`.
 */
#include <inttypes.h>
#include <unistd.h>

#include "backup/series.h"
#include "backup/verify.h"
#include "base/try.h"
#include "cli/backup/backup_int.h"
#include "os/signal.h"
#include "s3/location.h"
#include "storage/archive/text.h"

enum { RATE_MB_MAX = 1024 };

static const char *action, *directory, *to, *base, *compress, *label, *checkpoint, *max_rate, *no_verify, *quiet;
static ConnectOptions connect_to;
static BackupJob job;

static const Option options[] = {
    {"to", 0, "DIR", "where the backup goes: a new or empty directory, or\ns3://bucket/folder", &to, NULL, false},
    {"incremental", 'i', "BASE", "takes only the pages that differ from this earlier backup", &base, NULL, false},
    {"compress", 'z', NULL, "packs the backup, as --incremental and a bucket always do", &compress, NULL, false},
    {"label", 0, "TEXT", "a name for it, shown in rustdb_backups", &label, NULL, false},
    {"checkpoint", 0, "WHICH", "new, last, or auto (default): last if little log follows it", &checkpoint, NULL, false},
    {"max-rate", 0, "N", "sends at most N megabytes a second", &max_rate, NULL, false},
    {"no-verify-checksums", 0, NULL, "copies damaged pages instead of failing", &no_verify, NULL, false},
    {"quiet", 'q', NULL, "prints only errors", &quiet, NULL, false},
    SERVER_OPTIONS(connect_to),
    {"database", 'd', "URI", "postgresql://user@host:port?sslmode=require, or\n\"host=... user=...\"",
     &connect_to.database, NULL, false},
    {NULL, 0, "[verify|list]",
     "verify: compares a backup with its manifest; needs no key\nlist: shows the backups in the folders of DIR",
     &action, NULL, false},
    {NULL, 0, "[DIR]", "what to verify or list", &directory, NULL, false},
};
const Command backup_command = {
    .name = "backup",
    .summary = "Copies a running server into a directory or a bucket, or verifies such a copy.",
    .more = "rustdb backup --to DIR takes a superuser or a role with REPLICATION. DIR is durable when the exit status "
            "is 0.\n"
            "rustdb backup verify DIR exits with 1, naming the file, if the backup is damaged or incomplete.\n"
            "A bucket takes $AWS_ENDPOINT_URL, $AWS_REGION, $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY.",
    .options = options,
    .n_options = ARRAY_LEN(options),
};

static int refuse(const char *rule)
{
    (void)fprintf(stderr, "rustdb backup: %s; see rustdb backup --help\n", rule);
    return EXIT_USAGE;
}

/* ---- what is printed ---- */

void progress_show(Progress *p, uint64_t done_bytes, uint64_t total_bytes)
{
    const int64_t now_us = os_monotonic_us();
    const bool is_terminal = isatty(STDERR_FILENO);
    const int64_t every_us = is_terminal ? 250 * 1000 : 10 * 1000 * 1000;
    if (p->is_quiet || now_us - (p->shown_us != 0 ? p->shown_us : p->begin_us) < every_us) {
        return;
    }
    total_bytes = total_bytes > done_bytes ? total_bytes : done_bytes + 1;
    p->shown_us = now_us;
    (void)fprintf(stderr, "%" PRIu64 " of %" PRIu64 " MB (%.0f %%), %.0f MB/s%s", done_bytes >> 20, total_bytes >> 20,
                  100.0 * (double)done_bytes / (double)total_bytes,
                  (double)(done_bytes >> 20) * 1e6 / (double)(now_us - p->begin_us), is_terminal ? "\033[K\r" : "\n");
}

void progress_end(const Progress *p)
{
    if (p->shown_us != 0 && isatty(STDERR_FILENO)) {
        (void)fputs("\033[K", stderr);
    }
}

static ShortText size_text(uint64_t bytes)
{
    ShortText size;
    (void)snprintf(size.text, sizeof size.text, "%.*f MB", bytes < 10 << 20 ? 2 : 0, (double)bytes / (1 << 20));
    return size;
}

Status backup_describe(Ctx *cx, const char *location, const char *what, const Progress *p)
{
    BackupInfo found = {0};
    char history[HISTORY_TEXT_BYTES];
    Vfs *folder = NULL;
    TRY(location_open(cx, NULL, location, false, &folder));
    const Status st = backup_read_info(cx, folder, &found);
    vfs_free(folder);
    history_id_text(found.label.history, history);
    if (st == ST_OK && !p->is_quiet) {
        printf("%s: %s in %.1f s\nit holds the state of %s (LSN %s, history %s)\n", what,
               size_text(found.stored_bytes).text, (double)(os_monotonic_us() - p->begin_us) / 1e6,
               moment_text(found.label.stop_us).text, position_text(found.label.stop).text, history);
    }
    return st == ST_END ? err_set(cx->err, ST_FILE_NOT_FOUND, "backup \"%s\" has been removed", location) : st;
}

/* ---- list ---- */

static void print_entry(const SeriesEntry *e)
{
    char history[HISTORY_TEXT_BYTES];
    history_id_text(e->info.label.history, history);
    if (e->state == SERIES_COMPLETE) {
        printf("%-33s  %-11s  %s  history %s  %10s\n", e->name, e->info.depth > 0 ? "incremental" : "full",
               moment_text(e->info.label.stop_us).text, history, size_text(e->info.stored_bytes).text);
    } else {
        printf("%-33s  %s\n", e->name,
               e->state == SERIES_UNFINISHED ? "unfinished"
               : e->state == SERIES_COLD     ? "cold"
                                             : "unreadable");
    }
}

static Status list(Ctx *cx)
{
    Series series = {.budget = cx->budget};
    Vfs *folder = NULL;
    TRY(location_open(cx, NULL, directory, false, &folder));
    Status st = series_list(cx, folder, (HistoryId){0}, &series);
    if (st == ST_OK && series.n == 0) {
        st = err_set(cx->err, ST_FILE_NOT_FOUND, "no folder of \"%s\" is a backup", directory);
    }
    for (size_t i = 0; st == ST_OK && i < series.n; i++) {
        print_entry(&series.v[i]);
    }
    VEC_DONE(&series);
    vfs_free(folder);
    return st;
}

/* ---- verify ---- */

static void verified_so_far(void *arg, uint64_t done_bytes, uint64_t total_bytes)
{
    progress_show(arg, done_bytes, total_bytes);
}

Status backup_open_verified(Ctx *cx, const char *location, Progress *p, Manifest *io_manifest, Vfs **out_files)
{
    Vfs *folder = NULL;
    TRY(location_open(cx, NULL, location, false, &folder));
    Status st = backup_open_files(cx, folder, out_files);
    vfs_free(folder);
    TRY(st);
    st = backup_verify(cx, *out_files, verified_so_far, p, io_manifest);
    progress_end(p);
    return st;
}

static Status verify(Ctx *cx)
{
    Progress progress = {.is_quiet = quiet != NULL, .begin_us = os_monotonic_us()};
    Manifest manifest;
    Vfs *files = NULL;
    manifest_init(&manifest, cx->budget);
    const Status st = backup_open_verified(cx, directory, &progress, &manifest, &files);
    const bool has_checksums = st == ST_OK && manifest.files.v[0].kind != CHECKSUM_NONE;
    vfs_free(files);
    manifest_done(&manifest);
    TRY(st);
    return backup_describe(cx, directory,
                           has_checksums ? "the backup is intact"
                                         : "the files have the right sizes, but the manifest has no checksums",
                           &progress);
}

/* ---- the command line ---- */

/* Signals are blocked in this program. */
static void exit_at_signal(void *arg)
{
    (void)arg;
    for (OsSignal signal; (signal = os_signal_wait(-1)) != OS_SIGNAL_OWN;) {
        if (signal == OS_SIGNAL_INTERRUPT || signal == OS_SIGNAL_TERMINATE || signal == OS_SIGNAL_RELOAD) {
            _exit(signal == OS_SIGNAL_INTERRUPT ? EXIT_INTERRUPTED : EXIT_FAILED);
        }
    }
}

int run_without_server(const char *command, Status (*work)(Ctx *cx))
{
    OsThread *watcher = NULL;
    Budget budget;
    Error err;
    Ctx cx;
    err_clear(&err);
    budget_init(&budget, command, NULL, 0, 0);
    ctx_init(&cx, &err, &budget, NULL);
    Status st = os_thread_start("signals", exit_at_signal, NULL, &err, &watcher);
    if (st == ST_OK) {
        st = work(&cx);
        os_signal_raise();
        os_thread_join(watcher);
    }
    budget_done(&budget);
    return st == ST_OK ? EXIT_WELL : say_failed(command, &err);
}

static void run_job(Shell *s)
{
    backup_receive(s, &job);
}

int backup_main(int argc, char **argv)
{
    const OptionsResult parsed = options_parse(&backup_command, argc, argv);
    if (parsed != OPTIONS_OK) {
        return parsed == OPTIONS_HELP ? EXIT_WELL : EXIT_USAGE;
    }
    if (action != NULL && directory != NULL && to == NULL &&
        (strcmp(action, "verify") == 0 || strcmp(action, "list") == 0)) {
        return run_without_server("backup", strcmp(action, "list") == 0 ? list : verify);
    }
    if (action != NULL || to == NULL) {
        return refuse("either --to DIR or verify DIR or list DIR is needed");
    }
    if (checkpoint == NULL) { /* the log since an old checkpoint could be larger than the pages that have changed */
        checkpoint = base != NULL ? "new" : "auto";
    }
    const char *start = strcmp(checkpoint, "auto") == 0   ? "spread"
                        : strcmp(checkpoint, "new") == 0  ? "fast"
                        : strcmp(checkpoint, "last") == 0 ? "last"
                                                          : NULL;
    if (start == NULL) {
        return refuse("--checkpoint must be auto, new or last");
    }
    job = (BackupJob){.directory = to,
                      .label = label != NULL ? label : "rustdb backup",
                      .base = base,
                      .checkpoint = start,
                      .is_packed = base != NULL || compress != NULL || s3_is_address(str_from(to)),
                      .verifies = no_verify == NULL,
                      .is_quiet = quiet != NULL};
    if (!option_number(&backup_command, "max-rate", max_rate, 1, RATE_MB_MAX, &job.max_mb_per_s)) {
        return EXIT_USAGE;
    }
    connect_to.replicates = true;
    const int status = shell_run_job(&backup_command, &connect_to, run_job);
    return status == EXIT_STOPPED ? EXIT_INTERRUPTED : status;
}
