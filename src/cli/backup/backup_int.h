/*
 * cli/backup/backup_int.h: what the command line of `rustdb backup` and its transfer share.
 */
#ifndef RDB_CLI_BACKUP_BACKUP_INT_H
#define RDB_CLI_BACKUP_BACKUP_INT_H

#include "cli/cli_int.h"
#include "cli/connect_options.h"

typedef struct BackupJob {
    const char *directory, *label;
    const char *checkpoint; /* as BASE_BACKUP names it */
    uint64_t max_mb_per_s;  /* 0 = no limit */
    bool verifies, is_quiet;
} BackupJob;

/* Takes the backup over the shell's link. A failure is printed, and noted in the shell. */
void backup_receive(Shell *s, const BackupJob *job);

/* One line on a terminal that is rewritten, or else a line every ten seconds. */
typedef struct Progress {
    bool is_quiet;
    int64_t begin_us, shown_us;
} Progress;
void progress_show(Progress *p, uint64_t done_bytes, uint64_t total_bytes);
void progress_end(const Progress *p);

/* Prints `what`, and the moment that the backup's label names. */
STATUS backup_describe(Ctx *cx, Vfs *backup, const char *what, uint64_t bytes, const Progress *p);

#endif
