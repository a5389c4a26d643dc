/*
 * types/extensions/pgvector/metrics.c: the SQL functions for distances between embeddings, and between bit strings.
 * As in pgvector, sums have single precision.
 */
#include <math.h>

#include "base/minmax.h"
#include "types/extensions/pgvector/embedding.h"
#include "types/extensions/row.h"

/* Two arrays of n floats whose elements belong together. */
typedef struct Pair {
    const void *a, *b;
    size_t n;
} Pair;

/* Writes the dimensions in which either has an element, and returns their number. */
static size_t merge_sparse(const Embedding *a, const Embedding *b, float *out_a, float *out_b)
{
    size_t n = 0;
    for (uint32_t i = 0, k = 0; i < a->n || k < b->n; n++) {
        const uint32_t in_a = i < a->n ? embedding_index(a, i) : UINT32_MAX;
        const uint32_t in_b = k < b->n ? embedding_index(b, k) : UINT32_MAX;
        out_a[n] = in_a <= in_b ? embedding_value(a, i++) : 0;
        out_b[n] = in_b <= in_a ? embedding_value(b, k++) : 0;
    }
    return n;
}

static Status pair_of(RowCall *r, Pair *out)
{
    const Oid type = r->fx->call->args[0].oid;
    const Embedding a = embedding_of(type, row_str(r, 0)), b = embedding_of(type, row_str(r, 1));
    TRY(embedding_check_same(r->cx->err, type, a.dimensions, b.dimensions));
    if (type == OID_VECTOR) {
        *out = (Pair){a.values, b.values, a.n};
        return ST_OK;
    }
    const size_t room = type == OID_HALFVEC ? a.n : (size_t)a.n + b.n + 1;
    float *floats = row_alloc(r, 2 * room, sizeof *floats);
    if (floats == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    *out = (Pair){floats, floats + room, a.n};
    if (type == OID_HALFVEC) {
        embedding_to_floats(&a, floats);
        embedding_to_floats(&b, floats + room);
    } else {
        out->n = merge_sparse(&a, &b, floats, floats + room);
    }
    return ST_OK;
}

/* NaN, which a zero vector gives, stays NaN. */
static double as_cosine(double x)
{
    return x > 1 ? 1 : MAX(-1, x);
}

#define SUM(kernel, x, y) ((double)distance_kernels()->kernel(p.x, p.y, p.n))
#define METRIC(name, formula)                                                                                          \
    ROW_FN(name)                                                                                                       \
    {                                                                                                                  \
        Pair p = {0};                                                                                                  \
        TRY(pair_of(r, &p));                                                                                           \
        const double distance = (formula);                                                                             \
        r->value.f64 = isnan(distance) ? (double)NAN : distance;                                                       \
        return ST_OK;                                                                                                  \
    }

METRIC(l2_distance, sqrt(SUM(l2_squared, a, b)))
METRIC(l2_squared_distance, SUM(l2_squared, a, b))
METRIC(l1_distance, SUM(l1, a, b))
METRIC(inner_product, SUM(dot, a, b))
METRIC(negative_inner_product, -SUM(dot, a, b))
METRIC(cosine_distance, 1 - as_cosine(SUM(dot, a, b) / sqrt(SUM(dot, a, a) * SUM(dot, b, b))))
METRIC(spherical_distance, acos(as_cosine(SUM(dot, a, b))) / M_PI)

/* ---- bit strings (types/bits.c has their form) ---- */

static Status pair_of_bits(const RowCall *r, Pair *out)
{
    const Str a = row_str(r, 0), b = row_str(r, 1);
    if (load_be32(a.p) != load_be32(b.p)) {
        return err_set(r->cx->err, ST_DATA_EXCEPTION, "different bit lengths %u and %u", load_be32(a.p),
                       load_be32(b.p));
    }
    *out = (Pair){a.p + sizeof(uint32_t), b.p + sizeof(uint32_t), a.len - sizeof(uint32_t)};
    return ST_OK;
}

ROW_FN(hamming_distance)
{
    Pair p = {0};
    TRY(pair_of_bits(r, &p));
    r->value.f64 = (double)bits_differing(p.a, p.b, p.n);
    return ST_OK;
}

ROW_FN(jaccard_distance)
{
    Pair p = {0};
    TRY(pair_of_bits(r, &p));
    const uint64_t common = bits_common(p.a, p.b, p.n);
    r->value.f64 = common == 0 ? 1 : 1 - (double)common / (double)(common + bits_differing(p.a, p.b, p.n));
    return ST_OK;
}

#define NAMED(name) K("embedding_" #name, k_##name)
KERNEL_LIST(metric_kernel_list, NAMED(l2_distance), NAMED(l2_squared_distance), NAMED(l1_distance),
            NAMED(inner_product), NAMED(negative_inner_product), NAMED(cosine_distance), NAMED(spherical_distance),
            K("hamming_distance", k_hamming_distance), K("jaccard_distance", k_jaccard_distance))
