/*
 * types/extensions/pgvector/pgvector.c: the objects of the extension vector. pgvector 0.8 is the specification.
 */
#include "types/extensions/declare.h"
#include "types/extensions/pgvector/embedding.h"

#define THIS EXTENSION_pgvector

enum { OID_CSTRING_ARRAY = 1263 };

/* Values do not compress well, so they are stored as they are. */
#define EMBEDDING_TYPE(type, name) TYPE_WITH(type, name, name "_", 'U', 0, 'e', ',', name "_typmod_in", "-")

static const TypeRow types[] = {EMBEDDING_TYPE(OID_VECTOR, "vector"), EMBEDDING_TYPE(OID_HALFVEC, "halfvec"),
                                EMBEDDING_TYPE(OID_SPARSEVEC, "sparsevec")};

/* ---- functions ---- */

/* The first function of each type, and the offsets from it of those that other rows refer to. */
enum { OF_VECTOR = 0, OF_HALFVEC = 50, OF_SPARSEVEC = 100, OF_BIT = 150 };
enum {
    COMPARISONS = 5,
    DISTANCES = 12,
    FROM_ITSELF = 20,
    FROM_ARRAYS = 21,
    FROM_OTHERS = 25,
    TO_ARRAY = 27,
    ARITHMETIC = 28,
    AVG = 39,
    SUM = 40
};

#define DISTANCE(n, type, prefix, name) IMMUTABLE(n, prefix name, "embedding_" name, OID_FLOAT8, ARGS(type, type))
#define CONVERSION(n, name, kernel, from, to)                                                                          \
    IMMUTABLE(n, name, "embedding_" kernel, to, ARGS(from, OID_INT4, OID_BOOL))
#define BINARY(n, type, name, kernel) IMMUTABLE(n, name "_" kernel, "embedding_" kernel, type, ARGS(type, type))

#define COMMON_FUNCTIONS(n, type, name, norm)                                                                          \
    IMMUTABLE(n, name "_in", "embedding_in", type, ARGS(OID_CSTRING, OID_OID, OID_INT4)),                              \
        IMMUTABLE((n) + 1, name "_out", "extension_out", OID_CSTRING, ARGS(type)),                                     \
        IMMUTABLE((n) + 2, name "_recv", "extension_recv", type, ARGS(OID_INTERNAL, OID_OID, OID_INT4)),               \
        IMMUTABLE((n) + 3, name "_send", "extension_send", OID_BYTEA, ARGS(type)),                                     \
        IMMUTABLE((n) + 4, name "_typmod_in", "extension_typmod_in", OID_INT4, ARGS(OID_CSTRING_ARRAY)),               \
        COMPARISON_FUNCTIONS((n) + COMPARISONS, type, name "_"), DISTANCE((n) + DISTANCES, type, "", "l2_distance"),   \
        DISTANCE((n) + DISTANCES + 1, type, name "_", "negative_inner_product"),                                       \
        DISTANCE((n) + DISTANCES + 2, type, "", "cosine_distance"),                                                    \
        DISTANCE((n) + DISTANCES + 3, type, "", "l1_distance"), DISTANCE((n) + 16, type, "", "inner_product"),         \
        DISTANCE((n) + 17, type, name "_", "l2_squared_distance"),                                                     \
        IMMUTABLE((n) + 18, norm, "embedding_norm", OID_FLOAT8, ARGS(type)),                                           \
        IMMUTABLE((n) + 19, "l2_normalize", "embedding_normalize", type, ARGS(type)),                                  \
        CONVERSION((n) + FROM_ITSELF, name, "convert", type, type),                                                    \
        CONVERSION((n) + FROM_ARRAYS, "array_to_" name, "from_array", OID_INT4_ARRAY, type),                           \
        CONVERSION((n) + FROM_ARRAYS + 1, "array_to_" name, "from_array", OID_FLOAT4_ARRAY, type),                     \
        CONVERSION((n) + FROM_ARRAYS + 2, "array_to_" name, "from_array", OID_FLOAT8_ARRAY, type),                     \
        CONVERSION((n) + FROM_ARRAYS + 3, "array_to_" name, "from_array", OID_NUMERIC_ARRAY, type)

