/*
 * types/extensions/postgis/measures/tournament.h: a tournament tree, which knows the least of n keys while they change.
 */
#ifndef RDB_TYPES_POSTGIS_TOURNAMENT_H
#define RDB_TYPES_POSTGIS_TOURNAMENT_H

#include "types/extensions/postgis/geometry.h"

typedef struct Tournament {
    uint32_t n;
    double *keys;      /* none is NaN */
    uint32_t *winners; /* [2n]: node i has the children 2i and 2i + 1, and the leaves begin at n */
} Tournament;

/* Makes a tree of n > 0 infinite keys in r->arena. */
STATUS tournament_init(RowCall *r, Tournament *t, uint32_t n);

/* Changes key i, in logarithmic time. It fails only for an interrupt. */
STATUS tournament_set(RowCall *r, Tournament *t, uint32_t i, double key);

/* Returns the index of the least key, and of several the lowest. */
static inline uint32_t tournament_winner(const Tournament *t)
{
    return t->winners[1];
}

#endif
