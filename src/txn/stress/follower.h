/*
 * txn/stress/follower.h: a replica beside the stress workload, whose readers compare their snapshots with the leader's
 * model.
 *
 * The caller moves the entries from log to log. A follower may outlast the workload's leader, and become the next one.
 */
#ifndef RDB_TXN_STRESS_FOLLOWER_H
#define RDB_TXN_STRESS_FOLLOWER_H

#include "txn/stress/stress.h"

typedef struct StressFollower StressFollower;

typedef struct StressFollowerConfig {
    Vfs *vfs;
    Budget *budget;
    Log *log;
    struct EntryLog *entry_log;
    Lsn recovery_end;
    unsigned readers;           /* threads, at most STRESS_READERS_MAX */
    int64_t delay_us;           /* txn_set_replay_delay */
    uint32_t small_loser_bytes; /* of undo; larger losers are rolled back in the background */
} StressFollowerConfig;
enum { STRESS_READERS_MAX = 4 };

typedef struct StressFollowerStats {
    uint64_t snapshots; /* whose reads were all compared */
    uint64_t cancelled; /* by replay */
    uint64_t notes;
} StressFollowerStats;

/*
 * Opens and recovers a follower, and starts its replay and its reader threads. Any failure is reported to the
 * workload's sink.
 */
StressFollower *stress_follow(Stress *s, const StressFollowerConfig *config);

/* Returns the follower's transaction system. */
TxnSystem *stress_follower_system(StressFollower *f);

/* Declares that I/O errors of the follower's disk are expected from now on, and are not failures of the test. */
void stress_follower_expect_faults(StressFollower *f);

/*
 * Promotes the follower at `end` while its readers read, stops them, and makes it the system of the workload, whose own
 * system must be closed. The state is then as after stress_open. stress_close closes the system, and
 * stress_follower_free follows.
 */
void stress_promote(StressFollower *f, Lsn end, uint64_t acknowledged);

/* Frees the follower, closing its system unless it was promoted, and adds its counts to *io_stats. */
void stress_follower_free(StressFollower *f, StressFollowerStats *io_stats);

#endif
