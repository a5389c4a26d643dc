/*
 * ddl/routine/language.h: procedural languages. Private to ddl.
 */
#ifndef RDB_DDL_ROUTINE_LANGUAGE_H
#define RDB_DDL_ROUTINE_LANGUAGE_H

#include "ddl/object_class.h"

extern const ObjectClass LANGUAGE_CLASS;

/*
 * Executes CREATE [OR REPLACE] LANGUAGE ... HANDLER. The definition has the elements "handler", "inline" and
 * "validator", each with a name, and "trusted" without a value.
 */
STATUS ddl_create_language(Ddl *d, const AstDefineStmt *q);

#endif
