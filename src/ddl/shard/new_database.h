/*
 * ddl/shard/new_database.h: which groups of a cluster store a new database.
 */
#ifndef RDB_DDL_SHARD_NEW_DATABASE_H
#define RDB_DDL_SHARD_NEW_DATABASE_H

#include "catalog/shard/database_owner.h"
#include "ddl/ddl_int.h"

/*
 * Determines the owner of a copy of `template_db`, which is 0 for template0. It is OWNER_NONE if all members are to
 * store the copy. The home group decides, and the other members take its choice from the tape. The caller has locked the
 * template, so its owner cannot drop it.
 */
STATUS ddl_choose_database_owner(Ddl *d, Oid template_db, GroupId *out_owner);

/* Fails with 0A000 if the database is placed, and so cannot have distributed or reference tables. */
STATUS ddl_require_common_database(Ddl *d);

#endif
