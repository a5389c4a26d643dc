/*
 * session/replica/admission.c: when the sessions of a replica may begin transactions.
 *
 * Key idea: a session first says that it has a transaction and then looks whether transactions are held. Whoever holds them does it the
 * other way round. So one of the two sees the other (R4).
 */
#include <limits.h>

#include "session/replica/replica_int.h"
#include "session/replica/replica.h"

enum { POLL_US = 20 * 1000, DRAIN_POLL_US = 1000 };

static thread_local bool is_in_series;

void replica_set_admission(Replica *r, Admission to)
{
    uint32_t now = atomic_load(&r->admission);
    while (now != ADMISSION_ENDED && !atomic_compare_exchange_weak(&r->admission, &now, to)) {
    }
    os_unpark(&r->admission, UINT_MAX);
}

/* Sleeps while the word has this value, and the engine works. */
static Status wait_while(Session *s, _Atomic uint32_t *word, uint32_t value)
{
    Status st = ST_OK;
    ctx_wait_begin(&s->cx, WAIT_SLEEP);
    while (st == ST_OK && atomic_load(word) == value) {
        os_park(word, value, POLL_US);
        st = ctx_interrupted(&s->cx);
        if (st == ST_OK) {
            st = engine_state(s->engine, &s->error);
        }
    }
    ctx_wait_end(&s->cx);
    return st;
}

/* The engine's own workers take up their work again at the next leader. */
static ReplicaUse use_of(const Session *s)
{
    return engine_follows(s->engine)                                ? USE_AS_FOLLOWER
           : !s->own->options.internal || session_is_participant(s) ? USE_AS_LEADER
                                                                    : USE_NONE;
}

/*
 * The transactions that a switchover waits for may need other groups to call this one: for a cancel request, a
 * deadlock, a range of a sequence or the end of a part. So participants may log in and begin. A participant that is to
 * join a client's transaction asks engine_is_held. A session that logs in at a leader, is arriving, or is mobile, leaves
 * again by itself (cluster/carry.h).
 */
static bool passes_hold(const Session *s)
{
    const SessionPrivate *own = s->own;
    return is_in_series || session_is_participant(s) ||
           (!own->stats.is_logged_in && (own->options.internal || !engine_follows(s->engine))) ||
           own->options.carried.len > 0 ||
           (atomic_load(&own->cluster.is_mobile) && own->cluster.mobile_at == own->block.n_ended);
}

/* A session that is ending drops its temporary tables whatever is held, since nothing can interrupt it. */
Status replica_admit(Session *s)
{
    Replica *r = s->engine->replica;
    for (;;) {
        const ReplicaUse use = use_of(s);
        atomic_store(&s->own->cluster.replica_use, use);
        const uint32_t admission = s->own->temp.ending ? ADMISSION_OPEN : atomic_load(&r->admission);
        if (LIKELY((admission == ADMISSION_OPEN || (admission == ADMISSION_HELD && passes_hold(s))) &&
                   use == use_of(s))) {
            s->own->block.read_only |= use == USE_AS_FOLLOWER;
            return ST_OK;
        }
        atomic_store(&s->own->cluster.replica_use, USE_NONE);
        atomic_store(&s->own->cluster.is_mobile, false);
        if (admission == ADMISSION_ENDED) {
            TRY(engine_state(s->engine, &s->error));
            return err_set(&s->error, ST_ADMIN_SHUTDOWN, NULL);
        }
        TRY(wait_while(s, &r->admission, ADMISSION_HELD));
    }
}

/* Without memory the next statement tries again. */
void replica_show_role(Session *s)
{
    const bool follows = engine_follows(s->engine);
    if (UNLIKELY(follows != setting_on(s->settings, SETTING_in_hot_standby))) {
        Error ignored;
        err_clear(&ignored);
        const Status st = setting_put(s->settings, SETTING_in_hot_standby, str_from(follows ? "on" : "off"), &ignored);
        (void)st;
    }
}

Status replica_await_settled(Session *s)
{
    Replica *r = s->engine->replica;
    return r != NULL && atomic_load(&r->is_unsettled) != 0 ? wait_while(s, &r->is_unsettled, 1) : ST_OK;
}

/* ---- switchover ---- */

void engine_hold_transactions(Engine *e)
{
    ASSERT(e->replica != NULL);
    replica_set_admission(e->replica, ADMISSION_HELD);
}

void engine_resume_transactions(Engine *e)
{
    replica_set_admission(e->replica, ADMISSION_OPEN);
}

bool engine_is_held(const Engine *e)
{
    return e->replica != NULL && atomic_load(&e->replica->admission) != ADMISSION_OPEN;
}

