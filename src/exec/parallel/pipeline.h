/*
 * exec/parallel/pipeline.h: which parts of a plan may run on several threads. Private.
 *
 * A pipeline is a scan of a table, its *source*, with the filters, projections and joins above it that take it as their
 * left input. Its output is the concatenation of its outputs for any ranges of the table's pages.
 */
#ifndef RDB_EXEC_PARALLEL_PIPELINE_H
#define RDB_EXEC_PARALLEL_PIPELINE_H

#include "exec/exec_int.h"

/* Returns the estimated cost of running the pipeline that ends at `top`, without that of building its hash tables. */
double pipeline_work(const Physical *top);
/* Returns whether `top` ends a pipeline that is parallel safe and has enough work for two workers. */
bool pipeline_is_parallel(const Exec *e, const Physical *top);
/*
 * Returns whether the pipeline has uncorrelated scalar subqueries that are too costly for each worker to run by itself.
 */
bool pipeline_has_costly_constants(const Exec *e, const Physical *top);
/* Returns whether the expressions of this node are parallel safe. Its children are not examined. */
bool pipeline_node_is_safe(const Exec *e, const Physical *node);
/* Returns whether running the tree has no side effects. */
bool pipeline_is_pure(const Exec *e, const Physical *root);
/*
 * Returns whether the tree gives the same rows each time it runs within one execution. Returns false if that is not
 * known.
 */
bool pipeline_is_repeatable(const Exec *e, const Physical *root);

#endif
