/*
 * sysinfo/reshape.c: rustdb_reshaped, by which ALTER TYPE and ALTER TABLE rewrite stored composite values (ddl/stored_records.h).
 */
#include "types/array/reshape.h"

#include "sysinfo/sysinfo_int.h"

SYS_FN(reshaped)
{
    const ValueType *t = fn_arg_type(r->fx->call, 0);
    FnCtx of_row = *r->fx;
    if (r->session->reshape == NULL || !type_is_composite_or_array(t)) {
        return sys_fail(r, ST_FEATURE_NOT_SUPPORTED,
                        "rustdb_reshaped can be called only while a composite type is altered");
    }
    of_row.arena = r->cx->arena;
    r->is_view = true;
    return record_reshape(&of_row, r->session->reshape, t, r->args[0], r->heap, &r->value.str);
}

static const KernelDef kernels[] = {SYS("rustdb_reshaped", reshaped)};
const SysList sys_reshape_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
