/*
 * txn/stress/stress_prepared.c: two-phase commit in the stress workload.
 *
 * The model is the coordinator: it notes when each PREPARE was acknowledged, when the outcome was decided and when that was acknowledged.
 * After a cut these times say which transactions recovery must find, and which it must not. Those found have to hold their locks, stay
 * invisible while others work beside them, and then commit or roll back like any other.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/try.h"
#include "txn/prepared/prepared.h"
#include "txn/stress/stress_int.h"

#define NEVER UINT64_MAX
enum { GID_BYTES = 24, LONG_SECTION_WORDS = 9000 /* takes three records */ };

/* Written by one worker at a time; others read it only when none is running. */
struct StressPrepared {
    size_t number;                     /* its place in Model.prepared, and its gid */
    uint64_t prepared, decided, ended; /* by the sink's clock, or NEVER */
    uint64_t commit_ts;                /* 0: it has not committed */
    bool found;                        /* by the last recovery, and not ended since */
    bool ddl;
    LockMode modes[STRESS_TABLES_MAX];
    VEC(StressWrite) log;
    VEC(HeldLock) locks;
    VEC(StressRead) reads;
    uint64_t snapshot;
};

#define COPY_VEC(s, to, from)                                                                                          \
    do {                                                                                                               \
        (to)->n = 0;                                                                                                   \
        for (size_t at = 0; at < (from)->n; at++) {                                                                    \
            if (!VEC_PUSH(to, (from)->v[at])) {                                                                        \
                stress_fail(s, "no memory for the model");                                                             \
            }                                                                                                          \
        }                                                                                                              \
    } while (0)

/* ---- the coordinator's records ---- */

static uint64_t now(const Stress *s)
{
    return s->sink.now != NULL ? s->sink.now(s->sink.arg) : 0;
}

static Str gid_of(const StressPrepared *p, char buf[GID_BYTES])
{
    (void)snprintf(buf, GID_BYTES, "%zu", p->number);
    return str_from(buf);
}

static StressPrepared *record_new(Model *m)
{
    StressPrepared *p = model_alloc(m, sizeof *p);
    p->prepared = p->decided = p->ended = NEVER;
    p->log.budget = p->locks.budget = p->reads.budget = &m->budget;
    model_lock(m);
    p->number = m->prepared.n;
    if (!VEC_PUSH(&m->prepared, p)) {
        stress_fail(m->stress, "no memory for the model");
    }
    model_unlock(m);
    return p;
}

void model_prepared_copy(Model *to, const Model *from, uint64_t until)
{
    for (size_t i = 0; i < from->prepared.n; i++) {
        const StressPrepared *p = from->prepared.v[i];
        StressPrepared *copy = record_new(to);
        copy->prepared = p->prepared <= until ? 0 : NEVER;
        copy->decided = p->decided <= until ? 0 : NEVER;
        copy->ended = p->ended <= until ? 0 : NEVER;
        copy->commit_ts = p->commit_ts;
        copy->ddl = p->ddl;
        memcpy(copy->modes, p->modes, sizeof p->modes);
        COPY_VEC(to->stress, &copy->log, &p->log);
        COPY_VEC(to->stress, &copy->locks, &p->locks);
        COPY_VEC(to->stress, &copy->reads, &p->reads);
        copy->snapshot = p->snapshot;
    }
}

void model_prepared_done(Model *m)
{
    for (size_t i = 0; i < m->prepared.n; i++) {
        VEC_DONE(&m->prepared.v[i]->log);
        VEC_DONE(&m->prepared.v[i]->locks);
        VEC_DONE(&m->prepared.v[i]->reads);
        mem_free(&m->budget, m->prepared.v[i], sizeof(StressPrepared));
    }
    VEC_DONE(&m->prepared);
}

/* ---- a section that must come back as it was given ---- */

static size_t section_words(const StressPrepared *p)
{
    return p->number % 8 == 0 ? LONG_SECTION_WORDS : p->number % 8;
}

static void put_section(const StressPrepared *p, StrBuf *state)
{
    size_t begin = prepared_section_begin(state, PREPARED_SESSION);
    for (size_t i = 0; i < section_words(p); i++) {
        prepared_put_u64(state, p->number + i);
    }
    prepared_section_end(state, begin);
}

static void check_section(Worker *w, const StressPrepared *p)
{
    Str section = prepared_section(w->t, PREPARED_SESSION);
    bool same = section.len == section_words(p) * 8;
    for (size_t i = 0; same && i < section_words(p); i++) {
        same = load_u64(section.p + i * 8) == p->number + i;
    }
    if (!same) {
        stress_fail(w->s, "the state of prepared transaction %zu is not what it was", p->number);
    }
}

/* ---- the two phases ---- */

