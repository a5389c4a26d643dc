/*
 * distributed/link/follower.c: both ends of CALL_FOLLOWER (see follower.h).
 *
 *     LOCK      the OID of each table 4
 *     POSITION  a timestamp 8, or 0; whether the follower needs the answer 1.
 *               The answer: an aligned timestamp that is not below it 8, or 0; an LSN 8
 */
#include "distributed/link/follower.h"

#include "catalog/shard/whole.h"
#include "catalog/upgrade/features.h"
#include "distributed/link/link_int.h"
#include "session/replica/replica.h"
#include "txn/distributed.h"
#include "txn/shared/align.h"

/* The first byte of a request. The numbers are sent. */
enum { FOLLOWER_LOCK = 1, FOLLOWER_POSITION = 2 };
/* How long a reader that may never use another group waits for an aligned timestamp, and then for the replay. */
enum { UNNEEDED_PATIENCE_US = 2 * 1000 * 1000 };

/* ---- on the follower ---- */

Status follower_limit_groups(Session *s, GroupList *io_others)
{
    bool is_spread = false;
    if (s->view.database != 0 && feature_is_active(s->engine->catalog, FEATURE_FOLLOWER_READS)) {
        TRY(whole_database_is_spread(&s->cx, &s->view, &is_spread));
    }
    io_others->n = is_spread ? io_others->n : 0;
    return ST_OK;
}

Status follower_check_map(Session *s, const LogicalStatement *l)
{
    bool is_current = false;
    TRY(shards_lock_statement(s, l, &is_current));
    return is_current ? ST_OK : fragment_refuse_moved(s);
}

static Status replay_to(Session *s, Str answer, bool is_needed, Ts *out_aligned)
{
    WireReader r = {.left = answer};
    out_aligned->v = wire_take_u64(&r);
    const Lsn lsn = {wire_take_u64(&r)};
    TRY(wire_check(&s->cx, &r, true));
    const int64_t patience_us = is_needed ? (int64_t)DIAL_PATIENCE_US : (int64_t)UNNEEDED_PATIENCE_US;
    const Status st = engine_wait_replayed(&s->cx, s->engine, lsn, patience_us);
    return st == ST_WOULD_BLOCK ? err_set(&s->error, ST_CONNECTION_FAILURE,
                                          "this follower is too far behind its leader to read shards of other groups")
                                : st;
}

static Status catch_up(Session *s, Ts least, bool is_needed, Ts *out_aligned)
{
    char request[2 + sizeof(uint64_t)] = {FOLLOWER_POSITION};
    StrBuf answer;
    store_u64(request + 1, least.v);
    request[1 + sizeof(uint64_t)] = (char)is_needed;
    strbuf_init(&answer, &s->budget);
    Status st = remote_ask(&s->cx, s->engine, GROUP_HOME, 0, CALL_FOLLOWER, (Str){request, sizeof request},
                           is_needed ? DIAL_PATIENCE_US : 0, &answer);
    st = st == ST_OK ? replay_to(s, strbuf_str(&answer), is_needed, out_aligned) : st;
    strbuf_done(&answer);
    return st;
}

Status follower_align(Session *s, Ts least, bool is_needed, Ts *out_aligned)
{
    ASSERT(least.v != 0);
    TRY(catch_up(s, least, is_needed, out_aligned));
    txn_follow_aligned(s->engine->txns, *out_aligned);
    return ST_OK;
}

Status follower_lock_tables(Session *s, const LogicalStatement *l, const GroupList *groups)
{
    StrBuf request;
    Ts none;
    if (!follower_needs_others(groups)) {
        return ST_OK;
    }
    strbuf_init(&request, &s->budget);
    wire_put_u8(&request, FOLLOWER_LOCK);
    for (uint32_t i = 0; i < l->n_relations; i++) {
        if (l->relations[i]->placement != NULL) {
            wire_put_u32(&request, l->relations[i]->oid);
        }
    }
    const Status st = request.failed ? ctx_nomem(&s->cx, request.len)
                                     : remote_call(s, groups, CALL_FOLLOWER, 0, strbuf_str(&request), NULL, NULL);
    strbuf_done(&request);
    return st == ST_OK ? catch_up(s, TS_NONE, true, &none) : st;
}

/* ---- on the leaders ---- */

static Status serve_lock(Session *s, WireReader *r)
{
    TRY(wire_check(&s->cx, r, s->txn != NULL && s->view.database != 0 && r->left.len % sizeof(Oid) == 0));
    while (r->left.len > 0) {
        const LockTag tag = lock_tag_table(s->view.database, wire_take_u32(r));
        TRY(lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_ACCESS_SHARE, LOCK_WAIT, -1));
    }
    return ST_OK;
}

static Status serve_position(Session *s, WireReader *r, StrBuf *answer)
{
    Store *store = engine_store(s->engine);
    Ts aligned = {wire_take_u64(r)};
    const int64_t patience_us = wire_take_u8(r) != 0 ? ALIGN_WITHOUT_LIMIT : UNNEEDED_PATIENCE_US;
    Lsn gate = LSN_NONE;
    TRY(wire_check(&s->cx, r, true));
    if (aligned.v != 0) {
        const Status st = txn_align(&s->cx, s->engine->txns, aligned, patience_us, &aligned);
        TRY(st == ST_WOULD_BLOCK ? err_set(&s->error, ST_CONNECTION_FAILURE, "a distributed transaction is in doubt")
                                 : st);
        TRY(txn_reach(&s->cx, s->engine->txns, aligned, &gate));
        TRY(wal_wait(&s->cx, store, wal_end(store)));
    }
    wire_put_u64(answer, aligned.v);
    wire_put_u64(answer, wal_durable(store).v);
    return ST_OK;
}

Status follower_serve(Session *s, Str request, StrBuf *answer)
{
    WireReader r = {.left = request};
    switch (wire_take_u8(&r)) {
    case FOLLOWER_LOCK: return serve_lock(s, &r);
    case FOLLOWER_POSITION: return serve_position(s, &r, answer);
    default: return wire_check(&s->cx, &r, false);
    }
}
