/*
 * storage/object/blocks.c: see blocks.h. A backup, or `cp`, makes holes of the pages that are reserved but not written yet.
 */
#include "storage/object/blocks.h"

#include <limits.h>
#include <stdio.h>

#include "base/try.h"
#include "os/usage.h"
#include "storage/frozen/frozen_int.h"

/* A bit for each page of the extent that may be written without being allocated first. */
static uint64_t writable_pages(Store *s, uint32_t extent)
{
    const FrozenExtent frozen = frozen_get(s, extent);
    return space_is_free(s, extent) || frozen.is_unknown ? 0 : ~frozen.frozen;
}

Status blocks_allocate(Ctx *cx, Store *s)
{
    uint64_t page = 0, run_begin = 0;
    if (vfs_is_temporary(s->vfs)) { /* an overlay stores only the pages that change */
        return ST_OK;
    }
    for (uint32_t extent = 0; extent <= s->space.n_extents; extent++) {
        const uint64_t writable = extent < s->space.n_extents ? writable_pages(s, extent) : 0; /* ends the last run */
        for (unsigned i = 0; i < EXTENT_PAGES; i++, page++) {
            if ((writable >> i & 1) == 0) {
                const uint64_t bytes = (page - run_begin) * PAGE_BYTES;
                TRY(bytes > 0 ? file_allocate(s->data, run_begin * PAGE_BYTES, bytes, cx->err) : ST_OK);
                run_begin = page + 1;
            }
        }
    }
    return file_sync(s->data, cx->err);
}

Status blocks_allocate_missing(Ctx *cx, Store *s)
{
    char path[PATH_MAX];
    uint64_t pages = 0;
    for (uint32_t extent = 0; extent < s->space.n_extents; extent++) {
        pages += (uint64_t)__builtin_popcountll(writable_pages(s, extent));
    }
    (void)snprintf(path, sizeof path, "%s/data", vfs_root(s->vfs));
    const int64_t allocated_bytes = os_allocated_bytes(path);
    const Status st =
        allocated_bytes >= 0 && (uint64_t)allocated_bytes < pages * PAGE_BYTES ? blocks_allocate(cx, s) : ST_OK;
    if (st != ST_DISK_FULL) {
        return st;
    }
    log_error(
        s->log, LOG_WARNING, cx->err,
        "filling the holes of a copied data file; a full disk can make the server read-only until the next start");
    err_clear(cx->err);
    return ST_OK;
}
