/*
 * session/replica/conflicts.c: the sessions of a follower that are in the way of replay or of a promotion.
 *
 * As in PostgreSQL, a running statement is cancelled with 40001. A session that holds on, because it waits for its client or has gone back
 * to a savepoint, is ended with the same code.
 */
#include "catalog/shard/database_owner.h"
#include "session/cluster/ownership.h"
#include "session/replica/reads.h"
#include "session/replica/replica_int.h"

enum { FIRST_PAUSE_US = 100, LAST_PAUSE_US = 5000 };
/* How long a cancelled statement has to end its transaction. */
enum { CANCEL_PATIENCE_US = 1000 * 1000 };
/* Most reads are over by themselves after the first of these. After the second a promotion goes on beside what is left. */
enum { PROMOTION_GRACE_US = 20 * 1000, PROMOTION_PATIENCE_US = 1000 * 1000 };

static void pause_longer(int64_t *io_pause_us)
{
    os_sleep_us(*io_pause_us);
    *io_pause_us = *io_pause_us < LAST_PAUSE_US / 2 ? *io_pause_us * 2 : LAST_PAUSE_US;
}

/* ---- ending a transaction ---- */

/* It ends a session that is idle too, with an error of the session's own making, which INTR_TERMINATE does not. */
enum { INTR_ENDS = INTR_TRANSACTION_TIMEOUT };

typedef struct Eviction {
    uint32_t reason;
    bool insists;       /* A session that runs a statement is ended too. */
    bool of_bare_block; /* A block without a transaction counts too: a new one, or one that has failed. */
} Eviction;

/* Returns the interrupt that ends the session's transaction, or 0 if it has none or has been sent that one. */
static uint32_t interrupt_for(Engine *e, int32_t pid, Eviction how)
{
    uint32_t bit = 0;
    mutex_lock(&e->sessions_mutex);
    Session *s = sessions_find_locked(e, pid);
    if (s != NULL) {
        spin_lock(&s->own->activity_lock);
        bit = s->own->activity.active         ? (how.insists ? INTR_ENDS : INTR_CANCEL)
              : s->own->activity.block != 'I' ? INTR_ENDS
                                              : 0;
        const bool is_idle_in_block = !s->own->activity.active && s->own->activity.block != 'I';
        spin_unlock(&s->own->activity_lock);
        const bool is_reader = atomic_load(&s->own->cluster.replica_use) == USE_AS_FOLLOWER;
        bit = is_reader || (is_idle_in_block && how.of_bare_block) ? bit & ~atomic_load(&s->intr) : 0;
    }
    mutex_unlock(&e->sessions_mutex);
    return bit;
}

static void evict(Replica *r, int32_t pid, Eviction how)
{
    const uint32_t bit = interrupt_for(r->engine, pid, how);
    if (bit != 0) {
        (void)engine_interrupt(r->engine, pid, bit | how.reason);
    }
}

static Status conflict_error(Session *s, bool ends, bool for_promotion)
{
    const Status st =
        err_set(&s->error, ends ? ST_ADMIN_SHUTDOWN : ST_SERIALIZATION_FAILURE, "%s due to conflict with recovery",
                ends ? "terminating connection" : "canceling statement");
    memcpy(s->error.sqlstate, status_sqlstate(ST_SERIALIZATION_FAILURE), sizeof s->error.sqlstate);
    err_detail(&s->error,
               for_promotion ? "This node is becoming the leader." : "User was holding a relation lock for too long.");
    if (ends) {
        err_hint(&s->error, "In a moment you should be able to reconnect to the database and repeat your command.");
    }
    counter_add(s->engine->replica->conflicts, 1);
    count_own(&s->own->stats.conflicts, 1);
    return st;
}

Status replica_name_conflict(Session *s, Status st)
{
    const uint32_t pending = atomic_load_explicit(&s->intr, memory_order_relaxed); /* relaxed: advisory */
    const bool ends = st == ST_TRANSACTION_TIMEOUT;
    if ((pending & INTR_FOR_REPLICA) == 0 || (!ends && st != ST_QUERY_CANCELED)) {
        return st;
    }
    err_clear(&s->error);
    return conflict_error(s, ends, (pending & INTR_FOR_PROMOTION) != 0);
}

/* ---- a session that waits for replay ---- */

static void note_own_pid(void *arg, int32_t pid)
{
    int32_t *wanted = arg;
    if (pid == *wanted) {
        *wanted = 0;
    }
}

static bool blocks_replay(Session *s)
{
    Ctx cx;
    Error err;
    int32_t wanted = s->pid;
    err_clear(&err);
    ctx_init(&cx, &err, &s->budget, NULL);
    return lock_blockers(&cx, txn_locks(s->engine->txns), REPLAY_PID, note_own_pid, &wanted) == ST_OK && wanted == 0;
}

static bool is_between_statements(const Session *s)
{
    for (const Portal *p = s->own->portals.all; p != NULL; p = p->next) {
        if (!p->done && !p->held) {
            return false;
        }
    }
    return s->own->block.state == BLOCK_OPEN && !s->own->activity.active; /* only this thread writes that */
}

