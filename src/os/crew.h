/*
 * os/crew.h: threads that help others with work that comes in independent tasks.
 *
 * Key idea: the caller of crew_run takes tasks too, and waits only for those that a helper has begun. So a job finishes
 * also when no helper is free or none can be started, and all jobs of an engine together never have more helpers than
 * one limit.
 */
#ifndef RDB_OS_CREW_H
#define RDB_OS_CREW_H

#include "os/thread.h"

typedef struct Crew Crew;

/* Starts no thread: helpers are made when a job first wants them, and then stay. */
STATUS crew_new(Budget *budget, Error *err, Crew **out_crew);
/* Stops the helpers and frees the crew, which may be NULL. No job may be running. */
void crew_free(Crew *crew);

/* `by_caller`: it runs on the thread that called crew_run. */
typedef void CrewTask(void *arg, uint32_t task, bool by_caller);

/*
 * Runs fn for each of n_tasks tasks, and returns when all have ended. A helper joins only while fewer than
 * `helpers_max` work for any job. Task 0 is always the caller's. What the tasks wrote is visible to the caller
 * afterwards, and to the tasks of its next job.
 */
void crew_run(Crew *crew, uint32_t helpers_max, uint32_t n_tasks, CrewTask *fn, void *arg);

/*
 * Limits the helpers that work at one time to `room`, because the other processors are needed elsewhere. The limit is
 * UINT32_MAX at first. Helpers that have begun go on, unless their tasks ask crew_is_crowded.
 */
void crew_set_room(Crew *crew, uint32_t room);
/*
 * Returns whether more helpers work than crew_set_room allows. A task that can leave its rest to task 0 should then do
 * so. It takes no lock.
 */
bool crew_is_crowded(const Crew *crew);

#endif
