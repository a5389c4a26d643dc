/*
 * types/extensions/amcheck/amcheck.c: declares the functions of contrib/amcheck.
 */
#include "types/extensions/declare.h"

#define THIS EXTENSION_amcheck

#define INDEX_CHECK(n, name, names, ...)                                                                               \
    VOLATILE(n, name, "amcheck_index", OID_VOID, ARGS(__VA_ARGS__), .arg_names = (names))

static const FnRow functions[] = {
    FUNCTION(0, "verify_heapam", 'v', FN_RETSET, "amcheck_table", OID_RECORD,
             ARGS(OID_REGCLASS, OID_BOOL, OID_BOOL, OID_TEXT, OID_INT8, OID_INT8),
             WITH_OUTPUTS("iiiiiioooo",
                          "relation,on_error_stop,check_toast,skip,startblock,endblock,blkno,offnum,attnum,msg",
                          OID_REGCLASS, OID_BOOL, OID_BOOL, OID_TEXT, OID_INT8, OID_INT8, OID_INT8, OID_INT4, OID_INT4,
                          OID_TEXT),
             .ndefaults = 5, .defaults = "false, false, 'none'::text, NULL::bigint, NULL::bigint", .rows = 1000),
    INDEX_CHECK(1, "bt_index_check", "index", OID_REGCLASS),
    INDEX_CHECK(2, "bt_index_check", "index,heapallindexed", OID_REGCLASS, OID_BOOL),
    INDEX_CHECK(3, "bt_index_parent_check", "index", OID_REGCLASS),
    INDEX_CHECK(4, "bt_index_parent_check", "index,heapallindexed", OID_REGCLASS, OID_BOOL),
    INDEX_CHECK(5, "bt_index_parent_check", "index,heapallindexed,rootdescend", OID_REGCLASS, OID_BOOL, OID_BOOL),
};

const Extension amcheck_extension = {.name = "amcheck",
                                     .version = "1.3",
                                     .comment = "checks tables and B+trees for damage",
                                     .is_restricted = true,
                                     .format = 6,
                                     .omitted = "gin_index_check",
                                     LIST(functions)};
