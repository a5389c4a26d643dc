/*
 * txn/distributed.h: timestamps that several groups share.
 *
 * Key idea: each group counts its own commits, and only ever moves its count forward. A snapshot of several groups is the
 * greatest of their counts, and each raises its own to that before it reads.
 */
#ifndef RDB_TXN_DISTRIBUTED_H
#define RDB_TXN_DISTRIBUTED_H

#include "txn/txn.h"

/*
 * The first half of a shared snapshot: returns what this group has published, and keeps purge at or below that for the
 * transaction until txn_release_floor or its end. Floors nest.
 */
Ts txn_hold_floor(Txn *t);
void txn_release_floor(Txn *t);
/*
 * The second half, after txn_statement: the statement reads at `snapshot`, and above READ COMMITTED the transaction does from now
 * on. `snapshot` is not below the floor that it holds. Raises what is published, which may log a ceiling; the transaction's
 * gate then covers it.
 */
STATUS txn_read_at(Ctx *cx, Txn *t, Ts snapshot);

/* The command numbers of a transaction agree in all its groups: each message carries the sender's highest. */
uint32_t txn_last_command(const Txn *t);
void txn_raise_command(Txn *t, uint32_t command);

#endif
