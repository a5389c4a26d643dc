/*
 * distributed/move/hold.c: getting the locks of moving shards in one group, without holding others up for longer than need be.
 *
 * link/shard_locks.h describes the locks and their barriers. Programs of format 3 know neither. So while that format is active, a hold
 * is ACCESS EXCLUSIVE on all tables of the colocation, behind one barrier at which a transaction waits before its first lock on any.
 */
#include "base/minmax.h"
#include "catalog/shard/barrier.h"
#include "distributed/link/shard_locks.h"
#include "distributed/move/move_int.h"

enum {
    BARRIER_CLASS = 9754, /* rdb_placement */
    POLL_US = 2000,
    POLL_US_MAX = 20 * 1000,
    WAIT_US_MAX = 600 * 1000 * 1000,
};

typedef struct Hold {
    uint32_t colocation;
    Oid *tables;
    uint32_t n_tables;
    int64_t deadline_us;
    bool is_of_shards;
    uint32_t first_shard;
    ShardSet shards;
    LockTag *locks;
    uint32_t n_locks;
    LockMode mode;
} Hold;

static Status list_locks(Session *s, Hold *hold)
{
    const uint32_t n_max = hold->is_of_shards ? hold->shards.n_shards + 1 : hold->n_tables + 1;
    hold->locks = ARENA_ARRAY(s->cx.arena, LockTag, n_max);
    if (hold->locks == NULL) {
        return ctx_nomem(&s->cx, n_max * sizeof *hold->locks);
    }
    hold->mode = hold->is_of_shards ? LOCK_EXCLUSIVE : LOCK_ACCESS_EXCLUSIVE;
    for (uint32_t i = 0; !hold->is_of_shards && i < hold->n_tables; i++) {
        hold->locks[hold->n_locks++] = lock_tag_table(s->view.database, hold->tables[i]);
    }
    for (uint32_t i = 0; i < hold->shards.n_shards; i++) {
        if (shard_set_has(&hold->shards, i)) {
            hold->locks[hold->n_locks++] = shard_tag(s, hold->first_shard + i);
        }
    }
    if (hold->is_of_shards) { /* last, for holds_shards */
        hold->locks[hold->n_locks++] = all_shards_tag(s, hold->colocation);
    }
    return ST_OK;
}

static Status take_hold(Session *s, MoveMessage *request, Hold *out)
{
    out->colocation = move_take32(request);
    const uint64_t wait_us = move_take(request);
    request->failed |= wait_us > WAIT_US_MAX;
    out->is_of_shards = request->rest.len > 0;
    if (out->is_of_shards) {
        out->first_shard = move_take32(request);
        move_take_shards(request, &out->shards);
    }
    TRY(move_took_all(&s->cx, request));
    out->deadline_us = os_monotonic_us() + (int64_t)wait_us;
    TRY(catalog_colocated_tables(&s->cx, &s->view, out->colocation, &out->tables, &out->n_tables));
    return list_locks(s, out);
}

bool holds_shards(const Session *s, uint32_t colocation)
{
    const LockTag tag = all_shards_tag(s, colocation);
    return lock_held(txn_lock_owner(s->txn), &tag, LOCK_EXCLUSIVE);
}

/* ---- the barrier ---- */

static LockTag barrier_tag(const CatView *v, uint32_t colocation)
{
    return lock_tag_object(v->database, BARRIER_CLASS, colocation);
}

/* 0 if the table is not distributed. */
static Status find_colocation(Ctx *cx, CatView *v, Oid table, uint32_t *out_colocation)
{
    CatRelation *rel = NULL;
    const Status st = catalog_relation(cx, v, table, &rel);
    *out_colocation = st == ST_OK && cat_is_distributed(rel) ? rel->placement->colocation.id : 0;
    catalog_release(rel);
    return st == ST_UNDEFINED_TABLE ? ST_OK : st;
}

static Status holds_any(Ctx *cx, CatView *v, uint32_t colocation, bool *out_holds)
{
    Oid *tables = NULL;
    uint32_t n = 0;
    TRY(catalog_colocated_tables(cx, v, colocation, &tables, &n));
    *out_holds = false;
    for (uint32_t i = 0; i < n && !*out_holds; i++) {
        const LockTag tag = lock_tag_table(v->database, tables[i]);
        *out_holds = lock_held(txn_lock_owner(v->txn), &tag, LOCK_ACCESS_SHARE);
    }
    return ST_OK;
}