void session_yield_to_replay(Session *s)
{
    if (atomic_load(&s->own->cluster.replica_use) == USE_AS_FOLLOWER && is_between_statements(s) && blocks_replay(s)) {
        session_release_database(s);
        block_failed_whole(s);
        atomic_store(&s->own->cluster.replica_use, USE_YIELDED);
        session_idle(s);
    }
}

Status replica_report_yield(Session *s)
{
    uint32_t use = USE_YIELDED;
    return atomic_compare_exchange_strong(&s->own->cluster.replica_use, &use, USE_NONE)
               ? conflict_error(s, false, false)
               : ST_OK;
}

/* ---- locks ---- */

typedef struct Waiting {
    Replica *replica;
    Ctx *cx;
    int64_t late_since_us; /* 0: the readers still have time */
    bool is_for_ownership; /* A block keeps that lock from its first message to its last. */
    bool is_blocked;
} Waiting;

static void meet_blocker(void *arg, int32_t pid)
{
    Waiting *w = arg;
    w->is_blocked = true;
    if (w->late_since_us != 0) {
        const bool insists = os_monotonic_us() - w->late_since_us > CANCEL_PATIENCE_US;
        evict(w->replica, pid, (Eviction){INTR_FOR_REPLAY, insists, w->is_for_ownership});
    }
}

/*
 * Waits until no reader blocks replay's lock, and interrupts readers after the deadline. It is a Ctx.wait_begin hook,
 * so replay is in the lock's queue by now. Later readers wait behind it and are never cancelled. Without memory it
 * tries again.
 */
static void clear_the_way(void *arg)
{
    Waiting *w = arg;
    TxnSystem *ts = w->replica->engine->txns;
    int64_t pause_us = FIRST_PAUSE_US;
    do {
        pause_longer(&pause_us);
        const int64_t now_us = os_monotonic_us();
        if (w->late_since_us == 0 && now_us >= txn_replay_deadline_us(ts)) {
            w->late_since_us = now_us;
        }
        w->is_blocked = false;
        if (lock_blockers(w->cx, txn_locks(ts), REPLAY_PID, meet_blocker, w) != ST_OK) {
            err_clear(w->cx->err);
            w->is_blocked = true;
        }
    } while (w->is_blocked && (w->cx->intr == NULL || atomic_load(w->cx->intr) == 0));
}

Status conflicts_lock(Ctx *cx, Replica *r, const LockTag *tag)
{
    Ctx own;
    Waiting w = {.replica = r, .cx = &own, .is_for_ownership = catalog_is_ownership_tag(tag)};
    ctx_init(&own, cx->err, cx->budget, NULL);
    own.intr = cx->intr;
    own.owner = &w;
    own.wait_begin = clear_the_way;
    return lock_acquire_session(&own, &r->locks, tag, LOCK_ACCESS_EXCLUSIVE, LOCK_WAIT, -1);
}

/* ---- sessions by what they use ---- */

enum { PIDS_AT_ONCE = 256 };

typedef struct Found {
    Oid database; /* 0: those that have a follower's transaction */
    int32_t pids[PIDS_AT_ONCE];
    unsigned n;
    bool any;
} Found;

/*
 * Adds a conflicting session to the Found list. Those that have been told to end are not listed, which leaves room for
 * the others.
 */
static void note_session(void *arg, Session *s)
{
    Found *f = arg;
    if (f->database != 0 ? s->own->login.database != f->database
                         : atomic_load(&s->own->cluster.replica_use) != USE_AS_FOLLOWER) {
        return;
    }
    f->any = true;
    if (f->n < PIDS_AT_ONCE && (atomic_load(&s->intr) & (INTR_TERMINATE | INTR_ENDS)) == 0) {
        f->pids[f->n++] = s->pid;
    }
}

/* The transaction's lock on the database keeps new sessions out. */
Status conflicts_empty_database(Ctx *cx, Replica *r, Oid database)
{
    Engine *e = r->engine;
    for (int64_t pause_us = FIRST_PAUSE_US; database != 0; pause_longer(&pause_us)) {
        Found f = {.database = database};
        sessions_each(e, note_session, &f);
        if (!f.any) {
            break;
        }
        for (unsigned i = 0; i < f.n; i++) {
            (void)engine_interrupt(e, f.pids[i], INTR_TERMINATE);
        }
        TRY(ctx_interrupted(cx));
    }
    sessions_forget_counts(e, database);
    table_counts_forget_database(e, database);
    return ST_OK;
}

void conflicts_end_readers(Replica *r)
{
    const int64_t begin_us = os_monotonic_us();
    for (int64_t pause_us = FIRST_PAUSE_US;; pause_longer(&pause_us)) {
        const int64_t waited_us = os_monotonic_us() - begin_us;
        const bool is_last = waited_us >= PROMOTION_PATIENCE_US;
        Found f = {0};
        sessions_each(r->engine, note_session, &f);
        for (unsigned i = 0; i < f.n && waited_us >= PROMOTION_GRACE_US; i++) {
            evict(r, f.pids[i], (Eviction){INTR_FOR_PROMOTION, waited_us >= PROMOTION_PATIENCE_US / 2, false});
        }
        if (!f.any || is_last) {
            return;
        }
    }
}
