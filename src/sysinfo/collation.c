/*
 * sysinfo/collation.c: the collation of an expression, the versions of collations, and the rows of
 * rustdb_stale_indexes.
 */
#include "catalog/objects/collation.h"

#include <stdio.h>

#include "catalog/objects/stale_indexes.h"
#include "sysinfo/sysinfo_int.h"

SYS_FN(collation_for)
{
    const ValueType *t = &r->fx->call->args[0];
    char name[TYPE_NAME_BYTES];
    bool found = false;
    if (t->oid != OID_UNKNOWN && value_type_of(t->oid).collation == 0) {
        type_name_text(type_declared(t), name);
        return err_set(r->cx->err, ST_DATATYPE_MISMATCH, "collations are not supported by type %s", name);
    }
    TRY(catalog_collation_text(r->cx, r->view, t->collation, &r->text, &found));
    return found ? ST_OK : sys_null(r);
}

static Status give_version(SysRow *r, CollatorSpec spec)
{
    const Collator *collator = NULL;
    char version[COLLATOR_VERSION_BYTES];
    TRY(spec.provider != PROVIDER_DEFAULT ? catalog_open_collator(r->cx, r->view->catalog, &spec, &collator) : ST_OK);
    collator_version(collator, version);
    strbuf_puts(&r->text, version);
    return version[0] != '\0' ? ST_OK : sys_null(r);
}

SYS_FN(collation_version)
{
    CatRow row;
    TRY(sys_find(r, pg_collation_oid_index, sys_oid(r, 0), &row));
    return row.values != NULL
               ? give_version(r, catalog_collation_spec(r->view, row.values))
               : err_set(r->cx->err, ST_UNDEFINED_OBJECT, "collation with OID %u does not exist", sys_oid(r, 0));
}

SYS_FN(database_version)
{
    CatRow row;
    TRY(sys_find(r, pg_database_oid_index, sys_oid(r, 0), &row));
    if (row.values == NULL) {
        return err_set(r->cx->err, ST_UNDEFINED_OBJECT, "database with OID %u does not exist", sys_oid(r, 0));
    }
    const CollatorSpec spec = catalog_database_spec(row.values);
    const char *version = NULL;
    TRY(catalog_database_version(r->cx, r->view->catalog, &spec, (Str){0}, &version));
    strbuf_puts(&r->text, version);
    return version[0] != '\0' ? ST_OK : sys_null(r);
}

typedef struct StaleRows {
    FnCtx *fx;
    SrfState *state;
} StaleRows;

static Status add_stale_index(void *arg, Ctx *cx, const CatRelation *table, const CatIndex *index)
{
    const StaleRows *rows = arg;
    char text[COLLATOR_VERSION_BYTES];
    (void)cx;
    const int len = snprintf(text, sizeof text, "%d.%d", index->stale_icu >> 8, index->stale_icu & UINT8_MAX);
    const StrView built_with = strview_make(text, (uint32_t)len);
    const void *cells[] = {&index->oid, &table->oid, index->stale_icu > 0 ? &built_with : NULL};
    return srf_add(rows->fx, rows->state, cells);
}

static Status get_stale_indexes(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    (void)values;
    TRY(sys_begin(fx, &r));
    return catalog_each_stale_index(r.cx, r.view, r.view->database, add_stale_index, &(StaleRows){fx, state});
}

static const SrfDef srfs[] = {{.fn = 16300, .rows = get_stale_indexes, .flags = FN_READS_SESSION | FN_ASKS_PRIVILEGES}};
static const KernelDef kernels[] = {
    SYS("pg_collation_for", collation_for, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_collation_actual_version", collation_version, FN_READS_SESSION),
    SYS("pg_database_collation_actual_version", database_version, FN_READS_SESSION),
};
const SysList sys_collation_list = {
    .kernels = kernels, .n_kernels = ARRAY_LEN(kernels), .srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
