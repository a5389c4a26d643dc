/*
 * session/resources/governor.c: a thread that looks at use and at the machine, asks sizing.c, and takes the steps.
 *
 * It looks at a pool in use ten times a second, because a scan fills it quickly, and at the machine once a second. An engine
 * with fixed sizes has no such thread until a reload changes the pool.
 *
 * The pool and all other memory are charged to one budget, whose limit is their sum.
 *
 * R1  The budget's limit covers the pool: it rises before the pool grows, and falls after it has shrunk (set_budget).
 * R2  Only one thread resizes the pool: the governor's, or without threads the one that reloads.
 * R3  Frames count as lent only once the pool has given them up (resize_pool), so a loan never raises the sum of the ceilings.
 */
#include "session/resources/governor.h"

#include "base/allocator.h"
#include "base/minmax.h"
#include "base/try.h"
#include "catalog/cache_size.h"
#include "os/crew.h"
#include "session/engine/engine_int.h"
#include "session/resources/caches.h"
#include "session/resources/node_share.h"
#include "session/resources/reclaim.h"
#include "session/resources/sizing.h"
#include "session/plan_cache/shared_plans.h"
#include "settings/value.h"

enum {
    LOOK_US = 100 * 1000,
    READ_MACHINE_US = 1000 * 1000,
    REST_US = 500 * 1000, /* between looks, when the use has not changed for REST_AFTER_US */
    REST_AFTER_US = 5 * 1000 * 1000,
    NOTABLE_BYTES = 1 << 20,
    AFTER_PRESSURE_US = 5 * 1000 * 1000, /* the pool does not grow for so long */
    LOAN_US = 2 * 1000 * 1000,           /* a loan is kept for so long after it was needed */
    SHORT_US = 1000 * 1000,              /* between requests to idle sessions, while no charge waits */
    REST_PAUSE_US = 50 * 1000,
    REST_PAUSES_MAX = 20,
    REST_PROGRESS_BYTES = 64 * 1024, /* A smaller fall of the use in one pause ends the wait. */
    AFTER_FAILURE_US = 60 * 1000 * 1000,
};

struct Governor {
    Engine *engine;
    Crew *crew;
    Machine machine;
    uint64_t address_limit;
    _Atomic unsigned processors; /* relaxed: it publishes nothing */

    Mutex mutex; /* RANK_SESSION: down to `server_arg` */
    MachineState state;
    int64_t read_us; /* when `state` was read */
    bool pool_is_auto, memory_is_auto;
    size_t pool_capacity;
    size_t pool_wanted;
    size_t pool_covered; /* R1 */
    const char *pool_reason;
    uint64_t misses_seen;
    size_t active_bytes; /* in use at `active_us` */
    int64_t active_us;   /* when a page was last missed, or the use changed notably */
    int64_t no_growth_until_us;
    MemorySize memory;
    size_t loan;           /* of the pool to other memory, on top of `memory` */
    size_t frames_to_lend; /* bytes of the resize that is under way (R3) */
    int64_t loan_needed_us;
    const ServerHooks *server;
    void *server_arg;

    OsThread *thread; /* changes only while the engine opens, reloads or closes */
    Reclaim reclaim;
    CacheRelief cache_relief; /* serves until there is a thread */
    NodeShare node_share;
    _Atomic int64_t short_until_us;
    _Atomic uint32_t interrupt; /* ends the thread, and a resize under way */
};

static int64_t setting_of(const Governor *g, SettingId id)
{
    return setting_scaled(id, server_setting(g->engine->settings, id).i);
}

static MachineState own_share(const Governor *g)
{
    MachineState share = g->state;
    share.limit_bytes = node_share_of(&g->node_share, g->engine, share.limit_bytes);
    return share;
}

static size_t pool_ceiling(const Governor *g)
{
    const MachineState share = own_share(g);
    return sizing_pool_ceiling(&share, g->pool_capacity);
}

static size_t memory_ceiling(const Governor *g)
{
    const MachineState share = own_share(g);
    return g->memory_is_auto ? sizing_memory_ceiling(&share, g->address_limit) : g->memory.limit_bytes;
}

static size_t loan_most(const Governor *g)
{
    const bool lends =
        g->pool_is_auto && g->memory_is_auto && g->address_limit == UINT64_MAX; /* It keeps its addresses. */
    return lends ? sizing_loan_most(pool_ceiling(g), memory_ceiling(g)) : 0;
}

