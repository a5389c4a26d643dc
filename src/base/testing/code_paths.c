/*
 * base/testing/code_paths.c: see code_paths.h.
 */
#include "base/testing/code_paths.h"

#include "base/guard.h"
#include "base/observe/metrics_text.h"

struct CodePaths {
    _Atomic uint64_t runs[CODE_PATH_COUNT]; /* relaxed: a count publishes nothing */
};

static const char *const names[CODE_PATH_COUNT] = {
#define OPERATOR(name) "op_" #name,
#define PATH(name) #name,
#include "base/testing/code_paths.def"
};

CodePaths *code_paths_new(Budget *budget)
{
    return mem_alloc0(budget, sizeof(CodePaths));
}

void code_paths_free(Budget *budget, CodePaths *paths)
{
    if (paths != NULL) {
        mem_free(budget, paths, sizeof *paths);
    }
}

void code_paths_write_metrics(const CodePaths *paths, StrBuf *out)
{
    static const char metric[] = "rustdb_code_path_runs_total";
    if (paths == NULL) {
        return;
    }
    metrics_write_family(out, METRIC_COUNTER, metric, "Times that an operator or a special path has run.");
    for (size_t i = 0; i < CODE_PATH_COUNT; i++) {
        metrics_write_sample(out, metric, "path", names[i],
                             (double)atomic_load_explicit(&paths->runs[i], memory_order_relaxed));
    }
}

void code_path_count(CodePath path)
{
    const GuardOwner *owner = guard_current_owner();
    if (owner != NULL && owner->paths != NULL) {
        ASSERT(path < CODE_PATH_COUNT);
        atomic_fetch_add_explicit(&owner->paths->runs[path], 1, memory_order_relaxed);
    }
}
