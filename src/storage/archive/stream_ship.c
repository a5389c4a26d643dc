/*
 * storage/archive/stream_ship.c: archiving the log of a cluster.
 *
 * Replicas agree on LSNs and records, and on nothing else: each has its own blocks at its own places. So the leader makes new
 * blocks of the committed records, and names their files by LSN. A leader that follows it goes on from the last position that
 * was logged as archived, so files can overlap.
 */
#include <stdio.h>

#include "base/minmax.h"
#include "base/try.h"
#include "s3/location.h"
#include "storage/archive/shipper_int.h"
#include "storage/entries/entry_int.h"

enum { PAYLOAD_BYTES = WAL_BLOCK_MAX - WAL_BLOCK_HEADER_BYTES - sizeof(Seal) };

typedef struct Packer {
    Round *round;
    EntryReader *reader;
    WalBlockHeader *block; /* WAL_BLOCK_MAX bytes */
} Packer;

static Lsn limit_of(const Round *r)
{
    return (Lsn){r->limit.offset};
}

/* Fills the next block from as many entries as it takes. */
static Status pack_block(Ctx *cx, Packer *p, uint64_t chain)
{
    const Round *r = p->round;
    WalBlockHeader *block = p->block;
    const Lsn start = entry_reader_position(p->reader);
    const uint64_t left = limit_of(r).v - start.v, wanted = MIN(left, PAYLOAD_BYTES);
    *block = (WalBlockHeader){
        .magic = r->key_id != 0 ? WAL_SEALED_MAGIC : WAL_BLOCK_MAGIC, .start_lsn = start.v, .chain = chain};
    while (block->payload_bytes < wanted) {
        Str bytes = {0};
        TRY(entry_reader_bytes(cx, p->reader, wanted - block->payload_bytes, &bytes));
        memcpy((uint8_t *)block + wal_block_used_bytes(block), bytes.p, bytes.len);
        block->payload_bytes += (uint32_t)bytes.len;
    }
    wal_block_finish(block, r->store->keyring, r->key_id);
    return ST_OK;
}

static Status pack_file(Ctx *cx, Packer *p, ArchiveHeader *out_header)
{
    Round *r = p->round;
    const Lsn start = entry_reader_position(p->reader);
    ArchiveHeader h = {.history = store_history(r->store),
                       .place = stream_place(start),
                       .start = start,
                       .end = start,
                       .compressed = r->key_id == 0};
    memcpy(h.uuid, r->store->control.uuid, sizeof h.uuid);
    r->blocks.len = 0;
    while (lsn_lt(h.end, limit_of(r)) && r->blocks.len + WAL_BLOCK_MAX <= ARCHIVE_BLOCKS_BYTES_MAX) {
        TRY(pack_block(cx, p, h.last_checksum));
        h.last_checksum = p->block->checksum;
        h.end = entry_reader_position(p->reader);
        strbuf_append(&r->blocks, p->block, wal_block_used_bytes(p->block));
        TRY(r->blocks.failed ? ctx_nomem(cx, r->blocks.len) : ST_OK);
    }
    h.complete_us = lsn_lt(h.end, limit_of(r)) ? 0 : r->complete_us;
    *out_header = h;
    return ST_OK;
}

Status stream_put(Ctx *cx, Round *r, Str content)
{
    const ArchiveName name = archive_name(&r->shipper->current);
    char own[SIDE_FILE_NAME_BYTES];
    bool exists = false;
    TRY(vfs_exists(r->archive, name.text, cx->err, &exists));
    if (!exists && location_is_bucket(r->archive)) {
        return side_file_write(cx, r->archive, name.text, content);
    }
    if (!exists) { /* under a name of its own: a deposed leader may be writing the same file */
        (void)snprintf(own, sizeof own, "term-%llx",
                       (unsigned long long)entry_log_term_of_store(r->store->wal->entries));
        TRY(side_file_write(cx, r->archive, own, content));
        TRY(vfs_rename(r->archive, own, name.text, cx->err));
    }
    return vfs_sync_dir(r->archive, "", cx->err);
}

static Status ship_files(Ctx *cx, Packer *p, ArchiveState state)
{
    Round *r = p->round;
    while (place_before(state.next, r->limit)) {
        ArchiveHeader header = {0};
        TRY(ctx_poll(cx));
        TRY(pack_file(cx, p, &header));
        r->shipper->current = (ArchiveEntry){ARCHIVE_LOG, header.history, header.place, header.end.v};
        state.next = stream_place(header.end);
        TRY(archive_file_encode(cx, &header, strbuf_str(&r->blocks), &r->content));
        TRY(stream_put(cx, r, strbuf_str(&r->content)));
        TRY(round_finish_file(cx, r, state));
    }
    return ST_OK;
}

Status stream_ship(Ctx *cx, Round *r)
{
    Store *s = r->store;
    ArchiveState state = s->retention->archive;
    const Lsn oldest = entry_log_bounds(s->wal->entries).base.end;
    if (!r->shipper->is_asked && archive_state_is_idle(s, limit_of(r))) {
        return ST_OK;
    }
    if (state.next.offset < oldest.v) {
        log_line(s->log, LOG_WARNING, "log that was not archived is missing; take a new backup");
        state.next = stream_place(oldest);
    }
    Packer p = {.round = r, .block = vmem_alloc(s->budget, WAL_BLOCK_MAX)};
    if (p.block == NULL) {
        return ctx_nomem(cx, WAL_BLOCK_MAX);
    }
    Status st = entry_reader_open(cx, s->wal->entries, (Lsn){state.next.offset}, &p.reader);
    st = st == ST_OK ? ship_files(cx, &p, state) : st;
    entry_reader_close(p.reader);
    vmem_free(s->budget, p.block, WAL_BLOCK_MAX);
    return st;
}
