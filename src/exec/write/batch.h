/*
 * exec/write/batch.h: rows on their way into a table. Private to INSERT, UPDATE, DELETE, MERGE and ON CONFLICT.
 *
 * Key idea: all that can be done for many rows at a time is done before the first one is written: new values, old rows where they are
 * needed, NOT NULL and CHECK. Then the rows are written one by one, up to the first that violates something: only then is its error
 * reported, so that an earlier row's error (a duplicate key) comes first, as in PostgreSQL.
 *
 * A row keeps its number from the child's chunk everywhere, so nothing is copied but what changes.
 *
 * A batch of one row is used where a row takes a way of its own: it was changed by another transaction and looked at again, or it met a
 * row with its key and changes that.
 *
 * Where BEFORE row triggers fire (Batch.fires_before), every batch has one row. They fire between the new values and the
 * generated columns: for INSERT in batch_compute, for UPDATE and DELETE in batch_change, once the row is locked. A row is
 * routed to its partition before it enters a batch, which belongs to the partition's Writer.
 */
#ifndef RDB_EXEC_BATCH_H
#define RDB_EXEC_BATCH_H

#include "exec/write/writer.h"
#include "storage/pool/page_stream.h"

/* The columns that a change sets, ascending by physical number, as txn_update wants them. */
typedef struct BatchSet {
    uint32_t n;
    uint32_t *attributes; /* from 0 */
    uint32_t *values;     /* numbers of results */
    uint16_t *physical;
    int32_t *value_of; /* by attribute: number of the result, -1 = not set */
    bool keyed;        /* one of them is in an index */
    bool unique;       /* ... in a key of Writer.unique */
    bool linked;       /* ... in a foreign key, or may be referenced by one */
    bool *updated;     /* RowChange.updated; NULL unless the table has triggers */
} BatchSet;

#define BATCH_CHECK_PARTITION UINT32_MAX /* Batch.check: the partition constraint */

typedef struct Batch {
    Exec *exec;
    Writer *writer;
    const PhysicalModify *plan;
    LogicalModifyKind kind;
    const BatchSet *set;
    OpExprs values;
    uint32_t n_values;
    OpExprs generated; /* over `row` */
    OpExprs checks;
    OpExprs returning;
    bool reads_old; /* old rows are fetched */
    bool shows_old; /* and their columns shown in `row` */
    bool fires_before;
    bool knows_triggers;        /* always_moves is set for this run of the statement */
    bool always_moves;          /* a trigger tells the versions of a row apart by their ctid */
    bool leaves;                /* the one row of an UPDATE belongs into another partition now */
    bool skipped;               /* batch_change has answered TXN_ROW_OK, but a trigger has left the row as it was */
    struct BatchBefore *before; /* batch_before.c; NULL unless fires_before */

    /* The rows: their numbers in the chunk, NULL = 0 .. n - 1. */
    const Chunk *child; /* whose columns RETURNING sees behind the row's */
    const uint16_t *sel;
    uint32_t n;
    uint32_t n_put_off;     /* rows that batch_fetch has cut off its end, for the bytes of their long values */
    uint32_t next;          /* the first that is not written yet; by position in sel, as all below */
    uint32_t limit;         /* the first that violates a constraint; n = none */
    const OpExprs *failed;  /* what batch_compute could not evaluate; NULL = nothing */
    int32_t null_attribute; /* the constraint: this NOT NULL, */
    uint32_t check;         /* or, when -1, this CHECK */
    bool newest; /* `old` are versions as of `seen` (TS_NONE: the newest, and the fetch sets it), not the snapshot's */
    TxnSeen seen;
    HeapValue *old;  /* physical rows, by position */
    uint32_t *old_xmins; /* of those rows; NULL unless row triggers get them */
    uint16_t *found; /* own memory for sel */
    uint16_t *done;  /* numbers of rows written that RETURNING has not shown */
    uint32_t n_done;
    uint16_t *returned; /* those that it is showing */
    ReadWindow window;

    Chunk *row;            /* view: the row's columns, then the child's, */
    Vector *system;        /* then these, plan->system, with memory of their own */
    Vector *old_columns;   /* the old row's, or constant NULLs: columns that are not set */
    HeapValue *new_values; /* [set->n] */
    HeapValue *new_row;    /* [n_physical] */
    Arena arena;           /* of one run of the batch */
    LongPins pins;         /* likewise */
} Batch;

STATUS batch_set_open(Op *op, const Writer *w, const PhysicalModifyColumn *set, uint32_t n, BatchSet *out);
/* `values` are the new values' expressions, `rows` the most rows of a child's chunk. */
STATUS batch_open(Op *op, const PhysicalModify *plan, Writer *w, LogicalModifyKind kind, const PhysicalExprs *values,
                  const BatchSet *set, uint32_t rows, bool reads_old, bool shows_old, Batch *out);
/* For rows of another run, with other parameters perhaps. */
void batch_renew(Batch *b);
void batch_end(Batch *b); /* also of a zeroed one */

