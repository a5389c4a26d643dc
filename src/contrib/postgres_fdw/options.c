/*
 * contrib/postgres_fdw/options.c: the options of PostgreSQL 18's postgres_fdw, and who may set them.
 */
#include "contrib/postgres_fdw/options.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "contrib/validator.h"

/* ---- numbers ---- */

static bool read_number(const char *text, double *out)
{
    char *end = NULL;
    *out = strtod(text, &end);
    return end != text && end[strspn(end, " \t\n\r")] == '\0' && isfinite(*out);
}

static Status is_cost(SysRow *r, const ForeignOption *option)
{
    double cost = 0;
    if (!read_number(option->value, &cost)) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid value for floating point option \"%s\": %s",
                       option->name, option->value);
    }
    return cost >= 0 ? ST_OK
                     : err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE,
                               "\"%s\" must be a floating point value greater than or equal to zero", option->name);
}

static Status is_row_count(SysRow *r, const ForeignOption *option)
{
    double count = 0;
    if (!read_number(option->value, &count) || fabs(count) > INT32_MAX) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid value for integer option \"%s\": %s",
                       option->name, option->value);
    }
    return count >= 1 ? ST_OK
                      : err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE,
                                "\"%s\" must be an integer value greater than zero", option->name);
}

/* ---- words ---- */

static Status is_sampling_method(SysRow *r, const ForeignOption *option)
{
    static const char *const methods[] = {"off", "auto", "random", "system", "bernoulli"};
    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        if (strcmp(option->value, methods[i]) == 0) {
            return ST_OK;
        }
    }
    return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid value for string option \"%s\": %s", option->name,
                   option->value);
}

/* Takes one name, which may be quoted, off a list with commas. Returns false if the list is malformed. */
static bool take_name(const char **io_list, char out_name[CAT_NAME_MAX + 1])
{
    const char *p = *io_list + strspn(*io_list, " \t\n\r");
    const bool is_quoted = *p == '"';
    const size_t len = is_quoted ? strcspn(++p, "\"") : strcspn(p, ", \t\n\r");
    if (len == 0 || (is_quoted && p[len] != '"')) {
        return false;
    }
    size_t n = 0;
    for (; n < len && n < CAT_NAME_MAX; n++) {
        out_name[n] = (char)(!is_quoted && p[n] >= 'A' && p[n] <= 'Z' ? p[n] - 'A' + 'a' : p[n]);
    }
    out_name[n] = '\0';
    p += len + is_quoted;
    p += strspn(p, " \t\n\r");
    *io_list = *p == ',' ? p + 1 : p;
    return *p == '\0' || (*p == ',' && p[1] != '\0');
}

bool postgres_fdw_lists_extension(const char *list, const char *name)
{
    char listed[CAT_NAME_MAX + 1];
    while (*list != '\0' && take_name(&list, listed)) {
        if (strcmp(listed, name) == 0) {
            return true;
        }
    }
    return false;
}

static Status warn_if_missing(SysRow *r, const char *extension)
{
    const HeapValue key = cat_text(extension);
    CatRow row;
    TRY(cat_find_one(r->cx, r->view, pg_extension_name_index, &key, 1, &row));
    if (row.values == NULL) {
        char warning[2 * CAT_NAME_MAX];
        (void)snprintf(warning, sizeof warning, "extension \"%s\" is not installed", extension);
        r->session->warn(r->session->arg, warning);
    }
    return ST_OK;
}

static Status is_extension_list(SysRow *r, const ForeignOption *option)
{
    for (const char *list = option->value; *list != '\0';) {
        char name[CAT_NAME_MAX + 1] = "";
        if (!take_name(&list, name)) {
            return sys_fail(r, ST_INVALID_PARAMETER_VALUE,
                            "parameter \"extensions\" must be a list of extension names");
        }
        TRY(warn_if_missing(r, name));
    }
    return ST_OK;
}

/* ---- options that lend the server's own access ---- */

