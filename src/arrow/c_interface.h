/*
 * arrow/c_interface.h: schemas and batches to and from Arrow's C data interface, for the library's host.
 */
#ifndef RDB_ARROW_C_INTERFACE_H
#define RDB_ARROW_C_INTERFACE_H

#include "arrow/c_data.h"
#include "arrow/message.h"
#include "arrow/reader.h"
#include "types/func.h"

/*
 * Copies the fields into a struct schema of the C data interface. *out must be zeroed, and is to be released after a
 * failure too. Returns false if memory runs out.
 */
MUST_CHECK bool arrow_export_schema(const ArrowField *fields, uint32_t n_fields, ArrowSchema *out);
/*
 * Copies a batch into a struct array of the C data interface. *out must be zeroed, and is to be released after a
 * failure too. Returns false if memory runs out.
 */
MUST_CHECK bool arrow_export_batch(const ArrowField *fields, uint32_t n_fields, const ArrowBatch *batch,
                                   ArrowArray *out);

/*
 * Sets the reader's columns from the host's schema, as arrow_reader_take does from a message. Dictionaries are allowed
 * here.
 */
STATUS arrow_import_schema(ArrowReader *r, Ctx *cx, const ArrowSchema *schema);
/*
 * Makes the host's array the reader's current batch. Fails if it does not match the schema. The interface gives no
 * sizes of buffers, so the host is trusted.
 */
STATUS arrow_import_batch(ArrowReader *r, Ctx *cx, const ArrowArray *batch);
/*
 * Fills an empty vector with n values of a column from the row `first` on, as `type` would read their texts. Strings
 * point into the batch or into fx->arena. A time that is finer than a microsecond fails with 22008, unless
 * r->adjusted was set.
 */
STATUS arrow_reader_vector(const ArrowReader *r, FnCtx *fx, uint32_t column, uint32_t first, uint32_t n,
                           const ValueType *type, Vector *out);

#endif
