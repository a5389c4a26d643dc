/*
 * sysinfo/trigger.c: pg_get_triggerdef. The only triggers are those of foreign keys (catalog/trigger.h).
 */
#include "catalog/trigger.h"

#include "sysinfo/sysinfo_int.h"

/* With its schema, unless `pretty` and the search path finds it. */
static Status put_table(SysRow *r, Oid table, bool pretty)
{
    CatRow row;
    bool found;
    if (pretty) {
        return catalog_relation_text(r->cx, r->view, table, &r->text, &found);
    }
    TRY(sys_find(r, pg_class_oid_index, table, &row));
    return row.values == NULL ? sys_null(r)
                              : sys_put_qualified(r, cat_get_oid(&row.values[pg_class_relnamespace]),
                                                  cat_get_str(&row.values[pg_class_relname]), &r->text);
}

SYS_FN(get_triggerdef)
{
    CatRow row;
    TRY(sys_find(r, pg_trigger_oid_index, sys_oid(r, 0), &row));
    const HeapValue *t = row.values;
    const FnRow *fn = t != NULL ? fn_by_oid(cat_get_oid(&t[pg_trigger_tgfoid])) : NULL;
    if (fn == NULL) {
        return sys_null(r);
    }
    const unsigned type = t[pg_trigger_tgtype].u16;
    const char *event = (type & TRIGGER_INSERT) != 0 ? "INSERT" : (type & TRIGGER_DELETE) != 0 ? "DELETE" : "UPDATE";
    strbuf_puts(&r->text, "CREATE CONSTRAINT TRIGGER ");
    catalog_quote(cat_get_str(&t[pg_trigger_tgname]), &r->text);
    strbuf_printf(&r->text, " AFTER %s ON ", event);
    TRY(put_table(r, cat_get_oid(&t[pg_trigger_tgrelid]), r->n_args > 1 && sys_bool(r, 1)));
    strbuf_puts(&r->text, " FROM ");
    TRY(put_table(r, cat_get_oid(&t[pg_trigger_tgconstrrelid]), true));
    strbuf_printf(&r->text, " %sDEFERRABLE INITIALLY %s FOR EACH ROW EXECUTE FUNCTION \"%s\"()",
                  t[pg_trigger_tgdeferrable].u8 != 0 ? "" : "NOT ",
                  t[pg_trigger_tginitdeferred].u8 != 0 ? "DEFERRED" : "IMMEDIATE", fn->name);
    return ST_OK;
}

static const KernelDef kernels[] = {SYS("pg_get_triggerdef", get_triggerdef),
                                    SYS("pg_get_triggerdef_ext", get_triggerdef)};
const SysList sys_trigger_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