/* A participant's transaction has passed the barrier of its coordinator's group. */
static Status pass_barrier(Ctx *cx, CatView *v, Oid table)
{
    uint32_t colocation = 0;
    bool is_inside = false;
    if (table < OID_FIRST_NORMAL || cx->session == NULL || session_is_participant(cx->session)) {
        return ST_OK;
    }
    TRY(find_colocation(cx, v, table, &colocation));
    TRY(colocation != 0 ? holds_any(cx, v, colocation, &is_inside) : ST_OK);
    if (colocation != 0 && !is_inside) {
        const LockTag tag = barrier_tag(v, colocation);
        TRY(lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_SHARE, LOCK_WAIT, -1));
        (void)lock_release(txn_lock_owner(v->txn), &tag, LOCK_SHARE);
    }
    return ST_OK;
}

/* Lacking the lock in time, or having to give way in a deadlock, is an answer and no failure. */
static Status try_lock(Session *s, const LockTag *tag, LockMode mode, int64_t deadline_us, bool *out_has)
{
    const int64_t left_us = deadline_us - os_monotonic_us();
    const Status st = lock_acquire(&s->cx, txn_lock_owner(s->txn), tag, mode, LOCK_WAIT, MAX(left_us, 1));
    *out_has = st == ST_OK;
    if (st == ST_LOCK_NOT_AVAILABLE || st == ST_DEADLOCK_DETECTED) {
        err_clear(&s->error);
        return ST_OK;
    }
    return st;
}

static uint32_t n_barriers(const Hold *hold)
{
    return hold->is_of_shards ? hold->n_locks : 1;
}

static LockTag barrier_of(const Session *s, const Hold *hold, uint32_t i)
{
    return hold->is_of_shards ? shard_barrier_tag(&hold->locks[i]) : barrier_tag(&s->view, hold->colocation);
}

/* They may be closed already. */
static Status close_barriers(Session *s, const Hold *hold, bool *out_are_closed)
{
    Mover *mover = NULL;
    TRY(mover_of(s, &mover));
    if (hold->is_of_shards && !mover->has_shard_barriers) {
        shard_barriers_begin(s->engine);
        mover->has_shard_barriers = true;
    } else if (!hold->is_of_shards && !mover->has_barrier) {
        catalog_add_barrier(s->engine->catalog, pass_barrier);
        mover->has_barrier = true;
    }
    *out_are_closed = true;
    for (uint32_t i = 0; i < n_barriers(hold) && *out_are_closed; i++) {
        const LockTag tag = barrier_of(s, hold, i);
        if (!lock_held(txn_lock_owner(s->txn), &tag, LOCK_EXCLUSIVE)) {
            TRY(try_lock(s, &tag, LOCK_EXCLUSIVE, hold->deadline_us, out_are_closed));
        }
    }
    return ST_OK;
}

void barrier_remove(Session *s)
{
    Mover *mover = s->own->cluster.mover;
    if (mover != NULL && mover->has_barrier) {
        catalog_remove_barrier(s->engine->catalog);
        mover->has_barrier = false;
    }
    if (mover != NULL && mover->has_shard_barriers) {
        shard_barriers_end(s->engine);
        mover->has_shard_barriers = false;
    }
}

static void open_barriers(Session *s, const Hold *hold)
{
    barrier_remove(s);
    for (uint32_t i = 0; i < n_barriers(hold); i++) {
        const LockTag tag = barrier_of(s, hold, i);
        (void)lock_release(txn_lock_owner(s->txn), &tag, LOCK_EXCLUSIVE);
    }
}

/* ---- waiting for the present users, in no queue ---- */

typedef struct Users {
    const Hold *hold;
    Oid database;
    uint64_t own_serial;
    U64Map tables;
    U64Map transactions; /* serial of a lock owner -> the number of its transaction */
    bool is_first_look, failed;
    uint32_t n_left;
} Users;

/* A transaction that a program of format 3 has prepared has locked only its tables. */
static bool is_in_the_way(const Users *users, const LockInfo *info)
{
    const Hold *hold = users->hold;
    const uint64_t *field = info->tag.field;
    uint64_t unused = 0;
    if (field[0] != users->database || info->owner_serial == users->own_serial) {
        return false;
    }
    if (info->tag.kind == LOCK_KIND_TABLE) {
        return (!hold->is_of_shards || info->pid <= 0) && u64map_get(&users->tables, field[1], &unused);
    }
    if (info->tag.kind != LOCK_KIND_OBJECT || !hold->is_of_shards) {
        return false;
    }
    const uint64_t shard = field[2] - hold->first_shard;
    return field[1] == LOCK_CLASS_SHARD ? shard < hold->shards.n_shards && shard_set_has(&hold->shards, (uint32_t)shard)
                                        : field[1] == LOCK_CLASS_ALL_SHARDS && field[2] == hold->colocation;
}

