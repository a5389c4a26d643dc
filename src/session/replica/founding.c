/*
 * session/replica/founding.c: see founding.h.
 */
#include "session/replica/founding.h"

#include "base/try.h"
#include "session/replica/replica_int.h"

bool engine_is_unconfirmed(const Engine *e)
{
    return e->replica != NULL && atomic_load(&e->replica->is_unconfirmed);
}

Status engine_confirm_cluster(Engine *e, Error *err)
{
    if (!engine_is_unconfirmed(e)) {
        return ST_OK;
    }
    const Status st = vfs_unlink(e->vfs, UNCONFIRMED_FILE, err);
    if (st != ST_OK && st != ST_FILE_NOT_FOUND) { /* Another session may have come first. */
        return st;
    }
    err_clear(err);
    TRY(vfs_sync_dir(e->vfs, "", err));
    atomic_store(&e->replica->is_unconfirmed, false);
    return ST_OK;
}

Status refuse_unconfirmed_write(Error *err)
{
    const Status st = err_set(err, ST_READ_ONLY_SQL_TRANSACTION, "cannot write, because " UNCONFIRMED_TEXT);
    err_hint(err, UNCONFIRMED_HINT);
    return st;
}
