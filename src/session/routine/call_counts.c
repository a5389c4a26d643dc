/*
 * session/routine/call_counts.c: see call_counts.h.
 */
#include "session/routine/call_counts.h"

#include "os/thread.h"
#include "session/routine/routine_int.h"

typedef enum TrackedLanguages { TRACKS_NONE, TRACKS_PROCEDURAL, TRACKS_ALL } TrackedLanguages; /* track_functions */

static bool is_tracked(const Session *s, const CachedRoutine *r)
{
    const TrackedLanguages tracked = (TrackedLanguages)setting_i64(s->settings, SETTING_track_functions);
    return tracked == TRACKS_ALL ||
           (tracked == TRACKS_PROCEDURAL && r->language != &SQL_LANGUAGE && strcmp(r->language->name, "c") != 0);
}

CountedCall call_counts_begin(Session *s, const CachedRoutine *r)
{
    RelationCounts *counts = is_tracked(s, r) ? table_changes_of(s, r->routine.oid) : NULL;
    if (counts == NULL) {
        return (CountedCall){0};
    }
    counts->tally->users++; /* A procedure may end the transaction, which could free the entry otherwise. */
    return (CountedCall){.counts = counts,
                         .start_us = os_monotonic_us(),
                         .total_before_us = count_read(&counts->n[ROUTINE_TOTAL_US]),
                         .self_before_us = s->own->routines.self_us};
}

void call_counts_end(Session *s, const CountedCall *call, bool has_returned)
{
    RelationCounts *counts = call->counts;
    if (counts == NULL) {
        return;
    }
    ASSERT(counts->tally->users > 0);
    counts->tally->users--;
    if (!has_returned) {
        return;
    }
    const uint64_t elapsed_us = (uint64_t)(os_monotonic_us() - call->start_us);
    const uint64_t nested_us = s->own->routines.self_us - call->self_before_us;
    const uint64_t recursive_us = count_read(&counts->n[ROUTINE_TOTAL_US]) - call->total_before_us;
    s->own->routines.self_us += elapsed_us - nested_us;
    relation_use(counts);
    relation_count(counts, ROUTINE_CALLS, 1);
    relation_count(counts, ROUTINE_TOTAL_US, elapsed_us - recursive_us);
    relation_count(counts, ROUTINE_SELF_US, elapsed_us - nested_us);
}
