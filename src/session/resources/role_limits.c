/*
 * session/resources/role_limits.c: the counters of each role, and the queue of its statements.
 *
 * Q1  `running` is the number of the role's sessions that are at TURN_RUNS, or were let out of the queue to become so.
 * Q2  The first in the queue waits only while `running` is at its limit (admit_locked follows every change).
 * Q3  A statement that is counted waits for no lock. So the queue is never part of a cycle of waits.
 */
#include "session/resources/role_limits.h"

#include "catalog/upgrade/features.h"
#include "session/access/setting_rights.h"
#include "session/core.h"

struct RoleUse {
    uint32_t sessions;     /* guarded by the engine's sessions_mutex */
    _Atomic size_t memory; /* the group of their budgets */
    Mutex mutex;           /* RANK_LEAF: the rest */
    uint32_t running;
    TAILQ_HEAD(, RoleShare) queue;
};

/* ---- the sessions of a role ---- */

static RoleUse *find_or_make_locked(Engine *e, Oid role)
{
    uint64_t found;
    if (u64map_get(&e->role_uses, role, &found)) {
        return (RoleUse *)(uintptr_t)found;
    }
    RoleUse *use = mem_alloc0(&e->budget, sizeof *use);
    if (use == NULL || !u64map_put(&e->role_uses, role, (uintptr_t)use)) {
        mem_free(&e->budget, use, use != NULL ? sizeof *use : 0);
        return NULL;
    }
    mutex_init(&use->mutex, RANK_LEAF);
    TAILQ_INIT(&use->queue);
    return use;
}

Status role_limits_join(Session *s)
{
    Engine *e = s->engine;
    mutex_lock(&e->sessions_mutex);
    RoleUse *use = find_or_make_locked(e, s->own->login.role);
    if (use != NULL) {
        use->sessions++;
    }
    mutex_unlock(&e->sessions_mutex);
    if (use == NULL) {
        return ctx_nomem(&s->cx, sizeof *use);
    }
    s->own->role_share.use = use;
    role_limits_from_settings(s);
    return ST_OK;
}

void role_limits_leave(Session *s)
{
    Engine *e = s->engine;
    RoleShare *share = &s->own->role_share;
    RoleUse *use = share->use;
    if (use == NULL) {
        return;
    }
    role_turn_end(share);
    budget_set_group(&s->budget, NULL, 0);
    share->use = NULL;
    share->statements_max = 0;
    mutex_lock(&e->sessions_mutex);
    const bool last = --use->sessions == 0;
    if (last) {
        (void)u64map_remove(&e->role_uses, s->own->login.role, NULL);
    }
    mutex_unlock(&e->sessions_mutex);
    if (last) {
        ASSERT(use->running == 0 && TAILQ_EMPTY(&use->queue) && atomic_load(&use->memory) == 0);
        mutex_done(&use->mutex);
        mem_free(&e->budget, use, sizeof *use);
    }
}

/* A participant's coordinator has worked out the limit. An earlier release also sends one for an exempt superuser. */
static int64_t memory_limit_kb(const Session *s)
{
    if (s->own->cluster.participant == NULL) {
        return session_role_limit(s, SETTING_role_memory_limit);
    }
    const bool applies = feature_is_active(s->engine->catalog, FEATURE_GROUP_MEMORY_LIMITS);
    return applies ? setting_i64(s->settings, SETTING_role_memory_limit) : 0;
}

void role_limits_from_settings(Session *s)
{
    RoleShare *share = &s->own->role_share;
    if (share->use != NULL) {
        const bool is_participant = s->own->cluster.participant != NULL; /* its coordinator has queued the statement */
        const size_t limit = 1024 * (size_t)memory_limit_kb(s);
        budget_set_group(&s->budget, limit != 0 ? &share->use->memory : NULL, limit);
        share->statements_max = is_participant ? 0 : (uint32_t)session_role_limit(s, SETTING_role_max_statements);
    }
}

/* ---- the queue ---- */

