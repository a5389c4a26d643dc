/*
 * session/engine/sessions.c: sessions by pid: for cancel requests, pg_stat_activity and shutdown.
 */
#include "session/cluster/cluster_wide.h"
#include "session/cluster/carry.h"
#include "session/core.h"
#include "session/replica/engine_cluster.h"
#include "session/replica/reads.h"
#include "session/stats/counts.h"
#include "session/cluster/links.h"

void sessions_init(Engine *e)
{
    mutex_init(&e->sessions_mutex, RANK_SESSION);
    u64map_init(&e->sessions, &e->budget);
    u64map_init(&e->ended, &e->budget);
    u64map_init(&e->role_counts, &e->budget);
    u64map_init(&e->role_uses, &e->budget);
    u64map_init(&e->database_counts, &e->budget);
    atomic_init(&e->session_count, 0);
}

void sessions_done(Engine *e)
{
    ASSERT(e->sessions.count == 0);
    database_counts_done(e);
    u64map_done(&e->sessions);
    u64map_done(&e->role_counts);
    u64map_done(&e->role_uses);
    u64map_done(&e->database_counts);
    mutex_done(&e->sessions_mutex);
}

/* ---- pids ---- */

/* The lower half of a node's pids is home's. All further groups draw from the upper half, through one counter. */
enum { HALF_PIDS = 1 << (PID_SERIAL_BITS - 1), PIDS_PER_WORD = 64 };

/* Of the process, because a node has an engine for each group. A bit is set while a session has that pid. */
static struct {
    _Atomic uint32_t n_drawn;
    _Atomic uint64_t listed[HALF_PIDS / PIDS_PER_WORD];
} group_pids;

static bool is_further_group(const Engine *e)
{
    return e->links != NULL && e->links->here != GROUP_HOME;
}

static void mark_group_pid(int32_t pid, bool is_listed)
{
    const uint32_t serial = (uint32_t)pid % HALF_PIDS;
    const uint64_t bit = UINT64_C(1) << serial % PIDS_PER_WORD;
    if (is_listed) {
        atomic_fetch_or(&group_pids.listed[serial / PIDS_PER_WORD], bit);
    } else {
        atomic_fetch_and(&group_pids.listed[serial / PIDS_PER_WORD], ~bit);
    }
}

/*
 * Where a counter of a node begins. Clients outlive the engine and the process that gave them a pid, and may still
 * cancel or terminate by it. So the next engine must not give the same pids again.
 */
static uint32_t first_serial(void)
{
    return (uint32_t)(os_wall_us() / 1000 % (HALF_PIDS - 1));
}

/* A process has far fewer sessions than numbers. */
static int32_t draw_group_serial(void)
{
    atomic_compare_exchange_strong(&group_pids.n_drawn, &(uint32_t){0}, first_serial());
    for (;;) {
        const uint32_t serial = atomic_fetch_add(&group_pids.n_drawn, 1) % HALF_PIDS;
        if ((atomic_load(&group_pids.listed[serial / PIDS_PER_WORD]) >> serial % PIDS_PER_WORD & 1) == 0) {
            return (int32_t)serial;
        }
    }
}

int32_t engine_new_pid(Engine *e)
{
    uint64_t taken;
    const int32_t base = e->cluster != NULL ? pid_base_of_node(e->cluster->node_id) : 0;
    if (is_further_group(e)) {
        return base + HALF_PIDS + draw_group_serial();
    }
    const int32_t last = e->cluster != NULL || e->links != NULL ? base + (HALF_PIDS - 1) : INT32_MAX;
    mutex_lock(&e->sessions_mutex);
    if (e->cluster != NULL && (e->last_pid <= base || e->last_pid > last)) {
        e->last_pid = base + (int32_t)first_serial();
    }
    do {
        e->last_pid = e->last_pid < base || e->last_pid >= last ? base + 1 : e->last_pid + 1;
    } while (u64map_get(&e->sessions, (uint64_t)e->last_pid, &taken));
    int32_t pid = e->last_pid;
    mutex_unlock(&e->sessions_mutex);
    return pid;
}

