/*
 * arrow/column.h: collects the values of one field in Arrow's layout, a vector at a time. Private.
 */
#ifndef RDB_ARROW_COLUMN_H
#define RDB_ARROW_COLUMN_H

#include "arrow/message.h"
#include "types/func.h"

typedef struct ArrowColumn {
    const ArrowField *field;
    const char *name; /* for errors: of the result's column, also in the column of a list's elements */
    uint32_t length;
    StrBuf nulls;   /* a set bit is NULL; the bits beyond its end are clear */
    StrBuf offsets; /* of texts and lists: length + 1 of them, or none while it is empty */
    StrBuf values;
    struct ArrowColumn *elements; /* of a list */
    uint64_t *adjusted;           /* counts infinite times, which get finite substitutes; NULL: they are refused */
} ArrowColumn;

/*
 * Initializes an empty column. `field` is one that arrow_field_for gives, or an integer as wide as the values. Returns
 * false if `arena` has no memory.
 */
MUST_CHECK bool column_init(ArrowColumn *c, const ArrowField *field, const char *name, Arena *arena);
/* Frees the buffers of the column and of its elements. */
void column_done(ArrowColumn *c);

/*
 * Appends the first *io_rows rows of a selection. It stops earlier, after one row at least, once text that it has to
 * format makes the column larger than `bytes_max`, and lowers *io_rows. After a failure only column_done may follow.
 */
STATUS column_append(ArrowColumn *c, FnCtx *fx, const ValueType *type, const Vector *v, const uint16_t *sel,
                     size_t bytes_max, uint32_t *io_rows);
/* Shortens the column to its first `length` values. */
void column_truncate(ArrowColumn *c, uint32_t length);
/* Returns the bytes that the column has collected, including those of its elements. */
size_t column_bytes(const ArrowColumn *c);
/* Fills one array, or two for a list, and returns their number. Only column_truncate to 0 may follow. */
uint32_t column_finish(ArrowColumn *c, ArrowBuffers *out_arrays);

#endif
