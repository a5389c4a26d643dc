/*
 * storage/archive/directory_place.c: see directory_place.h.
 */
#include "storage/archive/directory_place.h"

#include "storage/storage_int.h"

Status directory_place(Vfs *directory, Error *err, DirectoryPlace *out_place)
{
    const char *path = vfs_root(directory);
    out_place->path_hash = wal_hash(path, strlen(path));
    return os_file_id(path, err, &out_place->id);
}

/* A rename changes the path, and a reboot can change the device. A snapshot beside its original differs in both. */
bool directory_place_is_same(const DirectoryPlace *a, const DirectoryPlace *b)
{
    return a->id.inode == b->id.inode && (a->id.device == b->id.device || a->path_hash == b->path_hash);
}
