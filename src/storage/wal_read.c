/*
 * storage/wal_read.c: reading the log back: finding its end, and its records in order.
 *
 * The end of the log is the first block that is not the valid successor of the one before: wrong magic, checksum or chain.
 * Whether that is the true end or damage is decided in wal_end.c.
 * Behind valid checksums the content is ours, so what does not parse there is corruption, not the end.
 *
 * Only a block's successor tells how much of it counts: after a crash the log goes on where the last whole record ended,
 * which may lie before the end of the last block. So a block's records are delivered when the next block, or the end, is
 * seen. The position to start from may even lie in such a dead tail; the block that holds it is then the later one.
 */
#include "base/try.h"
#include "storage/pool/damage.h"
#include "storage/entries/entry_int.h"
#include "storage/wal/wal_segment.h"

enum { RECORD_HEADER_BYTES = 24, RECORD_BYTES_MAX = 1 << 30 /* with any size of the ring */ };

/* ---- the reader ---- */

typedef struct Reader {
    Wal *wal;
    SegmentReader file;
    uint64_t pos; /* file offset of the next block */
    uint64_t chain;
    uint64_t segment;
    Lsn from;     /* first record wanted */
    Lsn parsed;   /* records below were delivered; not below from */
    uint64_t end; /* LSN behind the last block read */
    bool entered; /* the last block reached beyond `from` */
    StrBuf acc;   /* stream bytes from `parsed` on */
} Reader;

/* The next block of the current segment; *out_block NULL when there is no valid successor here. */
static Status block_next(Ctx *cx, Reader *r, const WalBlockHeader **out_block)
{
    const WalBlockHeader *block;
    TRY(segment_block(cx, &r->file, r->pos, &block));
    *out_block = block != NULL && block->chain == r->chain ? block : NULL;
    if (*out_block != NULL) {
        r->chain = block->checksum;
        r->pos += wal_block_disk_bytes(block);
    }
    return ST_OK;
}

/*
 * A segment is read from its start, but blocks that end before the wanted position are not needed. If one of them is
 * damaged, reading goes on with a later block that still starts early enough.
 */
static Status pass_unneeded_damage(Ctx *cx, Reader *r, bool warn, bool *out_passed)
{
    const WalBlockHeader *block = NULL;
    uint64_t offset = r->pos;
    *out_passed = false;
    if (r->entered || r->end >= r->from.v) {
        return ST_OK;
    }
    TRY(segment_find_block(cx, &r->file, &offset, &block));
    if (block == NULL || block->start_lsn <= r->end || block->start_lsn > r->from.v) {
        return ST_OK;
    }
    if (warn) {
        log_line(r->wal->log, LOG_WARNING,
                 "the log is damaged in file \"%s\" at offset %llu, in a part that recovery does not need",
                 file_path(r->file.file), (unsigned long long)r->pos);
    }
    r->pos = offset;
    r->chain = block->chain;
    r->end = block->start_lsn;
    *out_passed = true;
    return ST_OK;
}

/* ---- records ---- */

static uint32_t padded(uint32_t n)
{
    return (n + 7u) & ~7u;
}

static Status bad_record(Ctx *cx, Lsn at)
{
    Status st = err_set(cx->err, ST_CORRUPTED, "the log record at %llu is corrupted", (unsigned long long)at.v);
    damage_hint(cx->err);
    return st;
}

/* Takes a record apart; every length is checked. */
static Status record_parse(Ctx *cx, const uint8_t *p, uint32_t total, Lsn lsn, WalRecord *rec)
{
    rec->lsn = lsn;
    rec->end.v = lsn.v + total;
    rec->type = p[4];
    rec->flags = p[5];
    rec->n_pages = p[6];
    rec->txn.v = load_u64(p + 8);
    rec->body_len = load_u32(p + 16);
    uint64_t at = RECORD_HEADER_BYTES + 16 * (uint64_t)rec->n_pages;
    if (rec->n_pages > WAL_PAGES_MAX || rec->type >= WAL_TYPES || at > total) {
        return bad_record(cx, lsn);
    }
    for (unsigned i = 0; i < rec->n_pages; i++) {
        const uint8_t *ref = p + RECORD_HEADER_BYTES + 16 * i;
        uint64_t word = load_u64(ref);
        WalPage *wp = &rec->pages[i];
        wp->id.v = word & ((UINT64_C(1) << 40) - 1);
        wp->redo = (uint8_t)(word >> 40);
        wp->flags = (uint8_t)(word >> 48);
        wp->len = load_u32(ref + 8);
        wp->data = p + at;
        if (wp->len > total || at + padded(wp->len) > total || wp->redo >= REDO_KINDS) {
            return bad_record(cx, lsn);
        }
        at += padded(wp->len);
    }
    rec->body = p + at;
    return rec->body_len > total || at + padded(rec->body_len) != total ? bad_record(cx, lsn) : ST_OK;
}

