/*
 * distributed/link/snapshot_scope.h: which groups a transaction above READ COMMITTED asks for its snapshot.
 *
 * A group that was not asked can join the snapshot later only if it has committed nothing since. So by default a
 * transaction leaves groups out only if it cannot come to need them. Such a transaction writes nothing, so every
 * writer's commit still follows all that was acknowledged before it began.
 */
#ifndef RDB_DISTRIBUTED_LINK_SNAPSHOT_SCOPE_H
#define RDB_DISTRIBUTED_LINK_SNAPSHOT_SCOPE_H

#include "session/cluster/distribution.h"

typedef struct SnapshotScope {
    bool bind_ends_batch; /* session_foresee_bind */
    bool has_misguessed;  /* a late group was refused, so the retry asks all groups */
} SnapshotScope;

typedef enum ScopeChoice {
    SCOPE_ALL,
    SCOPE_GUESSED, /* the groups of the first statement, because cluster_snapshot_groups says so */
    SCOPE_CERTAIN, /* the same groups, because the transaction can use no other */
} ScopeChoice;

/*
 * Decides, at the first statement of a transaction, whether all groups are asked for the snapshot or only those of that
 * statement. `portal` may be NULL. *out_first receives the other groups that the statement is known to use. It may lock
 * the statement's shards.
 */
STATUS scope_choose(Session *s, SnapshotScope *scope, const Portal *portal, GroupList *out_first,
                    ScopeChoice *out_choice);

#endif
