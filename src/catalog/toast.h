/*
 * catalog/toast.h: whether PostgreSQL could store a value in so many bytes, which programs can observe there as the
 * limit of an index entry, and as the values that a change stream has.
 *
 * Key idea: the answers come from a lower bound of the length under pglz and LZ4, so "no" is certain and "yes" is not.
 * A literal takes one byte and adds at most one distinct run of four bytes. A match takes at least two bytes and adds at
 * most three. Any parts of a value give a lower bound for the whole.
 */
#ifndef RDB_CATALOG_TOAST_H
#define RDB_CATALOG_TOAST_H

#include "catalog/catalog.h"

enum {
    TOAST_ROW_BYTES_MAX = 8160,                      /* of a row in PostgreSQL, under any storage parameters */
    TOAST_LZ4_VALUE_MAX = 255 * TOAST_ROW_BYTES_MAX, /* no longer value fits such a row */
    TOAST_USUAL_VALUE_MAX = 1024 * 1024              /* a longer one fits only if toast_keeps_huge_values says so */
};

/* Returns whether values of this type are stored with the same bytes as in PostgreSQL. */
bool toast_has_same_bytes(Oid type);
/*
 * Returns a lower bound of the compressed length of a value of such a type, or of a part of one. It may stop counting
 * once the bound is above `enough`.
 */
size_t toast_bytes_min(Str bytes, size_t enough);
/* Returns a lower bound of the compressed length that a jsonb value has in PostgreSQL. It may stop above `enough`. */
size_t toast_jsonb_bytes_min(Str value, size_t enough);

/*
 * Sets *out_keeps to whether the column asks for LZ4, and also for rows above 2 kB by STORAGE MAIN or
 * toast_tuple_target.
 */
STATUS toast_keeps_huge_values(Ctx *cx, CatView *v, Oid table, int16_t attnum, bool *out_keeps);

#endif