#define DENSE_FUNCTIONS(n, type, name)                                                                                 \
    CONVERSION((n) + TO_ARRAY, name "_to_float4", "to_array", type, OID_FLOAT4_ARRAY),                                 \
        BINARY((n) + ARITHMETIC, type, name, "add"), BINARY((n) + ARITHMETIC + 1, type, name, "sub"),                  \
        BINARY((n) + ARITHMETIC + 2, type, name, "mul"), BINARY((n) + ARITHMETIC + 3, type, name, "concat"),           \
        DISTANCE((n) + 32, type, name "_", "spherical_distance"),                                                      \
        IMMUTABLE((n) + 33, "vector_dims", "embedding_dims", OID_INT4, ARGS(type)),                                    \
        IMMUTABLE((n) + 34, "binary_quantize", "embedding_binary_quantize", OID_BIT, ARGS(type)),                      \
        IMMUTABLE((n) + 35, "subvector", "embedding_subvector", type, ARGS(type, OID_INT4, OID_INT4)),                 \
        IMMUTABLE((n) + 36, name "_accum", "embedding_accum", OID_FLOAT8_ARRAY, ARGS(OID_FLOAT8_ARRAY, type)),         \
        BINARY((n) + 37, OID_FLOAT8_ARRAY, name, "combine"),                                                           \
        IMMUTABLE((n) + 38, name "_avg", "embedding_avg", type, ARGS(OID_FLOAT8_ARRAY)),                               \
        AGGREGATE((n) + AVG, "avg", type), AGGREGATE((n) + SUM, "sum", type)

static const FnRow functions[] = {
    COMMON_FUNCTIONS(OF_VECTOR, OID_VECTOR, "vector", "vector_norm"),
    CONVERSION(OF_VECTOR + FROM_OTHERS, "halfvec_to_vector", "convert", OID_HALFVEC, OID_VECTOR),
    CONVERSION(OF_VECTOR + FROM_OTHERS + 1, "sparsevec_to_vector", "convert", OID_SPARSEVEC, OID_VECTOR),
    DENSE_FUNCTIONS(OF_VECTOR, OID_VECTOR, "vector"),
    COMMON_FUNCTIONS(OF_HALFVEC, OID_HALFVEC, "halfvec", "l2_norm"),
    CONVERSION(OF_HALFVEC + FROM_OTHERS, "vector_to_halfvec", "convert", OID_VECTOR, OID_HALFVEC),
    CONVERSION(OF_HALFVEC + FROM_OTHERS + 1, "sparsevec_to_halfvec", "convert", OID_SPARSEVEC, OID_HALFVEC),
    DENSE_FUNCTIONS(OF_HALFVEC, OID_HALFVEC, "halfvec"),
    COMMON_FUNCTIONS(OF_SPARSEVEC, OID_SPARSEVEC, "sparsevec", "l2_norm"),
    CONVERSION(OF_SPARSEVEC + FROM_OTHERS, "vector_to_sparsevec", "convert", OID_VECTOR, OID_SPARSEVEC),
    CONVERSION(OF_SPARSEVEC + FROM_OTHERS + 1, "halfvec_to_sparsevec", "convert", OID_HALFVEC, OID_SPARSEVEC),
    IMMUTABLE(OF_BIT, "hamming_distance", "hamming_distance", OID_FLOAT8, ARGS(OID_BIT, OID_BIT)),
    IMMUTABLE(OF_BIT + 1, "jaccard_distance", "jaccard_distance", OID_FLOAT8, ARGS(OID_BIT, OID_BIT)),
};

static const AggRow aggregates[] = {
    {FUNCTION_OID(OF_VECTOR + AVG), 'n', 0, 0, OID_FLOAT8_ARRAY, "vector_accum", "vector_avg", "{0}"},
    {FUNCTION_OID(OF_VECTOR + SUM), 'n', 0, 0, OID_VECTOR, "vector_add", "-", NULL},
    {FUNCTION_OID(OF_HALFVEC + AVG), 'n', 0, 0, OID_FLOAT8_ARRAY, "halfvec_accum", "halfvec_avg", "{0}"},
    {FUNCTION_OID(OF_HALFVEC + SUM), 'n', 0, 0, OID_HALFVEC, "halfvec_add", "-", NULL},
};

/* ---- operators ---- */

/* The first operator of each type, which is =, and the offsets of others. */
enum { ON_VECTOR = 1, ON_HALFVEC = 21, ON_SPARSEVEC = 41, ON_BIT = 61 };
enum { ORDER = 2, BY_L2 = 6, BY_PRODUCT, BY_COSINE, BY_L1 };

#define SYMMETRIC(n, type, name, result, function) OPERATOR(n, type, name, type, result, function, n)
#define COMMON_OPERATORS(n, type, first)                                                                               \
    OPERATOR_ROW(n, type, "=", type, OID_BOOL, (first) + COMPARISONS, n, (n) + 1, true, "eqsel", "eqjoinsel"),         \
        OPERATOR_ROW((n) + 1, type, "<>", type, OID_BOOL, (first) + COMPARISONS + 1, (n) + 1, n, false, "neqsel",      \
                     "neqjoinsel"),                                                                                    \
        ORDER_OPERATORS((n) + ORDER, type, "", (first) + COMPARISONS + 2),                                             \
        SYMMETRIC((n) + BY_L2, type, "<->", OID_FLOAT8, (first) + DISTANCES),                                          \
        SYMMETRIC((n) + BY_PRODUCT, type, "<#>", OID_FLOAT8, (first) + DISTANCES + 1),                                 \
        SYMMETRIC((n) + BY_COSINE, type, "<=>", OID_FLOAT8, (first) + DISTANCES + 2),                                  \
        SYMMETRIC((n) + BY_L1, type, "<+>", OID_FLOAT8, (first) + DISTANCES + 3)
