/*
 * exec/parallel/team.h: the workers of one pipeline. Private.
 *
 * The *leader* is the execution that the session drives. Each worker is an execution of its own, over the same plan, with
 * copies of the pipeline's operators that borrow the leader's hash tables. A *morsel* is a range of the source's pages.
 *
 * Invariants
 *  T1  Workers run only within team_run, while the leader does nothing else. Between runs the leader may use their operators.
 *  T2  A worker changes nothing but its own memory and the match marks of borrowed tables, which a second run sets again. So
 *      after any failure the leader can do the worker's part itself, and it then meets the error if there is a true one.
 */
#ifndef RDB_EXEC_PARALLEL_TEAM_H
#define RDB_EXEC_PARALLEL_TEAM_H

#include "base/guard.h"
#include "exec/exec_int.h"
#include "os/temp.h"

typedef struct Team Team;

typedef struct Worker {
    Team *team;
    uint32_t number;
    Exec *exec;
    Op *consumer; /* the copy of the operator above the pipeline; NULL = there is none */
    Op *top, *source;
    /* Private: */
    Ctx cx;
    Error err;
    Tally tally;
    RelationTally relations;
    GuardOwner guard;
    TempQuota quota;
    Arena scratch;
    Txn *reader;
    ScanRange range; /* of its morsel */
    bool is_at_start;
    Status status;
} Worker;

struct Team {
    Exec *leader;
    Op *top, *source; /* the leader's */
    uint32_t n_workers;
    Worker **workers;
    uint32_t n_morsels;
    /* Private: */
    uint32_t morsel_pages;
    uint32_t n_members;
    uint32_t *member_pages;
    uint32_t *first_morsel; /* by member, and n_morsels behind the last */
    SessionFacts facts;
    Arena arena;
    _Atomic uint32_t next_morsel;
    uint32_t end_morsel;
    _Atomic bool stops; /* no more morsels are to be begun */
    _Atomic bool failed;
};

/*
 * The leader's pipeline `top` stands paused at its source, with its hash tables built and in memory. Workers get copies of
 * the operators above it too, up to `consumer`, unless that is NULL. *out_team is NULL if the table is too small to share or memory is short.
 */
STATUS team_new(Op *top, Op *source, const Physical *consumer, Team **out_team);
/* Adds the workers' figures to those of EXPLAIN ANALYZE and of the relations if `counts`. NULL is allowed. */
void team_free(Team *t, bool counts);

typedef Status TeamTask(void *arg, Worker *w);
/*
 * Runs the task once for each worker. Returns only what the leader cannot repeat or go on from: an interrupt, or a failed
 * assertion. *out_complete is false if a task has failed in any other way (T2).
 */
STATUS team_run(Team *t, TeamTask *task, void *arg, bool *out_complete);

/* Offers the next team_run the morsels from the first one that no worker has begun, up to `end`. */
void team_offer(Team *t, uint32_t end);
/* For tasks. Morsels are given out in ascending order. False: there is none left, or the run is to stop. */
bool worker_begin_morsel(Worker *w, uint32_t *out_morsel);
/* The next output of the pipeline for that morsel; *out_chunk is NULL at its end. */
STATUS worker_next(Worker *w, Chunk **out_chunk);
/* No more morsels are begun in this run. */
void team_stop(Team *t);

/* The leader's own source goes on at this morsel, which may be n_morsels. */
void team_leave_rest(const Team *t, uint32_t morsel);

#endif
