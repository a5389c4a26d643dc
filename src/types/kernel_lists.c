/*
 * types/kernel_lists.c: the kernel tables of this module, for registry_init.
 */
#include "types/kernels.h"

#define KERNELS_OF(list) extern const KernelList list;
#include "types/kernel_lists.def"
#undef KERNELS_OF

const KernelList *const kernel_lists[] = {
#define KERNELS_OF(list) &list,
#include "types/kernel_lists.def"
    NULL,
};
