/*
 * exec/shard/copies.h: changed rows of reference tables, as bytes from home to the other members.
 *
 * Key idea: all copies of a table hold the same rows, at other addresses. So a change names its row by a unique key, or
 * else by all its values, and repeating home's changes in home's order cannot violate a constraint. A change keeps its
 * command number: a statement sees the same rows in every group.
 *
 *     change   u32 table, u32 command, u32 index (0: none), u32 bytes of the old row, u32 bytes of the new row,
 *              old row, new row
 *     row      for each column that is not dropped a ValueTag, and after TAG_VALUE the value; a string has a u32
 *              length; last a zero byte
 *
 * An INSERT has no old row and a DELETE no new one. With an index, the old row has only that index's columns.
 *
 * A *relocated* row, which an UPDATE takes to another shard, has the form of an INSERT, with its shard in place of the
 * index.
 */
#ifndef RDB_EXEC_SHARD_COPIES_H
#define RDB_EXEC_SHARD_COPIES_H

#include "exec/exec.h"

/*
 * Applies serialized changes of reference tables to this group's copies. It fires no trigger and records no event, but
 * tells env->references of updated and deleted rows. Takes ROW EXCLUSIVE locks through env->view. Fails with 08P01 if
 * the bytes are malformed, and with XX001 if a row is missing here.
 */
STATUS copies_apply(const ExecEnv *env, Str changes);

typedef struct RelocatedRow {
    Oid table;
    uint32_t shard; /* from 0 */
    Str bytes;      /* the whole change */
} RelocatedRow;

/*
 * Parses the first relocated row of *io_rows into *out_row, and advances *io_rows past it. Returns false if there is
 * none or it is malformed; in the latter case *io_rows is not empty.
 */
bool copies_take_relocated(Str *io_rows, RelocatedRow *out_row);
/*
 * Inserts serialized relocated rows, whose shards the caller must have locked. Records events and checks keys, but
 * fires no trigger.
 */
STATUS copies_store_relocated(const ExecEnv *env, Str rows);

#endif
