/*
 * exec/nearest/searches.c: the search by distance in an inverted index.
 */
#include <math.h>

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "catalog/method/method.h"
#include "exec/method/key_search.h"
#include "exec/nearest/nearest.h"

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
        st = key_search_run(&search, NULL, &(TidSink){measured_sink, m});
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

Status nearest_in_inverted(Measured *m)
{
    return m->index->sections->classes[m->plan->column]->boxes == NULL ? search_texts(m) : nearest_by_key_ranges(m);
}
