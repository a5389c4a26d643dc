/*
 * contrib/file_fdw/options.c: see options.h.
 */
#include "contrib/file_fdw/options.h"

#include "contrib/validator.h"
#include "copy/copy_file.h"

Status file_fdw_format(Ctx *cx, Arena *arena, ForeignOptions options, ForeignOptions *out_format)
{
    ForeignOption *format = ARENA_ARRAY(arena, ForeignOption, options.n + 1U);
    uint32_t n = 0;
    if (format == NULL) {
        return ctx_nomem(cx, options.n * sizeof *format);
    }
    for (uint32_t i = 0; i < options.n; i++) {
        if (strcmp(options.v[i].name, "filename") != 0) {
            format[n++] = options.v[i];
        }
    }
    *out_format = (ForeignOptions){format, n};
    return ST_OK;
}

Status file_fdw_path(Error *err, ForeignOptions options, const char **out_path)
{
    *out_path = foreign_option(options, "filename");
    return *out_path != NULL ? ST_OK
                             : err_set(err, ST_FDW_DYNAMIC_PARAMETER_VALUE_NEEDED,
                                       "filename is required for file_fdw foreign tables");
}

static Status may_name_file(SysRow *r, const ForeignOption *option)
{
    bool may = false;
    (void)option;
    TRY(catalog_is_member(r->cx, r->view, r->session->role, ROLE_READ_SERVER_FILES, CAT_PRIVILEGED, &may));
    return may ? ST_OK
               : sys_fail(r, ST_INSUFFICIENT_PRIVILEGE,
                          "only superuser or a role with privileges of the pg_read_server_files role may specify the "
                          "filename option of a file_fdw foreign table");
}

static Status refuse_program(SysRow *r, const ForeignOption *option)
{
    (void)option;
    const Status st = sys_fail(r, ST_FEATURE_NOT_SUPPORTED, "the option program of file_fdw is not supported");
    err_hint(r->cx->err, "Let the program write a file, and name that with the option filename.");
    return st;
}

static const OptionRule RULES[] = {
    {"filename", FOREIGN_CLASS_TABLE, may_name_file},
    {"program", FOREIGN_CLASS_TABLE, refuse_program},
    {"format", FOREIGN_CLASS_TABLE, NULL},
    {"header", FOREIGN_CLASS_TABLE, NULL},
    {"delimiter", FOREIGN_CLASS_TABLE, NULL},
    {"quote", FOREIGN_CLASS_TABLE, NULL},
    {"escape", FOREIGN_CLASS_TABLE, NULL},
    {"null", FOREIGN_CLASS_TABLE, NULL},
    {"default", FOREIGN_CLASS_TABLE, NULL},
    {"encoding", FOREIGN_CLASS_TABLE, NULL},
    {"on_error", FOREIGN_CLASS_TABLE, NULL},
    {"log_verbosity", FOREIGN_CLASS_TABLE, NULL},
    {"reject_limit", FOREIGN_CLASS_TABLE, NULL},
    {"force_not_null", FOREIGN_CLASS_COLUMN, option_is_bool},
    {"force_null", FOREIGN_CLASS_COLUMN, option_is_bool},
    {0},
};

SYS_FN(validate)
{
    static const Validator validator = {.rules = RULES, .unknown_option = ST_FDW_INVALID_OPTION_NAME};
    ForeignOptions options = {0}, format = {0};
    const char *path = NULL;
    TRY(validator_check(r, &validator, &options));
    if (sys_oid(r, 1) != FOREIGN_CLASS_TABLE) {
        return ST_OK;
    }
    TRY(file_fdw_format(r->cx, r->cx->arena, options, &format));
    TRY(copy_file_check_options(r->cx->session, format));
    return file_fdw_path(r->cx->err, options, &path);
}

Status file_fdw_register_validator(Ctx *cx, Engine *e)
{
    static const KernelDef kernel = SYS("file_fdw_validator", validate);
    return registry_add_kernels(parts_registry(e), &kernel, 1, cx->err);
}
