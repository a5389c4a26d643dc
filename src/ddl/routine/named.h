/*
 * ddl/routine/named.h: keeps the meaning of the names in BEGIN ATOMIC bodies and in rules.
 *
 * A statement that changes rows is stored there by names (sql_body.c). After a rename it would fail, or act on whatever has got the name.
 * So these fail with 0A000 if such a statement would notice.
 */
#ifndef RDB_DDL_ROUTINE_NAMED_H
#define RDB_DDL_ROUTINE_NAMED_H

#include "ddl/ddl_int.h"

/*
 * Binds `statement`, and appends the text in which `part` of it is stored: names get their schemas, and calls are pinned. That changes the
 * tree. *out tells what the part names, and which columns it uses of those relations and of `own`, which may be 0. In sql_body.c.
 */
STATUS named_text(Ddl *d, const BindEnv *env, AstNode *statement, AstNode *part, Oid own, StrBuf *text, BindView *out);

/* Before an object, or a column of it, that is called `name` is renamed or moved. The object may be a schema. */
STATUS bodies_release_name(Ddl *d, CatAddress object, Str name);
/* The same for a relation and its row type. */
STATUS bodies_release_relation(Ddl *d, const CatRelation *rel);
/* Before an attribute of a composite or row type, or a label of an enum, is renamed. */
STATUS bodies_release_attribute(Ddl *d, Oid type, Str name);
STATUS bodies_release_label(Ddl *d, Oid type, Str label);
/* Before the relation gets a column of this name, which would hide a parameter or a column of another relation, or join a rule's `*`. */
STATUS bodies_admit_column(Ddl *d, const CatRelation *rel, Str name);
/* When a composite or row type gains or loses a field: these statements write the fields of a value by their places. */
STATUS bodies_release_fields(Ddl *d, Oid type);

#endif
