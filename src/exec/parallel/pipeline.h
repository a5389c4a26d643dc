/*
 * exec/parallel/pipeline.h: which parts of a plan may run on several threads. Private.
 *
 * A pipeline is a scan of a table, its *source*, with the filters, projections and joins above it that take it as their
 * left input. Its output is the concatenation of its outputs for any ranges of the table's pages.
 */
#ifndef RDB_EXEC_PARALLEL_PIPELINE_H
#define RDB_EXEC_PARALLEL_PIPELINE_H

#include "exec/exec_int.h"

/* The estimated cost of running the pipeline that ends at `top`, without building its hash tables. */
double pipeline_work(const Physical *top);
/* Does a pipeline end at `top` that workers may run, and that has enough work for two? */
bool pipeline_is_parallel(const Exec *e, const Physical *top);
/* Has such a pipeline subqueries of one value that cost too much for each worker to run them? */
bool pipeline_has_costly_constants(const Exec *e, const Physical *top);
/* May a worker evaluate the expressions of this node? It says nothing about the node's children. */
bool pipeline_node_is_safe(const Exec *e, const Physical *node);
/* Does running the tree have no effect but its rows? */
bool pipeline_is_pure(const Exec *e, const Physical *root);
/* Does this tree give the same rows whenever it is run in one execution? False if that is not known. */
bool pipeline_is_repeatable(const Exec *e, const Physical *root);

#endif
