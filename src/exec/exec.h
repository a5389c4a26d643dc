/*
 * exec/exec.h: running a physical plan: vectorized, resumable.
 *
 * Key idea: an operator is a small state machine over chunks. It is asked for output and answers what it has or needs next:
 *
 *   answer         meaning
 *   EXEC_OUTPUT    a chunk was produced; ask again
 *   EXEC_INPUT     give me the next chunk of a child (or say that there is none)
 *   EXEC_BLOCKED   waiting for something outside (COPY data): exec_feed, then ask again
 *   EXEC_DONE      no more output, now or ever; input is not wanted either
 *
 * Between two answers it holds no latch, no pin and no thread: its state is all there is, so an execution can stop after
 * any chunk (row limit, full output queue, waiting for COPY data) and go on later on another thread. Operators that collect (hash
 * build, aggregation, sort) keep to a budget of their own; past work_mem they spill to temporary files.
 *
 * Invariants
 *  Z1  A chunk given to an operator is valid until the operator answers EXEC_INPUT or is given the next one.
 *  Z2  No operator is entered by two threads at a time.
 */
#ifndef RDB_EXEC_EXEC_H
#define RDB_EXEC_EXEC_H

#include "os/file.h"
#include "plan/physical.h"

typedef enum ExecAnswer { EXEC_OUTPUT, EXEC_INPUT, EXEC_BLOCKED, EXEC_DONE } ExecAnswer;

/*
 * Who keeps foreign keys, and unique ones that may be violated for a while. Told of each row written to a table that has some or is referenced by some, once it is in all indexes; old_row or
 * new_row is NULL for an INSERT or DELETE. Rows are physical; columns of keys have their bytes, others may be overflow references.
 */
typedef struct ExecReferences {
    void *arg;
    Status (*changed)(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);
    /* The row leaves the partition `rel` for another one, whose writer tells of it as an INSERT. */
    Status (*moved)(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);
    /*
     * In a unique index that is not immediate, another row than the new one at `tid` may have its key: exec_check_repeated decides when its
     * constraint is due.
     */
    Status (*repeated)(void *arg, const CatRelation *rel, unsigned index, BTreeBytes key, Tid tid);
    /* A hint: `changed` is about to hear of these new rows. May be NULL. */
    Status (*expect)(void *arg, const CatRelation *rel, const HeapValue *const *new_rows, uint32_t n);
} ExecReferences;

/* The moment at which scans of the past read their tables (past.h). */
typedef struct ExecMoment {
    enum { MOMENT_NONE, MOMENT_TIME, MOMENT_POSITION } kind;
    int64_t value; /* a timestamptz, or an LSN */
} ExecMoment;

/* How far an execution may use other threads (parallel/README.md). */
typedef struct ExecParallel {
    struct Crew *crew;
    uint32_t helpers;           /* threads beside its own for one pipeline; 0 = none */
    uint32_t helpers_of_engine; /* for all executions together */
    double worker_cost;         /* the least work for each thread, in the planner's unit */
    bool forced;                /* whatever the costs are: for tests */
} ExecParallel;

/*
 * What an execution is given; copied. What it points to lives as long as the run. Parallel workers inherit every field, so
 * worker_env (parallel/team.c) must withhold a new one that only the session's thread may use.
 */
typedef struct ExecEnv {
    Ctx *cx;
    Txn *txn;           /* txn_statement has been called */
    bool records_reads; /* for SERIALIZABLE (txn/serial/serial.h) */
    IndexEfforts efforts; /* a cursor keeps those that it was opened with */
    const Registry *registry;
    const SessionFacts *facts;
    CatView
        *view; /* whose role must be allowed to read a table, or errors do not say what stands in it; NULL: they do */
    const CatColumnUse *uses; /* by the statement: what it gives a column, errors may say, too */
    uint32_t n_uses;
    const ExprParam *params; /* $1.. */
    uint32_t n_params;
    size_t work_mem_bytes;
    size_t work_mem_sure_bytes;          /* of those; more is taken only while memory is plentiful. 0 = all */
    uint32_t vector_size;                /* VECTOR_SIZE; 2 in hostile tests */
    uint32_t threshold_divisor;          /* base/testing/threshold.h */
    bool all_hashes_equal, spill_always; /* hostile tests */
    Vfs *vfs;                            /* for spill files, in directory "temp", which exists */
    struct TempQuota *temp_quota;        /* what they are charged to (os/temp.h); NULL = no limit */
    const ExecReferences *references;    /* NULL: none are kept */
    const struct ExecTriggers *triggers; /* write/row_hooks.h; NULL: none fire */
    const struct ExecCapture *capture;   /* write/capture_hooks.h; NULL: no change is recorded */
    uint64_t capture_serial;             /* differs when other tables may be captured; read after they were locked */
    struct RelationTally *tally;         /* base/observe/relation_tally.h; NULL = nobody counts */
    /*
     * WHERE CURRENT OF: the address of the row of `rel` that the cursor stands on, as it was read. Asked whenever a scan by it begins. NULL: there
     * are no cursors.
     */
    Status (*cursor_row)(void *arg, const char *cursor, const CatRelation *rel, Tid *out_tid);
    void *cursor_arg;
    /*
     * Asked when a scan meets a damaged page of a table, with the error in cx. True: the error is cleared, and the page
     * counts as empty. NULL: never.
     */
    bool (*skips_damaged)(void *arg, Ctx *cx);
    void *damaged_arg;
    /* A ForeignDescribe (plan/foreign/wrapper.h), for the tables that are written. */
    Status (*describe_foreign)(Ctx *cx, Arena *arena, const CatRelation *rel, Oid role, struct ForeignRelation *out);
    ExecParallel parallel;
    const struct Op *shared_pipeline; /* of a parallel worker: the top of the leader's. NULL = it is no worker */
    ExecMoment as_of;
    const struct ExecPast *past; /* NULL: no plan scans the past */
    uint32_t group;                  /* the Raft group of this engine, for ATTRIBUTE_CLUSTER_CTID */
    const struct ExecRemote *remote; /* shard/remote.h; NULL: no plan runs fragments */
    const struct ExecInputs *inputs; /* of a fragment: the rows that its coordinator has sent; otherwise NULL */
} ExecEnv;

