/*
 * catalog/method/vectors.h: the indexes of the methods hnsw and ivfflat, as those of a table (ivf/README.md).
 *
 * A row has no keys in such an index, so rollback and purge pass it by. A writer computes the index's expression and
 * predicate for other rows than its own, which it may have no right to see. So these may call no routine.
 */
#ifndef RDB_CATALOG_METHOD_VECTORS_H
#define RDB_CATALOG_METHOD_VECTORS_H

#include "catalog/method/method.h"
#include "ivf/ivf.h"

/* The code behind an operator class of these methods; NULL: there is none. Its one strategy is an IvfMetric. */
const IndexClass *vector_class(const char *name);

/* Fails as pgvector does if the key's type has no number of dimensions, or too great a one. 0A000 for a routine. */
STATUS vector_index_check(Ctx *cx, const CatIndex *x);
STATUS vector_index_open(Ctx *cx, const CatIndex *x, BTree *tree, Ivf *out);
IvfSpace vector_index_space(const CatIndex *x);

/* Does the index list its irregular rows? Its storage then has the mark that stands for payloads in a B+tree. */
static inline bool vector_has_irregular(const CatIndex *x)
{
    return index_is_vector(x) && x->has_payloads;
}

/* An index with its table, for one thread. The caller sets the fields before `ivf`. It must not move once it is open. */
typedef struct VectorTable {
    Txn *txn;
    CatKeys *keys;
    unsigned index;
    TxnTable *table; /* NULL: those of the relation */
    BTree *tree;
    bool is_new; /* the index is being built, so its expression may fail for any row */
    Ivf ivf;
    IvfRows rows;
    /* Private: */
    Arena arena;
    uint16_t *columns; /* that the index reads; NULL until a row is read */
    unsigned n_columns;
    HeapValue *fetched, *row;
    IvfKind kind; /* the set that the row which was read last belongs in; IVF_REGULAR: none */
} VectorTable;

STATUS vector_table_open(Ctx *cx, VectorTable *t);
void vector_table_close(VectorTable *t); /* also after a failed open */

typedef VEC(Tid) VectorTids;
/* Appends the rows that the transaction's snapshot sees. */
STATUS vector_table_tids(Ctx *cx, const VectorTable *t, VectorTids *io_tids);

/* These open and close `t`. The rows are as for catalog_index_key, and are in the table. */
STATUS vector_insert(Ctx *cx, VectorTable t, const HeapValue *const *rows, const Tid *tids, uint32_t n);
/* Counts the visible rows that are to have a code or another entry, and those of them that have none which fits. */
STATUS vector_verify(Ctx *cx, VectorTable t, uint64_t *out_rows, uint64_t *out_lacking);

/* ivf_vacuum for each such index of the table. */
STATUS vector_vacuum(Ctx *cx, Txn *txn, const CatRelation *rel, const IvfVacuum *how);
STATUS vector_copy(Ctx *cx, const CatIndex *source, BTree *tree, TidMap *moved, BTree *target);

/* Such a table frees its empty pages only after vector_vacuum, or old codes would name its next rows (V4 of ivf). */
bool vector_is_indexed(const CatRelation *rel);

#endif
