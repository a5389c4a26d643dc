/*
 * exec/parallel/team.h: the workers of one pipeline. Private.
 *
 * The *leader* is the execution that the session drives. Each worker is an execution of its own, over the same plan,
 * with copies of the pipeline's operators that borrow the leader's hash tables. A *morsel* is a range of the source's
 * pages.
 *
 * Invariants
 *  T1  Workers run only within team_run, while the leader does nothing else. Between runs the leader may use their
 *      operators.
 *  T2  A worker changes nothing but its own memory and the match marks of borrowed tables, which a second run sets
 *      again. So after any failure the leader can do the worker's part itself, and it then meets the error if there is
 *      a true one.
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
 * Creates the workers for the leader's pipeline from `source` to `top`. The pipeline must be paused at its source, with
 * its hash tables built and in memory. Unless `consumer` is NULL, workers also get copies of the operators above `top`,
 * up to that node. *out_team is NULL if the table is too small to share or memory is short.
 */
STATUS team_new(Op *top, Op *source, const Physical *consumer, Team **out_team);
/*
 * Frees the team, which may be NULL. If `counts` is true, it first adds the workers' statistics to those of EXPLAIN
 * ANALYZE and of the relations.
 */
void team_free(Team *t, bool counts);

typedef Status TeamTask(void *arg, Worker *w);
/*
 * Runs `task` once for each worker, in parallel, and waits for all. It fails only for an interrupt or a failed
 * assertion. If a task fails in any other way, *out_complete is false, and the leader must do the work itself (T2).
 */
STATUS team_run(Team *t, TeamTask *task, void *arg, bool *out_complete);

/*
 * Makes morsels available to the next team_run: from the first one that no worker has begun, up to but not including
 * `end`.
 */
void team_offer(Team *t, uint32_t end);
/*
 * Claims the next morsel for the worker's task. Morsels are claimed in ascending order. Returns false if none is left
 * or the worker is to stop.
 */
bool worker_begin_morsel(Worker *w, uint32_t *out_morsel);
/*
 * Returns the pipeline's next chunk for the worker's current morsel, or NULL at its end. Returns ST_RETRY if another
 * worker has failed.
 */
STATUS worker_next(Worker *w, Chunk **out_chunk);
/* Prevents workers from claiming further morsels in this run. */
void team_stop(Team *t);

/* Makes the leader's own scan continue at `morsel`. With n_morsels, it has nothing left to read. */
void team_leave_rest(const Team *t, uint32_t morsel);

#endif
