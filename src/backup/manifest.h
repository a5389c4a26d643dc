/*
 * backup/manifest.h: the list of a backup's files, in version 1 of PostgreSQL's "Backup Manifest Format".
 */
#ifndef RDB_BACKUP_MANIFEST_H
#define RDB_BACKUP_MANIFEST_H

#include "backup/checksum.h"
#include "base/ids.h"
#include "base/map.h"

#define MANIFEST_FILE "backup_manifest"
enum { BACKUP_PATH_BYTES = 100 }; /* with the zero byte, as in a tar header */

/*
 * Returns whether `path` is relative, fits in BACKUP_PATH_BYTES, and has no empty part, ".", ".." or control character.
 */
bool backup_path_is_safe(Str path);

typedef struct ManifestFile {
    char path[BACKUP_PATH_BYTES];
    uint64_t bytes;
    ChecksumKind kind;
    char checksum[CHECKSUM_TEXT_BYTES];
} ManifestFile;

typedef struct Manifest {
    VEC(ManifestFile) files; /* after manifest_parse in the order of their paths */
    Lsn start, stop;         /* of the log in the backup */
} Manifest;

/* Initializes an empty manifest. */
void manifest_init(Manifest *m, Budget *budget);
/* Frees the manifest's list of files. */
void manifest_done(Manifest *m);
/* Returns the total size of the files that the manifest lists. */
uint64_t manifest_bytes(const Manifest *m);

/* Appends the text. `time_us` is since 1970. With `encodes_paths`, all paths are written in hexadecimal digits. */
STATUS manifest_write(const Manifest *m, int64_t time_us, bool encodes_paths, StrBuf *out, Error *err);
/* Fills an empty manifest. Fails with XX001 if the text does not match its own checksum, or is no manifest. */
STATUS manifest_parse(Str text, Error *err, Manifest *io_manifest);
/* Returns the entry for `path` in a parsed manifest, or NULL if it is not listed. */
const ManifestFile *manifest_find(const Manifest *m, const char *path);
/*
 * Compares a file with its entry in the manifest. Fails with XX001, naming the file, if the sizes differ, or if both
 * have a checksum of the same kind and those differ.
 */
STATUS manifest_compare(const ManifestFile *listed, const ManifestFile *found, Error *err);

#endif
