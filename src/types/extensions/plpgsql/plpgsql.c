/*
 * types/extensions/plpgsql/plpgsql.c: every database has it. The language is the module plpgsql.
 */
#include "types/extensions/declare.h"

const Extension plpgsql_extension = {
    .name = "plpgsql", .version = "1.0", .comment = PG_TEXT_EXTENSION_plpgsql, .is_trusted = true, .is_resident = true};
