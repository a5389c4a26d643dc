/*
 * exec/shard/placed_rows.h: what a Writer does for tables that have a placement. Private to exec.
 */
#ifndef RDB_EXEC_SHARD_PLACED_ROWS_H
#define RDB_EXEC_SHARD_PLACED_ROWS_H

#include "catalog/shard/placement.h"
#include "exec/write/batch.h"

/* ---- placed_rows.c ---- */

/* Sets w->here and w->copies, and marks the distribution key in `keyed`, so that an UPDATE of it reads the old row. */
STATUS placed_open(Writer *w, bool *keyed);
/* These three are for a writer with `here`, and fail with 0A000. New rows must belong to shards of this Raft group. */
STATUS placed_check_inserted(const Batch *b);
/* A BEFORE INSERT trigger may not change the distribution key. */
STATUS placed_check_changed(Writer *w, const HeapValue *old_key, const HeapValue *new_key);
/* Of b->new_values. *out_rows is NULL if the row stays, and otherwise the argument for placed_relocate. */
STATUS placed_check_updated(Batch *b, const HeapValue *old_row, StrBuf **out_rows);
/* Before the batch's one row leaves its partition: it must keep its key. */
STATUS placed_check_moved(Batch *b);
/* In place of the update: deletes the row, appends its new version to `rows`, and tells keys and triggers of an UPDATE. */
STATUS placed_relocate(Batch *b, uint32_t i, Tid tid, StrBuf *rows, TxnRowResult *out_result, Tid *out_tid);

static inline const CatColumn *placed_key(const CatRelation *rel)
{
    return &rel->columns[rel->placement->key - 1];
}

/* ---- copies.c ---- */

enum { CHANGE_HEAD_BYTES = 20 };
typedef enum ValueTag { TAG_NULL, TAG_VALUE, TAG_OMITTED } CopyTag; /* in a new row, omitted is unchanged */

/* For a writer that `copies`: appends a change. The rows may have overflow references. */
STATUS copies_add(Writer *w, const HeapValue *old_row, const HeapValue *new_row);
/* Appends a row that goes to this shard, counted from 0. */
STATUS copies_add_relocated(Writer *w, uint32_t shard, const HeapValue *row, StrBuf *out);
/* Appends all columns of a physical row. */
STATUS copies_put_row(Writer *w, const HeapValue *row, StrBuf *out);
/* Can the index, which has all rows, name one of them? */
bool copies_index_names_rows(const CatIndex *x);

#endif
