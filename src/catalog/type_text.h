/*
 * catalog/type_text.h: the name of a type for SQL that is parsed again (name_text.c).
 */
#ifndef RDB_CATALOG_TYPE_TEXT_H
#define RDB_CATALOG_TYPE_TEXT_H

#include "catalog/catalog.h"

/* As catalog_format_type, but typmod -1 is "no limit". That function's "character" and "bit" mean a length of 1. */
STATUS catalog_format_exact_type(Ctx *cx, CatView *v, Oid type, int32_t typmod, StrBuf *sb);

#endif