/*
 * batch_begin names the rows; then, for UPDATE and DELETE, batch_fetch gets their old versions (rows that are gone leave the batch); then
 * batch_compute evaluates the new values over `in` and looks for violations.
 */
void batch_begin(Batch *b, const Chunk *child, const uint16_t *sel, uint32_t n);
STATUS batch_fetch(Batch *b, const Tid *tids); /* by position */
STATUS batch_compute(Batch *b, const Chunk *in);
/* As batch_compute, but only the rows of one slice stay in the batch (expr/slices.h). The others must begin the next one. */
STATUS batch_compute_slice(Batch *b, const Chunk *in);
static inline uint32_t batch_number(const Batch *b, uint32_t i)
{
    return sel_row(b->sel, i);
}

/* A column's new value: BatchSet.values are numbers of these. */
const Vector *batch_value(const Batch *b, uint32_t number);
/* The new (DELETE: old) physical row of position i; strings are those of the vectors. */
void batch_new_row(Batch *b, uint32_t i, HeapValue *out_row);
/* Is it CHECK OPTION that the row at `limit` violates? */
bool batch_refused_by_view(const Batch *b);
/* The error of the row at `limit`. */
STATUS batch_violation(Batch *b, Tid tid);

/* The old version of the row at position i, which this transaction has locked or changed at `tid`. */
static inline RowVersion batch_old_version(const Batch *b, uint32_t i, Tid tid)
{
    return (RowVersion){tid, b->old_xmins != NULL ? b->old_xmins[i] : 0, write_own_xid(b->writer)};
}

/* Updates or deletes the row at position i, which is at `tid`; results as txn_update. */
STATUS batch_change(Batch *b, uint32_t i, Tid tid, TxnRowResult *out_result, Tid *out_tid);
/* The row at position i has been written, and stands (DELETE: stood) at `tid`. */
void batch_note_done(Batch *b, uint32_t i, Tid tid);
/* RETURNING's values of one slice of the rows done into `out`, a view of the node's types. The others stay in `done`. */
STATUS batch_return(Batch *b, Chunk *out);

/* Called before the row at position `at` is written. Once the statement has read from disk, it reads for the next rows too. */
void batch_read_ahead(Batch *b, uint32_t at, bool only_arbiters);

/* ---- batch_long.c ---- */

/* Shows a HEAP_OVERFLOW value in old_columns. *io_bytes grows by its length if the batch's expressions may read it. */
STATUS batch_show_long_value(Batch *b, uint32_t attribute, uint32_t number, HeapValue old, uint64_t *io_bytes);
/* Reads the references among the new values of an UPDATE, but for those that leave a column as it is. */
STATUS batch_read_new_values(Batch *b);
/* Is `value` the HEAP_OVERFLOW value `stored`, or has it the same bytes? */
STATUS batch_is_same_value(Batch *b, const HeapValue *stored, const HeapValue *value, bool *out_is_same);
/* Leaves no reference in the one row of the batch, old or new. */
STATUS batch_read_whole_row(Batch *b);
HeapValue batch_unchanged_value(const Batch *b, uint32_t i, uint32_t attribute, const StrView *ref);
/* What `v`, a column of the new rows, has at position i. A long value that stays as it is comes as HEAP_OVERFLOW. */
static inline HeapValue batch_heap_value(const Batch *b, const Vector *v, uint32_t i, uint32_t attribute)
{
    const uint32_t number = batch_number(b, i);
    return vec_is_long_ref(v, number) ? batch_unchanged_value(b, i, attribute, vec_at(v, number))
                                      : heap_value_of(v, number, &b->writer->rel->columns[attribute].value_type);
}

/* ---- batch_before.c ---- */

/* Puts an attribute (from 0) into the set, or gives it another value. */
void batch_set_put(const Writer *w, BatchSet *set, uint32_t attribute, uint32_t value);
STATUS batch_before_open(Op *op, Batch *b, uint32_t rows);
void batch_before_end(Batch *b);
/* Forgets what the triggers changed in the last row. */
void batch_before_reset(Batch *b);
/*
 * Fires the triggers for the one row of the batch, which is locked at `tid` unless it is new. b->set and b->row then
 * have what they changed.
 */
STATUS batch_before_fire(Batch *b, Tid tid, bool *out_skip);
const Vector *batch_before_value(const Batch *b, uint32_t attribute);

/* ---- statement_hooks.c ---- */

/* The coordinator of a fragment fires them (shard/change.h). */
static inline bool write_has_statement_hooks(const ExecEnv *env, const CatRelation *rel)
{
    return (rel->fires.before_statement | rel->fires.after_statement | rel->fires.transition) != 0 &&
           env->triggers != NULL && env->inputs == NULL;
}
/* For a PHYSICAL_MODIFY or PHYSICAL_MERGE_INTO with such hooks: before its child is first asked, and after its last row. */
STATUS write_statement_begins(Op *op);
STATUS write_statement_ends(Op *op);
/* Either of them for a change that a fragment makes. */
STATUS write_statement_elsewhere(Op *op, const LogicalModify *change, bool before);

#endif
