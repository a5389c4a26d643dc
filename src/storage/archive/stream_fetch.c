/*
 * storage/archive/stream_fetch.c: continuing the log of a backup by LSN, where a cluster has written the backup or the archive.
 *
 * The blocks of the archive then do not fit the places and the chain of the backup's log. Each is opened, cut to the part that is
 * new, and written as a new block. The histories are taken in the order of the lineage, each up to the fork of the next.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/archive/fetch.h"
#include "storage/archive/text.h"

enum {
    STEP_BYTES = 64 << 20,
    /* After a crash a single server's log goes back by less than this, the longest record. */
    DEAD_TAIL_BYTES_MAX = 64 << 20,
};

static Lsn fork_of_next(const Fetch *f)
{
    return lineage_leaves_at(&f->store->retention->lineage, f->by_lsn.history);
}

bool fetch_needs_lsns(const Fetch *f, size_t first_history)
{
    const Lineage *lineage = &f->store->retention->lineage;
    for (size_t i = f->entries.n; i-- > 0 && place_is_stream(f->entries.v[i].place);) { /* they are sorted last */
        const size_t at = lineage_find(lineage, f->entries.v[i].history);
        if (at >= first_history && at < lineage->entries.n) {
            return true;
        }
    }
    return f->store->control.term != 0;
}

static Status gap_before(Ctx *cx, const Fetch *f, const ArchiveEntry *entry)
{
    return err_set(cx->err, ST_CORRUPTED, "the archive is incomplete: log is missing between %s and file \"%s\"",
                   position_text(f->tail.end).text, archive_name(entry).text);
}

/* ---- blocks ---- */

static Status write_blocks(Ctx *cx, Fetch *f, Lsn start, Str payload)
{
    const Store *s = f->store;
    const uint32_t key_id = keyring_current(s->keyring);
    WalBlockHeader *made = (WalBlockHeader *)(void *)f->by_lsn.made;
    while (payload.len > 0) {
        if (f->tail.place.offset == s->config.wal_segment_bytes) {
            TRY(fetch_start_segment(cx, f, &(Block){.start = start, .chain = f->tail.chain}));
        }
        *made = (WalBlockHeader){
            .magic = key_id != 0 ? WAL_SEALED_MAGIC : WAL_BLOCK_MAGIC, .start_lsn = start.v, .chain = f->tail.chain};
        const uint64_t room = s->config.wal_segment_bytes - f->tail.place.offset;
        const size_t most = MIN(room, WAL_BLOCK_MAX) - wal_block_head_bytes(made);
        const size_t len = MIN(payload.len, most);
        made->payload_bytes = (uint32_t)len;
        memcpy(f->by_lsn.made + wal_block_head_bytes(made), payload.p, len);
        wal_block_finish(made, s->keyring, key_id);
        const Block block = block_parse(f->by_lsn.made, WAL_BLOCK_MAX);
        TRY(fetch_append(cx, f, &block));
        start = block.end;
        payload = (Str){payload.p + len, payload.len - len};
    }
    return ST_OK;
}

/* A cluster's blocks may repeat what the log has. A single server's that start earlier cut off a dead tail. */
static Status take_block(Ctx *cx, Fetch *f, const ArchiveEntry *entry, const Block *block)
{
    LsnFetch *by = &f->by_lsn;
    const bool is_stream = place_is_stream(entry->place);
    if (lsn_lt(f->tail.end, block->start) && lsn_lt(f->tail.end, fork_of_next(f))) {
        return gap_before(cx, f, entry);
    }
    if (!is_stream && by->awaits_fork && lsn_lt(block->start, by->junction)) {
        return ST_OK; /* a copy of the parent's block, which goes on beyond the fork */
    }
    const Lsn from = lsn_max(block->start, is_stream ? f->tail.end : by->junction);
    const Lsn to = lsn_min(block->end, fork_of_next(f));
    if (lsn_le(to, from)) {
        f->tail.end = lsn_min(f->tail.end, from);
        return ST_OK;
    }
    by->awaits_fork = false;
    memcpy(by->made, block->bytes, block->len); /* blocks in a file are not aligned */
    TRY(wal_block_open((const WalBlockHeader *)(void *)by->made, f->store->keyring, by->opened, cx->err));
    return write_blocks(cx, f, from, (Str){(const char *)by->opened + (from.v - block->start.v), to.v - from.v});
}

/* ---- files ---- */

