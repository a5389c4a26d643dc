/*
 * distributed/link/shard_locks.c: see shard_locks.h.
 */
#include "distributed/link/shard_locks.h"

#include "base/testing/planted.h"
#include "distributed/link/participant_int.h"

/* ---- barriers ---- */

LockTag shard_barrier_tag(const LockTag *lock)
{
    ASSERT(lock->field[1] == LOCK_CLASS_SHARD || lock->field[1] == LOCK_CLASS_ALL_SHARDS);
    const uint64_t class =
        lock->field[1] == LOCK_CLASS_SHARD ? LOCK_CLASS_SHARD_BARRIER : LOCK_CLASS_ALL_SHARDS_BARRIER;
    return lock_tag_object(lock->field[0], class, lock->field[2]);
}

void shard_barriers_begin(Engine *e)
{
    atomic_fetch_add(&e->participants->n_barriers, 1);
}

void shard_barriers_end(Engine *e)
{
    const uint32_t before = atomic_fetch_sub(&e->participants->n_barriers, 1);
    ASSERT(before > 0);
}

/* With LOCK_TRY it gives ST_WOULD_BLOCK if the barrier is closed. */
static Status pass_barrier(Session *s, const LockTag *lock, LockWait wait)
{
    const LockTag tag = shard_barrier_tag(lock);
    TRY(lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_SHARE, wait, -1));
    (void)lock_release(txn_lock_owner(s->txn), &tag, LOCK_SHARE);
    return ST_OK;
}

static bool holds(const Session *s, const LockTag *lock)
{
    return lock_held(txn_lock_owner(s->txn), lock, LOCK_ROW_SHARE);
}

/*
 * A transaction that a move already waits for is not stopped at a barrier, so that it can end. Nor is a participant:
 * its transaction has passed the barriers in the coordinator's group.
 */
static Status await_barrier(Session *s, const CatColocation *c, const LockTag *lock)
{
    if (LIKELY(atomic_load(&s->engine->participants->n_barriers) == 0) || session_is_participant(s)) {
        return ST_OK;
    }
    for (uint32_t i = 0; i <= c->n_shards; i++) {
        const LockTag other = i < c->n_shards ? shard_tag(s, c->first_shard + i) : all_shards_tag(s, c->id);
        const Status st = holds(s, &other) ? pass_barrier(s, &other, LOCK_TRY) : ST_OK;
        if (st != ST_OK) {
            return st == ST_WOULD_BLOCK ? ST_OK : st;
        }
    }
    return pass_barrier(s, lock, LOCK_WAIT);
}

/* ---- locking ---- */

/* No shard moves on a single server, and a follower learns of a move by comparing the maps. */
static Status acquire(Session *s, const CatColocation *c, const LockTag *lock)
{
    if (s->engine->links == NULL || engine_follows(s->engine) || holds(s, lock)) {
        return ST_OK;
    }
    TRY(await_barrier(s, c, lock));
    TRY(lock_acquire(&s->cx, txn_lock_owner(s->txn), lock, LOCK_ROW_SHARE, LOCK_WAIT, -1));
    s->own->block.serial++; /* Plans that the transaction has checked before may have an older map. */
    return ST_OK;
}

Status shards_lock_all(Session *s, const CatRelation *rel)
{
    ASSERT(cat_is_distributed(rel));
    const LockTag tag = all_shards_tag(s, rel->placement->colocation.id);
    return acquire(s, &rel->placement->colocation, &tag);
}

Status shards_lock_one(Session *s, const CatColocation *c, uint32_t number)
{
    const LockTag tag = shard_tag(s, number);
    return acquire(s, c, &tag);
}

static Status lock_table_shards(Session *s, const CatRelation *rel, const ShardUse *use)
{
    const CatColocation *c = &rel->placement->colocation;
    if (!use->is_keyed) {
        return shards_lock_all(s, rel);
    }
    for (uint32_t i = 0; i < use->n && !PLANTED("move_misses_writer"); i++) {
        TRY(colocation_has_shard(c, use->numbers[i]) ? shards_lock_one(s, c, use->numbers[i]) : ST_OK);
    }
    return ST_OK;
}

/*
 * Each change of the map raises valid_from, except the first change of a move, which only adds two groups to
 * `with_strays`.
 */
static bool have_same_map(const CatRelation *a, const CatRelation *b)
{
    const CatColocation *x = &a->placement->colocation, *y = &b->placement->colocation;
    return x->id == y->id && x->valid_from.v == y->valid_from.v && x->with_strays.n == y->with_strays.n;
}

static Status compare_map(Session *s, const CatRelation *rel, bool *io_is_current)
{
    CatRelation *now = NULL;
    TRY(catalog_relation(&s->cx, &s->view, rel->oid, &now));
    *io_is_current &= cat_is_distributed(now) && have_same_map(rel, now);
    catalog_release(now);
    return ST_OK;
}

Status shards_lock(Session *s, const LogicalStatement *l, const ShardUse *use, bool *out_is_current)
{
    const CatRelation *last = NULL;
    bool is_current = true;
    for (uint32_t i = 0; i < l->n_relations; i++) {
        if (cat_is_distributed(l->relations[i]) && (last == NULL || !have_same_map(last, l->relations[i]))) {
            last = l->relations[i];
            TRY(lock_table_shards(s, l->relations[i], use));
            TRY(compare_map(s, l->relations[i], &is_current));
        }
    }
    s->own->block.serial += !is_current;
    *out_is_current = is_current;
    return is_current ? ST_OK : ctx_poll(&s->cx); /* The caller tries again. */
}

Status shards_lock_statement(Session *s, const LogicalStatement *l, bool *out_is_current)
{
    return shards_lock(s, l, &(ShardUse){0}, out_is_current);
}

/* ---- owners ---- */

/* NULL: the shard belongs to none of the statement's tables. */
static const CatColocation *find_colocation(const LogicalStatement *l, uint32_t number)
{
    for (uint32_t i = 0; i < l->n_relations; i++) {
        const CatRelation *rel = l->relations[i];
        if (cat_is_distributed(rel) && colocation_has_shard(&rel->placement->colocation, number)) {
            return &rel->placement->colocation;
        }
    }
    return NULL;
}

ShardUse shards_in_group(const LogicalStatement *l, const ShardUse *use, GroupId group)
{
    ShardUse there = {.is_keyed = use->is_keyed};
    for (const uint32_t *number = use->numbers; number < use->numbers + use->n; number++) {
        const CatColocation *c = find_colocation(l, *number);
        if (c != NULL && c->owners[*number - c->first_shard] == group) {
            shard_use_add(&there, *number);
        }
    }
    return there;
}

Status shards_have_stayed(Session *s, const LogicalStatement *l, const ShardUse *use, bool *out_have_stayed)
{
    bool have_stayed = use->is_keyed;
    for (const uint32_t *number = use->numbers; have_stayed && number < use->numbers + use->n; number++) {
        const CatColocation *c = find_colocation(l, *number);
        GroupId then = 0;
        TRY(c != NULL ? catalog_owner_at_snapshot(&s->cx, &s->view, c->id, *number, &then) : ST_OK);
        have_stayed = c != NULL && then == c->owners[*number - c->first_shard];
    }
    *out_have_stayed = have_stayed;
    return ST_OK;
}
