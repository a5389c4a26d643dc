/*
 * txn/prepared/prepared_state.c: the state of a prepared transaction as bytes. Each section's writer stands beside its reader; the formats are
 * in prepared/README.md. The bytes are made once, and logged unchanged by PREPARE and by checkpoints.
 */
#include "base/try.h"
#include "txn/prepared/prepared_int.h"
#include "txn/serial/read_set.h"

enum { HEAD_BYTES = 8, TAG_BITS = 8, RECORD_BYTES = 32768 };
enum { IDENTITY_BYTES = 24, LOCK_BYTES = 32, FREE_BYTES = OBJECT_BODY_BYTES + 8 };

/* ---- sections ---- */

void prepared_put_u64(StrBuf *state, uint64_t value)
{
    uint8_t bytes[8];
    store_u64(bytes, value);
    strbuf_append(state, bytes, sizeof bytes);
}

size_t prepared_section_begin(StrBuf *state, PreparedTag tag)
{
    size_t begin = state->len;
    prepared_put_u64(state, tag);
    return begin;
}

void prepared_section_end(StrBuf *state, size_t begin)
{
    if (!state->failed) {
        uint64_t len = state->len - begin - HEAD_BYTES;
        store_u64(state->p + begin, load_u64(state->p + begin) | len << TAG_BITS);
    }
}

/* Takes the first section off *io_rest; false: no whole one is left. */
static bool next_section(Str *io_rest, PreparedTag *out_tag, Str *out_content)
{
    if (io_rest->len < HEAD_BYTES) {
        return false;
    }
    uint64_t head = load_u64(io_rest->p), len = head >> TAG_BITS;
    if (len > io_rest->len - HEAD_BYTES) {
        return false;
    }
    *out_tag = (PreparedTag)(uint8_t)head;
    *out_content = (Str){io_rest->p + HEAD_BYTES, len};
    *io_rest = (Str){out_content->p + len, io_rest->len - HEAD_BYTES - len};
    return true;
}

Str prepared_section(const Txn *t, PreparedTag tag)
{
    Str rest = strbuf_str(&t->prepared->state), content;
    PreparedTag found;
    while (next_section(&rest, &found, &content)) {
        if (found == tag) {
            return content;
        }
    }
    return STR_LIT("");
}

static bool is_whole(Str state)
{
    PreparedTag tag;
    Str content;
    while (next_section(&state, &tag, &content)) {
    }
    return state.len == 0;
}

static Status damaged(Ctx *cx, const Txn *t)
{
    return err_set(cx->err, ST_CORRUPTED, "the state of prepared transaction %llu in the log is corrupted",
                   (unsigned long long)t->id.v);
}

/* ---- identity ---- */

static void put_identity(StrBuf *state, Txn *t)
{
    const PreparedInfo *info = &t->prepared->info;
    prepared_put_u64(state, info->owner | (uint64_t)info->database << 32);
    prepared_put_u64(state, (uint64_t)info->wall_us);
    prepared_put_u64(state, t->undo_wal);
    strbuf_puts(state, info->gid);
}

Status prepared_state_identify(Ctx *cx, Txn *t)
{
    PreparedInfo *info = &t->prepared->info;
    const Str s = prepared_section(t, PREPARED_IDENTITY);
    if (!is_whole(strbuf_str(&t->prepared->state)) || s.len < IDENTITY_BYTES || s.len - IDENTITY_BYTES >= PREPARED_GID_BYTES) {
        return damaged(cx, t);
    }
    info->owner = load_u32(s.p);
    info->database = load_u32(s.p + 4);
    info->wall_us = (int64_t)load_u64(s.p + 8);
    memcpy(info->gid, s.p + IDENTITY_BYTES, s.len - IDENTITY_BYTES);
    return ST_OK;
}

static Status restore_identity(Ctx *cx, Txn *t, Str s)
{
    (void)cx;
    ASSERT(t->undo_wal == 0 && s.len >= IDENTITY_BYTES);
    t->undo_wal = load_u64(s.p + 16);
    op_reserve_undo(t->ts->store, t->undo_wal);
    return ST_OK;
}

/* ---- locks ---- */

static void put_lock(void *state, const LockTag *tag, LockMode mode)
{
    prepared_put_u64(state, tag->kind | (uint64_t)mode << 32);
    for (size_t i = 0; i < ARRAY_LEN(tag->field); i++) {
        prepared_put_u64(state, tag->field[i]);
    }
}

static void put_locks(StrBuf *state, Txn *t)
{
    lock_each_held(txn_lock_owner(t), put_lock, state);
}