#define DENSE_OPERATORS(n, type, first)                                                                                \
    COMMON_OPERATORS(n, type, first), SYMMETRIC((n) + 10, type, "+", type, (first) + ARITHMETIC),                      \
        OPERATOR((n) + 11, type, "-", type, type, (first) + ARITHMETIC + 1, NONE),                                     \
        SYMMETRIC((n) + 12, type, "*", type, (first) + ARITHMETIC + 2),                                                \
        OPERATOR((n) + 13, type, "||", type, type, (first) + ARITHMETIC + 3, NONE)

static const OperRow operators[] = {
    DENSE_OPERATORS(ON_VECTOR, OID_VECTOR, OF_VECTOR),
    DENSE_OPERATORS(ON_HALFVEC, OID_HALFVEC, OF_HALFVEC),
    COMMON_OPERATORS(ON_SPARSEVEC, OID_SPARSEVEC, OF_SPARSEVEC),
    SYMMETRIC(ON_BIT, OID_BIT, "<~>", OID_FLOAT8, OF_BIT),
    SYMMETRIC(ON_BIT + 1, OID_BIT, "<%>", OID_FLOAT8, OF_BIT + 1),
};

/* ---- casts ---- */

#define COMMON_CASTS(n, type, first)                                                                                   \
    CAST(n, type, type, 'i', (first) + FROM_ITSELF), CAST((n) + 1, OID_INT4_ARRAY, type, 'a', (first) + FROM_ARRAYS),  \
        CAST((n) + 2, OID_FLOAT4_ARRAY, type, 'a', (first) + FROM_ARRAYS + 1),                                         \
        CAST((n) + 3, OID_FLOAT8_ARRAY, type, 'a', (first) + FROM_ARRAYS + 2),                                         \
        CAST((n) + 4, OID_NUMERIC_ARRAY, type, 'a', (first) + FROM_ARRAYS + 3)

static const CastRow casts[] = {
    COMMON_CASTS(0, OID_VECTOR, OF_VECTOR),
    CAST(5, OID_HALFVEC, OID_VECTOR, 'a', OF_VECTOR + FROM_OTHERS),
    CAST(6, OID_SPARSEVEC, OID_VECTOR, 'a', OF_VECTOR + FROM_OTHERS + 1),
    CAST(7, OID_VECTOR, OID_FLOAT4_ARRAY, 'i', OF_VECTOR + TO_ARRAY),
    COMMON_CASTS(10, OID_HALFVEC, OF_HALFVEC),
    CAST(15, OID_VECTOR, OID_HALFVEC, 'i', OF_HALFVEC + FROM_OTHERS),
    CAST(16, OID_SPARSEVEC, OID_HALFVEC, 'a', OF_HALFVEC + FROM_OTHERS + 1),
    CAST(17, OID_HALFVEC, OID_FLOAT4_ARRAY, 'a', OF_HALFVEC + TO_ARRAY),
    COMMON_CASTS(20, OID_SPARSEVEC, OF_SPARSEVEC),
    CAST(25, OID_VECTOR, OID_SPARSEVEC, 'i', OF_SPARSEVEC + FROM_OTHERS),
    CAST(26, OID_HALFVEC, OID_SPARSEVEC, 'i', OF_SPARSEVEC + FROM_OTHERS + 1),
};

/* ---- operator classes ---- */

#define METRIC(src, metric) .distances = (const IndexOperator[]){{src, 0, metric}, {src, 1, metric}}, .n_distances = 2

static const IndexClass by_l2 = {METRIC("embedding_l2_distance", IVF_L2)};
static const IndexClass by_ip = {METRIC("embedding_negative_inner_product", IVF_PRODUCT),
                                 .negated_distance = "embedding_inner_product"};
static const IndexClass by_cosine = {METRIC("embedding_cosine_distance", IVF_COSINE)};
static const IndexClass by_l1 = {METRIC("embedding_l1_distance", IVF_L1)};
static const IndexClass by_hamming = {METRIC("hamming_distance", IVF_HAMMING)};
static const IndexClass by_jaccard = {METRIC("jaccard_distance", IVF_JACCARD)};

