/*
 * distributed/commit/decisions.c: what an engine knows of the commits that it coordinates now, and its two workers.
 *
 * It keeps C2 of the invariants in README.md.
 */
#include "catalog/prepared.h"
#include "base/testing/planted.h"
#include "distributed/commit/commit_int.h"

enum { WORKER_ARENA_BYTES = 16 * 1024 };

/* ---- the workers ---- */

void worker_ctx_init(WorkerCtx *w, Decisions *d)
{
    err_clear(&w->err);
    arena_init(&w->arena, &d->engine->budget, WORKER_ARENA_BYTES);
    ctx_init(&w->cx, &w->err, &d->engine->budget, &w->arena);
    w->cx.intr = &d->interrupts;
}

static bool goes_on(const Decisions *d)
{
    return atomic_load(&d->interrupts) == 0;
}

void worker_wake(Decisions *d, Worker *w)
{
    mutex_lock(&d->mutex);
    if (!w->is_due) {
        w->is_due = true;
        cond_broadcast(&w->wake);
    }
    mutex_unlock(&d->mutex);
}

bool worker_await(Decisions *d, Worker *w)
{
    mutex_lock(&d->mutex);
    while (!w->is_due && goes_on(d)) {
        cond_wait(&w->wake, &d->mutex);
    }
    w->is_due = false;
    mutex_unlock(&d->mutex);
    return goes_on(d);
}

bool worker_sleep(Decisions *d, Worker *w, int64_t us)
{
    const int64_t until_us = os_monotonic_us() + us;
    mutex_lock(&d->mutex);
    for (int64_t left_us = us; left_us > 0 && goes_on(d); left_us = until_us - os_monotonic_us()) {
        (void)cond_wait_for(&w->wake, &d->mutex, left_us);
    }
    mutex_unlock(&d->mutex);
    return goes_on(d);
}

/* ---- starting and stopping ---- */

