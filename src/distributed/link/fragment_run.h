/*
 * distributed/link/fragment_run.h: planning and executing a fragment in the group that has its rows, either in a
 * participant or in the coordinator itself. The caller provides the transaction's view.
 */
#ifndef RDB_DISTRIBUTED_LINK_FRAGMENT_RUN_H
#define RDB_DISTRIBUTED_LINK_FRAGMENT_RUN_H

#include "distributed/link/shard_locks.h"
#include "exec/shard/remote.h"
#include "session/core.h"

/* ---- plans (fragment_plans.c) ---- */

/* Slot 0 is for fragments that are too long to be cached. */
enum { FRAGMENT_SLOTS = 128, FRAGMENT_KEPT_BYTES = 32 * 1024 };

/*
 * Records which fragments a session has cached in its slots. The coordinator decides that, also for its participants.
 */
typedef struct FragmentSlots {
    struct {
        uint64_t hash, used;
        size_t len;
    } v[FRAGMENT_SLOTS];
    uint64_t clock;
} FragmentSlots;

/*
 * Returns the cache slot for a fragment: the one that has it, or else the least recently used one, or 0 if the fragment
 * is too long. *out_is_new is true if the fragment was not in that slot yet; the caller must then store it there.
 */
uint32_t fragment_slot(const Session *s, FragmentSlots *slots, const Fragment *f, bool *out_is_new);

typedef struct FragmentPlans {
    struct StoredFragment {
        char *bytes; /* NULL: the slot is empty */
        size_t len;
        Plan *plan; /* NULL = none yet */
    } v[FRAGMENT_SLOTS];
} FragmentPlans;

/* Stores a copy of a serialized fragment in `slot`, and drops the fragment and the plan that were there. */
STATUS fragment_store(Session *s, FragmentPlans *plans, uint32_t slot, Str bytes);

/*
 * Returns a valid plan for the fragment stored in `slot`, with its relations and `shards` locked. It plans again if the
 * cached plan is stale. The caller releases the plan with plan_drop.
 */
STATUS fragment_plan(Session *s, FragmentPlans *plans, uint32_t slot, const ShardUse *shards, Plan **out_plan);

/*
 * Returns a valid plan for the statement of a callback that is stored in `slot`. Unlike a fragment, that statement is
 * split into fragments as any other, and its shards are locked only when it begins. The caller releases the plan with
 * plan_drop.
 */
STATUS fragment_plan_whole(Session *s, FragmentPlans *plans, uint32_t slot, Plan **out_plan);

/* Frees the fragments and plans of all slots, which stay usable. */
void fragment_plans_done(Session *s, FragmentPlans *plans);

/*
 * Returns the timestamp of the latest change to the shard map of any distributed table of the statement, or 0 if it has
 * no such table.
 */
Ts fragment_valid_from(const LogicalStatement *l);

/*
 * Reports and returns the serialization failure (40001) of a statement that would miss rows because shards have moved.
 */
Status fragment_refuse_moved(Session *s);

/* ---- executions (fragment_run.c) ---- */

typedef struct FragmentRows {
    FragmentInput input;
    ExecKept *fed;     /* the rows for the next execution */
    ExecKept *reading; /* the rows of the current execution */
} FragmentRows;

typedef struct FragmentRun {
    Session *session;
    Arena arena; /* of the inputs */
    FragmentRows *inputs;
    uint32_t n_inputs;
    ExecInputs hooks;
    /* Of one execution: */
    Arena scratch;
    const LogicalStatement *logical; /* NULL: there is none */
    Plan *plan;                      /* NULL: `logical` belongs to the caller */
    PhysicalPlan *special;           /* planned for this execution alone; NULL: it runs `plan` */
    ExprParam *params;
    Exec *exec;       /* NULL after its end */
    ExecKept *result; /* the rows that a data-modifying fragment returns */
    uint64_t result_at, changed, failed_row;
    uint64_t read_before; /* input rows that a cached executor had counted before this execution */
} FragmentRun;

/* Initializes a run without inputs and without an execution. It allocates nothing yet. */
void fragment_run_init(FragmentRun *r, Session *s);

/* Ends the run's execution, if it has one, and frees its memory. */
void fragment_run_done(FragmentRun *r);

/* Allocates `n` entries of r->inputs. The caller then fills in the `input` of each. */
STATUS fragment_run_inputs(FragmentRun *r, uint32_t n);

/* Appends a copy of `rows` to input number `input`, for the next execution to read. */
STATUS fragment_run_feed(FragmentRun *r, uint32_t input, const Chunk *rows);

/*
 * Ends the previous execution and prepares the next: the rows fed so far become its input, and r->params is allocated
 * for the caller to fill in. It takes over the reference to `plan`, which may be NULL.
 */
STATUS fragment_run_prepare(FragmentRun *r, Plan *plan, const LogicalStatement *logical);

/*
 * Starts the executor for the prepared execution, with r->params. If the cached plan cannot be used, it first plans the
 * fragment for this execution alone.
 */
STATUS fragment_run_begin(FragmentRun *r);

/*
 * Runs a data-modifying fragment to its end, and buffers the rows that it returns. It does nothing for a query, or when
 * it is called a second time.
 */
STATUS fragment_run_change(FragmentRun *r);

/*
 * Returns the next chunk of result rows, or NULL at the end. A data-modifying fragment runs to its end first. `wanted`
 * is as for ExecRemote.next. The chunk has the types of fragment_run_types, and may have extra columns.
 */
STATUS fragment_run_next(FragmentRun *r, uint32_t wanted, const Chunk **out_chunk);

/* Returns the column types of the chunks that fragment_run_next returns for the current execution. */
const ValueType *fragment_run_types(const FragmentRun *r);

#endif
