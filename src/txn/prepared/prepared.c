/*
 * txn/prepared/prepared.c: the table of prepared transactions, and how they enter and leave it. Invariants P1..P7 are in prepared/README.md.
 */
#include <stdlib.h>

#include "base/rng.h"
#include "base/try.h"
#include "txn/distributed.h"
#include "txn/prepared/prepared_int.h"
#include "txn/replay/replay_int.h"
#include "txn/serial/read_set.h"

/* ---- the table ---- */

void prepared_table_init(TxnSystem *ts)
{
    mutex_init(&ts->prepared.mutex, RANK_LEAF);
    u64map_init(&ts->prepared.by_id, ts->budget);
    u64map_init(&ts->prepared.by_gid, ts->budget);
    u64map_init(&ts->replayed_places, ts->budget);
    ts->places.budget = ts->budget;
}

void prepared_table_done(TxnSystem *ts)
{
    size_t cursor = 0;
    Prepared *p;
    while ((p = prepared_next(ts, &cursor)) != NULL) {
        if (p->txn != NULL) {
            txn_abandon(p->txn);
            txn_free(p->txn);
        }
        prepared_free(ts, p);
    }
    places_forget(ts);
    u64map_done(&ts->prepared.by_id);
    u64map_done(&ts->prepared.by_gid);
    mutex_done(&ts->prepared.mutex);
}

Prepared *prepared_new(TxnSystem *ts, TxnId id)
{
    Prepared *p = mem_alloc0(ts->budget, sizeof *p);
    if (p != NULL) {
        p->info.id = id;
        strbuf_init(&p->state, ts->budget);
    }
    return p;
}

void prepared_free(TxnSystem *ts, Prepared *p)
{
    strbuf_done(&p->state);
    mem_free(ts->budget, p, sizeof *p);
}

static uint64_t gid_hash(Str gid)
{
    uint64_t h = gid.len;
    for (size_t i = 0; i < gid.len; i += 8) {
        h = mix64(h ^ load_few(gid.p + i, gid.len - i < 8 ? gid.len - i : 8));
    }
    return h >> 1; /* UINT64_MAX is not a key of U64Map */
}

static Prepared *first_locked(const PreparedTable *table, uint64_t hash)
{
    uint64_t p;
    return u64map_get(&table->by_gid, hash, &p) ? (Prepared *)(uintptr_t)p : NULL;
}

static Prepared *find_locked(const PreparedTable *table, Str gid)
{
    Prepared *p = first_locked(table, gid_hash(gid));
    while (p != NULL && !str_eq(str_from(p->info.gid), gid)) {
        p = p->same_hash;
    }
    return p;
}

static void put_reserved(U64Map *map, uint64_t key, const Prepared *p)
{
    bool ok = u64map_put(map, key, (uintptr_t)p);
    ASSERT(ok);
}

static Status enter_locked(Ctx *cx, PreparedTable *table, Prepared *p, size_t limit)
{
    const Str gid = str_from(p->info.gid);
    if (find_locked(table, gid) != NULL) {
        return err_set(cx->err, ST_DUPLICATE_OBJECT, "transaction identifier \"%s\" is already in use", p->info.gid);
    }
    if (!gid_is_shared(p->info.gid) && table->by_id.count - table->n_shared >= limit) {
        Status st = err_set(cx->err, ST_OUT_OF_MEMORY, "maximum number of prepared transactions reached");
        err_hint(cx->err, "Increase max_prepared_transactions (currently %zu).", limit);
        return st;
    }
    /* Replay has entered it by its id already, and recovery is iterating over that map. */
    bool replayed = u64map_get(&table->by_id, p->info.id.v, &(uint64_t){0});
    if (!u64map_reserve(&table->by_gid, table->by_gid.count + 1) ||
        (!replayed && !u64map_put(&table->by_id, p->info.id.v, (uintptr_t)p))) {
        return ctx_nomem(cx, sizeof(struct U64Slot));
    }
    p->same_hash = first_locked(table, gid_hash(gid));
    put_reserved(&table->by_gid, gid_hash(gid), p);
    table->n_shared += gid_is_shared(p->info.gid);
    return ST_OK;
}

Status prepared_enter(Ctx *cx, TxnSystem *ts, Prepared *p, size_t limit)
{
    mutex_lock(&ts->prepared.mutex);
    Status st = enter_locked(cx, &ts->prepared, p, limit);
    mutex_unlock(&ts->prepared.mutex);
    return st;
}

