/*
 * exec/exec_int.h: operators from inside. Private.
 *
 * An operator is an Op with the functions of its OpClass. exec.c makes one for each node of the plan, children first, and drives
 * them: op_next asks for output; when the operator answers EXEC_INPUT, it is given the next chunk of child op->wants.
 *
 *     Status step(Op *op, const Chunk *in, ExecAnswer *out_answer)
 *
 * `in` is the chunk that was asked for; NULL when none was asked for, or when that child has no more (op->ended[child] is set then,
 * and the child is not to be asked again before op_restart). Rows are chunk_rows(in) many, selected by in->sel. With EXEC_OUTPUT
 * the operator has set op->out, which stays valid until its next step. `in` stays valid until the step that answers EXEC_INPUT for the
 * same child: an operator may answer EXEC_OUTPUT several times on one input. When it is asked again without new input, `in` is NULL.
 *
 * Memory: op_arena(op) lives as long as the operator (states, vectors); what a collecting operator keeps for one run hangs on an
 * arena or budget of its own, under op->budget, and is freed by restart and end.
 */
#ifndef RDB_EXEC_EXEC_INT_H
#define RDB_EXEC_EXEC_INT_H

#include "base/observe/relation_tally.h"
#include "base/testing/threshold.h"
#include "exec/exec.h"
#include "expr/long_ref.h"
#include "txn/serial/serial.h"

typedef struct Op Op;

typedef struct OpClass {
    size_t state_bytes; /* of op->state, zeroed */
    /* Once, after the children; NULL = nothing to prepare. */
    Status (*open)(Op *op);
    Status (*step)(Op *op, const Chunk *in, ExecAnswer *out_answer);
    /* Back to the start, with other exec parameters perhaps; children have been restarted already. NULL = no state between rows. */
    Status (*restart)(Op *op);
    /*
     * The run is over, and another may follow in another transaction: back to the start, with nothing kept of what was read. false, or NULL: there
     * is more to it than that, and the execution is freed.
     */
    bool (*renew)(Op *op);
    /*
     * On a parallel worker's copy of the operator: takes rows of the next input out of its selection that `leader` would not give
     * out, as far as that is cheap to tell. The worker's inputs come in their order. NULL = it cannot tell.
     */
    Status (*narrow)(Op *copy, const Op *leader, Chunk *io_input);
    void (*end)(Op *op); /* also after a failed open; NULL = nothing to free */
} OpClass;

/* A part of what a scan reads. A scan of one table has one member. `end_page` counts in the last member. */
typedef struct ScanRange {
    uint32_t first_member, end_member;
    uint32_t first_page, end_page;
} ScanRange;

struct Op {
    Exec *exec;
    const Physical *node;
    const OpClass *class;
    void *state;
    Arena *arena; /* see op_arena; NULL = the execution's */
    Op *child[2];
    bool ended[2];
    uint8_t wants;     /* child whose chunk EXEC_INPUT asks for */
    uint32_t capacity; /* most rows of a chunk it gives: env->vector_size, unless `open` lowers it */
    /*
     * How many more rows those above will take before they do something else; UINT32_MAX = no telling. Set by who asks, before each
     * time. More rows may be given; what has effects (row locks, volatile functions) must not have them for more.
     */
    uint32_t wanted;
    Chunk *out;
    ExecNodeStats stats;
    struct ExecAgain *again; /* again.c */
    struct WriteTarget *target; /* it writes to one partition or child for `parent` (route/route.h); NULL = no */
    bool skips_filter; /* a SEQ_SCAN that is to give the rows for any values of parameters (repeat/keyed_scan.h) */
    bool is_sampled;   /* a SEQ_SCAN or MEMBER_SCAN that is to read in random order (scan/random_order.h) */
    const struct RuntimeLink *runtime_links; /* of a scan: the filters of operators above it (runtime/filter.h) */
    uint32_t n_unread; /* without a parent: so many last columns of its chunks may keep references to long values */
    bool may_pause; /* op_next of this root answers EXEC_BLOCKED at the end of a turn, and continues at the next call (switch/meter.h) */
    /* Of a parallel pipeline: */
    bool pauses;     /* a source that answers EXEC_BLOCKED when it has started */
    bool has_range;  /* a source that is to go on with `range` */
    ScanRange range;
    /* The driver's own: */
    Op *parent;
    struct Outlet *outlet;      /* long_values/outlet.h; NULL: not needed so far */
    uint32_t n_sliced;          /* rows of `out` that the outlet has given, if others are left; otherwise 0 */
    Op *remains;                /* of a root that op_tree_in has made again: what kept its statistics meanwhile */
    Error *failure;             /* of the root of a subplan or WITH query that can run no more; NULL = none */
    struct OrderKey *last_keys; /* order_check.h; NULL: the order is not checked */
    uint32_t number; /* in exec->order, where a subtree is a run that ends with its root: first..number */
    uint32_t first;
    bool waiting;  /* has answered EXEC_INPUT and not got it yet */
    bool started;  /* has been asked since the last restart */
    bool answered; /* has given output or ended since then */
    bool done;     /* has answered EXEC_DONE */
    float row_work; /* of a row that it handles (switch/meter.h); 0: not needed so far */
    int64_t asked_us;
    ExecPages asked_pages;
};

