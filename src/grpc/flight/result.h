/*
 * grpc/flight/result.h: the rows of one or more runs as one stream of FlightData, for the client or for a spool.
 */
#ifndef RDB_GRPC_FLIGHT_RESULT_H
#define RDB_GRPC_FLIGHT_RESULT_H

#include "arrow/writer.h"
#include "grpc/flight/spool.h"
#include "http/row_format.h"

/* Starts zeroed. */
typedef struct FlightResult {
    /* The caller may set these. */
    Spool *spool;             /* NULL: the messages go to http_out */
    const ArrowField *fields; /* NULL: those of the first run's columns */
    uint32_t n_fields;

    bool has_begun;
    ArrowWriter writer;
    StrBuf messages; /* on their way to the spool */
    int64_t rows;
} FlightResult;

/* Its options are the FlightResult. */
extern const RowFormat FORMAT_FLIGHT;

/*
 * Writes the schema, unless an earlier run has. It is the `begin` of FORMAT_FLIGHT, for a format that changes the
 * columns first.
 */
STATUS result_begin(RowWriter *w);
/*
 * Adds the first rows of a chunk to the current batch, sets *out_taken to their number, and writes the batch if it is
 * full. It does the work of FORMAT_FLIGHT's `rows`, for a format that changes the columns first.
 */
STATUS result_add(RowWriter *w, const LogicalColumns *columns, const Chunk *chunk, uint32_t *out_taken);

/* Writes the last batch. Only a spool can fail; a lack of memory in http_out aborts the answer. */
STATUS result_end(FlightResult *r, HttpExchange *x);
/* Frees the result's buffers. It accepts a zeroed result. */
void result_done(FlightResult *r);

#endif
