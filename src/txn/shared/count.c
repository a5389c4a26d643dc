/*
 * txn/shared/count.c: raising what a group has published, and the ceiling that makes it last.
 *
 * Key idea: a ceiling is logged somewhat ahead of what was asked for, and renewed before that is reached. So a busy group logs a few
 * in each second, and nobody waits for them.
 *
 * D1  Whoever has been told that the group has reached a timestamp, after the gate, never meets a later commit or mark at or below it.
 */
#include "base/minmax.h"
#include "base/testing/planted.h"
#include "base/try.h"
#include "txn/distributed.h"
#include "txn/replay/replay_int.h"
#include "txn/shared/align.h"

#define CEILING_LEAD (UINT64_C(500000) << TS_COUNTER_BITS)
#define TS_MAX (UINT64_MAX - (UINT64_C(1) << 56)) /* leaves room for ceilings and later commits */

Ts txn_published(TxnSystem *ts)
{
    return (Ts){atomic_load(&ts->published)};
}

/* Under the lock, since a commit has its place in the log before it is published. */
Ts txn_now(TxnSystem *ts)
{
    const uint64_t clock = txn_clock(ts);
    spin_lock(&ts->commit_lock);
    const uint64_t published = atomic_load(&ts->published);
    spin_unlock(&ts->commit_lock);
    return (Ts){MAX(clock, published)};
}

void txn_set_clock_offset(TxnSystem *ts, int64_t offset_us)
{
    ts->shared.clock_offset_us = offset_us;
}

static void publish_at_least(TxnSystem *ts, uint64_t least)
{
    if (least > atomic_load(&ts->published)) {
        spin_lock(&ts->commit_lock);
        if (least > atomic_load(&ts->published)) {
            atomic_store(&ts->published, least);
        }
        spin_unlock(&ts->commit_lock);
    }
}

Status txn_raise_published(Ctx *cx, TxnSystem *ts, Ts least)
{
    if (least.v > TS_MAX) {
        return err_set(cx->err, ST_PROTOCOL_VIOLATION, "another group has sent an invalid timestamp");
    }
    if (txn_is_follower(ts)) {
        return store_follower_error(cx->err);
    }
    publish_at_least(ts, least.v);
    return ST_OK;
}

void txn_follow_aligned(TxnSystem *ts, Ts aligned)
{
    publish_at_least(ts, aligned.v);
}

bool txn_needs_alignment(const Txn *t)
{
    return t->in_log_order || txn_is_follower(t->ts);
}

/* ---- the ceiling ---- */

/* As a rollback, so that a group with a full disk can still be read. */
static Status log_ceiling(Ctx *cx, TxnSystem *ts, uint64_t ceiling, Lsn *out_end)
{
    uint8_t body[sizeof ceiling];
    StoreOp op;
    store_u64(body, ceiling);
    TRY(op_begin(cx, ts->store, &(OpNeed){.wal_bytes = wal_record_bytes(0, sizeof body), .is_undo = true}, &op));
    *out_end = store_log(&op, WAL_TXN_CEILING, 0, TXN_NONE, NULL, 0, body, sizeof body);
    op_end(&op);
    return ST_OK;
}

static Status renew_ceiling(Ctx *cx, TxnSystem *ts, uint64_t ceiling, Lsn *out_end)
{
    SharedCount *c = &ts->shared;
    TRY(log_ceiling(cx, ts, ceiling, out_end));
    spin_lock(&ts->commit_lock);
    if (ceiling > c->logged) {
        c->logged = ceiling;
        c->logged_end = *out_end;
    }
    spin_unlock(&ts->commit_lock);
    wal_request(ts->store, *out_end);
    return ST_OK;
}

/* Also a timestamp that is published already needs a ceiling: the commit that published it may be lost. */
static Status cover(Ctx *cx, TxnSystem *ts, uint64_t value, Lsn *out_gate)
{
    SharedCount *c = &ts->shared;
    const Lsn durable = wal_durable(ts->store);
    spin_lock(&ts->commit_lock);
    if (lsn_le(c->logged_end, durable)) {
        atomic_store(&c->durable, c->logged);
    }
    const bool is_logged = value <= c->logged, renews = !is_logged || value + CEILING_LEAD / 2 > c->wanted;
    const Lsn gate = value <= atomic_load(&c->durable) ? LSN_NONE : c->logged_end;
    if (renews && value + CEILING_LEAD > c->wanted) {
        c->wanted = value + CEILING_LEAD; /* before its record, which a checkpoint may cut off */
    }
    spin_unlock(&ts->commit_lock);
    Lsn end = LSN_NONE;
    TRY(renews ? renew_ceiling(cx, ts, value + CEILING_LEAD, &end) : ST_OK);
    *out_gate = is_logged ? gate : end;
    return ST_OK;
}

Status txn_reach(Ctx *cx, TxnSystem *ts, Ts least, Lsn *out_gate)
{
    if (txn_is_follower(ts) && least.v <= atomic_load(&ts->published)) { /* It publishes only what is durable. */
        *out_gate = LSN_NONE;
        return ST_OK;
    }
    TRY(txn_raise_published(cx, ts, least));
    if (least.v + CEILING_LEAD / 2 <= atomic_load(&ts->shared.durable) || PLANTED("no_ceiling")) {
        *out_gate = LSN_NONE;
        return ST_OK;
    }
    return cover(cx, ts, least.v, out_gate);
}

Status txn_fence(Ctx *cx, TxnSystem *ts)
{
    Lsn end = LSN_NONE;
    TRY(log_ceiling(cx, ts, 0, &end));
    return wal_wait(cx, ts->store, end);
}

Status txn_reserve_lsns(Ctx *cx, TxnSystem *ts, Lsn *out_first, Lsn *out_end)
{
    TRY(log_ceiling(cx, ts, 0, out_end));
    out_first->v = commit_record_start(*out_end).v + 1; /* Both kinds of record are a header and a timestamp. */
    return ST_OK;
}

/* ---- checkpoints and recovery ---- */

static uint64_t wanted_ceiling(TxnSystem *ts)
{
    spin_lock(&ts->commit_lock);
    const uint64_t wanted = ts->shared.wanted;
    spin_unlock(&ts->commit_lock);
    return wanted;
}

Status ceiling_checkpoint(Ctx *cx, TxnSystem *ts)
{
    const uint64_t wanted = wanted_ceiling(ts);
    Lsn end;
    return wanted > atomic_load(&ts->published) ? log_ceiling(cx, ts, wanted, &end) : ST_OK;
}

/* A follower does not publish it: the leader goes on committing below. */
Status ceiling_replay(void *arg, Ctx *cx, const WalRecord *rec)
{
    TxnSystem *ts = arg;
    if (rec->body_len != sizeof(uint64_t) || load_u64(rec->body) > TS_MAX + CEILING_LEAD) {
        return recover_bad_record(cx, rec);
    }
    spin_lock(&ts->commit_lock);
    ts->shared.wanted = MAX(load_u64(rec->body), ts->shared.wanted);
    spin_unlock(&ts->commit_lock);
    return ST_OK;
}

void ceiling_take_over(TxnSystem *ts)
{
    publish_at_least(ts, wanted_ceiling(ts));
}
