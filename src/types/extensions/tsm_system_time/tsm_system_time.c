/*
 * types/extensions/tsm_system_time/tsm_system_time.c: a function names the method of TABLESAMPLE (bind/range/sample.c).
 *
 * SQL cannot call it. The binder calls its kernel on the time, and makes the result a LIMIT (types/sample.h).
 */
#include "types/extensions/declare.h"

#define THIS EXTENSION_tsm_system_time

static const FnRow functions[] = {
    VOLATILE(0, "system_time", "rustdb_sample_time", OID_TSM_HANDLER, ARGS(OID_INTERNAL))};

const Extension tsm_system_time_extension = {.name = "tsm_system_time",
                                             .version = "1.0",
                                             .comment = PG_TEXT_EXTENSION_tsm_system_time,
                                             .is_trusted = true,
                                             .format = 7,
                                             LIST(functions)};
