/*
 * backup/claim.h: which of the copies of a data directory may add and remove the files of their history in a folder.
 *
 * The folder's file "owner-of-SUBJECT.HISTORY" says where the owner's directory is, which tells most copies from it.
 * A snapshot on another machine can look the same. So the file also has a random token, which the owner keeps in its
 * file "claim.ID". When one copy has renewed the token, the others no longer know it.
 */
#ifndef RDB_BACKUP_CLAIM_H
#define RDB_BACKUP_CLAIM_H

#include "storage/archive/backup_label.h"

typedef struct Claim {
    Vfs *data, *folder;
    HistoryId history;
    const char *subject; /* "backup" or "archive", as in the name of the setting */
} Claim;

/*
 * Checks that this data directory owns the folder, and claims a folder that has no owner. Fails with 55006
 * (object_in_use) if it has another.
 */
STATUS claim_check(Ctx *cx, const Claim *claim);
/*
 * Checks the ownership as claim_check does, and then replaces the token, so that other copies of the directory no
 * longer know it.
 */
STATUS claim_renew(Ctx *cx, const Claim *claim);

#endif
