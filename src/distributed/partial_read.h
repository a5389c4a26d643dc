/*
 * distributed/partial_read.h: one query, read by several sessions that each get the rows of one group.
 *
 * Key idea: a reader is an ordinary session of home, on any node, that plans the query with its own rights. It imports
 * a snapshot into one group and runs the fragment only there. A PartialRead grants nothing, so a client may carry it.
 *
 * The exporter holds no locks, since DDL that waited for it would block its readers. A reader fails instead if the
 * tables have changed.
 */
#ifndef RDB_DISTRIBUTED_PARTIAL_READ_H
#define RDB_DISTRIBUTED_PARTIAL_READ_H

#include "catalog/shard/groups.h"
#include "session/session.h"
#include "txn/snapshot.h"

typedef struct PartialRead {
    GroupId group;
    uint64_t fingerprint; /* of the tables' storage, placement and columns, the views, and the result's columns */
    Ts snapshot;
    char snapshot_name[TXN_SNAPSHOT_NAME_BYTES]; /* at home's leader */
} PartialRead;

/*
 * Lists the groups whose rows, in any order, make up the statement's result, and computes its fingerprint. The list is
 * empty if the statement cannot be read in parts.
 */
void partial_read_groups(const Session *s, const Statement *st, GroupList *out_groups, uint64_t *out_fingerprint);

/*
 * Takes and exports the snapshot for *io_read, which lasts as long as the session's transaction. It must come first in
 * a REPEATABLE READ block, and fails as the calls of session.h do.
 */
STATUS partial_read_export(Session *s, PartialRead *io_read);

/*
 * Imports the snapshot of `read`. The query then gives only that group's rows, and now() is the snapshot's time. It
 * must come first in a REPEATABLE READ block, and fails as the calls of session.h do.
 */
STATUS partial_read_import(Session *s, const PartialRead *read);

#endif
