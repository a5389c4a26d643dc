/*
 * incremental/delta/rows.h: single rows as pointers, as bytes, in hash tables and on their way to the executor.
 *
 * A row is an array of pointers to physical values, NULL for NULL. As bytes it is, for each column, 0 for NULL or 1 and
 * the value; a string has its length (u32) in front. Two rows are the same if their bytes are, so 1.0 is not 1.00.
 */
#ifndef RDB_INCREMENTAL_DELTA_ROWS_H
#define RDB_INCREMENTAL_DELTA_ROWS_H

#include "base/map.h"
#include "exec/exec.h"

typedef const void *const *RowValues;

typedef struct RowType {
    const ValueType *v;
    uint32_t n;
} RowType;
/* Makes in `arena` the row type that has the types of these columns. */
STATUS row_type_of_columns(Ctx *cx, Arena *arena, const LogicalColumns *columns, RowType *out_type);
/* Makes in `arena` the row type that has the result types of these expressions. */
STATUS row_type_of_exprs(Ctx *cx, Arena *arena, const LogicalExprs *exprs, RowType *out_type);

/* Room for one row of a type. */
typedef struct RowRoom {
    RowType type;
    ExprValue *cells;
    const void **values;
} RowRoom;
/* Allocates in `arena` a buffer for one row of the type. */
STATUS row_room_init(Ctx *cx, Arena *arena, RowType type, RowRoom *out_room);
/* Sets a column to a value of the same SQL type in any representation. A converted number lives in `scratch`. */
STATUS row_room_set(Ctx *cx, Arena *scratch, RowRoom *room, uint32_t column, const ValueType *from, const void *value);

/* Appends the row in the byte format described above. */
void row_encode(RowType type, RowValues values, StrBuf *out);
/* Decodes a row into `room`; strings point into `bytes`. Returns ST_RETRY, with no error set, if they are not a row of
 * its type. */
STATUS row_decode(Str bytes, RowRoom *room);

/* ---- hash tables ---- */

typedef struct RowEntry {
    struct RowEntry *next, *previous; /* in the order of insertion */
    struct RowEntry *same_hash;
    Str key;
    alignas(16) unsigned char payload[]; /* zeroed at first */
} RowEntry;

typedef struct RowMap {
    U64Map by_hash;
    RowEntry *first, *last;
    size_t payload_bytes;
    size_t bytes; /* that its entries take, roughly */
} RowMap;
/* Initialises an empty hash table whose entries have `payload_bytes` of payload. */
void row_map_init(RowMap *m, Budget *budget, size_t payload_bytes);
/* Removes all entries and frees all memory. The map stays usable. */
void row_map_clear(RowMap *m);
/* Returns the entry with this key, or NULL. */
RowEntry *row_map_find(const RowMap *m, Str key);
/* Finds the entry with this key, or adds one with a copy of the key and a zeroed payload. `out_is_new` may be NULL. */
STATUS row_map_enter(Ctx *cx, RowMap *m, Str key, RowEntry **out_entry, bool *out_is_new);
/* Removes and frees the entry. */
void row_map_remove(RowMap *m, RowEntry *entry);

/* Initialises an empty bag (multiset): a RowMap whose payload is a signed weight. Rows of weight 0 are not in it. */
void bag_init(RowMap *bag, Budget *budget);
/* Adds `weight` to the weight of an encoded row, and removes the row if that becomes 0. */
STATUS bag_add(Ctx *cx, RowMap *bag, Str row, int64_t weight);
/* Returns the weight of an entry of a bag. */
static inline int64_t bag_weight(const RowEntry *entry)
{
    return (int64_t)load_u64(entry->payload);
}

/* ---- rows for the executor ---- */

/* Rows in memory, and beyond work_mem in a file. First all are added, then they are read. Zeroed: empty. */
typedef struct RowSpool {
    ExecKept *kept; /* NULL unless it is open */
    RowType type;
    Chunk pending;
    size_t pending_bytes;
    uint64_t n_rows;
} RowSpool;
/* Opens an empty spool for rows of the type. */
STATUS row_spool_open(const ExecEnv *env, Arena *arena, RowType type, RowSpool *out_spool);
/* Appends a copy of the row. */
STATUS row_spool_add(Ctx *cx, RowSpool *spool, RowValues values);
/* Moves the buffered rows to `kept`. Call it before `kept` is read. */
STATUS row_spool_flush(RowSpool *spool);
/* Frees the rows and leaves the spool zeroed. */
void row_spool_close(RowSpool *spool);

#endif
