/*
 * types/earlier_results.h: computing as earlier releases did.
 *
 * Format 6 corrects three results: matches of regular expressions, the collation of a routine's parameters, and
 * subexpressions that differ only in COLLATE. Format 8 corrects the collations inside records and jsonb.
 *
 * The keys of an index or of partitions that were stored before must be computed as they were until they are renewed
 * (catalog/upgrade/earlier_keys.h). That reaches into every routine that a key calls, so it is a state of the thread,
 * which the key's program sets while it runs (expr/earlier_program.h).
 */
#ifndef RDB_TYPES_EARLIER_RESULTS_H
#define RDB_TYPES_EARLIER_RESULTS_H

#include "base/guard.h"
#include "base/str.h"

/* Each lacks the corrections that those before it lack. */
typedef enum Results : uint8_t { RESULTS_CURRENT, RESULTS_BEFORE_8, RESULTS_BEFORE_6 } Results;

extern thread_local Results wanted_results;

/* The Status of `call`, which runs in that state. The guard lets no failed assertion skip its end. */
#define WITH_RESULTS(results, cx, call)                                                                                \
    __extension__({                                                                                                    \
        const Results outer_results_ = wanted_results;                                                                 \
        wanted_results = (results);                                                                                    \
        const Status with_results_ = GUARDED(cx, call);                                                                \
        wanted_results = outer_results_;                                                                               \
        with_results_;                                                                                                 \
    })

/* Returns true if an advanced regular expression certainly matches the same texts before and since format 6. */
bool regex_keeps_matches(Str pattern);
/* Returns true if the pattern certainly captures the same groups in each match before and since format 6. */
bool regex_keeps_groups(Budget *budget, Str pattern);

#endif
