/*
 * sysinfo/trigger.c: pg_get_triggerdef, pg_trigger_depth, row_security_active, rustdb_has_login_trigger.
 */
#include "bind/stored/row_condition.h"
#include "catalog/objects/user_trigger.h"
#include "catalog/other_database.h"
#include "catalog/rights/authorship.h"
#include "catalog/rights/policy.h"
#include "catalog/shard/database_owner.h"
#include "sysinfo/sysinfo_int.h"

/* ---- pg_get_triggerdef ---- */

/* With its schema, unless `pretty` and the search path finds it. */
static Status put_table(SysRow *r, const CatRelation *rel, bool pretty)
{
    bool found = false;
    return pretty ? catalog_relation_text(r->cx, r->view, rel->oid, &r->text, &found)
                  : sys_put_qualified(r, rel->schema, str_from(rel->name), &r->text);
}

static void put_events(const CatRelation *rel, const CatTrigger *t, StrBuf *out)
{
    static const struct {
        uint8_t event;
        const char *word;
    } events[] = {{TRIGGER_INSERT, "INSERT"},
                  {TRIGGER_DELETE, "DELETE"},
                  {TRIGGER_UPDATE, "UPDATE"},
                  {TRIGGER_TRUNCATE, "TRUNCATE"}};
    const char *before = (t->type & TRIGGER_BEFORE) != 0    ? " BEFORE "
                         : (t->type & TRIGGER_INSTEAD) != 0 ? " INSTEAD OF "
                                                            : " AFTER ";
    for (size_t i = 0; i < ARRAY_LEN(events); i++) {
        if ((t->type & events[i].event) == 0) {
            continue;
        }
        strbuf_printf(out, "%s%s", before, events[i].word);
        before = " OR ";
        for (uint16_t k = 0; events[i].event == TRIGGER_UPDATE && k < t->n_columns; k++) {
            strbuf_puts(out, k == 0 ? " OF " : ", ");
            catalog_quote(str_from(rel->columns[t->columns[k] - 1].name), out);
        }
    }
}

static Status put_deferral(SysRow *r, const CatTrigger *t)
{
    bool found = false;
    if (t->from_table != 0) {
        strbuf_puts(&r->text, " FROM ");
        TRY(catalog_relation_text(r->cx, r->view, t->from_table, &r->text, &found));
    }
    strbuf_printf(&r->text, " %sDEFERRABLE INITIALLY %s", t->deferrable ? "" : "NOT ",
                  t->deferred ? "DEFERRED" : "IMMEDIATE");
    return ST_OK;
}

static void put_transitions(const CatTrigger *t, StrBuf *out)
{
    strbuf_puts(out, t->old_table != NULL || t->new_table != NULL ? " REFERENCING" : "");
    if (t->old_table != NULL) {
        strbuf_puts(out, " OLD TABLE AS ");
        catalog_quote(str_from(t->old_table), out);
    }
    if (t->new_table != NULL) {
        strbuf_puts(out, " NEW TABLE AS ");
        catalog_quote(str_from(t->new_table), out);
    }
}

static Status put_when(SysRow *r, const char *when, bool pretty)
{
    const BindCatalog catalog = bind_catalog(r->view);
    const BindEnv env = {.catalog = &catalog, .registry = r->fx->call->registry, .facts = r->fx->facts};
    strbuf_puts(&r->text, " WHEN (");
    TRY(bind_row_condition_shown(r->cx, &env, str_from(when), pretty, &r->text));
    strbuf_putc(&r->text, ')');
    return ST_OK;
}

/* A trigger function has no parameters, so its regprocedure is its name and "()". */
static Status put_call(SysRow *r, const CatTrigger *t)
{
    const NameHooks *names = r->fx->facts->names;
    bool found = false;
    strbuf_puts(&r->text, " EXECUTE FUNCTION ");
    TRY(names->reg_out(names->arg, r->fx, OID_REGPROCEDURE, t->function, &r->text, &found));
    if (!found || r->text.failed) {
        return found ? ctx_nomem(r->cx, r->text.len) : sys_null(r);
    }
    r->text.len--;
    for (uint16_t i = 0; i < t->n_args; i++) {
        strbuf_puts(&r->text, i > 0 ? ", '" : "'");
        for (const char *c = t->args[i]; *c != '\0'; c++) {
            strbuf_puts(&r->text, *c == '\'' ? "'" : "");
            strbuf_putc(&r->text, *c);
        }
        strbuf_putc(&r->text, '\'');
    }
    strbuf_putc(&r->text, ')');
    return ST_OK;
}

