/*
 * ddl/table/history.h: the storage parameter `history`, and what a change of a table's ancestors means for its events.
 */
#ifndef RDB_DDL_HISTORY_H
#define RDB_DDL_HISTORY_H

#include "ddl/ddl_int.h"
#include "session/feed/capture.h"

/* Acts on `history`, if it is among the options that are set or reset. The table is locked ACCESS EXCLUSIVE, or new. */
STATUS ddl_set_history(Ddl *d, Oid table, const AstList *options, bool reset);
/* Before a table with rows of its own becomes a child or partition of `parent`, or ceases to be one. */
STATUS ddl_note_reparenting(Ddl *d, const CatRelation *parent, const CatRelation *child);

#endif
