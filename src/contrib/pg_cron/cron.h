/*
 * contrib/pg_cron/cron.h: the scheduler of pg_cron. Private.
 *
 * Key idea: one thread knows the schedules of the active jobs of all databases, and starts a thread for each run. The
 * run reads its job anew, so what is run, and as whom, is what cron.job says at that moment. The leader of each group
 * has a scheduler for the databases of that group, once one of them has the extension. Common databases count as home's.
 *
 * C1  A job runs in a session of its own role, which logs in as a client does but for the password.
 * C2  A row of cron.job names the role that wrote it, unless a superuser did (cron_job_changes).
 * C3  A job has at most one run at a time.
 * C4  No role gets another role's job by getting its name (cron_name_changed).
 * C5  A job that runs in its own database does so also after a rename, and in a copy (names.c, copies.c).
 * C6  In a cluster, a job that has fallen due starts once, whichever nodes come to lead (due.c).
 */
#ifndef RDB_CONTRIB_CRON_CRON_H
#define RDB_CONTRIB_CRON_CRON_H

#include "base/map.h"
#include "base/text/schedule.h"
#include "catalog/shard/groups.h"
#include "contrib/contrib_int.h"
#include "os/thread.h"

/* A thread that opens sessions, one at a time. */
typedef struct CronWorker {
    Engine *engine;
    OsThread *thread;
    _Atomic int32_t pid; /* of its session; 0 = it has none */
    _Atomic bool is_stopping, is_done;
    _Atomic uint32_t intr; /* INTR_TERMINATE once it is stopping; it ends a wait for another group */
} CronWorker;

typedef struct JobKey {
    Oid database; /* that has its row */
    int64_t id;
} JobKey;

/* A database that has the extension. */
typedef struct CronDatabase {
    Oid oid;
    GroupId group;
    bool is_template, runs_jobs;
} CronDatabase;
typedef VEC(CronDatabase) CronDatabases;

/* ---- scheduler.c ---- */

/* Starts the scheduler unless it runs, or this engine runs no jobs. */
STATUS cron_start(Engine *e, Error *err);
/* Returns whether it is known that no database has the extension. */
bool cron_is_unused(const Engine *e);
/*
 * Lists this group's databases that have the extension. `only` is cron.database_name. The caller ends *out with VEC_DONE,
 * also after a failure.
 */
STATUS cron_find_databases(Engine *e, Str only, Error *err, CronDatabases *out);
/* Interrupts a worker until its thread has ended, and joins that. */
void cron_end_worker(CronWorker *w);

/* ---- due.c ---- */

/* The last minutes since 1970 that the scheduler has dealt with. */
typedef struct CronClock {
    int64_t utc_minute, local_minute;
} CronClock;

typedef struct DueJobs {
    CronClock clock; /* zero if none has been stored */
    VEC(JobKey) keys;
} DueJobs;

/*
 * Returns whether this is a cluster's node whose format has the tables of due jobs. The cron_due_ functions require
 * that.
 */
bool cron_stores_due_jobs(const Engine *e);
/* Reads the stored clock and the jobs that are due into *io_due, in a transaction of its own. */
STATUS cron_due_load(Engine *e, Error *err, DueJobs *io_due);
/* Stores the clock, adds the jobs of `added`, and removes those of `removed`. */
STATUS cron_due_save(Engine *e, const DueJobs *added, const DueJobs *removed, Error *err);
/* Removes the job, and waits until no later leader can find it. ST_END: the worker is stopping. */
STATUS cron_due_take(CronWorker *w, JobKey key, Error *err);

/* ---- names.c ---- */

/*
 * Finds out whether a database of this group has the extension. The answer is false for one that is damaged or has just
 * been dropped.
 */
STATUS cron_is_installed(Ctx *cx, CatView *v, Oid database, bool *out_is);
/* Locks a role or a database until the transaction ends. */
STATUS cron_lock(Session *s, CatTableNo catalog, Oid object, LockMode mode);
/*
 * Applies a change of a role's or database's name to the jobs that name it (C4, C5). For the extension pg_cron itself
 * it starts the scheduler.
 */
STATUS cron_name_changed(Session *s, const NameChange *c);

/* ---- copies.c ---- */