static size_t memory_limit(const Governor *g)
{
    return g->memory.limit_bytes + g->loan;
}

/* ---- use ---- */

typedef struct Use {
    size_t pool_bytes, pool_used_bytes, memory_bytes;
    uint64_t misses;
} Use;

/*
 * Returns the current size and use of the pool and of other memory. While the pool shrinks, the frames of one step
 * count as other memory.
 */
static Use use_now(const Governor *g)
{
    BufStats pool;
    buf_stats(engine_store(g->engine), &pool);
    const size_t bytes = (size_t)pool.frames * PAGE_BYTES, all = budget_used(&g->engine->budget);
    const uint32_t used_frames = pool.frames > pool.free_frames ? pool.frames - pool.free_frames : 0;
    return (Use){.pool_bytes = bytes,
                 .pool_used_bytes = (size_t)used_frames * PAGE_BYTES,
                 .memory_bytes = all > store_pool_charge(bytes) ? all - store_pool_charge(bytes) : 0,
                 .misses = pool.misses};
}

/* ---- deciding; the caller holds the mutex ---- */

static void set_budget(Governor *g)
{
    ServerSettings *settings = g->engine->settings;
    const size_t pool = g->pool_covered + g->pool_covered / 32;
    ASSERT(pool >= store_pool_charge(g->pool_covered)); /* R1 */
    budget_set_limit(&g->engine->budget, g->memory.reach_bytes + g->loan + pool);
    budget_set_reserve(&g->engine->budget, g->memory.reach_bytes / 16);
    server_setting_note_auto(settings, SETTING_buffer_pool_size, (int64_t)(g->pool_covered / 1024));
    server_setting_note_auto(settings, SETTING_memory_limit, (int64_t)(memory_limit(g) / 1024));
    server_setting_note_auto(settings, SETTING_work_mem, (int64_t)(sizing_work_mem(memory_ceiling(g)) / 1024));
}

static void read_machine(Governor *g)
{
    g->state = machine_read(&g->machine);
    g->read_us = os_monotonic_us();
    atomic_store_explicit(&g->processors, g->state.processors, memory_order_relaxed);
}

static void log_step(const Governor *g, SettingId id, size_t from, size_t to, const char *reason)
{
    enum { MB = 1 << 20 };
    if (from == to) {
        return;
    }
    const bool in_mb = from % MB == 0 && to % MB == 0;
    const size_t unit = in_mb ? MB : 1024;
    log_line(g->engine->log, LOG_INFO, "%s changed from %zu%s to %zu%s: %s", setting_defs[id].name, from / unit,
             in_mb ? "MB" : "kB", to / unit, in_mb ? "MB" : "kB", reason);
}

static const char *reason_to_shrink(bool pressure)
{
    return pressure ? "the machine is short of memory" : "it was above its ceiling";
}

static void step_memory(Governor *g, const Use *use, bool pressure)
{
    const size_t from = g->memory.limit_bytes;
    if (g->memory_is_auto) {
        const size_t own_bytes = use->memory_bytes > g->loan ? use->memory_bytes - g->loan : 0;
        g->memory = sizing_memory_step(&g->state, memory_ceiling(g), g->memory, own_bytes, pressure);
        log_step(g, SETTING_memory_limit, from, g->memory.limit_bytes,
                 g->memory.limit_bytes > from ? "over 80% was in use" : reason_to_shrink(pressure));
    }
}

static void step_pool(Governor *g, const Use *use, bool pressure)
{
    const int64_t now_us = os_monotonic_us();
    const PoolUse pool = {.bytes = use->pool_bytes,
                          .used_bytes = use->pool_used_bytes,
                          .missed = use->misses != g->misses_seen && now_us >= g->no_growth_until_us};
    g->misses_seen = use->misses;
    if (pressure) {
        g->no_growth_until_us = now_us + AFTER_PRESSURE_US;
    }
    if (g->pool_is_auto) {
        const size_t ceiling = pool_ceiling(g), lendable = sizing_loan_most(ceiling, 0);
        g->pool_wanted = sizing_pool_step(&g->state, ceiling - MIN(g->loan, lendable), pool, pressure);
        g->pool_reason =
            g->pool_wanted > pool.bytes ? "over 80% was in use, and pages were missed" : reason_to_shrink(pressure);
    }
}

