/*
 * exec/join/join.h: the parts of the hash join. Private.
 *
 * The right side's rows lie in a table of tuples: keys first, then the columns that somebody needs. Slots lead from a hash to the first
 * row that has it, rows to the next one. Left rows probe batch by batch:
 *
 *   join_probe.c  a batch against the table: pairs, the condition on them, what has been matched
 *   join_direct.c an array in the place of the slots, for dense integer keys
 *   join_extreme.c each key's best partner, for a semi or anti join on an inequality
 *   hash_join.c   where batches and tables come from: the children, or files when the right side is too large
 *   swap.c        the sides change places when the left one turns out to be the smaller
 *   stand_in.c    a hash join that works for another operator: a nested loop, or a hash join that has swapped
 */
#ifndef RDB_EXEC_JOIN_H
#define RDB_EXEC_JOIN_H

#include "exec/runtime/filter.h"

enum { JOIN_MATCHED = 1 }; /* TupleHead.flags */

/* The left rows that are being joined. */
typedef struct JoinBatch {
    const Vector **columns; /* [n_left]; NULL: nobody needs it */
    const Vector *const *keys;
    const uint64_t *hashes; /* by row */
    const uint16_t *sel;
    uint32_t n;
    uint32_t count;    /* rows that exist */
    uint64_t *matched; /* a bit for each row */
    uint16_t *todo;    /* rows that may have further partners, ascending */
    uint32_t n_todo;
    uint32_t *next; /* by row: number + 1 of the tuple to compare next */
    bool rest_given;
} JoinBatch;

typedef struct JoinDirect {
    uint32_t *first; /* [n + 1] by key - min: number + 1 of the first tuple; 0 = none, as in the last. NULL: there are slots */
    uint64_t min, n;
    bool is_unique; /* no key has two tuples */
} JoinDirect;

/* Right rows on their way into a table. Each thread that takes rows has one. */
typedef struct JoinIntake {
    OpExprs *keys;
    const Vector **row; /* as JoinState.right_row */
    uint64_t *hashes;   /* by row */
    uint16_t *sel_room;
    const uint16_t *sel; /* the rows that are kept */
    uint32_t n;
} JoinIntake;

typedef struct JoinSwap JoinSwap;

typedef struct JoinState {
    Op *op;
    const PhysicalJoin *node;
    LogicalJoinKind kind;
    uint32_t n_left, n_right; /* columns */
    uint32_t n_keys;
    bool *needed; /* [n_left + n_right] by output or condition */
    OpExprs left_keys, right_keys;
    OpExprs condition;

    Budget budget; /* the table */
    Tuples table;
    KeyRange *ranges;       /* [n_keys] of the table's keys, where these are integers */
    Arena *workers_strings; /* of the tuples that parallel workers have made; NULL = none */
    uint32_t n_workers_strings;
    uint32_t *right_at; /* [n_right] where the column lies in the table */
    uint64_t *slots;    /* the upper half of a hash, and number + 1 of a tuple; 0 = empty */
    uint32_t n_slots;
    uint64_t *
        bits; /* a Bloom filter of the hashes, eight bits for each slot: small enough to stay in the processor's cache */
    JoinDirect direct;
    uint32_t n_probed; /* left rows looked up, and */
    uint32_t n_sifted; /* how many of them the bits have spared the way to the slots */

    RuntimeFilter *filters; /* [n_keys] for the scans of the left side */

    JoinBatch batch;
    /* Pairs of a left row and a tuple: */
    uint16_t *pair_rows;
    uint32_t *pair_tuples;
    uint16_t *sel; /* those that pass the condition */
    /* Of one round: */
    uint16_t *hits, *misses;
    uint32_t *tuple; /* by row */
    Chunk pairs;     /* [n_left + n_right]: looks at the left batch, or at `own` */
    Chunk *own;      /* needed columns only: */
    ValueType *own_types;
    uint32_t *own_at; /* [n_left + n_right] */
    uint32_t n_own;

    /* Where rows come from, see hash_join.c: */
    uint8_t phase;
    const Vector **right_row; /* as in the table, the hash before it */
    const Vector **left_row;  /* as in files: hash, needed columns, keys */
    uint32_t *left_at;        /* [n_left] column of left_row */
    uint32_t n_left_row;
    uint64_t *hashes;
    Vector hash_column;
    Spread spread; /* 0 left, 1 right */
    bool spilled;
    bool has_right_row, has_right_null; /* among the keys that were read, for PhysicalJoin.null_aware */
    Vector null_key; /* stands for the left key of NOT IN if there is no right row */
    bool restarted, keeps_table; /* it stays for the next run, because the right side is always the same */
    bool has_kept_table;
    bool borrows; /* a parallel worker's: the table and its index are the leader's, and the phase is PROBE or END */
    Chunk *moved; /* columns of right_row; made when first needed */
    SpreadPart *part;
    RowReader left_reader, right_reader;
    Chunk *waiting;  /* page of the right side that did not fit into the table any more */
    bool last_slice; /* the table has the last rows of the part's right side */
    uint64_t *marks; /* the left rows of the part that have been matched by earlier slices; NULL: only one slice */
    size_t mark_bytes;
    uint64_t left_row_number; /* of the batch's first row in the part */
    const Vector **part_keys;
    uint16_t *part_sel;
    uint32_t rest_at; /* tuples seen, when those without partner are given out */

    JoinSwap *swap;    /* NULL: no left row was ever read ahead */
    bool is_stand_in;  /* its input may be rows that were kept, in chunks of any size */
    bool is_turned;    /* it stands in for a join that has swapped */
    bool doubts_sides; /* nobody has chosen its right side for being the smaller one */
    bool keeps_order; /* of the left side: it stands in for a loop that promises an order (fallback.h) */
} JoinState;

