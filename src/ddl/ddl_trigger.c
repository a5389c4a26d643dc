/*
 * ddl/ddl_trigger.c: ALTER TABLE ... ENABLE and DISABLE TRIGGER. The only triggers are those of foreign keys
 * (catalog/trigger.h), which are internal: USER names none of them, and only a superuser may change them.
 */
#include "catalog/trigger.h"
#include "ddl/ddl_int.h"

static char state_of(AstAlterKind kind)
{
    switch (kind) {
    case AST_ALTER_ENABLE_ALWAYS_TRIG: return TRIGGER_ALWAYS;
    case AST_ALTER_ENABLE_REPLICA_TRIG: return TRIGGER_ON_REPLICA;
    case AST_ALTER_DISABLE_TRIG:
    case AST_ALTER_DISABLE_TRIG_ALL: return TRIGGER_DISABLED;
    default: return TRIGGER_ON_ORIGIN;
    }
}

static Status add_missing_triggers(Ddl *d, const CatRelation *rel)
{
    for (uint16_t i = 0; i < rel->n_constraints; i++) {
        TRY(catalog_add_triggers(d->cx, d->v, rel->constraints[i].oid));
    }
    for (uint16_t i = 0; i < rel->n_references; i++) {
        TRY(catalog_add_triggers(d->cx, d->v, rel->references[i].constraint));
    }
    return ST_OK;
}

Status ddl_enable_triggers(Ddl *d, const CatRelation *rel, const AstAlterTableCmd *cmd)
{
    CatRowSet triggers;
    if (cmd->kind == AST_ALTER_ENABLE_TRIG_USER || cmd->kind == AST_ALTER_DISABLE_TRIG_USER) {
        return ST_OK;
    }
    const bool all = cmd->kind == AST_ALTER_ENABLE_TRIG_ALL || cmd->kind == AST_ALTER_DISABLE_TRIG_ALL;
    const HeapValue key[] = {cat_oid(rel->oid), all ? heap_null() : cat_str(cmd->name)};
    TRY(add_missing_triggers(d, rel));
    TRY(cat_find(d->cx, d->v, pg_trigger_tgrelid_tgname_index, key, all ? 1 : 2, &triggers));
    if (triggers.n == 0 && !all) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "trigger \"%s\" for table \"%s\" does not exist", cmd->name.p,
                        rel->name);
    }
    if (triggers.n > 0 && !d->s->superuser) {
        const Str name = cat_get_str(&triggers.rows[0].values[pg_trigger_tgname]);
        return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied: \"%.*s\" is a system trigger",
                        (int)name.len, name.p);
    }
    for (uint32_t i = 0; i < triggers.n; i++) {
        TRY(catalog_enable_trigger(d->cx, d->v, &triggers.rows[i], state_of(cmd->kind)));
    }
    return ST_OK;
}
