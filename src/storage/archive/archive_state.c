/*
 * storage/archive/archive_state.c: how far the log is archived: the one hold on the log that outlasts a restart.
 *
 * The store obeys the file whoever opens it, so that a tool which does not archive leaves no gap. The file is smaller
 * than a sector and is rewritten in place, which needs no free space: a stuck archive may have filled the disk.
 */
#include "base/try.h"
#include "storage/archive/archive_int.h"
#include "storage/archive/history_fork.h"
#include "storage/archive/side_file.h"
#include "storage/wal/kept_log.h"

static uint64_t checksum_of(const ArchiveState *state)
{
    return wal_hash(state, offsetof(ArchiveState, checksum));
}

static void adopt(Store *s, const ArchiveState *state)
{
    s->retention->archive = *state;
    atomic_store(&s->retention->archive_segment, state->next.segment);
}

static Status rewrite(Ctx *cx, Store *s, const ArchiveState *state)
{
    File *file;
    TRY(vfs_open(s->vfs, ARCHIVE_STATE_FILE, 0, cx->err, &file));
    Status st = file_write(file, state, sizeof *state, 0, cx->err);
    st = st == ST_OK ? file_sync(file, cx->err) : st;
    file_close(file);
    return st;
}

Status archive_state_save(Ctx *cx, Store *s, ArchiveState state)
{
    bool exists = false;
    state.history = store_history(s);
    state.checksum = checksum_of(&state);
    if (s->wal->entries != NULL) {
        return archive_state_log(cx, s, &state);
    }
    TRY(s->retention->archive.history.v != 0 ? vfs_exists(s->vfs, ARCHIVE_STATE_FILE, cx->err, &exists) : ST_OK);
    TRY(exists ? rewrite(cx, s, &state)
               : side_file_write(cx, s->vfs, ARCHIVE_STATE_FILE, (Str){(const char *)&state, sizeof state}));
    adopt(s, &state);
    return ST_OK;
}

Status archive_state_begin(Ctx *cx, Store *s)
{
    const WalPlace oldest =
        s->wal->entries != NULL ? archive_state_hold_all(s) : (WalPlace){holds_keep_for_archive(s), 0};
    return archive_state_save(cx, s, (ArchiveState){.next = oldest});
}

Status archive_state_remove(Ctx *cx, Store *s)
{
    if (s->wal->entries != NULL) {
        TRY(archive_state_log(cx, s, &(ArchiveState){0}));
    } else {
        TRY(side_file_remove(cx, s->vfs, ARCHIVE_STATE_FILE));
        adopt(s, &(ArchiveState){0});
    }
    backup_status_set_archive(s, (ArchiveStatus){0});
    wal_release_kept(s, UINT64_MAX);
    return ST_OK;
}

void archive_hint_if_stuck(Store *s, Error *err)
{
    if (s->retention != NULL && atomic_load(&s->retention->archive_fails)) {
        err_hint(err, "The log is kept because archiving fails. The server's log says why.");
    }
}

/* ---- at the start ---- */

Status archive_state_read(Ctx *cx, Vfs *directory, ArchiveState *out_state)
{
    ArchiveState state = {0};
    StrBuf bytes;
    bool exists = false;
    TRY(vfs_exists(directory, ARCHIVE_STATE_FILE, cx->err, &exists));
    strbuf_init(&bytes, cx->budget);
    const Status st = exists ? side_file_read(cx, directory, ARCHIVE_STATE_FILE, &bytes) : ST_OK;
    if (st == ST_OK && bytes.len == sizeof state) {
        memcpy(&state, bytes.p, sizeof state);
    }
    strbuf_done(&bytes);
    *out_state = state.checksum == checksum_of(&state) ? state : (ArchiveState){0};
    return st;
}

/* A state that is damaged holds all the log that there is. That of another history holds nothing. */
static Status read_state(Ctx *cx, Store *s, ArchiveState *out_state)
{
    const Status st = archive_state_read(cx, s->vfs, out_state);
    if (st == ST_OK && out_state->history.v == 0) {
        log_line(s->log, LOG_WARNING, "file \"" ARCHIVE_STATE_FILE "\" is damaged; all log is archived again");
        *out_state = (ArchiveState){.next = {1, 0}};
    } else if (out_state->history.v != store_history(s).v) {
        const bool is_of_original = store_continues_history(s, out_state->history); /* after a crash in copies.c */
        *out_state = (ArchiveState){.next.segment = is_of_original ? out_state->next.segment : 0};
    }
    return st;
}

Status archive_state_load(Ctx *cx, Store *s)
{
    ArchiveState state = {0};
    bool exists = false;
    if (s->wal->entries != NULL) { /* it comes with the log */
        return ST_OK;
    }
    TRY(vfs_exists(s->vfs, ARCHIVE_STATE_FILE, cx->err, &exists));
    TRY(exists ? read_state(cx, s, &state) : ST_OK);
    if (state.next.segment == 0) {
        return ST_OK;
    }
    const Status st = wal_list_older_segments(cx, s, state.next.segment, LSN_NONE);
    if (st == ST_OK && state.next.segment < s->wal->live.v[0].number) {
        if (state.history.v != 0) {
            log_line(s->log, LOG_WARNING, "log that was not archived is missing; take a new backup");
        }
        state.next = (WalPlace){s->wal->live.v[0].number, 0};
    }
    adopt(s, &state);
    return st;
}
