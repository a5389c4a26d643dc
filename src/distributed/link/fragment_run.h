/*
 * distributed/link/fragment_run.h: a fragment's plans and executions in the group that has its rows: in a participant, or in the
 * coordinator itself. The caller provides the transaction's view.
 */
#ifndef RDB_DISTRIBUTED_LINK_FRAGMENT_RUN_H
#define RDB_DISTRIBUTED_LINK_FRAGMENT_RUN_H

#include "distributed/link/shard_locks.h"
#include "exec/shard/remote.h"
#include "session/core.h"

/* ---- plans (fragment_plans.c) ---- */

/* Slot 0 is for fragments that are too long to be kept. */
enum { FRAGMENT_SLOTS = 128, FRAGMENT_KEPT_BYTES = 32 * 1024 };

/* Which fragments a session has in its slots. The coordinator decides that, also for its participants. */
typedef struct FragmentSlots {
    struct {
        uint64_t hash, used;
        size_t len;
    } v[FRAGMENT_SLOTS];
    uint64_t clock;
} FragmentSlots;
/*
 * Returns the fragment's slot. *out_is_new: the fragment was not in that slot yet, and the caller must store it there.
 */
uint32_t fragment_slot(const Session *s, FragmentSlots *slots, const Fragment *f, bool *out_is_new);

typedef struct FragmentPlans {
    struct StoredFragment {
        char *bytes; /* NULL: the slot is empty */
        size_t len;
        Plan *plan; /* NULL = none yet */
    } v[FRAGMENT_SLOTS];
} FragmentPlans;
STATUS fragment_store(Session *s, FragmentPlans *plans, uint32_t slot, Str bytes);
/* A plan that is good now, with its relations and `shards` locked. The caller releases it with plan_drop. */
STATUS fragment_plan(Session *s, FragmentPlans *plans, uint32_t slot, const ShardUse *shards, Plan **out_plan);
/* The same for the statement of a callback, which is cut as any other. Its shards are locked when it begins. */
STATUS fragment_plan_whole(Session *s, FragmentPlans *plans, uint32_t slot, Plan **out_plan);
void fragment_plans_done(Session *s, FragmentPlans *plans);

/* When the shard map of a statement's tables changed last. */
Ts fragment_valid_from(const LogicalStatement *l);
/* Records 40001: the statement would miss rows that have moved. */
Status fragment_refuse_moved(Session *s);

/* ---- executions (fragment_run.c) ---- */

typedef struct FragmentRows {
    FragmentInput input;
    ExecKept *fed;     /* for the next execution */
    ExecKept *reading; /* of this one */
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
    PhysicalPlan *special;           /* made for this execution; NULL: it runs that of `plan` */
    ExprParam *params;
    Exec *exec;       /* NULL after its end */
    ExecKept *result; /* of a change */
    uint64_t result_at, changed, failed_row;
    uint64_t read_before; /* input rows that an execution which has rested had counted already */
} FragmentRun;

void fragment_run_init(FragmentRun *r, Session *s);
void fragment_run_done(FragmentRun *r);
/* Makes `inputs`, whose `input` the caller then fills in. */
STATUS fragment_run_inputs(FragmentRun *r, uint32_t n);
STATUS fragment_run_feed(FragmentRun *r, uint32_t input, const Chunk *rows);
/* Ends the last execution, and makes room for the `params` of the next. Takes over the reference to `plan`, which may be NULL. */
STATUS fragment_run_prepare(FragmentRun *r, Plan *plan, const LogicalStatement *logical);
STATUS fragment_run_begin(FragmentRun *r);
/* Runs a change to its end, and keeps its rows. Does nothing for a query, or a second time. */
STATUS fragment_run_change(FragmentRun *r);
/* As ExecRemote.next, but in fragment_run_types, and perhaps with further columns. */
STATUS fragment_run_next(FragmentRun *r, uint32_t wanted, const Chunk **out_chunk);
const ValueType *fragment_run_types(const FragmentRun *r);

#endif
