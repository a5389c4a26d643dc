/*
 * sysinfo/keys/manage.c: creating, granting, rotating and dropping named keys, and the rows of rustdb_keys.
 *
 * Administrators manage keys. Other roles see only the keys that they may use.
 */
#include <stdio.h>

#include "catalog/shard/whole.h"
#include "sysinfo/keys/keys.h"

Status sys_find_named_key(const SysRow *r, Str name, CatNamedKey *out_key)
{
    TRY(catalog_named_key(r->cx, r->view, name, out_key));
    return out_key->id != 0
               ? ST_OK
               : err_set(r->cx->err, ST_UNDEFINED_OBJECT, "key \"%.*s\" does not exist", (int)name.len, name.p);
}

static Status is_administrator(const SysRow *r, bool *out_is)
{
    TRY(whole_require_home(r->cx, r->view, "a named key"));
    return catalog_is_member(r->cx, r->view, r->session->role, ROLE_ADMINISTRATOR, CAT_PRIVILEGED, out_is);
}

static Status may_manage(const SysRow *r)
{
    const char *function = r->fx->call->fn->name;
    bool may = false;
    TRY(is_administrator(r, &may));
    if (!may) {
        return err_set(r->cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for function %s", function);
    }
    return *r->session->read_only ? err_set(r->cx->err, ST_READ_ONLY_SQL_TRANSACTION,
                                            "cannot execute %s() in a read-only transaction", function)
                                  : ST_OK;
}

static Status audit(const SysRow *r, AuditClass cls, Str name)
{
    char object[sizeof "key " + CAT_NAME_MAX];
    (void)snprintf(object, sizeof object, "key %.*s", (int)name.len, name.p);
    return r->session->audit(r->session->arg, cls, str_from(object));
}

SYS_FN(create_key)
{
    const Str name = sys_str(r, 0);
    SealCipher cipher = SEAL_AES_256_GCM;
    Oid id = 0;
    TRY(may_manage(r));
    if (name.len == 0 || name.len > CAT_NAME_MAX) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "the name of a key must have 1 to %d bytes",
                       CAT_NAME_MAX);
    }
    TRY(seal_cipher_parse(sys_str(r, 1), r->cx->err, &cipher));
    TRY(catalog_create_named_key(r->cx, r->view, name, cipher, r->fx->facts->statement_us, &id));
    TRY(catalog_grant_named_key(r->cx, r->view, id, r->session->role, true));
    return audit(r, AUDIT_ADMIN, name);
}

static Status change_grant(SysRow *r, bool granted)
{
    const Str name = sys_str(r, 1);
    CatObject role = {0};
    CatNamedKey key;
    TRY(may_manage(r));
    TRY(sys_find_named_key(r, sys_str(r, 0), &key));
    if (!str_eq(name, STR_LIT("public"))) {
        TRY(catalog_object_named(r->cx, r->view, CAT_ROLE, 0, name, &role));
        if (role.oid == 0) {
            return err_set(r->cx->err, ST_UNDEFINED_OBJECT, "role \"%.*s\" does not exist", (int)name.len, name.p);
        }
    }
    TRY(catalog_grant_named_key(r->cx, r->view, key.id, role.oid, granted));
    return audit(r, AUDIT_ROLE, str_from(key.name));
}

SYS_FN(grant_key)
{
    return change_grant(r, true);
}

SYS_FN(revoke_key)
{
    return change_grant(r, false);
}

SYS_FN(rotate_key)
{
    CatNamedKey key;
    TRY(may_manage(r));
    TRY(sys_find_named_key(r, sys_str(r, 0), &key));
    TRY(catalog_rotate_named_key(r->cx, r->view, &key, r->fx->facts->statement_us));
    r->value.i32 = key.version;
    return audit(r, AUDIT_ADMIN, str_from(key.name));
}

SYS_FN(drop_key)
{
    CatNamedKey key;
    TRY(may_manage(r));
    TRY(sys_find_named_key(r, sys_str(r, 0), &key));
    TRY(catalog_drop_named_key(r->cx, r->view, key.id));
    return audit(r, AUDIT_ADMIN, str_from(key.name));
}

/* ---- rustdb_keys ---- */

typedef struct Listing {
    SysRow row;
    SrfState *state;
    bool sees_all;
} Listing;

static StrView view_of(const char *text)
{
    return strview_make(text, (uint32_t)strlen(text));
}

static Status add_grantees(const SysRow *r, Oid key, ArrayBuilder *names)
{
    Oid *roles = NULL;
    uint32_t n = 0;
    TRY(catalog_named_key_grantees(r->cx, r->view, key, &roles, &n));
    for (uint32_t i = 0; i < n; i++) {
        CatObject role = {0};
        TRY(roles[i] != 0 ? catalog_object(r->cx, r->view, CAT_ROLE, roles[i], &role) : ST_OK);
        const StrView name = view_of(roles[i] != 0 ? role.name : "public");
        const bool exists = roles[i] == role.oid; /* not so if it was dropped while it was being granted the key */
        if (exists && !array_builder_add(names, &name, true)) {
            return ctx_nomem(r->cx, name.len);
        }
    }
    return ST_OK;
}

static Status add_key(void *arg, const CatNamedKey *key)
{
    const Listing *listing = arg;
    const SysRow *r = &listing->row;
    bool may = listing->sees_all;
    ArrayBuilder names;
    StrView roles = {0};
    TRY(may ? ST_OK : catalog_may_use_named_key(r->cx, r->view, key->id, r->session->role, &may));
    if (!may) {
        return ST_OK;
    }
    array_builder_init(&names, r->cx->arena, OID_NAME);
    TRY(add_grantees(r, key->id, &names));
    TRY(array_builder_finish(&names, r->cx, r->cx->arena, &roles));
    const StrView name = view_of(key->name), cipher = view_of(seal_cipher_name(key->cipher));
    const void *cells[] = {&name, &cipher, &key->version, &key->created_us, key->version > 1 ? &key->rotated_us : NULL,
                           &roles};
    return srf_add(r->fx, listing->state, cells);
}

static Status get_keys(FnCtx *fx, SrfState *state, const void *const *values)
{
    Listing listing = {.state = state};
    (void)values;
    TRY(sys_begin(fx, &listing.row));
    TRY(is_administrator(&listing.row, &listing.sees_all));
    return catalog_each_named_key(listing.row.cx, listing.row.view, add_key, &listing);
}

static const KernelDef kernels[] = {SYS("rustdb_create_key", create_key), SYS("rustdb_grant_key", grant_key),
                                    SYS("rustdb_revoke_key", revoke_key), SYS("rustdb_rotate_key", rotate_key),
                                    SYS("rustdb_drop_key", drop_key)};
static const SrfDef srfs[] = {{.fn = 15357, .rows = get_keys, .flags = FN_READS_SESSION}};
const SysList sys_manage_keys_list = {
    .kernels = kernels, .n_kernels = ARRAY_LEN(kernels), .srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
