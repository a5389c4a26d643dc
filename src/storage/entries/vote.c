/*
 * storage/entries/vote.c: storing term, vote and members, and the failure of the log.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/entries/entry_int.h"

/* ---- failure ---- */

Status entry_log_state(EntryLog *log, Error *err)
{
    mutex_lock(&log->mutex);
    const Status st = log->failed ? log->error.status : ST_OK;
    if (st != ST_OK && err != NULL && err->status == ST_OK) {
        err_copy(err, &log->error);
    }
    mutex_unlock(&log->mutex);
    return st;
}

void entry_log_note_failure(EntryLog *log, const Error *err)
{
    mutex_lock(&log->mutex);
    const bool is_first = !log->failed;
    if (is_first) {
        /* Never the status of the cause, which may be one that invites another attempt. */
        (void)err_set(&log->error, ST_IO_ERROR, "the log cannot be written: %s",
                      err->message != NULL ? err->message : status_text(err->status));
        log->failed = true;
    }
    mutex_unlock(&log->mutex);
    if (is_first) {
        log_error(log->sink, LOG_PANIC, err, "writing the log; this replica stops");
    }
}

Status entry_log_fail(Ctx *cx, EntryLog *log)
{
    entry_log_note_failure(log, cx->err);
    entry_log_stop_store(log, WAL_WRITE_FAILED, &log->error);
    err_clear(cx->err);
    return entry_log_state(log, cx->err);
}

/* ---- the state ---- */

Status entry_log_save_locked(Ctx *cx, EntryLog *log)
{
    TRY(entry_log_state(log, cx->err));
    mutex_lock(&log->mutex);
    const uint64_t readable = readable_locked(log);
    mutex_unlock(&log->mutex);
    log->state.commit = MAX(readable, log->state.commit);
    const Status st = state_file_write(cx, &log->state_file, &log->state);
    if (st != ST_OK) {
        entry_log_note_failure(log, cx->err); /* another write would put the one good slot at risk */
    }
    return st;
}

static Status save_and_unlock(Ctx *cx, EntryLog *log)
{
    const Status st = entry_log_save_locked(cx, log);
    mutex_unlock(&log->state_mutex);
    return st == ST_OK ? ST_OK : entry_log_fail(cx, log);
}

EntryVote entry_log_vote(EntryLog *log)
{
    mutex_lock(&log->mutex);
    const EntryVote vote = log->state.vote;
    mutex_unlock(&log->mutex);
    return vote;
}

Status entry_log_set_vote(Ctx *cx, EntryLog *log, EntryVote vote)
{
    const EntryVote before = entry_log_vote(log);
    ASSERT(vote.term >= before.term);
    if (vote.term == before.term && vote.vote == before.vote) {
        return entry_log_state(log, cx->err);
    }
    if (vote.term > before.term) {
        entry_log_end_term(log, vote.term - 1);
    }
    mutex_lock(&log->state_mutex);
    mutex_lock(&log->mutex);
    log->state.vote = vote;
    mutex_unlock(&log->mutex);
    return save_and_unlock(cx, log);
}

static size_t members_bytes(const EntryMembers *members)
{
    ASSERT(members->n <= ENTRY_MEMBERS_MAX);
    return offsetof(EntryMembers, v) + members->n * sizeof(EntryMember);
}

void entry_log_members(EntryLog *log, EntryMembers *out_members)
{
    memset(out_members, 0, sizeof *out_members);
    mutex_lock(&log->mutex);
    memcpy(out_members, &log->state.members, members_bytes(&log->state.members));
    mutex_unlock(&log->mutex);
}

Status entry_log_set_members(Ctx *cx, EntryLog *log, const EntryMembers *members)
{
    mutex_lock(&log->state_mutex);
    if (memcmp(members, &log->state.members, members_bytes(members)) == 0) {
        mutex_unlock(&log->state_mutex);
        return entry_log_state(log, cx->err);
    }
    mutex_lock(&log->mutex);
    memcpy(&log->state.members, members, members_bytes(members));
    mutex_unlock(&log->mutex);
    return save_and_unlock(cx, log);
}
