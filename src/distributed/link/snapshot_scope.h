/*
 * distributed/link/snapshot_scope.h: which groups a transaction above READ COMMITTED asks for its snapshot.
 *
 * Key idea: a group that was not asked can join later only if it has committed nothing since (K10). So a transaction
 * leaves groups out only if it cannot need them, or if those that began with the same statement never have.
 */
#ifndef RDB_DISTRIBUTED_LINK_SNAPSHOT_SCOPE_H
#define RDB_DISTRIBUTED_LINK_SNAPSHOT_SCOPE_H

#include "session/cluster/distribution.h"

typedef struct SnapshotScope {
    U64Map history; /* by the fingerprint of a first statement: how many transactions have kept to its groups */

    /* Of the transaction: */
    GroupList first;      /* the other groups that its first statement uses */
    uint64_t fingerprint; /* its entry in `history`; 0 = none */
    bool bind_ends_batch; /* session_foresee_bind */
} SnapshotScope;

typedef enum ScopeChoice {
    SCOPE_ALL,
    SCOPE_PREDICTED, /* SnapshotScope.first will probably do */
    SCOPE_CERTAIN,
} ScopeChoice;

/* At the first statement of a transaction, whose portal may be NULL. Sets scope->first. */
ScopeChoice scope_choose(Session *s, SnapshotScope *scope, const Portal *portal);
void scope_note_use(SnapshotScope *scope, GroupId group);
void scope_note_commit(const Session *s, SnapshotScope *scope);
void scope_transaction_ended(SnapshotScope *scope);

#endif