/* Rows that scans are to give instead of their tables', while a changed row is looked at again (READ COMMITTED). */
typedef struct ExecPinned {
    uint32_t range; /* LogicalScan.range of the table; UINT32_MAX: it is none */
    TxnTable *table;
    Tid tid;      /* its newest version is read, by txn_fetch_newest; TID_NONE: the scan gives nothing */
    Tid first;    /* of a row to lock: its address under the snapshot */
    bool stays;   /* it has not changed, or is a partner: the version that the snapshot sees is read */
    TxnSeen seen; /* result: what was seen */
    bool hides_ctid; /* a row that has changed gets a ctid that no row has, in the same page (again.c) */
    bool gave_ctid;  /* result: it got such a one */
    const PhysicalPartner *partner; /* NULL: a table that is changed or locked */
    const Chunk *joined; /* a partner that is no table has its values in row `number` of this; NULL: it gives nothing */
    uint32_t number;
    struct ExecPinned *next; /* another FROM item; NULL = none */
} ExecPinned;

struct Exec {
    const ExecEnv *env; /* own_env */
    ExecEnv own_env;
    uint32_t leaf_capacity; /* of the scans that are being made for a partition; 0 = env->vector_size */
    Arena *ops_arena;       /* of the operators that op_tree_in is making; NULL = `arena` */
    uint32_t n_full_chunks; /* that operators have given in this run, of SHORT_VECTOR_ROWS or more */
    Ctx *cx;
    RelationTally *tally; /* env->tally, of which it is a user */
    PhysicalPlan *plan;
    Budget budget; /* of everything below, under cx->budget */
    Arena arena;
    Op *root;
    Op **ops;   /* by node number; NULL: a subplan or WITH query that nobody has needed yet */
    Op **order; /* as they were made: children first */
    uint32_t n_ops;
    ExprParam *exec; /* exec parameters, by number */
    ExprEnv expr;    /* facts, params, exec, subplans: for all expression states */
    LongCache long_values;
    const struct UsedColumns *used_columns; /* of this run's result; NULL = all */
    struct ExecSubplan *subplans;
    struct ExecCte *ctes;
    struct ForeignPlaces *foreign_places; /* foreign/foreign.h; NULL = none so far */
    ExecPinned *pinned; /* NULL = none */
    struct Exec *first; /* of a second look at a row: the execution that looked first */
    bool knows_ctid_use, shows_ctids; /* scan/ctids.c; the second is set if the first is */
    uint32_t n_ctid_aliases;          /* ctid_alias_count when this run began */
    /* Rows from exec_feed that nobody has taken yet; after the last ones fed_all. */
    const Chunk *fed;
    bool fed_all;
    uint64_t rows_changed;
    Ts filled_at; /* the latest of the statement's tables */
    uint64_t temp_read_bytes, temp_written_bytes;
    bool take_times, take_pages;
    double turn_end; /* while a plan of a switch has its turn: the work at which that ends; otherwise 0 (switch/meter.h) */
    double work_max, work_done; /* of exec_limit_work; 0, 0 = no limit */
    double work; /* counted so far, apart from pages */
    ExecNodeStats *workers_stats; /* by node, of operators that only parallel workers have made; NULL = none */
    /* Of a parallel worker on trial (gather.c): it fails where it needs a subplan's value that the leader has not computed. */
    bool is_on_trial;
    const PhysicalSubplan *lacks; /* that subplan; NULL = none */
};

