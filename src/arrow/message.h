/*
 * arrow/message.h: writes the messages of Arrow's IPC format.
 *
 * A message is a header, which is a flatbuffer, and a body. A stream puts a frame around each header; Flight sends
 * header and body as two fields. All functions append, and a lack of memory shows in out->failed.
 */
#ifndef RDB_ARROW_MESSAGE_H
#define RDB_ARROW_MESSAGE_H

#include "arrow/field.h"

/* The values of one field, without those of its children. */
typedef struct ArrowBuffers {
    uint32_t length, null_count;
    unsigned n_buffers;
    Str buffers[3];
} ArrowBuffers;

typedef struct ArrowBatch {
    uint32_t rows;
    const ArrowBuffers *arrays; /* a field's array, then its children's, then the next field's */
    uint32_t n_arrays;
} ArrowBatch;

/* Appends the header of a schema message, which has no body. */
void arrow_put_schema_header(const ArrowField *fields, uint32_t n_fields, StrBuf *out);
/* Appends the header of a record batch message. */
void arrow_put_batch_header(const ArrowBatch *batch, StrBuf *out);
/* Returns the size of a batch's body, including padding. */
size_t arrow_body_bytes(const ArrowBatch *batch);
/* Appends the body of a batch: all its buffers, each padded. */
void arrow_put_body(const ArrowBatch *batch, StrBuf *out);

/* Appends the framed schema message that begins a stream. Any number of batches and the end follow it. */
void arrow_stream_schema(const ArrowField *fields, uint32_t n_fields, StrBuf *out);
/* Appends a record batch to a stream: its framed header and its body. */
void arrow_stream_batch(const ArrowBatch *batch, StrBuf *out);
/* Appends the end-of-stream marker. */
void arrow_stream_end(StrBuf *out);

#endif
