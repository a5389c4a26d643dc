/*
 * distributed/move/partitioner.c: the partition manager's thread (see partitioner.h).
 *
 * A pass reads the catalogs, settles the jobs and does one task. It remembers nothing that the next pass needs, so a new leader simply
 * makes the next pass.
 */
#include <stdarg.h>
#include <stdio.h>

#include "base/observe/metrics_text.h"
#include "distributed/databases/databases.h"
#include "distributed/database_move/tasks.h"
#include "distributed/seed.h"
#include "session/audit/audit.h"
#include "distributed/move/partitioner_int.h"
#include "session/worker.h"
#include "storage/archive/archiver.h"

enum {
    ARENA_BYTES = 16 * 1024,
    IDLE_US = 500 * 1000,
    WAIT_US = 50 * 1000, /* while it waits for the nodes */
    RETRY_US_MIN = 50 * 1000,
    RETRY_US_MAX = 1600 * 1000,
    POLL_US = 10 * 1000,
};

/* ---- waits ---- */

Status partitioner_pause(Ctx *cx, int64_t pause_us)
{
    for (const int64_t end_us = os_monotonic_us() + pause_us; os_monotonic_us() < end_us;) {
        TRY(ctx_poll(cx));
        ctx_wait_begin(cx, WAIT_SLEEP);
        os_sleep_us(POLL_US);
        ctx_wait_end(cx);
    }
    return ST_OK;
}

/* ---- its sessions ---- */

static void publish_session(Partitioner *p, Oid database, int32_t pid)
{
    mutex_lock(&p->mutex);
    p->database = database;
    p->pid = pid;
    mutex_unlock(&p->mutex);
}

/* database 0: wherever it is. */
static void end_session(Partitioner *p, Oid database)
{
    mutex_lock(&p->mutex);
    const int32_t pid = database == 0 || p->database == database ? p->pid : 0;
    mutex_unlock(&p->mutex);
    if (pid != 0) {
        (void)engine_interrupt(p->engine, pid, INTR_TERMINATE);
    }
}

static Status open_session(Partitioner *p, Oid database, Session **out_session)
{
    const SessionOptions options = {.application_name = "partition manager",
                                    WORKER_SETTINGS("synchronous_commit", "on")};
    if (database == 0) {
        TRY(engine_transact(&p->cx, p->engine, choose_open_database, &database, NULL));
    }
    TRY(session_open_worker(p->engine, database, &options, &p->error, out_session));
    publish_session(p, database, session_pid(*out_session));
    return ctx_poll(&p->cx); /* partitioner_stop sees the session, or this sees the stop */
}

Status partitioner_in_session(Partitioner *p, Oid database, PartitionWork *work, const PartitionTask *task)
{
    Session *s = NULL;
    Status st = open_session(p, database, &s);
    if (st == ST_OK) {
        ASSERT(s != NULL);
        session_enter(s);
        session_running(s, task->map != NULL ? STR_LIT("moving shards")
                           : task->dbid != 0 ? STR_LIT("moving a database")
                                             : STR_LIT("changing the groups"));
        st = session_leave(s, SESSION_GUARDED(s, work(p, s, task)));
        err_copy(&p->error, session_error(s));
    }
    session_close(s);
    publish_session(p, 0, 0);
    return st;
}

/* ---- what others see ---- */

void partitioner_record(Partitioner *p, const char *object, const char *fmt, ...)
{
    const AuditClient client = {.role = STR_LIT("partition manager"), .database = STR_LIT("")};
    char event[JOB_DETAIL_BYTES];
    Error err;
    va_list arguments;
    va_start(arguments, fmt);
    (void)vsnprintf(event, sizeof event, fmt, arguments);
    va_end(arguments);
    log_line(p->engine->log, LOG_INFO, "shards: %s: %s", object, event);
    err_clear(&err);
    if (engine_audit_event(p->engine, &client, true, AUDIT_ADMIN, str_from(object), event, &err) != ST_OK) {
        log_error(p->engine->log, LOG_WARNING, &err, "auditing the partition manager");
    }
}

void partitioner_set_stalled(Partitioner *p, bool is_stalled)
{
    mutex_lock(&p->mutex);
    if (is_stalled != (p->counts.stalled_since_us != 0)) {
        p->counts.stalled_since_us = is_stalled ? os_monotonic_us() : 0;
    }
    mutex_unlock(&p->mutex);
}

