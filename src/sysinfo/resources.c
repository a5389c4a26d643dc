/*
 * sysinfo/resources.c: the rows of rustdb_resources.
 */
#include "sysinfo/sysinfo_int.h"

static Status get_resources(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    SysResource rows[SYS_RESOURCES_MAX];
    (void)values;
    TRY(sys_begin(fx, &r));
    const unsigned n = r.session->resources(r.session->arg, rows);
    for (unsigned i = 0; i < n; i++) {
        const StrView name = strview_make(rows[i].name, (uint32_t)strlen(rows[i].name));
        const void *cells[] = {&name, &rows[i].used, &rows[i].limit, &rows[i].ceiling};
        TRY(srf_add(fx, state, cells));
    }
    return ST_OK;
}

static const SrfDef srfs[] = {{.fn = 15150, .rows = get_resources, .flags = FN_READS_SESSION}};
const SysList sys_resources_list = {.srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