/* The address of a foreign table's row (foreign/foreign.h) has this bit, which no space of pages has. */
#define TID_FOREIGN_BIT (UINT64_C(1) << 63)
static inline bool tid_is_foreign(Tid tid)
{
    return (tid.v & TID_FOREIGN_BIT) != 0;
}

typedef struct Exec Exec;
STATUS exec_start(const ExecEnv *env, PhysicalPlan *plan, Exec **out_exec); /* holds the plan */
/* How many rows will be taken for now, of this and the next chunks together: no more are locked by FOR UPDATE. UINT32_MAX = all. */
void exec_want(Exec *e, uint32_t rows);
/* Before exec_next, if the session may have changed its settings since the last: `serial` differs when it has. */
void exec_follow_settings(Exec *e, uint64_t serial);
/* The next chunk of output rows (valid until the next call; its first plan->output.n columns are the client's), or none. */
STATUS exec_next(Exec *e, Chunk **out_chunk, ExecAnswer *out_answer);
/*
 * Lets exec_next answer EXEC_BLOCKED once the execution has done this much more work, in the planner's unit. exec_end_work_limit lifts
 * the limit, and returns the work done under it. The execution can then go on. The plan must have no PHYSICAL_INPUT of COPY.
 */
void exec_limit_work(Exec *e, double work_max);
double exec_end_work_limit(Exec *e);
/* Returns whether exec_next has failed under a limit on its work. It then fails again with the same error. */
bool exec_has_failed(const Exec *e);
/* After EXEC_BLOCKED: rows for PHYSICAL_INPUT, valid until the next EXEC_BLOCKED; NULL = that was all. */
void exec_feed(Exec *e, const Chunk *rows);
/* Rows changed by the INSERT, UPDATE or DELETE at the top so far. */
uint64_t exec_rows_changed(const Exec *e);
/* Which row of the last chunk fed the INSERT at the top has failed at, after it inserted n of them. UINT64_MAX: none. */
uint64_t exec_row_fed(const Exec *e, uint64_t n);
void exec_free(Exec *e); /* at any point; NULL is allowed */
/*
 * A statement that is run often need not make its operators each time. exec_rest ends a run that has not failed, wherever it stands, before its
 * transaction does; false: it is not one of those that can be used again, or holds much memory: exec_free it. exec_again begins another run of the
 * same plan; false: it was made for other settings.
 */
MUST_CHECK bool exec_rest(Exec *e);
MUST_CHECK bool exec_again(Exec *e, const ExecEnv *env);

/*
 * Rows that outlive their execution, in memory up to env->work_mem_bytes, then in a file. Charged to env->cx->budget; of `env`, only cx and
 * vfs must live as long. First all rows are added, then they are read, in any order.
 */
typedef struct ExecKept ExecKept;
STATUS exec_kept_new(const ExecEnv *env, const ValueType *types, uint32_t n_columns, ExecKept **out_kept);
/* n selected rows of a chunk, from the one number `skip` on. */
STATUS exec_kept_add(ExecKept *k, const Chunk *from, uint32_t skip, uint32_t n);
uint64_t exec_kept_count(const ExecKept *k); /* NULL: 0 */
/* A chunk without a selection, valid until the next call, in which row number `row` (from 0) is at *out_at. */
STATUS exec_kept_read(ExecKept *k, uint64_t row, const Chunk **out_chunk, uint32_t *out_at);
void exec_kept_free(ExecKept *k); /* NULL is allowed */

/* Pages that were asked for, bytes of temporary files, what was logged. */
typedef struct ExecPages {
    uint64_t hit, read, temp_read_bytes, temp_written_bytes, wal_records, wal_bytes;
} ExecPages;
/* What a session has counted so far, without temporary files; nothing when it does not count. */
ExecPages exec_pages(const Ctx *cx);

/* EXPLAIN (ANALYZE): per node of the plan, with those below it; times and pages are only taken when asked for before the first exec_next. */
typedef struct ExecNodeStats {
    uint64_t rows, loops, spilled_bytes;
    uint64_t rows_removed;               /* by a filter, or by a join's condition beside its keys */
    uint64_t rows_rejected;              /* by the predicates that a scan tests on its pages */
    uint64_t rows_failed_recheck;        /* of a scan, whose index or page has left them undecided */
    uint64_t merged[LOGICAL_DELETE + 1]; /* MERGE: rows changed, by the kind of action */
    uint64_t parts_read;                 /* of a source's parts, those that its predicates did not rule out */
    uint64_t lookups;                    /* loops that a scan has answered from its own hash index */
    uint64_t cache_hits, cache_misses;   /* runs that memoization has saved, or has failed to (repeat/memo.h) */
    uint64_t hashed, sorted, swapped;    /* how often a join has changed its method (join/README.md) */
    uint64_t switched;                   /* how often a switch has taken the rows of its fallback (switch/README.md) */
    uint32_t workers;                    /* of the source of a parallel pipeline, beside the leader */
    uint32_t runtime_filters;            /* the most that a scan has tested on its pages at a time */
    int64_t startup_us, total_us;
    ExecPages pages;
} ExecNodeStats;
void exec_take_times(Exec *e);
void exec_take_pages(Exec *e);
const ExecNodeStats *exec_node_stats(const Exec *e, uint32_t node);

#endif
