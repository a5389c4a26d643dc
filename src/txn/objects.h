/*
 * txn/objects.h: tables and indexes that need less than txn.h promises for all.
 */
#ifndef RDB_TXN_OBJECTS_H
#define RDB_TXN_OBJECTS_H

#include "storage/object/unlogged.h"
#include "txn/txn.h"

typedef enum ObjectLogging {
    TXN_LOGGED,
    TXN_UNLOGGED /* see storage/object/unlogged.h; it needs STORE_OBJECT_SLOTS */
} ObjectLogging;

static inline ObjectLogging txn_logging_of(ObjectRef object)
{
    return object_is_unlogged(object.id) ? TXN_UNLOGGED : TXN_LOGGED;
}

/* As txn_create_table and txn_create_index. An index is logged if its table is. */
STATUS txn_create_table_as(Ctx *cx, Txn *t, ObjectLogging logging, ObjectRef *out_ref);
STATUS txn_create_index_as(Ctx *cx, Txn *t, ObjectLogging logging, BTreeRef *out_ref);

/*
 * As txn_drop_object, but old snapshots do not keep the object. The caller holds a lock until its commit that excludes
 * all readers and writers. Others may still open the object within a txn_fresh_begin from before that commit.
 */
STATUS txn_drop_locked_object(Ctx *cx, Txn *t, ObjectRef ref);

#endif
