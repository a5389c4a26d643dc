/*
 * exec/parallel/team.c: see team.h.
 */
#include "exec/parallel/team.h"

#include "base/cache.h"
#include "base/helper_ctx.h"
#include "base/minmax.h"
#include "base/try.h"
#include "exec/parallel/pipeline.h"
#include "os/crew.h"
#include "plan/scan/source_scan.h"
#include "storage/frozen/frozen.h"
#include "txn/reader.h"

enum {
    MORSEL_PAGES_MAX = 128,  /* enough to make the start of a morsel cheap */
    MORSELS_PER_WORKER = 16, /* enough for the workers to end together */
    WORKER_BYTES = 4 << 20,  /* its operators, and the rows that it keeps in a round */
    ARENA_BYTES = 4096,
};

/* ---- what a worker cannot ask the session ---- */

static Status no_name(void *arg, FnCtx *fx, Oid reg_type, Oid object, StrBuf *sb, bool *out_found)
{
    (void)arg, (void)reg_type, (void)object, (void)sb;
    *out_found = false;
    return err_set(fx->cx->err, ST_RETRY, NULL);
}

static Status no_object(void *arg, FnCtx *fx, Oid reg_type, Str text, Oid *out_object)
{
    (void)arg, (void)reg_type, (void)text;
    *out_object = 0;
    return err_set(fx->cx->err, ST_RETRY, NULL);
}

static Status no_labels(void *arg, FnCtx *fx, Oid type, const EnumLabels **out)
{
    (void)arg, (void)type, (void)out;
    return err_set(fx->cx->err, ST_RETRY, NULL);
}

static Status no_fields(void *arg, FnCtx *fx, Oid type, RecordFields *out)
{
    (void)arg, (void)type, (void)out;
    return err_set(fx->cx->err, ST_RETRY, NULL);
}

static const NameHooks left_to_the_leader = {
    .reg_out = no_name, .reg_in = no_object, .enum_labels = no_labels, .record_fields = no_fields};

/* ---- morsels ---- */

