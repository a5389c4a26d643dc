/*
 * contrib/pgvector/index/space.c: from values to points.
 *
 * A bit counts as 0 or 1, so that the Hamming distance is the squared Euclidean one. Under cosine and Jaccard, points
 * have the length 1. A value of more than IVF_WIDTH_MAX dimensions is hashed into fewer, with random signs, which keeps
 * inner products on average (Weinberger and others: Feature Hashing for Large Scale Multitask Learning, ICML 2009).
 */
#include "base/minmax.h"
#include "base/rng.h"
#include "contrib/pgvector/index/ivf_int.h"
#include "types/extensions/pgvector/embedding.h"

enum { WIDTH_STEP = 32, WIDTH_MIN = 64, HASHED_WIDTH = 2048 };

/* Longer points are shortened to it, so that no square overflows. That makes no distance greater. */
static const double LENGTH_MAX = 1e17;

IvfSpace ivf_space(Oid type, IvfMetric metric, uint32_t dimensions)
{
    const uint32_t width = (dimensions + WIDTH_STEP - 1) / WIDTH_STEP * WIDTH_STEP;
    ASSERT(dimensions > 0 && (type == OID_BIT || type_is_embedding(type)));
    return (IvfSpace){type, metric, dimensions, width > IVF_WIDTH_MAX ? HASHED_WIDTH : MAX(WIDTH_MIN, width)};
}

bool ivf_space_is_exact(const IvfSpace *space)
{
    return space->dimensions <= space->width && space->metric != IVF_L1 && space->metric != IVF_JACCARD;
}

/* The compiler makes vector code of loops with a fixed count. */
void point_scale(float *io_point, size_t width, float factor)
{
    for (size_t at = 0; at < width; at += WIDTH_STEP) {
        for (size_t i = 0; i < WIDTH_STEP; i++) {
            io_point[at + i] *= factor;
        }
    }
}

void point_add(float *restrict io_sum, const float *restrict point, size_t width)
{
    for (size_t at = 0; at < width; at += WIDTH_STEP) {
        for (size_t i = 0; i < WIDTH_STEP; i++) {
            io_sum[at + i] += point[at + i];
        }
    }
}

static void add_element(const IvfSpace *space, uint32_t dimension, float value, float *io_point)
{
    if (space->dimensions <= space->width) {
        io_point[dimension] = value;
        return;
    }
    const uint64_t hash = mix64(dimension);
    const float bounded = (float)fmax(-LENGTH_MAX, fmin(LENGTH_MAX, value));
    io_point[hash % HASHED_WIDTH] += hash >> 63 != 0 ? -bounded : bounded;
}

static bool read_bits(const IvfSpace *space, Str value, float *io_point)
{
    const uint8_t *bits = (const uint8_t *)value.p + sizeof(uint32_t);
    const bool fits = load_be32(value.p) == space->dimensions;
    for (uint32_t i = 0; fits && i < space->dimensions; i++) {
        add_element(space, i, (float)(bits[i / 8] >> (7 - i % 8) & 1), io_point);
    }
    return fits;
}

static bool read_embedding(const IvfSpace *space, Str value, float *io_point)
{
    const Embedding e = embedding_of(space->type, value);
    if (e.dimensions != space->dimensions) {
        return false;
    }
    if (e.dimensions <= space->width) {
        embedding_to_floats(&e, io_point);
        return true;
    }
    for (uint32_t i = 0; i < e.n; i++) {
        add_element(space, embedding_index(&e, i), embedding_value(&e, i), io_point);
    }
    return true;
}

static double length_of(const float *point, size_t width)
{
    double squares = distance_kernels()->dot(point, point, width);
    if (isinf(squares)) {
        squares = 0;
        for (size_t i = 0; i < width; i++) {
            squares += (double)point[i] * point[i];
        }
    }
    return sqrt(squares);
}

bool ivf_point(const IvfSpace *space, Str value, float *out_point, IvfKind *out_kind)
{
    *out_kind = IVF_EXTREME;
    memset(out_point, 0, space->width * sizeof *out_point);
    if (!(space->type == OID_BIT ? read_bits(space, value, out_point) : read_embedding(space, value, out_point))) {
        return false;
    }
    const double length = length_of(out_point, space->width);
    if (length <= LENGTH_MAX / 2 && (space->metric != IVF_COSINE || length >= 1 / LENGTH_MAX)) {
        *out_kind = IVF_REGULAR;
    }
    if (length == 0) {
        return space->metric != IVF_COSINE || !ivf_space_is_exact(space);
    }
    if (space->metric == IVF_COSINE || space->metric == IVF_JACCARD) {
        point_scale(out_point, space->width, (float)(1 / length));
    } else if (length > LENGTH_MAX) {
        point_scale(out_point, space->width, (float)(LENGTH_MAX / length));
    }
    code_kernels()->rotate(out_point, space->width);
    return true;
}
