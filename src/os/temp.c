/*
 * os/temp.c: see temp.h.
 */
#include "os/temp.h"

#include <stdio.h>

#include "base/check.h"
#include "base/try.h"
#include "os/process.h"
#include "os/vfs_int.h"

enum {
    PATH_BYTES = 32,
    SHARE_OF_LIMIT = 16, /* Open temporary files get this fraction of the descriptors, connections the rest. */
};

struct TempFile {
    Vfs *vfs;
    TempQuota *quota;
    File *kept; /* counted in Vfs.temp_open; NULL = opened for each transfer */
    bool named;
    uint64_t size_bytes;
    char path[PATH_BYTES];
};

void temp_set_open_max(Vfs *v, uint32_t files_max)
{
    uint32_t share = (uint32_t)os_descriptor_limit(DESCRIPTOR_ENGINE) / SHARE_OF_LIMIT;
    v->temp_open_max = v->has_fds && share < files_max ? share : files_max;
}

uint32_t temp_open_max(const Vfs *v)
{
    return v->temp_open_max;
}

/* The counters of the Vfs order nothing else, so all their operations are relaxed. */
static bool may_keep_open(Vfs *v, const File *f)
{
    if (v->has_fds && f->fd >= os_descriptor_limit(DESCRIPTOR_LASTING)) {
        return false;
    }
    if (atomic_fetch_add_explicit(&v->temp_open, 1, memory_order_relaxed) < v->temp_open_max) {
        return true;
    }
    atomic_fetch_sub_explicit(&v->temp_open, 1, memory_order_relaxed);
    return false;
}

Status temp_create(Vfs *v, TempQuota *quota, Error *err, TempFile **out_file)
{
    TempFile *t = mem_alloc0(v->budget, sizeof *t);
    if (t == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    t->vfs = v;
    t->quota = quota;
    uint64_t number = atomic_fetch_add_explicit(&v->temp_number, 1, memory_order_relaxed);
    (void)snprintf(t->path, sizeof t->path, "temp/%llu", (unsigned long long)number);
    File *f = NULL;
    Status st = vfs_open(v, t->path, FILE_CREATE | FILE_EXCL | FILE_OF_STATEMENT, err, &f);
    if (st != ST_OK) {
        temp_free(t);
        return st;
    }
    if (may_keep_open(v, f)) {
        t->kept = f;
        t->named = vfs_unlink(v, t->path, NULL) != ST_OK;
    } else {
        file_close(f);
        t->named = true;
    }
    *out_file = t;
    return ST_OK;
}

static Status begin_transfer(const TempFile *t, Error *err, File **out_file)
{
    if (t->kept == NULL) {
        return vfs_open(t->vfs, t->path, FILE_OF_STATEMENT, err, out_file);
    }
    *out_file = t->kept;
    return ST_OK;
}

static void end_transfer(const TempFile *t, File *f)
{
    if (f != t->kept) {
        file_close(f);
    }
}

static Status grow(TempFile *t, uint64_t end, Error *err)
{
    TempQuota *q = t->quota;
    if (q == NULL || end <= t->size_bytes) {
        return ST_OK;
    }
    uint64_t used_bytes = q->used_bytes + (end - t->size_bytes);
    if (q->limit_bytes >= 0 && used_bytes > (uint64_t)q->limit_bytes) {
        return err_set(err, ST_CONFIGURATION_LIMIT, "temporary file size exceeds temp_file_limit (%lldkB)",
                       (long long)(q->limit_bytes / 1024));
    }
    q->used_bytes = used_bytes;
    t->size_bytes = end;
    return ST_OK;
}

Status temp_write(TempFile *t, const void *buf, size_t len, uint64_t offset, Error *err)
{
    File *f = NULL;
    TRY(grow(t, offset + len, err));
    TRY(begin_transfer(t, err, &f));
    Status st = file_write(f, buf, len, offset, err);
    end_transfer(t, f);
    return st;
}

Status temp_read(TempFile *t, void *buf, size_t len, uint64_t offset, Error *err)
{
    File *f = NULL;
    TRY(begin_transfer(t, err, &f));
    Status st = file_read(f, buf, len, offset, err);
    end_transfer(t, f);
    return st;
}

void temp_free(TempFile *t)
{
    if (t == NULL) {
        return;
    }
    if (t->kept != NULL) {
        file_close(t->kept);
        atomic_fetch_sub_explicit(&t->vfs->temp_open, 1, memory_order_relaxed);
    }
    if (t->named) {
        Status st = vfs_unlink(t->vfs, t->path, NULL);
        (void)st; /* The next start of the engine empties the directory. */
    }
    if (t->quota != NULL) {
        ASSERT(t->quota->used_bytes >= t->size_bytes);
        t->quota->used_bytes -= t->size_bytes;
    }
    mem_free(t->vfs->budget, t, sizeof *t);
}
