/*
 * txn/snapshot.h: snapshots that are shared between transactions, and snapshots that have become too old (SNAPSHOTS.md).
 */
#ifndef RDB_TXN_SNAPSHOT_H
#define RDB_TXN_SNAPSHOT_H

#include "txn/txn.h"

/*
 * ST_SNAPSHOT_TOO_OLD if the statement's snapshot was cancelled. Reads and changes of rows check for themselves. Whoever reads an index
 * calls this afterwards, because purged entries are simply missing.
 */
STATUS txn_snapshot_check(Ctx *cx, const Txn *t);

/*
 * Around statements that run in the middle of another, which has a snapshot. They may take snapshots and command numbers
 * of their own; afterwards the outer statement reads as before.
 */
typedef struct TxnNested {
    TxnView view;
    uint64_t crosscheck;
} TxnNested;
MUST_CHECK TxnNested txn_nested_begin(Txn *t, bool keeps_snapshot);
void txn_nested_end(Txn *t, TxnNested outer);

/*
 * txn_statement for an expression that may read tables. It takes a command number only if the transaction has written
 * since *io_written was set here (at first: UINT64_MAX), so that a long loop does not use them up.
 */
void txn_expression(Txn *t, uint64_t *io_written);
/* 54000 when the transaction has used nearly all of its 2^32 command numbers. */
STATUS txn_check_commands(Ctx *cx, const Txn *t);

/* The id of t; if it has none, the id that was next when it took its snapshot. Ages of ids count from here. */
TxnId txn_id_or_next(Txn *t);

enum { TXN_SNAPSHOT_NAME_BYTES = 32 };

/* Offers the statement's snapshot to the transactions of a database until t ends. They do not see t's own changes. */
STATUS txn_export_snapshot(Ctx *cx, Txn *t, uint32_t database, char out_name[TXN_SNAPSHOT_NAME_BYTES]);
bool txn_has_exports(const Txn *t);
/*
 * Makes it the snapshot of t, which is above READ COMMITTED and has none yet. ST_INVALID_PARAMETER_VALUE: nobody offers it.
 * ST_FEATURE_NOT_SUPPORTED: it is of another database, or t is serializable and the exporter is less than that.
 */
STATUS txn_import_snapshot(Ctx *cx, Txn *t, uint32_t database, Str name);

#endif
