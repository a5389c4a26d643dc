/*
 * bind/stored/named_value.c: see named_value.h.
 */
#include "bind/stored/named_value.h"

static Oid class_named_by(Oid reg_type)
{
    switch (reg_type) {
    case OID_REGPROC:
    case OID_REGPROCEDURE: return cat_table_defs[CAT_pg_proc].oid;
    case OID_REGOPER:
    case OID_REGOPERATOR: return cat_table_defs[CAT_pg_operator].oid;
    case OID_REGCONFIG: return cat_table_defs[CAT_pg_ts_config].oid;
    case OID_REGDICTIONARY: return cat_table_defs[CAT_pg_ts_dict].oid;
    case OID_REGCOLLATION: return cat_table_defs[CAT_pg_collation].oid;
    case OID_REGNAMESPACE: return cat_table_defs[CAT_pg_namespace].oid;
    default: return 0;
    }
}

Status named_value_address(Binder *b, Oid reg_type, Oid object, CatAddress *out)
{
    const Oid class_id = class_named_by(reg_type);
    bool exists = false;
    if (class_id != 0 && object >= OID_FIRST_NORMAL && b->c.view != NULL) {
        const NameHooks names = catalog_name_hooks(b->c.view);
        FnCtx fx = {.cx = b->cx, .arena = b->c.b.arena};
        StrBuf name;
        strbuf_init(&name, b->cx->budget);
        const Status st = names.reg_out(names.arg, &fx, reg_type, object, &name, &exists);
        strbuf_done(&name);
        TRY(st);
    }
    *out = (CatAddress){class_id, exists ? object : 0, 0};
    return ST_OK;
}
