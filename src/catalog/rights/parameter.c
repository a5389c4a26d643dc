/*
 * catalog/rights/parameter.c: reads pg_parameter_acl and pg_language.lanacl (see parameter.h).
 */
#include "catalog/rights/parameter.h"

#include "base/try.h"

Status parameter_acl_name(Ctx *cx, Str name, Str *out_name)
{
    char *lower = arena_strndup(cx->arena, name.p, name.len);
    if (lower == NULL) {
        return ctx_nomem(cx, name.len);
    }
    for (char *c = lower; *c != '\0'; c++) {
        *c = *c >= 'A' && *c <= 'Z' ? (char)(*c - 'A' + 'a') : *c;
    }
    *out_name = (Str){lower, name.len};
    return ST_OK;
}

Status catalog_parameter_rights(Ctx *cx, CatView *v, Str name, Oid role, AclMode *out_allowed, AclMode *out_grantable)
{
    const HeapValue none = {.state = HEAP_NULL};
    CatRow row;
    TRY(parameter_acl_name(cx, name, &name));
    const HeapValue key = cat_str(name);
    TRY(cat_find_one(cx, v, pg_parameter_acl_parname_index, &key, 1, &row));
    return catalog_acl(cx, v, 'p', OID_ADMIN, row.values != NULL ? &row.values[pg_parameter_acl_paracl] : &none, role,
                       ACL_SET | ACL_ALTER_SYSTEM, out_allowed, out_grantable);
}

Status catalog_may_use_language(Ctx *cx, CatView *v, Str name)
{
    const HeapValue key = cat_str(name);
    AclMode allowed = 0;
    CatRow row;
    TRY(cat_find_one(cx, v, pg_language_name_index, &key, 1, &row));
    ASSERT(row.values != NULL);
    TRY(catalog_acl(cx, v, 'l', cat_get_oid(&row.values[pg_language_lanowner]), &row.values[pg_language_lanacl],
                    v->role, ACL_USAGE, &allowed, NULL));
    return allowed != 0 ? ST_OK
                        : err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for language %.*s",
                                  (int)name.len, name.p);
}
