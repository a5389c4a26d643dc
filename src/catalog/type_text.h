/*
 * catalog/type_text.h: the name of a type for SQL that is parsed again (name_text.c).
 */
#ifndef RDB_CATALOG_TYPE_TEXT_H
#define RDB_CATALOG_TYPE_TEXT_H

#include "catalog/catalog.h"

/*
 * Appends the type's name as catalog_format_type does, but so that typmod -1 is parsed again as "no limit". It writes
 * bpchar and "bit" there, because plain character and bit mean a length of 1.
 */
STATUS catalog_format_exact_type(Ctx *cx, CatView *v, Oid type, int32_t typmod, StrBuf *sb);

#endif
