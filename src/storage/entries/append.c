/*
 * storage/entries/append.c: writing entries as blocks, and syncing them.
 *
 * An entry begins with a new block, and takes as many as it needs, also across segments. The blocks of one call share the
 * log's buffer, so that a follower writes many small entries at once. Whatever can be refused (disk space, memory, entries that
 * do not fit the log) is settled before the first change.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/entries/entry_int.h"

typedef struct Append {
    EntryLog *log;
    const Entry *entries;
    size_t n;
    uint64_t commit;
    EntryPosition before; /* the entry that the first one follows */
    WalPlace cut;         /* of the first block to be cut off; segment 0 = none */
    Lsn at;               /* of the next block */
    uint32_t buffered;    /* bytes in wal->block that end at wal->file_pos */
} Append;

static bool has_records(const Entry *entry)
{
    return entry->kind == ENTRY_NORMAL && entry->data.len > 0;
}

static Str payload_of(const Entry *entry)
{
    const Str data = entry->data;
    return has_records(entry) ? (Str){data.p + ENTRY_HEAD_BYTES, data.len - ENTRY_HEAD_BYTES} : data;
}

/* ---- before the first change ---- */

static Status refuse(Ctx *cx, const Entry *entry, const char *why)
{
    return err_set(cx->err, ST_PROTOCOL_VIOLATION, "entry %llu of term %llu does not fit the log: %s",
                   (unsigned long long)entry->index, (unsigned long long)entry->term, why);
}

static bool is_whole_records(Str records)
{
    size_t at = 0;
    while (records.len - at >= ENTRY_RECORD_BYTES_MIN) {
        const uint32_t total = load_u32(records.p + at);
        if (total < ENTRY_RECORD_BYTES_MIN || total % 8 != 0 || total > records.len - at) {
            return false;
        }
        at += total;
    }
    return at == records.len;
}

static Status check_entries(Ctx *cx, const Append *a)
{
    EntryPosition last = a->before;
    for (const Entry *entry = a->entries; entry < a->entries + a->n; entry++) {
        if (entry->index != last.index + 1 || entry->term < last.term) {
            return refuse(cx, entry, "it does not follow the entry before it");
        }
        if (has_records(entry)) {
            if (entry->data.len <= ENTRY_HEAD_BYTES || !is_whole_records(payload_of(entry))) {
                return refuse(cx, entry, "it does not consist of whole records");
            }
            if (load_u64(entry->data.p) != last.end.v) { /* L1 */
                return refuse(cx, entry, "it does not start where the entry before it ends");
            }
            last.end.v += payload_of(entry).len;
        }
        last.index = entry->index;
        last.term = entry->term;
    }
    return ST_OK;
}

static Status find_predecessor_locked(Ctx *cx, Append *a)
{
    EntryIndex *x = &a->log->index;
    const Entry *first = a->entries;
    if (first->index <= a->log->commit) { /* L4 */
        return refuse(cx, first, "it would replace a committed entry");
    }
    if (first->index > index_last(x) + 1) {
        return refuse(cx, first, "entries before it are missing");
    }
    a->before = index_position(x, first->index - 1);
    a->at = a->before.end;
    a->cut = first->index <= index_last(x) ? slot_place(index_slot(x, first->index)) : (WalPlace){0};
    return index_reserve(x, a->n) && VEC_RESERVE(&a->log->appending, a->n) ? ST_OK
                                                                           : ctx_nomem(cx, a->n * sizeof(EntrySlot));
}

static Status check(Ctx *cx, Append *a)
{
    TRY(entry_log_state(a->log, cx->err));
    a->log->appending.n = 0;
    mutex_lock(&a->log->mutex);
    const Status st = find_predecessor_locked(cx, a);
    mutex_unlock(&a->log->mutex);
    return st == ST_OK ? check_entries(cx, a) : st;
}

static void note_full_disk(EntryLog *log)
{
    atomic_store_explicit(&log->wal->space_wanted, true, memory_order_release); /* a leader's store then checkpoints */
    mutex_lock(&log->mutex);
    log->disk_was_full = true;
    cond_signal(&log->recycler_cond);
    mutex_unlock(&log->mutex);
}

/* The caller holds flush_mutex, so no spare segment is withdrawn afterwards. */
static Status make_room_locked(Ctx *cx, const Append *a)
{
    Wal *w = a->log->wal;
    uint64_t needed = 0;
    for (size_t i = 0; i < a->n; i++) {
        const uint64_t len = payload_of(&a->entries[i]).len;
        needed +=
            len + len / 8 + UINT64_C(2) * WAL_BLOCK_ALIGN; /* with headers and padding, in the smallest segments */
    }
    for (unsigned ahead = 1; atomic_load_explicit(&w->disk_bytes, memory_order_acquire) < needed; ahead++) {
        const Status st = wal_prepare_segments(cx, w, ahead);
        if (st == ST_DISK_FULL) {
            note_full_disk(a->log);
        }
        TRY(st);
    }
    mutex_lock(&w->segment_mutex);
    const bool room = VEC_RESERVE(&w->live, needed / (w->files.segment_bytes - WAL_SEGMENT_HEADER_BYTES) + 2);
    mutex_unlock(&w->segment_mutex);
    return room ? ST_OK : ctx_nomem(cx, sizeof(WalLive));
}

