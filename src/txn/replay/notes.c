/*
 * txn/replay/notes.c: log records of the layers above.
 *
 * A note is u32 length, u32 kind and the bytes. A transaction keeps its notes one after another in Txn.notes, and the body of
 * WAL_TXN_NOTE is the note's offset there, as a u64, and the note. Replay appends a note only if the offset is the length of what
 * it has. So it does not matter where recovery begins, or how often checkpoints have logged the notes again.
 */
#include "txn/replay/replay_int.h"

enum { OFFSET_BYTES = 8, HEAD_BYTES = 8, BODY_BYTES_MAX = OFFSET_BYTES + HEAD_BYTES + REPLAY_NOTE_BYTES_MAX };

static ReplayNote note_at(const uint8_t *at, TxnId txn, Lsn end)
{
    return (ReplayNote){at[4], txn, end, {(const char *)at + HEAD_BYTES, load_u32(at)}};
}

bool txn_next_note(const Txn *t, size_t *io_cursor, ReplayNote *out_note)
{
    if (*io_cursor >= t->notes.n) {
        return false;
    }
    *out_note = note_at(t->notes.v + *io_cursor, t->id, LSN_NONE);
    *io_cursor += HEAD_BYTES + out_note->body.len;
    return true;
}

static Status make_room(Ctx *cx, Txn *t, size_t len)
{
    t->notes.budget = t->ts->budget;
    return VEC_RESERVE(&t->notes, HEAD_BYTES + len) ? ST_OK : txn_too_large(cx, HEAD_BYTES + len);
}

static void put_note(uint8_t *at, const ReplayNote *note)
{
    store_u32(at, (uint32_t)note->body.len);
    store_u32(at + 4, note->kind);
    if (note->body.len > 0) {
        memcpy(at + HEAD_BYTES, note->body.p, note->body.len);
    }
}

static void keep(Txn *t, const ReplayNote *note)
{
    put_note(t->notes.v + t->notes.n, note);
    t->notes.n += HEAD_BYTES + note->body.len;
}

/* ---- logging ---- */

static Status log_note(Ctx *cx, TxnSystem *ts, const ReplayNote *note, size_t offset, bool urgent, Lsn *out_end)
{
    uint8_t body[BODY_BYTES_MAX];
    StoreOp op;
    ASSERT(note->body.len <= REPLAY_NOTE_BYTES_MAX);
    const uint32_t len = (uint32_t)(OFFSET_BYTES + HEAD_BYTES + note->body.len);
    store_u64(body, offset);
    put_note(body + OFFSET_BYTES, note);
    TRY(op_begin(cx, ts->store, &(OpNeed){.wal_bytes = wal_record_bytes(0, len), .is_undo = urgent}, &op));
    const Lsn end = store_log(&op, WAL_TXN_NOTE, 0, note->txn, NULL, 0, body, len);
    op_end(&op);
    if (out_end != NULL) {
        *out_end = end;
    }
    return ST_OK;
}

Status txn_log_free_note(Ctx *cx, TxnSystem *ts, uint8_t kind, const void *body, size_t len, bool urgent, Lsn *out_end)
{
    if (ts->replayer == NULL) {
        if (out_end != NULL) {
            *out_end = LSN_NONE;
        }
        return ST_OK;
    }
    return log_note(cx, ts, &(ReplayNote){.kind = kind, .body = {body, len}}, 0, urgent, out_end);
}

Status txn_log_note(Ctx *cx, Txn *t, uint8_t kind, const void *body, size_t len)
{
    if (t->ts->replayer == NULL) {
        return ST_OK;
    }
    const bool read_only = t->read_only;
    t->read_only = false;
    Status st = txn_assign_id(cx, t);
    t->read_only = read_only;
    TRY(st);
    const ReplayNote note = {.kind = kind, .txn = t->id, .body = {body, len}};
    mutex_lock(&t->undo_mutex); /* a checkpoint logs the note again exactly if its record is there */
    st = make_room(cx, t, len);
    st = st == ST_OK ? log_note(cx, t->ts, &note, t->notes.n, t->prepared != NULL, NULL) : st;
    if (st == ST_OK) {
        keep(t, &note);
    }
    mutex_unlock(&t->undo_mutex);
    return st;
}

/* An empty list of further frees tells replay of the transaction, and of nothing else. */
Status txn_show_id(Ctx *cx, Txn *t)
{
    if (t->ts->replayer == NULL || t->id.v == 0) {
        return ST_OK;
    }
    if (t->last_lsn.v == 0 && t->id_logged.v == 0) {
        mutex_lock(&t->undo_mutex); /* not between the pieces of a checkpoint */
        const Status st = log_record(cx, t->ts, false, WAL_TXN_PENDING, 0, t->id, NULL, 0);
        mutex_unlock(&t->undo_mutex);
        TRY(st);
        t->id_logged = wal_end(t->ts->store);
    }
    t->id_logged = t->id_logged.v != 0 ? t->id_logged : t->last_lsn;
    txn_raise_gate(t, t->id_logged);
    return ST_OK;
}

Status notes_log_again(Ctx *cx, Txn *t)
{
    ReplayNote note;
    for (size_t offset = 0, next = 0; txn_next_note(t, &next, &note); offset = next) {
        TRY(log_note(cx, t->ts, &note, offset, true, NULL));
    }
    return ST_OK;
}

/* ---- replay ---- */

Status note_replay(Ctx *cx, TxnSystem *ts, const WalRecord *rec, ReplayNote *out_note, bool *out_is_new)
{
    Txn *t;
    if (rec->body_len < OFFSET_BYTES + HEAD_BYTES || rec->body_len > BODY_BYTES_MAX ||
        load_u32(rec->body + OFFSET_BYTES) != rec->body_len - OFFSET_BYTES - HEAD_BYTES) {
        return recover_bad_record(cx, rec);
    }
    *out_note = note_at(rec->body + OFFSET_BYTES, rec->txn, rec->end);
    *out_is_new = rec->txn.v == 0;
    if (!recover_may_lose(ts, rec->txn)) {
        return ST_OK;
    }
    TRY(recover_txn(cx, ts, rec->txn, &t));
    if (load_u64(rec->body) == t->notes.n) {
        TRY(make_room(cx, t, out_note->body.len));
        keep(t, out_note);
        *out_is_new = true;
    }
    return ST_OK;
}

Status note_recover(void *ts, Ctx *cx, const WalRecord *rec)
{
    const ReplayHooks *hooks = &((TxnSystem *)ts)->replayer->hooks;
    ReplayNote note = {0};
    bool is_new = false;
    TRY(note_replay(cx, ts, rec, &note, &is_new));
    return rec->txn.v == 0 && hooks->recovered != NULL ? hooks->recovered(hooks->arg, cx, &note) : ST_OK;
}
