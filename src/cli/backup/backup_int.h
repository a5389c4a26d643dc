/*
 * cli/backup/backup_int.h: what the command line of `rustdb backup` and its transfer share.
 */
#ifndef RDB_CLI_BACKUP_BACKUP_INT_H
#define RDB_CLI_BACKUP_BACKUP_INT_H

#include "backup/manifest.h"
#include "cli/cli_int.h"
#include "cli/connect_options.h"

typedef struct BackupJob {
    const char *directory, *label;
    const char *base;       /* NULL: the backup is full */
    const char *checkpoint; /* as BASE_BACKUP names it */
    uint64_t max_mb_per_s;  /* 0 = no limit */
    bool is_packed, verifies, is_quiet;
} BackupJob;

/* Takes the backup over the shell's link. A failure is printed, and noted in the shell. */
void backup_receive(Shell *s, const BackupJob *job);

/*
 * Runs `work`, which needs no cleanup, while a signal ends the process at once. Prints the error if it fails, and
 * returns the exit status.
 */
int run_without_server(const char *command, Status (*work)(Ctx *cx));

/* The state of the progress display: one line that is rewritten on a terminal, or else a line every ten seconds. */
typedef struct Progress {
    bool is_quiet;
    int64_t begin_us, shown_us;
} Progress;
/* Prints the amount done and the rate to standard error, unless `p` is quiet or the last line is too recent. */
void progress_show(Progress *p, uint64_t done_bytes, uint64_t total_bytes);
/* Erases the progress line, if one was shown on a terminal. */
void progress_end(const Progress *p);

/* Prints `what`, the size of the backup, and its moment. */
STATUS backup_describe(Ctx *cx, const char *location, const char *what, const Progress *p);
/* Verifies the backup at a path or an s3:// address. The caller frees *out_files, also after a failure. */
STATUS backup_open_verified(Ctx *cx, const char *location, Progress *p, Manifest *io_manifest, Vfs **out_files);

#endif