/* Adjusts the loan from the buffer pool to the memory limit. Call it after step_pool, whose growth it overrules. */
static void step_loan(Governor *g, const Use *use, size_t wanted_bytes, bool pressure)
{
    const int64_t now_us = os_monotonic_us();
    const size_t from = memory_limit(g);
    const size_t loan =
        sizing_loan_step(g->loan, loan_most(g), g->memory.reach_bytes, use->memory_bytes + wanted_bytes);
    g->frames_to_lend = 0;
    if (loan >= g->loan) {
        g->loan_needed_us = now_us;
    }
    if (loan > g->loan) {
        const size_t pool = MIN(g->pool_wanted, use->pool_bytes);
        const LoanParts parts = sizing_loan_parts(&g->state, pool_ceiling(g), use->pool_bytes, g->loan, loan - g->loan);
        g->loan += parts.of_growth;
        g->frames_to_lend = parts.of_frames;
        g->pool_wanted = pool;
        if (use->pool_bytes - parts.of_frames < pool) {
            g->pool_wanted = use->pool_bytes - parts.of_frames;
            g->pool_reason = "it lends to memory_limit";
        }
        log_step(g, SETTING_memory_limit, from, memory_limit(g), "it borrows from the buffer pool");
    } else if (pressure || now_us - g->loan_needed_us >= LOAN_US) {
        g->loan = loan;
        log_step(g, SETTING_memory_limit, from, memory_limit(g), "it returns memory to the buffer pool");
    }
}

static bool is_at_rest(Governor *g, const Use *use)
{
    const int64_t now_us = os_monotonic_us();
    const size_t bytes = use->pool_used_bytes + use->memory_bytes;
    if (use->misses != g->misses_seen || bytes > g->active_bytes + NOTABLE_BYTES ||
        bytes + NOTABLE_BYTES < g->active_bytes) {
        g->active_bytes = bytes;
        g->active_us = now_us;
    }
    return now_us - g->active_us >= REST_AFTER_US;
}

static void follow_settings(Governor *g)
{
    const int64_t pool = setting_of(g, SETTING_buffer_pool_size), memory = setting_of(g, SETTING_memory_limit);
    g->pool_is_auto = pool == SETTING_AUTO;
    g->memory_is_auto = memory == SETTING_AUTO;
    if (!g->memory_is_auto) {
        g->memory = (MemorySize){(size_t)memory, (size_t)memory};
        g->loan = g->frames_to_lend = 0;
    }
    if (!g->pool_is_auto) {
        g->pool_wanted = (size_t)pool / PAGE_BYTES * PAGE_BYTES;
        g->pool_reason = "the setting has changed";
    }
}

/* ---- acting ---- */

/*
 * Resizes the buffer pool without holding the mutex, and then updates the loan and the budget (R2). A failure is
 * logged, and suspends growth for a while.
 */
static void resize_pool(Governor *g, size_t from, size_t to, const char *reason)
{
    Ctx cx;
    Error err;
    err_clear(&err);
    ctx_init(&cx, &err, &g->engine->budget, NULL);
    cx.intr = &g->interrupt;
    const Status st = store_resize_pool(&cx, engine_store(g->engine), to);
    mutex_lock(&g->mutex);
    g->pool_covered = use_now(g).pool_bytes;
    if (st == ST_OK && g->frames_to_lend > 0) { /* R3 */
        g->loan += g->frames_to_lend;
        g->loan_needed_us = os_monotonic_us();
    }
    set_budget(g);
    log_step(g, SETTING_buffer_pool_size, from, g->pool_covered, reason);
    if (st != ST_OK) {
        if (g->pool_wanted == to) {
            g->pool_wanted = g->pool_covered; /* until the next reload */
        }
        g->no_growth_until_us = os_monotonic_us() + AFTER_FAILURE_US;
    }
    mutex_unlock(&g->mutex);
    if (st != ST_OK && atomic_load(&g->interrupt) == 0) {
        log_error(g->engine->log, LOG_WARNING, &err, "resizing the buffer pool");
    }
}

/*
 * Runs one round of the governor: reads the machine's state if that is due, and adjusts the memory limit, the pool and
 * the loan. `wanted_bytes` is what waiting charges need. Returns the microseconds until the next round.
 */
