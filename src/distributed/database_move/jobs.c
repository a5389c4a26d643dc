/*
 * distributed/database_move/jobs.c: the jobs that move databases, and the partition manager's next task for them.
 *
 * A job names a goal and no step. It is done when its group owns the database and no other has a copy. A hidden copy
 * that exists between two tasks is always dropped first, so every move begins with none.
 */
#include "base/minmax.h"
#include "distributed/database_move/database_move_int.h"
#include "distributed/databases/databases.h"
#include "session/worker.h"

enum { FAILURES_MAX = 3 }; /* in a row, of a kind that does not pass by itself */

static bool is_running(const RosterJob *job)
{
    return job->kind == JOB_MOVE_DATABASE && job->state == JOB_RUNNING;
}

/* ---- hidden copies ---- */

static Status find_copy(void *out_row, Ctx *cx, CatView *v)
{
    CatDatabaseOwner *rows = NULL;
    uint32_t n = 0;
    TRY(catalog_placed_databases(cx, v, &rows, &n));
    for (uint32_t i = 0; i < n; i++) {
        if (rows[i].copy_group != 0) {
            *(CatDatabaseOwner *)out_row = rows[i];
        }
    }
    return ST_OK;
}

Status database_copies_exist(Ctx *cx, Engine *e, bool *out_has)
{
    CatDatabaseOwner row = {0};
    TRY(engine_transact(cx, e, find_copy, &row, NULL));
    *out_has = row.copy_group != 0;
    return ST_OK;
}

/* ---- settling ---- */

/* What the catalogs say of a running job's database. */
typedef struct Finding {
    int64_t job;
    bool exists;
    CatDatabaseOwner row;
    MoveObstacle obstacle; /* of a common database */
} Finding;

typedef struct Settling {
    Partitioner *partitioner;
    const ShardLayout *layout;
    const Roster *before;
    CatDatabaseOwner with_copy;
    uint32_t n_findings;
    Finding findings[ROSTER_JOBS_MAX]; /* by the ids of their jobs */
    PartitionTask move;
} Settling;

static Status find_database(Ctx *cx, CatView *v, const RosterJob *job, Finding *out)
{
    MoveObstacles none;
    CatObject object;
    TRY(catalog_object(cx, v, CAT_DATABASE, job->database, &object));
    *out = (Finding){.job = job->id, .exists = object.oid != 0};
    TRY(catalog_database_owner(cx, v, job->database, &out->row));
    u64map_init(&none.by_database, cx->budget);
    const bool is_common = out->exists && out->row.owner == OWNER_NONE;
    return is_common ? move_obstacle_of(cx, v, &none, job->database, &out->obstacle) : ST_OK;
}

static Status find_databases(void *settling, Ctx *cx, CatView *v)
{
    Settling *s = settling;
    for (const RosterJob *job = s->before->jobs; job < s->before->jobs + s->before->job_count; job++) {
        if (is_running(job)) {
            TRY(find_database(cx, v, job, &s->findings[s->n_findings++]));
        }
    }
    return find_copy(&s->with_copy, cx, v);
}

/* The jobs take turns, so one that keeps failing does not keep the others from running. */
static void offer_move(Settling *s, const RosterJob *job, GroupId owner)
{
    const int64_t last = s->partitioner->last_database_job;
    if (s->move.kind == TASK_NONE || (s->move.job <= last && job->id > last)) {
        s->move = (PartitionTask){
            .kind = TASK_MOVE_DATABASE, .job = job->id, .dbid = job->database, .from = owner, .to = job->group};
    }
}

static void settle_job(Settling *s, RosterJob *job, const Finding *found)
{
    const int64_t now_us = os_wall_us();
    const GroupId owner = MAX(found->row.owner, GROUP_HOME);
    if (!found->exists) {
        roster_end_job(job, JOB_FAILED, now_us, "the database has been dropped");
    } else if (owner == job->group) {
        roster_end_job(found->row.copy_group == 0 ? job : NULL, JOB_DONE, now_us, "the database is in group %u", owner);
    } else if (!layout_is_active(s->layout, job->group)) {
        roster_end_job(job, JOB_FAILED, now_us, "group %u takes no databases", job->group);
    } else if (found->row.owner != OWNER_NONE) {
        offer_move(s, job, owner);
    } else if (found->obstacle == OBSTACLE_COMMON && databases_are_spread(s->partitioner->engine)) {
        roster_note(job, "waiting for the database to be placed in the home group");
    } else {
        roster_end_job(job, JOB_FAILED, now_us, "the database cannot move, because %s",
                       move_obstacle_text(found->obstacle));
    }
}

/* A job that was ordered after the catalogs were read has no finding, and waits for the next pass. */
static Status settle(void *settling, Ctx *cx, Roster *r)
{
    Settling *s = settling;
    const Finding *found = s->findings, *end = s->findings + s->n_findings;
    (void)cx;
    for (RosterJob *job = r->jobs; job < r->jobs + r->job_count; job++) {
        while (found < end && found->job < job->id) {
            found++;
        }
        if (is_running(job) && found < end && found->job == job->id) {
            settle_job(s, job, found);
        }
    }
    return ST_OK;
}

