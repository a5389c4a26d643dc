/*
 * storage/entries/found.c: how a directory gets the log of a node, from a single server's log or as a base copy, and how it
 * becomes a single server's again.
 *
 * A conversion copies the single server's records into entries, in new segments behind its last one, because a base copy of the
 * first checkpoint needs them as entries. The state file exists from its beginning and says that it is under way, so a start
 * after a crash removes the new segments and copies again.
 */
#include "base/try.h"
#include "storage/archive/archive_file.h"
#include "storage/archive/archive_int.h"
#include "storage/entries/entry_int.h"
#include "storage/wal/wal_segment.h"

enum { FIRST_INDEX = 1, FIRST_TERM = 1 };

static void begin_state(EntryLog *log, EntryPosition base, uint64_t segment, const EntryMembers *members)
{
    EntryState *state = &log->state;
    memcpy(state->uuid, log->wal->files.uuid, sizeof state->uuid);
    state->vote = (EntryVote){.term = base.term};
    state->commit = base.index;
    state->base = base;
    state->base_place = (WalPlace){segment, WAL_SEGMENT_HEADER_BYTES};
    state->members = *members;
}

/* From the highest down, so that a crash leaves no gap. */
static Status remove_segments_from(Ctx *cx, EntryLog *log, uint64_t first)
{
    SegmentNumbers numbers = {.budget = log->budget};
    char path[WAL_PATH_BYTES];
    Status st = wal_list_segments(cx, &log->wal->files, &numbers);
    for (size_t i = numbers.n; st == ST_OK && i-- > 0 && numbers.v[i] >= first;) {
        wal_segment_path(numbers.v[i], path);
        st = vfs_unlink(log->vfs, path, cx->err);
    }
    VEC_DONE(&numbers);
    return st == ST_OK ? vfs_sync_dir(log->vfs, "wal", cx->err) : st;
}

/* ---- from a single server ---- */

typedef struct Collector {
    EntryLog *log;
    StrBuf data; /* of the next entry */
} Collector;

/* The new segments are begun only while the old ones are read: wal_scan would otherwise start in them. */
static Status begin_segments(Ctx *cx, EntryLog *log)
{
    const EntryState *state = &log->state;
    return log->wal->file == NULL ? wal_create(cx, log->wal, state->base_place.segment, state->base.end) : ST_OK;
}

static Status append_collected(Ctx *cx, Collector *c)
{
    const Entry entry = {index_last(&c->log->index) + 1, FIRST_TERM, ENTRY_NORMAL, strbuf_str(&c->data)};
    TRY(begin_segments(cx, c->log));
    TRY(c->data.len > 0 ? entry_log_append(cx, c->log, &entry, 1, entry.index) : ST_OK);
    strbuf_reset(&c->data);
    return ST_OK;
}

static Status collect_bytes(Ctx *cx, Collector *c, Lsn at, Str bytes)
{
    TRY(c->data.len > 0 && c->data.len + bytes.len > ENTRY_RECORDS_BYTES ? append_collected(cx, c) : ST_OK);
    if (c->data.len == 0) {
        strbuf_append(&c->data, &at.v, ENTRY_HEAD_BYTES);
    }
    strbuf_append(&c->data, bytes.p, bytes.len);
    return c->data.failed ? ctx_nomem(cx, c->data.len + bytes.len) : ST_OK;
}

/* WalScanFn */
static Status collect(void *arg, Ctx *cx, const WalRecord *rec)
{
    return collect_bytes(cx, arg, rec->lsn, wal_record_text(rec));
}

/* In a cluster the log says how far it is archived. The archive goes on at the base, which is early enough. */
static Status collect_archive_state(Ctx *cx, Collector *c, Lsn at)
{
    struct {
        uint8_t head[ENTRY_RECORD_BYTES_MIN];
        ArchiveState state;
    } record = {0};
    TRY(archive_state_read(cx, c->log->vfs, &record.state));
    if (record.state.next.segment == 0) {
        return ST_OK;
    }
    record.state.next = stream_place(c->log->state.base.end);
    store_u32(record.head, sizeof record);
    record.head[4] = WAL_ARCHIVED;
    store_u32(record.head + 16, sizeof record.state);
    return collect_bytes(cx, c, at, (Str){(const char *)&record, sizeof record});
}

