/*
 * catalog/define/template_hold.h: a snapshot of a database that is in use, for copying it.
 *
 * Its tables and sequences are locked in ACCESS SHARE mode, so they keep the columns and the storage that the snapshot
 * sees. Other DDL goes on: the catalogs are read by the snapshot, and the tree of an index that is replaced meanwhile
 * stays as long as the snapshot does (txn, F4). Temporary relations are not locked.
 */
#ifndef RDB_CATALOG_DEFINE_TEMPLATE_HOLD_H
#define RDB_CATALOG_DEFINE_TEMPLATE_HOLD_H

#include "base/map.h"
#include "catalog/catalog.h"

typedef struct StoredRelation {
    Oid oid;
    char kind; /* pg_class.relkind */
    bool is_temporary;
} StoredRelation;

typedef struct TemplateHold {
    VEC(StoredRelation) relations; /* of users: the tables and sequences that have storage */
    uint32_t n_stored;             /* those and their indexes */
    TxnFresh saved;
} TemplateHold;

/*
 * Locks the tables and sequences of the view's database, lists them in *out_hold, and takes a snapshot. Until
 * template_release the transaction reads rows, and the view reads catalog rows, with that snapshot. The locks last
 * until the transaction ends. Fails as lock_acquire does, or with ST_OBJECT_IN_USE if new tables keep changing.
 */
STATUS template_hold(Ctx *cx, CatView *v, TemplateHold *out_hold);
/* Ends the use of the snapshot that template_hold took, and frees the list. It releases no lock. */
void template_release(CatView *v, TemplateHold *hold);

#endif
