/*
 * backup/packed/volumes.c: see volumes.h.
 */
#include "backup/packed/volumes.h"

#include <inttypes.h>
#include <stdio.h>

#include "backup/packed/format.h"
#include "base/minmax.h"
#include "base/try.h"

enum { AHEAD_BYTES_MIN = 64 * 1024 };

typedef struct VolumeName {
    char text[32];
} VolumeName;

static VolumeName name_at(const Volumes *v, uint64_t offset)
{
    VolumeName name;
    (void)snprintf(name.text, sizeof name.text, "%s.%" PRIu64, v->name, offset / v->volume_bytes);
    return name;
}

static uint64_t least(uint64_t a, uint64_t b)
{
    return MIN(a, b);
}

static void close_volume(Volumes *v)
{
    file_close(v->file);
    v->file = NULL;
}

void volumes_init(Volumes *v, Budget *budget, Vfs *folder, const char *name, uint64_t volume_bytes, uint64_t bytes)
{
    ASSERT(volume_bytes > 0);
    *v = (Volumes){.folder = folder, .name = name, .volume_bytes = volume_bytes, .bytes = bytes};
    strbuf_init(&v->window, budget);
}

void volumes_done(Volumes *v)
{
    if (v->folder != NULL) {
        close_volume(v);
        strbuf_done(&v->window);
    }
}

/* ---- writing ---- */

Status volumes_finish(Ctx *cx, Volumes *v)
{
    TRY(v->file != NULL ? file_sync(v->file, cx->err) : ST_OK);
    close_volume(v);
    return ST_OK;
}

Status volumes_append(Ctx *cx, Volumes *v, Str bytes)
{
    while (bytes.len > 0) {
        const uint64_t at = v->bytes % v->volume_bytes, len = least(bytes.len, v->volume_bytes - at);
        if (at == 0) {
            TRY(volumes_finish(cx, v));
            TRY(vfs_open(v->folder, name_at(v, v->bytes).text, FILE_CREATE, cx->err, &v->file));
        }
        v->bytes += len;
        TRY(file_write(v->file, bytes.p, len, at, cx->err));
        bytes = (Str){bytes.p + len, bytes.len - len};
    }
    return ST_OK;
}

Status volumes_remove(Volumes *v)
{
    close_volume(v);
    for (uint64_t at = 0; at < v->bytes; at += v->volume_bytes) {
        TRY(vfs_unlink(v->folder, name_at(v, at).text, NULL));
    }
    return ST_OK;
}

/* ---- reading ---- */

Status volumes_damaged(Ctx *cx, const Volumes *v, uint64_t offset)
{
    return packed_damaged(cx, v->folder, name_at(v, offset).text);
}

static Status read_in_volume(Ctx *cx, Volumes *v, uint64_t offset, size_t len, char *out)
{
    if (v->file == NULL || v->number != offset / v->volume_bytes) {
        close_volume(v);
        v->number = offset / v->volume_bytes;
        TRY(vfs_open(v->folder, name_at(v, offset).text, FILE_READONLY, cx->err, &v->file));
    }
    return file_read(v->file, out, len, offset % v->volume_bytes, cx->err);
}

/* What the window has from `offset` on is not read again. */
static Status fill_window(Ctx *cx, Volumes *v, uint64_t offset, size_t len)
{
    StrBuf *w = &v->window;
    const size_t kept = offset - v->window_at < w->len ? w->len - (offset - v->window_at) : 0;
    if (kept > 0) {
        memmove(w->p, w->p + w->len - kept, kept);
    }
    w->len = kept;
    v->window_at = offset;
    TRY(strbuf_reserve(w, len - kept) ? ST_OK : ctx_nomem(cx, len));
    while (w->len < len) {
        const uint64_t at = offset + w->len, n = least(len - w->len, v->volume_bytes - at % v->volume_bytes);
        const Status st = read_in_volume(cx, v, at, n, w->p + w->len);
        TRY(st == ST_END || st == ST_FILE_NOT_FOUND ? volumes_damaged(cx, v, at) : st);
        w->len += n;
    }
    return ST_OK;
}

Status volumes_read(Ctx *cx, Volumes *v, uint64_t offset, size_t len, size_t ahead_bytes_max, const char **out_bytes)
{
    ASSERT(offset <= v->bytes && len <= v->bytes - offset);
    if (offset < v->window_at || offset + len > v->window_at + v->window.len) {
        const bool follows = offset - v->window_at < 2 * v->window.len;
        const uint64_t ahead = least(follows ? 2 * v->window.len : AHEAD_BYTES_MIN, ahead_bytes_max);
        TRY(fill_window(cx, v, offset, least(len + ahead, v->bytes - offset)));
    }
    *out_bytes = v->window.p + (offset - v->window_at);
    return ST_OK;
}

Status volumes_check(Ctx *cx, Volumes *v)
{
    for (uint64_t end = 0; end < v->bytes;) {
        const char *last = NULL;
        end += least(v->volume_bytes, v->bytes - end);
        TRY(volumes_read(cx, v, end - 1, 1, 0, &last));
    }
    close_volume(v);
    return ST_OK;
}
