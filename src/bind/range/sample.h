/*
 * bind/range/sample.h: TABLESAMPLE, as a filter on a hash of the row's address or page.
 * An extension's method takes a number of rows, those with the lowest hashes. Private.
 */
#ifndef RDB_BIND_RANGE_SAMPLE_H
#define RDB_BIND_RANGE_SAMPLE_H

#include "bind/bind_int.h"

/* `item` is the sampled relation, whose rows are *io_rows. */
STATUS bind_sample(Binder *b, Scope *s, const AstTableSample *sample, RangeItem *item, Logical **io_rows);
/* The function that names an extension's method, or 0; and its schema, whose OID is 0 if the database lacks it. */
STATUS sample_method_handler(Binder *b, Str method, Oid *out_function, CatObject *out_schema);

#endif
