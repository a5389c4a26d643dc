/*
 * storage/pool/damage.h: reports damaged pages, and keeps them from stopping other work.
 *
 * A damaged page is an error only for those who read it. Work that must finish, such as a rollback, marks the page as
 * lost (page_set_aside) and continues.
 */
#ifndef RDB_STORAGE_POOL_DAMAGE_H
#define RDB_STORAGE_POOL_DAMAGE_H

#include "storage/storage.h"

/*
 * Returns whether the status says that stored data are corrupted, rather than that the machine failed or lacks
 * resources.
 */
static inline bool status_is_damage(Status st)
{
    return st == ST_CORRUPTED || st == ST_INDEX_CORRUPTED;
}

/* Adds the hint that points to a backup and to `rustdb repair`. */
void damage_hint(Error *err);

/* Returns whether the store was opened for salvage, as the copy that a repair works on (salvage.h). */
bool store_is_salvaged(const Store *s);

/* Sets the name by which errors call the object while it is open. `kind` is "table" or "index". The name is copied. */
void object_set_name(StoreObject *o, const char *kind, const char *name);

/*
 * Makes a damaged page unreadable for good, because a change of it has to be left out. Otherwise a page that came back
 * (a read error that passes, a copy from the doublewrite area, a rebuild by redo) would lack that change. The page is
 * replaced by a logged page of type PAGE_LOST; what the file had is saved in the directory "damaged".
 *
 * cx->err holds the error that the page gave; it goes to the server log and is cleared. No latch may be held. Draws on
 * the log reserve of rollbacks. The page keeps its version table. Nothing is changed if the page is set aside already,
 * or if it is an intact page of another object than `owner` (0 = any): then the pointer to it is what is damaged.
 * A replica stops its store instead, since the other replicas have the page.
 */
STATUS page_set_aside(Ctx *cx, Store *s, PageId id, ObjId owner);

#endif
