/*
 * sysinfo/foreign.c: postgresql_fdw_validator, which PostgreSQL keeps for wrappers without code of their own.
 */
#include "catalog/objects/foreign.h"

#include "sysinfo/sysinfo_int.h"

/* Returns the options that this kind of object takes, as the hint lists them. */
static const char *valid_options(Oid class_id)
{
    return class_id == FOREIGN_CLASS_SERVER
               ? "authtype, service, connect_timeout, dbname, host, hostaddr, port, tty, options, requiressl, sslmode, "
                 "gsslib, gssdelegation"
           : class_id == FOREIGN_CLASS_MAPPING ? "user, password"
                                               : "";
}

static bool is_listed(const char *list, const char *name)
{
    while (*list != '\0') {
        const size_t len = strcspn(list, ",");
        if (str_eq((Str){list, len}, str_from(name))) {
            return true;
        }
        list += len + strspn(list + len, ", ");
    }
    return false;
}

static Status refuse(SysRow *r, const char *name, const char *valid)
{
    const Status st = err_set(r->cx->err, ST_SYNTAX_ERROR, "invalid option \"%s\"", name);
    if (*valid != '\0') {
        err_hint(r->cx->err, "Valid options in this context are: %s", valid);
    } else {
        err_hint(r->cx->err, "There are no valid options in this context.");
    }
    return st;
}

SYS_FN(validate)
{
    const HeapValue array = cat_str(sys_str(r, 0));
    const char *valid = valid_options(sys_oid(r, 1));
    ForeignOptions options;
    TRY(foreign_options_read(r->cx, r->cx->arena, &array, &options));
    for (uint32_t i = 0; i < options.n; i++) {
        if (!is_listed(valid, options.v[i].name)) {
            return refuse(r, options.v[i].name, valid);
        }
    }
    r->value.b = true;
    return ST_OK;
}

static const KernelDef kernels[] = {SYS("postgresql_fdw_validator", validate, .since_format = 7)};
const SysList sys_foreign_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