/* An execution of a part of the plan on its own; pins NULL = none. */
STATUS exec_start_at(const ExecEnv *env, PhysicalPlan *plan, const Physical *root, ExecPinned *pins, Exec **out_exec);

/* May its chunks hold references, or very long strings? Relaxed: see exec_note_long_values in long_values/outlet.c. */
static inline bool exec_met_long_values(const Exec *e)
{
    return UNLIKELY(atomic_load_explicit(&e->plan->met_long_values, memory_order_relaxed));
}

/* The arena for what the operator keeps until its end. One that can be part of a member's scan must use no other. */
static inline Arena *op_arena(const Op *op)
{
    return op->arena != NULL ? op->arena : &op->exec->arena;
}

/* A size from which the operator works in another way. */
static inline uint32_t op_threshold(const Op *op, uint32_t size)
{
    return threshold_scaled(op->exec->env->threshold_divisor, size);
}

/* As in PostgreSQL, system catalogs and temporary tables take no part in SERIALIZABLE. */
static inline bool exec_records_reads(const ExecEnv *env, const CatRelation *rel)
{
    return UNLIKELY(env->records_reads) && rel->oid >= OID_FIRST_NORMAL && rel->persistence != 't';
}

/* In a parallel worker: the leader's hash join for this node, if the worker borrows its table. Otherwise NULL. */
static inline const Op *exec_lender(const Exec *e, const Physical *node)
{
    const Op *op = e->env->shared_pipeline;
    while (op != NULL && op->node != node) {
        op = op->child[0];
    }
    return op != NULL && node->kind == PHYSICAL_HASH_JOIN ? op : NULL;
}
/* Adds what parallel workers did to the figures of a node. */
void exec_add_stats(Exec *e, uint32_t node, const ExecNodeStats *stats);

/* ---- for operators ---- */

/* For a SEQ_SCAN or MEMBER_SCAN that has given no row since its start: it reads only this range, until it is restarted. */
static inline void op_scan_range(Op *source, ScanRange range)
{
    source->range = range;
    source->has_range = true;
}
/* Makes the scan at the bottom of `op`, which has not started, read in random order. */
static inline void op_mark_sampled(Op *op)
{
    while (op->child[0] != NULL) {
        op = op->child[0];
    }
    op->is_sampled = true;
}
/* The members that a started MEMBER_SCAN is going to read. */
uint32_t member_scan_count(const Op *op);
const Physical *member_scan_node(const Op *op, uint32_t member);

/* For an operator that gives any number of rows for one of its child's: as long as few are wanted, the child is to go row by row. */
static inline uint32_t op_wanted_of_child(const Op *op)
{
    return op->wanted == UINT32_MAX ? UINT32_MAX : 1;
}

/* The operator's next chunk; what the driver does, and what operators do that run a child on their own (nested loop). */
STATUS op_next(Op *op, Chunk **out_chunk, ExecAnswer *out_answer);
/*
 * op_next for the root of a subplan or WITH query. The statement may outlive a row's error in there, but the operators do not: from then
 * on this and op_restart answer the same error.
 */
STATUS op_next_of_query(Op *root, Chunk **out_chunk, ExecAnswer *out_answer);
/* The subtree starts anew; exec parameters may have changed. What was never asked is left alone. */
STATUS op_restart(Op *op);
/* OpClass.renew of those whose restart does just that. */
bool op_renew_by_restart(Op *op);
/* Makes the operators of a tree that exec_start does not make: subplans and WITH queries, when they are first needed. */
STATUS op_tree(Exec *e, const Physical *root, Op **out_op);
STATUS op_tree_serial(Exec *e, const Physical *root, Op **out_op); /* without parallel workers */
STATUS op_tree_plain(Exec *e, const Physical *root, Op **out_op); /* with one operator for each node, and no other */
/*
 * op_arena.c. op_tree_in makes a tree in `arena` (NULL: the execution's), also one that op_tree_free has freed before.
 * That ends the operators of a tree of n_nodes nodes, after which their arena may be reset.
 */
