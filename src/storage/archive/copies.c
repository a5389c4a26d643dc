/*
 * storage/archive/copies.c: a copy of a data directory, made by `cp` or a snapshot, begins a history of its own.
 *
 * Otherwise it would archive other records under the names of its original. The file "archive.owner" says where the
 * directory was when it archived, which reveals most copies before they write. A snapshot on another machine can look
 * the same. Then the server that finds the other's WAL in the archive takes itself for the copy.
 *
 * The new history begins where the archived WAL ends, since only that much is known to be common to both.
 */
#include "storage/archive/copies.h"

#include "base/try.h"
#include "storage/archive/archive_int.h"
#include "storage/archive/directory_place.h"
#include "storage/archive/side_file.h"
#include "storage/archive/text.h"

#define OWNER_FILE "archive.owner"

/* Sets *io_start to the start of the first block from `state` on, if there is one before `limit`. */
static Status find_next_block(Ctx *cx, BlockReader *reader, ArchiveState state, WalPlace limit, Lsn *io_start)
{
    for (WalPlace at = state.next; place_before(at, limit); at = (WalPlace){at.segment + 1, 0}) {
        const uint64_t end = at.segment == limit.segment ? limit.offset : reader->store->config.wal_segment_bytes;
        bool started = false;
        Block block = {0};
        TRY(block_reader_open(cx, reader, at.segment, &started));
        if (started) {
            TRY(block_reader_get(cx, reader, at.offset != 0 ? at.offset : WAL_SEGMENT_HEADER_BYTES, end, &block));
        }
        if (block.bytes != NULL && block.chain == (at.offset != 0 ? state.chain : reader->header.prev_chain)) {
            *io_start = block.start;
            break;
        }
    }
    return ST_OK;
}

static Status find_fork(Ctx *cx, Store *s, Lsn *out_fork, WalPlace *out_place)
{
    const ArchiveState state = s->retention->archive;
    BlockReader reader;
    mutex_lock(&s->wal->flush_mutex); /* between flushes the two agree */
    const WalPlace limit = wal_place(s->wal);
    *out_fork = wal_durable(s);
    mutex_unlock(&s->wal->flush_mutex);
    *out_place = state.next.segment != 0 ? state.next : limit;
    if (state.next.segment == 0) {
        return ST_OK;
    }
    Status st = block_reader_init(cx, s, &reader);
    if (st == ST_OK) {
        st = find_next_block(cx, &reader, state, limit, out_fork);
    }
    block_reader_done(&reader);
    return st;
}

Status copy_begin_history(Ctx *cx, Store *s, const char *reason)
{
    char parent[HISTORY_TEXT_BYTES], own[HISTORY_TEXT_BYTES];
    const uint64_t segment = s->retention->archive.next.segment;
    Lsn fork = LSN_NONE;
    WalPlace place = {0};
    ASSERT(s->wal->entries == NULL);
    history_id_text(store_history(s), parent);
    TRY(find_fork(cx, s, &fork, &place));
    TRY(history_fork_copy(cx, s, fork, place));
    history_id_text(store_history(s), own);
    log_line(s->log, LOG_WARNING, "%s; history %s begins at %s of history %s", reason, own, position_text(fork).text,
             parent);
    return segment != 0 ? archive_state_save(cx, s, (ArchiveState){.next = {segment, 0}}) : ST_OK;
}

/* A damaged file gives a place that no directory has. */
static Status read_owner(Ctx *cx, Store *s, DirectoryPlace *out_place)
{
    StrBuf bytes;
    strbuf_init(&bytes, cx->budget);
    const Status st = side_file_read(cx, s->vfs, OWNER_FILE, &bytes);
    *out_place = (DirectoryPlace){0};
    if (st == ST_OK && bytes.len == sizeof *out_place) {
        memcpy(out_place, bytes.p, sizeof *out_place);
    }
    strbuf_done(&bytes);
    return st;
}

typedef enum Owner { OWNER_NONE, OWNER_SELF, OWNER_OTHER } Owner;

static Status find_owner(Ctx *cx, Store *s, Owner *out_owner)
{
    DirectoryPlace recorded = {0}, present = {0};
    bool exists = false;
    TRY(vfs_exists(s->vfs, OWNER_FILE, cx->err, &exists));
    if (exists) {
        TRY(read_owner(cx, s, &recorded));
        TRY(directory_place(s->vfs, cx->err, &present));
    }
    *out_owner = !exists ? OWNER_NONE : directory_place_is_same(&recorded, &present) ? OWNER_SELF : OWNER_OTHER;
    return ST_OK;
}

Status copy_check_directory(Ctx *cx, Store *s)
{
    Owner owner = OWNER_NONE;
    TRY(find_owner(cx, s, &owner));
    if (owner != OWNER_OTHER) {
        return ST_OK;
    }
    TRY(copy_begin_history(cx, s, "this data directory is a copy of one that has archived its log"));
    return side_file_remove(cx, s->vfs, OWNER_FILE);
}

bool copy_record_directory(Ctx *cx, Store *s)
{
    DirectoryPlace present = {0};
    mutex_lock(&s->retention->mutex); /* in a node, several threads may get here */
    const bool is_recorded =
        directory_place(s->vfs, cx->err, &present) == ST_OK &&
        side_file_write(cx, s->vfs, OWNER_FILE, (Str){(const char *)&present, sizeof present}) == ST_OK;
    mutex_unlock(&s->retention->mutex);
    err_clear(cx->err);
    return is_recorded;
}

Status copy_check_node(Ctx *cx, Store *s)
{
    Owner owner = OWNER_SELF;
    if (s->wal->entries != NULL) {
        TRY(find_owner(cx, s, &owner));
    }
    if (owner == OWNER_NONE) {
        (void)copy_record_directory(cx, s); /* the next call tries again */
    }
    if (owner != OWNER_OTHER) {
        return ST_OK;
    }
    const Status st =
        err_set(cx->err, ST_OBJECT_IN_USE,
                "directory \"%s\" is a copy, and its original may use the same archive and backups", vfs_root(s->vfs));
    err_hint(cx->err, "If it replaces the original, remove its file \"" OWNER_FILE
                      "\". Otherwise first set another archive_directory and backup_directory.");
    return st;
}