/* A pid of the upper half is not kept, because its node could give it to a session of another group. */
int32_t carried_pid(Engine *e, int32_t login_pid)
{
    Oid role;
    const bool is_kept = !is_further_group(e) && login_pid > 0 && (login_pid & HALF_PIDS) == 0 &&
                         !sessions_login_role(e, login_pid, &role);
    return is_kept ? login_pid : engine_new_pid(e);
}

/* ---- how many there are ---- */

static uint64_t count_of(const U64Map *counts, Oid oid)
{
    uint64_t n = 0;
    (void)u64map_get(counts, oid, &n);
    return n;
}

/* There is room for the key. */
static void count_one_more(U64Map *counts, Oid oid)
{
    if (!u64map_put(counts, oid, count_of(counts, oid) + 1)) {
        UNREACHABLE();
    }
}

static void count_one_less(U64Map *counts, Oid oid)
{
    uint64_t n = count_of(counts, oid);
    ASSERT(n > 0);
    if (n == 1) {
        (void)u64map_remove(counts, oid, NULL);
    } else if (!u64map_put(counts, oid, n - 1)) {
        UNREACHABLE(); /* the key is there: nothing grows */
    }
}

Status role_sessions_serve(Session *s, Str request, StrBuf *answer)
{
    Oid role = 0;
    TRY(wide_take(&s->cx, &request, &role, sizeof role));
    mutex_lock(&s->engine->sessions_mutex);
    const uint64_t n = count_of(&s->engine->role_counts, role);
    mutex_unlock(&s->engine->sessions_mutex);
    strbuf_append(answer, &n, sizeof n);
    return ST_OK;
}

static Status check_limits(const Engine *e, const Session *s, const SessionLimits *limits, Error *err)
{
    const SessionOptions *o = &s->own->options;
    if (limits->of_role >= 0 && count_of(&e->role_counts, s->own->login.role) >= (uint64_t)limits->of_role) {
        return err_set(err, ST_TOO_MANY_CONNECTIONS, "too many connections for role \"%s\"", o->user);
    }
    if (limits->of_database >= 0 && count_of(&e->database_counts, s->view.database) >= (uint64_t)limits->of_database) {
        return err_set(err, ST_TOO_MANY_CONNECTIONS, "too many connections for database \"%s\"", o->database);
    }
    return ST_OK;
}

/* One of the engine's own takes nobody's place. */
static bool is_counted(const Session *s)
{
    return !s->own->options.internal;
}

/* ---- the table ---- */

static Status add_locked(Engine *e, Session *s, const SessionLimits *limits, Error *err)
{
    uint64_t taken;
    s->own->entry.automatic = s->pid == atomic_load_explicit(&e->analyze_pid, memory_order_seq_cst);
    TRY(is_counted(s) ? check_limits(e, s, limits, err) : ST_OK);
    if (u64map_get(&e->sessions, (uint64_t)s->pid, &taken)) {
        return err_set(err, ST_OBJECT_IN_USE, "there is a session with pid %d", s->pid);
    }
    if (!u64map_reserve(&e->role_counts, e->role_counts.count + 1) ||
        !u64map_reserve(&e->database_counts, e->database_counts.count + 1) ||
        !u64map_put(&e->sessions, (uint64_t)s->pid, (uintptr_t)s)) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    if (is_counted(s)) {
        count_one_more(&e->role_counts, s->own->login.role);
        count_one_more(&e->database_counts, s->view.database);
    }
    atomic_fetch_add_explicit(&e->session_count, 1, memory_order_relaxed); /* relaxed: a count */
    if (s->own->options.origin.by_token) {
        token_watch_add(e);
    }
    if (is_further_group(e)) {
        mark_group_pid(s->pid, true);
    }
    s->own->entry.listed = true;
    return ST_OK;
}

Status sessions_add(Engine *e, Session *s, const SessionLimits *limits, Error *err)
{
    mutex_lock(&e->sessions_mutex);
    Status st = add_locked(e, s, limits, err);
    mutex_unlock(&e->sessions_mutex);
    return st;
}

