/*
 * exec/route/route.h: INSERT, UPDATE, DELETE and MERGE on a partitioned table, a partition or an inheritance parent.
 * Private to the executor.
 *
 * Key idea: the operator at the top writes nothing. For each table that gets rows it opens a *target*: an ordinary
 * op_modify or op_merge_into over a copy of the plan node in that table's attribute numbers. It feeds rows to targets by
 * calling their `step`. Targets are opened when their first row comes, and closed when too many hold memory.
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

/* Finds the partitions of rows that are given in the named table's columns. */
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
    bool has_stray; /* a row behind these has no partition: */
    uint16_t stray;
    uint64_t changed_before; /* exec->rows_changed when `current` was fed */
    bool begun;
};

/* ---- router.c ---- */

STATUS router_open(Op *op, const Hierarchy *h, Router *out);
void router_end(Router *r); /* also of a zeroed one */
/* Does the row satisfy the partition constraint of the named table? */
STATUS router_fits_named(Router *r, const Chunk *rows, uint16_t row, bool *out_fits);
/* The member that takes the row, which is locked then. MEMBER_NONE: there is none, and with `reports` that is 23514. */
STATUS router_find(Router *r, const Chunk *rows, uint16_t row, bool reports, uint32_t *out_member);
/* Does the place of a member's rows depend on a column that is set? `set` is in the named table's numbers. */
bool router_reads(const Hierarchy *h, uint32_t member, const PhysicalModifyColumn *set, uint32_t n_set);

/* ---- enter.c ---- */

/* Locks a member whose parent is locked. *out_changed: members and bounds were reloaded, so the row must be routed again. */
STATUS router_enter(Router *r, uint32_t member, bool *out_changed);

/* ---- target_plan.c ---- */

/* Fills t->node and t->checks_place; memory comes from t->arena. */
STATUS target_plan(WriteTarget *t);
/* An INSERT that computes the values which the statement gives, and nothing else. */
PhysicalModify target_values_only(const PhysicalModify *insert);

/* ---- route.c ---- */

STATUS routing_target(Routing *r, uint32_t member, TargetRole role, WriteTarget **out);
/* Gives the target rows; *out_answer is EXEC_OUTPUT or EXEC_INPUT. rows NULL: it goes on with those it has. */
STATUS target_step(WriteTarget *t, const Chunk *rows, ExecAnswer *out_answer);
/* The member for a new row of r->row_source's layout; 23514 if there is none. */
STATUS routing_find(Routing *r, const Chunk *rows, uint16_t row, uint32_t *out_member);
uint64_t routing_row_fed(const Op *op); /* exec_row_fed */

/* ---- place.c: what batches of targets call ---- */

/* After write_open, for an operator that is a target. */
void target_adopt_writer(WriteTarget *t, Writer *w);
static inline bool target_goes_row_by_row(const WriteTarget *t)
{
    return t != NULL && t->role == TARGET_CHANGES && t->checks_place;
}
/* Sets b->leaves if the one row of an UPDATE no longer belongs into its table. */
STATUS target_place_updated(Batch *b);
/* Lowers b->limit to the first new row that does not belong into the table. */
STATUS target_place_inserted(Batch *b);
/* batch_change for a row that leaves. */
STATUS target_move(Batch *b, Tid tid, TxnRowResult *out_result, Tid *out_tid);
/* Inserts the next n rows of a batch whose Writer routes. With RETURNING n is 1, and the partition returns the row. */
STATUS target_insert(WriteTarget *t, Batch *b, uint32_t n);

#endif
