/*
 * sysinfo/not_null.c: the functions by which the catalogs of version 18 show NOT NULL constraints.
 */
#include "catalog/objects/not_null.h"

#include "sysinfo/sysinfo_int.h"

/* *out is NULL if the table has been dropped since the statement's snapshot. */
static Status open_table(const SysRow *r, Oid oid, CatRelation **out)
{
    const Status st = catalog_relation(r->cx, r->view, oid, out);
    if (st != ST_UNDEFINED_TABLE) {
        return st;
    }
    err_clear(r->cx->err);
    *out = NULL;
    return ST_OK;
}

static Status add_constraints(const SysRow *r, SrfState *state, const CatRelation *rel)
{
    for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        NotNull k;
        StrView name;
        TRY(catalog_not_null(r->cx, r->view, rel, c, &k));
        if (k.oid == 0) {
            continue;
        }
        if (!heap_str(r->fx->arena, k.name, strlen(k.name), &name)) {
            return ctx_nomem(r->cx, sizeof k.name);
        }
        const void *row[] = {&k.oid, &name, &c->attnum, &k.is_validated, &k.is_local, &k.inherited, &k.no_inherit};
        TRY(srf_add(r->fx, state, row));
    }
    return ST_OK;
}

static Status constraint_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    CatRelation *rel = NULL;
    SysRow r;
    TRY(sys_begin(fx, &r));
    TRY(open_table(&r, *(const Oid *)values[0], &rel));
    const Status st = rel != NULL ? add_constraints(&r, state, rel) : ST_OK;
    catalog_release(rel);
    return st;
}

/* Counts the constraints of the checked form: those of one column, or with 0 of all. */
SYS_FN(count_checks)
{
    CatRelation *rel = NULL;
    if (sys_oid(r, 0) >= OID_FIRST_NORMAL) {
        TRY(open_table(r, sys_oid(r, 0), &rel));
    }
    r->value.i32 = 0;
    for (unsigned i = 0; rel != NULL && i < rel->n_constraints; i++) {
        const CatConstraint *k = &rel->constraints[i];
        r->value.i32 += cat_is_not_null_check(k) && (sys_i32(r, 1) == 0 || k->keys[0] == sys_i32(r, 1));
    }
    catalog_release(rel);
    return ST_OK;
}

enum { PROPERTIES = FN_READS_CATALOG | FN_ANY_ROLE | FN_ANY_GROUP };

static const KernelDef kernels[] = {SYS("rustdb_not_null_checks", count_checks, PROPERTIES, .since_format = 6)};
static const SrfDef srfs[] = {{.fn = 16374, .rows = constraint_rows, .flags = PROPERTIES, .since_format = 6}};

const SysList sys_not_null_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
