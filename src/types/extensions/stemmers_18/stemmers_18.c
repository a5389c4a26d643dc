/*
 * types/extensions/stemmers_18/stemmers_18.c: its row in pg_extension is all that it has.
 * A comment would be a second entry in dumps.
 */
#include "types/extensions/extension.h"

const Extension stemmers_18_extension = {
    .name = "stemmers_18", .version = "1.0", .stems_as_18 = true, .format = 5, .schema = "pg_catalog"};
