/*
 * ddl/locale/database_locale.h: the locale and the encoding of a new database.
 */
#ifndef RDB_DDL_DATABASE_LOCALE_H
#define RDB_DDL_DATABASE_LOCALE_H

#include "ddl/ddl_int.h"
#include "types/text/collator.h"

/* The options of CREATE DATABASE that concern it; p NULL = not given. */
typedef struct LocaleOptions {
    Str locale, collate, ctype, provider, icu_locale, builtin_locale, icu_rules, version, encoding;
} LocaleOptions;

/* Returns the field of `options` for the option with this name, or NULL if it is not a locale option. */
Str *locale_option(LocaleOptions *options, Str name);

/* The columns of pg_database that say the locale and the encoding. */
enum { LOCALE_COLUMNS = 6 };

/*
 * Computes the locale columns of a new database from the options and the template. `is_empty` says that only built-in
 * objects are copied. Fails with 42809 for an unknown locale, and with 22023 if the template has tables and another
 * locale, or if the encoding does not fit the template or the locale.
 */
STATUS database_choose_locale(Ddl *d, const LocaleOptions *options, Oid template_db, bool is_empty,
                              CatSet out_columns[LOCALE_COLUMNS]);

/*
 * Fails with 0A000 if a session in a SQL_ASCII database gives a role or a database a name beyond ASCII. Its bytes
 * have no known characters, which the shared catalogs and logins need.
 */
STATUS check_shared_name(Ddl *d, Str name);

/* Returns the collation version from catalog_database_version as a column value, which is NULL if there is none. */
STATUS database_version(Ddl *d, const CollatorSpec *spec, Str claimed, HeapValue *out_version);

/* Executes ALTER DATABASE ... REFRESH COLLATION VERSION. It is in database.c. */
STATUS database_refresh_version(Ddl *d, const AstAlterDatabaseRefreshStmt *q);

#endif
