/*
 * session/statement/literals.h: which literals of a kept text become parameters (text_cache.c). Private.
 *
 * BETWEEN and IN are planned better with constants. They get parameters only once their literals have differed, and where planning
 * would cost more than it gains: in a statement that meets few rows, or one on nothing but a table with descendants. The same
 * holds for decimals and for numbers in calls, such as coordinates, in a statement that meets few rows of one table.
 */
#ifndef RDB_SESSION_STATEMENT_LITERALS_H
#define RDB_SESSION_STATEMENT_LITERALS_H

#include "session/core.h"

enum { GAPS_MAX = 64 };             /* a set of gaps is a uint64_t */
enum { GAP_IS_NEGATIVE = 1 << 30 }; /* in Source.gap_params */

/*
 * Makes a source that has just been parsed one to be kept. If it replaces an `earlier` one, it has the parameters of that, and
 * further ones for its lists and the gaps in `numbers`. *out_useful false: nothing to gain, or nothing that may be kept.
 */
STATUS literals_lift(Session *s, Source *source, const ScanGap *gaps, uint32_t n, const Source *earlier,
                     uint64_t numbers, bool *out_useful);

/* Does the source have a BETWEEN or an IN whose literals are better parameters? */
bool literals_gain_by_lists(const Source *source);
/* `differing`, if all these gaps have numbers that are better parameters; otherwise 0. */
uint64_t literals_numbers_to_lift(Source *source, uint64_t differing);

#endif
