/*
 * catalog/method/covering.h: covering B-tree indexes: stores the values of a row in its index entry, and reads them
 * back.
 *
 * Leading keys that lose nothing are decoded (types/key_decode.h). An index with INCLUDE columns that was built under
 * FEATURE_INDEX_PAYLOADS `has_payloads`: its entries hold all its other columns as the table stores them. A payload has
 * a field for each column of the index, from the last to the first, and ends after the last one that says anything:
 *
 *     0                                 not stored: a decoded key, an expression, or too long for the entry
 *     1                                 NULL
 *     2 + length, bytes                 up to 252 bytes
 *     255, u16 length, bytes            more
 *
 * A field tells its own width, so it outlasts the widening of its column. Any entry may lack a value; the reader then
 * takes the row from the table. An entry's values stay right because an update that changes a byte of one moves the row
 * (index_holds_columns).
 *
 * The mark of such an index is a layout in its row of rdb_storage.
 */
#ifndef RDB_CATALOG_METHOD_COVERING_H
#define RDB_CATALOG_METHOD_COVERING_H

#include "catalog/catalog.h"

/*
 * Sets io_physical[c] for each physical column c that the index depends on: those of catalog_index_reads, and the
 * INCLUDE columns if its entries have payloads.
 */
void index_holds_columns(const CatRelation *rel, const CatIndex *x, bool *io_physical);
/*
 * Builds the B-tree entry for a row whose key is in `io_key`. The row's payload, if the index has payloads, is appended
 * to `io_key`. The entry points into that buffer.
 */
STATUS index_make_entry(Ctx *cx, const CatIndex *x, const HeapValue *row, Tid tid, StrBuf *io_key, BTreeEntry *out);
/* Returns whether every value that the payload stores equals the row's value of that column. */
bool index_payload_agrees(const CatIndex *x, BTreeBytes payload, const HeapValue *row);

/* Which columns of an index are to be read from its entries. */
typedef struct IndexReader {
    const CatIndex *index;
    uint32_t wanted;                      /* bit k: column k of the index */
    uint8_t n_decodable;                  /* leading keys */
    uint8_t n_decoded;                    /* of those, up to the last one that is wanted */
    uint8_t forms[CAT_INDEX_COLUMNS_MAX]; /* their KeyForm */
} IndexReader;

/* Initializes a reader for the entries of an index. No column is wanted yet. */
void index_reader_init(IndexReader *r, const CatIndex *x);
/* Adds an attribute to the wanted columns. Returns its column in the index, or -1 if the entries do not hold it. */
int index_reader_want(IndexReader *r, int16_t attnum);
/*
 * Decodes an entry, and sets out_values[k] for each wanted column k. `bytes` are the entry's key and then its payload.
 * They are modified, and strings point into them. Returns false if the entry lacks a wanted value.
 */
MUST_CHECK bool index_reader_read(const IndexReader *r, uint8_t *bytes, uint32_t key_len, uint32_t payload_len,
                                  HeapValue out_values[CAT_INDEX_COLUMNS_MAX]);

#endif
