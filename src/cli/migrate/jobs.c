/*
 * cli/migrate/jobs.c: threads that each take the next table, with a session in either database (see migrate.h).
 */
#include <inttypes.h>

#include "cli/migrate/migrate.h"
#include "os/thread.h"

/* Only the snapshot of a new slot has a position in the log. */
static Status export_snapshot(Jobs *jobs, Endpoint *c, bool with_position, const char **out_snapshot)
{
    Migration *m = jobs->migration;
    uint64_t unique = 0;
    ClientRows rows;
    TRY(endpoint_open(c, sender_of(m)->address, (EndpointKind){.replicates = with_position, .is_target = m->is_back},
                      &m->err));
    if (!with_position) {
        TRY(ASK(c, &rows, BEGIN_SNAPSHOT "; SELECT pg_export_snapshot()"));
        *out_snapshot = rows_text(&rows, 0, 0);
        return ST_OK;
    }
    report_activity(m->report, "waiting for the source's open transactions", NULL, 0);
    os_random_bytes(&unique, sizeof unique);
    TRY(ASK(c, &rows, "CREATE_REPLICATION_SLOT %s TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT",
            arena_printf(&c->arena, "rustdb_snapshot_%" PRIx64, unique)));
    *out_snapshot = rows_text(&rows, 0, 2);
    jobs->lsn = arena_strdup(&m->arena, rows_text(&rows, 0, 1));
    return jobs->lsn != NULL ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
}

static Status connect_jobs(Jobs *jobs, Endpoint *exporter, bool with_position)
{
    Migration *m = jobs->migration;
    const char *snapshot = NULL;
    TRY(export_snapshot(jobs, exporter, with_position, &snapshot));
    for (Job *job = jobs->v; job < jobs->v + jobs->n; job++) {
        job->all = jobs;
        job->report = m->report;
        TRY(endpoint_open(&job->sender, sender_of(m)->address, (EndpointKind){.is_target = m->is_back}, &m->err));
        TRY(endpoint_open(&job->receiver, receiver_of(m)->address, (EndpointKind){.is_target = !m->is_back}, &m->err));
        TRY(RUN(&job->sender, BEGIN_SNAPSHOT "; SET TRANSACTION SNAPSHOT %L; SAVEPOINT unlocked", snapshot));
    }
    return ST_OK;
}

Status jobs_open(Migration *m, const Tables *tables, bool with_position, Jobs *out_jobs)
{
    const unsigned n = tables->n < m->n_jobs ? (unsigned)tables->n : m->n_jobs;
    Endpoint exporter = {0};
    *out_jobs = (Jobs){.migration = m, .tables = tables, .v = ARENA_ARRAY(&m->arena, Job, n + 1)};
    TRY(out_jobs->v != NULL ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL));
    out_jobs->n = n;
    const Status st = n > 0 ? connect_jobs(out_jobs, &exporter, with_position) : ST_OK;
    endpoint_close(&exporter);
    return st;
}

/* The application's DDL waits only while its table is read. */
static Status work_and_unlock(Job *job, SourceTable *t)
{
    TRY(job->all->work(job, t));
    return RUN(&job->sender, "ROLLBACK TO unlocked");
}

/* After a failure the other jobs finish their tables, and take no more. */
static void job_main(void *arg)
{
    Job *job = arg;
    const Tables *tables = job->all->tables;
    for (size_t i; (i = atomic_fetch_add(&job->all->next, 1)) < tables->n;) {
        arena_reset(&job->sender.arena);
        arena_reset(&job->receiver.arena);
        job->outcome = work_and_unlock(job, &tables->v[i]);
        if (job->outcome != ST_OK) {
            report_finding(job->report, SEVERITY_ERROR, tables->v[i].label, job->err.message, NULL);
            endpoint_close(&job->sender);
            endpoint_close(&job->receiver);
            atomic_store(&job->all->next, tables->n);
        }
    }
}

Status jobs_run(Jobs *jobs, const char *activity, Status (*work)(Job *job, SourceTable *t))
{
    Error *err = &jobs->migration->err;
    int64_t rows = 0;
    Status st = ST_OK;
    for (size_t i = 0; i < jobs->tables->n; i++) {
        rows += jobs->tables->v[i].rows;
    }
    if (jobs->n > 0) {
        report_activity(jobs->migration->report, activity, "rows", rows);
    }
    jobs->work = work;
    for (Job *job = jobs->v; st == ST_OK && job < jobs->v + jobs->n; job++) {
        err_clear(&job->err);
        job->sender.err = job->receiver.err = &job->err;
        st = os_thread_start("migrate", job_main, job, err, &job->thread);
    }
    for (Job *job = jobs->v; job < jobs->v + jobs->n && job->thread != NULL; job++) {
        os_thread_join(job->thread);
        if (st == ST_OK && job->outcome != ST_OK) {
            st = job->outcome;
            err_copy(err, &job->err);
        }
    }
    return st;
}

void jobs_close(Jobs *jobs)
{
    for (unsigned i = 0; i < jobs->n; i++) {
        endpoint_close(&jobs->v[i].sender);
        endpoint_close(&jobs->v[i].receiver);
    }
}
