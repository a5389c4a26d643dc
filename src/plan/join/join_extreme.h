/*
 * plan/join/join_extreme.h: which of the right rows with one key a semi or anti hash join should try.
 *
 * Key idea: some row of a key has `x > left` exactly if the row with the greatest x has. So the hash table needs one
 * row of each key, and the join takes linear time however often a key repeats (exec/join/join_extreme.c).
 */
#ifndef RDB_PLAN_JOIN_EXTREME_H
#define RDB_PLAN_JOIN_EXTREME_H

#include "plan/physical.h"

enum { EXTREME_COLUMNS_MAX = 4 };

typedef struct ExtremeColumn {
    const Expr *column; /* of the right side, which the join's condition names */
    bool is_greatest;   /* otherwise the least value is the best; NULL is always the worst */
} ExtremeColumn;

/* The best row is the first in the order of the columns. A join that has one never exchanges its sides. */
typedef struct PhysicalExtreme {
    ExtremeColumn columns[EXTREME_COLUMNS_MAX];
    uint32_t n;
    bool decides;    /* if the best row fails the condition, so do all; otherwise it is only tried first */
    bool is_unequal; /* the condition is <>, which any two rows with different values decide */
} PhysicalExtreme;

#endif
