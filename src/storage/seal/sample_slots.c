/*
 * storage/seal/sample_slots.c: see sample_slots.h.
 */
#include "storage/seal/sample_slots.h"

#include <stdio.h>

#include "base/try.h"
#include "storage/seal/encryption_int.h"

typedef struct SlotPath {
    char text[32];
} SlotPath;

static SlotPath path_of(uint32_t slot, const char *suffix)
{
    SlotPath path;
    ASSERT(slot < SAMPLE_SLOTS);
    (void)snprintf(path.text, sizeof path.text, SAMPLE_DIRECTORY "/%u%s", slot, suffix);
    return path;
}

Status sample_slot_read(Ctx *cx, Store *s, uint32_t slot, StrBuf *out)
{
    const SlotPath path = path_of(slot, "");
    bool exists = false;
    strbuf_reset(out);
    const Status st = seal_read_file(cx, s->vfs, path.text, SAMPLE_SLOT_BYTES_MAX, out, &exists);
    if (st == ST_PROGRAM_LIMIT_EXCEEDED) {
        err_clear(cx->err);
        return err_set(cx->err, ST_CORRUPTED, "file \"%s\" is damaged", path.text);
    }
    TRY(st);
    if (!exists) {
        return ST_END;
    }
    return side_unseal(s->keyring, out) == UNSEALED_OK
               ? ST_OK
               : err_set(cx->err, ST_CORRUPTED, "file \"%s\" is damaged, or its key is missing", path.text);
}

static void try_to_remove(Store *s, SlotPath path)
{
    const Status ignored = vfs_unlink(s->vfs, path.text, NULL);
    (void)ignored;
}

void sample_slot_remove(Store *s, uint32_t slot)
{
    try_to_remove(s, path_of(slot, ""));
}

static Status write_locked(Ctx *cx, Store *s, uint32_t slot, StrBuf *io_content)
{
    const SlotPath path = path_of(slot, "");
    side_seal(s->keyring, io_content);
    if (io_content->failed) {
        return ctx_nomem(cx, io_content->len);
    }
    TRY(vfs_mkdir(s->vfs, SAMPLE_DIRECTORY, cx->err));
    const Status st = seal_replace_file(cx, s->vfs, SAMPLE_DIRECTORY, path.text, strbuf_str(io_content));
    if (st != ST_OK) {
        try_to_remove(s, path_of(slot, ".new")); /* others need the room more */
    }
    return st;
}

Status sample_slot_write(Ctx *cx, Store *s, uint32_t slot, StrBuf *io_content)
{
    mutex_lock(&s->conversion->slot_mutex);
    const Status st = write_locked(cx, s, slot, io_content);
    mutex_unlock(&s->conversion->slot_mutex);
    return st;
}

static Status convert_slot_locked(Ctx *cx, Store *s, uint32_t slot)
{
    StrBuf content;
    strbuf_init(&content, s->budget);
    try_to_remove(s, path_of(slot, ".new")); /* left by a crash */
    Status st = sample_slot_read(cx, s, slot, &content);
    if (st == ST_OK) {
        st = write_locked(cx, s, slot, &content);
    } else if (st == ST_CORRUPTED || st == ST_IO_ERROR) { /* it must not hold the conversion up */
        const SlotPath path = path_of(slot, "");
        err_clear(cx->err);
        st = vfs_unlink(s->vfs, path.text, cx->err);
    }
    strbuf_done(&content);
    return st;
}

Status convert_sample_slots_locked(Ctx *cx, Store *s)
{
    Conversion *c = s->conversion;
    bool exists = false;
    TRY(vfs_exists(s->vfs, SAMPLE_DIRECTORY, cx->err, &exists));
    if (!exists) {
        return ST_END;
    }
    for (; c->slot < SAMPLE_SLOTS; c->slot++) {
        const Status st = convert_slot_locked(cx, s, c->slot);
        if (st != ST_END) {
            c->slot += st == ST_OK;
            return st;
        }
    }
    TRY(vfs_sync_dir(s->vfs, SAMPLE_DIRECTORY, cx->err));
    return ST_END;
}
