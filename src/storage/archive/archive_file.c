/*
 * storage/archive/archive_file.c: naming, listing, encoding and verifying the files of an archive.
 */
#include "storage/archive/archive_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <zstd.h>

#include "base/try.h"
#include "s3/s3.h"
#include "storage/archive/text.h"

#define ARCHIVE_MAGIC UINT64_C(0x3148435241424452) /* "RDBARCH1" */

enum { COMPRESSION_LEVEL = 1, NAME_NUMBERS = 4 };

/* ---- names ---- */

ArchiveName archive_name(const ArchiveEntry *e)
{
    ArchiveName name;
    const unsigned long long history = e->history.v, segment = e->place.segment, offset = e->place.offset,
                             last = e->last;
    if (e->kind == ARCHIVE_LOG) {
        (void)snprintf(name.text, sizeof name.text, "%016llx-%08llx-%08llx-%08llx.wal", history, segment, offset, last);
    } else if (e->kind == ARCHIVE_MARK) {
        (void)snprintf(name.text, sizeof name.text, "%016llx-%08llx-%08llx-%016llx.complete", history, segment, offset,
                       last);
    } else if (e->kind == ARCHIVE_KEYRING) {
        (void)snprintf(name.text, sizeof name.text, "%016llx-%016llx.keyring", history, last);
    } else if (e->kind == ARCHIVE_CLOCK) {
        (void)snprintf(name.text, sizeof name.text, "%016llx-%016llx-%016llx.clock", history, offset, last);
    } else {
        (void)snprintf(name.text, sizeof name.text, "%016llx.history", history);
    }
    return name;
}

bool archive_name_parse(const char *name, ArchiveEntry *out_entry)
{
    uint64_t numbers[NAME_NUMBERS] = {0};
    const char *at = name;
    for (unsigned i = 0; i < NAME_NUMBERS && (i == 0 || *at++ == '-'); i++) {
        const size_t len = strcspn(at, "-.");
        if (!hex_parse((Str){at, len}, &numbers[i])) {
            return false;
        }
        at += len;
    }
    for (ArchiveKind kind = ARCHIVE_LOG; kind <= ARCHIVE_CLOCK; kind++) {
        const ArchiveEntry entry = kind == ARCHIVE_KEYRING ? (ArchiveEntry){kind, {numbers[0]}, {0}, numbers[1]}
                                   : kind == ARCHIVE_CLOCK
                                       ? (ArchiveEntry){kind, {numbers[0]}, {0, numbers[1]}, numbers[2]}
                                       : (ArchiveEntry){kind, {numbers[0]}, {numbers[1], numbers[2]}, numbers[3]};
        if (entry.history.v != 0 && strcmp(archive_name(&entry).text, name) == 0) {
            *out_entry = entry;
            return true;
        }
    }
    return false;
}

static Status list_one(void *arg, const char *name)
{
    ArchiveEntries *entries = arg;
    ArchiveEntry entry;
    return archive_name_parse(name, &entry) && !VEC_PUSH(entries, entry) ? ST_OUT_OF_MEMORY : ST_OK;
}

int archive_entry_order(const void *a, const void *b)
{
    const ArchiveEntry *x = a, *y = b;
    const int order = place_before(y->place, x->place) - place_before(x->place, y->place);
    return order != 0 ? order : (x->last > y->last) - (x->last < y->last);
}

static Status list_once(Ctx *cx, Vfs *archive, ArchiveEntries *out_entries)
{
    out_entries->n = 0;
    const Status st = vfs_list(archive, "", list_one, out_entries, cx->err);
    if (st == ST_OUT_OF_MEMORY) {
        return ctx_nomem(cx, out_entries->n * sizeof(ArchiveEntry));
    }
    if (st == ST_OK && out_entries->n > 1) {
        qsort(out_entries->v, out_entries->n, sizeof(ArchiveEntry), archive_entry_order);
    }
    return st;
}

/* A number that rises with the place. An offset is below 2^31 and a multiple of 2^12. */
static uint64_t end_rank(const ArchiveEntry *entry)
{
    const WalPlace end = archive_entry_end(entry);
    return place_is_stream(end) ? UINT64_C(1) << 63 | end.offset : end.segment << 20 | end.offset / WAL_BLOCK_ALIGN;
}

/* A map does not take UINT64_MAX. */
static uint64_t key_of(const ArchiveEntry *entry)
{
    return entry->history.v >> 1;
}

