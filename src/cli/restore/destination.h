/*
 * cli/restore/destination.h: the directory that a restore fills.
 *
 * D1  From before the first file to after the last, it holds RESTORE_UNFINISHED_FILE, so no server opens it.
 * D2  Only an empty directory, or one that a restore has left unfinished, is taken. So emptying it loses nothing.
 */
#ifndef RDB_CLI_RESTORE_DESTINATION_H
#define RDB_CLI_RESTORE_DESTINATION_H

#include "backup/verify.h"

typedef struct Destination {
    Vfs *vfs;
    File *lock;  /* of RESTORE_UNFINISHED_FILE, as long as that is ours */
    bool is_new; /* the restore has made the directory */
} Destination;

/* With COPY_NO_PAGES, a data file has its size and only zeros. */
typedef enum CopiedFiles { COPY_ALL, COPY_NO_PAGES } CopiedFiles;

/*
 * Creates or opens the directory, locks it, marks it as unfinished, and removes what an unfinished restore has left.
 * Fails if it holds anything else, or another restore is using it. `d` must be zeroed, and destination_close is needed
 * after a failure too.
 */
STATUS destination_open(Ctx *cx, const char *path, Destination *d);
/* Copies the files of the manifest, durably. XX001 if one has another checksum. `progress` may be NULL. */
STATUS destination_copy(Ctx *cx, Destination *d, Vfs *backup, const Manifest *manifest, CopiedFiles files,
                        BackupProgress *progress, void *arg);
/* Removes all that has been copied. The directory stays marked as unfinished. */
STATUS destination_empty(Ctx *cx, Destination *d);
/*
 * Marks the restore as complete by durably removing RESTORE_UNFINISHED_FILE, so that a server can open the directory.
 */
STATUS destination_finish(Ctx *cx, Destination *d);
/* Unless it is finished, removes all that the restore has written. */
void destination_close(Destination *d);

#endif
