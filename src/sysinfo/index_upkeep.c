/*
 * sysinfo/index_upkeep.c: gin_clean_pending_list and the functions that summarize a BRIN index.
 *
 * Writers keep every index complete, so there is never a pending list to clean nor a range to summarize. The functions
 * check their argument as PostgreSQL's do, and report that no page was left to do.
 */
#include "catalog/method/method.h"
#include "sysinfo/sysinfo_int.h"

static Status check_index(SysRow *r, const char *method, const char *shown)
{
    CatRow row;
    bool owns = false;
    TRY(sys_find(r, pg_class_oid_index, sys_oid(r, 0), &row));
    if (row.values == NULL) {
        return err_set(r->cx->err, ST_UNDEFINED_TABLE, "relation with OID %u does not exist", sys_oid(r, 0));
    }
    const Str name = cat_get_str(&row.values[pg_class_relname]);
    const IndexMethod *its = index_method(r->view->catalog, cat_get_oid(&row.values[pg_class_relam]));
    if (its == NULL) {
        return err_set(r->cx->err, ST_WRONG_OBJECT_TYPE, "\"%.*s\" is not an index", (int)name.len, name.p);
    }
    if (strcmp(its->name, method) != 0) {
        return err_set(r->cx->err, ST_WRONG_OBJECT_TYPE, "\"%.*s\" is not a %s index", (int)name.len, name.p, shown);
    }
    TRY(catalog_is_member(r->cx, r->view, r->view->role, cat_get_oid(&row.values[pg_class_relowner]), CAT_PRIVILEGED,
                          &owns));
    r->value.i64 = 0;
    return owns ? ST_OK
                : err_set(r->cx->err, ST_INSUFFICIENT_PRIVILEGE, "must be owner of index %.*s", (int)name.len, name.p);
}

SYS_FN(clean_pending_list)
{
    return check_index(r, "gin", "GIN");
}

SYS_FN(summarize)
{
    if (r->n_args > 1 && (sys_i64(r, 1) < 0 || sys_i64(r, 1) > UINT32_MAX)) {
        return err_set(r->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "block number out of range: %lld",
                       (long long)sys_i64(r, 1));
    }
    return check_index(r, "brin", "BRIN");
}

static const KernelDef kernels[] = {
    SYS("gin_clean_pending_list", clean_pending_list),
    SYS("brin_summarize_new_values", summarize),
    SYS("brin_summarize_range", summarize),
    SYS("brin_desummarize_range", summarize),
};
const SysList sys_index_upkeep_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
