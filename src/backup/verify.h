/*
 * backup/verify.h: is a directory the backup that its manifest describes?
 */
#ifndef RDB_BACKUP_VERIFY_H
#define RDB_BACKUP_VERIFY_H

#include "backup/manifest.h"
#include "base/ctx.h"
#include "os/file.h"

/* Called after each megabyte. May be NULL. */
typedef void BackupProgress(void *arg, uint64_t done_bytes, uint64_t total_bytes);

/*
 * Reads the manifest of a directory and compares every file with it. It changes nothing and needs no key. Fails with
 * XX001 (data_corrupted), naming the first file that is missing, has another size or checksum, or is not listed. It
 * polls `cx`. The caller has initialized *io_manifest; after a success it lists the files of the backup.
 */
STATUS backup_verify(Ctx *cx, Vfs *directory, BackupProgress *progress, void *arg, Manifest *io_manifest);
/*
 * Verifies a backup as backup_verify does, but without reading the contents of its files. It is for a caller that
 * compares those while it copies them.
 */
STATUS backup_verify_names(Ctx *cx, Vfs *directory, Manifest *io_manifest);
/* Reads and parses a directory's manifest into an empty *io_manifest. Fails with XX001 if it is missing or damaged. */
STATUS backup_read_manifest(Ctx *cx, Vfs *directory, Manifest *io_manifest);

#endif
