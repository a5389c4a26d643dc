/* distributed/seed.h: turns a FORMING Raft group into a member. catalog/shard/seed/README.md tells how. */
#ifndef RDB_DISTRIBUTED_SEED_H
#define RDB_DISTRIBUTED_SEED_H

#include "distributed/remote.h"

/*
 * Gives a forming group the roles, databases and definitions, with empty tables, and the rows of the reference tables.
 * It runs at home's leader. On success the group is ACTIVE in all members; one that is a member already is left alone.
 * After any failure it can be called again. It uses sessions of its own and heeds the interrupts of `cx`. Definitions
 * and writers of reference tables wait meanwhile; it fails with 55P03 if it has to wait long for one of them.
 */
STATUS shard_seed(Ctx *cx, Engine *e, GroupId group);

/* Serves home's requests in the group that is being seeded. It handles CALL_SEED. */
CallHandler seed_serve;

/*
 * Sets the Oid at `out_database`, which must be 0 before, to a database that allows connections. It is an EngineWork.
 */
STATUS choose_open_database(void *out_database, Ctx *cx, CatView *v);

#endif
