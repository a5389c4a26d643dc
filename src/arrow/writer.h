/*
 * arrow/writer.h: collects the chunks of a result into record batches of bounded size.
 *
 *     arrow_writer_add, ... until arrow_writer_is_full or the end --> arrow_writer_batch --> arrow_writer_reset
 */
#ifndef RDB_ARROW_WRITER_H
#define RDB_ARROW_WRITER_H

#include "arrow/message.h"
#include "bind/logical.h"

/* A batch is full with so much. gRPC's clients take messages of 4 MiB unless they are told otherwise. */
enum { ARROW_BATCH_BYTES = 512 * 1024, ARROW_BATCH_ROWS = 64 * 1024 };

/* A zeroed one has no columns, and may be given to arrow_writer_done. */
typedef struct ArrowWriter {
    struct ArrowColumn *columns;
    uint32_t n_columns;
    ArrowBuffers *arrays;
    uint32_t rows; /* of the batch so far */
    size_t bytes;
} ArrowWriter;

/* Builds the Arrow fields of a result's columns, in `arena`. */
STATUS arrow_fields_of(Ctx *cx, Arena *arena, const LogicalColumns *columns, const ArrowField **out_fields);

/*
 * Initializes a writer with an empty batch. The fields are those of arrow_fields_of, but may differ in `name`,
 * `not_null` and `metadata`, and an integer may stand for any type of its width. They and `arena` must outlive the
 * writer.
 */
STATUS arrow_writer_init(ArrowWriter *w, Ctx *cx, Arena *arena, const ArrowField *fields, uint32_t n_fields);
/* From now on an infinite date, timestamp or interval gets a finite substitute, and is counted in *io_count. */
void arrow_writer_adjust(ArrowWriter *w, uint64_t *io_count);
/* Frees the writer's buffers and zeroes it. */
void arrow_writer_done(ArrowWriter *w);

/*
 * Adds the first rows of the chunk's selection, at least one, to a batch that is not full. Fails with 22003 or 22008
 * for a value that its Arrow type cannot hold, and with 0A000 for an array of several dimensions. After a failure only
 * arrow_writer_done may follow.
 */
STATUS arrow_writer_add(ArrowWriter *w, FnCtx *fx, const LogicalColumns *columns, const Chunk *chunk,
                        uint32_t *out_taken);
/* Returns whether the batch has reached ARROW_BATCH_BYTES or ARROW_BATCH_ROWS. */
bool arrow_writer_is_full(const ArrowWriter *w);
/* Ends the batch, which is valid until arrow_writer_reset begins the next one. */
ArrowBatch arrow_writer_batch(ArrowWriter *w);
/* Empties the batch to begin the next one. */
void arrow_writer_reset(ArrowWriter *w);

#endif
