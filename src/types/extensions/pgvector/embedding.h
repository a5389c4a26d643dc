/*
 * types/extensions/pgvector/embedding.h: values of vector, halfvec and sparsevec. The code calls them embeddings, since
 * a Vector is a column of a batch.
 *
 * The stored forms are little-endian and have no alignment:
 *     vector      a binary32 number for each dimension
 *     halfvec     a binary16 number for each dimension
 *     sparsevec   u32 dimensions; the u32 indices of the n elements that are not 0; their n binary32 numbers
 * The type modifier is the number of dimensions.
 *
 * E1  There is at least one dimension, and all elements are finite. Indices count from 0 and ascend (embedding_store).
 */
#ifndef RDB_TYPES_PGVECTOR_EMBEDDING_H
#define RDB_TYPES_PGVECTOR_EMBEDDING_H

#include "types/extensions/extension.h"
#include "types/extensions/pgvector/distance.h"

enum {
    OID_VECTOR = EXTENSION_OID(EXTENSION_pgvector, BLOCK_TYPES, 0),
    OID_HALFVEC = OID_VECTOR + 2,
    OID_SPARSEVEC = OID_VECTOR + 4,
    OID_HNSW_METHOD = EXTENSION_OID(EXTENSION_pgvector, BLOCK_METHODS, 0),
    OID_IVFFLAT_METHOD,
};
enum { EMBEDDING_ELEMENTS_MAX = 16000, SPARSE_DIMENSIONS_MAX = 1000000000 };

/* The strategy of an operator class of hnsw or ivfflat. */
typedef enum IvfMetric { IVF_L2, IVF_PRODUCT, IVF_COSINE, IVF_L1, IVF_HAMMING, IVF_JACCARD } IvfMetric;

/* A view of a stored value, or of arrays from which embedding_store makes one. */
typedef struct Embedding {
    Oid kind; /* OID_VECTOR, OID_HALFVEC or OID_SPARSEVEC */
    uint32_t dimensions;
    uint32_t n; /* the elements in `values` */
    const void *values;
    const void *indices; /* NULL unless it is sparse */
} Embedding;

/* Returns whether the type is vector, halfvec or sparsevec. */
static inline bool type_is_embedding(Oid type)
{
    return type == OID_VECTOR || type == OID_HALFVEC || type == OID_SPARSEVEC;
}

/* Returns a view of a stored value of the type. */
static inline Embedding embedding_of(Oid type, Str bytes)
{
    const uint32_t len = (uint32_t)bytes.len;
    if (type == OID_SPARSEVEC) {
        const uint32_t n = len / 8;
        return (Embedding){type, load_u32(bytes.p), n, bytes.p + 4 + 4 * (size_t)n, bytes.p + 4};
    }
    const uint32_t n = type == OID_VECTOR ? len / 4 : len / 2;
    return (Embedding){type, n, n, bytes.p, NULL};
}

/* Returns a view of n floats as a vector. */
static inline Embedding embedding_of_floats(const float *values, uint32_t n)
{
    return (Embedding){OID_VECTOR, n, n, values, NULL};
}

/* Returns the i-th of the n stored elements as a float. */
static inline float embedding_value(const Embedding *e, size_t i)
{
    float x;
    if (e->kind == OID_HALFVEC) {
        return half_to_float(load_u16((const char *)e->values + 2 * i));
    }
    memcpy(&x, (const char *)e->values + 4 * i, sizeof x);
    return x;
}

/* Returns the dimension, from 0, of the i-th stored element. */
static inline uint32_t embedding_index(const Embedding *e, size_t i)
{
    return e->indices != NULL ? load_u32((const char *)e->indices + 4 * i) : (uint32_t)i;
}

/* Writes the embedding as a dense array of e->dimensions floats. */
void embedding_to_floats(const Embedding *e, float *out);

/*
 * Makes a value of the type out of an embedding of any kind, and checks E1 and the type's limits with pgvector's errors.
 * A typmod of -1 allows any number of dimensions.
 */
STATUS embedding_store(Ctx *cx, const Embedding *e, Oid type, int32_t typmod, Arena *heap, StrView *out);

/* Returns the SQL name of an embedding type. */
const char *embedding_type_name(Oid type);
/* Checks a number of dimensions. Fails with 22000 if it is below 1 or differs from a typmod other than -1, and with
 * 54000 above the type's limit. */
STATUS embedding_check_dimensions(Error *err, Oid type, int64_t dimensions, int32_t typmod);
/* Fails with 54000 if n stored elements exceed EMBEDDING_ELEMENTS_MAX. */
STATUS embedding_check_count(Error *err, Oid type, int64_t n);
/* Fails with 22000 if `x` is NaN or infinite, and with 22003 if it overflows a halfvec. */
STATUS embedding_check_element(Error *err, Oid type, float x);
/* Fails with 22000 if the two numbers of dimensions differ. */
STATUS embedding_check_same(Error *err, Oid type, uint32_t dimensions, uint32_t other_dimensions);
/* Rounds the result of an operation to the type's precision. 22003 if it overflows. */
STATUS embedding_round(Error *err, Oid type, float *x);

/* text.c */
TypeInFn embedding_in;
TypeOutFn embedding_out;

extern const TypeOps EMBEDDING_OPS;
/* Returns the definition of the aggregate "sum" or "avg" over embeddings. */
const struct AggDef *embedding_aggregate(const char *name);

#endif