static Status list_twice(Ctx *cx, Vfs *archive, U64Map *ends, ArchiveEntries *out_entries)
{
    TRY(list_once(cx, archive, out_entries));
    for (size_t i = 0; i < out_entries->n; i++) {
        const ArchiveEntry *entry = &out_entries->v[i];
        uint64_t end = 0;
        (void)u64map_get(ends, key_of(entry), &end);
        if (end < end_rank(entry) && !u64map_put(ends, key_of(entry), end_rank(entry))) {
            return ctx_nomem(cx, sizeof end);
        }
    }
    TRY(list_once(cx, archive, out_entries));
    size_t kept = 0;
    for (size_t i = 0; i < out_entries->n; i++) {
        uint64_t end = 0;
        (void)u64map_get(ends, key_of(&out_entries->v[i]), &end);
        if (end_rank(&out_entries->v[i]) <= end) {
            out_entries->v[kept++] = out_entries->v[i];
        }
    }
    out_entries->n = kept;
    return ST_OK;
}

/*
 * While a server adds files, a listing may have a file and lack the one before, which would look like a gap. A second
 * listing has all files up to the newest of the first.
 */
Status archive_list(Ctx *cx, Vfs *archive, ArchiveEntries *out_entries)
{
    U64Map ends;
    u64map_init(&ends, cx->budget);
    const Status st = list_twice(cx, archive, &ends, out_entries);
    u64map_done(&ends);
    return st;
}

/* ---- writing ---- */

Status archive_file_encode(Ctx *cx, ArchiveHeader *io_header, Str blocks, StrBuf *out)
{
    ArchiveHeader *h = io_header;
    const size_t bound = ZSTD_compressBound(blocks.len);
    ASSERT(blocks.len > 0 && blocks.len <= ARCHIVE_BLOCKS_BYTES_MAX);
    out->len = 0;
    if (!strbuf_reserve(out, sizeof *h + bound)) {
        return ctx_nomem(cx, bound);
    }
    char *stored = out->p + sizeof *h;
    size_t len = blocks.len;
    if (h->compressed) {
        len = ZSTD_compress(stored, bound, blocks.p, blocks.len, COMPRESSION_LEVEL);
    } else {
        memcpy(stored, blocks.p, blocks.len);
    }
    if (ZSTD_isError(len)) {
        return err_set(cx->err, ST_OUT_OF_MEMORY, "could not compress the log: %s", ZSTD_getErrorName(len));
    }
    h->magic = ARCHIVE_MAGIC;
    h->format = ARCHIVE_FORMAT;
    h->blocks_bytes = (uint32_t)blocks.len;
    h->stored_bytes = (uint32_t)len;
    h->stored_checksum = wal_hash(stored, len);
    h->checksum = wal_hash(h, offsetof(ArchiveHeader, checksum));
    memcpy(out->p, h, sizeof *h);
    out->len = sizeof *h + len;
    out->p[out->len] = '\0';
    return ST_OK;
}

/* ---- reading ---- */

static Status damaged(Ctx *cx, const ArchiveEntry *entry, const char *what)
{
    return err_set(cx->err, ST_CORRUPTED, "archive file \"%s\" is damaged: %s", archive_name(entry).text, what);
}

static Status header_decode(Ctx *cx, const ArchiveEntry *entry, Str content, ArchiveHeader *h)
{
    if (content.len < sizeof *h) {
        return damaged(cx, entry, "it is too short");
    }
    memcpy(h, content.p, sizeof *h);
    if (h->magic != ARCHIVE_MAGIC || h->checksum != wal_hash(h, offsetof(ArchiveHeader, checksum))) {
        return damaged(cx, entry, "its header is not valid");
    }
    if (h->format != ARCHIVE_FORMAT) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED,
                       "archive file \"%s\" has format version %u, this program reads version %d",
                       archive_name(entry).text, h->format, ARCHIVE_FORMAT);
    }
    const bool is_stream = place_is_stream(h->place);
    if (h->history.v != entry->history.v || h->place.segment != entry->place.segment ||
        h->place.offset != entry->place.offset || (is_stream ? h->end.v : h->end_offset) != entry->last) {
        return damaged(cx, entry, "it has the content of another file");
    }
    const bool aligned = h->place.offset % WAL_BLOCK_ALIGN == 0 && h->last_offset % WAL_BLOCK_ALIGN == 0;
    const bool fits = is_stream
                          ? h->start.v == h->place.offset && lsn_lt(h->start, h->end)
                          : aligned && h->place.offset >= WAL_SEGMENT_HEADER_BYTES && h->place.offset < h->end_offset;
    if (!fits || h->blocks_bytes == 0 || h->blocks_bytes > ARCHIVE_BLOCKS_BYTES_MAX) {
        return damaged(cx, entry, "its header is not valid");
    }
    return ST_OK;
}

static bool blocks_match(const ArchiveHeader *h, uint8_t *blocks)
{
    const bool is_stream = place_is_stream(h->place);
    Block block = {0};
    uint64_t offset = h->place.offset;
    for (size_t at = 0; at < h->blocks_bytes; at += block.len, offset += block.padded_len) {
        const uint64_t chain = block.checksum;
        const Lsn reached = at > 0 ? block.end : h->start;
        block = block_parse(blocks + at, h->blocks_bytes - at);
        if (block.bytes == NULL || (at > 0 && block.chain != chain) || (is_stream && block.start.v != reached.v)) {
            return false;
        }
    }
    if (is_stream) {
        return block.end.v == h->end.v && block.checksum == h->last_checksum;
    }
    return offset == h->end_offset && offset - block.padded_len == h->last_offset && block.checksum == h->last_checksum;
}