static Status require_superuser(SysRow *r, const char *what)
{
    CatObject role;
    TRY(catalog_object(r->cx, r->view, CAT_ROLE, r->session->role, &role));
    if (role.superuser) {
        return ST_OK;
    }
    const Status st = err_set(r->cx->err, ST_INSUFFICIENT_PRIVILEGE, "%s superuser-only", what);
    err_hint(r->cx->err, "Only a superuser may create or change a user mapping with this option.");
    return st;
}

static Status check_password_required(SysRow *r, const ForeignOption *option)
{
    bool is_required = true;
    TRY(option_read_bool(r->cx->err, option, &is_required));
    return is_required ? ST_OK : require_superuser(r, "password_required=false is");
}

static Status check_client_certificate(SysRow *r, const ForeignOption *option)
{
    (void)option;
    return require_superuser(r, "sslcert and sslkey are");
}

/* ---- the validator ---- */

static const OptionRule RULES[] = {
    {"schema_name", FOREIGN_CLASS_TABLE, NULL},
    {"table_name", FOREIGN_CLASS_TABLE, NULL},
    {"column_name", FOREIGN_CLASS_COLUMN, NULL},
    {"use_remote_estimate", FOREIGN_CLASS_SERVER, option_is_bool},
    {"use_remote_estimate", FOREIGN_CLASS_TABLE, option_is_bool},
    {"fdw_startup_cost", FOREIGN_CLASS_SERVER, is_cost},
    {"fdw_tuple_cost", FOREIGN_CLASS_SERVER, is_cost},
    {"extensions", FOREIGN_CLASS_SERVER, is_extension_list},
    {"updatable", FOREIGN_CLASS_SERVER, option_is_bool},
    {"updatable", FOREIGN_CLASS_TABLE, option_is_bool},
    {"truncatable", FOREIGN_CLASS_SERVER, option_is_bool},
    {"truncatable", FOREIGN_CLASS_TABLE, option_is_bool},
    {"fetch_size", FOREIGN_CLASS_SERVER, is_row_count},
    {"fetch_size", FOREIGN_CLASS_TABLE, is_row_count},
    {"batch_size", FOREIGN_CLASS_SERVER, is_row_count},
    {"batch_size", FOREIGN_CLASS_TABLE, is_row_count},
    {"async_capable", FOREIGN_CLASS_SERVER, option_is_bool},
    {"async_capable", FOREIGN_CLASS_TABLE, option_is_bool},
    {"parallel_commit", FOREIGN_CLASS_SERVER, option_is_bool},
    {"parallel_abort", FOREIGN_CLASS_SERVER, option_is_bool},
    {"keep_connections", FOREIGN_CLASS_SERVER, option_is_bool},
    {"analyze_sampling", FOREIGN_CLASS_SERVER, is_sampling_method},
    {"analyze_sampling", FOREIGN_CLASS_TABLE, is_sampling_method},
    {"use_scram_passthrough", FOREIGN_CLASS_SERVER, option_is_bool},
    {"use_scram_passthrough", FOREIGN_CLASS_MAPPING, option_is_bool},
    {"password_required", FOREIGN_CLASS_MAPPING, check_password_required},
    {"sslcert", FOREIGN_CLASS_MAPPING, check_client_certificate},
    {"sslkey", FOREIGN_CLASS_MAPPING, check_client_certificate},
    {"gssdelegation", FOREIGN_CLASS_MAPPING, NULL},
    {0},
};

SYS_FN(validate)
{
    static const Validator validator = {
        .rules = RULES, .takes_connection_options = true, .unknown_option = ST_FDW_INVALID_OPTION_NAME};
    ForeignOptions options;
    return validator_check(r, &validator, &options);
}

Status postgres_fdw_register_validator(Ctx *cx, Engine *e)
{
    static const KernelDef kernel = SYS("postgres_fdw_validator", validate);
    return registry_add_kernels(parts_registry(e), &kernel, 1, cx->err);
}