Status entry_log_finish_conversion(Ctx *cx, EntryLog *log)
{
    EntryState *state = &log->state;
    Wal *w = log->wal;
    Collector c = {.log = log};
    Lsn end = LSN_NONE;
    log->index.base = state->base;
    log->commit = log->synced = state->base.index;
    log->recent_from = state->base.end;
    TRY(remove_segments_from(cx, log, state->base_place.segment));
    strbuf_init(&c.data, log->budget);
    Status st = wal_scan(cx, w, state->base.end, collect, &c, false, &end);
    st = st == ST_OK ? collect_archive_state(cx, &c, end) : st;
    st = st == ST_OK ? append_collected(cx, &c) : st;
    strbuf_done(&c.data);
    TRY(st);
    TRY(file_sync(w->file, cx->err));
    file_close(w->file);
    w->file = NULL;
    log->has_unsynced = false;
    state->commit = index_last(&log->index);
    state->converting = 0;
    TRY(state_file_write(cx, &log->state_file, state));
    return side_file_remove(cx, log->vfs, ARCHIVE_STATE_FILE);
}

static Status skip_record(void *arg, Ctx *cx, const WalRecord *rec)
{
    (void)arg, (void)cx, (void)rec;
    return ST_OK;
}

/* The LSN of the first block that a single server has not archived; LSN_MAX if there is none. */
static Status find_unarchived(Ctx *cx, EntryLog *log, WalPlace next, Lsn *out_lsn)
{
    SegmentReader r;
    const WalBlockHeader *block = NULL;
    Status st = segment_reader_init(cx, &log->wal->files, &r);
    st = st == ST_OK ? segment_open(cx, &r, next.segment) : st;
    if (st == ST_OK && r.state == SEGMENT_STARTED && next.offset != 0) {
        st = segment_block(cx, &r, next.offset, &block);
        st = st == ST_OK && block == NULL ? segment_open(cx, &r, next.segment + 1) : st;
    }
    out_lsn->v = block != NULL ? block->start_lsn : r.state == SEGMENT_STARTED ? r.header.first_lsn : LSN_MAX.v;
    segment_reader_done(&r);
    return st;
}

/* Lowers *io_from to what the archive still needs, if a record starts there. */
static Status include_unarchived(Ctx *cx, EntryLog *log, Lsn end, Lsn *io_from)
{
    ArchiveState archive = {0};
    Lsn unarchived = LSN_MAX, reached = LSN_NONE;
    TRY(archive_state_read(cx, log->vfs, &archive));
    TRY(archive.directory != 0 ? find_unarchived(cx, log, archive.next, &unarchived) : ST_OK);
    if (lsn_le(*io_from, unarchived)) {
        return ST_OK;
    }
    const Status st = wal_scan(cx, log->wal, unarchived, skip_record, NULL, false, &reached);
    TRY(st == ST_CORRUPTED ? ST_OK : st);
    err_clear(cx->err);
    if (st == ST_OK && reached.v == end.v) {
        *io_from = unarchived;
    } else {
        log_line(log->sink, LOG_WARNING, "log that was not archived is dropped; take a new backup");
    }
    return ST_OK;
}

