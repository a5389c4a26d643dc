/*
 * ddl/table/history.h: the storage parameter `history`, and what a change of a table's ancestors means for its events.
 */
#ifndef RDB_DDL_HISTORY_H
#define RDB_DDL_HISTORY_H

#include "ddl/ddl_int.h"
#include "session/feed/capture.h"

/*
 * Sets or resets the table's history window, if `history` is among the options. The table must be locked ACCESS
 * EXCLUSIVE, or be new.
 */
STATUS ddl_set_history(Ddl *d, Oid table, const AstList *options, bool reset);

/*
 * Records in the change feed that `parent` and the subtree of `child` are rewritten, if the parent's changes are
 * captured. Call it before a table with rows of its own becomes a child or partition of `parent`, or ceases to be one.
 */
STATUS ddl_note_reparenting(Ddl *d, const CatRelation *parent, const CatRelation *child);

#endif
