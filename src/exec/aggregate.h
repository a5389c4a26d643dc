/*
 * exec/aggregate.h: the state of the aggregate operator, and what parallel/partial_groups.c needs to merge several. Private.
 */
#ifndef RDB_EXEC_AGGREGATE_H
#define RDB_EXEC_AGGREGATE_H

#include "exec/sort/sorter.h"

enum { SPLIT_GROUPS = 16, READY_CHUNKS = 8 };

typedef struct CallState {
    const PhysicalAggregateCall *call;
    uint32_t at;                    /* of the state, behind the keys */
    bool sorted;                    /* it has DISTINCT or ORDER BY */
    bool defers;                    /* its rows go to the sorter: it is sorted, or a list that has run out of memory */
    Chunk *pending;                 /* the sorter's current chunk, or NULL; */
    uint32_t pending_at;            /* its rows from this one on have not reached their states */
    Sorter sorter;                  /* rows: group, arguments */
    const Vector **columns, **keys; /* of the sorter */
    bool hashed;                    /* DISTINCT in any order: */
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
    bool defers_sets; /* rows go to this set alone, for now: */
    uint32_t finest_set;
    Chunk *finer_keys; /* NULL until it is needed */

    /* Of one batch: */
    const Vector **row;           /* as in `spread`; */
    const Vector **inputs_of_row; /* numbered as the node's inputs */
    uint64_t *hashes;
    uint64_t *value_hashes; /* of a DISTINCT call's rows */
    uint32_t *group;
    uint16_t *sel;
    uint16_t *filtered;
    uint32_t *numbers;
    uint16_t *fresh, *others; /* DISTINCT in any order */
    Vector *nulls;            /* for each key a constant NULL */
    uint16_t *split;          /* [SPLIT_GROUPS] times a vector: rows of each group, */
    uint32_t n_split[SPLIT_GROUPS];

    /* Input in order: rows of the chunk in hand that wait until the groups before them have been given out. */
    uint16_t *rest;
    uint32_t n_rest;

    Chunk *out; /* NULL until groups are given out */
    bool any_row;
    bool collected; /* groups are being given out, */
    uint32_t at;    /* this one next */

    /* Parallel execution: */
    bool began;        /* workers have had their chance */
    bool is_partial;   /* a worker's, while it collects: it spills nothing, and DISTINCT calls only note their values */
    struct Team *team; /* its workers hold the groups, */
    bool gives_alone;  /* and they have failed to make chunks of them */
    bool gives_teams;  /* its own groups, from late rows, are out; the team's follow */
    uint32_t n_given;  /* chunks of the team's groups */
    uint8_t *dropped;  /* a worker's, by group: merged elsewhere or filtered out. NULL = none */
    uint32_t n_sifted; /* a worker's: groups that the operator above would drop */
    Chunk *ready[READY_CHUNKS];   /* a worker's: groups that wait to be given out, */
    uint32_t next_ready, n_ready; /* in these chunks */
} AggregateState;

/* With is_partial it fails with ST_RETRY where it would spill. */
STATUS aggregate_add_chunk(Op *op, const Chunk *in);
/* Finds or makes the groups of n rows, whatever work_mem says, to `group` of the state. Without keys n is 1. */
STATUS aggregate_make_groups(Op *op, const Vector *const *keys, uint32_t n);
/* Adds the states of one row of groups to those of another. Both may be of other operators, for the same node. */
STATUS aggregate_combine(Op *op, char *into, const char *from);
/* Gives a DISTINCT call n rows of its arguments. `group` is NULL without keys. */
STATUS aggregate_add_distinct(Op *op, CallState *c, const uint32_t *group, const Vector *const *args, uint32_t n);
/* The same for rows that are known to be new to the call. */
STATUS aggregate_add_unseen(Op *op, CallState *c, const uint32_t *group, const Vector *const *args, uint32_t n);
/* The groups from `at` on, as many as a chunk takes, as chunk_room makes it; `at` moves on. The dropped are left out. */
STATUS aggregate_next_groups(Op *op, Chunk **io_chunk);
void aggregate_forget(Op *op); /* all that was collected */

/* ---- coarser_sets.c ---- */

/* Before the first row: sets `defers_sets` and `finest_set`. */
void coarser_sets_plan(AggregateState *s);
/* While sets are deferred: might their groups exceed work_mem after n_rows more? */
bool coarser_sets_are_due(const Op *op, uint32_t n_rows);
/* Makes the groups of the sets that are deferred, if any are. */
STATUS coarser_sets_make(Op *op);

#endif