static Status convert(Ctx *cx, EntryLog *log, const Control *control, const EntryMembers *members)
{
    Wal *w = log->wal;
    Lsn from = {control->redo_lsn};
    bool is_dissolved = false;
    Lsn end;
    TRY(entry_log_refuse_node(cx, log->vfs, control));
    TRY(vfs_exists(log->vfs, ENTRY_DISSOLVED_FILE, cx->err, &is_dissolved));
    TRY(wal_scan(cx, w, from, skip_record, NULL, true, &end));
    if (!control->clean || end.v != control->checkpoint_lsn || is_dissolved) {
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "the server of data directory \"%s\" was not stopped cleanly", vfs_root(log->vfs));
    }
    TRY(include_unarchived(cx, log, end, &from));
    begin_state(log, (EntryPosition){FIRST_INDEX, FIRST_TERM, from}, wal_place(w).segment + 1, members);
    log->state.members.index = FIRST_INDEX;
    log->state.converting = 1;
    w->live.n = 0;
    TRY(state_file_create(cx, log->vfs, &log->state));
    return entry_log_load(cx, log);
}

Status entry_log_convert(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const EntryLogConfig *config,
                         const EntryMembers *members)
{
    Control control = {0};
    EntryLog *entries = NULL;
    TRY(entry_log_new(cx, vfs, budget, log, config, &control, &entries));
    Status st = entry_log_open_keyring(cx, entries, config->master_keys);
    st = st == ST_OK ? convert(cx, entries, &control, members) : st;
    entry_log_close(entries);
    return st;
}

/* ---- from a base copy ---- */

static Status create(Ctx *cx, EntryLog *log, EntryPosition base, EntryVote vote, const EntryMembers *members)
{
    ASSERT(base.index >= FIRST_INDEX);
    begin_state(log, base, 1, members);
    log->state.vote = vote.term >= base.term ? vote : log->state.vote;
    TRY(remove_segments_from(cx, log, 0));
    TRY(wal_create(cx, log->wal, 1, base.end));
    return state_file_create(cx, log->vfs, &log->state);
}

Status entry_log_create(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, EntryPosition base, EntryVote vote,
                        const EntryMembers *members)
{
    const EntryLogConfig config = {.ring_bytes = 64 * 1024, .direct_io = true};
    Control control = {0};
    EntryLog *entries = NULL;
    TRY(entry_log_new(cx, vfs, budget, log, &config, &control, &entries));
    const Status st = create(cx, entries, base, vote, members);
    entry_log_close(entries);
    return st;
}

/* ---- back to a single server ---- */

/* What a torn write of several entries has left behind the end, a single server would take for a later flush. */
static Status erase_behind_end(Ctx *cx, EntryLog *log)
{
    const WalPlace end = wal_place(log->wal);
    TRY(remove_segments_from(cx, log, end.segment + 1));
    return entry_log_erase(cx, log, end, (WalPlace){end.segment, log->wal->files.segment_bytes});
}

static Status dissolve(Ctx *cx, EntryLog *log, const Control *control)
{
    bool has_state = false;
    TRY(entry_log_exists(log->vfs, cx->err, &has_state));
    Status st = has_state ? entry_log_load(cx, log) : entry_log_refuse_node(cx, log->vfs, control);
    if (st == ST_OK && !has_state) {
        return ST_OK;
    }
    if (st == ST_LOG_LOST) {
        log_error(log->sink, LOG_WARNING, cx->err, "reading the node's log");
    } else if (has_state || st != ST_OBJECT_NOT_IN_PREREQUISITE_STATE) {
        TRY(st == ST_OK ? erase_behind_end(cx, log) : st);
    }
    err_clear(cx->err);
    state_file_close(&log->state_file);
    TRY(side_file_write(cx, log->vfs, ENTRY_DISSOLVED_FILE, str_from("\n")));
    return side_file_remove(cx, log->vfs, ENTRY_STATE_FILE);
}

Status entry_log_dissolve(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const EntryLogConfig *config)
{
    Control control = {0};
    EntryLog *entries = NULL;
    TRY(entry_log_new(cx, vfs, budget, log, config, &control, &entries));
    Status st = entry_log_open_keyring(cx, entries, config->master_keys);
    st = st == ST_OK ? dissolve(cx, entries, &control) : st;
    entry_log_close(entries);
    return st;
}
