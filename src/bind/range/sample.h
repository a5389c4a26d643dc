/*
 * bind/range/sample.h: TABLESAMPLE, as a filter on a hash of the row's address or page.
 * An extension's method takes a number of rows, those with the lowest hashes. Private.
 */
#ifndef RDB_BIND_RANGE_SAMPLE_H
#define RDB_BIND_RANGE_SAMPLE_H

#include "bind/bind_int.h"

/* `item` is the sampled relation, whose rows are *io_rows. */
STATUS bind_sample(Binder *b, Scope *s, const AstTableSample *sample, RangeItem *item, Logical **io_rows);
Oid sample_handler(Str method); /* the function of an extension that names the method; 0 = none */
/* The schema of that function. Its OID is 0 if the database lacks the function. */
STATUS sample_method_schema(Binder *b, Oid function, CatObject *out_schema);

#endif
