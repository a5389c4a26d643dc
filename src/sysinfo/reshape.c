/*
 * sysinfo/reshape.c: rustdb_reshaped, by which ALTER TYPE and ALTER TABLE rewrite stored composite values (ddl/type/stored_records.h).
 */
#include "catalog/objects/layout.h"
#include "sysinfo/sysinfo_int.h"

SYS_FN(reshaped)
{
    const ValueType *t = fn_arg_type(r->fx->call, 0);
    LayoutChange change = {0};
    if (r->session->reshape == NULL || !type_is_composite_or_array(t)) {
        return sys_fail(r, ST_FEATURE_NOT_SUPPORTED,
                        "rustdb_reshaped can be called only while a composite type is altered");
    }
    TRY(catalog_layout_before(r->cx, r->view, r->session->reshape, t, &change.was));
    TRY(catalog_layout(r->cx, r->view, r->cx->arena, t, &change.now));
    r->is_view = true;
    r->value.str = *(const StrView *)r->args[0];
    return change.now != NULL ? record_reshape(r->cx, change, t->oid, r->args[0], r->heap, &r->value.str) : ST_OK;
}

static const KernelDef kernels[] = {SYS("rustdb_reshaped", reshaped, FN_READS_CATALOG | FN_ASKS_PRIVILEGES)};
const SysList sys_reshape_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
