/*
 * cli/restore/xid_search.h: finding the commit that --before-xid names, in a backup of several groups.
 *
 * Each group numbers its own transactions, and a database can change its group after the backup. So the search reads
 * the log of each group for a commit with that number. For each one that it finds, it recovers that group to the moment
 * before. The catalog then shows whether the group had the database, and to which database the changed tables belong.
 * The search has one group at a time in the destination, and leaves that empty.
 */
#ifndef RDB_CLI_RESTORE_XID_SEARCH_H
#define RDB_CLI_RESTORE_XID_SEARCH_H

#include "backup/groups.h"
#include "cli/restore/destination.h"
#include "cli/restore/recovery.h"

typedef struct XidSearch {
    Vfs *backup;
    const Manifest *manifest; /* of all groups */
    const BackupLabel *label; /* of the home group */
    const GroupNumbers *further;
    Destination *destination;
    const char *key_file; /* may be NULL */
    const char *database;
} XidSearch;

typedef struct GroupCommit {
    GroupId group;
    RestoreCommit commit;
} GroupCommit;

/*
 * Finds the commit of wanted->xid that was made in the database. `wanted` has an archive. Fails with
 * 55000 if there is no such commit, and with 22023 if there are several.
 */
STATUS xid_search_run(Ctx *cx, const XidSearch *search, const Restore *wanted, GroupCommit *out_found);
/* Returns `wanted` with the moment just before the commit as its target, in a form that holds for every group. */
Restore restore_before_commit(const Restore *wanted, const RestoreCommit *commit);

#endif
