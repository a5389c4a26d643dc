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
};

const Extension postgres_fdw_extension = {.name = "postgres_fdw",
                                          .version = "1.1",
                                          .comment = PG_TEXT_EXTENSION_postgres_fdw,
                                          .format = 7,
                                          .script =
                                              "CREATE FOREIGN DATA WRAPPER postgres_fdw HANDLER postgres_fdw_handler\n"
                                              "    VALIDATOR postgres_fdw_validator;\n",
                                          LIST(functions)};