static void remove_locked(PreparedTable *table, const Prepared *p)
{
    const uint64_t hash = gid_hash(str_from(p->info.gid));
    Prepared *first = first_locked(table, hash);
    Prepared **link = &first;
    while (*link != p) {
        link = &(*link)->same_hash;
    }
    *link = p->same_hash;
    table->n_shared -= gid_is_shared(p->info.gid);
    (void)u64map_remove(&table->by_id, p->info.id.v, NULL);
    (void)u64map_remove(&table->by_gid, hash, NULL);
    if (first != NULL) {
        put_reserved(&table->by_gid, hash, first);
    }
}

/* ---- preparing ---- */

static Status may_prepare(Ctx *cx, const Txn *t, Str gid)
{
    if ((gid.len > 0 && gid_is_shared(gid.p)) != t->is_shared) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "invalid transaction identifier");
    }
    if (gid.len >= PREPARED_GID_BYTES) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "transaction identifier \"%.*s\" is too long", (int)gid.len,
                       gid.p);
    }
    if (t->ts->config.max_prepared == 0 && !t->is_shared) {
        Status st = err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "prepared transactions are disabled");
        err_hint(cx->err, "Set max_prepared_transactions to a nonzero value.");
        return st;
    }
    return ST_OK;
}

/* Takes the gid for the transaction, which keeps it until it ends. */
static Status take_gid(Ctx *cx, Txn *t, Str gid, uint32_t owner, uint32_t database)
{
    Prepared *p = prepared_new(t->ts, t->id);
    if (p == NULL) {
        return ctx_nomem(cx, sizeof *p);
    }
    if (gid.len > 0) {
        memcpy(p->info.gid, gid.p, gid.len);
    }
    p->info.owner = owner;
    p->info.database = database;
    p->info.wall_us = os_wall_us();
    Status st = prepared_enter(cx, t->ts, p, t->ts->config.max_prepared);
    if (st != ST_OK) {
        prepared_free(t->ts, p);
        return st;
    }
    mutex_lock(&t->undo_mutex);
    t->prepared = p;
    mutex_unlock(&t->undo_mutex);
    return ST_OK;
}

/* P5. The admission of the records that follow fails unless the disk has room for this too. */
static void reserve_ending(Txn *t)
{
    uint64_t bytes = txn_commit_wal_bytes(t) + 2 * wal_record_bytes(0, 0);
    op_reserve_undo(t->ts->store, bytes);
    t->undo_wal += bytes;
}

/* P2: one step for checkpoints. */
static Status log_prepared(Ctx *cx, Txn *t)
{
    mutex_lock(&t->undo_mutex);
    Status st = log_row_locks(cx, t);
    if (st == ST_OK) {
        st = prepared_state_log(cx, t, false);
    }
    t->prepared->in_log = st == ST_OK;
    mutex_unlock(&t->undo_mutex);
    return st;
}

/* From here on it is anybody's. */
static void publish(Txn *t)
{
    PreparedTable *table = &t->ts->prepared;
    const Lsn end = wal_end(t->ts->store);
    mutex_lock(&table->mutex);
    ASSERT(t->prepared->phase == PHASE_PREPARING && t->snapshot == 0);
    t->prepared->txn = t;
    t->prepared->phase = PHASE_WAITING;
    table->gate = lsn_max(table->gate, end);
    mutex_unlock(&table->mutex);
    marks_wake(&t->ts->shared);
}

Status txn_prepare(Ctx *cx, Txn **io_txn, Str gid, uint32_t owner, uint32_t database, const StrBuf *sections)
{
    Txn *t = *io_txn;
    ASSERT(t->state == TXN_ACTIVE && t->prepared == NULL);
    TRY(may_prepare(cx, t, gid));
    t->read_only = false; /* one that only holds locks needs an id too, for its records */
    TRY(txn_assign_id(cx, t));
    TRY(take_gid(cx, t, gid, owner, database));
    if (t->reads != NULL && !t->is_shared) {
        TRY(validation_due(t) ? validate_prepare(cx, t) : validate_reader(cx, t));
    }
    TRY(txn_detach(cx, io_txn));
    t = *io_txn;
    reserve_ending(t);
    TRY(prepared_state_make(cx, t, sections));
    TRY(log_prepared(cx, t));
    SYNC_POINT("prepared.logged");
    publish(t);
    *io_txn = NULL;
    return ST_OK;
}

/* ---- ending ---- */

