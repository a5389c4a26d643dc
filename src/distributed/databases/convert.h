/*
 * distributed/databases/convert.h: turns a common database into one that the home group owns, and back.
 *
 * No row of a table moves, so the sessions in the home group only pause. Both functions run in a session of the home
 * group that is in another database, and commit. They fail with 55P03 if a transaction of the database is in the way.
 */
#ifndef RDB_DISTRIBUTED_DATABASES_CONVERT_H
#define RDB_DISTRIBUTED_DATABASES_CONVERT_H

#include "distributed/remote.h"

/* Drops the database's catalog in the other members. It does nothing if the database has distributed tables by now. */
STATUS database_make_placed(Session *s, Oid database, int64_t patience_us);

/* Copies the database's catalog to the other members. It does nothing unless the home group owns the database. */
STATUS database_make_common(Session *s, Oid database, int64_t patience_us);

#endif
