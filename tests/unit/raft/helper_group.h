/*
 * Replicas on simulated disks and a simulated network, under the deterministic scheduler. Each has an owner thread that stands
 * in for a cluster node: while its replica leads, it opens a store and writes numbered records. A record whose position became
 * durable gets a receipt. Time is virtual. Checks are ASSERTs, since cmocka's do not work on other threads.
 */
#ifndef RDB_TESTS_HELPER_GROUP_H
#define RDB_TESTS_HELPER_GROUP_H

#include "../storage/helper_node.h"
#include "base/rng.h"
#include "peer/peer.h"
#include "peer/simnet.h"
#include "raft/group.h"

enum { REPLICAS_MAX = 5, RECEIPTS_MAX = 1 << 16, TIMEOUT_US = 200 * 1000, PATIENCE_US = 100 * TIMEOUT_US };

typedef struct Replica {
    struct Rig *rig;
    uint64_t id;
    char address[16];
    SimHost *host;
    Fixture *f; /* NULL until it has a disk */
    Node node;
    Peers *peers;
    RaftGroup *group; /* NULL while it is down */
    OsThread *owner;
    bool stops, checkpoints;
} Replica;

typedef struct Receipt {
    Lsn end;
    uint64_t number;
} Receipt;

typedef struct Rig {
    Rng rng;
    Budget budget;
    Error err;
    Ctx cx;
    SimNet *net;
    PeerIdentity founder;
    Replica at[REPLICAS_MAX + 1]; /* by id */
    uint64_t retention_bytes;
    bool writes;
    int64_t write_every_us;
    uint32_t record_bytes;
    uint64_t numbers;
    Lsn acknowledged; /* the highest end of a receipt */
    uint32_t receipt_count;
    Receipt receipts[RECEIPTS_MAX];
    bool has_lost_a_receipt;
} Rig;

/*
 * Founds a group on replica 1, grows it to `voters`, calls the story, and stops everything. Returns whether every check of the
 * receipts held. `out_hash` may be NULL, and is equal for equal runs.
 */
bool rig_run(uint64_t seed, unsigned voters, void (*story)(Rig *rig), uint64_t *out_hash);

#define WAIT_UNTIL(condition)                                                                                          \
    for (int64_t deadline_us_ = os_monotonic_us() + PATIENCE_US; !(condition); os_sleep_us(TIMEOUT_US / 20))           \
    ASSERT(os_monotonic_us() < deadline_us_)

Peers *rig_open_peers(Rig *rig, uint64_t id); /* with the identity and the address of that replica */
void replica_start(Replica *r);
void replica_stop(Replica *r);
/* Stops it with a power cut, which keeps a random part of what was not synced, or nothing of it. */
void replica_crash(Replica *r, bool keeps_some);
/* Gives the stopped replica a new disk with a base copy of the leader's, which writes nothing meanwhile. */
void replica_copy(Replica *r);
/* Adds it as a learner, copies and starts it, and promotes it if asked. */
void replica_join(Replica *r, bool as_voter);

Replica *rig_leader_now(Rig *rig); /* the established leader of the highest term, or NULL */
Replica *rig_leader(Rig *rig);     /* waits for one */
Replica *rig_follower(Rig *rig);   /* a running replica other than that */
Status rig_change(Rig *rig, RaftChangeKind kind, uint64_t id);
void rig_write(Rig *rig, uint32_t receipts); /* lets the leader write until there are so many more */
void rig_checkpoint(Rig *rig);
/* Looks for each receipt in the part of the log that the replica still has. It is brought up to date first. */
void rig_check_receipts(Rig *rig, Replica *r);
void rig_check_all(Rig *rig); /* on each running replica, and asserts that none is lost */

#endif
