/*
 * ddl/ddl.h: the statements that define, change and maintain objects.
 */
#ifndef RDB_DDL_DDL_H
#define RDB_DDL_DDL_H

#include "session/command.h"

extern const CommandTable DDL_COMMANDS;
extern const DdlOps DDL_OPS;

/* ---- upgrades of one object, in this group alone ---- */

/* Turns the named text of a rule or a routine into bound text (bind/stored/change.h). */
STATUS ddl_bind_named(Session *s, CatAddress object);

/*
 * Rewrites the object's stored text with keyed column lists in place of positional ones
 * (bind/stored/function_columns.h).
 */
STATUS ddl_renew_text(Session *s, CatAddress object);
/* Makes the object depend on just the columns that its text needs. */
STATUS ddl_renew_dependencies(Session *s, CatAddress object);

/*
 * Upgrades a relation whose keys have an earlier encoding. An index is rebuilt, which fails with 23505 if it has
 * duplicates now. The rows of a partitioned table are checked and never moved: it fails with 23514 if one belongs
 * elsewhere now, and with 0A000 if some are in other groups.
 */
STATUS ddl_renew_keys(Session *s, Oid table, Oid relation);

#endif
