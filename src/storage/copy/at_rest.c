/*
 * storage/copy/at_rest.c: see at_rest.h.
 */
#include "storage/copy/at_rest.h"

#include "base/try.h"
#include "storage/control.h"
#include "storage/entries/entry_int.h"

StoreFormats store_formats(void)
{
    return (StoreFormats){STORE_FORMAT_OLDEST, STORE_FORMAT};
}

Status store_control_at_rest(Ctx *cx, Vfs *vfs, StrBuf *control, Lsn *out_redo)
{
    char slot[CONTROL_SLOT_BYTES] = {0};
    Control newest = {0};
    File *file = NULL;
    TRY(vfs_open(vfs, "control", FILE_READONLY, cx->err, &file));
    const Status st = control_load(cx, file, &newest);
    file_close(file);
    TRY(st);
    memcpy(slot, &newest, sizeof newest);
    strbuf_reset(control);
    strbuf_append(control, slot, sizeof slot);
    strbuf_append(control, slot, sizeof slot);
    TRY(control->failed ? ctx_nomem(cx, 2 * sizeof slot) : ST_OK);
    out_redo->v = newest.redo_lsn;
    return ST_OK;
}

Status entry_log_stored_vote(Ctx *cx, Vfs *vfs, EntryVote *out_vote)
{
    StateFile file = {0};
    EntryState state;
    uint64_t mark = 0;
    const Status st = state_file_open(cx, vfs, &file, &state, &mark);
    state_file_close(&file);
    if (st == ST_OK) {
        *out_vote = state.vote;
    }
    return st;
}
