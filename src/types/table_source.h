/*
 * types/table_source.h: rows from outside the database, which a query scans as it scans a table.
 *
 * A source is *described* while a statement is bound. The description has the columns, and divides the rows into numbered
 * *parts*, which can be read in any order and by several threads. A module registers a source as the SrfDef of a function.
 *
 * Invariants
 *  S1  A SourceTable is immutable and owns nothing but arena memory. Any number of readers may use it at a time.
 *  S2  A reader gives exactly the rows of its part that pass the request's predicates. It may leave out those that fail a hint.
 *  S3  A reader fails if the data are no longer those that were described.
 */
#ifndef RDB_TYPES_TABLE_SOURCE_H
#define RDB_TYPES_TABLE_SOURCE_H

#include "access/heap/heap.h"
#include "types/func.h"

enum { SOURCE_COLUMNS_MAX = 1600, SOURCE_NAME_BYTES_MAX = 63 };

typedef struct TableSource TableSource;
typedef struct SourceReader SourceReader;

/* Each source has a struct of its own that begins with this one. */
typedef struct SourceTable {
    const TableSource *source;
    RecordFields columns; /* with distinct names */
    uint64_t n_rows;
    uint32_t n_parts;
} SourceTable;

typedef struct SourceCall {
    const void *const *args; /* of the function, as physical values; none is NULL */
    RecordFields declared;   /* the column definition list, for a source that would otherwise guess; n 0 = none */
} SourceCall;

/* For the planner. No result depends on it. */
typedef struct SourceEstimate {
    double distinct; /* 0 = not known */
    double null_fraction;
    bool has_range;
    HeapValue min, max;
} SourceEstimate;

/* Columns are numbered as in the table. */
typedef struct SourcePredicates {
    const HeapPredicate *v;
    uint32_t n;
} SourcePredicates;

typedef struct SourceRequest {
    const uint32_t *columns; /* those of the chunks, each at most once */
    uint32_t n_columns;
    SourcePredicates predicates; /* also on other columns */
    uint32_t capacity;           /* the most rows of a chunk */
    const SessionFacts *facts;
} SourceRequest;

struct TableSource {
    /* The table lives in fx->arena. The caller has checked the privileges. */
    Status (*describe)(FnCtx *fx, const SourceCall *call, const SourceTable **out_table);
    Status (*estimate)(Ctx *cx, const SourceTable *table, uint32_t column, SourceEstimate *out_estimate);
    /* `cx`, and what the request points to, must outlive the reader. *out_reader is to be closed after a failure too. */
    Status (*open)(Ctx *cx, const SourceTable *table, const SourceRequest *request, SourceReader **out_reader);
    /* Goes to the start of a part. Hints are on columns of the chunks. *out_has_rows is false if the part need not be read. */
    Status (*seek)(SourceReader *reader, uint32_t part, SourcePredicates hints, bool *out_has_rows);
    /* A chunk that is not empty, valid until the next call; NULL at the end of the part. */
    Status (*next)(SourceReader *reader, SourcePredicates hints, Chunk **out_chunk);
    void (*close)(SourceReader *reader);
};

/* ---- for readers ---- */

/* Returns the HeapWidth of the values of the type. */
unsigned source_width(const ValueType *type);
/* Returns a vector that shares the values and null flags of `v` and owns no memory. */
Vector source_view(const Vector *v);
/* Sets the first n bits of a selection bitmap and clears the others. It has VECTOR_SIZE bits, as heap_filter_values
 * expects. */
void source_select_all(uint32_t n, uint64_t *out_words);
/* Sets the selection vector of the chunk to the rows whose bits are set in the bitmap `words`. */
void source_set_selection(const uint64_t *words, Chunk *io_chunk);

#endif
