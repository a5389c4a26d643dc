/*
 * session/resources/reclaim.h: cancels the statement that holds the most memory, when a small one finds none.
 */
#ifndef RDB_SESSION_RESOURCES_RECLAIM_H
#define RDB_SESSION_RESOURCES_RECLAIM_H

#include "session/engine/engine.h"

struct Session;

/* The last cancellation. Only the governor's thread uses it. */
typedef struct Reclaim {
    int64_t at_us;
} Reclaim;

/*
 * Cancels the running statement whose session holds the most memory, if that is at least `least_bytes`. Returns whether
 * its memory is worth waiting for: false if there is no such statement, or if it has ignored the cancellation for long.
 */
bool reclaim_memory(Reclaim *r, Engine *e, size_t least_bytes);

/* Replaces the session's error `st` by 53200 if it comes from such a cancellation. Returns the error's status. */
STATUS reclaim_name_error(struct Session *s, Status st);

#endif
