/*
 * ddl/wrong_kind.h: errors for a statement that is applied to the wrong kind of relation. Private to ddl.
 */
#ifndef RDB_DDL_WRONG_KIND_H
#define RDB_DDL_WRONG_KIND_H

#include "ddl/ddl_int.h"

/* Fails with 42809: `message`, the relation's name, and a detail that names its kind. */
STATUS ddl_refuse_kind(Ddl *d, const CatRelation *rel, const char *message);

/*
 * Fails with 42809 because this ALTER TABLE action does not apply to the relation's kind, or with 0A000 for an action
 * that has no name in messages.
 */
STATUS ddl_refuse_action(Ddl *d, const CatRelation *rel, AstAlterKind action);

#endif
