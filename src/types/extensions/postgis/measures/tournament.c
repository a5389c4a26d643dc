/*
 * types/extensions/postgis/measures/tournament.c: see tournament.h.
 */
#include "types/extensions/postgis/measures/tournament.h"

static void play(Tournament *t, size_t node)
{
    const uint32_t a = t->winners[2 * node], b = t->winners[2 * node + 1];
    t->winners[node] = t->keys[a] < t->keys[b] || (t->keys[a] == t->keys[b] && a < b) ? a : b;
}

Status tournament_init(RowCall *r, Tournament *t, uint32_t n)
{
    ASSERT(n > 0);
    *t = (Tournament){.n = n, .keys = row_alloc(r, n, sizeof *t->keys + 2 * sizeof *t->winners)};
    if (t->keys == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    t->winners = (uint32_t *)(t->keys + n);
    for (uint32_t i = 0; i < n; i++) {
        t->keys[i] = HUGE_VAL;
        t->winners[(size_t)n + i] = i;
    }
    for (size_t node = n - 1; node > 0; node--) {
        play(t, node);
    }
    return ctx_work(r->cx, n * sizeof *t->keys);
}

Status tournament_set(RowCall *r, Tournament *t, uint32_t i, double key)
{
    ASSERT_SLOW(i < t->n && !isnan(key));
    t->keys[i] = key;
    for (size_t node = ((size_t)t->n + i) / 2; node > 0; node /= 2) {
        play(t, node);
    }
    return ctx_work(r->cx, WORK_NODE);
}
