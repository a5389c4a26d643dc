/*
 * types/extensions/pgvector/distance.h: the inner loops of distances, for each instruction set.
 *
 * Key idea: all sets add in one order. Element i goes to partial sum i % 32, the partial sums are folded in halves, and
 * the last n % 32 elements follow one by one. No multiplication is fused with an addition.
 *
 * D1  Every set gives the same bits, so a stored distance does not depend on the processor (test_distances.c).
 */
#ifndef RDB_TYPES_PGVECTOR_DISTANCE_H
#define RDB_TYPES_PGVECTOR_DISTANCE_H

#include <stddef.h>
#include <stdint.h>

/* Of two arrays of n floats, at any alignment. */
typedef float FloatSumFn(const void *a, const void *b, size_t n);

typedef struct DistanceKernels {
    const char *name;
    FloatSumFn *dot, *l2_squared, *l1;
    void (*widen)(const void *halves, size_t n, float *out); /* finite binary16 numbers, at any alignment */
} DistanceKernels;

/* Returns the kernel sets that this processor can run: the scalar one first, the fastest last. */
const DistanceKernels *distance_kernel_sets(size_t *out_count);
/* Returns the fastest kernel set that this processor can run. */
const DistanceKernels *distance_kernels(void);

/* Returns the number of bits in which `a` and `b` differ (their Hamming distance). */
uint64_t bits_differing(const void *a, const void *b, size_t bytes);
/* Returns the number of bits that are set in both `a` and `b`. */
uint64_t bits_common(const void *a, const void *b, size_t bytes);

/* The least size that rounds to an infinite binary16 number. */
#define HALF_OVERFLOW 65520.0F

/* Converts a binary16 number to a float. The exponent of infinities and NaN gives magnitudes of 65,536 and more. */
float half_to_float(uint16_t half);
/* Rounds a float to the nearest binary16 number, ties to even. Its magnitude must be below HALF_OVERFLOW. */
uint16_t half_from_float(float x);

#endif
