/*
 * exec/route/route.h: INSERT, UPDATE, DELETE and MERGE on a partitioned table, a partition or an inheritance parent.
 * Private to the executor.
 *
 * Key idea: the operator at the top writes nothing. For each table that gets rows it opens a *target*: an ordinary
 * op_modify or op_merge_into over a copy of the plan node in that table's attribute numbers. It feeds rows to targets
 * by calling their `step`. Targets are opened when their first row comes, and closed when too many hold memory.
 *
 * New rows are first computed by a batch on the named table, whose Writer `routes`, and then handed to the *inserting*
 * target of their partition. An updated row that leaves its partition is deleted there and handed over likewise.
 */
#ifndef RDB_EXEC_ROUTE_H
#define RDB_EXEC_ROUTE_H

#include "bind/range/hierarchy.h"
#include "exec/write/batch.h"

typedef enum TargetRole {
    TARGET_CHANGES, /* the statement's own operation, on the table's rows */
    TARGET_INSERTS, /* rows of INSERT, and of MERGE's INSERT clauses */
    TARGET_ADOPTS,  /* rows that an UPDATE has moved here */
    TARGET_ROLES
} TargetRole;

typedef struct Routing Routing;

/* The operator that writes one table in one role. */
typedef struct WriteTarget {
    Routing *routing;
    uint32_t member;
    TargetRole role;
    bool checks_place; /* a row that it writes may belong elsewhere */
    Physical node;
    Op op;
    Arena arena;
    uint64_t merged[LOGICAL_DELETE + 1]; /* of op.stats, what the top operator has been told */
    struct WriteTarget *next;            /* that is open */
} WriteTarget;

typedef struct RouteLevel RouteLevel;

/* What a router knows of one member. */
typedef struct RouteMember {
    RouteLevel *level;  /* of a partitioned table; made when first needed */
    uint64_t locked_in; /* the Router.run in which it was last locked */
    bool is_reloaded;   /* its definition is not the plan's */
    bool is_dropped;
} RouteMember;

/* Tuple routing: finds the partitions of rows that are given in the columns of the table that the statement names. */
typedef struct Router {
    Op *op;
    Hierarchy tables;       /* the plan's, with the members that enter.c has reloaded or added; without `storage` */
    RouteMember *members;   /* [tables.n_members] */
    RouteLevel **ancestors; /* made when first needed */
    bool locks_late;
    uint64_t run;                /* counts the executions */
    Member *own_members;         /* tables.members once they differ from the plan's; NULL before */
    uint32_t capacity;           /* of own_members and `members` */
    VEC(CatRelation *) reloaded; /* held */
    StrBuf key;
} Router;

/* The state of the top operator. */
struct Routing {
    Op *op;
    const Hierarchy *h; /* the router's */
    Router router;
    VEC(WriteTarget *) targets; /* TARGET_ROLES for each member */
    WriteTarget *open;
    uint32_t n_open;
    Writer writer;        /* on the named table */
    Physical row_source;  /* stands for the child of inserting targets: the named table's columns, then the child's */
    Chunk *row;           /* view of that layout */
    Chunk *checked;       /* view of the named table's columns alone */
    Chunk fed;            /* what `current` is working on */
    WriteTarget *current; /* NULL = none */
    WriteTarget *adopter; /* has RETURNING's values of a moved row to give; NULL = none */
    Chunk adopted;
    uint16_t adopted_row;
    /* INSERT: */
    PhysicalModify values_only;
    BatchSet set;
    Batch batch;
    /* The rows at hand, in runs that go to one target each: */
    const Chunk *in;
    uint32_t in_at;
    const Chunk *rows;
    uint64_t *sorted; /* member << 16 | row */
    uint16_t *numbers;
    uint32_t n_rows, at;
    bool has_stray;          /* the row after these has no partition */
    uint16_t stray;          /* that row */
    uint64_t changed_before; /* exec->rows_changed when `current` was fed */
    bool begun;
};

/* ---- router.c ---- */

