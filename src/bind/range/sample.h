/*
 * bind/range/sample.h: TABLESAMPLE, as a filter on a hash of the row's address or page.
 * An extension's method takes a number of rows, those with the lowest hashes, or else the rows that are read in a given
 * time (types/sample.h). Private.
 */
#ifndef RDB_BIND_RANGE_SAMPLE_H
#define RDB_BIND_RANGE_SAMPLE_H

#include "bind/bind_int.h"

/* Binds a TABLESAMPLE clause on the relation `item`, and restricts its rows, *io_rows, to the sample. */
STATUS bind_sample(Binder *b, Scope *s, const AstTableSample *sample, RangeItem *item, Logical **io_rows);

/*
 * Looks up the handler function of an extension's sampling method. *out_function is 0 if there is no such method.
 * *out_schema is the handler's schema, whose OID is 0 if the handler is not installed in the database.
 */
STATUS sample_method_handler(Binder *b, Str method, Oid *out_function, CatObject *out_schema);

#endif