/* ---- blocks ---- */

static Status write_buffered(Ctx *cx, Append *a)
{
    Wal *w = a->log->wal;
    const uint32_t bytes = a->buffered;
    if (bytes == 0) {
        return ST_OK;
    }
    a->buffered = 0;
    count_own(&w->writes, 1);
    atomic_fetch_sub_explicit(&w->disk_bytes, bytes, memory_order_acq_rel);
    return file_write(w->file, w->block, bytes, w->file_pos - bytes, cx->err);
}

static Status leave_full_segment(Ctx *cx, Append *a)
{
    Wal *w = a->log->wal;
    if (w->file_pos < w->files.segment_bytes) {
        return ST_OK;
    }
    TRY(write_buffered(cx, a));
    a->log->has_unsynced = true; /* the new segment's header */
    return wal_next_segment_locked(cx, w, a->at.v);
}

/* Makes a block of as much of *io_rest as fits, and takes that from it. */
static Status put_block(Ctx *cx, Append *a, const Entry *entry, uint32_t flags, Str *io_rest)
{
    EntryLog *log = a->log;
    Wal *w = log->wal;
    const uint32_t key_id = keyring_current(log->keyring);
    WalBlockHeader h = {.magic = key_id != 0 ? WAL_SEALED_MAGIC : WAL_BLOCK_MAGIC,
                        .start_lsn = a->at.v,
                        .chain = w->chain,
                        .term = entry->term,
                        .index = entry->index,
                        .commit_index = MIN(a->commit, entry->index),
                        .incarnation = w->incarnation};
    const uint64_t room = w->files.segment_bytes - w->file_pos;
    const uint64_t most = MIN(room, WAL_BLOCK_MAX) - wal_block_head_bytes(&h);
    h.payload_bytes = (uint32_t)MIN(io_rest->len, most);
    h.flags = flags | (h.payload_bytes < io_rest->len ? WAL_BLOCK_GOES_ON : 0) |
              (log->has_unsynced ? 0 : WAL_BLOCK_AFTER_SYNC);
    TRY(a->buffered + wal_block_disk_bytes(&h) > wal_write_bytes_max(w) ? write_buffered(cx, a) : ST_OK);
    WalBlockHeader *block = (WalBlockHeader *)(void *)(w->block + a->buffered);
    *block = h;
    if (h.payload_bytes > 0) {
        memcpy((uint8_t *)block + wal_block_head_bytes(&h), io_rest->p, h.payload_bytes);
        *io_rest = (Str){io_rest->p + h.payload_bytes, io_rest->len - h.payload_bytes};
    }
    wal_block_finish(block, log->keyring, key_id);
    w->chain = block->checksum;
    w->file_pos += wal_block_disk_bytes(&h);
    a->buffered += wal_block_disk_bytes(&h);
    a->at.v += wal_block_stream_bytes(&h);
    log->has_unsynced = true;
    return ST_OK;
}

static Status put_entry(Ctx *cx, Append *a, const Entry *entry)
{
    EntryLog *log = a->log;
    const uint32_t flags = entry->kind == ENTRY_MEMBERS ? WAL_BLOCK_MEMBERS : 0;
    Str rest = payload_of(entry);
    TRY(leave_full_segment(cx, a));
    const WalPlace first = wal_place(log->wal);
    TRY(put_block(cx, a, entry, flags, &rest));
    while (rest.len > 0) {
        TRY(leave_full_segment(cx, a));
        TRY(put_block(cx, a, entry, flags, &rest));
    }
    log->appending.v[log->appending.n++] = slot_make(first, a->at, entry->kind == ENTRY_MEMBERS);
    return ST_OK;
}

/* ---- showing them ---- */

static void keep_recent_locked(EntryLog *log, Str records, Lsn end)
{
    const uint64_t size = log->recent_bytes;
    const size_t len = MIN(records.len, size);
    const char *from = records.p + records.len - len;
    const size_t offset = (end.v - len) & (size - 1);
    const size_t first = MIN(len, size - offset);
    memcpy(log->recent + offset, from, first);
    memcpy(log->recent, from + first, len - first);
    if (end.v - log->recent_from.v > size) {
        log->recent_from.v = end.v - size;
    }
}

