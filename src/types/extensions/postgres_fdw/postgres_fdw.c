/*
 * types/extensions/postgres_fdw/postgres_fdw.c: declares the wrapper of contrib/postgres_fdw.
 *
 * SQL cannot call the handler. The engine finds the wrapper's code by the handler's symbol.
 */
#include "types/extensions/declare.h"

#define THIS EXTENSION_postgres_fdw

static const FnRow functions[] = {
    VOLATILE(0, "postgres_fdw_handler", "postgres_fdw_handler", OID_FDW_HANDLER, NO_ARGS),
    VOLATILE(1, "postgres_fdw_validator", "postgres_fdw_validator", OID_VOID, ARGS(OID_TEXT_ARRAY, OID_OID)),
    FUNCTION(2, "postgres_fdw_get_connections", 'v', FN_STRICT | FN_RETSET, "postgres_fdw_get_connections", OID_RECORD,
             NO_ARGS, WITH_OUTPUTS("oo", "server_name,valid", OID_TEXT, OID_BOOL), .rows = 1000),
    VOLATILE(3, "postgres_fdw_disconnect", "postgres_fdw_disconnect", OID_BOOL, ARGS(OID_TEXT)),
    VOLATILE(4, "postgres_fdw_disconnect_all", "postgres_fdw_disconnect_all", OID_BOOL, NO_ARGS),
    /* PostgreSQL 18 has this form in place of the one without an argument. */
    FUNCTION(5, "postgres_fdw_get_connections", 'v', FN_STRICT | FN_RETSET, "postgres_fdw_get_connections_1_2",
             OID_RECORD, ARGS(OID_BOOL),
             WITH_OUTPUTS("ioooooo", "check_conn,server_name,user_name,valid,used_in_xact,closed,remote_backend_pid",
                          OID_BOOL, OID_TEXT, OID_TEXT, OID_BOOL, OID_BOOL, OID_BOOL, OID_INT4),
             .rows = 1000),
};

const Extension postgres_fdw_extension = {.name = "postgres_fdw",
                                          .version = "1.1",
                                          .comment = PG_TEXT_EXTENSION_postgres_fdw,
                                          .format = 7,
                                          .script =
                                              "CREATE FOREIGN DATA WRAPPER postgres_fdw HANDLER postgres_fdw_handler\n"
                                              "    VALIDATOR postgres_fdw_validator;\n",
                                          LIST(functions)};
