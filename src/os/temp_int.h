/*
 * os/temp_int.h: a TempFile, as temp.c and temp_seal.c share it.
 *
 * T1  The bytes below clear_bytes are clear and all others are sealed. The boundary only falls, and once it has fallen
 *     it is a multiple of TEMP_UNIT_BYTES (assert in temp_seal.c).
 * T2  The sealed part of a file consists of whole units.
 * T3  A file is in its Vfs's list until it holds no clear byte.
 */
#ifndef RDB_OS_TEMP_INT_H
#define RDB_OS_TEMP_INT_H

#include "os/temp_list.h"
#include "os/vfs_int.h"

enum { TEMP_PATH_BYTES = 32, TEMP_KEY_BYTES = 64, TEMP_UNIT_BYTES = 4096 };
#define TEMP_ALL_CLEAR UINT64_MAX

struct TempFile {
    Vfs *vfs;
    TempQuota *quota;
    uint64_t charged_bytes;
    File *kept; /* counted in Vfs.temp_open unless fixed; NULL = opened for each transfer */
    bool named; /* its name must be removed */
    bool is_fixed;
    char path[TEMP_PATH_BYTES];

    /*
     * Guarded by Vfs.temp_lock. The gate lets in many readers or one writer, because a write replaces whole units and
     * so the neighbours of its bytes.
     */
    uint32_t n_inside, n_waiting, n_waiting_exclusive;
    bool is_exclusive;
    bool is_gone;                         /* temp_free has closed it */
    TempFile *next, **link;               /* in Vfs.temp_clear; link NULL = not listed */
    TempFile *next_of_all, **link_of_all; /* likewise in Vfs.temp_all */
    TempFacts facts;

    /* Guarded by the gate. */
    uint64_t size_bytes; /* the end of the last byte written */
    uint64_t clear_bytes;
    uint8_t key[TEMP_KEY_BYTES];
    /*
     * The sealed units that begin at clear_bytes, if temp_seal_older has failed to write them. The file may hold any
     * mixture of clear and sealed bytes there, so transfers use this copy.
     */
    uint8_t *unwritten;
    size_t unwritten_bytes;
};

/*
 * Acquires the file's gate, a readers-writer lock, in shared or exclusive mode. The caller holds Vfs.temp_lock, which
 * is released during the wait.
 */
void temp_enter_locked(TempFile *t, bool exclusive);
/* Releases the file's gate. The caller holds Vfs.temp_lock. */
void temp_leave_locked(TempFile *t);
/*
 * Removes the file from the list of those that are not wholly encrypted, if it is there. The caller holds
 * Vfs.temp_lock.
 */
void temp_unlist_locked(TempFile *t);
/*
 * Gives an open File for one transfer: the one that `t` keeps, or a newly opened one. temp_descriptor_done must follow.
 */
STATUS temp_descriptor(const TempFile *t, Error *err, File **out_file);
/* Closes a File of temp_descriptor, unless it is the one that `t` keeps. */
void temp_descriptor_done(const TempFile *t, File *f);

/* Reads and decrypts bytes within the encrypted part of the file. The caller holds the gate. */
STATUS temp_read_sealed(const TempFile *t, File *f, uint8_t *bytes, size_t len, uint64_t offset, Error *err);
/* Encrypts and writes bytes within the encrypted part of the file, rewriting whole units. The caller holds the gate. */
STATUS temp_write_sealed(const TempFile *t, File *f, const uint8_t *bytes, size_t len, uint64_t offset, Error *err);

#endif