/* ---- the end of a session ---- */

void sessions_remove(Engine *e, Session *s)
{
    if (!s->own->entry.listed) {
        return;
    }
    mutex_lock(&e->sessions_mutex);
    (void)u64map_remove(&e->sessions, (uint64_t)s->pid, NULL);
    if (is_further_group(e)) {
        mark_group_pid(s->pid, false);
    }
    database_counts_keep_locked(s);
    if (is_counted(s)) {
        count_one_less(&e->role_counts, s->own->login.role);
        count_one_less(&e->database_counts, s->view.database);
    }
    mutex_unlock(&e->sessions_mutex);
    if (s->own->options.origin.by_token) {
        token_watch_remove(e);
    }
    atomic_fetch_sub_explicit(&e->session_count, 1, memory_order_relaxed); /* relaxed: a count */
    /* Acquire: what the last one who had it pinned did is over. A pin is held for a few instructions. */
    while (atomic_load_explicit(&s->own->entry.pins, memory_order_acquire) != 0) {
        os_yield();
    }
}

void sessions_each(Engine *e, void (*fn)(void *arg, Session *s), void *arg)
{
    size_t cursor = 0;
    uint64_t pid, session;
    mutex_lock(&e->sessions_mutex);
    while (u64map_next(&e->sessions, &cursor, &pid, &session)) {
        fn(arg, (Session *)(uintptr_t)session);
    }
    mutex_unlock(&e->sessions_mutex);
}

Session *sessions_find_locked(Engine *e, int32_t pid)
{
    uint64_t found;
    return pid > 0 && u64map_get(&e->sessions, (uint64_t)pid, &found) ? (Session *)(uintptr_t)found : NULL;
}

bool sessions_login_role(Engine *e, int32_t pid, Oid *out_role)
{
    mutex_lock(&e->sessions_mutex);
    const Session *s = sessions_find_locked(e, pid);
    if (s != NULL) {
        *out_role = s->own->login.role; /* set before it was listed */
    }
    mutex_unlock(&e->sessions_mutex);
    return s != NULL;
}

bool sessions_activity(Engine *e, int32_t pid, struct Activity *out)
{
    mutex_lock(&e->sessions_mutex);
    const Session *s = sessions_find_locked(e, pid);
    if (s != NULL) {
        spin_lock(&s->own->activity_lock);
        *out = s->own->activity;
        spin_unlock(&s->own->activity_lock);
    }
    mutex_unlock(&e->sessions_mutex);
    return s != NULL;
}

bool engine_interrupt(Engine *e, int32_t pid, uint32_t bits)
{
    mutex_lock(&e->sessions_mutex);
    Session *s = sessions_find_locked(e, pid);
    const bool exists = s != NULL;
    if (exists) {
        atomic_fetch_add_explicit(&s->own->entry.pins, 1,
                                  memory_order_relaxed); /* relaxed: the mutex orders it before the removal */
    }
    mutex_unlock(&e->sessions_mutex);
    if (exists) {
        const SessionOptions *o = &s->own->options;
        bits |= atomic_fetch_or_explicit(&s->intr, bits, memory_order_relaxed); /* relaxed: advisory */
        if (o->interrupted != NULL) {
            o->interrupted(o->owner, bits); /* with no lock: it is the server's */
        }
        lock_wake_pid(txn_locks(e->txns), pid);
        role_turn_wake(&s->own->role_share);
        atomic_fetch_sub_explicit(&s->own->entry.pins, 1, memory_order_release);
    }
    return exists;
}

void auto_analyze_leave(Engine *e, Oid database)
{
    int32_t pid = atomic_load_explicit(&e->analyze_pid, memory_order_seq_cst);
    if (pid != 0 && atomic_load_explicit(&e->analyze_database, memory_order_relaxed) == database) {
        (void)engine_interrupt(e, pid, INTR_TERMINATE);
    }
}

uint32_t engine_session_count(Engine *e)
{
    return atomic_load_explicit(&e->session_count, memory_order_relaxed);
}
