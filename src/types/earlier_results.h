/*
 * types/earlier_results.h: computing as releases before format 6 did.
 *
 * Format 6 corrects three results: matches of regular expressions, the collation of a routine's parameters, and
 * subexpressions that differ only in COLLATE. The keys of an index or of partitions that were stored before must be
 * computed as they were until they are renewed (catalog/upgrade/earlier_keys.h). That reaches into every routine that a
 * key calls, so it is a state of the thread, which the key's program sets while it runs (expr/earlier_program.h).
 */
#ifndef RDB_TYPES_EARLIER_RESULTS_H
#define RDB_TYPES_EARLIER_RESULTS_H

#include "base/guard.h"
#include "base/str.h"

extern thread_local bool wants_earlier_results;

/* The Status of `call`, which runs in that state. The guard lets no failed assertion skip its end. */
#define WITH_RESULTS(are_earlier, cx, call)                                                                            \
    __extension__({                                                                                                    \
        const bool were_earlier_ = wants_earlier_results;                                                              \
        wants_earlier_results = (are_earlier);                                                                         \
        const Status with_results_ = GUARDED(cx, call);                                                                \
        wants_earlier_results = were_earlier_;                                                                         \
        with_results_;                                                                                                 \
    })

/* Returns true if an advanced regular expression certainly matches the same texts before and since format 6. */
bool regex_keeps_matches(Str pattern);
/* Returns true if the pattern certainly captures the same groups in each match before and since format 6. */
bool regex_keeps_groups(Budget *budget, Str pattern);

#endif
