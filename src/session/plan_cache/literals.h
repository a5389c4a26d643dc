/*
 * session/plan_cache/literals.h: decides which literals of a cached text become parameters (text_cache.c).
 *
 * A gap is the place of a literal or a comment in the text, as the scanner reports it (parse/scan.h).
 *
 * BETWEEN and IN are planned better with constants. Their literals become parameters only once they have differed, and
 * only where planning would cost more than it gains: in a statement that reads few rows, or in one that reads nothing but
 * a table with partitions or children. Decimals and numbers in function calls, such as coordinates, become parameters
 * once they have differed in a statement that reads few rows of one table.
 */
#ifndef RDB_SESSION_PLAN_CACHE_LITERALS_H
#define RDB_SESSION_PLAN_CACHE_LITERALS_H

#include "session/core.h"

enum { GAPS_MAX = 64 }; /* so that a set of gaps fits into a uint64_t */
enum {
    GAP_IS_NEGATIVE = 1 << 30
}; /* a flag in Source.gap_params: the parameter includes the minus sign before the gap */

/*
 * Replaces literals by parameters in the tree of a text that has just been parsed, so that it can be cached. If the text
 * replaces an `earlier` entry, it gets that entry's parameters, and further ones for its lists and for the gaps in the
 * bit set `numbers`. Sets *out_useful to false if the text must not be cached or would gain nothing.
 */
STATUS literals_lift(Session *s, Source *source, const ScanGap *gaps, uint32_t n, const Source *earlier,
                     uint64_t numbers, bool *out_useful);

/* Returns whether the cached text has a BETWEEN or an IN whose literals should now become parameters. */
bool literals_gain_by_lists(const Source *source);
/* Returns the bit set `differing` if all of its gaps hold numbers that should now become parameters, and 0 otherwise. */
uint64_t literals_numbers_to_lift(Source *source, uint64_t differing);

/* Returns whether the statement is a command that is worth caching: clients repeat it, and parsing is most of its cost. */
bool tree_is_short_command(const AstNode *tree);

#endif
