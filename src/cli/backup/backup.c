/*
 * cli/backup/backup.c: `rustdb backup` and `rustdb backup verify`.
 */
#include <inttypes.h>
#include <unistd.h>

#include "backup/verify.h"
#include "base/try.h"
#include "cli/backup/backup_int.h"
#include "os/signal.h"
#include "storage/archive/backup_label.h"
#include "storage/archive/text.h"

enum { RATE_MB_MAX = 1024 };

static const char *action, *directory, *to, *label, *checkpoint, *max_rate, *no_verify, *quiet;
static ConnectOptions connect_to;
static BackupJob job;

static const Option options[] = {
    {"to", 0, "DIR", "where the backup goes: a new or empty directory", &to, NULL, false},
    {"label", 0, "TEXT", "a name for it, shown in rustdb_backups", &label, NULL, false},
    {"checkpoint", 0, "WHICH", "new, last, or auto (default): last if little log follows it", &checkpoint, NULL, false},
    {"max-rate", 0, "N", "sends at most N megabytes a second", &max_rate, NULL, false},
    {"no-verify-checksums", 0, NULL, "copies damaged pages instead of failing", &no_verify, NULL, false},
    {"quiet", 'q', NULL, "prints only errors", &quiet, NULL, false},
    SERVER_OPTIONS(connect_to),
    {"database", 'd', "URI", "postgresql://user@host:port?sslmode=require, or\n\"host=... user=...\"",
     &connect_to.database, NULL, false},
    {NULL, 0, "[verify]", "compares a backup with its manifest; needs no server or key", &action, NULL, false},
    {NULL, 0, "[DIR]", "the backup to verify", &directory, NULL, false},
};
const Command backup_command = {
    .name = "backup",
    .summary = "Copies a running server into a directory, or verifies such a copy.",
    .more = "rustdb backup --to DIR takes a superuser or a role with REPLICATION. DIR is durable when the exit status "
            "is 0.\n"
            "rustdb backup verify DIR exits with 1, naming the file, if the backup is damaged or incomplete.",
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

Status backup_describe(Ctx *cx, Vfs *backup, const char *what, uint64_t bytes, const Progress *p)
{
    BackupLabel found;
    char history[HISTORY_TEXT_BYTES];
    TRY(backup_label_read(cx, backup, &found));
    history_id_text(found.history, history);
    if (!p->is_quiet) {
        printf("%s: %" PRIu64 " MB in %.1f s\nit holds the state of %s (LSN %s, history %s)\n", what, bytes >> 20,
               (double)(os_monotonic_us() - p->begin_us) / 1e6, moment_text(found.stop_us).text,
               position_text(found.stop).text, history);
    }
    return ST_OK;
}

/* ---- verify ---- */

/* Signals are blocked in this program, and verifying has nothing to clean up. */
static void verified_so_far(void *arg, uint64_t done_bytes, uint64_t total_bytes)
{
    const OsSignal signal = os_signal_wait(0);
    if (signal == OS_SIGNAL_INTERRUPT || signal == OS_SIGNAL_TERMINATE || signal == OS_SIGNAL_RELOAD) {
        _exit(signal == OS_SIGNAL_INTERRUPT ? EXIT_INTERRUPTED : EXIT_FAILED);
    }
    progress_show(arg, done_bytes, total_bytes);
}

static Status verify(Ctx *cx, Vfs *backup, Manifest *manifest)
{
    Progress progress = {.is_quiet = quiet != NULL, .begin_us = os_monotonic_us()};
    const Status st = backup_verify(cx, backup, verified_so_far, &progress, manifest);
    progress_end(&progress);
    TRY(st);
    const bool has_checksums = manifest->files.v[0].kind != CHECKSUM_NONE;
    return backup_describe(cx, backup,
                           has_checksums ? "the backup is intact"
                                         : "the files have the right sizes, but the manifest has no checksums",
                           manifest_bytes(manifest), &progress);
}

static int verify_main(void)
{
    Budget budget;
    Error err;
    Ctx cx;
    Manifest manifest;
    Vfs *backup = NULL;
    err_clear(&err);
    budget_init(&budget, "backup", NULL, 0, 0);
    ctx_init(&cx, &err, &budget, NULL);
    manifest_init(&manifest, &budget);
    Status st = vfs_open_dir(&budget, directory, false, &err, &backup);
    if (st == ST_OK) {
        st = verify(&cx, backup, &manifest);
        vfs_free(backup);
    }
    manifest_done(&manifest);
    budget_done(&budget);
    return st == ST_OK ? EXIT_WELL : say_failed("backup", &err);
}

/* ---- the command line ---- */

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
    if (action != NULL) {
        const bool is_verify = strcmp(action, "verify") == 0 && directory != NULL && to == NULL;
        return is_verify ? verify_main() : refuse("either --to DIR or verify DIR is needed");
    }
    if (to == NULL) {
        return refuse("either --to DIR or verify DIR is needed");
    }
    const char *start = checkpoint == NULL || strcmp(checkpoint, "auto") == 0 ? "spread"
                        : strcmp(checkpoint, "new") == 0                      ? "fast"
                        : strcmp(checkpoint, "last") == 0                     ? "last"
                                                                              : NULL;
    if (start == NULL) {
        return refuse("--checkpoint must be auto, new or last");
    }
    job = (BackupJob){.directory = to,
                      .label = label != NULL ? label : "rustdb backup",
                      .checkpoint = start,
                      .verifies = no_verify == NULL,
                      .is_quiet = quiet != NULL};
    if (!option_number(&backup_command, "max-rate", max_rate, 1, RATE_MB_MAX, &job.max_mb_per_s)) {
        return EXIT_USAGE;
    }
    connect_to.replicates = true;
    const int status = shell_run_job(&backup_command, &connect_to, run_job);
    return status == EXIT_STOPPED ? EXIT_INTERRUPTED : status;
}
