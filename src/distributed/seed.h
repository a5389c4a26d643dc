/* distributed/seed.h: turns a FORMING Raft group into a member. catalog/shard/seed/README.md tells how. */
#ifndef RDB_DISTRIBUTED_SEED_H
#define RDB_DISTRIBUTED_SEED_H

#include "distributed/remote.h"

/*
 * At home's leader: gives the group the roles, databases and definitions, with empty tables, and the rows of the reference tables.
 * On success the group is ACTIVE in all members; one that is a member already is left alone. After any failure it can be
 * called again. It uses sessions of its own and heeds the interrupts of `cx`. Definitions and writers of reference tables
 * wait meanwhile; it fails with 55P03 if it has to wait long for one of them.
 */
STATUS shard_seed(Ctx *cx, Engine *e, GroupId group);

/* The handler of CALL_SEED. */
CallHandler seed_serve;
/* An EngineWork: sets the Oid, which is 0 before, to a database that allows connections. */
STATUS choose_open_database(void *out_database, Ctx *cx, CatView *v);

#endif
