/*
 * storage/wal/store_wal.c: the store as the owner of its log, and the log's functions as the layers above call them.
 */
#include "base/try.h"
#include "storage/entries/entry_int.h"
#include "storage/follow/follow.h"
#include "storage/wal/lone_flush.h"

/* ---- what the log reports ---- */

static void on_synced_locked(void *store)
{
    marks_note_flush_locked(store);
}

static void on_failing_locked(void *store, const Error *err)
{
    store_note_failure(store, err);
}

static void on_failed(void *store)
{
    const Store *s = store;
    if (s->config.failed != NULL) {
        s->config.failed();
    }
}

static void on_segment_started(void *store)
{
    Store *s = store;
    if (s->threads_running) {
        writer_kick(s); /* it prepares the next but one */
    }
}

Status store_wal_new(Ctx *cx, Store *s)
{
    if (s->config.entry_log != NULL) {
        const WalOwner owner = {.arg = s, .failing_locked = on_failing_locked, .failed = on_failed};
        TRY(entry_log_lend(cx, s->config.entry_log, owner, &s->wal));
        s->config.wal_ring_bytes = s->wal->ring_bytes;
        return ST_OK;
    }
    TRY(wal_new(cx, s->vfs, s->budget, s->log, &s->wal));
    s->wal->owner = (WalOwner){s, on_synced_locked, on_failing_locked, on_failed, on_segment_started};
    s->wal->starts_small = true;
    s->wal->direct_io = s->config.direct_io;
    s->wal->files.segment_bytes = s->config.wal_segment_bytes;
    return ST_OK;
}

void store_wal_identify(Store *s)
{
    s->config.wal_segment_bytes = s->control.wal_segment_bytes;
    if (s->wal->entries == NULL) {
        s->wal->files.segment_bytes = s->control.wal_segment_bytes;
        memcpy(s->wal->files.uuid, s->control.uuid, sizeof s->control.uuid);
    }
}

/* ---- records without pages ---- */

enum { RECORD_HEADER_BYTES = 24 };

static uint32_t align8(uint32_t n)
{
    return (n + 7u) & ~7u;
}

uint32_t wal_record_bytes(unsigned n_pages, uint32_t data_bytes)
{
    return align8(RECORD_HEADER_BYTES + 16 * n_pages + data_bytes + 8 * (n_pages + 1));
}

WalSpace wal_take(StoreOp *op, uint32_t bytes)
{
    ASSERT(bytes <= op->wal_left);
    op->wal_left -= bytes;
    return wal_claim(op->store->wal, bytes);
}

WalSpace wal_reserve(StoreOp *op, uint32_t body_len)
{
    return wal_take(op, align8(RECORD_HEADER_BYTES + body_len));
}

void wal_fill(StoreOp *op, const WalSpace *space, uint8_t type, uint8_t flags, TxnId txn, const void *body,
              uint32_t body_len)
{
    static const uint8_t zeros[8] = {0};
    Wal *w = op->store->wal;
    uint8_t head[RECORD_HEADER_BYTES] = {0};
    uint32_t total = (uint32_t)(space->end.v - space->start.v);
    ASSERT(total == align8(RECORD_HEADER_BYTES + body_len));
    store_u32(head, total);
    head[4] = type;
    head[5] = flags;
    store_u64(head + 8, txn.v);
    store_u32(head + 16, body_len);
    SYNC_POINT("wal.before_copy");
    wal_copy_in(w, space->start.v, head, sizeof head);
    wal_copy_in(w, space->start.v + sizeof head, body, body_len);
    wal_copy_in(w, space->start.v + sizeof head + body_len, zeros, total - RECORD_HEADER_BYTES - body_len);
    wal_done(w, space);
}

/* ---- durability ---- */

Lsn wal_durable(Store *s)
{
    return wal_durable_lsn(s->wal);
}

Lsn wal_end(Store *s)
{
    return wal_reserved_lsn(s->wal);
}

void wal_request(Store *s, Lsn lsn)
{
    wal_ask(s->wal, lsn);
}

void wal_request_soon(Store *s, Lsn lsn)
{
    wal_ask_soon(s->wal, lsn);
}

/* Replay raises the log's end a moment before its durable LSN, and wakes nobody. The role is read last: it may change. */
static bool is_replayed(Store *s, Lsn lsn)
{
    return s->config.entry_log != NULL && lsn_le(lsn, wal_end(s)) && store_is_follower(s);
}

Status wal_wait(Ctx *cx, Store *s, Lsn lsn)
{
    return is_replayed(s, lsn) ? ST_OK : wal_await(cx, s->wal, lsn);
}

/* Where others commit too the flusher gathers them. Relaxed, all: either way is right. */
bool wal_claim_lone_flush(Store *s)
{
    Wal *w = s->wal;
    return w->has_flusher && w->entries == NULL &&
           atomic_load_explicit(&w->requested, memory_order_relaxed) <= wal_durable_lsn(w).v &&
           !atomic_exchange_explicit(&w->forcing, true, memory_order_relaxed);
}

void wal_lone_flush(Store *s, Lsn lsn)
{
    Wal *w = s->wal;
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, w->files.budget, NULL);
    (void)!wal_flush(&cx, w, lsn); /* the flusher waits for room, and a stopped log tells its waiters */
    atomic_store_explicit(&w->forcing, false, memory_order_relaxed);
}

Status wal_force(Ctx *cx, Store *s, Lsn lsn)
{
    if (lsn_lt(wal_durable(s), lsn) && wal_claim_lone_flush(s)) {
        ctx_wait_begin(cx, WAIT_LOG);
        wal_lone_flush(s, lsn);
        ctx_wait_end(cx);
    }
    return wal_wait(cx, s, lsn);
}

void wal_on_durable(Store *s, Lsn lsn, WalWaiter *waiter, void (*fn)(WalWaiter *w, bool durable))
{
    if (is_replayed(s, lsn)) {
        *waiter = (WalWaiter){.lsn = lsn, .fn = fn};
        fn(waiter, true);
    } else {
        wal_add_waiter(s->wal, lsn, waiter, fn);
    }
}

/* ---- spare segments ---- */

void wal_start_trimming(Store *s)
{
    atomic_store_explicit(&s->wal->trims, true, memory_order_release); /* release: with the reserves made before */
}

void wal_release_kept(Store *s, uint64_t bytes)
{
    /* Relaxed, both: a setting, and a request that publishes nothing. */
    if (bytes >= atomic_load_explicit(&s->checkpoint_wal_bytes, memory_order_relaxed)) {
        atomic_store_explicit(&s->wal->kept_released, true, memory_order_relaxed);
    }
}
