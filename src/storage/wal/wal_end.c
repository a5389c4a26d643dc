/*
 * storage/wal/wal_end.c: telling the end of the log from damage in the middle of it.
 *
 * Both look alike to the reader: the next block is not valid. A power cut can only tear the last flush, which was never
 * acknowledged. So the place is damage if anything proves that the log had been synced beyond it:
 *
 *   - the durable mark in the control file (marks.c);
 *   - a later segment that was started (W5), or a gap in the numbers right after a full segment (W4);
 *   - a later flush: only the last block of a flush is short, and the next flush starts after the sync;
 *   - a page in the data file or the doublewrite area with a higher LSN (S3).
 *
 * What stays undetected is damage to the last two flushes before a power cut, if the durable mark had not reached the
 * disk either (it is synced once a second) and no page that they changed had been written.
 */
#include <stdio.h>

#include "base/try.h"
#include "storage/entries/entry_int.h"
#include "storage/wal/wal_segment.h"

enum { PROOF_BYTES = 160 };

typedef struct EndCheck {
    Store *store;
    SegmentReader reader;
    SegmentNumbers numbers;
    WalPlace stop;           /* where the next block would be */
    Lsn end;                 /* of the last whole record */
    char proof[PROOF_BYTES]; /* a sentence; empty while nothing is proven */
} EndCheck;

static bool segment_is_full(const EndCheck *c)
{
    return c->stop.offset == c->store->config.wal_segment_bytes;
}

static void look_at_marks(EndCheck *c)
{
    const Store *s = c->store;
    const WalPlace mark = s->wal->marked;
    char path[WAL_PATH_BYTES];
    if (mark.segment > c->stop.segment || (mark.segment == c->stop.segment && mark.offset > c->stop.offset)) {
        wal_segment_path(mark.segment, path);
        (void)snprintf(c->proof, sizeof c->proof, "The log had been synced up to offset %llu of \"%s\".",
                       (unsigned long long)mark.offset, path);
    } else if (c->end.v < s->control.checkpoint_lsn) {
        (void)snprintf(c->proof, sizeof c->proof, "The log ends at LSN %llu, before the last checkpoint at %llu.",
                       (unsigned long long)c->end.v, (unsigned long long)s->control.checkpoint_lsn);
    } else if (lsn_lt(c->end, s->marks.log_reached)) {
        (void)snprintf(c->proof, sizeof c->proof, "The log ends at LSN %llu, but pages were written up to LSN %llu.",
                       (unsigned long long)c->end.v, (unsigned long long)s->marks.log_reached.v);
    }
}

static Status look_at_later_segments(Ctx *cx, EndCheck *c)
{
    char path[WAL_PATH_BYTES];
    bool first = true;
    for (size_t i = 0; i < c->numbers.n && c->proof[0] == '\0'; i++) {
        const uint64_t number = c->numbers.v[i];
        if (number <= c->stop.segment) {
            continue;
        }
        TRY(segment_open(cx, &c->reader, number));
        wal_segment_path(number, path);
        if (c->reader.state == SEGMENT_STARTED) {
            (void)snprintf(c->proof, sizeof c->proof, "The log goes on in \"%s\".", path);
        } else if (first && segment_is_full(c) && number != c->stop.segment + 1) {
            (void)snprintf(c->proof, sizeof c->proof, "The segment before it is full, and \"%s\" exists.", path);
        }
        first = false;
    }
    return ST_OK;
}

/* A flush fills each block but its last, as far as the segment has room. */
static bool ends_flush(const EndCheck *c, const WalBlockHeader *block, uint64_t offset)
{
    const uint64_t bytes = wal_block_used_bytes(block);
    return bytes < WAL_BLOCK_MAX && offset + bytes < c->store->config.wal_segment_bytes;
}

/* A recycled segment has valid blocks too, with older LSNs. Newer ones must also fit the distance in the file. */
static bool is_beyond_end(const EndCheck *c, const WalBlockHeader *block, uint64_t distance)
{
    return block->start_lsn >= c->end.v && block->start_lsn - c->end.v <= distance + WAL_BLOCK_MAX;
}

static Status look_for_later_flush(Ctx *cx, EndCheck *c, WalPlace from)
{
    const WalBlockHeader *block;
    uint64_t offset = from.offset;
    TRY(segment_open(cx, &c->reader, from.segment));
    TRY(segment_find_block(cx, &c->reader, &offset, &block));
    while (block != NULL) {
        const bool candidate = ends_flush(c, block, offset) && is_beyond_end(c, block, offset - from.offset);
        const uint64_t checksum = block->checksum;
        offset += wal_block_disk_bytes(block);
        TRY(segment_find_block(cx, &c->reader, &offset, &block));
        if (candidate && block != NULL && block->chain == checksum) {
            (void)snprintf(c->proof, sizeof c->proof,
                           "Valid blocks follow that had been synced, up to offset %llu at least.",
                           (unsigned long long)offset);
            break;
        }
    }
    return ST_OK;
}

static Status find_proof(Ctx *cx, EndCheck *c)
{
    const Control *control = &c->store->control;
    look_at_marks(c);
    TRY(wal_list_segments(cx, &c->store->wal->files, &c->numbers));
    TRY(look_at_later_segments(cx, c));
    /* Nothing was written after a clean stop. A new store counts as clean too, until its first checkpoint. */
    const bool stopped_here = control->clean && c->end.v == control->checkpoint_lsn && c->end.v != LSN_FIRST;
    if (c->proof[0] != '\0' || stopped_here) {
        return ST_OK;
    }
    return look_for_later_flush(cx, c, segment_is_full(c) ? (WalPlace){c->stop.segment + 1, 0} : c->stop);
}

Status wal_verify_end(Ctx *cx, Store *s, Lsn end)
{
    if (s->wal->entries != NULL) {
        return entry_log_verify_recovery_end(cx, s, end);
    }
    EndCheck c = {.store = s, .numbers = {.budget = s->budget}, .stop = wal_place(s->wal), .end = end};
    Status st = segment_reader_init(cx, &s->wal->files, &c.reader);
    if (st == ST_OK) {
        st = find_proof(cx, &c);
    }
    segment_reader_done(&c.reader);
    VEC_DONE(&c.numbers);
    if (st != ST_OK || c.proof[0] == '\0') {
        return st;
    }
    return wal_damaged(cx, &s->wal->files, segment_is_full(&c) ? (WalPlace){c.stop.segment + 1, 0} : c.stop, c.proof);
}
