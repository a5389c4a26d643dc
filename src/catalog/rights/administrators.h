/*
 * catalog/rights/administrators.h: whether pg_administrator has ever had a member, which decides code_privileges = auto.
 *
 * An administrator may have left code in any table, so the fact outlasts the membership. It is a row of rdb_default.
 */
#ifndef RDB_CATALOG_RIGHTS_ADMINISTRATORS_H
#define RDB_CATALOG_RIGHTS_ADMINISTRATORS_H

#include "catalog/catalog.h"

/* While a cluster keeps a format without rdb_default, only the present members count. */
STATUS catalog_had_administrators(Ctx *cx, CatView *v, bool *out_had);
/* Before pg_administrator gets a member. It waits for another transaction that is adding the first one. */
STATUS catalog_note_administrator(Ctx *cx, CatView *v, bool *out_is_first);
/* In an upgrade: records the fact if there are members. */
STATUS note_present_administrators(Ctx *cx, CatView *v);

#endif
