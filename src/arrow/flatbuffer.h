/*
 * arrow/flatbuffer.h: as much of the FlatBuffers encoding as Arrow's metadata needs. Private.
 *
 * A table begins with the distance back to its vtable, which gives the place of each field that is present. A string,
 * vector or table is reached through a reference: a 32-bit distance forward.
 */
#ifndef RDB_ARROW_FLATBUFFER_H
#define RDB_ARROW_FLATBUFFER_H

#include "base/str.h"

/*
 * Writes front to back: a parent first, then each child, which fills in the reference `from` that the parent has left
 * open. Every field gets eight bytes, so that scalars of any width are aligned and are set alike. Positions are offsets
 * into `out`. A lack of memory shows in out->failed.
 */
typedef struct FlatBuilder {
    StrBuf *out;
    size_t start; /* of the flatbuffer, and of the reference to its root table */
} FlatBuilder;

/* Begins a flatbuffer at the end of `out`, with an open reference to its root table. */
FlatBuilder flat_begin(StrBuf *out);
/* Ends the flatbuffer by padding it to a multiple of eight bytes. */
void flat_end(FlatBuilder *b);
/* Returns a table whose fields are all absent. */
size_t flat_add_table(FlatBuilder *b, size_t from, unsigned n_fields);
/* Sets a scalar field of a table, and marks it as present. */
void flat_set(FlatBuilder *b, size_t table, unsigned field, int64_t value);
/* Marks a field of a table as present, and returns its position as an open reference. */
size_t flat_open(FlatBuilder *b, size_t table, unsigned field);
/* Appends a string, and points the open reference `from` to it. */
void flat_add_string(FlatBuilder *b, size_t from, Str text);
/* Returns the first of n zeroed elements. The elements of a vector of tables are open references. */
size_t flat_add_vector(FlatBuilder *b, size_t from, size_t n, size_t element_bytes);
/* Overwrites `bytes` bytes at position `at` of the flatbuffer. */
void flat_store(FlatBuilder *b, size_t at, const void *value, size_t bytes);

/* Reads any bytes. What lies outside of them reads as absent and sets `is_broken`, which is checked once at the end. */
typedef struct FlatReader {
    Str bytes;
    bool is_broken;
} FlatReader;

/* A table is its position. 0 is an absent table, whose fields are all absent. */
typedef struct FlatVector {
    size_t first;
    uint32_t n;
} FlatVector;

/* Returns the position of the root table. */
size_t flat_root(FlatReader *r);
/* Returns a signed scalar field of 1, 2, 4 or 8 bytes, or `if_absent`. */
int64_t flat_scalar(FlatReader *r, size_t table, unsigned field, size_t bytes, int64_t if_absent);
/* Returns the position of the table that a field refers to, or 0 if it is absent. */
size_t flat_table(FlatReader *r, size_t table, unsigned field);
/*
 * Returns the vector that a field refers to. It is empty if the field is absent or the vector does not lie within the
 * bytes.
 */
FlatVector flat_vector(FlatReader *r, size_t table, unsigned field, size_t element_bytes);
/* Returns the position of table `i` in a vector of tables. */
size_t flat_table_at(FlatReader *r, FlatVector tables, uint32_t i);
/* Returns a string field, which is empty if it is absent. */
Str flat_string(FlatReader *r, size_t table, unsigned field);

#endif
