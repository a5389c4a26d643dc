/*
 * session/replica/notes.c: what a leader logs so that its followers lock and forget what it does. apply.c is the other side.
 *
 * A lock tag in a note has its kind (1 byte) and its three fields (8 bytes each, little-endian).
 */
#include "base/minmax.h"
#include "base/testing/planted.h"
#include "session/replica/replica_int.h"
#include "txn/prepared/prepared.h"

enum { TAG_FIELDS = 3, TAG_NOTE_BYTES = 1 + 8 * TAG_FIELDS };
STATIC_ASSERT(REPLAY_NOTE_BYTES_MAX % sizeof(uint64_t) == 0, "a note has whole keys");

static void write_tag(const LockTag *tag, uint8_t out[TAG_NOTE_BYTES])
{
    out[0] = (uint8_t)tag->kind;
    for (size_t i = 0; i < TAG_FIELDS; i++) {
        store_u64(out + 1 + 8 * i, tag->field[i]);
    }
}

bool replica_read_tag(Str body, LockTag *out_tag)
{
    if (body.len != TAG_NOTE_BYTES || (body.p[0] != LOCK_KIND_TABLE && body.p[0] != LOCK_KIND_OBJECT)) {
        return false;
    }
    *out_tag = (LockTag){.kind = (LockKind)body.p[0]};
    for (size_t i = 0; i < TAG_FIELDS; i++) {
        out_tag->field[i] = load_u64(body.p + 1 + 8 * i);
    }
    return true;
}

Status replica_note_exclusive(Ctx *cx, Txn *t, const LockTag *tag)
{
    uint8_t body[TAG_NOTE_BYTES];
    write_tag(tag, body);
    return txn_log_note(cx, t, NOTE_EXCLUSIVE, body, sizeof body);
}

Status replica_note_barrier(Ctx *cx, TxnSystem *ts, const LockTag *table)
{
    uint8_t body[TAG_NOTE_BYTES];
    write_tag(table, body);
    return txn_log_free_note(cx, ts, NOTE_BARRIER, body, sizeof body, false, NULL);
}

/* A transaction without an id has no commit record, and has changed nothing. */
Status replica_note_keys(void *arg, Ctx *cx, Txn *t, Str keys)
{
    (void)arg;
    for (size_t at = 0; at < keys.len && txn_id(t).v != 0 && !PLANTED("no_invalidate"); at += REPLAY_NOTE_BYTES_MAX) {
        const size_t left = keys.len - at;
        TRY(txn_log_note(cx, t, NOTE_INVALIDATE, keys.p + at, MIN(left, REPLAY_NOTE_BYTES_MAX)));
    }
    return ST_OK;
}

Status replica_note_announcement(Ctx *cx, Txn *t, unsigned did)
{
    const uint8_t body = (uint8_t)did;
    return did != 0 && txn_id(t).v != 0 ? txn_log_note(cx, t, NOTE_ANNOUNCE, &body, sizeof body) : ST_OK;
}

Status session_note_database_dropped(Session *s, Oid database)
{
    uint8_t body[sizeof database];
    store_u32(body, database);
    return txn_log_note(&s->cx, s->txn, NOTE_DROP_DATABASE, body, sizeof body);
}

/* ---- transactions that a single server has prepared ---- */

typedef struct Noting {
    Ctx *cx;
    TxnSystem *txns;
    Txn *txn;
    Status status;
} Noting;

static void note_held(void *arg, const LockTag *tag, LockMode mode)
{
    Noting *n = arg;
    if (n->status == ST_OK && mode == LOCK_ACCESS_EXCLUSIVE &&
        (tag->kind == LOCK_KIND_TABLE || tag->kind == LOCK_KIND_OBJECT)) {
        n->status = replica_note_exclusive(n->cx, n->txn, tag);
    }
}

static Status note_prepared(void *arg, const PreparedInfo *info)
{
    Noting *n = arg;
    ReplayNote first;
    size_t cursor = 0;
    TRY(prepared_claim(n->cx, n->txns, str_from(info->gid), NULL, NULL, &n->txn));
    if (!txn_next_note(n->txn, &cursor, &first)) {
        lock_each_held(txn_lock_owner(n->txn), note_held, n);
    }
    prepared_unclaim(n->txn);
    return n->status;
}

Status replica_note_prepared(Ctx *cx, Engine *e)
{
    return prepared_each(cx, e->txns, note_prepared, &(Noting){.cx = cx, .txns = e->txns});
}
