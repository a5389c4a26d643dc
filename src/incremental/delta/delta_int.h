/*
 * incremental/delta/delta_int.h: one call of delta_fill or delta_advance. Private.
 */
#ifndef RDB_INCREMENTAL_DELTA_DELTA_INT_H
#define RDB_INCREMENTAL_DELTA_DELTA_INT_H

#include "base/try.h"
#include "incremental/delta/delta.h"

/*
 * The inputs that a term can read: for each leaf its change and its present rows; and the keys of the aggregate's
 * groups that are to be recomputed.
 */
enum { INPUT_CHANGE = 0, INPUT_PRESENT = DELTA_LEAVES_MAX, INPUT_KEYS = 2 * DELTA_LEAVES_MAX, INPUTS };

typedef struct Delta {
    const DeltaQuery *query;
    Session *session;
    Ctx *cx;
    Arena arena;         /* lives as long as the call */
    size_t memory_bytes; /* that one hash table may take */
    DeltaLeaves changed;
    RowSpool inputs[INPUTS];
    StrBuf row; /* scratch for row_encode */
} Delta;

/* ---- term.c ---- */

/* Opens inputs[input] for rows of this type with a weight behind them. */
STATUS delta_input_open(Delta *d, uint32_t input, RowType type);
/* Appends the row in `room`, with its weight, to inputs[input]. */
STATUS delta_input_add(Delta *d, uint32_t input, RowRoom *room, int64_t weight);
/* Moves the rows of a bag to the change of a leaf. */
STATUS delta_note_change(Delta *d, uint32_t leaf, RowMap *bag);

/* Gives the sink the rows that a region has now. With a `grouping`: those that match inputs[INPUT_KEYS]. */
STATUS delta_run_region(Delta *d, const DeltaRegion *region, const DeltaLeaf *grouping, uint64_t null_keys,
                        RowType type, const DeltaSink *sink);
/* Gives the sink the first of the region's rows in `order` (DeltaTerm.first). */
STATUS delta_run_first(Delta *d, const DeltaRegion *region, const LogicalSort *order, RowType type,
                       const DeltaSink *sink);
/* Gives the sink the rows of all terms of the region's change. Some may cancel each other. */
STATUS delta_run_change(Delta *d, const DeltaRegion *region, RowType type, const DeltaSink *sink);

/* ---- groups.c ---- */

/* Computes the states of all groups of a grouping leaf, and puts them into the store. */
STATUS groups_fill(Delta *d, uint32_t leaf);
/* Fills the store as it was before the change. ST_RETRY if an earlier run may have shown other rows for that state. */
STATUS groups_fill_before(Delta *d, uint32_t leaf);
/* Applies the change of the grouping's input to the store, and notes the change of its own rows. */
STATUS groups_advance(Delta *d, uint32_t leaf);
/* Fills inputs[INPUT_PRESENT + leaf] from the store. */
STATUS groups_list(Delta *d, uint32_t leaf);

/* ---- unmatched.c: as groups_fill and groups_advance, for the leaves of outer joins ---- */

/* Computes the stored state of an outer join's leaf from scratch. */
STATUS unmatched_fill(Delta *d, uint32_t leaf);
/* Updates the stored state of an outer join's leaf, and notes the change of its rows. */
STATUS unmatched_advance(Delta *d, uint32_t leaf);

/* ---- accumulator.c: aggregates whose rows can be taken back, in any order ---- */

typedef struct Accumulator {
    union {
        Int128 integer; /* integers, money and numeric of up to 18 digits */
        double real;
        struct {
            int64_t time_us;
            int32_t days, months;
        } span;
    } sum;
    int64_t count;       /* of values that are not NULL */
    int64_t ties;        /* the weight of `bytes`, or of the values that have the scale `scale` */
    int64_t specials[3]; /* of numeric: NaN, Infinity, -Infinity */
    int32_t scale;       /* of a sum of numeric: the greatest display scale seen */
    uint32_t len, capacity;
    char *bytes; /* the best value seen, or a sum of numeric in variable form; NULL = none */
} Accumulator;

typedef struct AccumulatorEnv {
    Ctx *cx;
    Arena *keep;    /* of Accumulator.bytes */
    Arena *scratch; /* of results */
} AccumulatorEnv;

typedef struct AccumulatorDef {
    DeltaAggregate aggregate;
    const ValueType *argument;
} AccumulatorDef;

/* Adds a value `weight` times; a negative weight removes it. NULL is ignored. */
STATUS accumulator_add(const AccumulatorEnv *env, AccumulatorDef def, Accumulator *a, const void *value,
                       int64_t weight);
/*
 * Accumulates the key of an aggregate's group. Keys may be equal and yet differ in their bytes, as 1.0 and 1.00 do. So
 * it keeps the bytes of the first key, and counts in `ties` the rows that have exactly those bytes.
 */
STATUS accumulator_witness(const AccumulatorEnv *env, Accumulator *a, Str bytes, int64_t weight);
/* Normalizes the accumulator after all rows of a change. Returns false if the aggregate's result is no longer known, so
 * that its group must be recomputed. */
MUST_CHECK bool accumulator_settle(AccumulatorDef def, Accumulator *a);
/* Returns whether the aggregate sums floating-point numbers. Removing a row would then leave its rounding error
 * behind. */
bool accumulator_is_inexact(AccumulatorDef def);
/* Stores the aggregate's present result in `column` of the row. Except for count, it is NULL if there are no values. */
STATUS accumulator_result(const AccumulatorEnv *env, AccumulatorDef def, const Accumulator *a, RowRoom *room,
                          uint32_t column);

/* Appends the serialized accumulator. */
void accumulator_save(const Accumulator *a, StrBuf *out);
/* Deserializes an accumulator from the start of *io_bytes and advances past it. Returns ST_RETRY if the bytes are not
 * one. */
STATUS accumulator_load(const AccumulatorEnv *env, Str *io_bytes, Accumulator *out);

#endif
