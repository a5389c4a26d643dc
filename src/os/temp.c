/*
 * os/temp.c: see temp.h.
 */
#include <openssl/crypto.h>
#include <stdio.h>

#include "base/check.h"
#include "base/try.h"
#include "os/process.h"
#include "os/temp_int.h"

enum { SHARE_OF_LIMIT = 16 }; /* Open temporary files get this fraction of the descriptors, connections the rest. */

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

/* ---- the gate ---- */

void temp_enter_locked(TempFile *t, bool exclusive)
{
    Vfs *v = t->vfs;
    t->n_waiting++;
    t->n_waiting_exclusive += exclusive;
    while (t->is_exclusive || (exclusive ? t->n_inside > 0 : t->n_waiting_exclusive > 0)) {
        cond_wait(&v->temp_gate_opened, &v->temp_lock);
    }
    t->n_waiting--;
    t->n_waiting_exclusive -= exclusive;
    t->n_inside++;
    t->is_exclusive = exclusive;
}

void temp_leave_locked(TempFile *t)
{
    ASSERT(t->n_inside > 0);
    t->is_exclusive = false;
    if (--t->n_inside == 0 && t->n_waiting > 0) {
        cond_broadcast(&t->vfs->temp_gate_opened);
    }
}

static void enter(TempFile *t, bool exclusive)
{
    mutex_lock(&t->vfs->temp_lock);
    temp_enter_locked(t, exclusive);
    mutex_unlock(&t->vfs->temp_lock);
}

static void leave(TempFile *t)
{
    mutex_lock(&t->vfs->temp_lock);
    temp_leave_locked(t);
    mutex_unlock(&t->vfs->temp_lock);
}

/* ---- making and removing ---- */

static TempFile *temp_new(Vfs *v)
{
    TempFile *t = mem_alloc0(v->budget, sizeof *t);
    if (t != NULL) {
        t->vfs = v;
    }
    return t;
}

/* The last step of making a file: from here on temp_seal_older finds it. */
static void seal_or_list(TempFile *t)
{
    Vfs *v = t->vfs;
    mutex_lock(&v->temp_lock);
    const bool sealed = v->temp_sealing;
    if (!sealed) {
        t->clear_bytes = TEMP_ALL_CLEAR;
        t->next = v->temp_clear;
        t->link = &v->temp_clear;
        if (t->next != NULL) {
            t->next->link = &t->next;
        }
        v->temp_clear = t;
    }
    mutex_unlock(&v->temp_lock);
    if (sealed) {
        os_random_bytes(t->key, sizeof t->key);
    }
}

void temp_unlist_locked(TempFile *t)
{
    if (t->link != NULL) {
        *t->link = t->next;
        if (t->next != NULL) {
            t->next->link = t->link;
        }
        t->link = NULL;
    }
}

static void add_to_all(TempFile *t, uint64_t number)
{
    Vfs *v = t->vfs;
    t->facts = (TempFacts){.number = number, .modified_us = os_wall_us()};
    mutex_lock(&v->temp_lock);
    t->next_of_all = v->temp_all;
    t->link_of_all = &v->temp_all;
    if (t->next_of_all != NULL) {
        t->next_of_all->link_of_all = &t->next_of_all;
    }
    v->temp_all = t;
    mutex_unlock(&v->temp_lock);
}

static void remove_from_all_locked(TempFile *t)
{
    if (t->link_of_all != NULL) {
        *t->link_of_all = t->next_of_all;
        if (t->next_of_all != NULL) {
            t->next_of_all->link_of_all = t->link_of_all;
        }
    }
}

size_t temp_list(Vfs *v, TempFacts *out_files, size_t max)
{
    size_t n = 0;
    mutex_lock(&v->temp_lock);
    for (const TempFile *t = v->temp_all; t != NULL; t = t->next_of_all, n++) {
        if (n < max) {
            out_files[n] = t->facts;
        }
    }
    mutex_unlock(&v->temp_lock);
    return n;
}

