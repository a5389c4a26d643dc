/*
 * types/extensions/dblink/dblink.c: declares the functions and the wrapper of contrib/dblink.
 *
 * dblink_connect_u is dblink_connect with the rights of its owner, a superuser.
 */
#include "types/extensions/declare.h"

#define THIS EXTENSION_dblink

static const FnRow functions[] = {
    VOLATILE(0, "dblink_fdw_validator", "dblink_fdw_validator", OID_VOID, ARGS(OID_TEXT_ARRAY, OID_OID),
             .arg_names = "options,catalog"),
};

#define NATIVE(signature, result, symbol)                                                                              \
    "CREATE FUNCTION " signature " RETURNS " result " LANGUAGE c STRICT PARALLEL RESTRICTED\n"                         \
    "  AS 'MODULE_PATHNAME', '" symbol "';\n"
#define AS_OWNER(signature)                                                                                            \
    NATIVE(signature, "text SECURITY DEFINER", "dblink_connect") "REVOKE ALL ON FUNCTION " signature " FROM PUBLIC;\n"
/* Four forms: with and without the name of a connection, and with and without fail_on_error. */
#define ALL_FORMS(name, arguments, result, symbol)                                                                     \
    NATIVE(name "(" arguments ")", result, symbol)                                                                     \
    NATIVE(name "(" arguments ", boolean)", result, symbol)                                                            \
    NATIVE(name "(text, " arguments ")", result, symbol)                                                               \
    NATIVE(name "(text, " arguments ", boolean)", result, symbol)
#define NOTIFICATION "OUT notify_name text, OUT be_pid int, OUT extra text"

/* clang-format off */
static const char script[] =
    NATIVE("dblink_connect(text)", "text", "dblink_connect")
    NATIVE("dblink_connect(text, text)", "text", "dblink_connect")
    AS_OWNER("dblink_connect_u(text)")
    AS_OWNER("dblink_connect_u(text, text)")
    NATIVE("dblink_disconnect()", "text", "dblink_disconnect")
    NATIVE("dblink_disconnect(text)", "text", "dblink_disconnect")
    NATIVE("dblink_get_connections()", "text[]", "dblink_get_connections")
    NATIVE("dblink_error_message(text)", "text", "dblink_error_message")
    ALL_FORMS("dblink", "text", "SETOF record", "dblink_record")
    ALL_FORMS("dblink_exec", "text", "text", "dblink_exec")
    ALL_FORMS("dblink_open", "text, text", "text", "dblink_open")
    ALL_FORMS("dblink_fetch", "text, int", "SETOF record", "dblink_fetch")
    ALL_FORMS("dblink_close", "text", "text", "dblink_close")
    NATIVE("dblink_send_query(text, text)", "int", "dblink_send_query")
    NATIVE("dblink_is_busy(text)", "int", "dblink_is_busy")
    NATIVE("dblink_get_result(text)", "SETOF record", "dblink_get_result")
    NATIVE("dblink_get_result(text, boolean)", "SETOF record", "dblink_get_result")
    NATIVE("dblink_cancel_query(text)", "text", "dblink_cancel_query")
    NATIVE("dblink_get_notify(" NOTIFICATION ")", "SETOF record", "dblink_get_notify")
    NATIVE("dblink_get_notify(conname text, " NOTIFICATION ")", "SETOF record", "dblink_get_notify")
    "CREATE TYPE dblink_pkey_results AS (position int, colname text);\n"
    NATIVE("dblink_get_pkey(text)", "SETOF dblink_pkey_results", "dblink_get_pkey")
    NATIVE("dblink_build_sql_insert(text, int2vector, int, text[], text[])", "text", "dblink_build_sql_insert")
    NATIVE("dblink_build_sql_update(text, int2vector, int, text[], text[])", "text", "dblink_build_sql_update")
    NATIVE("dblink_build_sql_delete(text, int2vector, int, text[])", "text", "dblink_build_sql_delete")
    "CREATE FUNCTION dblink_current_query() RETURNS text LANGUAGE sql PARALLEL RESTRICTED\n"
    "  AS 'SELECT pg_catalog.current_query()';\n"
    "CREATE FOREIGN DATA WRAPPER dblink_fdw VALIDATOR dblink_fdw_validator;\n";
/* clang-format on */

const Extension dblink_extension = {.name = "dblink",
                                    .version = "1.2",
                                    .comment = PG_TEXT_EXTENSION_dblink,
                                    .has_routines = true,
                                    .format = 7,
                                    .script = script,
                                    LIST(functions)};
