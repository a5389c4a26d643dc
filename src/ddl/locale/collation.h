/*
 * ddl/locale/collation.h: collations in definitions, and the statements that manage them.
 */
#ifndef RDB_DDL_COLLATION_H
#define RDB_DDL_COLLATION_H

#include "catalog/objects/collation.h"
#include "ddl/object_class.h"

/* Fails with 42704 (undefined_object). `location` is for errors. */
STATUS ddl_find_collation(Ddl *d, const AstNames *name, int32_t location, Oid *out_oid);
/* Keeps others from dropping the collation until the transaction ends. Fails with 42704 if it has been dropped. */
STATUS ddl_keep_collation(Ddl *d, Oid collation, CatRow *out_row);
/*
 * What a COLLATE clause names for a value of `type`; nobody drops it until the transaction ends. Fails with 42704
 * (undefined_object), and with 42804 (datatype_mismatch) if the type takes no collation. `location` is for errors.
 */
STATUS ddl_collate_clause(Ddl *d, const AstNames *name, const ValueType *type, int32_t location, Oid *out_oid);
/* Fails with 0A000 for an operator class of patterns under a nondeterministic collation. */
STATUS ddl_check_key_collation(Ddl *d, const CatKeyColumn *key);

/* Reads "libc" or "icu"; false for any other name. */
bool ddl_locale_provider(Str name, char *out_provider);
/* The collator's version as the catalogs have it: a text in the statement's arena, or NULL. */
STATUS ddl_collator_version(Ddl *d, const Collator *collator, HeapValue *out_version);

/* ---- statements (collation_define.c) ---- */

extern const ObjectClass COLLATION_CLASS;
STATUS ddl_create_collation(Ddl *d, const AstDefineStmt *q);
/* Gives the ICU locale these rules in place of those that it has; p NULL leaves them. 42P17 for another provider. */
STATUS ddl_set_icu_rules(Ddl *d, Str rules, CollatorSpec *io_spec);
STATUS ddl_alter_collation(Ddl *d, const AstAlterCollationStmt *q);
/* The notice of REFRESH VERSION. */
void ddl_tell_version(Ddl *d, const HeapValue *recorded, const HeapValue *actual);
/* The locales of PostgreSQL 17's provider builtin are the same here as libc's of their names, and are stored as those. */
STATUS ddl_check_builtin_locale(Ddl *d, Str locale);

#endif
