/*
 * exec/repeat/memo.h: memoization: what a dependent subtree has returned, by the values for which it ran. Private.
 *
 * One cache serves subplans, whose result is a value, and the right sides of nested loops, whose result is rows. Keys
 * are compared by their bytes, since equal values such as 1.0 and 1.00 can give different results.
 *
 * The cache keeps an account in cost units. Searches and new entries are paid from it. A hit earns the cost of a run,
 * and every run earns a small share of its cost. So a cache that does not hit costs only that share, and still notices
 * when the values begin to repeat. A cache that has filled work_mem takes no more entries, and is emptied if it then
 * misses more often than it hits.
 *
 * An *exact* cache is there so that a function is not called twice (plan/join/join_once.c). It has no account, and its
 * rows go to a file beyond work_mem. It takes no more entries only when the engine's memory is short.
 */
#ifndef RDB_EXEC_REPEAT_MEMO_H
#define RDB_EXEC_REPEAT_MEMO_H

#include "exec/exec_int.h"

typedef struct Memo Memo;

enum { MEMO_EXACT = -1 };

/*
 * Creates an empty cache for the subtree whose top operator is `root`. EXPLAIN shows its hits and misses there. It is
 * trusted to fill with `values` entries before they hit, or is exact if that is MEMO_EXACT.
 */
STATUS memo_new(Op *root, double values, Memo **out_memo);
/* Forgets all results, but not the account. `m` may be NULL, as for the next two. */
void memo_clear(Memo *m);
/* Forgets the results and the account, for another run of the statement. */
void memo_renew(Memo *m);
/* Frees what the cache holds outside the execution's arena. */
void memo_end(Memo *m);

/*
 * Returns whether the result for the values in row `row` of the `n` vectors `keys` is cached. If so, memo_value or
 * memo_read gives it. If not, the caller runs the subtree, and hands the result to memo_keep_value, or to memo_add_rows
 * and memo_end_rows. Those do nothing if the cache does not want it. A result that is not ended is never found.
 */
bool memo_find(Memo *m, const Vector *const *keys, uint32_t n, uint32_t row);

/* Returns the value that was found. Its string is valid until the next memo_find. */
ExprParam memo_value(const Memo *m);
/* Caches a copy of `value` as the result that was last missed. */
void memo_keep_value(Memo *m, const ExprParam *value, PhysType phys);

/* Sets *out_rows to the next rows of the result that was found, or to NULL. They are valid until the next call. */
STATUS memo_read(Memo *m, Chunk **out_rows);
/* Appends a chunk of the subtree to the result that was last missed. */
STATUS memo_add_rows(Memo *m, const Chunk *rows);
/* Marks that result as complete. */
void memo_end_rows(Memo *m);

#endif
