/*
 * txn/objects.h: tables and indexes with weaker guarantees than txn.h gives: unlogged ones, and those that are freed
 * without waiting for old snapshots.
 */
#ifndef RDB_TXN_OBJECTS_H
#define RDB_TXN_OBJECTS_H

#include "storage/object/unlogged.h"
#include "txn/txn.h"

typedef enum ObjectLogging {
    TXN_LOGGED,
    TXN_UNLOGGED /* see storage/object/unlogged.h; it needs STORE_OBJECT_SLOTS */
} ObjectLogging;

/* Returns whether the object is logged or unlogged, which its id tells. */
static inline ObjectLogging txn_logging_of(ObjectRef object)
{
    return object_is_unlogged(object.id) ? TXN_UNLOGGED : TXN_LOGGED;
}

/* Creates the storage of a logged or unlogged table, as txn_create_table does. A rollback frees it again. */
STATUS txn_create_table_as(Ctx *cx, Txn *t, ObjectLogging logging, ObjectRef *out_ref);

/*
 * Creates the storage of a logged or unlogged B+tree index, as txn_create_index does. A rollback frees it again. An
 * index must be logged if its table is.
 */
STATUS txn_create_index_as(Ctx *cx, Txn *t, ObjectLogging logging, BTreeRef *out_ref);

/*
 * Drops a table or index as txn_drop_object does, but frees it once the commit is durable, without waiting for old
 * snapshots. Until its commit, the caller holds a lock that excludes all readers and writers. Others may still open the
 * object within a txn_fresh_begin from before that commit.
 */
STATUS txn_drop_locked_object(Ctx *cx, Txn *t, ObjectRef ref);

#endif