/* All that recovery restores were held at one time, so none has to wait. */
static Status restore_locks(Ctx *cx, Txn *t, Str s)
{
    for (const char *at = s.p; at < s.p + s.len; at += LOCK_BYTES) {
        uint32_t kind = load_u32(at), mode = load_u32(at + 4);
        if (kind < LOCK_KIND_TABLE || kind > LOCK_KIND_ADVISORY || kind == LOCK_KIND_TRANSACTION ||
            mode < LOCK_ACCESS_SHARE || mode >= LOCK_MODE_END) {
            return damaged(cx, t);
        }
        LockTag tag = {(LockKind)kind, {load_u64(at + 8), load_u64(at + 16), load_u64(at + 24)}};
        TRY(lock_acquire(cx, txn_lock_owner(t), &tag, (LockMode)mode, LOCK_NOWAIT, -1));
    }
    return ST_OK;
}

/* ---- frees ---- */

static void put_frees(StrBuf *state, Txn *t)
{
    for (size_t i = 0; i < t->pending.n; i++) {
        uint8_t entry[FREE_BYTES];
        put_object(entry, t->pending.v[i].object);
        store_u64(entry + OBJECT_BODY_BYTES, t->pending.v[i].chain.v);
        strbuf_append(state, entry, sizeof entry);
    }
}

/* Replaces what replay has collected, which is only a part if the crash cut off a checkpoint or a commit. */
static Status restore_frees(Ctx *cx, Txn *t, Str s)
{
    bool ok = true;
    mutex_lock(&t->undo_mutex);
    t->pending.n = 0;
    for (size_t at = 0; ok && at < s.len; at += FREE_BYTES) {
        const uint8_t *entry = (const uint8_t *)s.p + at;
        PendingFree f = {.object = get_object(entry), .chain = {load_u64(entry + OBJECT_BODY_BYTES)}};
        ok = VEC_PUSH(&t->pending, f);
    }
    mutex_unlock(&t->undo_mutex);
    return ok ? ST_OK : ctx_nomem(cx, s.len);
}

/* ---- the whole ---- */

/* The sections of this module. */
static const struct {
    PreparedTag tag;
    size_t entry_bytes; /* the length is a multiple of it */
    void (*put)(StrBuf *state, Txn *t);
    Status (*restore)(Ctx *cx, Txn *t, Str content);
} own_sections[] = {
    {PREPARED_IDENTITY, 1, put_identity, restore_identity},
    {PREPARED_LOCKS, LOCK_BYTES, put_locks, restore_locks},
    {PREPARED_FREES, FREE_BYTES, put_frees, restore_frees},
    {PREPARED_MARK, 1, mark_put, mark_restore}, /* before the reads, whose validation depends on it */
    {PREPARED_READS, 1, read_set_put, read_set_restore},
};

Status prepared_state_make(Ctx *cx, Txn *t, const StrBuf *sections)
{
    StrBuf *state = &t->prepared->state;
    for (size_t i = 0; i < ARRAY_LEN(own_sections); i++) {
        size_t begin = prepared_section_begin(state, own_sections[i].tag);
        own_sections[i].put(state, t);
        prepared_section_end(state, begin);
    }
    strbuf_append(state, sections->p, sections->len);
    if (state->failed || sections->failed) {
        return ctx_nomem(cx, state->len + sections->len);
    }
    ASSERT(is_whole(strbuf_str(state)));
    return ST_OK;
}

Status prepared_state_restore(Ctx *cx, Txn *t)
{
    for (size_t i = 0; i < ARRAY_LEN(own_sections); i++) {
        Str content = prepared_section(t, own_sections[i].tag);
        TRY(content.len % own_sections[i].entry_bytes == 0 ? own_sections[i].restore(cx, t, content) : damaged(cx, t));
    }
    return ST_OK;
}

Status prepared_state_log(Ctx *cx, Txn *t, bool is_undo)
{
    const StrBuf *state = &t->prepared->state;
    for (size_t at = 0; at < state->len; at += RECORD_BYTES) {
        bool last = state->len - at <= RECORD_BYTES;
        uint8_t flags = (uint8_t)((at == 0 ? UNDO_PIECE_FIRST : 0) | (last ? UNDO_PIECE_LAST : 0));
        TRY(log_record(cx, t->ts, is_undo, WAL_TXN_PREPARE, flags, t->id, state->p + at,
                       last ? (uint32_t)(state->len - at) : RECORD_BYTES));
    }
    return ST_OK;
}
