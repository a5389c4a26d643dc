/*
 * session/cluster/cluster_int.h: a session's state in a cluster. It starts as zeros, and the module `distributed`
 * allocates and frees what the pointers lead to.
 */
#ifndef RDB_SESSION_CLUSTER_CLUSTER_INT_H
#define RDB_SESSION_CLUSTER_CLUSTER_INT_H

#include "session/cluster/locality.h"

typedef struct SessionCluster {
    struct Coordinator *coordinator;    /* NULL until it first uses another group */
    struct Participant *participant;    /* NULL unless it serves the session of another group */
    struct ShardWrites *shard_writes;   /* distributed/write/write.h */
    struct Mover *mover;                /* NULL unless it takes part in a move */
    struct BackupSource *backup_source; /* NULL unless it gives its group's files to a backup */
    struct Ownership *ownership;        /* cluster/ownership.h; NULL until it needs the lock, and not `distributed`'s */
    uint64_t n_confirmed;               /* of Block.n_ended: transactions whose answers need no round of this group */
    _Atomic uint32_t replica_use;       /* a ReplicaUse (replica/replica_int.h) */
    _Atomic bool is_mobile;             /* it will leave when its transaction has ended (cluster/carry.h) */
    uint64_t mobile_at;                 /* Block.n_ended when that was last said */
    UsedGroups used_groups;
    const struct AuditDeputy *audit_deputy; /* audit/audit.h; NULL unless it runs a function for another group */
    struct {
        struct CountsCache *cache; /* distributed/wide/statistics.c */
        int64_t statement_us;      /* of the statement that has filled it; 0 = it is outdated */
    } counts;
    struct {
        uint64_t definitions; /* Engine.definitions + 1 when `shards` was computed; 0 = never */
        uint64_t shards, told;
    } map_version; /* cluster/cluster_key.h */
} SessionCluster;

#endif
