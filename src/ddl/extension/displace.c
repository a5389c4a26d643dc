/*
 * ddl/extension/displace.c: a user's routine takes the place of one that a later release has added to an extension.
 *
 * Programs and dumps of the earlier release may define such a routine themselves, because it was missing.
 */
#include "catalog/extension/members.h"
#include "ddl/extension/extension.h"
#include "ddl/routine/routine_ddl.h"

static bool came_later(const Extension *x, Oid routine, Str name)
{
    if (fn_by_oid(routine) != NULL) {
        return extension_supplements(routine);
    }
    bool is_listed = false;
    for (const char *const *later = x != NULL ? x->later_functions : NULL; later != NULL && *later != NULL; later++) {
        is_listed |= str_eq(name, str_from(*later));
    }
    return is_listed;
}

/* Others call the extension's routines, so only a role that could drop the extension may put other code in their place. */
static Status owns_extension(Ddl *d, Oid extension, bool *out_owns)
{
    CatRow row;
    *out_owns = false;
    TRY(object_row(d, &EXTENSION_CLASS, extension, &row));
    return row.values != NULL ? session_has_role(d->s, cat_get_oid(&row.values[pg_extension_extowner]), out_owns)
                              : ST_OK;
}

Status extension_displace_routine(Ddl *d, Oid routine, Str name, bool *out_is_gone)
{
    const CatAddress address = {CLASS_FUNCTION, routine, 0};
    const char *extension_name = NULL;
    Oid extension = 0;
    bool owns = false;
    *out_is_gone = false;
    TRY(catalog_extension_of(d->cx, d->v, address, &extension));
    if (extension == 0) {
        return ST_OK;
    }
    TRY(catalog_extension_name(d->cx, d->v, extension, &extension_name));
    TRY(owns_extension(d, extension, &owns));
    if (!owns || !came_later(extension_named(str_from(extension_name)), routine, name)) {
        return ST_OK;
    }
    TRY(object_lock(d, &ROUTINE_CLASS, routine, LOCK_ACCESS_EXCLUSIVE));
    TRY(catalog_remove_member(d->cx, d->v, address, extension));
    TRY(ddl_drop_objects(d, &address, 1, false));
    session_notice(d->s, "NOTICE", ST_OK, NULL, "function \"%.*s\" takes the place of the one in extension \"%s\"",
                   (int)name.len, name.p, extension_name);
    *out_is_gone = true;
    return ST_OK;
}
