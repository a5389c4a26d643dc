/*
 * ddl/type/domain_not_null.c: see domain_not_null.h.
 */
#include "ddl/type/domain_not_null.h"

#include "catalog/upgrade/features.h"

/* Finds the domain's row of type 'n', and tells whether any of its constraints has `name`. */
static Status find(Ddl *d, Oid domain, Str name, CatRow *out_row, bool *out_is_taken)
{
    const HeapValue key = cat_oid(domain);
    CatRowSet rows;
    *out_row = (CatRow){0};
    *out_is_taken = false;
    TRY(cat_find(d->cx, d->v, pg_constraint_contypid_index, &key, 1, &rows));
    for (const CatRow *row = rows.rows; row < rows.rows + rows.n; row++) {
        *out_is_taken |= str_eq(cat_get_str(&row->values[pg_constraint_conname]), name);
        if (row->values[pg_constraint_contype].u8 == 'n') {
            *out_row = *row;
        }
    }
    return ST_OK;
}

static Status usual_name(Ddl *d, const CatObject *domain, Str *out_name)
{
    static const char suffix[] = "_not_null";
    const size_t len = utf8_clip(domain->name, strlen(domain->name), CAT_NAME_MAX - strlen(suffix));
    const char *name = ddl_text(d, "%.*s%s", (int)len, domain->name, suffix);
    if (name == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    *out_name = str_from(name);
    return ST_OK;
}

Status domain_not_null_name(Ddl *d, const CatObject *domain, Str name)
{
    CatRow row;
    bool is_taken = false;
    Oid oid = 0;
    if (!feature_is_active(d->v->catalog, FEATURE_DDL_OF_18) || (name.p == NULL && d->s->facts.postgres_version < 17)) {
        return ST_OK;
    }
    if (name.p == NULL) {
        TRY(usual_name(d, domain, &name));
    }
    TRY(find(d, domain->oid, name, &row, &is_taken));
    return row.values != NULL || is_taken
               ? ST_OK
               : catalog_add_domain_check(d->cx, d->v, domain->oid, name, (Str){0}, true, &oid);
}

Status domain_not_null_store(Ddl *d, const CatObject *domain, Str name)
{
    const HeapValue key = cat_oid(domain->oid);
    CatRow type;
    Str usual;
    TRY(usual_name(d, domain, &usual));
    TRY(cat_find_one(d->cx, d->v, pg_type_oid_index, &key, 1, &type));
    return type.values != NULL && type.values[pg_type_typnotnull].u8 != 0 && str_eq(name, usual)
               ? domain_not_null_name(d, domain, name)
               : ST_OK;
}

Status domain_not_null_forget(Ddl *d, Oid domain, Str name)
{
    CatRow row;
    bool unused = false;
    TRY(find(d, domain, STR_LIT(""), &row, &unused));
    if (row.values == NULL || (name.p != NULL && !str_eq(name, cat_get_str(&row.values[pg_constraint_conname])))) {
        return ST_OK;
    }
    const CatAddress constraint = {CLASS_CONSTRAINT, cat_get_oid(&row.values[pg_constraint_oid]), 0};
    return ddl_drop_objects(d, &constraint, 1, false);
}
