/*
 * sysinfo/upgrade.c: rustdb_format_version, and the rows of rustdb_upgrades.
 */
#include "catalog/upgrade/upgrade.h"
#include "sysinfo/sysinfo_int.h"

SYS_FN(format_version)
{
    r->value.i32 = catalog_active_format(r->view->catalog);
    return ST_OK;
}

static Status get_upgrades(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    CatRowSet history;
    (void)values;
    TRY(sys_begin(fx, &r));
    TRY(cat_find(r.cx, r.view, rdb_upgrade_format_index, NULL, 0, &history));
    for (uint32_t i = 0; i < history.n; i++) {
        const HeapValue *row = history.rows[i].values, *reached_at = &row[rdb_upgrade_reached_at];
        const void *cells[] = {row[rdb_upgrade_format].bytes, reached_at->state == HEAP_NULL ? NULL : reached_at->bytes,
                               row[rdb_upgrade_description].bytes};
        TRY(srf_add(fx, state, cells));
    }
    return ST_OK;
}

static const KernelDef kernels[] = {
    SYS("rustdb_format_version", format_version, FN_READS_SESSION | FN_ASKS_PRIVILEGES)};
static const SrfDef srfs[] = {{.fn = 15001, .rows = get_upgrades, .flags = FN_READS_SESSION | FN_ASKS_PRIVILEGES}};
const SysList sys_upgrade_list = {
    .kernels = kernels, .n_kernels = ARRAY_LEN(kernels), .srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
