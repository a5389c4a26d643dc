/*
 * contrib/pgvector/index/kernels.h: the inner loops on points and codes, for each instruction set. Private.
 *
 * Key idea (André, Kermarrec, Le Scouarnec: Cache Locality is not Enough, VLDB 2015): the sum of the four query
 * elements that four bits select is an entry of a 16-byte table. A block has the same byte of 32 codes side by side, so
 * one shuffle instruction looks up all 32.
 *
 * K1  Every set gives the results of the scalar one (test_kernels.c). Rotated points are stored, so `rotate` never changes.
 */
#ifndef RDB_CONTRIB_PGVECTOR_IVF_KERNELS_H
#define RDB_CONTRIB_PGVECTOR_IVF_KERNELS_H

#include "contrib/pgvector/index/ivf.h"

enum { BLOCK_CODES = 32, QUERY_LEVELS = 15, TABLE_BIAS = 4 * QUERY_LEVELS };

/* Of a code with the bits s (as +1 and -1), the estimated squared distance is |q - c|^2 + base - 2 scale <s, q - c>. */
typedef struct CodeBlock {
    float base[BLOCK_CODES];
    float scale[BLOCK_CODES];
    Tid tids[BLOCK_CODES];
    uint8_t bits[][BLOCK_CODES]; /* [width / 8], by block_lane */
} CodeBlock;
STATIC_ASSERT(sizeof(CodeBlock) == 512, "on-disk format");

/*
 * Returns the byte position of a code within a row of CodeBlock.bits. The first 16 codes are the low bytes of 16-bit
 * lanes, and the others the high bytes.
 */
static inline size_t block_lane(size_t code)
{
    return code % 16 * 2 + code / 16;
}

/* A query minus one centroid. A code's result is offset + base + scale (intercept + slope * the sum of its entries). */
typedef struct Probe {
    size_t code_bytes;
    float offset, intercept, slope;
    uint8_t tables[IVF_WIDTH_MAX / 8][2][16]; /* for the low and the high half of each byte; with TABLE_BIAS */
} Probe;

typedef struct CodeKernels {
    const char *name;
    void (*rotate)(float *io_point,
                   size_t width); /* an orthogonal map that spreads every direction over all dimensions */
    void (*signs)(const float *point, const float *centroid, size_t width, uint8_t *out_bits);
    /* Fills the tables from (query - centroid) * factor, rounded to at most QUERY_LEVELS either way. Returns the levels' sum. */
    int32_t (*tabulate)(const float *query, const float *centroid, float factor, Probe *io_probe);
    /* Writes BLOCK_CODES results, and returns a bit for each that is at most `limit`. */
    uint32_t (*estimate)(const Probe *probe, const CodeBlock *block, float limit, float *out);
} CodeKernels;

/* Returns the sets of kernels that this processor can run: the scalar one first, the fastest last. */
const CodeKernels *code_kernel_sets(size_t *out_count);
/* Returns the fastest set of kernels that this processor can run. */
const CodeKernels *code_kernels(void);

#endif