static void show(const Append *a)
{
    EntryLog *log = a->log;
    const WalPlace written = wal_place(log->wal);
    mutex_lock(&log->mutex);
    for (size_t i = 0; i < a->n; i++) {
        const Entry *entry = &a->entries[i];
        index_push(&log->index, entry->term, log->appending.v[i]);
        if (!has_records(entry)) {
            continue;
        }
        keep_recent_locked(log, payload_of(entry), log->appending.v[i].end);
        if (entry->term == log->lead_term) {
            /* Release: the ring below may be overwritten now. */
            atomic_store_explicit(&log->wal->written, log->appending.v[i].end.v, memory_order_release);
        }
    }
    if (written.segment != log->written.segment) {
        cond_signal(&log->recycler_cond); /* it prepares the next but one */
    }
    log->written = written;
    mutex_unlock(&log->mutex);
}

static Status write_locked(Ctx *cx, Append *a)
{
    TRY(a->cut.segment != 0 ? entry_log_cut_locked(cx, a->log, a->before.index, a->cut) : ST_OK);
    for (size_t i = 0; i < a->n; i++) {
        TRY(put_entry(cx, a, &a->entries[i]));
    }
    TRY(write_buffered(cx, a));
    show(a);
    return ST_OK;
}

Status entry_log_append(Ctx *cx, EntryLog *log, const Entry *entries, size_t n, uint64_t commit)
{
    Append a = {.log = log, .entries = entries, .n = n, .commit = commit};
    if (n == 0) {
        return entry_log_state(log, cx->err);
    }
    TRY(check(cx, &a));
    entry_log_end_term(log, entries[n - 1].term - 1); /* L3 */
    mutex_lock(&log->wal->flush_mutex);
    const Status room = make_room_locked(cx, &a);
    const Status st = room == ST_OK ? write_locked(cx, &a) : room;
    mutex_unlock(&log->wal->flush_mutex);
    return st == ST_OK || room == ST_DISK_FULL || room == ST_OUT_OF_MEMORY ? st : entry_log_fail(cx, log);
}

/* ---- syncing ---- */

/* Before readers and the store learn of it. No mutex: only the calling thread changes the two indexes. */
static void mark_readable(EntryLog *log, uint64_t commit, uint64_t synced)
{
    const uint64_t readable = MIN(commit, synced);
    if (readable > MIN(log->commit, log->synced)) {
        state_file_mark_readable(&log->state_file, readable);
    }
}

static Status sync_locked(Ctx *cx, EntryLog *log, uint64_t last)
{
    TRY(entry_log_state(log,
                        cx->err)); /* after a sync that failed, the next may succeed without having saved anything */
    SYNC_POINT("wal.before_sync");
    TRY(file_sync(log->wal->file, cx->err));
    count_own(&log->wal->syncs, 1);
    log->has_unsynced = false;
    if (state_file_mark(&log->state_file, last, cx->err) != ST_OK) {
        err_clear(cx->err); /* an older mark is no lie, and the next write of the state reports a bad file */
    }
    return ST_OK;
}

Status entry_log_sync(Ctx *cx, EntryLog *log)
{
    mutex_lock(&log->mutex);
    const uint64_t last = index_last(&log->index);
    const bool is_synced = log->synced == last;
    mutex_unlock(&log->mutex);
    if (is_synced) {
        return entry_log_state(log, cx->err);
    }
    mutex_lock(&log->wal->flush_mutex);
    const Status st = sync_locked(cx, log, last);
    mutex_unlock(&log->wal->flush_mutex);
    if (st != ST_OK) {
        return entry_log_fail(cx, log);
    }
    mark_readable(log, log->commit, last);
    mutex_lock(&log->mutex);
    const bool rises = log->commit > log->synced;
    log->synced = last;
    if (rises) {
        entry_log_publish_and_unlock(log);
    } else {
        mutex_unlock(&log->mutex);
    }
    return ST_OK;
}

void entry_log_commit(EntryLog *log, uint64_t commit)
{
    mark_readable(log, commit, log->synced);
    mutex_lock(&log->mutex);
    const uint64_t last = index_last(&log->index), before = readable_locked(log);
    if (commit > log->commit) {
        log->commit = MIN(commit, last);
    }
    if (readable_locked(log) > before) {
        entry_log_publish_and_unlock(log);
    } else {
        mutex_unlock(&log->mutex);
    }
}

/* ---- leaving a segment early ---- */

static Status switch_locked(Ctx *cx, EntryLog *log)
{
    TRY(entry_log_state(log, cx->err));
    TRY(wal_next_segment_locked(cx, log->wal, entry_log_bounds(log).last.end.v));
    return file_sync(log->wal->file, cx->err);
}

Status entry_log_switch_segment(Ctx *cx, EntryLog *log)
{
    mutex_lock(&log->wal->flush_mutex);
    const Status st = switch_locked(cx, log);
    if (st != ST_OK && st != ST_RETRY) {
        entry_log_note_failure(log, cx->err); /* before the Raft thread syncs again */
    }
    mutex_unlock(&log->wal->flush_mutex);
    return st == ST_OK ? ST_OK : st == ST_RETRY ? cx->err->status : entry_log_fail(cx, log);
}
