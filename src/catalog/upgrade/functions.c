/*
 * catalog/upgrade/functions.c: see functions.h.
 */
#include "catalog/upgrade/functions.h"

#include "base/minmax.h"
#include "types/srf.h"

int catalog_format_of_function(const Registry *registry, const FnRow *fn)
{
    const KernelDef *kernel = registry_kernel(registry, fn);
    const SrfDef *srf = fn_gives_rows(fn) ? srf_find(registry, fn->oid) : NULL;
    const int of_code = srf != NULL ? srf->since_format : kernel != NULL ? kernel->since_format : 0;
    const int of_row = catalog_format_of_builtin(fn->oid);
    return MAX(of_code, of_row);
}

Status catalog_require_function(const Catalog *c, const Registry *registry, Oid function, Error *err)
{
    const bool may_be_newer = c != NULL && catalog_active_format(c) < CATALOG_FORMAT && function < OID_FIRST_NORMAL;
    const FnRow *fn = may_be_newer ? fn_by_oid(function) : NULL;
    if (fn == NULL) {
        return ST_OK;
    }
    const int format =
        registry != NULL ? catalog_format_of_function(registry, fn) : catalog_format_of_builtin(function);
    return catalog_require_format(c, format, "function", fn->name, err);
}
