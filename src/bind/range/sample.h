/*
 * bind/range/sample.h: TABLESAMPLE, as a filter on a hash of the row's address or page.
 * The method system_rows takes the rows with the lowest hashes. Private.
 */
#ifndef RDB_BIND_RANGE_SAMPLE_H
#define RDB_BIND_RANGE_SAMPLE_H

#include "bind/bind_int.h"

/* `item` is the sampled relation, whose rows are *io_rows. */
STATUS bind_sample(Binder *b, Scope *s, const AstTableSample *sample, RangeItem *item, Logical **io_rows);
/* The schema of an extension's method. Its OID is 0 for any other name. */
STATUS sample_method_schema(Binder *b, Str method, CatObject *out_schema);

#endif
