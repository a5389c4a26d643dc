/*
 * storage/archive/directory_place.h: where a data directory is, which tells it from most of its copies.
 */
#ifndef RDB_STORAGE_ARCHIVE_DIRECTORY_PLACE_H
#define RDB_STORAGE_ARCHIVE_DIRECTORY_PLACE_H

#include "base/check.h"
#include "os/file.h"
#include "os/file_id.h"

typedef struct DirectoryPlace {
    OsFileId id;
    uint64_t path_hash;
} DirectoryPlace;
STATIC_ASSERT(sizeof(DirectoryPlace) == 24, "on-disk format");

/* Finds the present place of a directory. */
STATUS directory_place(Vfs *directory, Error *err, DirectoryPlace *out_place);
/* Returns whether two places are those of one directory, which may have been renamed or mounted again in between. */
bool directory_place_is_same(const DirectoryPlace *a, const DirectoryPlace *b);

#endif