static void note_user(void *arg, const LockInfo *info)
{
    Users *users = arg;
    uint64_t value = 0;
    if (!is_in_the_way(users, info)) {
        return;
    }
    if (users->is_first_look) {
        users->failed |= !u64map_put(&users->transactions, info->owner_serial, info->virtual_txn);
    }
    users->n_left += u64map_get(&users->transactions, info->owner_serial, &value) && value == info->virtual_txn;
}

static Status watch_users(Session *s, const Hold *hold, Users *users)
{
    for (uint32_t i = 0; i < hold->n_tables; i++) {
        users->failed |= !u64map_put(&users->tables, hold->tables[i], 0);
    }
    int64_t poll_us = POLL_US;
    for (users->is_first_look = true;; users->is_first_look = false) {
        users->n_left = 0;
        TRY(lock_each(&s->cx, txn_locks(s->engine->txns), note_user, users));
        TRY(users->failed ? ctx_nomem(&s->cx, sizeof(uint64_t)) : ctx_poll(&s->cx));
        if (users->n_left == 0 || os_monotonic_us() >= hold->deadline_us) {
            return ST_OK;
        }
        ctx_wait_begin(&s->cx, WAIT_SLEEP);
        os_sleep_us(poll_us);
        poll_us += poll_us < POLL_US_MAX ? poll_us / 8 : 0;
        ctx_wait_end(&s->cx);
    }
}

static Status outwait(Session *s, const Hold *hold, bool *out_have_ended)
{
    Users users = {.hold = hold, .database = s->view.database, .own_serial = txn_lock_owner(s->txn)->serial};
    u64map_init(&users.tables, &s->budget);
    u64map_init(&users.transactions, &s->budget);
    const Status st = watch_users(s, hold, &users);
    u64map_done(&users.tables);
    u64map_done(&users.transactions);
    *out_have_ended = users.n_left == 0;
    return st;
}

/* ---- operations ---- */

Status move_op_outwait(Session *s, MoveMessage *request, StrBuf *answer)
{
    Hold hold = {0};
    bool have_ended = false;
    TRY(take_hold(s, request, &hold));
    TRY(outwait(s, &hold, &have_ended));
    move_put(answer, have_ended);
    return ST_OK;
}

Status move_op_drain(Session *s, MoveMessage *request, StrBuf *answer)
{
    Hold hold = {0};
    bool is_closed = false, have_ended = false;
    TRY(take_hold(s, request, &hold));
    TRY(close_barriers(s, &hold, &is_closed));
    TRY(is_closed ? outwait(s, &hold, &have_ended) : ST_OK);
    move_put(answer, have_ended);
    return ST_OK;
}

Status move_op_lock(Session *s, MoveMessage *request, StrBuf *answer)
{
    Hold hold = {0};
    bool has_all = true;
    TRY(take_hold(s, request, &hold));
    /* The last changes must not wait for the holder of a table lock who in turn waits for the shards. */
    for (uint32_t i = 0; hold.is_of_shards && i < hold.n_tables && has_all; i++) {
        const LockTag tag = lock_tag_table(s->view.database, hold.tables[i]);
        TRY(try_lock(s, &tag, LOCK_ROW_EXCLUSIVE, hold.deadline_us, &has_all));
    }
    for (uint32_t i = 0; i < hold.n_locks && has_all; i++) {
        TRY(try_lock(s, &hold.locks[i], hold.mode, hold.deadline_us, &has_all));
    }
    barrier_remove(s); /* those who wait there stay until the transaction ends */
    move_put(answer, has_all);
    return ST_OK;
}

Status move_op_release(Session *s, MoveMessage *request, StrBuf *answer)
{
    Hold hold = {0};
    (void)answer;
    TRY(take_hold(s, request, &hold));
    for (uint32_t i = 0; i < hold.n_locks; i++) {
        (void)lock_release(txn_lock_owner(s->txn), &hold.locks[i], hold.mode);
    }
    for (uint32_t i = 0; hold.is_of_shards && i < hold.n_tables; i++) {
        const LockTag tag = lock_tag_table(s->view.database, hold.tables[i]);
        (void)lock_release(txn_lock_owner(s->txn), &tag, LOCK_ROW_EXCLUSIVE);
    }
    open_barriers(s, &hold);
    return ST_OK;
}
