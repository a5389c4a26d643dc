/*
 * base/testing/code_paths.h: how often each operator, fast path and adaptive path has run, so that tests can tell what
 * they miss.
 *
 * The paths are the rows of code_paths.def. Only builds with slow checks count them, each in a metric of the engine
 * whose session the thread works for (base/guard.h). Other builds have neither the code nor the metrics.
 */
#ifndef RDB_BASE_CODE_PATHS_H
#define RDB_BASE_CODE_PATHS_H

#include "base/mem.h"
#include "base/str.h"

typedef enum CodePath {
#define OPERATOR(name) CODE_PATH_op_##name,
#define PATH(name) CODE_PATH_##name,
#include "base/testing/code_paths.def"
    CODE_PATH_COUNT
} CodePath;

#ifdef RDB_SLOW_CHECKS
enum { COUNTS_CODE_PATHS = 1 };
#else
enum { COUNTS_CODE_PATHS = 0 };
#endif

/* The condition must have no effects. */
#define COUNT_PATH_IF(name, condition) (COUNTS_CODE_PATHS && (condition) ? code_path_count(CODE_PATH_##name) : (void)0)
#define COUNT_PATH(name) COUNT_PATH_IF(name, true)

typedef struct CodePaths CodePaths;

/* Allocates zeroed counters for all paths. Returns NULL if memory runs out. */
MUST_CHECK CodePaths *code_paths_new(Budget *budget);
/* Frees the counters, which may be NULL. */
void code_paths_free(Budget *budget, CodePaths *paths);
/* Appends rustdb_code_path_runs_total, with a sample for each path. Appends nothing for NULL. */
void code_paths_write_metrics(const CodePaths *paths, StrBuf *out);

/* Counts one run of a path. Does nothing on a thread that works for no session. */
void code_path_count(CodePath path);

#endif
