/*
 * catalog/method/long_key.h: keys that are too long for an entry of a B-tree.
 *
 * Such a key is *cut*: the entry holds its first KEY_HEAD_BYTES, the *head*, and then the SHA-256 of the whole key.
 * Equal keys still have equal entries, so the tree, unique checks, purge and the verifier need not know.
 *
 * A key is *long* if it has a full head, whether it is cut or not. The entries of one head lie side by side and in the
 * right place, but in no useful order among themselves. A scan takes their whole keys from the rows
 * (exec/scan/index_ties.h).
 */
#ifndef RDB_CATALOG_METHOD_LONG_KEY_H
#define RDB_CATALOG_METHOD_LONG_KEY_H

#include "catalog/catalog.h"

enum { KEY_HEAD_BYTES = 4000 };

/* Returns whether a stored key has the length that cut keys have. A whole key can have that length too. */
static inline bool key_may_be_cut(size_t stored_len)
{
    return stored_len == BTREE_ENTRY_MAX;
}

/* Returns whether the index is a btree index with a key column of variable length. */
static inline bool index_may_have_long_keys(const CatIndex *x)
{
    bool may = false;
    for (unsigned i = 0; i < x->n_keys; i++) {
        may |= x->columns[i].type.phys == P_STR;
    }
    return may && x->sections == NULL;
}

/*
 * Replaces the key in the buffer, from offset `at` to its end, by its cut form if it is too long for an entry. A
 * failure sets io_bytes->failed.
 */
void long_key_cut(StrBuf *io_bytes, size_t at);
/*
 * Checks whether a row whose key may be cut can be indexed. Fails with 54000 for a cut key before FEATURE_LONG_KEYS is
 * active. It also refuses strings that PostgreSQL is sure to refuse, so that a database can move back to PostgreSQL.
 * The arguments are those of catalog_index_key.
 */
STATUS long_key_check(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row);

#endif