static int64_t look(Governor *g, size_t wanted_bytes)
{
    mutex_lock(&g->mutex);
    const bool reads = os_monotonic_us() - g->read_us >= READ_MACHINE_US;
    if (reads) {
        read_machine(g);
    } else if (wanted_bytes > 0) {
        g->state = machine_read(&g->machine);
    }
    const bool pressure = reads && sizing_under_pressure(&g->state);
    const Use use = use_now(g);
    const int64_t look_us = is_at_rest(g, &use) ? REST_US : LOOK_US;
    step_memory(g, &use, pressure);
    step_pool(g, &use, pressure);
    step_loan(g, &use, wanted_bytes, pressure);
    const size_t wanted = g->pool_wanted;
    const char *reason = g->pool_reason;
    const int64_t pause_us = g->pool_is_auto || g->memory_is_auto ? look_us : READ_MACHINE_US;
    g->pool_covered = MAX(wanted, use.pool_bytes);
    set_budget(g);
    const size_t credit = loan_most(g) > g->loan ? sizing_credit(&g->state, loan_most(g) - g->loan) : 0;
    mutex_unlock(&g->mutex);
    if (wanted != use.pool_bytes) {
        atomic_store(&g->engine->shortage.relief.credit_bytes, wanted < use.pool_bytes ? credit : 0); /* W1 */
        resize_pool(g, use.pool_bytes, wanted, reason);
        atomic_store(&g->engine->shortage.relief.credit_bytes, 0);
    }
    return pause_us;
}

static void ask_idle_sessions(Governor *g)
{
    shared_plans_drop(g->engine);
    mutex_lock(&g->mutex);
    if (g->server != NULL) {
        atomic_store(&g->short_until_us, os_monotonic_us() + SHORT_US);
        g->server->rest_idle(g->server_arg);
    }
    mutex_unlock(&g->mutex);
}

/* They give no answer, so this waits as long as the use falls. Returns whether the shortage has ended. */
static bool await_idle_sessions(Engine *e)
{
    size_t before = SIZE_MAX;
    for (unsigned i = 0; shortage_lasts(&e->shortage, &e->budget); i++) {
        if (i == REST_PAUSES_MAX || budget_used(&e->budget) + REST_PROGRESS_BYTES >= before) {
            return false;
        }
        before = budget_used(&e->budget);
        os_sleep_us(REST_PAUSE_US);
    }
    return true;
}

/* The limit that other memory is charged against, now or at most. */
static size_t reach(Governor *g, bool at_most)
{
    mutex_lock(&g->mutex);
    const size_t bytes = at_most ? memory_ceiling(g) + loan_most(g) : g->memory.reach_bytes + g->loan;
    mutex_unlock(&g->mutex);
    return bytes;
}

/*
 * Nothing else has made room. A statement is canceled for a small charge if it holds twice as much as the charge's
 * session, and more than the reserve.
 */
static RoundResult reclaim_for(Governor *g, size_t weight)
{
    Engine *e = g->engine;
    if (weight == SIZE_MAX) {
        return ROUND_IN_VAIN;
    }
    const size_t least_bytes = MAX(2 * MAX(weight, (size_t)BUDGET_MODEST_BYTES), atomic_load(&e->budget.reserve));
    return reclaim_memory(&g->reclaim, e, least_bytes) ? ROUND_RECLAIMS : ROUND_IN_VAIN_FOR_ALL;
}

/* Runs `look`, and takes memory from idle sessions and caches if charges wait. Returns the microseconds until the next round. */
static int64_t run_round(Governor *g)
{
    Engine *e = g->engine;
    const size_t wanted_bytes = shortage_begin_round(&e->shortage);
    if (wanted_bytes > 0) {
        allocator_release_pages(); /* The machine counts them as used. */
    }
    if (wanted_bytes > 0 || (budget_spare(&e->budget) == 0 && !governor_is_short(g))) {
        ask_idle_sessions(g);
        catalog_cache_trim(e->catalog);
    }
    node_share_update(&g->node_share, e);
    const size_t reach_before = reach(g, false);
    const int64_t pause_us = look(g, wanted_bytes);
    const bool has_gained = reach(g, false) > reach_before;
    if (wanted_bytes > 0) {
        caches_give_way(e, wanted_bytes);
    }
    (void)shortage_take_least_weight(&e->shortage); /* Those that still wait note theirs again meanwhile. */
    RoundResult result = ROUND_MADE_ROOM;
    if (wanted_bytes > 0 && !has_gained && !await_idle_sessions(e)) {
        result = reclaim_for(g, shortage_take_least_weight(&e->shortage));
    }
    shortage_end_round(&e->shortage, result, reach(g, true));
    return pause_us;
}

