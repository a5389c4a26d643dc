/*
 * session/cluster/locality.h: how many of the recent transactions of an engine's clients have needed other groups.
 */
#ifndef RDB_SESSION_CLUSTER_LOCALITY_H
#define RDB_SESSION_CLUSTER_LOCALITY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct Session;

/* The order is sent. */
typedef enum Reach {
    REACH_LOCAL,    /* no other group */
    REACH_REMOTE,   /* one other group, and no write in this one */
    REACH_SPANNING, /* all others */
    REACHES
} Reach;

enum { LOCALITY_MINUTES = 5 };

/* A ring with a place for each minute. Counts may be lost at the moment when a place is reused. */
typedef struct Locality {
    struct LocalityMinute {
        _Atomic int64_t minute;
        _Atomic uint64_t counts[REACHES];
    } at[LOCALITY_MINUTES];
} Locality;

/* Of a session's current transaction. */
typedef struct UsedGroups {
    uint32_t last; /* the other group that it has asked last; 0 = none */
    bool are_several;
} UsedGroups;

static inline void locality_note_use(UsedGroups *used, uint32_t group)
{
    used->are_several |= used->last != 0 && used->last != group;
    used->last = group;
}

/* Counts the session's transaction, which is about to commit. */
void locality_count(struct Session *s);
void locality_read(const Locality *l, uint64_t out_counts[REACHES]);

#endif