Status temp_create(Vfs *v, TempQuota *quota, Error *err, TempFile **out_file)
{
    TempFile *t = temp_new(v);
    if (t == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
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
    seal_or_list(t);
    add_to_all(t, number);
    *out_file = t;
    return ST_OK;
}

Status temp_open_fixed(Vfs *v, const char *path, Error *err, TempFile **out_file)
{
    TempFile *t = temp_new(v);
    if (t == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    t->is_fixed = true;
    Status st = vfs_open(v, path, FILE_CREATE, err, &t->kept);
    st = st == ST_OK ? file_truncate(t->kept, 0, err) : st;
    /* A power cut must not bring back the clear bytes of an earlier run. */
    st = st == ST_OK && temp_is_sealing(v) ? file_sync(t->kept, err) : st;
    if (st != ST_OK) {
        temp_free(t);
        return st;
    }
    seal_or_list(t);
    *out_file = t;
    return ST_OK;
}

void temp_free(TempFile *t)
{
    if (t == NULL) {
        return;
    }
    Vfs *v = t->vfs;
    enter(t, true); /* waits for a step of temp_seal_older */
    if (t->kept != NULL && !t->is_fixed) {
        atomic_fetch_sub_explicit(&v->temp_open, 1, memory_order_relaxed);
    }
    file_close(t->kept);
    if (t->named) {
        Status st = vfs_unlink(v, t->path, NULL);
        (void)st; /* The next start of the engine empties the directory. */
    }
    /* Only now that its bytes are gone may the file leave the list of those that hold clear ones. */
    mutex_lock(&v->temp_lock);
    temp_unlist_locked(t);
    remove_from_all_locked(t);
    t->is_gone = true;
    temp_leave_locked(t);
    if (t->n_waiting > 0) { /* temp_seal_older has found it meanwhile, and must pass first */
        t->n_waiting++;
        while (t->n_waiting > 1 || t->n_inside > 0) {
            cond_wait(&v->temp_gate_opened, &v->temp_lock);
        }
    }
    mutex_unlock(&v->temp_lock);
    if (t->quota != NULL) {
        ASSERT(t->quota->used_bytes >= t->charged_bytes);
        t->quota->used_bytes -= t->charged_bytes;
        const TempReport *report = &t->quota->report;
        if (report->removed != NULL && t->size_bytes > 0 && t->size_bytes >= report->size_bytes_min) {
            report->removed(report->arg, t->path, t->size_bytes);
        }
    }
    mem_free(v->budget, t->unwritten, t->unwritten_bytes);
    OPENSSL_cleanse(t->key, sizeof t->key);
    mem_free(v->budget, t, sizeof *t);
}

/* ---- transfers ---- */

Status temp_descriptor(const TempFile *t, Error *err, File **out_file)
{
    if (t->kept == NULL) {
        return vfs_open(t->vfs, t->path, FILE_OF_STATEMENT, err, out_file);
    }
    *out_file = t->kept;
    return ST_OK;
}

void temp_descriptor_done(const TempFile *t, File *f)
{
    if (f != t->kept) {
        file_close(f);
    }
}

static Status grow(TempFile *t, uint64_t end, Error *err)
{
    TempQuota *q = t->quota;
    if (q == NULL || end <= t->charged_bytes) {
        return ST_OK;
    }
    uint64_t used_bytes = q->used_bytes + (end - t->charged_bytes);
    if (q->limit_bytes >= 0 && used_bytes > (uint64_t)q->limit_bytes) {
        return err_set(err, ST_CONFIGURATION_LIMIT, "temporary file size exceeds temp_file_limit (%lldkB)",
                       (long long)(q->limit_bytes / 1024));
    }
    q->used_bytes = used_bytes;
    t->charged_bytes = end;
    return ST_OK;
}

/* How many bytes at the start of a transfer lie in the clear part of the file. */
static size_t clear_part(const TempFile *t, size_t len, uint64_t offset)
{
    const uint64_t left = offset < t->clear_bytes ? t->clear_bytes - offset : 0;
    return left < len ? (size_t)left : len;
}

/* The engine opens its own files before it has read the keyring. They are still empty then, and need no conversion. */
static Status seal_if_empty(TempFile *t, File *f, Error *err)
{
    if (t->size_bytes == 0 && t->clear_bytes == TEMP_ALL_CLEAR && temp_is_sealing(t->vfs)) {
        TRY(file_truncate(f, 0, err)); /* A failed write may have left bytes. */
        os_random_bytes(t->key, sizeof t->key);
        t->clear_bytes = 0;
    }
    return ST_OK;
}

static Status write_parts(TempFile *t, File *f, const uint8_t *bytes, size_t len, uint64_t offset, Error *err)
{
    TRY(seal_if_empty(t, f, err));
    const size_t clear = clear_part(t, len, offset);
    TRY(clear > 0 ? file_write(f, bytes, clear, offset, err) : ST_OK);
    TRY(clear < len ? temp_write_sealed(t, f, bytes + clear, len - clear, offset + clear, err) : ST_OK);
    if (len > 0 && offset + len > t->size_bytes) {
        t->size_bytes = offset + len;
    }
    return ST_OK;
}

Status temp_write(TempFile *t, const void *buf, size_t len, uint64_t offset, Error *err)
{
    File *f = NULL;
    TRY(grow(t, offset + len, err));
    TRY(temp_descriptor(t, err, &f));
    enter(t, true);
    const Status st = write_parts(t, f, buf, len, offset, err);
    const int64_t now_us = os_wall_us();
    mutex_lock(&t->vfs->temp_lock);
    t->facts.size_bytes = t->size_bytes;
    t->facts.modified_us = now_us;
    temp_leave_locked(t);
    mutex_unlock(&t->vfs->temp_lock);
    temp_descriptor_done(t, f);
    return st;
}

static Status read_parts(const TempFile *t, File *f, uint8_t *bytes, size_t len, uint64_t offset, Error *err)
{
    const size_t clear = clear_part(t, len, offset);
    TRY(clear > 0 ? file_read(f, bytes, clear, offset, err) : ST_OK);
    return clear < len ? temp_read_sealed(t, f, bytes + clear, len - clear, offset + clear, err) : ST_OK;
}

Status temp_read(TempFile *t, void *buf, size_t len, uint64_t offset, Error *err)
{
    File *f = NULL;
    TRY(temp_descriptor(t, err, &f));
    enter(t, false);
    const Status st = read_parts(t, f, buf, len, offset, err);
    leave(t);
    temp_descriptor_done(t, f);
    return st;
}

Status temp_empty(TempFile *t, Error *err)
{
    ASSERT(t->is_fixed);
    enter(t, true);
    const Status st = file_truncate(t->kept, 0, err);
    if (st == ST_OK) {
        mem_free(t->vfs->budget, t->unwritten, t->unwritten_bytes);
        t->unwritten = NULL;
        t->unwritten_bytes = 0;
        t->size_bytes = 0;
        t->clear_bytes = t->clear_bytes == TEMP_ALL_CLEAR ? TEMP_ALL_CLEAR : 0;
    }
    leave(t);
    return st;
}