void engine_owe_answer(Engine *e)
{
    if (e->replica != NULL) {
        atomic_fetch_add(&e->replica->owed_count, 1);
    }
}

void engine_note_answered(Engine *e)
{
    if (e->replica != NULL) {
        const uint32_t before = atomic_fetch_sub(&e->replica->owed_count, 1);
        ASSERT(before > 0);
    }
}

bool engine_begin_series(Engine *e)
{
    ASSERT(!is_in_series);
    is_in_series = true;
    engine_owe_answer(e);
    if (engine_is_held(e)) {
        engine_end_series(e);
    }
    return is_in_series;
}

void engine_end_series(Engine *e)
{
    if (is_in_series) {
        is_in_series = false;
        engine_note_answered(e);
    }
}

Status session_await_admission(Session *s)
{
    ASSERT(s->engine->replica != NULL);
    return wait_while(s, &s->engine->replica->admission, ADMISSION_HELD);
}

static void change_use(Session *s, ReplicaUse from, ReplicaUse to)
{
    uint32_t expected = from;
    (void)atomic_compare_exchange_strong(&s->own->cluster.replica_use, &expected, to);
}

void session_forgo_drain(Session *s)
{
    engine_end_series(s->engine);
    atomic_store(&s->own->cluster.is_mobile, false);
    change_use(s, USE_AS_LEADER, USE_NONE);
    change_use(s, USE_WATCHED, USE_NONE);
}

/*
 * Marks one session's open transaction as watched. A block that has only begun, or has failed, has no transaction, but
 * keeps a mobile session from moving, so it is marked too.
 */
static void watch(void *arg, Session *s)
{
    (void)arg;
    change_use(s, USE_AS_LEADER, USE_WATCHED);
    spin_lock(&s->own->activity_lock);
    if (atomic_load(&s->own->cluster.is_mobile) && !s->own->activity.active &&
        (s->own->activity.block == 'T' || s->own->activity.block == 'E')) {
        change_use(s, USE_NONE, USE_WATCHED);
    }
    spin_unlock(&s->own->activity_lock);
}

void engine_watch_transactions(Engine *e)
{
    sessions_each(e, watch, NULL);
}

static void note_watched(void *arg, Session *s)
{
    *(bool *)arg |= atomic_load(&s->own->cluster.replica_use) == USE_WATCHED;
}

bool engine_has_watched_transactions(Engine *e)
{
    bool any = false;
    sessions_each(e, note_watched, &any);
    return any;
}

typedef VEC(int32_t) Pids;

/* A session that there is no memory to list ends with the engine. */
static void list_watched(void *arg, Session *s)
{
    Pids *pids = arg;
    if (atomic_load(&s->own->cluster.replica_use) == USE_WATCHED) {
        (void)!VEC_PUSH(pids, s->pid);
    }
}

uint32_t engine_end_watched_transactions(Engine *e)
{
    Pids pids = {.budget = &e->budget};
    uint32_t count = 0;
    sessions_each(e, list_watched, &pids);
    for (size_t i = 0; i < pids.n; i++) {
        count += engine_interrupt(e, pids.v[i], INTR_TERMINATE);
    }
    VEC_DONE(&pids);
    return count;
}

static void note_block(void *arg, Session *s)
{
    const uint32_t use = atomic_load(&s->own->cluster.replica_use);
    *(bool *)arg |= use == USE_AS_LEADER || use == USE_WATCHED;
}

/* Neither a prepared transaction nor one of the engine's own has a session. */
static void note_writer(void *arg, const TxnInfo *info)
{
    *(bool *)arg |= info->id.v != 0 && info->pid > 0;
}

static bool has_transactions(Engine *e)
{
    Ctx cx;
    Error err;
    bool any = false;
    err_clear(&err);
    ctx_init(&cx, &err, &e->budget, NULL);
    sessions_each(e, note_block, &any);
    /* The answers come last, because one is owed before its transaction ends. */
    return any || txn_each(&cx, e->txns, note_writer, &any) != ST_OK || any || atomic_load(&e->replica->owed_count) > 0;
}

bool engine_wait_drained(Engine *e, int64_t timeout_us)
{
    const int64_t until_us = os_monotonic_us() + timeout_us;
    Store *store = engine_store(e);
    Lsn end = LSN_NONE;
    for (;;) {
        if (end.v == LSN_NONE.v && !has_transactions(e)) {
            end = wal_end(store);
            wal_request(store, end);
        }
        if (end.v != LSN_NONE.v && lsn_le(end, wal_durable(store))) {
            return true;
        }
        if (os_monotonic_us() >= until_us || store_state(store, NULL) != ST_OK) {
            return false;
        }
        os_sleep_us(DRAIN_POLL_US);
    }
}
