/*
 * contrib/pgvector/index/codes.c: one bit for each dimension, and distances estimated from them
 * (Gao and Long: RaBitQ, SIGMOD 2024).
 *
 * Let r be a point minus its centroid c, and s the signs of r. After a random rotation, <s, q - c> |r|^2 / <s, r> is an
 * unbiased estimate of <r, q - c>. Its error is nearly normal, with a deviation that the lengths of r and q - c give.
 */
#include "contrib/pgvector/index/ivf_int.h"

#include "base/minmax.h"

/* sqrt(1 - 2 / pi): the part of the signs that is orthogonal to r. */
static const float SIGN_ERROR = 0.603F;
/* The greatest level of a query stands for so many standard deviations of its elements. */
static const float QUERY_RANGE = 3.5F;

void code_of_point(size_t width, const float *point, const float *centroid, Code *out)
{
    const DistanceKernels *floats = distance_kernels();
    const float sum = floats->l1(point, centroid, width);
    out->tid = TID_NONE;
    out->base = floats->l2_squared(point, centroid, width);
    out->scale = sum > 0 ? out->base / sum : 0;
    code_kernels()->signs(point, centroid, width, out->bits);
}

void code_of_row(const IvfSpace *space, const float *point, const float *centroid, Tid tid, Code *out)
{
    code_of_point(space->width, point, centroid, out);
    out->tid = tid;
    out->base -= space->metric == IVF_PRODUCT ? distance_kernels()->dot(point, point, space->width) : 0;
}

void code_put(uint8_t *blocks, size_t width, size_t number, const void *code)
{
    CodeBlock *block = block_of(blocks, width, number);
    const uint8_t *bytes = code;
    const size_t at = number % BLOCK_CODES, lane = block_lane(at);
    memcpy(&block->tids[at], bytes + offsetof(Code, tid), sizeof(Tid));
    memcpy(&block->base[at], bytes + offsetof(Code, base), sizeof(float));
    memcpy(&block->scale[at], bytes + offsetof(Code, scale), sizeof(float));
#pragma GCC unroll 4
    for (size_t i = 0; i < width / 8; i++) {
        block->bits[i][lane] = bytes[offsetof(Code, bits) + i];
    }
}

void code_get(uint8_t *blocks, size_t width, size_t number, Code *out)
{
    const CodeBlock *block = block_of(blocks, width, number);
    const size_t at = number % BLOCK_CODES, lane = block_lane(at);
    out->tid = block->tids[at];
    out->base = block->base[at];
    out->scale = block->scale[at];
    for (size_t i = 0; i < width / 8; i++) {
        out->bits[i] = block->bits[i][lane];
    }
}

/* <s, levels> is twice the sum of the levels that the bits select, less the sum of all. */
float probe_init(Probe *probe, size_t width, const float *query, const float *centroid, float margin)
{
    probe->code_bytes = width / 8;
    probe->offset = distance_kernels()->l2_squared(query, centroid, width);
    const float length = sqrtf(probe->offset), deviation = 2 * SIGN_ERROR * length;
    const float step = length * QUERY_RANGE / (QUERY_LEVELS * sqrtf((float)width));
    const int32_t all = code_kernels()->tabulate(query, centroid, step > 0 ? 1 / step : 0, probe);
    const int32_t bias = (int32_t)(2 * probe->code_bytes * TABLE_BIAS);
    probe->slope = -4 * step;
    probe->intercept = 2 * step * (float)(2 * bias + all) - margin * deviation;
    return deviation;
}

/* The sum of the distances of the elements of (query - centroid) * factor from their levels. */
static float level_errors(size_t width, const float *query, const float *centroid, float factor)
{
    enum { LANES = 8 };
    const float rounder = 0x1.8p23F; /* a sum with it has no fraction */
    float sums[LANES] = {0}, sum = 0;
    for (size_t at = 0; at < width; at += LANES) {
        for (size_t i = 0; i < LANES; i++) {
            const float x = fabsf((query[at + i] - centroid[at + i]) * factor);
            const float rounding = fabsf(x - (x + rounder - rounder)), excess = x - QUERY_LEVELS;
            sums[i] += MAX(excess, rounding);
        }
    }
    for (size_t i = 0; i < LANES; i++) {
        sum += sums[i];
    }
    return sum;
}

/*
 * By the definition of the scale, |r|^2 = scale <s, r>. So r lies on the sphere whose diameter goes from 0 to scale s,
 * and 2 <r, u> is at most scale (<s, u> + |s| |u|) for u = q - c. The slack covers the rounding of floats, here and in
 * the distance that SQL computes.
 */
void probe_init_bound(Probe *probe, size_t width, const float *query, const float *centroid, float scale_max)
{
    const float slack = 1e-4F, underflow = 1e-30F;
    (void)probe_init(probe, width, query, centroid, 0);
    const float step = probe->slope / -4, reach = sqrtf(probe->offset) * sqrtf((float)width);
    const float error = step > 0 ? step * level_errors(width, query, centroid, 1 / step) : 0;
    const float squares =
        distance_kernels()->dot(query, query, width) + probe->offset + scale_max * scale_max * (float)width;
    probe->slope /= 2;
    probe->intercept = probe->intercept / 2 - error - reach;
    probe->offset -= slack * squares + underflow;
}
