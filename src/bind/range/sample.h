/*
 * bind/range/sample.h: TABLESAMPLE, as a filter on a hash of the row's address or page. Private.
 */
#ifndef RDB_BIND_RANGE_SAMPLE_H
#define RDB_BIND_RANGE_SAMPLE_H

#include "bind/bind_int.h"

/* `item` is the sampled relation, whose rows are *io_rows. */
STATUS bind_sample(Binder *b, Scope *s, const AstTableSample *sample, RangeItem *item, Logical **io_rows);

#endif
