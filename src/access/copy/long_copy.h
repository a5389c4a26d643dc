/*
 * access/copy/long_copy.h: copying a long value in its stored form, so that it is not compressed again.
 */
#ifndef RDB_ACCESS_COPY_LONG_COPY_H
#define RDB_ACCESS_COPY_LONG_COPY_H

#include "access/long/long_value.h"

/*
 * In place of long_value_write_begin: reads the value at `ref`, partly into cx->arena. After the last step, w->head is
 * the reference of the copy.
 */
STATUS long_value_copy_begin(Ctx *cx, LongValueWriter *w, HeapTable *table, OverflowOwner from, PageId ref,
                             uint32_t value_len);

#endif