Status archive_file_decode(Ctx *cx, const ArchiveEntry *entry, Str content, ArchiveHeader *out_header,
                           StrBuf *out_blocks)
{
    ArchiveHeader h = {0};
    TRY(header_decode(cx, entry, content, &h));
    const Str stored = {content.p + sizeof h, content.len - sizeof h};
    if (stored.len != h.stored_bytes) {
        return damaged(cx, entry, stored.len < h.stored_bytes ? "it is too short" : "it is too long");
    }
    if (wal_hash(stored.p, stored.len) != h.stored_checksum) {
        return damaged(cx, entry, "its checksum is wrong");
    }
    out_blocks->len = 0;
    if (!strbuf_reserve(out_blocks, h.blocks_bytes)) {
        return ctx_nomem(cx, h.blocks_bytes);
    }
    size_t len = stored.len;
    if (h.compressed) {
        len = ZSTD_decompress(out_blocks->p, h.blocks_bytes, stored.p, stored.len);
    } else if (len == h.blocks_bytes) {
        memcpy(out_blocks->p, stored.p, len);
    }
    if (len != h.blocks_bytes || !blocks_match(&h, (uint8_t *)out_blocks->p)) {
        return damaged(cx, entry, "its blocks are not valid");
    }
    out_blocks->len = len;
    out_blocks->p[len] = '\0';
    *out_header = h;
    return ST_OK;
}

Status archive_file_read(Ctx *cx, Vfs *archive, const ArchiveEntry *entry, ArchiveHeader *out_header,
                         StrBuf *out_blocks)
{
    StrBuf content;
    strbuf_init(&content, cx->budget);
    Status st = side_file_read(cx, archive, archive_name(entry).text, &content);
    st = st == ST_OK ? archive_file_decode(cx, entry, strbuf_str(&content), out_header, out_blocks) : st;
    strbuf_done(&content);
    return st;
}

Status archive_header_read(Ctx *cx, Vfs *archive, const ArchiveEntry *entry, ArchiveHeader *out_header)
{
    char bytes[sizeof *out_header];
    uint64_t size = 0;
    File *file;
    TRY(vfs_open(archive, archive_name(entry).text, FILE_READONLY, cx->err, &file));
    Status st = file_size(file, cx->err, &size);
    const size_t len = size < sizeof bytes ? 0 : sizeof bytes;
    st = st == ST_OK && len > 0 ? file_read(file, bytes, len, 0, cx->err) : st;
    file_close(file);
    return st == ST_OK ? header_decode(cx, entry, (Str){bytes, len}, out_header) : st;
}

/* ---- searching ---- */

Status archive_select(Ctx *cx, const ArchiveEntries *all, ArchiveKind kind, HistoryId history,
                      ArchiveEntries *io_entries)
{
    for (size_t i = 0; i < all->n; i++) {
        if (all->v[i].kind == kind && all->v[i].history.v == history.v && !VEC_PUSH(io_entries, all->v[i])) {
            return ctx_nomem(cx, sizeof *all->v);
        }
    }
    return ST_OK;
}

/* Moves *io_index to the first file before `end` that can be read. Without one, the start is LSN_MAX. */
static Status next_start(Ctx *cx, Vfs *archive, const ArchiveEntries *log, size_t end, size_t *io_index, Lsn *out_start)
{
    for (size_t step = 1; *io_index < end; *io_index += step) {
        ArchiveHeader header = {0};
        const Status st = archive_header_read(cx, archive, &log->v[*io_index], &header);
        if (st != ST_CORRUPTED && st != ST_FILE_NOT_FOUND && st != S3_COLD) {
            *out_start = header.start;
            return st;
        }
        err_clear(cx->err);
        step = st == S3_COLD ? 2 * step : 1; /* cold files come in long runs, most of which is passed over */
    }
    *out_start = LSN_MAX;
    return ST_OK;
}

Status archive_seek(Ctx *cx, Vfs *archive, const ArchiveEntries *log, Lsn lsn, size_t *out_index)
{
    size_t low = 0;
    for (size_t high = log->n; low + 1 < high;) {
        const size_t middle = low + (high - low) / 2;
        size_t readable = middle;
        Lsn start = LSN_MAX;
        TRY(next_start(cx, archive, log, high, &readable, &start));
        if (readable < high && lsn_le(start, lsn)) {
            low = readable;
        } else {
            high = middle;
        }
    }
    *out_index = low;
    return ST_OK;
}