Status database_jobs_settle(Partitioner *p, const ShardLayout *layout, Roster **io_roster, PartitionTask *out_task)
{
    Settling s = {.partitioner = p, .layout = layout, .before = *io_roster};
    Lsn gate = LSN_NONE;
    TRY(engine_transact(&p->cx, p->engine, find_databases, &s, NULL));
    if (s.n_findings > 0) {
        TRY(jobs_edit(&p->cx, p->engine, settle, &s, io_roster, &gate));
        TRY(engine_await_log(&p->cx, p->engine, gate));
    }
    *out_task = s.move;
    if (s.with_copy.copy_group != 0) {
        const RosterJob *job = roster_database_move(*io_roster, s.with_copy.database);
        *out_task = (PartitionTask){.kind = TASK_DROP_COPY,
                                    .job = job != NULL && job->group == s.with_copy.owner ? job->id : 0,
                                    .dbid = s.with_copy.database,
                                    .from = s.with_copy.copy_group};
    }
    return ST_OK;
}

/* ---- the job of the running task ---- */

static RosterJob *own_job(const Partitioner *p, Roster *r)
{
    for (RosterJob *job = r->jobs; job < r->jobs + r->job_count; job++) {
        if (job->id == p->database_job && is_running(job)) {
            return job;
        }
    }
    return NULL;
}

static Status claim(void *partitioner, Ctx *cx, Roster *r)
{
    Partitioner *p = partitioner;
    (void)cx;
    p->is_cancelled = own_job(p, r) == NULL;
    atomic_store(&p->claimed_job, p->is_cancelled ? 0 : p->database_job);
    return ST_OK;
}

Status database_job_claim(Partitioner *p)
{
    Lsn gate = LSN_NONE;
    return jobs_edit(&p->cx, p->engine, claim, p, NULL, &gate);
}

void database_job_unclaim(Partitioner *p)
{
    atomic_store(&p->claimed_job, 0);
}

static Status restart_progress(void *partitioner, Ctx *cx, Roster *r)
{
    RosterJob *job = own_job(partitioner, r);
    (void)cx;
    if (job != NULL) {
        job->progress.rows = 0;
    }
    return ST_OK;
}

typedef struct Failure {
    const Partitioner *partitioner;
    JobState state;
    Error cause;
} Failure;

static Status fail_job(void *failure, Ctx *cx, Roster *r)
{
    const Failure *f = failure;
    (void)cx;
    roster_end_job(own_job(f->partitioner, r), f->state, os_wall_us(), "%s%s",
                   f->state == JOB_CANCELLED ? "given up: " : "",
                   f->cause.message != NULL ? f->cause.message : "unknown error");
    return ST_OK;
}

/* Lost connections, conflicts, locks, shutdowns and outdated snapshots say nothing about the next attempt. */
static bool is_transient(Status st)
{
    static const char *const classes[] = {"08", "25", "3D", "40", "55006", "55P03", "57", "72"};
    bool is = false;
    for (size_t i = 0; i < ARRAY_LEN(classes); i++) {
        is |= strncmp(status_sqlstate(st), classes[i], strlen(classes[i])) == 0;
    }
    return is;
}

static Status move_database(Partitioner *p, const PartitionTask *task)
{
    Failure failure = {.partitioner = p, .state = JOB_FAILED};
    Lsn gate = LSN_NONE;
    if (p->last_database_job != task->job) {
        p->n_database_failures = 0;
    }
    p->last_database_job = task->job;
    p->rows_copied = 0;
    TRY(jobs_edit(&p->cx, p->engine, restart_progress, p, NULL, &gate));
    const Status st = partitioner_in_session(p, 0, database_move_run, task);
    database_job_unclaim(p);
    if (st == ST_OK || p->is_cancelled) {
        err_clear(&p->error);
        return ST_OK;
    }
    const bool is_refused = st == ST_OBJECT_NOT_IN_PREREQUISITE_STATE || st == ST_DISK_FULL;
    const bool is_setback = st == ST_OBJECT_IN_USE || st == ST_LOCK_NOT_AVAILABLE;
    if (is_setback && balancer_gives_up(&p->balancer, task->dbid, task->from)) {
        failure.state = JOB_CANCELLED;
    } else if (is_transient(st) || (!is_refused && ++p->n_database_failures < FAILURES_MAX)) {
        return st;
    }
    err_copy(&failure.cause, &p->error);
    err_clear(&p->error);
    return jobs_edit(&p->cx, p->engine, fail_job, &failure, NULL, &gate);
}

Status database_jobs_do(Partitioner *p, const PartitionTask *task)
{
    p->is_cancelled = false;
    return task->kind == TASK_MOVE_DATABASE ? move_database(p, task)
                                            : partitioner_in_session(p, 0, database_copy_drop, task);
}
