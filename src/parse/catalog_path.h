/*
 * parse/catalog_path.h: the comment with which a program begins its own queries.
 *
 * The queries of such a text find their tables, functions, operators and types in pg_catalog alone, so nothing that a user
 * has put on the search path can take their place. The session's path stays in force for all else: for how objects are
 * shown, for which are visible, and in the routines that the queries call. To PostgreSQL it is a comment like any other.
 */
#ifndef RDB_PARSE_CATALOG_PATH_H
#define RDB_PARSE_CATALOG_PATH_H

#include <string.h>

#include "base/str.h"

#define CATALOG_PATH_COMMENT "/* search_path: pg_catalog */ "

/* Returns whether the text begins with CATALOG_PATH_COMMENT. */
static inline bool text_asks_for_catalog_path(Str text)
{
    const size_t n = sizeof CATALOG_PATH_COMMENT - 1;
    return text.len >= n && memcmp(text.p, CATALOG_PATH_COMMENT, n) == 0;
}

#endif
