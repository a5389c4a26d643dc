/*
 * contrib/dblink/dblink.c: the table of dblink's functions, and the validator of the wrapper dblink_fdw.
 */
#include "contrib/dblink/dblink.h"

#include "contrib/validator.h"

SYS_FN(validate)
{
    static const OptionRule rules[] = {{0}};
    static const Validator validator = {
        .rules = rules, .takes_connection_options = true, .unknown_option = ST_FDW_OPTION_NAME_NOT_FOUND};
    ForeignOptions options;
    return validator_check(r, &validator, &options);
}

static Status register_validator(Ctx *cx, Engine *e)
{
    static const KernelDef kernel = SYS("dblink_fdw_validator", validate);
    return registry_add_kernels(parts_registry(e), &kernel, 1, cx->err);
}

#define NATIVE(function, signature)                                                                                    \
    {                                                                                                                  \
#function, signature, false, function, true                                                                    \
    }
/* Four forms: with and without the name of a connection, and with and without fail_on_error. */
#define ALL_FORMS(function, arguments, result)                                                                         \
    NATIVE(function, arguments result), NATIVE(function, arguments "b" result),                                        \
        NATIVE(function, "t" arguments result), NATIVE(function, "t" arguments "b" result)

static const Native natives[] = {
    NATIVE(dblink_connect, "t>t"),
    NATIVE(dblink_connect, "tt>t"),
    NATIVE(dblink_disconnect, ">t"),
    NATIVE(dblink_disconnect, "t>t"),
    NATIVE(dblink_get_connections, ">a"),
    NATIVE(dblink_error_message, "t>t"),
    ALL_FORMS(dblink_record, "t", ""),
    ALL_FORMS(dblink_exec, "t", ">t"),
    ALL_FORMS(dblink_open, "tt", ">t"),
    ALL_FORMS(dblink_fetch, "ti", ""),
    ALL_FORMS(dblink_close, "t", ">t"),
    NATIVE(dblink_send_query, "tt>i"),
    NATIVE(dblink_is_busy, "t>i"),
    NATIVE(dblink_get_result, "t"),
    NATIVE(dblink_get_result, "tb"),
    NATIVE(dblink_cancel_query, "t>t"),
    NATIVE(dblink_get_notify, ""),
    NATIVE(dblink_get_notify, "t"),
    NATIVE(dblink_get_pkey, "t"),
    NATIVE(dblink_build_sql_insert, "tviaa>t"),
    NATIVE(dblink_build_sql_update, "tviaa>t"),
    NATIVE(dblink_build_sql_delete, "tvia>t"),
    {0},
};

const Contrib dblink_contrib = {.part = {.steps[STEP_REGISTER] = register_validator,
                                         .session_ends = dblink_close_all,
                                         .holds_session = dblink_has_links},
                                .natives = natives};
