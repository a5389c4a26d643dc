/*
 * ddl/locale/collation.h: collations in definitions, and the statements that manage them.
 */
#ifndef RDB_DDL_COLLATION_H
#define RDB_DDL_COLLATION_H

#include "catalog/objects/collation.h"
#include "ddl/object_class.h"

/* Looks up a collation by name. Fails with 42704 (undefined_object) at `location` if there is none. */
STATUS ddl_find_collation(Ddl *d, const AstNames *name, int32_t location, Oid *out_oid);
/*
 * Keeps others from dropping the collation until the transaction ends, and returns its row of pg_collation. Fails with
 * 42704 if it has been dropped.
 */
STATUS ddl_keep_collation(Ddl *d, Oid collation, CatRow *out_row);

/*
 * Resolves a COLLATE clause for a value of `type`, and keeps others from dropping the collation until the transaction
 * ends. Fails at `location` with 42704 (undefined_object), and with 42804 (datatype_mismatch) if the type is not
 * collatable.
 */
STATUS ddl_collate_clause(Ddl *d, const AstNames *name, const ValueType *type, int32_t location, Oid *out_oid);
/* Fails with 0A000 for an operator class of patterns under a nondeterministic collation. */
STATUS ddl_check_key_collation(Ddl *d, const CatKeyColumn *key);

/* Converts the provider name "libc" or "icu" to its catalog code. Returns false for any other name. */
bool ddl_locale_provider(Str name, char *out_provider);

/* Returns the collator's version as a catalog value: a text in the statement's arena, or NULL if it has none. */
STATUS ddl_collator_version(Ddl *d, const Collator *collator, HeapValue *out_version);

/* ---- statements (collation_define.c) ---- */

extern const ObjectClass COLLATION_CLASS;

/* Executes CREATE COLLATION. */
STATUS ddl_create_collation(Ddl *d, const AstDefineStmt *q);

/* Replaces the ICU rules of *io_spec, unless rules.p is NULL. Fails with 42P17 if its provider is not ICU. */
STATUS ddl_set_icu_rules(Ddl *d, Str rules, CollatorSpec *io_spec);

/* Executes ALTER COLLATION ... REFRESH VERSION. */
STATUS ddl_alter_collation(Ddl *d, const AstAlterCollationStmt *q);

/* Sends the notice of REFRESH VERSION, which says whether and how the version changes. */
void ddl_tell_version(Ddl *d, const HeapValue *recorded, const HeapValue *actual);

/*
 * Checks that `locale` is a supported locale of PostgreSQL 17's provider builtin. Those behave here as libc's locales
 * of the same names, and are stored as such.
 */
STATUS ddl_check_builtin_locale(Ddl *d, Str locale);
/* Refuses a definition that has PG_UNICODE_FAST for only a part of its locale, or before all nodes know that locale. */
STATUS ddl_admit_unicode_fast(Ddl *d, const CollatorSpec *spec);

#endif