static void governor_main(void *arg)
{
    Governor *g = arg;
    Shortage *shortage = &g->engine->shortage;
    _Atomic uint32_t *word = &shortage->governor_word;
    shortage_serve(shortage, &g->engine->budget);
    /* The word is read before each round, so a reload, a stop or a charge during the round ends the pause. */
    for (uint32_t seen = atomic_load(word); atomic_load(&g->interrupt) == 0; seen = atomic_load(word)) {
        os_park(word, seen, run_round(g));
    }
    shortage_stop(shortage);
}

static void wake(Governor *g)
{
    atomic_fetch_add(&g->engine->shortage.governor_word, 1);
    os_unpark(&g->engine->shortage.governor_word, 1);
}

static Status start_thread(Governor *g, Error *err)
{
    return g->engine->has_threads ? os_thread_start("governor", governor_main, g, err, &g->thread) : ST_OK;
}

/* ---- life ---- */

Status governor_new(Engine *e, bool serves, Error *err, Governor **out)
{
    Governor *g = mem_alloc0(&e->budget, sizeof *g);
    if (g == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    const Status made = crew_new(&e->budget, err, &g->crew);
    if (made != ST_OK) {
        mem_free(&e->budget, g, sizeof *g);
        return made;
    }
    g->engine = e;
    mutex_init(&g->mutex, RANK_SESSION);
    const Str root = server_setting(e->settings, SETTING_debug_machine_root).s;
    machine_find(&g->machine, root.len > 0 ? root.p : "");
    g->address_limit = machine_address_limit();
    read_machine(g);
    g->pool_capacity = sizing_pool_capacity(&g->state, g->address_limit);
    g->pool_wanted = sizing_pool_start(pool_ceiling(g));
    const MachineState share = own_share(g);
    g->memory = sizing_memory_start(sizing_memory_ceiling(&share, g->address_limit));
    follow_settings(g);
    if (!serves && !g->pool_is_auto && g->address_limit != UINT64_MAX) {
        g->pool_capacity = g->pool_wanted; /* The addresses are scarce, and they belong to the embedding program. */
    }
    g->pool_covered = g->pool_wanted;
    if (g->memory_is_auto) { /* Recovery may need more than the start. */
        g->memory = sizing_memory_step(&g->state, memory_ceiling(g), g->memory, 0, false);
    }
    set_budget(g);
    *out = g;
    return ST_OK;
}

FirstSizes governor_first_sizes(const Governor *g)
{
    return (FirstSizes){g->pool_wanted, g->pool_capacity, g->memory.limit_bytes};
}

Status governor_start(Governor *g, bool follows, Error *err)
{
    g->pool_capacity = store_pool_capacity(engine_store(g->engine));
    if (g->pool_is_auto) {
        log_line(g->engine->log, LOG_INFO, "buffer_pool_size is auto: it starts at %zuMB and may grow to %zuMB",
                 g->pool_wanted >> 20, pool_ceiling(g) >> 20);
    }
    if (g->memory_is_auto) {
        log_line(g->engine->log, LOG_INFO, "memory_limit is auto: it starts at %zuMB and may grow to %zuMB",
                 g->memory.limit_bytes >> 20, memory_ceiling(g) >> 20);
    }
    cache_relief_install(&g->cache_relief, g->engine);
    return follows || g->pool_is_auto || g->memory_is_auto ? start_thread(g, err) : ST_OK;
}

/* Returns whether the pool is to change, now or later. */
static bool apply_reload(Governor *g)
{
    mutex_lock(&g->mutex);
    const size_t memory_before = g->memory.limit_bytes;
    read_machine(g);
    follow_settings(g);
    log_step(g, SETTING_memory_limit, memory_before, g->memory.limit_bytes, "the setting has changed");
    const Use use = use_now(g);
    step_memory(g, &use, false); /* A limit that has become auto can grow from the next statement on. */
    if (g->pool_wanted > g->pool_capacity) {
        log_line(g->engine->log, LOG_WARNING,
                 "buffer_pool_size is limited to %zuMB until the server is restarted: no more addresses are reserved",
                 g->pool_capacity >> 20);
        g->pool_wanted = g->pool_capacity;
    }
    set_budget(g);
    const bool changes = g->pool_is_auto || g->memory_is_auto || g->pool_wanted != g->pool_covered;
    mutex_unlock(&g->mutex);
    return changes;
}

void governor_reload(Governor *g)
{
    Error err;
    err_clear(&err);
    const bool changes = apply_reload(g);
    if (g->thread != NULL) {
        wake(g);
    } else if (changes && !g->engine->has_threads) {
        (void)look(g, 0);
    } else if (changes && start_thread(g, &err) != ST_OK) {
        log_error(g->engine->log, LOG_WARNING, &err, "starting the thread that resizes the buffer pool");
    }
}

void governor_free(Governor *g)
{
    if (g == NULL) {
        return;
    }
    if (g->thread != NULL) {
        atomic_store(&g->interrupt, INTR_CANCEL);
        wake(g);
        os_thread_join(g->thread);
    } else {
        budget_set_relief(&g->engine->budget, NULL);
    }
    node_share_done(&g->node_share, g->engine);
    crew_free(g->crew);
    mutex_done(&g->mutex);
    mem_free(&g->engine->budget, g, sizeof *g);
}

/* ---- what others ask ---- */

Status governor_check_pool(Governor *g, int64_t bytes, Error *err)
{
    mutex_lock(&g->mutex);
    const uint64_t limit = MIN(g->state.limit_bytes, g->address_limit);
    mutex_unlock(&g->mutex);
    return bytes == SETTING_AUTO || (uint64_t)bytes < limit
               ? ST_OK
               : err_set(err, ST_INVALID_PARAMETER_VALUE,
                         "buffer_pool_size must be less than the %lluMB of memory that the server may use",
                         (unsigned long long)(limit >> 20));
}

bool governor_is_short(const Governor *g)
{
    return os_monotonic_us() < atomic_load(&g->short_until_us);
}

Crew *governor_crew(Governor *g)
{
    return g->crew;
}

unsigned engine_processors(Engine *e)
{
    return atomic_load_explicit(&e->governor->processors, memory_order_relaxed);
}

void engine_set_busy_processors(Engine *e, unsigned busy)
{
    const unsigned spare = engine_processors(e) - 1;
    const bool gives_way = busy > 0 && engine_setting(e, "force_parallel_mode") == 0;
    crew_set_room(e->governor->crew, !gives_way ? UINT32_MAX : spare > busy ? spare - busy : 0);
}

void engine_set_server_hooks(Engine *e, const ServerHooks *hooks, void *arg)
{
    Governor *g = e->governor;
    mutex_lock(&g->mutex);
    g->server = hooks;
    g->server_arg = arg;
    mutex_unlock(&g->mutex);
}

static SysResource row(SettingId id, size_t used, size_t limit, size_t ceiling)
{
    return (SysResource){setting_defs[id].name, (int64_t)used, (int64_t)limit, (int64_t)MAX(ceiling, limit)};
}

SysResource governor_memory(Governor *g)
{
    mutex_lock(&g->mutex);
    const Use use = use_now(g);
    step_memory(g, &use, false); /* The limit that is shown covers the use that is shown. */
    const SysResource memory = row(SETTING_memory_limit, use.memory_bytes, memory_limit(g), memory_ceiling(g));
    mutex_unlock(&g->mutex);
    return memory;
}

unsigned governor_rows(Governor *g, SysResource out[GOVERNOR_ROWS_MAX])
{
    unsigned n = 0;
    mutex_lock(&g->mutex);
    const Use use = use_now(g);
    out[n++] =
        row(SETTING_buffer_pool_size, use.pool_used_bytes, use.pool_bytes, g->pool_is_auto ? pool_ceiling(g) : 0);
    const ServerHooks *hooks = g->server;
    void *arg = g->server_arg;
    mutex_unlock(&g->mutex);
    out[n++] = governor_memory(g);
    if (hooks != NULL) {
        const ServerUsage server = hooks->usage(arg);
        out[n++] = row(SETTING_run_tokens, server.tokens_used, server.tokens, 0);
        out[n++] = row(SETTING_max_connections, server.sessions, server.sessions_max, 0);
    }
    return n;
}
