/*
 * s3/location.h: a directory, or a folder of a bucket, as a Vfs. Backups and archives are kept in either.
 *
 * The Vfs of a bucket can do less than os/file.h says:
 *  - A file is opened with FILE_READONLY, or with FILE_CREATE to be written from its first byte to its last. file_sync ends the
 *    writing, and only then does the file appear, whole and in place of an older one.
 *  - A folder exists while it has a file. Nothing is renamed, locked, truncated or allocated.
 * Its calls heed the interrupts of the Ctx that opened it, whose budget and `intr` must outlive it.
 */
#ifndef RDB_S3_LOCATION_H
#define RDB_S3_LOCATION_H

#include <limits.h>

#include "os/file.h"
#include "s3/s3.h"

/*
 * Opens a path or an s3:// address as a Vfs. If `config` is NULL, that of the environment applies. Without `create`, a
 * missing location fails with 58P01.
 */
STATUS location_open(Ctx *cx, const S3Config *config, const char *location, bool create, Vfs **out_vfs);
/* Opens the folder `name` of another Vfs, or that itself for "". A bucket is not asked whether it has the folder. */
STATUS location_open_folder(Ctx *cx, Vfs *parent, const char *name, bool create, Vfs **out_vfs);
/*
 * Opens a location as location_open does, with the configuration of `other` if that is a bucket. A bucket is not asked
 * whether it has the folder.
 */
STATUS location_open_like(Ctx *cx, Vfs *other, const char *location, Vfs **out_vfs);
/* Removes a folder with all in it. A missing one is no error. */
STATUS location_remove_folder(Ctx *cx, Vfs *parent, const char *name);
/* Removes up to S3_BATCH_MAX files, in a bucket all at once. A missing one is no error. */
STATUS location_remove_files(Ctx *cx, Vfs *folder, const char *const *names, size_t n);
/*
 * Returns whether `st` is a bucket's refusal to remove or replace an object. Some services report a lock as any other
 * denial.
 */
bool location_keeps_object(const Vfs *vfs, Status st);

/* Returns whether the Vfs is a folder of a bucket. */
bool location_is_bucket(const Vfs *vfs);
/* Returns the s3:// address of the Vfs, or its absolute path, which may lie in `buffer`. */
const char *location_absolute(const Vfs *vfs, char buffer[PATH_MAX]);
/*
 * Appends `location`, resolved against `directory` as os_resolve_path does. An s3:// address only loses the slashes at
 * its end.
 */
void location_resolve(Str directory, Str location, StrBuf *out);

#endif
