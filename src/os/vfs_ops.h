/*
 * os/vfs_ops.h: the table behind a Vfs and a File, for those who implement one. Callers have checked the arguments:
 * vfs.c.
 */
#ifndef RDB_OS_VFS_OPS_H
#define RDB_OS_VFS_OPS_H

#include "os/file.h"
#include "os/io_meter.h"
#include "os/thread.h"

typedef struct IoPool IoPool;

typedef struct VfsOps {
    void (*free)(Vfs *v);
    Status (*open)(Vfs *v, const char *path, uint32_t flags, Error *err, File **out_file);
    Status (*mkdir)(Vfs *v, const char *path, Error *err);
    Status (*rename)(Vfs *v, const char *from, const char *to, Error *err);
    Status (*unlink)(Vfs *v, const char *path, Error *err);
    Status (*exists)(Vfs *v, const char *path, Error *err, bool *out_exists);
    Status (*sync_dir)(Vfs *v, const char *path, Error *err);
    Status (*list)(Vfs *v, const char *path, Status (*fn)(void *arg, const char *name), void *arg, Error *err);
    Status (*free_bytes)(Vfs *v, Error *err, uint64_t *out_bytes);
    Status (*lock)(Vfs *v, const char *path, Error *err, File **out_lock);
    void (*unlock)(File *lock);
    /* os/tree.h. NULL: the root is a directory of the real file system. */
    Status (*open_tree)(Vfs *v, const char *path, Error *err, Vfs **out_vfs);
    Status (*remove_tree)(Vfs *v, const char *path, Error *err);

    void (*close)(File *f);
    Status (*size)(File *f, Error *err, uint64_t *out_bytes);
    Status (*read)(File *f, void *buf, size_t len, uint64_t offset, Error *err, int *out_errno);
    /* How many of the pieces it has read, from the first on; what is missing is read one by one, which names errors. NULL: none. */
    unsigned (*read_pieces)(File *f, void *const *bufs, unsigned n, size_t piece, uint64_t offset);
    Status (*write)(File *f, const void *buf, size_t len, uint64_t offset, Error *err, int *out_errno);
    Status (*sync)(File *f, Error *err, int *out_errno);
    Status (*truncate)(File *f, uint64_t bytes, Error *err);
    Status (*allocate)(File *f, uint64_t offset, uint64_t len, Error *err);
    Status (*punch)(File *f, uint64_t offset, uint64_t len, Error *err);
} VfsOps;

/* The head of all implementations' structs. */
struct Vfs {
    const VfsOps *ops;
    Budget *budget;
    char *root; /* for messages; owned */
    size_t root_bytes;
    _Atomic uint32_t open_files;
    uint64_t size_limit_bytes; /* RLIMIT_FSIZE when the Vfs was opened */
    bool is_temporary;
    bool has_fds;    /* files have descriptors: batches may run aside */
    bool has_uring;  /* queues may try io_uring */
    Mutex pool_lock; /* guards pool */
    IoPool *pool;    /* made at first need */
    IoMeter *meter;  /* may be NULL */
    /* Temporary files (temp.c). */
    _Atomic uint64_t temp_number; /* the next name */
    _Atomic uint32_t temp_open;   /* those that keep a descriptor */
    uint32_t temp_open_max;
    Mutex temp_lock; /* guards the three fields below it and the gate of each TempFile */
    bool temp_sealing;
    struct TempFile *temp_clear; /* the list of those that are not wholly sealed */
    struct TempFile *temp_all;   /* the list of those of temp_create */
    Cond temp_gate_opened;
};

struct File {
    Vfs *vfs;
    char *path; /* owned */
    size_t path_bytes;
    uint32_t alignment;
    IoClass write_class;
    bool is_direct;
    bool is_readonly;
    bool is_locked;
    int fd;            /* -1 on the simulated disk */
    File *next_locked; /* posix.c */
};

/*
 * Initializes the common fields of a zeroed Vfs, with a copy of `root`. Returns false, with nothing to undo, if memory
 * runs out.
 */
MUST_CHECK bool vfs_init_head(Vfs *v, const VfsOps *ops, Budget *budget, const char *root);
/* Frees what the common fields of a Vfs hold, including its I/O pool. */
void vfs_done_head(Vfs *v);
/*
 * Initializes the common fields of a zeroed File, with a copy of `path`, and counts it as open. Returns false, with
 * nothing to undo, if memory runs out.
 */
MUST_CHECK bool file_init_head(File *f, Vfs *v, const char *path);
/* Frees the File's path, and no longer counts it as open. */
void file_done_head(File *f);

#endif