void role_turn_wake(RoleShare *share)
{
    atomic_fetch_add_explicit(&share->word, 1, memory_order_release); /* release: the interrupt is seen with it */
    os_unpark(&share->word, 1);
}

static void enqueue_locked(RoleUse *use, RoleShare *share)
{
    share->is_queued = true;
    TAILQ_INSERT_TAIL(&use->queue, share, in_queue);
}

static void dequeue_locked(RoleUse *use, RoleShare *share)
{
    share->is_queued = false;
    TAILQ_REMOVE(&use->queue, share, in_queue);
}

/* Wakes under the mutex: once that is released, a waiter may go on and close its session. */
static void admit_locked(RoleUse *use)
{
    while (!TAILQ_EMPTY(&use->queue) && use->running < TAILQ_FIRST(&use->queue)->statements_max) {
        RoleShare *share = TAILQ_FIRST(&use->queue);
        dequeue_locked(use, share);
        use->running++;
        role_turn_wake(share);
    }
}

static Status wait_in_queue(Session *s, RoleShare *share)
{
    RoleUse *use = share->use;
    for (;;) {
        const uint32_t word = atomic_load_explicit(&share->word, memory_order_acquire); /* see role_turn_wake */
        const Status st = ctx_interrupted(&s->cx);
        mutex_lock(&use->mutex);
        const bool admitted = !share->is_queued;
        if (!admitted && st != ST_OK) {
            dequeue_locked(use, share);
            admit_locked(use);
        }
        mutex_unlock(&use->mutex);
        if (admitted || st != ST_OK) {
            share->turn = admitted ? TURN_RUNS : TURN_NONE;
            return st;
        }
        os_park(&share->word, word, -1);
    }
}

Status role_turn_await(Session *s)
{
    RoleShare *share = &s->own->role_share;
    RoleUse *use = share->use;
    ASSERT(share->statements_max > 0 && share->turn == TURN_NONE);
    mutex_lock(&use->mutex);
    const bool waits = !TAILQ_EMPTY(&use->queue) || use->running >= share->statements_max;
    if (waits) {
        enqueue_locked(use, share);
    } else {
        use->running++;
    }
    mutex_unlock(&use->mutex);
    if (!waits) {
        share->turn = TURN_RUNS;
        return ST_OK;
    }
    ctx_wait_begin(&s->cx, WAIT_ROLE_QUEUE);
    const Status st = wait_in_queue(s, share);
    ctx_wait_end(&s->cx);
    return st;
}

void role_turn_release(RoleShare *share)
{
    RoleUse *use = share->use;
    if (share->turn == TURN_RUNS) {
        mutex_lock(&use->mutex);
        ASSERT(use->running > 0); /* Q1 */
        use->running--;
        admit_locked(use);
        mutex_unlock(&use->mutex);
    }
    share->turn = TURN_NONE;
}

void role_turn_yield(RoleShare *share)
{
    ASSERT(share->turn == TURN_RUNS);
    role_turn_release(share);
    share->turn = TURN_YIELDED;
}

void role_turn_resume(RoleShare *share)
{
    ASSERT(share->turn == TURN_YIELDED);
    mutex_lock(&share->use->mutex);
    share->use->running++;
    mutex_unlock(&share->use->mutex);
    share->turn = TURN_RUNS;
}

/* ---- rustdb_resources ---- */

unsigned role_limits_rows(Session *s, SysResource out[ROLE_ROWS_MAX])
{
    const RoleShare *share = &s->own->role_share;
    unsigned n = 0;
    if (s->budget.group != NULL) {
        const int64_t limit = (int64_t)s->budget.group_limit;
        out[n++] = (SysResource){"role_memory_limit", (int64_t)atomic_load(s->budget.group), limit, limit};
    }
    if (share->statements_max != 0) {
        mutex_lock(&share->use->mutex);
        const uint32_t running = share->use->running;
        mutex_unlock(&share->use->mutex);
        out[n++] = (SysResource){"role_max_statements", running, share->statements_max, share->statements_max};
    }
    return n;
}
