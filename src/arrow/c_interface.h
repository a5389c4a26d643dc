/*
 * arrow/c_interface.h: schemas and batches to and from Arrow's C data interface, for the library's host.
 */
#ifndef RDB_ARROW_C_INTERFACE_H
#define RDB_ARROW_C_INTERFACE_H

#include "arrow/c_data.h"
#include "arrow/message.h"
#include "arrow/reader.h"
#include "types/func.h"

/* These copy. *out is zeroed at first, and is to be released after a failure too. False: no memory. */
MUST_CHECK bool arrow_export_schema(const ArrowField *fields, uint32_t n_fields, ArrowSchema *out);
MUST_CHECK bool arrow_export_batch(const ArrowField *fields, uint32_t n_fields, const ArrowBatch *batch,
                                   ArrowArray *out);

/* As arrow_reader_take, with dictionaries too. The interface gives no sizes of buffers, so the host is trusted. */
STATUS arrow_import_schema(ArrowReader *r, Ctx *cx, const ArrowSchema *schema);
STATUS arrow_import_batch(ArrowReader *r, Ctx *cx, const ArrowArray *batch);
/*
 * Fills an empty vector with n values of a column from the row `first` on, as `type` would read their texts. Strings
 * point into the batch or into fx->arena. A time that is finer than a microsecond fails with 22008.
 */
STATUS arrow_reader_vector(const ArrowReader *r, FnCtx *fx, uint32_t column, uint32_t first, uint32_t n,
                           const ValueType *type, Vector *out);

#endif
