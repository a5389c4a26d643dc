/*
 * types/extensions/lo/lo.c: a domain for references to large objects, and the declaration of the trigger in contrib/lo.
 */
#include "types/extensions/declare.h"

const Extension lo_extension = {
    .name = "lo",
    .version = "1.1",
    .comment = PG_TEXT_EXTENSION_lo,
    .is_trusted = true,
    .has_routines = true,
    .format = 7,
    .script = "CREATE DOMAIN lo AS pg_catalog.oid;\n"
              "CREATE FUNCTION lo_oid(lo) RETURNS pg_catalog.oid LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE"
              " AS 'SELECT $1::pg_catalog.oid';\n"
              "CREATE FUNCTION lo_manage() RETURNS pg_catalog.trigger LANGUAGE c AS 'MODULE_PATHNAME';\n"};