static Status put_trigger(SysRow *r, const CatRelation *rel, const CatTrigger *t, bool pretty)
{
    strbuf_puts(&r->text, t->constraint != 0 ? "CREATE CONSTRAINT TRIGGER " : "CREATE TRIGGER ");
    catalog_quote(str_from(t->name), &r->text);
    put_events(rel, t, &r->text);
    strbuf_puts(&r->text, " ON ");
    TRY(put_table(r, rel, pretty));
    TRY(t->constraint != 0 ? put_deferral(r, t) : ST_OK);
    put_transitions(t, &r->text);
    strbuf_puts(&r->text, (t->type & TRIGGER_ROW) != 0 ? " FOR EACH ROW" : " FOR EACH STATEMENT");
    TRY(t->when != NULL ? put_when(r, t->when, pretty) : ST_OK);
    return put_call(r, t);
}

SYS_SQL_FN(get_triggerdef)
{
    CatRow row;
    CatTrigger trigger;
    CatRelation *rel = NULL;
    TRY(sys_find(r, pg_trigger_oid_index, sys_oid(r, 0), &row));
    if (row.values == NULL) {
        return sys_null(r);
    }
    TRY(catalog_read_trigger(r->cx, r->cx->arena, row.values, &trigger));
    Status st = catalog_relation(r->cx, r->view, cat_get_oid(&row.values[pg_trigger_tgrelid]), &rel);
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? sys_null(r) : st;
    }
    st = put_trigger(r, rel, &trigger, r->n_args > 1 && sys_bool(r, 1));
    catalog_release(rel);
    return st;
}

SYS_FN(trigger_depth)
{
    r->value.i32 = r->session->trigger_depth;
    return ST_OK;
}

/* ---- row-level security ---- */

static Status is_secured(SysRow *r, Oid table)
{
    CatRelation *rel = NULL;
    bool applies = false;
    Status st = catalog_relation(r->cx, r->view, table, &rel);
    if (st == ST_OK) {
        const Oid caller = catalog_code_context(r->cx, r->view).caller;
        st = catalog_row_security_for(r->cx, r->view, rel, r->session->role, caller, &applies);
        catalog_release(rel);
    }
    r->value.b = applies;
    return st == ST_UNDEFINED_TABLE ? ST_OK : st;
}

SYS_FN(row_security_active)
{
    return is_secured(r, sys_oid(r, 0));
}

SYS_FN(row_security_active_name)
{
    const NameHooks *names = r->fx->facts->names;
    Oid table = 0;
    TRY(names->reg_in(names->arg, r->fx, OID_REGCLASS, sys_str(r, 0), &table));
    return is_secured(r, table);
}

static Status find_login_trigger(void *out_found, Ctx *cx, CatView *v)
{
    CatRowSet set;
    TRY(cat_find(cx, v, pg_event_trigger_oid_index, NULL, 0, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        *(bool *)out_found |= str_eq(cat_get_str(&set.rows[i].values[pg_event_trigger_evtevent]), STR_LIT("login"));
    }
    return ST_OK;
}

/* A database that has been dropped has none. */
SYS_FN(has_login_trigger)
{
    CatObject database;
    bool is_absent = false, found = false;
    TRY(catalog_object(r->cx, r->view, CAT_DATABASE, sys_oid(r, 0), &database));
    TRY(catalog_database_is_absent(r->cx, r->view, database.oid, &is_absent));
    const bool is_stored = database.oid != 0 && !is_absent;
    const Status st = is_stored ? catalog_in_database(r->cx, r->view, database.oid, find_login_trigger, &found) : ST_OK;
    TRY(st == ST_INVALID_CATALOG_NAME ? ST_OK : st);
    err_clear(r->cx->err);
    r->value.b = found;
    return ST_OK;
}

static const KernelDef kernels[] = {
    SYS("rustdb_has_login_trigger", has_login_trigger, FN_READS_SESSION | FN_ANY_ROLE),
    SYS("pg_get_triggerdef", get_triggerdef, FN_READS_CATALOG),
    SYS("pg_get_triggerdef_ext", get_triggerdef, FN_READS_CATALOG),
    SYS("pg_trigger_depth", trigger_depth, FN_READS_SESSION | FN_ANY_ROLE),
    SYS("row_security_active", row_security_active, FN_READS_CATALOG),
    SYS("row_security_active_name", row_security_active_name, FN_READS_CATALOG),
};
const SysList sys_trigger_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