Status wal_record_parse(Ctx *cx, const uint8_t *bytes, size_t len, Lsn lsn, WalRecord *out_record)
{
    const uint32_t total = len >= RECORD_HEADER_BYTES ? load_u32(bytes) : 0;
    const bool fits = total >= RECORD_HEADER_BYTES && total <= len && total <= RECORD_BYTES_MAX;
    return fits ? record_parse(cx, bytes, total, lsn, out_record) : bad_record(cx, lsn);
}

Str wal_record_text(const WalRecord *rec)
{
    const size_t total = rec->end.v - rec->lsn.v;
    return (Str){(const char *)rec->body + padded(rec->body_len) - total, total};
}

/* Delivers the complete records of the accumulated stream. */
static Status deliver(Ctx *cx, Reader *r, WalScanFn fn, void *arg)
{
    size_t at = 0;
    Status st = ST_OK;
    WalRecord rec;
    while (st == ST_OK && r->acc.len - at >= RECORD_HEADER_BYTES) {
        const uint8_t *p = (const uint8_t *)r->acc.p + at;
        uint32_t total = load_u32(p);
        if (total < RECORD_HEADER_BYTES || (total & 7) != 0 || total > RECORD_BYTES_MAX) {
            return bad_record(cx, r->parsed);
        }
        if (r->acc.len - at < total) {
            break;
        }
        st = record_parse(cx, p, total, r->parsed, &rec);
        if (st == ST_OK) {
            st = fn(arg, cx, &rec);
        }
        if (st == ST_OK) {
            r->parsed.v += total;
            at += total;
        }
    }
    memmove(r->acc.p, r->acc.p + at, r->acc.len - at);
    r->acc.len -= at;
    return st;
}

/* A block goes on at `start`: what lies beyond is a dead tail, what lies before is delivered. */
static Status stream_cut(Ctx *cx, Reader *r, uint64_t start, WalScanFn fn, void *arg)
{
    if (r->parsed.v == r->from.v && start <= r->from.v) {
        /* All that was kept is dead: the wanted position is in this block or a later one. */
        r->acc.len = 0;
        r->entered = false;
        return ST_OK;
    }
    if (start < r->parsed.v) {
        return bad_record(cx, r->parsed);
    }
    r->acc.len = (size_t)(start - r->parsed.v);
    return deliver(cx, r, fn, arg);
}

/* The block has just been read. If it cannot be opened, that is an error and never the end of the log. */
static Status append_payload(Ctx *cx, Reader *r, const WalBlockHeader *block, uint64_t skip)
{
    if (!strbuf_reserve(&r->acc, block->payload_bytes)) {
        return ctx_nomem(cx, r->acc.len);
    }
    uint8_t *to = (uint8_t *)r->acc.p + r->acc.len;
    const Status st = wal_block_open(block, r->wal->keyring, to, cx->err);
    if (st == ST_CORRUPTED) {
        err_detail(cx->err, "The block is in file \"%s\" at offset %llu.", file_path(r->file.file),
                   (unsigned long long)(r->pos - wal_block_disk_bytes(block)));
        damage_hint(cx->err);
    }
    TRY(st);
    if (skip > 0) {
        memmove(to, to + skip, block->payload_bytes - skip);
    }
    r->acc.len += block->payload_bytes - skip;
    return ST_OK;
}

/* Adds a block's payload to the stream. */
static Status stream_add(Ctx *cx, Reader *r, const WalBlockHeader *block, WalScanFn fn, void *arg)
{
    const WalBlockHeader h = *block;
    if (h.start_lsn > r->end) {
        return bad_record(cx, (Lsn){r->end});
    }
    Status st = r->entered ? stream_cut(cx, r, h.start_lsn, fn, arg) : ST_OK;
    r->end = h.start_lsn + wal_block_stream_bytes(&h);
    if (st != ST_OK || r->end <= r->from.v || r->end == h.start_lsn) {
        return st;
    }
    /* Not entered yet: the block before ended at or before `from`, so this one starts there at the latest. */
    uint64_t skip = r->entered ? 0 : r->from.v - h.start_lsn;
    r->entered = true;
    return append_payload(cx, r, block, skip);
}

/* Reading goes on at the first block of the segment that is open. */
static void enter_segment(Reader *r)
{
    r->segment = r->file.number;
    r->pos = WAL_SEGMENT_HEADER_BYTES;
    r->chain = r->file.header.prev_chain;
}

