/*
 * exec/method/source.c: the search of an index whose method is not btree, as a source of a bitmap scan.
 */
#include "exec/method/source.h"

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/method/key_search.h"
#include "plan/scan/scan_method.h"
#include "txn/snapshot.h"

enum { SEARCH_BYTES = 128 * 1024 };

typedef struct MethodSource {
    OpExprs values;
    Arena arena;
} MethodSource;

static Status source_open(Op *op, const TidSource *source, void *state)
{
    MethodSource *s = state;
    arena_init(&s->arena, &op->exec->budget, SEARCH_BYTES);
    return op_exprs_open(op, &source->scan.bounds, 1, &s->values);
}

static Status add_to_set(void *set, const Tid *tids, size_t n)
{
    return tid_set_add(set, tids, n);
}

static Status search_index(Op *op, const TidSource *source, MethodSource *s, KeySearch *search, TidSet *io_set)
{
    COUNT_PATH(index_method_search);
    const ExecEnv *env = op->exec->env;
    const MethodCondition *conditions = source->search;
    search->class_search.is_recorded = exec_records_reads(env, source->scan.relation);
    for (uint32_t i = 0; i < source->scan.bounds.n; i++) {
        const Vector *value = s->values.values[i];
        if (conditions[i].is_distance && !vec_is_null(value, 0)) {
            search->class_search.distance = *(const double *)vec_at(value, 0);
            continue;
        }
        TRY(key_search_add(search, conditions[i].column, conditions[i].strategy, conditions[i].any,
                           &source->scan.bounds.exprs[i]->type, vec_is_null(value, 0) ? NULL : vec_at(value, 0)));
    }
    TRY(key_search_run(search, search->class_search.is_recorded ? env->txn : NULL, &(TidSink){add_to_set, io_set}));
    io_set->inexact = io_set->inexact || !search->exact;
    return txn_snapshot_check(op->exec->cx, env->txn);
}

static Status source_collect(Op *op, const TidSource *source, void *state, TidSet *io_set)
{
    MethodSource *s = state;
    KeySearch search;
    op_exprs_restart(&s->values);
    TRY(op_exprs_eval(&s->values, NULL, NULL, 1));
    key_search_begin(&search, op->exec->cx, &s->arena, op->exec->env->facts,
                     &source->scan.relation->indexes[source->scan.index]);
    const Status st = search_index(op, source, s, &search, io_set);
    key_search_end(&search);
    arena_reset(&s->arena);
    return st;
}

static void source_end(void *state)
{
    MethodSource *s = state;
    op_exprs_end(&s->values);
    arena_done(&s->arena);
}

const TidSourceClass METHOD_SOURCE = {sizeof(MethodSource), source_open, source_collect, source_end};
