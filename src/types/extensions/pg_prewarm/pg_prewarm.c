/*
 * types/extensions/pg_prewarm/pg_prewarm.c: declares the function of contrib/pg_prewarm.
 */
#include "types/extensions/declare.h"

#define THIS EXTENSION_pg_prewarm

static const FnRow functions[] = {
    FUNCTION(0, "pg_prewarm", 'v', 0, "pg_prewarm", OID_INT8,
             ARGS(OID_REGCLASS, OID_TEXT, OID_TEXT, OID_INT8, OID_INT8),
             .arg_names = ",mode,fork,first_block,last_block", .ndefaults = 4,
             .defaults = "'buffer'::text, 'main'::text, NULL::bigint, NULL::bigint"),
};

const Extension pg_prewarm_extension = {.name = "pg_prewarm",
                                        .version = "1.2",
                                        .comment = PG_TEXT_EXTENSION_pg_prewarm,
                                        .format = 5,
                                        .omitted = "autoprewarm_*",
                                        LIST(functions)};
