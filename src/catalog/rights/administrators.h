/*
 * catalog/rights/administrators.h: whether pg_administrator has ever had a member, which decides code_privileges = auto.
 *
 * An administrator may have left code in any table, so the fact outlasts the membership. It is a row of rdb_default.
 */
#ifndef RDB_CATALOG_RIGHTS_ADMINISTRATORS_H
#define RDB_CATALOG_RIGHTS_ADMINISTRATORS_H

#include "catalog/catalog.h"

/*
 * Sets *out_had to whether pg_administrator has ever had a member. While a cluster keeps a format without rdb_default,
 * only the present members count.
 */
STATUS catalog_had_administrators(Ctx *cx, CatView *v, bool *out_had);
/*
 * Records that pg_administrator has had a member. Call it before a member is added. It waits for another transaction
 * that is adding the first one. *out_is_first says whether this member is the first.
 */
STATUS catalog_note_administrator(Ctx *cx, CatView *v, bool *out_is_first);
/* Records, during an upgrade, that pg_administrator has had a member, if it has one now. */
STATUS note_present_administrators(Ctx *cx, CatView *v);

#endif
