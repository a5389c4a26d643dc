/*
 * exec/shard/placed_rows.h: what a Writer does for distributed and reference tables (those that have a *placement*).
 * Private to exec.
 *
 * The placed_check functions are for a writer whose `here` is set, and fail with 0A000.
 */
#ifndef RDB_EXEC_SHARD_PLACED_ROWS_H
#define RDB_EXEC_SHARD_PLACED_ROWS_H

#include "catalog/shard/placement.h"
#include "exec/write/batch.h"

/* ---- placed_rows.c ---- */

/*
 * Prepares a writer for such a table by setting w->here or w->copies. Marks the distribution key in `keyed`, so that an
 * UPDATE of it reads the old row.
 */
STATUS placed_open(Writer *w, bool *keyed);
/* Checks that all new rows of the batch belong to shards of this Raft group. */
STATUS placed_check_inserted(const Batch *b);
/* Checks that a BEFORE INSERT trigger has not changed the distribution key from `old_key` to another value. */
STATUS placed_check_changed(Writer *w, const HeapValue *old_key, const HeapValue *new_key);
/*
 * Checks the distribution key in b->new_values. Sets *out_rows to NULL if the updated row stays, and otherwise to the
 * buffer to pass to placed_relocate.
 */
STATUS placed_check_updated(Batch *b, const HeapValue *old_row, StrBuf **out_rows);
/* Checks that the batch's one row, which is about to move to another partition, keeps its distribution key. */
STATUS placed_check_moved(Batch *b);
/*
 * Moves row `i` of an UPDATE to another shard: deletes it at `tid`, and appends its new version to `rows`. Foreign keys
 * and triggers see an UPDATE.
 */
STATUS placed_relocate(Batch *b, uint32_t i, Tid tid, StrBuf *rows, TxnRowResult *out_result, Tid *out_tid);

/* Returns the distribution key column of the distributed table `rel`. */
static inline const CatColumn *placed_key(const CatRelation *rel)
{
    return &rel->columns[rel->placement->key - 1];
}

/* ---- copies.c ---- */

enum { CHANGE_HEAD_BYTES = 20 };
typedef enum ValueTag { TAG_NULL, TAG_VALUE, TAG_OMITTED } CopyTag; /* in a new row, omitted is unchanged */

/*
 * Serializes a changed row of a reference table for the other groups (copies.h), if there are any. It is for a writer
 * whose `copies` is set. The rows may have overflow references.
 */
STATUS copies_add(Writer *w, const HeapValue *old_row, const HeapValue *new_row);
/* Serializes to `out` a row that moves to `shard`, counted from 0. */
STATUS copies_add_relocated(Writer *w, uint32_t shard, const HeapValue *row, StrBuf *out);
/* Serializes all columns of a physical row to `out`. */
STATUS copies_put_row(Writer *w, const HeapValue *row, StrBuf *out);
/*
 * Returns whether a key of `x` can identify a row in another group's copy. It must be a unique, non-deferred B+tree on
 * plain columns that has all rows.
 */
bool copies_index_names_rows(const CatIndex *x);

#endif
