/*
 * storage/wal/wal_segment.c: reading the files of the log block by block.
 *
 * Reads go through the page cache: it reads ahead, and recovery reads the log twice.
 */
#include "storage/wal/wal_segment.h"

#include <stdlib.h>

#include "base/minmax.h"
#include "base/try.h"
#include "os/vmem.h"
#include "storage/pool/damage.h"

enum { WINDOW_BYTES = 1024 * 1024 };

static Status list_one(void *arg, const char *name)
{
    SegmentNumbers *numbers = arg;
    uint64_t number;
    return wal_segment_number(name, &number) && !VEC_PUSH(numbers, number) ? ST_OUT_OF_MEMORY : ST_OK;
}

static int by_number(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

Status wal_list_segments(Ctx *cx, const WalFiles *files, SegmentNumbers *io_numbers)
{
    Status st = vfs_list(files->vfs, "wal", list_one, io_numbers, cx->err);
    if (st == ST_OUT_OF_MEMORY) {
        return ctx_nomem(cx, io_numbers->n * sizeof(uint64_t));
    }
    if (st == ST_OK && io_numbers->n > 1) {
        qsort(io_numbers->v, io_numbers->n, sizeof(uint64_t), by_number);
    }
    return st;
}

Status segment_reader_init(Ctx *cx, const WalFiles *files, SegmentReader *r)
{
    *r = (SegmentReader){.files = files, .window = vmem_alloc(files->budget, WINDOW_BYTES)};
    return r->window != NULL ? ST_OK : ctx_nomem(cx, WINDOW_BYTES);
}

void segment_reader_done(SegmentReader *r)
{
    file_close(r->file);
    if (r->window != NULL) {
        vmem_free(r->files->budget, r->window, WINDOW_BYTES);
    }
}

void wal_segment_header(const WalFiles *files, uint64_t number, uint64_t first_lsn, uint64_t chain, uint8_t *block)
{
    WalSegmentHeader h = {.magic = WAL_SEGMENT_MAGIC,
                          .format = WAL_FORMAT,
                          .number = number,
                          .first_lsn = first_lsn,
                          .prev_chain = chain,
                          .segment_bytes = files->segment_bytes};
    memcpy(h.uuid, files->uuid, sizeof h.uuid);
    h.checksum = wal_hash(&h, offsetof(WalSegmentHeader, checksum));
    memset(block, 0, WAL_SEGMENT_HEADER_BYTES);
    memcpy(block, &h, sizeof h);
}

static bool header_valid(const WalFiles *files, const WalSegmentHeader *h, uint64_t number)
{
    return h->magic == WAL_SEGMENT_MAGIC && h->format >= WAL_FORMAT_OLDEST && h->format <= WAL_FORMAT &&
           h->number == number && h->segment_bytes == files->segment_bytes &&
           memcmp(h->uuid, files->uuid, sizeof h->uuid) == 0 &&
           h->checksum == wal_hash(h, offsetof(WalSegmentHeader, checksum));
}

Status segment_open(Ctx *cx, SegmentReader *r, uint64_t number)
{
    char path[WAL_PATH_BYTES];
    file_close(r->file);
    *r = (SegmentReader){.files = r->files, .window = r->window, .number = number, .state = SEGMENT_MISSING};
    wal_segment_path(number, path);
    Status st = vfs_open(r->files->vfs, path, 0, cx->err, &r->file);
    if (st == ST_FILE_NOT_FOUND) {
        err_clear(cx->err);
        return ST_OK;
    }
    TRY(st);
    TRY(file_size(r->file, cx->err, &r->size));
    if (r->size >= sizeof r->header) {
        TRY(file_read(r->file, &r->header, sizeof r->header, 0, cx->err));
    }
    if (r->size != r->files->segment_bytes) {
        r->state = SEGMENT_WRONG_SIZE;
    } else {
        r->state = header_valid(r->files, &r->header, number) ? SEGMENT_STARTED : SEGMENT_NO_HEADER;
    }
    return ST_OK;
}

/* Makes [at, at + len) of the file addressable; NULL when the file ends earlier. */
static Status window_get(Ctx *cx, SegmentReader *r, uint64_t at, uint64_t len, uint8_t **out)
{
    *out = NULL;
    if (at + len > r->size) {
        return ST_OK;
    }
    if (at < r->window_at || at + len > r->window_at + r->window_len) {
        uint64_t n = MIN(r->size - at, WINDOW_BYTES);
        r->window_len = 0;
        TRY(file_read(r->file, r->window, n, at, cx->err));
        r->window_at = at;
        r->window_len = n;
    }
    *out = r->window + (at - r->window_at);
    return ST_OK;
}

Status segment_block(Ctx *cx, SegmentReader *r, uint64_t offset, const WalBlockHeader **out_block)
{
    uint8_t *p;
    WalBlockHeader h;
    *out_block = NULL;
    TRY(window_get(cx, r, offset, WAL_BLOCK_ALIGN, &p));
    if (p == NULL) {
        return ST_OK;
    }
    memcpy(&h, p, sizeof h);
    if (!wal_block_is_plausible(&h)) {
        return ST_OK;
    }
    TRY(window_get(cx, r, offset, wal_block_disk_bytes(&h), &p));
    WalBlockHeader *block = (WalBlockHeader *)(void *)p;
    *out_block = block != NULL && wal_block_verify(block) ? block : NULL;
    return ST_OK;
}

Status segment_find_block(Ctx *cx, SegmentReader *r, uint64_t *io_offset, const WalBlockHeader **out_block)
{
    *out_block = NULL;
    for (; *io_offset < r->size; *io_offset += WAL_BLOCK_ALIGN) {
        TRY(segment_block(cx, r, *io_offset, out_block));
        if (*out_block != NULL) {
            break;
        }
    }
    return ST_OK;
}

Status wal_damaged(Ctx *cx, const WalFiles *files, WalPlace at, const char *proof)
{
    SegmentReader r;
    char path[WAL_PATH_BYTES];
    wal_segment_path(at.segment, path);
    Status st = segment_reader_init(cx, files, &r);
    if (st == ST_OK) {
        st = segment_open(cx, &r, at.segment);
    }
    if (st == ST_OK) {
        const char *what = r.state == SEGMENT_MISSING      ? "the file is missing"
                           : r.state == SEGMENT_WRONG_SIZE ? "the file has the wrong size"
                           : at.offset == 0                ? "the segment header is not valid"
                                                           : "the block is not valid";
        st = err_set(cx->err, ST_CORRUPTED, "the log is damaged in file \"%s\" at offset %llu: %s", path,
                     (unsigned long long)at.offset, what);
        err_detail(cx->err, "%s", proof);
        damage_hint(cx->err);
    }
    segment_reader_done(&r);
    return st;
}