static void publish_task(Partitioner *p, const PartitionTask *task)
{
    p->database_job = task->job;
    mutex_lock(&p->mutex);
    p->move = task->kind != TASK_MOVE
                  ? (ShardMove){0}
                  : (ShardMove){task->map->database, task->map->colocation.first_shard, task->shards, task->to};
    p->counts.shards_left = p->shards_left;
    mutex_unlock(&p->mutex);
}

static void publish_layout(Partitioner *p, const ShardLayout *layout)
{
    uint32_t n_members = 1;
    for (uint32_t i = 0; i < layout->n_groups; i++) {
        n_members += layout->groups[i].state == GROUP_ACTIVE || layout->groups[i].state == GROUP_DRAINING;
    }
    archiver_set_is_one_of_several(store_archiver(engine_store(p->engine)), n_members > 1);
    atomic_store(&p->has_shards, layout->n_maps > 0 || layout->is_spreading);
    bool has_placed = layout->is_spreading;
    for (uint32_t i = 0; i < layout->n_databases; i++) {
        has_placed |= layout->databases[i].row.owner > GROUP_HOME;
    }
    atomic_store(&p->has_placed_databases, has_placed);
    mutex_lock(&p->mutex);
    p->counts.groups = n_members;
    mutex_unlock(&p->mutex);
}

ShardMove partitioner_move(Engine *e)
{
    ShardMove move = {0};
    if (e->partitioner != NULL) {
        mutex_lock(&e->partitioner->mutex);
        move = e->partitioner->move;
        mutex_unlock(&e->partitioner->mutex);
    }
    return move;
}

bool partitioner_has_shards(Engine *e)
{
    return e->partitioner != NULL && atomic_load(&e->partitioner->has_shards);
}

bool partitioner_has_placed_databases(Engine *e)
{
    return e->partitioner != NULL && atomic_load(&e->partitioner->has_placed_databases);
}

PartitionerTotals partitioner_totals(Engine *e)
{
    Partitioner *p = e->partitioner;
    ASSERT(p != NULL);
    mutex_lock(&p->mutex);
    const PartitionerTotals totals = {p->counts.shards + p->counts.databases, p->counts.failures};
    mutex_unlock(&p->mutex);
    return totals;
}

void partitioner_write_metrics(Engine *e, StrBuf *out)
{
    Partitioner *p = e->partitioner;
    if (p == NULL) {
        return;
    }
    mutex_lock(&p->mutex);
    const PartitionCounts c = p->counts;
    mutex_unlock(&p->mutex);
    metrics_write_gauge(out, "rustdb_shards_groups", "Groups that have the schema; 0 on a follower.", c.groups);
    metrics_write_gauge(out, "rustdb_shards_to_move", "Shards that the running jobs have yet to move.", c.shards_left);
    metrics_write_gauge(out, "rustdb_shards_stalled_seconds", "For how long the partition manager has had to wait.",
                        c.stalled_since_us != 0 ? (double)(os_monotonic_us() - c.stalled_since_us) / 1e6 : 0);
    metrics_write_counter(out, "rustdb_shards_moved_total", "Shards that have changed their group.", (double)c.shards);
    metrics_write_counter(out, "rustdb_shards_copied_rows_total", "Rows that moves have copied.", (double)c.rows);
    metrics_write_counter(out, "rustdb_shards_retries_total", "Tasks of the partition manager that were cut short.",
                          (double)c.failures);
    metrics_write_counter(out, "rustdb_shards_blocked_seconds_total", "Time for which moves have blocked tables.",
                          (double)c.held_us / 1e6);
    metrics_write_gauge(out, "rustdb_shards_longest_block_seconds", "The longest of those times.",
                        (double)c.longest_hold_us / 1e6);
    metrics_write_counter(out, "rustdb_databases_moved_total", "Databases that have changed their group.",
                          (double)c.databases);
    metrics_write_counter(out, "rustdb_databases_paused_seconds_total", "Time for which moves have paused databases.",
                          (double)c.database_held_us / 1e6);
    metrics_write_gauge(out, "rustdb_databases_longest_pause_seconds", "The longest of those pauses.",
                        (double)c.longest_database_hold_us / 1e6);
}

/* ---- passes ---- */

