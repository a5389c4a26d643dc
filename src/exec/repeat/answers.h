/*
 * exec/repeat/answers.h: memoization of a correlated subquery: its results ("answers") by the values of its parameters.
 * Private.
 *
 * Values are compared by their bytes, since equal ones such as 1.0 and 1.00 can give different results. The cache keeps
 * to work_mem, and never evicts an entry.
 */
#ifndef RDB_EXEC_REPEAT_ANSWERS_H
#define RDB_EXEC_REPEAT_ANSWERS_H

#include "base/map.h"
#include "exec/exec_int.h"

typedef struct Answers {
    const Op *op;
    U64Map by_hash; /* of two keys with one hash, only the later one is found */
    Arena arena;
    StrBuf key; /* of the last answers_find */
    uint64_t hash;
} Answers;

/* Initializes an empty cache for the subquery whose top operator is `root`. */
void answers_init(Answers *a, const Op *root);
/* Frees the cache. It may be zeroed. */
void answers_done(Answers *a);
/*
 * Returns the cached result for the values in row `row` of the `n` inputs, or NULL if there is none. The result is
 * valid until answers_done.
 */
const ExprParam *answers_find(Answers *a, const Vector *const *inputs, uint32_t n, uint32_t row);
/*
 * Caches a copy of `answer` under the values of the last answers_find. Does nothing if memory is short or the values
 * are too long.
 */
void answers_keep(Answers *a, const ExprParam *answer, PhysType phys);

#endif
