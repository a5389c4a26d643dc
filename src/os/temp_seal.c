/*
 * os/temp_seal.c: the encryption of temporary files, by AES-256-XTS (IEEE 1619) with a unit's number as the tweak.
 *
 * XTS and not a stream cipher, because the undo file is overwritten in place and would repeat a keystream. It hides the
 * bytes and does not authenticate them. A clear file is converted from its end towards its start, so that what is
 * appended meanwhile is sealed. Transfers charge no budget: a rollback reads these files and must not fail for memory.
 */
#include <errno.h>
#include <openssl/evp.h>
#include <string.h>

#include "base/check.h"
#include "base/str.h"
#include "base/try.h"
#include "os/temp_int.h"

enum {
    UNIT = TEMP_UNIT_BYTES,
    WRITE_BYTES = 4 * UNIT, /* sealed at a time, on the stack */
    STEP_BYTES = 256 * UNIT,
    TWEAK_BYTES = 16,
};

static size_t smaller(uint64_t a, size_t b)
{
    return a < b ? (size_t)a : b;
}

static uint64_t whole_units(uint64_t bytes)
{
    return (bytes + UNIT - 1) / UNIT * UNIT;
}

/* Encrypts or decrypts, in place, the units that stand at `offset` in the file. */
static Status crypt_units(const TempFile *t, bool encrypt, uint8_t *units, size_t len, uint64_t offset, Error *err)
{
    ASSERT(len % UNIT == 0 && offset % UNIT == 0);
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    bool ok = cipher != NULL && EVP_CipherInit_ex(cipher, EVP_aes_256_xts(), NULL, t->key, NULL, encrypt) == 1;
    for (size_t at = 0; ok && at < len; at += UNIT) {
        uint8_t tweak[TWEAK_BYTES] = {0};
        int done = 0;
        store_u64(tweak, (offset + at) / UNIT);
        ok = EVP_CipherInit_ex(cipher, NULL, NULL, NULL, tweak, encrypt) == 1 &&
             EVP_CipherUpdate(cipher, units + at, &done, units + at, UNIT) == 1 && done == UNIT;
    }
    EVP_CIPHER_CTX_free(cipher);
    return ok ? ST_OK : err_set(err, ST_SYSTEM_ERROR, "OpenSSL could not apply AES-256-XTS to a temporary file");
}

/* How many bytes at the start of a transfer lie in TempFile.unwritten. */
static size_t unwritten_part(const TempFile *t, size_t len, uint64_t offset)
{
    ASSERT(offset >= t->clear_bytes && t->clear_bytes % UNIT == 0);
    const uint64_t at = offset - t->clear_bytes;
    return at < t->unwritten_bytes ? smaller(t->unwritten_bytes - at, len) : 0;
}

static Status read_units(const TempFile *t, File *f, uint8_t *units, size_t len, uint64_t offset, Error *err)
{
    const size_t kept = unwritten_part(t, len, offset);
    if (kept > 0) {
        memcpy(units, t->unwritten + (offset - t->clear_bytes), kept);
    }
    TRY(kept < len ? file_read(f, units + kept, len - kept, offset + kept, err) : ST_OK);
    return crypt_units(t, false, units, len, offset, err);
}

/* Leaves the ciphertext in `units`. */
static Status write_units(const TempFile *t, File *f, uint8_t *units, size_t len, uint64_t offset, Error *err)
{
    const size_t kept = unwritten_part(t, len, offset);
    TRY(crypt_units(t, true, units, len, offset, err));
    if (kept > 0) {
        memcpy(t->unwritten + (offset - t->clear_bytes), units, kept);
    }
    return kept < len ? file_write(f, units + kept, len - kept, offset + kept, err) : ST_OK;
}

Status temp_read_sealed(const TempFile *t, File *f, uint8_t *bytes, size_t len, uint64_t offset, Error *err)
{
    if (offset + len > t->size_bytes) {
        return ST_END;
    }
    while (len > 0) {
        const size_t skip = (size_t)(offset % UNIT);
        size_t n = len / UNIT * UNIT;
        if (skip == 0 && n > 0) {
            TRY(read_units(t, f, bytes, n, offset, err));
        } else {
            uint8_t unit[UNIT];
            n = smaller(UNIT - skip, len);
            TRY(read_units(t, f, unit, UNIT, offset - skip, err));
            memcpy(bytes, unit + skip, n);
        }
        bytes += n;
        offset += n;
        len -= n;
    }
    return ST_OK;
}

/* What a unit holds before a part of it is replaced. */
static Status load_unit(const TempFile *t, File *f, uint8_t *unit, uint64_t offset, Error *err)
{
    if (offset >= t->size_bytes) {
        memset(unit, 0, UNIT);
        return ST_OK;
    }
    return read_units(t, f, unit, UNIT, offset, err);
}