/* Waits like a session for its reply. Returns when that came. */
static uint64_t reply(Worker *w)
{
    Status st = wal_force(&w->cx, txn_store(w->s->ts), prepared_gate(w->s->ts));
    if (st != ST_OK) {
        worker_judge(w, st, "waiting for a phase to be durable");
    }
    return st == ST_OK && !worker_stopped(w) ? now(w->s) : NEVER;
}

StressPrepared *worker_prepare(Worker *w)
{
    StressPrepared *p = record_new(&w->s->model);
    char gid[GID_BYTES];
    StrBuf sections;
    COPY_VEC(w->s, &p->log, &w->log);
    COPY_VEC(w->s, &p->locks, &w->locks);
    COPY_VEC(w->s, &p->reads, &w->reads);
    p->snapshot = w->snapshot;
    for (unsigned i = 0; i < STRESS_TABLES_MAX; i++) {
        p->modes[i] = w->use[i].mode;
        p->ddl |= w->use[i].changed;
    }
    strbuf_init(&sections, w->s->budget);
    put_section(p, &sections);
    Status st = txn_prepare(&w->cx, &w->t, gid_of(p, gid), 1, 1, &sections);
    strbuf_done(&sections);
    if (st != ST_OK) {
        p->ended = 0;
        worker_judge(w, st, "preparing");
        worker_abort(w);
        return NULL;
    }
    atomic_fetch_add_explicit(&w->s->prepared, 1, memory_order_relaxed);
    worker_cancel(w, false);
    p->prepared = reply(w);
    return p;
}

static void end_claimed(Worker *w, StressPrepared *p)
{
    char gid[GID_BYTES];
    if (prepared_claim(&w->cx, w->s->ts, gid_of(p, gid), NULL, NULL, &w->t) != ST_OK) {
        stress_fail(w->s, "claiming: %s", w->err.message);
    }
    check_section(w, p);
    p->decided = now(w->s);
    p->found = false;
    if (rng_below(&w->rng, 3) != 0) {
        p->commit_ts = worker_commit(w, false);
    } else {
        worker_abort(w);
    }
}

static void acknowledge_end(Worker *w, StressPrepared *p)
{
    p->ended = reply(w);
    if (p->ended != NEVER && p->commit_ts != 0) {
        model_ack(&w->s->model, p->ended, p->commit_ts);
    }
}

void worker_end_prepared(Worker *w, StressPrepared *p)
{
    end_claimed(w, p);
    acknowledge_end(w, p);
}

/* ---- after recovery ---- */

static Status note_found(void *arg, const PreparedInfo *info)
{
    Stress *s = arg;
    size_t number = strtoull(info->gid, NULL, 10);
    if (number >= s->model.prepared.n) {
        stress_fail(s, "recovery found \"%s\", which was never prepared", info->gid);
    }
    s->model.prepared.v[number]->found = true;
    atomic_fetch_add_explicit(&s->in_doubt, 1, memory_order_relaxed);
    return ST_OK;
}

Status in_doubt_compare(Worker *w)
{
    Stress *s = w->s;
    const uint64_t newest = atomic_load_explicit(&s->ts->published, memory_order_acquire);
    for (size_t i = 0; i < s->model.prepared.n; i++) {
        s->model.prepared.v[i]->found = false;
    }
    TRY(prepared_each(&w->cx, s->ts, note_found, s));
    for (size_t i = 0; i < s->model.prepared.n; i++) {
        const StressPrepared *p = s->model.prepared.v[i];
        bool over = p->ended != NEVER || (p->commit_ts != 0 && p->commit_ts <= newest);
        bool rolls_back = p->decided != NEVER && p->commit_ts == 0;
        if (p->found && over) {
            stress_fail(s, "prepared transaction %zu has ended, and is there again", i);
        }
        if (!p->found && !over && !rolls_back && p->prepared != NEVER) {
            stress_fail(s, "prepared transaction %zu was acknowledged, and is lost", i);
        }
    }
    return ST_OK;
}

void model_prepared_cut(Model *m)
{
    for (size_t i = 0; i < m->prepared.n; i++) {
        StressPrepared *p = m->prepared.v[i];
        p->prepared = p->commit_ts = 0;
        p->decided = p->ended = p->found ? NEVER : 0;
    }
}

/* The weakest request that a transaction in doubt must keep from the row; false: none of them holds it. */
static bool refused_on(const Model *m, uint64_t table, uint64_t uid, TxnRowLock *out_strength)
{
    int strongest = -1;
    for (size_t i = 0; i < m->prepared.n; i++) {
        const StressPrepared *p = m->prepared.v[i];
        for (size_t k = 0; p->found && k < p->locks.n; k++) {
            const HeldLock *h = &p->locks.v[k];
            if (h->table == table && h->uid == uid && (int)h->strength > strongest) {
                strongest = (int)h->strength;
            }
        }
        for (size_t k = 0; p->found && k < p->log.n; k++) {
            if (p->log.v[k].table == table && p->log.v[k].row.uid == uid && strongest < TXN_NO_KEY_UPDATE) {
                strongest = TXN_NO_KEY_UPDATE;
            }
        }
    }
    *out_strength = strongest < 0 ? TXN_UPDATE : (TxnRowLock)(TXN_UPDATE - strongest);
    return strongest >= 0;
}

