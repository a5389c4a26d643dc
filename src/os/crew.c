/*
 * os/crew.c: see crew.h.
 */
#include "os/crew.h"

#include "base/host_poll.h"
#include "base/minmax.h"
#include "os/crash_watch.h"

enum { HELPERS_MAX = 1024 };

/* On the stack of crew_run. */
typedef struct Job {
    struct Job *next;
    CrewTask *fn;
    void *arg;
    WatchedWork *work; /* of the caller */
    uint32_t helpers_max;
    uint32_t n_tasks, taken;
    uint32_t running; /* on helpers */
    Cond ended;
} Job;

struct Crew {
    Budget *budget;
    Mutex mutex; /* RANK_TASK: all below, and the jobs */
    Cond work;
    Job *jobs; /* the oldest first; at most one for each session */
    uint32_t n_busy, n_threads;
    uint32_t room;
    _Atomic bool is_crowded; /* n_busy > room, for readers without the lock. Relaxed: a late look does no harm */
    bool stops;
    OsThread *threads[HELPERS_MAX];
};

Status crew_new(Budget *budget, Error *err, Crew **out_crew)
{
    Crew *crew = mem_alloc0(budget, sizeof *crew);
    if (crew == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    crew->budget = budget;
    crew->room = UINT32_MAX;
    mutex_init(&crew->mutex, RANK_TASK);
    cond_init(&crew->work);
    *out_crew = crew;
    return ST_OK;
}

void crew_free(Crew *crew)
{
    if (crew == NULL) {
        return;
    }
    mutex_lock(&crew->mutex);
    ASSERT(crew->jobs == NULL);
    crew->stops = true;
    cond_broadcast(&crew->work);
    mutex_unlock(&crew->mutex);
    for (uint32_t i = 0; i < crew->n_threads; i++) {
        os_thread_join(crew->threads[i]);
    }
    cond_done(&crew->work);
    mutex_done(&crew->mutex);
    mem_free(crew->budget, crew, sizeof *crew);
}

/* A job leaves the list with its last task. */
static uint32_t take_task_locked(Crew *crew, Job *job)
{
    if (job->taken + 1 == job->n_tasks) {
        Job **link = &crew->jobs;
        while (*link != job) {
            link = &(*link)->next;
        }
        *link = job->next;
    }
    return job->taken++;
}

static void set_busy_locked(Crew *crew, uint32_t n_busy)
{
    crew->n_busy = n_busy;
    atomic_store_explicit(&crew->is_crowded, n_busy > crew->room, memory_order_relaxed);
}

void crew_set_room(Crew *crew, uint32_t room)
{
    mutex_lock(&crew->mutex);
    if (room > crew->room && crew->jobs != NULL) {
        cond_broadcast(&crew->work);
    }
    crew->room = room;
    set_busy_locked(crew, crew->n_busy);
    mutex_unlock(&crew->mutex);
}

bool crew_is_crowded(const Crew *crew)
{
    return atomic_load_explicit(&crew->is_crowded, memory_order_relaxed);
}

static void helper_main(void *arg)
{
    Crew *crew = arg;
    mutex_lock(&crew->mutex);
    while (!crew->stops) {
        Job *job = crew->n_busy < crew->room ? crew->jobs : NULL;
        while (job != NULL && crew->n_busy >= job->helpers_max) {
            job = job->next;
        }
        if (job == NULL) {
            cond_wait(&crew->work, &crew->mutex);
            continue;
        }
        const uint32_t task = take_task_locked(crew, job);
        job->running++;
        set_busy_locked(crew, crew->n_busy + 1);
        mutex_unlock(&crew->mutex);
        watched_work_adopt(job->work);
        job->fn(job->arg, task, false);
        watched_work_adopt(NULL);
        mutex_lock(&crew->mutex);
        set_busy_locked(crew, crew->n_busy - 1);
        if (--job->running == 0) {
            cond_signal(&job->ended);
        }
    }
    mutex_unlock(&crew->mutex);
}

/* A thread that cannot be started is no failure: the caller does its share. */
static void call_helpers_locked(Crew *crew, const Job *job)
{
    uint32_t wanted = crew->n_busy + job->n_tasks - 1;
    wanted = MIN(wanted, job->helpers_max);
    Error ignored;
    err_clear(&ignored);
    while (crew->n_threads < wanted && crew->n_threads < HELPERS_MAX &&
           os_thread_start("parallel", helper_main, crew, &ignored, &crew->threads[crew->n_threads]) == ST_OK) {
        crew->n_threads++;
    }
    for (uint32_t i = crew->n_busy; i < wanted && i < crew->room; i++) {
        cond_signal(&crew->work);
    }
}

void crew_run(Crew *crew, uint32_t helpers_max, uint32_t n_tasks, CrewTask *fn, void *arg)
{
    enum { HOST_POLL_US = 50 * 1000 };
    ASSERT(n_tasks > 0);
    Job job = {.fn = fn, .arg = arg, .work = watched_work_current(), .helpers_max = helpers_max, .n_tasks = n_tasks};
    const bool polls_host = host_may_poll(); /* helpers cannot do it in our place */
    cond_init(&job.ended);
    mutex_lock(&crew->mutex);
    Job **end = &crew->jobs;
    while (*end != NULL) {
        end = &(*end)->next;
    }
    *end = &job;
    call_helpers_locked(crew, &job);
    while (job.taken < n_tasks) {
        const uint32_t task = take_task_locked(crew, &job);
        mutex_unlock(&crew->mutex);
        guard_hold(); /* helpers use this frame, so only a guard of the task can contain a failed assertion */
        host_poll.crew_holds++;
        fn(arg, task, true);
        host_poll.crew_holds--;
        guard_release();
        mutex_lock(&crew->mutex);
    }
    while (job.running > 0) {
        if (!polls_host) {
            cond_wait(&job.ended, &crew->mutex);
        } else if (!cond_wait_for(&job.ended, &crew->mutex, HOST_POLL_US)) {
            mutex_unlock(&crew->mutex);
            host_poll.call(false);
            mutex_lock(&crew->mutex);
        }
    }
    mutex_unlock(&crew->mutex);
    cond_done(&job.ended);
}