static const ExtensionClass classes[] = {
    OPERATOR_CLASS(0, "vector_ops", METHOD_BTREE, OID_VECTOR, true),
    OPERATOR_CLASS(1, "halfvec_ops", METHOD_BTREE, OID_HALFVEC, true),
    OPERATOR_CLASS(2, "sparsevec_ops", METHOD_BTREE, OID_SPARSEVEC, true),
    OPERATOR_CLASS(3, "vector_l2_ops", OID_HNSW_METHOD, OID_VECTOR, false, .code = &by_l2),
    OPERATOR_CLASS(4, "vector_ip_ops", OID_HNSW_METHOD, OID_VECTOR, false, .code = &by_ip),
    OPERATOR_CLASS(5, "vector_cosine_ops", OID_HNSW_METHOD, OID_VECTOR, false, .code = &by_cosine),
    OPERATOR_CLASS(6, "vector_l1_ops", OID_HNSW_METHOD, OID_VECTOR, false, .code = &by_l1),
    OPERATOR_CLASS(7, "halfvec_l2_ops", OID_HNSW_METHOD, OID_HALFVEC, false, .code = &by_l2),
    OPERATOR_CLASS(8, "halfvec_ip_ops", OID_HNSW_METHOD, OID_HALFVEC, false, .code = &by_ip),
    OPERATOR_CLASS(9, "halfvec_cosine_ops", OID_HNSW_METHOD, OID_HALFVEC, false, .code = &by_cosine),
    OPERATOR_CLASS(10, "halfvec_l1_ops", OID_HNSW_METHOD, OID_HALFVEC, false, .code = &by_l1),
    OPERATOR_CLASS(11, "sparsevec_l2_ops", OID_HNSW_METHOD, OID_SPARSEVEC, false, .code = &by_l2),
    OPERATOR_CLASS(12, "sparsevec_ip_ops", OID_HNSW_METHOD, OID_SPARSEVEC, false, .code = &by_ip),
    OPERATOR_CLASS(13, "sparsevec_cosine_ops", OID_HNSW_METHOD, OID_SPARSEVEC, false, .code = &by_cosine),
    OPERATOR_CLASS(14, "sparsevec_l1_ops", OID_HNSW_METHOD, OID_SPARSEVEC, false, .code = &by_l1),
    OPERATOR_CLASS(15, "bit_hamming_ops", OID_HNSW_METHOD, OID_BIT, false, .code = &by_hamming),
    OPERATOR_CLASS(16, "bit_jaccard_ops", OID_HNSW_METHOD, OID_BIT, false, .code = &by_jaccard),
    OPERATOR_CLASS(17, "vector_l2_ops", OID_IVFFLAT_METHOD, OID_VECTOR, true, .code = &by_l2),
    OPERATOR_CLASS(18, "vector_ip_ops", OID_IVFFLAT_METHOD, OID_VECTOR, false, .code = &by_ip),
    OPERATOR_CLASS(19, "vector_cosine_ops", OID_IVFFLAT_METHOD, OID_VECTOR, false, .code = &by_cosine),
    OPERATOR_CLASS(20, "halfvec_l2_ops", OID_IVFFLAT_METHOD, OID_HALFVEC, false, .code = &by_l2),
    OPERATOR_CLASS(21, "halfvec_ip_ops", OID_IVFFLAT_METHOD, OID_HALFVEC, false, .code = &by_ip),
    OPERATOR_CLASS(22, "halfvec_cosine_ops", OID_IVFFLAT_METHOD, OID_HALFVEC, false, .code = &by_cosine),
    OPERATOR_CLASS(23, "bit_hamming_ops", OID_IVFFLAT_METHOD, OID_BIT, false, .code = &by_hamming),
};

static const AmopRow amops[] = {
    BTREE_AMOPS_WITH(0, OID_VECTOR, ON_VECTOR, ON_VECTOR + ORDER),
    BTREE_AMOPS_WITH(1, OID_HALFVEC, ON_HALFVEC, ON_HALFVEC + ORDER),
    BTREE_AMOPS_WITH(2, OID_SPARSEVEC, ON_SPARSEVEC, ON_SPARSEVEC + ORDER),
};

extern const KernelList embedding_kernel_list, metric_kernel_list;
const Extension pgvector_extension = {.name = "vector",
                                      .version = "0.8.1",
                                      .comment = "vectors and the search for their nearest neighbours",
                                      .is_trusted = true,
                                      .format = 4,
                                      .omitted = "@(hnsw|ivfflat)@(handler|_*_support)",
                                      KERNELS(&embedding_kernel_list, &metric_kernel_list),
                                      .find_aggregate = embedding_aggregate,
                                      TYPE_OPS(&EMBEDDING_OPS, &EMBEDDING_OPS, &EMBEDDING_OPS),
                                      LIST(types),
                                      LIST(functions),
                                      LIST(aggregates),
                                      LIST(operators),
                                      LIST(casts),
                                      LIST(classes),
                                      LIST(amops)};
