/*
 * exec/repeat/answers.h: the answers that a correlated subquery has given, by the values of its parameters. Private.
 *
 * Values are compared by their bytes, since equal ones such as 1.0 and 1.00 can give different answers. Answers are kept
 * within work_mem, and none is ever dropped for a newer one.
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

void answers_init(Answers *a, const Op *root);
void answers_done(Answers *a); /* also of a zeroed one */
/* For the values in one row of the n inputs. NULL = none is known. It lives until answers_done. */
const ExprParam *answers_find(Answers *a, const Vector *const *inputs, uint32_t n, uint32_t row);
/* For the values of the last answers_find. It does nothing if memory is short. */
void answers_keep(Answers *a, const ExprParam *answer, PhysType phys);

#endif
