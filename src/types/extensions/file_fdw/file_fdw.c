/*
 * types/extensions/file_fdw/file_fdw.c: declares the wrapper of contrib/file_fdw.
 *
 * SQL cannot call the handler. The engine finds the wrapper's code by the handler's symbol.
 */
#include "types/extensions/declare.h"

#define THIS EXTENSION_file_fdw

static const FnRow functions[] = {
    VOLATILE(0, "file_fdw_handler", "file_fdw_handler", OID_FDW_HANDLER, NO_ARGS),
    VOLATILE(1, "file_fdw_validator", "file_fdw_validator", OID_VOID, ARGS(OID_TEXT_ARRAY, OID_OID)),
};

const Extension file_fdw_extension = {
    .name = "file_fdw",
    .version = "1.0",
    .comment = PG_TEXT_EXTENSION_file_fdw,
    .format = 7,
    .script = "CREATE FOREIGN DATA WRAPPER file_fdw HANDLER file_fdw_handler VALIDATOR file_fdw_validator;\n",
    LIST(functions)};