/* hash_join.c. Of `s` these read only what does not change after `open`. */
/* Evaluates the keys of one slice of the right chunk that `sender` has returned, and sets `row`, `hashes`, `sel` and `n`. */
STATUS join_intake(const JoinState *s, Op *sender, const Chunk *in, JoinIntake *io);
/* Adds those rows to tuples that are laid out as the table's, and widens ranges[n_keys] to their keys. */
STATUS join_add_tuples(const JoinState *s, const JoinIntake *rows, Tuples *to, KeyRange *ranges);

/* Evaluates the keys of the chunk that was asked for. It may shorten *io_in, as op_exprs_take does. */
STATUS join_take_keys(const JoinState *s, OpExprs *keys, const Chunk **io_in);

/* hash_join.c, for swap.c. Of `in` only the needed columns are read; `keys` have been computed for its rows. */
STATUS join_add_right(JoinState *s, const Chunk *in, const Vector *const *keys);
STATUS join_add_left(JoinState *s, const Chunk *in, const Vector *const *keys);
void join_set_left_row(JoinState *s, const Chunk *in, const Vector *const *keys);
/* A chunk of the table's rows from number `first` on goes to s->moved, s->right_row and s->hashes. */
STATUS join_read_table(JoinState *s, uint32_t first);

/* swap.c */
/* While the table is built: is the next chunk to be one of the left side? `is_full`: the table is about to go to files. */
bool join_reads_ahead(JoinState *s, bool is_full);
STATUS join_keep_ahead(JoinState *s, const Chunk *in);
/* The next of those rows, valid until the next call; *out_rows NULL: no more. */
STATUS join_next_ahead(JoinState *s, const Chunk **out_rows, const Vector *const **out_keys);
/* The left side has ended before the right one. From here on the join's steps are join_swapped_step. */
STATUS join_swap(JoinState *s);
STATUS join_swapped_step(JoinState *s, const Chunk *in, ExecAnswer *out_answer);
STATUS join_swap_restart(JoinState *s);
void join_swap_end(JoinState *s);

/* stand_in.c. The owner sets `ended` of the stand-in, and gives it what `wants` asks for. */
/* `left` and `right` stay the children of whose they are. *out is for join_stand_in_end, also after a failure. */
STATUS join_stand_in_open(Op *owner, const Physical *node, Op *left, Op *right, Op **out);
STATUS join_stand_in_step(Op *owner, Op *op, const Chunk *in, ExecAnswer *out_answer);
STATUS join_stand_in_restart(Op *op);
void join_stand_in_end(Op *op); /* NULL is allowed */

/* join_probe.c */
STATUS join_probe_open(JoinState *s);
/* After the last tuple. Any thread may call it, with a Ctx of its own. */
STATUS join_table_index(Ctx *cx, JoinState *s);
void join_table_clear(JoinState *s);
/* Of a table that has its index: is it sure that no two tuples have equal keys? */
bool join_table_is_unique(const JoinState *s);
/* Rows of s->batch (columns, keys, hashes, sel, n, count are set) look for partners. */
STATUS join_batch_begin(JoinState *s);
/* The next output of the batch; *out_n 0: it is done. */
STATUS join_batch_next(JoinState *s, uint32_t *out_n);
/* The next of the right side's rows that are given for having no partner, or, SEMI, one. */
STATUS join_rest_next(JoinState *s, uint32_t *out_n);

/* join_extreme.c */
/* Relinks the tuples of a table that has its index, so that each key's best partner comes first, or alone. */
STATUS join_put_extremes_first(Ctx *cx, JoinState *s);

/* join_direct.c */
/* Makes s->direct, if the keys of the table suit. */
STATUS join_direct_index(Ctx *cx, JoinState *s);
void join_direct_clear(JoinState *s);
/* Sets `todo` and `next` of s->batch, which needs no hashes. */
void join_direct_begin(JoinState *s);

/* Rows with a key that equals nothing are left out. */
uint32_t join_without_nulls(const JoinState *s, const Vector *const *keys, const uint16_t *sel, uint32_t n,
                            uint16_t *out_sel);

static inline bool join_keeps_left(const JoinState *s)
{
    return s->kind == LOGICAL_LEFT || s->kind == LOGICAL_FULL || (s->kind == LOGICAL_ANTI && !s->node->right_only);
}
static inline bool join_keeps_right(const JoinState *s)
{
    return s->kind == LOGICAL_RIGHT || s->kind == LOGICAL_FULL || (s->kind == LOGICAL_ANTI && s->node->right_only);
}
/* Does the table give rows when all of the left side has been seen? */
static inline bool join_gives_right(const JoinState *s)
{
    return join_keeps_right(s) || (s->node->right_only && !s->node->with_partner);
}
static inline bool join_gives_all_pairs(const JoinState *s)
{
    return s->kind != LOGICAL_SEMI && s->kind != LOGICAL_ANTI;
}

#endif