STATUS op_tree_in(Exec *e, Arena *arena, const Physical *root, Op **out_op);
STATUS op_tree_free(Op *root, uint32_t n_nodes);
void exec_swap_arena(Exec *e, Arena *other);

/* An output chunk of the node's types in the operator's arena, of op->capacity rows. `end` calls chunk_done (NULL: nothing). */
STATUS op_new_chunk(Op *op, const ValueType *types, uint32_t n, Chunk **out_chunk);
/* A chunk whose columns have no memory of their own: they look at other vectors (vec_ref). Needs no chunk_done. */
STATUS op_new_view(Op *op, const ValueType *types, uint32_t n, Chunk **out_chunk);

/*
 * An expression state that restart refreshes by itself (expr_params_changed). `e->n` 0: *out_state is NULL. `exec_exprs` evaluates: values[i]
 * for each expression over the rows of `in` (NULL: one row, of nothing).
 */
typedef struct OpExprs {
    const PhysicalExprs *exprs;
    ExprState *state;
    const Vector **values;
    const Exec *exec;
    bool in_turn; /* PhysicalExprs.in_turn */
    bool is_paced; /* it is not evaluated for more rows than are wanted: it is volatile, or runs a routine or a subquery for each */
    bool is_volatile;
    uint32_t subplans_first, subplans_end; /* if so: the numbers of their subplans */
} OpExprs;
STATUS op_exprs_open(Op *op, const PhysicalExprs *e, uint32_t capacity, OpExprs *out);
STATUS op_exprs_eval(OpExprs *x, const Chunk *in, const uint16_t *sel, uint32_t n);
/*
 * The same for the first rows only, *io_n of them, when a later one fails: they are to be given out, and the error is met when more is
 * asked for, which may never be. So the rows behind them must be evaluated next. `op_exprs_filter` sets out_sel (not sel) to the rows
 * for which the condition is true. `op_exprs_project` also stops at the end of a slice (long_values/computed.h).
 */
STATUS op_exprs_project(OpExprs *x, const Chunk *in, const uint16_t *sel, uint32_t *io_n);
STATUS op_exprs_filter(OpExprs *x, const Chunk *in, const uint16_t *sel, uint32_t *io_n, uint16_t *out_sel,
                       uint32_t *out_passed);
/* Expression i alone, which follows i - 1, for the same rows or the first of them. */
STATUS op_exprs_eval_one(OpExprs *x, uint32_t i, const Chunk *in, const uint16_t *sel, uint32_t n);
/* Makes *out_rest the rows of `in`, which it may be, from the `first` on. `sel` is for its selection. */
void chunk_rest(const Chunk *in, uint32_t first, uint16_t *sel, Chunk *out_rest);
void op_exprs_restart(OpExprs *x); /* to be called by the operator's restart */
void op_exprs_end(OpExprs *x);

/* Evaluates one expression over nothing to a value; strings live as long as the state's next evaluation. */
STATUS op_exprs_value(OpExprs *x, uint32_t i, ExprValue *out_value, bool *out_is_null);

/* ---- one collection of rows for all that keep rows (rows.c) ----
 *
 * Rows in columns, in memory up to a limit, then in a file; written once, read any number of times from the start.
 */
typedef struct RowStore RowStore;
STATUS rows_new(Op *op, const ValueType *types, uint32_t n_columns, size_t memory_bytes, RowStore **out_rows);
STATUS rows_add(RowStore *r, const Chunk *in); /* the selected rows */
typedef struct RowReader {
    RowStore *rows;
    uint64_t at;
    Chunk *out;
    void *page; /* private */
} RowReader;
STATUS rows_read_begin(RowStore *r, RowReader *out_reader);
/* The next rows, valid until the next call; *out_chunk NULL at the end. */
STATUS rows_read(RowReader *r, Chunk **out_chunk);
void rows_read_end(RowReader *r);
uint64_t rows_count(const RowStore *r);
void rows_clear(RowStore *r);
void rows_free(RowStore *r); /* NULL is allowed */

/* ---- temporary files (spill.c) ---- */
typedef struct SpillFile SpillFile;
STATUS spill_create(Op *op, SpillFile **out_file);
STATUS spill_write(SpillFile *f, const void *p, size_t bytes); /* appends; buffered */
STATUS spill_flush(SpillFile *f);
STATUS spill_read(SpillFile *f, uint64_t at, void *p, size_t bytes);
uint64_t spill_bytes(const SpillFile *f);
void spill_free(SpillFile *f); /* removes the file; NULL is allowed */

