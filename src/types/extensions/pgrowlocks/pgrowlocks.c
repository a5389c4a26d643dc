/*
 * types/extensions/pgrowlocks/pgrowlocks.c: declares the function of contrib/pgrowlocks.
 */
#include "types/extensions/declare.h"

#define THIS EXTENSION_pgrowlocks

enum { XID_ARRAY = 1011, TEXT_ARRAY = 1009, INT4_ARRAY = 1007 };

static const FnRow functions[] = {
    FUNCTION(0, "pgrowlocks", 'v', FN_STRICT | FN_RETSET, "pgrowlocks", OID_RECORD, ARGS(OID_TEXT),
             WITH_OUTPUTS("ioooooo", "relname,locked_row,locker,multi,xids,modes,pids", OID_TEXT, OID_TID, OID_XID,
                          OID_BOOL, XID_ARRAY, TEXT_ARRAY, INT4_ARRAY),
             .rows = 1000),
};

const Extension pgrowlocks_extension = {
    .name = "pgrowlocks", .version = "1.2", .comment = PG_TEXT_EXTENSION_pgrowlocks, .format = 7, LIST(functions)};