static Status claim_locked(Ctx *cx, PreparedTable *table, Str gid, PreparedPermit *permit, void *arg, Txn **out_txn)
{
    Prepared *p = find_locked(table, gid);
    if (p == NULL || p->phase == PHASE_PREPARING) {
        return err_set(cx->err, ST_UNDEFINED_OBJECT, "prepared transaction with identifier \"%.*s\" does not exist",
                       (int)gid.len, gid.p);
    }
    if (p->phase == PHASE_CLAIMED) {
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "prepared transaction with identifier \"%s\" is busy", p->info.gid);
    }
    TRY(permit != NULL ? permit(arg, cx, &p->info) : ST_OK);
    p->phase = PHASE_CLAIMED;
    *out_txn = p->txn;
    return ST_OK;
}

Status prepared_claim(Ctx *cx, TxnSystem *ts, Str gid, PreparedPermit *permit, void *arg, Txn **out_txn)
{
    if (txn_is_follower(ts)) {
        return store_follower_error(cx->err);
    }
    mutex_lock(&ts->prepared.mutex);
    Status st = claim_locked(cx, &ts->prepared, gid, permit, arg, out_txn);
    mutex_unlock(&ts->prepared.mutex);
    return st;
}

void prepared_unclaim(Txn *t)
{
    PreparedTable *table = &t->ts->prepared;
    mutex_lock(&table->mutex);
    ASSERT(t->prepared->phase == PHASE_CLAIMED && t->state == TXN_ACTIVE);
    t->prepared->phase = PHASE_WAITING;
    mutex_unlock(&table->mutex);
}

Status prepared_revoke(Ctx *cx, Txn *t)
{
    Status st = ST_OK;
    mutex_lock(&t->undo_mutex);
    if (t->prepared->in_log) {
        st = log_record(cx, t->ts, true, WAL_TXN_REVOKE, 0, t->id, NULL, 0);
        t->prepared->in_log = st != ST_OK;
    }
    mutex_unlock(&t->undo_mutex);
    return st;
}

void prepared_ended(Txn *t)
{
    PreparedTable *table = &t->ts->prepared;
    const Lsn end = wal_end(t->ts->store);
    mutex_lock(&table->mutex);
    ASSERT(t->prepared->phase != PHASE_WAITING && t->lane == NULL);
    remove_locked(table, t->prepared);
    table->gate = lsn_max(table->gate, end);
    mutex_unlock(&table->mutex);
    prepared_free(t->ts, t->prepared);
    t->prepared = NULL;
}

void prepared_withdraw(Txn *t)
{
    PreparedTable *table = &t->ts->prepared;
    mutex_lock(&table->mutex);
    remove_locked(table, t->prepared);
    mutex_unlock(&table->mutex);
    prepared_free(t->ts, t->prepared);
    t->prepared = NULL;
}

/* ---- looking at the table ---- */

Lsn prepared_gate(TxnSystem *ts)
{
    mutex_lock(&ts->prepared.mutex);
    Lsn gate = ts->prepared.gate;
    mutex_unlock(&ts->prepared.mutex);
    return gate;
}

bool prepared_exists(TxnSystem *ts, TxnId id)
{
    mutex_lock(&ts->prepared.mutex);
    const bool exists = u64map_get(&ts->prepared.by_id, id.v, &(uint64_t){0});
    mutex_unlock(&ts->prepared.mutex);
    return exists;
}

static int by_id(const void *a, const void *b)
{
    uint64_t x = ((const PreparedInfo *)a)->id.v, y = ((const PreparedInfo *)b)->id.v;
    return (x > y) - (x < y);
}

Status prepared_each(Ctx *cx, TxnSystem *ts, PreparedVisit *fn, void *arg)
{
    VEC(PreparedInfo) infos = {.budget = cx->budget};
    size_t cursor = 0;
    const Prepared *p;
    bool ok = true;
    mutex_lock(&ts->prepared.mutex);
    while (ok && (p = prepared_next(ts, &cursor)) != NULL) {
        ok = p->phase == PHASE_PREPARING || VEC_PUSH(&infos, p->info);
    }
    mutex_unlock(&ts->prepared.mutex);
    Status st = ok ? ST_OK : ctx_nomem(cx, (infos.n + 1) * sizeof *infos.v);
    if (infos.n > 1) {
        qsort(infos.v, infos.n, sizeof *infos.v, by_id);
    }
    for (size_t i = 0; st == ST_OK && i < infos.n; i++) {
        st = fn(arg, &infos.v[i]);
    }
    VEC_DONE(&infos);
    return st;
}
