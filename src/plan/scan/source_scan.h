/*
 * plan/scan/source_scan.h: the scan of a TableSource, such as a file. Conditions that the source cannot evaluate stand
 * in a filter above it.
 */
#ifndef RDB_PLAN_SOURCE_SCAN_H
#define RDB_PLAN_SOURCE_SCAN_H

#include "bind/range/source.h"
#include "plan/physical.h"

typedef struct PhysicalSource {
    const Logical *logical;  /* the LOGICAL_SOURCE */
    const uint32_t *columns; /* column i of the node is this one of the table */
    SourcePredicates predicates;
    const Expr *condition; /* what they were made from, for EXPLAIN; NULL = nothing */
    /*
     * Conditions of the filter with parameters or stable functions, which give more predicates at the start. Not
     * compiled.
     */
    PhysicalExprs deferred;
} PhysicalSource;

/*
 * Returns whether `id` is a column of the source, and if so sets *out_column to its position in the source's table. It
 * serves as ExprHeapColumns.find, with the PhysicalSource as `arg`.
 */
bool source_find_column(void *arg, ColumnId id, uint16_t *out_column);

#endif
