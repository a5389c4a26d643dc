/*
 * types/registry_batch.h: registry_add_kernels in two steps, for a module with many lists: the second visits all functions.
 */
#ifndef RDB_TYPES_REGISTRY_BATCH_H
#define RDB_TYPES_REGISTRY_BATCH_H

#include "types/registry.h"

STATUS registry_enter_kernels(Registry *r, const KernelDef *defs, uint32_t n, Error *err);
/* Gives each function the kernel that was entered last under its name. */
void registry_resolve_kernels(Registry *r);

#endif
