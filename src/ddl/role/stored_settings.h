/*
 * ddl/role/stored_settings.h: single entries of pg_db_role_setting. A database or role of 0 stands for all of them.
 */
#ifndef RDB_DDL_ROLE_STORED_SETTINGS_H
#define RDB_DDL_ROLE_STORED_SETTINGS_H

#include "ddl/ddl_int.h"

/* Reads the row of this database and role. out_row->values is NULL if there is none. */
STATUS stored_settings_row(Ctx *cx, CatView *v, Oid database, Oid role, CatRow *out_row);

/* Returns the value that such a row has for a setting, or one whose `p` is NULL. The name has at least 16 bytes. */
Str stored_settings_value(const CatRow *row, Str name);

/* Stores a value without checking it or any privilege. A `value` whose `p` is NULL removes the setting. */
STATUS stored_settings_put(Ddl *d, Oid database, Oid role, Str name, Str value);

#endif
