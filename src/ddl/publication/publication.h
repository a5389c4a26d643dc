/*
 * ddl/publication/publication.h: CREATE, ALTER and DROP PUBLICATION. Private to ddl.
 */
#ifndef RDB_DDL_PUBLICATION_H
#define RDB_DDL_PUBLICATION_H

#include "ddl/object_class.h"

/* ---- publication.c ---- */

extern const ObjectClass PUBLICATION_CLASS;

/* Executes CREATE PUBLICATION. */
STATUS ddl_create_publication(Ddl *d, const AstCreatePublicationStmt *q);

/* Executes ALTER PUBLICATION, which changes either the options or the tables and schemas. */
STATUS ddl_alter_publication(Ddl *d, const AstAlterPublicationStmt *q);

/*
 * Invalidates the cached definitions of all relations. It is ObjectClass.invalidate of the three classes of this file.
 */
Status publication_invalidate(Ddl *d, const HeapValue *row);

/* ---- members.c ---- */

extern const ObjectClass PUBLISHED_TABLE_CLASS, PUBLISHED_SCHEMA_CLASS;
/* Adds, drops or sets the tables and schemas of the publication with this row, which is locked or new. */
STATUS publication_change_members(Ddl *d, const HeapValue *row, AstPublicationAction action, const AstList *objects);

/*
 * Checks that publish_via_partition_root can be turned off. Fails with 22023 if a partitioned table has a row filter or
 * a column list in the publication.
 */
STATUS publication_check_without_root(Ddl *d, const HeapValue *row);

/* Fails with 55000 if a publication names the table, for SET UNLOGGED. */
STATUS ddl_refuse_published(Ddl *d, const CatRelation *rel);

/* ---- filter.c ---- */

/* Binds a row filter. 0A000 unless it consists of columns, constants and immutable built-in functions alone. */
STATUS publication_read_filter(Ddl *d, const CatRelation *rel, AstNode *where, BindView *out);

/* Resolves a column list to ascending attribute numbers, in the arena. System and virtual columns are refused. */
STATUS publication_read_columns(Ddl *d, const CatRelation *rel, const AstNames *names, int16_t **out_columns);

#endif