Status decisions_start(Engine *e, Error *err)
{
    if (e->links == NULL) {
        return ST_OK;
    }
    Decisions *d = mem_alloc0(&e->budget, sizeof *d);
    if (d == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    d->engine = e;
    d->here = e->links->here;
    os_random_bytes(&d->term, sizeof d->term);
    d->term >>= 1;       /* the column is signed */
    d->is_sealed = true; /* the group's previous engine may have been sealed */
    d->resolver.is_due = true;
    mutex_init(&d->mutex, RANK_LEAF);
    cond_init(&d->resolver.wake);
    cond_init(&d->detector.wake);
    u64map_init(&d->running, &e->budget);
    faults_init(d);
    e->decisions = d;
    TRY(e->has_threads ? os_thread_start("resolver", resolver_main, d, err, &d->resolver.thread) : ST_OK);
    return e->has_threads ? os_thread_start("deadlocks", detector_main, d, err, &d->detector.thread) : ST_OK;
}

static void stop_worker(Decisions *d, Worker *w)
{
    mutex_lock(&d->mutex);
    cond_broadcast(&w->wake);
    mutex_unlock(&d->mutex);
    if (w->thread != NULL) {
        os_thread_join(w->thread);
        w->thread = NULL;
    }
}

void decisions_stop(Engine *e)
{
    Decisions *d = e->decisions;
    if (d != NULL) {
        atomic_store(&d->interrupts, INTR_TERMINATE);
        stop_worker(d, &d->resolver);
        stop_worker(d, &d->detector);
    }
}

void decisions_free(Engine *e)
{
    Decisions *d = e->decisions;
    if (d == NULL) {
        return;
    }
    ASSERT(d->running.count == 0 && d->resolver.thread == NULL && d->detector.thread == NULL);
    u64map_done(&d->running);
    cond_done(&d->detector.wake);
    cond_done(&d->resolver.wake);
    mutex_done(&d->mutex);
    mem_free(&e->budget, d, sizeof *d);
    e->decisions = NULL;
}

static Status does_not_lead(Ctx *cx)
{
    return err_set(cx->err, ST_CANNOT_CONNECT_NOW, "this server does not lead a group");
}

Status decisions_of(Session *s, Decisions **out_decisions)
{
    *out_decisions = engine_follows(s->engine) ? NULL : s->engine->decisions;
    return *out_decisions != NULL ? ST_OK : does_not_lead(&s->cx);
}

/* ---- commits that run ---- */

Status group_state_of(Ctx *cx, CatView *v, GroupId group, GroupState *out_state)
{
    CatGroup *groups = NULL;
    uint32_t n = 0;
    TRY(catalog_groups(cx, v, &groups, &n));
    *out_state = GROUP_ACTIVE;
    for (uint32_t i = 0; i < n; i++) {
        *out_state = groups[i].id == group ? groups[i].state : *out_state;
    }
    return ST_OK;
}

/* C5. The commit is running, so shard_is_settled does not seal the group meanwhile. */
static Status unseal(Session *s, Decisions *d)
{
    GroupState state = GROUP_ACTIVE;
    TRY(d->here != GROUP_HOME ? group_state_of(&s->cx, &s->view, d->here, &state) : ST_OK);
    if (state != GROUP_ACTIVE) {
        const Status st = err_set(&s->error, ST_CANNOT_CONNECT_NOW,
                                  "group %u is being retired and cannot begin a two-phase commit", d->here);
        err_hint(&s->error, "Connect again and retry the transaction.");
        return st;
    }
    mutex_lock(&d->mutex);
    d->is_sealed = false;
    mutex_unlock(&d->mutex);
    return ST_OK;
}

Status decision_begin(Session *s, Decisions *d, TxnId prepared, DecisionKey *out_key)
{
    DecisionKey key = {d->here, prepared.v, 0};
    if (prepared.v != TXN_NONE.v) { /* Each attempt has its own key, whichever engine has made the earlier ones. */
        os_random_bytes(&key.number, sizeof key.number);
        key.number = KEY_OF_PREPARED | key.number >> 3;
    }
    mutex_lock(&d->mutex);
    key = key.number != 0 ? key : (DecisionKey){d->here, d->term, ++d->last_number};
    const bool is_entered = u64map_put(&d->running, key.number, 0), is_sealed = d->is_sealed;
    mutex_unlock(&d->mutex);
    if (!is_entered) {
        return ctx_nomem(&s->cx, sizeof(struct U64Slot));
    }
    /* C5: a group with a prepared transaction cannot have been found settled. */
    const Status st = is_sealed && prepared.v == TXN_NONE.v ? unseal(s, d) : ST_OK;
    if (st != ST_OK) {
        decision_end(d, key);
        return st;
    }
    *out_key = key;
    return ST_OK;
}

void decision_end(Decisions *d, DecisionKey key)
{
    mutex_lock(&d->mutex);
    (void)u64map_remove(&d->running, key.number, NULL);
    mutex_unlock(&d->mutex);
    worker_wake(d, &d->resolver);
}

bool decision_is_running(Decisions *d, DecisionKey key)
{
    mutex_lock(&d->mutex);
    const bool may_run = (key.number & KEY_OF_PREPARED) != 0 ? key.number <= INT64_MAX
                                                             : key.term == d->term && key.number <= d->last_number;
    const bool runs = may_run && u64map_get(&d->running, key.number, &(uint64_t){0});
    mutex_unlock(&d->mutex);
    return runs;
}

bool decision_is_void(const Decisions *d, DecisionKey key)
{
    return (key.number & KEY_OF_PREPARED) != 0 && prepared_exists(d->engine->txns, (TxnId){key.term}) &&
           !PLANTED("void_decision_counts");
}

/* ---- retiring a group ---- */

Status shard_admit_client(Session *s)
{
    GroupState state = GROUP_ACTIVE;
    TRY(group_state_of(&s->cx, &s->view, session_group(s), &state));
    return state != GROUP_DRAINING
               ? ST_OK
               : err_set(&s->error, ST_ADMIN_SHUTDOWN, "terminating connection because group %u is being retired",
                         session_group(s));
}

/* C9. It counts as a running commit until it is prepared, so `seal` sees it in one of the two states. */
Status shard_prepare_here(Session *s, Str gid, StrBuf *sections)
{
    Decisions *d = NULL;
    DecisionKey key = {0};
    TRY(decisions_of(s, &d));
    ASSERT(d != NULL);
    TRY(decision_begin(s, d, TXN_NONE, &key));
    const Status st = catalog_prepare(&s->cx, &s->view, gid, s->role, sections);
    decision_end(d, key);
    return st;
}

static Status note_prepared(void *has_prepared, const PreparedInfo *p)
{
    *(bool *)has_prepared |= !gid_is_shared(p->gid);
    return ST_OK;
}

static Status has_no_rows(void *arg, Ctx *cx, CatView *v)
{
    DecisionRow first;
    TRY(decision_seek(cx, v, (DecisionKey){0}, &first));
    *(bool *)arg = first.key.number == 0;
    return ST_OK;
}

static Status seal(Ctx *cx, Decisions *d, bool *out_settled)
{
    bool has_prepared = false;
    TRY(txn_await_definitions(cx, d->engine->txns)); /* the engine stays sealed only if it sees its group as DRAINING */
    mutex_lock(&d->mutex);
    const bool is_idle = d->running.count == 0;
    d->is_sealed = true;
    mutex_unlock(&d->mutex);
    *out_settled = false;
    /* Home is never retired, so its prepared transactions may stay. */
    TRY(d->here != GROUP_HOME ? prepared_each(cx, d->engine->txns, note_prepared, &has_prepared) : ST_OK);
    if (is_idle && !has_prepared) {
        TRY(engine_transact(cx, d->engine, has_no_rows, out_settled, NULL));
    }
    return *out_settled ? txn_fence(cx, d->engine->txns) : ST_OK;
}

Status shard_is_settled(Ctx *cx, Engine *e, GroupId group, bool *out_settled)
{
    Decisions *d = engine_follows(e) ? NULL : e->decisions;
    if (d == NULL) {
        return does_not_lead(cx);
    }
    if (group == d->here) {
        return seal(cx, d, out_settled);
    }
    Parts parts = {.budget = cx->budget};
    const Status st = parts_list(cx, e, &parts);
    *out_settled = st == ST_OK;
    for (size_t i = 0; i < parts.n; i++) {
        *out_settled &= parts.v[i].key.coordinator != group;
    }
    VEC_DONE(&parts);
    return st;
}