Status temp_write_sealed(const TempFile *t, File *f, const uint8_t *bytes, size_t len, uint64_t offset, Error *err)
{
    uint8_t units[WRITE_BYTES];
    while (len > 0) {
        const size_t skip = (size_t)(offset % UNIT), n = smaller(WRITE_BYTES - skip, len);
        const size_t span = (size_t)whole_units(skip + n), last = span - UNIT;
        const uint64_t start = offset - skip;
        TRY(skip > 0 ? load_unit(t, f, units, start, err) : ST_OK);
        TRY(skip + n < span && (last > 0 || skip == 0) ? load_unit(t, f, units + last, start + last, err) : ST_OK);
        memcpy(units + skip, bytes, n);
        TRY(write_units(t, f, units, span, start, err));
        bytes += n;
        offset += n;
        len -= n;
    }
    return ST_OK;
}

/* ---- files that were made clear ---- */

void temp_begin_sealing(Vfs *v)
{
    mutex_lock(&v->temp_lock);
    v->temp_sealing = true;
    mutex_unlock(&v->temp_lock);
}

bool temp_is_sealing(Vfs *v)
{
    mutex_lock(&v->temp_lock);
    const bool sealing = v->temp_sealing;
    mutex_unlock(&v->temp_lock);
    return sealing;
}

/* Moves the boundary down by one step, and leaves the units that it has passed in TempFile.unwritten. */
static Status seal_last_clear_units(TempFile *t, File *f, Error *err)
{
    if (t->clear_bytes == TEMP_ALL_CLEAR) {
        TRY(file_truncate(f, t->size_bytes, err)); /* A failed write may have left bytes beyond it. */
        os_random_bytes(t->key, sizeof t->key);
    }
    const uint64_t end = t->clear_bytes == TEMP_ALL_CLEAR ? whole_units(t->size_bytes) : t->clear_bytes;
    const size_t len = smaller(end, STEP_BYTES);
    const uint64_t start = end - len;
    if (len > 0) {
        uint8_t *units = mem_alloc0(t->vfs->budget, len);
        if (units == NULL) {
            return err_set(err, ST_OUT_OF_MEMORY, NULL);
        }
        Status st = file_read(f, units, smaller(t->size_bytes - start, len), start, err);
        st = st == ST_OK ? crypt_units(t, true, units, len, start, err) : st;
        if (st != ST_OK) {
            mem_free(t->vfs->budget, units, len);
            return st == ST_END ? io_failed(err, t->vfs, file_path(f), "read file", EIO) : st;
        }
        t->unwritten = units;
        t->unwritten_bytes = len;
    }
    t->clear_bytes = start;
    return ST_OK;
}

static Status convert_step(TempFile *t, File *f, Error *err)
{
    TRY(t->unwritten == NULL ? seal_last_clear_units(t, f, err) : ST_OK);
    if (t->unwritten != NULL) {
        TRY(file_write(f, t->unwritten, t->unwritten_bytes, t->clear_bytes, err));
        mem_free(t->vfs->budget, t->unwritten, t->unwritten_bytes);
        t->unwritten = NULL;
        t->unwritten_bytes = 0;
    }
    return t->clear_bytes == 0 ? file_sync(f, err) : ST_OK;
}

static Status convert_file(TempFile *t, Error *err)
{
    File *f = NULL;
    TRY(temp_descriptor(t, err, &f));
    const Status st = convert_step(t, f, err);
    temp_descriptor_done(t, f);
    return st;
}

/* A power cut must not bring back the clear files that have been removed. */
static Status sync_removals(Vfs *v, Error *err)
{
    bool exists = false;
    TRY(vfs_exists(v, "temp", err, &exists));
    return exists ? vfs_sync_dir(v, "temp", err) : ST_OK;
}

Status temp_seal_older(Vfs *v, Error *err, bool *out_done)
{
    mutex_lock(&v->temp_lock);
    ASSERT(v->temp_sealing);
    TempFile *t = v->temp_clear;
    if (t == NULL) {
        mutex_unlock(&v->temp_lock);
        TRY(sync_removals(v, err));
        *out_done = true;
        return ST_OK;
    }
    temp_enter_locked(t, true);
    const bool is_gone = t->is_gone;
    mutex_unlock(&v->temp_lock);
    const Status st = is_gone ? ST_OK : convert_file(t, err);
    mutex_lock(&v->temp_lock);
    if (st == ST_OK && t->clear_bytes == 0) {
        temp_unlist_locked(t);
    }
    temp_leave_locked(t);
    mutex_unlock(&v->temp_lock);
    TRY(st);
    *out_done = false;
    return ST_OK;
}