/* ---- changing tables (write.h) and looking again ---- */

/*
 * READ COMMITTED: a row of a FROM item was changed by another transaction: is it still one that op's child delivers? Runs the
 * child's plan anew with the scans of the pinned FROM items giving only their rows' newest versions. *out_row NULL: no; otherwise a chunk
 * of one row of the child's columns, valid until the next call, and pins' `seen` are for the next try. What it needs is kept for the next
 * time: contended rows get here often. The row is locked by now. Its partners are those of row `number` of `joined`, the child's chunk.
 */
STATUS exec_look_again(Op *op, ExecPinned *pins, const Chunk *joined, uint32_t number, Chunk **out_row);
/* An array of linked pins: n_tables for the caller to fill in, then those of the partners. */
STATUS exec_pins_new(Op *op, uint32_t n_tables, const PhysicalPartners *partners, ExecPinned **out_pins);
/* The pin that stands in for this node and all below it; NULL = none. */
const ExecPinned *exec_pin_of(const Exec *e, const Physical *node);
void exec_look_end(Op *op); /* by the `end` of those who have called it */

/* ---- subplans (subplan.c) ---- */

/* ExprEnv.subplan; `arg` is the Exec. */
Status exec_subplan(void *arg, uint32_t number, const Vector *const *inputs, const uint16_t *sel, uint32_t n,
                    Vector *out, uint32_t *out_row);
Status exec_subplan_is_false(void *arg, uint32_t number, bool *out_is_false); /* ExprEnv.subplan_is_false */
/* Is its answer one value for the whole execution? Parallel workers take such an answer from the leader, if that has it. */
static inline bool subplan_is_constant(const PhysicalSubplan *p)
{
    return p->n_params == 0 && p->n_operands == 0;
}
STATUS exec_subplan_compute(Exec *e, const PhysicalSubplan *constant);
void exec_subplans_restart(const Exec *e, uint32_t first, uint32_t end); /* forgets the answers that vary */
void exec_subplans_end(Exec *e);

/* ---- WITH queries (cte.c) ---- */

/* Runs those that change tables to their end: nobody may have read them. */
STATUS exec_ctes_finish(Exec *e);
void exec_ctes_end(Exec *e);

/* ---- the classes, by file ---- */

/* The class that runs a node (classes.c); NULL = not built. */
const OpClass *op_class(const Physical *node);
void op_class_count_run(const OpClass *class);                   /* base/testing/code_paths.h */
extern const OpClass op_result, op_input;                        /* result.c */
extern const OpClass op_seq_scan;                                /* seq_scan.c */
extern const OpClass op_index_scan;                              /* index_scan.c */
extern const OpClass op_member_scan;                             /* member_scan.c */
extern const OpClass op_source_scan;                             /* source_scan.c */
extern const OpClass op_past_scan;                               /* past_scan.c */
extern const OpClass op_route;                                   /* route/route.c */
extern const OpClass op_bitmap_scan;                             /* bitmap_scan.c */
extern const OpClass op_merge_append;                            /* merge_append.c */
extern const OpClass op_function_scan, op_set_project;           /* functions.c */
extern const OpClass op_cte_scan, op_work_scan, op_recursive;    /* cte.c */
extern const OpClass op_filter, op_project, op_limit, op_append; /* stream.c */
extern const OpClass op_switch;                                  /* switch/switch.c */
extern const OpClass op_nested_loop;                             /* nested_loop.c */
extern const OpClass op_hash_join;                               /* hash_join.c */
extern const OpClass op_aggregate;                               /* aggregate.c */
extern const OpClass op_window;                                  /* window.c */
extern const OpClass op_distinct, op_set_operation;              /* distinct.c, set_operation.c */
extern const OpClass op_sort;                                    /* sort.c */
extern const OpClass op_lock_rows;                               /* lock_rows.c */
extern const OpClass op_partner;                                 /* again.c */
extern const OpClass op_modify;                                  /* modify.c */
extern const OpClass op_merge_into;                              /* merge_into.c */
extern const OpClass op_instead;                                 /* instead.c */
extern const OpClass op_transition_scan;                         /* transition_scan.c */

#endif
