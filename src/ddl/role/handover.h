/*
 * ddl/role/handover.h: code that passes from a lower role to a protected one keeps its author
 * (catalog/rights/authorship.h).
 *
 * That holds under code_privileges = author. Otherwise the new owner becomes the author of code that has no label yet.
 *
 * Only code that would gain something gets a label (gains.h), so most changes of an owner leave none. A statement that
 * names the routine or operator itself, ALTER ... OWNER TO or CREATE OR REPLACE, makes the owner its author.
 */
#ifndef RDB_DDL_ROLE_HANDOVER_H
#define RDB_DDL_ROLE_HANDOVER_H

#include "ddl/ddl_int.h"

/*
 * Labels a relation or type with its present author, if its code would gain privileges under the owner `to`. Call it
 * before ALTER ... OWNER TO.
 */
STATUS handover_object(Ddl *d, CatAddress object, Oid from, Oid to);

/* Applies the rule of handover_object to all the locked objects of REASSIGN OWNED, before any of them changes. */
STATUS handover_all(Ddl *d, const CatAddress *objects, size_t n, Oid from, Oid to);

/*
 * Labels `table` with the author of `from`, if the code that it copies would gain privileges. Call it before `table`
 * gets the parts that `like_options` name (AST_LIKE_...), by LIKE or as a child.
 */
STATUS handover_copy(Ddl *d, const CatRelation *from, Oid table, uint32_t like_options);

/*
 * Makes `owner` the author of the object's code, if the current role may act as `owner`. It is called when the current
 * role has written or read that code.
 */
STATUS handover_adopt(Ddl *d, CatAddress object, Oid owner);

/*
 * Sets *out_may to whether the running routine, which has kept its author, may alter a relation that this author once
 * owned. If so, the relation is labelled with that author.
 */
STATUS handover_claim(Ddl *d, Oid relation, bool *out_may);

/*
 * Makes the owner of a view its author when its query is replaced, as handover_adopt does, unless the view has other
 * code.
 */
STATUS handover_adopt_view(Ddl *d, const CatRelation *view);
/* Makes a row of pg_seclabel name another role. */
STATUS handover_relabel(Ddl *d, const CatRow *row, const char *role);

/* Executes SECURITY LABEL, by which a label names the role that is the author of an object's code. */
STATUS ddl_security_label(Ddl *d, const AstSecLabelStmt *q);

#endif
