/*
 * exec/aggregate.h: the state of the aggregate operator, and what parallel/partial_groups.c needs to merge several.
 * Private.
 */
#ifndef RDB_EXEC_AGGREGATE_H
#define RDB_EXEC_AGGREGATE_H

#include "exec/sort/sorter.h"

enum { SPLIT_GROUPS = 16, READY_CHUNKS = 8 };

/* The state of one aggregate call. */
typedef struct CallState {
    const PhysicalAggregateCall *call;
    uint32_t at;                    /* of the state, behind the keys */
    bool sorted;                    /* it has DISTINCT or ORDER BY */
    bool defers;                    /* its rows go to the sorter: it is sorted, or a list that has run out of memory */
    Chunk *pending;                 /* the sorter's current chunk, or NULL */
    uint32_t pending_at;            /* its first row that has not been added to a state yet */
    Sorter sorter;                  /* rows: group, arguments */
    const Vector **columns, **keys; /* of the sorter */
    bool hashed;                    /* it has DISTINCT without ORDER BY, and removes duplicates by hashing */
    Budget seen_budget;
    Groups seen; /* keys: as the sorter's columns; without the group if there is only one */
} CallState;

typedef struct AggregateState {
    const PhysicalAggregate *node;
    OpExprs inputs;
    Budget budget; /* groups and states */
    Groups groups; /* keys: number of the grouping set, if there are sets; keys */
    Arena states;  /* what the states point to */
    Arena scratch;
    Arena completed; /* what deferred rows have added to the states of the chunk that is given out */
    CallState *calls;
    Spread spread; /* rows: hash, number of the grouping set if there are sets, inputs */
    bool plain;    /* one group */
    bool has_hashed_calls;
    uint32_t n_sets;
    uint32_t n_keys; /* of groups */
    const ValueType *row_types;

    /* coarser_sets.c: */
    bool defers_sets; /* for now, rows are aggregated only into finest_set */
    uint32_t finest_set;
    Chunk *finer_keys; /* NULL until it is needed */

    /* Of one batch: */
    const Vector **row;           /* in the layout of `spread` */
    const Vector **inputs_of_row; /* numbered as the node's inputs */
    uint64_t *hashes;
    uint64_t *value_hashes; /* of a DISTINCT call's rows */
    uint32_t *group;
    uint16_t *sel;
    uint16_t *filtered;
    uint32_t *numbers;
    uint16_t *fresh, *others; /* DISTINCT in any order */
    Vector *nulls;            /* for each key a constant NULL */
    uint16_t *split;          /* the rows of each group, in SPLIT_GROUPS vectors */
    uint32_t n_split[SPLIT_GROUPS];

    /* Input in order: rows of the chunk in hand that wait until the groups before them have been given out. */
    uint16_t *rest;
    uint32_t n_rest;

    Chunk *out; /* NULL until groups are given out */
    bool any_row;
    bool collected; /* the input has ended, and groups are being returned */
    uint32_t at;    /* the next group to return */

    /* Parallel execution: */
    bool began;        /* parallel aggregation has been tried */
    bool is_partial;   /* a worker's, while it collects: it spills nothing, and DISTINCT calls only note their values */
    struct Team *team; /* the workers that hold the groups */
    bool gives_alone;  /* the workers have failed to make output chunks, so the leader does */
    bool gives_teams;  /* the leader's own groups have been returned; the team's follow */
    uint32_t n_given;  /* chunks of the team's groups */
    uint8_t *dropped;  /* a worker's, by group: merged elsewhere or filtered out. NULL = none */
    uint32_t n_sifted; /* a worker's: groups that the operator above would drop */
    Chunk *ready[READY_CHUNKS];   /* a worker's: output chunks that wait to be returned */
    uint32_t next_ready, n_ready; /* positions in `ready` */
} AggregateState;

/*
 * Evaluates the aggregate's inputs for the rows of `in`, and adds them to their groups. With is_partial, it returns
 * ST_RETRY instead of spilling.
 */
STATUS aggregate_add_chunk(Op *op, const Chunk *in);
/*
 * Finds or creates the groups of `n` rows of `keys`, ignoring work_mem, and stores their numbers in
 * AggregateState.group. Without keys, `n` is 1.
 */
STATUS aggregate_make_groups(Op *op, const Vector *const *keys, uint32_t n);
/*
 * Combines the transition states of the group `from` into those of the group `into`. Both are rows of a hash table of
 * groups, and may belong to other operators for the same plan node.
 */
STATUS aggregate_combine(Op *op, char *into, const char *from);
/*
 * Adds `n` rows of arguments to the DISTINCT call `c`, which ignores the values that it has seen. `group` has each
 * row's group, and is NULL without keys.
 */
STATUS aggregate_add_distinct(Op *op, CallState *c, const uint32_t *group, const Vector *const *args, uint32_t n);
/*
 * Adds `n` rows of arguments directly to the states of the DISTINCT call `c`. The caller must know that they are no
 * duplicates. `group` is as for aggregate_add_distinct.
 */
STATUS aggregate_add_unseen(Op *op, CallState *c, const uint32_t *group, const Vector *const *args, uint32_t n);
/*
 * Fills *io_chunk with the keys and final values of the next groups, from AggregateState.at on, and advances `at`.
 * Dropped groups are skipped. The chunk is allocated or enlarged by chunk_room.
 */
STATUS aggregate_next_groups(Op *op, Chunk **io_chunk);
/* Discards all groups, and all spilled and sorted rows, so that the operator can aggregate from the start. */
void aggregate_forget(Op *op);

/* ---- coarser_sets.c ---- */

/*
 * Decides whether rows are aggregated only into the finest grouping set, from which the coarser sets are derived later.
 * Sets `defers_sets` and `finest_set`. Call it before the first row.
 */
void coarser_sets_plan(AggregateState *s);
/*
 * Returns whether the deferred grouping sets must be computed now, because their groups might exceed work_mem after
 * `n_rows` more rows.
 */
bool coarser_sets_are_due(const Op *op, uint32_t n_rows);
/*
 * Computes the groups of the deferred grouping sets by combining the states of finer sets, and ends the deferral. Does
 * nothing if no set is deferred.
 */
STATUS coarser_sets_make(Op *op);

#endif
