/*
 * backup/packed/descriptor.c: the file that makes a folder a packed backup: a Descriptor, the location of the base, and a hash of both.
 */
#include "backup/packed/format.h"
#include "base/try.h"
#include "storage/archive/side_file.h"

#define MAGIC UINT64_C(0x4b4341505f424452) /* "RDB_PACK" */
enum { FORMAT = 1, HASH_BYTES = sizeof(uint64_t) };

Status packed_damaged(Ctx *cx, const Vfs *folder, const char *file)
{
    err_clear(cx->err);
    return err_set(cx->err, ST_CORRUPTED, "file \"%s\" of backup \"%s\" is missing or damaged", file, vfs_root(folder));
}

Status descriptor_write(Ctx *cx, Vfs *folder, Descriptor descriptor, const char *base)
{
    StrBuf bytes;
    descriptor.magic = MAGIC;
    descriptor.format = FORMAT;
    descriptor.info.stored_bytes += sizeof descriptor + strlen(base) + HASH_BYTES;
    strbuf_init(&bytes, cx->budget);
    strbuf_append(&bytes, &descriptor, sizeof descriptor);
    strbuf_puts(&bytes, base);
    const uint64_t hash = backup_hash(strbuf_str(&bytes));
    strbuf_append(&bytes, &hash, sizeof hash);
    const Status st = bytes.failed ? ctx_nomem(cx, bytes.len)
                                   : side_file_write(cx, folder, PACKED_DESCRIPTOR_FILE, strbuf_str(&bytes));
    strbuf_done(&bytes);
    return st;
}

/* Leaves the location of the base in `bytes`. */
static Status parse(Ctx *cx, const Vfs *folder, StrBuf *bytes, Descriptor *out)
{
    if (bytes->len < sizeof *out + HASH_BYTES || load_u64(bytes->p) != MAGIC ||
        load_u64(bytes->p + bytes->len - HASH_BYTES) != backup_hash((Str){bytes->p, bytes->len - HASH_BYTES})) {
        return packed_damaged(cx, folder, PACKED_DESCRIPTOR_FILE);
    }
    memcpy(out, bytes->p, sizeof *out);
    if (out->format != FORMAT) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "backup \"%s\" was written by a later release",
                       vfs_root(folder));
    }
    bytes->len -= sizeof *out + HASH_BYTES;
    memmove(bytes->p, bytes->p + sizeof *out, bytes->len);
    bytes->p[bytes->len] = '\0';
    const bool is_valid = out->info.is_packed && out->info.depth <= BACKUP_DEPTH_MAX && out->volume_bytes > 0 &&
                          out->index_bytes <= UINT32_MAX;
    return is_valid ? ST_OK : packed_damaged(cx, folder, PACKED_DESCRIPTOR_FILE);
}

static Status describe_plain(Ctx *cx, Vfs *folder, Str manifest_text, Descriptor *out)
{
    Manifest manifest;
    manifest_init(&manifest, cx->budget);
    const Status st = manifest_parse(manifest_text, cx->err, &manifest);
    *out = (Descriptor){.info = {.id = backup_hash(manifest_text), .stored_bytes = manifest_bytes(&manifest)}};
    manifest_done(&manifest);
    TRY(st);
    TRY(backup_label_read(cx, folder, &out->info.label));
    out->info.full_us = out->info.label.stop_us;
    return ST_OK;
}

Status descriptor_read(Ctx *cx, Vfs *folder, Descriptor *out_descriptor, StrBuf *out_base)
{
    Status st = side_file_read(cx, folder, PACKED_DESCRIPTOR_FILE, out_base);
    if (st != ST_FILE_NOT_FOUND) {
        return st == ST_OK ? parse(cx, folder, out_base, out_descriptor) : st;
    }
    err_clear(cx->err);
    st = side_file_read(cx, folder, MANIFEST_FILE, out_base);
    if (st == ST_OK) {
        st = describe_plain(cx, folder, strbuf_str(out_base), out_descriptor);
    }
    strbuf_reset(out_base);
    if (st == ST_FILE_NOT_FOUND) {
        err_clear(cx->err);
        return ST_END;
    }
    return st;
}

Status backup_read_info(Ctx *cx, Vfs *folder, BackupInfo *out_info)
{
    Descriptor descriptor = {0};
    StrBuf base;
    strbuf_init(&base, cx->budget);
    const Status st = descriptor_read(cx, folder, &descriptor, &base);
    strbuf_done(&base);
    TRY(st);
    *out_info = descriptor.info;
    return ST_OK;
}