/* Opens the segment in which `from` lies: the last started one whose first LSN is not above it. */
static Status find_segment(Ctx *cx, Reader *r, const SegmentNumbers *numbers)
{
    /* If there is none, it is the one before the oldest started segment, or else the one that was written last. */
    uint64_t lost = r->wal->marked.segment;
    for (size_t i = numbers->n; i-- > 0;) {
        TRY(segment_open(cx, &r->file, numbers->v[i]));
        if (r->file.state != SEGMENT_STARTED) {
            continue;
        }
        if (r->file.header.first_lsn <= r->from.v) {
            enter_segment(r);
            r->end = r->file.header.first_lsn;
            return ST_OK;
        }
        lost = numbers->v[i] - 1;
    }
    if (lost == 0) {
        lost = numbers->n > 0 ? numbers->v[0] : 1;
    }
    return wal_damaged(cx, &r->wal->files, (WalPlace){lost, 0}, "No segment holds the position from which recovery starts.");
}

static Status note_live(Ctx *cx, Wal *w, uint64_t number, uint64_t first_lsn)
{
    return VEC_PUSH(&w->live, ((WalLive){number, {first_lsn}})) ? ST_OK : ctx_nomem(cx, sizeof(WalLive));
}

/* Is the next segment the continuation of this one? */
static Status segment_advance(Ctx *cx, Reader *r, bool note, bool *out_more)
{
    TRY(segment_open(cx, &r->file, r->segment + 1));
    *out_more = r->file.state == SEGMENT_STARTED && r->file.header.prev_chain == r->chain;
    if (!*out_more) {
        return ST_OK;
    }
    enter_segment(r);
    return note ? note_live(cx, r->wal, r->segment, r->file.header.first_lsn) : ST_OK;
}

static Status scan_blocks(Ctx *cx, Reader *r, bool note, WalScanFn fn, void *arg)
{
    bool more = true;
    while (more) {
        const WalBlockHeader *block;
        TRY(block_next(cx, r, &block));
        if (block != NULL) {
            TRY(stream_add(cx, r, block, fn, arg));
            continue;
        }
        TRY(pass_unneeded_damage(cx, r, note, &more));
        TRY(more ? ST_OK : segment_advance(cx, r, note, &more));
    }
    return r->entered ? deliver(cx, r, fn, arg) : ST_OK;
}

/* The scan ended behind the last block: there the log goes on. */
static void set_append_place(Wal *w, const Reader *r)
{
    atomic_store_explicit(&w->segment, r->segment, memory_order_release);
    w->chain = r->chain;
    w->file_pos = r->pos;
}

Status wal_scan(Ctx *cx, Wal *w, Lsn from, WalScanFn fn, void *arg, bool find_end, Lsn *out_end)
{
    if (w->entries != NULL) {
        return entry_log_scan_records(cx, w->entries, from, fn, arg, out_end);
    }
    SegmentNumbers numbers = {.budget = w->files.budget};
    Reader r = {.wal = w, .from = from, .parsed = from};
    strbuf_init(&r.acc, w->files.budget);
    Status st = segment_reader_init(cx, &w->files, &r.file);
    if (st == ST_OK) {
        st = wal_list_segments(cx, &w->files, &numbers);
    }
    if (st == ST_OK) {
        st = find_segment(cx, &r, &numbers);
    }
    if (st == ST_OK && find_end) {
        st = note_live(cx, w, r.segment, r.end);
    }
    if (st == ST_OK) {
        st = scan_blocks(cx, &r, find_end, fn, arg);
    }
    if (st == ST_OK) {
        *out_end = r.entered || r.end > from.v ? r.parsed : (Lsn){r.end};
        if (find_end) {
            set_append_place(w, &r);
        }
    }
    segment_reader_done(&r.file);
    strbuf_done(&r.acc);
    VEC_DONE(&numbers);
    return st;
}

/* ---- going on at the end ---- */

/*
 * Is the file a whole prepared segment? Its size is not enough: a crash may have kept that and lost the allocation, so it is
 * allocated again, which is cheap where nothing is missing. A disk too full for that makes it a segment no more.
 */
static Status keep_prepared(Ctx *cx, Wal *w, const char *path, bool *out_keep)
{
    uint64_t size = 0;
    File *f;
    *out_keep = false;
    Status st = vfs_open(w->files.vfs, path, 0, cx->err, &f);
    if (st != ST_OK) {
        return st;
    }
    st = file_size(f, cx->err, &size);
    if (st == ST_OK && size == w->files.segment_bytes) {
        st = file_allocate(f, 0, size, cx->err);
        if (st == ST_OK) {
            st = file_sync(f, cx->err);
            *out_keep = st == ST_OK;
        } else if (st == ST_DISK_FULL) {
            err_clear(cx->err);
            st = ST_OK;
        }
    }
    file_close(f);
    return st;
}

