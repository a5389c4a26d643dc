/*
 * session/cluster/locality.h: counts how many of the clients' recent transactions have needed other groups.
 */
#ifndef RDB_SESSION_CLUSTER_LOCALITY_H
#define RDB_SESSION_CLUSTER_LOCALITY_H

#include <stdatomic.h>
#include <stdint.h>

struct Session;

/* Which groups a transaction has used. These numbers are sent between nodes, so their order must not change. */
typedef enum Reach {
    REACH_LOCAL,    /* no other group */
    REACH_REMOTE,   /* one other group, and no write in this one */
    REACH_SPANNING, /* all others */
    REACHES
} Reach;

enum { LOCALITY_MINUTES = 5 };

/* A ring buffer with a slot for each minute. Counts may be lost at the moment when a slot is reused. */
typedef struct Locality {
    struct LocalityMinute {
        _Atomic int64_t minute;
        _Atomic uint64_t counts[REACHES];
    } at[LOCALITY_MINUTES];
} Locality;

/* The other groups that a session's current transaction has used. */
typedef struct UsedGroups {
    uint32_t last; /* the other group that it has asked last; 0 = none */
    bool are_several;
} UsedGroups;

/* Notes that the transaction has sent a request to another group. */
static inline void locality_note_use(UsedGroups *used, uint32_t group)
{
    used->are_several |= used->last != 0 && used->last != group;
    used->last = group;
}

/*
 * Counts the session's transaction, which is about to commit, under its Reach. Internal sessions and DDL are not
 * counted.
 */
void locality_count(struct Session *s);

/* Sums the transactions of the last LOCALITY_MINUTES minutes, for each Reach. */
void locality_read(const Locality *l, uint64_t out_counts[REACHES]);

#endif
