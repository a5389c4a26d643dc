/*
 * storage/entries/scan.c: reading the log at a start: its entries, its end, and whether something is lost.
 *
 * The log ends at the first block that is not the valid successor of the one before. A power cut tears only what was written
 * since the last sync, of which no other node has been told. So the place is damage if anything proves a later sync:
 *
 *   - the mark, or the commit index, in the state file;
 *   - a later segment that was started (W5);
 *   - a valid block further on that has WAL_BLOCK_AFTER_SYNC and a higher index than the last entry.
 *
 * What stays undetected is damage to the entries of the last sync before a power cut, if the mark had not reached the disk
 * either. Raft's owner notices that when a leader commits beyond the log.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/entries/entry_int.h"
#include "storage/wal/wal_segment.h"

typedef struct Scan {
    EntryLog *log;
    SegmentReader file;
    SegmentNumbers numbers;
    WalPlace at; /* of the next block */
    uint64_t chain;
    bool knows_chain;    /* not before the first block, if that lies in the middle of a segment */
    Lsn reached;         /* the end of the last block */
    WalPlace unfinished; /* the first block of an entry that goes on; segment 0 = none */
    uint64_t commit;
} Scan;

static Status enter_segment(Ctx *cx, Scan *scan, uint64_t offset)
{
    const WalSegmentHeader *header = &scan->file.header;
    scan->at = (WalPlace){header->number, offset};
    scan->chain = header->prev_chain;
    scan->knows_chain = offset == WAL_SEGMENT_HEADER_BYTES;
    const WalLive live = {header->number, {header->first_lsn}};
    return VEC_PUSH(&scan->log->wal->live, live) ? ST_OK : ctx_nomem(cx, sizeof live);
}

static Status take_block(Ctx *cx, Scan *scan, const WalBlockHeader *block)
{
    EntryIndex *x = &scan->log->index;
    const EntryPosition last = index_position(x, index_last(x));
    if (block->index != last.index + 1 || block->term < last.term || block->start_lsn != scan->reached.v) {
        return entry_log_lost(cx, scan->at, "The block does not continue the entry before it.");
    }
    const WalPlace first = scan->unfinished.segment != 0 ? scan->unfinished : scan->at;
    scan->chain = block->checksum;
    scan->knows_chain = true;
    scan->reached.v += wal_block_stream_bytes(block);
    scan->at.offset += wal_block_disk_bytes(block);
    scan->unfinished = (block->flags & WAL_BLOCK_GOES_ON) != 0 ? first : (WalPlace){0};
    if (scan->unfinished.segment != 0) {
        return ST_OK;
    }
    if (!index_reserve(x, 1)) {
        return ctx_nomem(cx, x->slots.n * sizeof(EntrySlot));
    }
    index_push(x, block->term, slot_make(first, scan->reached, (block->flags & WAL_BLOCK_MEMBERS) != 0));
    scan->commit = MAX(block->commit_index, scan->commit);
    return ST_OK;
}

static Status take_blocks(Ctx *cx, Scan *scan)
{
    const WalPlace base = scan->log->state.base_place;
    TRY(segment_open(cx, &scan->file, base.segment));
    if (scan->file.state != SEGMENT_STARTED) {
        return entry_log_lost(cx, (WalPlace){base.segment, 0}, "The log begins in this segment.");
    }
    TRY(enter_segment(cx, scan, base.offset));
    for (;;) {
        const WalBlockHeader *block = NULL;
        TRY(segment_block(cx, &scan->file, scan->at.offset, &block));
        if (block != NULL && (block->chain == scan->chain || !scan->knows_chain)) {
            TRY(take_block(cx, scan, block));
            continue;
        }
        TRY(segment_open(cx, &scan->file, scan->at.segment + 1));
        if (scan->file.state != SEGMENT_STARTED || scan->file.header.prev_chain != scan->chain) {
            return ST_OK;
        }
        TRY(enter_segment(cx, scan, WAL_SEGMENT_HEADER_BYTES));
    }
}

/* ---- is this the end? ---- */

static Status refuse_later_segment(Ctx *cx, Scan *scan, WalPlace stop)
{
    TRY(wal_list_segments(cx, &scan->log->wal->files, &scan->numbers));
    for (size_t i = scan->numbers.n; i-- > 0 && scan->numbers.v[i] > scan->at.segment;) {
        TRY(segment_open(cx, &scan->file, scan->numbers.v[i]));
        if (scan->file.state == SEGMENT_STARTED) {
            return entry_log_lost(cx, stop, "The log goes on in a later segment.");
        }
    }
    return ST_OK;
}

/* The blocks that a recycled segment still has are of entries before the base, and those that were cut off are erased (L5). */
static Status refuse_later_sync(Ctx *cx, Scan *scan, WalPlace stop)
{
    const WalBlockHeader *block = NULL;
    uint64_t offset = stop.offset;
    TRY(segment_open(cx, &scan->file, stop.segment));
    TRY(segment_find_block(cx, &scan->file, &offset, &block));
    while (block != NULL) {
        if ((block->flags & WAL_BLOCK_AFTER_SYNC) != 0 && block->index > index_last(&scan->log->index)) {
            return entry_log_lost(cx, stop, "Valid blocks follow that were written after it had been synced.");
        }
        offset += wal_block_disk_bytes(block);
        TRY(segment_find_block(cx, &scan->file, &offset, &block));
    }
    return ST_OK;
}

static Status verify_end(Ctx *cx, Scan *scan, uint64_t mark)
{
    const EntryLog *log = scan->log;
    const bool is_full = scan->at.offset == log->wal->files.segment_bytes;
    const WalPlace stop = is_full ? (WalPlace){scan->at.segment + 1, 0} : scan->at;
    if (mark > index_last(&log->index) || log->state.commit > index_last(&log->index)) {
        return entry_log_lost(cx, stop, "The log had been synced beyond this place.");
    }
    TRY(refuse_later_segment(cx, scan, stop));
    return refuse_later_sync(cx, scan, stop);
}

static Status go_on_at_end(Ctx *cx, const Scan *scan)
{
    EntryLog *log = scan->log;
    Wal *w = log->wal;
    const uint64_t last = index_last(&log->index);
    atomic_store_explicit(&w->segment, scan->at.segment, memory_order_release);
    w->file_pos = scan->at.offset;
    w->chain = scan->chain;
    TRY(wal_start_append(cx, w));
    log->synced = last;
    log->commit = scan->commit;
    log->written = scan->at;
    log->recent_from = index_end(&log->index, last);
    ASSERT(log->commit >= log->index.base.index && log->commit <= last);
    if (scan->unfinished.segment == 0) {
        return ST_OK;
    }
    mutex_lock(&w->flush_mutex);
    const Status st = entry_log_cut_locked(cx, log, last, scan->unfinished);
    mutex_unlock(&w->flush_mutex);
    return st;
}

Status entry_log_scan(Ctx *cx, EntryLog *log, uint64_t mark)
{
    Scan scan = {
        .log = log, .numbers = {.budget = log->budget}, .reached = log->state.base.end, .commit = log->state.commit};
    log->index.base = log->state.base;
    log->index.slots.n = log->index.terms.n = log->wal->live.n = 0;
    Status st = segment_reader_init(cx, &log->wal->files, &scan.file);
    st = st == ST_OK ? take_blocks(cx, &scan) : st;
    st = st == ST_OK ? verify_end(cx, &scan, mark) : st;
    st = st == ST_OK ? go_on_at_end(cx, &scan) : st;
    segment_reader_done(&scan.file);
    VEC_DONE(&scan.numbers);
    return st;
}