static PartitionTask choose_task(Partitioner *p, const ShardLayout *layout, const ShardNodes *nodes, Roster *roster)
{
    p->is_rebalancing = roster_rebalancing(roster) != NULL;
    p->shards_left = p->is_rebalancing ? policy_shards_left(layout, nodes->n) : 0;
    for (const RosterJob *job = roster->jobs; job < roster->jobs + roster->job_count; job++) {
        p->shards_left += !p->is_rebalancing && job->kind == JOB_MOVE && job->state == JOB_RUNNING;
    }
    const PartitionTask conversion = conversions_next(p, layout); /* first, so that no group is seeded for nothing */
    if (conversion.kind != TASK_NONE) {
        return conversion;
    }
    const PartitionTask task = p->is_rebalancing ? policy_rebalance(layout, nodes, p->shards_max)
                                                 : policy_ordered_move(layout, roster, p->shards_max);
    if (p->balancer.awaited[0] != '\0' && (task.kind == TASK_NONE || task.kind == TASK_WAIT)) {
        return (PartitionTask){.kind = TASK_WAIT, .reason = p->balancer.awaited};
    }
    return task.kind != TASK_NONE ? task : policy_tidy(layout);
}

/*
 * Strays take disk space and block DDL. So they are deleted right after a failed move, unless deleting them would fail
 * for the same reason.
 */
static void tidy_after_failure(Partitioner *p, const PartitionTask *failed, Status st)
{
    const PartitionTask tidy = {.kind = TASK_TIDY, .map = failed->map};
    Error cause;
    if (st != ST_LOCK_NOT_AVAILABLE && !session_ends_with(st) && strncmp(status_sqlstate(st), "08", 2) != 0) {
        err_copy(&cause, &p->error);
        err_clear(&p->error);
        const Status unwanted = partitioner_in_session(p, tidy.map->database, partitioner_move_shards, &tidy);
        (void)unwanted;
        err_copy(&p->error, &cause);
    }
}

/* A move that has outlasted its snapshot or its events is tried with fewer shards. */
static Status move_shards(Partitioner *p, const PartitionTask *task)
{
    const Status st = partitioner_in_session(p, task->map->database, partitioner_move_shards, task);
    if (st == ST_SNAPSHOT_TOO_OLD && task->n_shards > 1) {
        p->shards_max = task->n_shards / 2;
    }
    if (st != ST_OK && task->kind == TASK_MOVE) {
        tidy_after_failure(p, task, st);
    }
    return st;
}

static Status do_task(Partitioner *p, const PartitionTask *task, const Roster *roster, int64_t *out_pause_us)
{
    bool waits = task->kind == TASK_WAIT || task->kind == TASK_NONE;
    publish_task(p, task);
    if (task->kind == TASK_WAIT) {
        jobs_report(p, "waiting for %s", task->reason);
    } else if (task->kind == TASK_MOVE || task->kind == TASK_TIDY) {
        TRY(move_shards(p, task));
    } else if (task->kind == TASK_CONVERT) {
        TRY(conversions_run(p, task));
    } else if (task->kind == TASK_MOVE_DATABASE || task->kind == TASK_DROP_COPY) {
        TRY(database_jobs_do(p, task));
    } else if (task->kind != TASK_NONE) {
        TRY(partitioner_change_group(p, task, roster, &waits));
    }
    partitioner_set_stalled(p, waits && jobs_need_partitioner(roster));
    *out_pause_us = waits ? WAIT_US : 0;
    return ST_OK;
}

static Status make_pass(Partitioner *p, int64_t *out_pause_us)
{
    Engine *e = p->engine;
    const uint64_t definitions = atomic_load(&e->definitions);
    ShardNodes nodes = {0};
    ShardLayout layout;
    Roster *roster = NULL;
    *out_pause_us = IDLE_US;
    TRY(engine_state(e, &p->error));
    e->links->nodes(e->links->arg, &nodes);
    if (partitioner_has_placed_databases(e)) {
        TRY(balancer_sample(&p->cx, e, &p->balancer));
    }
    TRY(jobs_read(p, &roster));
    if (definitions == p->definitions && nodes.n == p->n_nodes && databases_are_spread(e) == p->is_spreading &&
        !jobs_need_partitioner(roster)) {
        return ST_OK;
    }
    p->definitions = 0;
    *out_pause_us = WAIT_US;
    TRY(layout_load(&p->cx, e, &layout));
    if (layout.is_partial) {
        return ST_OK;
    }
    publish_layout(p, &layout);
    if (nodes.n == 0) {
        return ST_OK;
    }
    TRY(balancer_step(&p->cx, e, &p->balancer, &layout, nodes.n, &roster));
    TRY(jobs_settle(p, &layout, &nodes, &roster));
    PartitionTask of_database;
    TRY(database_jobs_settle(p, &layout, &roster, &of_database));
    PartitionTask task = choose_task(p, &layout, &nodes, roster);
    const bool is_free = task.kind == TASK_NONE || task.kind == TASK_WAIT || task.kind == TASK_RETIRE;
    if (is_free && of_database.kind != TASK_NONE) {
        task = of_database;
    }
    TRY(do_task(p, &task, roster, out_pause_us));
    if (task.kind == TASK_NONE && !jobs_need_partitioner(roster) && policy_convert(&layout, 0).kind == TASK_NONE) {
        p->definitions = definitions;
        p->is_spreading = layout.is_spreading;
        p->n_nodes = nodes.n;
        p->shards_max = SHARDS_MAX;
        *out_pause_us = IDLE_US;
    }
    return ST_OK;
}