static Status measure_source(Team *t, uint64_t *out_pages)
{
    const bool has_members = t->source->class == &op_member_scan;
    t->n_members = has_members ? member_scan_count(t->source) : 1;
    t->member_pages = ARENA_ARRAY(&t->arena, uint32_t, t->n_members);
    t->first_morsel = ARENA_ARRAY(&t->arena, uint32_t, t->n_members + 1);
    if (t->member_pages == NULL || t->first_morsel == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    *out_pages = 0;
    for (uint32_t i = 0; i < t->n_members; i++) {
        const Physical *scan = has_members ? member_scan_node(t->source, i) : t->source->node;
        t->member_pages[i] = scan->kind == PHYSICAL_SOURCE_SCAN
                                 ? scan->u.source->logical->u.source->table->n_parts
                                 : object_page_count(txn_table_object(scan->u.scan.relation->table));
        *out_pages += t->member_pages[i];
    }
    return ST_OK;
}

/* Workers take only surplus memory: the leader's other operators cannot get it back from them. */
static uint32_t count_workers(const Team *t, uint64_t pages)
{
    const ExecParallel *parallel = &t->leader->env->parallel;
    const size_t room_for = budget_surplus(&t->leader->budget) / WORKER_BYTES;
    const uint32_t most = room_for <= parallel->helpers ? (uint32_t)room_for : 1 + parallel->helpers;
    if (parallel->forced) {
        return most;
    }
    const double paid_for = parallel->worker_cost > 0 ? pipeline_work(t->top->node) / parallel->worker_cost : most;
    const uint32_t n = paid_for < most ? (uint32_t)paid_for : most;
    return pages < n ? (uint32_t)pages : n;
}

/* Morsels of whole extents end where extents end, so that one worker opens each row group. The first is shorter by so many pages. */
static uint32_t first_morsel_lacks(const Team *t)
{
    return t->morsel_pages % GROUP_PAGES == 0 ? GROUP_PAGES - GROUP_FIRST_ORDINAL : 0;
}

/* Of the morsel with this number among those of its member. */
static uint32_t first_page_of(const Team *t, uint32_t number)
{
    return number == 0 ? 0 : number * t->morsel_pages - first_morsel_lacks(t);
}

static void cut_morsels(Team *t, uint64_t pages)
{
    const uint64_t even = pages / ((uint64_t)t->n_workers * MORSELS_PER_WORKER);
    const bool has_parts = t->source->class == &op_source_scan; /* one is as much work as many pages */
    t->morsel_pages = even < 1 || has_parts ? 1 : even < MORSEL_PAGES_MAX ? (uint32_t)even : MORSEL_PAGES_MAX;
    t->morsel_pages -= t->morsel_pages > GROUP_PAGES ? t->morsel_pages % GROUP_PAGES : 0;
    for (uint32_t i = 0; i < t->n_members; i++) {
        t->first_morsel[i] = t->n_morsels;
        t->n_morsels += (t->member_pages[i] + first_morsel_lacks(t) + t->morsel_pages - 1) / t->morsel_pages;
    }
    t->first_morsel[t->n_members] = t->n_morsels;
}

/* Where the morsel begins; for n_morsels that is behind the last member. */
static ScanRange range_from(const Team *t, uint32_t morsel)
{
    uint32_t low = 0;
    for (uint32_t high = t->n_members + 1; high - low > 1;) {
        const uint32_t middle = low + (high - low) / 2;
        *(t->first_morsel[middle] <= morsel ? &low : &high) = middle;
    }
    return (ScanRange){.first_member = low,
                       .end_member = t->n_members,
                       .first_page = first_page_of(t, morsel - t->first_morsel[low]),
                       .end_page = UINT32_MAX};
}

void team_leave_rest(const Team *t, uint32_t morsel)
{
    op_scan_range(t->source, range_from(t, morsel));
}

void team_offer(Team *t, uint32_t end)
{
    /* Relaxed, as all uses of these: crew_run orders the runs, and within one a number is all that is handed over. */
    const uint32_t next = atomic_load_explicit(&t->next_morsel, memory_order_relaxed);
    atomic_store_explicit(&t->next_morsel, MIN(next, t->end_morsel), memory_order_relaxed);
    atomic_store_explicit(&t->stops, false, memory_order_relaxed);
    t->end_morsel = end;
}

void team_stop(Team *t)
{
    atomic_store_explicit(&t->stops, true, memory_order_relaxed);
}

bool worker_begin_morsel(Worker *w, uint32_t *out_morsel)
{
    Team *t = w->team;
    const bool gives_way =
        w->number > 0 && crew_is_crowded(t->leader->env->parallel.crew); /* worker 0 takes the rest */
    if (gives_way || atomic_load_explicit(&t->stops, memory_order_relaxed)) {
        return false;
    }
    *out_morsel = atomic_fetch_add_explicit(&t->next_morsel, 1, memory_order_relaxed);
    if (*out_morsel >= t->end_morsel) {
        return false;
    }
    w->range = range_from(t, *out_morsel);
    w->range.end_member = w->range.first_member + 1;
    w->range.end_page = first_page_of(t, *out_morsel - t->first_morsel[w->range.first_member] + 1);
    w->is_at_start = true;
    return true;
}

Status worker_next(Worker *w, Chunk **out_chunk)
{
    ExecAnswer answer;
    if (atomic_load_explicit(&w->team->failed, memory_order_relaxed)) {
        return ST_RETRY;
    }
    if (w->is_at_start) {
        w->is_at_start = false;
        TRY(op_restart(w->top));
        op_scan_range(w->source, w->range);
    }
    return op_next(w->top, out_chunk, &answer);
}

/* ---- making workers ---- */

/* What only the session's thread may do: record reads, start workers, read the catalog, and call back. */
static void withhold_session(ExecEnv *env)
{
    env->records_reads = false;
    env->parallel = (ExecParallel){0};
    env->view = NULL;
    env->references = NULL;
    env->triggers = NULL;
    env->capture = NULL;
    env->cursor_row = NULL;
    env->skips_damaged = NULL;
    env->past = NULL;
    env->remote = NULL;
}

/* Returns a copy of the leader's environment in which the worker has its own of all that threads cannot share. */
static ExecEnv worker_env(Team *t, Worker *w)
{
    const ExecEnv *env = t->leader->env;
    if (env->temp_quota != NULL) {
        w->quota.report = env->temp_quota->report;
    }
    if (env->temp_quota != NULL && env->temp_quota->limit_bytes >= 0) {
        const int64_t left = env->temp_quota->limit_bytes - (int64_t)env->temp_quota->used_bytes;
        w->quota.limit_bytes = left > 0 ? left / t->n_workers : 0;
    }
    ExecEnv own = *env;
    own.cx = &w->cx;
    own.txn = w->reader;
    own.facts = &t->facts;
    own.temp_quota = &w->quota;
    own.tally = &w->relations;
    own.shared_pipeline = t->top;
    withhold_session(&own);
    return own;
}

static Status worker_open(Team *t, Worker *w, const Physical *consumer)
{
    Exec *leader = t->leader;
    TRY(txn_reader_new(&w->cx, leader->env->txn, &w->reader));
    const ExecEnv env = worker_env(t, w);
    TRY(exec_start_at(&env, leader->plan, consumer != NULL ? consumer : t->top->node, NULL, &w->exec));
    Exec *e = w->exec;
    memcpy(e->exec, leader->exec, leader->plan->n_exec_params * sizeof *e->exec);
    e->take_times = leader->take_times;
    e->take_pages = leader->take_pages;
    w->top = e->ops[t->top->node->id];
    w->consumer = consumer != NULL ? w->top->parent : NULL;
    w->source = e->ops[t->source->node->id];
    w->source->runtime_links = t->source->runtime_links;
    return ST_OK;
}

static void inherit_context(Worker *w)
{
    Exec *leader = w->team->leader;
    w->cx = helper_ctx(leader->cx, &w->err, &w->scratch, &w->guard);
    w->cx.budget = &leader->budget;
}

/* Between runs the leader uses the workers' operators, and their errors and figures are its own. */
static void attach_to_leader(Worker *w)
{
    const Ctx *cx = w->team->leader->cx;
    w->cx.err = cx->err;
    w->cx.tally = cx->tally;
    w->cx.guard = cx->guard;
}

static Status add_worker(Team *t, uint32_t number, const Physical *consumer)
{
    Exec *leader = t->leader;
    Worker *w = t->workers[number] = mem_alloc_aligned(&leader->budget, sizeof *w, CACHE_LINE_BYTES);
    if (w == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    *w = (Worker){.team = t, .number = number, .quota.limit_bytes = -1};
    arena_init(&w->scratch, &leader->budget, ARENA_BYTES);
    relation_tally_init(&w->relations, &leader->budget);
    inherit_context(w);
    attach_to_leader(w);
    return worker_open(t, w, consumer);
}

static Status fill_team(Team *t, const Physical *consumer)
{
    uint64_t pages;
    TRY(measure_source(t, &pages));
    const uint32_t n = count_workers(t, pages);
    if (n < 2) {
        return ST_OK;
    }
    t->workers = ARENA_ARRAY(&t->arena, Worker *, n);
    if (t->workers == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    t->n_workers = n;
    cut_morsels(t, pages);
    for (uint32_t i = 0; i < n; i++) {
        TRY(add_worker(t, i, consumer));
    }
    return ST_OK;
}

Status team_new(Op *top, Op *source, const Physical *consumer, Team **out_team)
{
    Exec *leader = top->exec;
    Team *t = *out_team = mem_alloc0(&leader->budget, sizeof *t);
    if (t == NULL) {
        return ST_OK;
    }
    *t = (Team){.leader = leader, .top = top, .source = source, .facts = *leader->env->facts};
    t->facts.names = &left_to_the_leader;
    t->facts.client_converter = NULL;
    t->facts.session = NULL;
    arena_init(&t->arena, &leader->budget, ARENA_BYTES);
    const Status st = fill_team(t, consumer);
    if (st != ST_OK || t->n_workers == 0) {
        team_free(t, false);
        *out_team = NULL;
    }
    if (st == ST_OUT_OF_MEMORY) {
        err_clear(leader->cx->err);
        return ST_OK;
    }
    return st;
}

/* ---- running them ---- */

typedef struct Run {
    Team *team;
    TeamTask *task;
    void *arg;
} Run;

/* Runs the task for worker `number`, and stops the team if it fails. Only the leader's thread may use its Ctx hooks. */
static void run_task(void *arg, uint32_t number, bool by_caller)
{
    const Run *run = arg;
    const Ctx *leader = run->team->leader->cx;
    Worker *w = run->team->workers[number];
    if (by_caller) {
        helper_ctx_borrow_hooks(&w->cx, leader);
    }
    w->status = GUARDED(&w->cx, run->task(run->arg, w));
    w->cx.poll_hook = w->cx.wait_begin = w->cx.wait_end = NULL;
    if (w->status != ST_OK) {
        atomic_store_explicit(&run->team->failed, true, memory_order_relaxed);
        team_stop(run->team);
    }
}

static void detach_from_leader(Worker *w)
{
    const Exec *leader = w->team->leader;
    err_clear(&w->err);
    inherit_context(w);
    w->tally = (Tally){0};
    w->cx.tally = &w->tally;
    txn_reader_begin(w->reader, leader->env->txn);
}

static void report_to_leader(Worker *w)
{
    Exec *leader = w->team->leader;
    txn_reader_end(w->reader, leader->env->txn);
    for (CountKind kind = 0; kind < COUNT_KINDS; kind++) {
        ctx_count(leader->cx, kind, count_read(&w->tally.counts[kind]));
    }
    if (w->guard.failed) {
        *leader->cx->guard = w->guard;
    }
    attach_to_leader(w);
}

Status team_run(Team *t, TeamTask *task, void *arg, bool *out_complete)
{
    const ExecParallel *parallel = &t->leader->env->parallel;
    Ctx *cx = t->leader->cx;
    for (uint32_t i = 0; i < t->n_workers; i++) {
        detach_from_leader(t->workers[i]);
    }
    crew_run(parallel->crew, parallel->helpers_of_engine, t->n_workers, run_task, &(Run){t, task, arg});
    for (uint32_t i = 0; i < t->n_workers; i++) {
        report_to_leader(t->workers[i]);
    }
    *out_complete = !atomic_load_explicit(&t->failed, memory_order_relaxed);
    return cx->guard != NULL && cx->guard->failed ? guard_error(cx) : ctx_poll(cx);
}

/* ---- the end ---- */

/*
 * Adds a worker's EXPLAIN ANALYZE statistics to the leader's. The pipeline counts as one loop, whatever the number of
 * morsels, and its time is averaged over the workers.
 */
static void add_figures(const Team *t, const Worker *w)
{
    for (Op *op = w->top; op != NULL; op = op->child[0]) {
        op->stats.loops = 0;
        op->stats.startup_us = 0;
        op->stats.total_us /= t->n_workers;
    }
    for (uint32_t i = 0; t->source->class == &op_member_scan && i < t->n_members; i++) {
        const uint32_t id = member_scan_node(t->source, i)->id;
        if (w->exec->ops[id] != NULL) {
            ExecNodeStats *stats = &w->exec->ops[id]->stats;
            stats->loops = 0;
            stats->startup_us = 0;
            stats->total_us /= t->n_workers;
        }
    }
    for (uint32_t id = 0; id < t->leader->plan->n_nodes; id++) {
        const Op *op = w->exec->ops[id];
        if (op != NULL && op != w->consumer) {
            exec_add_stats(t->leader, id, &op->stats);
        }
    }
}

/* A member has run once if its turn has come, also an empty one, which has no morsel. */
static void add_members_loops(const Team *t)
{
    const uint32_t next = atomic_load_explicit(&t->next_morsel, memory_order_relaxed);
    const uint32_t begun = MIN(next, t->end_morsel);
    for (uint32_t i = 0; t->source->class == &op_member_scan && i < t->n_members; i++) {
        const bool has_run = t->first_morsel[i] < begun || begun == t->n_morsels;
        exec_add_stats(t->leader, member_scan_node(t->source, i)->id, &(ExecNodeStats){.loops = has_run});
    }
}

void team_free(Team *t, bool counts)
{
    if (t == NULL) {
        return;
    }
    Budget *budget = &t->leader->budget;
    if (counts && !t->leader->env->parallel.forced) { /* forced, EXPLAIN is to read as without */
        t->source->stats.workers = t->n_workers - 1;
    }
    if (counts) {
        add_members_loops(t);
    }
    for (uint32_t i = 0; i < t->n_workers && t->workers[i] != NULL; i++) {
        Worker *w = t->workers[i];
        if (counts) {
            add_figures(t, w);
            relation_tally_add(t->leader->tally, &w->relations);
        }
        exec_free(w->exec);
        relation_tally_clear(&w->relations);
        txn_reader_free(budget, w->reader);
        arena_done(&w->scratch);
        mem_free(budget, w, sizeof *w);
    }
    arena_done(&t->arena);
    mem_free(budget, t, sizeof *t);
}
