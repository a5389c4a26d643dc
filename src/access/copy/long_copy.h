/*
 * access/copy/long_copy.h: copying a long (out-of-line) value in its stored form, so that it is not compressed again.
 */
#ifndef RDB_ACCESS_COPY_LONG_COPY_H
#define RDB_ACCESS_COPY_LONG_COPY_H

#include "access/long/long_value.h"

/*
 * Begins to copy the long value at `ref` of `from` into `table`. It reads the value, partly into cx->arena, and sets up
 * `w` in place of long_value_write_begin. The caller goes on with long_value_write_step; after the last step, w->head
 * is the reference of the copy.
 */
STATUS long_value_copy_begin(Ctx *cx, LongValueWriter *w, HeapTable *table, OverflowOwner from, PageId ref,
                             uint32_t value_len);

#endif