/* Counts the segments prepared behind the current one; what does not fit the sequence is removed. */
static Status sort_out_segments(Ctx *cx, Wal *w, const SegmentNumbers *numbers)
{
    uint64_t current = atomic_load_explicit(&w->segment, memory_order_relaxed);
    uint64_t newest = current;
    char path[WAL_PATH_BYTES];
    for (size_t i = 0; i < numbers->n; i++) {
        if (numbers->v[i] == newest + 1) {
            bool keep = false;
            wal_segment_path(newest + 1, path);
            Status st = keep_prepared(cx, w, path, &keep);
            if (st != ST_OK) {
                return st;
            }
            newest += keep;
        }
    }
    /* From the highest down, each durably: a gap behind a full segment would look like damage to the next start. */
    for (size_t i = numbers->n; i-- > 0;) {
        const uint64_t n = numbers->v[i];
        if (n >= w->live.v[0].number && n <= newest) {
            continue;
        }
        wal_segment_path(n, path);
        Status st = vfs_unlink(w->files.vfs, path, cx->err);
        if (st == ST_OK && n > newest) {
            st = vfs_sync_dir(w->files.vfs, "wal", cx->err);
        }
        if (st != ST_OK) {
            return st;
        }
    }
    atomic_store_explicit(&w->newest_segment, newest, memory_order_relaxed); /* relaxed: there is one thread yet */
    return vfs_sync_dir(w->files.vfs, "wal", cx->err);
}

/* After a failed sync the page cache shows blocks that the disk may never get, unless they are written again. */
static Status rewrite_unmarked(Ctx *cx, Wal *w)
{
    const WalPlace end = wal_place(w);
    for (uint64_t at = w->marked.segment == end.segment ? w->marked.offset : 0, n; at < end.offset; at += n) {
        n = end.offset - at < WAL_BLOCK_MAX ? end.offset - at : WAL_BLOCK_MAX;
        TRY(file_read(w->file, w->block, n, at, cx->err));
        TRY(file_write(w->file, w->block, n, at, cx->err));
    }
    return ST_OK;
}

Status wal_start_append(Ctx *cx, Wal *w)
{
    SegmentNumbers numbers = {.budget = w->files.budget};
    char path[WAL_PATH_BYTES];
    if (w->entries != NULL) {
        return ST_OK; /* its owner has done this */
    }
    Status st = wal_list_segments(cx, &w->files, &numbers);
    if (st == ST_OK) {
        st = sort_out_segments(cx, w, &numbers);
    }
    VEC_DONE(&numbers);
    uint64_t current = atomic_load_explicit(&w->segment, memory_order_relaxed);
    if (st == ST_OK) {
        wal_segment_path(current, path);
        st = vfs_open(w->files.vfs, path, w->direct_io ? FILE_DIRECT : 0, cx->err, &w->file);
    }
    if (st == ST_OK && !file_is_direct(w->file)) {
        st = rewrite_unmarked(cx, w);
    }
    if (st == ST_OK) {
        /* A process that died may have written the end and not synced it: from here on it counts as durable. The segments before are (W5). */
        st = file_sync(w->file, cx->err);
    }
    if (st != ST_OK) {
        return st;
    }
    w->opened_at = wal_reserved_lsn(w).v;
    uint64_t prepared = atomic_load_explicit(&w->newest_segment, memory_order_relaxed) - current;
    atomic_store_explicit(&w->disk_bytes,
                          w->files.segment_bytes - w->file_pos +
                              prepared * (w->files.segment_bytes - WAL_SEGMENT_HEADER_BYTES),
                          memory_order_release);
    wal_assume_hole(w);
    return ST_OK;
}

Status wal_remove_all(Ctx *cx, const WalFiles *files)
{
    SegmentNumbers numbers = {.budget = files->budget};
    Status st = vfs_mkdir(files->vfs, "wal", cx->err);
    if (st == ST_OK) {
        st = wal_list_segments(cx, files, &numbers);
    }
    for (size_t i = 0; st == ST_OK && i < numbers.n; i++) {
        char path[WAL_PATH_BYTES];
        wal_segment_path(numbers.v[i], path);
        st = vfs_unlink(files->vfs, path, cx->err);
    }
    VEC_DONE(&numbers);
    return st;
}
