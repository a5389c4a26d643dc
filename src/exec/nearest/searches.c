/*
 * exec/nearest/searches.c: the searches for the nearest vectors and the most similar texts.
 */
#include <math.h>

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "catalog/method/vectors.h"
#include "exec/method/key_search.h"
#include "exec/nearest/nearest.h"
#include "types/extensions/pgvector/embedding.h"

static Status measure_rows(void *arg, const Tid *tids, size_t n)
{
    return measured_add(arg, tids, n, NULL);
}

/* ---- vectors ---- */

static Status measure_vectors(void *arg, const Tid *tids, uint32_t n, double *out_distances)
{
    return measured_add(arg, tids, n, out_distances);
}

/* Each setting's default is the effort 1. As in pgvector, probing all `lists` is an exact search. */
static Status search_vectors(Measured *m)
{
    COUNT_PATH(nearest_vectors);
    const double ef_search_default = 40;
    const ExecEnv *env = m->op->exec->env;
    const bool probes = m->index->method == OID_IVFFLAT_METHOD;
    const IvfSearch search = {.query = strview_str(m->query),
                              .k = m->k,
                              .effort = probes ? sqrt(env->probes) : env->ef_search / ef_search_default,
                              .is_exact = m->is_exact,
                              .ceiling = m->ceiling,
                              .measure = measure_vectors,
                              .arg = m,
                              .bound = &m->bound};
    Ivf index;
    if ((probes && env->probes >= m->index->sections->lists) || (m->is_exact && !vector_has_irregular(m->index))) {
        return ST_END;
    }
    TRY(vector_index_open(env->cx, m->index, m->index->tree, &index));
    /* NaN is greater than any number, so it comes first among similarities, and passes their thresholds. */
    if (m->searcher == NULL && (m->is_exact || m->plan->descends || m->ceiling < INFINITY)) {
        TRY(ivf_each_irregular(env->cx, &index, IVF_EXTREME, measure_rows, m));
    }
    if (m->searcher == NULL && m->plan->nulls_first && m->ceiling == INFINITY) {
        TRY(ivf_each_irregular(env->cx, &index, IVF_NULL, measure_rows, m));
    }
    return ivf_search(env->cx, &index, &search, &m->op->exec->budget, &m->searcher);
}

/* ---- trigrams ---- */

static Status add_similar(Measured *m, double threshold)
{
    enum { SEARCH_BYTES = 128 * 1024 };
    Exec *e = m->op->exec;
    KeySearch search;
    Arena arena;
    arena_init(&arena, &e->budget, SEARCH_BYTES);
    key_search_begin(&search, e->cx, &arena, e->env->facts, m->index);
    search.class_search.least_similarity = threshold;
    Status st = key_search_add(&search, m->plan->column, m->plan->strategy, false,
                               &m->plan->bounds[NEAREST_QUERY]->type, m->query);
    if (st == ST_OK) {
        st = key_search_run(&search, NULL, &(TidSink){measure_rows, m});
    }
    key_search_end(&search);
    arena_done(&arena);
    return st;
}

/* The distance is 1 less the similarity. The threshold falls until it takes in the k-th text. */
static Status search_texts(Measured *m)
{
    COUNT_PATH(nearest_texts);
    static const double thresholds[] = {0.5, 0.3, 0.15, 1e-6}, rounding = 1e-6;
    for (size_t i = 0; i < ARRAY_LEN(thresholds); i++) {
        TRY(add_similar(m, fmax(thresholds[i], 1 - m->bound - rounding)));
        if (1 - m->bound - rounding >= thresholds[i]) {
            return ST_OK;
        }
    }
    return ST_END;
}

Status nearest_search(Measured *m)
{
    if (index_is_vector(m->index)) {
        return search_vectors(m);
    }
    return m->index->sections->classes[m->plan->column]->least_distance == NULL ? search_texts(m)
                                                                                : nearest_by_key_ranges(m);
}
