/*
 * types/numeric/special.c: the error function and the gamma function, by the C library.
 */
#include <math.h>

#include "types/kernels.h"

#define OUT_OF_RANGE(how) FAIL(ST_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: " how)

KERNEL1(k_erf, double, double, r = erf(a);)
KERNEL1(k_erfc, double, double, r = erfc(a);)
KERNEL1(
    k_gamma, double, double, r = tgamma(a); if (!isfinite(r) && !isnan(a) && !(isinf(a) && a > 0)) {
        OUT_OF_RANGE("overflow");
    } if (r == 0) { OUT_OF_RANGE("underflow"); })
KERNEL1(
    k_lgamma, double, double, int sign = 0; r = lgamma_r(a, &sign);
    if (isinf(r) && !isinf(a)) { OUT_OF_RANGE("overflow"); })

KERNEL_LIST(special_kernel_list, K("erf", k_erf), K("erfc", k_erfc), K("gamma", k_gamma), K("lgamma", k_lgamma))