static Status probe_rows(Worker *w, StressTable *tb)
{
    TRY(scan_table(w, tb, NULL));
    for (size_t i = 0; i < w->found.n; i++) {
        const FoundRow *f = &w->found.v[i];
        TxnRowLock strength;
        TxnRowResult result;
        Tid tid;
        if (!refused_on(&w->s->model, tb->ref.id.v, f->row.uid, &strength)) {
            continue;
        }
        Status st =
            txn_lock_row(&w->cx, w->t, tb->table, f->tid, strength, LOCK_TRY, (TxnSeen){TS_NONE}, &result, &tid);
        if (st == ST_OK) {
            stress_fail(w->s, "a prepared transaction has lost its lock on row %llu: strength %u was granted",
                        (unsigned long long)f->row.uid, strength);
        }
        TRY(st == ST_WOULD_BLOCK ? ST_OK : st);
    }
    return ST_OK;
}

/* Exactly those modes are refused that conflict with one that is held. */
static Status probe_table(Worker *w, unsigned slot)
{
    const Model *m = &w->s->model;
    const LockTag tag = lock_tag_table(1, slot);
    LockMask held = 0;
    for (size_t i = 0; i < m->prepared.n; i++) {
        held |= m->prepared.v[i]->found ? lock_mask(m->prepared.v[i]->modes[slot]) : 0;
    }
    for (LockMode mode = LOCK_ACCESS_SHARE; mode < LOCK_MODE_END; mode++) {
        const bool conflicts = (lock_conflicts(mode) & held) != 0;
        Status st = lock_acquire(&w->cx, txn_lock_owner(w->t), &tag, mode, LOCK_TRY, -1);
        /* A rollback that goes on in the background keeps its locks until it ends. */
        for (unsigned waited_ms = 0; st == ST_WOULD_BLOCK && !conflicts && waited_ms < 20000; waited_ms++) {
            os_sleep_us(1000);
            st = lock_acquire(&w->cx, txn_lock_owner(w->t), &tag, mode, LOCK_TRY, -1);
        }
        TRY(st == ST_WOULD_BLOCK ? ST_OK : st);
        if ((st == ST_WOULD_BLOCK) != conflicts) {
            stress_fail(w->s, "prepared transactions hold the modes %x of table %u, and %s is answered %s", held, slot,
                        lock_mode_name(mode), status_name(st));
        }
    }
    return w->s->tables[slot] != NULL ? probe_rows(w, w->s->tables[slot]) : ST_OK;
}

bool stress_has_in_doubt(const Stress *s)
{
    for (size_t i = 0; i < s->model.prepared.n; i++) {
        if (s->model.prepared.v[i]->found) {
            return true;
        }
    }
    return false;
}

Status in_doubt_probe(Worker *w)
{
    Status st = ST_OK;
    TRY(worker_begin(w, TXN_READ_COMMITTED, false));
    for (unsigned slot = 0; st == ST_OK && slot < w->s->config.tables; slot++) {
        worker_statement(w);
        st = probe_table(w, slot);
    }
    worker_abort(w);
    return st;
}

/* Its handles went with the crash, so all are made anew from the catalog. Purge must not meet the tables in between. */
static Status end_with_ddl(Worker *w, StressPrepared *p)
{
    Stress *s = w->s;
    mutex_lock(&s->ts->purge_mutex);
    for (unsigned slot = 0; slot < STRESS_TABLES_MAX; slot++) {
        table_publish(s, slot, NULL);
    }
    end_claimed(w, p);
    Status st = check_contents(w);
    mutex_unlock(&s->ts->purge_mutex);
    acknowledge_end(w, p);
    return st;
}

Status in_doubt_end(Worker *w)
{
    for (size_t i = 0; i < w->s->model.prepared.n; i++) {
        StressPrepared *p = w->s->model.prepared.v[i];
        if (!p->found) {
            continue;
        }
        COPY_VEC(w->s, &w->log, &p->log);
        COPY_VEC(w->s, &w->locks, &p->locks);
        COPY_VEC(w->s, &w->reads, &p->reads);
        w->snapshot = p->snapshot;
        for (size_t k = 0; k < w->locks.n; k++) {
            w->locks.v[k].before = 0; /* it was another worker's */
        }
        w->met_ts = w->met_lsn = 0;
        if (p->ddl) {
            TRY(end_with_ddl(w, p));
        } else {
            worker_end_prepared(w, p);
        }
    }
    return ST_OK;
}
