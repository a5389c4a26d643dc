/*
 * catalog/narrow_key.h: the keys of a B-tree whose integer column has been widened since the tree was built.
 *
 * A value that fits the old type keeps its old key. The others sort around those, in the order of the bytes:
 *
 *     00                      NULL, with NULLS FIRST
 *     00 FF + 8 bytes         before all old values
 *     01 + 2 or 4 bytes       an old value
 *     01 FF..FF FF + 8 bytes  after all old values
 *     02                      NULL, with NULLS LAST
 *
 * So two keys are prefixes of others. But the next column begins with at most KEY_NEXT_MAX, never with KEY_ESCAPE. A range that
 * is to end after all entries with some value therefore appends KEY_NEXT_MAX to that value's key.
 *
 * The old widths are in the index's row of rdb_storage, as the columns of a shape. A new tree has none.
 */
#ifndef RDB_CATALOG_NARROW_KEY_H
#define RDB_CATALOG_NARROW_KEY_H

#include "catalog/catalog.h"

enum { KEY_NEXT_MAX = 2, KEY_ESCAPE = 0xff };

/* Appends the key of a value, as cat_key_append does, for a column with `narrow_bytes`. The value must not be NULL. */
void narrow_key_append(const CatKeyColumn *c, const HeapValue *value, StrBuf *out);
/* Decodes one such key, which may be that of NULL, into *out. Returns its length in bytes, or 0 if it is malformed. */
size_t narrow_key_decode(const CatKeyColumn *c, const uint8_t *key, size_t len, HeapValue *out);
/* Appends bytes that sort after a leading NULL, and before all values. */
void narrow_key_append_start(StrBuf *out);

/* Returns whether a key column of the index has been widened since its tree was built. */
static inline bool index_has_narrow_keys(const CatIndex *x)
{
    bool has = false;
    for (unsigned i = 0; i < x->n_keys; i++) {
        has |= x->columns[i].narrow_bytes != 0;
    }
    return has;
}

#endif
