/*
 * types/extensions/tsm_system_rows/tsm_system_rows.c: a function names the method of TABLESAMPLE (bind/range/sample.c).
 *
 * SQL cannot call it. The binder calls its kernel on the size of the sample, which it checks.
 */
#include "types/extensions/declare.h"

#define THIS EXTENSION_tsm_system_rows

static const FnRow functions[] = {
    VOLATILE(0, "system_rows", "rustdb_sample_size", OID_TSM_HANDLER, ARGS(OID_INTERNAL))};

const Extension tsm_system_rows_extension = {.name = "tsm_system_rows",
                                             .version = "1.0",
                                             .comment = PG_TEXT_EXTENSION_tsm_system_rows,
                                             .is_trusted = true,
                                             .format = 5,
                                             LIST(functions)};
