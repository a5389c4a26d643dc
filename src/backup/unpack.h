/*
 * backup/unpack.h: turns the archive of a BASE_BACKUP into a directory, or hands its files to another target.
 *
 * U1  The directory gets its manifest and its version file only when all other files are durable and match the manifest.
 *     Without the first it does not verify, and without the second no server opens it.
 */
#ifndef RDB_BACKUP_UNPACK_H
#define RDB_BACKUP_UNPACK_H

#include "backup/block_hash.h"
#include "backup/tar.h"
#include "base/ctx.h"
#include "os/file.h"

typedef struct Unpacker Unpacker;
typedef struct UnpackTarget UnpackTarget;

/* The Unpacker has checked that all lengths lie within the file. */
typedef struct UnpackOps {
    Status (*make_folder)(UnpackTarget *t, const TarEntry *entry); /* may be NULL */
    Status (*begin_file)(UnpackTarget *t, const TarEntry *entry);
    Status (*add)(UnpackTarget *t, Str bytes);
    Status (*add_zeros)(UnpackTarget *t, uint64_t n);
    /* For the next blocks: the hashes of the base's, and that they are the base's. NULL: the target can have no base. */
    Status (*hash_base)(UnpackTarget *t, size_t n_blocks, BlockHash *out_hashes);
    Status (*keep_base)(UnpackTarget *t, size_t n_blocks);
    Status (*end_file)(UnpackTarget *t);
    Status (*finish)(UnpackTarget *t, Str manifest_text);
    void (*close)(UnpackTarget *t);
} UnpackOps;

struct UnpackTarget {
    const UnpackOps *ops;
};

/* Fails with 58P02 if the directory is not empty. */
STATUS backup_require_empty(Vfs *backup, Error *err);

/*
 * Creates an unpacker that writes a plain backup into an empty directory. All later calls take their errors and memory
 * from `cx`, and must come from one thread.
 */
STATUS unpack_open(Ctx *cx, Vfs *directory, Unpacker **out_unpacker);
/* Creates an unpacker that hands the files to `target`. It owns the target from now on, also if it fails. */
STATUS unpack_open_target(Ctx *cx, UnpackTarget *target, Unpacker **out_unpacker);
/* Processes the next bytes of the tar archive, in pieces of any size. After a failure only unpack_close may follow. */
STATUS unpack_add(Unpacker *u, Str bytes);
/*
 * Processes `n` zero bytes of the archive, and leaves them as a hole. Fails unless they lie within the contents of one
 * file.
 */
STATUS unpack_add_zeros(Unpacker *u, uint64_t n);
/*
 * Processes any CopyData message of BASE_BACKUP (README.md), in place of unpack_add and unpack_add_zeros. It also
 * collects the manifest.
 */
STATUS unpack_message(Unpacker *u, char kind, Str body);
/* Returns the text of the manifest that unpack_message has collected. */
Str unpack_manifest(const Unpacker *u);
/* Computes the answer to the body of a message `q`: the hashes that the next *out_n blocks have in the base backup. */
STATUS unpack_answer(Unpacker *u, Str question, BlockHash out_hashes[BLOCKS_ASKED_MAX], size_t *out_n);
/* Compares the files with the manifest and completes the directory, durably. */
STATUS unpack_finish(Unpacker *u, Str manifest_text);
/* Removes the files that it has made, unless unpack_finish has succeeded. Empty folders stay. NULL is allowed. */
void unpack_close(Unpacker *u);

#endif
