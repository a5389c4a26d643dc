/*
 * ddl/table/relabel.h: which changes of a column's type leave its stored values as they are.
 */
#ifndef RDB_DDL_RELABEL_H
#define RDB_DDL_RELABEL_H

#include "ddl/ddl_int.h"

/* Ascending by the work that is left to do. */
typedef enum Relabeling {
    RELABEL_SAME,    /* only a limit or a domain changes */
    RELABEL_WIDER,   /* the same numbers in more bytes (access/heap/heap_width.h) */
    RELABEL_ORDERED, /* another type with the same bytes, order and keys */
    RELABEL_BYTES,   /* the same bytes, which may compare otherwise */
    RELABEL_NONE,    /* the rows must be rewritten */
} Relabeling;

/*
 * Returns how much work ALTER COLUMN TYPE needs to turn the column `was` into `now`. `value` computes the new value
 * from an old row. Collations are not considered.
 */
Relabeling ddl_relabeling(const Ddl *d, const CatColumn *was, const CatColumn *now, const Expr *value, bool has_using);

#endif