/* The statements that compare jobs. The numbers are sent. */
typedef enum CronQuery { CRON_ORIGINALS = 1, CRON_REMOVED = 2, CRON_FOREIGN_JOBS, CRON_DETACH } CronQuery;

/*
 * Runs one of them in a database of this group, and gives its first value in cx->arena. That is "" if there is none, or if
 * the database takes no connections.
 */
STATUS cron_query_here(Ctx *cx, CronWorker *w, Oid database, CronQuery query, const char *const params[2],
                       const char **out_answer);

/*
 * Adjusts the jobs that were copied into `database`. Those that name their original's database get this one, and those
 * for a third database become inactive. `own` lists the databases of this group.
 */
STATUS cron_detach_copies(CronWorker *w, const CronDatabases *own, Oid database, Error *err);
/*
 * Finds out whether the other database that a job names has removed a job of this number that never ran. It is for a
 * job that is being restored.
 */
STATUS cron_may_copy_removed(Session *s, Str database, int64_t job, bool *out_may);

/* ---- job_table.c ---- */

NativeFunction cron_job_changes;
enum { CRON_VALUES_MAX = 6 };
/* Takes the values of a row as texts, which end with a zero byte; NULL is "". */
typedef Status CronRow(void *arg, const Str *values);

/* Runs `work` in a transaction as engine_transact does, with a context and arena of its own. */
STATUS cron_transact(Engine *e, Status (*work)(void *arg, Ctx *cx, CatView *v), void *arg, Error *err, Lsn *out_gate);
/*
 * Opens a session of the first superuser in `database`. Returns ST_END if the database is gone or takes no connections,
 * or the worker is stopping.
 */
STATUS cron_connect(CronWorker *w, Oid database, Error *err, Session **out);
/* Runs a statement of the engine's own as a transaction. Its parameters are texts, up to one that is NULL. */
STATUS cron_query(Session *s, const char *sql, const char *const *params, CronRow *row, void *arg);
/* Ends a batch whose statements gave `st`, and keeps their error in the session. */
STATUS cron_end_batch(Session *s, Status st);
/* Fails with 42501 unless cron.enable_superuser_jobs is on. */
STATUS cron_admit_superuser(Session *s);
/* Keeps the session's error in `err` if `st` is a failure, closes the session and returns `st`. */
STATUS cron_disconnect(CronWorker *w, Session *s, Status st, Error *err);

/* ---- run.c ---- */

enum { CRON_MESSAGE_BYTES = 1024 };

/* What a run has read of its job. */
typedef struct CronCommand {
    int64_t job;
    const char *user, *database, *text;
    Oid login_role;
    int32_t pid;                      /* for its session */
    char message[CRON_MESSAGE_BYTES]; /* its outcome, if it succeeds */
} CronCommand;

/* Runs the command in a new session of its role, in a database of this group. */
STATUS cron_execute(Ctx *cx, CronWorker *w, CronCommand *io);

typedef struct CronRun {
    CronWorker worker;
    JobKey job;
} CronRun;

/*
 * Runs one job and records its outcome, as the main function of the run's thread. `run` is a CronRun, whose `is_done`
 * it sets at the end.
 */
void cron_run_main(void *run);

/* ---- groups.c ---- */

/* Returns the engine's group, which is GROUP_HOME on a single server. */
GroupId cron_own_group(const Engine *e);
/* Finds the group whose scheduler and runs use a database. */
STATUS cron_group_of(Ctx *cx, CatView *v, Oid database, GroupId *out_group);
/* Appends the other groups' databases that have the extension. */
STATUS cron_add_other_groups(Ctx *cx, Engine *e, CronDatabases *io_all);
/* These do in another group what engine_new_pid, cron_execute and cron_query_here do. */
STATUS cron_pid_in_group(Ctx *cx, Engine *e, GroupId group, int32_t *out_pid);
STATUS cron_execute_in_group(Ctx *cx, Engine *e, GroupId group, CronCommand *io);
STATUS cron_query_in_group(Ctx *cx, Engine *e, const CronDatabase *database, CronQuery query,
                           const char *const params[2], const char **out_answer);
/* Serves WIDE_CRON. */
STATUS cron_serve(Session *s, Str request, StrBuf *answer);

#endif