static void report_failure(Partitioner *p, Status st, bool is_first)
{
    if (atomic_load(&p->intr) != 0 || engine_state(p->engine, NULL) != ST_OK) {
        return;
    }
    const char *message = p->error.status != ST_OK && p->error.message != NULL ? p->error.message : status_text(st);
    if (is_first) {
        log_line(p->engine->log, st == ST_LOCK_NOT_AVAILABLE ? LOG_INFO : LOG_WARNING,
                 "shards: the partition manager will try again: %s", message);
    }
    partitioner_set_stalled(p, true);
    jobs_report(p, "waiting to try again: %s", message);
    mutex_lock(&p->mutex);
    p->counts.failures++;
    mutex_unlock(&p->mutex);
}

static void run(void *arg)
{
    Partitioner *p = arg;
    int64_t retry_us = RETRY_US_MIN;
    for (Status last = ST_OK; atomic_load(&p->intr) == 0;) {
        const uint32_t wakes = atomic_load(&p->wakes);
        int64_t pause_us = 0;
        err_clear(&p->error);
        const Status st = make_pass(p, &pause_us);
        if (st != ST_OK) {
            report_failure(p, st, st != last);
        }
        publish_task(p, &(PartitionTask){.kind = TASK_NONE});
        arena_reset(&p->arena);
        if (st != ST_OK) {
            os_park(&p->intr, 0, retry_us);
        } else if (pause_us > 0 && atomic_load(&p->intr) == 0) {
            os_park(&p->wakes, wakes, pause_us);
        }
        retry_us = st == ST_OK ? RETRY_US_MIN : retry_us < RETRY_US_MAX ? 2 * retry_us : retry_us;
        last = st;
    }
}

/* ---- start and stop ---- */

void partitioner_wake(Engine *e)
{
    if (e->partitioner != NULL) {
        atomic_fetch_add(&e->partitioner->wakes, 1);
        os_unpark(&e->partitioner->wakes, 1);
    }
}

void partitioner_leave(Engine *e, Oid database)
{
    if (e->partitioner != NULL) {
        end_session(e->partitioner, database);
    }
}

Status partitioner_new(Engine *e, Error *err)
{
    if (e->links == NULL || e->links->here != GROUP_HOME || !e->has_threads) {
        return ST_OK;
    }
    Partitioner *p = mem_alloc0(&e->budget, sizeof *p);
    if (p == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    p->engine = e;
    p->shards_max = SHARDS_MAX;
    mutex_init(&p->mutex, RANK_LEAF);
    arena_init(&p->arena, &e->budget, ARENA_BYTES);
    ctx_init(&p->cx, &p->error, &e->budget, &p->arena);
    p->cx.intr = &p->intr;
    balancer_init(&p->balancer, &e->budget);
    e->partitioner = p;
    return ST_OK;
}

Status partitioner_start(Engine *e, Error *err)
{
    return e->partitioner != NULL ? os_thread_start("partition", run, e->partitioner, err, &e->partitioner->thread)
                                  : ST_OK;
}

void partitioner_stop(Engine *e)
{
    Partitioner *p = e->partitioner;
    if (p != NULL && p->thread != NULL) {
        atomic_store(&p->intr, INTR_TERMINATE);
        os_unpark(&p->intr, 1);
        partitioner_wake(e);
        end_session(p, 0);
        os_thread_join(p->thread);
        p->thread = NULL;
    }
}

void partitioner_free(Engine *e)
{
    Partitioner *p = e->partitioner;
    if (p != NULL) {
        ASSERT(p->thread == NULL);
        balancer_done(&p->balancer);
        arena_done(&p->arena);
        mutex_done(&p->mutex);
        mem_free(&e->budget, p, sizeof *p);
        e->partitioner = NULL;
    }
}