/* Initializes a router for the hierarchy `h`. */
STATUS router_open(Op *op, const Hierarchy *h, Router *out);
/* Frees the router's resources. It may be zeroed. */
void router_end(Router *r);
/* Sets *out_fits to whether the row satisfies the partition constraint of the table that the statement names. */
STATUS router_fits_named(Router *r, const Chunk *rows, uint16_t row, bool *out_fits);
/*
 * Finds the leaf partition for the row, and locks it if necessary. If there is none, it fails with 23514 when `reports`
 * is true, and otherwise sets *out_member to MEMBER_NONE.
 */
STATUS router_find(Router *r, const Chunk *rows, uint16_t row, bool reports, uint32_t *out_member);
/*
 * Returns whether a partition key of any ancestor of `member` uses one of the columns in `set`, so that an UPDATE may
 * move its rows. `set` uses the named table's attribute numbers.
 */
bool router_reads(const Hierarchy *h, uint32_t member, const PhysicalModifyColumn *set, uint32_t n_set);

/* ---- enter.c ---- */

/*
 * Takes a ROW EXCLUSIVE lock on a member whose parent is locked, and reloads its definition if that has changed.
 * *out_changed is then true, and the row must be routed again.
 */
STATUS router_enter(Router *r, uint32_t member, bool *out_changed);

/* ---- target_plan.c ---- */

/*
 * Builds t->node, a copy of the top plan node in the attribute numbers of the target's table, and sets t->checks_place.
 * Allocates from t->arena.
 */
STATUS target_plan(WriteTarget *t);
/*
 * Returns a copy of `insert` that only computes the values which the statement gives, without constraints or RETURNING.
 */
PhysicalModify target_values_only(const PhysicalModify *insert);

/* ---- route.c ---- */

/* Returns the target for this member and role, and opens it if it is not open. */
STATUS routing_target(Routing *r, uint32_t member, TargetRole role, WriteTarget **out);
/*
 * Runs one step of the target on `rows`, or on the rows that it already has if that is NULL. *out_answer is EXEC_OUTPUT
 * or EXEC_INPUT.
 */
STATUS target_step(WriteTarget *t, const Chunk *rows, ExecAnswer *out_answer);
/* Finds the partition for a new row in the layout of r->row_source. Fails with 23514 if there is none. */
STATUS routing_find(Routing *r, const Chunk *rows, uint16_t row, uint32_t *out_member);
/*
 * Implements exec_row_fed for a routing operator: returns the number of the input row at which it failed, or UINT64_MAX
 * if that is not known.
 */
uint64_t routing_row_fed(const Op *op);

/* ---- place.c: what batches of targets call ---- */

/*
 * Adapts the writer of a target: tells it the table that the statement names, whether to check the partition
 * constraint, and whether its rows are moved ones. Call it after write_open.
 */
void target_adopt_writer(WriteTarget *t, Writer *w);
/* Returns whether `t`, which may be NULL, must change one row at a time because a row may leave its partition. */
static inline bool target_goes_row_by_row(const WriteTarget *t)
{
    return t != NULL && t->role == TARGET_CHANGES && t->checks_place;
}
/* Checks the partition constraint for the one row of an UPDATE batch, and sets b->leaves if the row must move. */
STATUS target_place_updated(Batch *b);
/*
 * Checks the partition constraint for the new rows of a batch, and lowers b->limit to the first one that violates it.
 */
STATUS target_place_inserted(Batch *b);
/*
 * Moves an updated row to another partition, in place of batch_change: deletes it at `tid`, and inserts the new version
 * through that partition's target. Fails if the statement names this partition itself or has ON CONFLICT.
 */
STATUS target_move(Batch *b, Tid tid, TxnRowResult *out_result, Tid *out_tid);
/*
 * Routes the next `n` rows of `b` to their partitions and inserts them there. With RETURNING `n` is 1, and the
 * partition returns the row.
 */
STATUS target_insert(WriteTarget *t, Batch *b, uint32_t n);

#endif
