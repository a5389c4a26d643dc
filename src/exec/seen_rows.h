/*
 * exec/seen_rows.h: the rows that a recursive UNION has given so far, however many they are. Private.
 *
 * Unlike other operators that remove duplicates, a recursion cannot put rows off until its input has ended. Each batch,
 * which may be a single row, must be answered at once. So rows that have left memory are found through an index.
 */
#ifndef RDB_EXEC_SEEN_ROWS_H
#define RDB_EXEC_SEEN_ROWS_H

#include "exec/collect.h"

typedef struct SeenFiles SeenFiles;

typedef struct SeenRows {
    Op *op;
    Budget budget; /* of the table */
    size_t memory_bytes;
    Groups table; /* the newest rows */
    const ValueType *types;
    uint32_t n_columns;
    SeenFiles *files; /* the others; NULL until the table has been full */
    Chunk *chunk;     /* rows on their way from the table to the files */
    /* Of one call, as long as a vector: */
    uint64_t *hashes;
    uint32_t *groups;
    const Vector **columns; /* [n_columns] */
} SeenRows;

/* For `open` of an operator; `types` live as long as the execution. */
STATUS seen_rows_open(SeenRows *s, Op *op, const ValueType *types, uint32_t n_columns, size_t memory_bytes);
/* Forgets all rows, and frees their memory and files. It may follow a failed open, or none. */
void seen_rows_clear(SeenRows *s);
void seen_rows_end(SeenRows *s);
/*
 * Adds the rows of the chunk, and selects those that are new, in their order. NULL equals NULL, and of equal rows in one
 * chunk the first is new. `out_sel` has room for a vector, and is not the chunk's selection.
 */
STATUS seen_rows_add(SeenRows *s, const Chunk *rows, uint16_t *out_sel, uint32_t *out_n);

#endif
