/*
 * sources/store_int.h: where files lie: on the server, in object storage, or in a session's temporary file.
 */
#ifndef RDB_SOURCES_STORE_INT_H
#define RDB_SOURCES_STORE_INT_H

#include "base/map.h"
#include "base/try.h"
#include "os/user_file.h"
#include "sources/sources.h"

typedef struct StoredFile {
    const char *path; /* NULL: an upload */
    UserFile state;
    const char *etag; /* of an object; otherwise NULL */
} StoredFile;

typedef struct FileStore FileStore;

/* Immutable. */
typedef struct StorePlace {
    const FileStore *store;
    void *arg; /* the S3Config or TempFile */
} StorePlace;

/* One thread's access to a place, with at most one open file. All but the first two fields start as zeros. */
typedef struct StoreAccess {
    Ctx *cx;
    StorePlace place;
    const StoredFile *file;
    bool has_fd;
    int fd;
    struct S3Client *client;
    struct Prefetch *prefetch;
} StoreAccess;

/* As a UserFileVisitor. The file's texts last only for the call. */
typedef Status StoreVisitor(void *arg, const StoredFile *file);

/* The end of a file that describing it reads first. */
typedef enum FileEnd { FILE_HEAD, FILE_TAIL } FileEnd;

struct FileStore {
    size_t read_bytes_min; /* a shorter read costs about as much */
    /* Visits the one file or folder of that name. ST_FILE_NOT_FOUND also for a folder that is only a prefix of names. */
    Status (*find)(StoreAccess *a, const char *path, StoreVisitor *visit, void *arg);
    /* Visits at least the files whose path begins with `prefix`. Without `is_deep` none of them has a further slash. */
    Status (*list)(StoreAccess *a, const char *prefix, bool is_deep, StoreVisitor *visit, void *arg);
    /* Of a->file, with the StoreAccess as `arg`. Fails if the file has changed. */
    Status (*read)(void *arg, uint64_t offset, char *out, size_t bytes, Error *err);
    /* Announces that a->file, the first of an array of `n` files, and then the others will be described. May be NULL. */
    Status (*prefetch)(StoreAccess *a, size_t n, FileEnd end);
};

/* ---- store.c ---- */

/*
 * Chooses the store for a path: object storage for an s3:// address, and otherwise the server's files. Fails with 0A000
 * for any other scheme, and in code that runs in a shard.
 */
STATUS place_of_path(FnCtx *fx, const char *path, StorePlace *out_place);
/* Returns the place of a file that a client has sent into a temporary file. */
StorePlace place_of_upload(TempFile *file);
/* Makes `file` the current file, and closes the previous one. It is opened by the first read. */
void access_choose(StoreAccess *a, const StoredFile *file);
/* Closes the current file, and frees the S3 client and the prefetched bytes. */
void access_done(StoreAccess *a);
/* Passes the status on. The message of a failure that is the file's now begins with its path. */
STATUS access_blame(const StoreAccess *a, Status st);

/* ---- pattern.c ---- */

typedef VEC(StoredFile) StoredFiles;

/*
 * Lists the file at `path`, the files below that folder, or those that match that pattern, sorted. Their texts go to
 * `arena`. Fails with 58P01 if there is none.
 */
STATUS pattern_find_files(StoreAccess *a, Arena *arena, const char *path, StoredFiles *io_files);

/* ---- lake_table.c ---- */

/* Fails with 0A000 if one of the sorted files belongs to a Delta Lake, Hudi or Iceberg table. */
STATUS lake_table_refuse(StoreAccess *a, Arena *arena, const StoredFiles *files);

#endif
