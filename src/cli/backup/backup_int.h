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

/* For work that has nothing to clean up: a signal ends the process. Prints a failure, and returns the exit status. */
int run_without_server(const char *command, Status (*work)(Ctx *cx));

/* One line on a terminal that is rewritten, or else a line every ten seconds. */
typedef struct Progress {
    bool is_quiet;
    int64_t begin_us, shown_us;
} Progress;
void progress_show(Progress *p, uint64_t done_bytes, uint64_t total_bytes);
void progress_end(const Progress *p);

/* Prints `what`, the size of the backup, and its moment. */
STATUS backup_describe(Ctx *cx, const char *location, const char *what, const Progress *p);
/* Verifies the backup at a path or an s3:// address. The caller frees *out_files, also after a failure. */
STATUS backup_open_verified(Ctx *cx, const char *location, Progress *p, Manifest *io_manifest, Vfs **out_files);

#endif
