/*
 * types/extensions/moddatetime/moddatetime.c: declares the trigger of contrib/moddatetime.
 */
#include "types/extensions/extension.h"

const Extension moddatetime_extension = {
    .name = "moddatetime",
    .version = "1.0",
    .comment = "trigger that records when a row was last changed",
    .has_routines = true,
    .format = 4,
    .script = "CREATE FUNCTION moddatetime() RETURNS trigger LANGUAGE c AS 'MODULE_PATHNAME';\n"};
