/*
 * catalog/upgrade/functions.c: see functions.h.
 */
#include "catalog/upgrade/functions.h"

#include "catalog/upgrade/features.h"
#include "types/io_functions.h"
#include "types/kernels.h"

extern const KernelList portable_hash_kernel_list, transition_kernel_list, typmod_kernel_list;

/* Release 0.2 has these functions in its catalog, but no code for them. */
static bool has_newer_kernel(const Registry *registry, const FnRow *fn)
{
    static const KernelList *const lists[] = {&portable_hash_kernel_list, &transition_kernel_list, &typmod_kernel_list};
    static const char *const prefixes[] = {"inet_merge",      "inet_same_family", "network_larger",
                                           "network_smaller", "ts_headline_json", "pg_filenode_relation"};
    const KernelDef *def = registry_kernel(registry, fn);
    bool has = def != NULL && def == io_function_kernel(fn);
    for (size_t i = 0; def != NULL && i < ARRAY_LEN(lists); i++) {
        has |= (uintptr_t)def - (uintptr_t)lists[i]->defs < lists[i]->n * sizeof *def;
    }
    for (size_t i = 0; def != NULL && i < ARRAY_LEN(prefixes); i++) {
        has |= strncmp(fn->src, prefixes[i], strlen(prefixes[i])) == 0;
    }
    return has;
}

Status catalog_require_function(const Catalog *c, const Registry *registry, Oid function, Error *err)
{
    const bool may_be_newer = c != NULL && catalog_active_format(c) < CATALOG_FORMAT && function < OID_FIRST_NORMAL;
    const FnRow *fn = may_be_newer ? fn_by_oid(function) : NULL;
    if (fn == NULL) {
        return ST_OK;
    }
    const int format =
        has_newer_kernel(registry, fn) ? feature_format(FEATURE_NEWER_KERNELS) : catalog_format_of_builtin(function);
    return catalog_require_format(c, format, "function", fn->name, err);
}
