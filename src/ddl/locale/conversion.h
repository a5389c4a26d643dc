/*
 * ddl/locale/conversion.h: conversions between encodings, as objects of users. Private to ddl.
 */
#ifndef RDB_DDL_CONVERSION_H
#define RDB_DDL_CONVERSION_H

#include "ddl/object_class.h"

extern const ObjectClass CONVERSION_CLASS;

/* Executes CREATE CONVERSION. Fails with 0A000 for a function that is not built in. */
STATUS ddl_create_conversion(Ddl *d, const AstDefineStmt *q);

#endif