static Status take_blocks(Ctx *cx, Fetch *f, const ArchiveEntry *entry)
{
    LsnFetch *by = &f->by_lsn;
    WalPlace place = entry->place;
    for (size_t at = 0; at < f->blocks.len;) {
        const Block block = block_parse((uint8_t *)f->blocks.p + at, f->blocks.len - at);
        if (place_is_stream(place) || !place_before(place, by->source)) { /* files may overlap */
            if (!place_is_stream(place) && by->source_chain != 0 && block.chain != by->source_chain) {
                return gap_before(cx, f, entry);
            }
            by->source_chain = block.checksum;
            TRY(take_block(cx, f, entry, &block));
        }
        at += block.len;
        place.offset += block.padded_len;
    }
    return ST_OK;
}

/* A file of a single server whose header is damaged is passed over: if it was needed, the next one shows the gap. */
static Status is_needed(Ctx *cx, Fetch *f, const ArchiveEntry *entry, bool *out_needed)
{
    ArchiveHeader header = {0};
    const Lsn fork = fork_of_next(f);
    if (place_is_stream(entry->place)) {
        *out_needed = entry->last > f->tail.end.v && lsn_lt(f->tail.end, fork);
        return ST_OK;
    }
    const Status st = archive_header_read(cx, f->archive, entry, &header);
    if (st == ST_CORRUPTED) {
        err_clear(cx->err);
    } else {
        TRY(st);
    }
    const bool is_far_beyond = lsn_lt(fork, header.start) && header.start.v - fork.v > DEAD_TAIL_BYTES_MAX;
    *out_needed = st == ST_OK && !is_far_beyond &&
                  (lsn_lt(f->by_lsn.junction, header.end) || lsn_lt(f->by_lsn.junction, f->tail.end));
    return ST_OK;
}

static Status take_file(Ctx *cx, Fetch *f, const ArchiveEntry *entry, uint64_t *io_taken)
{
    const Store *s = f->store;
    ArchiveHeader header;
    bool needed = false;
    TRY(is_needed(cx, f, entry, &needed));
    if (needed) {
        TRY(archive_file_read(cx, f->archive, entry, &header, &f->blocks));
        if (memcmp(header.uuid, s->control.uuid, sizeof header.uuid) != 0) {
            return err_set(cx->err, ST_CORRUPTED, "archive file \"%s\" belongs to another data directory",
                           archive_name(entry).text);
        }
        TRY(take_blocks(cx, f, entry));
        *io_taken += f->blocks.len;
        if (entry->history.v == store_history(s).v && header.complete_us != 0) { /* B7 of restore.c */
            f->complete_us = header.complete_us;
        }
    }
    if (place_before(f->by_lsn.source, archive_entry_end(entry))) {
        f->by_lsn.source = archive_entry_end(entry);
        f->by_lsn.source_chain = needed ? header.last_checksum : 0;
    }
    return ST_OK;
}

/* The marks tell whether the newest files are missing, and how long the server was idle since. */
static Status reach_end(Ctx *cx, Fetch *f)
{
    for (size_t i = 0; i < f->entries.n; i++) {
        const ArchiveEntry *mark = &f->entries.v[i];
        if (mark->kind != ARCHIVE_MARK || mark->history.v != store_history(f->store).v) {
            continue;
        }
        if (place_is_stream(mark->place) ? f->tail.end.v < mark->place.offset
                                         : place_before(f->by_lsn.source, mark->place)) {
            return gap_before(cx, f, mark);
        }
        f->complete_us = MAX((int64_t)mark->last, f->complete_us);
    }
    return ST_END;
}

Status fetch_by_lsn(Ctx *cx, Fetch *f)
{
    const Lineage *lineage = &f->store->retention->lineage;
    LsnFetch *by = &f->by_lsn;
    for (uint64_t taken = 0;;) {
        for (; f->next < f->entries.n; f->next++) {
            const ArchiveEntry *entry = &f->entries.v[f->next];
            if (taken >= STEP_BYTES) {
                return ST_OK;
            }
            if (entry->kind == ARCHIVE_LOG && entry->history.v == lineage->entries.v[by->history].id.v) {
                TRY(take_file(cx, f, entry, &taken));
            }
        }
        if (by->history + 1 == lineage->entries.n) {
            return reach_end(cx, f);
        }
        const HistoryEntry *child = &lineage->entries.v[by->history + 1];
        if (lsn_lt(f->tail.end, child->fork)) {
            return gap_before(cx, f, &(ArchiveEntry){.kind = ARCHIVE_LINEAGE, .history = child->id});
        }
        by->history++;
        by->junction = child->fork;
        by->awaits_fork = true;
        by->source = (WalPlace){0};
        by->source_chain = f->next = 0;
    }
}
