/*
 * ddl/role/handover.h: code that passes from a lower role to a protected one keeps its author (catalog/rights/authorship.h).
 *
 * That holds under code_privileges = author. Otherwise the new owner becomes the author of code that has no label yet.
 *
 * Only code that would gain something gets a label (gains.h), so most changes of an owner leave none. A statement that names
 * the routine or operator itself, ALTER ... OWNER TO or CREATE OR REPLACE, makes the owner its author.
 */
#ifndef RDB_DDL_ROLE_HANDOVER_H
#define RDB_DDL_ROLE_HANDOVER_H

#include "ddl/ddl_int.h"

/* Before ALTER ... OWNER TO of a relation or type. */
STATUS handover_object(Ddl *d, CatAddress object, Oid from, Oid to);
/* Before REASSIGN OWNED changes any of the objects, which are locked. */
STATUS handover_all(Ddl *d, const CatAddress *objects, size_t n, Oid from, Oid to);
/* Before `table` gets the parts of `from` that `like_options` name (AST_LIKE_...), by LIKE or as a child. */
STATUS handover_copy(Ddl *d, const CatRelation *from, Oid table, uint32_t like_options);
/* The current role has written or read the object's code. If it may act as `owner`, that becomes the author. */
STATUS handover_adopt(Ddl *d, CatAddress object, Oid owner);
/* May the running kept routine alter the relation, which its author has owned? Then the relation gets that author. */
STATUS handover_claim(Ddl *d, Oid relation, bool *out_may);
/* The same as handover_adopt for a view whose query is replaced, unless the view has other code. */
STATUS handover_adopt_view(Ddl *d, const CatRelation *view);
/* Makes a row of pg_seclabel name another role. */
STATUS handover_relabel(Ddl *d, const CatRow *row, const char *role);

STATUS ddl_security_label(Ddl *d, const AstSecLabelStmt *q);

#endif
