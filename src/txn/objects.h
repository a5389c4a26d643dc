/*
 * txn/objects.h: tables and indexes that need less than txn.h promises for all.
 */
#ifndef RDB_TXN_OBJECTS_H
#define RDB_TXN_OBJECTS_H

#include "txn/txn.h"

/*
 * As txn_drop_object, but old snapshots do not keep the object. The caller holds a lock until its commit that excludes
 * all readers and writers. Others may still open the object within a txn_fresh_begin from before that commit.
 */
STATUS txn_drop_locked_object(Ctx *cx, Txn *t, ObjectRef ref);

#endif
