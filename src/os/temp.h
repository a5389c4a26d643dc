/*
 * os/temp.h: temporary files, in the directory "temp" of a Vfs.
 *
 * Any number of them can exist, whatever the limit of open files. The first ones keep a descriptor and lose their name
 * at once, so that a crash leaves nothing behind. Once the Vfs's share of descriptors is in use, a new file keeps its
 * name instead and is opened for each read and write. One session can therefore slow the temporary files of another a
 * little, but cannot make them fail. The next start of the engine removes the names that a crash has left.
 *
 * Every file that holds user data and is of no use after a restart is a TempFile. From temp_begin_sealing on, such
 * files are encrypted by AES-256-XTS, each under a random key that is never stored.
 *
 * Any thread may read and write a TempFile. A TempQuota, and so a file that has one, is used by one thread at a time.
 */
#ifndef RDB_OS_TEMP_H
#define RDB_OS_TEMP_H

#include "os/file.h"

/* Who is told of a file when it is removed, on the thread that removes it. */
typedef struct TempReport {
    void (*removed)(void *arg, const char *path, uint64_t size_bytes); /* NULL = nobody */
    void *arg;
    uint64_t size_bytes_min;
} TempReport;

/* The disk space of one session's temporary files. */
typedef struct TempQuota {
    uint64_t used_bytes;
    int64_t limit_bytes; /* temp_file_limit; negative = none */
    TempReport report;
} TempQuota;

typedef struct TempFile TempFile;

/*
 * Sets how many temporary files may stay open: `files_max`, or fewer under a low limit of open files. It must be called
 * before they are used.
 */
void temp_set_open_max(Vfs *v, uint32_t files_max);
/* Returns how many temporary files may stay open. */
uint32_t temp_open_max(const Vfs *v);

/* Creates an empty file. `quota` may be NULL; otherwise it must outlive the file. */
STATUS temp_create(Vfs *v, TempQuota *quota, Error *err, TempFile **out_file);
/* Opens the engine's own file `path` and empties it. It keeps its name and descriptor, and has no quota. */
STATUS temp_open_fixed(Vfs *v, const char *path, Error *err, TempFile **out_file);
/*
 * Writes `len` bytes at `offset`, as file_write does. Fails with 53400, writing nothing, if the file would grow beyond
 * the quota.
 */
STATUS temp_write(TempFile *t, const void *buf, size_t len, uint64_t offset, Error *err);
/* Reads `len` bytes at `offset`, as file_read does. Bytes that have not been written are arbitrary. */
STATUS temp_read(TempFile *t, void *buf, size_t len, uint64_t offset, Error *err);
/* Truncates a file of temp_open_fixed to no bytes. */
STATUS temp_empty(TempFile *t, Error *err);
/* Removes the file, unless it is fixed, and returns its size to the quota. NULL is allowed. */
void temp_free(TempFile *t);

/* ---- encryption ---- */

/*
 * Turns on encryption for the temporary files that are empty now or are made later. Call it when the data directory is
 * encrypted or begins to convert; at the start of an engine, before recovery. Calling it again has no effect.
 */
void temp_begin_sealing(Vfs *v);
/* Returns whether temp_begin_sealing has turned encryption on. */
bool temp_is_sealing(Vfs *v);
/*
 * Encrypts, in place, up to 1 MB of the files that were written before temp_begin_sealing; their users go on meanwhile.
 * *out_done: no temporary file holds a clear byte, on disk too, and none will. Call it until then, from one thread at a
 * time, holding no lock. After a failure it can be called again.
 */
STATUS temp_seal_older(Vfs *v, Error *err, bool *out_done);

#endif
