/*
 * catalog/objects/collation.h: collations by name and OID, and the locale of a database.
 *
 * What a collation does never changes after it was created, and its OID is not given again. So the engine keeps the
 * Collator of each OID that was asked for, and needs no invalidation.
 *
 * All libc locales of a database sort as glibc does if its datcollversion ends with GLIBC_MARK, and otherwise by ICU.
 * That is decided when the database is created. No release before format 6 writes the mark.
 *
 * If the version ends with GLIBC_CLASSES_MARK, which contains the other mark, the database's regular expressions have
 * PostgreSQL's classes and rules too (types/text/regex.h). No release before format 7 writes that.
 *
 * Another release of ICU may order texts otherwise, and its sort keys cannot be compared with stored ones. So rdb_storage
 * has the release that made each index. An index that depends on ICU's order and was made by another release is stale:
 * the planner passes it over, and what needs one of its keys fails, until it is rebuilt.
 */
#ifndef RDB_CATALOG_COLLATION_H
#define RDB_CATALOG_COLLATION_H

#include "catalog/catalog.h"
#include "types/text/collator.h"
#include "types/text/glibc_order.h"

#define GLIBC_MARK "glibc " GLIBC_ORDER_VERSION
#define GLIBC_CLASSES_MARK "classes and order of " GLIBC_MARK

enum { CLASS_COLLATION = 3456, COLLATION_ANY_ENCODING = -1 };

/*
 * Returns the collator of a collation, or NULL for OID 0 and for the locale C in UTF8. COLLATION_DEFAULT is the
 * locale of the view's database. Fails with 42704 (undefined_object) if there is no such collation.
 */
STATUS catalog_collator(Ctx *cx, CatView *v, Oid collation, const Collator **out_collator);
/* Opens the collator for a definition, which need not be in the catalog. Fails as collator_open does. */
STATUS catalog_open_collator(Ctx *cx, Catalog *c, const CollatorSpec *spec, const Collator **out_collator);
/* Returns the collator definition in a row of pg_collation. Its strings point into the row. */
CollatorSpec catalog_collation_spec(const CatView *v, const HeapValue *row);
/* Returns the collator definition in a row of pg_database. Its strings point into the row. */
CollatorSpec catalog_database_spec(const HeapValue *row);
/* Returns the encoding of the view's database, or NULL for UTF8. */
const ByteEncoding *catalog_encoding(const CatView *v);
/* Returns whether the libc locales of the view's database sort as glibc does, rather than by ICU. */
bool catalog_sorts_as_glibc(const CatView *v);
/* Returns whether regular expressions in the view's database have PostgreSQL's character classes and rules. */
bool catalog_has_postgres_regex(const CatView *v);
/*
 * Computes the datcollversion of a database with this definition, in cx->arena. An empty text stands for NULL.
 * `claimed` replaces the collator's version, unless claimed.p is NULL. The text has the marks that the flags of `spec`
 * ask for.
 */
STATUS catalog_database_version(Ctx *cx, Catalog *c, const CollatorSpec *spec, Str claimed, const char **out_text);

/*
 * Finds a collation in a schema, or along the search path if schema.p is NULL. *out_oid is 0 if there is none. Stored
 * SQL text calls a collation pg_catalog."#OID". Fails with 3F000 (invalid_schema_name) if the schema is missing.
 */
STATUS catalog_collation_oid(Ctx *cx, CatView *v, Str schema, Str name, Oid *out_oid);
/* Records 42704 (undefined_object) for a collation that was not found. */
Status catalog_missing_collation(Ctx *cx, Str schema, Str name);
/*
 * Appends the collation's name, quoted, and qualified if the search path does not find it. *out_found is false if there
 * is no such collation.
 */
STATUS catalog_collation_text(Ctx *cx, CatView *v, Oid collation, StrBuf *out, bool *out_found);
/* Returns the collation's unqualified name, in cx->arena, or "" if there is no such collation. */
STATUS catalog_collation_name(Ctx *cx, CatView *v, Oid collation, const char **out_name);

/* Records that the object needs the collation, unless that is built in. */
STATUS catalog_depend_on_collation(Ctx *cx, CatView *v, CatAddress object, Oid collation);

/* Fails with 55000 (object_not_in_prerequisite_state) if the index is stale. */
STATUS catalog_check_index_version(Ctx *cx, const CatIndex *index);

/* ---- for this folder ---- */

struct CatDatabase;
/* Reads the locale of a database that is being opened, through a view of the shared tables. */
STATUS database_load_locale(Ctx *cx, CatView *shared, struct CatDatabase *db);
/* Sets the collator of a key from its collation and operator class. */
STATUS index_key_load_collator(Ctx *cx, CatView *v, CatKeyColumn *key);
/* Sets index->stale_icu, once its keys and expressions are loaded. `made_by` is StorageRow.icu_version. */
STATUS index_load_version(Ctx *cx, CatIndex *index, int32_t made_by);

#endif
